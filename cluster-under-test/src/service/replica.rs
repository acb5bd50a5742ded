//! The interface between the services and Raft: replicating commands and reading committed state.
//!
//! As in etcd, every node serves every request. Work that needs the leader is forwarded over the
//! `Peer` service, and the response waits until the result is applied locally too. A non-leader
//! rejects a forwarded request, so nothing is forwarded twice.

use crate::{Failpoint, bug::Bug, member::PeerUrls};
use crate::{
    member,
    multiplexer::Multiplexer,
    mvcc::{Applied, AppliedResponse, check_command},
    pb::{
        self,
        etcdserverpb::ResponseHeader,
        internal,
        peer::{self, peer_client::PeerClient},
    },
    raft::{
        AnnouncedCommit, Command, Connections, LeaderContact, LogReader, LogSpace, OwnBid,
        PendingVotes, Raft, StateMachine, Types,
    },
};
use bytes::Bytes;
use openraft::errors::{ClientWriteError, ForwardToLeader, RaftError};
use openraft_rt::WatchReceiver as _;
use prost::Message;
use squall_env::{Env, LocalInstant, timeout, timeout_at};
use squall_rpc::{
    Channel, Pacing,
    outcome::{Certainty, classify},
};
use std::{
    collections::{BTreeMap, BTreeSet},
    net::SocketAddr,
    sync::{Arc, Mutex},
    time::Duration,
};
use tonic::Status;

/// The maximum request size: 1.5 MiB, the default of etcd's `--max-request-bytes`.
pub(crate) const REQUEST_BYTES_MAX: usize = 3 << 19;

/// The initial delay before retrying an operation that needs the leader. The delay doubles on each
/// retry, up to eight times this value. A leader change ends the wait early.
const RETRY_INTERVAL: Duration = Duration::from_millis(20);

/// The connections to other members, by address. The groups of a node share them.
pub(crate) type Channels<E> = Arc<Mutex<BTreeMap<SocketAddr, Channel<E>>>>;

/// The multiplexer for requests that are forwarded to one member.
pub(crate) type Forwarder = Multiplexer<peer::question::Question, peer::answer::Answer>;

/// The shared state of a [`Replica`].
pub(crate) struct ReplicaInner<E: Env> {
    /// The number of the Raft group.
    pub(crate) group: u64,
    pub(crate) id: u64,
    pub(crate) cluster_id: u64,
    /// True if this node publishes its name to the cluster.
    pub(crate) has_name: bool,
    pub(crate) raft: Raft<E>,
    pub(crate) machine: StateMachine<E>,
    pub(crate) space: Arc<LogSpace<E>>,
    pub(crate) log: LogReader<E>,
    pub(crate) connections: Arc<Connections<E>>,
    /// The members that did not respond when this leader last asked them to confirm its term.
    pub(crate) unresponsive: Mutex<BTreeSet<u64>>,
    /// The highest commit index that this node has sent as leader.
    pub(crate) announced_commit: AnnouncedCommit,
    pub(crate) votes: PendingVotes,
    pub(crate) net: E::Net,
    /// The maximum time that this node spends on a request.
    pub(crate) request_timeout: Duration,
    /// The minimum election timeout.
    pub(crate) election_timeout: Duration,
    /// The maximum time that a request waits for a leader.
    pub(crate) leader_wait: Duration,
    /// The time of the last contact with the leader.
    pub(crate) leader_contact: LeaderContact,
    /// The connections to other members, for forwarded requests.
    pub(crate) channels: Channels<E>,
    /// The forwarded requests in flight, by the leader's address.
    pub(crate) forwarders: Mutex<BTreeMap<SocketAddr, Forwarder>>,
    pub(crate) handover: HandoverState,
}

/// The facts from which a member decides to replace a leader that it cannot use
/// ([`super::handover`]).
#[derive(Default)]
pub(crate) struct HandoverState {
    /// The term and the time at which a request first could not be sent to the leader, until that is
    /// examined.
    pub(super) unsent: Mutex<Option<(u64, LocalInstant)>>,
    /// The last time that this member took the leadership because another could not use the leader.
    pub(super) taken_at: Mutex<Option<LocalInstant>>,
    pub(crate) bid: OwnBid,
}

/// One node's handle to a Raft group and its state. Clones share the same state.
pub(crate) struct Replica<E: Env> {
    inner: Arc<ReplicaInner<E>>,
}

