//! The gRPC service that handles Raft RPCs from peers.

use super::{
    LogReader, LogSpace, OwnBid, StateMachine,
    activity::Activity,
    beats::{BeatReplyStream, PeerStatus, serve_beats},
    convert::{
        Entry, append_from_pb, append_reply_to_pb, meta_from_pb, transfer_from_pb,
        transfer_reply_to_pb, vote_from_pb, vote_reply_to_pb, vote_request_from_pb, vote_to_pb,
    },
    handle::Raft,
    pending_votes::PendingVotes,
    report::{report_append_reply, report_vote_grant},
    transport::decode_appends,
    types::Types,
};
use crate::{
    bug::Bug,
    member::{ByGroup, by_group},
    pb::raft::{self as pb, raft_server},
};
use bytes::BytesMut;
use futures_util::{Stream, StreamExt, stream};
use openraft::{
    EntryPayload,
    raft::{AppendEntriesRequest, AppendError},
};
use squall_env::{Env, LocalInstant};
use std::{
    future::ready,
    pin::Pin,
    sync::{
        Arc, Mutex,
        atomic::{AtomicBool, Ordering},
    },
    time::Duration,
};
use tonic::{Request, Response, Status, Streaming};

/// The maximum size of a snapshot received from a peer.
const SNAPSHOT_BYTES_MAX: usize = 1 << 30;

/// The time at which this node last accepted a request from its leader. Clones share the value.
#[derive(Clone, Default)]
pub(crate) struct LeaderContact(Arc<Mutex<Option<LocalInstant>>>);

impl LeaderContact {
    fn record<E: Env>(&self) {
        *self.0.lock().expect("mutex poisoned") = Some(E::now());
    }

    /// Returns whether there has been a contact after `time`.
    pub(crate) fn is_after(&self, time: LocalInstant) -> bool {
        *self.0.lock().expect("mutex poisoned") > Some(time)
    }

    /// Returns whether the last contact was less than `time` ago.
    pub(crate) fn within<E: Env>(&self, time: Duration) -> bool {
        self.0
            .lock()
            .expect("mutex poisoned")
            .is_some_and(|at| E::now().since(at) < time)
    }
}

/// The Raft service of one group on this node.
pub(crate) struct RaftService<E: Env> {
    raft: Raft<E>,
    log: LogReader<E>,
    space: Arc<LogSpace<E>>,
    machine: StateMachine<E>,
    leader_contact: LeaderContact,
    votes: PendingVotes,
    bid: OwnBid,
    activity: Activity,
}

impl<E: Env> PeerStatus for RaftService<E> {
    fn vote_term(&self) -> u64 {
        self.log.vote_term()
    }

    fn is_disk_full(&self) -> bool {
        self.space.is_full()
    }

    fn activity(&self) -> &Activity {
        &self.activity
    }

    fn wants_leadership(&self) -> bool {
        self.bid.is_open::<E>(|| self.vote_term())
    }
}

impl<E: Env> Clone for RaftService<E> {
    fn clone(&self) -> Self {
        RaftService {
            raft: self.raft.clone(),
            log: self.log.clone(),
            space: self.space.clone(),
            machine: self.machine.clone(),
            leader_contact: self.leader_contact.clone(),
            votes: self.votes.clone(),
            bid: self.bid.clone(),
            activity: self.activity.clone(),
        }
    }
}

impl<E: Env> RaftService<E> {
    pub(crate) fn new(
        raft: Raft<E>,
        log: LogReader<E>,
        space: Arc<LogSpace<E>>,
        machine: StateMachine<E>,
        leader_contact: LeaderContact,
        votes: PendingVotes,
        bid: OwnBid,
    ) -> Self {
        RaftService {
            raft,
            log,
            space,
            machine,
            leader_contact,
            votes,
            bid,
            activity: Activity::default(),
        }
    }
}

