//! Runs a range of seeds of one scenario: a sweep that stops at its first violation, and stores only
//! the runs that fail.

use super::CheckedRun;
use crate::{
    Error, Exit, Systems,
    artifacts::link_latest,
    budget::{Budget, round_cpu_s},
    executor::Executor,
    known::KnownSources,
    later::{BRIEF, THOROUGH, add_later_violations},
    scenario::{LoadedScenario, expectations},
    sweep::{
        launcher::{Launcher, Request},
        seed::{Save, SeedRun, SeedTask, Source, record_of, set_system},
    },
    violation::save_target,
};
use serde::{Deserialize, Serialize};
use squall_report::{
    KnownFailures, Record, RunStatus, Sweep, TestResult,
    internal::{RunResult, SweepResults},
};
use squall_scenario::{Expect, Plan};
use std::{
    fs,
    ops::{ControlFlow, Range},
    path::{Path, PathBuf},
    sync::{Mutex, atomic::AtomicBool},
    time::Duration,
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

/// Runs seeds of a scenario until one has a violation, all are done, or `cancel` is set.
///
/// Unlike a sweep, this sets no time or memory limit on a run, reads no known failures and writes no
/// records. The result does not depend on the number of jobs.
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
    let search = SeedSearch {
        known: KnownSources {
            files: vec![],
            disabled: true,
        },
        recheck_percent: if options.recheck { 100 } else { 0 },
    };
    search.run(loaded, options, systems, cancel, on_event, &|result| {
        on_event(SeedsEvent::Finished(&result.to_record()))
    })
}

/// Returns the result that a sweep would record for this run of `loaded`.
pub fn result_of_run(loaded: &LoadedScenario, plan: &Plan, checked: &CheckedRun) -> RunResult {
    result_with_later(loaded, plan, checked, BRIEF)
}

fn result_with_later(
    loaded: &LoadedScenario,
    plan: &Plan,
    checked: &CheckedRun,
    limit: usize,
) -> RunResult {
    let mut result = record_of(&loaded.scenario, plan, checked);
    set_system(&mut result, &*checked.pack);
    if result.test_result() == TestResult::Failed {
        add_later_violations(&mut result, checked, limit);
    }
    result
}

/// Returns the sweep that consists of one run of the scenario at `path`.
pub fn sweep_of_run(
    (loaded, path): (&LoadedScenario, &Path),
    plan: &Plan,
    checked: &CheckedRun,
    known: &KnownSources,
) -> Result<Sweep, Error> {
    let mut sweep = Sweep::with_known_failures(known.load(vec![])?);
    let limit = if sweep.known_failures().is_empty() {
        BRIEF
    } else {
        THOROUGH
    };
    let record = result_with_later(loaded, plan, checked, limit);
    sweep.selected = vec![expectations(&loaded.scenario, path, 1)];
    sweep.add_result(record);
    Ok(sweep)
}

/// The further options of `run --seeds`.
#[derive(Default)]
pub struct SeedSearch {
    /// The failures that do not stop the search.
    pub known: KnownSources,
    /// The percentage of the seeds that run twice. It replaces [`SeedsOptions::recheck`].
    pub recheck_percent: u64,
}

/// The results so far, in the order of their seeds.
struct Results<'a> {
    sweep: Sweep,
    finding: Option<SeedFinding>,
    findings: usize,
    /// The CPU-seconds of all records.
    cpu_s: f64,
    /// The directories of the runs that were saved, and are reported.
    saved: Vec<PathBuf>,
    on_result: &'a dyn Fn(&RunResult),
}

impl Results<'_> {
    /// Adds a run, and returns whether it ends the search. `used_s` is the CPU time of the search.
    fn add(
        &mut self,
        seed: u64,
        run: SeedRun,
        used_s: f64,
        known: &KnownFailures,
    ) -> Result<bool, Error> {
        let SeedRun {
            mut record,
            notice,
            aborted,
            ..
        } = run;
        let is_known = record.test_result() == TestResult::Failed && record.is_known(known);
        if !(is_known && self.sweep.repeats_known(&record)) {
            self.saved.extend(record.kept.iter().map(PathBuf::from));
        } else {
            record.kept = None;
        }
        let (status, reason) = (record.verdict, record.main_reason().to_string());
        match status {
            RunStatus::Valid | RunStatus::Unknown | RunStatus::Invalid => {}
            _ if is_known => {}
            RunStatus::NonDeterministic => {
                return Err(Error::NonDeterminism(format!("seed {seed}: {reason}")));
            }
            RunStatus::Crashed | RunStatus::TimedOut | RunStatus::OutOfMemory => {
                let cpu_s = record.cpu_s;
                return Err(aborted.map_or(
                    Error::Unfinished {
                        status,
                        reason,
                        cpu_s,
                    },
                    Error::Aborted,
                ));
            }
        }
        // This adds the time that no record includes yet, such as that of saving in this process.
        record.cpu_s = record.cpu_s.max(round_cpu_s(used_s - self.cpu_s));
        self.cpu_s += record.cpu_s;
        self.sweep.omit_repeated_assertions(&mut record);
        (self.on_result)(&record);
        let is_violation =
            status != RunStatus::Unknown || record.test_result() == TestResult::Caught;
        let (scenario, seed_text) = (record.scenario.clone(), record.seed.clone());
        let original = record.fingerprint.clone();
        self.sweep.rechecked += u64::from(record.made.as_ref().is_some_and(|made| made.twice));
        self.sweep.add_result(record);
        if let Some(failure) = self.sweep.failed_result(&scenario, &seed_text) {
            save_target(failure, failure.fingerprint != original, known)?;
        }
        let Some(notice) = notice.filter(|_| !is_known) else {
            return Ok(false);
        };
        self.findings += 1;
        if is_violation || self.finding.is_none() {
            self.finding = Some(SeedFinding {
                seed,
                exit: notice.exit,
                verdict: notice.verdict,
                replay: notice.replay,
                total_cpu_s: self.cpu_s,
                is_violation,
            });
        }
        Ok(is_violation)
    }
}

