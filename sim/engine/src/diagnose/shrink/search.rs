//! Connects the shrinker to the runs of its candidates.

use super::{
    candidate_errors::CandidateErrors,
    oracle::{ShrinkProgress, TrialOracle},
    origin::Origin,
};
use crate::{
    Error, Systems, history,
    lab::{
        budget::Budget,
        executor::{Executor, Job},
        experiment::{find_failure, timing_seed},
    },
    violation::{Failure, Selection, Target},
};
use serde::{Deserialize, Serialize};
use squall_scenario::{
    Plan,
    shrink::{Oracle, is_expensive, shrink_run, with_plain_ids},
};
use std::{collections::VecDeque, sync::Mutex};

/// The number of timing seeds that the search uses, including the plan's own.
const SEARCH_SEEDS: usize = 16;

/// The result of [`search`].
pub(super) struct Found {
    /// The smallest plan, with a timing seed that makes it fail. It is `None` if the search started
    /// from a stored run, and no plan was seen to fail.
    pub(super) plan: Option<Plan>,
    pub(super) progress: ShrinkProgress,
    pub(super) stopped_early: bool,
    pub(super) errors: CandidateErrors,
}

/// Shrinks the plan of `origin`, and keeps its exact violation.
pub(super) fn search(
    executor: &Executor<'_>,
    origin: Origin,
    budget: Budget<'_>,
    on_progress: &(dyn Fn(ShrinkProgress) + Sync),
) -> Found {
    let Origin {
        plan,
        failure,
        history,
        is_stored,
    } = origin;
    let target = &failure.exact;
    let is_expensive = is_expensive(&plan, &history);
    let errors = CandidateErrors::default();
    // The latest failing runs, if repeating one for its history would be expensive.
    let latest = Mutex::new(VecDeque::new());
    let latest = || latest.lock().expect("this mutex is never poisoned");
    let trial = |plan: &Plan, seed: u64| {
        let plan = plan.with_world_seed(seed);
        let job = CandidateJob {
            target: target.clone(),
            wants_history: is_expensive,
        };
        let result = executor.run(job, &plan);
        let Some((failure, lines)) = errors.record(&plan, result).flatten() else {
            return false;
        };
        if is_expensive {
            let mut latest = latest();
            latest.push_front((plan.to_yaml_text(), failure, lines));
            latest.truncate(executor.pool().jobs());
        }
        true
    };
    let decode = |failure: &Failure, lines: &str| {
        let pack = executor.systems().get(&plan.system).ok()?;
        Some(failure.to_run(history::decode(lines, &*pack).ok()?, true))
    };
    let recall = |plan: &Plan, seed: u64| {
        let yaml = plan.with_world_seed(seed).to_yaml_text();
        let latest = latest();
        let (_, failure, lines) = latest.iter().find(|(text, ..)| *text == yaml)?;
        decode(failure, lines)
    };
    let rerun = |plan: &Plan, seed: u64| {
        let plan = plan.with_world_seed(seed);
        // The result must not depend on whether the run could be recalled.
        if is_expensive {
            let job = CandidateJob {
                target: target.clone(),
                wants_history: true,
            };
            let result = executor.run(job, &plan);
            let (failure, lines) = errors.record(&plan, result)??;
            return decode(&failure, &lines);
        }
        let found = find_failure(executor, &plan, Selection::Matching(target.clone()));
        let (failure, history) = errors.record(&plan, found)??;
        Some(failure.to_run(history, false))
    };
    // The result is chosen for failing under these timings, so its rate is measured under others.
    let other_seeds = (1_001..).take(SEARCH_SEEDS - 1).map(timing_seed);
    let seeds = std::iter::once(plan.world_seed()).chain(other_seeds);
    let mut oracle = TrialOracle::new(&trial, seeds.collect(), budget, executor.pool());
    oracle.recall = &recall;
    oracle.rerun = &rerun;
    oracle.on_progress = on_progress;
    let mut run = failure.to_run(history, is_expensive);
    run.is_stored = is_stored;
    let shrunk = shrink_run(&plan, &run, &mut oracle);
    let stopped_early = oracle.is_spent();
    let is_confirmed = !is_stored || oracle.has_failed(&shrunk);
    let plan = is_confirmed.then(|| shrunk.with_world_seed(oracle.failing_seed(&shrunk)));
    let plan = plan.map(with_plain_ids);
    let progress = oracle.progress();
    drop(oracle);
    Found {
        plan,
        progress,
        stopped_early,
        errors,
    }
}

/// A job that returns the violation, if a candidate has it.
#[derive(Serialize, Deserialize)]
pub(crate) struct CandidateJob {
    target: Target,
    /// If true, the job also returns the encoded history.
    wants_history: bool,
}

impl Job for CandidateJob {
    const NAME: &'static str = "candidate";
    type Output = Option<(Failure, String)>;

    fn execute(self, plan: &Plan, systems: &Systems) -> Result<Self::Output, Error> {
        let CandidateJob {
            target,
            wants_history,
        } = self;
        let found = target.detect(plan, &Default::default(), systems)?;
        Ok(found.map(|(failure, history)| {
            if wants_history {
                (failure, history::encode(&history))
            } else {
                (failure, String::new())
            }
        }))
    }
}
