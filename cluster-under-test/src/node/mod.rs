//! One node: its log, its state machine, Raft, its services, on one address.

mod admin;
mod check_quorum;
mod config;
mod error;
mod full_disk;
mod group;
mod pulse;
mod removal;
mod routes;
mod start;

pub use admin::Admin;
pub use config::NodeConfig;
pub use error::StartError;

use crate::{
    member::{ByGroup, of_cluster, peer_addr, url_addr},
    mvcc::Store,
    observe::Observer,
    pb::{peer::peer_server, raft::raft_server},
    raft::StateMachine,
    service::{AdminService, Lessor, Members, PeerService, Replica, Shards, move_leader},
};
use admin::compact_now_and_then;
use full_disk::transfer_when_full;
use futures_util::future::{join_all, select_all};
use group::{Group, Shared};
use pulse::keep_beating;
use removal::removed_from_all;
use routes::public_routes;
use squall_env::{Env, Listener, Net};
use squall_rpc::{Routes, ServerOptions, Shutdown, serve};
use start::{had_data, is_empty};
use std::{future::Future, net::SocketAddr, sync::Arc, time::Duration};

/// How long calls that are under way when the node stops may take.
const DRAIN: Duration = Duration::from_secs(1);

/// A running node.
pub struct Node<E: Env> {
    /// Of each of its Raft groups.
    replicas: Vec<Replica<E>>,
    stopping: Shutdown,
    handover: Duration,
    peers: SocketAddr,
    clients: SocketAddr,
}

impl<E: Env> Node<E> {
    /// Opens what the disk holds, listens, and joins its cluster. The second part of the result is the
    /// node's service: it ends, with the reason, when the node cannot go on.
    pub async fn start(
        config: NodeConfig,
        net: E::Net,
        disk: E::Disk,
        observer: Arc<dyn Observer>,
    ) -> Result<(Node<E>, impl Future<Output = StartError> + Send + 'static), StartError> {
        if !config.members.contains_key(&config.id) {
            return Err(StartError::Config(format!(
                "node {} is not a member",
                config.id
            )));
        }
        for urls in config.members.values() {
            urls.split(',')
                .try_for_each(|url| url_addr(url).map(drop))
                .map_err(StartError::Config)?;
        }
        // First of all: whoever else runs here already must not be disturbed.
        let bind = async |addr| {
            net.listen(addr)
                .await
                .map_err(|e| StartError::Listen(addr, e))
        };
        let for_peers = bind(config.listen_peers).await?;
        let for_clients = if config.listen_clients == config.listen_peers {
            None
        } else {
            Some(bind(config.listen_clients).await?)
        };
        let peers = for_peers.local_addr();
        let clients = for_clients.as_ref().map_or(peers, Listener::local_addr);
        // Before anything else is touched: a member that starts in another one's place would vote twice.
        let others = config
            .members
            .iter()
            .filter(|(id, _)| **id != config.id)
            .filter_map(|(_, urls)| peer_addr(urls))
            .collect::<Vec<_>>();
        if !config.founding
            && !others.is_empty()
            && is_empty::<E>(&disk).await?
            && had_data::<E>(&net, &config, &others).await
        {
            return Err(StartError::Lost(config.id));
        }
        let calls = observer.calls();
        let shared = Shared::<E>::new(&config, net, disk, observer);
        let mut groups = Vec::new();
        for group in 0..config.groups() {
            groups.push(Group::<E>::start(&config, group, &shared).await?);
        }
        let replicas: Vec<Replica<E>> = groups.iter().map(|group| group.replica.clone()).collect();
        let (shards, replica) = (Shards::new(&replicas), replicas[0].clone());
        let handover = 2 * config.election_timeout_max;
        let lessor = Lessor::new(
            shards.clone(),
            config.election_timeout_min,
            config.lease_check,
        );
        let members = Members::alone(replica.clone());
        let raft = ByGroup::new(groups.iter().map(Group::raft_service));
        let peer = ByGroup::new(replicas.iter().map(|replica| {
            let members = Members::alone(replica.clone());
            PeerService {
                replica: replica.clone(),
                lessor: lessor.clone(),
                members,
            }
        }));
        let of_groups = groups
            .into_iter()
            .map(|group| (group.replica, group.log))
            .collect();
        let admin = AdminService {
            groups: of_groups,
            shards: shards.clone(),
        };
        let public = public_routes(
            &shards,
            &lessor,
            handover,
            config.watch_progress_every,
            config.sessions_max,
            admin,
        );
        let private = |routes: Routes| {
            let ours = of_cluster(config.cluster_id);
            // A part of the data that moves comes in pieces that may be longer than what clients send.
            let peer = peer_server::methods(peer).max_decoding_message_size(usize::MAX);
            routes
                .add_methods(raft_server::methods(raft).guarded(ours.clone()))
                .add_methods(peer.guarded(ours))
        };
        let (inside, outside) = match &for_clients {
            None => (private(public), None),
            Some(_) => (private(Routes::default()), Some(public)),
        };
        // Peers are served to the end: this node may have to hand over.
        let stopping = Shutdown::default();
        let options = ServerOptions {
            stopping: stopping.clone(),
            calls,
            ..Default::default()
        };
        let serving = async move {
            let inside = std::pin::pin!(serve::<E>(
                for_peers,
                inside,
                if outside.is_none() {
                    options.clone()
                } else {
                    ServerOptions::default()
                }
            ));
            match for_clients.zip(outside) {
                None => inside.await,
                Some((for_clients, outside)) => {
                    let outside = std::pin::pin!(serve::<E>(for_clients, outside, options));
                    futures_util::future::select(inside, outside)
                        .await
                        .factor_first()
                        .0
                }
            }
        };
        let (watching, removal) = (
            select_all(
                replicas
                    .iter()
                    .cloned()
                    .map(|replica| Box::pin(Group::stopped(replica))),
            ),
            removed_from_all(replicas.clone(), handover),
        );
        let service = async move {
            tokio::select! {
                biased;
                (why, _, _) = watching => StartError::Raft(why),
                id = removal => StartError::Removed(id),
                served = serving => match served {
                    Ok(()) => StartError::Raft("the listener ended".to_string()),
                    Err(e) => StartError::Listen(clients, e),
                },
            }
        };
        drop(E::spawn(lessor.keep_watch()));
        for replica in &replicas {
            drop(E::spawn(Members::alone(replica.clone()).keep_watch()));
            drop(E::spawn(transfer_when_full(replica.clone(), handover)));
        }
        for replica in &replicas[1..] {
            drop(E::spawn(
                Members::alone(replica.clone()).follow(replicas[0].clone()),
            ));
        }
        if replicas.len() > 1 {
            drop(E::spawn(shards.clone().keep_moving()));
            drop(E::spawn(shards.clone().keep_balanced(handover)));
        }
        drop(E::spawn(keep_beating(
            replicas.clone(),
            config.beats_every::<E>(),
        )));
        if !config.name.is_empty() {
            drop(E::spawn(members.publish(config.name, config.client_urls)));
        }
        let node = Node {
            replicas,
            stopping,
            handover,
            peers,
            clients,
        };
        if let Some((every, keep)) = config.auto_compaction {
            for replica in &node.replicas {
                drop(E::spawn(compact_now_and_then(replica.clone(), every, keep)));
            }
        }
        Ok((node, service))
    }

