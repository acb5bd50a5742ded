//! Evidence of outages in the traffic of one command, and of the work that it has done.

use std::{
    collections::BTreeMap,
    net::IpAddr,
    sync::{
        Arc, Mutex, MutexGuard,
        atomic::{AtomicBool, AtomicU64, Ordering::Relaxed},
    },
    time::Duration,
};

/// The shortest plausible timeout. Data that is sent later before a close may need no response.
pub(crate) const WAIT_MIN: Duration = Duration::from_millis(50);

/// The most bytes that are kept of one XML file.
const DOCUMENT_MAX: usize = 64 << 20;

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
    /// The protocol marked a response as a failure of the server, as HTTP does with 503.
    ServerError,
}

/// The result of an [`Exchange`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Reply {
    /// A connection succeeded, or the command did not wait for a response.
    None,
    /// A response that its protocol does not mark as a failure of the server.
    Normal,
    /// A response in an unknown protocol.
    Unclassified,
    /// A sign that the service was unavailable.
    Outage(Outage),
}

/// A request to another host and its result. Data or a close that no request preceded also counts
/// as one. Times count from the start of the run.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Exchange {
    /// The other host.
    pub peer: IpAddr,
    /// The local port of a TCP connection.
    pub port: Option<u16>,
    /// The time of the request, or of the attempt to connect that directly preceded it.
    pub start: Duration,
    /// The time of the last data, or of the outage.
    pub end: Duration,
    /// The classification of the data that has arrived, and its time, even if an outage followed.
    pub data: Option<(Reply, Duration)>,
    /// The result so far.
    pub reply: Reply,
    /// True while the response, or its rest, is missing.
    pub(crate) is_pending: bool,
}

/// The records of one execution that grow with its length.
#[derive(Debug, Default)]
pub(crate) struct Journal {
    pub(crate) exchanges: Vec<Exchange>,
    /// The bytes that have been written to each open file, if they start like XML.
    documents: BTreeMap<u64, Option<Vec<u8>>>,
}

/// The outages that a command has met. Clones share them. Recording does not change the run.
#[derive(Clone, Debug, Default)]
pub struct Traffic {
    last: Arc<Mutex<Option<(Outage, bool)>>>,
    has_connected: Arc<AtomicBool>,
    has_data: Arc<AtomicBool>,
    responses: Arc<AtomicU64>,
    journal: Arc<Mutex<Journal>>,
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

    pub(crate) fn journal(&self) -> MutexGuard<'_, Journal> {
        self.journal.lock().expect("this mutex is never poisoned")
    }

    /// Returns the exchanges in the order of their starts, for a command that has ended at `now`.
    pub fn exchanges(&self, now: Duration) -> Vec<Exchange> {
        let mut all = self.journal().exchanges.clone();
        for it in &mut all {
            if it.is_pending && now.saturating_sub(it.end) >= WAIT_MIN {
                (it.reply, it.end) = (Reply::Outage(Outage::Unanswered), now);
            }
        }
        all
    }

    /// Notes a write to the open file `id`. Commands that share a path do not share an id.
    pub(crate) fn note_write(&self, id: u64, bytes: &[u8]) {
        let mut journal = self.journal();
        let document = journal.documents.entry(id).or_insert_with(|| {
            let text = bytes.strip_prefix("\u{feff}".as_bytes()).unwrap_or(bytes);
            text.starts_with(b"<").then(Vec::new)
        });
        match document {
            Some(text) if text.len() + bytes.len() <= DOCUMENT_MAX => text.extend(bytes),
            _ => *document = None,
        }
    }

    /// Takes the contents of the files that the command has written, if they start like XML.
    pub fn take_documents(&self) -> Vec<Vec<u8>> {
        let all = std::mem::take(&mut self.journal().documents);
        all.into_values().flatten().collect()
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

    /// Returns whether any execution has tried to connect or to send to another host.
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
