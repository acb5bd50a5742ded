//! Applies the [gate](super::gate) to connections: disrupts them, and follows their responses.

use super::{
    conn::{Conn, EndState},
    gate::{CutOff, CutOffKind},
    network::{Attempt, Network},
    traffic::Traffic,
};
use crate::ids::ConnId;
use squall_history::SimTime;
use std::io;

/// The number of responses for which a countdown waits for new connections to be used.
const POSTPONEMENTS_MAX: u64 = 64;

/// Returns the end of `conn` that is on `host`, if the other one is elsewhere.
fn end_on(conn: &Conn, host: usize) -> Option<usize> {
    (0..2).find(|end| conn.ends[*end].host == host && conn.ends[1 - end].host != host)
}

/// Returns whether `end` has sent a request that has had no response, or a response is on its way.
fn is_exchanging(conn: &Conn, end: usize) -> bool {
    let (this, peer) = (&conn.ends[end], &conn.ends[1 - end]);
    let is_withheld = (conn.relay.as_ref())
        .is_some_and(|it| it.proxy.is_withholding(super::relay::ENDS[1 - end]));
    !this.fin_received
        && (this.awaits_response
            || is_withheld
            || peer.pipe.queue.iter().any(|it| it.body.len() > 0))
}

impl Network {
    /// Returns the connections to other hosts that `host` can still use, each with the host's end.
    fn open_on(&self, host: usize) -> impl Iterator<Item = (ConnId, &Conn, usize)> {
        self.conns.iter().filter_map(move |(id, conn)| {
            let end = end_on(conn, host)?;
            let this = &conn.ends[end];
            (this.state == EndState::Open && this.error.is_none()).then_some((id, conn, end))
        })
    }

    fn is_connecting(&self, host: usize) -> bool {
        let mut attempts = self.connecting.values();
        attempts.any(|it| {
            it.host == host
                && it.attempt == Attempt::Waiting
                && it.target.is_some_and(|to| to != host)
        })
    }

    /// Returns whether `host` waits for a connection or a response from another host.
    pub(crate) fn awaits_response(&self, host: usize) -> bool {
        self.is_connecting(host)
            || (self.open_on(host)).any(|(_, conn, end)| is_exchanging(conn, end))
    }

    /// Counts a response that has reached the host `to`.
    #[inline]
    pub(super) fn count_response(&mut self, from: usize, to: usize) {
        if from == to || self.gate.countdown.as_ref().is_none_or(|it| it.host != to) {
            return;
        }
        // A client does not expect a connection to be closed before its first request.
        let has_unused = self.is_connecting(to)
            || (self.open_on(to)).any(|(_, conn, end)| conn.ends[end].pipe.written == 0);
        if let Some(it) = &mut self.gate.countdown {
            it.received += 1;
            it.is_due |= it.received >= it.target + u64::from(has_unused) * POSTPONEMENTS_MAX;
        }
    }
}

impl Traffic<'_> {
    /// Resets the connections that `cut_off` covers and `is_selected` accepts.
    fn reset_covered(&mut self, now: SimTime, cut_off: CutOff, is_selected: fn(&Conn) -> bool) {
        let covered = self.net.conns.iter().filter(|(_, conn)| {
            cut_off.covers(conn.ends[0].host, conn.ends[1].host)
                && conn.ends.iter().any(|it| it.error.is_none())
                && is_selected(conn)
        });
        for id in Vec::from_iter(covered.map(|it| it.0)) {
            self.reset(now, id);
        }
    }

    /// Adds or replaces a disruption.
    pub(crate) fn cut_off(&mut self, now: SimTime, id: usize, cut_off: CutOff) {
        self.net.gate.cut_offs.insert(id, cut_off);
        if cut_off.kind == CutOffKind::Refuse && !cut_off.awaits_data {
            self.reset_covered(now, cut_off, |_| true);
        }
    }

    pub(crate) fn end_cut_off(&mut self, now: SimTime, id: usize) {
        if let Some(cut_off) = self.net.gate.cut_offs.remove(&id)
            && cut_off.kind == CutOffKind::Silence
            && !cut_off.awaits_data
        {
            self.reset_covered(now, cut_off, |conn| {
                let mut segments = conn.ends.iter().flat_map(|it| &it.pipe.queue);
                segments.any(|it| it.body.len() > 0)
            });
        }
    }

    /// Begins the disruptions that wait for data from one host to a `port` of another.
    pub(super) fn note_data(&mut self, now: SimTime, from: usize, to: usize, port: u16) {
        for (id, mut it) in self.net.gate.cut_offs.clone() {
            if it.awaits_data && it.covers_input(from, to) && it.port.is_none_or(|it| it == port) {
                it.awaits_data = false;
                self.cut_off(now, id, it);
            }
        }
    }

    /// Like [`Self::note_data`], for the data that `end` sends. Returns whether that resets it.
    #[cold]
    pub(super) fn is_reset_by_data(&mut self, now: SimTime, id: ConnId, end: usize) -> bool {
        let Some(Conn { ends, .. }) = self.net.conns.get(id) else {
            return false;
        };
        let (from, to, port) = (
            ends[end].host,
            ends[1 - end].host,
            ends[1 - end].addr.port(),
        );
        self.note_data(now, from, to, port);
        self.net.gate.has(CutOffKind::Refuse, from, to)
    }

    /// Ends the connections of `host` with the hosts that `is_selected` accepts, and returns their
    /// number. `host` finds an idle one closed by its peer, and any other one reset.
    pub(crate) fn close_connections(
        &mut self,
        now: SimTime,
        host: usize,
        is_selected: impl Fn(usize) -> bool,
    ) -> usize {
        let open = self.net.open_on(host).filter(|(_, conn, end)| {
            is_selected(conn.ends[1 - end].host) && !conn.ends[*end].fin_received
        });
        let open = Vec::from_iter(open.map(|(id, conn, end)| (id, end, is_exchanging(conn, end))));
        for &(id, end, is_exchanging) in &open {
            if is_exchanging {
                self.reset(now, id);
            } else if let Some(conn) = self.conn(id) {
                conn.ends[end].fin_received = true;
                conn.ends[end].wake_reader();
                self.abort(now, id, 1 - end, io::ErrorKind::ConnectionReset);
            }
        }
        open.len()
    }
}
