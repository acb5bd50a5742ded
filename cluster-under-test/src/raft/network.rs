//! openraft's network layer: Raft messages as gRPC calls over long-lived channels.
//!
//! Replication, heartbeats, votes and snapshots share one channel per peer, as separate HTTP/2
//! streams. Replication uses a pipelined bidirectional stream. Entries and snapshots are paced, so
//! that heartbeats and votes do not wait long behind them, and are abandoned only if they stall.

use super::{
    announced_commit::AnnouncedCommit,
    beats::BeatClient,
    bids::ReceivedBids,
    convert::{
        SnapshotMeta, Vote, append_reply_from_pb, log_id_to_pb, meta_to_pb, transfer_reply_from_pb,
        transfer_to_pb, vote_from_pb, vote_reply_from_pb, vote_request_to_pb, vote_to_pb,
    },
    heartbeats::Heartbeats,
    loss::{Finding, LossDetector},
    pending_votes::PendingVotes,
    pipeline::{PeerLink, Pipeline},
    planted,
    report::report_vote_request,
    snapshot_transfers::SnapshotTransfers,
    stall::StallDetector,
    transport::{Duplicator, PIPELINE_DEPTH, rpc_error},
    types::Types,
};
use crate::{
    Limit,
    bug::Bug,
    member::{PeerUrls, channel_options, with_deadline, with_group_header},
    observe::Observer,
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
        AppendEntriesRequest, AppendResult, SnapshotResponse, TransferLeaderRequest,
        TransferLeaderResponse, VoteRequest, VoteResponse,
    },
    type_config::alias::SnapshotOf,
};
use squall_env::Env;
use squall_rpc::{Channel, Pacing};
use std::{
    collections::BTreeMap,
    future::Future,
    net::SocketAddr,
    sync::{Arc, Mutex},
    time::Duration,
};
use tokio::sync::Notify;
use tonic::{Response, Status};

/// A timeout so long that it never fires in practice.
const NO_TIMEOUT: Duration = Duration::from_secs(86_400);

/// The time for which a vote may be late. A voter must sync before it responds, and pings detect a
/// dead one, so this only keeps the requests to a stuck voter from piling up.
const VOTE_GRACE: Duration = Duration::from_secs(300);

/// The connections to peers for Raft traffic. All groups of a node share them.
pub(crate) struct Connections<E: Env> {
    net: E::Net,
    cluster_id: u64,
    /// The channels to peers, keyed by address because a member's address can change. The `bool` in
    /// the key is true for the separate channels that the planted bug `rpc-without-deadline` uses.
    channels: Mutex<BTreeMap<(SocketAddr, bool), Channel<E>>>,
    /// The channels over which a simulation sends duplicates of requests. They connect on first
    /// use.
    duplicate_channels: Mutex<BTreeMap<SocketAddr, Channel<E>>>,
    /// The stream that carries the heartbeats of all groups to each peer.
    beats: Mutex<BTreeMap<SocketAddr, Arc<BeatClient<E>>>>,
    bids: ReceivedBids,
    acknowledgements: planted::Acknowledgements,
    grants: planted::Acknowledgements,
    groups: u64,
    /// The timeout for one network round trip to a peer. It limits connecting, waiting for a ping's
    /// response and opening the heartbeat stream.
    round_trip: Duration,
}

impl<E: Env> Connections<E> {
    pub(crate) fn new(
        net: E::Net,
        cluster_id: u64,
        groups: u64,
        round_trip: Duration,
    ) -> Arc<Self> {
        Arc::new(Connections {
            net,
            cluster_id,
            channels: Mutex::default(),
            duplicate_channels: Mutex::default(),
            beats: Mutex::default(),
            bids: ReceivedBids::default(),
            acknowledgements: Default::default(),
            grants: Default::default(),
            groups,
            round_trip,
        })
    }

    fn beats(&self, addr: SocketAddr) -> Arc<BeatClient<E>> {
        let mut beats = self.beats.lock().expect("mutex poisoned");
        beats
            .entry(addr)
            .or_insert_with(|| {
                Arc::new(BeatClient::new(
                    self.channel(addr, false),
                    self.groups,
                    self.round_trip,
                    self.bids.clone(),
                ))
            })
            .clone()
    }

    /// Returns true if the member at `addr` has not voted in any term after `term` in this Raft
    /// group. The caller must apply a deadline.
    pub(crate) async fn confirms_term(
        &self,
        addr: SocketAddr,
        group: u64,
        term: u64,
    ) -> Result<bool, Status> {
        let beats = self.beats(addr);
        if E::bug(Bug::StaleContact) {
            let confirmed = beats.confirms_term(group, term);
            let appends = self.acknowledgements.of(addr, group);
            return Box::pin(planted::or_earlier(&appends, Ok(true), confirmed)).await;
        }
        beats.confirms_term(group, term).await
    }

