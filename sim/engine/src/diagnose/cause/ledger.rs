//! Gives the failures of a sweep their causes, within the sweep's budget for experiments.

use super::{
    bench::Bench,
    faults::ending_after,
    inquire, is_enabled,
    repeat::{has_signature, order, restricted},
};
use crate::{Error, clock::unix_ms, lab::executor::Executor, violation::Target};
use serde::{Deserialize, Serialize};
use squall_collections::internal::{Collect, DynSort};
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

/// The CPU-seconds that a sweep without a time budget may use for each manifestation, however short
/// it is. This also limits the experiments that decide whether one run has a known failure.
const FLOOR_S: f64 = 60.0;

/// The most manifestations that get this minimum.
const FLOORS_MAX: usize = 5;

/// The number of runs with one appearance that are saved even if repeats are cheap.
const SAVED_MIN: usize = 3;

/// The CPU-seconds of such runs after which no more of them are saved. Each starts from scratch.
const SAVED_MAX_S: f64 = 5.0;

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
    /// The CPU-seconds of the experiments on each manifestation.
    spent_s: BTreeMap<String, f64>,
    /// The part of those that went into possible repeats.
    repeats_s: f64,
    bugs: BTreeSet<BugKey>,
    /// The number of saved runs with each appearance, and their CPU-seconds.
    saved: BTreeMap<String, (usize, f64)>,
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
    all.dyn_sort_by_key(order);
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

    /// Returns the share of the budget in CPU-seconds.
    fn share_s(&self, state: &State) -> f64 {
        let estimate_s = state.runs_s / state.runs.max(1) as f64 * self.size.runs as f64;
        self.share() * self.size.budget_s.unwrap_or(estimate_s)
    }

    /// Returns whether experiments on `manifestation` that have used `own_s` may continue.
    fn has_budget(&self, manifestation: &str, own_s: f64) -> bool {
        let state = self.state();
        let spent_s = state.spent_s.get(manifestation);
        let has_floor = self.size.budget_s.is_none()
            && (spent_s.is_some() || state.spent_s.len() < FLOORS_MAX)
            && spent_s.unwrap_or(&0.0) + own_s < FLOOR_S;
        self.options.percent > 0
            && self.size.deadline.is_none_or(|end| unix_ms() < end)
            && (has_floor || state.spent_s.values().sum::<f64>() + own_s < self.share_s(&state))
    }

    /// Repeats get half of the share, spread over the sweep, so that a later bug is still tested.
    fn has_budget_for_repeats(&self) -> bool {
        let state = self.state();
        let start_s = self
            .size
            .budget_s
            .map_or(FLOOR_S, |_| FLOOR_S.min(self.share_s(&state) / 2.0));
        state.repeats_s < (start_s + self.share() * state.runs_s) / 2.0
    }

    fn charge(&self, manifestation: &str, cpu_s: f64) {
        *self
            .state()
            .spent_s
            .entry(manifestation.to_string())
            .or_default() += cpu_s;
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
            let saved = state.saved.entry(Ledger::appearance(result)).or_default();
            *saved = (saved.0 + 1, saved.1 + result.cpu_s);
        }
    }

    /// Returns the manifestation of a failure, and all checkers that report it. A further checker is
    /// a sign of another bug, whose run should be saved even if no experiment tests it.
    pub(crate) fn appearance(result: &RunResult) -> String {
        let checkers = result.findings.iter().map(|it| &it.checker).collect_set();
        format!("{} {checkers:?}", result.bug().manifestation)
    }

    /// Returns the appearances whose runs need saving only if they have a new bug.
    pub(crate) fn saved_enough(&self) -> Vec<String> {
        let is_enough = |(count, cpu_s): (usize, f64)| {
            self.options.cheap_repeats && (count >= SAVED_MIN || cpu_s >= SAVED_MAX_S)
        };
        let state = self.state();
        let all = state.saved.iter().filter(|(_, saved)| is_enough(**saved));
        all.map(|(name, _)| name.clone()).collect()
    }

    /// Returns whether experiments could change anything about `result`.
    pub(crate) fn may_test(&self, result: &RunResult, known: &KnownFailures) -> bool {
        open_finding(result, known).is_some_and(|index| {
            let finding = &result.findings[index];
            self.has_budget(finding.manifestation(), 0.0)
                || !signatures(&known.bugs(), finding).is_empty()
        })
    }

    /// Tests whether the violations of a failed run are known failures, or repeat a bug of this sweep.
    /// Returns true if the run is worth an [investigation](Ledger::investigate).
    pub(crate) fn match_repeats(
        &self,
        (executor, known): (&Executor<'_>, &KnownFailures),
        plan: &Plan,
        result: &mut RunResult,
    ) -> Result<bool, Error> {
        while let Some(index) = open_finding(result, known) {
            let finding = &result.findings[index];
            let listed = signatures(&known.bugs(), finding);
            let mut found = signatures(&self.state().bugs, finding);
            found.retain(|it| !listed.contains(it) && restricted(plan, it).is_some());
            // A known failure decides the verdict, so its test does not depend on the budget.
            if listed.is_empty() && !found.is_empty() && !self.has_budget_for_repeats() {
                return Ok(false);
            }
            let manifestation = finding.manifestation().to_string();
            let may_run = |own_s| {
                self.has_budget(&manifestation, own_s) || (!listed.is_empty() && own_s < FLOOR_S)
            };
            let target = Target::of_finding(finding);
            let mut bench = Bench::new(executor, &target, &may_run);
            // Nothing may hide behind a known failure, so its whole run is tested with all checkers.
            bench.alike = (!listed.is_empty()).then(|| manifestation.clone());
            let recovery_s = (plan.duration + plan.liveness.within).as_secs_f64();
            bench.skip_overtime(plan, listed.is_empty() && finding.at_s < Some(recovery_s));
            let at = finding.at_s.filter(|_| listed.is_empty());
            let shorter = at.and_then(|at_s| ending_after(plan, SimTime((at_s * 1e9) as u64)));
            let plan = shorter.as_ref().unwrap_or(plan);
            let mut all = listed.iter().chain(&found);
            let matched = all.find(|it| has_signature(&mut bench, plan, it).unwrap_or(false));
            if listed.is_empty() {
                self.charge(&manifestation, bench.cpu_s);
                self.state().repeats_s += bench.cpu_s;
            }
            let Some(signature) = matched else {
                return bench.finish().map(|()| self.may_test(result, known));
            };
            let mut cause = Cause::new(signature.clone(), Extent::Repeat);
            bench.charge(&mut cause);
            result.findings[index].cause = Some(cause.into());
        }
        Ok(false)
    }

    /// Finds the cause of the first violation of a run that is not known. After an error, `result` has
    /// what the earlier experiments have shown.
    pub(crate) fn investigate(
        &self,
        (executor, known): (&Executor<'_>, &KnownFailures),
        plan: &Plan,
        result: &mut RunResult,
    ) -> Result<(), Error> {
        let Some(index) = open_finding(result, known) else {
            return Ok(());
        };
        let may_be_known = !signatures(&known.bugs(), &result.findings[index]).is_empty();
        let manifestation = result.findings[index].manifestation().to_string();
        let may_run =
            |own_s| self.has_budget(&manifestation, own_s) || (may_be_known && own_s < FLOOR_S);
        let target = Target::of_finding(&result.findings[index]);
        let mut bench = Bench::new(executor, &target, &may_run);
        let is_new =
            |it: &Signature| !signatures(&self.state().bugs, &result.findings[index]).contains(it);
        if let Some(mut found) = inquire(&mut bench, plan, is_new) {
            let is_complete = found.cause.extent == Extent::Complete;
            if is_complete && !is_new(&found.cause.signature) {
                found.cause = Cause::new(found.cause.signature, Extent::Repeat);
                bench.charge(&mut found.cause);
            } else if let Some(dir) = result.kept.as_ref().filter(|_| is_complete) {
                bench.save(&mut found, Path::new(dir));
            }
            result.findings[index].cause = Some(found.cause.into());
        }
        self.charge(&manifestation, bench.cpu_s);
        bench.finish()
    }

    /// Does all that a sweep would do to find out whether the failures of a run are known.
    pub(crate) fn recognize(
        context: (&Executor<'_>, &KnownFailures),
        plan: &Plan,
        result: &mut RunResult,
    ) -> Result<(), Error> {
        let ledger = Ledger::default();
        if ledger.may_test(result, context.1) && ledger.match_repeats(context, plan, result)? {
            ledger.investigate(context, plan, result)?;
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use squall_report::RunStatus;

    #[test]
    fn a_further_checker_changes_the_appearance_but_a_further_finding_does_not() {
        let mut result = RunResult::without_verdict("x", "0", RunStatus::Crashed, String::new());
        let alone = Ledger::appearance(&result);
        result.findings.push(result.findings[0].clone());
        assert_eq!(Ledger::appearance(&result), alone);
        result.findings[1].checker = "durable".to_string();
        assert_ne!(Ledger::appearance(&result), alone);
    }
}