/// Removes the report directories of the runs in `all` that are not `reported`, such as those of seeds
/// that were already running when an earlier one failed.
fn remove_unreported(all: &[PathBuf], reported: &[PathBuf], reports: &Path) {
    // A run is saved in `runs/TIME/SCENARIO/SEED`.
    let report_dir = |run: &PathBuf| {
        Some(PathBuf::from_iter(
            run.strip_prefix(reports).ok()?.iter().take(2),
        ))
    };
    let Some(latest) = reported.last().and_then(report_dir) else {
        return;
    };
    link_latest(
        reports,
        &latest.file_name().unwrap_or_default().to_string_lossy(),
    );
    let unreported = all.iter().filter(|run| !reported.contains(run));
    for dir in unreported.filter_map(report_dir) {
        _ = fs::remove_dir_all(reports.join(dir));
    }
}

impl SeedSearch {
    /// Like [`run_seeds`], with these options and the limits of `systems`. `on_result` takes the
    /// place of [`SeedsEvent::Finished`].
    pub fn run(
        &self,
        loaded: &LoadedScenario,
        options: &SeedsOptions,
        systems: &Systems,
        cancel: &AtomicBool,
        on_event: &(dyn Fn(SeedsEvent<'_>) + Sync),
        on_result: &dyn Fn(&RunResult),
    ) -> Result<SeedsOutcome, Error> {
        let Range { start, mut end } = options.seeds;
        // A canary must fail within its number of seeds, so later seeds prove nothing.
        if let Expect::Violation { within_seeds, .. } = loaded.scenario.expect {
            end = end.min(start.saturating_add(within_seeds));
        }
        let (total, budget) = (
            end.saturating_sub(start),
            Budget::start(Duration::MAX, cancel),
        );
        let (pack, measurements) = (
            systems.get(&loaded.scenario.system)?,
            loaded.scenario.measurements(),
        );
        let temporary = std::env::temp_dir();
        // Only a recheck and the confirmation of a clone write histories.
        let scratch = (self.recheck_percent > 0 || pack.runs_binaries()).then(tempfile::tempdir);
        let scratch = scratch.transpose().map_err(Error::io(&temporary))?;
        let dir = scratch
            .as_ref()
            .map_or(temporary.as_path(), |dir| dir.path());
        let executor = Executor::new(systems, options.jobs as usize, cancel);
        let launcher = Launcher::new(executor, self.known.load(vec![])?, dir);
        let all_saved = Mutex::new(Vec::new());
        let work = |seed: u64| {
            let plan = loaded.plan(seed);
            let source = Source::Planned {
                plan: plan.to_yaml_text(),
                scenario: loaded.source.clone(),
            };
            let mut task =
                SeedTask::new(source, measurements.as_ref().map(|all| all.for_seed(seed)));
            (task.save, task.fail_fast) = (
                Save::Below(options.reports.clone().into()),
                options.fail_fast,
            );
            let request = Request {
                task,
                scenario: plan.name.clone(),
                seed: plan.seed.clone().unwrap_or_default(),
                canary: plan.expect.checker().map(String::from),
                system: plan.system.clone(),
            };
            let run = launcher.run(
                &request,
                request.is_rechecked(seed == start, self.recheck_percent),
            );
            let kept = run
                .iter()
                .flat_map(|run| &run.record.kept)
                .map(PathBuf::from);
            let mut all_saved = all_saved.lock().expect("this mutex is never poisoned");
            all_saved.extend(kept.filter(|run| scratch.is_none() || !run.starts_with(dir)));
            (seed, run)
        };
        let mut results = Results {
            sweep: Sweep::with_known_failures(launcher.known.clone()),
            finding: None,
            findings: 0,
            cpu_s: 0.0,
            saved: Vec::new(),
            on_result,
        };
        let (mut error, mut done) = (None, 0);
        launcher
            .executor
            .stream(budget, start..end, work, |(seed, run)| {
                let added =
                    run.and_then(|run| results.add(seed, run, budget.used_s(), &launcher.known));
                done += u64::from(added.is_ok());
                let is_last = added.unwrap_or_else(|failure| {
                    on_event(SeedsEvent::Failed { seed });
                    error = Some(failure);
                    true
                });
                let (done, findings) = (done as usize, results.findings);
                on_event(SeedsEvent::Progress {
                    done,
                    total,
                    findings,
                });
                if is_last {
                    ControlFlow::Break(())
                } else {
                    ControlFlow::Continue(())
                }
            });
        let all_saved = all_saved
            .into_inner()
            .expect("this mutex is never poisoned");
        results.saved.retain(|run| all_saved.contains(run));
        remove_unreported(&all_saved, &results.saved, &options.reports);
        error.map_or(Ok(()), Err)?;

        let Results {
            mut sweep, finding, ..
        } = results;
        let is_cancelled = budget.is_cancelled() && done < total;
        sweep.selected = vec![expectations(&loaded.scenario, &options.path, total)];
        sweep.cut_short = is_cancelled.then(|| "interrupted".to_string());
        sweep.context.bugs.clone_from(&options.bugs);
        sweep.context.environment = pack.environment();
        sweep.context.first_seed = start;
        let points = measurements.and_then(|it| it.crash_points());
        sweep
            .context
            .crash_points
            .extend(points.map(|it| (loaded.scenario.name.clone(), it)));
        sweep.context.incomplete.clone_from(&sweep.cut_short);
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
}
