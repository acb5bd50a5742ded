//! Gives the failures of a sweep their causes, within the sweep's budget for experiments.

use super::{
    allowance::{BudgetSeconds, Claim, FINISH_S, MANIFESTATIONS_MAX, Stage, SweepBudget},
    bench::{Bench, Notes},
    bill::Bill,
    faults::ending_after,
    harm, inquire, is_enabled, place,
    repeat::{has_signature, order, restricted},
};
use crate::{
    Error,
    clock::unix_ms,
    lab::{
        account::{Account, Purpose},
        executor::Executor,
        work::Cost,
    },
    violation::Target,
};
use serde::{Deserialize, Serialize};
use squall_collections::{Collect, DynSort};
use squall_history::{SimTime, Subject};
use squall_report::{
    BugKey, Cause, Extent, FindingClass, KnownFailures, Place, RunFinding, RunResult, Signature,
    TestResult, WORK_PER_SECOND,
};
use squall_scenario::Plan;
use std::{
    collections::{BTreeMap, BTreeSet},
    path::Path,
    sync::{Mutex, MutexGuard, PoisonError},
};

/// The details of a cause get one of this many parts of the budget for causes, or else this work.
const DETAILS_PARTS: u64 = 50;
const DETAILS_MIN: u64 = 40_000;

/// The options for the experiments on a sweep's failures.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct CauseOptions {
    /// The percentage of the sweep's budget that they may use.
    pub(crate) percent: u64,
    /// If true, the repeats of a bug are neither saved nor counted towards the limit on failures.
    pub(crate) cheap_repeats: bool,
}

/// The experiments on one failed run, which can pause and continue.
#[derive(Default)]
pub(crate) struct CauseProgress {
    /// With `None`, they only test whether the failure is known.
    pub(crate) stage: Option<Stage>,
    /// True if the budget has stopped them.
    pub(crate) is_paused: bool,
    /// True once the failure has proved not to be a repeat.
    pub(crate) is_new: bool,
    /// If true, they take no account of the bugs that the sweep has found so far.
    pub(crate) ignores_bugs: bool,
    /// True if the saved run is filed under another violation.
    pub(crate) is_secondary: bool,
    /// Their costs, until the owner [pays](Ledger::pay) them.
    pub(crate) bill: Bill,
    repeats: Notes,
    reduction: Notes,
    severity: Notes,
}

impl CauseProgress {
    /// Returns the number of runs that have looked for the cause.
    pub(crate) fn runs(&self) -> u32 {
        self.reduction.runs
    }
}

/// The cost of the experiments on one manifestation.
#[derive(Clone, Copy)]
struct Spending {
    /// The number of manifestations that were tested before this one.
    rank: usize,
    cost: Cost,
}

#[derive(Default)]
struct State {
    account: Account,
    /// The end of the time budget that other work needs, in milliseconds.
    reserved_ms: u64,
    /// A later end of that budget, in milliseconds since the Unix epoch.
    postponed_end: u64,
    /// The experiments on each manifestation.
    manifestations: BTreeMap<String, Spending>,
    /// The part of their cost that went into possible repeats.
    repeats: Cost,
    bugs: BTreeSet<BugKey>,
    /// The appearances that have a saved run.
    saved: BTreeSet<String>,
    /// The appearances at an endpoint whose run is saved, or about to be.
    claimed: BTreeSet<String>,
}

impl State {
    /// Returns what `manifestation` has cost so far. One that is untested ranks last.
    fn spending(&self, manifestation: &str) -> Spending {
        let count = self.manifestations.len();
        let Some(spent) = self.manifestations.get(manifestation) else {
            return Spending {
                rank: count,
                cost: Cost::default(),
            };
        };
        assert!(spent.rank < count, "a rank counts earlier manifestations");
        *spent
    }

    fn charge(&mut self, manifestation: &str, cost: Cost) {
        let mut spent = self.spending(manifestation);
        spent.cost += cost;
        self.manifestations.insert(manifestation.to_string(), spent);
    }
}

