//! Carries datagrams between hosts.
//!
//! ```text
//! send ─► link: cut, loss, bandwidth, delay, reorder, duplicate ─► receive buffer ─► receive
//!           └─ no socket on that port ─► "port unreachable" over the reverse link
//! ```

use super::{
    address::is_broadcast,
    datagrams::{Datagram, Packet},
    gate::CutOffKind,
    traffic::Traffic,
};
use crate::{
    queue::TimerEvent,
    tap::{Loss, PacketEvent},
};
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
                .filter(|to| match *to == host {
                    _ if !ip.is_multicast() => true,
                    true => multicast_loop,
                    false => datagram.hops > 0,
                })
                .collect(),
            _ => self.net.host_of(ip).into_iter().collect(),
        };
        for to in targets {
            self.send_packet(now, host, to, Packet::Data(datagram.clone()));
        }
    }

    fn send_packet(&mut self, now: SimTime, from: usize, to: usize, packet: Packet) {
        if let Packet::Data(datagram) = &packet {
            self.note_data(now, from, to, datagram.to.port());
            self.net.progress.count_message(from, to);
        }
        let arrivals = match &packet {
            _ if from == to => vec![Ok(now)],
            _ if self.net.is_cut(from, to) => vec![Err(Loss::LinkCut)],
            Packet::Data(data) => self.net.datagram_arrivals(now, from, to, data.bytes.len()),
            Packet::Unreachable { .. } | Packet::Injected { .. } => {
                self.net.datagram_arrivals(now, from, to, 0)
            }
        };
        for (copy, arrival) in arrivals.into_iter().enumerate() {
            let id = self.net.datagrams.new_id();
            if let Packet::Data(datagram) = &packet {
                let event = PacketEvent::DatagramSent {
                    id,
                    ports: [datagram.from.port(), datagram.to.port()],
                    bytes: &datagram.bytes,
                    is_duplicate: copy > 0,
                };
                self.net.emit_packet(now, from, to, event);
            }
            let in_flight = &mut self.net.datagrams.in_flight;
            in_flight.insert(id, (from, to, packet.clone()));
            match arrival {
                Ok(at) if from != to => _ = self.queue.push(at, TimerEvent::Datagram { id }),
                // As on Linux, a packet for the same host is delivered before the call returns.
                _ => self.finish_packet(now, id, arrival.err()),
            }
        }
    }

    pub(crate) fn datagram_arrives(&mut self, now: SimTime, id: u64) {
        let (from, to, ref packet) = self.net.datagrams.in_flight[&id];
        let has_moved = matches!(packet, Packet::Data(datagram)
            if !is_for_all_hosts(datagram.to) && !self.net.nics[to].can_bind(datagram.to.ip()));
        let is_cut = self.net.is_cut(from, to) || self.net.gate.has(CutOffKind::Refuse, from, to);
        let cut = is_cut.then_some(Loss::LinkCut);
        let down = (has_moved || !self.net.nics[to].powered).then_some(Loss::HostDown);
        self.finish_packet(now, id, cut.or(down));
    }

    /// Takes a packet off its link, and delivers it unless it is lost.
    fn finish_packet(&mut self, now: SimTime, id: u64, loss: Option<Loss>) {
        let packet = self.net.datagrams.in_flight.remove(&id);
        match packet.expect("a packet must arrive only once") {
            (from, to, Packet::Data(datagram)) => {
                let loss = loss.or_else(|| self.deliver(now, from, to, datagram).err());
                if loss.is_none() {
                    self.net.count_response(from, to);
                }
                let event = PacketEvent::DatagramEnded { id, loss };
                self.net.emit_packet(now, from, to, event);
            }
            (_, _, Packet::Injected { socket, datagram }) => {
                if let Some(socket) = self.net.datagrams.sockets.get_mut(&socket) {
                    socket.push(datagram);
                }
            }
            (_, _, Packet::Unreachable { .. }) if loss.is_some() => {}
            (_, to, Packet::Unreachable { sender, closed }) => {
                for socket in self.net.datagrams.receivers(to, closed, sender) {
                    if socket.peer.is_some() || socket.options.receives_errors {
                        socket.is_refused = true;
                        socket.waker.wake_by_ref();
                    }
                }
            }
        }
    }

    fn deliver(
        &mut self,
        now: SimTime,
        from: usize,
        to: usize,
        datagram: Datagram,
    ) -> Result<(), Loss> {
        let (sender, target) = (datagram.from, datagram.to);
        let mut sockets = self.net.datagrams.receivers(to, sender, target);
        if sockets.is_empty() {
            if !is_for_all_hosts(target) {
                let closed = target;
                self.send_packet(now, to, from, Packet::Unreachable { sender, closed });
            }
            return Err(Loss::PortClosed);
        }
        let is_received = if is_for_all_hosts(target) {
            (sockets.into_iter()).fold(false, |any, socket| any | socket.push(datagram.clone()))
        } else {
            let best = sockets.iter().map(|socket| socket.specificity()).max();
            sockets.retain(|socket| Some(socket.specificity()) == best);
            // Among sockets that share an address, each sender always reaches the same one.
            let index = (from + usize::from(sender.port())) % sockets.len();
            sockets[index].push(datagram)
        };
        is_received.then_some(()).ok_or(Loss::BufferFull)
    }
}
