//! Functions that report memberships, shard state and Raft's messages to an [`Observer`].

use super::types::Types;
use crate::{
    mvcc::Store,
    observe::{Observer, SentMessage},
    pb::raft as pb,
    slot::Slot,
};
use openraft::type_config::alias::StoredMembershipOf;
use squall_env::Env;

/// Reports an applied membership and its log index.
pub(super) fn report_members<E: Env>(
    observer: &dyn Observer,
    stored: &StoredMembershipOf<Types<E>>,
) {
    let Some(id) = stored.log_id() else { return };
    let (voters, learners): (Vec<u64>, Vec<u64>) = (
        stored.membership().voter_ids().collect(),
        stored.membership().non_write_voter_ids().collect(),
    );
    observer.members(id.index, &voters, &learners);
}

/// Reports the state of a hash slot to the observer: its epoch (which increases each time the slot
/// moves), whether this store serves the slot, and a hash of the slot's data.
pub(super) fn report_slot(observer: &dyn Observer, store: &Store, slot: Slot) {
    let (epoch, here) = store.slot_state(slot);
    observer.slot(slot.0, epoch, here, store.hash_slot(slot));
}

/// Reports the commit index in an append request.
pub(super) fn report_append(observer: &dyn Observer, request: &pb::AppendRequest) {
    if let Some((vote, last)) = request.vote.zip(request.leader_commit) {
        observer.sent(SentMessage::Commit {
            term: vote.term,
            last: last.into(),
        });
    }
}

/// Reports the response to an append request, if it acknowledges any entry.
pub(super) fn report_append_reply(observer: &dyn Observer, reply: &pb::AppendReply) {
    if let (pb::append_reply::Outcome::Success, Some(last)) = (reply.outcome(), reply.log_id) {
        observer.sent(SentMessage::Acknowledgement(last.into()));
    }
}

/// Reports the log that a vote request claims, unless that is empty.
pub(super) fn report_vote_request(observer: &dyn Observer, request: &pb::VoteRequest) {
    if let Some((vote, last)) = request.vote.zip(request.last_log_id) {
        observer.sent(SentMessage::VoteRequest {
            term: vote.term,
            last: last.into(),
        });
    }
}

/// Reports that this node grants `request`.
pub(super) fn report_vote_grant(observer: &dyn Observer, request: &pb::VoteRequest) {
    if let Some(vote) = request.vote {
        observer.sent(SentMessage::VoteGrant {
            term: vote.term,
            candidate: vote.voted_for,
            last: request.last_log_id.map(Into::into),
        });
    }
}
