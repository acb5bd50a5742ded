//! The history of one key, in the form that the proofs of symptoms read.

use super::SymptomKind;
use squall_history::Access;

/// The outcome of an operation.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Outcome {
    Ok,
    Failed,
    Unknown,
}

/// An operation, with the positions of its invocation and its outcome.
#[derive(Clone, Copy, Debug)]
pub(super) struct Operation {
    pub(super) id: u64,
    pub(super) invoked: usize,
    /// It is `NEVER` if the outcome is unknown.
    pub(super) returned: usize,
    pub(super) outcome: Outcome,
}

impl Operation {
    pub(super) fn is_ok(&self) -> bool {
        self.outcome == Outcome::Ok
    }

    pub(super) fn has_failed(&self) -> bool {
        self.outcome == Outcome::Failed
    }

    /// Returns whether this operation ended before `other` began.
    pub(super) fn precedes(&self, other: &Operation) -> bool {
        self.returned < other.invoked
    }
}

/// One access of an operation.
#[derive(Clone, Debug)]
pub(super) struct Step<V> {
    pub(super) op: Operation,
    /// The position among the operation's accesses to the key.
    pub(super) index: usize,
    pub(super) access: Access<V>,
}

impl<V> Step<V> {
    pub(super) fn all(op: Operation, accesses: Vec<Access<V>>) -> impl Iterator<Item = Step<V>> {
        let all = accesses.into_iter().enumerate();
        all.map(move |(index, access)| Step { op, index, access })
    }

    /// Returns whether this step can have come before `other`.
    pub(super) fn may_precede(&self, other: &Step<V>) -> bool {
        if self.op.id == other.op.id {
            self.index < other.index
        } else {
            !other.op.precedes(&self.op)
        }
    }
}

/// The rule by which the last read of a key shows its final state.
#[derive(Clone, Copy, Debug)]
pub(super) enum FinalReads {
    /// It began after this position, at which the faults and the load had ended.
    After(usize),
    /// The history has no such position, so it must repeat an earlier wrong result.
    Repeated,
    /// The model defines it as final.
    Last,
}

/// The state of a key before the history.
#[derive(Clone, Debug)]
pub(super) enum Initial<V> {
    Empty,
    Value(V),
    Count(i64),
    Unknown,
}

/// One key.
pub(super) struct Object<'o, V> {
    /// In order of invocation.
    pub(super) steps: Vec<Step<V>>,
    pub(super) initial: Initial<V>,
    pub(super) final_reads: FinalReads,
    /// Whether clients contact several nodes, of which one may be outdated.
    pub(super) is_replicated: bool,
    /// The operations to cite if there is a choice.
    pub(super) preferred: &'o [u64],
    /// The key's name, if the description of the wrong operation does not identify it.
    pub(super) key: Option<String>,
    pub(super) describe: &'o dyn Fn(u64) -> String,
    pub(super) show: fn(&V) -> String,
}

impl<V> Object<'_, V> {
    pub(super) fn name(&self, step: &Step<V>) -> String {
        (self.describe)(step.op.id)
    }

    /// Returns ` for KEY`, or nothing if the key is evident.
    pub(super) fn for_key(&self) -> String {
        let key = self.key.as_ref();
        key.map_or(String::new(), |key| format!(" for {key}"))
    }

    pub(super) fn is_preferred(&self, step: &Step<V>) -> bool {
        self.preferred.contains(&step.op.id)
    }

    /// Returns whether `last`, the last read, shows the final state. `wrong` has a wrong result.
    pub(super) fn is_final(&self, last: &Step<V>, wrong: &Step<V>) -> bool {
        match self.final_reads {
            FinalReads::After(position) => last.op.invoked > position,
            FinalReads::Repeated => wrong.op.precedes(&last.op),
            FinalReads::Last => true,
        }
    }

    /// Returns whether `other` shows what the service still had when `read` began. The final reads
    /// of all replicas do.
    pub(super) fn is_later(&self, other: &Step<V>, read: &Step<V>) -> bool {
        let is_final = matches!(self.final_reads, FinalReads::After(it) if other.op.invoked > it);
        other.op.id != read.op.id && (other.op.invoked > read.op.invoked || is_final)
    }
}

/// A symptom before its sentence gets a label.
pub(super) struct Proof {
    pub(super) kind: SymptomKind,
    pub(super) text: String,
    pub(super) ops: Vec<u64>,
}

impl Proof {
    pub(super) fn new<'s, V: 's>(
        kind: SymptomKind,
        text: String,
        steps: impl IntoIterator<Item = &'s Step<V>>,
    ) -> Proof {
        let ops = steps.into_iter().map(|step| step.op.id).collect();
        Proof { kind, text, ops }
    }
}

/// The end of the sentence of [`SymptomKind::StaleOrLost`].
pub(super) const UNDECIDED: &str = "no later read shows whether that write survived";
