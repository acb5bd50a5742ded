//! The checkers.

mod calls;
mod client;
mod convergence;
mod durable;
mod known_values;
mod models;
mod mutual_exclusion;
mod raw;
mod set_order;
#[cfg(test)]
mod tests;
mod unknown_writes;

use squall_judge::Checker;

pub(crate) use mutual_exclusion::lock_owners;
pub(crate) use raw::raw_history;

pub(crate) static ALL: &[Checker] = &[
    client::CHECKER,
    known_values::CHECKER,
    durable::CHECKER,
    convergence::CHECKER,
    models::LINEARIZABLE,
    mutual_exclusion::CHECKER,
    models::ISOLATION,
];

/// Returns the rule that a violation of type `kind` from `checker` breaks.
pub(crate) fn rule(checker: &str, kind: &str) -> Option<&'static str> {
    Some(match (checker, kind) {
        ("known-values", "unknown-value") => "A read must return only values that were written.",
        ("known-values", "failed-write") => "An operation that failed must have no effect.",
        ("known-values", "duplicate") => "A write must take effect at most once.",
        ("durable", _) => "An acknowledged write must still be there when the faults have ended.",
        ("convergence", _) => "All nodes must agree on the data soon after the last write.",
        ("linearizable", _) => {
            "Operations must appear to take effect one at a time, each between its request and \
             its response (linearizability)."
        }
        ("mutual-exclusion", "two-holders") => "A lock must have at most one holder at a time.",
        ("mutual-exclusion", "token-order") => {
            "Each holder of a lock must get a higher fencing token than all earlier holders."
        }
        ("isolation", _) => "Transactions must show no anomaly that their isolation level forbids.",
        _ => return None,
    })
}
