//! Shrinks a plan whose faults are rounds of steps.
//!
//! Such a plan follows the events of its run, which lets it fail under many timings. Operations at fixed
//! times would not follow them, and an edit that only one timing survives would leave a plan that is
//! small but says nothing. So the workloads stay generated, and the passes are these:
//!
//! 1. End the plan at its violation, which leaves the run as it is until then.
//! 2. Remove whole rounds. Any failure is enough, since few rounds offer the bug few chances.
//! 3. Vary the delays, and remove steps, until the plan fails under as many timings as it can.
//! 4. Remove and simplify all else that this rate does not need.
//! 5. Pin the winners of elections, and join the steps that belong together.

#[cfg(test)]
mod tests;

use super::{
    edits::{to_candidate, without_orphans},
    hosts::with_client_counts,
    oracle::FailingRun,
    reliability::wider_windows,
    shrinker::Shrinker,
    step_edits::{
        rounds, with_delays, with_last_delay, with_sends_limited, with_steps_joined,
        with_winners_pinned, without_steps,
    },
    times::{round, round_up},
};
use crate::{
    model::{Step, WrittenPlan},
    plan::Plan,
};
use squall_history::{EntryKind, SimTime, calls::parse_trigger};
use std::{collections::BTreeMap, time::Duration};

/// The numbers of last rounds that are tried before single ones are removed.
const LAST_ROUNDS: [usize; 6] = [1, 2, 3, 4, 6, 8];

/// The most variations that are adopted in one climb.
const CLIMBS_MAX: usize = 4;

/// The delays that are tried where a step has none, in milliseconds.
const NEW_DELAYS: [u64; 2] = [100, 500];

/// The units to which delays are rounded, in milliseconds.
const UNITS: [u64; 4] = [1_000, 100, 10, 1];

/// The numbers of clients, and of the operations of a `send`, that are tried.
const FEW: [u32; 4] = [1, 2, 3, 5];

/// Returns whether the run of `plan` consists of steps that come in several rounds.
pub(super) fn is_made_of_rounds(plan: &WrittenPlan) -> bool {
    plan.implied_duration().is_some() && rounds(plan).len() > 1
}

fn without_rounds(plan: &WrittenPlan, removed: &[Vec<String>]) -> WrittenPlan {
    without_steps(plan, |step| {
        removed.iter().flatten().any(|id| *id == step.id)
    })
}

/// Returns the plan in which the step `id` has this delay.
fn with_delay(plan: &WrittenPlan, id: &str, delay: Duration) -> WrittenPlan {
    with_delays(
        plan,
        |step| if step.id == id { delay } else { step.after.min },
    )
}

/// Returns the plans with one change that may fail under more timings, the simplest first.
fn variations(plan: &WrittenPlan) -> Vec<Plan> {
    let steps = plan.steps();
    let mut all = Vec::from_iter(
        rounds(plan)
            .chunks(1)
            .map(|round| without_rounds(plan, round)),
    );
    let new_delays = NEW_DELAYS.map(Duration::from_millis);
    for step in &steps {
        let own = step.after.min;
        let has_fault = plan
            .faults
            .iter()
            .any(|fault| fault.id.as_ref() == Some(&step.id));
        let delays = match own {
            Duration::ZERO if has_fault => new_delays.to_vec(),
            Duration::ZERO => vec![],
            _ => vec![Duration::ZERO, own / 2, own * 3 / 2, own * 3],
        };
        all.extend(
            delays
                .into_iter()
                .map(|delay| with_delay(plan, &step.id, delay)),
        );
    }
    all.push(with_last_delay(plan, Duration::from_secs(1)));
    all.extend(wider_windows(plan));
    let candidates = all.into_iter().filter_map(to_candidate);
    let asserts = plan.has_assertions();
    candidates
        .filter(|candidate| candidate.has_assertions() || !asserts)
        .collect()
}

