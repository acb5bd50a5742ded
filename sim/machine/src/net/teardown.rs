//! Connection teardown: orderly closes, resets, timeouts, and the death of a process or host.

use super::{
    conn::{Body, EndState},
    states::TimeWaits,
    traffic::{ROUTED, Traffic},
};
use crate::{ids::ConnId, queue::TimerEvent, tap::WireEvent};
use squall_history::SimTime;
use std::io;

impl Traffic<'_> {
    fn clear_pipe(&mut self, id: ConnId, end: usize) {
        let Some(conn) = self.net.conns.get_mut(id) else {
            return;
        };
        let pipe = &mut conn.ends[end].pipe;
        pipe.queue.clear();
        for stall in [pipe.stall.take(), pipe.ack_stall.take()]
            .into_iter()
            .flatten()
        {
            if let Some(key) = stall.retry {
                self.queue.cancel(key);
            }
        }
    }

    /// Fails the connection at `end` with `error`, without notifying the peer.
    pub(super) fn abort(&mut self, now: SimTime, id: ConnId, end: usize, error: io::ErrorKind) {
        self.clear_pipe(id, end);
        if let Some(hosts) = self.route(id, end) {
            self.net
                .emit(now, id, end, hosts, WireEvent::Closed(Some(error)));
        }
        if let Some(conn) = self.conn(id) {
            let this = &mut conn.ends[end];
            this.error.get_or_insert(error);
            this.wake();
            if this.state == EndState::Closed {
                this.state = EndState::Gone;
            }
        }
        self.reap(now, id);
    }

    /// Sends a reset from `end` to the other end. A reset is not retransmitted, so it is lost on a
    /// cut link.
    pub(super) fn send_reset(&mut self, now: SimTime, id: ConnId, end: usize) {
        let Some((from, to)) = self.route(id, end) else {
            return;
        };
        let arrives = self.net.link(from, to).transit(now, id.0, 0).0;
        let Some(conn) = self.conn(id) else { return };
        conn.ends[end].has_sent_reset = true;
        let arrives = arrives.max(conn.ends[end].pipe.last_arrival);
        self.queue.push(
            arrives,
            TimerEvent::Reset {
                conn: id,
                end: 1 - end,
            },
        );
    }

    pub(crate) fn reset_arrives(&mut self, now: SimTime, id: ConnId, end: usize) {
        let Some((from, to)) = self.route(id, 1 - end) else {
            return;
        };
        if self.net.is_cut(from, to) || !self.net.nics[to].powered {
            return;
        }
        // Nothing is left to reset once both FINs have arrived.
        if !self
            .conn(id)
            .expect(ROUTED)
            .ends
            .iter()
            .all(|end| end.fin_received)
        {
            self.abort(now, id, end, io::ErrorKind::ConnectionReset);
        }
    }

    /// Resets the connection at both ends, as a middlebox would.
    pub(crate) fn reset(&mut self, now: SimTime, id: ConnId) {
        self.abort(now, id, 0, io::ErrorKind::ConnectionReset);
        self.abort(now, id, 1, io::ErrorKind::ConnectionReset);
    }

    /// Flushes the data of `end` before its FIN, and records whether it is the first to close.
    pub(super) fn prepare_fin(&mut self, now: SimTime, id: ConnId, end: usize) {
        self.uncork(now, id, end);
        let (from, to) = self.route(id, end).expect(ROUTED);
        let ends = &mut self.conn(id).expect(ROUTED).ends;
        // Two FINs cannot cross within one host.
        let is_second = ends[end].fin_received || (from == to && ends[1 - end].pipe.fin_queued);
        ends[end].closed_first = !is_second;
        self.net
            .emit(now, id, end, (from, to), WireEvent::Closed(None));
    }

    /// Closes `end` because the application dropped its handle.
    pub(super) fn close(&mut self, now: SimTime, id: ConnId, end: usize) {
        let Some(conn) = self.conn(id) else { return };
        let this = &mut conn.ends[end];
        if this.state != EndState::Open {
            return;
        }
        let is_relayed_client = end == 0 && conn.relay.is_some();
        this.reader = None;
        this.writer = None;
        this.closed_at = Some(now);
        let unread = !this.inbox.is_empty();
        this.inbox.clear();
        if this.error.is_some() {
            this.state = EndState::Gone;
        } else if unread || this.resets_on_close {
            this.state = EndState::Gone;
            self.stop_sending(id, end);
            self.send_reset(now, id, end);
        } else {
            this.state = EndState::Closed;
            if !this.pipe.fin_queued {
                self.send(now, id, end, Body::Fin);
            }
        }
        if is_relayed_client && let Some(interceptor) = &self.net.relays.interceptor {
            interceptor.closed(id.0);
        }
        self.reap(now, id);
    }

    /// Removes the connection if neither end is open.
    pub(super) fn reap(&mut self, now: SimTime, id: ConnId) {
        let Some(conn) = self.net.conns.get_mut(id) else {
            return;
        };
        if conn.ends.iter().all(|end| end.state != EndState::Open) {
            for end in [0, 1] {
                // A `close` may linger until now.
                conn.ends[end].wake();
                self.net.nics[conn.ends[end].host]
                    .time_waits
                    .add(now, conn, end);
            }
            for end in [0, 1] {
                self.clear_pipe(id, end);
            }
            self.net.conns.remove(id);
        }
    }

    /// Closes the sockets of a dead process. After a power loss, the peers are not notified.
    /// Otherwise the kernel acts as on `close`: it delivers what was written and then FIN, or
    /// resets a connection that has unread data or was never accepted.
    pub(crate) fn close_process_sockets(
        &mut self,
        now: SimTime,
        host: usize,
        incarnation: u32,
        power_loss: bool,
    ) {
        let (mut closing, mut dying) = (Vec::new(), Vec::new());
        for (id, conn) in self.net.conns.iter_mut() {
            for end in [0, 1] {
                let this = &mut conn.ends[end];
                let is_affected =
                    this.host == host && (power_loss || this.incarnation == incarnation);
                // The kernel keeps delivering for a socket that was closed earlier, unless it loses
                // power.
                if !(is_affected
                    && (this.state == EndState::Open
                        || (power_loss && this.state == EndState::Closed)))
                {
                    continue;
                }
                if !power_loss && this.is_owned && this.inbox.is_empty() {
                    closing.push((id, end));
                } else {
                    this.state = EndState::Gone;
                    (this.reader, this.writer) = (None, None);
                    this.inbox.clear();
                    dying.push((id, end));
                }
            }
        }
        for (id, end) in closing {
            self.close(now, id, end);
        }
        for (id, end) in dying {
            self.stop_sending(id, end);
            if !power_loss {
                self.send_reset(now, id, end);
            }
            self.reap(now, id);
        }
        self.abort_handshakes(now, host, incarnation);
        self.net.datagrams.close_all(host);
        if power_loss {
            self.net.nics[host].time_waits = TimeWaits::default();
        }
    }

    /// Stops the transmissions of a sender that is gone. Segments that are already in flight still
    /// arrive, before any reset.
    fn stop_sending(&mut self, id: ConnId, end: usize) {
        self.discard_unsent(id, end);
        let Some(conn) = self.net.conns.get_mut(id) else {
            return;
        };
        let pipe = &mut conn.ends[end].pipe;
        pipe.queue.retain(|s| s.arrives != SimTime::MAX);
        for stall in [pipe.stall.take(), pipe.ack_stall.take()]
            .into_iter()
            .flatten()
        {
            if let Some(key) = stall.retry {
                self.queue.cancel(key);
            }
        }
    }
}