/// The bugs that a sweep has found, and the cost of its experiments. The default one only tests for
/// known failures.
#[derive(Default)]
pub(crate) struct Ledger {
    options: CauseOptions,
    budget: Option<SweepBudget>,
    state: Mutex<State>,
}

/// Returns the index of the first violation that is not known, if it has no cause yet.
fn open_finding(result: &RunResult, known: &KnownFailures) -> Option<usize> {
    let is_open =
        |finding: &RunFinding| finding.class == FindingClass::Violation && finding.cause.is_none();
    let index = result.first_new_finding(known)?;
    (result.test_result() == TestResult::Failed && is_open(&result.findings[index]))
        .then_some(index)
}

/// Returns the index of a known violation whose consequences may include the first new one.
fn untested_origin(result: &RunResult, known: &KnownFailures) -> Option<usize> {
    open_finding(result, known).and_then(|_| result.untested_origin(known))
}

/// Tests which violations of a run follow from its known ones. An experiment without a result ties
/// none to them.
fn test_consequences(
    executor: &Executor<'_>,
    known: &KnownFailures,
    plan: &Plan,
    bill: &mut Bill,
    result: &mut RunResult,
) -> Result<(), Error> {
    while let Some(index) = untested_origin(result, known) {
        let origin = &result.findings[index];
        let target = Target::of_finding(origin);
        let may_run = |own: Cost| own.is_within(FINISH_S);
        let mut notes = Notes::default();
        let mut bench = Bench::new(executor, &target, &may_run, &mut notes);
        let consequences = harm::consequences(&mut bench, plan, result, origin);
        bill.account.charge(Purpose::Confirmations, bench.used());
        // Only a rule is known without a cause.
        let rule = || repeat_of(&Signature::at([Place::Rule])).into();
        let cause = result.findings[index].cause.get_or_insert_with(rule);
        cause.consequences = Some(consequences.unwrap_or_default());
        bench.finish()?;
    }
    Ok(())
}

fn signatures<'b>(bugs: impl IntoIterator<Item = &'b BugKey>, of: &RunFinding) -> Vec<Signature> {
    let alike = bugs.into_iter().filter(|bug| of.resembles(bug));
    let mut all = Vec::from_iter(alike.filter_map(|bug| bug.signature.clone()));
    all.dyn_sort_by_key(order);
    all
}

/// Returns the cause of a failure that only repeats the bug with this signature.
fn repeat_of(signature: &Signature) -> Cause {
    let signature = if signature.place.is_empty() {
        signature.clone()
    } else {
        place::implied(&signature.place)
    };
    Cause::new(signature, Extent::Repeat)
}

/// Returns the signatures of the known failures that an experiment could show `finding` to have.
fn listed(known: &KnownFailures, result: &RunResult, finding: &RunFinding) -> Vec<Signature> {
    let mut all = signatures(&known.bugs_like(&result.scenario, finding), finding);
    // The entry of another violation in this run covers all that needs the loss of the same files.
    for other in result.violations().filter(|other| other.cause.is_some()) {
        let bug = other.bug();
        let is_known = known.bugs_like(&result.scenario, other).contains(&bug);
        let is_loss = |own: &Signature| !own.lost_sites().is_empty() && !all.contains(own);
        let signature = bug.signature.filter(|own| is_known && is_loss(own));
        all.extend(signature);
    }
    // A rule needs no experiment, so another condition of such an entry is not met.
    all.retain(|signature| !signature.place.contains(&Place::Rule));
    all
}

