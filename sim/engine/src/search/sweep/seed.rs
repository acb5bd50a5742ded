//! Runs one seed, makes its record, and saves the run if it fails.

use super::{
    goals::note_coverage,
    obligations::{FaultOutcomes, first_gap, note_claims},
    test_facts::TestFacts,
};
use crate::{
    Aborted, Error, Exit, Systems,
    artifacts::{
        create_report_dir, replay_hint, run_dir, save_aborted, save_plan, save_recorded_to,
        trace_window,
    },
    decide::requests::Concluded,
    diagnose::cause::{Ledger, note_fault_classes},
    guard::{known::KnownSources, regression::attempt_plan},
    history,
    lab::{
        budget::round_cpu_s,
        change::Change,
        executor::{
            Executor, Task,
            clones::{self, NotCloned},
            job_cpu_s,
            stop::{self, Exceeded},
        },
        experiment::attempt_result,
        work,
    },
    later::{BRIEF, THOROUGH, add_later_violations},
    run::{
        CheckedRun, EarlyEnd, Recording, StopAt, examine_early, run_in_clone, single::ClonedRun,
    },
    scenario::{self, LoadedScenario},
};
use serde::{Deserialize, Serialize};
use squall_history::{ExamPart, SimTime, without_exam};
use squall_judge::{Verdict, VerdictKind};
use squall_report::{RunFinding, RunResult, RunStatus, Sweep, TestResult};
use squall_run::{Pack, has_spent_livelock_share, livelock_share};
use squall_scenario::{Plan, Scenario, probe::Measurements};
use std::{
    ffi::OsString,
    path::{Path, PathBuf},
    sync::atomic::AtomicBool,
    time::Duration,
};

/// The values of a system file's parameter for one run.
#[derive(Clone, Serialize, Deserialize)]
pub(crate) struct ParamChoice {
    pub(crate) name: String,
    /// The value with which the plan is made.
    pub(crate) planned: String,
    /// The value with which that plan runs.
    pub(crate) actual: String,
}

/// The origin of a run's plan.
#[derive(Clone, Serialize, Deserialize)]
pub(crate) enum Source {
    /// The task plans a seed of this scenario, so that a crash of the planner affects only one run.
    File {
        path: PathBuf,
        seed: u64,
        bugs: Vec<String>,
        param: Option<ParamChoice>,
    },
    /// The YAML of a plan and of its scenario.
    Planned { plan: String, scenario: String },
}

/// The place in which a failed run is saved.
#[derive(Clone, Serialize, Deserialize)]
pub(crate) enum Save {
    Nowhere,
    /// An existing report directory.
    In(OsString),
    /// A new report directory below this one.
    Below(OsString),
}

/// The way in which a run starts. One that cannot use a clone starts from scratch.
#[derive(Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub(super) enum Start {
    /// In a clone that records only its history, so that the run cannot be saved.
    Clone,
    RecordedClone,
    Scratch,
}

/// A finished run, and the way in which it was made.
struct Simulated {
    result: Result<CheckedRun, Error>,
    /// True if only its history was recorded.
    is_unrecorded: bool,
    /// The work of its setup phase, if it ran in a clone.
    setup_work: Option<u64>,
}

/// The reason why a clone has not finished its run.
enum Halted {
    CutOff,
    /// It was parked after this work.
    Parked(u64),
}

impl Halted {
    fn into_run(self, plan: &Plan) -> SeedRun {
        let seed = plan.seed.as_deref().unwrap_or_default();
        let reason = "the run was cut off".to_string();
        let mut record = RunResult::without_verdict(&plan.name, seed, RunStatus::TimedOut, reason);
        record.cpu_s = round_cpu_s(job_cpu_s(0.0));
        SeedRun {
            is_cut_off: true,
            is_unrecorded: true,
            parked: match self {
                Halted::CutOff => None,
                Halted::Parked(work) => Some(work),
            },
            ..record.into()
        }
    }
}

