//! The abilities of a system's nodes that follow from how they are hosted.

use crate::pack::Pack;

/// What a run may assume about the nodes of a pack.
#[derive(Clone, Copy)]
pub(crate) struct Hosting {
    /// Faults can hold a node at a system call.
    pub(crate) has_system_calls: bool,
    /// The nodes can reach each other's statics.
    pub(crate) shares_memory: bool,
    /// The pack decides whether the exit of a node is a failure.
    pub(crate) classifies_exits: bool,
    /// The system declares any node that rejects all clients.
    pub(crate) declares_witnesses: bool,
    /// A program may wait in a loop that lets no simulated time pass.
    pub(crate) may_busy_wait: bool,
    /// The service reads its sockets itself, and so observes how a stream is split.
    pub(crate) reads_sockets: bool,
    /// The nodes are not Squall's own, so their recovery must be probed.
    pub(crate) needs_probes: bool,
}

impl Hosting {
    pub(crate) fn of(pack: &dyn Pack) -> Hosting {
        let is_supervised = pack.runs_binaries();
        Hosting {
            has_system_calls: is_supervised,
            shares_memory: !is_supervised,
            classifies_exits: is_supervised,
            declares_witnesses: is_supervised,
            may_busy_wait: is_supervised,
            reads_sockets: is_supervised,
            needs_probes: is_supervised || pack.catalog().tracks_io,
        }
    }
}
