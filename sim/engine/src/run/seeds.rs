//! Runs a range of seeds of one scenario, up to the first violation.

use super::{
    CheckedRun,
    monitor::StopAt,
    recording::Recording,
    single::{differs_from_clone, run_in_clone},
};
use crate::{
    Error, Exit, Systems, artifacts,
    budget::{process_cpu_s, round_cpu_s},
    isolate::Job,
    scenario::{LoadedScenario, expectations},
};
use serde::{Deserialize, Serialize};
use squall_report::{Record, RunStatus, Sweep, TestResult};
use squall_scenario::{Expect, Plan};
use std::{
    collections::BTreeMap,
    ffi::OsString,
    ops::Range,
    path::{Path, PathBuf},
    sync::{
        Mutex,
        atomic::{AtomicBool, AtomicU64, Ordering},
    },
};

/// Options for [`run_seeds`].
#[derive(Clone, Debug)]
pub struct SeedsOptions {
    /// The seeds to run. If the scenario expects a violation, only the first `expect.within_seeds`
    /// seeds of this range are run.
    pub seeds: Range<u64>,
    /// The number of parallel runs.
    pub jobs: u64,
    /// The directory below which failing runs are saved.
    pub reports: PathBuf,
    /// If true, each run ends at its first violation.
    pub fail_fast: bool,
    /// If true, each plan runs twice, and a difference is an error.
    pub recheck: bool,
    /// The path of the scenario's file. Reports include it in the commands that reproduce a run.
    pub path: PathBuf,
    /// The planted bugs that the caller enabled in addition to those in the scenario file. Reports
    /// include them in the commands that reproduce a run.
    pub bugs: Vec<String>,
}

impl Default for SeedsOptions {
    fn default() -> SeedsOptions {
        SeedsOptions {
            seeds: 0..20,
            jobs: 1,
            reports: PathBuf::from("reports"),
            fail_fast: false,
            recheck: false,
            path: PathBuf::new(),
            bugs: Vec::new(),
        }
    }
}

/// A progress event of [`run_seeds`]. Events are delivered one at a time.
#[derive(Debug)]
#[non_exhaustive]
pub enum SeedsEvent<'a> {
    /// A run has finished.
    Finished(&'a Record),
    /// A run has ended. The fields hold the current totals.
    Progress {
        /// The number of finished runs.
        done: usize,
        /// The number of seeds to run.
        total: u64,
        /// The number of finished runs that found a violation or had the verdict `unknown`.
        findings: usize,
    },
    /// The run of this seed returned an error, so no more runs are started.
    Failed {
        /// The seed whose run returned the error.
        seed: u64,
    },
}

/// A run that is worth reporting: its verdict was `invalid` or `unknown`, or it found the violation
/// that its scenario expects.
#[derive(Debug, Serialize, Deserialize)]
pub struct SeedFinding {
    /// The run's seed.
    pub seed: u64,
    /// The exit code for this run.
    pub exit: Exit,
    /// The verdict, followed by the checkers that found a violation, such as `invalid (durable)`.
    pub verdict: String,
    /// The command that replays the run, or the reason why the run could not be saved.
    pub replay: String,
    /// The total CPU-seconds of this run and of all runs that finished before it.
    pub total_cpu_s: f64,
    /// True if a checker found a violation. False if the verdict was `unknown`, which does not stop
    /// the remaining seeds.
    is_violation: bool,
    saved_in: Option<String>,
}

/// The result of [`run_seeds`].
pub struct SeedsOutcome {
    /// The records of all finished runs. The `cut_short` field of this value is set if cancellation
    /// left some seeds unfinished.
    pub sweep: Sweep,
    /// The violation with the lowest seed or, if there is none, the first run whose verdict was
    /// `unknown`.
    pub finding: Option<SeedFinding>,
    /// The number of finished runs.
    pub done: u64,
    /// The number of seeds that were to be run.
    pub total: u64,
    /// The exit code. If the scenario expects a violation and no seed produced one, the code is
    /// [`Exit::Violation`] even though `finding` is `None`.
    pub exit: Exit,
}

