//! Listening and connecting: the SYN, its response, its retries and the accept queue.

use super::{
    BACKLOG, CONNECT_TIMEOUT,
    address::{Binding, EPHEMERAL_PORTS, destination},
    conn::{Body, Conn, End, EndState},
    network::{Attempt, Connecting},
    traffic::Traffic,
};
use crate::{ids::ConnId, queue::TimerEvent, tap::WireEvent};
use squall_history::SimTime;
use std::{io, net::SocketAddr, task::Waker, time::Duration};

/// The delay before the first SYN retry. It doubles with each retry (RFC 6298, section 5.7).
const SYN_RTO: Duration = Duration::from_secs(1);

impl Traffic<'_> {
    /// Binds a listener and returns its address. Port 0 selects a free port. If `may_overlap` is
    /// true, only a listener on the same address is a conflict.
    pub(super) fn listen(
        &mut self,
        host: usize,
        incarnation: u32,
        Binding { mut addr, v6_only }: Binding,
        may_overlap: bool,
    ) -> io::Result<SocketAddr> {
        let nic = &mut self.net.nics[host];
        if !nic.can_bind(addr.ip()) {
            return Err(io::Error::new(
                io::ErrorKind::AddrNotAvailable,
                format!("{addr} is not an address of {}", nic.label),
            ));
        }
        let listeners = &mut self.net.listening;
        if addr.port() == 0 {
            let mut candidates =
                EPHEMERAL_PORTS.map(|_| SocketAddr::new(addr.ip(), nic.take_port()));
            let free = candidates
                .find(|candidate| !listeners.is_in_use(host, Binding::new(*candidate, v6_only)));
            addr = free.ok_or_else(|| {
                io::Error::new(io::ErrorKind::AddrInUse, "all ephemeral ports are in use")
            })?;
        }
        let is_in_use = match may_overlap {
            true => listeners.bound_to(host, addr).is_some(),
            false => listeners.is_in_use(host, Binding::new(addr, v6_only)),
        };
        if is_in_use {
            return Err(io::Error::new(
                io::ErrorKind::AddrInUse,
                format!("{addr} is already in use"),
            ));
        }
        listeners.insert(host, Binding::new(addr, v6_only), incarnation);
        Ok(addr)
    }

    /// Closes a listener. Connections that wait for `accept` are reset.
    pub(super) fn unlisten(&mut self, now: SimTime, host: usize, addr: SocketAddr) {
        let Some(listening) = self.net.listening.remove(host, addr) else {
            return;
        };
        for id in listening.ready {
            if let Some(conn) = self.net.conns.get_mut(id) {
                conn.ends[1].state = EndState::Gone;
            }
            self.send_reset(now, id, 1);
            self.reap(id);
        }
    }

    /// Starts to connect from the address `bound`, or else from an ephemeral port.
    pub(super) fn connect(
        &mut self,
        now: SimTime,
        host: usize,
        incarnation: u32,
        bound: Option<SocketAddr>,
        remote: SocketAddr,
    ) -> ConnId {
        let id = ConnId(self.net.next_conn);
        self.net.next_conn += 1;
        let (remote, nic) = (destination(remote), &mut self.net.nics[host]);
        let source = bound
            .map(|bound| bound.ip())
            .filter(|ip| !ip.is_unspecified());
        let local = SocketAddr::new(
            source.unwrap_or(nic.source_for(remote.ip())),
            bound.map_or_else(|| nic.take_port(), |bound| bound.port()),
        );
        let target = match remote.ip().is_loopback() {
            true => Some(host),
            false => self.net.host_of(remote.ip()),
        };
        let attempt = Attempt::Waiting;
        let connecting = Connecting {
            host,
            incarnation,
            local,
            remote,
            target,
            started: now,
            rto: SYN_RTO,
            retry: None,
            waker: None,
            attempt,
        };
        self.net.connecting.insert(id, connecting);
        if let Some(to) = target {
            self.net.emit(now, id, 0, (host, to), WireEvent::Connects);
        }
        self.send_syn(now, id);
        id
    }

    fn send_syn(&mut self, now: SimTime, id: ConnId) {
        let Some(c) = self.net.connecting.get_mut(&id) else {
            return;
        };
        let (from, target, rto, deadline) = (c.host, c.target, c.rto, c.started + CONNECT_TIMEOUT);
        c.rto *= 2;
        c.retry = Some(
            self.queue
                .push((now + rto).min(deadline), TimerEvent::SynRetry { conn: id }),
        );
        if let Some(to) = target
            && !self.net.is_cut(from, to)
        {
            let arrives = self.net.link(from, to).transit(now, id.0, 0).0;
            self.queue.push(arrives, TimerEvent::Syn { conn: id });
        }
    }

    pub(crate) fn syn_retry(&mut self, now: SimTime, id: ConnId) {
        let Some(c) = self.net.connecting.get_mut(&id) else {
            return;
        };
        c.retry = None;
        if c.attempt != Attempt::Waiting {
            return;
        }
        match now >= c.started + CONNECT_TIMEOUT {
            true => self.finish_attempt(now, id, Attempt::Failed(io::ErrorKind::TimedOut)),
            false => self.send_syn(now, id),
        }
    }

    fn finish_attempt(&mut self, now: SimTime, id: ConnId, attempt: Attempt) {
        let Some(c) = self.net.connecting.get_mut(&id) else {
            return;
        };
        c.attempt = attempt;
        if let Some(waker) = c.waker.take() {
            waker.wake();
        }
        if let Some(key) = c.retry.take() {
            self.queue.cancel(key);
        }
        let hosts = c.target.map(|to| (c.host, to));
        let event = match attempt {
            Attempt::Waiting => None,
            Attempt::Established => Some(WireEvent::Connected),
            Attempt::Failed(why) => Some(WireEvent::Closed(Some(why))),
        };
        if let (Some(hosts), Some(event)) = (hosts, event) {
            self.net.emit(now, id, 0, hosts, event);
        }
    }

    pub(crate) fn syn_arrives(&mut self, now: SimTime, id: ConnId) {
        let Some(c) = self.net.connecting.get(&id) else {
            return;
        };
        let Some(to) = c.target else { return };
        let (from, local, remote, incarnation) = (c.host, c.local, c.remote, c.incarnation);
        if self.net.is_cut(from, to) || !self.net.nics[to].powered {
            return;
        }
        let refuses = self.net.refuses(to) && !remote.ip().is_loopback();
        let accepted = match self.net.listening.receiving(to, remote) {
            _ if refuses => false,
            None => false,
            Some(listening) if listening.ready.len() >= BACKLOG => return,
            Some(listening) => {
                let server = listening.incarnation;
                self.net.conns.insert_new(id, || Conn {
                    // Neither application owns its end yet.
                    ends: [
                        End::new(from, incarnation, local, EndState::Open),
                        End::new(to, server, remote, EndState::Open),
                    ],
                });
                true
            }
        };
        let arrives = self.net.link(to, from).transit(now, id.0, 0).0;
        self.queue
            .push(arrives, TimerEvent::SynResponse { conn: id, accepted });
    }

    pub(crate) fn syn_response_arrives(&mut self, now: SimTime, id: ConnId, accepted: bool) {
        let Some(c) = self.net.connecting.get(&id) else {
            return;
        };
        let (Some(to), from) = (c.target, c.host) else {
            return;
        };
        if self.net.is_cut(to, from)
            || !self.net.nics[from].powered
            || c.attempt != Attempt::Waiting
        {
            return;
        }
        if accepted {
            self.finish_attempt(now, id, Attempt::Established);
            self.send(now, id, 0, Body::Hello);
        } else {
            self.finish_attempt(now, id, Attempt::Failed(io::ErrorKind::ConnectionRefused));
        }
    }

    pub(super) fn backlog_is_full(&mut self, id: ConnId) -> bool {
        let Some(conn) = self.net.conns.get(id) else {
            return false;
        };
        self.net
            .listening
            .receiving(conn.ends[1].host, conn.ends[1].addr)
            .is_some_and(|l| l.ready.len() >= BACKLOG)
    }

    /// Completes the handshake at the accepting host.
    pub(super) fn hello_arrives(&mut self, now: SimTime, id: ConnId) {
        let Some(conn) = self.net.conns.get(id) else {
            return;
        };
        let (addr, incarnation, open) = (
            conn.ends[1].addr,
            conn.ends[1].incarnation,
            conn.ends[1].state == EndState::Open,
        );
        match self.net.listening.receiving(conn.ends[1].host, addr) {
            Some(listening) if open && listening.incarnation == incarnation => {
                assert!(
                    listening.ready.len() < BACKLOG,
                    "cannot add {id:?} to the accept queue of {addr}: it is full"
                );
                listening.ready.push_back(id);
                std::mem::take(&mut listening.waiters)
                    .into_values()
                    .for_each(Waker::wake);
            }
            _ => self.send_reset(now, id, 1),
        }
    }

    /// Cleans up after a `connect` future that was dropped before it returned a stream.
    pub(super) fn connect_dropped(&mut self, now: SimTime, id: ConnId) {
        let Some(c) = self.net.connecting.remove(&id) else {
            return;
        };
        if let Some(key) = c.retry {
            self.queue.cancel(key);
        }
        match c.attempt {
            Attempt::Established => self.close(now, id, 0),
            Attempt::Waiting | Attempt::Failed(_) => self.net.conns.remove(id),
        }
        if let (Attempt::Waiting, Some(to)) = (c.attempt, c.target) {
            self.net
                .emit(now, id, 0, (c.host, to), WireEvent::Closed(None));
        }
    }

    pub(super) fn abort_handshakes(&mut self, now: SimTime, host: usize, incarnation: u32) {
        let dead: Vec<ConnId> = self
            .net
            .connecting
            .iter()
            .filter(|(_, c)| c.host == host && c.incarnation == incarnation)
            .map(|(id, _)| *id)
            .collect();
        for id in dead {
            self.connect_dropped(now, id);
        }
        for addr in self.net.listening.of_process(host, incarnation) {
            match self.net.nics[host].powered {
                true => self.unlisten(now, host, addr),
                false => _ = self.net.listening.remove(host, addr),
            }
        }
    }
}
