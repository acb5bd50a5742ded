//! Effects, which are the individual steps of a fault, and the run state that is needed to turn a
//! fault into effects.

pub use squall_effect::{
    Admin, ArmedFailpoint, ClockChange, Damage, DiskAccess, DiskChange, DnsChange, DnsError,
    Effect, Errno, FailpointAction, Link, LinkChange, NewAddress, Party, PowerLoss, Signal,
};
use squall_history::{ClientId, NodeId, ReplicaGroup};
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
    /// Like `leader`, for each replica group that the fault's targets name.
    pub group_leaders: BTreeMap<ReplicaGroup, NodeId>,
    /// The node or client that is the subject of the `when` event that triggered the fault.
    pub subject: Option<Party>,
    /// The client that last acquired the system's exclusive resource, such as a lock. It is `None`
    /// if that client knows that it has released the resource.
    pub holder: Option<ClientId>,
    /// The nodes or clients that each named fault most recently targeted, keyed by the name in the
    /// fault's `as:` key.
    pub bound: BTreeMap<String, Vec<Party>>,
}

/// The numbers of nodes and clients in a run, which planning needs to draw random targets.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct RunSize {
    /// The number of nodes.
    pub nodes: u32,
    /// The number of clients.
    pub clients: u32,
    /// Whether the data is split across several replica groups.
    pub sharded: bool,
}
