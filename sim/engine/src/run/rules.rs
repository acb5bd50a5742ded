//! Provides a plain-English statement of the rule that each kind of violation breaks.

use squall_judge::{MISSED_PREFIX, NO_PANIC, rule_of};
use squall_run::Pack;

/// Returns a sentence that states the rule broken by a violation of this `checker` and `kind`.
///
/// Prefers the sentence that `pack` provides, then the sentence for a built-in checker, and finally
/// the checker's description.
pub(super) fn rule(pack: &dyn Pack, checker: &str, kind: &str) -> Option<String> {
    let description = || {
        squall_judge::all_checkers(pack.checkers())
            .find(|known| known.name == checker)
            .map(|known| known.about)
    };
    pack.rule(checker, kind)
        .or_else(|| general_rule(checker, kind))
        .or_else(description)
        .filter(|rule| !rule.is_empty())
        .map(str::to_string)
}

fn general_rule(checker: &str, kind: &str) -> Option<&'static str> {
    Some(match (checker, kind) {
        ("linearizable", "no-order") => {
            "Operations must appear to take effect one at a time, as the model specifies \
             (linearizability)."
        }
        ("replicas-equal", _) => {
            "Replicas that have applied the same log entries must have the same state."
        }
        ("liveness", "not-served") => {
            "After the faults end, every client must be served again within the time limit."
        }
        ("liveness", "no-writes") => {
            "After the faults end, writes must succeed again within the time limit."
        }
        ("liveness", "lasting-errors") => {
            "After the faults end, errors must return to their level without faults."
        }
        ("liveness", "unreadable") => "Without faults, stored data must remain readable.",
        ("liveness", "unstable-leader") => "After the faults end, leadership must settle.",
        ("liveness", "lagging-replica") => "After the faults end, every replica must catch up.",
        ("liveness", "not-rejoined") => {
            "Every node must be ready to serve again after the faults end."
        }
        ("liveness", "dead-replica") => "After the faults end, every healthy node must be running.",
        ("liveness", "lost-tolerance") => {
            "After the faults end, a cluster must again survive the loss of a node, if it does so \
             without faults."
        }
        ("liveness", "not-tolerated") => {
            "A cluster must serve writes without as many nodes as `tolerates` states."
        }
        ("never", "dropped-request") => {
            "The system file guarantees that a graceful restart drops no request."
        }
        ("available", _) => {
            "The service must not be unavailable for longer than `available.max_gap`."
        }
        ("quorum-writes", _) => {
            "A majority that stays connected and healthy must serve writes within the time limit, \
             even during faults."
        }
        ("prompt", _) => {
            "After the faults end, every operation must complete within `latency_bound.within`."
        }
        ("never", _) if kind.starts_with(MISSED_PREFIX) => {
            "An event that a step lists under `require` must occur within the step's timeout."
        }
        ("never", "request-succeeded") => {
            "The request of a step with `fails` must be rejected or time out."
        }
        ("never", _) => "An event that the scenario lists under `never` must not occur.",
        (NO_PANIC, _) => rule_of(kind)?,
        _ => return None,
    })
}
