//! The [`Pack`] trait, which connects a system under test to the simulator, and the types that it
//! uses.

use crate::{
    catalog::Catalog,
    clients::{client_program::ClientProgram, command_failure::CommandFailure},
    context::RunContext,
    lifecycle::Lifecycle,
    pack_stages::{Cloning, Programs, Unsupported},
    record::divergence::ReplicaState,
    record::history_sink::HistorySink,
    service_events::{FinalReads, NoOp, ServiceEvents},
};
use squall_effect::{AdminError, Signal};
use squall_history::{
    ClientId, Codec, EntryKind, ExitDetails, NodeId, Notice, Observation, Op, OpId, Outcome,
    StreamEvent, View,
};
use squall_judge::Checker;
use squall_linear::RawHistory;
use squall_machine::{SignalListener, SimDisk, SimNet};
use squall_scenario::{
    Admin, BinarySystem, Capabilities, Cluster, CommandSpec, EventInfo, Params, Profile, Service,
    workloads::WorkloadKind,
};
use std::{
    collections::BTreeMap,
    future::{Future, poll_fn},
    net::SocketAddr,
    pin::Pin,
    sync::{Arc, Mutex, MutexGuard},
    task::Poll,
    time::Duration,
};

/// A boxed future that runs on a node or a client.
pub type BoxFuture<'a, T> = Pin<Box<dyn Future<Output = T> + Send + 'a>>;

/// Everything that is specific to one system under test: its nodes, clients, workloads and
/// checkers.
///
/// This is the low-level way to add a system. For an ordinary tokio service, `squall-harness`
/// builds the pack for you. The [crate documentation](crate) has a minimal implementation, and
/// `squall-primary-backup` is a small complete one. To reuse the nodes, workloads or clients of
/// another system, compose a [`System`](crate::System) instead.
///
/// # Required methods
///
/// * [`name`](Pack::name) and [`about`](Pack::about) identify the system.
/// * [`workloads`](Pack::workloads) generate operations, and [`checkers`](Pack::checkers) test the
///   resulting history.
/// * [`dialect`](Pack::dialect) reads saved histories.
/// * [`boot`](Pack::boot) starts a node, and [`client`](Pack::client) creates a client.
///
/// Most packs should also override [`gives`](Pack::gives), whose default claims every capability,
/// and [`leftovers`](Pack::leftovers), without which there are no final reads.
///
/// # Order of calls in a run
///
/// 1. `boot` is called for each initial node, and again whenever a node restarts or joins.
/// 2. `client` is called for each client. Operations go to [`Client::call`], one at a time per
///    client, while the plan's faults are applied.
/// 3. All faults end at the heal. The load continues until every client has completed an operation
///    or the recovery deadline passes.
/// 4. A new client performs the final reads from `leftovers`.
/// 5. The probes registered with [`NodeContext::on_probe`] are polled until the replicas agree or a
///    deadline passes, and their results are recorded.
///
/// # Determinism
///
/// A run must depend only on its plan. Nodes and clients must get time, tasks and randomness from
/// [`SimEnv`](crate::SimEnv), and do their I/O through [`SimNet`] and [`SimDisk`]. One pack serves
/// all nodes and many runs, so keep a node's state in the future that `boot` returns. State in the
/// pack or in a static would survive a crash and be shared between nodes.
pub trait Pack: Send + Sync {
    /// Returns the name by which scenarios select this system.
    fn name(&self) -> &'static str;

    /// Returns a one-sentence description of the system.
    fn about(&self) -> &'static str;

    /// Returns the optional features that the system supports. A scenario that needs any other
    /// feature is rejected before it runs. The default claims all of them.
    fn gives(&self) -> Capabilities {
        Capabilities::EVERYTHING
    }

    /// Returns the facts that faults and deadlines are fitted to, such as the failover time. The
    /// default follows [`gives`](Pack::gives).
    fn profile(&self) -> Profile {
        Profile::new(self.gives(), None)
    }

    /// Returns what else describes the system, such as its planted bugs. The default has nothing.
    fn catalog(&self) -> &Catalog {
        Catalog::empty()
    }

