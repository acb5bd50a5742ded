//! Gives the failures of a sweep their causes, within the sweep's budget for experiments.

use super::{
    bench::Bench,
    faults::ending_after,
    inquire, is_enabled,
    repeat::{has_signature, restricted, strength},
};
use crate::{clock::unix_ms, executor::Executor, violation::Target};
use serde::{Deserialize, Serialize};
use squall_history::SimTime;
use squall_report::{
    KnownFailures, TestResult,
    internal::{BugKey, Cause, Extent, FindingClass, RunFinding, RunResult, Signature},
};
use squall_scenario::Plan;
use std::{
    collections::{BTreeMap, BTreeSet},
    path::Path,
    sync::{Mutex, MutexGuard, PoisonError},
};

/// The CPU-seconds that a sweep without a time budget may use for experiments, however short it is.
/// This also limits the experiments that decide whether one run has a known failure.
const FLOOR_S: f64 = 60.0;

/// The number of runs with one manifestation that are saved even if repeats are cheap.
const SAVED_MIN: usize = 3;

/// The options for the experiments on a sweep's failures.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct CauseOptions {
    /// The percentage of the sweep's budget that they may use.
    pub(crate) percent: u64,
    /// If true, the repeats of a bug are neither saved nor counted towards the limit on failures.
    pub(crate) cheap_repeats: bool,
}

/// The budget of which experiments get a share.
#[derive(Clone, Copy, Default)]
pub(crate) struct SweepSize {
    /// The number of scheduled runs.
    pub(crate) runs: usize,
    /// The time budget for all jobs together, in seconds.
    pub(crate) budget_s: Option<f64>,
    /// Its end, in milliseconds since the Unix epoch.
    pub(crate) deadline: Option<u64>,
}

#[derive(Default)]
struct State {
    runs: usize,
    runs_s: f64,
    /// The CPU-seconds of all experiments, and of those on possible repeats.
    spent_s: f64,
    repeats_s: f64,
    bugs: BTreeSet<BugKey>,
    /// The number of saved runs with each manifestation.
    saved: BTreeMap<String, usize>,
}

/// The bugs that a sweep has found, and the cost of its experiments. The default one only tests for
/// known failures.
#[derive(Default)]
pub(crate) struct Ledger {
    options: CauseOptions,
    size: SweepSize,
    state: Mutex<State>,
}

/// Returns the index of the first violation that is not known, if it has no cause yet.
fn open_finding(result: &RunResult, known: &KnownFailures) -> Option<usize> {
    let is_open = |it: &RunFinding| it.class == FindingClass::Violation && it.cause.is_none();
    let index = result.first_new_finding(known)?;
    (result.test_result() == TestResult::Failed && is_open(&result.findings[index]))
        .then_some(index)
}

fn signatures<'b>(bugs: impl IntoIterator<Item = &'b BugKey>, of: &RunFinding) -> Vec<Signature> {
    let alike = bugs
        .into_iter()
        .filter(|it| it.manifestation == of.manifestation());
    let mut all = Vec::from_iter(alike.filter_map(|it| it.signature.clone()));
    all.sort_by_key(strength);
    all
}

