//! The responses of PostgreSQL's protocol, version 3.

use super::Reply;
use crate::framing::Step;

/// The starts of the SQLSTATE codes that describe the server rather than the request: a lost
/// connection, a read-only standby, an unknown outcome, a lack of resources, a shutdown or a
/// cancellation, a failed system call, and an internal error.
const FAILURES: [&[u8]; 7] = [b"08", b"25006", b"40003", b"53", b"57", b"58", b"XX"];

#[derive(Default)]
pub(super) struct Responses {
    /// True if the client has requested encryption, to which the server responds with one byte.
    is_negotiating: bool,
}

impl Responses {
    pub(super) fn on_sent(&mut self, bytes: &[u8]) {
        self.is_negotiating = matches!(bytes, [0, 0, 0, 8, 4, 0xd2, _, _]);
    }

    pub(super) fn parse(&mut self, bytes: &[u8]) -> Step<Reply> {
        if std::mem::take(&mut self.is_negotiating) {
            return match bytes[0] {
                b'N' => Step::Next(1, Reply::Normal),
                _ => Step::Unknown,
            };
        }
        let Some(&[kind, a, b, c, d]) = bytes.first_chunk() else {
            return Step::Incomplete;
        };
        let len = 1 + u32::from_be_bytes([a, b, c, d]) as usize;
        match (kind, bytes.get(5..len)) {
            _ if len < 5 || !kind.is_ascii_alphanumeric() => Step::Unknown,
            (b'E', None) => Step::Incomplete,
            (b'E', Some(fields)) => {
                let code = fields
                    .split(|it| *it == 0)
                    .find_map(|it| it.strip_prefix(b"C"));
                if code.is_some_and(|code| FAILURES.iter().any(|it| code.starts_with(it))) {
                    Step::Next(len, Reply::ServerError)
                } else {
                    Step::Next(len, Reply::Normal)
                }
            }
            _ => Step::Next(len, Reply::Normal),
        }
    }
}
