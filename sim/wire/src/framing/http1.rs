//! The messages of HTTP/1 (RFC 9112).

use super::{Step, first_line, number};
use crate::ConnectionEnd;
use httparse::{EMPTY_HEADER, Request, Response, Status, parse_chunk_size};
use std::{collections::VecDeque, ops::Range};

const HEADERS_MAX: usize = 128;

/// A part of a request or a response. Offsets count from the start of the part.
pub(crate) enum Part {
    /// The first line and the headers, with the body if its length is known.
    Head {
        /// The first line without the version, such as `GET /path` or `200 OK`.
        line: String,
        status: Option<u16>,
        body: usize,
    },
    /// A chunk with these contents. The last one is empty.
    Chunk(Range<usize>),
    Trailer,
    /// Bytes that continue until the connection ends.
    Rest,
}

#[derive(Clone, Copy, PartialEq)]
enum Next {
    Head,
    Chunk,
    Trailer,
    Rest,
}

/// A parser for the messages that one end sends.
pub(crate) struct Parser {
    by: ConnectionEnd,
    next: Next,
    /// For each expected response, whether it has no body, whatever its headers state.
    is_for_head: VecDeque<bool>,
}

impl Parser {
    pub(crate) fn new(by: ConnectionEnd) -> Parser {
        Parser {
            by,
            next: Next::Head,
            is_for_head: VecDeque::new(),
        }
    }

    /// Returns a parser for a body that continues with a chunk.
    pub(crate) fn of_chunks() -> Parser {
        Parser {
            next: Next::Chunk,
            ..Parser::new(ConnectionEnd::Server)
        }
    }

    pub(crate) fn expect_response(&mut self, is_for_head: bool) {
        self.is_for_head.push_back(is_for_head);
    }

    pub(crate) fn is_incomplete(&self) -> bool {
        self.next != Next::Head
    }

    pub(crate) fn ends_at_close(&self) -> bool {
        self.next == Next::Rest
    }

    pub(crate) fn parse(&mut self, bytes: &[u8]) -> Step<Part> {
        match self.next {
            Next::Head => self.parse_head(bytes),
            Next::Rest => Step::Next(bytes.len(), Part::Rest),
            Next::Chunk => match parse_chunk_size(bytes) {
                Ok(Status::Complete((start, 0))) => {
                    self.next = Next::Trailer;
                    Step::Next(start, Part::Chunk(start..start))
                }
                Ok(Status::Complete((start, size))) => {
                    let end = start.saturating_add(size as usize);
                    Step::Next(end.saturating_add(2), Part::Chunk(start..end))
                }
                Ok(Status::Partial) => Step::Incomplete,
                Err(_) => Step::Unknown,
            },
            Next::Trailer => match first_line(bytes) {
                Some((line, len)) => {
                    self.next = if line.is_empty() {
                        Next::Head
                    } else {
                        Next::Trailer
                    };
                    Step::Next(len, Part::Trailer)
                }
                None => Step::Incomplete,
            },
        }
    }

    fn parse_head(&mut self, bytes: &[u8]) -> Step<Part> {
        let mut headers = [EMPTY_HEADER; HEADERS_MAX];
        let (parsed, status, first, second) = match self.by {
            ConnectionEnd::Client => {
                let mut it = Request::new(&mut headers);
                (
                    it.parse(bytes),
                    None,
                    it.method.map(str::to_string),
                    it.path,
                )
            }
            ConnectionEnd::Server => {
                let mut it = Response::new(&mut headers);
                (
                    it.parse(bytes),
                    it.code,
                    it.code.map(|it| it.to_string()),
                    it.reason,
                )
            }
        };
        let body = match parsed {
            Ok(Status::Complete(len)) => len,
            Ok(Status::Partial) if bytes.first().is_some_and(u8::is_ascii_uppercase) => {
                return Step::Incomplete;
            }
            _ => return Step::Unknown,
        };
        let header = |name: &str| {
            Some(
                headers
                    .iter()
                    .find(|it| it.name.eq_ignore_ascii_case(name))?
                    .value,
            )
        };
        let mut length = 0;
        match status {
            Some(101) => self.next = Next::Rest,
            Some(100..200) => {}
            Some(code)
                if self.is_for_head.pop_front() == Some(true) || matches!(code, 204 | 304) => {}
            _ if header("transfer-encoding").is_some() => self.next = Next::Chunk,
            _ => match header("content-length").and_then(number) {
                Some(len) => length = len,
                None if status.is_some() => self.next = Next::Rest,
                None => {}
            },
        }
        let line = format!(
            "{} {}",
            first.unwrap_or_default(),
            second.unwrap_or_default()
        );
        let line = line.trim_end().to_string();
        Step::Next(
            body.saturating_add(length),
            Part::Head { line, status, body },
        )
    }
}
