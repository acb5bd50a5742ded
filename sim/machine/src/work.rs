//! Counts the work of a run, in a way that does not depend on the computer.

use squall_history::SimTime;
use std::{
    cell::Cell,
    sync::{
        OnceLock,
        atomic::{AtomicU64, Ordering::Relaxed},
    },
};

/// The number of task polls that cost about as much as one system call.
pub(crate) const POLLS_PER_CALL: u64 = 16;

/// The number of bytes whose transfer costs about as much as one system call.
const BYTES_PER_CALL: u64 = 64 << 10;

/// The work between two reports to the observer.
const INTERVAL: u64 = 128;

/// The work so far, including that of the setup phase. The unit is one system call.
#[derive(Clone, Copy, Debug, Default)]
pub struct Work {
    /// The work of all hosts.
    pub total: u64,
    /// The part that the nodes have done.
    pub of_nodes: u64,
    /// The part of that which they spent on transferring bytes.
    pub of_transfers: u64,
    /// The number of segments and datagrams with data that nodes have sent to each other.
    pub messages: u64,
    /// The simulated time since the machine started.
    pub elapsed: SimTime,
}

/// The work of a finished run, in the order of its parts.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct RunWork {
    /// The work of the setup phase.
    pub setup: u64,
    /// The work after that.
    pub rest: u64,
}

thread_local! {
    static FINISHED: Cell<RunWork> = Cell::default();
}

/// Takes the work of the runs that have ended on this thread, or that it has waited for.
pub fn take_run_work() -> RunWork {
    FINISHED.take()
}

/// Receives the work at regular intervals. It runs within a task's poll, and must not use the machine.
pub type WorkObserver = Box<dyn Fn(Work) + Send + Sync>;

/// Only one thread of a run executes at a time, so the counters need no atomic additions.
#[derive(Default)]
pub(crate) struct WorkCounter {
    total: AtomicU64,
    of_nodes: AtomicU64,
    of_transfers: AtomicU64,
    messages: AtomicU64,
    /// The transferred bytes that do not yet amount to a unit.
    bytes: AtomicU64,
    /// The total at the end of the setup phase.
    after_setup: AtomicU64,
    pub(crate) observer: OnceLock<WorkObserver>,
}

impl WorkCounter {
    /// Returns the units that a transfer of `len` bytes completes.
    #[inline]
    pub(crate) fn units_of_transfer(&self, len: u64) -> u64 {
        let bytes = self.bytes.load(Relaxed) + len;
        self.bytes.store(bytes % BYTES_PER_CALL, Relaxed);
        bytes / BYTES_PER_CALL
    }

    pub(crate) fn end_setup(&self) {
        self.after_setup.store(self.total.load(Relaxed), Relaxed);
    }

    pub(crate) fn total(&self) -> u64 {
        self.total.load(Relaxed)
    }

    /// Adds the work so far to the result of [`take_run_work`].
    pub(crate) fn finish(&self) {
        let setup = self.after_setup.load(Relaxed);
        let earlier = FINISHED.get();
        FINISHED.set(RunWork {
            setup: earlier.setup + setup,
            rest: earlier.rest + self.total() - setup,
        });
    }

    #[inline]
    pub(crate) fn add_message(&self) {
        self.messages
            .store(self.messages.load(Relaxed) + 1, Relaxed);
    }

    /// Adds the result of [`WorkCounter::units_of_transfer`].
    pub(crate) fn add_transfer(
        &self,
        units: u64,
        is_node: bool,
        elapsed: impl FnOnce() -> SimTime,
    ) {
        self.of_transfers
            .fetch_add(if is_node { units } else { 0 }, Relaxed);
        self.add(units, is_node, elapsed);
    }

    #[inline]
    pub(crate) fn add(&self, amount: u64, is_node: bool, elapsed: impl FnOnce() -> SimTime) {
        let total = self.total.load(Relaxed) + amount;
        let of_nodes = self.of_nodes.load(Relaxed) + if is_node { amount } else { 0 };
        self.total.store(total, Relaxed);
        self.of_nodes.store(of_nodes, Relaxed);
        if total % INTERVAL < amount
            && let Some(observer) = self.observer.get()
        {
            observer(Work {
                total,
                of_nodes,
                of_transfers: self.of_transfers.load(Relaxed),
                messages: self.messages.load(Relaxed),
                elapsed: elapsed(),
            });
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn small_transfers_add_up_to_the_units_of_a_large_one() {
        let (small, large) = (WorkCounter::default(), WorkCounter::default());
        let units: u64 = (0..1_024).map(|_| small.units_of_transfer(1_024)).sum();
        assert_eq!((units, large.units_of_transfer(1 << 20)), (16, 16));
    }

    #[test]
    fn the_work_of_a_run_is_divided_at_its_setup() {
        let counter = WorkCounter::default();
        let add = |amount| counter.add(amount, true, || SimTime(0));
        add(1);
        counter.end_setup();
        add(400);
        counter.finish();
        let RunWork { setup, rest } = take_run_work();
        assert_eq!((setup, rest), (1, 400));
        assert_eq!(take_run_work(), RunWork::default());
    }
}
