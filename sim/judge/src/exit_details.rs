//! The evidence that accompanies a node's panic or fatal exit.

use crate::{Verdict, Witness};
use squall_history::{FileLoss, Incident, IncidentKind, NodeId, Observation, SimTime, View};

/// The number of damaged files that are listed.
const FILES_SHOWN: usize = 8;

/// Returns the violation for an exit, with its underlying error, its notes and the files that the node lost.
pub(crate) fn exit_violation(
    view: &View<'_>,
    kind: &'static str,
    (at, node): (SimTime, NodeId),
    summary: String,
) -> Verdict {
    let mut witness = Witness::new(kind, at, vec![], summary);
    // Reports may cut off the end of a long summary.
    let (message, _) = Incident::split_function(&witness.summary);
    if let Some((_, error)) = message.split_once(Incident::ROOT_CAUSE) {
        witness.details.push(error.to_string());
    }
    let simultaneous = view.observations().filter(|it| (it.0, it.1) == (at, node));
    let incidents = simultaneous.filter_map(|it| Incident::of(it.2));
    let notes = incidents.filter(|it| it.kind == IncidentKind::ExitNote);
    witness
        .details
        .extend(notes.map(|it| format!("[{}]", it.message)));
    witness.details.extend(lost_files(view, node, at));
    witness.into()
}

/// Describes the last power loss before `until` that changed files of `node`.
pub(crate) fn lost_files(view: &View<'_>, node: NodeId, until: SimTime) -> Vec<String> {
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
