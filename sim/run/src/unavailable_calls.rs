//! Records the calls of a test that failed because the simulation does not provide them.

use squall_history::{Entry, Observation, View};
use std::collections::BTreeSet;

const PREFIX: &str = "unavailable:";
const FILE_PREFIX: &str = "missing:";

/// Returns the observation that a test has tried `call` in vain.
pub fn unavailable_call(call: &str) -> Observation {
    let place = format!("{PREFIX}{call}");
    Observation::Reached { place }
}

/// Returns the calls that [`unavailable_call`] has recorded in `history`.
pub fn unavailable_calls(history: &[Entry]) -> BTreeSet<String> {
    recorded(history, PREFIX)
}

/// Returns the observation that a failed test has not found this file outside its project.
pub fn missing_file(path: &str) -> Observation {
    let place = format!("{FILE_PREFIX}{path}");
    Observation::Reached { place }
}

/// Returns the paths that [`missing_file`] has recorded in `history`.
pub fn missing_files(history: &[Entry]) -> BTreeSet<String> {
    recorded(history, FILE_PREFIX)
}

fn recorded(history: &[Entry], prefix: &str) -> BTreeSet<String> {
    let calls = View::new(history).observations().filter_map(|(.., it)| {
        let Observation::Reached { place } = it else {
            return None;
        };
        place.strip_prefix(prefix).map(String::from)
    });
    calls.collect()
}
