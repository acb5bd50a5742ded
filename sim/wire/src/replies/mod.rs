//! Finds the ends of responses, and the failures that a wire protocol marks with a code. The text
//! of a message never counts.

mod http2;
mod postgres;
mod resp;
#[cfg(test)]
mod tests;

use crate::{
    ConnectionEnd,
    framing::{
        Stream,
        http1::{self, Part},
        http2::PREFACE,
    },
};

/// The meaning of received bytes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Reply {
    /// They only continue a response, or are not part of one.
    None,
    /// A response that its protocol does not mark as a failure of the server.
    Normal,
    /// A response in an unknown protocol.
    Unclassified,
    /// A response that its protocol marks as a failure of the server.
    ServerError,
}

/// The meaning of the bytes of one send, in order of precedence.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Sent {
    /// The upkeep of the connection, which needs no response.
    Control,
    /// A request, or a part of one.
    Request,
    /// The withdrawal of a request that has had no response.
    Cancellation,
}

#[derive(Default)]
enum Protocol {
    /// Nothing has been sent or received.
    #[default]
    Undecided,
    Unknown,
    Http1(http1::Parser),
    Http2(Box<http2::Connection>),
    Postgres(postgres::Responses),
    Resp(resp::Responses),
}

/// The protocol of a connection, which the client's first bytes select.
#[derive(Default)]
pub struct Framing {
    protocol: Protocol,
    received: Stream,
}

impl Framing {
    /// Returns a framing that classifies nothing.
    pub fn opaque() -> Framing {
        Framing {
            protocol: Protocol::Unknown,
            received: Stream::default(),
        }
    }

    /// Classifies the bytes of one send by the client.
    pub fn on_sent(&mut self, bytes: &[u8]) -> Sent {
        if matches!(self.protocol, Protocol::Undecided) {
            self.protocol = match bytes {
                _ if bytes.starts_with(PREFACE) => Protocol::Http2(Box::default()),
                [b'*', b'1'..=b'9', ..] => Protocol::Resp(resp::Responses::default()),
                [0, 0, _, _, 0, 3, ..] | [0, 0, 0, 8, 4, 0xd2, ..] => {
                    Protocol::Postgres(postgres::Responses::default())
                }
                // The first response confirms or refutes this.
                _ => Protocol::Http1(http1::Parser::new(ConnectionEnd::Server)),
            };
        }
        match &mut self.protocol {
            Protocol::Http1(it) if bytes.starts_with(b"HEAD /") => it.expect_response(true),
            Protocol::Http2(it) => return it.on_sent(bytes),
            Protocol::Postgres(it) => it.on_sent(bytes),
            Protocol::Undecided | Protocol::Unknown | Protocol::Http1(_) | Protocol::Resp(_) => {}
        }
        Sent::Request
    }

    /// Classifies received bytes. The result is [`Reply::None`] if they only continue a response, or
    /// are not part of one.
    pub fn on_received(&mut self, bytes: &[u8]) -> Reply {
        let stream = &mut self.received;
        let replies = match &mut self.protocol {
            Protocol::Http1(it) => stream
                .feed(bytes, |bytes| it.parse(bytes))
                .and_then(|parts| parts.iter().map(http1_reply).collect()),
            Protocol::Http2(it) => stream.feed(bytes, |bytes| it.parse(bytes)),
            Protocol::Postgres(it) => stream.feed(bytes, |bytes| it.parse(bytes)),
            Protocol::Resp(it) => stream.feed(bytes, |bytes| it.parse(bytes)),
            Protocol::Undecided | Protocol::Unknown => None,
        };
        let Some(replies) = replies else {
            *self = Framing::opaque();
            return Reply::Unclassified;
        };
        let mut by_precedence = [Reply::ServerError, Reply::Normal].into_iter();
        by_precedence
            .find(|it| replies.contains(it))
            .unwrap_or(Reply::None)
    }

    /// Returns whether the server has yet to finish a response.
    pub fn is_incomplete(&self) -> bool {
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
    pub fn may_end(&self, requests: u64) -> bool {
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
        408 | 421 | 429 | 500..=599 => Reply::ServerError,
        _ => Reply::Normal,
    }
}

/// Classifies a part of a response. Returns `None` if it switches to another protocol.
fn http1_reply(part: &Part) -> Option<Reply> {
    match part {
        Part::Head {
            status: Some(101), ..
        } => None,
        Part::Head {
            status: Some(status),
            ..
        } => Some(http_reply(*status)),
        _ => Some(Reply::None),
    }
}
