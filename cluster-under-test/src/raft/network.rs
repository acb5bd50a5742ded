//! openraft's network: Raft's messages as gRPC calls over long-lived channels.
//!
//! One channel a peer is shared by replication, heartbeats, votes and snapshots; HTTP/2 keeps their
//! streams apart. Replication is a pipelined bidirectional stream.

use super::{
    beats::Beats,
    convert::{
        SnapshotMeta, Vote, append_reply_from, meta_to, transfer_reply_from, transfer_to,
        vote_from, vote_reply_from, vote_request_to, vote_to,
    },
    heartbeats::Heartbeats,
    pipeline::Pipeline,
    told::Told,
    types::Types,
    wire::{Again, PIPELINE, failed},
};
use crate::Bug;
use crate::{
    member::{PeerUrls, channel_options, of_group, request},
    pb::raft::{self as pb, raft_client::RaftClient},
};
use bytes::Bytes;
use futures_util::{Stream, stream};
use openraft::{
    OptionalSend, RaftNetworkFactory, RaftNetworkV2,
    base::{BoxFuture, BoxStream},
    errors::{NetworkError, RPCError, ReplicationClosed, StreamingError},
    network::{RPCOption, stream_append_sequential},
    raft::{
        AppendEntriesRequest, AppendEntriesResponse, SnapshotResponse, StreamAppendError,
        StreamAppendResult, TransferLeaderRequest, TransferLeaderResponse, VoteRequest,
        VoteResponse,
    },
    type_config::alias::SnapshotOf,
};
use squall_env::Env;
use squall_rpc::Channel;
use std::{
    collections::{BTreeMap, VecDeque},
    future::{Future, poll_fn},
    net::SocketAddr,
    pin::pin,
    sync::{Arc, Mutex},
    task::Poll,
    time::Duration,
};
use tonic::Status;

/// A snapshot travels in pieces of this size.
const CHUNK: usize = 64 << 10;

/// How long somebody waits who has no deadline.
const FOR_EVER: Duration = Duration::from_secs(86_400);

/// The connections over which Raft speaks. The groups of a node share them.
pub(crate) struct Wires<E: Env> {
    net: E::Net,
    cluster_id: u64,
    /// By address: a member may move. The second part tells the planted bug's.
    channels: Mutex<BTreeMap<(SocketAddr, bool), Channel<E>>>,
    /// For what is sent twice; nothing is dialled before that.
    twins: Mutex<BTreeMap<SocketAddr, Channel<E>>>,
    /// The stream that carries the heartbeats of all groups to each peer.
    beats: Mutex<BTreeMap<SocketAddr, Arc<Beats<E>>>>,
    groups: u64,
    /// How long one round trip may take.
    round_trip: Duration,
}

impl<E: Env> Wires<E> {
    pub(crate) fn new(
        net: E::Net,
        cluster_id: u64,
        groups: u64,
        round_trip: Duration,
    ) -> Arc<Self> {
        Arc::new(Wires {
            net,
            cluster_id,
            channels: Mutex::default(),
            twins: Mutex::default(),
            beats: Mutex::default(),
            groups,
            round_trip,
        })
    }

    fn beats(&self, addr: SocketAddr) -> Arc<Beats<E>> {
        let mut beats = self.beats.lock().expect("no panic under this lock");
        beats
            .entry(addr)
            .or_insert_with(|| {
                Arc::new(Beats::new(
                    self.to(addr, false),
                    self.groups,
                    self.round_trip,
                ))
            })
            .clone()
    }

    /// Whether a member of this group has promised its vote for no higher term than this one. Whoever asks has a deadline.
    pub(crate) async fn follows(
        &self,
        addr: SocketAddr,
        group: u64,
        term: u64,
    ) -> Result<bool, Status> {
        self.beats(addr).follows(group, term).await
    }

