//! A key-value service written on the ports of `squall-env`: it knows neither tokio's runtime nor a simulator, only an [`Env`].
//!
//! Each key is a register of Attiya, Bar-Noy and Dolev (1995), with several writers. There is no leader. Any node answers: it asks a majority
//! for the newest version, and gives a majority the version that it wrote or is about to answer.

mod log;

/// What is said on the wire.
pub mod pb {
    tonic::include_proto!("quorumkv");
}

use log::{Log, Versions};
use pb::{
    GetAnswer, GetRequest, PutAnswer, PutRequest, Version, kv_server,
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

/// How long a node waits for another one.
const PATIENCE: Duration = Duration::from_secs(1);

struct Node<E: Env> {
    /// What is durable here.
    versions: Mutex<Versions>,
    log: tokio::sync::Mutex<Log<E>>,
    /// The other replicas.
    peers: Vec<ReplicaClient<Channel<E>>>,
    /// Hears of an error of the disk.
    ends: mpsc::UnboundedSender<io::Error>,
}

/// The life of a node: it ends with an error of its disk, or when it cannot listen.
///
/// # Errors
/// Those.
pub async fn run<E: Env>(
    id: u64,
    members: &BTreeMap<u64, SocketAddr>,
    net: E::Net,
    disk: E::Disk,
) -> io::Result<()> {
    let (log, versions) = Log::<E>::open(&disk).await?;
    let options = ChannelOptions {
        default_deadline: Some(PATIENCE),
        ..Default::default()
    };
    let peers = members.iter().filter(|(peer, _)| **peer != id);
    let peers = peers
        .map(|(_, addr)| ReplicaClient::new(Channel::new(net.clone(), *addr, options.clone())))
        .collect();
    let (ends, mut ended) = mpsc::unbounded_channel();
    let node = Arc::new(Node {
        versions: Mutex::new(versions),
        log: tokio::sync::Mutex::new(log),
        peers,
        ends,
    });
    let routes = Routes::new(kv_server::KvServer::new(node.clone()))
        .add_service(replica_server::ReplicaServer::new(node));
    let listener = net.listen(members[&id]).await?;
    tokio::select! {
        biased;
        Some(error) = ended.recv() => Err(error),
        served = serve::<E>(listener, routes, ServerOptions::default()) => served,
    }
}

impl<E: Env> Node<E> {
    fn versions(&self) -> MutexGuard<'_, Versions> {
        self.versions.lock().expect("no panic under this lock")
    }

    fn held(&self, key: &str) -> Version {
        self.versions()
            .get(key)
            .cloned()
            .unwrap_or_else(|| Version {
                key: key.to_string(),
                ..Default::default()
            })
    }

    /// Keeps a version durably, if it is newer, and answers with the newer one of both.
    async fn merge(self: Arc<Self>, version: Version) -> Result<Version, Status> {
        let held = self.held(&version.key);
        if version.place() <= held.place() {
            return Ok(held);
        }
        let mut log = self.log.lock().await;
        if let Err(error) = log.append(&version).await {
            let status = Status::internal(error.to_string());
            drop(self.ends.send(error));
            return Err(status);
        }
        log::merge(&mut self.versions(), version.clone());
        Ok(self.held(&version.key))
    }

    /// Gives a version to every replica. Once so many have answered: the newest one that they hold.
    async fn spread(self: &Arc<Self>, version: Version, answers: usize) -> Result<Version, Status> {
        let (tell, mut told) = mpsc::unbounded_channel();
        let (own, tell_own) = (self.clone().merge(version.clone()), tell.clone());
        drop(E::spawn(async move { drop(tell_own.send(own.await)) }));
        for mut peer in self.peers.iter().cloned() {
            let (version, tell) = (version.clone(), tell.clone());
            drop(E::spawn(async move {
                drop(tell.send(peer.merge(version).await.map(Response::into_inner)))
            }));
        }
        drop(tell);
        let (mut newest, mut missing) = (version, answers);
        while missing > 0 {
            let answer = told
                .recv()
                .await
                .ok_or_else(|| Status::unavailable("too few replicas answer"))?;
            if let Ok(held) = answer {
                missing -= 1;
                newest = if held.place() > newest.place() {
                    held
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
    async fn get(&self, request: Request<GetRequest>) -> Result<Response<GetAnswer>, Status> {
        let key = request.into_inner().key;
        if E::bug(Bug("local-read")) {
            return Ok(Response::new(GetAnswer {
                value: self.held(&key).value,
            }));
        }
        let newest = self
            .spread(
                Version {
                    key,
                    ..Default::default()
                },
                self.majority(),
            )
            .await?;
        // Maybe only one replica has it yet: who reads next must not find an older one.
        if !E::bug(Bug("no-write-back")) {
            self.spread(newest.clone(), self.majority()).await?;
        }
        Ok(Response::new(GetAnswer {
            value: newest.value,
        }))
    }

    async fn put(&self, request: Request<PutRequest>) -> Result<Response<PutAnswer>, Status> {
        let PutRequest { key, value } = request.into_inner();
        let newest = self
            .spread(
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
        self.spread(
            version,
            if E::bug(Bug("ack-early")) {
                1
            } else {
                self.majority()
            },
        )
        .await?;
        Ok(Response::new(PutAnswer {}))
    }
}

#[tonic::async_trait]
impl<E: Env> replica_server::Replica for Arc<Node<E>> {
    async fn merge(&self, request: Request<Version>) -> Result<Response<Version>, Status> {
        // A task: who asked may hang up, and the log must not be left in the middle of a record.
        let merged = E::spawn(self.clone().merge(request.into_inner())).await;
        merged
            .map_err(|error| Status::internal(error.to_string()))?
            .map(Response::new)
    }
}
