//! Records the calls of a test that failed because the simulation does not provide them.

use squall_history::{Entry, Observation, View};
use std::collections::BTreeSet;

const PREFIX: &str = "unavailable:";

/// Returns the observation that a test has tried `call` in vain.
pub fn unavailable_call(call: &str) -> Observation {
    let place = format!("{PREFIX}{call}");
    Observation::Reached { place }
}

/// Returns the calls that [`unavailable_call`] has recorded in `history`.
pub fn unavailable_calls(history: &[Entry]) -> BTreeSet<String> {
    let calls = View::new(history).observations().filter_map(|(.., it)| {
        let Observation::Reached { place } = it else {
            return None;
        };
        place.strip_prefix(PREFIX).map(String::from)
    });
    calls.collect()
}
