//! Pipes, and pairs of connected Unix stream sockets.

use super::events::{
    Edges,
    flags::{ERR, HUP, IN, OUT, RDHUP, when},
};
use nix::errno::Errno;
use std::{
    collections::VecDeque,
    sync::{Arc, Mutex, MutexGuard},
};

/// The capacity of a pipe in bytes.
const PIPE_CAPACITY: usize = 64 << 10;

/// The capacity in bytes of each direction of a socket pair.
const SOCKET_CAPACITY: usize = 208 << 10;

/// The bytes that travel in one direction.
struct Channel {
    bytes: VecDeque<u8>,
    capacity: usize,
    /// The events of each end, or `None` once that end is closed.
    reader: Option<Edges>,
    writer: Option<Edges>,
}

impl Channel {
    fn space(&self) -> usize {
        self.capacity - self.bytes.len()
    }

    fn is_closed(&self) -> bool {
        self.reader.is_none() || self.writer.is_none()
    }

    fn notify_both_ends(&self) {
        self.reader.iter().chain(&self.writer).for_each(Edges::add);
    }
}

#[derive(Clone)]
struct SharedChannel(Arc<Mutex<Channel>>);

impl SharedChannel {
    fn new(reader: &Edges, writer: &Edges, capacity: usize) -> SharedChannel {
        SharedChannel(Arc::new(Mutex::new(Channel {
            bytes: VecDeque::new(),
            capacity,
            reader: Some(reader.clone()),
            writer: Some(writer.clone()),
        })))
    }

    fn lock(&self) -> MutexGuard<'_, Channel> {
        self.0.lock().expect("this mutex is never poisoned")
    }
}

/// One end of a pipe or of a socket pair.
pub(crate) struct Pipe {
    incoming: Option<SharedChannel>,
    outgoing: Option<SharedChannel>,
    pub(super) edges: Edges,
}

impl Pipe {
    /// Returns two connected ends. Unless `both_ways` is true, the first reads and the second writes.
    pub(crate) fn pair([first, second]: [Edges; 2], both_ways: bool) -> [Pipe; 2] {
        let capacity = if both_ways {
            SOCKET_CAPACITY
        } else {
            PIPE_CAPACITY
        };
        let to_first = Some(SharedChannel::new(&first, &second, capacity));
        let to_second = both_ways.then(|| SharedChannel::new(&second, &first, capacity));
        let end = |incoming, outgoing, edges| Pipe {
            incoming,
            outgoing,
            edges,
        };
        [
            end(to_first.clone(), to_second.clone(), first),
            end(to_second, to_first, second),
        ]
    }

    pub(crate) fn is_socket(&self) -> bool {
        self.incoming.is_some() && self.outgoing.is_some()
    }

    /// Returns the number of bytes that can be read. Both ends of a pipe report them.
    pub(crate) fn available(&self) -> usize {
        self.incoming
            .as_ref()
            .or(self.outgoing.as_ref())
            .map_or(0, |channel| channel.lock().bytes.len())
    }

    /// Returns the number of bytes that can be written.
    pub(super) fn space(&self) -> usize {
        self.outgoing
            .as_ref()
            .map_or(0, |channel| channel.lock().space())
    }

    pub(super) fn readiness(&self) -> u32 {
        let incoming = self.incoming.as_ref().map(SharedChannel::lock);
        let outgoing = self.outgoing.as_ref().map(SharedChannel::lock);
        let readable = when(incoming.as_ref().is_some_and(|c| !c.bytes.is_empty()), IN);
        let writable = when(
            outgoing
                .as_ref()
                .is_some_and(|c| c.space() >= libc::PIPE_BUF),
            OUT,
        );
        let closed = match (
            incoming.map(|c| c.is_closed()),
            outgoing.map(|c| c.is_closed()),
        ) {
            (Some(true), Some(true)) => IN | RDHUP | HUP,
            (Some(true), Some(false)) => IN | RDHUP,
            (Some(true), None) => HUP,
            (None, Some(true)) => ERR,
            _ => 0,
        };
        readable | writable | closed
    }

    pub(crate) fn read(&self, len: usize, peek: bool) -> Result<Vec<u8>, Errno> {
        let mut channel = self.incoming.as_ref().ok_or(Errno::EBADF)?.lock();
        if channel.bytes.is_empty() && len > 0 && !channel.is_closed() {
            return Err(Errno::EAGAIN);
        }
        let (front, back) = channel.bytes.as_slices();
        let front = &front[..len.min(front.len())];
        let bytes = [front, &back[..back.len().min(len - front.len())]].concat();
        if !peek {
            let was_full = channel.space() < libc::PIPE_BUF;
            channel.bytes.drain(..bytes.len());
            channel
                .writer
                .iter()
                .filter(|_| was_full)
                .for_each(Edges::add);
        }
        Ok(bytes)
    }

    pub(crate) fn write(&self, bytes: &[u8]) -> Result<usize, Errno> {
        let mut channel = self.outgoing.as_ref().ok_or(Errno::EBADF)?.lock();
        if bytes.is_empty() && !self.is_socket() {
            return Ok(0);
        }
        if channel.is_closed() {
            return Err(Errno::EPIPE);
        }
        let len = bytes.len().min(channel.space());
        // As on Linux, a small write is atomic: it is never split.
        if len < bytes.len() && (len == 0 || bytes.len() <= libc::PIPE_BUF) {
            return Err(Errno::EAGAIN);
        }
        channel.bytes.extend(&bytes[..len]);
        channel.reader.iter().for_each(Edges::add);
        Ok(len)
    }

    /// Closes the reading side, the writing side or both.
    pub(crate) fn shut_down(&self, reading: bool, writing: bool) {
        if let Some(mut channel) = self
            .incoming
            .as_ref()
            .filter(|_| reading)
            .map(SharedChannel::lock)
        {
            channel.notify_both_ends();
            channel.reader = None;
        }
        if let Some(mut channel) = self
            .outgoing
            .as_ref()
            .filter(|_| writing)
            .map(SharedChannel::lock)
        {
            channel.notify_both_ends();
            channel.writer = None;
        }
    }
}

impl Drop for Pipe {
    fn drop(&mut self) {
        self.shut_down(true, true);
    }
}
