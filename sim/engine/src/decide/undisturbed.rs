//! Runs a test without holds, and finds out by experiment what a failure of such a run means.

use crate::{
    Error,
    search::{
        sweep::{
            launcher::Launcher,
            request::Request,
            seed::{Save, SeedRun},
        },
        test_command::{
            files::{SCHEDULES, TestFiles, UNDISTURBED},
            options::DEFAULT_TIMEOUT,
            unit::Scope,
        },
    },
};
use squall_history::IncidentKind;
use squall_report::{RunResult, RunStatus, TestResult};
use squall_scenario::{Plan, profile_plan};
use std::{collections::BTreeSet, sync::OnceLock, time::Duration};

/// The number of undisturbed runs, which profile a test and distinguish a broken one from a flaky one.
pub(crate) const UNDISTURBED_RUNS: u64 = 3;

/// The least time that the whole program gets to show that a test depends on the others.
const WHOLE_MIN: Duration = Duration::from_secs(10);

/// The meaning of an undisturbed run.
pub(crate) enum UndisturbedOutcome {
    Passed,
    CutOff,
    /// The test failed in this many of the undisturbed runs. The run has been saved.
    Failed(u64),
    /// The test passes only after other tests.
    DependsOnOrder,
    /// The test failed, but the simulation or the build may be at fault, for this reason.
    Excused(String),
    /// The run shows nothing about the test, for this reason.
    Unusable(String),
}

/// The undisturbed runs of one program.
pub(crate) struct Undisturbed<'a> {
    pub(crate) files: &'a TestFiles,
    pub(crate) save: Save,
    /// The unavailable calls that the program tries even if it runs no test.
    pub(crate) harmless: BTreeSet<String>,
    /// The run of all tests, once a failure has needed it.
    pub(crate) whole: OnceLock<Option<SeedRun>>,
}

fn has(record: &RunResult, kind: IncidentKind) -> bool {
    record
        .violations()
        .any(|violation| violation.kind == kind.name())
}

/// An undisturbed run of a test, and what it shows.
pub(crate) struct UndisturbedRun {
    pub(crate) run: SeedRun,
    pub(crate) outcome: UndisturbedOutcome,
}

