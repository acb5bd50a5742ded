//! The responses of HTTP/2 without TLS (RFC 9113), and the statuses of gRPC.

use super::{Reply, Sent, http_reply};
use crate::{
    HeaderDecoder,
    framing::{
        Step, Stream,
        http2::{DATA, Frame, GOAWAY, HEADERS, PREFACE, RST_STREAM},
    },
};
use std::collections::BTreeSet;

/// gRPC's CANCELLED, UNKNOWN, DEADLINE_EXCEEDED, RESOURCE_EXHAUSTED, INTERNAL and UNAVAILABLE. Its
/// standard mapping to HTTP turns them into 499, 429 and 5xx.
const GRPC_FAILURES: [&str; 6] = ["1", "2", "4", "8", "13", "14"];

pub(super) struct Connection {
    sent: Stream,
    /// The streams on which the server has sent nothing.
    unanswered: BTreeSet<u32>,
    decoder: HeaderDecoder,
}

impl Default for Connection {
    fn default() -> Connection {
        Connection {
            sent: Stream::after(PREFACE.len()),
            unanswered: BTreeSet::new(),
            decoder: HeaderDecoder::default(),
        }
    }
}

impl Connection {
    pub(super) fn is_incomplete(&self) -> bool {
        !self.unanswered.is_empty()
    }

    pub(super) fn on_sent(&mut self, bytes: &[u8]) -> Sent {
        let all = self.sent.feed(bytes, |bytes| {
            let Some(frame) = Frame::parse(bytes) else {
                return Step::Incomplete;
            };
            let meaning = match frame.kind {
                HEADERS => {
                    self.unanswered.insert(frame.stream);
                    Sent::Request
                }
                DATA => Sent::Request,
                RST_STREAM if self.unanswered.remove(&frame.stream) => Sent::Cancellation,
                _ => Sent::Control,
            };
            Step::Next(frame.len, meaning)
        });
        all.into_iter().flatten().max().unwrap_or(Sent::Control)
    }

    pub(super) fn parse(&mut self, bytes: &[u8]) -> Step<Reply> {
        let (frame, reply) = match Frame::parse(bytes) {
            Some(frame) if matches!(frame.kind, HEADERS | RST_STREAM) => {
                match Frame::whole(bytes) {
                    Some((frame, block)) if frame.kind == HEADERS => (frame, self.classify(block)),
                    Some((frame, code)) if code == [0; 4] => (frame, Reply::None),
                    Some((frame, _)) => (frame, Reply::ServerError),
                    None => return Step::Incomplete,
                }
            }
            Some(frame) if frame.kind == GOAWAY => (frame, Reply::ServerError),
            Some(frame) if frame.kind == DATA => (frame, Reply::Normal),
            Some(frame) => (frame, Reply::None),
            None => return Step::Incomplete,
        };
        if reply != Reply::None {
            self.unanswered.remove(&frame.stream);
        }
        Step::Next(frame.len, reply)
    }

    fn classify(&mut self, block: Vec<u8>) -> Reply {
        let headers = self.decoder.decode(block);
        match (headers.get("grpc-status"), headers.get(":status")) {
            (Some(code), _) if GRPC_FAILURES.contains(&code.as_str()) => Reply::ServerError,
            (_, Some(status)) => http_reply(status.parse().unwrap_or_default()),
            _ => Reply::Normal,
        }
    }
}
