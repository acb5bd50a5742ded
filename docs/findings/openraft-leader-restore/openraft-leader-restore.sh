#!/bin/sh
# openraft 0.10 with its defaults acknowledges two different writes under one log id, and its replicas differ for good, after a single power
# loss of the leader. What happens, and what helps: README.md beside this file.
#
# Three nodes in one process; the logs are the test's own, and keep what a disk keeps. Needs: cargo, and a registry with openraft. Fails when the
# behaviour changes.
set -eu
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
mkdir "$dir/src"
cat > "$dir/Cargo.toml" <<'TOML'
[package]
name = "leader-restore"
version = "0.0.0"
edition = "2024"

[dependencies]
openraft = { version = "=0.10.0-alpha.37", features = ["type-alias"] }
openraft-rt = "=0.10.0-alpha.37"
openraft-memstore = "=0.10.0-alpha.37"
tokio = { version = "=1.54.1", features = ["full"] }
TOML
cat > "$dir/src/main.rs" <<'RUST'
use openraft::{
    Config, OptionalSend, Raft, RaftLogReader, RaftNetworkFactory, RaftNetworkV2,
    alias::{EntryOf, LogIdOf, SnapshotOf, VoteOf},
    entry::RaftEntry,
    errors::{NetworkError, RPCError, ReplicationClosed, StreamingError, Unreachable},
    network::RPCOption,
    raft::{AppendEntriesRequest, AppendEntriesResponse, SnapshotResponse, VoteRequest, VoteResponse},
    storage::{IOFlushed, LogState, RaftLogStorage},
};
use openraft_memstore::{ClientRequest, MemStateMachine, TypeConfig, new_mem_store};
use std::{
    collections::{BTreeMap, BTreeSet},
    fmt::Debug,
    future::Future,
    io::{self, Cursor},
    ops::RangeBounds,
    sync::{Arc, Mutex, MutexGuard},
    time::Duration,
};

type Node = Raft<TypeConfig, Arc<MemStateMachine>>;
type Net = Arc<Mutex<BTreeMap<u64, Node>>>;

/// A log whose disk may be slow: what it was not done with is lost with the power.
#[derive(Clone, Default)]
struct Log(Arc<Mutex<Inner>>);

#[derive(Default)]
struct Inner {
    entries: BTreeMap<u64, EntryOf<TypeConfig>>,
    vote: Option<VoteOf<TypeConfig>>,
    /// Entries below this index are durable.
    durable: u64,
    is_slow: bool,
    /// Appends that are under way.
    under_way: Vec<IOFlushed<TypeConfig>>,
}

impl Log {
    fn lock(&self) -> MutexGuard<'_, Inner> {
        self.0.lock().unwrap()
    }

    fn after_power_loss(&self) -> Log {
        let before = self.lock();
        let entries = before.entries.range(..before.durable).map(|(index, entry)| (*index, entry.clone())).collect();
        Log(Arc::new(Mutex::new(Inner { entries, vote: before.vote, durable: before.durable, ..Inner::default() })))
    }
}

impl RaftLogReader<TypeConfig> for Log {
    async fn try_get_log_entries<R: RangeBounds<u64> + Clone + Debug + OptionalSend>(
        &mut self,
        range: R,
    ) -> Result<Vec<EntryOf<TypeConfig>>, io::Error> {
        Ok(self.lock().entries.range(range).map(|(_, entry)| entry.clone()).collect())
    }

    async fn read_vote(&mut self) -> Result<Option<VoteOf<TypeConfig>>, io::Error> {
        Ok(self.lock().vote)
    }
}

impl RaftLogStorage<TypeConfig> for Log {
    type LogReader = Log;

    async fn get_log_state(&mut self) -> Result<LogState<TypeConfig>, io::Error> {
        let last_log_id = self.lock().entries.values().next_back().map(|entry| entry.log_id());
        Ok(LogState { last_purged_log_id: None, last_log_id })
    }

    async fn get_log_reader(&mut self) -> Log {
        self.clone()
    }

    async fn save_vote(&mut self, vote: &VoteOf<TypeConfig>) -> Result<(), io::Error> {
        self.lock().vote = Some(*vote);
        Ok(())
    }

    async fn append<I>(&mut self, entries: I, callback: IOFlushed<TypeConfig>) -> Result<(), io::Error>
    where
        I: IntoIterator<Item = EntryOf<TypeConfig>> + OptionalSend,
        I::IntoIter: OptionalSend,
    {
        let mut log = self.lock();
        for entry in entries {
            log.entries.insert(entry.log_id().index, entry);
        }
        if log.is_slow {
            log.under_way.push(callback);
            return Ok(());
        }
        log.durable = log.entries.keys().next_back().map_or(0, |last| last + 1);
        drop(log);
        callback.io_completed(Ok(()));
        Ok(())
    }

