//! Records what a process sends to other hosts, and how they respond.

use squall_history::SimTime;
use std::{
    collections::BTreeMap,
    io,
    net::IpAddr,
    sync::atomic::{AtomicBool, AtomicU64, Ordering},
};

/// The maximum length of [`Contact::data`] in bytes.
const DATA_MAX: usize = 4096;

/// The latest traffic with one host. The numbers are positions among all sends and reads of the
/// process, counted from 1.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct Contact {
    /// The last send or attempt to connect.
    pub sent: u64,
    /// The last send that a read followed, and the last read.
    pub exchange: Option<(u64, u64)>,
    /// The first bytes that were sent.
    pub data: Vec<u8>,
    /// The offset in `data` of the last send that followed a read.
    pub last_request: usize,
}

/// The way in which a node responded to a request that it did not serve, from worst to best.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
#[non_exhaustive]
pub enum Declined {
    /// The request failed.
    Rejected,
    /// Another node then served the request.
    Redirected,
}

/// The responses of one host to a process.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct Responses {
    /// The number of sends and attempts to connect.
    pub requests: u64,
    /// The number of reads that returned data.
    pub reads: u64,
    /// The number of refused connections and datagrams.
    pub refusals: u64,
    /// The number of calls that found a connection reset, timed out, closed without a response, or
    /// closed by a process that has ended.
    pub breaks: u64,
    /// The number of reads that found a connection closed after a response.
    pub closes: u64,
    /// True if nothing has followed the last request.
    pub is_awaited: bool,
}

impl Responses {
    /// Returns the responses that followed `earlier`. A node's counts may have fallen, if another node
    /// has taken its address.
    pub fn since(self, earlier: Responses) -> Responses {
        Responses {
            requests: self.requests.saturating_sub(earlier.requests),
            reads: self.reads.saturating_sub(earlier.reads),
            refusals: self.refusals.saturating_sub(earlier.refusals),
            breaks: self.breaks.saturating_sub(earlier.breaks),
            closes: self.closes.saturating_sub(earlier.closes),
            is_awaited: self.is_awaited && self.requests > earlier.requests,
        }
    }

    pub(crate) fn merge(&mut self, other: Responses) {
        self.requests += other.requests;
        self.reads += other.reads;
        self.refusals += other.refusals;
        self.breaks += other.breaks;
        self.closes += other.closes;
        self.is_awaited |= other.is_awaited;
    }
}

#[derive(Default)]
struct Log {
    position: u64,
    contacts: BTreeMap<IpAddr, Contact>,
    responses: BTreeMap<IpAddr, Responses>,
}

impl Log {
    fn request(&mut self, to: IpAddr) {
        let responses = self.responses.entry(to).or_default();
        (responses.requests, responses.is_awaited) = (responses.requests + 1, true);
    }

    fn response(&mut self, from: IpAddr) -> &mut Responses {
        let responses = self.responses.entry(from).or_default();
        responses.is_awaited = false;
        responses
    }
}

/// The contacts of one process. It records none until it is first taken.
#[derive(Default)]
pub(crate) struct ContactLog {
    is_enabled: AtomicBool,
    log: spin::Mutex<Log>,
    /// The time at which the process last read data from another node. This is always recorded.
    last_peer_read: AtomicU64,
}

impl ContactLog {
    #[inline]
    fn update(&self, host: IpAddr, change: impl FnOnce(&mut Log, IpAddr)) {
        if self.is_enabled.load(Ordering::Relaxed) {
            change(&mut self.log.lock(), host.to_canonical());
        }
    }

    pub(crate) fn note_connect(&self, to: IpAddr) {
        self.update(to, Log::request);
    }

    #[inline]
    pub(crate) fn note_send(&self, to: IpAddr, data: &[u8]) {
        self.update(to, |log, to| {
            log.request(to);
            log.position += 1;
            let contact = log.contacts.entry(to).or_default();
            if contact
                .exchange
                .is_some_and(|(_, read)| read > contact.sent)
            {
                contact.last_request = contact.data.len();
            }
            contact.sent = log.position;
            let len = data.len().min(DATA_MAX - contact.data.len());
            contact.data.extend_from_slice(&data[..len]);
        });
    }

    #[inline]
    pub(crate) fn note_read(&self, from: IpAddr) {
        self.update(from, |log, from| {
            log.response(from).reads += 1;
            log.position += 1;
            if let Some(contact) = log.contacts.get_mut(&from) {
                contact.exchange = Some((contact.sent, log.position));
            }
        });
    }

    /// Notes that a read found the end of the stream.
    pub(crate) fn note_close(&self, from: IpAddr, is_peer_alive: bool) {
        self.update(from, |log, from| {
            let is_awaited = log.responses.get(&from).is_some_and(|it| it.is_awaited);
            if !is_awaited && is_peer_alive {
                log.response(from).closes += 1
            } else {
                log.response(from).breaks += 1
            }
        });
    }

    /// Notes that a call failed with `kind`, and returns that error.
    pub(crate) fn note_error(&self, from: IpAddr, kind: io::ErrorKind) -> io::Error {
        self.update(from, |log, from| match kind {
            io::ErrorKind::ConnectionRefused => log.response(from).refusals += 1,
            _ => log.response(from).breaks += 1,
        });
        kind.into()
    }

    #[inline]
    pub(crate) fn note_peer_read(&self, now: SimTime) {
        self.last_peer_read.store(now.0, Ordering::Relaxed);
    }

    pub(crate) fn last_peer_read(&self) -> SimTime {
        SimTime(self.last_peer_read.load(Ordering::Relaxed))
    }

    pub(crate) fn take(&self) -> BTreeMap<IpAddr, Contact> {
        self.is_enabled.store(true, Ordering::Relaxed);
        std::mem::take(&mut self.log.lock().contacts)
    }

    pub(crate) fn responses(&self) -> BTreeMap<IpAddr, Responses> {
        self.log.lock().responses.clone()
    }
}