/// Returns the error for entries or snapshots that do not fit on the disk. Heartbeats and votes
/// need almost no space, so they are still accepted.
fn no_space() -> Status {
    Status::resource_exhausted("squall: no space left on this member's disk")
}

/// Estimates the log space that a request's entries need, in bytes.
fn estimated_size<E: Env>(request: &AppendEntriesRequest<Types<E>>) -> usize {
    let payload = |entry: &Entry<E>| {
        if let EntryPayload::Normal(command) = &entry.payload {
            command.0.len()
        } else {
            0
        }
    };
    request
        .entries
        .iter()
        .map(|entry| payload(entry) + 64)
        .sum()
}

pub(super) fn raft_error(error: impl std::fmt::Display) -> Status {
    Status::unavailable(format!("raft: {error}"))
}

#[tonic::async_trait]
impl<E: Env> raft_server::Raft for RaftService<E> {
    type AppendStream = Pin<Box<dyn Stream<Item = Result<pb::AppendReply, Status>> + Send>>;

    async fn append(
        &self,
        request: Request<Streaming<pb::AppendRequest>>,
    ) -> Result<Response<Self::AppendStream>, Status> {
        let (space, rejected) = (self.space.clone(), Arc::new(AtomicBool::new(false)));
        let was_rejected = rejected.clone();
        // Only the responses own the count, because requests may still arrive after they have ended.
        let unanswered = self.activity.begin_call(0);
        let received = Arc::downgrade(&unanswered);
        let admitted = decode_appends::<E>(request.into_inner()).take_while(move |request| {
            let admits = request.entries.is_empty() || space.admits(estimated_size::<E>(request));
            rejected.store(!admits, Ordering::Relaxed);
            if let Some(count) = received.upgrade().filter(|_| admits) {
                count.fetch_add(1, Ordering::Relaxed);
            }
            ready(admits)
        });
        let leader_contact = self.leader_contact.clone();
        let results = self.raft.stream_append(admitted).inspect(move |result| {
            unanswered.fetch_sub(1, Ordering::Relaxed);
            // A log conflict also counts as contact with the leader.
            if !matches!(result, Ok(Err(AppendError::HigherVote(_))) | Err(_)) {
                leader_contact.record::<E>();
            }
        });
        let (machine, bid, log) = (self.machine.clone(), self.bid.clone(), self.log.clone());
        let replies = results.map(move |result| {
            let reply = |r| pb::AppendReply {
                awaited: machine.is_awaited(),
                wants_leadership: bid.is_open::<E>(|| log.vote_term()),
                ..append_reply_to_pb::<E>(&r)
            };
            let reply = result.map(reply).map_err(raft_error)?;
            report_append_reply(machine.observer(), &reply);
            Ok(reply)
        });
        let end = stream::once(async move {
            was_rejected
                .load(Ordering::Relaxed)
                .then(|| Err(no_space()))
        });
        Ok(Response::new(Box::pin(
            replies.chain(end.filter_map(ready)),
        )))
    }

    type BeatStream = BeatReplyStream;

    async fn beat(
        &self,
        request: Request<Streaming<pb::Beats>>,
    ) -> Result<Response<BeatReplyStream>, Status> {
        ByGroup::new(std::iter::once(self.clone()))
            .beat(request)
            .await
    }

    async fn append_once(
        &self,
        request: Request<pb::AppendRequest>,
    ) -> Result<Response<pb::AppendReply>, Status> {
        let request = append_from_pb::<E>(request.into_inner())?;
        if !request.entries.is_empty() && !self.space.admits(estimated_size::<E>(&request)) {
            return Err(no_space());
        }
        let result = self
            .raft
            .append_entries(request)
            .await
            .map_err(raft_error)?;
        if !matches!(result, Err(AppendError::HigherVote(_))) {
            self.leader_contact.record::<E>();
        }
        let reply = append_reply_to_pb::<E>(&result);
        report_append_reply(self.machine.observer(), &reply);
        Ok(Response::new(reply))
    }