/// The request for one run of a sweep.
#[derive(Clone, Serialize, Deserialize)]
pub(crate) struct SeedTask {
    source: Source,
    measurements: Option<Measurements>,
    /// The number of the attempt to run, if the plan is a regression.
    pub(crate) attempt: Option<u64>,
    pub(crate) save: Save,
    /// If true, the run ends at its first violation.
    pub(crate) fail_fast: bool,
    /// If true, a failed run is searched thoroughly for violations behind known ones.
    pub(super) has_known_failures: bool,
    /// The real time after which a clone is cut off.
    pub(super) clone_limit: Option<Duration>,
    /// The work after which a clone is parked.
    pub(super) park_after: Option<u64>,
    /// If true, the run stops at a limit, and its history so far is checked.
    pub(super) stops_at_limits: bool,
    /// The period whose messages a saved run needs, if a clone has shown it.
    pub(super) trace: Option<(SimTime, SimTime)>,
    /// The conclusions of its reruns, if an earlier execution has reached any.
    pub(super) concluded: Option<Concluded>,
    /// The branch to run in place of the plan, if an earlier execution has found that it fails.
    pub(super) branch: Option<EarlyEnd>,
    /// The file to write the history to, for comparison with a second run.
    pub(super) history: Option<OsString>,
    /// The [appearances](Ledger::appearance) with which a failed run is probably a repeat, and is not saved.
    pub(super) saved_enough: Vec<String>,
    pub(super) start: Start,
    /// If true, the result has the output of a test program. A clone does not record that.
    pub(crate) returns_output: bool,
}

/// The result of a [`SeedTask`].
#[derive(Serialize, Deserialize)]
pub(crate) struct SeedRun {
    pub(crate) record: RunResult,
    /// True if only the history was recorded, as in most clones and tests. The run has then written no file.
    pub(super) is_unrecorded: bool,
    /// The work of its setup phase, if it ran in a clone, and a recorded one could repeat it.
    pub(super) setup_work: Option<u64>,
    /// The details of a run that has a verdict, but did not simply pass.
    pub(crate) notice: Option<Notice>,
    pub(crate) aborted: Option<Aborted>,
    /// True if the run was ended at the cutoff of its request.
    pub(crate) is_cut_off: bool,
    /// The work after which it was parked, if it was.
    pub(super) parked: Option<u64>,
    /// True if it has failed, and has taken too much of its sweep's budget to be repeated.
    pub(super) is_costly: bool,
    pub(crate) test: TestFacts,
    /// The [`SeedTask::trace`] with which to repeat a failure that has not been saved.
    pub(super) trace: Option<(SimTime, SimTime)>,
    /// The [`SeedTask::branch`] for a repeat of this run.
    pub(super) branch: Option<EarlyEnd>,
    /// The [`SeedTask::concluded`] for a repeat of this run.
    pub(super) concluded: Option<Concluded>,
}

/// The details that `run` prints about a run that it stops at.
#[derive(Serialize, Deserialize)]
pub(crate) struct Notice {
    pub(crate) exit: Exit,
    /// The verdict and the checkers that found a violation.
    pub(crate) verdict: String,
    /// The command that replays the run, or the reason why it could not be saved.
    pub(crate) replay: String,
}

impl From<RunResult> for SeedRun {
    fn from(record: RunResult) -> SeedRun {
        SeedRun {
            record,
            is_unrecorded: false,
            setup_work: None,
            notice: None,
            aborted: None,
            is_cut_off: false,
            parked: None,
            is_costly: false,
            test: TestFacts::default(),
            trace: None,
            concluded: None,
            branch: None,
        }
    }
}

/// Returns the file to which the system calls of binaries are written, next to their history.
pub(super) fn calls_path(history: &Path) -> PathBuf {
    history.with_extension("calls.log.gz")
}

/// The scenario of a task, and the plan to run.
pub(super) struct LoadedTask {
    pub(super) loaded: LoadedScenario,
    pub(super) plan: Plan,
}

