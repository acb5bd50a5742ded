//! Runs clients and records their operations, in simulated or real time.

use crate::{
    clients::{
        client_program::StartedProgram,
        op_queue::{OpQueue, SharedOpQueue},
        progress::{Order, Progress, Shared},
        read_back::ReadBack,
        session::Session,
    },
    faults::load_factor::LoadFactor,
    pack::{Client, Connect},
    record::history_sink::HistorySink,
    recovery::write_recovery::WriteRecovery,
    service_events::{FinalReadPlan, FinalReads, Repetition},
    thresholds::WARM_UP_FAILURES_MAX,
};
use squall_collections::DynSort;
use squall_env::Env;
use squall_history::{ClientId, Entry, EntryKind, NodeId, Op, OpId, OpResponse, Outcome, SimTime};
use squall_scenario::{
    ClientOptions,
    workloads::{COMMANDS, OpSource, PlannedWorkload},
};
use std::{
    collections::BTreeMap,
    future::Future,
    marker::PhantomData,
    pin::Pin,
    sync::{Arc, Mutex},
    time::Duration,
};
use tokio::sync::Notify;

/// The number of the first write probe that is unlike those of the recovery.
const FIRST_REPEATED_PROBE: u64 = 50_000;

/// The main future of one client.
type ClientFuture = Pin<Box<dyn Future<Output = ()> + Send>>;

/// Runs the clients and records their operations. The driver is generic over the environment, so it
/// can also run the clients of a real cluster.
pub struct Driver<E: Env> {
    shared: Arc<Shared>,
    env: PhantomData<fn() -> E>,
}

impl<E: Env> Clone for Driver<E> {
    fn clone(&self) -> Driver<E> {
        Driver {
            shared: self.shared.clone(),
            env: PhantomData,
        }
    }
}

impl<E: Env> Driver<E> {
    /// Creates a driver that has no clients yet.
    ///
    /// Operations are recorded in `history`, and `load_factor` scales their rate. `connect` creates
    /// each client. The first [`ClientOptions`] apply until all faults end, and the second from
    /// then on. `final_reads` tracks what to read at the end of the run.
    pub fn new(
        history: Arc<dyn HistorySink>,
        load_factor: Arc<LoadFactor>,
        connect: Connect,
        [options, healed]: [ClientOptions; 2],
        final_reads: Box<dyn FinalReads>,
    ) -> Driver<E> {
        let progress = Progress {
            stop: false,
            healed: None,
            thins_after: None,
            slows_after: None,
            repeats: 0,
            records_late_writes: false,
            clients: 0,
            running: 0,
            final_reads,
            next_op: 0,
            served: BTreeMap::new(),
            writes: WriteRecovery::default(),
            probes_after_waits: false,
            keeps_programs: false,
            in_flight: BTreeMap::new(),
            first_failures: BTreeMap::new(),
            sources: BTreeMap::new(),
            orders: BTreeMap::new(),
        };
        let shared = Shared {
            history,
            load_factor,
            connect,
            options,
            healed_options: healed,
            progress: Mutex::new(progress),
            changed: Notify::new(),
            wake_clients: Notify::new(),
            has_orders: Notify::new(),
        };
        Driver {
            shared: Arc::new(shared),
            env: PhantomData,
        }
    }

    /// Creates the clients of `workloads`, except those that run commands.
    /// `start` receives each client's number and main future,
    /// and must spawn that future.
    pub fn start(
        &self,
        workloads: &[Box<dyn PlannedWorkload>],
        mut start: impl FnMut(u32, ClientFuture),
    ) {
        let mut ordinal = 0;
        for workload in workloads {
            if workload.written().kind() == COMMANDS.name {
                ordinal += workload.clients();
                continue;
            }
            let names = (1..=workload.clients()).map(|i| ClientId(ordinal + i).to_string());
            for source in workload.sources(&Vec::from_iter(names)) {
                ordinal += 1;
                let source: SharedOpQueue = OpQueue::new(source);
                {
                    let mut progress = self.shared.lock();
                    (progress.clients, progress.running) =
                        (progress.clients + 1, progress.running + 1);
                    progress.sources.insert(ClientId(ordinal), source.clone());
                }
                let session = Session::<E>::new(&self.shared, ClientId(ordinal));
                start(ordinal, Box::pin(session.run(source)));
            }
        }
    }

    /// Performs the operations of `source` as c1, without pauses, until `count` writes have succeeded
    /// or the service seems not to work.
    pub(crate) fn write(
        &self,
        mut source: Box<dyn OpSource>,
        count: u64,
    ) -> impl Future<Output = ()> + Send + use<E> {
        let session = Session::<E>::new(&self.shared, ClientId(1));
        async move {
            let (mut client, mut writes, mut failures) = (session.connect(), 0, 0);
            while writes < count
                && failures < WARM_UP_FAILURES_MAX
                && let Some((_, op)) = source.next()
            {
                if let Some(answer) = session.perform(&mut *client, &op).await {
                    writes += u64::from(op.may_write());
                    source.answered(&op, &answer);
                } else {
                    failures += 1;
                    source.unanswered(&op);
                    E::sleep(Duration::from_millis(100)).await;
                }
            }
            client.close();
        }
    }

