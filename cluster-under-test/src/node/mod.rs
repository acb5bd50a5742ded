//! Starts and stops a node: its Raft groups, gRPC services and background tasks.

mod admin;
mod check_quorum;
mod config;
mod error;
mod full_disk;
mod group;
mod heartbeat;
mod removal;
mod routes;
mod start;

pub use admin::Admin;
pub use config::NodeConfig;
pub use error::StartError;

use crate::{
    member::{ByGroup, cluster_guard, peer_addr, url_addr},
    mvcc::Store,
    observe::Observer,
    pb::{peer::peer_server, raft::raft_server},
    raft::StateMachine,
    service::{AdminService, Lessor, Members, PeerService, Replica, Shards, move_leader},
};
use admin::auto_compact;
use full_disk::transfer_when_full;
use futures_util::future::{join_all, select_all};
use group::{Group, NodeResources};
use heartbeat::send_heartbeats;
use removal::wait_for_removal;
use routes::public_routes;
use squall_env::{Env, Listener, Net};
use squall_rpc::{Routes, ServerOptions, Shutdown, serve};
use start::{had_data, is_empty};
use std::{future::Future, net::SocketAddr, sync::Arc, time::Duration};

/// The time that in-flight calls get to finish when the node stops.
const DRAIN_TIMEOUT: Duration = Duration::from_secs(1);

/// A running node.
pub struct Node<E: Env> {
    /// One replica for each Raft group, in group order.
    replicas: Vec<Replica<E>>,
    stopping: Shutdown,
    transfer_timeout: Duration,
    peers: SocketAddr,
    clients: SocketAddr,
}