impl SeedTask {
    /// Creates a task that saves nothing. `measurements` are those of the scenario.
    pub(crate) fn new(source: Source, measurements: Option<Measurements>) -> SeedTask {
        SeedTask {
            source,
            measurements,
            attempt: None,
            save: Save::Nowhere,
            fail_fast: false,
            has_known_failures: false,
            clone_limit: None,
            park_after: None,
            stops_at_limits: false,
            trace: None,
            concluded: None,
            branch: None,
            history: None,
            saved_enough: vec![],
            start: Start::Clone,
            returns_output: false,
        }
    }

    /// Returns a task that runs `plan` in place of this one's, which is a plan of `scenario`.
    pub(super) fn with_plan(&self, plan: &Plan, scenario: String) -> SeedTask {
        let plan = plan.to_yaml_text();
        SeedTask::new(
            Source::Planned { plan, scenario },
            self.measurements.clone(),
        )
    }

    /// Returns the scenario and the plan to run.
    pub(super) fn load(&self, systems: &Systems) -> Result<LoadedTask, Error> {
        let (loaded, plan) = match &self.source {
            Source::File {
                path,
                seed,
                bugs,
                param,
            } => {
                let mut loaded = scenario::load_unmeasured(path, bugs, systems)?;
                loaded.adopt(self.measurements.as_ref())?;
                if let Some(ParamChoice { name, planned, .. }) = param {
                    (loaded.scenario.set_param(name, planned)).map_err(Error::Usage)?;
                }
                let mut plan = loaded.plan(*seed);
                if let Some(ParamChoice { name, actual, .. }) = param {
                    plan.set_param(name, actual).map_err(Error::Usage)?;
                }
                (loaded, plan)
            }
            Source::Planned { plan, scenario } => {
                let mut plan = systems.parse_plan(plan)?;
                let source = scenario.clone();
                // A caller of the library may have built the scenario without a text.
                let parsed = systems.parse("scenario", &source);
                let mut scenario = parsed.unwrap_or_else(|_| plan.clone().into_scenario());
                if let Some(measurements) = &self.measurements {
                    scenario.set_measurements(measurements)?;
                }
                plan.trace_to(&scenario);
                (LoadedScenario { scenario, source }, plan)
            }
        };
        let plan = attempt_plan(&plan, self.attempt.unwrap_or(0));
        let plan = self
            .branch
            .and_then(|end| end.branch_of(&plan))
            .unwrap_or(plan);
        Ok(LoadedTask { loaded, plan })
    }

    /// Returns whether `record` is a failure that is left unsaved until it proves to be new.
    pub(super) fn is_probable_repeat(&self, record: &RunResult) -> bool {
        record.test_result() == TestResult::Failed
            && record.filed_violation().is_some()
            && self.saved_enough.contains(&Ledger::appearance(record))
    }

    /// Returns the directory in which to save a run of `plan`, or `None` if runs are not saved.
    fn dir(&self, plan: &Plan) -> Option<Result<PathBuf, Error>> {
        match &self.save {
            Save::Nowhere => None,
            Save::In(dir) => Some(Ok(run_dir(dir.as_ref(), plan))),
            Save::Below(dir) => {
                Some(create_report_dir(dir.as_ref()).map(|created| run_dir(&created, plan)))
            }
        }
    }

    fn aborted(&self, mut aborted: Aborted, plan: &Plan, recording: &Recording) -> SeedRun {
        let mut record = aborted.to_result(&plan.name, plan.seed.as_deref().unwrap_or_default());
        if let Some(dir) = self.dir(plan) {
            let saved = dir.and_then(|dir| save_aborted(plan, recording, &dir));
            aborted.replay = Some(replay_hint(&saved));
            record.kept = saved.ok().map(|saved| saved.dir().display().to_string());
        }
        record.cpu_s = round_cpu_s(job_cpu_s(0.0));
        SeedRun {
            aborted: Some(aborted),
            ..record.into()
        }
    }