impl<E: Env> Clone for Replica<E> {
    fn clone(&self) -> Self {
        Replica {
            inner: self.inner.clone(),
        }
    }
}

impl<E: Env> std::ops::Deref for Replica<E> {
    type Target = ReplicaInner<E>;

    fn deref(&self) -> &ReplicaInner<E> {
        &self.inner
    }
}

/// The result of an applied command, and the position of its log entry.
pub(crate) struct AppliedEntry {
    pub(crate) applied: Applied,
    pub(crate) index: u64,
    pub(crate) term: u64,
    /// An append request from the leader that tells this node that the entry is committed. It is
    /// present only if the command was forwarded to the leader.
    commit_notice: Option<pb::raft::AppendRequest>,
}

/// The failure of an operation that only the leader can perform.
pub(crate) enum LeaderError {
    /// This node is not the leader, and the operation had no effect.
    NotLeader(Option<LeaderHint>),
    /// Any other failure.
    Status(Status),
}

/// The id and address of the presumed leader.
pub(crate) struct LeaderHint {
    pub(super) id: u64,
    pub(super) addr: Option<SocketAddr>,
}

impl LeaderError {
    /// Converts the error to the status that a forwarding member receives.
    pub(crate) fn into_status(self) -> Status {
        match self {
            LeaderError::NotLeader(None) => no_leader(),
            LeaderError::NotLeader(Some(_)) => not_leader(),
            LeaderError::Status(status) => status,
        }
    }
}

// These messages are etcd's, because clients match on them.

pub(crate) fn no_leader() -> Status {
    Status::unavailable("etcdserver: no leader")
}

pub(crate) fn not_leader() -> Status {
    Status::failed_precondition("etcdserver: not leader")
}

pub(crate) fn no_space() -> Status {
    Status::resource_exhausted("etcdserver: mvcc: database space exceeded")
}

pub(crate) fn leader_changed() -> Status {
    Status::unavailable("etcdserver: leader changed")
}

pub(crate) fn timed_out() -> Status {
    Status::unavailable("etcdserver: request timed out")
}

/// Returns the error for a state machine response that does not match its request.
pub(crate) fn unexpected<T>(response: AppliedResponse) -> Result<T, Status> {
    Err(Status::internal(format!(
        "the response type does not match the request: {response:?}"
    )))
}

impl<E: Env> Replica<E> {
    pub(crate) fn new(parts: ReplicaInner<E>) -> Self {
        Replica {
            inner: Arc::new(parts),
        }
    }

    pub(crate) fn header(&self, revision: i64, raft_term: u64) -> Option<ResponseHeader> {
        Some(ResponseHeader {
            cluster_id: self.cluster_id,
            member_id: self.id,
            revision,
            raft_term,
        })
    }

    /// Returns a response header with this node's current revision and term.
    pub(crate) fn header_now(&self) -> Option<ResponseHeader> {
        let state = self.machine.state();
        self.header(state.store.revision(), state.term())
    }

    /// Returns a channel to another member, addressed to this Raft group.
    pub(crate) fn channel(&self, addr: SocketAddr) -> Channel<E> {
        let mut channels = self.channels.lock().expect("mutex poisoned");
        let options = || {
            member::channel_options(
                self.cluster_id,
                member::round_trip_timeout(self.election_timeout),
                self.request_timeout,
            )
        };
        let channel = channels
            .entry(addr)
            .or_insert_with(|| {
                Channel::new(self.net.clone(), addr, options()).with_pacing(self.pacing())
            })
            .clone();
        member::with_group_header(channel, self.group)
    }

    /// Returns the pacing for large requests and responses, which must not delay heartbeats.
    pub(crate) fn pacing(&self) -> Pacing {
        Pacing::new(member::pacing_delay(self.election_timeout))
    }

    /// Returns a client for another member's Peer service.
    pub(crate) fn peer(&self, addr: SocketAddr) -> PeerClient<Channel<E>> {
        // Responses can be large, for example all the keys that a deletion removed.
        PeerClient::new(self.channel(addr)).max_decoding_message_size(usize::MAX)
    }