    /// Returns what a pack of unmodified programs offers to commands and to the record of inputs.
    fn programs(&self) -> &dyn Programs {
        &Unsupported
    }

    /// Returns the means of cloning a run. By default, every run starts from the beginning.
    fn cloning(&self) -> &dyn Cloning {
        &Unsupported
    }

    /// Returns the kinds of workload that scenarios can use with this system.
    fn workloads(&self) -> &'static [WorkloadKind];

    /// Returns the system's own checkers. They run in addition to
    /// [`squall_judge::GENERIC_CHECKERS`].
    fn checkers(&self) -> &'static [Checker];

    /// Returns the codec that decodes the system's operations, results and stream events from a
    /// saved history.
    fn dialect(&self) -> Codec;

    /// Returns the system's own events, which scenarios can use in `when` and `sometimes` in
    /// addition to the general ones. [`Pack::service_events`] must detect them.
    fn events(&self) -> &'static [EventInfo] {
        &[]
    }

    /// Creates a tracker that reads history entries as they are recorded. It detects the events
    /// listed in [`Pack::events`], and which client holds the resource of [`Catalog::holder`]. This
    /// method is called once per run.
    fn service_events(&self) -> Box<dyn ServiceEvents> {
        Box::new(NoOp)
    }

    /// Creates the tracker that chooses the final reads, which verify the system's data after the
    /// load has stopped. It is called once per run. The default performs no reads.
    fn leftovers(&self) -> Box<dyn FinalReads> {
        Box::new(NoOp)
    }

    /// Returns a function that converts a history to the generic form that the service-independent
    /// linearizability models read. That function returns `None` if the operations cannot be
    /// converted. The default function always returns `None`.
    fn calls(&self) -> fn(&View<'_>) -> Option<RawHistory> {
        |_| None
    }

    /// Returns a plain sentence for reports that states which rule a violation breaks. `checker` is
    /// the checker's name, and `kind` is the kind of its witness. If this returns `None`, reports
    /// use the checker's description.
    fn rule(&self, _checker: &str, _kind: &str) -> Option<&'static str> {
        None
    }

    /// Initializes immutable data that all runs share, such as lookup tables.
    ///
    /// A sweep calls this once, in the process from which it forks its runs. It is only an
    /// optimization, so each run must still be able to initialize the data itself. It must not
    /// start threads, because the sweep cannot fork after that.
    fn prepare(&self) {}

    /// Returns true if a run leaves no state in its OS process that a later run could observe, such
    /// as a modified static or a thread.
    ///
    /// A sweep then executes several runs per process, which saves about 10 % of their time. If the
    /// claim is wrong, `--recheck` reports runs that differ.
    fn may_share_process(&self) -> bool {
        false
    }

    /// Returns true if the nodes are unmodified binaries. Saved runs then include the nodes' output
    /// and system calls, and a rerun must repeat those calls as well as the history.
    fn runs_binaries(&self) -> bool {
        false
    }

    /// Returns what a run depends on besides its plan and this build, such as the hashes of the
    /// nodes' binaries. Saved runs and sweeps record it, so that they can report what has changed.
    ///
    /// Keys and values must not depend on where files are installed. Text reports show the entries
    /// whose key contains the word `executable`. Entries whose key contains the word `cpu` or
    /// `kernel` describe the computer, and are the only ones that may differ within a sweep. This
    /// method is not called during a run, but may be called several times per process.
    fn environment(&self) -> BTreeMap<String, String> {
        BTreeMap::new()
    }

    /// Returns the main future of a node's process. It is called inside the new process at every
    /// boot.
    ///
    /// The process exits when the future completes, and an `Err` is recorded as a fatal exit. If
    /// the node is killed, the future and all tasks that it spawned are dropped. Only the disk
    /// survives a restart.
    fn boot(&self, node: NodeContext) -> BoxFuture<'static, Result<(), String>>;

    /// Creates a client. This method is called inside the client's process.
    ///
    /// The same client may be created several times in one run: after it is killed, when its
    /// options change because all faults have ended, and for the final reads.
    fn client(&self, client: ClientContext) -> Box<dyn Client>;

    /// Creates a client of a real cluster, for `squall record`. Returns `None` if the system does
    /// not support recording, which is the default.
    fn connect(&self, _client: RealContext) -> Option<Box<dyn Client>> {
        None
    }

    /// Checks that the real cluster at `endpoints` can be recorded. In particular, its store must
    /// be empty, because checkers assume that a history starts from an empty store.
    ///
    /// # Errors
    /// Returns a message for the user that explains why the cluster cannot be recorded.
    fn is_new<'a>(&'a self, _endpoints: &'a [SocketAddr]) -> BoxFuture<'a, Result<(), String>> {
        Box::pin(async { Ok(()) })
    }
}

