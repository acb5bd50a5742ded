//! The lines about a system file's invariants in the text report of a run.

use crate::plain::flat;
use squall_history::{Entry, InvariantState, log_summary};

/// Returns a line for each invariant that the run has not tested.
pub(super) fn invariant_lines(history: &[Entry]) -> String {
    let all = log_summary(history).unwrap_or_default().invariants;
    let line = |(name, state): (&String, &InvariantState)| match state {
        InvariantState::Untested(reason) => Some(format!(
            "unchecked   the invariant `{}`: {}\n",
            flat(name),
            flat(reason)
        )),
        InvariantState::Held | InvariantState::Violated => None,
    };
    all.iter().filter_map(line).collect()
}
