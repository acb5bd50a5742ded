//! Describes the holds of a run by their source lines.

use squall_history::stacks::{DumpReason, Frame, Stack, StackDump};
use std::collections::BTreeSet;

/// Returns a path relative to the project. Only a script's paths are not so already.
fn relative(file: &str) -> &str {
    file.strip_prefix("/data/").unwrap_or(file)
}

/// Returns the position of the innermost frame that belongs to the program itself.
fn position(stack: &Stack) -> Option<String> {
    // The C library's files start with a dot, and Python's frozen modules with a bracket.
    let is_in_project = |it: &&Frame| {
        let file = it.file.as_deref().map(relative);
        file.is_some_and(|it| !it.starts_with(['/', '.', '<']) && !it.contains("/site-packages/"))
    };
    let callers = stack.frames.get(stack.focus..)?;
    let frame = callers.iter().find(is_in_project).or(callers.first())?;
    Some(
        match (frame.file.as_ref().zip(frame.line), &frame.function) {
            (Some((file, line)), _) => format!("{}:{line}", relative(file)),
            (None, Some(function)) => format!("{function} ({})", frame.address),
            (None, None) => frame.address.clone(),
        },
    )
}

/// Returns the position at which a thread was first held.
pub(crate) fn held_position(dumps: &[StackDump]) -> Option<String> {
    let dump = dumps.iter().find(|it| it.reason == DumpReason::Held)?;
    position(dump.stacks.first()?)
}

/// Returns a line for each position at which a thread was held, in the order of the run.
pub(crate) fn schedule_lines(dumps: &[StackDump]) -> Vec<String> {
    let mut seen = BTreeSet::new();
    let describe = |dump: &StackDump| {
        let mut parts = dump
            .stacks
            .iter()
            .filter_map(|it| it.threads.first().zip(position(it)));
        let (held, at) = parts.next().filter(|it| seen.insert(it.1.clone()))?;
        let other = parts.map(|(it, at)| format!(" while thread {} {} {at}", it.id, it.state));
        Some(format!(
            "thread {} {} at {at}{}",
            held.id,
            held.state,
            String::from_iter(other)
        ))
    };
    let holds = dumps.iter().filter(|it| it.reason == DumpReason::Held);
    holds.filter_map(describe).collect()
}
