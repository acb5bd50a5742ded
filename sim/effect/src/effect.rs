//! Effects: the primitive changes, such as cutting a link or killing a node, that a run applies to
//! the simulation.

use crate::{ArmedFailpoint, ClockChange, Damage, DiskChange, Http2Change, LinkChange, Signal};
use squall_history::{ClientId, Link, NodeId, Party, PowerLoss};
use std::fmt;

/// An administrative request to a node.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Admin {
    /// Transfers the leadership, if the receiving node is the leader.
    TransferLeader {
        /// The new leader.
        to: NodeId,
    },
    /// Discards old revisions of the store.
    Compact {
        /// The number of recent revisions to keep.
        keep: u64,
    },
    /// Writes a snapshot now.
    Snapshot,
    /// Releases the store's unused space.
    Defragment,
    /// Adds a member to the cluster. It becomes a voter once it has caught up with the log.
    AddMember {
        /// The node to add.
        node: NodeId,
    },
    /// Adds a member that replicates the log but is never promoted to a voter.
    AddLearner {
        /// The node to add.
        node: NodeId,
    },
    /// Removes a member.
    RemoveMember {
        /// The node to remove.
        node: NodeId,
    },
    /// Moves a shard to another replica group.
    MoveShard {
        /// A key of the shard to move, or `None` for a random shard that holds keys.
        key: Option<String>,
        /// The destination group, or `None` for a random other group.
        to: Option<u64>,
        /// The seed for choosing the shard and the destination if `key` or `to` is `None`.
        seed: u64,
    },
}

impl fmt::Display for Admin {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Admin::TransferLeader { to } => write!(f, "transfer the leadership to {to}"),
            Admin::Compact { keep } => write!(f, "compact, keep {keep} revisions"),
            Admin::Snapshot => f.write_str("take a snapshot"),
            Admin::Defragment => f.write_str("defragment"),
            Admin::AddMember { node } => write!(f, "add member {node}"),
            Admin::AddLearner { node } => write!(f, "add {node} as a learner"),
            Admin::RemoveMember { node } => write!(f, "remove member {node}"),
            Admin::MoveShard { key, to, .. } => {
                let which = key
                    .as_ref()
                    .map_or("a shard".to_string(), |key| format!("the shard of {key}"));
                write!(
                    f,
                    "move {which} to {}",
                    to.map_or("another group".to_string(), |to| format!("group {to}"))
                )
            }
        }
    }
}

/// A primitive change that a run applies to the simulation at one instant.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Effect {
    /// Cuts these links. A link that is cut several times works again only after every cut has been
    /// healed.
    Cut(Vec<Link>),
    /// Undoes one [`Cut`](Effect::Cut) of these links.
    Heal(Vec<Link>),
    /// Degrades links. The changes of overlapping faults combine.
    DegradeLink {
        /// The links to degrade.
        links: Vec<Link>,
        /// The degradation to apply.
        change: LinkChange,
    },
    /// Undoes a [`DegradeLink`](Effect::DegradeLink).
    RestoreLink {
        /// The links to restore.
        links: Vec<Link>,
        /// The degradation to undo.
        change: LinkChange,
    },
    /// Resets every connection that runs over one of these links.
    ResetConnections(Vec<Link>),
    /// Makes a node's host refuse new connections, until each `Refuse` has been undone by an
    /// [`Accept`](Effect::Accept).
    Refuse {
        /// The node that refuses connections.
        node: NodeId,
    },
    /// Undoes one [`Refuse`](Effect::Refuse).
    Accept {
        /// The node that accepts connections again.
        node: NodeId,
    },
    /// Kills a node's process, or cuts its host's power.
    Kill {
        /// The node to kill.
        node: NodeId,
        /// The treatment of unsynced data if the host loses power, or `None` to kill only the
        /// process.
        power_loss: Option<PowerLoss>,
    },
    /// Signals a node's process to shut down.
    Stop {
        /// The node to signal.
        node: NodeId,
        /// The signal to send.
        signal: Signal,
    },
    /// Starts a node's process, unless it is running.
    Boot {
        /// The node to start.
        node: NodeId,
    },
    /// Kills a client's process, or cuts its host's power.
    EndClient {
        /// The client to kill.
        client: ClientId,
        /// If true, the host dies too, so the nodes get no connection reset.
        power_loss: bool,
    },
    /// Restarts a client, unless it is running. The client keeps the state that it learned from
    /// earlier responses, but loses its connections.
    StartClient {
        /// The client to start.
        client: ClientId,
    },
    /// Suspends a process, as SIGSTOP does.
    Pause {
        /// The node or client to suspend.
        party: Party,
    },
    /// Resumes a process, as SIGCONT does.
    Resume {
        /// The node or client to resume.
        party: Party,
    },
    /// Sends an administrative request to a node.
    Admin {
        /// The node that receives the request.
        node: NodeId,
        /// The request.
        ask: Admin,
    },
    /// Changes the clocks of a node's or a client's host.
    Clock {
        /// The node or client whose clocks change.
        party: Party,
        /// The change to apply.
        change: ClockChange,
    },
    /// Disrupts a host's HTTP/2 connections, at that host's end.
    Http2 {
        /// The node or client whose connections are affected.
        party: Party,
        /// The change to apply.
        change: Http2Change,
    },
    /// Arms a failpoint, which is a named location in a node's code where a fault can be injected.
    Arm {
        /// The node on which to arm the failpoint.
        node: NodeId,
        /// The failpoint to arm, and the action to take when the node reaches it.
        armed: ArmedFailpoint,
    },
    /// Undoes an [`Arm`](Effect::Arm).
    Disarm {
        /// The node on which to disarm the failpoint.
        node: NodeId,
        /// The failpoint and action that were armed.
        armed: ArmedFailpoint,
    },
    /// Multiplies the clients' request rate.
    Load {
        /// The factor by which the request rate is multiplied. 0 pauses the load.
        times: u32,
    },
    /// Undoes a [`Load`](Effect::Load).
    RestoreLoad {
        /// The request rate multiplier to undo.
        times: u32,
    },
    /// Degrades a node's disk. The changes of overlapping faults combine.
    DegradeDisk {
        /// The node whose disk is degraded.
        node: NodeId,
        /// The degradation to apply.
        change: DiskChange,
    },
    /// Undoes a [`DegradeDisk`](Effect::DegradeDisk).
    RestoreDisk {
        /// The node whose disk is restored.
        node: NodeId,
        /// The degradation to undo.
        change: DiskChange,
    },
    /// Damages data on a node's disk.
    Damage {
        /// The node whose disk is damaged.
        node: NodeId,
        /// The damage to inflict.
        damage: Damage,
    },
    /// Cuts a node's power and replaces its disk with an empty one.
    Wipe {
        /// The node whose disk is replaced.
        node: NodeId,
    },
    /// Starts a new node and requests its addition to the cluster.
    Grow,
    /// Requests a node's removal from the cluster. The node's process exits when it learns of the
    /// removal.
    Shrink {
        /// The node to remove.
        node: NodeId,
    },
    /// Like [`Grow`](Effect::Grow), but the new node stays a learner.
    GrowByLearner,
    /// Lets a later [`Boot`](Effect::Boot) start a node even though it has been removed from the
    /// cluster.
    AllowReturn {
        /// The node that may return.
        node: NodeId,
    },
}