    /// Returns whether a member of this group has space for its log. The caller must apply a deadline.
    pub(crate) async fn has_space(&self, addr: SocketAddr, group: u64) -> Result<bool, Status> {
        self.beats(addr).has_space(group).await
    }

    fn to(&self, addr: SocketAddr, endless: bool) -> Channel<E> {
        let mut options = channel_options(self.cluster_id, self.round_trip, 2 * self.round_trip);
        if endless {
            options.ping_after = FOR_EVER;
        }
        let mut channels = self.channels.lock().expect("no panic under this lock");
        channels
            .entry((addr, endless))
            .or_insert_with(|| Channel::new(self.net.clone(), addr, options))
            .clone()
    }

    fn twin(&self, addr: SocketAddr) -> Channel<E> {
        let options = || channel_options(self.cluster_id, self.round_trip, 2 * self.round_trip);
        let mut twins = self.twins.lock().expect("no panic under this lock");
        twins
            .entry(addr)
            .or_insert_with(|| Channel::new(self.net.clone(), addr, options()))
            .clone()
    }
}

/// Makes the clients of one group for every peer.
pub(crate) struct Peers<E: Env> {
    pub(crate) wires: Arc<Wires<E>>,
    pub(crate) group: u64,
    /// How long an append may go unanswered before its stream is given up.
    pub(crate) patience: Duration,
    /// How late a peer may be told what is committed where nobody waits for it.
    pub(crate) told_within: Duration,
    pub(crate) told: Told,
}

impl<E: Env> Peers<E> {
    fn peer(&self, node: &PeerUrls, heartbeat: bool) -> Peer<E> {
        // The planted bug has a connection of its own, or the heartbeats on it would find out its death.
        let endless = E::bug(Bug::RpcWithoutDeadline) && !heartbeat;
        let addr = node
            .addr()
            .expect("a member's address is checked before it is one");
        let (patience, pipeline) = if endless {
            (FOR_EVER, 1)
        } else {
            (self.patience, PIPELINE)
        };
        let client = RaftClient::new(of_group(self.wires.to(addr, endless), self.group));
        let again = Again {
            addr,
            client: RaftClient::new(of_group(self.wires.twin(addr), self.group)),
        };
        let heartbeats =
            heartbeat.then(|| Heartbeats::new(self.wires.beats(addr), self.group, patience));
        Peer(Box::new(Way {
            client,
            again,
            patience,
            told_within: self.told_within,
            told: self.told.clone(),
            pipeline,
            heartbeats,
            refused: false,
        }))
    }
}

impl<E: Env> RaftNetworkFactory<Types<E>> for Peers<E> {
    type Network = Peer<E>;

    async fn new_client(&mut self, _target: u64, node: &PeerUrls) -> Peer<E> {
        self.peer(node, false)
    }

    async fn new_heartbeat_client(&mut self, _target: u64, node: &PeerUrls) -> Peer<E> {
        self.peer(node, true)
    }
}

/// One peer, for one purpose. A pointer: openraft has room for several of these wherever it waits, and moves all of that about.
pub(crate) struct Peer<E: Env>(Box<Way<E>>);

/// How it is reached.
struct Way<E: Env> {
    client: RaftClient<Channel<E>>,
    again: Again<E>,
    patience: Duration,
    told_within: Duration,
    told: Told,
    /// How many append requests may be unanswered.
    pipeline: usize,
    /// Present if this client sends heartbeats, and nothing else.
    heartbeats: Option<Heartbeats<E>>,
    /// Whether it did not take a snapshot: a planted bug sends no other.
    refused: bool,
}

impl<E: Env> RaftNetworkV2<Types<E>> for Peer<E> {
    type SnapshotData = Bytes;