/// A job that runs one seed, and saves the run to disk if it finds a violation or its verdict is
/// `unknown`.
#[derive(Serialize, Deserialize)]
pub(crate) struct SeedJob {
    seed: u64,
    source: String,
    reports: OsString,
    fail_fast: bool,
    recheck: bool,
}

impl Job for SeedJob {
    const NAME: &'static str = "seed";
    type Output = (Record, Option<SeedFinding>);

    fn execute(self, plan: &Plan, systems: &Systems) -> Result<Self::Output, Error> {
        let reports = Path::new(&self.reports);
        let stop_at = self.fail_fast.then(|| StopAt::first_violation(plan));
        let cloned = (!self.recheck)
            .then(|| run_in_clone(plan, Default::default(), stop_at.clone(), systems));
        let cloned = cloned.flatten().map(|it| record_of(&it));
        let cloned_digest = match cloned {
            Some(record) if record.test_result() == TestResult::Met => return Ok((record, None)),
            failed => failed.map(|record| record.digest),
        };
        let recording = Recording::new(plan, systems)?;
        let checked = recording
            .run_until(plan, stop_at, systems)
            .map_err(|error| artifacts::save_if_aborted(error, plan, &recording, reports))?;
        let differs = cloned_digest.is_some_and(|digest| digest != checked.run.digest);
        if differs {
            systems
                .clones()
                .disable(&differs_from_clone(&self.seed.to_string()));
        }
        if self.recheck || differs {
            recording.recheck(plan, &checked, self.fail_fast, systems)?;
        }
        let report = &checked.report;
        let record = record_of(&checked);
        let finding = (record.test_result() != TestResult::Met).then(|| {
            let saved =
                artifacts::save_recorded(plan, Some(&self.source), &checked, &recording, reports);
            SeedFinding {
                seed: self.seed,
                exit: checked.exit(),
                verdict: format!("{} ({})", report.verdict(), report.violated().join(", ")),
                replay: artifacts::replay_hint(&saved),
                total_cpu_s: record.cpu_s,
                is_violation: record.verdict != RunStatus::Unknown
                    || record.test_result() == TestResult::Caught,
                saved_in: saved.ok().map(|saved| saved.dir().display().to_string()),
            }
        });
        Ok((record, finding))
    }
}

fn record_of(checked: &CheckedRun) -> Record {
    let mut record = Record::of(&checked.report, checked.report.canary.as_deref());
    record.note_assertions(&checked.run.history);
    record
}

/// The results so far, by seed.
#[derive(Default)]
struct Results {
    records: BTreeMap<u64, Record>,
    /// A sweep without runs, which has the assertions of `records`.
    assertions: Sweep,
    findings: BTreeMap<u64, SeedFinding>,
    error: Option<Error>,
    /// The CPU-seconds of all records.
    cpu_s: f64,
}

impl Results {
    /// Adds the part of `used_s` that no record includes yet, such as rechecking and saving, to the
    /// cost of `record`.
    fn charge(&mut self, record: &mut Record, used_s: f64) {
        record.cpu_s = record.cpu_s.max(round_cpu_s(used_s - self.cpu_s));
        self.cpu_s += record.cpu_s;
    }

    /// Adds a finished run. Returns true if the run found a violation, so that no more seeds should
    /// be started.
    fn add(&mut self, seed: u64, mut record: Record, finding: Option<SeedFinding>) -> bool {
        let is_violation = finding.as_ref().is_some_and(|found| found.is_violation);
        if let Some(mut finding) = finding {
            record.kept = finding.saved_in.take();
            finding.total_cpu_s = self.cpu_s;
            self.findings.insert(seed, finding);
        }
        self.records.insert(seed, record);
        is_violation
    }
}

