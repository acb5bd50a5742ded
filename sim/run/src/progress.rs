//! The state that the clients of a run share.

use crate::{
    asker::Source, pack::Connect, pen::Pen, service_events::Leftovers, tempo::Tempo,
    write_recovery::WriteRecovery,
};
use squall_history::{ClientId, Op, OpId, SimTime};
use squall_scenario::ClientOptions;
use std::{
    collections::BTreeMap,
    sync::{Arc, Mutex, MutexGuard},
    time::Duration,
};
use tokio::sync::Notify;

/// How long a client may exceed its timeout before its operation is abandoned.
const LINGERS: Duration = Duration::from_secs(4);

pub(crate) struct Progress {
    pub(crate) stop: bool,
    /// Since when the faults are over: every client is to show whether it is served, at once.
    pub(crate) healed: Option<SimTime>,
    pub(crate) clients: u32,
    pub(crate) running: u32,
    pub(crate) leftovers: Box<dyn Leftovers>,
    pub(crate) next_op: u64,
    /// For each client, when its last successful operation was invoked.
    pub(crate) served: BTreeMap<ClientId, SimTime>,
    pub(crate) writes: WriteRecovery,
    /// Whether a client probes the service after a blocking operation that did not succeed.
    pub(crate) probes_after_waits: bool,
    /// What each client is asking now.
    pub(crate) asking: BTreeMap<ClientId, (OpId, Op)>,
    pub(crate) sources: BTreeMap<ClientId, Source>,
}

impl Progress {
    /// Whether every client has completed an operation that it invoked after the heal.
    pub(crate) fn all_served(&self) -> bool {
        self.healed.is_some_and(|healed| {
            self.served.values().filter(|at| **at >= healed).count() == self.clients as usize
        })
    }

    /// Whether the run is waiting only for a successful write.
    pub(crate) fn awaits_write(&self) -> bool {
        self.healed
            .is_some_and(|healed| self.writes.is_pending(healed))
            && self.all_served()
    }
}

pub(crate) struct Shared {
    pub(crate) pen: Arc<dyn Pen>,
    pub(crate) tempo: Arc<Tempo>,
    pub(crate) connect: Connect,
    pub(crate) options: ClientOptions,
    /// What they are like once the faults are over.
    pub(crate) healed: ClientOptions,
    pub(crate) progress: Mutex<Progress>,
    pub(crate) changed: Notify,
    /// Ends the pauses of every client.
    pub(crate) hurry: Notify,
}

impl Shared {
    pub(crate) fn lock(&self) -> MutexGuard<'_, Progress> {
        self.progress.lock().expect("no panic under this lock")
    }

    pub(crate) fn patience(&self) -> Duration {
        self.options.timeout.max(self.healed.timeout) + LINGERS
    }
}
