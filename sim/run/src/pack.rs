//! What a service is to a run: its pack.

use crate::{
    pen::Pen,
    service_events::{Leftovers, Nothing, ServiceEvents},
    stage::Stage,
};
use squall_effect::Signal;
use squall_history::{
    ClientId, Dialect, EntryKind, NodeId, Observation, Op, OpId, Outcome, Ownership, StreamEvent,
    View,
};
use squall_judge::Checker;
use squall_linear::{Judged, Options, Progress, RawHistory, StreamingVerdict};
use squall_machine::{SignalListener, SimDisk, SimNet};
use squall_scenario::{
    Admin, Cluster, EventInfo, Failpoint, Gives, Holder, Named, Service, workloads::WorkloadKind,
};
use squall_wire::Schema;
use std::{
    collections::BTreeMap,
    fs::File,
    future::{Future, poll_fn},
    io,
    net::SocketAddr,
    pin::Pin,
    sync::{Arc, Mutex, MutexGuard},
    task::Poll,
    time::Duration,
};

/// A future that the world runs on a node or a client.
pub type BoxFuture<'a, T> = Pin<Box<dyn Future<Output = T> + Send + 'a>>;

/// Everything about a service, in one column: what its clients ask, what it promises, how it is booted and asked.
pub trait Pack: Send + Sync {
    /// The name that scenarios use.
    fn name(&self) -> &'static str;

    /// One sentence.
    fn about(&self) -> &'static str;

    /// What it has besides: a scenario that waits for what it has not is a mistake.
    fn gives(&self) -> Gives {
        Gives::EVERYTHING
    }

    /// What its clients may ask.
    fn workloads(&self) -> &'static [WorkloadKind];

    /// What it promises, beside what every service does ([`squall_judge::GENERAL`]).
    fn checkers(&self) -> &'static [Checker];

    /// How its own data is read from histories.
    fn dialect(&self) -> Dialect;

    /// What may happen in it, beside what may happen in any service.
    fn events(&self) -> &'static [EventInfo] {
        &[]
    }

    /// The client that has what only one of them can have, where there is such a thing.
    fn holder(&self) -> Option<&'static Holder> {
        None
    }

    /// What finds [`Pack::events`] and the [`Pack::holder`] in a history that is being made.
    fn service_events(&self) -> Box<dyn ServiceEvents> {
        Box::new(Nothing)
    }

    /// The bugs that can be planted in it.
    fn bugs(&self) -> Vec<Named> {
        vec![]
    }

    /// The seams of its code, at which a fault may strike.
    fn failpoints(&self) -> &'static [Failpoint] {
        &[]
    }

    /// What is looked at once more when the load is over.
    fn leftovers(&self) -> Box<dyn Leftovers> {
        Box::new(Nothing)
    }

    /// What its gRPC messages consist of, for traces: without it, they are told by the numbers of their fields.
    fn schema(&self) -> Option<Schema> {
        None
    }

    /// Its operations as calls, as models of any history read them; `None`: they have no such form.
    fn calls(&self) -> fn(&View<'_>) -> Option<RawHistory> {
        |_| None
    }

    /// Who owned what, and when, as a history tells it: for pictures.
    fn owners(&self) -> fn(&View<'_>) -> Vec<Ownership> {
        |_| vec![]
    }

    /// States in one plain sentence the rule that a violation breaks, for reports. `kind` is the kind of the checker's witness.
    /// With `None`, reports use the checker's description.
    fn rule(&self, _checker: &str, _kind: &str) -> Option<&'static str> {
        None
    }

    /// A model of its own, of everything that its clients ask.
    fn model(&self) -> Option<&'static OwnModel> {
        None
    }

    /// Sets up what every run needs and none changes, such as tables. A sweep calls it once in the process from which its runs are forked;
    /// what is not set up here, each run sets up for itself. It must start no threads: the runs are not forked then.
    fn prepare(&self) {}

    /// Whether a run leaves nothing in its process that a later one can notice: no static that changes, no thread. A sweep then makes several
    /// runs in one process, which saves about a tenth of their time. If that is not true, `--recheck` reports runs that differ.
    fn may_share_process(&self) -> bool {
        false
    }

    /// Whether runs track messages and disk reads, for [`StreamSink::sends`], [`NO_PEER_MESSAGES`](crate::NO_PEER_MESSAGES) and
    /// [`RESTART_WITHOUT_DISK_READ`](crate::RESTART_WITHOUT_DISK_READ).
    fn tracks_io(&self) -> bool {
        false
    }

    /// The life of one process of a node, on that node. It ends when the node does; an error is the
    /// node's own refusal to go on.
    fn boot(&self, node: NodeContext) -> BoxFuture<'static, Result<(), String>>;

    /// A client, on a client host.
    fn client(&self, client: ClientContext) -> Box<dyn Client>;

    /// A client of a cluster that really runs; `None` of a service that cannot be recorded.
    fn connect(&self, _client: RealContext) -> Option<Box<dyn Client>> {
        None
    }

    /// Why what really runs at these addresses cannot be recorded: a history begins with an empty store.
    fn is_new<'a>(&'a self, _endpoints: &'a [SocketAddr]) -> BoxFuture<'a, Result<(), String>> {
        Box::pin(async { Ok(()) })
    }
}

