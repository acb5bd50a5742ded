//! The context that all parts of a run share.

use crate::{history_sink::HistorySink, recorder::Recorder};
use squall_effect::{Exemption, Party};
use squall_history::{ClientId, Effect, EffectChange, EffectResult, EntryKind, FaultRef, SimTime};
use squall_machine::{HostId, Machine};
use squall_scenario::Plan;
use std::{sync::Arc, time::Duration};

/// The state that all parts of a run share, including the simulated machine, the history recorder
/// and the plan.
pub(crate) struct RunContext {
    pub(crate) machine: Arc<Machine>,
    pub(crate) recorder: Arc<Recorder>,
    pub(crate) plan: Plan,
    /// The host or link that is exempt from faults in this run, if any.
    pub(crate) spared: Option<Exemption>,
}

impl RunContext {
    pub(crate) fn now(&self) -> SimTime {
        self.machine.now()
    }

    pub(crate) async fn sleep(&self, lasts: Duration) {
        self.machine.sleep_until(self.machine.now() + lasts).await;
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

    /// Returns the host of a node or a client.
    pub(crate) fn host(&self, party: Party) -> HostId {
        match party {
            Party::Node(id) => self.machine.node(id),
            Party::Client(id) => self.machine.client_host(id.0),
        }
    }
}

impl HistorySink for RunContext {
    fn now(&self) -> SimTime {
        self.machine.now()
    }

    fn write(&self, what: EntryKind) {
        self.record(what);
    }

    fn sends(&self, client: ClientId) -> Option<u64> {
        self.recorder.io.as_ref().map(|io| io.sends(client))
    }
}
