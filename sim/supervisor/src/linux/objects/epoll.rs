//! The interest list of an `epoll` instance.

use super::events::flags::{ERR, HUP};
use std::collections::BTreeMap;

/// The registration of one descriptor.
#[derive(Clone, Copy)]
pub(crate) struct Interest {
    /// The requested events and mode bits, or 0 after a one-shot registration has been reported.
    pub(super) events: u32,
    pub(super) data: u64,
    /// The object's count of events when it was last examined in edge-triggered mode.
    pub(super) edges_seen: Option<u64>,
}

impl Interest {
    pub(crate) fn new(events: u32, data: u64) -> Interest {
        Interest {
            events: events | ERR | HUP,
            data,
            edges_seen: None,
        }
    }

    pub(super) fn has_mode(&self, mode: i32) -> bool {
        self.events & mode as u32 != 0
    }
}

/// An `epoll` instance.
#[derive(Default)]
pub(crate) struct Epoll {
    /// The registrations, by the id of the open file and the descriptor.
    pub(crate) interests: BTreeMap<(u64, i32), Interest>,
    /// The registration that the next wait examines first, so that none is starved.
    pub(super) next: (u64, i32),
}
