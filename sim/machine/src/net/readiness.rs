//! Inspects sockets without consuming their data, as `poll` and `epoll` do.

use super::stream::{POLLING_WAITER, SimListener, SimStream};
use std::{io, task::Waker};

/// The state of one end of a connection.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct StreamStatus {
    /// The number of bytes that can be read now.
    pub readable: usize,
    /// The number of bytes that can be written now.
    pub writable: usize,
    /// True if the peer has closed its writing side.
    pub peer_closed: bool,
    /// True if this end has closed its writing side.
    pub shut_down: bool,
    /// True if the connection was reset or has timed out.
    pub failed: bool,
    /// True if the connection has failed, and no call has returned the error yet.
    pub has_error: bool,
}

impl SimStream {
    /// Returns the state of this end. `waker` is woken when data, a close or an error next arrives,
    /// and when a full send buffer gains space.
    pub fn status(&self, waker: &Waker) -> StreamStatus {
        let Some((_, mut state)) = self.live() else {
            return StreamStatus::default();
        };
        let Some(conn) = state.net.conns.get_mut(self.id) else {
            return StreamStatus {
                failed: true,
                ..StreamStatus::default()
            };
        };
        let this = &mut conn.ends[self.end];
        this.reader.get_or_insert_with(|| waker.clone());
        let writable = this.send_capacity();
        if writable == 0 {
            this.writer.get_or_insert_with(|| waker.clone());
        }
        StreamStatus {
            readable: this.unread(),
            writable,
            peer_closed: this.fin_received,
            shut_down: this.is_shut_down,
            failed: this.error.is_some(),
            has_error: this.error.is_some() && !this.error_reported,
        }
    }

    /// Returns up to `len` received bytes without removing them.
    pub fn peek(&self, len: usize) -> Vec<u8> {
        let Some((_, state)) = self.live() else {
            return Vec::new();
        };
        state.net.conns.get(self.id).map_or_else(Vec::new, |conn| {
            let this = &conn.ends[self.end];
            let bytes = this.inbox.iter().flatten().skip(this.consumed);
            bytes.take(len).copied().collect()
        })
    }

    /// Returns and clears the connection's pending error, like `SO_ERROR`.
    pub fn take_error(&self) -> Option<io::ErrorKind> {
        let (_, mut state) = self.live()?;
        let error = state.net.conns.get_mut(self.id)?.ends[self.end].take_error()?;
        Some(self.failure(error).kind())
    }

    /// Shuts down the reading side. Once the writing side is shut down too, any data that arrives
    /// resets the connection, as on Linux.
    pub fn shut_down_reading(&self) {
        if let Some((_, mut state)) = self.live()
            && let Some(conn) = state.net.conns.get_mut(self.id)
        {
            conn.ends[self.end].is_read_shut_down = true;
        }
    }

    /// Sets whether closing the stream discards unsent data and resets the connection, like
    /// `SO_LINGER` with a timeout of zero.
    pub fn set_reset_on_close(&self, reset: bool) {
        if let Some((_, mut state)) = self.live()
            && let Some(conn) = state.net.conns.get_mut(self.id)
        {
            conn.ends[self.end].resets_on_close = reset;
        }
    }
}

impl SimListener {
    /// Returns the number of connections that wait to be accepted. `waker` is woken when the next
    /// one arrives.
    pub fn waiting_connections(&self, waker: &Waker) -> usize {
        if !self.process.is_alive() {
            return 0;
        }
        let (_, mut state) = self.process.machine().lock();
        let listening = state.net.listening.bound_to(self.process.host, self.addr);
        listening.map_or(0, |listening| {
            listening.waiters.insert(POLLING_WAITER, waker.clone());
            listening.ready.len()
        })
    }
}