impl dyn Pack + '_ {
    /// Returns the name and the limits of the system file that the pack was built from, or `None`
    /// if its nodes are compiled into the program.
    pub fn binary_system(&self) -> Option<Arc<BinarySystem>> {
        self.profile().binary
    }

    /// Returns the values that no stored file may contain.
    pub fn secrets(&self) -> squall_input::secrets::Secrets {
        let inputs = self.programs().host_inputs();
        inputs.map(|inputs| inputs.secrets()).unwrap_or_default()
    }
}

/// Returns the description of a pack that the scenario parser needs: its workloads, events, bugs,
/// failpoints and checkers.
pub fn service(pack: &dyn Pack) -> Service {
    let catalog = pack.catalog();
    Service {
        name: pack.name(),
        gives: pack.gives(),
        workloads: pack.workloads(),
        events: pack.events(),
        holder: catalog.holder,
        bugs: catalog.bugs.clone(),
        failpoints: catalog.failpoints,
        checkers: squall_judge::all_checkers(pack.checkers())
            .map(|checker| checker.name)
            .collect(),
    }
}

/// One client of a system under test.
pub trait Client: Send {
    /// Performs one operation and returns its outcome. Calls on one client never overlap.
    ///
    /// Return [`Outcome::Fail`] only if the operation has not taken effect and never will. If in
    /// doubt, for example after a timeout, return [`Outcome::Info`]. A call that runs several
    /// seconds past its timeout is dropped and recorded as unknown. Send intermediate results, such
    /// as watch events, to the client's [`StreamSink`].
    fn call<'a>(&'a mut self, op: &'a Op) -> BoxFuture<'a, Outcome>;

    /// Releases the client's resources after its last operation. It is not called if the client is
    /// killed.
    fn close(&mut self) {}

    /// Returns the program that performs the operations, if there is one.
    fn program(&mut self) -> Option<&mut dyn ClientProgram> {
        None
    }
}

/// A function that returns a node's final state. It must only read memory.
pub(crate) type Probe = Box<dyn Fn() -> Vec<Observation> + Send>;

/// A function that queries a node's final state. Its future returns `None` if the query fails.
pub(crate) type Query = Box<dyn Fn() -> BoxFuture<'static, Option<Vec<Observation>>> + Send>;

/// A function that returns a node's current state for display. It must only read memory.
pub(crate) type Inspector = Box<dyn Fn() -> serde_json::Value + Send>;

/// A function that handles admin requests on a node.
pub(crate) type Administrator =
    Box<dyn Fn(Admin) -> BoxFuture<'static, Result<(), AdminError>> + Send>;

/// A function that runs the commands of a system file on a node.
pub(crate) type CommandHandler =
    Arc<dyn Fn(&CommandSpec) -> BoxFuture<'static, Result<(), CommandFailure>> + Send + Sync>;

/// The configuration and I/O handles of a node, passed to [`Pack::boot`].
pub struct NodeContext {
    /// The id of this node.
    pub id: NodeId,
    /// The cluster's initial nodes and their listening addresses.
    pub members: BTreeMap<NodeId, SocketAddr>,
    /// The addresses of the initial nodes and of every node that may join later.
    pub hosts: BTreeMap<NodeId, SocketAddr>,
    /// True if this node must join the existing cluster, because it is not an initial node or its
    /// disk was wiped.
    pub joins: bool,
    /// The scenario's `cluster` settings.
    pub cluster: Cluster,
    /// The host's network.
    pub net: SimNet,
    /// The host's disk.
    pub disk: SimDisk,
    /// The handle with which the node records observations in the history.
    pub reporter: Reporter,
    /// The handle with which the node reports its readiness.
    pub lifecycle: Lifecycle,
    pub(crate) hooks: Arc<Mutex<NodeHooks>>,
}

