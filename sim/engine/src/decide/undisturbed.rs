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
            return Ok(UndisturbedRun {
                run,
                outcome: UndisturbedOutcome::Passed,
            });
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
            && let Some(finding) = self.excuse(launcher, scope, &run, cutoff)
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

    /// Returns the reason why a test that always fails is not at fault, if there is one.
    fn excuse(
        &self,
        launcher: &Launcher<'_>,
        scope: &Scope,
        run: &SeedRun,
        cutoff: Option<Duration>,
    ) -> Option<UndisturbedOutcome> {
        let excused = |reason: &str| Some(UndisturbedOutcome::Excused(reason.to_string()));
        let has = |kind| has(&run.record, kind);
        let missing = Vec::from_iter(run.test.unavailable.difference(&self.harmless).cloned());
        if has(IncidentKind::DataRace) || has(IncidentKind::Sanitizer) {
            return None;
        } else if *scope == Scope::Together && has(IncidentKind::HungTest) {
            let reason = "the tests take longer than --simulated-timeout";
            return Some(UndisturbedOutcome::Unusable(reason.to_string()));
        } else if self.files.detects_races {
            // For example, the detector changes the number of allocations.
            return excused("it fails in that build, but without a data race. Add -race=false");
        } else if let Some(path) = run.test.hidden.first().filter(|_| *scope != Scope::Program) {
            return excused(&format!(
                "it fails after looking for {path}, which is outside the project. Add --mount"
            ));
        } else if !missing.is_empty() {
            return excused(&format!(
                "it fails after calls that Squall does not provide: {}",
                missing.join(", ")
            ));
        }
        let test = scope.test().filter(|_| self.files.shares_process)?;
        let cutoff = cutoff.map(|cutoff| cutoff.max(WHOLE_MIN));
        let whole = self
            .whole
            .get_or_init(|| self.output_of(launcher, None, cutoff).ok());
        let whole = whole.as_ref()?;
        // The runner does not see the other kinds of failure.
        let runner = self.files.runner.filter(|_| has(IncidentKind::FailedTest));
        let has_passed = whole.record.verdict == RunStatus::Valid
            || runner.is_some_and(|runner| runner.reports_pass(&whole.test.output, test));
        has_passed.then_some(UndisturbedOutcome::DependsOnOrder)
    }
}
