//! Descriptions of a system's capabilities, events, targets and failpoints.

use squall_history::{Event, Op};

/// The optional features that a system under test supports.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Capabilities {
    /// Whether nodes report leader changes.
    pub leaders: bool,
    /// Whether the system accepts administrative requests, including membership changes.
    pub admin: bool,
    /// Whether nodes write to disk.
    pub durable: bool,
    /// Whether nodes report their log and snapshots.
    pub log: bool,
    /// Whether the system honours `heartbeat`, `election_timeout`, `eager_elections`, `pre_vote`
    /// and `snapshot_every`.
    pub tuning: bool,
    /// Whether clients fail over to the next node by themselves, and honour `retries`.
    pub retries: bool,
    /// Whether the system can split its data across the number of replica groups set in
    /// `cluster.shards`.
    pub shards: bool,
    /// Whether nodes and clients use HTTP/2 through `squall-rpc`.
    pub http2: bool,
}

impl Capabilities {
    /// All capabilities.
    pub const EVERYTHING: Capabilities = Capabilities {
        leaders: true,
        admin: true,
        durable: true,
        log: true,
        tuning: true,
        retries: true,
        shards: true,
        http2: true,
    };
    /// No capabilities.
    pub const NOTHING: Capabilities = Capabilities {
        leaders: false,
        admin: false,
        durable: false,
        log: false,
        tuning: false,
        retries: false,
        shards: false,
        http2: false,
    };
}

/// A name with a one-sentence description.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct NamedItem {
    /// The name, as written in scenarios.
    pub name: &'static str,
    /// The description.
    pub about: &'static str,
}

/// An event that is specific to a system.
#[derive(Clone, Copy, Debug)]
pub struct EventInfo {
    /// The event.
    pub event: Event,
    /// A function that receives the kinds of operation that clients invoke. It returns the reason
    /// why those operations can never cause the event, or `None` if they can.
    pub never: fn(&[Op]) -> Option<&'static str>,
}

/// A fault target that means the client holding an exclusive resource, such as a lock.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct HolderTarget {
    /// The target's name.
    pub name: &'static str,
    /// A description of the target, for the reference manual.
    pub about: &'static str,
    /// The event that is emitted when a client acquires the resource.
    pub comes: Event,
}

/// A named location in a system's code at which a fault can be injected.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Failpoint {
    /// The name, as written in scenarios.
    pub name: &'static str,
    /// A description of the location.
    pub about: &'static str,
    /// Whether the step after the failpoint can fail, which `action: error` requires.
    pub can_fail: bool,
    /// Whether random fault mixes (swarms) inject only delays at this failpoint, because a crash
    /// here would be no different from a crash elsewhere.
    pub only_late: bool,
    /// Whether the failpoint is reached only while a shard moves. Random fault mixes (swarms) skip
    /// such failpoints.
    pub only_moves: bool,
}
