//! Removes the work that a failure does not need, which makes all later experiments cheaper.

use super::bench::{Bench, FailedPlan};
use crate::{
    history,
    lab::{experiment::timing_seed, series::Halt},
    violation::Target,
};
use squall_scenario::{
    Plan,
    shrink::{FailingRun, Oracle, Steadier, cheapen},
};

/// The number of timings under which a candidate can be tried, and the first of their seeds.
const TIMINGS: usize = 16;
const FIRST_SEED: u64 = 1_000;
/// The most candidates that run.
const CANDIDATES_MAX: usize = 30;
/// The work of the candidates that may pass in a row. A rare failure seldom survives any change.
const FRUITLESS_WORK_MAX: u64 = 40_000;

/// Returns false if the violation is that of a limit which the author chose for the plan's own faults
/// and times. A correct service may exceed it under others.
pub(crate) fn may_vary(plan: &Plan, target: Option<&Target>) -> bool {
    match target {
        Some(target) => !["available", "never"].contains(&&*target.violation.checker),
        None => plan.available.is_none() && plan.never.is_empty() && !plan.has_assertions(),
    }
}

/// Runs the shrinker's candidates on a bench, so that the search can pause.
struct Candidates<'b, 'a> {
    bench: &'b mut Bench<'a>,
    /// The latest plan that failed, with its timing seed, and its run.
    accepted: FailedPlan,
    runs: usize,
    /// The work of the candidates since the latest that failed.
    fruitless: u64,
    halt: Option<Halt>,
}

impl Candidates<'_, '_> {
    /// Returns the run of `plan` if it fails. Timing 0 is that of the last accepted plan.
    fn try_one(&mut self, plan: &Plan, timing: usize) -> Option<FailedPlan> {
        if self.is_spent() {
            return None;
        }
        let plan = plan.with_world_seed(match timing {
            0 => self.accepted.plan.world_seed(),
            _ => timing_seed(FIRST_SEED + timing as u64),
        });
        self.runs += 1;
        match self.bench.observe(plan.clone()) {
            Ok(run) if run.fails() => {
                self.fruitless = 0;
                Some(FailedPlan { plan, run })
            }
            Ok(run) => {
                self.fruitless += run.work;
                None
            }
            // The bench reports the error. Another candidate may still do.
            Err(Halt::Aborted) => None,
            Err(halt) => self.halt.replace(halt).and(None),
        }
    }
}

impl Oracle for Candidates<'_, '_> {
    fn first(&mut self, candidates: &[Plan]) -> Option<usize> {
        self.first_once(&Vec::from_iter(
            candidates.iter().map(|plan| (plan.clone(), 0)),
        ))
    }

    fn first_once(&mut self, candidates: &[(Plan, usize)]) -> Option<usize> {
        let mut all = candidates.iter().enumerate();
        let (index, found) =
            all.find_map(|(index, (plan, timing))| Some((index, self.try_one(plan, *timing)?)))?;
        self.accepted = found;
        Some(index)
    }

    fn failing_run(&mut self, _accepted: &Plan) -> Option<FailingRun> {
        let FailedPlan { plan, run } = &self.accepted;
        let super::jobs::FailingHistory { failure, lines } = run.history.as_ref()?;
        let pack = self.bench.executor.systems().get(&plan.system).ok()?;
        Some(failure.to_run(history::decode(lines, &*pack).ok()?, true))
    }

    fn width(&self) -> usize {
        1
    }

    fn is_spent(&self) -> bool {
        let FailedPlan { plan, run } = &self.accepted;
        // The bisection of steps has long runs that pass, and then saves many more.
        let bisection = u64::from(plan.ends_with_steps()) * run.work * 2;
        let is_fruitless = self.fruitless > FRUITLESS_WORK_MAX + bisection;
        self.halt.is_some() || self.runs >= CANDIDATES_MAX || is_fruitless
    }

    fn trials(&self) -> usize {
        TIMINGS
    }

    fn score(&mut self, plan: &Plan) -> usize {
        (0..TIMINGS)
            .filter(|timing| self.try_one(plan, *timing).is_some())
            .count()
    }

    fn steadier(&mut self, than: &Plan, candidates: &[Plan]) -> Option<Steadier> {
        let least = self.score(than);
        candidates
            .iter()
            .map(|plan| self.score(plan))
            .enumerate()
            .map(|(index, score)| Steadier { index, score })
            .find(|candidate| candidate.score > least)
    }

    // One failing run is always enough here: the experiments on faults measure the rate.
    fn persist(&mut self, _persist: bool) {}

    fn demand(&mut self, _score: usize) {}
}

/// Replaces `best`, a failing plan and its run with the history, with one that has fewer clients,
/// operations, nodes or faults. After a halt, `best` is the cheapest so far.
pub(super) fn reduce(bench: &mut Bench<'_>, best: &mut FailedPlan) -> Result<(), Halt> {
    // The periods of `never` would not move with the faults.
    if best.plan.runs_test()
        || !best.plan.never.is_empty()
        || !may_vary(&best.plan, Some(bench.target))
    {
        return Ok(());
    }
    if let Some(cheapest) = &bench.notes.cheapest {
        best.clone_from(cheapest);
        return Ok(());
    }
    let mut candidates = Candidates {
        bench,
        accepted: best.clone(),
        runs: 0,
        fruitless: 0,
        halt: None,
    };
    if let Some(run) = candidates.failing_run(&best.plan) {
        cheapen(&best.plan, &run, &mut candidates);
    }
    *best = candidates.accepted;
    candidates.halt.map_or(Ok(()), Err)?;
    bench.notes.cheapest = Some(best.clone());
    Ok(())
}
