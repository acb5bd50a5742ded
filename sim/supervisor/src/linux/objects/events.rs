//! Notifies the scheduler that a waiting thread may be able to continue.

use futures_util::task::AtomicWaker;
use std::{
    sync::{
        Arc,
        atomic::{AtomicBool, AtomicU64, Ordering::Relaxed},
    },
    task::{Wake, Waker},
};

/// The readiness bits, which `poll` and `epoll` share.
pub(crate) mod flags {
    pub(crate) const IN: u32 = (libc::EPOLLIN | libc::EPOLLRDNORM) as u32;
    pub(crate) const OUT: u32 = (libc::EPOLLOUT | libc::EPOLLWRNORM) as u32;
    pub(crate) const ERR: u32 = libc::EPOLLERR as u32;
    pub(crate) const HUP: u32 = libc::EPOLLHUP as u32;
    pub(crate) const RDHUP: u32 = libc::EPOLLRDHUP as u32;

    /// Returns `bits` if `condition` holds, and otherwise no bits.
    pub(crate) fn when(condition: bool, bits: u32) -> u32 {
        if condition { bits } else { 0 }
    }
}

/// The link between a program's objects and the task that runs it.
#[derive(Default)]
pub(crate) struct Wakeups {
    has_changes: AtomicBool,
    pub(crate) task: AtomicWaker,
}

impl Wakeups {
    /// Makes the threads that wait for I/O try again.
    pub(crate) fn note_change(&self) {
        self.has_changes.store(true, Relaxed);
    }

    /// Returns whether anything has changed since the last call.
    pub(crate) fn take_changes(&self) -> bool {
        self.has_changes.swap(false, Relaxed)
    }
}

struct Counter {
    count: AtomicU64,
    /// The part of `count` that concerns only writers.
    for_writers: AtomicU64,
    wakeups: Arc<Wakeups>,
}

impl Counter {
    fn add(&self) {
        self.count.fetch_add(1, Relaxed);
        self.wakeups.note_change();
    }
}

impl Wake for Counter {
    fn wake(self: Arc<Self>) {
        self.add();
        self.wakeups.task.wake();
    }
}

/// Counts the events of one object. An edge-triggered `epoll` reports the object again only after
/// the count has changed.
#[derive(Clone)]
pub(crate) struct Edges {
    counter: Arc<Counter>,
    waker: Waker,
}

impl Edges {
    pub(crate) fn new(wakeups: &Arc<Wakeups>) -> Edges {
        let counter = Arc::new(Counter {
            count: AtomicU64::new(0),
            for_writers: AtomicU64::new(0),
            wakeups: wakeups.clone(),
        });
        Edges {
            waker: counter.clone().into(),
            counter,
        }
    }

    /// Returns a new count for another object of the same program.
    pub(super) fn sibling(&self) -> Edges {
        Edges::new(&self.counter.wakeups)
    }

    pub(crate) fn count(&self) -> u64 {
        self.counter.count.load(Relaxed)
    }

    /// Records an event that the program itself caused.
    pub(crate) fn add(&self) {
        self.counter.add();
    }

    /// Records an event that concerns only those that wait to write.
    pub(crate) fn add_for_writers(&self) {
        self.counter.for_writers.fetch_add(1, Relaxed);
        self.add();
    }

    /// Returns the number of events, without those that concern only writers.
    pub(crate) fn count_for_readers(&self) -> u64 {
        self.count() - self.counter.for_writers.load(Relaxed)
    }

    /// Returns a waker with which the machine records an event and wakes the program's task.
    pub(crate) fn waker(&self) -> &Waker {
        &self.waker
    }
}
