//! Runs and checks one plan in the calling process.

use super::{
    monitor::{Monitor, StopAt},
    recording::Recording,
    rules::rule,
};
use crate::{
    Error, Exit, Systems,
    decide::follow_up::follow_up,
    lab::{
        change::Change,
        executor::{
            clones::{NotCloned, Record, Request},
            stop::{self, Exceeded},
        },
        simulate, work,
    },
    process::peak_rss_mb,
};
use squall_history::{
    Event, IncidentKind, SimTime, assertion_summary,
    assertions::{ASSERTION_EVALUATED, Facts},
    without_exam,
};
use squall_judge::{Verdict, acknowledged_writes, check_history};
use squall_report::{
    BinaryDetails, FailureSummary, Format, PlanInfo, RunReport, RunStatus, TestResult,
};
use squall_run::{CloneRecording, Pack, Run, RunOptions, Traffic};
use squall_scenario::Plan;
use std::{
    panic::{AssertUnwindSafe, catch_unwind},
    sync::Arc,
    time::Duration,
};

/// A finished run and its checkers' verdicts.
pub struct CheckedRun {
    /// The history and its digest.
    pub run: Run,
    /// The verdicts, witnesses and statistics.
    pub report: RunReport,
    /// The system under test, with its workloads and checkers.
    pub pack: Arc<dyn Pack>,
}

impl CheckedRun {
    /// Returns true if the run had the result that its plan's `expect` requires: either a `valid`
    /// verdict, or a violation found by the checker that `expect` names.
    pub fn meets_expectation(&self) -> bool {
        self.exit() == Exit::Ok
    }

    /// Returns the exit code for a command that executes only this run.
    pub fn exit(&self) -> Exit {
        let ending = RunStatus::of(&self.report);
        let canary = self.report.canary.as_deref();
        let caught = canary.map(|checker| self.report.violated().contains(&checker));
        match (TestResult::of(ending, caught), ending) {
            // One run cannot show that another seed would have caught the canary.
            (TestResult::Met, _) if canary.is_some() => Exit::Violation,
            (TestResult::Met | TestResult::Caught, _) => Exit::Ok,
            (TestResult::Failed, RunStatus::Unknown) => Exit::Inconclusive,
            (TestResult::Failed, _) => Exit::Violation,
        }
    }

    /// Renders the verdicts and witnesses as plain text, as `squall run` prints them.
    pub fn to_text(&self) -> String {
        Format::TEXT
            .run_detailed(
                &self.report,
                &self.run.history,
                &FailureSummary::default,
                &self.system_details(),
            )
            .expect("the text format must be able to render a run report")
    }

    /// Returns the details with which a report names the system.
    pub(crate) fn system_details(&self) -> BinaryDetails {
        let mut details = BinaryDetails::default();
        let file = self.pack.binary_system();
        details.set_system(self.pack.name(), file.as_ref().map(|file| &*file.name));
        details
    }

    /// Notes that a run with a violation has exceeded a `limit`, which no known failure excuses.
    pub(crate) fn mark_exceeded(&mut self, limit: &Exceeded) {
        let unknown = Verdict::Unknown(limit.reason.clone());
        for (_, verdict) in &mut self.report.verdicts {
            if let (Verdict::Unknown(_), true) = (&verdict, self.run.stopped) {
                verdict.clone_from(&unknown);
            }
        }
        (self.report.verdicts).push((IncidentKind::Aborted.name(), unknown));
    }

    /// Returns whether a limit on time or memory has stopped the run, so that it cannot be repeated.
    pub fn is_cut_short(&self) -> bool {
        let mut names = self.report.verdicts.iter().map(|(name, _)| *name);
        self.run.stopped && names.any(|name| name == IncidentKind::Aborted.name())
    }

    /// Returns a summary with, for each violation, the violated rule, the likely triggers and the
    /// events that led to it.
    pub fn failure_summary(&self) -> FailureSummary {
        FailureSummary::of(&self.report, &self.run.history, &|checker, kind| {
            rule(&*self.pack, checker, kind)
        })
    }
}

/// Runs a plan to its end and checks the history.
pub fn run_once(plan: &Plan, systems: &Systems) -> Result<CheckedRun, Error> {
    run_until(plan, None, systems)
}

