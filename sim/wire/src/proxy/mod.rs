//! A proxy in front of each end of a connection, which drops, delays, holds or strands single messages.
//!
//! ```text
//!   write ─► divided into units, each message gets its fate ─► network ─► queue ─► receiver
//! ```
//!
//! Bytes are never skipped or reordered within a call. Only HTTP/2 has several calls on a
//! connection. Until a message has a fate, every byte passes unchanged, but a header or a frame
//! waits until all of it is written.

mod http1;
mod http2;
mod queue;
mod stranded;
#[cfg(test)]
mod tests;
mod unit;

use crate::{
    ConnectionEnd::{self, Client, Server},
    framing::{
        first_line,
        http2::{Frame, PREFACE},
    },
};
use queue::Queues;
pub use queue::{Diversion, Forwarded};
use squall_history::SimTime;
use std::sync::Arc;
use stranded::Stranded;
use unit::{Division, Role, Unit};
pub use unit::{Fate, Treatment};

#[derive(Default)]
enum Protocol {
    #[default]
    Undecided,
    Http1(Box<http1::Divider>),
    Http2(Box<http2::Divider>),
    /// Each write is a message without a name.
    Other,
}

impl Protocol {
    /// Returns whether a request with this name may still lack a part.
    fn is_writing(&self, name: &str) -> bool {
        match self {
            Protocol::Http1(divider) => divider.is_writing(),
            Protocol::Http2(divider) => divider.is_writing(name),
            Protocol::Undecided | Protocol::Other => false,
        }
    }
}

/// The proxy of one connection. It must receive every write.
#[derive(Default)]
pub struct Proxy {
    protocol: Protocol,
    /// For each end, the number of bytes that it has written, and that belong to a unit.
    written: [usize; 2],
    divided: [usize; 2],
    /// For each end, the number of bytes that have crossed the network.
    arrived: [u64; 2],
    queues: Queues,
    stranded: Option<Stranded>,
}

impl Proxy {
    /// Follows a write. `decide` receives the name of each message that starts in it: a gRPC path,
    /// an HTTP method and path, or nothing. Returns the names of the messages that end in it.
    pub fn sent(
        &mut self,
        by: ConnectionEnd,
        bytes: &[u8],
        decide: &mut dyn FnMut(&str) -> Option<Fate>,
    ) -> Vec<Arc<str>> {
        let mut strands = None;
        let completed = self.divide(by, bytes, &mut |name| {
            let fate = decide(name)?;
            if fate.treatment != Treatment::Strand {
                return Some(fate);
            }
            strands.get_or_insert_with(|| (fate.fault, name.to_string()));
            None
        });
        if let Some((fault, name)) = strands {
            assert!(by == Client, "only a request can be stranded");
            (self.stranded).get_or_insert_with(|| Stranded::new(fault, name, self.arrived));
        }
        if let Some(stranded) = &mut self.stranded
            && by == Client
            && !completed.is_empty()
            && !self.protocol.is_writing(&stranded.name)
        {
            stranded.complete(self.written[by as usize] as u64);
        }
        completed
    }

    fn divide(
        &mut self,
        by: ConnectionEnd,
        bytes: &[u8],
        decide: &mut dyn FnMut(&str) -> Option<Fate>,
    ) -> Vec<Arc<str>> {
        let mut out = Division {
            decide,
            units: Vec::new(),
            completed: Vec::new(),
        };
        let preface = self.recognize(by, bytes);
        self.written[by as usize] += bytes.len();
        match &mut self.protocol {
            Protocol::Http2(divider) => {
                out.units
                    .extend((preface > 0).then(|| Unit::new(preface, 0, Role::Control, None)));
                divider.divide(by, &bytes[preface..], &mut out);
            }
            Protocol::Http1(divider) => {
                if !divider.divide(by, bytes, &mut out) {
                    self.protocol = Protocol::Other;
                }
            }
            Protocol::Undecided | Protocol::Other => {}
        }
        out.units.into_iter().for_each(|unit| self.push(by, unit));
        if matches!(self.protocol, Protocol::Other) {
            if self.written[by as usize] > self.divided[by as usize] {
                self.push_rest(by, (out.decide)(""));
                out.completed.push("".into());
            }
            self.push_rest(by.other(), None);
        }
        out.completed
    }

    /// Selects the protocol by the first write of each end. Returns the length of its preface.
    fn recognize(&mut self, by: ConnectionEnd, bytes: &[u8]) -> usize {
        if self.written[by as usize] > 0 {
            return 0;
        }
        let is_http2 = match by {
            Client => bytes.starts_with(PREFACE),
            Server => Frame::whole(bytes).is_some_and(|it| it.0.is_server_preface()),
        };
        let is_request = |(line, _): (&[u8], usize)| {
            line.ends_with(b" HTTP/1.1") || line.ends_with(b" HTTP/1.0")
        };
        match (&self.protocol, by) {
            (Protocol::Undecided, _) if is_http2 => self.protocol = Protocol::Http2(Box::default()),
            (Protocol::Undecided, Client) if first_line(bytes).is_some_and(is_request) => {
                self.protocol = Protocol::Http1(Box::new(http1::Divider::new()));
            }
            (Protocol::Undecided | Protocol::Http2(_), _) if !is_http2 => {
                self.protocol = Protocol::Other
            }
            _ => {}
        }
        if by == Client { PREFACE.len() } else { 0 }
    }

    fn push(&mut self, by: ConnectionEnd, unit: Unit) {
        self.divided[by as usize] = self.divided[by as usize].saturating_add(unit.len);
        self.queues.expect(by, unit);
    }

    /// Makes one unit of the written bytes that belong to none.
    fn push_rest(&mut self, by: ConnectionEnd, fate: Option<Fate>) {
        if let len @ 1.. = self.written[by as usize].saturating_sub(self.divided[by as usize]) {
            self.push(by, Unit::new(len, 0, Role::Bytes, fate));
        }
    }

    /// Receives bytes from `by` that have crossed the network.
    pub fn arrived(&mut self, by: ConnectionEnd, bytes: &[u8]) {
        self.arrived[by as usize] += bytes.len() as u64;
        self.queues.arrived(by, bytes);
    }

    /// Notes that no more bytes will arrive from `by`.
    pub fn closed(&mut self, by: ConnectionEnd) {
        // Half a frame would corrupt the held frames that follow it.
        if !matches!(self.protocol, Protocol::Http2(_)) || !self.queues.is_disturbed {
            self.push_rest(by, None);
        }
    }

    /// Returns what the ends receive now. `has_ended` returns true for the number of an ended fault.
    pub fn forward(&mut self, now: SimTime, has_ended: &dyn Fn(usize) -> bool) -> Forwarded {
        let mut out = self.queues.forward(now, has_ended);
        (self.stranded).take_if(|it| !it.divert((now, has_ended), self.arrived, &mut out));
        out
    }

    /// Returns whether the client has been reset, and the proxy takes the server's bytes in its place.
    pub fn is_severed(&self) -> bool {
        self.stranded.as_ref().is_some_and(Stranded::is_severed)
    }

    /// Returns whether the end of the stream from `by` must wait behind a message.
    pub fn is_withholding(&self, by: ConnectionEnd) -> bool {
        self.queues.is_withholding(by) || (by == Client && self.stranded.is_some())
    }

    /// Returns the number of held bytes that occupy the TCP window of `by`. Those of HTTP/2 do not,
    /// because its own flow control limits them.
    pub fn backlog(&self, by: ConnectionEnd) -> usize {
        self.queues.backlog(by)
    }
}
