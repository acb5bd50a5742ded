//! The state of one node's replica, as far as the node has reported it.

use super::log::Log;
use crate::node_log::role_name;
use squall_history::{NodeId, Role, SimTime};

/// A vote that a node has cast.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Vote {
    pub(super) term: u64,
    pub(super) candidate: NodeId,
}

/// The times at which an invariant has captured the indexes of a binary, which may have changed since.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) struct ReadTimes {
    pub(super) index: Option<SimTime>,
    pub(super) commit: Option<SimTime>,
    pub(super) applied: Option<SimTime>,
}

/// One node's replica. A node that is down keeps its last reported term and indexes.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Replica {
    pub(crate) is_down: bool,
    /// The number of the node's latest boot, or 0 if that is not known.
    pub(crate) boot: u32,
    pub(crate) role: Option<Role>,
    pub(crate) term: Option<u64>,
    pub(crate) committed: Option<u64>,
    pub(crate) applied: Option<u64>,
    /// The latest vote, even if it precedes a restart.
    pub(super) vote: Option<Vote>,
    pub(super) log: Log,
    /// The entries below this index are durable. It is `None` if the node does not report its appends.
    pub(super) synced: Option<u64>,
    /// True from a restart until the node reports what it has recovered. `log` is still the old one.
    pub(super) is_recovering: bool,
    pub(super) read_at: ReadTimes,
}

impl Replica {
    /// Returns the last index that the node has reported since it started.
    pub(crate) fn last(&self) -> Option<u64> {
        self.log.last().filter(|_| !self.is_recovering)
    }

    pub(crate) fn is_leader(&self) -> bool {
        self.role == Some(Role::Leader)
    }

    /// Describes the node's role, its term, and its vote in that term.
    pub(super) fn standing(&self) -> String {
        let role = match self.role {
            _ if self.is_down => "down",
            _ if self.is_recovering => "restarting",
            Some(role) => role_name(role),
            None => "running",
        };
        // A service without terms reports 0.
        let Some(term) = self.term.filter(|term| *term > 0) else {
            return role.to_string();
        };
        let is_following = self.role == Some(Role::Follower);
        match self.vote.filter(|vote| vote.term == term && is_following) {
            Some(vote) => format!("{role}, term {term}, voted {}", vote.candidate),
            None => format!("{role}, term {term}"),
        }
    }

    /// Like [`Self::standing`], followed by the commit index, and by the applied index if that differs.
    /// The indexes of a binary have the times at which it reported them.
    pub(super) fn status(&self) -> String {
        let (mut status, times) = (self.standing(), self.read_at);
        let applied = self.applied.filter(|_| self.applied != self.committed);
        for (name, index, at) in [
            ("index", times.index.and(self.log.last()), times.index),
            ("commit", self.committed, times.commit),
            ("applied", applied, times.applied),
        ] {
            let Some(index) = index else { continue };
            status += &format!(", {name} {index}");
            status.extend(at.map(|at| format!(" at {:.3}s", at.as_secs_f64())));
        }
        status
    }
}
