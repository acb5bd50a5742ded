//! The descriptors of `signalfd`.

use super::events::{
    Edges,
    flags::{IN, when},
};
use std::sync::{
    Arc,
    atomic::{AtomicU64, Ordering::Relaxed},
};

/// Shows the pending signals to signal descriptors. Their readiness depends on the thread that
/// examines them, not on the one that created them.
#[derive(Clone)]
pub(crate) struct SignalBoard {
    pending: Arc<AtomicU64>,
    pub(super) edges: Edges,
    /// True once the program has created a signal descriptor.
    is_used: bool,
}

impl SignalBoard {
    pub(crate) fn new(edges: Edges) -> SignalBoard {
        SignalBoard {
            pending: Arc::default(),
            edges,
            is_used: false,
        }
    }

    /// Sets the signals that are pending for the thread whose call is about to be handled.
    pub(crate) fn show(&self, pending: u64) {
        self.pending.store(pending, Relaxed);
    }

    /// Records that a blocked signal has been sent.
    pub(crate) fn note_signal(&self) {
        if self.is_used {
            self.edges.add();
        }
    }

    /// Returns a descriptor's object for the signals in `mask`.
    pub(crate) fn subscribe(&mut self, mask: u64) -> SignalFd {
        self.is_used = true;
        SignalFd {
            mask,
            board: self.clone(),
        }
    }
}

pub(crate) struct SignalFd {
    /// The signals that can be read.
    pub(crate) mask: u64,
    pub(super) board: SignalBoard,
}

impl SignalFd {
    pub(super) fn readiness(&self) -> u32 {
        when(self.board.pending.load(Relaxed) & self.mask != 0, IN)
    }
}
