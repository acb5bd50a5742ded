//! Searches for the smallest plan that fails in the same way as a given plan.
//!
//! It is the last stage of the reducer, and starts a costly plan from the run with only the needed
//! faults. [`squall_scenario::shrink`] proposes candidate plans, and this module runs them. A candidate is
//! accepted if the same checker reports the same kind of witness, with the same family of symptoms
//! or the same crash.
//!
//! A plan that fails with only one timing seed is of little use, so the search also looks for
//! variations of the plan that fail with a larger share of 16 fixed timing seeds. Later candidates
//! must preserve that failure rate.

mod candidate_errors;
mod oracle;
mod origin;
mod search;

pub use oracle::ShrinkProgress;
pub(crate) use search::CandidateJob;

use super::cause;
use crate::{
    Error, Exit, Systems,
    artifacts::{SavedRun, plan_path, save_recorded_to},
    bundle::{self, RunInput},
    guard::regression::header::{RATE, SHRUNK, VIOLATION},
    lab::{
        budget::Budget,
        executor::{Executor, Job},
        experiment::{AttemptProgress, Lab, OwnRun, Sample, Store, SystemName, Tally, Timings},
    },
    plural::plural,
    run::Recording,
    scenario::load_plan,
    violation::{Failure, Selection, Target, Violation, saved_target},
};
use origin::Origin;
use search::{Found, search};
use serde::{Deserialize, Serialize};
use squall_history::SimTime;
use squall_input::atomic;
use squall_report::CommandLine;
use squall_scenario::{Plan, format_duration, shrink::PlanSize};
use std::{
    ffi::OsString,
    fmt, fs,
    path::{Path, PathBuf},
    sync::atomic::AtomicBool,
    time::Duration,
};

/// The number of additional timing seeds that are used to measure how reliably the shrunk plan
/// fails, if the budget allows.
pub const VALIDATION_SEEDS: u64 = 20;

/// The span of simulated time, at the end of the shrunk plan's run, for which network messages are
/// traced and saved.
const TRACE_WINDOW: Duration = Duration::from_secs(10);

/// The maximum length, in characters, of the witness summary in the shrunk plan's header.
const SUMMARY_MAX: usize = 300;

/// The share of the budget after which the remaining faults are not weakened.
const WEAKENING_SHARE: f64 = 0.9;

/// Options for [`shrink`].
#[derive(Clone, Debug)]
pub struct ShrinkOptions {
    /// The CPU time after which no more runs are started. It includes worker processes, supervised
    /// programs and any other threads of this process.
    pub budget: Duration,
    /// The number of parallel runs. It does not affect the result unless the budget runs out.
    pub jobs: usize,
    /// The file to write the shrunk plan to. If `None`, the plan is written to `plan.min.yaml` in
    /// the original run's directory, and a run of the shrunk plan is also saved.
    pub out: Option<PathBuf>,
}

impl Default for ShrinkOptions {
    fn default() -> ShrinkOptions {
        ShrinkOptions {
            budget: Duration::from_secs(60),
            jobs: 2,
            out: None,
        }
    }
}

/// The result of [`shrink`]. It displays as a three-line summary.
#[derive(Debug)]
#[non_exhaustive]
pub struct ShrinkReport {
    /// The violation that both the original and the shrunk plan produce.
    pub violation: Violation,
    /// The size of the original plan.
    pub original_size: PlanSize,
    /// The shrunk plan. Its timing seed is one that makes it fail.
    pub plan: Plan,
    /// The file to which the shrunk plan was written.
    pub path: PathBuf,
    /// The number of timing seeds, out of `validation_runs`, with which the shrunk plan also
    /// fails. It is `None` if the search was cancelled.
    pub reproductions: Option<usize>,
    /// The number of other timing seeds that were tried: [`VALIDATION_SEEDS`], unless the budget
    /// ran out.
    pub validation_runs: usize,
    /// The number of runs that were made.
    pub runs: u64,
    /// The CPU-seconds that were used.
    pub cpu_s: f64,
    /// True if the budget or a cancellation stopped the search, so that a smaller plan may exist.
    pub stopped_early: bool,
    /// An error that did not prevent writing the shrunk plan: either the shrunk plan's run could
    /// not be saved, or some candidate plans could not be checked.
    pub error: Option<Error>,
    pub(crate) system: SystemName,
}

