//! Carries datagrams between hosts.
//!
//! ```text
//! send ─► link: cut, loss, bandwidth, delay, reorder, duplicate ─► receive buffer ─► receive
//!           └─ no socket on that port ─► "port unreachable" over the reverse link
//! ```

use super::{
    address::is_broadcast,
    datagrams::{Datagram, Packet},
    traffic::Traffic,
};
use crate::queue::TimerEvent;
use squall_history::SimTime;
use std::net::SocketAddr;

fn is_for_all_hosts(to: SocketAddr) -> bool {
    is_broadcast(to.ip()) || to.ip().is_multicast()
}

impl Traffic<'_> {
    /// Sends a datagram from `host`. One for an address that no host has is dropped. If
    /// `multicast_loop` is false, a multicast datagram does not reach `host` itself.
    pub(super) fn send_datagram(
        &mut self,
        now: SimTime,
        host: usize,
        datagram: Datagram,
        multicast_loop: bool,
    ) {
        let ip = datagram.to.ip();
        let targets: Vec<usize> = match () {
            _ if ip.is_loopback() => vec![host],
            _ if is_for_all_hosts(datagram.to) => (0..self.net.nics.len())
                .filter(|to| *to != host || multicast_loop || !ip.is_multicast())
                .collect(),
            _ => self.net.host_of(ip).into_iter().collect(),
        };
        for to in targets {
            self.send_packet(now, host, to, Packet::Data(datagram.clone()));
        }
    }

    fn send_packet(&mut self, now: SimTime, from: usize, to: usize, packet: Packet) {
        // As on Linux, a packet for the same host is delivered before the call returns.
        if from == to {
            return self.deliver(now, from, to, packet);
        }
        if self.net.is_cut(from, to) {
            return;
        }
        let len = match &packet {
            Packet::Data(datagram) => datagram.bytes.len(),
            Packet::Unreachable { .. } => 0,
        };
        for arrives in self.net.datagram_arrivals(now, from, to, len) {
            let id = self.net.datagrams.new_id();
            let in_flight = &mut self.net.datagrams.in_flight;
            in_flight.insert(id, (from, to, packet.clone()));
            self.queue.push(arrives, TimerEvent::Datagram { id });
        }
    }

    pub(crate) fn datagram_arrives(&mut self, now: SimTime, id: u64) {
        let packet = self.net.datagrams.in_flight.remove(&id);
        let (from, to, packet) = packet.expect("a packet must arrive only once");
        if !self.net.is_cut(from, to) && self.net.nics[to].powered {
            self.deliver(now, from, to, packet);
        }
    }

    fn deliver(&mut self, now: SimTime, from: usize, to: usize, packet: Packet) {
        let datagram = match packet {
            Packet::Data(datagram) => datagram,
            Packet::Unreachable { sender, closed } => {
                let sockets = self.net.datagrams.receivers(to, closed, sender);
                for socket in sockets.into_iter().filter(|socket| socket.peer.is_some()) {
                    socket.is_refused = true;
                    socket.waker.wake_by_ref();
                }
                return;
            }
        };
        let (sender, target) = (datagram.from, datagram.to);
        let mut sockets = self.net.datagrams.receivers(to, sender, target);
        if is_for_all_hosts(target) {
            return (sockets.into_iter()).for_each(|socket| socket.push(datagram.clone()));
        }
        let best = sockets.iter().map(|socket| socket.specificity()).max();
        sockets.retain(|socket| Some(socket.specificity()) == best);
        match sockets.len() {
            0 => {
                let closed = target;
                self.send_packet(now, to, from, Packet::Unreachable { sender, closed });
            }
            // Among sockets that share an address, each sender always reaches the same one.
            count => sockets[(from + usize::from(sender.port())) % count].push(datagram),
        }
    }
}