/// Runs seeds of a scenario until one has a violation, all are done, or `cancel` is set.
///
/// Unlike a sweep, this sets no time or memory limit on a run and writes no records.
///
/// ```no_run
/// use squall_engine::{Error, Systems, run, scenario};
/// use std::sync::atomic::AtomicBool;
///
/// fn first_failing_seed(systems: &Systems) -> Result<Option<u64>, Error> {
///     let loaded = scenario::load("partition.yaml".as_ref(), &[], systems)?;
///     let options = run::SeedsOptions { seeds: 0..100, ..Default::default() };
///     let outcome = run::run_seeds(&loaded, &options, systems, &AtomicBool::new(false), &|_| {})?;
///     Ok(outcome.finding.map(|finding| finding.seed))
/// }
/// ```
pub fn run_seeds(
    loaded: &LoadedScenario,
    options: &SeedsOptions,
    systems: &Systems,
    cancel: &AtomicBool,
    on_event: &(dyn Fn(SeedsEvent<'_>) + Sync),
) -> Result<SeedsOutcome, Error> {
    let Range { start, mut end } = options.seeds;
    // A canary must fail within its number of seeds, so later seeds prove nothing.
    if let Expect::Violation { within_seeds, .. } = loaded.scenario.expect {
        end = end.min(start.saturating_add(within_seeds));
    }
    let total = end.saturating_sub(start);
    let (next_seed, stop) = (AtomicU64::new(start), AtomicBool::new(false));
    let (results, start_s) = (Mutex::new(Results::default()), process_cpu_s());
    let work = || {
        while !stop.load(Ordering::Relaxed) && !cancel.load(Ordering::Relaxed) {
            let seed = next_seed.fetch_add(1, Ordering::Relaxed);
            if seed >= end {
                return;
            }
            let job = SeedJob {
                seed,
                source: loaded.source.clone(),
                reports: options.reports.clone().into(),
                fail_fast: options.fail_fast,
                recheck: options.recheck,
            };
            let result = job.run_cancellable(&loaded.plan(seed), systems, cancel);
            let mut results = results
                .lock()
                .expect("the event callback should not have panicked");
            let is_last = match result {
                Err(Error::Interrupted) => return,
                Ok((mut record, finding)) => {
                    results.charge(&mut record, process_cpu_s() - start_s);
                    results.assertions.omit_known_assertions(&mut record);
                    on_event(SeedsEvent::Finished(&record));
                    results.add(seed, record, finding)
                }
                Err(error) => {
                    on_event(SeedsEvent::Failed { seed });
                    results.error = Some(error);
                    true
                }
            };
            stop.fetch_or(is_last, Ordering::Relaxed);
            on_event(SeedsEvent::Progress {
                done: results.records.len(),
                total,
                findings: results.findings.len(),
            });
        }
    };
    std::thread::scope(|scope| (0..options.jobs.max(1)).for_each(|_| drop(scope.spawn(work))));

    let results = results
        .into_inner()
        .expect("the threads that run seeds must not panic");
    if let Some(error) = results.error {
        return Err(error);
    }
    let findings = results.findings.into_values();
    let finding = findings.min_by_key(|finding| (!finding.is_violation, finding.seed));
    let done = results.records.len() as u64;
    let is_cancelled = cancel.load(Ordering::Relaxed) && done < total;
    let mut sweep = Sweep::of(
        vec![expectations(&loaded.scenario, &options.path, total)],
        results.records.into_values(),
    );
    sweep.cut_short = is_cancelled.then(|| "interrupted".to_string());
    sweep.context.bugs.clone_from(&options.bugs);
    sweep.context.environment = systems.get(&loaded.scenario.system)?.environment();
    sweep.context.first_seed = start;
    let points = loaded
        .scenario
        .measurements()
        .and_then(|it| it.crash_points());
    sweep
        .context
        .crash_points
        .extend(points.map(|it| (loaded.scenario.name.clone(), it)));
    sweep.context.incomplete.clone_from(&sweep.cut_short);
    sweep.rechecked = if options.recheck { done } else { 0 };
    let exit = match (&finding, &loaded.scenario.expect) {
        (Some(finding), _) => finding.exit,
        (None, _) if is_cancelled => Exit::Interrupted,
        (None, Expect::Valid) if !sweep.untested_scenarios().is_empty() => Exit::Inconclusive,
        (None, Expect::Valid) => Exit::Ok,
        (None, Expect::Violation { .. }) => Exit::Violation,
    };
    Ok(SeedsOutcome {
        sweep,
        finding,
        done,
        total,
        exit,
    })
}
