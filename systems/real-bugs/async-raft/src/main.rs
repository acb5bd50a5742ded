//! Registers and sets over HTTP, on async-raft. Usage: server ID IP,IP,...
//!
//! Status 421 means that a request had no effect, and 500 that its outcome is unknown.

mod http;
mod journal;
mod network;
mod store;

use anyhow::{Context, Result};
use async_raft::{
    ClientWriteError, Config, SnapshotPolicy, State, error::InitializeError,
    raft::ClientWriteRequest,
};
use network::Network;
use std::{fmt::Display, sync::Arc, time::Duration};
use store::{Command, Done, Store};
use tokio::net::TcpListener;

type Raft = async_raft::Raft<Command, Done, Network, Store>;

const CLIENT_PORT: u16 = 8080;
const ELECTION_TIMEOUT_MS: u64 = 400;

fn fatal(error: impl Display) -> ! {
    eprintln!("fatal: {error:#}");
    std::process::exit(1)
}

#[tokio::main(flavor = "current_thread")]
async fn main() {
    run().await.unwrap_or_else(|error| fatal(error));
}

async fn run() -> Result<()> {
    let argument = |n| {
        std::env::args()
            .nth(n)
            .context("usage: server ID IP,IP,...")
    };
    let id: u64 = argument(1)?.parse()?;
    let ips: Vec<String> = argument(2)?.split(',').map(Into::into).collect();
    let ip = ips[id as usize - 1].clone();
    let members = (1..=ips.len() as u64).collect();
    let config = Config::build("async-raft".into())
        .heartbeat_interval(100)
        .election_timeout_min(ELECTION_TIMEOUT_MS)
        .election_timeout_max(2 * ELECTION_TIMEOUT_MS)
        .snapshot_policy(SnapshotPolicy::LogsSinceLast(200))
        .validate()?;
    let store = Arc::new(Store::open(id)?);
    let network = Arc::new(Network::new(ips));
    let raft = Raft::new(id, Arc::new(config), network.clone(), store.clone());
    match raft.initialize(members).await {
        Ok(()) | Err(InitializeError::NotAllowed) => {}
        Err(error) => return Err(error.into()),
    }

    let listener = TcpListener::bind((&*ip, network::PORT)).await?;
    let (node, shared) = (raft.clone(), store.clone());
    tokio::spawn(http::serve(listener, move |request| {
        network::respond(node.clone(), shared.clone(), request)
    }));
    let listener = TcpListener::bind((&*ip, CLIENT_PORT)).await?;
    let node = raft.clone();
    tokio::spawn(http::serve(listener, move |request| {
        respond(node.clone(), store.clone(), network.clone(), request)
    }));

    let mut metrics = raft.metrics();
    let mut last = None;
    while metrics.changed().await.is_ok() {
        let now = metrics.borrow().clone();
        let (state, term) = (now.state, now.current_term);
        if state == State::Shutdown {
            break;
        }
        if last.replace((state, term)) != Some((state, term)) {
            let index = now.last_log_index;
            println!("now {state:?} in term {term}, last index {index}");
        }
    }
    raft.shutdown().await?;
    fatal("the library has shut down")
}

async fn respond(
    raft: Raft,
    store: Arc<Store>,
    network: Arc<Network>,
    request: http::Message,
) -> Result<(u16, String)> {
    let (method, key) = request.route()?;
    if method == "GET" {
        return Ok(match raft.client_read().await {
            Ok(()) => {
                if network.silence() > Duration::from_millis(ELECTION_TIMEOUT_MS) {
                    println!("warning: serving a read, although no peer responds");
                }
                (200, store.get(key))
            }
            Err(error) => (421, error.to_string()),
        });
    }
    let command = Command {
        key: key.into(),
        append: method == "POST",
        value: request.body,
    };
    match raft.client_write(ClientWriteRequest::new(command)).await {
        Ok(_) => Ok((200, String::new())),
        Err(ClientWriteError::ForwardToLeader(..)) => Ok((421, "not the leader".into())),
        Err(error) => Err(error.into()),
    }
}
