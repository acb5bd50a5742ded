//! The context that all parts of a run share.

use crate::{
    branching::{past::Past, versions::Versions},
    clients::standby::Standby,
    phases::work_limit::WorkLimit,
    record::{
        divergence::ReplicaStates, history_sink::HistorySink, recorder::Recorder, review::Review,
        time_limits::is_quick_error,
    },
    requests::CallTap,
    trial::{CLOCK_RESTORED, NO_TRIAL, Trial},
};
use squall_effect::{Exemption, Party};
use squall_history::{
    ClientId, Effect, EffectChange, EffectResult, EntryKind, FaultRef, NodeId, SimTime,
    stacks::DumpReason,
};
use squall_machine::{HostId, Machine, StackLog};
use squall_scenario::{
    Plan,
    faults::{self, Requirement},
};
use std::{
    collections::BTreeSet,
    future::poll_fn,
    ops::Deref,
    sync::{
        Arc, Mutex, MutexGuard, OnceLock,
        atomic::{AtomicBool, AtomicU64, Ordering::Relaxed},
    },
    task::Poll,
    time::Duration,
};

/// The state that all parts of a run share, including the simulated machine, the history recorder
/// and the plan.
pub(crate) struct RunContext {
    pub(crate) machine: Arc<Machine>,
    pub(crate) recorder: Arc<Recorder>,
    pub(crate) plan: CurrentPlan,
    /// The host or link that is exempt from faults in this run, if any.
    pub(crate) spared: OnceLock<Exemption>,
    /// The changes that an experiment makes to this run. They are set at time 0, or at a tick.
    pub(crate) trial: Versions<Trial>,
    /// A token of which the trial's active freeze and cuts each hold a clone.
    pub(crate) trial_steps: Arc<()>,
    /// True while the wall clock of the commands' host is behind because of a freeze.
    pub(crate) is_command_clock_behind: AtomicBool,
    /// The time for which the plan's schedule has been suspended.
    pub(crate) suspended: Mutex<Duration>,
    /// The end of the period of faults, if that has been extended beyond the plan's duration.
    pub(crate) extended_end: Mutex<Option<SimTime>>,
    /// The result of [`changes_members`], which nodes need even in the setup phase.
    pub(crate) may_change_members: bool,
    /// The observer of calls, if the plan has a `resend` section.
    pub(crate) call_tap: Option<Arc<CallTap>>,
    pub(crate) replica_states: Mutex<ReplicaStates>,
    pub(crate) standby: Arc<Standby>,
    pub(crate) work: Arc<WorkLimit>,
    /// The time of the next [tick](crate::branching), which is the greatest if the run has none.
    pub(crate) next_tick: AtomicU64,
    pub(crate) past: Mutex<Past>,
    pub(crate) review: Mutex<Review>,
}

/// Dereferences to the plan. The setup phase sees a reduced plan, so that it cannot depend on what
/// follows it.
pub(crate) struct CurrentPlan {
    pub(crate) setup: Option<Plan>,
    pub(crate) whole: Versions<Plan>,
}

impl Deref for CurrentPlan {
    type Target = Plan;

    fn deref(&self) -> &Plan {
        let plan = self.whole.get().or(self.setup.as_ref());
        plan.expect("a run without a setup phase has its whole plan from the start")
    }
}

/// Returns whether the plan has faults that can change the cluster's membership.
pub(crate) fn changes_members(plan: &Plan) -> bool {
    let planned = plan.planned_faults().iter();
    let mut kinds = planned.filter_map(|planned| faults::find(planned.fault.kind()));
    kinds.any(|kind| kind.requires(Requirement::MemberChanges))
}

impl RunContext {
    pub(crate) fn now(&self) -> SimTime {
        self.machine.now()
    }

    pub(crate) async fn sleep(&self, lasts: Duration) {
        self.machine.sleep_until(self.machine.now() + lasts).await;
    }

    pub(crate) fn set_next_tick(&self, at: SimTime) {
        self.next_tick.store(at.0, Relaxed);
    }

    /// Waits without a timer until the time that `due` returns is not after the next tick. Only the
    /// task that ticks may call this.
    pub(crate) async fn approach(&self, due: impl Fn() -> Option<SimTime>) {
        poll_fn(|_| match due() {
            Some(at) if at.0 <= self.next_tick.load(Relaxed) => Poll::Ready(()),
            _ => Poll::Pending,
        })
        .await;
    }

