//! Effects: the primitive changes, such as cutting a link or killing a node, that a run applies to
//! the simulation.

use crate::{
    Admin, ArmedFailpoint, ClockChange, Damage, DiskChange, DnsChange, Http2Change, LinkChange,
    NewAddress, Order, Signal,
};
use squall_history::{ClientId, Link, NodeId, Party, PowerLoss};

/// A primitive change that a run applies to the simulation at one instant.
#[derive(Clone, Debug, PartialEq)]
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
    /// Degrades the responses to a node's DNS queries. The changes of overlapping faults combine.
    DegradeDns {
        /// The node whose queries are affected.
        node: NodeId,
        /// The degradation to apply.
        change: DnsChange,
    },
    /// Undoes a [`DegradeDns`](Effect::DegradeDns).
    RestoreDns {
        /// The node whose queries were affected.
        node: NodeId,
        /// The degradation to undo.
        change: DnsChange,
    },
    /// Gives another address to each of these nodes that is down. They keep it after the heal.
    Readdress {
        /// The nodes, which may take each other's addresses.
        nodes: Vec<NodeId>,
        /// The address that each gets.
        address: NewAddress,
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
    /// Hands an order to the part of the run that carries it out, and that records its results.
    Order(Box<Order>),
}

/// The way in which an effect changes the number of degradations that are active.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Degradation {
    /// A link, a host or a disk works badly from now on, although the processes keep running.
    Starts,
    /// One such degradation is over.
    Ends,
}

impl From<Order> for Effect {
    fn from(order: Order) -> Effect {
        Effect::Order(Box::new(order))
    }
}

impl Effect {
    /// Returns the node or client that the effect applies to, or `None` if the effect changes
    /// links or addresses, changes the load, adds a node or is an order.
    pub fn party(&self) -> Option<Party> {
        match self {
            Effect::Cut(_)
            | Effect::Heal(_)
            | Effect::DegradeLink { .. }
            | Effect::RestoreLink { .. }
            | Effect::ResetConnections(_)
            | Effect::Load { .. }
            | Effect::RestoreLoad { .. }
            | Effect::Grow
            | Effect::GrowByLearner
            | Effect::Readdress { .. }
            | Effect::Order(_) => None,
            Effect::Pause { party }
            | Effect::Resume { party }
            | Effect::Clock { party, .. }
            | Effect::Http2 { party, .. } => Some(*party),
            Effect::EndClient { client, .. } | Effect::StartClient { client } => {
                Some(Party::Client(*client))
            }
            Effect::Refuse { node }
            | Effect::Accept { node }
            | Effect::DegradeDns { node, .. }
            | Effect::RestoreDns { node, .. }
            | Effect::Kill { node, .. }
            | Effect::Stop { node, .. }
            | Effect::Boot { node }
            | Effect::Admin { node, .. }
            | Effect::Arm { node, .. }
            | Effect::Disarm { node, .. }
            | Effect::DegradeDisk { node, .. }
            | Effect::RestoreDisk { node, .. }
            | Effect::Damage { node, .. }
            | Effect::Wipe { node }
            | Effect::AllowReturn { node }
            | Effect::Shrink { node } => Some(Party::Node(*node)),
        }
    }

    /// Returns the effect that undoes this one when its fault ends early, unless it needs none, the
    /// fault has its own, or that is the boot of a node.
    pub fn undo(self) -> Option<Effect> {
        Some(match self {
            Effect::Cut(links) => Effect::Heal(links),
            Effect::DegradeLink { links, change } => Effect::RestoreLink { links, change },
            Effect::Refuse { node } => Effect::Accept { node },
            Effect::DegradeDns { node, change } => Effect::RestoreDns { node, change },
            Effect::Pause { party } => Effect::Resume { party },
            Effect::DegradeDisk { node, change } => Effect::RestoreDisk { node, change },
            Effect::EndClient { client, .. } => Effect::StartClient { client },
            Effect::Load { times } => Effect::RestoreLoad { times },
            Effect::Clock { party, .. } => Effect::Clock {
                party,
                change: ClockChange::Reset,
            },
            Effect::Heal(_)
            | Effect::RestoreLink { .. }
            | Effect::ResetConnections(_)
            | Effect::Accept { .. }
            | Effect::RestoreDns { .. }
            | Effect::Readdress { .. }
            | Effect::Kill { .. }
            | Effect::Stop { .. }
            | Effect::Boot { .. }
            | Effect::StartClient { .. }
            | Effect::Resume { .. }
            | Effect::Admin { .. }
            | Effect::Http2 { .. }
            | Effect::Arm { .. }
            | Effect::Disarm { .. }
            | Effect::RestoreLoad { .. }
            | Effect::RestoreDisk { .. }
            | Effect::Damage { .. }
            | Effect::Wipe { .. }
            | Effect::Grow
            | Effect::Shrink { .. }
            | Effect::GrowByLearner
            | Effect::AllowReturn { .. }
            | Effect::Order(_) => return None,
        })
    }

    /// Returns whether a degradation starts or ends. While one is active, no quorum counts as healthy.
    pub fn degradation(&self) -> Option<Degradation> {
        match self {
            Effect::DegradeLink { .. }
            | Effect::DegradeDisk { .. }
            | Effect::DegradeDns { .. }
            | Effect::Arm { .. } => Some(Degradation::Starts),
            Effect::RestoreLink { .. }
            | Effect::RestoreDisk { .. }
            | Effect::RestoreDns { .. }
            | Effect::Disarm { .. } => Some(Degradation::Ends),
            Effect::Http2 { change, .. } => match change {
                Http2Change::Limit { .. } | Http2Change::StopReading => Some(Degradation::Starts),
                Http2Change::Unlimit { .. } | Http2Change::ReadOn => Some(Degradation::Ends),
                Http2Change::Drain { .. } | Http2Change::Cancel => None,
            },
            // These are over at once, or show in the links, the clocks, the running processes and
            // the membership.
            Effect::Cut(_)
            | Effect::Heal(_)
            | Effect::Refuse { .. }
            | Effect::Accept { .. }
            | Effect::Readdress { .. }
            | Effect::Clock { .. }
            | Effect::Pause { .. }
            | Effect::Resume { .. }
            | Effect::ResetConnections(_)
            | Effect::Kill { .. }
            | Effect::Stop { .. }
            | Effect::Boot { .. }
            | Effect::EndClient { .. }
            | Effect::StartClient { .. }
            | Effect::Admin { .. }
            | Effect::Load { .. }
            | Effect::RestoreLoad { .. }
            | Effect::Damage { .. }
            | Effect::Wipe { .. }
            | Effect::Grow
            | Effect::GrowByLearner
            | Effect::AllowReturn { .. }
            | Effect::Shrink { .. }
            | Effect::Order(_) => None,
        }
    }
}
