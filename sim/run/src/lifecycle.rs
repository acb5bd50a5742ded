//! The state that a run tracks for each node across its boots: readiness, upgrades and disk faults.

use crate::{
    clients::command_failure::CommandFailure, context::RunContext, restarts::RestartQueue,
    thresholds::REQUESTED_RESTARTS_MAX,
};
use squall_history::{
    DiskHealth, EntryKind, Identity, IncidentKind, NodeId, Op, SimTime, error_incident,
};
use squall_machine::Process;
use std::{
    collections::BTreeMap,
    pin::Pin,
    sync::{Arc, Mutex, MutexGuard},
    time::Duration,
};

/// A function that describes why a node is not ready. It must only read memory.
type Diagnosis = Box<dyn Fn() -> String + Send>;

/// A function that runs a node's health check once, in the node's process.
pub(crate) type HealthCheck =
    Arc<dyn Fn() -> Pin<Box<dyn Future<Output = Result<(), CommandFailure>> + Send>> + Send + Sync>;

/// The state of one node that outlives its processes.
#[derive(Default)]
pub(crate) struct NodeState {
    /// Set while the current process has declared that it is not ready.
    pub(crate) starting: Option<Diagnosis>,
    /// The source of the first relevant error that the latest process has printed.
    error_source: Option<Box<dyn Fn() -> Option<String> + Send>>,
    /// True once any process of the node has reported that it is ready.
    pub(crate) was_ever_ready: bool,
    /// True if a process has reported that it is ready since the disk was last empty.
    pub(crate) has_joined: bool,
    /// True if the preparation of the disk has completed since it was last empty.
    pub(crate) is_prepared: bool,
    pub(crate) is_upgraded: bool,
    pub(crate) is_leaving: bool,
    /// True if a fault has added the node as a learner that only another fault may promote.
    pub(crate) stays_learner: bool,
    /// True if faults may start the node even after its removal from the cluster.
    pub(crate) may_return: bool,
    pub(crate) boots: u32,
    /// True once the current process has declared its recovery complete, or has sent to another host
    /// while calls are observed.
    pub(crate) has_served: bool,
    /// True from a call to [`Lifecycle::restart_soon`] until the next boot.
    pub(crate) awaits_restart: bool,
    /// True once the node has exited by itself and asked to be restarted.
    pub(crate) has_exited: bool,
    /// The time of its latest boot.
    pub(crate) booted_at: SimTime,
    /// The number of times that the node's program has exited before it was ever ready.
    pub(crate) failed_starts: u32,
    /// The number of the latest of those exits in a row that no other node can have caused.
    pub(crate) isolated_failed_starts: u32,
    /// True once a test program has collected its tests, and waits for the selection of one.
    pub(crate) has_collected: bool,
    /// Set once a test program has ended. It is true if the checks should follow.
    pub(crate) test_end: Option<bool>,
    /// The standard output of a test program.
    pub(crate) test_output: String,
    /// The number of the program's starts since a cache was last emptied, if it has ever started.
    pub(crate) launches: Option<u32>,
    /// The number of the boot with which an exam has last started all nodes.
    pub(crate) joint_boot: Option<u32>,
    /// The number of the latest boot whose program has started.
    pub(crate) launched_boot: u32,
    /// True once the node's job has succeeded.
    pub(crate) has_completed: bool,
    /// True if a cache must be emptied at its next boot.
    pub(crate) is_data_suspect: bool,
    /// The name of the signal that replaces SIGTERM.
    pub(crate) stop_signal: Option<String>,
    /// The grace period that replaces those of faults.
    pub(crate) stop_grace: Option<Duration>,
    /// The health check of the current process, if it has one.
    pub(crate) health_check: Option<HealthCheck>,
    /// True if the node can write to a volume that its own disk faults do not reach.
    pub(crate) has_volume_without_faults: bool,
    /// The latest contents that the system file has given each of its `files` that may change.
    pub(crate) written_files: BTreeMap<String, Vec<u8>>,
    requested_restarts: u32,
    /// True while a fault makes the disk return errors or, for a binary, makes it full.
    is_failing: bool,
    /// True if `is_failing` has been true at any time since the node's last boot.
    has_failed: bool,
}