    async fn truncate_after(&mut self, last: Option<LogIdOf<TypeConfig>>) -> Result<(), io::Error> {
        let mut log = self.lock();
        let from = last.map_or(0, |id| id.index + 1);
        log.entries.split_off(&from);
        log.durable = log.durable.min(from);
        Ok(())
    }

    async fn purge(&mut self, _: LogIdOf<TypeConfig>) -> Result<(), io::Error> {
        Ok(())
    }
}

struct Link {
    net: Net,
    to: u64,
}

impl Link {
    fn node(&self) -> Result<Node, Unreachable<TypeConfig>> {
        self.net.lock().unwrap().get(&self.to).cloned().ok_or_else(|| Unreachable::from_string("down"))
    }
}

impl RaftNetworkFactory<TypeConfig> for Link {
    type Network = Link;

    async fn new_client(&mut self, target: u64, _: &()) -> Link {
        Link { net: self.net.clone(), to: target }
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

/// Writes a value, wherever the leader is. Under which log id.
async fn write(net: &Net, value: &str) -> String {
    loop {
        let nodes: Vec<Node> = net.lock().unwrap().values().cloned().collect();
        for node in nodes {
            let request = ClientRequest { client: value.into(), serial: 1, status: value.into() };
            if let Ok(Ok(done)) = tokio::time::timeout(Duration::from_secs(1), node.client_write(request)).await {
                return done.log_id.to_string();
            }
        }
        tokio::time::sleep(Duration::from_millis(20)).await;
    }
}

async fn once(config: Config) -> (String, String, Vec<String>) {
    let config = Arc::new(config.validate().unwrap());
    let net: Net = Arc::default();
    let (mut logs, mut machines) = (BTreeMap::new(), BTreeMap::new());
    for id in 1..=3 {
        let (log, machine) = (Log::default(), new_mem_store().1);
        let node = Raft::new(id, config.clone(), Link { net: net.clone(), to: 0 }, log.clone(), machine.clone()).await.unwrap();
        net.lock().unwrap().insert(id, node);
        logs.insert(id, log);
        machines.insert(id, machine);
    }
    let first = net.lock().unwrap()[&1].clone();
    first.initialize(BTreeSet::from([1, 2, 3])).await.unwrap();
    write(&net, "before").await;
    let leader = first.current_leader().await.unwrap();

    // The leader's disk is slow; the followers' are not, and they are a majority.
    logs[&leader].lock().is_slow = true;
    let a = write(&net, "a").await;

    // It loses power, and starts again with what its disk had.
    let node = net.lock().unwrap().remove(&leader).unwrap();
    node.shutdown().await.unwrap();
    let (log, machine) = (logs[&leader].after_power_loss(), new_mem_store().1);
    let node = Raft::new(leader, config, Link { net: net.clone(), to: 0 }, log, machine.clone()).await.unwrap();
    machines.insert(leader, machine);
    net.lock().unwrap().insert(leader, node);
    let b = write(&net, "b").await;

    tokio::time::sleep(Duration::from_millis(500)).await;
    let mut have = vec![];
    for (id, machine) in machines {
        let mut values: Vec<String> = machine.get_state_machine().await.client_status.into_values().collect();
        values.sort();
        have.push(format!("{}: {}", if id == leader { "the leader that lost power" } else { "another" }, values.join(" ")));
    }
    have.sort();
    have.dedup();
    (a, b, have)
}

#[tokio::main]
async fn main() {
    let usual = || Config { heartbeat_interval: 50, election_timeout_min: 150, election_timeout_max: 300, ..Config::default() };
    for (name, config) in [
        ("openraft's defaults", usual()),
        ("broadcast_submitted_on_append: true", Config { broadcast_submitted_on_append: Some(true), ..usual() }),
        ("enable_leader_restore: false", Config { enable_leader_restore: Some(false), ..usual() }),
    ] {
        let (a, b, have) = once(config).await;
        let ids = if a == b { "ONE log id" } else { "different log ids" };
        println!("{name}: a and b are written under {ids}; {}", have.join("; "));
    }
}
RUST
cd "$dir"
seen=$(cargo run --quiet)
echo "$seen"
expected="openraft's defaults: a and b are written under ONE log id; another: a before; the leader that lost power: b before
broadcast_submitted_on_append: true: a and b are written under ONE log id; another: a before; the leader that lost power: b before
enable_leader_restore: false: a and b are written under different log ids; another: a b before; the leader that lost power: a b before"
[ "$seen" = "$expected" ] || { echo "this is not what was seen before"; exit 1; }
