//! Conversions between openraft's types and protobuf. An absent message field maps to `None`.

use super::types::{Command, Types};
use crate::{member::PeerUrls, observe::LogMark, pb::raft as pb};
use openraft::{
    EntryPayload, Membership, StoredMembership,
    raft::{
        AppendEntriesRequest, AppendError, AppendResult, TransferLeaderRequest,
        TransferLeaderResponse, VoteRequest, VoteResponse,
    },
    type_config::alias::{EntryOf, LogIdOf, SnapshotMetaOf, VoteOf},
};
use prost::Message;
use squall_collections::Collect;
use squall_env::Env;
use std::collections::{BTreeMap, BTreeSet};
use tonic::Status;

pub type LogId<E> = LogIdOf<Types<E>>;
pub type Vote<E> = VoteOf<Types<E>>;
pub type Entry<E> = EntryOf<Types<E>>;
pub type SnapshotMeta<E> = SnapshotMetaOf<Types<E>>;

/// Returns the error for a peer message that lacks a required field.
fn missing(what: &str) -> Status {
    Status::invalid_argument(format!("raft message without {what}"))
}

pub fn log_id_to_pb<E: Env>(id: &LogId<E>) -> pb::LogId {
    pb::LogId {
        term: id.leader_id.term,
        index: id.index,
    }
}

pub fn log_id_from_pb<E: Env>(id: &pb::LogId) -> LogId<E> {
    LogId::<E>::new_term_index(id.term, id.index)
}

pub fn vote_to_pb<E: Env>(vote: &Vote<E>) -> pb::VoteState {
    pb::VoteState {
        term: vote.leader_id.term,
        voted_for: vote.leader_id.voted_for,
        committed: vote.committed,
    }
}

pub fn vote_from_pb<E: Env>(vote: &pb::VoteState) -> Vote<E> {
    if vote.committed {
        Vote::<E>::new_committed(vote.term, vote.voted_for)
    } else {
        Vote::<E>::new(vote.term, vote.voted_for)
    }
}

fn required_vote<E: Env>(vote: &Option<pb::VoteState>) -> Result<Vote<E>, Status> {
    vote.as_ref()
        .map(vote_from_pb::<E>)
        .ok_or_else(|| missing("vote"))
}

pub fn membership_to_pb(membership: &Membership<u64, PeerUrls>) -> pb::Membership {
    let configs = membership
        .get_joint_config()
        .iter()
        .map(|c| pb::membership::Config {
            voters: c.iter().copied().collect(),
        });
    let nodes = membership.nodes().map(|(id, node)| pb::membership::Node {
        id: *id,
        addr: node.urls().to_string(),
    });
    pb::Membership {
        configs: configs.collect(),
        nodes: nodes.collect(),
    }
}

pub fn membership_from_pb(
    membership: &pb::Membership,
) -> Result<Membership<u64, PeerUrls>, Status> {
    let configs: Vec<BTreeSet<u64>> = membership
        .configs
        .iter()
        .map(|c| c.voters.iter().copied().collect())
        .collect();
    let nodes: BTreeMap<u64, PeerUrls> = membership
        .nodes
        .iter()
        .map(|n| (n.id, PeerUrls::new(&n.addr)))
        .collect_map();
    Membership::new(configs, nodes).map_err(|e| {
        Status::invalid_argument(format!("raft message with an invalid membership: {e}"))
    })
}

pub fn entry_to_pb<E: Env>(entry: &Entry<E>) -> pb::Entry {
    let payload = match &entry.payload {
        EntryPayload::Blank => None,
        EntryPayload::Normal(command) => Some(pb::entry::Payload::Command(command.0.clone())),
        EntryPayload::Membership(m) => Some(pb::entry::Payload::Membership(membership_to_pb(m))),
    };
    pb::Entry {
        term: entry.log_id.leader_id.term,
        index: entry.log_id.index,
        payload,
    }
}

pub fn entry_from_pb<E: Env>(entry: pb::Entry) -> Result<Entry<E>, Status> {
    let payload = match entry.payload {
        None => EntryPayload::Blank,
        Some(pb::entry::Payload::Command(bytes)) => EntryPayload::Normal(Command::received(&bytes)),
        Some(pb::entry::Payload::Membership(m)) => {
            EntryPayload::Membership(membership_from_pb(&m)?)
        }
    };
    Ok(openraft::Entry {
        log_id: LogId::<E>::new_term_index(entry.term, entry.index),
        payload,
    })
}

