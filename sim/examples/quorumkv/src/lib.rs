//! A leaderless key-value service that is generic over [`Env`], so it depends on neither tokio's
//! runtime nor a simulator.
//!
//! Each key is a multi-writer ABD register (Attiya, Bar-Noy and Dolev, 1995). Any node can serve a
//! request. It first fetches the newest version from a majority. Then it sends a majority either
//! the new version (for a write) or the version that it found (for a read).

mod log;

/// The generated gRPC messages and stubs.
pub mod pb {
    tonic::include_proto!("quorumkv");
}

use log::{Log, Versions};
use pb::{
    GetRequest, GetResponse, PutRequest, PutResponse, Version, kv_server,
    replica_client::ReplicaClient, replica_server,
};
use rand_chacha::rand_core::Rng;
use squall_env::{Bug, Env, Net};
use squall_rpc::{Channel, ChannelOptions, Routes, ServerOptions, serve};
use std::{
    collections::BTreeMap,
    io,
    net::SocketAddr,
    sync::{Arc, Mutex, MutexGuard},
    time::Duration,
};
use tokio::sync::mpsc;
use tonic::{Request, Response, Status};

/// The timeout of a request to another replica.
const PEER_TIMEOUT: Duration = Duration::from_secs(1);

struct Node<E: Env> {
    /// The newest durable version of each key on this replica.
    versions: Mutex<Versions>,
    log: tokio::sync::Mutex<Log<E>>,
    /// The other replicas.
    peers: Vec<ReplicaClient<Channel<E>>>,
    /// Reports a disk error to [`run`], which then stops the node.
    disk_errors: mpsc::UnboundedSender<io::Error>,
}

/// Runs node `id` until it fails.
///
/// # Errors
/// Fails after a disk error, or if the node cannot listen on its address.
pub async fn run<E: Env>(
    id: u64,
    members: &BTreeMap<u64, SocketAddr>,
    net: E::Net,
    disk: E::Disk,
) -> io::Result<()> {
    let (log, versions) = Log::<E>::open(&disk).await?;
    let options = ChannelOptions {
        default_deadline: Some(PEER_TIMEOUT),
        ..Default::default()
    };
    let peers = members.iter().filter(|(peer, _)| **peer != id);
    let peers = peers
        .map(|(_, addr)| ReplicaClient::new(Channel::new(net.clone(), *addr, options.clone())))
        .collect();
    let (disk_errors, mut disk_error_receiver) = mpsc::unbounded_channel();
    let node = Arc::new(Node {
        versions: Mutex::new(versions),
        log: tokio::sync::Mutex::new(log),
        peers,
        disk_errors,
    });
    let routes = Routes::new(kv_server::KvServer::new(node.clone()))
        .add_service(replica_server::ReplicaServer::new(node));
    let listener = net.listen(members[&id]).await?;
    tokio::select! {
        biased;
        Some(error) = disk_error_receiver.recv() => Err(error),
        result = serve::<E>(listener, routes, ServerOptions::default()) => result,
    }
}

impl<E: Env> Node<E> {
    fn versions(&self) -> MutexGuard<'_, Versions> {
        self.versions.lock().expect("the mutex is not poisoned")
    }

    fn local_version(&self, key: &str) -> Version {
        self.versions()
            .get(key)
            .cloned()
            .unwrap_or_else(|| Version {
                key: key.to_string(),
                ..Default::default()
            })
    }

    /// Stores `version` durably if it is newer than the local one, and returns the newer of the
    /// two.
    async fn merge(self: Arc<Self>, version: Version) -> Result<Version, Status> {
        let stored = self.local_version(&version.key);
        if version.timestamp() <= stored.timestamp() {
            return Ok(stored);
        }
        let mut log = self.log.lock().await;
        if let Err(error) = log.append(&version).await {
            let status = Status::internal(error.to_string());
            drop(self.disk_errors.send(error));
            return Err(status);
        }
        log::merge(&mut self.versions(), version.clone());
        Ok(self.local_version(&version.key))
    }

    /// Sends `version` to every replica, waits for `quorum` successful responses, and returns the
    /// newest version among them.
    async fn broadcast(
        self: &Arc<Self>,
        version: Version,
        quorum: usize,
    ) -> Result<Version, Status> {
        let (sender, mut receiver) = mpsc::unbounded_channel();
        let (local_merge, local_sender) = (self.clone().merge(version.clone()), sender.clone());
        drop(E::spawn(async move {
            drop(local_sender.send(local_merge.await))
        }));
        for mut peer in self.peers.iter().cloned() {
            let (version, sender) = (version.clone(), sender.clone());
            drop(E::spawn(async move {
                drop(sender.send(peer.merge(version).await.map(Response::into_inner)))
            }));
        }
        drop(sender);
        let (mut newest, mut missing) = (version, quorum);
        while missing > 0 {
            let response = receiver
                .recv()
                .await
                .ok_or_else(|| Status::unavailable("too few replicas answer"))?;
            if let Ok(stored) = response {
                missing -= 1;
                newest = if stored.timestamp() > newest.timestamp() {
                    stored
                } else {
                    newest
                };
            }
        }
        Ok(newest)
    }

    fn majority(&self) -> usize {
        self.peers.len().div_ceil(2) + 1
    }
}

#[tonic::async_trait]
impl<E: Env> kv_server::Kv for Arc<Node<E>> {
    async fn get(&self, request: Request<GetRequest>) -> Result<Response<GetResponse>, Status> {
        let key = request.into_inner().key;
        if E::bug(Bug("local-read")) {
            return Ok(Response::new(GetResponse {
                value: self.local_version(&key).value,
            }));
        }
        let newest = self
            .broadcast(
                Version {
                    key,
                    ..Default::default()
                },
                self.majority(),
            )
            .await?;
        // Only one replica may have this version so far. Write it back to a majority, so that a
        // later read cannot return an older one.
        if !E::bug(Bug("no-write-back")) {
            self.broadcast(newest.clone(), self.majority()).await?;
        }
        Ok(Response::new(GetResponse {
            value: newest.value,
        }))
    }

    async fn put(&self, request: Request<PutRequest>) -> Result<Response<PutResponse>, Status> {
        let PutRequest { key, value } = request.into_inner();
        let newest = self
            .broadcast(
                Version {
                    key: key.clone(),
                    ..Default::default()
                },
                self.majority(),
            )
            .await;
        let newest = newest.map_err(|status| Status::failed_precondition(status.message()))?;
        let version = Version {
            key,
            counter: newest.counter + 1,
            writer: E::rng().next_u64(),
            value: Some(value),
        };
        self.broadcast(
            version,
            if E::bug(Bug("ack-early")) {
                1
            } else {
                self.majority()
            },
        )
        .await?;
        Ok(Response::new(PutResponse {}))
    }
}

#[tonic::async_trait]
impl<E: Env> replica_server::Replica for Arc<Node<E>> {
    async fn merge(&self, request: Request<Version>) -> Result<Response<Version>, Status> {
        // Merge in a separate task, so that a caller that disconnects cannot cancel it halfway
        // through a log record.
        let merged = E::spawn(self.clone().merge(request.into_inner())).await;
        merged
            .map_err(|error| Status::internal(error.to_string()))?
            .map(Response::new)
    }
}
