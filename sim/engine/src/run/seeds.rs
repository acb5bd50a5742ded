//! Runs a range of seeds of one scenario: a sweep that stops at its first violation, and stores only
//! the runs that fail.

use crate::{
    Error, Exit, Systems,
    artifacts::link_latest,
    guard::known::KnownSources,
    lab::{
        budget::{Budget, round_cpu_s},
        executor::Executor,
    },
    scenario::{LoadedScenario, expectations},
    search::sweep::{
        extra_seeds::ExtraSeeds,
        launcher::Launcher,
        outcome::load_summaries,
        records::add_new_result,
        request::{Recheck, Request},
        seed::{Save, SeedRun},
    },
};
use serde::{Deserialize, Serialize};
use squall_report::{RunResult, RunStatus, Sweep, TestResult};
use squall_scenario::Expect;
use std::{
    fs,
    ops::{ControlFlow, Range},
    path::{Path, PathBuf},
    sync::{atomic::AtomicBool, mpsc},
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
    Finished(&'a RunResult),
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
/// A probe that broke the service while the scenario was loaded runs first. If it fails again, or
/// catches a canary, the outcome has only that run, whose finding has the seed 0.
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
        may_add_seeds: false,
    };
    let on_result = |result: &RunResult| on_event(SeedsEvent::Finished(result));
    let mut once = options.clone();
    once.seeds = 0..1;
    for probe in loaded.failed_probes(systems)? {
        let outcome = search.run(&probe, &once, systems, cancel, on_event, &on_result)?;
        if outcome.exit != Exit::Ok || probe.scenario.expect != Expect::Valid {
            return Ok(outcome);
        }
    }
    search.run(loaded, options, systems, cancel, on_event, &on_result)
}

/// The further options of `run --seeds`.
#[derive(Default)]
pub struct SeedSearch {
    /// The failures that do not stop the search.
    pub known: KnownSources,
    /// The percentage of the seeds that run twice. It replaces [`SeedsOptions::recheck`].
    pub recheck_percent: u64,
    /// If true, further seeds run while chance may explain an open obligation.
    pub may_add_seeds: bool,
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
        let Range { start, mut end } = options.seeds.clone();
        let scenario = &loaded.scenario;
        // A canary must fail within its number of seeds, so later seeds prove nothing.
        if let Expect::Violation { within_seeds, .. } = scenario.expect {
            end = end.min(start.saturating_add(within_seeds));
        }
        let mut total = end.saturating_sub(start);
        let pack = systems.get(&scenario.system)?;
        let budget = Budget::start(Duration::MAX, cancel);
        let temporary = std::env::temp_dir();
        // Only a recheck and the confirmation of a clone write histories.
        let scratch = (self.recheck_percent > 0 || pack.runs_binaries()).then(tempfile::tempdir);
        let scratch = scratch.transpose().map_err(Error::io(&temporary))?;
        let dir = scratch.as_ref().map_or(&*temporary, |dir| dir.path());
        let executor = Executor::new(systems, options.jobs as usize, cancel);
        let launcher = Launcher::new(executor, self.known.load(vec![])?, dir);

        let measurements = scenario.measurements();
        let (saved, all_saved) = mpsc::channel();
        let work = |seed: u64| {
            let mut request = Request::of_loaded(loaded, measurements.as_ref(), seed);
            request.task.save = Save::Below(options.reports.clone().into());
            request.task.fail_fast = options.fail_fast;
            let recheck = request.recheck(seed == start, self.recheck_percent) != Recheck::No;
            let run = launcher.run(&request, recheck);
            let run = run.inspect(|run| _ = saved.send(report_dir(&run.record, &options.reports)));
            (seed, run)
        };
        let mut results = Results {
            sweep: Sweep::with_known_failures(launcher.known.clone()),
            ..Results::default()
        };
        let mut error = None;
        let executor = &launcher.executor;
        let mut extra = ExtraSeeds::new(end, &[]);
        let mut seeds: Box<dyn Iterator<Item = u64>> = Box::new(start..end);
        loop {
            executor.stream(budget, seeds, work, |(seed, run)| {
                let added = run.and_then(|mut run| {
                    results.charge(&mut run.record, budget.used_s());
                    results.add(seed, run, &options.reports, on_result)
                });
                let flow = added.unwrap_or_else(|failure| {
                    on_event(SeedsEvent::Failed { seed });
                    error = Some(failure);
                    ControlFlow::Break(())
                });
                let done = results.sweep.runs();
                let findings = results.findings;
                on_event(SeedsEvent::Progress {
                    done,
                    total,
                    findings,
                });
                flow
            });
            let is_complete = results.finding.is_none() && results.sweep.runs() as u64 == total;
            if !self.may_add_seeds || !is_complete || error.is_some() {
                break;
            }
            let selected = expectations(scenario, &options.path, total);
            let round = extra.next_round(&results.sweep, &selected, scenario);
            if round.is_empty() {
                break;
            }
            total += round.len() as u64;
            seeds = Box::new(round.into_iter());
        }
        // Later seeds were already running, and a known failure needs only one example.
        if let Some(latest) = results.reported.last().and_then(|dir| dir.file_name()) {
            link_latest(&options.reports, &latest.to_string_lossy());
            let all = all_saved.try_iter().flatten();
            let unreported = all.filter(|dir| !results.reported.contains(dir));
            unreported.for_each(|dir| _ = fs::remove_dir_all(dir));
        }
        error.map_or(Ok(()), Err)?;