    /// Saves a run that had no violation when it reached a `limit`, and returns its result.
    fn unfinished(&self, limit: Exceeded, plan: &Plan, recording: &Recording) -> RunResult {
        let seed = plan.seed.as_deref().unwrap_or_default();
        let mut record = RunResult::without_verdict(&plan.name, seed, limit.status, limit.reason);
        match self
            .dir(plan)
            .map(|dir| save_aborted(plan, recording, &dir?))
        {
            Some(Ok(saved)) => record.kept = Some(saved.dir().display().to_string()),
            Some(Err(error)) => record.note_unsaved(error),
            None => {}
        }
        record.cpu_s = round_cpu_s(job_cpu_s(0.0));
        record
    }

    /// Saves the plan of a failure that is too costly to repeat, as saving the whole run would.
    fn save_only_plan(&self, record: &mut RunResult, plan: &Plan) {
        let note = format!(
            "the run took {} units of work, so it was not repeated, and only its plan is saved",
            record.work
        );
        match self.dir(plan).map(|dir| save_plan(plan, &dir?)) {
            Some(Ok(saved)) => {
                record.kept = Some(saved.dir().display().to_string());
                record.notes.insert("harness".to_string(), note);
            }
            Some(Err(error)) => record.note_unsaved(error),
            None => {}
        }
    }

    /// Runs and checks `plan`, in a clone if possible.
    fn simulate(
        &self,
        plan: &Plan,
        recording: &Recording,
        systems: &Systems,
    ) -> Result<Simulated, Halted> {
        let stop_at = self.fail_fast.then(|| StopAt::first_violation(plan));
        let is_unrecorded = self.start == Start::Clone && !self.returns_output;
        let change = Change::default();
        let request = clones::Request {
            park_after: self.park_after,
            ..clones::Request::new(plan, &change)
        };
        let clone = || match self.start {
            _ if is_unrecorded => run_in_clone(request, stop_at.clone(), systems),
            Start::RecordedClone => (recording.run_in_clone(plan, stop_at.clone(), systems))
                .ok_or(NotCloned::Impossible),
            Start::Clone | Start::Scratch => Err(NotCloned::Impossible),
        };
        match clones::within(self.clone_limit, clone).ok_or(Halted::CutOff)? {
            Ok(ClonedRun {
                checked,
                setup_work,
                ..
            }) => {
                return Ok(Simulated {
                    result: Ok(checked),
                    is_unrecorded,
                    setup_work: systems.clones().can_record().then_some(setup_work),
                });
            }
            Err(NotCloned::Parked(work)) => return Err(Halted::Parked(work)),
            Err(NotCloned::Impossible) => {}
        }
        // Recording is a large part of a test's cost. As with a clone, a failure is repeated for it.
        let is_light = plan.runs_test() && is_unrecorded && self.history.is_none();
        let light = || Recording::default().run_until(plan, stop_at.clone(), systems);
        let light = is_light.then(light).filter(Result::is_ok);
        Ok(Simulated {
            is_unrecorded: light.is_some(),
            result: light.unwrap_or_else(|| recording.run_until(plan, stop_at, systems)),
            setup_work: None,
        })
    }

    /// Returns the result of a run of `plan`, which was made from `scenario`.
    fn record(&self, scenario: &Scenario, plan: &Plan, checked: &CheckedRun) -> RunResult {
        let record = match self.attempt {
            Some(_) => attempt_result(plan, checked),
            None => with_coverage(scenario, plan, checked),
        };
        let record = match (self.has_known_failures, &self.save) {
            (false, Save::Nowhere) => record,
            (has_known, _) => with_later_violations(record, checked, has_known),
        };
        with_fault_classes(record, plan, checked)
    }
}

fn with_coverage(scenario: &Scenario, plan: &Plan, checked: &CheckedRun) -> RunResult {
    let mut record = RunResult::of(&checked.report, &checked.run.history);
    let history = without_exam(&checked.run.history);
    note_coverage(&mut record, scenario, plan, &history);
    let outcomes = FaultOutcomes::of(&history, &checked.report.facts);
    note_claims(&mut record, scenario, plan, &outcomes);
    record
}

