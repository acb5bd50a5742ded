//! Follows the requests and responses on one socket of a command.

use crate::traffic::{Outage, Traffic};
use nix::errno::Errno;
use squall_env::LocalInstant;
use squall_machine::Process;
use std::time::Duration;

/// The shortest plausible timeout. Data that is sent later before a close may need no response.
const WAIT_MIN: Duration = Duration::from_millis(50);

const SERVER_ERRORS: [&[u8]; 2] = [b"HTTP/1.0 5", b"HTTP/1.1 5"];

#[derive(Default)]
pub(super) struct Exchanges {
    /// The destination of the findings. Without one, nothing is recorded.
    pub(super) traffic: Option<Traffic>,
    /// The time of the first request that has had no response.
    awaited: Option<LocalInstant>,
    /// The first bytes of the latest response, which may arrive in pieces.
    head: Vec<u8>,
}

fn now() -> Option<LocalInstant> {
    Some(Process::running()?.local_time())
}

impl Exchanges {
    pub(super) fn note(&mut self, outage: Outage) {
        if let Some(traffic) = &self.traffic {
            (*traffic.state(), self.awaited) = (Some((outage, false)), None);
        }
    }

    /// Notes a send or an attempt to connect.
    pub(super) fn on_request(&mut self) {
        if let Some(traffic) = &self.traffic {
            traffic.note_request();
            self.awaited = self.awaited.or_else(now);
        }
    }

    pub(super) fn on_connected(&mut self) {
        self.awaited = None;
        self.traffic.iter().for_each(Traffic::note_contact);
    }

    /// Notes received bytes. No bytes mean the end of the stream.
    pub(super) fn on_response(&mut self, bytes: &[u8]) {
        let Some(traffic) = &self.traffic else {
            return;
        };
        if self.awaited.take().is_some() {
            if bytes.is_empty() {
                return self.note(Outage::Broken);
            }
            traffic.note_response();
            self.head.clear();
        }
        let missing = SERVER_ERRORS[0].len() - self.head.len();
        self.head.extend(bytes.iter().take(missing));
        if !SERVER_ERRORS.iter().any(|it| it.starts_with(&self.head)) {
            traffic.note_data();
        } else if missing > 0 && SERVER_ERRORS.contains(&&*self.head) {
            self.note(Outage::ServerError);
        }
    }

    /// Notes an error, and returns it.
    pub(super) fn on_error(&mut self, errno: Errno) -> Errno {
        match errno {
            Errno::EAGAIN => {}
            Errno::ECONNREFUSED => self.note(Outage::Refused),
            _ => self.note(Outage::Broken),
        }
        errno
    }
}

impl Drop for Exchanges {
    fn drop(&mut self) {
        if self
            .awaited
            .is_some_and(|start| now().is_some_and(|now| now.since(start) >= WAIT_MIN))
        {
            self.note(Outage::Unanswered);
        }
    }
}