impl ShrinkReport {
    /// Returns the exit code for this result, or [`ShrinkReport::error`] if there is one.
    pub fn into_exit(self) -> Result<Exit, Error> {
        match (self.error, self.reproductions) {
            (Some(error), _) => Err(error),
            (None, None) => Ok(Exit::Interrupted),
            (None, Some(_)) => Ok(Exit::Ok),
        }
    }

    /// Returns the results of the other timing seeds. There are none if the search was cancelled.
    pub(crate) fn tally(&self) -> Tally {
        let total = self.validation_runs;
        let tally = self.reproductions.map(|failed| Tally { failed, total });
        tally.unwrap_or_default()
    }
}

impl fmt::Display for ShrinkReport {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let before = describe_size(&self.original_size);
        let after = describe_size(&PlanSize::of(&self.plan));
        writeln!(
            f,
            "{}: {before} -> {after} on {}",
            self.violation, self.system
        )?;
        let note = match (self.reproductions, self.stopped_early) {
            (None, _) => " (interrupted: this is the smallest plan found so far)",
            (Some(_), true) => " (stopped early because the budget is spent)",
            (Some(_), false) => "",
        };
        let rate = describe_rate(self.tally());
        let runs = plural(self.runs as usize, "run");
        let cpu_s = self.cpu_s;
        writeln!(f, "{rate}; {runs}, {cpu_s:.1} CPU-seconds{note}")?;
        write!(f, "{}", CommandLine::replay(&self.path))
    }
}

/// Shrinks the plan at `path`, a saved run, an archive or a plan file, and writes the result to a
/// file. For the archive `NAME.zip`, that file defaults to `NAME.min.yaml`.
///
/// If `cancel` is set, the search stops and the smallest plan found so far is written. Fails with
/// [`Error::DoesNotFail`] if the plan has no violation.
///
/// ```no_run
/// use squall_engine::{Error, Systems, shrink::{ShrinkOptions, shrink}};
/// use std::{path::Path, sync::atomic::AtomicBool};
///
/// fn minimize(saved_run: &Path, systems: &Systems) -> Result<(), Error> {
///     let options = ShrinkOptions::default();
///     let cancel = AtomicBool::new(false);
///     let report = shrink(saved_run, &options, systems, &cancel, &|progress| {
///         eprintln!("{progress}");
///     })?;
///     println!("{} faults remain in {}", report.plan.faults.len(), report.path.display());
///     report.error.map_or(Ok(()), Err)
/// }
/// ```
pub fn shrink(
    path: &Path,
    options: &ShrinkOptions,
    systems: &Systems,
    cancel: &AtomicBool,
    on_progress: &(dyn Fn(ShrinkProgress) + Sync),
) -> Result<ShrinkReport, Error> {
    let budget = Budget::start(options.budget, cancel).with_work(systems.work_budget);
    if !bundle::is_archive(path) {
        return shrink_within(path, options, systems, budget, on_progress);
    }
    let input = RunInput::open(path)?;
    let mut options = options.clone();
    options
        .out
        .get_or_insert_with(|| path.with_extension("min.yaml"));
    shrink_within(&input.path, &options, systems, budget, on_progress).map_err(|mut error| {
        if let Error::DoesNotFail { name, .. } = &mut error {
            *name = path.display().to_string();
        }
        error
    })
}