    /// Returns whether the member at `addr` has disk space for the log of `group`. The caller must
    /// apply a deadline.
    pub(crate) async fn has_space(&self, addr: SocketAddr, group: u64) -> Result<bool, Status> {
        self.beats(addr).has_space(group).await
    }

    /// Returns the address of a follower that has requested the leadership of `group` since
    /// the last call.
    pub(crate) fn take_bid(&self, group: u64) -> Option<SocketAddr> {
        self.bids.take(group)
    }

    fn channel(&self, addr: SocketAddr, no_deadline: bool) -> Channel<E> {
        let mut options = channel_options(self.cluster_id, self.round_trip, 2 * self.round_trip);
        if no_deadline {
            options.ping_after = NO_TIMEOUT;
        }
        let mut channels = self.channels.lock().expect("mutex poisoned");
        channels
            .entry((addr, no_deadline))
            .or_insert_with(|| Channel::new(self.net.clone(), addr, options))
            .clone()
    }

    fn duplicate_channel(&self, addr: SocketAddr) -> Channel<E> {
        let options = || channel_options(self.cluster_id, self.round_trip, 2 * self.round_trip);
        let mut channels = self.duplicate_channels.lock().expect("mutex poisoned");
        channels
            .entry(addr)
            .or_insert_with(|| Channel::new(self.net.clone(), addr, options()))
            .clone()
    }
}

/// The factory that creates a client for each peer of one Raft group.
pub(crate) struct NetworkFactory<E: Env> {
    pub(crate) connections: Arc<Connections<E>>,
    pub(crate) group: u64,
    /// The time for which an append to a silent peer may make no progress.
    pub(crate) append_timeout: Duration,
    /// The time for which entries and snapshots may delay other traffic.
    pub(crate) pacing_delay: Duration,
    pub(crate) snapshot_transfers: SnapshotTransfers,
    /// The maximum time for which the leader may delay sending a new commit index to a peer that
    /// has not asked for immediate updates.
    pub(crate) commit_delay: Duration,
    pub(crate) announced_commit: AnnouncedCommit,
    pub(crate) votes: PendingVotes,
    pub(crate) observer: Arc<dyn Observer>,
}

impl<E: Env> NetworkFactory<E> {
    fn peer(&self, node: &PeerUrls, heartbeat: bool) -> Peer<E> {
        // The planted bug needs its own connection, or heartbeats would detect that it is dead.
        let no_deadline = E::bug(Bug::RpcWithoutDeadline) && !heartbeat;
        let addr = node
            .addr()
            .expect("peer URLs are validated before a member is added");
        let (append_timeout, pipeline) = if no_deadline {
            (NO_TIMEOUT, 1)
        } else {
            (self.append_timeout, PIPELINE_DEPTH)
        };
        let channel = with_group_header(self.connections.channel(addr, no_deadline), self.group);
        let pacing = Pacing::new(self.pacing_delay);
        let paced = channel.with_pacing(pacing.clone());
        let duplicate_channel = self
            .connections
            .duplicate_channel(addr)
            .with_pacing(Pacing::new(self.pacing_delay));
        let duplicate = Duplicator {
            addr,
            client: RaftClient::new(with_group_header(duplicate_channel, self.group)),
        };
        let heartbeats = heartbeat
            .then(|| Heartbeats::new(self.connections.beats(addr), self.group, append_timeout));
        Peer(Box::new(PeerState {
            link: PeerLink {
                client: RaftClient::new(paced),
                loss: LossDetector::new(
                    self.connections.beats(addr),
                    self.group,
                    pacing.clone(),
                    append_timeout,
                ),
                stall: StallDetector::new(channel, pacing, append_timeout),
                duplicator: duplicate,
                append_timeout,
                commit_delay: self.commit_delay,
                announced_commit: self.announced_commit.clone(),
                group: self.group,
                bids: self.connections.bids.clone(),
                pipeline_depth: pipeline,
                acknowledgements: E::bug(Bug::StaleContact)
                    .then(|| self.connections.acknowledgements.of(addr, self.group)),
            },
            votes: self.votes.clone(),
            observer: self.observer.clone(),
            grants: E::bug(Bug::StaleVoteCounts)
                .then(|| self.connections.grants.of(addr, self.group)),
            snapshot_transfers: self.snapshot_transfers.clone(),
            heartbeats,
            snapshot_failed: false,
        }))
    }
}

impl<E: Env> RaftNetworkFactory<Types<E>> for NetworkFactory<E> {
    type Network = Peer<E>;

    async fn new_client(&mut self, _target: u64, node: &PeerUrls) -> Peer<E> {
        self.peer(node, false)
    }

    async fn new_heartbeat_client(&mut self, _target: u64, node: &PeerUrls) -> Peer<E> {
        self.peer(node, true)
    }
}