/// The callbacks through which the simulator reaches a node directly. The node registers them while
/// it boots.
#[derive(Default)]
pub(crate) struct NodeHooks {
    pub(crate) probe: Option<Probe>,
    pub(crate) query: Option<Query>,
    pub(crate) inspector: Option<Inspector>,
    pub(crate) administrator: Option<Administrator>,
    pub(crate) commands: Option<CommandHandler>,
}

impl NodeContext {
    fn hooks(&self) -> MutexGuard<'_, NodeHooks> {
        self.hooks.lock().expect("this mutex is never poisoned")
    }

    /// Registers a function that returns the node's current state, for `replay --until`. It may be
    /// called at any time, and must only read memory.
    pub fn on_inspect(&self, inspect: impl Fn() -> serde_json::Value + Send + 'static) {
        self.hooks().inspector = Some(Box::new(inspect));
    }

    /// Registers a function that returns the node's final state, with one observation per replica
    /// group. It is polled at the end of the run until all replicas agree, and must only read
    /// memory.
    pub fn on_probe(&self, probe: impl Fn() -> Vec<Observation> + Send + 'static) {
        self.hooks().probe = Some(Box::new(probe));
    }

    /// Like [`on_probe`](Self::on_probe), for a node whose state can be read only through a
    /// request. The future runs as a task of the node, and returns `None` if the request fails.
    pub fn on_query(
        &self,
        query: impl Fn() -> BoxFuture<'static, Option<Vec<Observation>>> + Send + 'static,
    ) {
        self.hooks().query = Some(Box::new(query));
    }

    /// Returns a future that completes when the process receives SIGTERM or SIGINT. The node should
    /// then shut down by returning from its main future.
    ///
    /// Call this while the node boots. Until then, either signal kills the process at once.
    pub fn shutdown_signal(&self) -> impl Future<Output = ()> + Send + Unpin + 'static {
        let mut signals = [Signal::Terminate, Signal::Interrupt]
            .map(|signal| SignalListener::new(signal.number()));
        poll_fn(move |cx| {
            if signals
                .iter_mut()
                .any(|signal| signal.poll_recv(cx).is_ready())
            {
                Poll::Ready(())
            } else {
                Poll::Pending
            }
        })
    }

    /// Returns the plan's values for the system's parameters.
    pub fn params(&self) -> &Params {
        self.reporter.context.plan.params()
    }

    /// Returns the plan's `test`, which selects one test of a test program.
    pub fn selected_test(&self) -> Option<&str> {
        self.reporter.context.plan.selected_test()
    }

    /// Returns the plan's `cluster.cpus`, which overrides the system file.
    pub fn cpus(&self) -> Option<u32> {
        self.reporter.context.plan.cpus()
    }

    /// Registers the handler for the commands of a system file. Its future runs as a task of the
    /// node, and must complete within a bounded time.
    pub fn on_command(
        &self,
        handler: impl Fn(&CommandSpec) -> BoxFuture<'static, Result<(), CommandFailure>>
        + Send
        + Sync
        + 'static,
    ) {
        self.hooks().commands = Some(Arc::new(handler));
    }

    /// Registers the handler for admin requests, such as leadership transfers, compactions and
    /// snapshots.
    ///
    /// The handler's future runs as a task of the node. An `Err` is recorded,
    /// and is not a violation.
    pub fn on_admin(
        &self,
        administrator: impl Fn(Admin) -> BoxFuture<'static, Result<(), AdminError>> + Send + 'static,
    ) {
        self.hooks().administrator = Some(Box::new(administrator));
    }
}

