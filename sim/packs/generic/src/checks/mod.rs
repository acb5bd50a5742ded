//! The checkers.

pub(crate) mod anomalies;
pub(crate) mod calls;
pub(crate) mod client;
pub(crate) mod comparisons;
pub(crate) mod contradiction;
mod convergence;
pub(crate) mod counter_order;
#[cfg(test)]
mod differential;
pub(crate) mod durable;
pub(crate) mod known_values;
mod linearizable;
pub(crate) mod mutual_exclusion;
pub(crate) mod queue_order;
pub(crate) mod raw;
pub(crate) mod read_after_write;
pub(crate) mod set_order;
#[cfg(test)]
mod tests;
pub(crate) mod unknown_writes;

use squall_history::View;
use squall_judge::{Checker, PRECONDITION, Verdict};
use std::sync::LazyLock;

pub(crate) use mutual_exclusion::lock_owners;
pub(crate) use raw::raw_history;

pub(crate) static ALL: LazyLock<Vec<Checker>> = LazyLock::new(|| {
    let mut all = vec![
        client::CHECKER,
        known_values::CHECKER,
        durable::CHECKER,
        convergence::CHECKER,
        linearizable::CHECKER,
        read_after_write::CHECKER,
    ];
    let own = crate::workloads::WORKLOADS
        .iter()
        .flat_map(|it| &it.checker);
    all.extend(own.map(|(checker, _)| Checker { ..*checker }));
    let others = all.iter_mut();
    for checker in others.filter(|it| ![PRECONDITION, known_values::NAME].contains(&it.name)) {
        let check = checker.check;
        // A malformed result must not pass if a scenario selects only checkers that cannot use it.
        checker.check = Box::leak(Box::new(move |view: &View<'_>| match check(view) {
            Verdict::Valid if known_values::has_malformed(view) => Verdict::Unknown(format!(
                "a result is malformed, which the checker `{}` reports",
                known_values::NAME
            )),
            verdict => verdict,
        }));
    }
    all
});

/// Returns the rule that a violation of type `kind` from `checker` breaks.
pub(crate) fn rule(checker: &str, kind: &str) -> Option<&'static str> {
    Some(match (checker, kind) {
        ("known-values", "unknown-value") => "A read must return only values that were written.",
        ("known-values", "failed-write") => "An operation that failed must have no effect.",
        ("known-values", "duplicate") => "A write must take effect at most once.",
        ("known-values", "malformed") => "A result must have the form that its operation defines.",
        ("durable", _) => "An acknowledged write must still be there when the faults have ended.",
        ("convergence", _) => "All nodes must agree on the data soon after the last write.",
        ("read-after-write", _) => {
            "A read must reflect every write that was acknowledged before it began."
        }
        ("linearizable", _) => {
            "Operations must appear to take effect one at a time, each between its request and \
             its response (linearizability)."
        }
        _ => {
            let mut own = crate::workloads::WORKLOADS
                .iter()
                .flat_map(|it| &it.checker);
            let (_, rule_of) = own.find(|(own, _)| own.name == checker)?;
            rule_of(kind)?
        }
    })
}