/// A [`NodeState`] that the run and the node's processes share.
#[derive(Clone, Default)]
pub(crate) struct SharedState(Arc<Mutex<NodeState>>);

impl SharedState {
    pub(crate) fn lock(&self) -> MutexGuard<'_, NodeState> {
        self.0.lock().expect("this mutex is never poisoned")
    }
}

impl NodeState {
    /// Resets the state that belongs to one process.
    pub(crate) fn begin_boot(&mut self, now: SimTime) {
        self.booted_at = now;
        (self.starting, self.health_check) = (None, None);
        self.boots += 1;
        self.has_served = false;
        self.awaits_restart = false;
        self.has_failed = self.is_failing;
    }

    /// Returns the first relevant error that the latest process has printed.
    pub(crate) fn printed_error(&self) -> Option<String> {
        self.error_source.as_ref()?()
    }

    /// Returns whether the node has restarted, and does not serve yet.
    pub(crate) fn is_recovering(&self) -> bool {
        self.boots > 1 && (self.starting.is_some() || !self.has_served)
    }

    pub(crate) fn set_disk_health(&mut self, health: DiskHealth) {
        match health {
            DiskHealth::Damaged => {}
            DiskHealth::Failing => (self.is_failing, self.has_failed) = (true, true),
            DiskHealth::Sound => self.is_failing = false,
        }
    }
}

/// A handle with which a node reports its readiness, and learns what faults have done to it.
///
/// It is meant for packs that supervise a program from outside, which need this information to
/// distinguish an expected exit from a failure.
#[derive(Clone)]
pub struct Lifecycle {
    pub(crate) context: Arc<RunContext>,
    pub(crate) node: NodeId,
    pub(crate) state: SharedState,
    /// The states of all nodes.
    pub(crate) states: Arc<BTreeMap<NodeId, SharedState>>,
    pub(crate) restarts: Arc<RestartQueue>,
}

impl Lifecycle {
    /// Declares that the process is not ready until it calls [`set_ready`](Self::set_ready). A node
    /// that never calls this method is ready as soon as it boots.
    ///
    /// A rolling restart waits for a node to be ready before it stops the next one. If an initial
    /// node never becomes ready although no fault explains that, the run is aborted with the text
    /// that `diagnosis` returns. A run that ends while a node is not ready is not valid.
    pub fn set_starting(&self, diagnosis: impl Fn() -> String + Send + 'static) {
        self.state.lock().starting = Some(Box::new(diagnosis));
    }

    /// Declares the function that returns the first relevant error in the output of the process.
    pub fn set_error_source(&self, source: impl Fn() -> Option<String> + Send + 'static) {
        self.state.lock().error_source = Some(Box::new(source));
    }

    /// Reports that the process is ready to serve clients.
    pub fn set_ready(&self) {
        let mut state = self.state.lock();
        state.starting = None;
        (state.was_ever_ready, state.has_joined) = (true, true);
    }

    /// Reports that the program itself has declared its recovery complete. Otherwise a trigger's
    /// `during: recovery` holds until the node is ready and has sent to another host.
    pub fn set_recovered(&self) {
        self.state.lock().has_served = true;
    }

    /// Returns whether this is the node's first process.
    pub fn is_first_boot(&self) -> bool {
        self.state.lock().boots == 1
    }

    /// Returns whether the node has been ready since it started with an empty disk.
    pub fn has_joined(&self) -> bool {
        self.state.lock().has_joined
    }

    /// Returns false if the disk is [prepared](Self::set_prepared). Otherwise removes what an
    /// interrupted preparation has left on it, and returns true. No file may be open.
    pub fn begin_preparing(&self) -> bool {
        let (machine, is_needed) = (&self.context.machine, !self.state.lock().is_prepared);
        if is_needed {
            machine.clear_disk(machine.node(self.node));
        }
        is_needed
    }

    /// Reports that the disk is prepared, which it remains until it is wiped.
    pub fn set_prepared(&self) {
        self.state.lock().is_prepared = true;
    }

    /// Returns whether a rolling restart with `upgrade: true` has reached the node.
    pub fn is_upgraded(&self) -> bool {
        self.state.lock().is_upgraded
    }

    /// Returns whether a fault has requested the node's removal from the cluster.
    pub fn is_leaving(&self) -> bool {
        self.state.lock().is_leaving
    }