/// A client for one peer. It is boxed, because openraft's futures hold several and are moved often.
pub(crate) struct Peer<E: Env>(Box<PeerState<E>>);

struct PeerState<E: Env> {
    link: PeerLink<E>,
    votes: PendingVotes,
    observer: Arc<dyn Observer>,
    /// Notified of each granted vote. `None` unless the planted bug `stale-vote-counts` is enabled.
    grants: Option<Arc<Notify>>,
    snapshot_transfers: SnapshotTransfers,
    /// The heartbeats in flight. This is `Some` only for a client that is dedicated to sending
    /// heartbeats.
    heartbeats: Option<Heartbeats<E>>,
    /// True if the last snapshot transfer did not succeed. Only a planted bug reads this.
    snapshot_failed: bool,
}

impl<E: Env> RaftNetworkV2<Types<E>> for Peer<E> {
    type SnapshotData = Bytes;

    async fn append_entries(
        &mut self,
        rpc: AppendEntriesRequest<Types<E>>,
        option: RPCOption,
    ) -> Result<AppendResult<Types<E>>, RPCError<Types<E>>> {
        self.0.link.duplicator.maybe_append(
            || self.0.link.announced_commit.encode_append::<E>(&rpc),
            option.soft_ttl(),
        );
        let append = self.0.link.announced_commit.encode_append::<E>(&rpc);
        let reply = match &mut self.0.heartbeats {
            Some(heartbeats) => heartbeats.send(append, option.soft_ttl()).await,
            None => self
                .0
                .link
                .client
                .append_once(with_deadline(append, option.soft_ttl()))
                .await
                .map(Response::into_inner),
        };
        let result = reply
            .and_then(|reply| append_reply_from_pb::<E>(&reply))
            .map_err(rpc_error::<E>)?;
        // The response to an earlier heartbeat may name an earlier entry.
        Ok(match self.0.heartbeats {
            Some(_) => result.map(|_| rpc.prev_log_id),
            None => result,
        })
    }

