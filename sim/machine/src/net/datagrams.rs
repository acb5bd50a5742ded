//! The UDP sockets of all hosts, and the datagrams that travel between them.

use super::address::{Binding, EPHEMERAL_PORTS};
use std::{
    collections::{BTreeMap, BTreeSet, VecDeque},
    io,
    net::{IpAddr, SocketAddr},
    task::Waker,
};

/// The space in a receive buffer that a datagram takes in addition to its payload, in bytes.
const OVERHEAD: usize = 768;

/// A UDP datagram. IPv4 addresses are never in their mapped form.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Datagram {
    /// The sender's address.
    pub from: SocketAddr,
    /// The address that the datagram was sent to.
    pub to: SocketAddr,
    /// The payload.
    pub bytes: Vec<u8>,
    /// The time to live, or hop limit. No router lies between two hosts, so it never decreases.
    pub hops: u8,
    /// The type of service, or traffic class.
    pub class: u8,
}

/// The settings of a UDP socket.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct UdpOptions {
    /// The size of the receive buffer in bytes. Datagrams that arrive when it is full are dropped.
    pub receive_buffer: usize,
    /// The multicast groups that the socket has joined.
    pub groups: BTreeSet<IpAddr>,
    /// If true, multicast datagrams from this socket also reach its own host.
    pub multicast_loop: bool,
    /// If true, other sockets with this setting may be bound to the same address.
    pub is_shared: bool,
    /// If true, the socket learns of a closed port even if it is not connected.
    pub receives_errors: bool,
}

impl Default for UdpOptions {
    /// Returns Linux's defaults.
    fn default() -> UdpOptions {
        UdpOptions {
            receive_buffer: 208 << 10,
            groups: BTreeSet::new(),
            multicast_loop: true,
            is_shared: false,
            receives_errors: false,
        }
    }
}

/// The kernel's state for a bound UDP socket.
pub(super) struct Endpoint {
    host: usize,
    binding: Binding,
    pub(super) options: UdpOptions,
    /// The only address from which the socket receives, if it is connected.
    pub(super) peer: Option<SocketAddr>,
    pub(super) inbox: VecDeque<Datagram>,
    /// The space in bytes that `inbox` takes.
    pub(super) used: usize,
    /// True if the peer has reported that its port is closed, and no call has returned that yet.
    pub(super) is_refused: bool,
    pub(super) waker: Waker,
}

impl Endpoint {
    /// Adds a datagram to the receive buffer, unless that is full. Returns whether it did.
    pub(super) fn push(&mut self, datagram: Datagram) -> bool {
        let fits = self.used < self.options.receive_buffer;
        if fits {
            self.used += datagram.bytes.len() + OVERHEAD;
            self.inbox.push_back(datagram);
            self.waker.wake_by_ref();
        }
        fits
    }

    pub(super) fn pop(&mut self) -> Option<Datagram> {
        let datagram = self.inbox.pop_front()?;
        self.used -= datagram.bytes.len() + OVERHEAD;
        Some(datagram)
    }

    /// Returns a value that is greater for the socket that takes precedence.
    pub(super) fn specificity(&self) -> (bool, bool) {
        let is_wildcard = self.binding.addr.ip().is_unspecified();
        (self.peer.is_some(), !is_wildcard)
    }
}

/// A packet in transit on a link.
#[derive(Clone)]
pub(super) enum Packet {
    Data(Datagram),
    /// The ICMP message that no socket received a datagram from `sender` to `closed`.
    Unreachable {
        sender: SocketAddr,
        closed: SocketAddr,
    },
    /// A delayed datagram for the socket with this id, which no link carries.
    Injected {
        socket: u64,
        datagram: Datagram,
    },
}

/// The UDP state of the network.
#[derive(Default)]
pub(super) struct Datagrams {
    pub(super) sockets: BTreeMap<u64, Endpoint>,
    /// The packets on links, each with its source and destination host.
    pub(super) in_flight: BTreeMap<u64, (usize, usize, Packet)>,
    /// The last id that was given to a socket or a packet.
    last_id: u64,
    /// For each host, the ephemeral port that was assigned last.
    last_ports: BTreeMap<usize, u16>,
}

impl Datagrams {
    pub(super) fn new_id(&mut self) -> u64 {
        self.last_id += 1;
        self.last_id
    }

    fn is_in_use(&self, host: usize, binding: &Binding, is_shared: bool) -> bool {
        self.sockets.values().any(|other| {
            other.host == host
                && other.binding.overlaps(binding)
                && !(is_shared && other.options.is_shared)
        })
    }

    /// Creates a socket, and returns its id and address. Port 0 selects a free port.
    pub(super) fn bind(
        &mut self,
        host: usize,
        mut binding: Binding,
        options: UdpOptions,
        waker: Waker,
    ) -> io::Result<(u64, SocketAddr)> {
        if binding.addr.port() == 0 {
            let last = self.last_ports.get(&host).copied().unwrap_or(0);
            let later = EPHEMERAL_PORTS.filter(|port| *port > last);
            let free = later.chain(EPHEMERAL_PORTS).find(|port| {
                binding.addr.set_port(*port);
                !self.is_in_use(host, &binding, false)
            });
            self.last_ports
                .insert(host, free.ok_or(io::ErrorKind::AddrInUse)?);
        } else if self.is_in_use(host, &binding, options.is_shared) {
            return Err(io::ErrorKind::AddrInUse.into());
        }
        let endpoint = Endpoint {
            host,
            binding,
            options,
            peer: None,
            inbox: VecDeque::new(),
            used: 0,
            is_refused: false,
            waker,
        };
        let id = self.new_id();
        self.sockets.insert(id, endpoint);
        Ok((id, binding.addr))
    }

    /// Closes the sockets of a host whose process has died.
    pub(super) fn close_all(&mut self, host: usize) {
        self.sockets.retain(|_, socket| socket.host != host);
    }

    /// Returns the sockets of `host` that accept a datagram from `from` to `to`.
    pub(super) fn receivers(
        &mut self,
        host: usize,
        from: SocketAddr,
        to: SocketAddr,
    ) -> Vec<&mut Endpoint> {
        let mut sockets: Vec<_> = (self.sockets.values_mut())
            .filter(|socket| socket.host == host)
            .collect();
        // As on Linux, a host is a member of a group once any of its sockets has joined.
        let has_joined = (sockets.iter()).any(|socket| socket.options.groups.contains(&to.ip()));
        sockets.retain(|socket| {
            (has_joined || !to.ip().is_multicast())
                && socket.binding.covers(to)
                && socket.peer.is_none_or(|peer| peer == from)
        });
        sockets
    }
}
