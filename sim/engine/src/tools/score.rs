//! Measures how many runs and CPU-seconds a set of scenarios needs to detect each planted bug.
//!
//! A *trial* enables one bug and runs the scenarios in turn, seed by seed, until a run has a
//! violation or the budget is spent. The violation counts only if the same plan passes without
//! the bug. Each bug gets one trial for each *base*, a range of seeds that overlaps no other.
//! To measure [rates](ScoreOptions::rates), a trial continues after a detection.
//!
//! Results are stored as they arrive, so a later call with the same program and scenarios executes
//! only the missing runs. The program must call [`serve_if_worker`](crate::serve_if_worker) first.
//!
//! ```no_run
//! use squall_engine::score::{ScoreOptions, score};
//! use squall_engine::{Error, Systems, interrupt};
//!
//! fn print_missed_bugs(systems: &Systems) -> Result<(), Error> {
//!     let options = ScoreOptions::default();
//!     let report = score(&options, systems, interrupt::flag(), &|_| {})?;
//!     for bug in report.score.bugs.iter().filter(|bug| !bug.is_found()) {
//!         println!("{} was missed", bug.name);
//!     }
//!     Ok(())
//! }
//! ```

mod bug_param;
mod classes;
mod earlier;
mod error;
mod measured;
mod rates;
mod report;
mod selection;
mod stages;
mod store;
mod trial;

pub use error::ScoreError;
pub use rates::{BugRatio, Estimate, Rate, RateComparison, RateConclusion};
pub use report::{
    Bound, BugScore, ClassScore, Comparison, Ratio, Score, ScoreReport, Spread, Summary,
};
pub use stages::Stages;
pub use trial::{FailedRun, MAX_FAILURES, SEEDS_PER_BASE, Trial};

use crate::{
    Error, Systems,
    lab::executor::{Executor, Pool, spawn},
    search::sweep::{
        SweepOptions, launcher::Launcher, request::Request, seed::ParamChoice, settings::Settings,
    },
};
use cpu_time::ThreadTime;
use selection::ScenarioSet;
use squall_scenario::Plan;
use std::{
    path::{Path, PathBuf},
    sync::atomic::{AtomicBool, AtomicUsize, Ordering},
    time::Duration,
};
use store::Store;
use trial::{Limit, Step};

/// The options of [`score`].
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct ScoreOptions {
    /// The scenario files and directories to score.
    ///
    /// If this is empty, the general scenarios are scored: the files directly in
    /// `scenarios/nightly`, or in `scenarios` if that directory does not exist. If any of them has
    /// a `swarm`, only those with a `swarm` are used.
    ///
    /// With `rates`, it may instead be the JSON file of an earlier report, and nothing is run.
    pub paths: Vec<PathBuf>,
    /// A second set of scenarios to compare with. If this is empty, there is no comparison. With
    /// `rates`, it may instead be the JSON file of an earlier report.
    pub against: Vec<PathBuf>,
    /// The planted bugs to measure. If this is empty, all bugs of the system are measured, except
    /// its [`bug_settings`](squall_run::Catalog::bug_settings).
    pub bugs: Vec<String>,
    /// The parameter of the system file that selects a bug. Its default value is the correct
    /// service, and each other value is a bug. `None` means `bug`.
    pub bug_param: Option<String>,
    /// A YAML list of mappings with the `name` and the `class` of bugs.
    pub classes: Option<PathBuf>,
    /// The number of trials for each bug. The default is 5.
    pub bases: u32,
    /// The first seed of the first base. Each further base starts [`SEEDS_PER_BASE`] seeds later.
    pub first_seed: u64,
    /// The CPU time within which a trial must detect its bug. The default is 60 seconds.
    pub budget: Duration,
    /// The units of work within which it must do so, in addition.
    pub work_budget: Option<u64>,
    /// If this is set, each bug has its own seeds, and a trial continues until it has this many
    /// detections.
    pub rates: Option<u32>,
    /// The number of parallel trials. The default is the number of cores.
    pub jobs: Option<u64>,
    /// The wall-clock limit for one run. The default is that of a sweep.
    pub timeout: Option<Duration>,
    /// The memory limit for one run, in bytes. The default is that of a sweep.
    pub memory_limit: Option<u64>,
    /// The directory below which results are stored.
    pub reports: PathBuf,
    /// If true, the selected trials start over instead of using their stored results.
    pub fresh: bool,
}

impl Default for ScoreOptions {
    fn default() -> ScoreOptions {
        ScoreOptions {
            paths: Vec::new(),
            against: Vec::new(),
            bugs: Vec::new(),
            bug_param: None,
            classes: None,
            bases: 5,
            first_seed: 0,
            budget: Duration::from_secs(60),
            work_budget: None,
            rates: None,
            jobs: None,
            timeout: None,
            memory_limit: None,
            reports: PathBuf::from("reports"),
            fresh: false,
        }
    }
}