/// Like [`shrink`], with `budget` instead of the one in `options`.
pub(crate) fn shrink_within(
    path: &Path,
    options: &ShrinkOptions,
    systems: &Systems,
    budget: Budget<'_>,
    on_progress: &(dyn Fn(ShrinkProgress) + Sync),
) -> Result<ShrinkReport, Error> {
    let path = plan_path(path);
    let cancel = budget.cancel;
    if options.out.is_none() && !path.ends_with("plan.yaml") {
        // In a directory of scenarios, sweeps would run the shrunk plan under the scenario's name.
        return Err(Error::Usage(format!(
            "{} is not in the directory of a saved run: pass --out to name the file for the \
             shrunk plan",
            path.display()
        )));
    }
    let plan = load_plan(&path, systems)?;
    let executor = Executor::new(systems, options.jobs, cancel);
    let selection = saved_target(&path)?.map_or(Selection::Primary, Selection::Matching);
    let fresh = || {
        Origin::fresh(&executor, &plan, selection.clone())?.ok_or_else(|| Error::DoesNotFail {
            name: path.display().to_string(),
            operation: "shrink",
        })
    };
    let mut origin = Origin::saved(&path, &plan, &selection, systems).map_or_else(fresh, Ok)?;
    let mut failure = origin.failure.clone();
    let mut runs = u64::from(!origin.is_stored);
    let cause = origin.cause(&path, systems);
    let mut has_weakest_faults = cause.as_ref().is_some_and(|cause| cause.is_weakest);
    let mut plan_of_cause = cause.as_ref().map(|cause| cause.origin.plan.clone());
    if let Some(cause) = cause {
        origin = cause.origin;
    }
    let (
        mut shrunk,
        Found {
            progress,
            stopped_early,
            errors,
            ..
        },
    ) = loop {
        let mut found = search(&executor, origin, budget, on_progress);
        if let Some(shrunk) = found.plan.take() {
            break (shrunk, found);
        }
        // Nothing has confirmed the stored run, so it is repeated even if the budget is spent.
        runs += found.progress.runs + 1;
        if let Some(plan) = plan_of_cause.take() {
            let same = Selection::Matching(failure.exact.clone());
            if let Some(confirmed) = Origin::fresh(&executor, &plan, same)? {
                origin = confirmed;
                continue;
            }
            runs += 1;
        }
        origin = fresh()?;
        has_weakest_faults = false;
        failure = origin.failure.clone();
    };
    let target = failure.exact.clone();

    let saved = SavedRun::new(path.with_file_name(""));
    let out = options.out.clone();
    let out = out.unwrap_or_else(|| saved.shrunk_plan_path());
    // The plan is written at once, in case the process is killed during the remaining runs.
    write_plan(&shrunk, &failure, Tally::default(), &out)?;
    let on_progress = |AttemptProgress { runs, cpu_s }| {
        let runs = progress.runs + runs as u64;
        on_progress(ShrinkProgress {
            runs,
            cpu_s,
            ..progress
        })
    };
    let mut lab = Lab::new(&executor, &on_progress);
    let may_weaken = shrunk
        .faults
        .iter()
        .any(|fault| fault.fault.weaker().is_some());
    if !has_weakest_faults && may_weaken && cause::is_enabled() {
        match cause::weaken(&mut lab, &shrunk, &target, budget.share(WEAKENING_SHARE)) {
            Ok(Some(weaker)) => shrunk = weaker,
            Ok(None) | Err(Error::Interrupted) => {}
            Err(error) => return Err(error),
        }
    }
    let run_dir = options.out.is_none().then(|| saved.shrunk_run());
    let mut store = Store::create(&out, &shrunk.to_yaml_text());
    let own = run_from_scratch(&mut lab, &shrunk, &target, run_dir, budget);
    let mut sample = Sample::new(&shrunk, Timings::AfterSetup, !target.is_plain());
    let measured = lab.measure(
        &target,
        &shrunk,
        &mut sample,
        VALIDATION_SEEDS,
        budget,
        |_| false,
    );
    errors.record(&shrunk, measured);
    let tally = sample.tally(&target);
    store.violation = Some(target.clone());
    store.save(
        &shrunk,
        own.as_ref().ok().and_then(Option::as_ref),
        &sample,
        systems,
    );

    let error = own.and_then(|_| errors.check(&out.with_extension("error.yaml")));
    let report = ShrinkReport {
        violation: target.violation.clone(),
        original_size: PlanSize::of(&plan),
        plan: shrunk,
        path: out,
        reproductions: (!budget.is_cancelled()).then_some(tally.failed),
        validation_runs: tally.total,
        runs: runs + progress.runs + lab.runs as u64,
        cpu_s: budget.used_s(),
        stopped_early,
        error: error.err(),
        system: SystemName::of(&plan, systems)?,
    };
    write_plan(&report.plan, &failure, report.tally(), &report.path)?;
    Ok(report)
}

