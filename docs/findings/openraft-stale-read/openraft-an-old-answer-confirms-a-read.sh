#!/bin/sh
# openraft 0.10.0-alpha.37: a leader that was cut off and replaced answers a linearizable read (ReadIndex) with what was true before, when its
# followers' answers from before the cut reach it at last, and its network sends appends one after the other without waiting.
# An answer to an append counts for every one that ends at the same log entry or before, also for one that was made after the read began.
#
# Three nodes in one process, their logs in memory. Needs: cargo, and a registry with openraft. Fails when the behaviour changes.
set -eu
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
mkdir "$dir/src"
cat > "$dir/Cargo.toml" <<'TOML'
[package]
name = "old-answers"
version = "0.0.0"
edition = "2024"

[dependencies]
futures = { version = "=0.3.31", default-features = false, features = ["std"] }
openraft = { version = "=0.10.0-alpha.37", features = ["type-alias"] }
openraft-rt = "=0.10.0-alpha.37"
openraft-memstore = "=0.10.0-alpha.37"
tokio = { version = "=1.54.1", features = ["full"] }
TOML
cat > "$dir/src/main.rs" <<'RUST'
use futures::{Stream, StreamExt, future::pending};
use openraft::{
    Config, OptionalSend, Raft, RaftNetworkFactory, RaftNetworkV2, ReadPolicy,
    alias::{SnapshotOf, VoteOf},
    base::{BoxFuture, BoxStream},
    errors::{NetworkError, RPCError, ReplicationClosed, StreamingError, Unreachable},
    network::RPCOption,
    raft::{
        AppendEntriesRequest, AppendEntriesResponse, SnapshotResponse, StreamAppendError, StreamAppendResult, VoteRequest, VoteResponse,
    },
};
use openraft_memstore::{ClientRequest, MemStateMachine, TypeConfig, new_mem_store};
use std::{
    collections::{BTreeMap, BTreeSet},
    future::Future,
    io::Cursor,
    sync::{Arc, Mutex},
    time::Duration,
};
use tokio::{sync::watch, time::sleep};

type Node = Raft<TypeConfig, Arc<MemStateMachine>>;

struct Net {
    nodes: Mutex<BTreeMap<u64, Node>>,
    /// Who is cut off.
    cut: Mutex<Option<u64>>,
    /// Whose followers' answers wait.
    waits: Mutex<Option<u64>>,
    /// The answers of how many of them are let through.
    let_through: watch::Sender<usize>,
    /// How many appends one node sends another without waiting for an answer.
    depth: usize,
}

#[derive(Clone)]
struct Link {
    net: Arc<Net>,
    from: u64,
    to: u64,
}

impl Link {
    fn is_cut(&self) -> bool {
        self.net.cut.lock().unwrap().is_some_and(|node| node == self.from || node == self.to)
    }

    fn node(&self) -> Result<Node, Unreachable<TypeConfig>> {
        let node = self.net.nodes.lock().unwrap().get(&self.to).cloned();
        node.filter(|_| !self.is_cut()).ok_or_else(|| Unreachable::from_string("cut off"))
    }

    async fn append(self, rpc: AppendEntriesRequest<TypeConfig>) -> Result<StreamAppendResult<TypeConfig>, RPCError<TypeConfig>> {
        if self.is_cut() {
            return pending().await;
        }
        let last = rpc.entries.last().map(|entry| entry.log_id).or(rpc.prev_log_id);
        let prev = rpc.prev_log_id;
        let answer = self.node()?.append_entries(rpc).await.map_err(failed)?;
        let waits = *self.net.waits.lock().unwrap() == Some(self.from);
        if waits {
            // The place of this follower among those of its leader.
            let place = (1..=3).filter(|id| *id != self.from && *id <= self.to).count();
            self.net.let_through.subscribe().wait_for(|followers| *followers >= place).await.unwrap();
        }
        Ok(match answer {
            AppendEntriesResponse::Success => Ok(last),
            AppendEntriesResponse::PartialSuccess(matching) => Ok(matching),
            AppendEntriesResponse::Conflict => Err(StreamAppendError::Conflict(prev.unwrap())),
            AppendEntriesResponse::HigherVote(vote) => Err(StreamAppendError::HigherVote(vote)),
        })
    }
}

impl RaftNetworkFactory<TypeConfig> for Link {
    type Network = Link;

    async fn new_client(&mut self, target: u64, _: &()) -> Link {
        Link { to: target, ..self.clone() }
    }
}

fn failed(error: impl std::fmt::Display) -> RPCError<TypeConfig> {
    RPCError::Network(NetworkError::from_string(error.to_string()))
}

impl RaftNetworkV2<TypeConfig> for Link {
    type SnapshotData = Cursor<Vec<u8>>;

