//! UDP sockets on the simulated machine's network.

use super::{
    address::{Address, Family},
    dns::{Resolver, is_name_server},
    exchanges::Exchanges,
    options::Options,
    transport::{Header, Incoming, Outgoing, Transport},
};
use crate::linux::credentials::Sender;
use crate::linux::objects::{
    errors::errno_of,
    events::{
        Edges,
        flags::{ERR, HUP, IN, OUT, RDHUP, when},
    },
};
use crate::traffic::Traffic;
use libc::{IPPROTO_IP, IPPROTO_IPV6, SOL_SOCKET};
use nix::errno::Errno;
use squall_machine::{SimNet, SimUdpSocket, UdpOptions, is_broadcast};
use std::{net::SocketAddr, sync::Arc};

/// The largest payloads in bytes, which are 65,535 less the headers.
const IPV4_PAYLOAD_MAX: usize = 65_507;
const IPV6_PAYLOAD_MAX: usize = 65_527;

/// The largest payloads in bytes that reach another host without fragmentation.
const IPV4_UNFRAGMENTED_MAX: usize = 1_472;
const IPV6_UNFRAGMENTED_MAX: usize = 1_452;

pub(super) struct UdpSocket {
    family: Family,
    net: SimNet,
    name_server: Arc<Resolver>,
    bound: Option<SimUdpSocket>,
    is_read_shut_down: bool,
    is_write_shut_down: bool,
    options: Options,
    edges: Edges,
    exchanges: Exchanges,
}

impl UdpSocket {
    pub(super) fn new(
        family: Family,
        net: SimNet,
        name_server: Arc<Resolver>,
        edges: Edges,
    ) -> UdpSocket {
        UdpSocket {
            family,
            net,
            name_server,
            bound: None,
            is_read_shut_down: false,
            is_write_shut_down: false,
            options: Options::default(),
            exchanges: Exchanges::default(),
            edges,
        }
    }

    /// Returns the options that the network models.
    fn network_options(&self) -> UdpOptions {
        let (own, mut options) = (&self.options, UdpOptions::default());
        if let Some(size) = own.number(SOL_SOCKET, libc::SO_RCVBUF) {
            options.receive_buffer = size as usize;
        }
        let loops = [
            own.number(IPPROTO_IP, libc::IP_MULTICAST_LOOP),
            own.number(IPPROTO_IPV6, libc::IPV6_MULTICAST_LOOP),
        ];
        options.multicast_loop = !loops.contains(&Some(0));
        options.receives_errors =
            own.is_on(IPPROTO_IP, libc::IP_RECVERR) || own.is_on(IPPROTO_IPV6, libc::IPV6_RECVERR);
        options.groups = own.groups.clone();
        options.is_shared =
            own.is_on(SOL_SOCKET, libc::SO_REUSEADDR) || own.is_on(SOL_SOCKET, libc::SO_REUSEPORT);
        options
    }

    /// Binds the socket to an ephemeral port, unless it is bound.
    fn ensure_bound(&mut self) -> Result<(), Errno> {
        match self.bound {
            Some(_) => Ok(()),
            None => self.bind(Address::Ip(self.family.wildcard()), 0),
        }
    }

    fn remote(&self, address: &Address) -> Result<SocketAddr, Errno> {
        // Unlike TCP, UDP accepts an IPv4 structure on an IPv6 socket.
        let family = match address {
            Address::Ip(SocketAddr::V4(_)) => Family::V4,
            _ => self.family,
        };
        let remote = self.options.remote(family, address)?;
        if is_broadcast(remote.ip()) && !self.options.is_on(SOL_SOCKET, libc::SO_BROADCAST) {
            Err(Errno::EACCES)
        } else {
            Ok(remote)
        }
    }

    /// Returns the value of the IPv4 or the IPv6 option, whichever applies to a datagram for `to`.
    fn ip_option(&self, to: SocketAddr, v4: i32, v6: i32) -> Option<u8> {
        let value = match to {
            SocketAddr::V4(_) => self.options.number(IPPROTO_IP, v4),
            SocketAddr::V6(_) => self.options.number(IPPROTO_IPV6, v6),
        };
        value.map(|value| value as u8)
    }

    /// Returns whether `to` is a group, and multicast datagrams use the loopback interface.
    fn is_local_multicast(&self, to: SocketAddr) -> bool {
        let interface = match to {
            SocketAddr::V4(_) => self.options.get(IPPROTO_IP, libc::IP_MULTICAST_IF),
            SocketAddr::V6(_) => self.options.get(IPPROTO_IPV6, libc::IPV6_MULTICAST_IF),
        };
        to.ip().is_multicast() && matches!(interface, Some([_, 1]))
    }

    fn payload_max(&self, to: SocketAddr) -> usize {
        let discovery = self.ip_option(to, libc::IP_MTU_DISCOVER, libc::IPV6_MTU_DISCOVER);
        let forbids_fragments = matches!(
            discovery.map(i32::from),
            Some(libc::IP_PMTUDISC_DO..=libc::IP_PMTUDISC_INTERFACE)
        ) || (to.is_ipv6()
            && self.options.is_on(IPPROTO_IPV6, libc::IPV6_DONTFRAG));
        match (to, forbids_fragments && !self.net.is_local(to.ip())) {
            (SocketAddr::V4(_), false) => IPV4_PAYLOAD_MAX,
            (SocketAddr::V6(_), false) => IPV6_PAYLOAD_MAX,
            (SocketAddr::V4(_), true) => IPV4_UNFRAGMENTED_MAX,
            (SocketAddr::V6(_), true) => IPV6_UNFRAGMENTED_MAX,
        }
    }

