//! The system under test: one replica of the ticket service.

use crate::pb::{self, office_client::OfficeClient, office_server};
use squall_env::{Env, LocalInstant, Net};
use squall_history::{NodeId, Observation};
use squall_rpc::{Channel, ChannelOptions, Routes, ServerOptions, serve};
use squall_run::{NodeContext, SimEnv};
use std::{
    collections::BTreeMap,
    sync::{Arc, Mutex, MutexGuard},
    time::Duration,
};
use tonic::{Request, Response, Status};

/// The interval at which a node pings its peers.
pub(crate) const PING_INTERVAL: Duration = Duration::from_millis(100);

/// The time without a message after which a peer is considered dead.
pub(crate) const PEER_TIMEOUT: Duration = PING_INTERVAL.saturating_mul(4);

/// Runs a node until it is killed. Returns an error if the node cannot listen or serve.
pub(crate) async fn run(node: NodeContext) -> Result<(), String> {
    let replica = Replica::new(&node);
    let listener = node
        .net
        .listen(node.members[&node.id])
        .await
        .map_err(|e| e.to_string())?;

    // The `replicas-equal` checker compares the hashes of nodes with the same `applied` index.
    // There is no log, so every node reports index 0 and must end with the same counter.
    let for_probe = replica.clone();
    node.on_probe(move || {
        vec![Observation::Final {
            applied: 0,
            hash: for_probe.state().taken,
        }]
    });
    // `squall replay --until` displays this state.
    let for_display = replica.clone();
    node.on_inspect(move || serde_json::json!({ "taken": for_display.state().taken }));

    drop(SimEnv::spawn(replica.clone().ping_peers()));
    let routes = Routes::default().add_methods(office_server::methods(replica));
    serve::<SimEnv>(listener, routes, ServerOptions::default())
        .await
        .map_err(|e| e.to_string())
}

struct State {
    /// The number of tickets issued, as far as this node knows.
    taken: u64,
    /// The time of the last message from each node.
    last_seen: BTreeMap<NodeId, LocalInstant>,
}

#[derive(Clone)]
struct Replica {
    id: NodeId,
    state: Arc<Mutex<State>>,
    peers: BTreeMap<NodeId, OfficeClient<Channel<SimEnv>>>,
}

impl Replica {
    /// Creates a replica that has issued no tickets and considers all its peers alive.
    fn new(node: &NodeContext) -> Replica {
        let options = ChannelOptions {
            default_deadline: Some(Duration::from_millis(500)),
            ..Default::default()
        };
        let peers = node
            .members
            .iter()
            .filter(|(id, _)| **id != node.id)
            .map(|(id, addr)| {
                let channel = Channel::new(node.net.clone(), *addr, options.clone());
                (*id, OfficeClient::new(channel))
            })
            .collect();
        let now = SimEnv::now();
        let state = State {
            taken: 0,
            last_seen: node.members.keys().map(|id| (*id, now)).collect(),
        };
        Replica {
            id: node.id,
            state: Arc::new(Mutex::new(state)),
            peers,
        }
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.state
            .lock()
            .expect("the state mutex must not be poisoned")
    }

    /// Locks the state, or returns an error if a node with a lower id seems to be alive.
    fn state_if_primary(&self) -> Result<MutexGuard<'_, State>, Status> {
        let (state, now) = (self.state(), SimEnv::now());
        let is_alive = |id: &NodeId| {
            state
                .last_seen
                .get(id)
                .is_some_and(|seen_at| now.since(*seen_at) < PEER_TIMEOUT)
        };
        if self.peers.keys().any(|id| *id < self.id && is_alive(id)) {
            return Err(Status::failed_precondition("not the primary"));
        }
        Ok(state)
    }

    /// Sends a ticket number to every peer without waiting for the responses. Number 0 is a ping.
    fn broadcast(&self, number: u64) {
        for (_, mut peer) in self.peers.clone() {
            let message = pb::Ticket {
                from: self.id.0,
                number,
            };
            drop(SimEnv::spawn(async move { peer.replicate(message).await }));
        }
    }

    async fn ping_peers(self) {
        loop {
            self.broadcast(0);
            SimEnv::sleep(PING_INTERVAL).await;
        }
    }
}

#[tonic::async_trait]
impl office_server::Office for Replica {
    async fn ask(&self, request: Request<pb::AskRequest>) -> Result<Response<pb::Ticket>, Status> {
        let take = request.into_inner().take;
        let number = {
            let mut state = self.state_if_primary()?;
            state.taken += u64::from(take);
            state.taken
        };
        if take {
            self.broadcast(number);
        }
        Ok(Response::new(pb::Ticket {
            from: self.id.0,
            number,
        }))
    }

    async fn replicate(
        &self,
        request: Request<pb::Ticket>,
    ) -> Result<Response<pb::Ticket>, Status> {
        let pb::Ticket { from, number } = request.into_inner();
        let mut state = self.state();
        state.last_seen.insert(NodeId(from), SimEnv::now());
        // Updates can be late or duplicated. Keeping the larger number handles both, but only
        // because no operation decreases the counter.
        state.taken = state.taken.max(number);
        Ok(Response::new(pb::Ticket::default()))
    }
}
