//! The calls between nodes, as JSON over HTTP. No call is ever repeated here.

use crate::{
    Raft,
    http::{Connection, Message},
    store::{Command, Store},
};
use anyhow::{Result, bail, ensure};
use async_raft::{NodeId, RaftNetwork, raft::*};
use async_trait::async_trait;
use serde::{Serialize, de::DeserializeOwned};
use serde_json::{from_str, to_string};
use std::{
    sync::{Arc, Mutex},
    time::{Duration, Instant},
};
use tokio::{net::TcpStream, time::timeout};

pub const PORT: u16 = 9000;
const TIMEOUT: Duration = Duration::from_secs(1);

struct Peer {
    ip: String,
    /// A call owns its connection until the response has arrived, so a cancelled call closes it.
    idle: Mutex<Vec<Connection>>,
}

pub struct Network {
    peers: Vec<Peer>,
    last_response: Mutex<Instant>,
}

impl Network {
    pub fn new(ips: Vec<String>) -> Self {
        let peer = |ip| Peer {
            ip,
            idle: Mutex::default(),
        };
        Self {
            peers: ips.into_iter().map(peer).collect(),
            last_response: Instant::now().into(),
        }
    }

    /// Returns the time since any peer last responded.
    pub fn silence(&self) -> Duration {
        self.last_response.lock().unwrap().elapsed()
    }

    async fn call<R>(&self, target: NodeId, path: &str, request: impl Serialize) -> Result<R>
    where
        R: DeserializeOwned,
    {
        let peer = &self.peers[target as usize - 1];
        let (first_line, body) = (format!("POST {path} HTTP/1.1"), to_string(&request)?);
        let exchange = async {
            let idle = peer.idle.lock().unwrap().pop();
            let mut connection = match idle {
                Some(connection) => connection,
                None => Connection::new(TcpStream::connect((&*peer.ip, PORT)).await?)?,
            };
            connection.send(&first_line, &body).await?;
            let response = connection.receive().await?;
            peer.idle.lock().unwrap().push(connection);
            *self.last_response.lock().unwrap() = Instant::now();
            ensure!(response.head.starts_with("HTTP/1.1 200"), response.body);
            Ok(from_str(&response.body)?)
        };
        let result = timeout(TIMEOUT, exchange).await?;
        if result.is_err() {
            // The library repeats a failed call at once.
            tokio::time::sleep(Duration::from_millis(50)).await;
        }
        result
    }
}

#[async_trait]
impl RaftNetwork<Command> for Network {
    async fn append_entries(
        &self,
        target: NodeId,
        request: AppendEntriesRequest<Command>,
    ) -> Result<AppendEntriesResponse> {
        self.call(target, "/append", request).await
    }

    async fn install_snapshot(
        &self,
        target: NodeId,
        request: InstallSnapshotRequest,
    ) -> Result<InstallSnapshotResponse> {
        self.call(target, "/snapshot", request).await
    }

    async fn vote(&self, target: NodeId, request: VoteRequest) -> Result<VoteResponse> {
        self.call(target, "/vote", request).await
    }
}

/// Passes a peer's call to the library, and logs all but the routine ones.
pub async fn respond(raft: Raft, store: Arc<Store>, request: Message) -> Result<(u16, String)> {
    let body = match request.route()?.1 {
        "/append" => {
            let call: AppendEntriesRequest<Command> = from_str(&request.body)?;
            let (term, index) = (call.prev_log_term, call.prev_log_index);
            let (leader_term, before) = (call.term, store.end());
            let response = raft.append_entries(call).await?;
            if before.0 == leader_term && store.end() < before {
                println!("warning: the log has lost entries of the current leader");
            }
            if let Some(hint) = &response.conflict_opt {
                let hint = format!("{}/{}", hint.term, hint.index);
                println!("rejected the entries after {term}/{index} with the hint {hint}");
            }
            to_string(&response)?
        }
        "/snapshot" => {
            let call: InstallSnapshotRequest = from_str(&request.body)?;
            let (length, offset, index) = (call.data.len(), call.offset, call.last_included_index);
            println!("received {length} bytes at offset {offset} of snapshot {index}");
            to_string(&raft.install_snapshot(call).await?)?
        }
        "/vote" => {
            let call: VoteRequest = from_str(&request.body)?;
            let (candidate, term) = (call.candidate_id, call.term);
            let (last_term, last_index) = store.end();
            let terms = call.last_log_term.cmp(&last_term);
            let indexes = call.last_log_index.cmp(&last_index);
            let response = raft.vote(call).await?;
            let granted = response.vote_granted;
            println!(
                "vote for {candidate} in term {term}: {granted}; its last term is {terms:?}, index {indexes:?}"
            );
            to_string(&response)?
        }
        path => bail!("unknown call {path}"),
    };
    Ok((200, body))
}
