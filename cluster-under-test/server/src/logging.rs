//! Logs the Raft events that matter to an operator, such as leader changes, membership changes and
//! snapshots.

use squall_cluster::{LogMark, Observer, RaftRole};
use std::sync::Arc;

/// An [`Observer`] that logs infrequent Raft events and ignores per-entry ones.
pub struct LoggingObserver {
    /// The id of the observed member.
    pub member: u64,
    /// The number of the observed Raft group.
    pub group: u64,
}

impl LoggingObserver {
    fn id(&self) -> String {
        match self.group {
            0 => format!("{:x}", self.member),
            group => format!("{:x}/{group}", self.member),
        }
    }
}

fn format_ids(members: &[u64]) -> String {
    members
        .iter()
        .map(|id| format!("{id:x}"))
        .collect::<Vec<_>>()
        .join(" ")
}

impl Observer for LoggingObserver {
    fn of_group(&self, group: u64) -> Arc<dyn Observer> {
        Arc::new(LoggingObserver {
            member: self.member,
            group,
        })
    }

    fn vote(&self, _term: u64, _voted_for: u64, _committed: bool) {}

    fn role(&self, term: u64, role: RaftRole, leader: Option<u64>) {
        let leader = leader.map_or("none".to_string(), |id| format!("{id:x}"));
        tracing::info!(member = self.id(), term, role = ?role, leader, "raft role changed");
    }

    fn appended(&self, _entries: &[LogMark]) {}

    fn synced(&self, _index: u64) {}

    fn membership(&self, _index: u64, _voters: &[Vec<u64>], _learners: &[u64]) {}

    fn truncated(&self, after: Option<u64>) {
        tracing::warn!(
            member = self.id(),
            after,
            "truncated log entries that conflict with the leader's log"
        );
    }

    fn purged(&self, index: u64, term: u64) {
        tracing::info!(
            member = self.id(),
            index,
            term,
            "purged the log up to this index"
        );
    }

    fn committed(&self, _index: u64, _term: u64) {}

    fn applied(&self, _first: u64, _state: &[u32]) {}

    fn compacted(&self, revision: u64) {
        tracing::info!(member = self.id(), revision, "compacted the store");
    }

    fn snapshot_built(&self, index: u64, term: u64) {
        tracing::info!(member = self.id(), index, term, "wrote a snapshot");
    }

    fn snapshot_installed(&self, index: u64, term: u64, _state: u32) {
        tracing::info!(
            member = self.id(),
            index,
            term,
            "installed a snapshot from the leader"
        );
    }

    fn restored(&self, index: u64, term: u64, _state: u32) {
        tracing::info!(member = self.id(), index, term, "restored a snapshot");
    }

    fn slot(&self, slot: u16, epoch: u64, here: bool, _data_hash: u32) {
        tracing::info!(
            member = self.id(),
            slot,
            epoch,
            "{}",
            if here {
                "received a shard"
            } else {
                "released a shard"
            }
        );
    }

    fn members(&self, index: u64, voters: &[u64], learners: &[u64]) {
        tracing::info!(
            member = self.id(),
            index,
            voters = format_ids(voters),
            learners = format_ids(learners),
            "applied a membership entry"
        );
    }
}