/// A model of a service, for `squall check --model`.
#[derive(Debug)]
pub struct OwnModel {
    /// Its name.
    pub name: &'static str,
    /// One sentence.
    pub about: &'static str,
    /// Decides.
    pub judge: fn(&View<'_>, &mut Options<'_>) -> Judged,
    /// Reads and decides at once, without keeping the history: for long ones.
    pub at_once: Option<AtOnce>,
}

/// Reads a file, says that it is read, and decides; asked now and then whether it may go on. `None`: somebody else is to.
pub type AtOnce = fn(
    File,
    &mut dyn FnMut(),
    &mut dyn FnMut(Progress) -> bool,
) -> io::Result<Option<StreamingVerdict>>;

/// What scenarios may name of a service.
pub fn service(pack: &dyn Pack) -> Service {
    Service {
        name: pack.name(),
        gives: pack.gives(),
        workloads: pack.workloads(),
        events: pack.events(),
        holder: pack.holder(),
        bugs: pack.bugs(),
        failpoints: pack.failpoints(),
        checkers: squall_judge::every(pack.checkers())
            .map(|checker| checker.name)
            .collect(),
    }
}

/// One client of a system under test.
pub trait Client: Send {
    /// Asks, and says how it ended. One operation at a time. What is heard while it lasts goes into the
    /// [`StreamSink`] that the client was made with.
    fn call<'a>(&'a mut self, op: &'a Op) -> BoxFuture<'a, Outcome>;

    /// It is asked nothing more.
    fn close(&mut self) {}
}

/// Answers what a node's store holds, when asked after the end. It must only read memory.
pub(crate) type Probe = Box<dyn Fn() -> Vec<Observation> + Send>;

/// Answers what a node's service holds now. It must only read memory.
pub(crate) type Look = Box<dyn Fn() -> serde_json::Value + Send>;

/// Does what an administrator asks of a node.
pub(crate) type Administrator = Box<dyn Fn(Admin) -> BoxFuture<'static, Result<(), String>> + Send>;

/// What a node is booted with.
pub struct NodeContext {
    /// Which node this is.
    pub id: NodeId,
    /// The nodes that found the cluster, and where they listen.
    pub members: BTreeMap<NodeId, SocketAddr>,
    /// Those, and every node that may join later.
    pub hosts: BTreeMap<NodeId, SocketAddr>,
    /// Whether this node joins a cluster that is there.
    pub joins: bool,
    /// The cluster's make.
    pub cluster: Cluster,
    /// The host's network.
    pub net: SimNet,
    /// The host's disk.
    pub disk: SimDisk,
    /// Where to tell what the node does.
    pub reporter: Reporter,
    pub(crate) access: Arc<Mutex<Access>>,
}

/// How a node can be asked, past its network. All of it is said while it boots.
#[derive(Default)]
pub(crate) struct Access {
    pub(crate) probe: Option<Probe>,
    pub(crate) look: Option<Look>,
    pub(crate) administrator: Option<Administrator>,
}

impl NodeContext {
    fn access(&self) -> MutexGuard<'_, Access> {
        self.access.lock().expect("no panic under this lock")
    }

    /// Says how people can be shown what the node's service holds, at any moment (`replay --until`). It must only read memory.
    pub fn on_look(&self, look: impl Fn() -> serde_json::Value + Send + 'static) {
        self.access().look = Some(Box::new(look));
    }

    /// Says how the node's final state can be read: of each of its groups of replicas, if it has several.
    pub fn on_probe(&self, probe: impl Fn() -> Vec<Observation> + Send + 'static) {
        self.access().probe = Some(Box::new(probe));
    }

    /// Completes when the process is asked to end, by SIGTERM or SIGINT; then it ends in its own way, by what its service returns. To be
    /// called while the node boots: a process that does not listen ends at once.
    pub fn asked_to_end(&self) -> impl Future<Output = ()> + Send + Unpin + 'static {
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

    /// Says how the node can be administered: transfers of the leadership, compactions, snapshots. The
    /// future runs as a task of the node; an error is the node's refusal, and no violation.
    pub fn on_admin(
        &self,
        administrator: impl Fn(Admin) -> BoxFuture<'static, Result<(), String>> + Send + 'static,
    ) {
        self.access().administrator = Some(Box::new(administrator));
    }
}

