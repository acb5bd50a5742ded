//! A key-value and set server on openraft.
//!
//! `server ID IP,IP,...` runs a node, and `server post IP PATH` sends it an administrative request.

mod disk;
mod http;
mod log;
mod machine;
mod network;

use openraft::{BasicNode, Config, SnapshotPolicy, async_runtime::WatchReceiver};
use std::{
    collections::{BTreeMap, BTreeSet},
    error::Error,
    sync::Arc,
    time::Duration,
};
use tokio::net::TcpListener;

openraft::declare_raft_types!(pub Types: D = machine::Command, R = ());

type Raft = openraft::Raft<Types, machine::Machine>;

fn main() -> Result<(), Box<dyn Error>> {
    let args: Vec<String> = std::env::args().skip(1).collect();
    match &args[..] {
        [command, ip, path] if command == "post" => http::post(ip, path),
        [id, ips] => tokio::runtime::Builder::new_current_thread()
            .enable_all()
            .build()?
            .block_on(run(id.parse()?, ips)),
        _ => Err("usage: server ID IP,IP,... | server post IP PATH".into()),
    }
}

async fn run(id: u64, ips: &str) -> Result<(), Box<dyn Error>> {
    let nodes: BTreeMap<u64, BasicNode> = (1..).zip(ips.split(',').map(BasicNode::new)).collect();
    let config = Config {
        heartbeat_interval: 100,
        election_timeout_min: 300,
        election_timeout_max: 600,
        install_snapshot_timeout: 10_000,
        snapshot_policy: SnapshotPolicy::LogsSinceLast(100),
        max_in_snapshot_log_to_keep: 20,
        ..Config::default()
    };
    let (log, machine) = (log::Log::open()?, machine::Machine::open()?);
    let raft = Raft::new(
        id,
        Arc::new(config.validate()?),
        network::Network,
        log,
        machine.clone(),
    )
    .await?;
    let (role, vote) = raft
        .with_raft_state(|state| (state.server_state, *state.vote_ref()))
        .await?;
    println!("starting as {role:?} in term {}", vote.leader_id.term);
    if !raft.is_initialized().await? {
        raft.initialize(nodes.clone()).await?;
    }
    tokio::spawn(network::serve(
        TcpListener::bind(("0.0.0.0", network::PORT)).await?,
        raft.clone(),
    ));
    tokio::spawn(promote_learners(raft.clone(), nodes.into_keys().collect()));
    tokio::spawn(http::serve(raft.clone(), machine));

    let mut metrics = raft.server_metrics();
    let mut last = None;
    loop {
        let (role, term) = {
            let metrics = metrics.borrow_watched();
            (metrics.state, metrics.vote.leader_id.term)
        };
        if last.replace((role, term)) != Some((role, term)) {
            println!("now {role:?} in term {term}");
        }
        if metrics.changed().await.is_err() {
            return Err(format!(
                "Raft has stopped: {:?}",
                raft.metrics().borrow_watched().running_state
            )
            .into());
        }
    }
}

/// Makes every node a voter again after a demotion, and completes a change that an earlier leader began.
async fn promote_learners(raft: Raft, all: BTreeSet<u64>) {
    loop {
        tokio::time::sleep(Duration::from_secs(1)).await;
        let current = raft
            .server_metrics()
            .borrow_watched()
            .membership_config
            .clone();
        if raft.is_leader() && *current.membership().get_joint_config() != [all.clone()] {
            let result = raft.change_membership(all.clone(), true).await;
            println!("changing the voters to {all:?}: {:?}", result.map(drop));
        }
    }
}