    async fn vote(
        &self,
        request: Request<pb::VoteRequest>,
    ) -> Result<Response<pb::VoteReply>, Status> {
        let vote_request = vote_request_from_pb::<E>(request.get_ref(), self.log.vote())?;
        if E::bug(Bug::RemovedCampaigns)
            && planted::is_from_non_member(&self.machine, &vote_request)
        {
            return Err(planted::adopt_term(&self.raft, vote_request).await);
        }
        let reply = self.raft.vote(vote_request).await.map_err(raft_error)?;
        if reply.vote_granted {
            report_vote_grant(self.machine.observer(), request.get_ref());
        }
        Ok(Response::new(vote_reply_to_pb::<E>(&reply)))
    }

    async fn pre_vote(
        &self,
        request: Request<pb::VoteRequest>,
    ) -> Result<Response<pb::VoteReply>, Status> {
        let vote_request = vote_request_from_pb::<E>(request.get_ref(), self.log.vote())?;
        if E::bug(Bug::RemovedCampaigns)
            && planted::is_from_non_member(&self.machine, &vote_request)
        {
            return Ok(Response::new(planted::grant_pre_vote::<E>(&vote_request)));
        }
        let reply = self.raft.pre_vote(vote_request).await.map_err(raft_error)?;
        Ok(Response::new(vote_reply_to_pb::<E>(&reply)))
    }

    async fn install_snapshot(
        &self,
        request: Request<Streaming<pb::SnapshotChunk>>,
    ) -> Result<Response<pb::SnapshotReply>, Status> {
        let mut chunks = request.into_inner();
        let head = chunks
            .message()
            .await?
            .ok_or_else(|| Status::invalid_argument("the snapshot has no header"))?;
        let (Some(vote), Some(meta)) = (&head.vote, &head.meta) else {
            return Err(Status::invalid_argument(
                "the snapshot's first chunk has no vote or no metadata",
            ));
        };
        let (vote, meta) = (vote_from_pb::<E>(vote), meta_from_pb::<E>(meta)?);
        let mut data = BytesMut::new();
        while let Some(chunk) = chunks.message().await? {
            if data.len() + chunk.data.len() > SNAPSHOT_BYTES_MAX {
                return Err(Status::resource_exhausted("the snapshot is too large"));
            }
            data.extend_from_slice(&chunk.data);
        }
        // Check the length, because tonic ends a cancelled request stream just like a complete one.
        if data.len() as u64 != head.length && !E::bug(Bug::SnapshotCutShort) {
            return Err(Status::data_loss(format!(
                "incomplete snapshot: expected {} bytes, received {}",
                head.length,
                data.len()
            )));
        }
        if !self.space.admits(data.len()) {
            return Err(no_space());
        }
        let _call = self.activity.begin_call(1);
        let data = data.freeze();
        if E::bug(Bug::StaleSnapshotInstalls) {
            planted::install_unchecked(&self.machine, &meta, &data).await?;
        }
        let snapshot = openraft::Snapshot {
            meta,
            snapshot: data,
        };
        let reply = self
            .raft
            .install_full_snapshot(vote, snapshot)
            .await
            .map_err(raft_error)?;
        if reply.vote == vote {
            if let Some((vote, last)) = head.vote.zip(head.meta.and_then(|it| it.last_log_id)) {
                self.activity.acknowledge_snapshot(vote, last);
            }
            self.leader_contact.record::<E>();
        }
        Ok(Response::new(pb::SnapshotReply {
            vote: Some(vote_to_pb::<E>(&reply.vote)),
        }))
    }

    async fn transfer_leader(
        &self,
        request: Request<pb::TransferLeaderRequest>,
    ) -> Result<Response<pb::TransferLeaderReply>, Status> {
        self.votes.note_transfer::<E>();
        let reply = self
            .raft
            .handle_transfer_leader(transfer_from_pb::<E>(request.get_ref())?)
            .await
            .map_err(raft_error)?;
        Ok(Response::new(transfer_reply_to_pb::<E>(&reply)))
    }
}

