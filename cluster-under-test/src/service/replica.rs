//! What every service of a node asks of Raft: to replicate a command, and to read what is committed.
//!
//! Every node serves everything, as in etcd: what only the leader can do is asked of it over the `Peer`
//! service, and the answer waits until it is applied here too. Whoever is asked so and does not lead
//! refuses; nobody passes a request on twice.

use crate::{Bug, Failpoint, member::PeerUrls};
use crate::{
    exchange::Exchange,
    member,
    mvcc::{Applied, AppliedResponse, check_command},
    pb::{
        self,
        etcdserverpb::ResponseHeader,
        internal,
        peer::{self, peer_client::PeerClient},
    },
    raft::{Command, Heard, LogReader, LogSpace, Raft, StateMachine, Told, Types, Wires},
};
use bytes::Bytes;
use openraft::errors::{ClientWriteError, ForwardToLeader, RaftError};
use openraft_rt::WatchReceiver as _;
use prost::Message;
use squall_env::{Env, timeout, timeout_at};
use squall_rpc::{
    Channel,
    outcome::{Certainty, classify},
};
use std::{
    collections::{BTreeMap, BTreeSet},
    net::SocketAddr,
    sync::{Arc, Mutex},
    time::Duration,
};
use tonic::Status;

/// etcd: `--max-request-bytes`, 1.5 MiB.
pub(crate) const REQUEST_BYTES_MAX: usize = 3 << 19;

/// The pause before a leader is asked again. It doubles up to eight times that, and ends when another one is known.
const LOOK_AGAIN: Duration = Duration::from_millis(20);

/// The connections to other members, by address. The groups of a node share them.
pub(crate) type Channels<E> = Arc<Mutex<BTreeMap<SocketAddr, Channel<E>>>>;

/// What is asked of one member.
pub(crate) type Asking = Exchange<peer::question::Question, peer::answer::Answer>;

/// What a replica is made of.
pub(crate) struct Parts<E: Env> {
    /// Which Raft group this is.
    pub(crate) group: u64,
    pub(crate) id: u64,
    pub(crate) cluster_id: u64,
    /// Whether this node tells its cluster of itself.
    pub(crate) has_name: bool,
    pub(crate) raft: Raft<E>,
    pub(crate) machine: StateMachine<E>,
    pub(crate) space: Arc<LogSpace<E>>,
    pub(crate) log: LogReader<E>,
    pub(crate) wires: Arc<Wires<E>>,
    /// Which members did not answer when they were asked last whether they still follow.
    pub(crate) silent: Mutex<BTreeSet<u64>>,
    /// What others were told, as the leader.
    pub(crate) told: Told,
    pub(crate) net: E::Net,
    /// How long a request may take inside this node.
    pub(crate) patience: Duration,
    /// After how long without its leader a member stands for election, at the least.
    pub(crate) leaderless: Duration,
    /// How long a leader is looked for.
    pub(crate) looks_for_leader: Duration,
    /// When the leader was heard of.
    pub(crate) heard: Heard,
    /// Where leaders were.
    pub(crate) channels: Channels<E>,
    /// What is asked of them.
    pub(crate) asking: Mutex<BTreeMap<SocketAddr, Asking>>,
}

/// One node's copy of the replicated state, and its way to change it. Clones share it.
pub(crate) struct Replica<E: Env> {
    parts: Arc<Parts<E>>,
}

impl<E: Env> Clone for Replica<E> {
    fn clone(&self) -> Self {
        Replica {
            parts: self.parts.clone(),
        }
    }
}

impl<E: Env> std::ops::Deref for Replica<E> {
    type Target = Parts<E>;

    fn deref(&self) -> &Parts<E> {
        &self.parts
    }
}

/// A command that is applied.
pub(crate) struct Written {
    pub(crate) applied: Applied,
    pub(crate) index: u64,
    pub(crate) term: u64,
    /// That it is committed, where another member says so.
    told: Option<pb::raft::AppendRequest>,
}

/// Why this node did not do what only a leader does.
pub(crate) enum Refused {
    /// Another one leads, or nobody does. Nothing was done.
    NotLeader(Option<Leader>),
    /// Something else.
    Status(Status),
}

/// Who leads, and where it listens.
pub(crate) struct Leader {
    pub(super) id: u64,
    pub(super) addr: Option<SocketAddr>,
}

impl Refused {
    /// For a member that asked.
    pub(crate) fn status(self) -> Status {
        match self {
            Refused::NotLeader(None) => no_leader(),
            Refused::NotLeader(Some(_)) => not_leader(),
            Refused::Status(status) => status,
        }
    }
}

