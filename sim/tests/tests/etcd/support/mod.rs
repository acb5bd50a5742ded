//! A simulated three-node cluster for tests, with a log of its Raft events.
#![allow(dead_code, unreachable_pub)]

use squall_cluster::{LogMark, Node, NodeConfig, Observer, RaftRole};
use squall_effect::Probability;
use squall_env::Env;
use squall_history::{NodeId, Observation};
use squall_machine::{
    DiskProfile, LinkProfile, Machine, MachineConfig, ObservationLog, SimDisk, SimEnv, SimNet,
};
use std::{
    collections::BTreeMap,
    net::SocketAddr,
    sync::{Arc, Mutex},
    time::Duration,
};
use tokio::sync::{mpsc, oneshot};

/// The Raft events of all nodes, each with its node's id: `lead TERM`, `campaign TERM` or `install
/// INDEX`.
#[derive(Clone, Default)]
pub struct Log(Arc<Mutex<Vec<(u64, String)>>>);

/// An [`Observer`] that writes one node's events to a [`Log`].
pub struct LogObserver(u64, Log);

impl LogObserver {
    fn record(&self, event: String) {
        self.1.0.lock().unwrap().push((self.0, event));
    }
}

impl Observer for LogObserver {
    fn of_group(&self, _group: u64) -> Arc<dyn Observer> {
        Arc::new(squall_cluster::NoObserver)
    }
    fn vote(&self, _term: u64, _voted_for: u64, _committed: bool) {}
    fn role(&self, term: u64, role: RaftRole, _leader: Option<u64>) {
        match role {
            RaftRole::Leader => self.record(format!("lead {term}")),
            RaftRole::Candidate => self.record(format!("campaign {term}")),
            RaftRole::Follower => {}
        }
    }
    fn appended(&self, _entries: &[LogMark]) {}
    fn synced(&self, _index: u64) {}
    fn compacted(&self, _revision: u64) {}
    fn membership(&self, _index: u64, _voters: &[Vec<u64>], _learners: &[u64]) {}
    fn truncated(&self, _after: Option<u64>) {}
    fn purged(&self, _index: u64, _term: u64) {}
    fn committed(&self, _index: u64, _term: u64) {}
    fn applied(&self, _first: u64, _state: &[u32]) {}
    fn snapshot_built(&self, _index: u64, _term: u64) {}
    fn snapshot_installed(&self, index: u64, _term: u64, _state: u32) {
        self.record(format!("install {index}"));
    }
    fn restored(&self, _index: u64, _term: u64, _state: u32) {}
    fn slot(&self, _slot: u16, _epoch: u64, _here: bool, _holds: u32) {}
    fn members(&self, _index: u64, _voters: &[u64], _learners: &[u64]) {}
}

impl Log {
    pub fn count(&self, matches: impl Fn(u64, &str) -> bool) -> usize {
        self.0
            .lock()
            .unwrap()
            .iter()
            .filter(|(node, event)| matches(*node, event))
            .count()
    }

    /// Returns the node that most recently became leader.
    pub fn leader(&self) -> Option<u64> {
        self.0
            .lock()
            .unwrap()
            .iter()
            .rev()
            .find(|(_, event)| event.starts_with("lead"))
            .map(|(node, _)| *node)
    }
}

/// A request to transfer leadership: the target node's id and a channel for the result.
pub type TransferRequest = (u64, tokio::sync::oneshot::Sender<Result<bool, String>>);

pub struct Cluster {
    pub machine: Arc<Machine>,
    pub log: Log,
    pub transfers: BTreeMap<u64, mpsc::UnboundedSender<TransferRequest>>,
    seen: Arc<ObservationLog>,
    pre_vote: bool,
    shards: u64,
}

