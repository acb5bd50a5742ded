//! Runs the load on openraft alone, on a paused tokio clock. Clients send every request to the leader.

use crate::{
    load::{
        CLIENTS, Cost, DURATION, ELECTION_TIMEOUT_MS, HEARTBEAT_MS, KEYS, SNAPSHOT_EVERY, THINK,
    },
    log::Log,
    network::{Network, Nodes, Raft, round_trip},
    state_machine::StateMachine,
    types::{Put, Types},
};
use cpu_time::ThreadTime;
use openraft::{Config, ReadPolicy, SnapshotPolicy, type_config::TypeConfigExt as _};
use rand::{RngExt as _, SeedableRng as _};
use rand_chacha::ChaCha8Rng;
use std::{
    collections::{BTreeMap, BTreeSet},
    error::Error,
    sync::Arc,
    time::Duration,
};

/// The time that the cluster gets to elect a leader, and to finish replicating.
const SETTLING: Duration = Duration::from_secs(1);

/// Returns the cost of one run. Fails if an operation fails, if a client reads a stale value, or if
/// a node has not applied every put in the end.
pub fn run(nodes: u64, seed: u64) -> Result<Cost, Box<dyn Error>> {
    let started = ThreadTime::now();
    let runtime = tokio::runtime::Builder::new_current_thread()
        .enable_time()
        .start_paused(true)
        .build()?;
    let operations = runtime.block_on(serve(nodes, ChaCha8Rng::seed_from_u64(seed)))?;
    Ok(Cost {
        cpu: started.elapsed(),
        operations,
    })
}

async fn serve(nodes: u64, mut rng: ChaCha8Rng) -> Result<u64, Box<dyn Error>> {
    let machines: Vec<_> = (0..nodes).map(|_| StateMachine::default()).collect();
    let leader = start_cluster(&machines, &mut rng).await?;
    let mut clients = Vec::new();
    for id in 0..CLIENTS {
        let rng = ChaCha8Rng::from_rng(&mut rng);
        clients.push(Types::spawn(client(
            id,
            leader.clone(),
            machines[0].clone(),
            rng,
        )));
    }
    let (mut gets, mut puts) = (0, 0);
    for client in clients {
        let completed = client.await??;
        gets += completed.gets;
        puts += completed.puts;
    }
    Types::sleep(SETTLING).await;
    let expected = machines[0].state().data.clone();
    for machine in &machines {
        let found = machine.state().data.clone();
        if found.puts != puts || found != expected {
            return Err(
                format!("a node has {found:?}, expected {expected:?} after {puts} puts").into(),
            );
        }
    }
    Ok(gets + puts)
}

/// Starts a node for each state machine. Returns the first node, once it is the leader.
async fn start_cluster(
    machines: &[StateMachine],
    rng: &mut ChaCha8Rng,
) -> Result<Raft, Box<dyn Error>> {
    let config = Config {
        heartbeat_interval: HEARTBEAT_MS,
        election_timeout_min: *ELECTION_TIMEOUT_MS.start(),
        election_timeout_max: *ELECTION_TIMEOUT_MS.end(),
        snapshot_policy: SnapshotPolicy::LogsSinceLast(SNAPSHOT_EVERY),
        max_in_snapshot_log_to_keep: SNAPSHOT_EVERY / 5,
        ..Config::default()
    };
    let config = Arc::new(config.validate()?);
    let (nodes, mut rafts) = (Nodes::default(), Vec::new());
    for (id, machine) in (0..).zip(machines) {
        let network = Network {
            nodes: nodes.clone(),
            rng: ChaCha8Rng::from_rng(rng),
        };
        rafts.push(Raft::new(id, config.clone(), network, Log::start(), machine.clone()).await?);
    }
    let leader = nodes.get_or_init(|| rafts)[0].clone();
    let members: BTreeSet<u64> = (0..machines.len() as u64).collect();
    leader.initialize(members).await?;
    let wait = leader.wait(Some(SETTLING));
    wait.applied_index_at_least(Some(1), "the first leader's entry")
        .await?;
    Ok(leader)
}

/// The numbers of one client's operations.
#[derive(Default)]
struct Completed {
    gets: u64,
    puts: u64,
}

async fn client(
    id: u64,
    leader: Raft,
    machine: StateMachine,
    mut rng: ChaCha8Rng,
) -> Result<Completed, String> {
    let end = Types::now() + DURATION;
    let mut completed = Completed::default();
    // The log index of the latest version that this client has observed, by key.
    let mut observed = BTreeMap::new();
    while Types::now() < end {
        Types::sleep(THINK).await;
        let number = rng.random_range(1..=KEYS);
        let key = format!("k{number}");
        let index = if rng.random() {
            completed.puts += 1;
            let value = format!("c{id}-{}", completed.puts);
            let written = round_trip(&mut rng, leader.client_write(Put { key, value })).await;
            Some(written.map_err(|error| error.to_string())?.log_id.index)
        } else {
            completed.gets += 1;
            let get = async {
                let confirmed = leader.ensure_linearizable(ReadPolicy::ReadIndex).await;
                confirmed.map(|_| machine.state().data.values.get(&key).cloned())
            };
            let read = round_trip(&mut rng, get).await;
            read.map_err(|error| error.to_string())?
                .map(|version| version.index)
        };
        let earlier = observed.insert(number, index).flatten();
        if index < earlier {
            return Err(format!(
                "c{id} observed k{number} at {index:?} after {earlier:?}"
            ));
        }
    }
    Ok(completed)
}