pub fn log_mark<E: Env>(entry: &Entry<E>) -> LogMark {
    let hash = match &entry.payload {
        EntryPayload::Blank => 0,
        EntryPayload::Normal(command) => crc32c::crc32c(&command.0),
        EntryPayload::Membership(m) => crc32c::crc32c(&membership_to_pb(m).encode_to_vec()),
    };
    LogMark {
        index: entry.log_id.index,
        term: entry.log_id.leader_id.term,
        hash,
    }
}

pub fn meta_to_pb<E: Env>(meta: &SnapshotMeta<E>) -> pb::SnapshotMeta {
    pb::SnapshotMeta {
        last_log_id: meta.last_log_id.as_ref().map(log_id_to_pb::<E>),
        membership_log_id: meta
            .last_membership
            .log_id()
            .as_ref()
            .map(log_id_to_pb::<E>),
        membership: Some(membership_to_pb(meta.last_membership.membership())),
    }
}

pub fn meta_from_pb<E: Env>(meta: &pb::SnapshotMeta) -> Result<SnapshotMeta<E>, Status> {
    let membership = membership_from_pb(
        meta.membership
            .as_ref()
            .ok_or_else(|| missing("membership"))?,
    )?;
    let last_membership = StoredMembership::new(
        meta.membership_log_id.as_ref().map(log_id_from_pb::<E>),
        membership,
    );
    Ok(SnapshotMeta::<E> {
        last_log_id: meta.last_log_id.as_ref().map(log_id_from_pb::<E>),
        last_membership,
    })
}

pub fn append_to_pb<E: Env>(request: &AppendEntriesRequest<Types<E>>) -> pb::AppendRequest {
    pb::AppendRequest {
        vote: Some(vote_to_pb::<E>(&request.vote)),
        prev: request.prev_log_id.as_ref().map(log_id_to_pb::<E>),
        entries: request.entries.iter().map(entry_to_pb::<E>).collect(),
        leader_commit: request.leader_commit.as_ref().map(log_id_to_pb::<E>),
    }
}

pub fn append_from_pb<E: Env>(
    request: pb::AppendRequest,
) -> Result<AppendEntriesRequest<Types<E>>, Status> {
    Ok(AppendEntriesRequest {
        vote: required_vote::<E>(&request.vote)?,
        prev_log_id: request.prev.as_ref().map(log_id_from_pb::<E>),
        entries: request
            .entries
            .into_iter()
            .map(entry_from_pb::<E>)
            .collect::<Result<_, _>>()?,
        leader_commit: request.leader_commit.as_ref().map(log_id_from_pb::<E>),
    })
}

pub fn append_reply_to_pb<E: Env>(result: &AppendResult<Types<E>>) -> pb::AppendReply {
    let (outcome, log_id, vote) = match result {
        Ok(matched) => (pb::append_reply::Outcome::Success, matched.as_ref(), None),
        Err(AppendError::Conflict { log_id: at, .. }) => {
            (pb::append_reply::Outcome::Conflict, Some(at), None)
        }
        Err(AppendError::HigherVote(vote)) => {
            (pb::append_reply::Outcome::HigherVote, None, Some(vote))
        }
    };
    pb::AppendReply {
        outcome: outcome.into(),
        log_id: log_id.map(log_id_to_pb::<E>),
        vote: vote.map(vote_to_pb::<E>),
        ..Default::default()
    }
}

pub fn append_reply_from_pb<E: Env>(
    reply: &pb::AppendReply,
) -> Result<AppendResult<Types<E>>, Status> {
    let log_id = reply.log_id.as_ref().map(log_id_from_pb::<E>);
    Ok(match reply.outcome() {
        pb::append_reply::Outcome::Success => Ok(log_id),
        pb::append_reply::Outcome::Conflict => Err(AppendError::Conflict {
            log_id: log_id.ok_or_else(|| missing("log id"))?,
            hint: None,
        }),
        pb::append_reply::Outcome::HigherVote => {
            Err(AppendError::HigherVote(required_vote::<E>(&reply.vote)?))
        }
    })
}

pub fn vote_request_to_pb<E: Env>(request: &VoteRequest<Types<E>>) -> pb::VoteRequest {
    pb::VoteRequest {
        vote: Some(vote_to_pb::<E>(&request.vote)),
        last_log_id: request.last_log_id.as_ref().map(log_id_to_pb::<E>),
        leadership_transfer: request.leadership_transfer_from.is_some(),
    }
}

