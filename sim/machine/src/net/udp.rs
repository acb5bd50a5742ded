//! A process's UDP sockets. The sockets of a dead process have no effect.

use super::{
    address::{Binding, destination, is_broadcast},
    datagrams::{Datagram, Endpoint, Packet, UdpOptions},
    stream::SimNet,
};
use crate::{process::Process, queue::TimerEvent};
use std::{io, net::SocketAddr, sync::Arc, task::Waker, time::Duration};

/// The default time to live of a datagram.
const HOPS: u8 = 64;

/// A bound UDP socket. No operation waits: sending never blocks, and receiving returns only what
/// has arrived.
///
/// Unlike a stream's output, datagrams are not held back during a
/// [`BlockingSync`](crate::BlockingSync).
pub struct SimUdpSocket {
    process: Arc<Process>,
    id: u64,
    addr: SocketAddr,
}

impl SimNet {
    /// Binds a UDP socket. `waker` is woken whenever a datagram or an error arrives.
    ///
    /// # Errors
    /// `AddrNotAvailable` if the address is not the host's, or `AddrInUse`.
    pub fn bind_udp(
        &self,
        binding: Binding,
        options: UdpOptions,
        waker: Waker,
    ) -> io::Result<SimUdpSocket> {
        if !self.process.is_alive() {
            return Err(io::Error::other("the process is dead"));
        }
        let (host, ip) = (self.process.host, binding.addr.ip());
        let (_, mut state) = self.process.machine().lock();
        if !(state.net.nics[host].can_bind(ip) || ip.is_multicast() || is_broadcast(ip)) {
            return Err(io::ErrorKind::AddrNotAvailable.into());
        }
        let (id, addr) = state.net.datagrams.bind(host, binding, options, waker)?;
        Ok(SimUdpSocket {
            process: self.process.clone(),
            id,
            addr,
        })
    }
}

impl SimUdpSocket {
    /// Calls `act` with the socket's state, or returns the default value if the process is dead.
    fn with_endpoint<T: Default>(&self, act: impl FnOnce(&mut Endpoint) -> T) -> T {
        let (_, mut state) = self.process.machine().lock();
        let endpoint = state.net.datagrams.sockets.get_mut(&self.id);
        endpoint.map(act).unwrap_or_default()
    }

    /// Returns the source address of a datagram to `remote`.
    fn source_for(&self, remote: SocketAddr) -> SocketAddr {
        let ip = self.addr.ip();
        if !(ip.is_unspecified() || ip.is_multicast() || is_broadcast(ip)) {
            return self.addr;
        }
        let (_, state) = self.process.machine().lock();
        let ip = state.net.nics[self.process.host].source_for(remote.ip());
        SocketAddr::new(ip, self.addr.port())
    }

    /// Returns the socket's address. A connected socket reports the address that it sends from.
    pub fn local_addr(&self) -> SocketAddr {
        self.peer_addr()
            .map_or(self.addr, |peer| self.source_for(peer))
    }

    /// Returns the address that the socket is connected to.
    pub fn peer_addr(&self) -> Option<SocketAddr> {
        self.with_endpoint(|endpoint| endpoint.peer)
    }

    /// Makes the socket receive only from `peer`, and report when that port is closed. `None`
    /// disconnects the socket.
    pub fn connect(&self, peer: Option<SocketAddr>) {
        self.with_endpoint(|endpoint| endpoint.peer = peer.map(destination));
    }

    /// Replaces the socket's settings.
    pub fn set_options(&self, options: UdpOptions) {
        self.with_endpoint(|endpoint| endpoint.options = options);
    }

    /// Sends a datagram.
    ///
    /// # Errors
    /// `ConnectionRefused` once after the peer has reported a closed port, `NetworkUnreachable` if
    /// `to` is of the wrong family, or `InvalidInput` if a loopback socket sends to another host.
    pub fn send_to(&self, bytes: &[u8], to: SocketAddr) -> io::Result<()> {
        self.send_with_header(bytes, to, None, 0)
    }

