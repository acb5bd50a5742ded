//! Completes the requests of kernel AIO while the program runs.

use super::{
    aio::{IoContext, IoRequest, Progress, Ring, RunningSync},
    state::Kernel,
};
use crate::linux::{
    abi::Ptr,
    objects::{Object, errno_of},
};
use futures_util::FutureExt;
use nix::errno::Errno;
use squall_history::calls::Side;
use std::task::{Context, Poll};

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
