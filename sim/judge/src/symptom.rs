//! Names the symptom of a wrong result, such as a stale read, with the operations that prove it.
//!
//! This runs only after a checker has found a violation, and changes neither the verdict nor the
//! fingerprint. A symptom holds whatever became of the operations with unknown outcomes.
//! `docs/reference/checkers.md#symptoms` has the definitions.

mod collection;
mod counter;
mod lock;
mod native;
mod object;
mod queue;
mod raw;
mod register;
#[cfg(test)]
mod tests;

use crate::Witness;
use object::{Object, Proof, Step};
use serde::{Deserialize, Serialize};
use squall_collections::DynSort;
use squall_history::{Access, OpId, Party};

pub use native::{symptom_of, symptom_of_operation};
pub use raw::symptom_of_model;

/// The way in which a result is wrong.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
#[non_exhaustive]
pub enum SymptomKind {
    /// A read missed a write, and the write never came back.
    LostWrite,
    /// A read missed a write that the service still had.
    StaleRead,
    /// A read missed a write, and the history does not show whether the service still had it.
    StaleOrLost,
    /// A read returned the value of a write that reported no effect.
    FailedWrite,
    /// A write took effect more often than it was requested.
    AppliedTwice,
    /// A queue delivered a value again, so it repeated an enqueue or lost a dequeue.
    DeliveredTwice,
    /// A read returned a value that no operation had written.
    UnwrittenValue,
    /// Two clients held one lock.
    TwoHolders,
    /// A program crashed, and its first error is known.
    Crash,
    /// A read returned a write that was never acknowledged, and that write then disappeared.
    UndoneWrite,
    /// A symptom that a later release has stored.
    #[serde(other)]
    Other,
}

impl SymptomKind {
    /// Returns the name that people read, such as `stale read`.
    pub fn label(self) -> &'static str {
        match self {
            SymptomKind::LostWrite => "lost write",
            SymptomKind::StaleRead => "stale read",
            SymptomKind::StaleOrLost => "stale read or lost write",
            SymptomKind::FailedWrite => "read of a failed write",
            SymptomKind::AppliedTwice => "write applied twice",
            SymptomKind::DeliveredTwice => "value delivered twice",
            SymptomKind::UnwrittenValue => "unwritten value",
            SymptomKind::TwoHolders => "two holders of a lock",
            SymptomKind::Crash => "crash",
            SymptomKind::UndoneWrite => "undone write",
            SymptomKind::Other => "other",
        }
    }
}

/// The symptom of one violation.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Symptom {
    /// The name, by which failures can be grouped.
    pub kind: SymptomKind,
    /// One sentence that states the symptom and its proof.
    pub summary: String,
    /// The ids of the operations that prove it, in ascending order.
    pub ops: Vec<u64>,
}

impl Symptom {
    /// Returns the symptom of a violation whose checker has already proved and stated it.
    pub(crate) fn stated(checker: &str, witness: &Witness) -> Option<Symptom> {
        let kind = match (checker, witness.kind) {
            ("durable", "lost-write") | ("mutual-exclusion", "lost-holder-write") => {
                SymptomKind::LostWrite
            }
            ("read-after-write", "stale-read") => SymptomKind::StaleOrLost,
            ("known-values", "failed-write") => SymptomKind::FailedWrite,
            ("known-values", "unknown-value") => SymptomKind::UnwrittenValue,
            // The witness has the write and each read that returned its value. A count that is too
            // high has no write, and may come from a failed increment.
            ("known-values", "duplicate") => match witness.ops.len() {
                0 | 1 => return None,
                2 => SymptomKind::AppliedTwice,
                _ => SymptomKind::DeliveredTwice,
            },
            ("linearizable", "written-twice") | ("sessions", "applied-twice") => {
                SymptomKind::AppliedTwice
            }
            ("mutual-exclusion", "two-holders") => SymptomKind::TwoHolders,
            _ => return None,
        };
        Some(Symptom::in_words_of(kind, witness))
    }

    /// Returns the symptom of a crash that began with `error`.
    pub(crate) fn of_crash(host: Party, function: Option<&str>, error: &str) -> Symptom {
        let place = function.map_or(String::new(), |it| format!(" in {it}"));
        Symptom::new(
            SymptomKind::Crash,
            format!("{host} crashed{place}: {error}"),
            vec![],
        )
    }

    fn in_words_of(kind: SymptomKind, witness: &Witness) -> Symptom {
        let ops = witness.ops.iter().map(|op| op.0).collect();
        Symptom::new(kind, witness.summary.clone(), ops)
    }

    fn proved(Proof { kind, text, ops }: Proof) -> Symptom {
        let (first, rest) = kind.label().split_at(1);
        Symptom::new(kind, format!("{}{rest}: {text}", first.to_uppercase()), ops)
    }

    fn new(kind: SymptomKind, summary: String, mut ops: Vec<u64>) -> Symptom {
        ops.dyn_sort();
        ops.dedup();
        Symptom { kind, summary, ops }
    }

    /// Returns `witness` as people read it: with this sentence, and with the operations that it cites.
    pub fn applied_to(&self, witness: &Witness) -> Witness {
        let mut shown = witness.clone();
        let own = std::mem::replace(&mut shown.summary, self.summary.clone());
        if own != self.summary && witness.kind != "no-order" {
            shown.details.insert(0, own);
        }
        let cited = self.ops.iter().copied().map(OpId);
        shown
            .ops
            .extend(cited.filter(|op| !witness.ops.contains(op)));
        if shown.ops.len() > witness.ops.len() {
            shown.ops.dyn_sort();
        }
        shown
    }
}

/// Returns whether a symptom is what an isolation level forbids if it forbids `anomaly`. Most levels
/// allow stale reads, for example.
fn explains(anomaly: &str, symptom: SymptomKind) -> bool {
    match symptom {
        SymptomKind::StaleRead | SymptomKind::StaleOrLost => anomaly.ends_with("-realtime"),
        SymptomKind::FailedWrite => anomaly == "G1a" || anomaly.ends_with("-realtime"),
        _ => true,
    }
}

/// Returns what is wrong with the results that the operation `id` obtained from `object`.
fn diagnose<V: Clone + Ord>(object: &Object<'_, V>, id: u64) -> Option<Proof> {
    if object.steps.iter().any(|it| it.access == Access::Opaque) {
        return None;
    }
    let is_wanted = |step: &&Step<V>| step.op.id == id && step.op.is_ok();
    let mut own = object.steps.iter().filter(is_wanted);
    own.find_map(|step| match step.access {
        Access::Read(_) | Access::Differs(_) => register::diagnose(object, step, None),
        Access::Members(_) | Access::Contains(..) => collection::diagnose(object, step),
        Access::Count(_) => counter::diagnose(object, step),
        Access::Dequeue(_) => queue::diagnose(object, step),
        Access::Acquire(_) => lock::diagnose(object, step),
        Access::Write(_)
        | Access::Rejected(_)
        | Access::Add(_)
        | Access::Remove(_)
        | Access::Increment(_)
        | Access::Enqueue(_)
        | Access::Release(_)
        | Access::Opaque => None,
    })
}
