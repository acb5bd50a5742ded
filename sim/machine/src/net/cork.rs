//! Holds back data that does not fill a packet, for `TCP_CORK` and `MSG_MORE`.

use super::{
    conn::{Body, EndState},
    traffic::Traffic,
};
use crate::{ids::ConnId, queue::TimerEvent};
use squall_history::SimTime;
use std::time::Duration;

/// The longest time for which data is held back.
const CORK_TIMEOUT: Duration = Duration::from_millis(200);

impl Traffic<'_> {
    /// Adds `bytes` to the data that `end` holds back, and returns the data to send now.
    pub(super) fn cork(&mut self, now: SimTime, id: ConnId, end: usize, bytes: &[u8]) -> Vec<u8> {
        let conn = self.net.conns.get_mut(id);
        let conn = conn.expect("a connection that is written to must exist");
        let packet = conn.max_segment();
        let this = &mut conn.ends[end];
        this.corked.extend_from_slice(bytes);
        let len = this.corked.len();
        let partial = if this.is_corked() && this.send_capacity() > 0 {
            len % packet
        } else {
            0
        };
        if let Some(timer) = this.cork_timer.take_if(|_| partial < len) {
            self.queue.cancel(timer);
        }
        if partial > 0 && this.cork_timer.is_none() {
            let event = TimerEvent::Uncork { conn: id, end };
            this.cork_timer = Some(self.queue.push(now + CORK_TIMEOUT, event));
        }
        this.corked.drain(..len - partial).collect()
    }

    /// Sends the data that `end` holds back.
    pub(crate) fn uncork(&mut self, now: SimTime, id: ConnId, end: usize) {
        let Some(conn) = self.net.conns.get_mut(id) else {
            return;
        };
        let this = &mut conn.ends[end];
        let Some(timer) = this.cork_timer.take() else {
            return;
        };
        self.queue.cancel(timer);
        let bytes = std::mem::take(&mut this.corked);
        if this.state != EndState::Gone && this.error.is_none() {
            self.send(now, id, end, Body::Data(bytes));
        }
    }
}