fn with_fault_classes(mut record: RunResult, plan: &Plan, checked: &CheckedRun) -> RunResult {
    let fired = &checked.report.facts.faults;
    note_fault_classes(&mut record, plan, |id| {
        fired.keys().any(|fault| fault.id == id)
    });
    record
}

fn with_later_violations(
    mut record: RunResult,
    checked: &CheckedRun,
    has_known: bool,
) -> RunResult {
    if record.test_result() == TestResult::Failed {
        let limit = if has_known { THOROUGH } else { BRIEF };
        add_later_violations(&mut record, checked, limit);
    }
    record
}

/// Returns the result that a sweep would record for this run. `has_known` is true if any failure is
/// known.
pub fn result_of_run(
    scenario: &Scenario,
    plan: &Plan,
    checked: &CheckedRun,
    has_known: bool,
) -> RunResult {
    let mut record = with_coverage(scenario, plan, checked);
    set_system(&mut record, &*checked.pack);
    with_later_violations(record, checked, has_known)
}

/// Makes the only run of `scenario`, whose plan is `plan`, unknown if it is valid but leaves an
/// obligation open.
pub fn mark_gap(scenario: &Scenario, plan: &Plan, checked: &mut CheckedRun) {
    if checked.report.verdict() != VerdictKind::Valid || scenario.swarm.is_some() {
        return;
    }
    let result = with_coverage(scenario, plan, checked);
    let gap = first_gap(&result, scenario, plan);
    let unknown = gap.map(|gap| ("not-tested", Verdict::Unknown(gap)));
    checked.report.verdicts.extend(unknown);
}

/// Returns the sweep that consists of one run of the scenario at `path`.
pub fn sweep_of_run(
    scenario: &Scenario,
    path: &Path,
    plan: &Plan,
    checked: &CheckedRun,
    known: &KnownSources,
    systems: &Systems,
) -> Result<Sweep, Error> {
    let mut sweep = Sweep::with_known_failures(known.load(vec![])?);
    let has_known = !sweep.known_failures().is_empty();
    sweep.selected = vec![scenario::expectations(scenario, path, 1)];
    let mut result = result_of_run(scenario, plan, checked, has_known);
    let cancel = AtomicBool::new(false);
    let executor = Executor::new(systems, 1, &cancel);
    if let Err(error) =
        Ledger::default().recognize(&executor, sweep.known_failures(), plan, &mut result)
    {
        let note = format!("cannot test whether this failure is known: {error}");
        result.notes.insert("harness".to_string(), note);
    }
    // The run already has the verdict that its own obligations give it.
    sweep.context.is_shard = !result.is_empty_run();
    sweep.add_result(result);
    Ok(sweep)
}

/// Names the system that a run has tested.
pub(super) fn set_system(record: &mut RunResult, pack: &dyn Pack) {
    record.set_system(
        pack.name(),
        pack.binary_system().as_ref().map(|file| &*file.name),
    );
}

impl Task for SeedTask {
    const NAME: &'static str = "seed";
    type Output = SeedRun;

