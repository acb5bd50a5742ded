//! The interface through which a node reports every state change, in order, to a test harness.

use crate::{mvcc::Store, pb::raft as pb};
use squall_rpc::Calls;
use std::sync::Arc;

/// A node's Raft role, derived from its saved vote.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum RaftRole {
    /// The node follows a leader, or has just started.
    Follower,
    /// The node has requested votes in its term.
    Candidate,
    /// A quorum has elected the node.
    Leader,
}

/// The position of a log entry and a hash of its payload.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct LogMark {
    /// The log index, starting at 0.
    pub index: u64,
    /// The term of the leader that created the entry.
    pub term: u64,
    /// CRC-32C of the payload.
    pub hash: u32,
}

/// The membership that Raft uses for elections and quorums, and the end of the log at the same
/// instant.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct EffectiveMembership {
    /// The index of the membership's log entry, or `None` if the node has no membership.
    pub index: Option<u64>,
    /// The sets of voters: two during joint consensus, otherwise one.
    pub voters: Vec<Vec<u64>>,
    /// The members that do not vote.
    pub learners: Vec<u64>,
    /// The index of the last entry in the log or the snapshot.
    pub last_index: u64,
    /// The term of that entry.
    pub last_term: u64,
}

/// The term and the index of a log entry.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct EntryId {
    /// The term of the leader that created the entry.
    pub term: u64,
    /// The log index, starting at 0.
    pub index: u64,
}

impl From<pb::LogId> for EntryId {
    fn from(pb::LogId { term, index }: pb::LogId) -> EntryId {
        EntryId { term, index }
    }
}

/// The part of a message on which its receiver relies.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum SentMessage {
    /// A request for a vote.
    VoteRequest {
        /// The term of the election.
        term: u64,
        /// The end of the log that the request states.
        last: EntryId,
    },
    /// A response that grants a vote.
    VoteGrant {
        /// The term of the election.
        term: u64,
        /// The member that gets the vote.
        candidate: u64,
        /// The end of the log that the request stated, if any.
        last: Option<EntryId>,
    },
    /// A response that accepts the leader's log up to this entry.
    Acknowledgement(EntryId),
    /// An append request with a commit index.
    Commit {
        /// The leader's term.
        term: u64,
        /// The last entry that the request calls committed.
        last: EntryId,
    },
    /// The index that a linearizable read must observe.
    ReadIndex {
        /// The leader's term.
        term: u64,
        /// The read index.
        index: u64,
        /// The result of [`Observer::read_began`] for this read.
        began: u64,
        /// True if another member serves the read.
        is_forwarded: bool,
    },
}

/// A receiver of a node's state changes. Methods are called synchronously from the node's tasks.
pub trait Observer: Send + Sync + 'static {
    /// Returns the observer for the node's Raft group number `group`. `self` observes group 0.
    fn of_group(&self, group: u64) -> Arc<dyn Observer>;
    /// Called after the node saves a vote and before Raft acts on that vote. `committed` is true if
    /// a quorum has elected `voted_for`.
    fn vote(&self, term: u64, voted_for: u64, committed: bool);
    /// Called when the node's role changes.
    fn role(&self, term: u64, role: RaftRole, leader: Option<u64>);
    /// Called when entries are appended to the log, and at startup with the recovered entries.
    fn appended(&self, entries: &[LogMark]);
    /// Called when the log is durable up to `index`, before Raft is notified of the sync.
    fn synced(&self, index: u64);
    /// Called right after [`Observer::appended`] for each membership entry. `voters` normally holds
    /// one set of voters. During joint consensus it holds two: the old set and the new set.
    fn membership(&self, index: u64, voters: &[Vec<u64>], learners: &[u64]);
    /// Called when all entries after index `after` are removed. `None` means the whole log.
    fn truncated(&self, after: Option<u64>);
    /// Called when all entries up to `index` are purged from the start of the log.
    fn purged(&self, index: u64, term: u64);
    /// Called when the node learns that the log is committed up to `index`.
    fn committed(&self, index: u64, term: u64);
    /// Called after entries are applied. `state[i]` is the running state hash after entry `first +
    /// i`.
    fn applied(&self, first: u64, state: &[u32]);
    /// Called with the store's compaction revision, at startup and after each compaction.
    fn compacted(&self, revision: u64);
    /// Called after a snapshot that ends at `index` is written.
    fn snapshot_built(&self, index: u64, term: u64);
    /// Called after a snapshot that ends at `index` replaces the state. `state` is the new state
    /// hash.
    fn snapshot_installed(&self, index: u64, term: u64, state: u32);
    /// Called at startup when the state is restored from a snapshot that ends at `index`.
    fn restored(&self, index: u64, term: u64, state: u32);
    /// Called when a hash slot moves into this Raft group (`here` is true) or out of it (`here` is
    /// false). `holds` is a hash of the slot's data.
    fn slot(&self, slot: u16, epoch: u64, here: bool, holds: u32);
    /// Called when the membership entry at `index` is applied. During a joint change, `voters` is
    /// the union of both configurations.
    fn members(&self, index: u64, voters: &[u64], learners: &[u64]);
    /// Called at startup, and soon after the membership in use has changed or the log has changed
    /// in a way that may affect it. On a multi-threaded runtime, the end of the log may have been
    /// read at a slightly different time than the membership.
    fn effective_membership(&self, _membership: &EffectiveMembership) {}
    /// Called with the store after the entry at `index` is applied, before its state hash is reported.
    fn store_applied(&self, _index: u64, _store: &Store) {}
    /// Like [`Observer::store_applied`], for a store from a snapshot that ends at `index`.
    fn store_loaded(&self, _index: u64, _store: &Store) {}
    /// Called just before the node sends `message`.
    fn sent(&self, _message: SentMessage) {}
    /// Called when a leader starts to look for a read index. The result is opaque to the node, which
    /// passes it back with that index.
    fn read_began(&self) -> u64 {
        0
    }
    /// Returns the hook that the node notifies of each gRPC call from a client.
    fn calls(&self) -> Calls {
        Calls::default()
    }
}

/// An observer that ignores everything.
pub struct NoObserver;

impl Observer for NoObserver {
    fn of_group(&self, _group: u64) -> Arc<dyn Observer> {
        Arc::new(NoObserver)
    }
    fn vote(&self, _term: u64, _voted_for: u64, _committed: bool) {}
    fn role(&self, _term: u64, _role: RaftRole, _leader: Option<u64>) {}
    fn appended(&self, _entries: &[LogMark]) {}
    fn synced(&self, _index: u64) {}
    fn membership(&self, _index: u64, _voters: &[Vec<u64>], _learners: &[u64]) {}
    fn truncated(&self, _after: Option<u64>) {}
    fn purged(&self, _index: u64, _term: u64) {}
    fn committed(&self, _index: u64, _term: u64) {}
    fn applied(&self, _first: u64, _state: &[u32]) {}
    fn compacted(&self, _revision: u64) {}
    fn snapshot_built(&self, _index: u64, _term: u64) {}
    fn snapshot_installed(&self, _index: u64, _term: u64, _state: u32) {}
    fn restored(&self, _index: u64, _term: u64, _state: u32) {}
    fn slot(&self, _slot: u16, _epoch: u64, _here: bool, _holds: u32) {}
    fn members(&self, _index: u64, _voters: &[u64], _learners: &[u64]) {}
}
