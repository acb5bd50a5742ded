//! Delivers a stream in pieces, so that a read can return part of a message.
//!
//! As on Linux, a piece ends where a write or a full packet ends. A write that fits in one packet is
//! never split. A large write has only a few pieces, as if the receiver had coalesced its packets,
//! so the cost does not grow with its size.

use super::{
    conn::{Body, Pipe, Segment},
    traffic::{ROUTED, Traffic},
};
use crate::{ids::ConnId, queue::TimerEvent};
use squall_history::{SeededStream, SimTime};
use std::time::Duration;

/// The most points at which one write is split.
const CUTS_MAX: u64 = 3;

/// The longest time by which a piece trails the first one of its transmission.
const LAG_MAX: Duration = Duration::from_micros(500);

/// The number of packets that a new connection sends before it needs an acknowledgement (RFC 6928).
const INITIAL_WINDOW: usize = 10;

/// Splits `segment` at random multiples of `packet` bytes.
fn split(mut segment: Segment, packet: usize, rng: &mut SeededStream) -> Vec<Segment> {
    let mut pieces = Vec::new();
    if let Body::Data(bytes) = &mut segment.body
        && bytes.len() > packet
    {
        for _ in 0..rng.in_range(0..=CUTS_MAX) {
            let boundaries @ 1.. = (bytes.len() - 1) / packet else {
                break;
            };
            let at = packet * rng.in_range(1..=boundaries as u64) as usize;
            pieces.push(Segment {
                body: Body::Data(bytes.split_off(at)),
                offset: segment.offset + at as u64,
                ..segment
            });
        }
    }
    pieces.push(segment);
    pieces.reverse();
    pieces
}

/// Removes and returns the segments that wait to be transmitted.
fn take_waiting(pipe: &mut Pipe) -> Vec<Segment> {
    let first = pipe.queue.partition_point(|s| s.arrives != SimTime::MAX);
    pipe.queue.drain(first..).collect()
}

impl Traffic<'_> {
    /// Schedules the waiting segments of `end` as part of its latest transmission. `is_first` is
    /// true if they begin that transmission.
    pub(super) fn schedule_pieces(&mut self, id: ConnId, end: usize, mut is_first: bool) {
        let (from, to) = self.route(id, end).expect(ROUTED);
        let bandwidth = self.net.link(from, to).bandwidth();
        let (conn, rng) = self.net.with_piece_rng(id, from, to);
        let packet = conn.max_segment();
        let pipe = &mut conn.ends[end].pipe;
        for segment in take_waiting(pipe) {
            let mut starts_write = true;
            for mut piece in split(segment, packet, rng) {
                // Half of the writes share a packet with the previous one.
                let lags = !is_first && piece.body.len() > 0 && (!starts_write || rng.ratio(1, 2));
                let lag = lags.then(|| rng.duration(Duration::ZERO, LAG_MAX));
                // On a slow link, a piece does not wait for the bytes that follow it.
                let following = pipe.written - piece.offset - piece.body.len() as u64;
                let lead = bandwidth.map_or(0, |rate| following * 1_000_000_000 / rate.max(1));
                let arrives = SimTime(pipe.transmission_arrives.0 - lead) + lag.unwrap_or_default();
                piece.arrives = arrives.max(pipe.last_arrival);
                if is_first || piece.arrives > pipe.last_arrival {
                    let event = TimerEvent::Arrival { conn: id, end };
                    self.queue.push(piece.arrives, event);
                }
                pipe.last_arrival = piece.arrives;
                pipe.queue.push_back(piece);
                (is_first, starts_write) = (false, false);
            }
        }
    }

    /// Discards the data that `end` cannot have sent yet. In slow start, the congestion window grows
    /// by the number of bytes delivered.
    pub(super) fn discard_unsent(&mut self, id: ConnId, end: usize) {
        let route = self.route(id, end);
        if !route.is_some_and(|(from, to)| self.net.splits(from, to)) {
            return;
        }
        let conn = self.conn(id).expect(ROUTED);
        let initial = (INITIAL_WINDOW * conn.max_segment()) as u64;
        let pipe = &mut conn.ends[end].pipe;
        let limit = 2 * pipe.delivered + initial;
        pipe.queue.retain(|segment| segment.offset < limit);
        if let Some(last) = pipe.queue.back_mut()
            && let Body::Data(bytes) = &mut last.body
        {
            bytes.truncate((limit - last.offset) as usize);
        }
    }
}
