//! The state of one boot of a host, shared between the host and its process.

use crate::{
    call_state::CallWait, contacts::ContactLog, process_table::ProcessTable, signal_state::Signals,
};
use squall_history::SeededStream;
use std::{
    sync::{
        Arc, Mutex, OnceLock,
        atomic::{AtomicBool, AtomicU32, Ordering},
    },
    task::{Context, Poll, Waker},
};

/// The incarnation with which a process uses another host's disk. Real ones count from 1.
pub(crate) const GUEST: u32 = 0;

/// A change to a host that matters to a process which holds state outside the machine, such as
/// memory-mapped files.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum HostEvent {
    /// The process is about to be killed or to lose power. It can still write to its files.
    BeforeEnd,
    /// A fault is about to corrupt a file.
    BeforeDiskDamage,
    /// A fault may have corrupted a file.
    AfterDiskDamage,
    /// A fault has changed the host's clocks.
    AfterClockChange,
    /// The process is about to be paused.
    BeforePause,
}

/// A function that receives the [`HostEvent`]s of a process.
pub(crate) type HostListener = Arc<dyn Fn(HostEvent) + Send + Sync>;

/// The state of a process from its boot until it ends.
pub(crate) struct Boot {
    /// The number of this boot on its host, counted from 1.
    pub(crate) incarnation: u32,
    /// The madsim node that runs the process's tasks.
    pub(crate) node: madsim::runtime::NodeHandle,
    /// The signals that the process has received or listens for.
    pub(crate) signals: Signals,
    listener: Mutex<Option<HostListener>>,
    /// The number of external programs that the process has started.
    pub(crate) programs: AtomicU32,
    pub(crate) process_table: OnceLock<Box<dyn ProcessTable>>,
    pub(crate) contacts: ContactLog,
    pub(crate) call_wait: CallWait,
    /// True once a disk of another host has lost power while the process had a file open there.
    is_evicted: AtomicBool,
    eviction_waker: Mutex<Option<Waker>>,
    alive: AtomicBool,
    rng: Mutex<SeededStream>,
}

impl Boot {
    pub(crate) fn new(
        incarnation: u32,
        node: madsim::runtime::NodeHandle,
        rng: SeededStream,
    ) -> Boot {
        Boot {
            incarnation,
            node,
            signals: Signals::default(),
            listener: Mutex::new(None),
            programs: AtomicU32::new(0),
            process_table: OnceLock::new(),
            contacts: ContactLog::default(),
            call_wait: CallWait::default(),
            is_evicted: AtomicBool::new(false),
            eviction_waker: Mutex::new(None),
            alive: AtomicBool::new(true),
            rng: Mutex::new(rng),
        }
    }

    /// Returns whether the process is alive, that is, has not been marked as dead.
    #[inline]
    pub(crate) fn is_alive(&self) -> bool {
        self.alive.load(Ordering::Relaxed)
    }

    /// Marks the process as dead, so that its handles have no further effect.
    pub(crate) fn mark_dead(&self) {
        self.alive.store(false, Ordering::Relaxed);
    }

    pub(crate) fn is_evicted(&self) -> bool {
        self.is_evicted.load(Ordering::Relaxed)
    }

    pub(crate) fn evict(&self) {
        self.is_evicted.store(true, Ordering::Relaxed);
        let waker = self
            .eviction_waker
            .lock()
            .expect("this mutex is never poisoned")
            .take();
        waker.into_iter().for_each(Waker::wake);
    }

    pub(crate) fn poll_eviction(&self, cx: &Context<'_>) -> Poll<()> {
        if self.is_evicted() {
            return Poll::Ready(());
        }
        *self
            .eviction_waker
            .lock()
            .expect("this mutex is never poisoned") = Some(cx.waker().clone());
        Poll::Pending
    }

    pub(crate) fn listener(&self) -> Option<HostListener> {
        let listener = self.listener.lock().expect("this mutex is never poisoned");
        listener.clone()
    }

    pub(crate) fn set_listener(&self, listener: HostListener) {
        *self.listener.lock().expect("this mutex is never poisoned") = Some(listener);
    }

    /// Replaces the process's random stream.
    pub(crate) fn reseed(&self, rng: SeededStream) {
        *self.rng.lock().expect("this mutex is never poisoned") = rng;
    }

    /// Returns a new random number generator, seeded from the process's random stream.
    pub(crate) fn fork_rng(&self) -> rand_chacha::ChaCha8Rng {
        self.rng
            .lock()
            .expect("this mutex is never poisoned")
            .fork()
    }
}
