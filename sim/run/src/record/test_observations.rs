//! Records the facts about a test that do not decide its run, but matter in comparison with others.

use squall_collections::Collect;
use squall_history::{Entry, Observation, View};
use std::collections::BTreeSet;

const PREFIX: &str = "unavailable:";
const FILE_PREFIX: &str = "missing:";
const TRAP_PREFIX: &str = "trap:";
const LEAKS: &str = "unchecked:leaks";

/// Returns the observation that a test has tried `call` in vain.
pub fn unavailable_call(call: &str) -> Observation {
    let place = format!("{PREFIX}{call}");
    Observation::Reached { place }
}

/// Returns the calls that [`unavailable_call`] has recorded in `history`.
pub fn unavailable_calls(history: &[Entry]) -> BTreeSet<String> {
    recorded(history, PREFIX)
}

/// Returns the observation that a failed or skipped test has not found this file outside its project.
pub fn missing_file(path: &str) -> Observation {
    let place = format!("{FILE_PREFIX}{path}");
    Observation::Reached { place }
}

/// Returns the paths that [`missing_file`] has recorded in `history`.
pub fn missing_files(history: &[Entry]) -> BTreeSet<String> {
    recorded(history, FILE_PREFIX)
}

/// Returns the observation that a process of a test has had a segmentation or an arithmetic fault.
pub fn trap(place: &str) -> Observation {
    let place = format!("{TRAP_PREFIX}{place}");
    Observation::Reached { place }
}

/// Returns the places that [`trap`] has recorded in `history`.
pub fn traps(history: &[Entry]) -> BTreeSet<String> {
    recorded(history, TRAP_PREFIX)
}

/// Returns the observation that a test has passed without the leak check with which it was built.
pub fn unchecked_leaks() -> Observation {
    let place = LEAKS.to_string();
    Observation::Reached { place }
}

/// Returns whether `history` has the observation of [`unchecked_leaks`].
pub fn has_unchecked_leaks(history: &[Entry]) -> bool {
    !recorded(history, LEAKS).is_empty()
}

/// What became of a panic that ended a thread of a passing test.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum PanicFate {
    /// The test may have received it.
    Received,
    /// Nothing can have received it.
    Lost,
}

impl PanicFate {
    fn prefix(self) -> &'static str {
        match self {
            PanicFate::Received => "panic:",
            PanicFate::Lost => "lost-panic:",
        }
    }
}

/// Returns the observation that a thread of a passing test has died of a panic at `place`.
pub fn thread_panic(place: &str, fate: PanicFate) -> Observation {
    let place = format!("{}{place}", fate.prefix());
    Observation::Reached { place }
}

/// Returns the places that [`thread_panic`] has recorded in `history` with this `fate`.
pub fn thread_panics(history: &[Entry], fate: PanicFate) -> BTreeSet<String> {
    recorded(history, fate.prefix())
}

fn recorded(history: &[Entry], prefix: &str) -> BTreeSet<String> {
    let calls = View::new(history).observations().filter_map(|(.., it)| {
        let Observation::Reached { place } = it else {
            return None;
        };
        place.strip_prefix(prefix).map(String::from)
    });
    calls.collect_set()
}