impl<E: Env> Node<E> {
    /// Starts a node: recovers its state from disk, binds the listeners and joins the cluster.
    ///
    /// Returns the node and a future that serves requests. The caller must poll the future. If the
    /// node cannot continue, the future completes with the reason.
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
        // Bind first, so that a second process fails before it touches a running node's data.
        let bind = async |addr| {
            net.listen(addr)
                .await
                .map_err(|e| StartError::Listen(addr, e))
        };
        let peer_listener = bind(config.listen_peers).await?;
        let client_listener = if config.listen_clients == config.listen_peers {
            None
        } else {
            Some(bind(config.listen_clients).await?)
        };
        let peers = peer_listener.local_addr();
        let clients = client_listener.as_ref().map_or(peers, Listener::local_addr);
        // Check this before writing anything: a member that has lost its data could vote twice.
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
        let resources = NodeResources::<E>::new(&config, net, disk, observer);
        let mut groups = Vec::new();
        for group in 0..config.groups() {
            groups.push(Group::<E>::start(&config, group, &resources).await?);
        }
        let replicas: Vec<Replica<E>> = groups.iter().map(|group| group.replica.clone()).collect();
        let (shards, replica) = (Shards::new(&replicas), replicas[0].clone());
        let transfer_timeout = 2 * config.election_timeout_max;
        let lessor = Lessor::new(
            shards.clone(),
            config.election_timeout_min,
            config.lease_check,
        );
        let members = Members::of_group(replica.clone());
        let raft = ByGroup::new(groups.iter().map(Group::raft_service));
        let peer = ByGroup::new(replicas.iter().map(|replica| {
            let members = Members::of_group(replica.clone());
            PeerService {
                replica: replica.clone(),
                lessor: lessor.clone(),
                members,
            }
        }));
        let groups_and_logs = groups
            .into_iter()
            .map(|group| (group.replica, group.log))
            .collect();
        let admin = AdminService {
            groups: groups_and_logs,
            shards: shards.clone(),
        };
        let public = public_routes(
            &shards,
            &lessor,
            transfer_timeout,
            config.watch_progress_every,
            config.sessions_max,
            admin,
        );
        let private = |routes: Routes| {
            let guard = cluster_guard(config.cluster_id);
            // The pieces of a moving slot can exceed the size limit for client messages.
            let peer = peer_server::methods(peer).max_decoding_message_size(usize::MAX);
            routes
                .add_methods(raft_server::methods(raft).with_guard(guard.clone()))
                .add_methods(peer.with_guard(guard))
        };
        let (peer_routes, client_routes) = match &client_listener {
            None => (private(public), None),
            Some(_) => (private(Routes::default()), Some(public)),
        };
        // Keep serving peers during shutdown, because this node may have to transfer leadership.
        let stopping = Shutdown::default();
        let options = ServerOptions {
            stopping: stopping.clone(),
            calls,
            ..Default::default()
        };
        let serving = async move {
            match client_listener.zip(client_routes) {
                None => serve::<E>(peer_listener, peer_routes, options).await,
                Some((client_listener, client_routes)) => tokio::select! {
                    biased;
                    result = serve::<E>(peer_listener, peer_routes, Default::default()) => result,
                    result = serve::<E>(client_listener, client_routes, options) => result,
                },
            }
        };
        let (raft_stopped, removal) = (
            select_all(
                replicas
                    .iter()
                    .cloned()
                    .map(|replica| Box::pin(Group::stopped(replica))),
            ),
            wait_for_removal(
                replicas.clone(),
                config.founding.then_some(others),
                transfer_timeout,
            ),
        );
        let service = async move {
            tokio::select! {
                biased;
                (reason, _, _) = raft_stopped => StartError::Raft(reason),
                id = removal => StartError::Removed(id),
                served = serving => match served {
                    Ok(()) => StartError::Raft("the listener closed".to_string()),
                    Err(e) => StartError::Listen(clients, e),
                },
            }
        };
        drop(E::spawn(lessor.run_expiry()));
        for replica in &replicas {
            drop(E::spawn(Members::of_group(replica.clone()).run_promoter()));
            drop(E::spawn(transfer_when_full(
                replica.clone(),
                transfer_timeout,
            )));
        }
        for replica in &replicas[1..] {
            drop(E::spawn(
                Members::of_group(replica.clone()).mirror_membership(replicas[0].clone()),
            ));
        }
        if replicas.len() > 1 {
            drop(E::spawn(shards.clone().run_mover()));
            drop(E::spawn(shards.clone().run_balancer(transfer_timeout)));
        }
        drop(E::spawn(send_heartbeats(
            replicas.clone(),
            config.heartbeat_interval::<E>(),
        )));
        if !config.name.is_empty() {
            drop(E::spawn(members.publish(config.name, config.client_urls)));
        }
        let node = Node {
            replicas,
            stopping,
            transfer_timeout,
            peers,
            clients,
        };
        if let Some((interval, keep)) = config.auto_compaction {
            for replica in &node.replicas {
                drop(E::spawn(auto_compact(replica.clone(), interval, keep)));
            }
        }
        Ok((node, service))
    }

    /// Returns the address on which the node listens for peers.
    pub fn peer_addr(&self) -> SocketAddr {
        self.peers
    }

    /// Returns the address on which the node listens for clients.
    pub fn addr(&self) -> SocketAddr {
        self.clients
    }

    /// Returns a function that calls `read` with each Raft group's applied index and store. The
    /// function stays valid after the node stops.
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
                let state = machine.state();
                read(
                    state.last_applied.as_ref().map_or(0, |id| id.index),
                    &state.store,
                )
            };
            machines.iter().map(of).collect()
        }
    }

    /// Starts a task that calls `report` once per election timeout while group 0 has no leader. The
    /// argument is true if it has had none at any time since the previous call.
    pub fn report_isolation(&self, report: impl Fn(bool) + Send + 'static) {
        drop(E::spawn(self.replicas[0].clone().report_isolation(report)));
    }

    /// Returns a handle for administrative operations. The handle may outlive the node.
    pub fn admin(&self) -> Admin<E> {
        let members = Members::of_node(&Shards::new(&self.replicas));
        Admin {
            members,
            shards: Shards::new(&self.replicas),
            transfer_timeout: self.transfer_timeout,
        }
    }

    /// Stops the node gracefully.
    ///
    /// A leader first tries to transfer leadership. The node then stops accepting client calls and
    /// drains those in flight. Acknowledged writes are already on disk.
    pub async fn stop(self) {
        let hand_over = self.replicas.iter().map(async |replica| {
            if let Some(other) = Members::of_group(replica.clone()).successor() {
                // If the transfer fails, the other members hold an election.
                let _ = move_leader(replica, other, self.transfer_timeout).await;
            }
        });
        join_all(hand_over).await;
        self.stopping.stop::<E>(DRAIN_TIMEOUT).await;
        for replica in &self.replicas {
            let _ = replica.raft.shutdown().await;
        }
    }
}
