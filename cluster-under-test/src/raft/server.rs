//! The Raft service: what peers call.

use super::{
    LogReader, LogSpace, StateMachine,
    beats::{Answers, Promises, answer},
    convert::{
        Entry, append_from, append_reply_to, meta_from, transfer_from, transfer_reply_to,
        vote_from, vote_reply_to, vote_request_from, vote_to,
    },
    handle::Raft,
    types::Types,
    wire::decoded,
};
use crate::{
    Bug,
    member::{ByGroup, by_group},
    pb::raft::{self as pb, raft_server},
};
use bytes::BytesMut;
use futures_util::{Stream, StreamExt, stream};
use openraft::{
    EntryPayload,
    raft::{
        AppendEntriesRequest, AppendEntriesResponse, StreamAppendError, VoteRequest, VoteResponse,
    },
    storage::RaftStateMachine,
};
use openraft_rt::WatchReceiver as _;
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

/// A peer's snapshot may not be longer than this.
const SNAPSHOT_MAX: usize = 1 << 30;

/// When this node last took something from whom it takes for its leader. Clones share it.
#[derive(Clone, Default)]
pub(crate) struct Heard(Arc<Mutex<Option<LocalInstant>>>);

impl Heard {
    fn now<E: Env>(&self) {
        *self.0.lock().expect("no panic under this lock") = Some(E::now());
    }

    /// Whether it was within this time.
    pub(crate) fn within<E: Env>(&self, time: Duration) -> bool {
        self.0
            .lock()
            .expect("no panic under this lock")
            .is_some_and(|at| E::now().since(at) < time)
    }
}

/// The Raft service of one node.
pub(crate) struct RaftService<E: Env> {
    raft: Raft<E>,
    log: LogReader<E>,
    space: Arc<LogSpace<E>>,
    machine: StateMachine<E>,
    heard: Heard,
}

impl<E: Env> Promises for RaftService<E> {
    fn promised(&self) -> u64 {
        self.log.promised()
    }

    fn is_disk_full(&self) -> bool {
        self.space.is_full()
    }
}

impl<E: Env> Clone for RaftService<E> {
    fn clone(&self) -> Self {
        RaftService {
            raft: self.raft.clone(),
            log: self.log.clone(),
            space: self.space.clone(),
            machine: self.machine.clone(),
            heard: self.heard.clone(),
        }
    }
}

impl<E: Env> RaftService<E> {
    pub(crate) fn new(
        raft: Raft<E>,
        log: LogReader<E>,
        space: Arc<LogSpace<E>>,
        machine: StateMachine<E>,
        heard: Heard,
    ) -> Self {
        RaftService {
            raft,
            log,
            space,
            machine,
            heard,
        }
    }
}

impl<E: Env> RaftService<E> {
    /// Whether somebody stands for election who is no member.
    fn is_stranger(&self, asked: &VoteRequest<Types<E>>) -> bool {
        let applying = self.machine.applying();
        let membership = applying.membership.membership();
        // Before the first election nobody is known.
        membership.nodes().next().is_some()
            && membership
                .get_node(&asked.vote.leader_id.voted_for)
                .is_none()
    }

    /// A planted bug: the higher term of a stranger counts, as in Raft before its section 4.2.3. It has no vote for that.
    async fn give_way(&self, asked: VoteRequest<Types<E>>) -> Status {
        let last_log_id = self.raft.data_metrics().borrow_watched().last_log;
        let _ = self
            .raft
            .vote(VoteRequest {
                last_log_id,
                leadership_transfer: true,
                ..asked
            })
            .await;
        internal("a vote for whoever is no member")
    }
}

/// This node's disk is full: it takes no more entries. Heartbeats and votes need no space to speak of.
fn no_space() -> Status {
    Status::resource_exhausted("squall: no space left on this member's disk")
}

