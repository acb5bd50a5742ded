//! The state that the clients of a run share.

use crate::{
    clients::op_queue::SharedOpQueue,
    faults::load_factor::LoadFactor,
    pack::Connect,
    record::history_sink::HistorySink,
    recovery::{timeouts::thinned, write_recovery::WriteRecovery},
    service_events::FinalReads,
    thresholds::CLIENT_TIMEOUT_SLACK,
};
use squall_history::{ClientId, EntryKind, NodeId, Op, OpId, SimTime};
use squall_scenario::ClientOptions;
use std::{
    collections::BTreeMap,
    sync::{Arc, Mutex, MutexGuard},
    time::Duration,
};
use tokio::sync::Notify;

pub(crate) struct Progress {
    pub(crate) stop: bool,
    /// The time at which all faults ended, or `None` until then. From that time, every client must
    /// complete an operation promptly.
    pub(crate) healed: Option<SimTime>,
    /// The time after which the service is overdue, so that clients test it less and less often.
    pub(crate) thins_after: Option<SimTime>,
    /// The time after which no client is faster than its probes.
    pub(crate) slows_after: Option<SimTime>,
    /// The number of requests that have been made from earlier ones, which keeps their values unique.
    pub(crate) repeats: u64,
    /// True if the writes that follow the final reads enter the history.
    pub(crate) records_late_writes: bool,
    pub(crate) clients: u32,
    pub(crate) running: u32,
    pub(crate) final_reads: Box<dyn FinalReads>,
    pub(crate) next_op: u64,
    /// For each client, when its last successful operation was invoked.
    pub(crate) served: BTreeMap<ClientId, SimTime>,
    pub(crate) writes: WriteRecovery,
    /// True if a client tests the service with a read whenever a blocking operation, such as a lock
    /// wait, does not succeed.
    pub(crate) probes_after_waits: bool,
    /// True if a client whose last operation succeeded keeps its program when its options change.
    pub(crate) keeps_programs: bool,
    /// Each client's operation in flight.
    pub(crate) in_flight: BTreeMap<ClientId, (OpId, Op)>,
    /// The node of each operation's first failed attempt, which the history omits after a retry.
    pub(crate) first_failures: BTreeMap<OpId, NodeId>,
    pub(crate) sources: BTreeMap<ClientId, SharedOpQueue>,
    /// The orders that clients have not taken yet.
    pub(crate) orders: BTreeMap<ClientId, Order>,
}

/// The demand of a `send` fault on one client.
#[derive(Clone, Copy)]
pub(crate) struct Order {
    pub(crate) is_write: bool,
    pub(crate) node: NodeId,
}

impl Progress {
    /// Returns whether every client has completed an operation that it invoked after the heal.
    pub(crate) fn all_served(&self) -> bool {
        self.healed.is_some_and(|healed| {
            self.served.values().filter(|at| **at >= healed).count() == self.clients as usize
        })
    }

    /// Returns whether recovery is waiting only for a write to succeed. That is the case if every
    /// client has completed an operation since all faults ended, but a successful write is still
    /// required.
    pub(crate) fn awaits_write(&self) -> bool {
        self.healed
            .is_some_and(|healed| self.writes.is_pending(healed))
            && self.all_served()
    }
}

pub(crate) struct Shared {
    pub(crate) history: Arc<dyn HistorySink>,
    pub(crate) load_factor: Arc<LoadFactor>,
    pub(crate) connect: Connect,
    pub(crate) options: ClientOptions,
    /// The client options that apply once all faults have ended.
    pub(crate) healed_options: ClientOptions,
    pub(crate) progress: Mutex<Progress>,
    pub(crate) changed: Notify,
    /// Wakes every client that is waiting between operations.
    pub(crate) wake_clients: Notify,
    pub(crate) has_orders: Notify,
}

impl Shared {
    pub(crate) fn lock(&self) -> MutexGuard<'_, Progress> {
        self.progress.lock().expect("this mutex is never poisoned")
    }

    /// Records that the operation of `client` has an unknown outcome, and returns whether it has one.
    pub(crate) fn abandon(&self, client: ClientId, why: &str) -> bool {
        let (in_flight, source) = {
            let mut progress = self.lock();
            let source = progress.sources.get(&client).cloned();
            (progress.in_flight.remove(&client), source)
        };
        let (Some((op, request)), Some(source)) = (in_flight, source) else {
            return false;
        };
        let why = why.to_string();
        self.history.write(EntryKind::Info { op, why });
        let mut queue = source.lock().expect("this mutex is never poisoned");
        queue.source.unanswered(&request);
        true
    }

    /// Returns the minimum pause between two operations of a client.
    pub(crate) fn thinned_pause(&self) -> Duration {
        let overdue = |due: SimTime| thinned(self.history.now().since(due));
        let due = self.lock().thins_after;
        due.map_or(Duration::ZERO, overdue)
    }

    /// Returns whether the wait for the service has become too long for the full load.
    pub(crate) fn is_slowed(&self) -> bool {
        let from = self.lock().slows_after;
        from.is_some_and(|from| self.history.now() > from)
    }

    /// Returns the time for which a failed final read is retried at least, from the last success.
    pub(crate) fn read_grace(&self) -> Duration {
        Duration::from_secs(5).max(self.healed_options.timeout * 3)
    }

    pub(crate) fn abandon_timeout(&self) -> Duration {
        self.options.timeout.max(self.healed_options.timeout) + CLIENT_TIMEOUT_SLACK
    }
}
