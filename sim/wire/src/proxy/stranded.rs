//! Keeps a request on its way to the server after the client has lost the connection.
//!
//! ```text
//! client   request ──► reset ─── retry on a new connection ──►
//! server               ·········· the fault ends: request ──► reset
//! ```
//!
//! The whole connection waits, so a deadline in the call's headers starts only at the delivery.

use super::queue::{Diversion, Forwarded};
use crate::ConnectionEnd::{Client, Server};
use squall_history::SimTime;
use std::{mem::take, time::Duration};

/// The time that the server gets to handle the request, before it too loses the connection.
const LINGER: Duration = Duration::from_secs(1);

#[derive(Clone, Copy, PartialEq)]
enum Stage {
    /// The client is still writing the request.
    Writing,
    /// The request ends at this offset of the client's stream.
    Written(u64),
    /// The client has been reset.
    Severed,
    /// The server has the request, and is reset at this time.
    Delivered(SimTime),
}

pub(super) struct Stranded {
    fault: usize,
    /// The name of the request.
    pub(super) name: String,
    stage: Stage,
    kept: Vec<u8>,
    /// The offset of the kept bytes in the client's stream.
    start: u64,
    /// For each end, the number of bytes that had arrived at the last call of `divert`.
    seen: [u64; 2],
}

impl Stranded {
    /// Starts to keep what the client sends after the bytes that have `arrived`.
    pub(super) fn new(fault: usize, name: String, arrived: [u64; 2]) -> Stranded {
        Stranded {
            fault,
            name,
            stage: Stage::Writing,
            kept: Vec::new(),
            start: arrived[Client as usize],
            seen: arrived,
        }
    }

    /// Notes that a request ends within the first `written` bytes of the client.
    pub(super) fn complete(&mut self, written: u64) {
        if self.stage == Stage::Writing {
            self.stage = Stage::Written(written);
        }
    }

    pub(super) fn is_severed(&self) -> bool {
        matches!(self.stage, Stage::Severed | Stage::Delivered(_))
    }

    /// Changes what the ends receive. Returns false if the fault has ended before the whole request
    /// arrived, so that the connection continues as usual.
    pub(super) fn divert(
        &mut self,
        (now, has_ended): (SimTime, &dyn Fn(usize) -> bool),
        arrived: [u64; 2],
        out: &mut Forwarded,
    ) -> bool {
        let seen = std::mem::replace(&mut self.seen, arrived);
        let [client, server] = [Client as usize, Server as usize];
        let mut note = |by, bytes: std::ops::Range<u64>, is_delivered| {
            let diversion = (!bytes.is_empty()).then_some(Diversion {
                by,
                bytes,
                is_delivered,
            });
            out.diversions.extend(diversion);
        };
        if self.is_severed() {
            out.bytes[server].clear();
            note(Server, seen[server]..arrived[server], false);
        }
        if !matches!(self.stage, Stage::Delivered(_)) {
            self.kept.append(&mut out.bytes[client]);
            note(Client, seen[client]..arrived[client], false);
            if has_ended(self.fault) {
                out.bytes[client] = take(&mut self.kept);
                note(Client, self.start..arrived[client], true);
                if !self.is_severed() {
                    return false;
                }
                self.stage = Stage::Delivered(now + LINGER);
            }
        }
        match self.stage {
            Stage::Written(end) if arrived[client] >= end => {
                (self.stage, out.resets_client) = (Stage::Severed, true);
            }
            Stage::Delivered(until) if now >= until => out.is_broken = true,
            Stage::Delivered(until) => out.due = out.due.into_iter().chain([until]).min(),
            Stage::Writing | Stage::Written(_) | Stage::Severed => {}
        }
        true
    }
}
