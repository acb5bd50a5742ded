//! A network that passes messages as values: a request is a function call between two delays.

use crate::{
    load::LATENCY_MS,
    state_machine::{Data, StateMachine},
    types::Types,
};
use openraft::{
    EmptyNode, RaftNetworkFactory, RaftNetworkV2,
    alias::{SnapshotOf, VoteOf},
    errors::{RPCError, ReplicationClosed, StreamingError, Unreachable},
    network::RPCOption,
    raft::{AppendEntriesRequest, AppendResult, SnapshotResponse, VoteRequest, VoteResponse},
    type_config::TypeConfigExt as _,
};
use rand::{RngExt as _, SeedableRng as _};
use rand_chacha::ChaCha8Rng;
use std::{
    error::Error,
    sync::{Arc, OnceLock},
    time::Duration,
};

pub type Raft = openraft::Raft<Types, StateMachine>;

/// The nodes of a cluster, indexed by their ids. They are set once all have been created.
pub type Nodes = Arc<OnceLock<Vec<Raft>>>;

/// Runs `request` on a remote node, with a random latency in each direction.
pub async fn round_trip<T>(rng: &mut ChaCha8Rng, request: impl Future<Output = T>) -> T {
    Types::sleep(Duration::from_millis(rng.random_range(LATENCY_MS))).await;
    let response = request.await;
    Types::sleep(Duration::from_millis(rng.random_range(LATENCY_MS))).await;
    response
}

/// One node's access to the others.
pub struct Network {
    pub nodes: Nodes,
    pub rng: ChaCha8Rng,
}

impl RaftNetworkFactory<Types> for Network {
    type Network = Peer;

    async fn new_client(&mut self, target: u64, _: &EmptyNode) -> Peer {
        let nodes = self.nodes.get().expect("the cluster is initialized last");
        Peer {
            raft: nodes[target as usize].clone(),
            rng: ChaCha8Rng::from_rng(&mut self.rng),
        }
    }
}

/// A link to one node.
pub struct Peer {
    raft: Raft,
    rng: ChaCha8Rng,
}

fn stopped(error: impl Error + 'static) -> Unreachable<Types> {
    Unreachable::new(&error)
}

impl RaftNetworkV2<Types> for Peer {
    type SnapshotData = Data;

    async fn append_entries(
        &mut self,
        request: AppendEntriesRequest<Types>,
        _: RPCOption,
    ) -> Result<AppendResult<Types>, RPCError<Types>> {
        let response = round_trip(&mut self.rng, self.raft.append_entries(request)).await;
        Ok(response.map_err(stopped)?)
    }

    async fn vote(
        &mut self,
        request: VoteRequest<Types>,
        _: RPCOption,
    ) -> Result<VoteResponse<Types>, RPCError<Types>> {
        let response = round_trip(&mut self.rng, self.raft.vote(request)).await;
        Ok(response.map_err(stopped)?)
    }

    async fn full_snapshot(
        &mut self,
        vote: VoteOf<Types>,
        snapshot: SnapshotOf<Types, Data>,
        _: impl Future<Output = ReplicationClosed> + Send + 'static,
        _: RPCOption,
    ) -> Result<SnapshotResponse<Types>, StreamingError<Types>> {
        let install = self.raft.install_full_snapshot(vote, snapshot);
        Ok(round_trip(&mut self.rng, install).await.map_err(stopped)?)
    }
}