/// Converts a vote request for a voter whose own vote is `own`.
pub fn vote_request_from_pb<E: Env>(
    request: &pb::VoteRequest,
    own: Option<Vote<E>>,
) -> Result<VoteRequest<Types<E>>, Status> {
    let vote = required_vote::<E>(&request.vote)?;
    // A transfer is authorized by the only leader of the term before the candidate's.
    let authorized = |own: &Vote<E>| own.committed && own.leader_id.term + 1 == vote.leader_id.term;
    Ok(VoteRequest {
        vote,
        last_log_id: request.last_log_id.as_ref().map(log_id_from_pb::<E>),
        leadership_transfer_from: own.filter(|own| request.leadership_transfer && authorized(own)),
    })
}

pub fn vote_reply_to_pb<E: Env>(reply: &VoteResponse<Types<E>>) -> pb::VoteReply {
    pb::VoteReply {
        vote: Some(vote_to_pb::<E>(&reply.vote)),
        granted: reply.vote_granted,
        last_log_id: reply.last_log_id.as_ref().map(log_id_to_pb::<E>),
    }
}

pub fn vote_reply_from_pb<E: Env>(reply: &pb::VoteReply) -> Result<VoteResponse<Types<E>>, Status> {
    Ok(VoteResponse {
        vote: required_vote::<E>(&reply.vote)?,
        vote_granted: reply.granted,
        last_log_id: reply.last_log_id.as_ref().map(log_id_from_pb::<E>),
    })
}

pub fn transfer_to_pb<E: Env>(
    request: &TransferLeaderRequest<Types<E>>,
) -> pb::TransferLeaderRequest {
    pb::TransferLeaderRequest {
        from: Some(vote_to_pb::<E>(request.from_leader())),
        to: *request.to_node_id(),
        last_log_id: request.last_log_id().map(log_id_to_pb::<E>),
    }
}

pub fn transfer_from_pb<E: Env>(
    request: &pb::TransferLeaderRequest,
) -> Result<TransferLeaderRequest<Types<E>>, Status> {
    let last = request.last_log_id.as_ref().map(log_id_from_pb::<E>);
    Ok(TransferLeaderRequest::new(
        required_vote::<E>(&request.from)?,
        request.to,
        last,
    ))
}

pub fn transfer_reply_to_pb<E: Env>(
    reply: &TransferLeaderResponse<Types<E>>,
) -> pb::TransferLeaderReply {
    use openraft::raft::TransferLeaderError;
    use pb::transfer_leader_reply::Outcome;
    match reply {
        Ok(()) => pb::TransferLeaderReply {
            outcome: Outcome::Accepted.into(),
            ..Default::default()
        },
        Err(TransferLeaderError::VoteChanged { expected, actual }) => pb::TransferLeaderReply {
            outcome: Outcome::VoteChanged.into(),
            expected_vote: Some(vote_to_pb::<E>(expected)),
            actual_vote: Some(vote_to_pb::<E>(actual)),
            ..Default::default()
        },
        Err(TransferLeaderError::LogNotFlushed { expected, actual }) => pb::TransferLeaderReply {
            outcome: Outcome::LogNotFlushed.into(),
            expected_log_id: expected.as_ref().map(log_id_to_pb::<E>),
            actual_log_id: actual.as_ref().map(log_id_to_pb::<E>),
            ..Default::default()
        },
    }
}

pub fn transfer_reply_from_pb<E: Env>(
    reply: &pb::TransferLeaderReply,
) -> Result<TransferLeaderResponse<Types<E>>, Status> {
    use openraft::raft::TransferLeaderError;
    use pb::transfer_leader_reply::Outcome;
    Ok(match reply.outcome() {
        Outcome::Accepted => Ok(()),
        Outcome::VoteChanged => Err(TransferLeaderError::VoteChanged {
            expected: required_vote::<E>(&reply.expected_vote)?,
            actual: required_vote::<E>(&reply.actual_vote)?,
        }),
        Outcome::LogNotFlushed => Err(TransferLeaderError::LogNotFlushed {
            expected: reply.expected_log_id.as_ref().map(log_id_from_pb::<E>),
            actual: reply.actual_log_id.as_ref().map(log_id_from_pb::<E>),
        }),
    })
}