/// A handle that records a node's observations in the history.
#[derive(Clone)]
pub struct Reporter {
    pub(crate) context: Arc<RunContext>,
    pub(crate) node: NodeId,
    pub(crate) incarnation: u32,
}

impl Reporter {
    /// Records an observation at the current time. It is ignored if the process has been killed.
    pub fn report(&self, observation: Observation) {
        let node = self.node;
        self.record(EntryKind::Node {
            node,
            saw: observation,
        });
    }

    /// Like [`report`](Self::report), for the details of the exit that follows.
    pub fn report_exit(&self, details: ExitDetails) {
        let node = self.node;
        self.record(Notice::Exit { node, details }.into());
    }

    /// Compares `state` with that of the other replicas, and records the run's first difference. Call
    /// it before reporting the hash of that state, so that a divergence can name what differs.
    pub fn compare_state(&self, state: &ReplicaState<'_>) {
        let states = self.context.replica_states.lock();
        let difference = states
            .expect("this mutex is never poisoned")
            .compare(self.node, state);
        if let Some(difference) = difference {
            self.record(Notice::Diverged(difference.into()).into());
        }
    }

    /// Returns the highest index that any replica of `group` has passed to
    /// [`compare_state`](Self::compare_state), or 0.
    pub fn highest_applied(&self, group: u64) -> u64 {
        let states = self.context.replica_states.lock();
        states
            .expect("this mutex is never poisoned")
            .highest_index(group)
    }

    /// Like [`report`](Self::report), for a message that the node sends in its replica group `group`.
    pub fn report_sent(&self, group: u64, message: squall_history::ConsensusMessage) {
        let node = self.node;
        self.record(
            Notice::Sent {
                node,
                group,
                message,
            }
            .into(),
        );
    }

    fn record(&self, what: EntryKind) {
        let machine = &self.context.machine;
        if machine.incarnation(machine.node(self.node)) == Some(self.incarnation) {
            self.context.record(what);
        }
    }
}

/// The configuration and I/O handles of a simulated client, passed to [`Pack::client`].
pub struct ClientContext {
    /// The nodes that this client may contact, and their addresses. Some of them may not have
    /// joined the cluster yet.
    pub members: BTreeMap<NodeId, SocketAddr>,
    /// The client host's network.
    pub net: SimNet,
    /// The timeout for one operation, including its retries.
    pub op_timeout: Duration,
    /// The maximum number of retries after definite failures. With `None`, the client retries until
    /// `op_timeout`.
    pub retries: Option<u32>,
    /// The client's number, counted from 1. Use it to start clients at different nodes.
    pub ordinal: u32,
    /// The plan's values for the system's parameters.
    pub params: Params,
    /// The handle with which the client records stream events, such as watch notifications, and
    /// which node it sends requests to.
    pub sink: StreamSink,
}

/// The configuration of a client of a real cluster, passed to [`Pack::connect`].
pub struct RealContext {
    /// The nodes' client addresses.
    pub endpoints: Vec<SocketAddr>,
    /// The timeout for one operation, including its retries.
    pub op_timeout: Duration,
    /// The maximum number of retries after definite failures. With `None`, the client retries until
    /// `op_timeout`.
    pub retries: Option<u32>,
    /// The client's number, counted from 1. Use it to start clients at different nodes.
    pub ordinal: u32,
    /// The handle with which the client records stream events, such as watch notifications, and
    /// which node it sends requests to.
    pub sink: StreamSink,
}

/// The arguments with which a [`Connect`] function creates a client.
pub struct NewClient {
    /// The client's number, counted from 1.
    pub ordinal: u32,
    /// The handle with which the client records stream events, such as watch notifications, and
    /// which node it sends requests to.
    pub sink: StreamSink,
    /// True once all faults have ended. The client may then contact any node, and uses the
    /// operation timeout that applies during recovery.
    pub is_healed: bool,
    /// The nodes that the client must not contact.
    pub avoided: Vec<NodeId>,
}

/// A function that creates a client.
pub type Connect = Arc<dyn Fn(NewClient) -> Box<dyn Client> + Send + Sync>;

