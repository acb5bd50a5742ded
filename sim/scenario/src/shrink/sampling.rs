//! Reduces a large plan by running random smaller versions of it.
//!
//! Delta debugging stalls on a large plan. Every edit changes the timing, so most candidates pass
//! by chance, and each costs as much as the original. A plan with three clients and three nodes
//! costs a twentieth as much, so it pays to try many bold candidates, once each. The search
//! alternates between [`Strategy`] variants that range from bold to cautious, and gives each the
//! same share of the estimated cost (as in Levin's universal search). It restarts from every
//! candidate that fails.

use super::{
    draw::{Limits, draw},
    edits::to_candidate,
    edits::{script_of, without_orphans},
    evidence::Evidence,
    hosts::client_counts,
    oracle::{FailingRun, PlanSize},
    shrinker::Shrinker,
    times::{cut, round_up},
};
use crate::{
    model::WrittenPlan,
    plan::Plan,
    target::{PlannedTarget, Target},
};
use squall_history::{SeededStream, stream};
use std::{collections::BTreeMap, time::Duration};

/// The largest number of faults, and of clients, in a plan that counts as small.
const SMALL: usize = 3;

/// A plan with more faults than this is large.
const LARGE_FAULTS: usize = 12;

/// A plan with more workloads than this is large.
const LARGE_WORKLOADS: usize = 2;

/// The cost after which the search for a smaller version of a plan ends, in runs of that plan.
const EFFORT_MAX: f64 = 200.0;

/// Like [`EFFORT_MAX`], for a plan that has become small.
const EFFORT_MAX_SMALL: f64 = 15.0;

/// The cost that is charged for a draw that is not worth running, in runs of the current plan. It
/// ends the search if there are few distinct candidates.
const WASTED_DRAW: f64 = 0.1;

/// The number of draws whose candidates are passed to the oracle together. It is a constant, so
/// that the result does not depend on the number of parallel runs.
const BATCH: usize = 16;

/// The time for which a trimmed plan continues after the violation.
const TRIM_SLACK: Duration = Duration::from_millis(200);

/// Returns whether a plan has generated operations, and more than a few faults or clients.
pub(super) fn is_worth_sampling(plan: &WrittenPlan) -> bool {
    script_of(plan).is_none() && (plan.faults.len() > SMALL || plan.clients() as usize > SMALL)
}

/// Returns whether a plan is so large that delta debugging would use up the budget.
pub(super) fn is_large(plan: &WrittenPlan) -> bool {
    is_worth_sampling(plan)
        && (plan.faults.len() > LARGE_FAULTS || plan.workloads.len() > LARGE_WORKLOADS)
}

/// A way to choose the size of a candidate.
#[derive(Clone, Copy)]
enum Strategy {
    /// A few faults and a few clients.
    Tiny,
    /// A few clients, with most faults.
    FewClients,
    /// A few faults, with many clients.
    FewFaults,
    /// Half of the faults, the clients or both.
    Half,
    /// A small reduction of the faults, the clients or the nodes.
    Step,
}

/// A strategy that competes for the effort. The one that has cost the least draws next.
struct Contender {
    strategy: Strategy,
    /// The cost that it starts with, in runs of the current plan. This delays those that gain less.
    initial_cost: f64,
}

#[rustfmt::skip]
const STRATEGIES: [Contender; 5] = [
    Contender { strategy: Strategy::Tiny, initial_cost: 0.0 },
    Contender { strategy: Strategy::FewClients, initial_cost: 0.5 },
    Contender { strategy: Strategy::FewFaults, initial_cost: 1.0 },
    Contender { strategy: Strategy::Half, initial_cost: 1.5 },
    Contender { strategy: Strategy::Step, initial_cost: 2.0 },
];

impl Strategy {
    /// Draws the limits for a candidate, given the current plan's limits.
    fn limits(self, now: Limits, rng: &mut SeededStream) -> Limits {
        let Limits {
            faults,
            clients,
            nodes,
            ..
        } = now;
        match self {
            Strategy::Tiny => Limits {
                faults: *rng.pick(&[0, 1, 1, 2, 2, 3, 3, 3]),
                clients: *rng.pick(&[1, 2, 2, 3, 3, 3]),
                nodes: *rng.pick(&[3, 3, 3, nodes]),
                compress: true,
            },
            Strategy::FewClients => Limits {
                faults: *rng.pick(&[faults, faults, faults - faults / 4]),
                clients: *rng.pick(&[1, 2, 3, 3, 4, 6]),
                nodes: *rng.pick(&[3, nodes]),
                compress: rng.ratio(1, 4),
            },
            Strategy::FewFaults => Limits {
                faults: *rng.pick(&[0, 1, 2, 2, 3, 3, 4, 6]),
                clients: *rng.pick(&[clients, clients.div_ceil(2)]),
                nodes: *rng.pick(&[3, nodes]),
                compress: rng.ratio(3, 4),
            },
            Strategy::Half => Limits {
                faults: *rng.pick(&[faults, faults / 2, faults.div_ceil(2)]),
                clients: *rng.pick(&[clients, clients.div_ceil(2), clients.div_ceil(2)]),
                nodes: *rng.pick(&[3, nodes, nodes]),
                compress: rng.ratio(1, 2),
            },
            Strategy::Step => match rng.below(6) {
                0..3 => Limits {
                    faults: faults.saturating_sub((faults / 5).max(1)),
                    ..now
                },
                3..5 => Limits {
                    clients: clients - (clients / 4).max(1),
                    ..now
                },
                _ => Limits {
                    nodes: nodes.saturating_sub(2).max(3),
                    ..now
                },
            },
        }
    }
}

