//! Observations of nodes. The simulation records these facts without interpreting them, and
//! checkers read them.

use crate::NodeId;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

/// The content of a node's disk when its process started.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum BootData {
    /// The disk was empty, as on the first boot or after a wipe.
    Empty,
    /// The disk held the durable data of an earlier process.
    Kept,
}

/// The health of a node's disk.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum DiskHealth {
    /// Durable data was corrupted or lost. The node may exit with an error and stay down
    /// permanently.
    Damaged,
    /// Disk accesses return errors. The node may exit with an error, but must work after a restart.
    Failing,
    /// Disk accesses no longer return errors.
    Sound,
}

/// A node's role in its Raft group.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Role {
    /// The node replicates the log, but does not vote.
    Learner,
    /// The node follows a leader, and can vote.
    Follower,
    /// The node is requesting votes.
    Candidate,
    /// The node is the leader of its term.
    Leader,
}

/// The index, term and payload hash of a log entry.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct LogEntryMeta(
    /// The entry's log index.
    pub u64,
    /// The entry's Raft term.
    pub u64,
    /// The hash of the payload.
    pub u32,
);

/// The membership that a node uses for elections and quorums, and the end of its log at the same
/// instant.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct EffectiveMembership {
    /// The index of the membership's log entry, or `None` if the node has no membership.
    pub index: Option<u64>,
    /// The sets of voters: two in a joint configuration, otherwise one.
    pub voters: Vec<Vec<u64>>,
    /// The members that do not vote.
    pub learners: Vec<u64>,
    /// The index of the last entry in the node's log or snapshot.
    pub last_index: u64,
    /// The term of that entry.
    pub last_term: u64,
}

/// The damage that a power loss did to one file.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum FileLoss {
    /// The file vanished, or its path refers to an older file again, because the directory was not
    /// synced.
    Gone,
    /// The deleted file reappeared, because the directory was not synced.
    Back,
    /// The file's content from this byte offset onwards differs from what was written, because the
    /// file was not synced.
    From(u64),
}

