//! The functions that run a plan, with different ways to observe or stop it.

use crate::{
    finished::Run,
    membership::node_hosts,
    overrides::Overrides,
    pack::Pack,
    phases::{
        branch::Branch,
        pauses::{PauseFn, PauseSchedule},
        simulation::{Observer, RunError, ServeFn, simulate},
    },
    record::{
        binary_recorder::{BinaryRecorder, BinaryTap},
        call_survey::CallSurvey,
        capture::Capture,
        disk_survey::DiskSurvey,
        link_survey::LinkTap,
        output_survey::OutputTap,
        recorder::ContinueFn,
        setup_recorder::SetupRecorder,
        tee::tee,
        trace::Trace,
    },
    trial::Trial,
};
use squall_history::{ProbedState, SimTime};
use squall_machine::{StackLog, Tap};
use squall_scenario::Plan;
use squall_wire::{PacketCapture, TraceEvent, Traffic};
use std::sync::Arc;

/// Runs a plan on a new simulated machine. The same plan and pack always produce the same history.
///
/// This only records the history. It does not run the checkers. See the [crate
/// documentation](crate) for a complete example.
///
/// # Errors
/// If the plan enables an unknown planted bug, or the harness itself fails.
pub fn run(plan: &Plan, pack: Arc<dyn Pack>) -> Result<Run, RunError> {
    run_with(plan, pack, RunOptions::default()).map(|(run, _)| run)
}

/// Options for [`run_with`]. The default is an ordinary run.
#[derive(Default)]
#[non_exhaustive]
pub struct RunOptions {
    /// Changes to the run, such as exempting a host from faults.
    pub overrides: Overrides,
    /// A function that periodically receives the new history entries, and stops the run by returning
    /// false.
    pub should_continue: Option<ContinueFn>,
    /// The time at which to stop the run.
    pub until: Option<SimTime>,
    /// The times between which to trace network messages, disk syncs, timers and log lines.
    pub trace: Option<(SimTime, SimTime)>,
    /// The recorder of the nodes' output and system calls. It can be read even after an abort.
    pub binaries: Option<Arc<BinaryRecorder>>,
    /// The collector of lost file operations and of the nodes' files.
    pub disks: Option<Arc<DiskSurvey>>,
    /// The collector of the calls at which faults could fire.
    pub calls: Option<Arc<CallSurvey>>,
    /// The changes that an experiment makes to the run.
    pub(crate) trial: Trial,
    pub(crate) is_trace_limited: bool,
}

impl RunOptions {
    /// Makes the run an experiment.
    pub fn set_trial(&mut self, trial: Trial) {
        self.trial = trial;
    }

    /// Makes the trace omit all connections if they would need too much memory.
    pub fn limit_trace(&mut self) {
        self.is_trace_limited = true;
    }
}

/// Runs a plan with any combination of options. Returns the run and its trace, which is empty
/// unless one was requested.
///
/// # Errors
/// Fails in the same cases as [`run`].
pub fn run_with(
    plan: &Plan,
    pack: Arc<dyn Pack>,
    options: RunOptions,
) -> Result<(Run, Vec<TraceEvent>), RunError> {
    run_with_traffic(plan, pack, options).map(|(run, traffic)| (run, traffic.events))
}

/// Like [`run_with`], but the trace also has the connection of each message.
///
/// # Errors
/// Fails in the same cases as [`run`].
pub fn run_with_traffic(
    plan: &Plan,
    pack: Arc<dyn Pack>,
    options: RunOptions,
) -> Result<(Run, Traffic), RunError> {
    let nodes = node_hosts(plan);
    let trace = options.trace.map(|(from, to)| {
        let trace = if options.is_trace_limited {
            Trace::new(from, to, nodes, pack.secrets()).limited()
        } else {
            Trace::new(from, to, nodes, pack.secrets())
        };
        (Arc::new(trace), pack.catalog().load_schema())
    });
    let mut tap = trace
        .as_ref()
        .map(|(trace, _)| trace.clone() as Arc<dyn Tap>);
    let stacks = options.binaries.as_ref().map(|it| it.stacks().clone());
    if let Some(recorder) = options.binaries {
        let next = tap;
        tap = Some(Arc::new(BinaryTap {
            recorder,
            nodes,
            command_host: plan.command_host(),
            next,
        }));
    }
    if let Some(survey) = &options.calls
        && plan.roles(plan.nodes()).len() > 1
    {
        tap = Some(tee(Arc::new(LinkTap::new(plan, survey.links.clone())), tap));
    }
    if let Some(survey) = options.calls.as_ref().filter(|_| plan.infers_leader()) {
        let (nodes, outputs) = (plan.nodes(), survey.outputs.clone());
        tap = Some(tee(Arc::new(OutputTap { nodes, outputs }), tap));
    }
    let branch = Branch {
        overrides: options.overrides,
        trial: options.trial,
        should_continue: options.should_continue,
        ..Branch::new(plan.clone())
    };
    let observer = Observer {
        stacks,
        until: options.until,
        tap,
        disks: options.disks,
        fork: None,
        pauses: None,
        survey: options.calls,
    };
    let (run, _) = simulate(branch, pack, observer)?;
    let events = trace.map(|(trace, schema)| trace.take(schema.as_ref()));
    Ok((run, events.unwrap_or_default()))
}

