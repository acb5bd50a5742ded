//! One node: its Raft instance and its gRPC services.

use crate::{
    network::Network,
    store::{Log, StateMachine},
    types::{
        Put, TypeConfig,
        pb::{GetReply, GetRequest, Message, PutReply, PutRequest, kv_server, raft_server},
    },
};
use openraft::{
    BasicNode, Config, Raft, SnapshotPolicy,
    error::{CheckIsLeaderError, RaftError},
};
use serde::{Serialize, de::DeserializeOwned};
use squall_host::bug;
use std::{collections::BTreeMap, error::Error, net::SocketAddr, path::Path, sync::Arc};
use tonic::{Request, Response, Status, transport::Server};

/// The error with which a node stops.
pub type BoxError = Box<dyn Error + Send + Sync>;

/// A node that has started.
#[derive(Clone)]
pub struct Node {
    /// The Raft instance, whose metrics show the node's role and progress.
    pub raft: Raft<TypeConfig>,
    /// The node's replica of the data.
    pub state_machine: StateMachine,
    addr: SocketAddr,
}

fn decode<T: DeserializeOwned>(request: Request<Message>) -> Result<T, Status> {
    serde_json::from_slice(&request.into_inner().json)
        .map_err(|e| Status::invalid_argument(e.to_string()))
}

fn encode(result: &impl Serialize) -> Result<Response<Message>, Status> {
    let json = serde_json::to_vec(result).map_err(|e| Status::internal(e.to_string()))?;
    Ok(Response::new(Message { json }))
}

/// Returns the status for a request that had no effect, which the client may retry on another node.
fn not_the_leader() -> Status {
    Status::failed_precondition("not the leader")
}

#[tonic::async_trait]
impl raft_server::Raft for Node {
    async fn append(&self, request: Request<Message>) -> Result<Response<Message>, Status> {
        encode(&self.raft.append_entries(decode(request)?).await)
    }

    async fn vote(&self, request: Request<Message>) -> Result<Response<Message>, Status> {
        encode(&self.raft.vote(decode(request)?).await)
    }

    async fn snapshot(&self, request: Request<Message>) -> Result<Response<Message>, Status> {
        encode(&self.raft.install_snapshot(decode(request)?).await)
    }
}

#[tonic::async_trait]
impl kv_server::Kv for Node {
    async fn get(&self, request: Request<GetRequest>) -> Result<Response<GetReply>, Status> {
        let read_locally = || {
            Ok(Response::new(GetReply {
                value: self
                    .state_machine
                    .state()
                    .values
                    .get(&request.get_ref().key)
                    .copied(),
            }))
        };
        if bug!("stale-read", "any node serves reads from its local state") {
            return read_locally();
        }
        match self.raft.ensure_linearizable().await {
            Ok(_) => read_locally(),
            Err(RaftError::APIError(CheckIsLeaderError::ForwardToLeader(_))) => {
                Err(not_the_leader())
            }
            Err(e) => Err(Status::unavailable(e.to_string())),
        }
    }

    async fn put(&self, request: Request<PutRequest>) -> Result<Response<PutReply>, Status> {
        let PutRequest { key, value } = request.into_inner();
        if !self.raft.metrics().borrow().state.is_leader() {
            return Err(not_the_leader());
        }
        if bug!(
            "ack-before-quorum",
            "a write is acknowledged before it is replicated"
        ) {
            self.raft
                .client_write_ff(Put { key, value })
                .await
                .map_err(|e| Status::unknown(e.to_string()))?;
            return Ok(Response::new(PutReply {}));
        }
        // From here on, an error does not prove that the write failed. openraft also returns
        // `ForwardToLeader` when it drops an entry from this log, but another node may have that
        // entry and commit it as a later leader.
        self.raft
            .client_write(Put { key, value })
            .await
            .map_err(|e| Status::unknown(e.to_string()))?;
        Ok(Response::new(PutReply {}))
    }
}

impl Node {
    /// Starts node `id` from the files in `dir`. Node 1 initializes the cluster with `members` on
    /// its first start.
    ///
    /// # Errors
    /// Fails if the files cannot be opened or Raft cannot start.
    pub async fn start(
        id: u64,
        members: &BTreeMap<u64, SocketAddr>,
        dir: &Path,
    ) -> Result<Node, BoxError> {
        let config = Config {
            heartbeat_interval: 100,
            election_timeout_min: 400,
            election_timeout_max: 800,
            snapshot_policy: SnapshotPolicy::LogsSinceLast(200),
            max_in_snapshot_log_to_keep: 50,
            ..Config::default()
        };
        let (log, state_machine) = (Log::open(dir)?, StateMachine::open(dir)?);
        let raft = Raft::new(
            id,
            Arc::new(config.validate()?),
            Network,
            log,
            state_machine.clone(),
        )
        .await?;
        if id == 1 && !raft.is_initialized().await? {
            let nodes: BTreeMap<u64, BasicNode> = members
                .iter()
                .map(|(id, addr)| (*id, BasicNode::new(addr)))
                .collect();
            raft.initialize(nodes).await?;
        }
        Ok(Node {
            raft,
            state_machine,
            addr: members[&id],
        })
    }

    /// Serves requests until Raft stops.
    ///
    /// # Errors
    /// Fails if the address cannot be bound, or if Raft hits a fatal error, such as a disk error.
    pub async fn serve(self) -> Result<(), BoxError> {
        let mut metrics = self.raft.metrics();
        let router = Server::builder()
            .add_service(raft_server::RaftServer::new(self.clone()))
            .add_service(kv_server::KvServer::new(self.clone()));
        tokio::select! {
            result = squall_host::rpc::serve(router, self.addr) => result?,
            stopped = metrics.wait_for(|metrics| metrics.running_state.is_err()) => {
                stopped?.running_state.clone()?
            }
        }
        Ok(())
    }
}