    async fn append_entries(
        &mut self,
        rpc: AppendEntriesRequest<TypeConfig>,
        _: RPCOption,
    ) -> Result<AppendEntriesResponse<TypeConfig>, RPCError<TypeConfig>> {
        self.node()?.append_entries(rpc).await.map_err(failed)
    }

    fn stream_append<'s, S>(
        &'s mut self,
        input: S,
        _: RPCOption,
    ) -> BoxFuture<'s, Result<BoxStream<'s, Result<StreamAppendResult<TypeConfig>, RPCError<TypeConfig>>>, RPCError<TypeConfig>>>
    where
        S: Stream<Item = AppendEntriesRequest<TypeConfig>> + OptionalSend + Unpin + 'static,
    {
        let link = self.clone();
        let answers = input.map(move |rpc| link.clone().append(rpc)).buffered(self.net.depth);
        Box::pin(async move { Ok(Box::pin(answers) as BoxStream<'s, _>) })
    }

    async fn vote(&mut self, rpc: VoteRequest<TypeConfig>, _: RPCOption) -> Result<VoteResponse<TypeConfig>, RPCError<TypeConfig>> {
        self.node()?.vote(rpc).await.map_err(failed)
    }

    async fn full_snapshot(
        &mut self,
        _: VoteOf<TypeConfig>,
        _: SnapshotOf<TypeConfig, Cursor<Vec<u8>>>,
        _: impl Future<Output = ReplicationClosed> + OptionalSend + 'static,
        _: RPCOption,
    ) -> Result<SnapshotResponse<TypeConfig>, StreamingError<TypeConfig>> {
        Err(StreamingError::Unreachable(Unreachable::from_string("no snapshots here")))
    }
}

fn request(value: &str) -> ClientRequest {
    ClientRequest { client: value.into(), serial: 1, status: value.into() }
}

/// Writes a value at whichever of these leads.
async fn write(nodes: &[Node], value: &str) {
    loop {
        for node in nodes {
            if let Ok(Ok(_)) = tokio::time::timeout(Duration::from_secs(1), node.client_write(request(value))).await {
                return;
            }
        }
        sleep(Duration::from_millis(20)).await;
    }
}

async fn once(depth: usize) -> String {
    let config = Config { heartbeat_interval: 50, election_timeout_min: 150, election_timeout_max: 300, ..Config::default() };
    let config = Arc::new(config.validate().unwrap());
    let net = Arc::new(Net { nodes: Mutex::default(), cut: Mutex::default(), waits: Mutex::default(), let_through: watch::channel(0).0, depth });
    let mut machines = BTreeMap::new();
    for id in 1..=3 {
        let (log, machine) = new_mem_store();
        let link = Link { net: net.clone(), from: id, to: 0 };
        let node = Raft::new(id, config.clone(), link, log, machine.clone()).await.unwrap();
        net.nodes.lock().unwrap().insert(id, node);
        machines.insert(id, machine);
    }
    let nodes = net.nodes.lock().unwrap().clone();
    nodes[&1].initialize(BTreeSet::from([1, 2, 3])).await.unwrap();
    write(&nodes.values().cloned().collect::<Vec<_>>(), "before").await;
    sleep(Duration::from_millis(200)).await;
    let leader = nodes[&1].current_leader().await.unwrap();

    // A write reaches both followers; their answers are on the way when the leader is cut off.
    *net.waits.lock().unwrap() = Some(leader);
    let old = nodes[&leader].clone();
    tokio::spawn(async move { old.client_write(request("a")).await });
    sleep(Duration::from_millis(20)).await;
    *net.cut.lock().unwrap() = Some(leader);

    // The others elect a leader, which takes a write.
    let others: Vec<Node> = nodes.iter().filter(|(id, _)| **id != leader).map(|(_, node)| node.clone()).collect();
    write(&others, "b").await;

    // Somebody reads at the old one, and the answers arrive, one after the other.
    let old = nodes[&leader].clone();
    let read = tokio::spawn(async move { old.ensure_linearizable(ReadPolicy::ReadIndex).await.is_ok() });
    for followers in 1..=2 {
        sleep(Duration::from_millis(20)).await;
        net.let_through.send(followers).unwrap();
    }
    let confirmed = read.await.unwrap();
    let mut values: Vec<String> = machines[&leader].get_state_machine().await.client_status.into_values().collect();
    values.sort();
    match confirmed {
        true => format!("b is written; then the old leader answers a read, and has: {}", values.join(" ")),
        false => "b is written; then the old leader refuses a read".to_string(),
    }
}

#[tokio::main]
async fn main() {
    println!("one append at a time: {}", once(1).await);
    println!("up to 16 at a time: {}", once(16).await);
}
RUST
cd "$dir"
seen=$(cargo run --quiet)
echo "$seen"
expected="one append at a time: b is written; then the old leader refuses a read
up to 16 at a time: b is written; then the old leader answers a read, and has: a before"
[ "$seen" = "$expected" ] || { echo "this is not what was seen before"; exit 1; }
