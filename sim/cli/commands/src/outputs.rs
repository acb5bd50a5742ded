//! Checks every option that names an output file, before the command does any work.

use crate::invocation::Invocation;
use squall_engine::{Error, OutputKind};
use std::path::PathBuf;

/// Returns the kind of file that the argument `id` of `command` writes, if it writes one.
fn kind_of(command: &str, id: &str) -> Option<OutputKind> {
    match (command, id) {
        (_, "junit") => Some(OutputKind::Junit),
        (_, "history") => Some(OutputKind::History),
        (_, "packets") => Some(OutputKind::Capture),
        ("shrink", "out") => Some(OutputKind::ShrunkPlan),
        ("export", "out") => Some(OutputKind::Archive),
        ("night page", "out") => Some(OutputKind::NightlyPage),
        _ => None,
    }
}

/// Fails if an output of the command would replace a file that it must not. Every other path among
/// the arguments counts as an input.
pub(crate) fn check(complete: &Invocation) -> Result<(), Error> {
    let paths_of = |id: &str| {
        let values = complete.matches.try_get_many::<PathBuf>(id).ok().flatten();
        Vec::from_iter(values.into_iter().flatten().cloned())
    };
    let ids = Vec::from_iter(complete.matches.ids().map(clap::Id::as_str));
    let is_input = |id: &&&str| kind_of(&complete.name, id).is_none();
    let inputs = Vec::from_iter(ids.iter().filter(is_input).flat_map(|id| paths_of(id)));
    for id in ids {
        if let Some(kind) = kind_of(&complete.name, id) {
            paths_of(id)
                .iter()
                .try_for_each(|path| kind.check(path, &inputs))?;
        }
    }
    Ok(())
}