        let mut sweep = results.sweep;
        let finding = results.finding;
        let done = sweep.runs() as u64;
        let is_cancelled = budget.is_cancelled() && done < total;
        sweep.selected = vec![expectations(scenario, &options.path, total)];
        sweep.cut_short = is_cancelled.then(|| "interrupted".to_string());
        let context = &mut sweep.context;
        let points = measurements.and_then(|measurements| measurements.crash_points());
        context.bugs = options.bugs.clone();
        context.first_seed = start;
        context.environment = pack.environment();
        context.incomplete = sweep.cut_short.clone();
        context.crash_points = points
            .map(|points| (scenario.name.clone(), points))
            .into_iter()
            .collect();
        load_summaries(&mut sweep, &|_| {});
        let exit = match (&finding, &scenario.expect) {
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

/// Returns the report directory below `reports` that was created to save this run.
fn report_dir(result: &RunResult, reports: &Path) -> Option<PathBuf> {
    // The histories of a nondeterministic run are temporary. Others are in `runs/TIME/SCENARIO/SEED`.
    let kept = (result.kept.as_ref()).filter(|_| result.verdict != RunStatus::NonDeterministic)?;
    let below = Path::new(kept).strip_prefix(reports).ok()?;
    Some(reports.join(PathBuf::from_iter(below.iter().take(2))))
}

/// The results so far, in the order of their seeds.
#[derive(Default)]
struct Results {
    sweep: Sweep,
    finding: Option<SeedFinding>,
    findings: usize,
    /// The CPU-seconds of all results.
    cpu_s: f64,
    /// The report directories that the results refer to.
    reported: Vec<PathBuf>,
}

impl Results {
    /// Adds the part of `used_s` that no result includes yet, such as saving, to the cost of `result`.
    fn charge(&mut self, result: &mut RunResult, used_s: f64) {
        result.cpu_s = result.cpu_s.max(round_cpu_s(used_s - self.cpu_s));
        self.cpu_s += result.cpu_s;
    }

    /// Adds a run. Breaks at a violation, and fails if the run has no verdict.
    fn add(
        &mut self,
        seed: u64,
        run: SeedRun,
        reports: &Path,
        on_result: &dyn Fn(&RunResult),
    ) -> Result<ControlFlow<()>, Error> {
        let mut result = run.record;
        let known = self.sweep.known_failures();
        let is_known = result.test_result() == TestResult::Failed && result.is_known(known);
        let is_repeated = is_known && self.sweep.repeats_known(&result);
        result.kept.take_if(|_| is_repeated);
        self.reported.extend(report_dir(&result, reports));
        let status = result.verdict;
        let reason = result.main_reason().to_string();
        match status {
            RunStatus::Valid | RunStatus::Unknown | RunStatus::Invalid => {}
            _ if is_known => {}
            RunStatus::NonDeterministic => {
                return Err(Error::NonDeterminism(format!("seed {seed}: {reason}")));
            }
            RunStatus::Crashed | RunStatus::TimedOut | RunStatus::OutOfMemory => {
                let unfinished = Error::Unfinished {
                    status,
                    reason,
                    cpu_s: result.cpu_s,
                };
                return Err(run.aborted.map_or(unfinished, Error::Aborted));
            }
        }
        self.sweep.omit_repeated_assertions(&mut result);
        on_result(&result);
        let is_violation =
            status != RunStatus::Unknown || result.test_result() == TestResult::Caught;
        add_new_result(&mut self.sweep, result)?;
        let Some(notice) = run.notice.filter(|_| !is_known) else {
            return Ok(ControlFlow::Continue(()));
        };
        let finding = SeedFinding {
            seed,
            exit: notice.exit,
            verdict: notice.verdict,
            replay: notice.replay,
            total_cpu_s: self.cpu_s,
            is_violation,
        };
        self.findings += 1;
        if is_violation {
            self.finding = Some(finding);
            return Ok(ControlFlow::Break(()));
        }
        self.finding.get_or_insert(finding);
        Ok(ControlFlow::Continue(()))
    }
}