    fn execute(self, systems: &Systems) -> Result<SeedRun, Error> {
        let LoadedTask { loaded, mut plan } = self.load(systems)?;
        systems.memo().expect(self.concluded.clone());
        let mut recording = Recording::new(&plan, systems)?;
        recording.window = self.trace.filter(|_| !matches!(self.save, Save::Nowhere));
        let simulate = || stop::accepting(|| self.simulate(&plan, &recording, systems));
        let ((ran, exceeded), spent) = work::metered(simulate);
        let Simulated {
            result,
            mut is_unrecorded,
            setup_work,
        } = match ran {
            Ok(simulated) => simulated,
            Err(halted) => return Ok(halted.into_run(&plan)),
        };
        let mut checked = match result {
            Err(Error::Aborted(aborted)) => return Ok(self.aborted(aborted, &plan, &recording)),
            result => result?,
        };
        if let Some(limit) = &exceeded {
            if checked.report.violated().is_empty() {
                let recording = if is_unrecorded {
                    Recording::default()
                } else {
                    recording
                };
                let record = self.unfinished(limit.clone(), &plan, &recording);
                return Ok(SeedRun {
                    is_unrecorded,
                    ..record.into()
                });
            }
            checked.mark_exceeded(limit);
        }
        let (failed, of_branch) = work::metered(|| examine_early(&plan, &checked, systems));
        let mut branch = self.branch;
        if let Some(failed) = failed? {
            // The run that is saved will repeat the branch.
            (branch, plan, checked, is_unrecorded) =
                (Some(failed.end), failed.plan, failed.checked, true);
        }
        if let Some(path) = self
            .history
            .as_ref()
            .filter(|_| !is_unrecorded)
            .map(Path::new)
        {
            history::write_file(&checked.run.history, path).map_err(Error::io(path))?;
            let calls = calls_path(path);
            recording.write_calls(&calls).map_err(Error::io(&calls))?;
        }
        let mut record = self.record(&loaded.scenario, &plan, &checked);
        let mut notice = None;
        // Whether a run is saved depends on others, so the work of that is left out.
        record.work = spent.own + of_branch.own;
        (record.notes).extend(branch.map(|end| (ExamPart::KIND.to_string(), end.to_string())));
        if exceeded.is_some() {
            // Another execution would stop elsewhere.
            record.digest.clear();
        }
        let is_abandoned = has_spent_livelock_share(&checked.run.history);
        let is_over_share =
            is_unrecorded && livelock_share().is_some_and(|share| 2 * spent.own > share);
        let is_costly = record.test_result() == TestResult::Failed
            && self.attempt.is_none()
            && (is_abandoned || is_over_share);
        if is_abandoned {
            // A replay has no such limit.
            record.digest.clear();
        }
        if is_costly {
            self.save_only_plan(&mut record, &plan);
        } else if !is_unrecorded
            && record.test_result() != TestResult::Met
            && !self.is_probable_repeat(&record)
            && let Some(dir) = self.dir(&plan)
        {
            let source = Some(loaded.source.as_str());
            let saved =
                dir.and_then(|path| save_recorded_to(&plan, source, &checked, &recording, &path));
            // The verdict is reported even if the run cannot be saved.
            match &saved {
                Ok(saved) => record.kept = Some(saved.dir().display().to_string()),
                Err(error) => record.note_unsaved(error),
            }
            let first = record.violations().filter(|finding| !finding.is_later);
            let rows = Vec::from_iter(first.map(RunFinding::row)).join(", ");
            notice = Some(Notice {
                exit: checked.exit(),
                verdict: format!("{} ({rows})", checked.report.verdict()),
                replay: replay_hint(&saved),
            });
        }
        // Even a saved run may prove to be a repeat, and lose its files.
        let may_be_repeated = (record.kept.is_none()
            || (self.start == Start::Clone && self.history.is_none()))
            && record.verdict == RunStatus::Invalid
            && !matches!(self.save, Save::Nowhere);
        let trace = may_be_repeated.then(|| trace_window(&plan, &checked));
        record.cpu_s = round_cpu_s(job_cpu_s(record.cpu_s));
        let output = self.returns_output.then_some(&recording);
        let test = plan
            .runs_test()
            .then(|| TestFacts::of(&checked.run.history, output));
        Ok(SeedRun {
            is_unrecorded,
            is_costly,
            setup_work,
            test: test.unwrap_or_default(),
            notice,
            trace: trace.flatten(),
            branch,
            concluded: Concluded::of(&checked.run.digest, &checked.run.history),
            ..record.into()
        })
    }

    fn can_stop(&self) -> bool {
        self.stops_at_limits
    }

    fn add_cost(run: &mut SeedRun, cpu_s: f64) {
        run.record.cpu_s = round_cpu_s(run.record.cpu_s + cpu_s);
    }

    fn is_clean(run: &SeedRun) -> bool {
        run.is_unrecorded
            || run.setup_work.is_some()
            || run.record.verdict == RunStatus::Valid
            || run
                .record
                .events
                .contains_key(squall_judge::TEST_EMPTY.name())
    }
}
