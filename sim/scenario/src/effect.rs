//! The state of the run that faults compile against, and the effects that they compile to.

pub use squall_effect::{
    Admin, ArmedFailpoint, ClockChange, Damage, DiskAccess, DiskChange, Effect, Errno,
    FailpointAction, Link, LinkChange, Party, PowerLoss, Signal,
};
use squall_history::{ClientId, NodeId};
use std::collections::BTreeMap;

/// The state of the run that a fault can use to resolve its targets when it fires.
#[derive(Clone, Debug)]
pub struct ClusterView {
    /// The members of the cluster.
    pub nodes: Vec<NodeId>,
    /// All clients.
    pub clients: Vec<ClientId>,
    /// The node that most recently became leader, if it is still running.
    pub leader: Option<NodeId>,
    /// The node or client that the triggering `when` event concerns.
    pub subject: Option<Party>,
    /// The client that last acquired the system's exclusive resource, unless it has knowingly
    /// released it.
    pub holder: Option<ClientId>,
    /// The most recent targets of each fault that has an `as` name, by that name.
    pub bound: BTreeMap<String, Vec<Party>>,
}

/// The size of a run, from which random targets are drawn.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct RunSize {
    /// The number of nodes.
    pub nodes: u32,
    /// The number of clients.
    pub clients: u32,
    /// Whether the data is split across several replica groups.
    pub sharded: bool,
}