impl Cluster {
    pub fn boot(&mut self, id: u64) {
        let machine = self.machine.clone();
        let members: BTreeMap<u64, SocketAddr> = (1..=3)
            .map(|i| (i, machine.addr(machine.node(NodeId(i as u32)), 80)))
            .collect();
        let (transfer_tx, mut transfer_rx) = mpsc::unbounded_channel::<TransferRequest>();
        self.transfers.insert(id, transfer_tx);
        let (log, pre_vote, shards) = (self.log.clone(), self.pre_vote, self.shards);
        machine.boot(machine.node(NodeId(id as u32)), |_| async move {
            let config = NodeConfig {
                election_timeout_min: Duration::from_millis(300),
                election_timeout_max: Duration::from_millis(600),
                looks_for_leader: Duration::from_millis(300),
                snapshot_every: 20,
                keep_entries: 2,
                segment_bytes: 2000,
                pre_vote,
                shards,
                ..NodeConfig::new(id, members)
            };
            let observer = Arc::new(LogObserver(id, log));
            let (node, service) =
                Node::<SimEnv>::start(config, SimNet::current(), SimDisk::current(), observer)
                    .await
                    .map_err(|e| e.to_string())?;
            drop(SimEnv::spawn(async move {
                while let Some((to, response)) = transfer_rx.recv().await {
                    let _ = response.send(node.admin().transfer_leader(to).await);
                }
            }));
            Err(service.await.to_string())
        });
    }

    /// Returns the panics of nodes and clients.
    pub fn panics(&self) -> Vec<Observation> {
        self.seen
            .all()
            .into_iter()
            .map(|(_, _, observation)| observation)
            .filter(|observation| matches!(observation, Observation::Panicked { .. }))
            .collect()
    }

    pub async fn sleep(&self, ms: u64) {
        self.machine
            .sleep_until(self.machine.now() + Duration::from_millis(ms))
            .await;
    }

    pub fn isolate(&self, id: u64, cut: bool) {
        let host = |i: u64| self.machine.node(NodeId(i as u32));
        for other in (1..=3).filter(|i| *i != id) {
            for (from, to) in [(host(id), host(other)), (host(other), host(id))] {
                if cut {
                    self.machine.cut(from, to)
                } else {
                    self.machine.heal(from, to)
                }
            }
        }
    }
}

/// Runs `body` in a new process on the client host, passing it the nodes' addresses. Returns its
/// result.
pub async fn as_client<T: Send + 'static, F>(
    cluster: &Cluster,
    body: impl FnOnce(Vec<SocketAddr>) -> F + Send + 'static,
) -> T
where
    F: Future<Output = T> + Send + 'static,
{
    let addrs = (1..=3)
        .map(|i| cluster.machine.addr(cluster.machine.node(NodeId(i)), 80))
        .collect();
    let (result_tx, result_rx) = oneshot::channel();
    let host = cluster.machine.client_host(1);
    cluster.machine.end_process(host, false);
    cluster.machine.boot(host, |_| async move {
        let _ = result_tx.send(body(addrs).await);
        std::future::pending::<Result<(), String>>().await
    });
    result_rx.await.unwrap_or_else(|_| {
        panic!(
            "the client died without a result; panics: {:?}",
            cluster.panics()
        )
    })
}

/// Boots an unsharded cluster, waits for a leader and runs `body`.
pub fn on_cluster<F: Future<Output = ()>>(
    seed: u64,
    pre_vote: bool,
    body: impl FnOnce(Cluster) -> F + Send + 'static,
) {
    on_shards(seed, pre_vote, 1, body)
}

/// Boots a cluster whose data is spread over `shards` Raft groups, waits for a leader and runs
/// `body`.
pub fn on_shards<F: Future<Output = ()>>(
    seed: u64,
    pre_vote: bool,
    shards: u64,
    body: impl FnOnce(Cluster) -> F + Send + 'static,
) {
    let (latency_min, latency_max) = (Duration::from_millis(1), Duration::from_millis(5));
    let config = MachineConfig {
        world_seed: seed,
        nodes: 3,
        clients: 1,
        link: LinkProfile {
            latency_min,
            latency_max,
            loss: Probability::NEVER,
            bandwidth: None,
        },
        disk: DiskProfile {
            sync_min: Duration::from_millis(2),
            sync_max: Duration::from_millis(2),
        },
        bugs: Default::default(),
        http2: false,
        reseed: None,
    };
    let seen = Arc::new(ObservationLog::default());
    let result = Machine::run_watched(config, seen.clone(), move |machine| async move {
        let mut cluster = Cluster {
            machine,
            log: Log::default(),
            transfers: BTreeMap::new(),
            seen,
            pre_vote,
            shards,
        };
        (1..=3).for_each(|id| cluster.boot(id));
        cluster.sleep(3000).await;
        assert!(
            cluster.log.leader().is_some(),
            "no leader was elected within 3 s"
        );
        body(cluster).await;
    });
    result.unwrap_or_else(|panic| std::panic::resume_unwind(panic));
}