/// A handle with which a client records its stream events and the node that it sends requests to.
#[derive(Clone)]
pub struct StreamSink {
    record_event: Arc<dyn Fn(StreamEvent) + Send + Sync>,
    record_target: Arc<dyn Fn(NodeId) + Send + Sync>,
    sends: Arc<dyn Fn() -> Option<u64> + Send + Sync>,
    attempts: Arc<Mutex<Attempts>>,
}

/// The details of an operation's attempts that a router shares with its caller.
#[derive(Default)]
pub(crate) struct Attempts {
    /// The only node to try.
    pub(crate) required: Option<NodeId>,
    /// The timeout that a load spike has set.
    pub(crate) timeout: Option<std::time::Duration>,
    /// The node of the first attempt that failed.
    pub(crate) first_failure: Option<NodeId>,
    /// The node that served the operation, if that is known.
    pub(crate) server: Option<NodeId>,
}

impl Attempts {
    /// Prepares for an operation that makes one attempt, at `node`.
    pub(crate) fn steer(&mut self, node: NodeId) {
        *self = Attempts {
            required: Some(node),
            ..Attempts::default()
        };
    }
}

impl StreamSink {
    /// Creates a sink that passes stream events to `on_event` and ignores changes of target node.
    pub fn new(on_event: impl Fn(StreamEvent) + Send + Sync + 'static) -> StreamSink {
        StreamSink {
            record_event: Arc::new(on_event),
            record_target: Arc::new(|_| {}),
            sends: Arc::new(|| None),
            attempts: Arc::default(),
        }
    }

    pub(crate) fn attempts(&self) -> MutexGuard<'_, Attempts> {
        self.attempts.lock().expect("this mutex is never poisoned")
    }

    /// Records a stream event, such as a watch notification, for the operation in flight. During a
    /// run, the event is dropped if the client has no operation in flight.
    pub fn record_event(&self, event: StreamEvent) {
        (self.record_event)(event);
    }

    /// Records that the client sends its requests to `node` from now on.
    pub fn record_target(&self, node: NodeId) {
        (self.record_target)(node);
    }

    /// Returns how many times the client has written to a connection. Returns `None` against a real
    /// cluster, or if [`Catalog::tracks_io`] is false.
    pub fn sends(&self) -> Option<u64> {
        (self.sends)()
    }
}

/// The id of a client's operation in flight, if any, and its attempts.
#[derive(Clone, Default)]
pub(crate) struct CurrentOp(Arc<Mutex<Option<OpId>>>, Arc<Mutex<Attempts>>);

impl CurrentOp {
    pub(crate) fn set(&self, op: Option<OpId>) {
        *self.0.lock().expect("this mutex is never poisoned") = op;
    }

    /// Makes the next operation try only `node`.
    pub(crate) fn steer(&self, node: NodeId) {
        self.1
            .lock()
            .expect("this mutex is never poisoned")
            .steer(node);
    }

    /// Limits the time for the next operation.
    pub(crate) fn set_timeout(&self, timeout: Option<std::time::Duration>) {
        self.1.lock().expect("this mutex is never poisoned").timeout = timeout;
    }

    /// Returns the attempts since the last call.
    pub(crate) fn take_attempts(&self) -> Attempts {
        std::mem::take(&mut self.1.lock().expect("this mutex is never poisoned"))
    }

    /// Returns a sink that records the stream events of `client` in `history`, under the current
    /// operation.
    pub(crate) fn sink(&self, history: &Arc<dyn HistorySink>, client: ClientId) -> StreamSink {
        let (target_history, counter) = (history.clone(), history.clone());
        let on_target =
            Arc::new(move |node| target_history.write(EntryKind::Asks { client, node }));
        let (current, history) = (self.0.clone(), history.clone());
        let on_event = Arc::new(move |event| {
            let op = *current.lock().expect("this mutex is never poisoned");
            if let Some(op) = op {
                history.write(EntryKind::Heard { op, heard: event });
            }
        });
        StreamSink {
            record_event: on_event,
            record_target: on_target,
            sends: Arc::new(move || counter.sends(client)),
            attempts: self.1.clone(),
        }
    }
}