/// A fact about one node, recorded when it became true.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Observation {
    /// The node's process started.
    Booted {
        /// The number of this boot, starting at 1.
        incarnation: u32,
        /// The content of the disk at boot.
        data: BootData,
    },
    /// The process is gone: it was killed, lost power or exited.
    Stopped,
    /// A power loss discarded unsynced data.
    Lost {
        /// The damage to each affected file, by path.
        files: BTreeMap<String, FileLoss>,
    },
    /// The node's service exited with a fatal error.
    Refused {
        /// The error message.
        why: String,
    },
    /// A task of the node panicked, which kills the node.
    Panicked {
        /// The panic message.
        message: String,
    },
    /// The node saved its term and vote (Raft's hard state), and is about to act on them.
    Vote {
        /// The term of the vote.
        term: u64,
        /// The node that received the vote, if any.
        voted_for: Option<NodeId>,
        /// Whether `voted_for` is known to have won a quorum of votes. This is true on the leader,
        /// and on nodes that have received a message from the leader.
        granted: bool,
    },
    /// The node's Raft role changed.
    Role {
        /// The node's current term.
        term: u64,
        /// The new role.
        role: Role,
        /// The current leader, if the node knows it.
        leader: Option<NodeId>,
    },
    /// The node appended entries to its log. They may not be durable yet.
    Append {
        /// The entries, in order of index.
        entries: Vec<LogEntryMeta>,
    },
    /// The node synced its log to disk. This is recorded before the node reports the synced entries
    /// as durable.
    Synced {
        /// The last durable index.
        index: u64,
    },
    /// The node appended a log entry that changes the membership. This observation directly follows
    /// the `Append` observation for that entry.
    Membership {
        /// The index of the entry.
        index: u64,
        /// The sets of voters: two in a joint configuration, otherwise one.
        voters: Box<[Vec<u64>]>,
        /// The members that do not vote.
        learners: Box<[u64]>,
    },
    /// The node removed a suffix of its log.
    Truncate {
        /// The last remaining index, or `None` if the whole log was removed.
        after: Option<u64>,
    },
    /// The node removed a prefix of its log that a snapshot covers.
    Purge {
        /// The last removed index.
        upto: u64,
        /// The term of the last removed entry.
        term: u64,
    },
    /// The node advanced its commit index.
    Commit {
        /// The last index that the node considers committed.
        index: u64,
        /// The term of the last committed entry.
        term: u64,
    },
    /// The node applied consecutive log entries to its state machine.
    Apply {
        /// The index of the first applied entry.
        first: u64,
        /// A cumulative hash of the replicated state after each applied entry. `state[i]` is the
        /// hash after the entry at index `first + i`.
        state: Vec<u32>,
    },
    /// The revision up to which the node's store has discarded old versions of its keys. This is
    /// recorded at startup and after each compaction.
    #[serde(rename = "compacted")]
    Forgot {
        /// The revision before which overwritten values have been discarded.
        #[serde(rename = "revision")]
        before: u64,
    },
    /// The node wrote a snapshot.
    SnapshotBuilt {
        /// The last log index that the snapshot covers.
        index: u64,
        /// The term of the last entry that the snapshot covers.
        term: u64,
    },
    /// A snapshot from a peer replaced the node's state.
    SnapshotInstalled {
        /// The last log index that the snapshot covers.
        index: u64,
        /// The term of the last entry that the snapshot covers.
        term: u64,
        /// The running hash of the replicated state.
        state: u32,
    },
    /// The node restored its state from a snapshot at boot.
    Restored {
        /// The last log index that the snapshot covers.
        index: u64,
        /// The term of the last entry that the snapshot covers.
        term: u64,
        /// The running hash of the replicated state.
        state: u32,
    },
    /// The node's monotonic clock changed its maximum drift rate or jumped forward.
    ClockBound {
        /// The maximum drift from now on, in parts per million.
        off_ppm: u64,
        /// The size of the forward jump that the clock just made, in nanoseconds.
        leapt: u64,
    },
    /// The node reached an armed failpoint.
    Failpoint {
        /// The name of the failpoint.
        point: String,
    },
    /// The health of the node's disk changed.
    Disk {
        /// The new health.
        disk: DiskHealth,
    },
    /// The node applied a membership entry. Members that are not nodes of this run are omitted.
    Members {
        /// The index of the entry.
        index: u64,
        /// The voting members.
        voters: Box<[NodeId]>,
        /// The members that do not vote.
        learners: Box<[NodeId]>,
    },
    /// The node reached a named location in its code.
    Reached {
        /// The name of the location.
        place: String,
    },
    /// The node reported its state for display. The harness requests this report at the end of a
    /// run, or when a run is inspected.
    State {
        /// The state, in a form that the service chooses.
        state: serde_json::Value,
    },
    /// A wrapper that attributes an observation to a Raft group, on a node that runs several
    /// groups. Observations of group 0 are recorded without this wrapper.
    Group {
        /// The number of the group, starting at 1.
        group: u64,
        /// The observation made in the Raft group `group`.
        saw: Box<Observation>,
    },
    /// A shard moved into or out of the node's replica group.
    Shard {
        /// The id of the shard.
        shard: u64,
        /// The shard's epoch, which starts at 1 and increases by 1 with each move.
        epoch: u64,
        /// Whether the shard arrived (`true`) or left (`false`).
        here: bool,
        /// A hash of the shard's contents.
        holds: u32,
    },
    /// The node's final state, reported at the end of the run.
    Final {
        /// The last applied log index.
        applied: u64,
        /// A hash of the whole store.
        hash: u64,
    },
    /// The node reported the membership that it uses. The report may be slightly out of date.
    EffectiveMembership(Box<EffectiveMembership>),
}

impl Observation {
    /// Returns this observation, without any `Group` wrapper, if it concerns the Raft group
    /// `wanted` or the whole node. Returns `None` if it concerns another group.
    pub fn for_group(&self, wanted: u64) -> Option<&Observation> {
        match self {
            Observation::Group {
                group,
                saw: observation,
            } => (*group == wanted).then_some(observation),
            Observation::Booted { .. }
            | Observation::Stopped
            | Observation::Lost { .. }
            | Observation::Refused { .. }
            | Observation::Panicked { .. }
            | Observation::ClockBound { .. }
            | Observation::Failpoint { .. }
            | Observation::Disk { .. }
            | Observation::Reached { .. }
            | Observation::State { .. } => Some(self),
            Observation::Vote { .. }
            | Observation::Role { .. }
            | Observation::Append { .. }
            | Observation::Synced { .. }
            | Observation::Membership { .. }
            | Observation::Truncate { .. }
            | Observation::Purge { .. }
            | Observation::Commit { .. }
            | Observation::Apply { .. }
            | Observation::Forgot { .. }
            | Observation::SnapshotBuilt { .. }
            | Observation::SnapshotInstalled { .. }
            | Observation::Restored { .. }
            | Observation::Members { .. }
            | Observation::EffectiveMembership(_)
            | Observation::Shard { .. }
            | Observation::Final { .. } => (wanted == 0).then_some(self),
        }
    }
}
