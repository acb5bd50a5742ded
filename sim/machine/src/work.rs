//! Counts the work of a run, in a way that does not depend on the computer.

use squall_history::SimTime;
use std::sync::{
    OnceLock,
    atomic::{AtomicU64, Ordering::Relaxed},
};

/// The number of task polls that cost about as much as one system call.
pub(crate) const POLLS_PER_CALL: u64 = 16;

/// The work between two reports to the observer.
const INTERVAL: u64 = 128;

/// The work so far, including that of the setup phase. The unit is one system call.
#[derive(Clone, Copy, Debug, Default)]
pub struct Work {
    /// The work of all hosts.
    pub total: u64,
    /// The part that the nodes have done.
    pub of_nodes: u64,
    /// The simulated time since the machine started.
    pub elapsed: SimTime,
}

/// Receives the work at regular intervals. It runs within a task's poll, and must not use the machine.
pub type WorkObserver = Box<dyn Fn(Work) + Send + Sync>;

/// Only one thread of a run executes at a time, so the counters need no atomic additions.
#[derive(Default)]
pub(crate) struct WorkCounter {
    total: AtomicU64,
    of_nodes: AtomicU64,
    pub(crate) observer: OnceLock<WorkObserver>,
}

impl WorkCounter {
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
                elapsed: elapsed(),
            });
        }
    }
}