    async fn append_entries(
        &mut self,
        rpc: AppendEntriesRequest<Types<E>>,
        option: RPCOption,
    ) -> Result<AppendEntriesResponse<Types<E>>, RPCError<Types<E>>> {
        self.0
            .again
            .append(|| self.0.told.append::<E>(&rpc), option.soft_ttl());
        let append = self.0.told.append::<E>(&rpc);
        let reply = match &mut self.0.heartbeats {
            Some(heartbeats) => heartbeats.send(append, option.soft_ttl()).await,
            None => self
                .0
                .client
                .append_once(request(append, option.soft_ttl()))
                .await
                .map(tonic::Response::into_inner),
        };
        let result = reply
            .and_then(|reply| append_reply_from::<E>(&reply))
            .map_err(failed::<E>)?;
        Ok(match result {
            // The response to an earlier heartbeat may name an earlier entry.
            Ok(matched) if self.0.heartbeats.is_some() || matched == last_of::<E>(&rpc) => {
                AppendEntriesResponse::Success
            }
            Ok(matched) => AppendEntriesResponse::PartialSuccess(matched),
            Err(StreamAppendError::Conflict(_)) => AppendEntriesResponse::Conflict,
            Err(StreamAppendError::HigherVote(vote)) => AppendEntriesResponse::HigherVote(vote),
        })
    }