/// Runs a plan until the first violation that matches `stop_at`, or to its end, and checks the
/// history. The history is a prefix of the full run's history.
pub fn run_until(
    plan: &Plan,
    stop_at: Option<StopAt>,
    systems: &Systems,
) -> Result<CheckedRun, Error> {
    run_with(
        plan,
        &Change::default(),
        RunOptions::default(),
        stop_at,
        systems,
    )
    .map(|(checked, _)| checked)
}

/// Runs a plan with a `change`, in a clone if it can, and checks the history.
pub(crate) fn run_changed(
    plan: &Plan,
    change: &Change,
    systems: &Systems,
) -> Result<CheckedRun, Error> {
    match run_in_clone(Request::new(plan, change), None, systems) {
        Ok(cloned) => Ok(cloned.checked),
        Err(_) => {
            run_with(plan, change, change.options(), None, systems).map(|(checked, _)| checked)
        }
    }
}

/// A run that was made in a clone.
pub(crate) struct ClonedRun {
    pub(crate) checked: CheckedRun,
    /// The work of the setup phase, which the clone was spared.
    pub(crate) setup_work: u64,
    recording: Option<CloneRecording>,
}

/// Like [`run_changed`], but only in a clone.
pub(crate) fn run_in_clone(
    mut request: Request<'_>,
    stop_at: Option<StopAt>,
    systems: &Systems,
) -> Result<ClonedRun, NotCloned> {
    let (plan, change) = (request.plan, request.change);
    let pack = systems
        .get(&plan.system)
        .ok()
        .filter(|_| plan.has_setup_phase());
    let pack = pack.ok_or(NotCloned::Impossible)?;
    let monitor;
    (monitor, request.should_continue) = stop_at
        .map(|stop_at| Monitor::start(stop_at, pack.checkers()))
        .unzip();
    let cloned = simulate::in_clone(request, systems)?;
    let mut run = cloned.run;
    let monitor_cpu = monitor.map_or(Duration::ZERO, Monitor::join);
    follow_up(plan, change, None, &mut run, systems).map_err(|_| NotCloned::Impossible)?;
    let check = || check(plan, run, monitor_cpu, cloned.memory, pack);
    Ok(ClonedRun {
        checked: catch_unwind(AssertUnwindSafe(check)).map_err(|_| NotCloned::Impossible)?,
        setup_work: cloned.work.setup,
        recording: cloned.recording,
    })
}

/// Calls `run`, which a [`Watchdog`](crate::Watchdog) stops at a limit. It then
/// fails, unless its history so far has a violation.
pub fn run_within_limits(
    run: impl FnOnce() -> Result<CheckedRun, Error>,
) -> Result<CheckedRun, Error> {
    let (result, exceeded) = stop::accepting(run);
    let mut checked = result?;
    if let Some(limit) = exceeded {
        if checked.report.violated().is_empty() {
            return Err(limit.into_error(checked.report.cpu_s));
        }
        checked.mark_exceeded(&limit);
    }
    Ok(checked)
}

/// Returns the reason to stop cloning after the run of `seed` went differently from scratch.
pub(crate) fn differs_from_clone(seed: &str) -> String {
    format!("a clone of seed {seed} differed from the same run from scratch")
}

impl Recording {
    /// Like [`run_until`], but also stores the nodes' output and system calls in this recording.
    pub fn run_until(
        &self,
        plan: &Plan,
        stop_at: Option<StopAt>,
        systems: &Systems,
    ) -> Result<CheckedRun, Error> {
        let run = || run_with(plan, &Change::default(), self.options(), stop_at, systems);
        let (ran, spent) = work::metered(run);
        _ = self.work.set(spent.own);
        let (checked, traffic) = ran.map_err(|error| self.explain(error))?;
        self.keep_traffic(traffic);
        Ok(checked)
    }