/// A progress event of [`score`]. Events may be delivered on several threads at once.
#[derive(Debug)]
#[non_exhaustive]
pub enum ScoreEvent<'a> {
    /// A file in a selected directory cannot be scored, and was skipped.
    Skipped {
        /// The file.
        path: &'a Path,
        /// The reason, such as `is a plan`.
        reason: &'a str,
    },
    /// A line of this results file could not be parsed, so its runs will be repeated.
    DamagedResult(&'a Path),
    /// The trials are about to start.
    Started {
        /// The number of trials, including those in `stored`.
        total: usize,
        /// The number of trials that an earlier call has finished.
        stored: usize,
    },
    /// A run has been added to a trial that is not finished yet.
    Progress(&'a Trial),
    /// A trial has finished, and its result has been stored.
    TrialFinished {
        /// The result.
        trial: &'a Trial,
        /// True if the trial belongs to the scenarios in [`ScoreOptions::against`].
        is_against: bool,
        /// The number of finished trials.
        done: usize,
        /// The number of trials.
        total: usize,
    },
}

type OnEvent<'a> = &'a (dyn Fn(ScoreEvent<'_>) + Sync);

/// Runs the trials that have no stored result, until all are finished or `cancel` is set. After a
/// cancellation, the report covers the finished trials.
///
/// The runs of one trial execute in order, so the run that detects a bug does not depend on the
/// number of jobs.
pub fn score(
    options: &ScoreOptions,
    systems: &Systems,
    cancel: &AtomicBool,
    on_event: &(dyn Fn(ScoreEvent<'_>) + Sync),
) -> Result<ScoreReport, Error> {
    spawn::require_workers()?;
    let first_seeds = first_seeds(options)?;
    let earlier = earlier::read(&options.against, options)?;
    let limit = Limit::of(options);
    if let Some(stored) = earlier::read(&options.paths, options)? {
        return earlier::report(stored, earlier, options);
    }
    let mut sets = vec![ScenarioSet::load(
        &options.paths,
        options,
        systems,
        on_event,
    )?];
    if !options.against.is_empty() && earlier.is_none() {
        sets.push(ScenarioSet::load(
            &options.against,
            options,
            systems,
            on_event,
        )?);
    }
    let bugs = selection::bugs(&sets, &options.bugs, systems)?;
    let earlier = earlier.map(|path| earlier::rates_of(path, &bugs, options));
    let earlier = earlier.transpose()?;
    let classes = match &options.classes {
        Some(path) => classes::read(path, &selection::bugs(&sets, &[], systems)?)?,
        None => classes::Classes::new(),
    };
    let stores = sets
        .iter()
        .map(|set| Store::open(set, options, systems, on_event));
    let stores = stores.collect::<Result<Vec<_>, _>>()?;

    // Going base by base gives every bug a result early. Alternating between the sets exposes both
    // to the same load on the computer.
    let mut trials = Vec::new();
    for &first_seed in &first_seeds {
        for bug in &bugs {
            let of_each_set = stores.iter().map(|store| store.trial(bug, first_seed));
            trials.extend(
                of_each_set
                    .enumerate()
                    .map(|(set, trial)| Queued { set, trial }),
            );
        }
    }
    let total = trials.len();
    trials.retain(|queued| !queued.trial.is_finished(&sets[queued.set], limit));
    let stored = total - trials.len();
    on_event(ScoreEvent::Started { total, stored });
    let queue = Queue {
        trials,
        next: AtomicUsize::new(0),
        done: AtomicUsize::new(stored),
        total,
        has_failed: AtomicBool::new(false),
        sets: &sets,
        measured: Default::default(),
        stores: &stores,
        options,
    };
    queue.run(systems, cancel, on_event)?;

    let score_of = |set: usize| {
        let store = stores.get(set)?;
        let set = &sets[set];
        Some(Score::new(set, store, &bugs, &first_seeds, limit).with_classes(&classes))
    };
    let score = score_of(0).expect("the first set is always loaded");
    let is_complete = queue.done.into_inner() == total;
    Ok(ScoreReport::new(
        score,
        score_of(1),
        earlier,
        first_seeds,
        options,
        is_complete,
    ))
}

/// Returns the first seed of each base.
fn first_seeds(options: &ScoreOptions) -> Result<Vec<u64>, ScoreError> {
    let bases = u64::from(options.bases);
    if bases == 0
        || options
            .first_seed
            .checked_add(bases * SEEDS_PER_BASE)
            .is_none()
    {
        return Err(ScoreError::InvalidBases);
    }
    let first_seed = |base| options.first_seed + base * SEEDS_PER_BASE;
    Ok((0..bases).map(first_seed).collect())
}

/// Returns the request for a run with these planted `bugs`, or with this value of the parameter.
fn request(
    step: Step<'_>,
    bugs: &[String],
    param: Option<ParamChoice>,
    systems: &Systems,
) -> Result<Request, Error> {
    let Some(mut probe) = step.probe.cloned() else {
        return Ok(Request::of(step.entry, step.seed, bugs, param));
    };
    let mut scenario = systems.parse_plan(&probe.plan)?.into_written();
    scenario.bugs.extend_from_slice(bugs);
    if let Some(ParamChoice { name, actual, .. }) = param {
        scenario.set_param(&name, &actual).map_err(Error::Usage)?;
    }
    let plan = Plan::try_from(scenario).expect("a plan may have any bugs and parameters");
    probe.plan = plan.to_yaml_text();
    Ok(Request::of_probe(step.entry, &probe))
}

struct Queued {
    /// The index of the trial's set in [`Queue::sets`] and [`Queue::stores`].
    set: usize,
    trial: Trial,
}

/// The unfinished trials, and the state that the threads which run them share.
struct Queue<'a> {
    trials: Vec<Queued>,
    next: AtomicUsize,
    done: AtomicUsize,
    total: usize,
    /// True once a thread has had an error, which stops the others.
    has_failed: AtomicBool,
    sets: &'a [ScenarioSet],
    measured: measured::Measured,
    stores: &'a [Store],
    options: &'a ScoreOptions,
}

impl Queue<'_> {
    fn run(
        &self,
        systems: &Systems,
        cancel: &AtomicBool,
        on_event: OnEvent<'_>,
    ) -> Result<(), Error> {
        let cores = || std::thread::available_parallelism().map_or(1, usize::from);
        let jobs = self
            .options
            .jobs
            .map_or_else(cores, |jobs| jobs.max(1) as usize);
        let mut threads = 0..jobs.min(self.trials.len());
        let mut result = Ok(());
        let work = |_| self.work(systems, cancel, on_event);
        Pool::new(jobs).drive(
            &mut result,
            |_| threads.next(),
            work,
            |result, ended| {
                if ended.is_err() && !self.has_failed.swap(true, Ordering::Relaxed) {
                    *result = ended;
                }
            },
        );
        result
    }

    /// Takes trials from the queue and runs them. A trial that is stopped early is stored too, so
    /// that it can be continued.
    fn work(
        &self,
        systems: &Systems,
        cancel: &AtomicBool,
        on_event: OnEvent<'_>,
    ) -> Result<(), Error> {
        let limits = SweepOptions {
            timeout: self.options.timeout,
            memory_limit: self.options.memory_limit,
            ..SweepOptions::default()
        };
        // Each thread has its own worker, so that a trial pays for its own setup phases.
        let limits = Settings::default().with(&limits).limits();
        let executor = Executor::new(systems, 1, cancel).contained(limits);
        let reports = &self.options.reports;
        let scratch = tempfile::tempdir_in(reports).map_err(Error::io(reports))?;
        let launcher = Launcher::new(executor, Default::default(), scratch.path());
        let is_stopped =
            || cancel.load(Ordering::Relaxed) || self.has_failed.load(Ordering::Relaxed);
        while !is_stopped()
            && let Some(queued) = self.trials.get(self.next.fetch_add(1, Ordering::Relaxed))
        {
            let set = &self.sets[queued.set];
            let store = &self.stores[queued.set];
            let mut trial = queued.trial.clone();
            let bug = trial.bug.clone();
            let mut is_finished = false;
            if set.param.is_some() {
                launcher.executor.discard_workers();
            }
            let scenarios = match self
                .measured
                .scenarios(&mut trial, set, store, systems, cancel)
            {
                Err(Error::Interrupted) => break,
                result => result?,
            };
            let mut feedback = trial.feedback(&scenarios, systems)?;
            while !is_finished && !is_stopped() {
                let mut step = trial.next_step(&scenarios);
                let started = ThreadTime::now();
                step.choose_seed(&mut feedback);
                trial.cpu_s += started.elapsed().as_secs_f64();
                let hits = trial.hits.len();
                trial.advance(step, |step, bugs| {
                    let search = feedback.get_mut(&step.entry.expected.scenario);
                    let search = search.filter(|_| !bugs.is_empty());
                    let param = set
                        .param
                        .as_ref()
                        .map(|param| param.choice(&bug, bugs.first()));
                    let bugs = if param.is_some() { &[] } else { bugs };
                    let request = request(step, bugs, param, systems)?;
                    // The first detection has shown that clones fail as runs from scratch do.
                    let run = match hits {
                        0 => launcher.run(&request, false),
                        _ => launcher.run_once(&request),
                    };
                    match run {
                        Err(Error::Interrupted) => Ok(None),
                        run => {
                            let record = run?.record;
                            search.into_iter().for_each(|search| search.learn(&record));
                            Ok(Some(record))
                        }
                    }
                })?;
                is_finished = trial.is_finished(set, Limit::of(self.options));
                if !is_finished && trial.hits.len() > hits {
                    feedback = trial.feedback(&scenarios, systems)?;
                }
                if !is_finished {
                    on_event(ScoreEvent::Progress(&trial));
                }
            }
            store.inputs.update(&launcher.executor)?;
            store.save(&trial)?;
            if is_finished {
                on_event(ScoreEvent::TrialFinished {
                    trial: &trial.within(set, Limit::of(self.options)),
                    is_against: queued.set > 0,
                    done: self.done.fetch_add(1, Ordering::Relaxed) + 1,
                    total: self.total,
                });
            }
        }
        Ok(())
    }
}