    fn stream_append<'s, S>(
        &'s mut self,
        input: S,
        option: RPCOption,
    ) -> BoxFuture<
        's,
        Result<
            BoxStream<'s, Result<StreamAppendResult<Types<E>>, RPCError<Types<E>>>>,
            RPCError<Types<E>>,
        >,
    >
    where
        S: Stream<Item = AppendEntriesRequest<Types<E>>> + OptionalSend + Unpin + 'static,
    {
        if self.0.heartbeats.is_some() || E::bug(Bug::OpenraftSequential) {
            return stream_append_sequential(self, input, option);
        }
        let pipeline = Pipeline::<E, S> {
            client: self.0.client.clone(),
            again: self.0.again.clone(),
            patience: self.0.patience,
            depth: self.0.pipeline,
            input: Some(input),
            wire: None,
            sent_at: VecDeque::new(),
            held: None,
            awaited: false,
            of_members: false,
            told_within: self.0.told_within,
            told: self.0.told.clone(),
            timer: None,
            over: false,
        };
        let output = stream::unfold(Box::new(pipeline), |mut pipeline| async move {
            pipeline.next().await.map(|item| (item, pipeline))
        });
        Box::pin(async move { Ok(Box::pin(output) as BoxStream<'s, _>) })
    }

    async fn vote(
        &mut self,
        mut rpc: VoteRequest<Types<E>>,
        option: RPCOption,
    ) -> Result<VoteResponse<Types<E>>, RPCError<Types<E>>> {
        lie::<E>(&mut rpc);
        let (again, limit) = (vote_request_to::<E>(&rpc), option.soft_ttl());
        self.0
            .again
            .maybe(|mut client| async move { client.vote(request(again, limit)).await.map(drop) });
        let reply = self
            .0
            .client
            .vote(request(vote_request_to::<E>(&rpc), option.hard_ttl()))
            .await
            .map_err(failed::<E>)?;
        vote_reply_from::<E>(reply.get_ref()).map_err(failed::<E>)
    }

    async fn pre_vote(
        &mut self,
        mut rpc: VoteRequest<Types<E>>,
        option: RPCOption,
    ) -> Result<VoteResponse<Types<E>>, RPCError<Types<E>>> {
        lie::<E>(&mut rpc);
        let reply = self
            .0
            .client
            .pre_vote(request(vote_request_to::<E>(&rpc), option.hard_ttl()))
            .await
            .map_err(failed::<E>)?;
        vote_reply_from::<E>(reply.get_ref()).map_err(failed::<E>)
    }

    async fn full_snapshot(
        &mut self,
        vote: Vote<E>,
        snapshot: SnapshotOf<Types<E>, Bytes>,
        cancel: impl Future<Output = ReplicationClosed> + OptionalSend + 'static,
        option: RPCOption,
    ) -> Result<SnapshotResponse<Types<E>>, StreamingError<Types<E>>> {
        if self.0.refused && E::bug(Bug::SnapshotNeverAgain) {
            return Err(StreamingError::Network(NetworkError::from_string(
                "it has refused one before",
            )));
        }
        // Until it is answered.
        self.0.refused = true;
        // Time for the install, and for the transfer at a few megabytes a second.
        let deadline =
            option.soft_ttl() + Duration::from_micros(snapshot.snapshot.len() as u64 / 4);
        let chunks = snapshot_chunks::<E>(&vote, &snapshot.meta, snapshot.snapshot);
        // Twice, and so late that the peer is ahead of it.
        let again = chunks.clone();
        self.0.again.maybe(|mut client| async move {
            E::sleep(deadline).await;
            client
                .install_snapshot(request(stream::iter(again), deadline))
                .await
                .map(drop)
        });
        let sending = self
            .0
            .client
            .install_snapshot(request(stream::iter(chunks), deadline));
        let (mut sending, mut cancel) = (pin!(sending), pin!(cancel));
        let reply = poll_fn(|cx| {
            if let Poll::Ready(closed) = cancel.as_mut().poll(cx) {
                return Poll::Ready(Err(StreamingError::Closed(closed)));
            }
            sending.as_mut().poll(cx).map(|reply| {
                reply.map_err(|status| match failed::<E>(status) {
                    RPCError::Unreachable(e) => StreamingError::Unreachable(e),
                    other => StreamingError::Network(NetworkError::from_string(other.to_string())),
                })
            })
        })
        .await?;
        self.0.refused = false;
        let vote = reply.get_ref().vote.as_ref();
        let vote = vote.ok_or_else(|| {
            StreamingError::Network(NetworkError::from_string(
                "a snapshot's answer without a vote",
            ))
        })?;
        Ok(SnapshotResponse {
            vote: vote_from::<E>(vote),
        })
    }

    async fn transfer_leader(
        &mut self,
        req: TransferLeaderRequest<Types<E>>,
        option: RPCOption,
    ) -> Result<TransferLeaderResponse<Types<E>>, RPCError<Types<E>>> {
        if E::bug(Bug::OpenraftTransfer) {
            return Err(failed::<E>(Status::unimplemented("no member takes over")));
        }
        let reply = self
            .0
            .client
            .transfer_leader(request(transfer_to::<E>(&req), option.soft_ttl()))
            .await
            .map_err(failed::<E>)?;
        transfer_reply_from::<E>(reply.get_ref()).map_err(failed::<E>)
    }
}

/// A planted bug: the candidate claims to have what nobody can have yet.
fn lie<E: Env>(rpc: &mut VoteRequest<Types<E>>) {
    if E::bug(Bug::CandidateLies)
        && let Some(last) = &mut rpc.last_log_id
    {
        last.leader_id.term = rpc.vote.leader_id.term;
        last.index += 1_000_000;
    }
}

fn last_of<E: Env>(rpc: &AppendEntriesRequest<Types<E>>) -> Option<super::convert::LogId<E>> {
    rpc.entries.last().map(|e| e.log_id).or(rpc.prev_log_id)
}

fn snapshot_chunks<E: Env>(
    vote: &Vote<E>,
    meta: &SnapshotMeta<E>,
    data: Bytes,
) -> Vec<pb::SnapshotChunk> {
    let length = data.len() as u64;
    let head = pb::SnapshotChunk {
        vote: Some(vote_to::<E>(vote)),
        meta: Some(meta_to::<E>(meta)),
        data: Bytes::new(),
        length,
    };
    let pieces = (0..data.len())
        .step_by(CHUNK)
        .map(|from| pb::SnapshotChunk {
            data: data.slice(from..(from + CHUNK).min(data.len())),
            ..Default::default()
        });
    std::iter::once(head).chain(pieces).collect()
}
