//! Listening and connecting: the SYN, its response, its retries and the accept queue.

use super::{
    RTO_MAX,
    address::{Binding, EPHEMERAL_PORTS, destination},
    conn::{Body, Conn, End, EndState},
    gate::CutOffKind,
    host_faults::HostFault,
    network::{Attempt, Connecting},
    options::TcpOptions,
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
        let is_in_use = if may_overlap {
            listeners.bound_to(host, addr).is_some()
        } else {
            listeners.is_in_use(host, Binding::new(addr, v6_only))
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
            self.reap(now, id);
        }
    }

    /// Returns the source address for a connection to `remote`: `bound`, with the host's address
    /// for a wildcard, and for port 0 a port on which nothing listens.
    fn source(&mut self, host: usize, bound: Option<SocketAddr>, remote: SocketAddr) -> SocketAddr {
        let nic = &mut self.net.nics[host];
        let ip = bound
            .map(|bound| bound.ip())
            .filter(|ip| !ip.is_unspecified());
        let port = bound.map_or(0, |bound| bound.port());
        let mut local = SocketAddr::new(ip.unwrap_or(nic.source_for(remote.ip())), port);
        if port == 0 {
            for _ in EPHEMERAL_PORTS {
                local.set_port(nic.take_port());
                if self.net.listening.receiving(host, local).is_none() {
                    break;
                }
            }
        }
        local
    }

    /// Starts to connect from the address `bound`, or else from an ephemeral port.
    pub(super) fn connect(
        &mut self,
        now: SimTime,
        host: usize,
        incarnation: u32,
        bound: Option<SocketAddr>,
        remote: SocketAddr,
        options: TcpOptions,
    ) -> ConnId {
        let id = ConnId(self.net.next_conn);
        self.net.next_conn += 1;
        let remote = destination(remote);
        let local = self.source(host, bound, remote);
        let target = if remote.ip().is_loopback() {
            Some(host)
        } else {
            self.net.host_of(remote.ip())
        };
        let attempt = Attempt::Waiting;
        let connecting = Connecting {
            host,
            incarnation,
            local,
            remote,
            target,
            started: now,
            options,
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

    /// Completes a handshake within one host now, as Linux does before `connect` returns.
    pub(super) fn finish_local_handshake(&mut self, now: SimTime, id: ConnId) {
        let attempt = &self.net.connecting[&id];
        if attempt.target == Some(attempt.host)
            && let Some(accepted) = self.answer_syn(now, id)
        {
            self.syn_response_arrives(now, id, accepted);
            if let Some(hello) = self.conn(id).and_then(|c| c.ends[0].pipe.queue.front_mut()) {
                hello.arrives = now;
                self.segments_arrive(now, id, 0);
            }
        }
    }

    fn send_syn(&mut self, now: SimTime, id: ConnId) {
        let Some(c) = self.net.connecting.get_mut(&id) else {
            return;
        };
        let (from, target, rto, deadline) = (c.host, c.target, c.rto, c.deadline());
        c.rto = (rto * 2).min(RTO_MAX);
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
        if now >= c.deadline() {
            self.finish_attempt(now, id, Attempt::Failed(io::ErrorKind::TimedOut))
        } else {
            self.send_syn(now, id)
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

    /// Returns whether the target accepts a SYN, or `None` if it does not respond.
    fn answer_syn(&mut self, now: SimTime, id: ConnId) -> Option<bool> {
        let c = self.net.connecting.get(&id)?;
        let to = c.target?;
        let nic = &self.net.nics[to];
        if self.net.is_cut(c.host, to) || !nic.powered || !nic.can_bind(c.remote.ip()) {
            return None;
        }
        let refuses = (self.net.host_faults[to].has(HostFault::Refuse)
            && !c.remote.ip().is_loopback())
            || self.net.gate.has(CutOffKind::Refuse, c.host, to);
        let listening = self.net.listening.receiving(to, c.remote);
        let Some(listening) = listening.filter(|_| !refuses) else {
            return Some(false);
        };
        if listening.is_full() {
            return None;
        }
        self.net.conns.insert_new(id, || {
            // Neither application owns its end yet.
            let ends = [
                End::new(c.host, c.incarnation, c.local, EndState::Open),
                End::new(to, listening.incarnation, c.remote, EndState::Open),
            ];
            let relays = &self.net.relays;
            let relay = (relays.is_enabled && (c.host != to || relays.serving_host == Some(to)))
                .then(Box::default);
            let mut conn = Conn {
                ends,
                opened: now,
                relay,
            };
            conn.set_options(0, c.options);
            conn.set_options(1, listening.options);
            conn
        });
        Some(true)
    }

    pub(crate) fn syn_arrives(&mut self, now: SimTime, id: ConnId) {
        let Some(accepted) = self.answer_syn(now, id) else {
            return;
        };
        let c = &self.net.connecting[&id];
        let (from, to) = (c.host, c.target.expect("a host has responded"));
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
            .is_some_and(|listening| listening.is_full())
    }

    /// Completes the handshake at the accepting host.
    pub(super) fn hello_arrives(&mut self, now: SimTime, id: ConnId) {
        let Some(conn) = self.conn(id) else { return };
        let delay = conn.ends[1].options.accept_delay;
        if delay.is_zero() {
            return self.admit(now, id);
        }
        conn.ends[1].is_deferred = true;
        self.queue.push(now + delay, TimerEvent::Admit { conn: id });
    }

    /// Stops hiding a connection from its listener, although the peer has sent nothing.
    pub(crate) fn accept_delay_ends(&mut self, now: SimTime, id: ConnId) {
        let Some(conn) = self.conn(id).filter(|conn| conn.ends[1].is_deferred) else {
            return;
        };
        if conn.ends[1].is_forgotten() {
            self.close(now, id, 1);
        } else if self.backlog_is_full(id) {
            self.queue
                .push(now + SYN_RTO, TimerEvent::Admit { conn: id });
        } else {
            self.admit(now, id);
        }
    }

    /// Adds a connection to its listener's queue, or resets it if the listener is gone.
    pub(super) fn admit(&mut self, now: SimTime, id: ConnId) {
        let Some(conn) = self.net.conns.get_mut(id) else {
            return;
        };
        (conn.ends[1].is_deferred, conn.ends[1].is_admitted) = (false, true);
        let (addr, incarnation, open) = (
            conn.ends[1].addr,
            conn.ends[1].incarnation,
            conn.ends[1].state == EndState::Open,
        );
        match self.net.listening.receiving(conn.ends[1].host, addr) {
            Some(listening) if open && listening.incarnation == incarnation => {
                assert!(
                    !listening.is_full(),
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
            if self.net.nics[host].powered {
                self.unlisten(now, host, addr)
            } else {
                _ = self.net.listening.remove(host, addr)
            }
        }
    }
}