    /// Like [`Recording::run_until`], but returns `None` if the plan must run from scratch.
    pub(crate) fn run_in_clone(
        &self,
        plan: &Plan,
        stop_at: Option<StopAt>,
        systems: &Systems,
    ) -> Option<ClonedRun> {
        if !systems.clones().can_record() {
            return None;
        }
        let change = Change::default();
        let request = Request {
            record: Record::All {
                window: self.window,
            },
            ..Request::new(plan, &change)
        };
        let (cloned, spent) = work::metered(|| run_in_clone(request, stop_at, systems));
        let mut cloned = cloned.ok()?;
        let recording = cloned.recording.take()?;
        let options = self.options();
        if let Some(traffic) =
            recording.deliver(options.binaries.as_deref(), options.disks.as_deref())
        {
            self.keep_traffic(traffic);
        }
        _ = self.work.set(cloned.setup_work + spent.own);
        Some(cloned)
    }

    /// Like [`run_traced`], but also stores the nodes' output and system calls in this recording.
    pub fn run_traced(
        &self,
        plan: &Plan,
        window: (SimTime, SimTime),
        systems: &Systems,
    ) -> Result<CheckedRun, Error> {
        let mut options = self.options();
        options.trace = Some(window);
        let ran = run_with(plan, &Change::default(), options, None, systems);
        let (mut checked, traffic) = ran.map_err(|error| self.explain(error))?;
        checked.report.told = traffic.events;
        Ok(checked)
    }
}

/// Runs `plan` from the start with `options`, which must apply `change`. Also returns its trace.
fn run_with(
    plan: &Plan,
    change: &Change,
    mut options: RunOptions,
    stop_at: Option<StopAt>,
    systems: &Systems,
) -> Result<(CheckedRun, Traffic), Error> {
    let run_and_check = || {
        let pack = systems.get(&plan.system)?;
        let (monitor, should_continue) = stop_at
            .map(|stop_at| Monitor::start(stop_at, pack.checkers()))
            .unzip();
        options.should_continue = should_continue;
        let (mut run, trace) = simulate::from_start(plan, pack.clone(), options)?;
        let monitor_cpu = monitor.map_or(Duration::ZERO, Monitor::join);
        let memory = squall_machine::take_program_memory();
        follow_up(plan, change, None, &mut run, systems)?;
        Ok((check(plan, run, monitor_cpu, memory, pack), trace))
    };
    catch_unwind(AssertUnwindSafe(run_and_check))
        .unwrap_or_else(|_| Err(Error::harness("a checker or a report panicked")))
}

/// Runs a plan to its end and checks the history. The report also includes a trace of the messages
/// and log lines between the simulated times `from` and `to`.
pub fn run_traced(
    plan: &Plan,
    (from, to): (SimTime, SimTime),
    systems: &Systems,
) -> Result<CheckedRun, Error> {
    Recording::default().run_traced(plan, (from, to), systems)
}

/// Checks a finished run. `monitor_cpu` is the CPU time that the monitor thread spent on checking
/// while the run was in progress, and `memory` is the bytes that its programs used.
fn check(
    plan: &Plan,
    run: Run,
    monitor_cpu: Duration,
    memory: u64,
    pack: Arc<dyn Pack>,
) -> CheckedRun {
    let check_cpu = squall_run::cpu_clock();
    let seed = plan.seed.clone().unwrap_or_default();
    let context = PlanInfo {
        scenario: &plan.name,
        seed: &seed,
        nodes: plan.nodes(),
        sometimes: &plan.sometimes,
        canary: plan.expect.checker(),
    };
    let mut results = check_history(&run.history, &plan.checkers, pack.checkers());
    if run.overflowed {
        results.mark_truncated();
    }
    if run.stopped {
        results.mark_stopped_early();
    }
    // The history records this event only once, however many writes there were.
    if let Some(count) = results.facts.events.get_mut(&Event::WriteAcknowledged) {
        *count = acknowledged_writes(squall_scenario::after_warm_up(&without_exam(&run.history)));
    }
    let evaluated =
        assertion_summary(&run.history).map_or(0, |facts| facts.count(Facts::EVALUATED));
    if evaluated > 0 {
        results.facts.events.insert(ASSERTION_EVALUATED, evaluated);
    }
    let mut report = RunReport::of(&context, results, &run.digest);
    report.owners = pack.catalog().owners;
    report.calls = pack.calls();
    let checking = check_cpu.elapsed() + monitor_cpu;
    report.checking_s = checking.as_secs_f64();
    report.cpu_s = (run.cpu + checking).as_secs_f64();
    report.rss_mb = peak_rss_mb() + memory as f64 / f64::from(1 << 20);
    CheckedRun { run, report, pack }
}