/// Atomically writes the shrunk plan, below the comments that give its violation and rate.
fn write_plan(shrunk: &Plan, failure: &Failure, tally: Tally, out: &Path) -> Result<(), Error> {
    let text = format!(
        "{SHRUNK}{}`, seed {}{VIOLATION}{}.\n\
         # Original failure: {:.SUMMARY_MAX$}\n{RATE}{}.\n{}",
        shrunk.name,
        shrunk.seed.as_deref().unwrap_or("?"),
        failure.target.violation,
        failure.summary,
        describe_rate(tally),
        shrunk.to_yaml_text()
    );
    atomic::write(out, text).map_err(Error::io(out))
}

/// Runs the shrunk plan from scratch and saves the run in `saved`, if the budget allows. A result of
/// clones is confirmed in any case.
fn run_from_scratch(
    lab: &mut Lab<'_>,
    shrunk: &Plan,
    target: &Target,
    saved: Option<SavedRun>,
    budget: Budget<'_>,
) -> Result<Option<OwnRun>, Error> {
    // The run of an earlier result would not match the new plan.
    if let Some(saved) = saved.as_ref().filter(|saved| saved.plan_path().exists()) {
        fs::remove_dir_all(saved.dir()).map_err(Error::io(saved.dir()))?;
    }
    if !shrunk.has_setup_phase() && budget.is_spent() {
        return Ok(None);
    }
    let job = SaveTracedJob {
        dir: saved.map(|saved| saved.dir().into()),
        target: target.clone(),
    };
    match lab.run(job, shrunk) {
        Err(Error::Interrupted) => Ok(None),
        Err(error) => Err(error),
        Ok(traced) if !traced.has_violation && shrunk.has_setup_phase() => {
            Err(Error::NonDeterminism(
                "the shrunk plan failed in a clone, but not from scratch. Set SQUALL_CLONES=0 and \
             shrink again"
                    .to_string(),
            ))
        }
        Ok(TracedRun { own, .. }) => {
            lab.trust(&own);
            Ok(Some(own))
        }
    }
}

fn describe_rate(tally: Tally) -> String {
    match tally.total {
        0 => "no other timing seeds were tried".to_string(),
        _ => format!("{tally} other timing seeds fail too"),
    }
}

fn describe_size(size: &PlanSize) -> String {
    let operations = match size.ops {
        None if size.clients == 0 => "no operations".to_string(),
        Some(count) => plural(count, "operation"),
        None => "generated operations".to_string(),
    };
    format!(
        "{}, {}, {operations}, {}, {}",
        plural(size.faults, "fault"),
        plural(size.clients as usize, "client"),
        plural(size.nodes as usize, "node"),
        format_duration(size.duration)
    )
}

/// A job that runs a plan and saves the run in the given directory, including the messages sent
/// during the final [`TRACE_WINDOW`].
#[derive(Serialize, Deserialize)]
pub(crate) struct SaveTracedJob {
    dir: Option<OsString>,
    target: Target,
}

#[derive(Serialize, Deserialize)]
pub(crate) struct TracedRun {
    has_violation: bool,
    own: OwnRun,
}

impl Job for SaveTracedJob {
    const NAME: &'static str = "save-traced";
    type Output = TracedRun;

    fn execute(self, plan: &Plan, systems: &Systems) -> Result<Self::Output, Error> {
        let from = SimTime(0) + plan.duration.saturating_sub(TRACE_WINDOW);
        let recording = Recording::new(plan, systems)?;
        let checked = recording.run_traced(plan, (from, SimTime::MAX), systems)?;
        if let Some(dir) = &self.dir {
            save_recorded_to(plan, None, &checked, &recording, Path::new(dir))?;
        }
        let own = OwnRun::recorded(plan, &checked, &recording);
        let has_violation = self.target.find(&checked).is_some();
        Ok(TracedRun { has_violation, own })
    }
}