    /// Like [`send_to`](Self::send_to), but sets [`Datagram::hops`], unless that is `None`, and
    /// [`Datagram::class`]. A multicast datagram with no hops stays on its host.
    ///
    /// # Errors
    /// The same as for `send_to`.
    pub fn send_with_header(
        &self,
        bytes: &[u8],
        to: SocketAddr,
        hops: Option<u8>,
        class: u8,
    ) -> io::Result<()> {
        self.take_error()?;
        let (to, host) = (destination(to), self.process.host);
        let from = self.source_for(to);
        let multicast_loop = self.with_endpoint(|endpoint| endpoint.options.multicast_loop);
        let (now, mut state) = self.process.machine().lock();
        if from.is_ipv4() != to.is_ipv4() || (self.addr.is_ipv4() && to.is_ipv6()) {
            return Err(io::ErrorKind::NetworkUnreachable.into());
        }
        if from.ip().is_loopback() && !state.net.nics[host].can_bind(to.ip()) {
            return Err(io::ErrorKind::InvalidInput.into());
        }
        if self.process.is_alive() {
            self.process.boot.contacts.note_send(to.ip(), bytes);
            let bytes = bytes.to_vec();
            let hops = hops.unwrap_or(if to.ip().is_multicast() { 1 } else { HOPS });
            let datagram = Datagram {
                from,
                to,
                bytes,
                hops,
                class,
            };
            (state.traffic()).send_datagram(now, host, datagram, multicast_loop);
        }
        Ok(())
    }

    /// Adds a datagram to the receive buffer, as if `from` had sent it. No link or fault is
    /// involved.
    pub fn inject(&self, from: SocketAddr, bytes: Vec<u8>) {
        self.inject_after(Duration::ZERO, from, bytes);
    }

    /// Like [`inject`](Self::inject), but the datagram arrives after `delay`.
    pub fn inject_after(&self, delay: Duration, from: SocketAddr, bytes: Vec<u8>) {
        let to = self.source_for(from);
        let datagram = Datagram {
            from,
            to,
            bytes,
            hops: HOPS,
            class: 0,
        };
        if delay.is_zero() {
            self.with_endpoint(|endpoint| endpoint.push(datagram));
            return;
        }
        let (host, socket) = (self.process.host, self.id);
        let (now, mut state) = self.process.machine().lock();
        let id = state.net.datagrams.new_id();
        let packet = Packet::Injected { socket, datagram };
        state
            .net
            .datagrams
            .in_flight
            .insert(id, (host, host, packet));
        state.queue.push(now + delay, TimerEvent::Datagram { id });
    }

    /// Returns the oldest datagram in the receive buffer, and removes it unless `peek` is true.
    ///
    /// # Errors
    /// `ConnectionRefused` once after the peer has reported a closed port.
    pub fn receive(&self, peek: bool) -> io::Result<Option<Datagram>> {
        self.take_error()?;
        let datagram = self.with_endpoint(|endpoint| {
            if peek {
                endpoint.inbox.front().cloned()
            } else {
                endpoint.pop()
            }
        });
        if let Some(Datagram { from, .. }) = &datagram {
            let contacts = &self.process.boot.contacts;
            contacts.note_read(from.ip());
            if self
                .process
                .other_node_at(from.ip().to_canonical())
                .is_some()
            {
                contacts.note_peer_read(self.process.machine().now());
            }
        }
        Ok(datagram)
    }

    /// Returns the length of the oldest datagram in the receive buffer.
    pub fn next_len(&self) -> Option<usize> {
        self.with_endpoint(|endpoint| Some(endpoint.inbox.front()?.bytes.len()))
    }

    /// Returns the space in bytes that is used in the receive buffer.
    pub fn buffered(&self) -> usize {
        self.with_endpoint(|endpoint| endpoint.used)
    }

    /// Returns whether [`SimUdpSocket::take_error`] would fail.
    pub fn has_error(&self) -> bool {
        self.with_endpoint(|endpoint| endpoint.is_refused)
    }

    /// Clears the pending error.
    ///
    /// # Errors
    /// `ConnectionRefused` if the peer has reported a closed port since the last call.
    pub fn take_error(&self) -> io::Result<()> {
        if self.with_endpoint(|endpoint| std::mem::take(&mut endpoint.is_refused)) {
            let (contacts, kind) = (
                &self.process.boot.contacts,
                io::ErrorKind::ConnectionRefused,
            );
            Err(self
                .peer_addr()
                .map_or(kind.into(), |peer| contacts.note_error(peer.ip(), kind)))
        } else {
            Ok(())
        }
    }
}

impl Drop for SimUdpSocket {
    fn drop(&mut self) {
        let (_, mut state) = self.process.machine().lock();
        state.net.datagrams.sockets.remove(&self.id);
    }
}

#[cfg(test)]
mod tests;
