//! The result of checking a whole history.

use crate::{
    call::CallId,
    conversion::InitialState,
    explain::Counterexample,
    isolation::Anomaly,
    observation,
    raw::{RawHistory, RawOutcome, Remark, Value},
};

/// The result of a check.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct CheckResult {
    /// The number of calls that may have taken effect.
    pub calls: usize,
    /// The number of keys; 1 if the history has none.
    pub keys: usize,
    /// The verdict.
    pub verdict: HistoryVerdict,
    /// Notes on how the history was interpreted.
    pub remarks: Vec<Remark>,
}

impl CheckResult {
    /// Replaces a valid verdict by an unknown one if no call in `history` could have shown a
    /// violation. The calls must have the names of the built-in models' operations.
    pub fn require_observation(&mut self, history: &RawHistory, initial: &InitialState) {
        if matches!(self.verdict, HistoryVerdict::Linearizable(_))
            && let Some(reason) = observation::shortfall(history, initial)
        {
            self.verdict = HistoryVerdict::Unknown(reason);
        }
    }

    /// Replaces each call ID in the verdict with `name(id)`, and removes the resulting duplicates
    /// from each list of IDs.
    pub(crate) fn map_ids(mut self, name: impl Fn(CallId) -> CallId) -> CheckResult {
        let all = |ids: &mut Vec<CallId>| {
            ids.iter_mut().for_each(|id| *id = name(*id));
            let mut seen = std::collections::BTreeSet::new();
            ids.retain(|id| seen.insert(*id));
        };
        match &mut self.verdict {
            HistoryVerdict::Linearizable(orders) => {
                orders.iter_mut().for_each(|(_, order)| all(order))
            }
            HistoryVerdict::Not(counterexample) => {
                counterexample.call = name(counterexample.call);
                all(&mut counterexample.open);
                all(&mut counterexample.minimal);
            }
            HistoryVerdict::Anomalies(_) | HistoryVerdict::Unknown(_) => {}
        }
        self
    }
}

/// The verdict on a history.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum HistoryVerdict {
    /// The history is valid. If a linearization was requested, holds each key with its calls in
    /// linearization order.
    Linearizable(Vec<(Option<Value>, Vec<CallId>)>),
    /// The transactions show anomalies that the isolation level forbids.
    Anomalies(Vec<Anomaly>),
    /// The calls of one key are not linearizable.
    Not(Box<Counterexample>),
    /// The check reached a limit or had nothing to check. Holds the reason.
    Unknown(String),
}

impl HistoryVerdict {
    /// Returns the verdict on a history in which no call succeeded. Every system allows such a
    /// history, so it is not evidence of correctness.
    pub fn nothing_succeeded() -> HistoryVerdict {
        let reason = "no call succeeded, so there is nothing to check. Make sure that the clients \
                      reach the service, and record again";
        HistoryVerdict::Unknown(reason.to_string())
    }
}

/// Replaces a valid verdict by an unknown one if no call succeeded.
pub(crate) fn require_success(history: &RawHistory, mut judged: CheckResult) -> CheckResult {
    if matches!(judged.verdict, HistoryVerdict::Linearizable(_))
        && !history
            .calls
            .iter()
            .any(|call| matches!(call.end, RawOutcome::Ok(_)))
    {
        judged.verdict = HistoryVerdict::nothing_succeeded();
    }
    judged
}

/// The verdict on a history file that was checked as a stream, while it was being read.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum StreamingVerdict {
    /// The history is linearizable.
    Valid {
        /// The number of operations.
        ops: usize,
        /// Whether the file has its end marker, which a truncated history lacks.
        ended: bool,
    },
    /// The watchdog stopped the check.
    Stopped {
        /// The number of operations.
        ops: usize,
        /// The history is linearizable up to this position in the order in which the service
        /// applied the operations.
        at: u64,
    },
    /// The streaming check could not reach a verdict, so the general checker must be run.
    Undecided,
}