impl Undisturbed<'_> {
    /// Runs the program without a profile, and returns the run with its output.
    pub(crate) fn output_of(
        &self,
        launcher: &Launcher<'_>,
        test: Option<&str>,
        cutoff: Option<Duration>,
    ) -> Result<SeedRun, Error> {
        let loaded = self
            .files
            .scenario(UNDISTURBED, test, launcher.executor.systems())?;
        let mut request = Request::of_loaded(&loaded, None, 0);
        request.cutoff = cutoff;
        request.task.returns_output = true;
        launcher.run_once(&request)
    }

    /// Executes the undisturbed run `number` of a test, and the experiments that its failure needs.
    pub(crate) fn run(
        &self,
        launcher: &Launcher<'_>,
        scope: &Scope,
        number: u64,
        cutoff: Option<Duration>,
    ) -> Result<UndisturbedRun, Error> {
        let loaded = self
            .files
            .scenario(SCHEDULES, scope.test(), launcher.executor.systems())?;
        let request = |number, cutoff, has_profile: bool| {
            let mut plan = profile_plan(&loaded.scenario, number).into_written();
            plan.faults.retain(|_| has_profile);
            plan.name = self.files.name_of(UNDISTURBED, scope.test());
            let plan = Plan::try_from(plan).expect("a renamed plan is a plan");
            let mut request = Request::of_plan(&plan, loaded.source.clone(), None);
            request.cutoff = cutoff;
            request
        };
        let run = launcher.run_once(&request(number, cutoff, true))?;
        if run.is_cut_off {
            return Ok(UndisturbedRun {
                run,
                outcome: UndisturbedOutcome::CutOff,
            });
        } else if run.record.test_result() != TestResult::Failed {
            let doubt = self.doubt_about_skip(&run);
            let outcome = doubt.map_or(UndisturbedOutcome::Passed, UndisturbedOutcome::Unusable);
            return Ok(UndisturbedRun { run, outcome });
        } else if run.record.verdict != RunStatus::Invalid {
            let reason = run.record.main_reason().to_string();
            return Ok(UndisturbedRun {
                run,
                outcome: UndisturbedOutcome::Unusable(reason),
            });
        }
        let mut failed = 1;
        for later in number + 1..UNDISTURBED_RUNS {
            let other = launcher.run_once(&request(later, cutoff, true))?;
            // A run without a verdict does not show that the test can pass.
            failed += u64::from(other.record.verdict != RunStatus::Valid);
        }
        if (failed == UNDISTURBED_RUNS || self.files.detects_races)
            && let Some(finding) = self.excuse(launcher, scope, &run, cutoff)?
        {
            return Ok(UndisturbedRun {
                run,
                outcome: finding,
            });
        }
        let save = |has_profile| {
            let mut saving = request(number, None, has_profile);
            saving.task.save = self.save.clone();
            launcher.run(&saving, false)
        };
        // The plan is simpler without the profile, but its timing may differ.
        let mut saved = save(false)?;
        if saved.record.verdict != RunStatus::Invalid {
            saved = save(true)?;
        }
        saved.test = run.test;
        Ok(UndisturbedRun {
            run: saved,
            outcome: UndisturbedOutcome::Failed(failed),
        })
    }

    /// Describes what the test has tried to use in `run`, and the simulation lacks.
    fn lack(&self, run: &SeedRun) -> Option<String> {
        if let Some(path) = run.test.hidden.first() {
            return Some(format!(
                "looking for {path}, which is outside the project. Add --mount"
            ));
        }
        let missing = Vec::from_iter(run.test.unavailable.difference(&self.harmless).cloned());
        let calls = missing.join(", ");
        (!missing.is_empty()).then(|| format!("calls that Squall does not provide: {calls}"))
    }

    /// Returns the reason why a `run` that has tested nothing need not be a skip outside Squall.
    fn doubt_about_skip(&self, run: &SeedRun) -> Option<String> {
        if !run.record.is_empty_run() {
            return None;
        } else if run.test.is_unfinished {
            return Some(run.record.main_reason().to_string());
        }
        // Only a runner's list of tests shows the calls that the program tries in every run.
        let is_specific = self.files.runner.is_some() || !run.test.hidden.is_empty();
        let lack = self.lack(run).filter(|_| is_specific)?;
        Some(format!("it is skipped after {lack}"))
    }

    /// Returns the reason why a test that always fails is not at fault, if there is one.
    fn excuse(
        &self,
        launcher: &Launcher<'_>,
        scope: &Scope,
        run: &SeedRun,
        cutoff: Option<Duration>,
    ) -> Result<Option<UndisturbedOutcome>, Error> {
        let has = |kind| has(&run.record, kind);
        let has_default_timeout = self.files.command.timeout == DEFAULT_TIMEOUT;
        let outcome = if has(IncidentKind::DataRace) || has(IncidentKind::Sanitizer) {
            return Ok(None);
        } else if *scope == Scope::Together && has(IncidentKind::HungTest) {
            let reason = "the tests take longer than --simulated-timeout";
            UndisturbedOutcome::Unusable(reason.to_string())
        } else if self.files.detects_races {
            // For example, the detector changes the number of allocations.
            let reason = "it fails in that build, but without a data race. Add -race=false";
            UndisturbedOutcome::Excused(reason.to_string())
        } else if let Some(lack) = self.lack(run) {
            let failure = run.record.main_reason().lines().next().unwrap_or_default();
            UndisturbedOutcome::Excused(format!("it fails after {lack} ({failure})"))
        } else if self.depends_on_order(launcher, scope, run, cutoff) {
            UndisturbedOutcome::DependsOnOrder
        } else if has(IncidentKind::HungTest) && has_default_timeout {
            let again = self.output_of(launcher, scope.test(), None)?;
            let reason = "it still waits for a timer at the time limit, so it is slow or hangs. Set \
                --simulated-timeout to the longest time that it may take";
            let is_undecided = again.test.was_waiting_for_timer;
            return Ok(is_undecided.then(|| UndisturbedOutcome::Excused(reason.to_string())));
        } else {
            return Ok(None);
        };
        Ok(Some(outcome))
    }

    /// Returns whether the test that has failed in `run` passes as a part of the whole program.
    fn depends_on_order(
        &self,
        launcher: &Launcher<'_>,
        scope: &Scope,
        run: &SeedRun,
        cutoff: Option<Duration>,
    ) -> bool {
        let Some(test) = scope.test().filter(|_| self.files.shares_process) else {
            return false;
        };
        let cutoff = cutoff.map(|cutoff| cutoff.max(WHOLE_MIN));
        let whole = self
            .whole
            .get_or_init(|| self.output_of(launcher, None, cutoff).ok());
        let Some(whole) = whole else {
            return false;
        };
        // The runner does not see the other kinds of failure.
        let is_failed_test = has(&run.record, IncidentKind::FailedTest);
        let runner = self.files.runner.filter(|_| is_failed_test);
        whole.record.verdict == RunStatus::Valid
            || runner.is_some_and(|runner| runner.reports_pass(&whole.test.output, test))
    }
}
