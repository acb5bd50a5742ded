//! The contexts of kernel AIO, and their requests.
//!
//! A context's events are in a ring in the program's memory, as on Linux. libaio and QEMU read that
//! ring without a system call.

use super::clock::Deadline;
use crate::linux::{
    abi::Ptr,
    objects::{Edges, FileId},
    sys::pages::PAGE,
    tracee::Memory,
};
use futures_util::future::BoxFuture;
use nix::errno::Errno;
use squall_history::calls::NodeCall;
use std::io;

/// The most requests that a node can reserve, which is Linux's default `fs.aio-max-nr`.
pub(crate) const IO_REQUESTS_MAX: u32 = 65_536;

/// An `io_event`: the request's data, its address, and two results.
pub(crate) type IoEvent = [u64; 4];

/// The size in bytes of an event, and of the header that precedes the first one.
const SLOT_LEN: u64 = size_of::<IoEvent>() as u64;

/// The indexes of the header's 32-bit fields.
const HEAD: usize = 2;
const TAIL: usize = 3;
const MAGIC: usize = 4;

const RING_MAGIC: u32 = 0xa10a_10a1;

/// The queue of a context's events. The supervisor adds at the tail, and the head is in the
/// program's memory.
#[derive(Clone, Copy)]
pub(crate) struct Ring {
    header: Ptr<u32>,
    slots: u32,
    tail: u32,
}

impl Ring {
    /// Returns the size in bytes that Linux chooses for a context with `capacity` requests.
    pub(crate) fn len_for(capacity: u32, cpus: u32) -> u64 {
        let slots = u64::from(capacity.max(4 * cpus)) * 2 + 2;
        ((slots + 1) * SLOT_LEN).next_multiple_of(PAGE)
    }

    /// Writes the header of an empty ring to the `len` bytes at `address`.
    pub(crate) fn create(memory: &Memory, address: u64, len: u64) -> Result<Ring, Errno> {
        let slots = (len / SLOT_LEN - 1) as u32;
        let header = [0, slots, 0, 0, RING_MAGIC, 1, 0, SLOT_LEN as u32];
        memory.set(Ptr::new(address), header)?;
        Ok(Ring {
            header: Ptr::new(address),
            slots,
            tail: 0,
        })
    }

    /// Returns the size of the ring's mapping in bytes.
    pub(crate) fn mapped_len(self) -> u64 {
        (u64::from(self.slots) + 1) * SLOT_LEN
    }

    fn slot(self, index: u32) -> Ptr<IoEvent> {
        self.header.cast().element(index as usize + 1)
    }

    /// Returns the index of the oldest event. Fails if the program has unmapped the ring.
    fn head(self, memory: &Memory) -> Result<u32, Errno> {
        let header = memory.peek::<[u32; 8]>(self.header.0);
        let header = header.filter(|it| it[MAGIC] == RING_MAGIC);
        Ok(header.ok_or(Errno::EINVAL)?[HEAD] % self.slots)
    }

    /// Returns the number of events that can still be added.
    fn space(self, memory: &Memory) -> Result<usize, Errno> {
        Ok(((self.head(memory)? + self.slots - self.tail - 1) % self.slots) as usize)
    }

    pub(super) fn push(&mut self, memory: &Memory, event: IoEvent) -> Result<(), Errno> {
        if self.space(memory)? == 0 {
            return Err(Errno::EAGAIN);
        }
        memory.set(self.slot(self.tail), event)?;
        self.tail = (self.tail + 1) % self.slots;
        memory.set(self.header.element(TAIL), self.tail)
    }

    /// Moves the oldest event to `out`. Returns false if there is none.
    pub(crate) fn pop(self, memory: &Memory, out: Ptr<IoEvent>) -> Result<bool, Errno> {
        let head = self.head(memory)?;
        if head != self.tail {
            memory.set(out, memory.get(self.slot(head))?)?;
            memory.set(self.header.element(HEAD), (head + 1) % self.slots)?;
        }
        Ok(head != self.tail)
    }
}

/// A sync that has started.
pub(crate) struct RunningSync {
    pub(super) future: BoxFuture<'static, io::Result<()>>,
    pub(super) edges: Edges,
    /// The call whose start has been reported to the triggers of faults.
    pub(super) announced: Option<NodeCall>,
}

/// The conditions that a request still waits for. Without any, it is complete.
#[derive(Default)]
pub(crate) struct Progress {
    /// The event's result, unless the sync fails.
    pub(crate) result: i64,
    pub(crate) not_before: Option<Deadline>,
    pub(crate) sync: Option<RunningSync>,
    /// The file that is polled, and the events that complete the request.
    pub(crate) polled: Option<(FileId, u32)>,
}

/// A request whose event is not yet in the ring.
pub(crate) struct IoRequest {
    /// The address of the program's `iocb`.
    pub(crate) address: u64,
    pub(crate) data: u64,
    /// The `eventfd` that counts the completion.
    pub(crate) counter: Option<FileId>,
    pub(crate) progress: Progress,
}

pub(crate) struct IoContext {
    /// The number of requests that the program has reserved.
    pub(crate) capacity: u32,
    pub(crate) ring: Ring,
    pub(crate) pending: Vec<IoRequest>,
}

impl IoContext {
    /// Returns whether the ring has space for the event of one more request.
    pub(crate) fn has_space(&self, memory: &Memory) -> Result<bool, Errno> {
        Ok(self.ring.space(memory)? > self.pending.len())
    }
}

/// The process whose memory holds a context's ring, and the address of that ring.
pub(crate) type IoContextId = (u32, u64);