    pub(crate) fn past(&self) -> MutexGuard<'_, Past> {
        self.past.lock().expect("this mutex is never poisoned")
    }

    pub(crate) fn past_so_far(&self) -> Past {
        let mut past = self.past().clone();
        past.now = self.now();
        past.events = self.recorder.first_events();
        past
    }

    /// Returns whether the run is about to be cut short.
    pub(crate) fn is_ending(&self) -> bool {
        self.recorder.is_stopped() || self.work.is_ending()
    }

    /// Follows a change of the plan's duration, which only suspensions have extended so far.
    pub(crate) fn adopt_duration(&self) {
        let end = SimTime(0) + self.plan.duration + *self.suspended();
        *self.extended_end() = Some(end);
        self.work.set_duration(self.plan.duration);
    }

    fn extended_end(&self) -> MutexGuard<'_, Option<SimTime>> {
        self.extended_end
            .lock()
            .expect("this mutex is never poisoned")
    }

    /// Returns the time at which the period of faults ends.
    pub(crate) fn faults_end(&self) -> SimTime {
        self.extended_end()
            .unwrap_or(SimTime(0) + self.plan.duration)
    }

    /// Makes the period of faults end `time` from now.
    pub(crate) fn extend_faults(&self, time: Duration) {
        let end = self.now() + time;
        self.past().close(self.now());
        *self.extended_end() = Some(end);
    }

    fn suspended(&self) -> MutexGuard<'_, Duration> {
        self.suspended.lock().expect("this mutex is never poisoned")
    }

    /// Suspends the plan's schedule for `time` from now, which extends the period of faults.
    pub(crate) fn suspend_schedule(&self, time: Duration) {
        let earliest = self.now() + Duration::from_millis(1);
        let end = self.faults_end().max(earliest);
        self.past().note_end_compared(self.now(), earliest);
        *self.extended_end() = Some(end + time);
        *self.suspended() += time;
    }

    /// Converts a time of the run to the corresponding one in the plan's schedule.
    pub(crate) fn scheduled_time(&self, time: SimTime) -> SimTime {
        SimTime(time.0.saturating_sub(self.suspended().as_nanos() as u64))
    }

    /// Returns the observer of calls. The plan must have a `resend` section.
    pub(crate) fn tap(&self) -> &Arc<CallTap> {
        let tap = self.call_tap.as_ref();
        tap.expect("a plan with `resend` has a tap")
    }

    pub(crate) fn trial(&self) -> &Trial {
        self.trial.get().unwrap_or(&NO_TRIAL)
    }

    /// Returns whether the trial is freezing the commands or disrupting their traffic.
    pub(crate) fn is_trial_active(&self) -> bool {
        Arc::strong_count(&self.trial_steps) > 1
    }

    /// Ends the run now. Its history then has no `End` entry.
    pub(crate) fn stop_run(&self) {
        self.recorder.stop();
    }

    /// Returns the host on which all commands run, if there are any.
    pub(crate) fn command_host(&self) -> Option<HostId> {
        Some(self.machine.client_host(self.plan.command_host()?.0))
    }

    /// Lets the commands' wall clock catch up if `next` starts a command while no other is running.
    /// A running command would notice the jump, and a new one the difference from the nodes' clocks.
    #[cold]
    fn restore_command_clock(&self, next: &EntryKind) {
        let (clients, host) = (self.plan.command_clients(), self.plan.command_host());
        let started_command = |what: &EntryKind| match what {
            EntryKind::Invoke { client, op, .. } => {
                (clients.contains(&client.0) || Some(*client) == host).then_some(*op)
            }
            _ => None,
        };
        let is_idle = |history: &[squall_history::Entry]| {
            let mut running = BTreeSet::new();
            for entry in history {
                match &entry.what {
                    EntryKind::Ok { op, .. }
                    | EntryKind::Fail { op, .. }
                    | EntryKind::Info { op, .. } => _ = running.remove(op),
                    other => running.extend(started_command(other)),
                }
            }
            running.is_empty()
        };
        if started_command(next).is_some()
            && self.recorder.inspect(is_idle)
            && (self.command_host()).is_some_and(|it| self.machine.restore_wall_clock(it))
        {
            self.is_command_clock_behind.store(false, Relaxed);
            let event = CLOCK_RESTORED;
            self.record(EntryKind::Event { event, node: None });
        }
    }

    /// Captures the stacks of all nodes, because the service has missed a deadline.
    pub(crate) fn note_stuck(&self) {
        StackLog::capture(DumpReason::Stuck, &|it| it.node_id().is_some());
    }

    /// Captures the stacks of a node whose failure to start is about to abort the run.
    pub(crate) fn note_failed_start(&self, node: NodeId) {
        StackLog::capture(DumpReason::Aborted, &|it| it.node_id() == Some(node));
    }

    /// Appends an entry to the history.
    pub(crate) fn record(&self, what: EntryKind) {
        if self.is_command_clock_behind.load(Relaxed) {
            self.restore_command_clock(&what);
        }
        self.recorder.record(self.machine.now_and_cut(), what);
    }

    /// Records the effect of a fault in the history.
    pub(crate) fn record_effect(
        &self,
        fault: &FaultRef,
        on: Vec<Party>,
        change: EffectChange,
        result: EffectResult,
    ) {
        self.record(EntryKind::Effect(Box::new(Effect {
            fault: fault.clone(),
            on,
            change,
            result,
        })));
    }

    /// Returns the host of a node or a client. The clients that run commands share one.
    pub(crate) fn host(&self, party: Party) -> HostId {
        match party {
            Party::Node(id) => self.machine.node(id),
            Party::Client(id) if self.plan.command_clients().contains(&id.0) => {
                self.machine.client_host(self.plan.client_hosts())
            }
            Party::Client(id) => self.machine.client_host(id.0),
        }
    }
}

impl HistorySink for RunContext {
    fn now(&self) -> SimTime {
        self.machine.now()
    }

    fn write(&self, what: EntryKind) {
        if let EntryKind::Fail { op, .. } | EntryKind::Info { op, .. } = &what
            && self.plan.quorum_writes.is_some()
        {
            let (now, timeout) = (self.now(), self.plan.client_options.timeout);
            if self
                .recorder
                .inspect(|history| is_quick_error(history, *op, now, timeout))
            {
                self.record(EntryKind::Event {
                    event: squall_judge::QUICK_ERROR,
                    node: None,
                });
            }
        }
        self.record(what);
    }

    fn note_order(&self, client: ClientId) {
        self.recorder.note_order(client);
    }

    fn sends(&self, client: ClientId) -> Option<u64> {
        self.recorder.io.as_ref().map(|io| io.sends(client))
    }
}