/// Runs a plan, and stops early if `should_continue` returns false. Unlike [`run_with`], this
/// calls the function only between phases: when all faults end, and before the final reads.
///
/// # Errors
/// Fails in the same cases as [`run`].
pub fn run_by_phases(
    plan: &Plan,
    pack: Arc<dyn Pack>,
    should_continue: ContinueFn,
) -> Result<Run, RunError> {
    let branch = Branch {
        should_continue: Some(should_continue),
        by_phases: true,
        ..Branch::new(plan.clone())
    };
    simulate(branch, pack, Observer::default()).map(|(run, _)| run)
}

/// Runs a plan, and returns the run with a packet capture of all network traffic.
///
/// # Errors
/// Fails in the same cases as [`run`].
pub fn run_captured(plan: &Plan, pack: Arc<dyn Pack>) -> Result<(Run, PacketCapture), RunError> {
    let capture = Arc::new(Capture::new(node_hosts(plan), pack.secrets()));
    let observer = Observer {
        tap: Some(capture.clone()),
        ..Default::default()
    };
    let (run, _) = simulate(Branch::new(plan.clone()), pack, observer)?;
    Ok((run, capture.take()))
}

/// The state of the nodes at one point in a run, and the messages in flight at that point.
pub type RunSnapshot = (ProbedState, Vec<TraceEvent>);

/// Runs a plan until the time `at`, and returns the run with a snapshot of the cluster at that
/// time. The snapshot is `None` if the run ended earlier.
///
/// # Errors
/// Fails in the same cases as [`run`].
pub fn run_to(
    plan: &Plan,
    pack: Arc<dyn Pack>,
    at: SimTime,
) -> Result<(Run, Option<RunSnapshot>), RunError> {
    run_to_with_stacks(plan, pack, at, None)
}

/// Like [`run_to`], but also adds the stacks of all supervised programs to `stacks`.
///
/// # Errors
/// Fails in the same cases as [`run`].
pub fn run_to_with_stacks(
    plan: &Plan,
    pack: Arc<dyn Pack>,
    at: SimTime,
    stacks: Option<Arc<StackLog>>,
) -> Result<(Run, Option<RunSnapshot>), RunError> {
    let trace =
        Arc::new(Trace::new(SimTime(0), at, node_hosts(plan), pack.secrets()).without_logs());
    let schema = pack.catalog().load_schema();
    let observer = Observer {
        tap: Some(trace.clone()),
        until: Some(at),
        stacks,
        ..Default::default()
    };
    let (run, holdings) = simulate(Branch::new(plan.clone()), pack, observer)?;
    Ok((
        run,
        holdings.map(|holdings| (holdings, trace.on_the_wire(schema.as_ref()))),
    ))
}

/// Runs the setup phase of `plan`, and then calls `serve` inside the simulation. That function may
/// copy the OS process, and continue each copy with a plan that has the same
/// [`setup_key`](crate::setup_key). If there is a `recorder`, each copy must first stop or
/// resume it.
///
/// # Errors
/// Fails in the same cases as [`run`].
pub fn run_recorded_template(
    plan: &Plan,
    pack: Arc<dyn Pack>,
    recorder: Option<Arc<SetupRecorder>>,
    serve: ServeFn,
) -> Result<(), RunError> {
    let observer = Observer {
        fork: Some(serve),
        stacks: recorder.as_ref().map(|it| it.binaries.stacks().clone()),
        disks: recorder.as_ref().map(|it| it.disks.clone()),
        tap: recorder.map(|it| it as Arc<dyn Tap>),
        ..Default::default()
    };
    simulate(Branch::new(plan.clone()), pack, observer).map(drop)
}

/// Runs `branch`, and calls `on_pause` in each pause. The first is within the period `first`.
///
/// # Errors
/// Fails in the same cases as [`run`].
pub fn run_with_pauses(
    branch: Branch,
    pack: Arc<dyn Pack>,
    first: std::ops::Range<SimTime>,
    on_pause: PauseFn,
) -> Result<Run, RunError> {
    let observer = Observer {
        pauses: Some(PauseSchedule::new(first, on_pause)),
        ..Default::default()
    };
    simulate(branch, pack, observer).map(|(run, _)| run)
}
