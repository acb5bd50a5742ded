//! The frames of HTTP/2 without TLS (RFC 9113), and the statuses of gRPC.

use super::{SERVER_ERROR, Sent, Step, Stream, http_reply};
use crate::traffic::Reply;
use squall_wire::HeaderDecoder;
use std::collections::BTreeSet;

pub(super) const PREFACE: &[u8] = b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n";

const HEADER_LEN: usize = 9;

/// The types of frames.
const DATA: u8 = 0;
const HEADERS: u8 = 1;
const RST_STREAM: u8 = 3;
const GOAWAY: u8 = 7;
const CONTINUATION: u8 = 9;

/// The flags of a frame with headers.
const END_HEADERS: u8 = 0x4;
const PADDED: u8 = 0x8;
const PRIORITY: u8 = 0x20;

/// gRPC's CANCELLED, UNKNOWN, DEADLINE_EXCEEDED, RESOURCE_EXHAUSTED, INTERNAL and UNAVAILABLE. Its
/// standard mapping to HTTP turns them into 499, 429 and 5xx.
const GRPC_FAILURES: [&str; 6] = ["1", "2", "4", "8", "13", "14"];

struct Frame {
    /// The length in bytes, with the header.
    len: usize,
    kind: u8,
    flags: u8,
    stream: u32,
}

impl Frame {
    fn parse(bytes: &[u8]) -> Option<Frame> {
        let [a, b, c, kind, flags, stream @ ..] = *bytes.first_chunk::<HEADER_LEN>()?;
        Some(Frame {
            len: HEADER_LEN + u32::from_be_bytes([0, a, b, c]) as usize,
            kind,
            flags,
            stream: u32::from_be_bytes(stream),
        })
    }

    /// Returns the part of the payload that belongs to a header block.
    fn fragment<'p>(&self, payload: &'p [u8]) -> Option<&'p [u8]> {
        let has = |flag| usize::from(self.kind == HEADERS && self.flags & flag != 0);
        let padding = has(PADDED) * usize::from(payload.first().copied().unwrap_or(0));
        payload.get(has(PADDED) + 5 * has(PRIORITY)..payload.len().checked_sub(padding)?)
    }
}

pub(super) struct Connection {
    sent: Stream,
    /// The streams on which the server has sent nothing.
    unanswered: BTreeSet<u32>,
    /// The start of the server's current header block.
    block: Vec<u8>,
    decoder: HeaderDecoder,
}

impl Default for Connection {
    fn default() -> Connection {
        Connection {
            sent: Stream {
                buffer: Vec::new(),
                skip: PREFACE.len(),
            },
            unanswered: BTreeSet::new(),
            block: Vec::new(),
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
        let Some(frame) = Frame::parse(bytes) else {
            return Step::Incomplete;
        };
        let reply = match (frame.kind, bytes.get(HEADER_LEN..frame.len)) {
            (HEADERS | CONTINUATION | RST_STREAM, None) => return Step::Incomplete,
            (HEADERS | CONTINUATION, Some(payload)) => {
                let Some(fragment) = frame.fragment(payload) else {
                    return Step::Unknown;
                };
                self.block.extend(fragment);
                match frame.flags & END_HEADERS {
                    0 => Reply::None,
                    _ => self.end_block(),
                }
            }
            (RST_STREAM, Some([0, 0, 0, 0])) => Reply::None,
            (RST_STREAM | GOAWAY, _) => SERVER_ERROR,
            (DATA, _) => Reply::Normal,
            _ => Reply::None,
        };
        if reply != Reply::None {
            self.unanswered.remove(&frame.stream);
        }
        Step::Next(frame.len, reply)
    }

    fn end_block(&mut self) -> Reply {
        let headers = self.decoder.decode(std::mem::take(&mut self.block));
        match (headers.get("grpc-status"), headers.get(":status")) {
            (Some(code), _) if GRPC_FAILURES.contains(&code.as_str()) => SERVER_ERROR,
            (_, Some(status)) => http_reply(status.parse().unwrap_or_default()),
            _ => Reply::Normal,
        }
    }
}
