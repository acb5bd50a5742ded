//! Finds the ends of responses, and the failures that a wire protocol marks with a code. The text
//! of a message never counts.

mod http1;
mod http2;
mod postgres;
mod resp;
#[cfg(test)]
mod tests;

use crate::traffic::{Outage, Reply};

/// The most bytes of a header. A stream with a longer one is in an unknown protocol.
const HEADER_MAX: usize = 1 << 20;

const SERVER_ERROR: Reply = Reply::Outage(Outage::ServerError);

/// The meaning of the bytes of one send, in order of precedence.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Sent {
    /// The upkeep of the connection, which needs no response.
    Control,
    Request,
    /// The withdrawal of a request that has had no response.
    Cancellation,
}

/// The result of parsing the start of a stream.
enum Step<T> {
    /// The number of bytes to pass over, which may exceed those that have arrived, and their meaning.
    Next(usize, T),
    Incomplete,
    /// The stream is not in the protocol, or has left it.
    Unknown,
}

/// One direction of a stream, which arrives in arbitrary pieces.
#[derive(Default)]
struct Stream {
    /// The start of a header.
    buffer: Vec<u8>,
    /// The number of bytes that precede the next header.
    skip: usize,
}

impl Stream {
    /// Returns the meaning of each header that `bytes` complete, or `None` for an unknown protocol.
    fn feed<T>(&mut self, bytes: &[u8], mut parse: impl FnMut(&[u8]) -> Step<T>) -> Option<Vec<T>> {
        let skipped = self.skip.min(bytes.len());
        self.skip -= skipped;
        self.buffer.extend(&bytes[skipped..]);
        let (mut at, mut all) = (0, Vec::new());
        while at < self.buffer.len() {
            match parse(&self.buffer[at..]) {
                Step::Next(len, meaning) => {
                    let present = len.min(self.buffer.len() - at);
                    (at, self.skip) = (at + present, len - present);
                    all.push(meaning);
                }
                Step::Incomplete if self.buffer.len() - at <= HEADER_MAX => break,
                Step::Incomplete | Step::Unknown => return None,
            }
        }
        self.buffer.drain(..at);
        Some(all)
    }

    fn is_in_frame(&self) -> bool {
        self.skip > 0 || !self.buffer.is_empty()
    }
}

#[derive(Default)]
enum Protocol {
    /// Nothing has been sent or received.
    #[default]
    Undecided,
    Unknown,
    Http1(http1::Responses),
    Http2(Box<http2::Connection>),
    Postgres(postgres::Responses),
    Resp(resp::Responses),
}

/// The protocol of a connection, which the client's first bytes select.
#[derive(Default)]
pub(super) struct Framing {
    protocol: Protocol,
    received: Stream,
}

impl Framing {
    /// Returns a framing that classifies nothing.
    pub(super) fn opaque() -> Framing {
        Framing {
            protocol: Protocol::Unknown,
            received: Stream::default(),
        }
    }

    pub(super) fn on_sent(&mut self, bytes: &[u8]) -> Sent {
        if matches!(self.protocol, Protocol::Undecided) {
            self.protocol = match bytes {
                _ if bytes.starts_with(http2::PREFACE) => Protocol::Http2(Box::default()),
                [b'*', b'1'..=b'9', ..] => Protocol::Resp(resp::Responses::default()),
                [0, 0, _, _, 0, 3, ..] | [0, 0, 0, 8, 4, 0xd2, ..] => {
                    Protocol::Postgres(postgres::Responses::default())
                }
                // The first response confirms or refutes this.
                _ => Protocol::Http1(http1::Responses::default()),
            };
        }
        match &mut self.protocol {
            Protocol::Http1(it) => it.on_sent(bytes),
            Protocol::Http2(it) => return it.on_sent(bytes),
            Protocol::Postgres(it) => it.on_sent(bytes),
            Protocol::Undecided | Protocol::Unknown | Protocol::Resp(_) => {}
        }
        Sent::Request
    }

    /// Classifies received bytes. The result is [`Reply::None`] if they only continue a response, or
    /// are not part of one.
    pub(super) fn on_received(&mut self, bytes: &[u8]) -> Reply {
        let stream = &mut self.received;
        let replies = match &mut self.protocol {
            Protocol::Http1(it) => stream.feed(bytes, |bytes| it.parse(bytes)),
            Protocol::Http2(it) => stream.feed(bytes, |bytes| it.parse(bytes)),
            Protocol::Postgres(it) => stream.feed(bytes, |bytes| it.parse(bytes)),
            Protocol::Resp(it) => stream.feed(bytes, |bytes| it.parse(bytes)),
            Protocol::Undecided | Protocol::Unknown => None,
        };
        let Some(replies) = replies else {
            *self = Framing::opaque();
            return Reply::Unclassified;
        };
        let mut by_precedence = [SERVER_ERROR, Reply::Normal].into_iter();
        by_precedence
            .find(|it| replies.contains(it))
            .unwrap_or(Reply::None)
    }

    /// Returns whether the server has yet to finish a response.
    pub(super) fn is_incomplete(&self) -> bool {
        self.received.is_in_frame()
            || match &self.protocol {
                Protocol::Http1(it) => it.is_incomplete(),
                Protocol::Http2(it) => it.is_incomplete(),
                Protocol::Resp(it) => it.is_incomplete(),
                Protocol::Undecided | Protocol::Unknown | Protocol::Postgres(_) => false,
            }
    }

    /// Returns whether a healthy server may close the connection at this point, after a number of
    /// `requests`. In an unknown protocol, a second one shows that connections persist.
    pub(super) fn may_end(&self, requests: u64) -> bool {
        match &self.protocol {
            Protocol::Unknown => requests < 2,
            Protocol::Http1(it) => it.ends_at_close() || !self.is_incomplete(),
            _ => false,
        }
    }
}

/// Classifies an HTTP status. Besides 5xx, three codes mean that the client should retry.
fn http_reply(status: u16) -> Reply {
    match status {
        408 | 421 | 429 | 500..=599 => SERVER_ERROR,
        _ => Reply::Normal,
    }
}

/// Returns the first line without its end, and its length with it.
fn first_line(bytes: &[u8]) -> Option<(&[u8], usize)> {
    let end = memchr::memchr(b'\n', bytes)?;
    Some((bytes[..end].trim_ascii_end(), end + 1))
}

fn number<T: std::str::FromStr>(text: &[u8]) -> Option<T> {
    std::str::from_utf8(text).ok()?.trim().parse().ok()
}