    /// Returns whether faults still last, and require that the node does not request its own promotion.
    pub fn stays_learner(&self) -> bool {
        self.state.lock().stays_learner && self.context.now() < self.context.faults_end()
    }

    /// Returns whether the process has been sent SIGTERM or SIGINT.
    pub fn was_signalled(&self) -> bool {
        let machine = &self.context.machine;
        machine.was_signalled(machine.node(self.node))
    }

    /// Returns whether a fault has corrupted the node's disk since it was last wiped.
    pub fn is_disk_damaged(&self) -> bool {
        self.context.recorder.is_damaged(self.node)
    }

    /// Returns whether a fault that makes the disk return errors, or makes a binary's disk full,
    /// has been active since the node's last boot. It need not have made any operation fail.
    pub fn has_disk_failed(&self) -> bool {
        self.state.lock().has_failed
    }

    /// Returns whether this node is the one that most recently reported that it is the leader.
    pub fn is_leader(&self) -> bool {
        self.context.recorder.leader() == Some(self.node)
    }

    /// Returns the time since the faults ended, or since the start of a run that has none.
    pub fn time_without_faults(&self) -> Duration {
        let (plan, elapsed) = (
            &self.context.plan,
            Duration::from_nanos(self.context.now().0),
        );
        match plan.planned_faults() {
            [] => elapsed,
            _ => elapsed.saturating_sub(self.context.faults_end().since(SimTime(0))),
        }
    }

    /// Returns the failover time that the plan records, which may have been measured.
    pub fn failover(&self) -> Option<Duration> {
        self.context.plan.profile().failover
    }

    /// Returns whether any fault has fired so far.
    pub fn has_had_faults(&self) -> bool {
        self.context.recorder.has_had_faults()
    }

    /// Returns whether any client has invoked an operation that `is_match` accepts.
    pub fn was_invoked(&self, is_match: impl Fn(&Op) -> bool) -> bool {
        let invokes = |it: &EntryKind| matches!(it, EntryKind::Invoke { ask, .. } if is_match(ask));
        self.context.recorder.has_recorded(invokes)
    }

    /// Records that the node's main future has returned `Ok`, unless a signal, a disk fault or a
    /// possible removal from the cluster explains that.
    pub(crate) fn report_return(&self, process: &Process) {
        let is_explained = self.was_signalled()
            || process.saw_disk_error()
            || self.is_disk_damaged()
            || self.is_leaving()
            || self.may_change_members()
            || self.was_invoked(Op::may_change_members);
        if !is_explained {
            let message = "the service returned without a request to stop".to_string();
            let identity = Identity::error(message, None, None);
            process.report_incident(error_incident(
                IncidentKind::UnexpectedExit,
                identity,
                vec![],
            ));
        }
    }

    /// Requests that the node be restarted one second after the exit that is about to happen, even
    /// while faults are active.
    pub fn restart_soon(&self) {
        self.state.lock().awaits_restart = true;
        self.state.lock().has_exited = true;
        let boot = self.state.lock().boots;
        self.restarts.push(self.context.now(), self.node, boot);
    }

    /// Reports that the program has exited before it was ever ready. `is_isolated` is true if it ran
    /// only briefly, and did not try to contact another node.
    pub fn note_failed_start(&self, is_isolated: bool) {
        let mut state = self.state.lock();
        state.failed_starts += 1;
        state.isolated_failed_starts = u32::from(is_isolated) * (state.isolated_failed_starts + 1);
    }

    /// Returns whether the plan has faults that can change the cluster's membership.
    pub fn may_change_members(&self) -> bool {
        self.context.may_change_members
    }

    /// Requests that the node be restarted after the exit that is about to happen. The restart
    /// happens when all faults end or, if they already have, after a short delay.
    ///
    /// Returns false, and does nothing, if the node has requested too many restarts in this run.
    pub fn restart_after_exit(&self) -> bool {
        let is_allowed = {
            let mut state = self.state.lock();
            state.requested_restarts += 1;
            state.requested_restarts <= REQUESTED_RESTARTS_MAX
        };
        if is_allowed {
            let host = self.context.machine.node(self.node);
            squall_machine::Watcher::gave_up(&*self.context.recorder, host);
        }
        is_allowed
    }
}
