//! Lets a checker continue after a violation, so that one violation does not hide others.

use crate::{Verdict, Witness, finding::Finding};
use squall_history::{Entry, View, attach, attachment};
use std::sync::{Arc, Mutex, MutexGuard};

/// The destination of a checker's findings.
///
/// A checker continues while the sink accepts them, and returns the first one that it rejects as its
/// verdict. The default sink, which every ordinary check uses, accepts none.
#[derive(Clone, Debug, Default)]
pub struct Sink {
    checker: &'static str,
    limit: usize,
    findings: Arc<Mutex<Vec<Finding>>>,
}

impl Sink {
    /// Creates a sink for up to `limit` distinct findings of `checker`.
    pub fn new(checker: &'static str, limit: usize) -> Sink {
        Sink {
            checker,
            limit,
            findings: Arc::default(),
        }
    }

    /// Returns the sink of the check that has received `view`.
    pub fn of<O, A, H>(view: &View<'_, O, A, H>) -> Sink {
        attachment(view).cloned().unwrap_or_default()
    }

    /// Calls `check` with a view of `history` whose findings go to this sink.
    pub fn check(&self, history: &[Entry], check: impl FnOnce(&View<'_>) -> Verdict) -> Verdict {
        let view = attach(View::new(history), Arc::new(self.clone()));
        check(&view)
    }

    fn findings(&self) -> MutexGuard<'_, Vec<Finding>> {
        self.findings.lock().expect("this mutex is never poisoned")
    }

    /// Adds a finding, and returns false if the sink is full.
    pub fn push(&self, finding: &Finding) -> bool {
        let mut all = self.findings();
        if all
            .iter()
            .any(|it| it.witness.summary == finding.witness.summary)
        {
            return true;
        }
        let has_room = all.len() < self.limit;
        all.extend(has_room.then(|| finding.clone()));
        has_room
    }

    /// Like [`Sink::push`], for a finding that its kind alone identifies.
    pub fn push_witness(&self, witness: &Witness) -> bool {
        self.push(&Finding::new(self.checker, witness.clone()))
    }

    /// Returns `verdict`, or `None` if it is a violation that the sink has accepted.
    pub fn offer(&self, verdict: Verdict) -> Option<Verdict> {
        match &verdict {
            Verdict::Invalid(witness) if self.push_witness(witness) => None,
            _ => Some(verdict),
        }
    }

    /// Removes and returns the findings, in the order of their arrival.
    pub fn take(&self) -> Vec<Finding> {
        std::mem::take(&mut self.findings())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use squall_history::SimTime;

    fn violation(summary: &str) -> Verdict {
        Verdict::invalid("kind", SimTime(0), summary.into())
    }

    fn check(offer: impl FnMut(Verdict) -> Option<Verdict>) -> Verdict {
        let mut all = ["a", "a", "b"].map(violation).into_iter();
        all.find_map(offer).unwrap_or(Verdict::Valid)
    }

    #[test]
    fn a_violation_is_either_collected_or_reported() {
        let checker = |view: &View<'_>| check(|verdict| Sink::of(view).offer(verdict));
        for (limit, rest) in [(1, violation("b")), (2, Verdict::Valid)] {
            let sink = Sink::new("test", limit);
            assert_eq!(sink.check(&[], checker), rest);
            assert_eq!(sink.take().len(), limit);
        }
        assert_eq!(checker(&View::new(&[])), violation("a"));
    }
}
