//! TCP keepalive: probes that detect a dead peer on an idle connection. It is off unless the
//! process enables it.

use super::{
    conn::{EndState, Keepalive, Probing},
    traffic::{ROUTED, Traffic},
};
use crate::{ids::ConnId, queue::TimerEvent};
use squall_history::SimTime;
use std::io;

impl Traffic<'_> {
    /// Enables or disables TCP keepalive on one end of a connection.
    pub(super) fn set_keepalive(
        &mut self,
        now: SimTime,
        id: ConnId,
        end: usize,
        settings: Option<Keepalive>,
    ) {
        let Some(conn) = self.net.conns.get_mut(id) else {
            return;
        };
        let this = &mut conn.ends[end];
        if let Some(previous) = this.keepalive.take() {
            self.queue.cancel(previous.timer);
        }
        this.keepalive = settings.map(|settings| {
            let timer = self
                .queue
                .push(now + settings.idle, TimerEvent::Keepalive { conn: id, end });
            Probing {
                settings,
                unanswered: 0,
                timer,
            }
        });
    }

    /// Handles the expiry of the keepalive timer at one end of a connection. Probes take no
    /// simulated time, but only succeed if neither direction of the link is cut.
    pub(crate) fn keepalive_due(&mut self, now: SimTime, id: ConnId, end: usize) {
        let Some((from, to)) = self.route(id, end) else {
            return;
        };
        let reachable = !self.net.is_cut(from, to)
            && !self.net.is_cut(to, from)
            && self.net.is_answered(id, 1 - end, to);
        let conn = self.net.conns.get_mut(id).expect(ROUTED);
        let peer_gone =
            conn.ends[1 - end].state == EndState::Gone || conn.ends[1 - end].error.is_some();
        let this = &mut conn.ends[end];
        let is_open = this.state == EndState::Open && this.error.is_none();
        let Some(probing) = this.keepalive.as_mut().filter(|_| is_open) else {
            return;
        };
        let Keepalive {
            idle,
            interval,
            retries,
        } = probing.settings;
        let silent_for = now.since(this.last_received);
        // As on Linux, a user timeout replaces the number of retries.
        let expired = this
            .user_timeout
            .map_or(probing.unanswered >= retries, |limit| {
                probing.unanswered > 0 && silent_for >= limit
            });
        let mut probe_is_reset = false;
        let (next, unanswered) = if this.pipe.stall.is_some() || this.pipe.ack_stall.is_some() {
            // The retransmission timer is in charge while data is outstanding.
            (idle, 0)
        } else if silent_for < idle {
            (idle - silent_for, 0)
        } else if expired {
            return self.abort(now, id, end, io::ErrorKind::TimedOut);
        } else if reachable && !peer_gone {
            this.last_received = now;
            (idle, 0)
        } else {
            probe_is_reset = reachable;
            (interval, probing.unanswered + 1)
        };
        probing.unanswered = unanswered;
        probing.timer = self
            .queue
            .push(now + next, TimerEvent::Keepalive { conn: id, end });
        if probe_is_reset {
            self.send_reset(now, id, 1 - end);
        }
    }
}
