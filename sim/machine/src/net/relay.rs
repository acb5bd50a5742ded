//! Passes the connections between hosts through a [`Proxy`], so that faults can affect single
//! messages. The proxy is on the receiver's side of the link.

use crate::ids::HostId;
use squall_history::SimTime;
use squall_wire::{ConnectionEnd, Fate, Proxy};
use std::{collections::BTreeSet, net::SocketAddr, sync::Arc};

pub(super) const ENDS: [ConnectionEnd; 2] = [ConnectionEnd::Client, ConnectionEnd::Server];

/// A request or a response whose first byte is being written.
pub struct SentMessage<'m> {
    /// The current time.
    pub at: SimTime,
    /// The sender and the receiver.
    pub link: (HostId, HostId),
    /// The port that accepted the connection.
    pub port: u16,
    /// True if the sender accepted the connection.
    pub is_response: bool,
    /// The method or path of the call, if the protocol is known.
    pub name: &'m str,
}

/// A function that chooses the fate of each message. It runs while the machine is locked.
pub type MessageSelector = Box<dyn Fn(&SentMessage<'_>) -> Option<Fate> + Send>;

/// A write on a connection that has a proxy.
pub struct RelayedWrite<'w> {
    /// The current time, including the setup phase.
    pub at: SimTime,
    /// The id of the connection.
    pub connection: u64,
    /// The sender and the receiver.
    pub link: (HostId, HostId),
    /// The port that opened the connection.
    pub client_port: u16,
    /// The address that accepted it.
    pub server: SocketAddr,
    /// The end that writes.
    pub by: ConnectionEnd,
    /// The data.
    pub bytes: &'w [u8],
}

/// A reader of all relayed traffic, which can choose the fate of a message before the selector does.
/// Its methods run while the machine is locked.
pub trait Interceptor: Send + Sync {
    /// Receives every write.
    fn wrote(&self, write: &RelayedWrite<'_>);

    /// Receives the name of each message that starts in that write.
    fn select(&self, write: &RelayedWrite<'_>, name: &str) -> Option<Fate>;

    /// Receives the id of each connection that its client closes.
    fn closed(&self, connection: u64);
}

/// The state that all proxies share.
#[derive(Default)]
pub(crate) struct Relays {
    /// True if new connections get a proxy.
    pub(crate) is_enabled: bool,
    /// The host whose connections to itself get one too.
    pub(crate) serving_host: Option<usize>,
    pub(crate) selector: Option<MessageSelector>,
    pub(crate) interceptor: Option<Arc<dyn Interceptor>>,
    pub(super) ended_faults: BTreeSet<usize>,
}

/// The proxy of one connection. The arrays are indexed by the sending end.
#[derive(Default)]
pub(super) struct Relay {
    pub(super) proxy: Proxy,
    /// The number of bytes that have arrived and still occupy the sender's window.
    occupied: [usize; 2],
    pub(super) has_fin: [bool; 2],
    pub(super) timer: Option<SimTime>,
}

impl Relay {
    pub(super) fn data_arrives(&mut self, end: usize, bytes: &[u8]) {
        self.occupied[end] += bytes.len();
        self.proxy.arrived(ENDS[end], bytes);
    }

    pub(super) fn fin_arrives(&mut self, end: usize) {
        self.has_fin[end] = true;
        self.proxy.closed(ENDS[end]);
    }

    /// Returns the number of bytes that leave the window of `end`, whose peer has `unread` bytes.
    pub(super) fn free(&mut self, end: usize, unread: usize) -> usize {
        let freed = self.occupied[end].saturating_sub(unread + self.proxy.backlog(ENDS[end]));
        self.occupied[end] -= freed;
        freed
    }
}
