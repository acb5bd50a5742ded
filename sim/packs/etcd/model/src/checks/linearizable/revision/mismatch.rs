//! Checks responses against a candidate store, and describes mismatches.

use super::{
    super::store::agrees,
    Contradiction, contradiction, describe_op,
    engine::{Engine, UNSEEN, collect_values},
    state::SearchState,
};
use crate::ops::{Changes as _, CompletedOp, Op, Output};
use std::collections::BTreeSet;

/// The reason that a search path cannot continue.
#[derive(Clone, Debug, PartialEq)]
pub(super) enum DeadEnd {
    /// A recorded response differs from the response that the replayed store gives.
    Wrong {
        kind: &'static str,
        culprit: usize,
        revision: u64,
        expected: Output,
        until: u64,
    },
    /// No write can have created the given revision.
    Unexplained(u64),
}

impl Engine<'_> {
    /// Builds the violation to report, including its witness, from the reason that a search path
    /// could not continue.
    pub(super) fn explain_dead_end(&self, end: DeadEnd) -> Contradiction {
        match end {
            DeadEnd::Wrong {
                kind,
                culprit,
                revision,
                expected,
                until,
            } => self.wrong_result(kind, culprit, revision, &expected, until),
            DeadEnd::Unexplained(revision) => self.unexplained(revision),
        }
    }

    fn unexplained(&self, revision: u64) -> Contradiction {
        // Blame the first operation that observed this revision or a later one.
        let observers = self
            .ops
            .iter()
            .enumerate()
            .filter(|(_, op)| op.position.is_some_and(|r| r >= revision));
        let (seen, op) = observers
            .min_by_key(|(_, op)| (op.position, op.ended_at))
            .expect("some operation must have observed this revision or a later one");
        let summary = format!(
            "no write can have created revision {revision}: neither an acknowledged write nor \
             a write of unknown outcome fits"
        );
        contradiction(
            self.ops,
            seen,
            "unexplained-revision",
            summary,
            (vec![describe_op(op)], vec![op.id]),
            revision - 1,
        )
    }

    /// Checks all reads of `revision`, including historical ones, against `store`.
    pub(super) fn check_reads(&self, revision: u64, store: &SearchState) -> Result<(), DeadEnd> {
        let now = self
            .readers
            .get(&revision)
            .into_iter()
            .flatten()
            .map(|i| (*i, false));
        let later = self
            .past
            .get(&revision)
            .into_iter()
            .flatten()
            .map(|i| (*i, true));
        for (i, past) in now.chain(later) {
            let op = &self.ops[i];
            let is_past = matches!(op.ask, Op::Range { at: Some(_), .. });
            if is_past != past {
                continue;
            }
            // Plain reads need no copy of the store. Other operations are applied to a copy, which
            // must not change.
            let (expected, reached) = match store.state.read(&op.ask) {
                Some(expected) => (expected, store.state.revision),
                None => {
                    let mut after = store.state.clone();
                    (after.apply(&op.ask), after.revision)
                }
            };
            if !agrees(
                &expected,
                op.output().expect("a checked read must have a response"),
            ) || (!past && reached != revision)
            {
                let kind = if past {
                    "wrong-historical-read"
                } else {
                    "wrong-answer"
                };
                return Err(DeadEnd::Wrong {
                    kind,
                    culprit: i,
                    revision,
                    expected,
                    until: revision,
                });
            }
        }
        Ok(())
    }

    fn wrong_result(
        &self,
        kind: &'static str,
        culprit: usize,
        revision: u64,
        expected: &Output,
        until: u64,
    ) -> Contradiction {
        let op = &self.ops[culprit];
        // The search replaced all unobserved values with one placeholder.
        let expected = expected
            .to_string()
            .replace(UNSEEN, "a value that was never read");
        let summary = format!(
            "{}, but the correct result at revision {revision} is `{expected}`",
            describe_op(op)
        );
        let mut details = Vec::new();
        // Include the last successful writes to the operation's keys.
        let mut ids = BTreeSet::new();
        let touches = |other: &CompletedOp| match &op.ask {
            Op::Range { prefix, .. } => other
                .changes()
                .iter()
                .any(|c| c.key.starts_with(prefix.as_str())),
            request => other
                .changes()
                .iter()
                .any(|c| request.keys().contains(&c.key)),
        };
        for (r, i) in self
            .claims
            .range(..revision)
            .rev()
            .filter(|(_, i)| touches(&self.ops[**i]))
            .take(3)
        {
            details.push(format!("revision {r}: {}", describe_op(&self.ops[*i])));
            ids.insert(self.ops[*i].id);
        }
        // Also include the writers of the values that it returned.
        let mut values = BTreeSet::new();
        if let Some(output) = op.output() {
            collect_values(output, &mut values);
        }
        let wrote = |other: &&CompletedOp| {
            other
                .changes()
                .iter()
                .any(|c| c.value.is_some_and(|v| values.contains(v)))
        };
        ids.extend(self.ops.iter().filter(wrote).map(|other| other.id).take(12));
        ids.insert(op.id);
        contradiction(
            self.ops,
            culprit,
            kind,
            summary,
            (details, ids.into_iter().collect()),
            until,
        )
    }
}