    /// Continues after a warm-up with this history, so that the final reads cover its writes.
    pub(crate) fn follow_warm_up(&self, history: &[Entry]) {
        let progress = &mut *self.shared.lock();
        let mut last: Option<&Op> = None;
        progress.keeps_programs = true;
        for entry in history {
            match (&entry.what, last) {
                (EntryKind::Invoke { op, ask, .. }, _) => {
                    (progress.next_op, last) = (op.0, Some(ask));
                    progress.final_reads.asked(ask);
                }
                (
                    EntryKind::Ok {
                        output, position, ..
                    },
                    Some(ask),
                ) => {
                    let (output, position) = (output.clone(), *position);
                    (progress.final_reads).answered(ask, &OpResponse { output, position });
                }
                (EntryKind::Fail { .. }, Some(ask)) => progress.final_reads.failed(ask),
                _ => {}
            }
        }
    }

    /// Records that a client's process was killed. If the client had an operation in flight, its
    /// outcome is recorded as unknown.
    pub(crate) fn on_client_killed(&self, client: ClientId) {
        self.shared.lock().orders.remove(&client);
        self.shared.abandon(client, "its client was killed");
    }

    /// Gives each of `orders` to one of the `candidates`, and returns the nodes of those that got one.
    /// Idle clients go first, and then those that have waited longest.
    pub(crate) fn order(&self, mut candidates: Vec<ClientId>, orders: Vec<Order>) -> Vec<NodeId> {
        let mut progress = self.shared.lock();
        candidates.retain(|it| !progress.orders.contains_key(it));
        candidates.dyn_sort_by_key(|it| progress.in_flight.get(it).map(|it| it.0));
        let given = Vec::from_iter(candidates.into_iter().zip(orders));
        progress.orders.extend(given.iter().copied());
        self.shared.has_orders.notify_waiters();
        given.into_iter().map(|it| it.1.node).collect()
    }

    /// Forgets all clients, after their processes have been killed permanently.
    pub(crate) fn remove_all_clients(&self) {
        let mut progress = self.shared.lock();
        (progress.clients, progress.running, progress.writes) = (0, 0, WriteRecovery::default());
        (progress.served, progress.sources) = Default::default();
        self.shared.changed.notify_one();
    }

    /// Returns a new main future for a killed client, which continues with its remaining
    /// operations.
    pub(crate) fn restart(&self, client: ClientId) -> Option<ClientFuture> {
        let source = self.shared.lock().sources.get(&client).cloned()?;
        Some(Box::pin(
            Session::<E>::new(&self.shared, client).run(source),
        ))
    }

    /// Starts the recovery phase. Each client then ignores its workload's pacing and sends
    /// operations promptly until one succeeds.
    pub(crate) fn begin_recovery(&self, healed: SimTime) {
        self.shared.lock().healed = Some(healed);
        self.shared.wake_clients.notify_waiters();
    }

    /// Makes clients pause for longer and longer after the time `due`. With `None`, they resume their
    /// usual pace.
    pub(crate) fn thin_after(&self, due: Option<SimTime>) {
        let was_thinned = !self.shared.thinned_pause().is_zero();
        self.shared.lock().thins_after = due;
        if was_thinned {
            self.shared.wake_clients.notify_waiters();
        }
    }

    /// Makes clients pause at least as long as between two probes after the time `from`, so that a long
    /// wait for the service is cheap. With `None`, they resume their usual pace.
    pub(crate) fn slow_after(&self, from: Option<SimTime>) {
        self.shared.lock().slows_after = from;
    }

    /// Makes each client test the service with a read whenever a blocking operation, such as a lock
    /// wait, does not succeed. Otherwise an outage would look like a long wait.
    pub(crate) fn probe_after_waits(&self) {
        self.shared.lock().probes_after_waits = true;
    }

    /// Returns whether the service has recovered since the faults ended. Every client must have
    /// completed an operation successfully. If the workloads include writes, at least one write
    /// must also have succeeded.
    pub(crate) fn has_recovered(&self) -> bool {
        let progress = self.shared.lock();
        progress.all_served() && !progress.awaits_write()
    }

    /// Returns the minimum time for which failed reads at the end of a run are retried, counted
    /// from the last successful read.
    pub(crate) fn read_grace(&self) -> Duration {
        self.shared.read_grace()
    }

    /// Returns the time after which a non-blocking operation is abandoned.
    pub(crate) fn abandon_timeout(&self) -> Duration {
        self.shared.abandon_timeout()
    }

    /// Stops the load. Each client finishes its current operation and exits.
    pub fn stop(&self) {
        self.shared.lock().stop = true;
        self.shared.wake_clients.notify_waiters();
    }

