//! The TCP state of each end of a connection, including the `TIME_WAIT` that outlives it.

use super::{
    TIME_WAIT,
    conn::{Conn, End, EndState},
    options::TcpOptions,
};
use squall_history::SimTime;
use std::{collections::VecDeque, net::SocketAddr, time::Duration};

/// The state of a TCP socket (RFC 9293). The discriminants are Linux's.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum TcpState {
    /// Both directions are open.
    Established = 1,
    /// The socket is connecting.
    SynSent,
    /// The connection has not entered its listener's queue yet.
    SynReceived,
    /// This end has closed first, and its FIN is in flight.
    FinWait1,
    /// This end has closed first, and waits for the peer to close.
    FinWait2,
    /// Both ends have closed. This one did so first, and still holds its address.
    TimeWait,
    /// There is no connection.
    Closed,
    /// Only the peer has closed.
    CloseWait,
    /// This end has closed second, and its FIN is in flight.
    LastAck,
    /// The socket accepts connections.
    Listen,
    /// Both ends have closed at once, and this end's FIN is in flight.
    Closing,
}

/// The kernel's view of a TCP socket. IPv4 addresses are never in their mapped form.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct TcpInfo {
    /// The socket's state.
    pub state: TcpState,
    /// The socket's own address.
    pub local: SocketAddr,
    /// The peer's address, or `None` for a listener.
    pub peer: Option<SocketAddr>,
    /// The socket's settings.
    pub options: TcpOptions,
    /// The number of written bytes that have not reached the peer's receive buffer.
    pub send_queue: usize,
    /// The number of unread bytes, or of the connections that wait for `accept`.
    pub receive_queue: usize,
    /// The largest payload of a packet in bytes.
    pub max_segment: usize,
    /// The time since anything arrived from the peer.
    pub idle: Duration,
    /// The current retransmission timeout, while data is being retransmitted.
    pub backoff: Option<Duration>,
}

impl TcpInfo {
    /// Describes a socket that has no traffic.
    pub fn new(state: TcpState, local: SocketAddr, options: TcpOptions) -> TcpInfo {
        TcpInfo {
            state,
            local,
            peer: None,
            options,
            send_queue: 0,
            receive_queue: 0,
            // This size applies until the peer has announced its own (RFC 9293).
            max_segment: options.max_segment.unwrap_or(536),
            idle: Duration::ZERO,
            backoff: None,
        }
    }
}

impl Conn {
    fn state(&self, now: SimTime, end: usize) -> TcpState {
        let (this, is_fin_acked) = (&self.ends[end], self.ends[1 - end].fin_received);
        let has_expired = |at| now.since(at) >= this.options.fin_timeout;
        match (this.pipe.fin_queued, this.fin_received) {
            _ if this.is_forgotten() => TcpState::Closed,
            _ if end == 1 && !this.is_admitted => TcpState::SynReceived,
            (false, false) => TcpState::Established,
            (false, true) => TcpState::CloseWait,
            (true, false) if !is_fin_acked => TcpState::FinWait1,
            (true, false) if this.closed_at.is_some_and(has_expired) => TcpState::Closed,
            (true, false) => TcpState::FinWait2,
            (true, true) => match (this.closed_first, is_fin_acked) {
                (true, false) => TcpState::Closing,
                (false, false) => TcpState::LastAck,
                (true, true) if now < this.last_received + TIME_WAIT => TcpState::TimeWait,
                (_, true) => TcpState::Closed,
            },
        }
    }

    /// Returns the number of bytes from `end` that have not reached the peer's receive buffer.
    pub(super) fn send_queue(&self, end: usize) -> usize {
        let (this, peer) = (&self.ends[end], &self.ends[1 - end]);
        let in_flight = (this.pipe.written - this.pipe.delivered) as usize;
        this.corked.len() + in_flight + peer.unread().saturating_sub(peer.options.receive_buffer)
    }

    pub(super) fn info(&self, now: SimTime, end: usize) -> TcpInfo {
        let this = &self.ends[end];
        let stall = this.pipe.stall.as_ref().or(this.pipe.ack_stall.as_ref());
        TcpInfo {
            peer: Some(self.ends[1 - end].addr),
            send_queue: self.send_queue(end),
            receive_queue: this.unread(),
            max_segment: self.max_segment(),
            idle: now.since(this.last_received.max(self.opened)),
            backoff: stall.map(|stall| stall.rto),
            ..TcpInfo::new(self.state(now, end), this.addr, this.options)
        }
    }
}

/// The sockets of one host that are in `TIME_WAIT`, each with the time at which that ends.
#[derive(Default)]
pub(super) struct TimeWaits(VecDeque<(SimTime, TcpInfo)>);

impl TimeWaits {
    /// Adds one end of a connection that has finished, if it was the first to close, and no reset
    /// followed.
    pub(super) fn add(&mut self, now: SimTime, conn: &Conn, end: usize) {
        let this = &conn.ends[end];
        // Data that is still in flight will reach a closed socket, which responds with a reset.
        let is_orderly = |end: &End| {
            end.pipe.fin_queued && !end.has_sent_reset && end.pipe.written == end.pipe.delivered
        };
        if !this.closed_first
            || this.state != EndState::Closed
            || !conn.ends.iter().all(is_orderly)
            || conn.state(now, end) == TcpState::Closed
        {
            return;
        }
        while self.0.pop_front_if(|(until, _)| *until <= now).is_some() {}
        let since = if this.fin_received {
            this.last_received
        } else {
            now
        };
        let info = TcpInfo {
            peer: Some(conn.ends[1 - end].addr),
            ..TcpInfo::new(TcpState::TimeWait, this.addr, this.options)
        };
        self.0.push_back((since + TIME_WAIT, info));
    }

    pub(super) fn at(&self, now: SimTime) -> impl Iterator<Item = TcpInfo> {
        let current = self.0.iter().filter(move |(until, _)| now < *until);
        current.map(|(_, info)| *info)
    }
}