/// How much space these entries take, roughly.
fn size<E: Env>(request: &AppendEntriesRequest<Types<E>>) -> usize {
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

fn internal(error: impl std::fmt::Display) -> Status {
    Status::unavailable(format!("raft: {error}"))
}

#[tonic::async_trait]
impl<E: Env> raft_server::Raft for RaftService<E> {
    type AppendStream = Pin<Box<dyn Stream<Item = Result<pb::AppendReply, Status>> + Send>>;

    async fn append(
        &self,
        request: Request<Streaming<pb::AppendRequest>>,
    ) -> Result<Response<Self::AppendStream>, Status> {
        let (space, turned_away) = (self.space.clone(), Arc::new(AtomicBool::new(false)));
        let was_turned_away = turned_away.clone();
        let admitted = decoded::<E>(request.into_inner()).take_while(move |request| {
            let admits = request.entries.is_empty() || space.admits(size::<E>(request));
            turned_away.store(!admits, Ordering::Relaxed);
            ready(admits)
        });
        let heard = self.heard.clone();
        let results = self.raft.stream_append(admitted).inspect(move |result| {
            // A conflict is an answer to the leader, too.
            if !matches!(result, Ok(Err(StreamAppendError::HigherVote(_))) | Err(_)) {
                heard.now::<E>();
            }
        });
        let machine = self.machine.clone();
        let replies = results.map(move |result| {
            let reply = |r| pb::AppendReply {
                awaited: machine.is_awaited(),
                ..append_reply_to::<E>(&r)
            };
            result.map(reply).map_err(internal)
        });
        let end = stream::once(async move {
            was_turned_away
                .load(Ordering::Relaxed)
                .then(|| Err(no_space()))
        });
        Ok(Response::new(Box::pin(
            replies.chain(end.filter_map(ready)),
        )))
    }

    type BeatStream = Answers;

    async fn beat(
        &self,
        request: Request<Streaming<pb::Beats>>,
    ) -> Result<Response<Answers>, Status> {
        ByGroup::new(std::iter::once(self.clone()))
            .beat(request)
            .await
    }

    async fn append_once(
        &self,
        request: Request<pb::AppendRequest>,
    ) -> Result<Response<pb::AppendReply>, Status> {
        let request = append_from::<E>(request.into_inner())?;
        if !request.entries.is_empty() && !self.space.admits(size::<E>(&request)) {
            return Err(no_space());
        }
        let (prev, last) = (
            request.prev_log_id,
            request
                .entries
                .last()
                .map(|e| e.log_id)
                .or(request.prev_log_id),
        );
        let result = match self.raft.append_entries(request).await.map_err(internal)? {
            AppendEntriesResponse::Success => Ok(last),
            AppendEntriesResponse::PartialSuccess(matched) => Ok(matched),
            AppendEntriesResponse::Conflict => {
                let at =
                    prev.ok_or_else(|| Status::internal("a conflict before the log's beginning"))?;
                Err(StreamAppendError::<Types<E>>::Conflict(at))
            }
            AppendEntriesResponse::HigherVote(vote) => Err(StreamAppendError::HigherVote(vote)),
        };
        if !matches!(result, Err(StreamAppendError::HigherVote(_))) {
            self.heard.now::<E>();
        }
        Ok(Response::new(append_reply_to::<E>(&result)))
    }

    async fn vote(
        &self,
        request: Request<pb::VoteRequest>,
    ) -> Result<Response<pb::VoteReply>, Status> {
        let asked = vote_request_from::<E>(request.get_ref())?;
        if E::bug(Bug::RemovedCampaigns) && self.is_stranger(&asked) {
            return Err(self.give_way(asked).await);
        }
        let reply = self.raft.vote(asked).await.map_err(internal)?;
        Ok(Response::new(vote_reply_to::<E>(&reply)))
    }

    async fn pre_vote(
        &self,
        request: Request<pb::VoteRequest>,
    ) -> Result<Response<pb::VoteReply>, Status> {
        let asked = vote_request_from::<E>(request.get_ref())?;
        if E::bug(Bug::RemovedCampaigns) && self.is_stranger(&asked) {
            let granted = VoteResponse {
                vote: asked.vote,
                vote_granted: true,
                last_log_id: asked.last_log_id,
            };
            return Ok(Response::new(vote_reply_to::<E>(&granted)));
        }
        let reply = self.raft.pre_vote(asked).await.map_err(internal)?;
        Ok(Response::new(vote_reply_to::<E>(&reply)))
    }

    async fn install_snapshot(
        &self,
        request: Request<Streaming<pb::SnapshotChunk>>,
    ) -> Result<Response<pb::SnapshotReply>, Status> {
        let mut chunks = request.into_inner();
        let head = chunks
            .message()
            .await?
            .ok_or_else(|| Status::invalid_argument("a snapshot without its head"))?;
        let (Some(vote), Some(meta)) = (&head.vote, &head.meta) else {
            return Err(Status::invalid_argument(
                "a snapshot whose first chunk lacks vote or place",
            ));
        };
        let (vote, meta) = (vote_from::<E>(vote), meta_from::<E>(meta)?);
        let mut data = BytesMut::new();
        while let Some(chunk) = chunks.message().await? {
            if data.len() + chunk.data.len() > SNAPSHOT_MAX {
                return Err(Status::resource_exhausted("a snapshot that is too long"));
            }
            data.extend_from_slice(&chunk.data);
        }
        // Where the sender gave up in the middle, its stream ends here as a whole one does (tonic takes a cancelled request for its end).
        if data.len() as u64 != head.length && !E::bug(Bug::SnapshotCutShort) {
            return Err(Status::data_loss(format!(
                "a snapshot of {} bytes of which {} came",
                head.length,
                data.len()
            )));
        }
        if !self.space.admits(data.len()) {
            return Err(no_space());
        }
        let data = data.freeze();
        if E::bug(Bug::StaleSnapshotInstalls) {
            self.machine
                .clone()
                .install_snapshot(&meta, data.clone())
                .await
                .map_err(internal)?;
        }
        let snapshot = openraft::Snapshot {
            meta,
            snapshot: data,
        };
        let reply = self
            .raft
            .install_full_snapshot(vote, snapshot)
            .await
            .map_err(internal)?;
        if reply.vote == vote {
            self.heard.now::<E>();
        }
        Ok(Response::new(pb::SnapshotReply {
            vote: Some(vote_to::<E>(&reply.vote)),
        }))
    }

    async fn transfer_leader(
        &self,
        request: Request<pb::TransferLeaderRequest>,
    ) -> Result<Response<pb::TransferLeaderReply>, Status> {
        let reply = self
            .raft
            .handle_transfer_leader(transfer_from::<E>(request.get_ref())?)
            .await
            .map_err(internal)?;
        Ok(Response::new(transfer_reply_to::<E>(&reply)))
    }
}

impl<E: Env> raft_server::Raft for ByGroup<RaftService<E>> {
    type AppendStream = <RaftService<E> as raft_server::Raft>::AppendStream;
    type BeatStream = Answers;

    fn beat<'s, 'f>(
        &'s self,
        request: Request<Streaming<pb::Beats>>,
    ) -> Pin<Box<dyn Future<Output = Result<Response<Answers>, Status>> + Send + 'f>>
    where
        's: 'f,
        Self: 'f,
    {
        let answers: Answers = Box::pin(answer(self.clone(), request.into_inner()));
        Box::pin(ready(Ok(Response::new(answers))))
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