    /// Returns whether every client has exited.
    pub fn has_ended(&self) -> bool {
        self.shared.lock().running == 0
    }

    /// Returns the client that performs the final reads.
    pub(crate) fn first_client(&self) -> ClientId {
        let first = self.shared.lock().sources.keys().next().copied();
        first.unwrap_or(ClientId(1))
    }

    /// Returns the pack's write that a healthy service accepts in any state, if it has one. Its value is new.
    pub(crate) fn write_probe(&self) -> Option<Op> {
        let progress = &mut *self.shared.lock();
        progress.repeats += 1;
        progress
            .final_reads
            .write_probe(FIRST_REPEATED_PROBE + progress.repeats)
    }

    /// Returns a request like `op`, whose values are new if the pack can replace them.
    pub(crate) fn renewed(&self, op: &Op) -> Op {
        let serial = {
            let mut progress = self.shared.lock();
            progress.repeats += 1;
            progress.repeats
        };
        let alike = self.repetitions(op, serial).into_iter().map(|it| it.op);
        let repeated = alike
            .rev()
            .find(|other| other.may_write() == op.may_write());
        let probe = || op.may_write().then(|| self.write_probe())?;
        repeated.or_else(probe).unwrap_or_else(|| op.clone())
    }

    /// Replaces the nodes whose final reads are compared.
    pub(crate) fn set_replicas(&self, nodes: &[squall_history::NodeId]) {
        self.shared.lock().final_reads.set_nodes(nodes);
    }

    /// Reserves the ids of `count` operations that others perform, and returns the last one.
    pub(crate) fn reserve_ops(&self, count: u64) -> OpId {
        let mut progress = self.shared.lock();
        progress.next_op += count;
        OpId(progress.next_op)
    }

    /// Returns the number of operations that have been invoked.
    pub(crate) fn invocations(&self) -> u64 {
        self.shared.lock().next_op
    }

    /// Returns the node of the first attempt of `op` that failed, if any did.
    pub(crate) fn first_failure(&self, op: OpId) -> Option<NodeId> {
        self.shared.lock().first_failures.get(&op).copied()
    }

    /// See [`FinalReads::repetitions`].
    pub(crate) fn repetitions(&self, op: &Op, serial: u64) -> Vec<Repetition> {
        self.shared.lock().final_reads.repetitions(op, serial)
    }

    /// Returns whether any write has succeeded.
    pub(crate) fn has_written(&self) -> bool {
        self.shared.lock().writes.has_succeeded()
    }

    /// Waits until a client makes progress, such as completing an operation or exiting.
    pub fn changed(&self) -> impl Future<Output = ()> + '_ {
        self.shared.changed.notified()
    }

    /// Returns the reads to perform at the end of the run, to verify the effects of the operations
    /// so far. Data gets `slack` more time to expire.
    pub(crate) fn final_read_plan(&self, slack: Duration) -> FinalReadPlan {
        FinalReadPlan::new(&*self.shared.lock().final_reads, slack)
    }

    /// Performs the final reads of `plan` as the first client, and retries each until the `deadline`.
    /// Returns the client's program if the run keeps programs.
    pub(crate) fn final_reads(
        &self,
        plan: FinalReadPlan,
        deadline: SimTime,
        nodes_total: u32,
    ) -> impl Future<Output = Option<StartedProgram>> + Send + use<E> {
        let session = self.session();
        let reads = ReadBack {
            plan,
            deadline,
            nodes_total,
            polls: true,
            is_repeat: false,
        };
        async move {
            let mut client = session.connect();
            reads.perform(&session, &mut *client).await;
            let may_keep = session.shared.lock().keeps_programs;
            client.program().filter(|_| may_keep)?.take()
        }
    }

    /// Prepares the pack for another round of final reads.
    pub(crate) fn begin_round(&self) {
        self.shared.lock().final_reads.begin_round();
    }

    /// Returns a new session of the first client.
    pub(crate) fn session(&self) -> Session<E> {
        Session::new(&self.shared, self.first_client())
    }

    /// Makes [`Self::send_late`] record writes, because further reads will observe them.
    pub(crate) fn record_late_writes(&self) {
        self.shared.lock().records_late_writes = true;
    }

    /// Sends a request that follows the final reads. No checker sees it, unless it may change what an
    /// exam will read.
    pub(crate) async fn send_late(&self, client: &mut dyn Client, op: &Op) -> Outcome {
        let is_recorded = op.may_write() && self.shared.lock().records_late_writes;
        if is_recorded {
            self.session().attempt(client, op).await
        } else {
            self.session().call(client, op).await
        }
    }

    /// Reads the data back to verify the effects of all operations so far, retrying failed reads
    /// for up to `within`.
    pub fn run_final_reads(&self, within: Duration) -> impl Future<Output = ()> + Send + use<E> {
        let deadline = self.shared.history.now() + within;
        let reads = self.final_reads(self.final_read_plan(Duration::ZERO), deadline, 1);
        async move { drop(reads.await) }
    }
}
