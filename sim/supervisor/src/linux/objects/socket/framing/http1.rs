//! The responses of HTTP/1 (RFC 9112).

use super::{Step, first_line, http_reply, number};
use crate::traffic::Reply;
use httparse::{EMPTY_HEADER, Response, Status, parse_chunk_size};

const HEADERS_MAX: usize = 128;

/// The part of a response that comes next.
#[derive(Clone, Copy, Default, PartialEq)]
enum Part {
    #[default]
    Head,
    Chunk,
    Trailer,
    /// A body that ends with the connection.
    Rest,
}

#[derive(Default)]
pub(super) struct Responses {
    next: Part,
    /// True if the response to the last request has no body, whatever its headers state.
    is_for_head: bool,
}

impl Responses {
    pub(super) fn on_sent(&mut self, bytes: &[u8]) {
        self.is_for_head |= bytes.starts_with(b"HEAD /");
    }

    pub(super) fn is_incomplete(&self) -> bool {
        self.next != Part::Head
    }

    pub(super) fn ends_at_close(&self) -> bool {
        self.next == Part::Rest
    }

    pub(super) fn parse(&mut self, bytes: &[u8]) -> Step<Reply> {
        let len = match self.next {
            Part::Head => return self.parse_head(bytes),
            Part::Rest => bytes.len(),
            Part::Chunk => match parse_chunk_size(bytes) {
                Ok(Status::Complete((len, 0))) => {
                    self.next = Part::Trailer;
                    len
                }
                Ok(Status::Complete((len, size))) => (len + 2).saturating_add(size as usize),
                Ok(Status::Partial) => return Step::Incomplete,
                Err(_) => return Step::Unknown,
            },
            Part::Trailer => match first_line(bytes) {
                Some(([], len)) => {
                    self.next = Part::Head;
                    len
                }
                Some((_, len)) => len,
                None => return Step::Incomplete,
            },
        };
        Step::Next(len, Reply::None)
    }

    fn parse_head(&mut self, bytes: &[u8]) -> Step<Reply> {
        let mut headers = [EMPTY_HEADER; HEADERS_MAX];
        let mut response = Response::new(&mut headers);
        let len = match response.parse(bytes) {
            Ok(Status::Complete(len)) => len,
            Ok(Status::Partial) if bytes.starts_with(b"H") => return Step::Incomplete,
            _ => return Step::Unknown,
        };
        let header = |name: &str| {
            let mut all = response.headers.iter();
            all.find(|it| it.name.eq_ignore_ascii_case(name))
                .map(|it| it.value)
        };
        let status = response.code.unwrap_or_default();
        let mut body = 0;
        match status {
            101 => return Step::Unknown,
            100..200 => {}
            _ if std::mem::take(&mut self.is_for_head) || matches!(status, 204 | 304) => {}
            _ if header("transfer-encoding").is_some() => self.next = Part::Chunk,
            _ => match header("content-length").and_then(number) {
                Some(len) => body = len,
                None => self.next = Part::Rest,
            },
        }
        Step::Next(len.saturating_add(body), http_reply(status))
    }
}