    /// Runs an operation on the leader. If this node leads, calls `local`. Otherwise calls
    /// `forward` with the leader's address and the remaining time.
    ///
    /// Retries after each failure in which the operation certainly had no effect.
    pub(crate) async fn at_leader<T, H, HF, A, AF>(&self, local: H, forward: A) -> Result<T, Status>
    where
        H: Fn() -> HF,
        HF: Future<Output = Result<T, LeaderError>> + Send,
        A: Fn(SocketAddr, Duration) -> AF,
        AF: Future<Output = Result<T, Status>> + Send,
    {
        let began = E::now();
        let (deadline, until) = (began + self.request_timeout, began + self.leader_wait);
        let mut pause = RETRY_INTERVAL;
        loop {
            let (known_leader, term) = (self.leader(), self.log.vote_term());
            let error = match timeout_at::<E, _>(deadline, local())
                .await
                .map_err(|_| timed_out())?
            {
                Ok(done) => return Ok(done),
                Err(LeaderError::Status(status)) => return Err(status),
                Err(LeaderError::NotLeader(leader)) => leader.filter(|leader| leader.id != self.id),
            };
            let reason = match error.and_then(|leader| leader.addr) {
                None => no_leader(),
                Some(addr) => match forward(addr, deadline.since(E::now())).await {
                    Ok(done) => return Ok(done),
                    Err(status) if classify(&status, &crate::REFUSALS) == Certainty::Unknown => {
                        return Err(unknown_outcome(&status));
                    }
                    Err(status) => status,
                },
            };
            if was_never_sent(&reason) {
                let mut unsent = self.handover.unsent.lock().expect("mutex poisoned");
                unsent.get_or_insert((term, E::now()));
            } else if !is_wrong_leader(&reason) {
                return Err(reason);
            }
            // A node that was never added will not get a leader, so let its clients try another
            // node.
            if E::now() + RETRY_INTERVAL >= until || !self.has_joined() {
                return Err(no_leader());
            }
            _ = timeout_at::<E, _>(
                (E::now() + pause).min(until - RETRY_INTERVAL),
                self.wait_for_leader_change(known_leader),
            )
            .await;
            // Reset the delay after a leader change. A new leader may reject requests, but only
            // briefly.
            pause = if self.leader() == known_leader {
                (2 * pause).min(8 * RETRY_INTERVAL)
            } else {
                RETRY_INTERVAL
            };
        }
    }

    async fn wait_for_leader_change(&self, known_leader: Option<u64>) {
        let mut metrics = self.raft.server_metrics();
        while self.leader() == known_leader {
            // Raft has stopped, so the node is about to exit.
            let Ok(()) = metrics.changed().await else {
                return std::future::pending().await;
            };
        }
    }

    /// Proposes a request, and returns its response once it is applied.
    pub(crate) async fn propose(
        &self,
        request: internal::command::Request,
    ) -> Result<(AppliedResponse, Option<ResponseHeader>), Status> {
        self.propose_in_session(None, request).await
    }

    /// Proposes a request, and returns its response once it is applied. If `session` is set, the
    /// request belongs to that client session.
    pub(crate) async fn propose_in_session(
        &self,
        session: Option<internal::SessionMark>,
        request: internal::command::Request,
    ) -> Result<(AppliedResponse, Option<ResponseHeader>), Status> {
        self.replicate(internal::Command {
            request: Some(request),
            session,
            ..Default::default()
        })
        .await
    }

    /// Replicates `command` through Raft, and returns its response and a response header once it is
    /// applied.
    pub(crate) async fn replicate(
        &self,
        command: internal::Command,
    ) -> Result<(AppliedResponse, Option<ResponseHeader>), Status> {
        let entry = self.write(command).await?;
        Ok((
            entry.applied.result?,
            self.header(entry.applied.revision, entry.term),
        ))
    }

    /// Replicates `command`, and waits until it is applied. A command that the state machine
    /// rejects is not an error here.
    pub(super) async fn write(&self, command: internal::Command) -> Result<AppliedEntry, Status> {
        let bytes = Bytes::from(command.encode_to_vec());
        // The pieces of a moving slot have their own size limit.
        let is_piece = matches!(
            command.request,
            Some(internal::command::Request::SlotStep(_))
        );
        if bytes.len() > REQUEST_BYTES_MAX && !is_piece {
            return Err(Status::invalid_argument("etcdserver: request is too large"));
        }
        check_command(
            command
                .request
                .as_ref()
                .expect("callers always set the request"),
        )?;
        let local = || self.propose_as_leader(Command(bytes.clone()));
        let forward = |leader, time_left| {
            let request = peer::ProposeRequest {
                command: bytes.clone(),
            };
            async move {
                let reply = self.forward_proposal(leader, request, time_left).await?;
                let applied = reply.applied.and_then(Applied::from_wire);
                let applied =
                    applied.ok_or_else(|| Status::internal("invalid response from the leader"))?;
                Ok(AppliedEntry {
                    applied,
                    index: reply.index,
                    term: reply.term,
                    commit_notice: reply.committed,
                })
            }
        };
        let began = E::now();
        let entry = self.at_leader(local, forward).await?;
        // The write has taken effect. Wait so that the client's next read on this node sees it.
        self.wait_applied(
            entry.index,
            entry.commit_notice.clone(),
            began + self.request_timeout,
        )
        .await?;
        Ok(entry)
    }

