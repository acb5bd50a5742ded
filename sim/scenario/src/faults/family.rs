//! The families of faults, and what faults require of a system.

/// A group of related fault kinds. A swarm (a random mix of faults) can enable a whole family by
/// its name.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Family {
    /// Faults of links, connections and listeners.
    Network,
    /// Crashes, pauses, restarts and power losses.
    Process,
    /// Administrative requests, such as a compaction.
    Admin,
    /// Changes of the cluster's membership.
    Membership,
    /// Errors in a clock's time or rate.
    Clock,
    /// Disk failures and damage to stored data.
    Disk,
    /// Changes of the clients' request rate.
    Load,
    /// Failures injected at named locations in the code.
    Failpoint,
    /// Moves of shards between replica groups.
    Shards,
    /// Disruptions of HTTP/2 connections and streams.
    Http2,
}

impl Family {
    /// Every family.
    pub const ALL: &'static [Family] = &[
        Family::Network,
        Family::Process,
        Family::Admin,
        Family::Membership,
        Family::Clock,
        Family::Disk,
        Family::Load,
        Family::Failpoint,
        Family::Shards,
        Family::Http2,
    ];

    /// Returns the family's name, as written in scenarios.
    pub fn name(self) -> &'static str {
        match self {
            Family::Network => "network",
            Family::Process => "process",
            Family::Admin => "admin",
            Family::Membership => "membership",
            Family::Clock => "clock",
            Family::Disk => "disk",
            Family::Load => "load",
            Family::Failpoint => "failpoint",
            Family::Shards => "shards",
            Family::Http2 => "http2",
        }
    }

    /// Returns whether the family's faults keep their targets from serving requests.
    pub(crate) fn causes_outages(self) -> bool {
        use Family::{Disk, Failpoint, Network, Process};
        matches!(self, Network | Process | Disk | Failpoint)
    }

    /// Returns the requirement that all faults of the family share.
    pub(super) fn requirement(self) -> Option<Requirement> {
        match self {
            Family::Network | Family::Process | Family::Clock | Family::Load => None,
            Family::Admin | Family::Membership => Some(Requirement::Admin),
            Family::Disk => Some(Requirement::Disk),
            Family::Failpoint => Some(Requirement::Failpoints),
            Family::Shards => Some(Requirement::Shards),
            Family::Http2 => Some(Requirement::Http2Hooks),
        }
    }
}

/// Something that a kind of fault needs from the system under test.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Requirement {
    /// The system's code has failpoints.
    Failpoints,
    /// The system uses HTTP/2 through `squall-rpc`.
    Http2Hooks,
    /// The data is split across replica groups.
    Shards,
    /// Nodes write to disk.
    Disk,
    /// The system accepts administrative requests.
    Admin,
    /// If the system tracks its members, they can change.
    MemberChanges,
    /// A node without data can join a running cluster.
    Joining,
    /// A member can be removed.
    Leaving,
    /// A member can replicate without a vote.
    Learners,
    /// The leader is known, so that a request can be sent to it.
    KnownLeader,
    /// A node writes a snapshot on request.
    SnapshotRequest,
    /// A node may restart with an empty disk.
    EmptyRestart,
    /// The system file has `actions`.
    Actions,
    /// The cluster has more than one node.
    Peers,
    /// The nodes are binaries, whose instructions can be patched. Swarms must name such a kind.
    MachineCode,
    /// Connections are divided into messages. Swarms must name such a kind.
    Messages,
    /// The nodes look up names by DNS.
    Dns,
}
