//! Decides which candidate plans the shrinker accepts, by running each with as few timing seeds as
//! the decision needs.
//!
//! A decision does not depend on the number of parallel runs or on the order in which seeds are
//! tried. To save runs, the seeds that have rejected the most candidates are tried first.
//! Throughout this file, a *slot* is an index into the oracle's list of timing seeds.

use crate::lab::{budget::Budget, executor::Pool};
use squall_collections::DynSort;
use squall_scenario::{
    Plan,
    shrink::{FailingRun, Oracle, Steadier, in_order},
};
use std::{
    cmp::Reverse,
    collections::{BTreeMap, BTreeSet},
    fmt,
};

/// The number of timing seeds with which a candidate is tried when one failing seed is enough to
/// accept it. A timing-dependent failure may need a different seed after the plan has changed.
const ATTEMPTS: usize = 3;

/// The number of timing seeds with which a candidate is tried while the shrinker is testing plans
/// that are cheap to run. It replaces [`ATTEMPTS`] during that phase.
const PERSISTENT_ATTEMPTS: usize = 8;

/// The maximum number of variations of a plan that are run with every timing seed. The shrinker
/// compares these variations to find the one that fails most reliably.
const FINALISTS: usize = 6;

/// The share of the budget that the search may use. The rest is for saving the result and measuring
/// its failure rate.
const SEARCH_SHARE: f64 = 0.8;

/// A progress event of [`shrink`](fn@crate::shrink::shrink). It displays as one line.
#[derive(Clone, Copy, Debug)]
#[non_exhaustive]
pub struct ShrinkProgress {
    /// The number of runs of candidate plans so far.
    pub runs: u64,
    /// The CPU-seconds used so far.
    pub cpu_s: f64,
    /// The total CPU-seconds that may be used. With a budget of work, this is an estimate.
    pub budget_s: f64,
    /// The number of timing seeds with which a candidate must now fail to be accepted.
    pub required_failures: usize,
    /// The number of timing seeds that the search uses.
    pub seeds: usize,
}

impl fmt::Display for ShrinkProgress {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let runs = self.runs;
        let cpu_s = self.cpu_s;
        let budget_s = self.budget_s;
        write!(f, "{runs} runs, {cpu_s:.0} of {budget_s:.0} CPU-seconds")?;
        match (self.required_failures, self.seeds) {
            (1, _) => Ok(()),
            (required, seeds) => write!(
                f,
                ", each candidate plan must fail with {required} of {seeds} timing seeds"
            ),
        }
    }
}

/// A function that runs a plan with the given timing seed and reports whether it fails.
type TrialFn<'a> = dyn Fn(&Plan, u64) -> bool + Sync + 'a;

/// A function that runs a plan with the given timing seed and, if the run fails, returns the run.
type RerunFn<'a> = dyn Fn(&Plan, u64) -> Option<FailingRun> + Sync + 'a;

/// A plan to test.
struct Candidate<'p> {
    plan: &'p Plan,
    /// The key under which the plan's results are cached.
    yaml: String,
}

impl<'p> Candidate<'p> {
    fn new(plan: &'p Plan) -> Candidate<'p> {
        let yaml = in_order(plan.clone()).to_yaml_text();
        Candidate { plan, yaml }
    }
}

/// The decision on whether to accept a candidate plan, which may still be pending.
#[derive(PartialEq)]
enum Decision {
    Accepted,
    Rejected,
    /// Undecided: the candidate must first be run with the timing seeds at these indexes.
    Pending(Vec<usize>),
}

/// An [`Oracle`] that runs candidates and caches the results.
pub(super) struct TrialOracle<'a> {
    trial: &'a TrialFn<'a>,
    /// Like `rerun`, but only returns a run that `trial` has already made.
    pub(super) recall: &'a RerunFn<'a>,
    pub(super) rerun: &'a RerunFn<'a>,
    pub(super) on_progress: &'a (dyn Fn(ShrinkProgress) + Sync),
    seeds: Vec<u64>,
    /// The index of a timing seed with which the smallest plan so far is known to fail.
    failing_slot: usize,
    /// For each timing seed, the number of candidates that did not fail with it.
    passes: Vec<u32>,
    /// The number of timing seeds with which a candidate must fail to be accepted.
    required_failures: usize,
    /// The number of timing seeds with which a candidate is tried while `required_failures` is 1.
    attempts: usize,
    /// The cached results, keyed by the candidate's YAML. For each timing seed, they hold whether
    /// the candidate failed, or `None` if it has not been run with that seed.
    results: BTreeMap<String, Vec<Option<bool>>>,
    /// The YAML and the slot of each run in progress.
    running: BTreeSet<(String, usize)>,
    pub(super) runs: u64,
    budget: Budget<'a>,
    search_budget: Budget<'a>,
    pool: Pool,
}