    /// Where it listens for its peers.
    pub fn peer_addr(&self) -> SocketAddr {
        self.peers
    }

    /// Where it listens for clients.
    pub fn addr(&self) -> SocketAddr {
        self.clients
    }

    /// Answers what the node has applied in each of its Raft groups, and a hash over the whole store of each. It outlives the node.
    pub fn state_reader(&self) -> impl Fn() -> Vec<(u64, u64)> + Send + 'static {
        self.store_reader(|applied, store| (applied, store.full_hash()))
    }

    /// Reads something of the store of each Raft group, whenever it is asked: `read` is given the last applied index, too.
    pub fn store_reader<T: 'static>(
        &self,
        read: fn(u64, &Store) -> T,
    ) -> impl Fn() -> Vec<T> + Send + 'static {
        let machines: Vec<_> = self
            .replicas
            .iter()
            .map(|replica| replica.machine.clone())
            .collect();
        move || {
            let of = |machine: &StateMachine<E>| {
                let applying = machine.applying();
                read(
                    applying.last_applied.as_ref().map_or(0, |id| id.index),
                    &applying.store,
                )
            };
            machines.iter().map(of).collect()
        }
    }

    /// What an administrator may ask of this node. It outlives the node.
    pub fn admin(&self) -> Admin<E> {
        let members = Members::of(&Shards::new(&self.replicas));
        Admin {
            members,
            shards: Shards::new(&self.replicas),
            handover: self.handover,
        }
    }

    /// Stops: a leader hands over first, if another voter takes it; then clients are told to go elsewhere, and
    /// what they wait for is answered. What was acknowledged is on the disk already.
    pub async fn stop(self) {
        let hand_over = self.replicas.iter().map(async |replica| {
            if let Some(other) = Members::alone(replica.clone()).successor() {
                // Refused, or too late: the others elect one by themselves.
                let _ = move_leader(replica, other, self.handover).await;
            }
        });
        join_all(hand_over).await;
        self.stopping.stop::<E>(DRAIN).await;
        for replica in &self.replicas {
            let _ = replica.raft.shutdown().await;
        }
    }
}