impl Ledger {
    pub(crate) fn new(mut options: CauseOptions, size: SweepSize) -> Ledger {
        options.percent *= u64::from(is_enabled());
        Ledger {
            options,
            size,
            state: Mutex::default(),
        }
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn share(&self) -> f64 {
        self.options.percent as f64 / 100.0
    }

    /// Returns the CPU-seconds that all experiments may use.
    fn allowance_s(&self, state: &State) -> f64 {
        let estimate_s = state.runs_s / state.runs.max(1) as f64 * self.size.runs as f64;
        match self.size.budget_s {
            _ if self.options.percent == 0 => 0.0,
            _ if self.size.deadline.is_some_and(|end| unix_ms() >= end) => 0.0,
            Some(budget_s) => self.share() * budget_s,
            None => FLOOR_S.max(self.share() * estimate_s),
        }
    }

    fn has_budget(&self, own_s: f64) -> bool {
        let state = self.state();
        state.spent_s + own_s < self.allowance_s(&state)
    }

    /// Repeats get half of the budget, spread over the sweep, so that a later bug is still tested.
    fn has_budget_for_repeats(&self) -> bool {
        let state = self.state();
        let paced_s = FLOOR_S + self.share() * state.runs_s;
        state.repeats_s < paced_s.min(self.allowance_s(&state)) / 2.0
    }

    /// Counts the cost of a run without its experiments.
    pub(crate) fn count_run(&self, result: &RunResult) {
        let mut state = self.state();
        (state.runs, state.runs_s) = (state.runs + 1, state.runs_s + result.cpu_s);
    }

    /// Notes the bug of a finished run, which may be one from before the sweep was resumed.
    pub(crate) fn note(&self, result: &RunResult) {
        let mut state = self.state();
        let tested = result.findings.iter().map(RunFinding::bug);
        state
            .bugs
            .extend(tested.filter(|it| it.signature.is_some()));
        if result.kept.is_some() {
            *state.saved.entry(result.bug().manifestation).or_default() += 1;
        }
    }

    /// Returns the manifestations whose runs need saving only if they have a new bug.
    pub(crate) fn saved_enough(&self) -> Vec<String> {
        let is_enough = |count: &usize| self.options.cheap_repeats && *count >= SAVED_MIN;
        let state = self.state();
        let all = state.saved.iter().filter(|(_, count)| is_enough(count));
        all.map(|(name, _)| name.clone()).collect()
    }

    /// Returns whether experiments could change anything about `result`.
    pub(crate) fn may_test(&self, result: &RunResult, known: &KnownFailures) -> bool {
        open_finding(result, known).is_some_and(|index| {
            self.has_budget(0.0) || !signatures(&known.bugs(), &result.findings[index]).is_empty()
        })
    }

    /// Tests whether the violations of a failed run are known failures, or repeat a bug of this sweep.
    /// Returns true if the run is worth an [investigation](Ledger::investigate).
    pub(crate) fn match_repeats(
        &self,
        (executor, known): (&Executor<'_>, &KnownFailures),
        plan: &Plan,
        result: &mut RunResult,
    ) -> bool {
        while let Some(index) = open_finding(result, known) {
            let finding = &result.findings[index];
            let listed = signatures(&known.bugs(), finding);
            let mut found = signatures(&self.state().bugs, finding);
            found.retain(|it| !listed.contains(it) && restricted(plan, it).is_some());
            // A known failure decides the verdict, so its test does not depend on the budget.
            if listed.is_empty() && !found.is_empty() && !self.has_budget_for_repeats() {
                return false;
            }
            let may_run = |own_s| self.has_budget(own_s) || (!listed.is_empty() && own_s < FLOOR_S);
            let target = Target::of_finding(finding);
            let mut bench = Bench::new(executor, &target, &may_run);
            // Nothing may hide behind a known failure, so its whole run is tested with all checkers.
            bench.alike = (!listed.is_empty()).then(|| finding.manifestation().to_string());
            let at = finding.at_s.filter(|_| listed.is_empty());
            let shorter = at.and_then(|at_s| ending_after(plan, SimTime((at_s * 1e9) as u64)));
            let plan = shorter.as_ref().unwrap_or(plan);
            let mut all = listed.iter().chain(&found);
            let matched = all.find(|it| has_signature(&mut bench, plan, it).unwrap_or(false));
            let mut state = self.state();
            (state.spent_s, state.repeats_s) =
                (state.spent_s + bench.cpu_s, state.repeats_s + bench.cpu_s);
            drop(state);
            let Some(signature) = matched else {
                return self.may_test(result, known);
            };
            let mut cause = Cause::new(signature.clone(), Extent::Repeat);
            bench.charge(&mut cause);
            result.findings[index].cause = Some(cause.into());
        }
        false
    }

    /// Finds the cause of the first violation of a run that is not known.
    pub(crate) fn investigate(
        &self,
        (executor, known): (&Executor<'_>, &KnownFailures),
        plan: &Plan,
        result: &mut RunResult,
    ) {
        let Some(index) = open_finding(result, known) else {
            return;
        };
        let may_be_known = !signatures(&known.bugs(), &result.findings[index]).is_empty();
        let may_run = |own_s| self.has_budget(own_s) || (may_be_known && own_s < FLOOR_S);
        let target = Target::of_finding(&result.findings[index]);
        let mut bench = Bench::new(executor, &target, &may_run);
        if let Some(mut found) = inquire(&mut bench, plan) {
            result.findings[index].cause = Some(found.cause.clone().into());
            let is_new = !self.state().bugs.contains(&result.findings[index].bug());
            if let Some(dir) = result
                .kept
                .as_ref()
                .filter(|_| is_new && !executor.is_cancelled())
            {
                bench.save(&mut found, Path::new(dir));
                result.findings[index].cause = Some(found.cause.into());
            }
        }
        self.state().spent_s += bench.cpu_s;
    }

    /// Does all that a sweep would do to find out whether the failures of a run are known.
    pub(crate) fn recognize(
        context: (&Executor<'_>, &KnownFailures),
        plan: &Plan,
        result: &mut RunResult,
    ) {
        let ledger = Ledger::default();
        if ledger.may_test(result, context.1) && ledger.match_repeats(context, plan, result) {
            ledger.investigate(context, plan, result);
        }
    }
}