impl Shrinker<'_> {
    /// Applies the first two passes to the best plan, of which `run` is a failing run.
    pub(super) fn reduce_rounds(&mut self, run: &FailingRun) {
        self.end_at_violation(run);
        self.imply_duration();
        self.oracle.persist(true);
        self.keep_last_rounds();
        self.drop_whole_rounds();
        self.oracle.persist(false);
    }

    /// Applies the other passes.
    pub(super) fn refine_rounds(&mut self) {
        self.join_steps();
        for _ in 0..2 {
            self.climb();
            self.drop_whole_rounds();
            self.drop_faults();
            self.fewer_senders();
            self.fewer_nodes();
        }
        self.drop_warm_up();
        self.pin_winners();
        self.simplify();
        self.round_delays();
        self.drop_faults();
        self.join_steps();
        self.imply_duration();
    }

    /// Removes the steps that had not acted when the violation of `run` became certain.
    fn end_at_violation(&mut self, run: &FailingRun) {
        let steps = self.best.steps();
        let positions = BTreeMap::from_iter(steps.iter().map(|step| &*step.id).zip(0..));
        let mut last: Option<(usize, SimTime)> = None;
        for entry in run.history.iter().take_while(|entry| entry.t <= run.at) {
            let id = match &entry.what {
                EntryKind::Effect(effect) if !effect.is_end() => Some(&*effect.fault.id),
                EntryKind::Node { saw, .. } => parse_trigger(saw).map(|(id, _)| id),
                _ => None,
            };
            let position: Option<&usize> = id.and_then(|id| positions.get(id));
            last = last.max(position.map(|position| (*position, entry.t)));
        }
        let Some((last, acted)) = last.filter(|(last, _)| last + 1 < steps.len()) else {
            return;
        };
        let begun = without_steps(&self.best, |step| positions[&*step.id] > last);
        let rest = round_up(run.at.since(acted) + Duration::from_millis(1));
        let candidates = [with_last_delay(&begun, rest), begun];
        let candidates = candidates.into_iter().filter_map(to_candidate);
        self.offer_once(candidates.map(|candidate| (candidate, 0)).collect());
    }

    fn keep_last_rounds(&mut self) {
        let all = rounds(&self.best);
        let counts = LAST_ROUNDS.into_iter().filter(|count| *count < all.len());
        let shorter = counts.map(|count| without_rounds(&self.best, &all[..all.len() - count]));
        self.offer_first(shorter.collect());
    }

    fn drop_whole_rounds(&mut self) {
        let all = rounds(&self.best);
        self.minimize(all.clone(), |best, kept| {
            let removed = all.iter().filter(|round| !kept.contains(round));
            without_rounds(best, &Vec::from_iter(removed.cloned()))
        });
    }

    /// Adopts variations that fail under more timings, and then requires most of that rate.
    fn climb(&mut self) {
        if self.oracle.is_spent() {
            return;
        }
        let trials = self.oracle.trials();
        let mut score = self.oracle.score(&self.best);
        for _ in 0..CLIMBS_MAX {
            if score + 1 >= trials || self.oracle.is_spent() {
                break;
            }
            let mut candidates = variations(&self.best);
            let Some(steadier) = self.oracle.steadier(&self.best, &candidates) else {
                break;
            };
            self.best = candidates.swap_remove(steadier.index);
            score = steadier.score;
        }
        // An edit shifts the timing, so the whole score would reject half of the equally good plans.
        self.oracle.demand((score - score / 6).max(1));
    }

    fn fewer_senders(&mut self) {
        for count in FEW {
            let fewer = with_sends_limited(&self.best, count);
            if fewer.faults == self.best.faults || self.offer(fewer) {
                break;
            }
        }
        self.fewer_clients();
        let counts = vec![FEW[FEW.len() - 1]; self.best.workloads.len()];
        let fewer = without_orphans(with_client_counts(&self.best, &counts));
        if fewer.clients() < self.best.clients() {
            self.offer(fewer);
        }
    }

    /// Makes the plan state which elections the same node must win.
    fn pin_winners(&mut self) {
        let run = self.oracle.failing_run(&self.best);
        let Some(pinned) = run.and_then(|run| with_winners_pinned(&self.best, &run.history)) else {
            return;
        };
        // Winners that the failure does not depend on would only cost it timings.
        if let Some(pinned) = to_candidate(pinned)
            && self.oracle.score(&pinned) >= self.oracle.score(&self.best).max(1)
        {
            self.offer(pinned.into_written());
        }
    }

    fn round_delays(&mut self) {
        let delayed = self
            .best
            .steps()
            .into_iter()
            .filter(|step| !step.after.min.is_zero());
        for Step { id, after, .. } in Vec::from_iter(delayed.cloned()) {
            let rounded = UNITS.map(|unit| round(after.min, Duration::from_millis(unit)));
            let simpler = [Duration::ZERO].into_iter().chain(rounded);
            let simpler = simpler.take_while(|delay| *delay != after.min);
            self.offer_first(
                simpler
                    .map(|delay| with_delay(&self.best, &id, delay))
                    .collect(),
            );
        }
    }

    /// Joins each step that only waits with the one that follows it.
    pub(super) fn join_steps(&mut self) {
        let joined = with_steps_joined(&self.best);
        if joined.steps != self.best.steps && !self.best.has_assertions() {
            self.offer(joined);
        }
    }

    /// Gives the plan the `duration` that its steps imply, which it then need not state.
    fn imply_duration(&mut self) {
        let implied = self.best.implied_duration();
        if let Some(duration) = implied.filter(|implied| *implied != self.best.duration) {
            let mut edited = self.best.clone().into_written();
            edited.duration = duration;
            self.offer(edited);
        }
    }
}