impl<'a> TrialOracle<'a> {
    /// Creates an oracle. The original plan must fail with the first of `seeds`.
    pub(super) fn new(
        trial: &'a TrialFn<'a>,
        seeds: Vec<u64>,
        budget: Budget<'a>,
        pool: Pool,
    ) -> TrialOracle<'a> {
        TrialOracle {
            trial,
            recall: &|_, _| None,
            rerun: &|_, _| None,
            on_progress: &|_| {},
            failing_slot: 0,
            passes: vec![0; seeds.len()],
            seeds,
            required_failures: 1,
            attempts: ATTEMPTS,
            results: BTreeMap::new(),
            running: BTreeSet::new(),
            runs: 0,
            budget,
            search_budget: budget.share(SEARCH_SHARE),
            pool,
        }
    }

    /// Returns a timing seed with which `plan`, the last accepted candidate, fails.
    pub(super) fn failing_seed(&mut self, plan: &Plan) -> u64 {
        let candidate = Candidate::new(plan);
        let mut slots = self.all_slots();
        if self.required_failures == 1 {
            slots.dyn_sort_by_key(|slot| *slot != self.failing_slot);
        }
        for slot in slots {
            self.run_all(&[&candidate], &[slot]);
            if self.result(&candidate, slot) == Some(true) {
                return self.seeds[slot];
            }
        }
        self.seeds[self.failing_slot]
    }

    /// Returns whether a run of `plan` has failed.
    pub(super) fn has_failed(&self, plan: &Plan) -> bool {
        self.count_failures(&Candidate::new(plan), &self.all_slots()) > 0
    }

    fn all_slots(&self) -> Vec<usize> {
        (0..self.seeds.len()).collect()
    }

    /// Returns whether the candidate failed with the timing seed at index `slot`, or `None` if it
    /// has not been run with that seed.
    fn result(&self, candidate: &Candidate<'_>, slot: usize) -> Option<bool> {
        self.results.get(&candidate.yaml)?[slot]
    }

    /// Counts the timing seeds, among those at the indexes `slots`, with which the candidate is
    /// known to fail.
    fn count_failures(&self, candidate: &Candidate<'_>, slots: &[usize]) -> usize {
        let fails = |slot: &&usize| self.result(candidate, **slot) == Some(true);
        slots.iter().filter(fails).count()
    }

    /// Returns true if the candidate has not been started with the timing seed at index `slot`.
    fn is_untried(&self, candidate: &Candidate<'_>, slot: usize) -> bool {
        let is_same = |(yaml, other): &(String, usize)| *other == slot && *yaml == candidate.yaml;
        self.result(candidate, slot).is_none() && !self.running.iter().any(is_same)
    }

    /// Starts the untried run that `next` chooses whenever a job is free, and caches the results.
    fn run<'c>(&mut self, next: impl Fn(&Self) -> Option<(&'c Candidate<'c>, usize)>) {
        let trial = self.trial;
        let pool = self.pool;
        pool.drive(
            self,
            |oracle| {
                let (candidate, slot) = next(oracle).filter(|_| !oracle.is_spent())?;
                oracle.running.insert((candidate.yaml.clone(), slot));
                Some((candidate, slot, oracle.seeds[slot]))
            },
            |(candidate, slot, seed)| (candidate, slot, trial(candidate.plan, seed)),
            |oracle, (candidate, slot, fails)| {
                oracle.running.remove(&(candidate.yaml.clone(), slot));
                let results = oracle.results.entry(candidate.yaml.clone());
                results.or_insert_with(|| vec![None; oracle.seeds.len()])[slot] = Some(fails);
                oracle.passes[slot] += u32::from(!fails);
                oracle.runs += 1;
                (oracle.on_progress)(oracle.progress());
            },
        );
    }

    pub(super) fn progress(&self) -> ShrinkProgress {
        ShrinkProgress {
            runs: self.runs,
            cpu_s: self.budget.used_s(),
            budget_s: self.budget.expected_s(),
            required_failures: self.required_failures,
            seeds: self.seeds.len(),
        }
    }

    /// Runs each candidate with each timing seed at the indexes `slots`, skipping cached results,
    /// until the budget is spent.
    fn run_all(&mut self, candidates: &[&Candidate<'_>], slots: &[usize]) {
        let with_slots = |candidate| slots.iter().map(move |slot| (candidate, *slot));
        let all: Vec<_> = candidates.iter().copied().flat_map(with_slots).collect();
        self.run(|oracle| {
            all.iter()
                .copied()
                .find(|(candidate, slot)| oracle.is_untried(candidate, *slot))
        });
    }

    /// Decides from the cached results whether the candidate fails with at least `required` of the
    /// timing seeds at the indexes `slots`.
    fn decide(&self, candidate: &Candidate<'_>, slots: &[usize], required: usize) -> Decision {
        // When one failure is enough, results after a slot that was not run are ignored. The
        // first failing slot is then the same, whatever else happens to be cached.
        let results: Vec<Option<bool>> = slots
            .iter()
            .map(|slot| self.result(candidate, *slot))
            .take_while(|result| required != 1 || result.is_some())
            .collect();
        let count = |fails: bool| results.iter().filter(|r| **r == Some(fails)).count();
        let failed = count(true);
        let passed = count(false);
        if failed >= required {
            return Decision::Accepted;
        }
        if passed + required > slots.len() {
            return Decision::Rejected;
        }
        let fewest_runs = (required - failed).min(slots.len() + 1 - required - passed);
        let untried = |slot: &usize| self.result(candidate, *slot).is_none();
        let untried = slots.iter().copied().filter(untried);
        Decision::Pending(untried.take(fewest_runs).collect())
    }

    /// Returns the index of the first candidate that fails with at least `required` of the timing
    /// seeds at the indexes `slots`.
    fn first_accepted(
        &mut self,
        candidates: &[Candidate<'_>],
        slots: &[usize],
        required: usize,
    ) -> Option<usize> {
        self.run(|oracle| {
            for candidate in candidates {
                let pending = match oracle.decide(candidate, slots, required) {
                    // An earlier candidate may still be undecided, but no later one can be first.
                    Decision::Accepted => break,
                    Decision::Rejected => continue,
                    Decision::Pending(slots) => slots,
                };
                if let Some(slot) = pending
                    .iter()
                    .find(|slot| oracle.is_untried(candidate, **slot))
                {
                    return Some((candidate, *slot));
                }
            }
            None
        });
        let decisions = candidates
            .iter()
            .map(|candidate| self.decide(candidate, slots, required));
        let mut remaining = decisions
            .enumerate()
            .filter(|(_, decision)| *decision != Decision::Rejected);
        let (index, decision) = remaining.next()?;
        (decision == Decision::Accepted).then_some(index)
    }
}

/// Returns the number of timing seeds with which every variation of `plan` is run before the least
/// promising variations are discarded.
///
/// Cheaper plans get more seeds. The cost is estimated from the plan, because measured CPU time
/// would make the search nondeterministic.
fn screening_seeds(plan: &Plan) -> usize {
    let node_seconds = plan.duration.as_secs_f64() * f64::from(plan.nodes());
    ((10.0 / node_seconds) as usize).clamp(2, 8)
}

impl Oracle for TrialOracle<'_> {
    fn first(&mut self, candidates: &[Plan]) -> Option<usize> {
        let candidates: Vec<_> = candidates.iter().map(Candidate::new).collect();
        let mut slots = self.all_slots();
        if self.required_failures > 1 {
            slots.dyn_sort_by_key(|slot| Reverse(self.passes[*slot]));
            return self.first_accepted(&candidates, &slots, self.required_failures);
        }
        slots.dyn_sort_by_key(|slot| *slot != self.failing_slot);
        slots.truncate(self.attempts);
        let index = self.first_accepted(&candidates, &slots, 1)?;
        let fails = |slot: &usize| self.result(&candidates[index], *slot) == Some(true);
        self.failing_slot = slots.into_iter().find(fails)?;
        Some(index)
    }

    fn first_once(&mut self, candidates: &[(Plan, usize)]) -> Option<usize> {
        let base = self.failing_slot;
        let seeds = self.seeds.len();
        let trials: Vec<_> = candidates
            .iter()
            .map(|(plan, offset)| (Candidate::new(plan), (base + offset) % seeds))
            .collect();
        self.run(|oracle| {
            let all = trials.iter().map(|(candidate, slot)| (candidate, *slot));
            all.take_while(|(candidate, slot)| oracle.result(candidate, *slot) != Some(true))
                .find(|(candidate, slot)| oracle.is_untried(candidate, *slot))
        });
        let result = |(candidate, slot): &(Candidate<'_>, usize)| self.result(candidate, *slot);
        let index = trials
            .iter()
            .position(|trial| result(trial) != Some(false))?;
        result(&trials[index])?;
        let (_, slot) = trials[index];
        self.failing_slot = slot;
        Some(index)
    }

    fn failing_run(&mut self, accepted: &Plan) -> Option<FailingRun> {
        if self.is_spent() {
            return None;
        }
        let seed = self.failing_seed(accepted);
        (self.recall)(accepted, seed).or_else(|| {
            self.runs += 1;
            (self.rerun)(accepted, seed)
        })
    }

    fn width(&self) -> usize {
        self.pool.jobs()
    }

    fn is_spent(&self) -> bool {
        self.search_budget.is_spent()
    }

    fn persist(&mut self, persist: bool) {
        self.attempts = if persist {
            PERSISTENT_ATTEMPTS
        } else {
            ATTEMPTS
        };
    }

    fn score(&mut self, plan: &Plan) -> usize {
        let candidate = Candidate::new(plan);
        let slots = self.all_slots();
        self.run_all(&[&candidate], &slots);
        self.count_failures(&candidate, &slots)
    }

    fn steadier(&mut self, current: &Plan, variations: &[Plan]) -> Option<Steadier> {
        let current = Candidate::new(current);
        let variations: Vec<_> = variations.iter().map(Candidate::new).collect();
        // A more reliable variation must fail in a slot in which the current plan passes, so those
        // slots go first.
        let (passing, failing): (Vec<usize>, Vec<usize>) = self
            .all_slots()
            .into_iter()
            .partition(|slot| self.result(&current, *slot) != Some(true));
        let slots = [&passing[..], &failing[..]].concat();

        // Successive halving: each round adds a slot and drops the weaker half of the variations.
        let mut remaining: Vec<usize> = (0..variations.len()).collect();
        for count in screening_seeds(current.plan).min(passing.len())..=slots.len() {
            let contenders: Vec<_> = remaining.iter().map(|index| &variations[*index]).collect();
            self.run_all(&contenders, &slots[..count]);
            let failures =
                |index: &usize| self.count_failures(&variations[*index], &slots[..count]);
            remaining.retain(|index| failures(index) > 0);
            // Ties go to the earlier variation, which changes the plan less.
            remaining.dyn_sort_by_key(|index| (Reverse(failures(index)), *index));
            if remaining.len() <= FINALISTS {
                break;
            }
            remaining.truncate(remaining.len().div_ceil(2).max(FINALISTS));
        }

        let mut best = None;
        let mut best_score = failing.len();
        for index in remaining {
            if best_score + 1 >= self.seeds.len() || self.is_spent() {
                break;
            }
            let accepted = self.first_accepted(&variations[index..=index], &slots, best_score + 1);
            if accepted.is_some() {
                self.run_all(&[&variations[index]], &slots);
                best = Some(index);
                best_score = self.count_failures(&variations[index], &slots);
            }
        }
        best.map(|index| Steadier {
            index,
            score: best_score,
        })
    }

    fn trials(&self) -> usize {
        self.seeds.len()
    }

    fn demand(&mut self, score: usize) {
        self.required_failures = score;
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use squall_history::{ClientId, Entry, EntryKind, Op, OpId, SimTime, stream};
    use squall_scenario::{
        plan,
        shrink::shrink,
        testing::{Note, parse},
    };
    use std::{
        sync::atomic::{AtomicBool, Ordering},
        time::Duration,
    };

    const SCENARIO: &str = "
format: 1
name: lucky
cluster: { nodes: 3 }
workloads: [ notes: { clients: 3, keys: 2 } ]
duration: 9s
faults:
  - every: 1s..2s
    partition: { isolate: leader, for: 1s }
";

    fn original_plan() -> Plan {
        plan(&parse("lucky", SCENARIO).unwrap(), 1)
    }

    fn seeds() -> Vec<u64> {
        (100..112).collect()
    }

    #[test]
    fn result_does_not_depend_on_the_number_of_jobs() {
        // The original plan always fails. Other plans with a fault fail with two of three seeds.
        let original = original_plan();
        let original_yaml = original.to_yaml_text();
        let trial = |plan: &Plan, seed: u64| {
            let yaml = plan.to_yaml_text();
            let triggers = !stream(seed, &yaml).bits().is_multiple_of(3);
            yaml == original_yaml || (triggers && !plan.faults.is_empty())
        };
        let history: Vec<Entry> = (0..60)
            .map(|i| Entry {
                t: SimTime(i * 100_000_000),
                what: EntryKind::Invoke {
                    client: ClientId(i as u32 % 3 + 1),
                    op: OpId(i),
                    ask: Op::new(Note::Put(format!("v{i}"))),
                },
            })
            .collect();
        let shrink_with = |jobs: usize| {
            let cancel = AtomicBool::new(false);
            let mut oracle = TrialOracle::new(
                &trial,
                seeds(),
                Budget::start(Duration::MAX, &cancel),
                Pool::new(jobs),
            );
            let shrunk = shrink(&original, &history, SimTime(6_000_000_000), &mut oracle);
            let seed = oracle.failing_seed(&shrunk);
            assert!(
                trial(&shrunk, seed),
                "the shrunk plan must fail with the returned seed"
            );
            (shrunk.to_yaml_text(), seed)
        };
        let sequential = shrink_with(1);
        assert_eq!(sequential, shrink_with(2));
        assert_eq!(sequential, shrink_with(7));
    }

    #[test]
    fn single_trials_count_seeds_from_the_last_failing_one() {
        let trial = |_: &Plan, seed: u64| seed == 102;
        let candidates = |first: u64| -> Vec<(Plan, usize)> {
            let plans = (first..).map(|seed| original_plan().with_world_seed(seed));
            plans.zip([0, 1, 2, 2]).collect()
        };
        for jobs in [1, 2, 7] {
            let cancel = AtomicBool::new(false);
            let mut oracle = TrialOracle::new(
                &trial,
                seeds(),
                Budget::start(Duration::MAX, &cancel),
                Pool::new(jobs),
            );
            assert_eq!(oracle.first_once(&candidates(0)), Some(2));
            assert!((3..=if jobs == 1 { 3 } else { 4 }).contains(&oracle.runs));
            let (accepted, _) = &candidates(0)[2];
            assert_eq!(oracle.failing_seed(accepted), 102);
            assert_eq!(oracle.first_once(&candidates(10)), Some(0));
        }
    }

    #[test]
    fn starts_no_run_once_stopped_and_still_returns_a_failing_seed() {
        let trial = |_: &Plan, seed: u64| seed == 105;
        let cancel = AtomicBool::new(false);
        let mut oracle = TrialOracle::new(
            &trial,
            seeds(),
            Budget::start(Duration::MAX, &cancel),
            Pool::new(2),
        );
        let plan = original_plan();
        assert_eq!(oracle.score(&plan), 1);
        cancel.store(true, Ordering::Relaxed);
        assert_eq!(oracle.failing_seed(&plan), 105);
        assert_eq!(oracle.score(&plan.with_world_seed(7)), 0);
        assert_eq!(oracle.runs, 12);
    }

    #[test]
    fn runs_only_the_trials_that_a_decision_needs() {
        let trial = |_: &Plan, seed: u64| seed < 110;
        let cancel = AtomicBool::new(false);
        let mut oracle = TrialOracle::new(
            &trial,
            seeds(),
            Budget::start(Duration::MAX, &cancel),
            Pool::new(2),
        );
        let original = original_plan();
        assert_eq!((oracle.score(&original), oracle.runs), (10, 12));
        oracle.demand(11);
        let other = original.with_world_seed(7);
        assert_eq!(
            (oracle.first(std::slice::from_ref(&other)), oracle.runs),
            (None, 14),
            "the two seeds that have rejected a candidate must be tried first"
        );
        assert_eq!(
            (oracle.first(&[other]), oracle.runs),
            (None, 14),
            "results must be cached"
        );
        oracle.demand(10);
        assert_eq!((oracle.first(&[original]), oracle.runs), (Some(0), 14));
    }
}
