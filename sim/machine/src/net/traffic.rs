//! The transmission, retransmission and acknowledgement of segments.
//!
//! ```text
//! pipe of end 0:  [seg seg seg] ──link 0>1──► inbox of end 1
//!   link cut at departure or arrival ─► not delivered; retransmitted after rto, 2 rto, 4 rto ...
//!   delivered, but link 1>0 is cut   ─► not acknowledged; the window stays used, probes are sent
//! ```

use super::{
    RTO_MAX,
    conn::{Body, Conn, EndState, Segment, Stall},
    network::Network,
};
use crate::{
    ids::ConnId,
    queue::{Queue, TimerEvent},
    tap::{Corruption, PacketEvent, WireEvent},
};
use squall_collections::DynSort;
use squall_history::SimTime;
use std::{collections::BTreeMap, io};

/// The panic message for when a connection is missing, even though [`Traffic::route`] has just
/// found it.
pub(super) const ROUTED: &str = "a connection with a route must exist";

/// The network together with the event queue in which it schedules its events.
pub(crate) struct Traffic<'m> {
    pub(crate) net: &'m mut Network,
    pub(crate) queue: &'m mut Queue,
}

impl Traffic<'_> {
    pub(super) fn conn(&mut self, id: ConnId) -> Option<&mut Conn> {
        self.net.conns.get_mut(id)
    }

    /// Returns the source and destination hosts of `end`'s segments.
    pub(super) fn route(&self, id: ConnId, end: usize) -> Option<(usize, usize)> {
        self.net
            .conns
            .get(id)
            .map(|c| (c.ends[end].host, c.ends[1 - end].host))
    }

    /// Adds a segment to the send queue of `end`, and transmits it if possible.
    pub(super) fn send(&mut self, now: SimTime, id: ConnId, end: usize, body: Body) {
        let Some((from, to)) = self.route(id, end) else {
            return;
        };
        let size = body.len();
        if size > 0 && !self.net.gate.cut_offs.is_empty() && self.is_reset_by_data(now, id, end) {
            return;
        }
        match &body {
            Body::Hello => {}
            Body::Data(bytes) => {
                self.net.progress.count_message(from, to);
                self.net
                    .emit(now, id, end, (from, to), WireEvent::Sent(bytes));
            }
            Body::Fin => self.prepare_fin(now, id, end),
        }
        let cut = self.net.is_cut(from, to);
        let is_throttled = self.net.link(from, to).bandwidth().is_some();
        let splits = self.net.splits(from, to);
        let sender = &mut self.net.conns.get_mut(id).expect(ROUTED).ends[end];
        sender.awaits_response |= size > 0;
        let (window, pipe) = (sender.largest_window, &mut sender.pipe);
        assert!(
            !pipe.fin_queued,
            "end {end} of {id:?} sends a segment of {size} bytes after its FIN"
        );
        let offset = pipe.written;
        pipe.written += size as u64;
        pipe.unacked += size;
        assert!(
            pipe.unacked <= window,
            "end {end} of {id:?} has {} unacknowledged bytes, but the window is {window}",
            pipe.unacked
        );
        pipe.fin_queued |= matches!(body, Body::Fin);
        let segment = Segment {
            body,
            offset,
            sent: now,
            arrives: SimTime::MAX,
        };
        if pipe.stall.is_some() {
            return pipe.queue.push_back(segment);
        }
        // Writes at the same instant share one transmission, unless the bandwidth is limited.
        if !is_throttled
            && let Some(last) = pipe.queue.back_mut()
            && let (Body::Data(more), Body::Data(bytes)) = (&segment.body, &mut last.body)
            && last.sent == now
            && last.arrives != SimTime::MAX
        {
            if !splits {
                return bytes.extend_from_slice(more);
            }
            pipe.queue.push_back(segment);
            return self.schedule_pieces(id, end, false);
        }
        pipe.queue.push_back(segment);
        if cut {
            self.stall(now, id, end)
        } else {
            self.transmit(now, id, end, size)
        }
    }

    /// Transmits all waiting segments together.
    fn transmit(&mut self, now: SimTime, id: ConnId, end: usize, size: usize) {
        let Some((from, to)) = self.route(id, end) else {
            return;
        };
        let (arrives, corruption) = self.net.link(from, to).transit(now, id.0, size);
        let arrives = self.net.gate.delay(arrives, from, to);
        if let Some(corruption) = corruption {
            self.corrupt(now, arrives, id, end, corruption);
        }
        let splits = self.net.splits(from, to);
        let pipe = &mut self.net.conns.get_mut(id).expect(ROUTED).ends[end].pipe;
        if splits {
            pipe.transmission_arrives = arrives;
            return self.schedule_pieces(id, end, true);
        }
        let arrives = arrives.max(pipe.last_arrival);
        pipe.last_arrival = arrives;
        for segment in pipe.queue.iter_mut().filter(|s| s.arrives == SimTime::MAX) {
            segment.arrives = arrives;
        }
        self.queue
            .push(arrives, TimerEvent::Arrival { conn: id, end });
    }

    /// Applies `corruption` to the first byte of each waiting segment, and reports it.
    fn corrupt(
        &mut self,
        now: SimTime,
        arrives: SimTime,
        id: ConnId,
        end: usize,
        corruption: Corruption,
    ) {
        let (from, to) = self.route(id, end).expect(ROUTED);
        let pipe = &mut self.conn(id).expect(ROUTED).ends[end].pipe;
        let mut offsets = Vec::new();
        for segment in pipe.queue.iter_mut().filter(|s| s.arrives == SimTime::MAX) {
            if let Body::Data(bytes) = &mut segment.body {
                offsets.push(segment.offset);
                if let Corruption::Flipped(bit) = corruption {
                    bytes[0] ^= 1 << bit;
                }
            }
        }
        for offset in offsets {
            let event = PacketEvent::Corrupted {
                conn: id.0,
                arrives,
                end,
                offset,
                corruption,
            };
            self.net.emit_packet(now, from, to, event);
        }
    }

    /// Marks all segments in the send queue of `end` as undelivered, and schedules a
    /// retransmission.
    fn stall(&mut self, now: SimTime, id: ConnId, end: usize) {
        let Some((from, to)) = self.route(id, end) else {
            return;
        };
        self.net.emit(now, id, end, (from, to), WireEvent::HeldUp);
        let first_rto = self.net.link(from, to).rto();
        let sender = &mut self.net.conns.get_mut(id).expect(ROUTED).ends[end];
        let limit = sender.retransmit_limit();
        let pipe = &mut sender.pipe;
        // A socket that was reset, or whose host lost power, retransmits nothing.
        if sender.state == EndState::Gone {
            return pipe.queue.clear();
        }
        for segment in &mut pipe.queue {
            segment.arrives = SimTime::MAX;
        }
        let (since, rto) = match &pipe.stall {
            Some(Stall { retry: Some(_), .. }) => return,
            Some(Stall {
                since,
                rto,
                retry: None,
            }) => (*since, (*rto * 2).min(RTO_MAX)),
            None => (now, first_rto),
        };
        let retry = (now + rto).min(since + limit).max(now);
        let key = self
            .queue
            .push(retry, TimerEvent::Retransmit { conn: id, end });
        self.net.conns.get_mut(id).expect(ROUTED).ends[end]
            .pipe
            .stall = Some(Stall {
            since,
            rto,
            retry: Some(key),
        });
    }

    pub(crate) fn retransmit(&mut self, now: SimTime, id: ConnId, end: usize) {
        let Some((from, to)) = self.route(id, end) else {
            return;
        };
        let cut = self.net.is_cut(from, to);
        let sender = &mut self.net.conns.get_mut(id).expect(ROUTED).ends[end];
        let limit = sender.retransmit_limit();
        let pipe = &mut sender.pipe;
        let Some(stall) = &mut pipe.stall else { return };
        stall.retry = None;
        if now >= stall.since + limit {
            return self.abort(now, id, end, io::ErrorKind::TimedOut);
        }
        let size = pipe.queue.iter().map(|s| s.body.len()).sum();
        if cut {
            self.stall(now, id, end)
        } else {
            self.transmit(now, id, end, size)
        }
    }

    /// Delivers the segments from `end` that have reached the other host.
    #[inline(always)]
    pub(crate) fn segments_arrive(&mut self, now: SimTime, id: ConnId, end: usize) {
        let Some((from, to)) = self.route(id, end) else {
            return;
        };
        let cut = self.net.is_cut(from, to) || !self.net.is_answered(id, 1 - end, to);
        let due = |s: &Segment| s.arrives <= now;
        let ends = &self.net.conns.get(id).expect(ROUTED).ends;
        let (pipe, is_deferred) = (&ends[end].pipe, ends[1 - end].is_deferred);
        if !pipe.queue.front().is_some_and(due) {
            return;
        }
        let hello = matches!(
            pipe.queue.front(),
            Some(Segment {
                body: Body::Hello,
                ..
            })
        );
        // As on Linux, a full accept queue drops the final ACK of the handshake, which is then
        // resent.
        if cut || ((hello || is_deferred) && self.backlog_is_full(id)) {
            return self.stall(now, id, end);
        }
        let (mut acked, mut bytes_in, mut is_response) = (0, 0, false);
        while let Some(conn) = self.net.conns.get_mut(id) {
            let [first, second] = &mut conn.ends;
            let (sender, peer) = if end == 0 {
                (first, second)
            } else {
                (second, first)
            };
            let Some(segment) = sender.pipe.queue.front().filter(|s| due(s)) else {
                break;
            };
            if segment.body.len() > 0 && peer.is_read_shut_down && peer.is_shut_down {
                peer.error
                    .get_or_insert(std::io::ErrorKind::ConnectionReset);
                peer.wake();
            }
            let wanted = match (&segment.body, peer.state) {
                (Body::Hello, _) => true,
                (Body::Data(_), EndState::Open)
                | (Body::Fin, EndState::Open | EndState::Closed) => peer.error.is_none(),
                (Body::Data(_), EndState::Closed | EndState::Gone)
                | (Body::Fin, EndState::Gone) => false,
            };
            if !wanted && (end == 0 || !conn.relay.as_ref().is_some_and(|it| it.proxy.is_severed()))
            {
                // The peer has forgotten the connection or no longer reads, so it responds with a
                // reset. If the reset is lost, the sender retransmits as usual.
                self.send_reset(now, id, 1 - end);
                self.stall(now, id, end);
                break;
            }
            assert!(
                segment.offset == sender.pipe.delivered,
                "end {end} of {id:?} delivers stream offset {}, expected {}",
                segment.offset,
                sender.pipe.delivered
            );
            assert!(
                !peer.fin_received,
                "end {end} of {id:?} delivers a segment after its FIN"
            );
            sender.pipe.delivered += segment.body.len() as u64;
            sender.pipe.stall = None;
            peer.last_received = now;
            let was_deferred = peer.is_deferred;
            match sender.pipe.queue.pop_front().map(|s| s.body) {
                Some(Body::Hello) => self.hello_arrives(now, id),
                Some(Body::Data(bytes)) => {
                    bytes_in += bytes.len();
                    is_response |= std::mem::take(&mut peer.awaits_response);
                    acked += 1;
                    if let Some(relay) = &mut conn.relay {
                        relay.data_arrives(end, &bytes);
                    } else {
                        peer.inbox.push_back(bytes);
                        peer.wake_reader();
                    }
                }
                Some(Body::Fin) => {
                    match &mut conn.relay {
                        Some(relay) => relay.fin_arrives(end),
                        None => peer.fin_received = true,
                    }
                    // A `close` may linger until now.
                    if sender.state == EndState::Closed {
                        sender.wake();
                    }
                    peer.wake_reader();
                }
                None => unreachable!("expected a queued segment to deliver"),
            }
            if was_deferred {
                self.admit(now, id);
            }
        }
        if is_response {
            self.net.count_response(from, to);
        }
        if acked > 0 {
            self.net
                .emit(now, id, end, (from, to), WireEvent::Arrived(bytes_in));
            self.acknowledge(now, id, end);
        }
        if self.net.relays.is_enabled {
            self.forward(now, id);
        }
        self.send_queued(now, id, end);
    }

    /// Transmits the segments that were written while a retransmission was in flight.
    fn send_queued(&mut self, now: SimTime, id: ConnId, end: usize) {
        let Some((from, to)) = self.route(id, end) else {
            return;
        };
        let cut = self.net.is_cut(from, to);
        let pipe = &self.net.conns.get(id).expect(ROUTED).ends[end].pipe;
        let waiting = pipe.queue.iter().filter(|s| s.arrives == SimTime::MAX);
        let (count, size) = waiting.fold((0, 0), |(n, size), s| (n + 1, size + s.body.len()));
        if count == 0 || pipe.stall.is_some() {
            return;
        }
        if cut {
            self.stall(now, id, end)
        } else {
            self.transmit(now, id, end, size)
        }
    }

    /// Delivers the receiver's acknowledgement to the sender `end`. If the reverse link is cut, the
    /// sender instead starts to probe for the lost acknowledgement.
    #[inline(always)]
    fn acknowledge(&mut self, now: SimTime, id: ConnId, end: usize) {
        let Some((from, to)) = self.route(id, end) else {
            return;
        };
        let rto_if_cut = self
            .net
            .is_cut(to, from)
            .then(|| self.net.link(from, to).rto());
        let sender = &mut self.net.conns.get_mut(id).expect(ROUTED).ends[end];
        match (rto_if_cut, &mut sender.pipe.ack_stall) {
            (None, None) => sender.last_received = now,
            (Some(_), Some(_)) => {}
            (None, Some(_)) => self.ack_restored(id, end),
            (Some(rto), stall @ None) => {
                let key = self
                    .queue
                    .push(now + rto, TimerEvent::AckProbe { conn: id, end });
                *stall = Some(Stall {
                    since: now,
                    rto,
                    retry: Some(key),
                });
            }
        }
    }

    fn ack_restored(&mut self, id: ConnId, end: usize) {
        let Some(conn) = self.net.conns.get_mut(id) else {
            return;
        };
        let sender = &mut conn.ends[end];
        if let Some(Stall {
            retry: Some(key), ..
        }) = sender.pipe.ack_stall.take()
        {
            self.queue.cancel(key);
        }
        let released = std::mem::take(&mut sender.pipe.unreported);
        sender.pipe.unacked -= released;
        if released > 0
            && let Some(writer) = sender.writer.take()
        {
            writer.wake();
        }
    }

    pub(crate) fn ack_probe(&mut self, now: SimTime, id: ConnId, end: usize) {
        let Some((from, to)) = self.route(id, end) else {
            return;
        };
        let open = !self.net.is_cut(from, to)
            && !self.net.is_cut(to, from)
            && self.net.is_answered(id, 1 - end, to);
        let conn = self.net.conns.get_mut(id).expect(ROUTED);
        let peer_gone = conn.ends[1 - end].state == EndState::Gone;
        let limit = conn.ends[end].retransmit_limit();
        let Some(stall) = &mut conn.ends[end].pipe.ack_stall else {
            return;
        };
        if open && !peer_gone {
            return self.ack_restored(id, end);
        }
        if now >= stall.since + limit {
            return self.abort(now, id, end, io::ErrorKind::TimedOut);
        }
        stall.rto = (stall.rto * 2).min(RTO_MAX);
        let retry = (now + stall.rto).min(stall.since + limit);
        stall.retry = Some(
            self.queue
                .push(retry, TimerEvent::AckProbe { conn: id, end }),
        );
        if open {
            // The probe reached a host that has forgotten the connection.
            self.send_reset(now, id, 1 - end);
        }
    }

    /// Frees `read` bytes of the send window of `end`, because its peer has read them. This is
    /// deferred while acknowledgements cannot get through.
    #[inline(always)]
    pub(super) fn window_opens(&mut self, now: SimTime, id: ConnId, end: usize, read: usize) {
        let Some((from, to)) = self.route(id, end) else {
            return;
        };
        let cut = self.net.is_cut(to, from);
        let Some(conn) = self.conn(id) else { return };
        let read = match conn
            .relay
            .as_mut()
            .map(|it| it.free(end, conn.ends[1 - end].unread()))
        {
            Some(0) => return,
            freed => freed.unwrap_or(read),
        };
        let sender = &mut conn.ends[end];
        let unread = sender.pipe.unacked - sender.pipe.unreported;
        let undelivered = (sender.pipe.written - sender.pipe.delivered) as usize;
        assert!(
            read + undelivered <= unread,
            "the peer read {read} bytes from end {end} of {id:?}, but fewer bytes were \
             available: {unread} bytes were unread, and {undelivered} of them had not arrived yet"
        );
        if cut || sender.pipe.ack_stall.is_some() {
            sender.pipe.unreported += read;
            return self.acknowledge(now, id, end);
        }
        sender.pipe.unacked -= read;
        if let Some(writer) = sender.writer.take() {
            writer.wake();
        }
    }

    /// Reschedules the segments in flight on the selected links, so that they arrive within the
    /// links' current maximum latency. Call this when the fault that delayed them has ended. On a
    /// link with a bandwidth of its own, they queue again instead.
    pub(crate) fn expedite(&mut self, now: SimTime, is_selected: impl Fn(usize, usize) -> bool) {
        let ids: Vec<ConnId> = self.net.conns.iter().map(|(id, _)| id).collect();
        let mut limited: BTreeMap<_, Vec<_>> = BTreeMap::new();
        for (id, end) in ids.into_iter().flat_map(|id| [(id, 0), (id, 1)]) {
            let Some((from, to)) = self
                .route(id, end)
                .filter(|(from, to)| is_selected(*from, *to))
            else {
                continue;
            };
            if self.net.link(from, to).has_own_limit() {
                limited.entry((from, to)).or_default().push((id, end));
                continue;
            }
            let latest = now + self.net.link(from, to).latency_max();
            let pipe = &mut self.net.conns.get_mut(id).expect(ROUTED).ends[end].pipe;
            let late = |s: &&mut Segment| s.arrives != SimTime::MAX && s.arrives > latest;
            if pipe
                .queue
                .iter_mut()
                .filter(late)
                .map(|s| s.arrives = latest)
                .count()
                > 0
            {
                pipe.last_arrival = latest;
                self.queue
                    .push(latest, TimerEvent::Arrival { conn: id, end });
            }
        }
        for (link, pipes) in limited {
            self.requeue(now, link, &pipes);
        }
    }

    /// Sends the delayed segments of `pipes`, which share a link, at its current bandwidth. They keep
    /// their order, and none arrives later than it would have.
    fn requeue(&mut self, now: SimTime, (from, to): (usize, usize), pipes: &[(ConnId, usize)]) {
        let latency = self.net.link(from, to).latency_max();
        let mut delayed = Vec::new();
        for &(id, end) in pipes {
            let pipe = &self.net.conns.get_mut(id).expect(ROUTED).ends[end].pipe;
            for (index, segment) in pipe.queue.iter().enumerate() {
                if segment.arrives != SimTime::MAX && segment.arrives > now + latency {
                    delayed.push((segment.arrives, id, end, index, segment.body.len()));
                }
            }
        }
        delayed.dyn_sort_by_key(|(arrives, ..)| *arrives);
        self.net.link(from, to).free_at = now;
        for (before, id, end, index, size) in delayed {
            let link = self.net.link(from, to);
            link.free_at = link.depart(now, size).min(before);
            let arrives = (link.free_at + latency).min(before);
            let pipe = &mut self.net.conns.get_mut(id).expect(ROUTED).ends[end].pipe;
            (pipe.queue[index].arrives, pipe.last_arrival) = (arrives, arrives);
            self.queue
                .push(arrives, TimerEvent::Arrival { conn: id, end });
        }
    }
}
