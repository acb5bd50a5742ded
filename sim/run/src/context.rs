//! The context that all parts of a run share.

use crate::{history_sink::HistorySink, recorder::Recorder, time_limits::is_quick_error};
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
    ops::Deref,
    sync::{Arc, Mutex, MutexGuard, OnceLock},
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
    /// The end of the period of faults, if that has been extended beyond the plan's duration.
    pub(crate) extended_end: Mutex<Option<SimTime>>,
    /// The result of [`changes_members`], which nodes need even in the setup phase.
    pub(crate) may_change_members: bool,
}

/// Dereferences to the plan. The setup phase sees a reduced plan, so that it cannot depend on what
/// follows it.
pub(crate) struct CurrentPlan {
    pub(crate) setup: Option<Plan>,
    pub(crate) whole: OnceLock<Plan>,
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
        *self.extended_end() = Some(end);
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

    fn sends(&self, client: ClientId) -> Option<u64> {
        self.recorder.io.as_ref().map(|io| io.sends(client))
    }
}