/// Writes a node's observations into the history.
#[derive(Clone)]
pub struct Reporter {
    pub(crate) stage: Arc<Stage>,
    pub(crate) node: NodeId,
    pub(crate) incarnation: u32,
}

impl Reporter {
    /// This node was seen to do this, now. What a dead process says is not heard.
    pub fn saw(&self, saw: Observation) {
        let machine = &self.stage.machine;
        if machine.incarnation(machine.node(self.node)) == Some(self.incarnation) {
            self.stage.record(EntryKind::Node {
                node: self.node,
                saw,
            });
        }
    }
}

/// What a client is made with.
pub struct ClientContext {
    /// Every node that there is or may be, and where it listens.
    pub members: BTreeMap<NodeId, SocketAddr>,
    /// The client host's network.
    pub net: SimNet,
    /// The longest that an operation may take.
    pub op_timeout: Duration,
    /// How often at most an operation is asked again that certainly did not happen; `None`: until its time is up.
    pub retries: Option<u32>,
    /// Which client this is, from 1: clients start at different nodes.
    pub ordinal: u32,
    /// Where to write down what an operation lets the client hear.
    pub sink: StreamSink,
}

/// What a client of a cluster that really runs is made with.
pub struct RealContext {
    /// Where the nodes listen for clients.
    pub endpoints: Vec<SocketAddr>,
    /// The longest that an operation may take.
    pub op_timeout: Duration,
    /// How often at most an operation is asked again that certainly did not happen; `None`: until its time is up.
    pub retries: Option<u32>,
    /// Which client this is, from 1: clients start at different nodes.
    pub ordinal: u32,
    /// Where to write down what an operation lets the client hear.
    pub sink: StreamSink,
}

/// A client that is to be made, where it runs.
pub struct Newcomer {
    /// Its number.
    pub ordinal: u32,
    /// Where what it hears goes.
    pub sink: StreamSink,
    /// Whether the faults are over: then it asks whoever serves, and takes its time.
    pub is_healed: bool,
}

/// Makes a client.
pub type Connect = Arc<dyn Fn(Newcomer) -> Box<dyn Client> + Send + Sync>;

/// Writes down what a client hears while its operation lasts, and whom it asks.
#[derive(Clone)]
pub struct StreamSink {
    hears: Arc<dyn Fn(StreamEvent) + Send + Sync>,
    asks: Arc<dyn Fn(NodeId) + Send + Sync>,
    sends: Arc<dyn Fn() -> Option<u64> + Send + Sync>,
}

impl StreamSink {
    /// A sink that tells this, and nobody whom the client asks.
    pub fn new(tell: impl Fn(StreamEvent) + Send + Sync + 'static) -> StreamSink {
        StreamSink {
            hears: Arc::new(tell),
            asks: Arc::new(|_| {}),
            sends: Arc::new(|| None),
        }
    }

    /// The operation that is under way lets the client hear this, now.
    pub fn hears(&self, heard: StreamEvent) {
        (self.hears)(heard);
    }

    /// From now on the client asks this node.
    pub fn asks(&self, node: NodeId) {
        (self.asks)(node);
    }

    /// How many times the client has written to a connection. `None` against a real cluster, or unless [`Pack::tracks_io`].
    pub fn sends(&self) -> Option<u64> {
        (self.sends)()
    }
}

/// The operation that a client is in.
#[derive(Clone, Default)]
pub(crate) struct CurrentOp(Arc<Mutex<Option<OpId>>>);

impl CurrentOp {
    pub(crate) fn set(&self, op: Option<OpId>) {
        *self.0.lock().expect("no panic under this lock") = op;
    }

    /// A sink that writes there, for this client.
    pub(crate) fn sink(&self, pen: &Arc<dyn Pen>, client: ClientId) -> StreamSink {
        let (asks_with, counter) = (pen.clone(), pen.clone());
        let asks = Arc::new(move |node| asks_with.write(EntryKind::Asks { client, node }));
        let (current, pen) = (self.0.clone(), pen.clone());
        let hears = Arc::new(move |heard| {
            let op = *current.lock().expect("no panic under this lock");
            if let Some(op) = op {
                pen.write(EntryKind::Heard { op, heard });
            }
        });
        StreamSink {
            hears,
            asks,
            sends: Arc::new(move || counter.sends(client)),
        }
    }
}
