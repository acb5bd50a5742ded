//! Describes the files that a node lost before it failed.

use squall_history::{FileLoss, NodeId, Observation, SimTime, View};

/// The number of damaged files that are listed.
const FILES_SHOWN: usize = 8;

/// Describes the last power loss before `until` that changed files of `node`.
pub(super) fn lost_files(view: &View<'_>, node: NodeId, until: SimTime) -> Vec<String> {
    let losses = view.observations().filter_map(|(at, id, it)| match it {
        Observation::Lost { files } if id == node && at <= until => Some((at, files)),
        _ => None,
    });
    let Some((at, files)) = losses.last() else {
        return vec![];
    };
    let mut lines = vec![format!(
        "{node} lost unsynced data in the power loss at {at}:"
    )];
    lines.extend(
        files
            .iter()
            .take(FILES_SHOWN)
            .map(|(file, loss)| match loss {
                FileLoss::Gone => format!("  {file} is missing or is an older file"),
                FileLoss::Back => format!("  {file} was deleted, but is back"),
                FileLoss::From(byte) => format!("  {file} differs from byte {byte}"),
            }),
    );
    if files.len() > FILES_SHOWN {
        lines.push(format!("  and {} more", files.len() - FILES_SHOWN));
    }
    lines
}