    /// Appends a command to the log and waits until it is applied. Fails if this node is not the
    /// leader.
    pub(crate) async fn propose_as_leader(
        &self,
        command: Command,
    ) -> Result<AppliedEntry, LeaderError> {
        if !self.space.admits(command.0.len()) {
            return Err(LeaderError::Status(no_space()));
        }
        let entry = self.raft.client_write(command).await.map_err(|e| match e {
            RaftError::APIError(ClientWriteError::ForwardToLeader(to)) => {
                LeaderError::NotLeader(leader_hint::<E>(&to))
            }
            // The leader lost its term after appending the entry, so the outcome is unknown.
            RaftError::APIError(ClientWriteError::LogEntryDiscarded(_)) => {
                LeaderError::Status(leader_changed())
            }
            other => LeaderError::Status(Status::unavailable(format!("etcdserver: {other}"))),
        })?;
        E::failpoint(Failpoint::BeforeReply)
            .await
            .map_err(|e| LeaderError::Status(Status::unavailable(e.to_string())))?;
        let applied = entry.data.0.ok_or_else(|| {
            LeaderError::Status(Status::internal("the command produced no response"))
        })?;
        Ok(AppliedEntry {
            applied,
            index: entry.log_id.index,
            term: entry.log_id.leader_id.term,
            commit_notice: None,
        })
    }

    /// Waits until this node has applied every write that was acknowledged before the call.
    pub(crate) async fn read_barrier(&self) -> Result<(), Status> {
        if E::bug(Bug::StaleRead) {
            return Ok(());
        }
        let began = E::now();
        let forward = |leader, time_left| self.forward_read_index(leader, time_left);
        // A read index request has no effect, so losing one is harmless.
        let local = || async {
            Ok(peer::ReadIndexReply {
                index: self.read_index_as_leader(None).await?,
                committed: None,
            })
        };
        let seen = self.at_leader(local, forward).await?;
        if E::bug(Bug::ReadIndexNoWait) {
            return Ok(());
        }
        self.wait_applied(seen.index, seen.committed, began + self.request_timeout)
            .await
    }

    /// Waits until this node has applied every write that was acknowledged before the call. Unlike
    /// [`Self::read_barrier`], fails if this node is not the leader.
    pub(crate) async fn read_barrier_as_leader(&self) -> Result<(), LeaderError> {
        if E::bug(Bug::StaleRead) {
            return self
                .leader_term()
                .map(drop)
                .ok_or(LeaderError::NotLeader(None));
        }
        let index = self.read_index_as_leader(None).await?;
        timeout::<E, _>(
            self.request_timeout,
            self.machine.wait_applied(index, self.machine.progress()),
        )
        .await
        .map_err(|_| LeaderError::Status(timed_out()))
    }
}

/// Returns the etcd error for a forwarded request whose outcome is unknown.
fn unknown_outcome(status: &Status) -> Status {
    match status.message() {
        text if text.starts_with("etcdserver:") => status.clone(),
        _ => timed_out(),
    }
}

fn was_never_sent(status: &Status) -> bool {
    std::error::Error::source(status).is_some_and(|s| s.is::<squall_rpc::NeverSent>())
}

/// Returns whether a forwarded request was rejected by a non-leader.
fn is_wrong_leader(status: &Status) -> bool {
    [not_leader(), no_leader()]
        .iter()
        .any(|s| s.code() == status.code() && s.message() == status.message())
}

pub(crate) fn leader_hint<E: Env>(to: &ForwardToLeader<Types<E>>) -> Option<LeaderHint> {
    let addr = |node: &PeerUrls| node.addr();
    to.leader_id.map(|id| LeaderHint {
        id,
        addr: to.leader_node.as_ref().and_then(addr),
    })
}
