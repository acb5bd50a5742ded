//! Divides an HTTP/1 connection into messages.
//!
//! A request is one message, however it is chunked. A response may be a stream that never ends, so
//! each of its chunks after the first is a further message.

use super::unit::{Division, Role, Unit};
use crate::{
    ConnectionEnd::{self, Client, Server},
    framing::{
        Step, Stream,
        http1::{Parser, Part},
    },
};
use std::{collections::VecDeque, sync::Arc};

struct Sender {
    stream: Stream,
    parser: Parser,
    /// The method and path of the current request.
    name: Arc<str>,
    /// True if the message that started last needs a further part.
    is_open: bool,
    /// True if the last part ends a message, which has not been reported.
    is_ending: bool,
}

pub(super) struct Divider {
    senders: [Sender; 2],
    /// The names of the requests that have no response yet.
    unanswered: VecDeque<Arc<str>>,
}

impl Divider {
    pub(super) fn new() -> Divider {
        let sender = |by| Sender {
            stream: Stream::default(),
            parser: Parser::new(by),
            name: "".into(),
            is_open: false,
            is_ending: false,
        };
        Divider {
            senders: [Client, Server].map(sender),
            unanswered: VecDeque::new(),
        }
    }

    /// Returns whether the client has written only a part of a request.
    pub(super) fn is_writing(&self) -> bool {
        let client = &self.senders[Client as usize];
        client.is_open || client.is_ending
    }

    /// Divides a write. Returns false if the connection has left the protocol.
    pub(super) fn divide(
        &mut self,
        by: ConnectionEnd,
        bytes: &[u8],
        out: &mut Division<'_>,
    ) -> bool {
        let [client, server] = &mut self.senders;
        let (this, other) = if by == Client {
            (client, server)
        } else {
            (server, client)
        };
        let parts = this
            .stream
            .feed(bytes, |bytes| match this.parser.parse(bytes) {
                Step::Next(len, part) => Step::Next(len, (len, part, this.parser.is_incomplete())),
                Step::Incomplete => Step::Incomplete,
                Step::Unknown => Step::Unknown,
            });
        let Some(parts) = parts else { return false };
        let mut is_http = true;
        for (len, part, continues) in parts {
            out.completed
                .extend(this.is_ending.then(|| this.name.clone()));
            let (starts, ends) = match part {
                Part::Head {
                    status: Some(100 | 102..200),
                    ..
                } => (false, false),
                Part::Head {
                    status: Some(status),
                    ..
                } => {
                    this.name = self.unanswered.pop_front().unwrap_or_default();
                    is_http &= status != 101 && !this.name.starts_with("CONNECT ");
                    (true, !continues || !is_http)
                }
                Part::Head { line, .. } => {
                    this.name = line.split('?').next().unwrap_or_default().into();
                    self.unanswered.push_back(this.name.clone());
                    other.parser.expect_response(line.starts_with("HEAD "));
                    (true, !continues)
                }
                Part::Chunk(chunk) if chunk.is_empty() => (false, false),
                Part::Chunk(_) if by == Client => (false, false),
                Part::Trailer => (false, this.is_open && !continues),
                Part::Chunk(_) | Part::Rest => (!this.is_open, true),
            };
            (this.is_open, this.is_ending) = ((this.is_open || starts) && !ends, ends);
            let fate = starts.then(|| (out.decide)(&this.name)).flatten();
            out.units.push(Unit::new(len, 0, Role::Bytes, fate));
        }
        if !this.stream.is_in_frame() && std::mem::take(&mut this.is_ending) {
            out.completed.push(this.name.clone());
        }
        is_http
    }
}
