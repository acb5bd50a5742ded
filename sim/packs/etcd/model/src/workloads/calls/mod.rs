//! The generators for `requests: all`, other than those of the KV and Watch services.
//!
//! Each workload uses a random subset and weighting of its generator's features, which its seed
//! determines. A feature that is rare overall is therefore frequent in some runs (swarm testing).

pub(super) mod admin;
pub(super) mod lease;
pub(super) mod queue;
mod round;

use crate::ops::{
    Answer, LeaseOp, Op, Output, SeededStream, WaitQueueOp,
    call::{Call, PrivateRequest},
    stream,
};
use squall_scenario::workloads::{OpTiming, Source};
use std::time::Duration;

/// The relative frequencies of a generator's features in one workload.
pub(super) struct Weights<F>(Vec<(F, u64)>);

impl<F: Copy + PartialEq> Weights<F> {
    /// Disables one in five of the features, and multiplies the others' weights by 1 to 4.
    pub(super) fn draw(seed: u64, label: &str, features: &[(F, u64)]) -> Weights<F> {
        let mut rng = stream(seed, label);
        let scaled = features
            .iter()
            .map(|(it, weight)| (*it, weight * rng.below(5)));
        Weights(scaled.collect())
    }

    /// Picks one of the enabled features for which `is_possible` holds, if there is one.
    pub(super) fn pick(
        &self,
        rng: &mut SeededStream,
        is_possible: impl Fn(F) -> bool,
    ) -> Option<F> {
        let possible = || self.0.iter().filter(|(feature, _)| is_possible(*feature));
        let mut rest = rng.below(possible().map(|(_, weight)| weight).sum::<u64>().max(1));
        possible().find_map(|(feature, weight)| match rest.checked_sub(*weight) {
            Some(less) => {
                rest = less;
                None
            }
            None => Some(*feature),
        })
    }

    /// Returns true with a probability of the feature's weight in 100.
    pub(super) fn occurs(&self, rng: &mut SeededStream, feature: F) -> bool {
        let weight = self.0.iter().find(|(it, _)| *it == feature);
        rng.ratio(weight.map_or(0, |(_, weight)| *weight), 100)
    }
}

/// A generator that alternates between a workload's common operations and [`Call`]s, and abandons
/// some of both.
pub(super) struct Mixed<C, A> {
    common: C,
    calls: A,
    seed: u64,
    client: u32,
    ordinal: u64,
    /// The number of operations in 8 that are calls.
    call_share: u64,
    /// The number of operations in 100 that are abandoned.
    abandon_share: u64,
}

impl<C, A> Mixed<C, A> {
    pub(super) fn new(common: C, calls: A, seed: u64, client: u32) -> Mixed<C, A> {
        let mut rng = stream(seed, "mixture");
        Mixed {
            common,
            calls,
            seed,
            client,
            ordinal: 0,
            call_share: rng.in_range(4..=7),
            abandon_share: *rng.pick(&[0, 1, 3, 8]),
        }
    }

    /// Returns the time after which to abandon `op`, if it is abandoned.
    fn abandon_after(&self, op: &Op, rng: &mut SeededStream) -> Option<u64> {
        let (factor, min_bits, max_bits) = match op {
            // A wait is abandoned more often, and at any time up to a second.
            Op::Line(WaitQueueOp::Acquire { .. }) => (5, 9, 19),
            _ if op.sent() != op => return None,
            // These would not leave the client's own state consistent.
            Op::Once { .. } | Op::Line(WaitQueueOp::Observe { .. }) => return None,
            Op::Lease(LeaseOp::Grant { keep: true, .. }) => return None,
            _ if op
                .private_call()
                .is_some_and(|it| matches!(it.request, PrivateRequest::Await { .. })) =>
            {
                return None;
            }
            _ => (1, 7, 14),
        };
        let least = 1 << rng.in_range(min_bits..=max_bits);
        rng.ratio(self.abandon_share * factor, 100)
            .then(|| least + rng.below(least))
    }
}

impl<C, A> Source for Mixed<C, A>
where
    C: Source<Ask = Op, Answer = Output>,
    A: Source<Ask = Op, Answer = Output>,
{
    type Ask = Op;
    type Answer = Output;

    fn next(&mut self) -> Option<(OpTiming, Op)> {
        self.ordinal += 1;
        let mut rng = stream(self.seed, &format!("{} mix {}", self.client, self.ordinal));
        let (timing, op) = if rng.ratio(self.call_share, 8) {
            self.calls.next()?
        } else {
            self.common.next()?
        };
        Some(match self.abandon_after(&op, &mut rng) {
            Some(after_us) => (timing, Call::Abandon { after_us, op }.into()),
            None => (timing, op),
        })
    }

    fn probe(&self) -> Op {
        self.common.probe()
    }

    fn answered(&mut self, op: &Op, response: &Answer) {
        match op.sent() {
            op @ Op::Call(_) => self.calls.answered(op, response),
            op => self.common.answered(op, response),
        }
    }

    fn unanswered(&mut self, op: &Op) {
        match op.sent() {
            op @ Op::Call(_) => self.calls.unanswered(op),
            op => self.common.unanswered(op),
        }
    }
}

/// Returns the pause before a call. It is a fraction of the workload's pause, because most
/// features need a series of calls, and must occur even in a short run.
fn pause(think: Duration) -> OpTiming {
    OpTiming::AfterLast(think / 4)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn seeds_enable_different_features() {
        let picked = |seed| {
            let weights = Weights::draw(seed, "test", &[(0, 1), (1, 1), (2, 1)]);
            let mut rng = stream(seed, "picks");
            let picks = (0..200).filter_map(|_| weights.pick(&mut rng, |feature| feature != 2));
            picks.collect::<std::collections::BTreeSet<u8>>()
        };
        let subsets: std::collections::BTreeSet<_> = (0..100).map(picked).collect();
        assert_eq!(subsets.len(), 4, "{subsets:?}");
        assert!(subsets.iter().all(|subset| !subset.contains(&2)));
    }
}
