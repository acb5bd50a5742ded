//! Evidence of outages in the traffic of one command, and of the work that it has done.

use std::sync::{
    Arc, Mutex, MutexGuard,
    atomic::{AtomicBool, AtomicU64, Ordering::Relaxed},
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
    responses: Arc<AtomicU64>,
    work: Arc<Work>,
}

/// The work of all executions of a command.
#[derive(Debug, Default)]
struct Work {
    has_requests: AtomicBool,
    has_assertions: AtomicBool,
    has_used_files: AtomicBool,
}

impl Traffic {
    pub(crate) fn state(&self) -> MutexGuard<'_, Option<(Outage, bool)>> {
        self.last.lock().expect("this mutex is never poisoned")
    }

    pub(crate) fn note_contact(&self) {
        self.has_connected.store(true, Relaxed);
    }

    /// Returns a record for one execution. It shares only the facts about "any execution".
    #[must_use]
    pub fn for_execution(&self) -> Traffic {
        Traffic {
            work: self.work.clone(),
            ..Traffic::default()
        }
    }

    pub(crate) fn note_request(&self) {
        self.work.has_requests.store(true, Relaxed);
    }

    /// Returns whether any execution has tried to connect or to send.
    pub fn has_requests(&self) -> bool {
        self.work.has_requests.load(Relaxed)
    }

    /// Notes that the command has evaluated an assertion.
    pub fn note_assertion(&self) {
        self.work.has_assertions.store(true, Relaxed);
    }

    /// Returns whether any execution has evaluated an assertion.
    pub fn has_assertions(&self) -> bool {
        self.work.has_assertions.load(Relaxed)
    }

    pub(crate) fn note_file_use(&self) {
        self.work.has_used_files.store(true, Relaxed);
    }

    /// Returns whether any execution has named a file that other commands can write.
    pub fn has_used_files(&self) -> bool {
        self.work.has_used_files.load(Relaxed)
    }

    /// Notes the start of a response, which ends the last outage.
    pub(crate) fn note_response(&self) {
        self.note_contact();
        self.responses.fetch_add(1, Relaxed);
        if let Some((_, is_over)) = &mut *self.state() {
            *is_over = true;
        }
    }

    /// Returns the number of requests that have had a response.
    pub fn responses(&self) -> u64 {
        self.responses.load(Relaxed)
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
