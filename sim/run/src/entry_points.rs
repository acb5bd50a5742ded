//! The functions that run a plan, with different ways to observe or stop it.

use crate::{
    branching::{branch::Branch, past::Past},
    finished::Run,
    membership::node_hosts,
    overrides::Overrides,
    pack::Pack,
    phases::simulation::{Observer, Outcome, RunError, ServeFn, simulate},
    record::{
        binary_recorder::{BinaryRecorder, BinaryTap},
        call_survey::CallSurvey,
        capture::Capture,
        disk_survey::DiskSurvey,
        link_survey::LinkTap,
        monitor::ContinueFn,
        output_survey::OutputTap,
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
    if let Some(survey) = &options.calls {
        tap = with_survey(plan, survey, tap);
    }
    let branch = Branch {
        overrides: options.overrides,
        trial: options.trial,
        until: options.until,
        should_continue: options.should_continue,
        ..Branch::new(plan.clone())
    };
    let observer = Observer {
        stacks,
        tap,
        disks: options.disks,
        fork: None,
        survey: options.calls,
    };
    let Outcome { run, .. } = simulate(branch, pack, observer)?;
    let events = trace.map(|(trace, schema)| trace.take(schema.as_ref()));
    Ok((run, events.unwrap_or_default()))
}

/// Adds the taps that `survey` needs in a run of `plan`.
fn with_survey(
    plan: &Plan,
    survey: &CallSurvey,
    mut tap: Option<Arc<dyn Tap>>,
) -> Option<Arc<dyn Tap>> {
    if plan.roles(plan.nodes()).len() > 1 {
        tap = Some(tee(Arc::new(LinkTap::new(plan, survey.links.clone())), tap));
    }
    if plan.infers_leader() {
        let (nodes, outputs) = (plan.nodes(), survey.outputs.clone());
        tap = Some(tee(Arc::new(OutputTap { nodes, outputs }), tap));
    }
    tap
}

/// Runs a branch from its start, and also returns what it has used of its plan.
///
/// # Errors
/// Fails in the same cases as [`run`].
pub fn run_branch(branch: Branch, pack: Arc<dyn Pack>) -> Result<(Run, Past), RunError> {
    let Outcome { run, past, .. } = simulate(branch, pack, Observer::default())?;
    Ok((run, past))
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
    let Outcome { run, .. } = simulate(Branch::new(plan.clone()), pack, observer)?;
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
        stacks,
        ..Default::default()
    };
    let branch = Branch {
        until: Some(at),
        ..Branch::new(plan.clone())
    };
    let Outcome { run, holdings, .. } = simulate(branch, pack, observer)?;
    Ok((
        run,
        holdings.map(|holdings| (holdings, trace.on_the_wire(schema.as_ref()))),
    ))
}

/// Runs the setup phase of `plan`, and then calls `serve` inside the simulation. That function may
/// copy the OS process, and continue each copy with a plan that has the same
/// [`setup_key`](crate::setup_key) or, without a setup phase, the same [frame](crate::Course::frame). If there is a `recorder`, each copy must first stop or
/// resume it. With a `survey`, the plans must also agree on whether they infer the leader.
///
/// # Errors
/// Fails in the same cases as [`run`].
pub fn run_recorded_template(
    plan: &Plan,
    pack: Arc<dyn Pack>,
    recorder: Option<Arc<SetupRecorder>>,
    survey: Option<Arc<CallSurvey>>,
    serve: ServeFn,
) -> Result<(), RunError> {
    let mut observer = Observer {
        fork: Some(serve),
        stacks: recorder.as_ref().map(|it| it.binaries.stacks().clone()),
        disks: recorder.as_ref().map(|it| it.disks.clone()),
        tap: recorder.map(|it| it as Arc<dyn Tap>),
        ..Default::default()
    };
    if let Some(survey) = survey {
        observer.tap = with_survey(plan, &survey, observer.tap);
        observer.survey = Some(survey);
    }
    simulate(Branch::new(plan.clone()), pack, observer).map(drop)
}