    fn peer(&self) -> Option<SocketAddr> {
        self.bound.as_ref()?.peer_addr()
    }
}

impl Transport for UdpSocket {
    fn edges(&self) -> &Edges {
        &self.edges
    }

    fn readiness(&mut self) -> u32 {
        let socket = self.bound.as_ref();
        OUT | when(socket.and_then(SimUdpSocket::next_len).is_some(), IN)
            | when(socket.is_some_and(SimUdpSocket::has_error), ERR)
            | when(self.is_read_shut_down, IN | RDHUP)
            | when(self.is_read_shut_down && self.is_write_shut_down, HUP)
    }

    fn record_outages(&mut self, traffic: Traffic) {
        self.exchanges.traffic = Some(traffic);
    }

    fn options(&self) -> &Options {
        &self.options
    }

    fn set_options(&mut self, options: Options) {
        self.options = options;
        if let Some(socket) = &self.bound {
            socket.set_options(self.network_options());
        }
    }

    fn bind(&mut self, address: Address, _: u32) -> Result<(), Errno> {
        let binding = self.options.binding(self.family, &address)?;
        if self.bound.is_some() {
            return Err(Errno::EINVAL);
        }
        let (options, waker) = (self.network_options(), self.edges.waker().clone());
        self.bound = Some(
            self.net
                .bind_udp(binding, options, waker)
                .map_err(errno_of)?,
        );
        Ok(())
    }

    fn connect(&mut self, address: Address, _: Sender) -> Result<(), Errno> {
        let peer = match address {
            Address::Unspecified => None,
            _ => Some(self.remote(&address)?),
        };
        if peer.is_some() {
            self.ensure_bound()?;
        }
        self.bound.iter().for_each(|socket| socket.connect(peer));
        Ok(())
    }

    fn local_address(&mut self) -> Address {
        let bound = self.bound.as_ref().map(SimUdpSocket::local_addr);
        self.family.present(bound.unwrap_or(self.family.wildcard()))
    }

    fn peer_address(&mut self) -> Result<Address, Errno> {
        Ok(self.family.present(self.peer().ok_or(Errno::ENOTCONN)?))
    }

    fn take_error(&mut self) -> Option<Errno> {
        self.bound.as_ref()?.take_error().err().map(errno_of)
    }

    fn available(&self) -> usize {
        let next = self.bound.as_ref().and_then(SimUdpSocket::next_len);
        next.unwrap_or(0)
    }

    fn buffered(&self) -> usize {
        self.bound.as_ref().map_or(0, SimUdpSocket::buffered)
    }

    fn receive(&mut self, _: usize, peek: bool) -> Result<Incoming, Errno> {
        let received = self.bound.as_ref().map(|socket| socket.receive(peek));
        let received = received
            .transpose()
            .map_err(|it| self.exchanges.on_error(errno_of(it)));
        let received = received?.flatten();
        if let Some(datagram) = received.as_ref().filter(|it| !is_name_server(it.from)) {
            self.exchanges.on_data(&datagram.bytes);
        }
        match received {
            Some(datagram) => Ok(Incoming {
                bytes: datagram.bytes,
                from: Some(self.family.present(datagram.from)),
                header: Some(Header {
                    destination: datagram.to.ip(),
                    hops: datagram.hops,
                    class: datagram.class,
                }),
                ..Incoming::default()
            }),
            None => Err(Errno::EAGAIN),
        }
    }

    fn send(&mut self, message: Outgoing<'_>) -> Result<usize, Errno> {
        let Outgoing { bytes, to, .. } = message;
        self.ensure_bound()?;
        let to = match to {
            Some(address) => self.remote(address)?,
            None => self.peer().ok_or(Errno::EDESTADDRREQ)?,
        };
        match () {
            _ if bytes.len() > self.payload_max(to) => return Err(Errno::EMSGSIZE),
            _ if to.port() == 0 => return Err(Errno::EINVAL),
            _ if self.is_write_shut_down => return Err(self.take_error().unwrap_or(Errno::EPIPE)),
            _ => {}
        }
        let socket = self.bound.as_ref().expect("the socket has just been bound");
        if !is_name_server(to) {
            let hops = if to.ip().is_multicast() {
                self.ip_option(to, libc::IP_MULTICAST_TTL, libc::IPV6_MULTICAST_HOPS)
            } else {
                self.ip_option(to, libc::IP_TTL, libc::IPV6_UNICAST_HOPS)
            };
            let class = self.ip_option(to, libc::IP_TOS, libc::IPV6_TCLASS);
            let (hops, class) = (message.hops.or(hops), message.class.or(class));
            // A multicast datagram with no hops stays on its host.
            let hops = if self.is_local_multicast(to) {
                Some(0)
            } else {
                hops
            };
            let sent = socket.send_with_header(bytes, to, hops, class.unwrap_or(0));
            sent.map_err(|it| self.exchanges.on_error(errno_of(it)))?;
            self.exchanges
                .on_datagram(Some(to.ip()).filter(|it| !self.net.is_local(*it)));
        } else if let Some((response, delay)) = self.name_server.respond(bytes) {
            socket.inject_after(delay, to, response);
        }
        // As on Linux, the release of the send buffer is an event.
        self.edges.add_for_writers();
        Ok(bytes.len())
    }

    fn shut_down(&mut self, reading: bool, writing: bool) -> Result<(), Errno> {
        // As on Linux, this takes effect even if the call fails.
        self.is_read_shut_down |= reading;
        self.is_write_shut_down |= writing;
        self.edges.add();
        self.peer().map(drop).ok_or(Errno::ENOTCONN)
    }
}
