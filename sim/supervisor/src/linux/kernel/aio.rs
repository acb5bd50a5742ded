//! The contexts of kernel AIO, and the completion of their requests.
//!
//! A context's events are in a ring in the program's memory, as on Linux. libaio and QEMU read that
//! ring without a system call.

use super::{clock::Deadline, state::Kernel};
use crate::linux::{
    abi::Ptr,
    objects::{Edges, FileId, Object, errno_of},
    sys::pages::PAGE,
    tracee::Memory,
};
use futures_util::{FutureExt, future::BoxFuture};
use nix::errno::Errno;
use squall_history::calls::{NodeCall, Side};
use std::{
    io,
    task::{Context, Poll},
};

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

    fn push(&mut self, memory: &Memory, event: IoEvent) -> Result<(), Errno> {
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
    future: BoxFuture<'static, io::Result<()>>,
    edges: Edges,
    /// The call whose start has been reported to the triggers of faults.
    announced: Option<NodeCall>,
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

impl Kernel {
    /// Returns the current process's context whose ring is at `address`.
    pub(crate) fn io_context(&mut self, address: Ptr) -> Result<&mut IoContext, Errno> {
        let id = (self.memory_owner(), address.0);
        self.io_contexts.get_mut(&id).ok_or(Errno::EINVAL)
    }

    /// Returns the capacity of all contexts.
    pub(crate) fn reserved_io_requests(&self) -> u32 {
        self.io_contexts.values().map(|it| it.capacity).sum()
    }

    /// Takes the sync that the current call waits for, so that the call can return before it ends.
    pub(crate) fn detach_sync(&mut self) -> Option<RunningSync> {
        Some(RunningSync {
            future: self.call().sync.take()?,
            edges: self.new_edges(),
            announced: self.call().announced.take(),
        })
    }

    /// Makes the current `io_submit` start on its next request, as if that were a new call.
    pub(crate) fn begin_next_request(&mut self) {
        let done = std::mem::take(self.call());
        let call = self.call();
        (call.submitted, call.excerpts) = (done.submitted + 1, done.excerpts);
        if let Some(announced) = &done.announced {
            self.process.report_call(Side::After, announced);
        }
    }

    /// Returns whether a request is complete.
    fn advance_request(&mut self, progress: &mut Progress) -> bool {
        if let Some(sync) = &mut progress.sync {
            let cx = &mut Context::from_waker(sync.edges.waker());
            let Poll::Ready(result) = sync.future.poll_unpin(cx) else {
                return false;
            };
            if let Err(error) = result {
                progress.result = -(errno_of(error) as i64);
            }
            if let Some(call) = progress.sync.take().and_then(|it| it.announced) {
                self.process.report_call(Side::After, &call);
            }
        }
        if let Some((file, events)) = progress.polled {
            match self.files.readiness(file) & events {
                0 => return false,
                ready => (progress.result, progress.polled) = (ready.into(), None),
            }
        }
        progress.not_before.take_if(|at| self.clock.until(*at) == 0);
        progress.not_before.is_none()
    }

    /// Adds the event of a complete request. Returns false if it must wait for space.
    fn post_event(&mut self, pid: u32, ring: &mut Ring, request: &IoRequest) -> bool {
        let result = request.progress.result as u64;
        let event = [request.data, request.address, result, 0];
        if ring.push(&self.processes[&pid].tracee.memory, event) == Err(Errno::EAGAIN) {
            return false;
        }
        if let Some(open) = request.counter.and_then(|id| self.files.find(id))
            && let Object::EventFd(counter) = &mut open.object
        {
            // A full counter stays full.
            _ = counter.write(&1u64.to_le_bytes());
        }
        self.wakeups.note_change();
        true
    }

    /// Completes the requests that have nothing more to wait for, until a fault holds the program.
    /// Returns the monotonic time at which the next one is due.
    pub(crate) fn complete_io_requests(&mut self) -> Option<u64> {
        if self.io_contexts.values().all(|it| it.pending.is_empty()) {
            return None;
        }
        let mut contexts = std::mem::take(&mut self.io_contexts);
        for ((pid, _), IoContext { ring, pending, .. }) in &mut contexts {
            pending.retain_mut(|request| {
                self.process.is_held()
                    || !self.advance_request(&mut request.progress)
                    || !self.post_event(*pid, ring, request)
            });
        }
        self.io_contexts = contexts;
        let pending = self.io_contexts.values().flat_map(|it| &it.pending);
        let timed = pending.filter(|it| it.progress.sync.is_none());
        let deadlines = timed.filter_map(|it| it.progress.not_before);
        deadlines.map(|at| self.clock.monotonic(at)).min()
    }
}