    fn stream_append<'s, S>(
        &'s mut self,
        input: S,
        option: RPCOption,
    ) -> BoxFuture<
        's,
        Result<
            BoxStream<'s, Result<AppendResult<Types<E>>, RPCError<Types<E>>>>,
            RPCError<Types<E>>,
        >,
    >
    where
        S: Stream<Item = AppendEntriesRequest<Types<E>>> + OptionalSend + Unpin + 'static,
    {
        if self.0.heartbeats.is_some() || E::bug(Bug::OpenraftSequential) {
            return stream_append_sequential(self, input, option);
        }
        let pipeline = Pipeline::new(&mut self.0.link, input);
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
        if E::bug(Bug::CandidateLies) {
            planted::overstate_log::<E>(&mut rpc);
        }
        let (duplicate, limit) = (vote_request_to_pb::<E>(&rpc), option.soft_ttl());
        self.0.link.duplicator.maybe_send(|mut client| async move {
            client.vote(with_deadline(duplicate, limit)).await.map(drop)
        });
        let request = with_deadline(vote_request_to_pb::<E>(&rpc), vote_timeout::<E>(&option));
        report_vote_request(&*self.0.observer, request.get_ref());
        let PeerState {
            link,
            votes,
            grants,
            ..
        } = &mut *self.0;
        let call = async { vote_reply_from_pb::<E>(link.client.vote(request).await?.get_ref()) };
        let call = async {
            let Some(grants) = grants else {
                return call.await;
            };
            let assumed = Ok(VoteResponse::new(rpc.vote, None, true));
            let reply = planted::or_earlier(grants, assumed, call).await?;
            if reply.vote_granted {
                grants.notify_waiters();
            }
            Ok(reply)
        };
        votes
            .request::<E, _>(link.duplicator.addr, call)
            .await
            .map_err(rpc_error::<E>)
    }

    async fn pre_vote(
        &mut self,
        mut rpc: VoteRequest<Types<E>>,
        option: RPCOption,
    ) -> Result<VoteResponse<Types<E>>, RPCError<Types<E>>> {
        if E::bug(Bug::CandidateLies) {
            planted::overstate_log::<E>(&mut rpc);
        }
        let sent = E::now();
        let reply = self
            .0
            .link
            .client
            .pre_vote(with_deadline(
                vote_request_to_pb::<E>(&rpc),
                vote_timeout::<E>(&option),
            ))
            .await
            .map_err(rpc_error::<E>)?;
        self.0
            .votes
            .note_pre_vote(self.0.link.duplicator.addr, E::now().since(sent));
        vote_reply_from_pb::<E>(reply.get_ref()).map_err(rpc_error::<E>)
    }

    async fn full_snapshot(
        &mut self,
        vote: Vote<E>,
        snapshot: SnapshotOf<Types<E>, Bytes>,
        cancel: impl Future<Output = ReplicationClosed> + OptionalSend + 'static,
        option: RPCOption,
    ) -> Result<SnapshotResponse<Types<E>>, StreamingError<Types<E>>> {
        if self.0.snapshot_failed && E::bug(Bug::SnapshotNeverAgain) {
            return Err(StreamingError::Network(NetworkError::from_string(
                "the peer rejected an earlier snapshot",
            )));
        }
        // This is reset when the response arrives.
        self.0.snapshot_failed = true;
        let delay = option.soft_ttl();
        let deadline = if E::bug(Bug::FixedSnapshotDeadline) {
            delay + Duration::from_micros(snapshot.snapshot.len() as u64 / 4)
        } else {
            NO_TIMEOUT
        };
        let link = &mut self.0.link;
        // openraft creates a client for each snapshot, and reuses it for the retries.
        link.stall.set_base(delay);
        let _running = self
            .0
            .snapshot_transfers
            .begin(E::now(), link.stall.pacing().clone());
        let chunks = snapshot_chunks::<E>(&vote, &snapshot.meta, snapshot.snapshot);
        let last = snapshot.meta.last_log_id.as_ref().map(log_id_to_pb::<E>);
        let sent_vote = vote_to_pb::<E>(&vote);
        // Delay the duplicate, so that the peer is already ahead of it.
        let duplicate = chunks.clone();
        link.duplicator.maybe_send(|mut client| async move {
            E::sleep(delay).await;
            client
                .install_snapshot(with_deadline(stream::iter(duplicate), delay))
                .await
                .map(drop)
        });
        let sending = link
            .client
            .install_snapshot(with_deadline(stream::iter(chunks), deadline));
        let reply = tokio::select! {
            biased;
            closed = cancel => return Err(StreamingError::Closed(closed)),
            reply = sending => reply,
            finding = link.loss.investigate(E::now(), Some(sent_vote).zip(last)) => match finding {
                Finding::Installed => Ok(Response::new(pb::SnapshotReply { vote: Some(sent_vote) })),
                Finding::Lost => {
                    link.loss.record_loss();
                    Err(Status::deadline_exceeded("the snapshot was lost"))
                }
            },
            () = link.stall.stalled() => {
                Err(Status::deadline_exceeded("the snapshot transfer stalled"))
            }
        };
        let reply = reply.map_err(|status| match rpc_error::<E>(status) {
            RPCError::Unreachable(e) => StreamingError::Unreachable(e),
            other => StreamingError::Network(NetworkError::from_string(other.to_string())),
        })?;
        self.0.snapshot_failed = false;
        let vote = reply.get_ref().vote.as_ref();
        let vote = vote.ok_or_else(|| {
            StreamingError::Network(NetworkError::from_string(
                "the snapshot response has no vote",
            ))
        })?;
        Ok(SnapshotResponse {
            vote: vote_from_pb::<E>(vote),
        })
    }

    async fn transfer_leader(
        &mut self,
        req: TransferLeaderRequest<Types<E>>,
        option: RPCOption,
    ) -> Result<TransferLeaderResponse<Types<E>>, RPCError<Types<E>>> {
        if E::bug(Bug::OpenraftTransfer) {
            return Err(rpc_error::<E>(Status::unimplemented(
                "leadership transfer is not supported",
            )));
        }
        let reply = self
            .0
            .link
            .client
            .transfer_leader(with_deadline(
                transfer_to_pb::<E>(&req),
                vote_timeout::<E>(&option),
            ))
            .await
            .map_err(rpc_error::<E>)?;
        transfer_reply_from_pb::<E>(reply.get_ref()).map_err(rpc_error::<E>)
    }
}

/// Returns the time after which a vote, a pre-vote or a leadership transfer is abandoned.
fn vote_timeout<E: Env>(option: &RPCOption) -> Duration {
    if E::bug(Bug::FixedVoteDeadline) {
        option.hard_ttl()
    } else {
        option.hard_ttl() + VOTE_GRACE
    }
}

fn snapshot_chunks<E: Env>(
    vote: &Vote<E>,
    meta: &SnapshotMeta<E>,
    data: Bytes,
) -> Vec<pb::SnapshotChunk> {
    let length = data.len() as u64;
    let head = pb::SnapshotChunk {
        vote: Some(vote_to_pb::<E>(vote)),
        meta: Some(meta_to_pb::<E>(meta)),
        data: Bytes::new(),
        length,
    };
    let chunk_bytes = Limit::SNAPSHOT_CHUNK_BYTES.get::<E>();
    let pieces = (0..data.len())
        .step_by(chunk_bytes)
        .map(|from| pb::SnapshotChunk {
            data: data.slice(from..(from + chunk_bytes).min(data.len())),
            ..Default::default()
        });
    std::iter::once(head).chain(pieces).collect()
}
