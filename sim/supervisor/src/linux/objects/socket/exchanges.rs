//! Follows the requests and responses on one socket of a command.

use crate::traffic::{Exchange, Outage, Reply, Traffic, WAIT_MIN};
use nix::errno::Errno;
use squall_env::LocalInstant;
use squall_machine::Process;
use squall_wire::{self as wire, Framing, Sent};
use std::{
    net::{IpAddr, Ipv4Addr},
    time::Duration,
};

#[derive(Default)]
pub(super) struct Exchanges {
    /// The destination of the findings. Without one, nothing is recorded.
    pub(super) traffic: Option<Traffic>,
    /// The peer, if it is on another host. Only then do exchanges enter the journal.
    peer: Option<IpAddr>,
    port: Option<u16>,
    /// The number of requests on the connection.
    requests: u64,
    framing: Box<Framing>,
    /// The latest exchange, and its index in the journal.
    current: Option<(Exchange, Option<usize>)>,
    /// The host's time at the last change of the latest exchange.
    changed: LocalInstant,
}

impl Exchanges {
    fn latest(&self) -> Option<Exchange> {
        self.current.map(|it| it.0)
    }

    fn is_pending(&self) -> bool {
        self.latest().is_some_and(|it| it.is_pending)
    }

    /// Returns whether nothing has followed the last request.
    fn is_awaited(&self) -> bool {
        self.latest()
            .is_some_and(|it| it.is_pending && it.data.is_none())
    }

    /// Returns whether a running command has read only a part of a response.
    pub(super) fn is_in_response(&self) -> bool {
        self.is_pending() && !self.is_awaited() && Process::running().is_some()
    }

    fn has_waited(&self) -> bool {
        Process::running().is_some_and(|it| it.local_time().since(self.changed) >= WAIT_MIN)
    }

    /// Changes the latest exchange, and copies it to the journal.
    fn update(&mut self, change: impl FnOnce(&mut Exchange)) {
        if let (Some(traffic), Some((exchange, index))) = (&self.traffic, &mut self.current) {
            change(exchange);
            let all = &mut traffic.journal().exchanges;
            match index {
                Some(index) => all[*index] = *exchange,
                None if self.peer.is_some() => {
                    *index = Some(all.len());
                    all.push(*exchange);
                }
                None => {}
            }
        }
    }

    /// Returns the time since the start of the run, for a change of the latest exchange.
    fn now(&mut self) -> Duration {
        Process::running().map_or(Duration::ZERO, |process| {
            self.changed = process.local_time();
            Duration::from_nanos(process.run_time().0)
        })
    }

    fn stop_waiting(&mut self) {
        self.update(|it| it.is_pending = false);
    }

    fn begin(&mut self) {
        self.stop_waiting();
        let now = self.now();
        let exchange = Exchange {
            start: now,
            end: now,
            peer: self.peer.unwrap_or(Ipv4Addr::LOCALHOST.into()),
            port: self.port,
            data: None,
            reply: Reply::None,
            is_pending: true,
        };
        self.current = Some((exchange, None));
        self.update(|_| {});
    }

    /// Ends the pending exchange with `outage`. A completed exchange keeps its result.
    fn note(&mut self, outage: Outage) {
        let Some(traffic) = &self.traffic else {
            return;
        };
        *traffic.state() = Some((outage, false));
        match self.latest() {
            Some(it) if matches!(it.reply, Reply::Outage(_)) => return,
            Some(it) if it.is_pending => {}
            _ => self.begin(),
        }
        let now = self.now();
        self.update(|it| (it.reply, it.end, it.is_pending) = (Reply::Outage(outage), now, false));
    }

    /// Notes an attempt to reach a service. A server on the command's own host is none.
    fn note_request(&self) {
        if let (Some(traffic), Some(_)) = (&self.traffic, self.peer) {
            traffic.note_request();
        }
    }