impl<E: Env> raft_server::Raft for ByGroup<RaftService<E>> {
    type AppendStream = <RaftService<E> as raft_server::Raft>::AppendStream;
    type BeatStream = BeatReplyStream;

    fn beat<'s, 'f>(
        &'s self,
        request: Request<Streaming<pb::Beats>>,
    ) -> Pin<Box<dyn Future<Output = Result<Response<BeatReplyStream>, Status>> + Send + 'f>>
    where
        's: 'f,
        Self: 'f,
    {
        let replies: BeatReplyStream = Box::pin(serve_beats(self.clone(), request.into_inner()));
        Box::pin(ready(Ok(Response::new(replies))))
    }

    by_group! {
        append(Streaming<pb::AppendRequest>) -> Self::AppendStream;
        append_once(pb::AppendRequest) -> pb::AppendReply;
        vote(pb::VoteRequest) -> pb::VoteReply;
        pre_vote(pb::VoteRequest) -> pb::VoteReply;
        install_snapshot(Streaming<pb::SnapshotChunk>) -> pb::SnapshotReply;
        transfer_leader(pb::TransferLeaderRequest) -> pb::TransferLeaderReply;
    }
}

/// The faulty code of the planted bugs in this file. None of it runs unless its bug is enabled.
mod planted {
    use super::raft_error;
    use crate::{
        pb::raft as pb,
        raft::{
            Raft, StateMachine,
            convert::{SnapshotMeta, vote_reply_to_pb},
            types::Types,
        },
    };
    use bytes::Bytes;
    use openraft::{
        raft::{VoteRequest, VoteResponse},
        storage::RaftStateMachine as _,
    };
    use openraft_rt::WatchReceiver as _;
    use squall_env::Env;
    use tonic::Status;

    /// Returns whether a vote request comes from a node outside the applied membership.
    pub(super) fn is_from_non_member<E: Env>(
        machine: &StateMachine<E>,
        request: &VoteRequest<Types<E>>,
    ) -> bool {
        let state = machine.state();
        let membership = state.membership.membership();
        let candidate = request.vote.leader_id.voted_for;
        // The membership is empty until the first election.
        membership.nodes().next().is_some() && membership.get_node(&candidate).is_none()
    }

    /// Implements the planted bug `removed-campaigns`: grants a pre-vote without any checks.
    pub(super) fn grant_pre_vote<E: Env>(request: &VoteRequest<Types<E>>) -> pb::VoteReply {
        vote_reply_to_pb::<E>(&VoteResponse {
            vote: request.vote,
            vote_granted: true,
            last_log_id: request.last_log_id,
        })
    }

    /// Implements the planted bug `removed-campaigns`: adopts a candidate's higher term even though
    /// a leader is active. This omits the safeguard in section 4.2.3 of Ongaro's Raft thesis. The
    /// candidate gets an error instead of a vote.
    pub(super) async fn adopt_term<E: Env>(
        raft: &Raft<E>,
        request: VoteRequest<Types<E>>,
    ) -> Status {
        let last_log_id = raft.data_metrics().borrow_watched().last_log;
        let forced = VoteRequest {
            last_log_id,
            leadership_transfer_from: Some(raft.server_metrics().borrow_watched().vote),
            ..request
        };
        let _ = raft.vote(forced).await;
        raft_error("the candidate is not a member")
    }

    /// Implements the planted bug `stale-snapshot-installs`: installs a snapshot without letting
    /// Raft check whether the snapshot is outdated.
    pub(super) async fn install_unchecked<E: Env>(
        machine: &StateMachine<E>,
        meta: &SnapshotMeta<E>,
        data: &Bytes,
    ) -> Result<(), Status> {
        let mut machine = machine.clone();
        let result = machine.install_snapshot(meta, data.clone()).await;
        result.map_err(raft_error)
    }
}