// etcd's texts: clients match on them.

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

/// The state machine answered something else than what it was asked.
pub(crate) fn unexpected<T>(answer: AppliedResponse) -> Result<T, Status> {
    Err(Status::internal(format!(
        "an answer of another kind than the request: {answer:?}"
    )))
}

impl<E: Env> Replica<E> {
    pub(crate) fn new(parts: Parts<E>) -> Self {
        Replica {
            parts: Arc::new(parts),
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

    /// The header of an answer from what this node has applied.
    pub(crate) fn header_now(&self) -> Option<ResponseHeader> {
        let applying = self.machine.applying();
        self.header(applying.store.revision(), applying.term())
    }

    /// To another member.
    pub(crate) fn channel(&self, addr: SocketAddr) -> Channel<E> {
        let mut channels = self.channels.lock().expect("no panic under this lock");
        let options = || {
            member::channel_options(
                self.cluster_id,
                member::round_trip_timeout(self.leaderless),
                self.patience,
            )
        };
        let channel = channels
            .entry(addr)
            .or_insert_with(|| Channel::new(self.net.clone(), addr, options()))
            .clone();
        member::of_group(channel, self.group)
    }

    /// The same, for what is asked of members.
    pub(crate) fn peer(&self, addr: SocketAddr) -> PeerClient<Channel<E>> {
        // What a leader answers may be long: all keys that a deletion removed.
        PeerClient::new(self.channel(addr)).max_decoding_message_size(usize::MAX)
    }

    /// Does `here` what only a leader does; where this node does not lead, asks the one that does,
    /// `there`. While it is certain that nothing was done, a leader is looked for again.
    pub(crate) async fn at_leader<T, H, HF, A, AF>(&self, here: H, there: A) -> Result<T, Status>
    where
        H: Fn() -> HF,
        HF: Future<Output = Result<T, Refused>> + Send,
        A: Fn(SocketAddr, Duration) -> AF,
        AF: Future<Output = Result<T, Status>> + Send,
    {
        let began = E::now();
        let (deadline, until) = (began + self.patience, began + self.looks_for_leader);
        let mut pause = LOOK_AGAIN;
        loop {
            let known = self.leader();
            let refused = match timeout_at::<E, _>(deadline, here())
                .await
                .map_err(|_| timed_out())?
            {
                Ok(done) => return Ok(done),
                Err(Refused::Status(status)) => return Err(status),
                Err(Refused::NotLeader(leader)) => leader.filter(|leader| leader.id != self.id),
            };
            let why = match refused.and_then(|leader| leader.addr) {
                None => no_leader(),
                Some(addr) => match there(addr, deadline.since(E::now())).await {
                    Ok(done) => return Ok(done),
                    Err(status) if classify(&status, &crate::REFUSALS) == Certainty::Unknown => {
                        return Err(lost(&status));
                    }
                    Err(status) => status,
                },
            };
            if !nobody_leads_there(&why) {
                return Err(why);
            }
            // No election gives a leader to a node that was never added, so its clients should move on.
            if E::now() + LOOK_AGAIN >= until || !self.has_joined() {
                return Err(no_leader());
            }
            _ = timeout_at::<E, _>(
                (E::now() + pause).min(until - LOOK_AGAIN),
                self.other_leader(known),
            )
            .await;
            // A new leader may refuse the first attempt, but not for long.
            pause = if self.leader() == known {
                (2 * pause).min(8 * LOOK_AGAIN)
            } else {
                LOOK_AGAIN
            };
        }
    }

    async fn other_leader(&self, known: Option<u64>) {
        let mut metrics = self.raft.server_metrics();
        while self.leader() == known {
            // Raft has ended, and its node is about to.
            let Ok(()) = metrics.changed().await else {
                return std::future::pending().await;
            };
        }
    }

    /// Proposes a command, and answers what it answered when it was applied.
    pub(crate) async fn propose(
        &self,
        request: internal::command::Request,
    ) -> Result<(AppliedResponse, Option<ResponseHeader>), Status> {
        self.propose_in(None, request).await
    }

    /// The same, of a session.
    pub(crate) async fn propose_in(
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

    /// The same, of a whole command.
    pub(crate) async fn replicate(
        &self,
        command: internal::Command,
    ) -> Result<(AppliedResponse, Option<ResponseHeader>), Status> {
        let written = self.write(command).await?;
        Ok((
            written.applied.result?,
            self.header(written.applied.revision, written.term),
        ))
    }

    async fn write(&self, command: internal::Command) -> Result<Written, Status> {
        let bytes = Bytes::from(command.encode_to_vec());
        // A slot that moves is in pieces of its own size.
        let is_piece = matches!(
            command.request,
            Some(internal::command::Request::SlotStep(_))
        );
        if bytes.len() > REQUEST_BYTES_MAX && !is_piece {
            return Err(Status::invalid_argument("etcdserver: request is too large"));
        }
        check_command(command.request.as_ref().expect("just made"))?;
        let here = || self.propose_here(Command(bytes.clone()));
        let there = |leader, left| {
            let request = peer::ProposeRequest {
                command: bytes.clone(),
            };
            async move {
                let reply = self.ask_to_propose(leader, request, left).await?;
                let applied = reply.applied.and_then(Applied::from_wire);
                let applied = applied
                    .ok_or_else(|| Status::internal("a leader's answer that makes no sense"))?;
                Ok(Written {
                    applied,
                    index: reply.index,
                    term: reply.term,
                    told: reply.committed,
                })
            }
        };
        let began = E::now();
        let written = self.at_leader(here, there).await?;
        // It is done, whatever comes now; but a client that reads here is to see it.
        self.seen_here(written.index, written.told.clone(), began + self.patience)
            .await?;
        Ok(written)
    }

    /// As the leader: writes a command to the log, and waits until it is applied.
    pub(crate) async fn propose_here(&self, command: Command) -> Result<Written, Refused> {
        if !self.space.admits(command.0.len()) {
            return Err(Refused::Status(no_space()));
        }
        let written = self.raft.client_write(command).await.map_err(|e| match e {
            RaftError::APIError(ClientWriteError::ForwardToLeader(to)) => {
                Refused::NotLeader(leader::<E>(&to))
            }
            // It was in the log of a leader that lost its term: nobody knows.
            RaftError::APIError(ClientWriteError::LogEntryDiscarded(_)) => {
                Refused::Status(leader_changed())
            }
            other => Refused::Status(Status::unavailable(format!("etcdserver: {other}"))),
        })?;
        E::failpoint(Failpoint::BeforeReply)
            .await
            .map_err(|e| Refused::Status(Status::unavailable(e.to_string())))?;
        let applied = written
            .data
            .0
            .ok_or_else(|| Refused::Status(Status::internal("a command without an answer")))?;
        Ok(Written {
            applied,
            index: written.log_id.index,
            term: written.log_id.leader_id.term,
            told: None,
        })
    }

    /// Waits until a read here sees every write that was acknowledged before it began.
    pub(crate) async fn read_barrier(&self) -> Result<(), Status> {
        if E::bug(Bug::StaleRead) {
            return Ok(());
        }
        let began = E::now();
        let there = |leader, left| self.ask_for_index(leader, left);
        // What a read asks for does no harm if it is lost.
        let here = || async {
            Ok(peer::ReadIndexReply {
                index: self.read_index_here(None).await?,
                committed: None,
            })
        };
        let seen = self.at_leader(here, there).await?;
        if E::bug(Bug::ReadIndexNoWait) {
            return Ok(());
        }
        self.seen_here(seen.index, seen.committed, began + self.patience)
            .await
    }

    /// The same, for a member that asked, or for a service that only the leader gives.
    pub(crate) async fn read_barrier_here(&self) -> Result<(), Refused> {
        if E::bug(Bug::StaleRead) {
            return self.leads().map(drop).ok_or(Refused::NotLeader(None));
        }
        let index = self.read_index_here(None).await?;
        timeout::<E, _>(
            self.patience,
            self.machine.applied(index, self.machine.progress()),
        )
        .await
        .map_err(|_| Refused::Status(timed_out()))
    }
}

/// What a leader did not answer, in etcd's words.
fn lost(status: &Status) -> Status {
    match status.message() {
        text if text.starts_with("etcdserver:") => status.clone(),
        _ => timed_out(),
    }
}

/// Refused since it does not lead, or never sent.
fn nobody_leads_there(status: &Status) -> bool {
    let never_sent =
        std::error::Error::source(status).is_some_and(|s| s.is::<squall_rpc::NeverSent>());
    never_sent
        || [not_leader(), no_leader()]
            .iter()
            .any(|s| s.code() == status.code() && s.message() == status.message())
}

pub(crate) fn leader<E: Env>(to: &ForwardToLeader<Types<E>>) -> Option<Leader> {
    let addr = |node: &PeerUrls| node.addr();
    to.leader_id.map(|id| Leader {
        id,
        addr: to.leader_node.as_ref().and_then(addr),
    })
}
