//! Evidence of outages in the traffic of one command.

use std::sync::{
    Arc, Mutex, MutexGuard,
    atomic::{AtomicBool, Ordering::Relaxed},
};

/// A sign that a service was unavailable.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Outage {
    /// A connection or a datagram was refused.
    Refused,
    /// A connection failed, or was closed before a response.
    Broken,
    /// The command stopped waiting for a response.
    Unanswered,
    /// An HTTP/1 response had a status from 500 to 599.
    ServerError,
}

/// The outages that a command has met. Clones share them. Recording does not change the run.
#[derive(Clone, Debug, Default)]
pub struct Traffic {
    last: Arc<Mutex<Option<(Outage, bool)>>>,
    has_connected: Arc<AtomicBool>,
    has_data: Arc<AtomicBool>,
    has_requests: Arc<AtomicBool>,
}

impl Traffic {
    pub(crate) fn state(&self) -> MutexGuard<'_, Option<(Outage, bool)>> {
        self.last.lock().expect("this mutex is never poisoned")
    }

    pub(crate) fn note_contact(&self) {
        self.has_connected.store(true, Relaxed);
    }

    /// Returns an empty record for one execution. Only [`Traffic::has_requests`] is shared with it.
    #[must_use]
    pub fn for_execution(&self) -> Traffic {
        Traffic {
            has_requests: self.has_requests.clone(),
            ..Traffic::default()
        }
    }

    pub(crate) fn note_request(&self) {
        self.has_requests.store(true, Relaxed);
    }

    /// Returns whether any execution has tried to connect or to send.
    pub fn has_requests(&self) -> bool {
        self.has_requests.load(Relaxed)
    }

    pub(crate) fn note_data(&self) {
        self.has_data.store(true, Relaxed);
    }

    /// Returns whether anything has arrived, other than a [server error](Outage::ServerError).
    pub fn has_data(&self) -> bool {
        self.has_data.load(Relaxed)
    }

    /// Returns whether a connection has succeeded, or a response has arrived.
    pub fn has_connected(&self) -> bool {
        self.has_connected.load(Relaxed)
    }

    /// Returns the last outage, and whether a request has had a response since.
    pub fn last_outage(&self) -> Option<(Outage, bool)> {
        *self.state()
    }
}