impl Ledger {
    pub(crate) fn new(mut options: CauseOptions, budget: Option<SweepBudget>) -> Ledger {
        options.percent *= u64::from(is_enabled());
        Ledger {
            options,
            budget,
            state: Mutex::default(),
        }
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Returns whether the experiments on `finding` may continue at a `stage`, once they have cost
    /// `own` in addition to their `bill`.
    pub(crate) fn allows(
        &self,
        finding: &RunFinding,
        stage: Option<Stage>,
        is_new: bool,
        bill: &Bill,
        own: Cost,
    ) -> bool {
        let Some(stage) = stage else {
            return false;
        };
        let is_first = self.is_first(finding);
        let state = self.state();
        let mut account = state.account;
        account += bill.account;
        account.charge(Purpose::Causes, own);
        let spent = state.spending(finding.manifestation());
        let budget_s = self.budget.map(|budget| match budget {
            SweepBudget::Time {
                length_ms,
                deadline,
                jobs,
            } => {
                let seconds = |ms: u64| ms as f64 / 1e3 * jobs as f64;
                let end = deadline.max(state.postponed_end);
                let left_ms = end.saturating_sub(unix_ms() + state.reserved_ms);
                BudgetSeconds {
                    all_s: seconds(length_ms),
                    left_s: seconds(left_ms),
                }
            }
            SweepBudget::Work(work) => {
                let all_s = Cost { cpu_s: 0.0, work }.usual_s();
                BudgetSeconds {
                    all_s,
                    left_s: all_s - account.total().usual_s(),
                }
            }
        });
        let claim = Claim {
            stage,
            account,
            share: self.options.percent as f64 / 100.0,
            budget_s,
            is_timed: matches!(self.budget, Some(SweepBudget::Time { .. })),
            is_first,
            rank: spent.rank,
            manifestation: spent.cost + bill.of(finding.manifestation()) + own,
            repeats: (!is_first && !is_new).then_some(state.repeats + bill.repeats + own),
        };
        claim.is_granted()
    }

    /// Returns whether the manifestation of `finding` has an allowance of its own after the search.
    pub(crate) fn has_floor(&self, finding: &RunFinding) -> bool {
        let rank = self.state().spending(finding.manifestation()).rank;
        self.budget.is_none() && rank < MANIFESTATIONS_MAX
    }

    /// Gives the manifestation of `finding` the next rank, unless it has one.
    pub(crate) fn enlist(&self, finding: &RunFinding) {
        self.state()
            .charge(finding.manifestation(), Cost::default());
    }

    /// Returns whether `finding` cannot repeat any bug whose cause has been found.
    pub(crate) fn is_first(&self, finding: &RunFinding) -> bool {
        self.state().bugs.iter().all(|bug| !finding.may_have(bug))
    }

    /// Returns false if the user has turned the experiments off.
    pub(crate) fn tests_causes(&self) -> bool {
        self.options.percent > 0
    }

    /// Returns the bugs found so far that the survival of some files cures.
    pub(crate) fn curable_bugs(&self) -> Vec<BugKey> {
        let is_curable = |bug: &&BugKey| {
            bug.signature
                .iter()
                .any(|signature| !signature.lost_sites().is_empty())
        };
        self.state()
            .bugs
            .iter()
            .filter(is_curable)
            .cloned()
            .collect()
    }

    pub(crate) fn charge(&self, purpose: Purpose, cost: Cost) {
        self.state().account.charge(purpose, cost);
    }

    pub(crate) fn pay(&self, bill: Bill) {
        let mut state = self.state();
        state.account += bill.account;
        state.repeats += bill.repeats;
        for (manifestation, cost) in &bill.manifestations {
            state.charge(manifestation, *cost);
        }
    }

    /// Returns the work that remains of the budget, if that is one of work.
    pub(crate) fn work_left(&self) -> Option<u64> {
        let Some(SweepBudget::Work(all)) = self.budget else {
            return None;
        };
        Some(all.saturating_sub(self.account().total().work))
    }

    /// Returns the work that the details of one cause may take, if the sweep has a budget. The next
    /// bug's cause matters more, and `squall explain` continues with them.
    fn ration(&self) -> Option<u64> {
        let all = match self.budget? {
            SweepBudget::Work(units) => units,
            SweepBudget::Time {
                length_ms, jobs, ..
            } => length_ms.saturating_mul(jobs as u64 * WORK_PER_SECOND / 1_000),
        };
        Some((all / 100 * self.options.percent / DETAILS_PARTS).max(DETAILS_MIN))
    }

    /// Keeps the experiments out of the last milliseconds of the time budget.
    pub(crate) fn reserve(&self, ms: u64) {
        self.state().reserved_ms = ms;
    }

    /// Lets the time budget last until `end`, if that is later.
    pub(crate) fn postpone_end(&self, end: Option<u64>) {
        self.state().postponed_end = end.unwrap_or(0);
    }

    pub(crate) fn account(&self) -> Account {
        self.state().account
    }

    /// Returns the signatures of the sweep's bugs that `finding` may have.
    fn found(&self, finding: &RunFinding, ignores_bugs: bool) -> Vec<Signature> {
        if ignores_bugs {
            vec![]
        } else {
            signatures(&self.state().bugs, finding)
        }
    }

    /// Notes the bug of a finished run, which may be one from before the sweep was resumed.
    pub(crate) fn note_bugs(&self, result: &RunResult) {
        let tested = result
            .findings
            .iter()
            .filter(|finding| finding.cause.is_some());
        let tested = tested.map(RunFinding::bug);
        self.state()
            .bugs
            .extend(tested.filter(|finding| finding.signature.is_some()));
    }

    /// Like [`Ledger::note_bugs`], and pays for the run and notes whether it is saved.
    pub(crate) fn note(&self, result: &RunResult, bill: Bill) {
        self.pay(bill);
        self.note_bugs(result);
        if result.kept.is_some() {
            self.state().saved.insert(Ledger::appearance(result));
        }
    }

    /// Returns whether another job is saving a run with the bug of `result`. If not, the caller must.
    pub(crate) fn is_claimed(&self, result: &RunResult) -> bool {
        self.options.cheap_repeats
            && result.filed_violation().is_some()
            && is_at_endpoint(result)
            && !self.state().claimed.insert(Ledger::appearance(result))
    }

    /// Returns the manifestation of a failure, and all checkers that report it. A further checker is
    /// a sign of another bug, whose run should be saved even if no experiment tests it.
    pub(crate) fn appearance(result: &RunResult) -> String {
        let checkers = result
            .findings
            .iter()
            .map(|finding| &finding.checker)
            .collect_set();
        let bug = result.bug();
        let name = if bug.is_of_request() {
            bug.id()
        } else {
            bug.manifestation
        };
        format!("{name} {checkers:?}")
    }

    pub(crate) fn has_cheap_repeats(&self) -> bool {
        self.options.cheap_repeats
    }

    /// Returns the appearances whose runs need saving only if they have a new bug.
    pub(crate) fn saved_enough(&self) -> Vec<String> {
        let state = self.state();
        let all = state.saved.iter().filter(|_| self.options.cheap_repeats);
        all.cloned().collect()
    }

    /// Returns whether `result` has a new violation whose cause should be tested at some time.
    pub(crate) fn is_open(&self, result: &RunResult, known: &KnownFailures) -> bool {
        self.tests_causes() && open_finding(result, known).is_some()
    }

    /// Returns whether experiments could change anything about `result` now.
    pub(crate) fn may_test(
        &self,
        result: &RunResult,
        known: &KnownFailures,
        progress: &CauseProgress,
    ) -> bool {
        untested_origin(result, known).is_some()
            || open_finding(result, known).is_some_and(|index| {
                let finding = &result.findings[index];
                self.allows(
                    finding,
                    progress.stage,
                    true,
                    &progress.bill,
                    Cost::default(),
                ) || !listed(known, result, finding).is_empty()
            })
    }

    /// Tests whether the violations of a failed run are known failures, or repeat a bug of this sweep.
    /// Returns true if the run is worth an [investigation](Ledger::investigate).
    pub(crate) fn match_repeats(
        &self,
        executor: &Executor<'_>,
        known: &KnownFailures,
        plan: &Plan,
        progress: &mut CauseProgress,
        result: &mut RunResult,
    ) -> Result<bool, Error> {
        test_consequences(executor, known, plan, &mut progress.bill, result)?;
        while let Some(index) = open_finding(result, known) {
            let finding = &result.findings[index];
            let whole = plan;
            let plan = &plan.ending_with(finding.exam);
            let listed = listed(known, result, finding);
            let mut found = self.found(finding, progress.ignores_bugs);
            // Only an investigation finds the needs that an entry of release 75e0ba9b names.
            if listed.iter().any(|signature| signature.place.is_empty()) {
                found.clear();
            }
            found.retain(|signature| {
                !listed.contains(signature) && restricted(plan, signature).is_some()
            });
            let manifestation = finding.manifestation().to_string();
            let stage = progress.stage;
            let is_new = progress.is_new;
            // A known failure decides the verdict, so its test does not depend on the budget.
            let unpaid = progress.bill.clone();
            let may_run = |own: Cost| {
                self.allows(finding, stage, is_new, &unpaid, own)
                    || (!listed.is_empty() && own.is_within(FINISH_S))
            };
            let target = Target::of_finding(finding);
            let mut bench = Bench::new(executor, &target, &may_run, &mut progress.repeats);
            // Nothing may hide behind a known failure, so its whole run is tested with all checkers.
            bench.alike = (!listed.is_empty()).then(|| manifestation.clone());
            let recovery_s = (plan.duration + plan.liveness.within).as_secs_f64();
            bench.skip_overtime(plan, listed.is_empty() && finding.at_s < Some(recovery_s));
            let at = finding.at_s.filter(|_| listed.is_empty());
            let shorter = at.and_then(|at_s| ending_after(plan, SimTime((at_s * 1e9) as u64)));
            let tested = shorter.as_ref().unwrap_or(plan);
            let earlier_runs = bench.notes.runs;
            let mut all = listed.iter().chain(&found);
            let matched =
                all.find(|signature| has_signature(&mut bench, tested, signature).unwrap_or(false));
            assert!(
                progress.stage.is_some() || !listed.is_empty() || bench.notes.runs == earlier_runs,
                "without a stage, experiments only test whether a failure is known"
            );
            let mut cost = bench.used();
            let mut severity_outcome = Ok(());
            let matched = matched.map(repeat_of).and_then(|mut cause| {
                let notes = &mut progress.severity;
                let test =
                    harm::test_severity(executor, notes, plan, (result, finding), &mut cause);
                cost += test.cost;
                severity_outcome = test.outcome;
                test.is_finished.then_some(cause)
            });
            if !listed.is_empty() {
                progress.bill.account.charge(Purpose::Confirmations, cost);
            } else if !found.is_empty() {
                progress.bill.charge_cause(&manifestation, cost);
                progress.bill.repeats += cost;
            }
            let Some(mut cause) = matched else {
                progress.is_paused = bench.is_paused && listed.is_empty();
                progress.is_new |= !progress.is_paused;
                let outcome = bench.finish().and(severity_outcome);
                return outcome.map(|()| !progress.is_paused);
            };
            bench.charge(&mut cause);
            cause.runs += progress.severity.runs;
            let outcome = bench.finish();
            let replaced = result.findings[index].cause.replace(cause.into());
            assert!(
                replaced.is_none(),
                "each round gives another finding its cause"
            );
            progress.repeats = Notes::default();
            progress.severity = Notes::default();
            outcome?;
            test_consequences(executor, known, whole, &mut progress.bill, result)?;
        }
        Ok(false)
    }

    /// Finds the cause of the first violation of a run that is not known. After an error, `result` has
    /// what the earlier experiments have shown.
    pub(crate) fn investigate(
        &self,
        executor: &Executor<'_>,
        known: &KnownFailures,
        plan: &Plan,
        progress: &mut CauseProgress,
        result: &mut RunResult,
    ) -> Result<(), Error> {
        let Some(index) = open_finding(result, known) else {
            return Ok(());
        };
        let finding = &result.findings[index].clone();
        let stage = progress.stage;
        let may_be_known = !listed(known, result, finding).is_empty();
        let unpaid = progress.bill.clone();
        let ignores_bugs = progress.ignores_bugs;
        let may_run = |own: Cost| {
            self.allows(finding, stage, true, &unpaid, own)
                || (may_be_known && own.is_within(FINISH_S))
        };
        let target = Target::of_finding(finding);
        let mut bench = Bench::new(executor, &target, &may_run, &mut progress.reduction);
        let is_new = |signature: &Signature| {
            !self
                .found(finding, ignores_bugs)
                .contains(&Signature::at(signature.place.clone()))
        };
        let found = inquire(&mut bench, plan, self.ration(), is_new);
        progress.is_paused = bench.is_paused;
        let is_lost = found.is_none() && !progress.is_paused;
        let mut severity_outcome = Ok(());
        if let Some(mut found) = found {
            let is_complete = found.cause.extent == Extent::Complete;
            let is_final = is_complete && !(progress.is_paused && stage == Some(Stage::Searching));
            if is_complete && !is_new(&found.cause.signature) {
                // A stored entry may still name these needs.
                if !may_be_known {
                    found.cause = repeat_of(&found.cause.signature);
                }
                bench.charge(&mut found.cause);
            } else if let Some(dir) = result.kept.as_ref().filter(|_| is_final) {
                found.cause.is_secondary = progress.is_secondary;
                let dir = Path::new(dir).join(found.cause.dir(&finding.label));
                bench.conclude(&mut found, Some(&dir));
            }
            let notes = &mut progress.severity;
            let test =
                harm::test_severity(executor, notes, plan, (result, finding), &mut found.cause);
            progress
                .bill
                .charge_cause(finding.manifestation(), test.cost);
            severity_outcome = test.outcome;
            // A known failure covers no run without a cause, and so none with an untested severity.
            if test.is_finished || !may_be_known {
                result.findings[index].cause = Some(found.cause.into());
            }
        }
        progress
            .bill
            .charge_cause(finding.manifestation(), bench.used());
        bench.finish().and(severity_outcome)?;
        if is_lost && !executor.is_cancelled() {
            Err(Error::NonDeterminism(
                "a rerun of the plan did not fail in the same way".to_string(),
            ))
        } else {
            Ok(())
        }
    }

    /// Does all that a sweep would do to find out whether the failures of a run are known.
    pub(crate) fn recognize(
        &self,
        executor: &Executor<'_>,
        known: &KnownFailures,
        plan: &Plan,
        result: &mut RunResult,
    ) -> Result<(), Error> {
        self.recognize_within(executor, known, plan, &mut CauseProgress::default(), result)
    }

    /// Like [`Ledger::recognize`], as a part of the experiments in `whole`.
    pub(crate) fn recognize_within(
        &self,
        executor: &Executor<'_>,
        known: &KnownFailures,
        plan: &Plan,
        whole: &mut CauseProgress,
        result: &mut RunResult,
    ) -> Result<(), Error> {
        // Once a violation has proved to be known, the next one needs its test.
        for _ in 0..result.findings.len() {
            let mut progress = CauseProgress {
                ignores_bugs: whole.ignores_bugs,
                ..CauseProgress::default()
            };
            let mut test = || -> Result<bool, Error> {
                if !self.may_test(result, known, &progress)
                    || !self.match_repeats(executor, known, plan, &mut progress, result)?
                    || !self.may_test(result, known, &progress)
                {
                    return Ok(false);
                }
                self.investigate(executor, known, plan, &mut progress, result)?;
                Ok(!progress.is_paused)
            };
            let continues = test();
            whole.bill.add(progress.bill);
            if !continues? {
                break;
            }
        }
        Ok(())
    }
}

/// Returns whether a failure belongs to an endpoint. Its bug is then known without experiments.
fn is_at_endpoint(result: &RunResult) -> bool {
    let mut subjects = result.findings.iter().map(|finding| &finding.subject);
    subjects.any(|subject| matches!(subject, Some(Subject::Endpoint(_))))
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