    fn on_request(&mut self) {
        self.note_request();
        if self.is_awaited() {
            return;
        }
        let has_just_connected = self.requests == 0
            && self.latest().is_some_and(|it| it.reply == Reply::None)
            && !self.has_waited();
        if has_just_connected {
            self.update(|it| it.is_pending = true)
        } else {
            self.begin()
        }
        self.requests += 1;
    }

    pub(super) fn on_connect(&mut self, peer: Option<IpAddr>, port: Option<u16>) {
        if self.traffic.is_some() {
            (self.peer, self.port, self.requests) = (peer, port, 0);
            self.note_request();
            *self.framing = Framing::default();
            self.begin();
        }
    }

    pub(super) fn on_connected(&mut self) {
        if let Some(traffic) = &self.traffic {
            traffic.note_contact();
            let now = self.now();
            self.update(|it| (it.end, it.is_pending) = (now, false));
        }
    }

    pub(super) fn on_datagram(&mut self, peer: Option<IpAddr>) {
        if self.traffic.is_some() {
            (self.peer, *self.framing) = (peer, Framing::opaque());
            self.on_request();
        }
    }

    pub(super) fn on_send(&mut self, bytes: &[u8]) {
        if self.traffic.is_none() || bytes.is_empty() {
            return;
        }
        match self.framing.on_sent(bytes) {
            Sent::Request => self.on_request(),
            Sent::Cancellation if self.has_waited() => self.note(Outage::Unanswered),
            Sent::Cancellation => self.stop_waiting(),
            Sent::Control => {}
        }
    }

    pub(super) fn on_data(&mut self, bytes: &[u8]) {
        let Some(traffic) = self.traffic.clone() else {
            return;
        };
        let reply = match self.framing.on_received(bytes) {
            wire::Reply::None => Reply::None,
            wire::Reply::Normal => Reply::Normal,
            wire::Reply::Unclassified => Reply::Unclassified,
            wire::Reply::ServerError => Reply::Outage(Outage::ServerError),
        };
        if reply == Reply::None && !self.framing.is_incomplete() && !self.is_in_response() {
            return;
        }
        if self.is_awaited() && reply != Reply::None {
            traffic.note_response();
        }
        // Only the framing shows where a response ends, and where data that the server pushes starts.
        let continues = self.latest().is_some_and(|it| {
            it.is_pending
                || (it.reply != Reply::None && (reply == it.reply || reply == Reply::None))
        });
        if !continues {
            self.begin();
        }
        if let Reply::Outage(outage) = reply {
            return self.note(outage);
        }
        if self
            .latest()
            .is_some_and(|it| matches!(it.reply, Reply::Outage(_)))
        {
            return;
        }
        let (now, is_pending) = (self.now(), self.framing.is_incomplete());
        self.update(|it| (it.end, it.is_pending) = (now, is_pending));
        if reply != Reply::None {
            traffic.note_data();
            self.update(|it| it.reply = reply);
        }
        self.update(|it| it.data = (it.reply != Reply::None).then_some((it.reply, now)));
    }

    /// Notes that a read has found the end of the stream.
    pub(super) fn on_end(&mut self, has_peer_ended: bool) {
        if has_peer_ended || self.is_awaited() || !self.framing.may_end(self.requests) {
            self.note(Outage::Broken);
        }
        self.stop_waiting();
    }

    /// Notes that the command closes the socket although more of the response has arrived.
    pub(super) fn on_unread_rest(&mut self) {
        self.stop_waiting();
    }

    /// Notes an error, and returns it.
    pub(super) fn on_error(&mut self, errno: Errno) -> Errno {
        match errno {
            Errno::EAGAIN => {}
            Errno::ECONNREFUSED => self.note(Outage::Refused),
            _ => self.note(Outage::Broken),
        }
        errno
    }
}

impl Drop for Exchanges {
    fn drop(&mut self) {
        if self.is_pending() && self.has_waited() {
            self.note(Outage::Unanswered);
        }
        self.stop_waiting();
    }
}