impl Shrinker<'_> {
    /// Reduces the best plan, of which `run` is a failing run.
    pub(super) fn sample(&mut self, run: &FailingRun) {
        // Trimming usually leaves the run unchanged up to the violation, so `run` still applies.
        self.trim(run);
        let mut evidence = Evidence::new(&self.best, run);
        for round in 0.. {
            let Some(smaller) = self.find_smaller(&evidence, round) else {
                break;
            };
            self.best = smaller;
            let run = self.oracle.failing_run(&self.best);
            let unknown = || FailingRun::unknown(&self.best);
            evidence = Evidence::new(&self.best, &run.unwrap_or_else(unknown));
        }
    }

    /// Samples the best plan if delta debugging has left more than a few faults or clients.
    pub(super) fn sample_if_stalled(&mut self) {
        if is_worth_sampling(&self.best)
            && let Some(run) = self.oracle.failing_run(&self.best)
        {
            self.sample(&run);
        }
    }

    /// Tries to end the plan at the violation, without the faults that had no effect until then.
    fn trim(&mut self, run: &FailingRun) {
        let evidence = Evidence::new(&self.best, run);
        let suspects: Vec<usize> = evidence.suspects.iter().map(|s| s.index).collect();
        let is_used = |name: &String| {
            let bound = Target::Chosen(PlannedTarget::Bound(name.clone()));
            let mut faults = suspects.iter().map(|index| &self.best.faults[*index]);
            faults.any(|other| crate::faults::targets(&*other.fault).contains(&bound))
        };
        let mut trimmed = self.best.clone().into_written();
        let mut indexes = 0..;
        trimmed.faults.retain(|fault| {
            indexes.next().is_some_and(|i| suspects.contains(&i))
                || fault.bind.as_ref().is_some_and(is_used)
        });
        let end = round_up(evidence.violated + TRIM_SLACK).min(trimmed.duration);
        if let Some(trimmed) = to_candidate(cut(&trimmed, end))
            && PlanSize::of(&trimmed) < PlanSize::of(&self.best)
        {
            let mut candidates = vec![(trimmed, 0)];
            if self.oracle.first_once(&candidates).is_some() {
                (self.best, _) = candidates.swap_remove(0);
            }
        }
    }

    /// Runs random candidates until one fails. Returns `None` if the effort or the budget is
    /// exhausted first.
    fn find_smaller(&mut self, evidence: &Evidence, round: u32) -> Option<Plan> {
        let best = &self.best;
        let mut rng = stream(best.world_seed(), &format!("shrink round {round}"));
        let now = Limits {
            faults: evidence.suspects.len(),
            clients: best.clients(),
            nodes: best.nodes(),
            compress: false,
        };
        let size = |plan: &Plan| plan.faults.len() + (plan.clients() + plan.nodes()) as usize;
        let unit = evidence.cost(best, &client_counts(best));
        let effort_max = if is_worth_sampling(best) {
            EFFORT_MAX
        } else {
            EFFORT_MAX_SMALL
        };
        let mut spent = STRATEGIES.map(|contender| contender.initial_cost);
        let mut runs: BTreeMap<String, usize> = BTreeMap::new();
        while spent.iter().sum::<f64>() < effort_max && !self.oracle.is_spent() {
            let mut batch = Vec::new();
            for _ in 0..BATCH {
                let turn = (0..spent.len()).min_by(|a, b| spent[*a].total_cmp(&spent[*b]))?;
                let limits = STRATEGIES[turn].strategy.limits(now, &mut rng);
                let (candidate, clients) = draw(best, evidence, limits, &mut rng);
                let candidate = to_candidate(without_orphans(candidate));
                let mut cost = WASTED_DRAW;
                if let Some(candidate) = candidate.filter(|plan| size(plan) < size(best)) {
                    let earlier = runs.entry(candidate.to_yaml_text()).or_default();
                    if *earlier < self.oracle.trials() {
                        cost = evidence.cost(&candidate, &clients) / unit;
                        batch.push((candidate, *earlier));
                        *earlier += 1;
                    }
                }
                spent[turn] += cost;
            }
            if let Some(index) = self.oracle.first_once(&batch) {
                let (plan, _) = batch.swap_remove(index);
                return Some(plan);
            }
        }
        None
    }
}

#[cfg(test)]
mod tests;
