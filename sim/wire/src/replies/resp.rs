//! The responses of RESP 2 and 3, the protocol of Redis.

use super::Reply;
use crate::framing::{Step, first_line, number};

/// The error codes with which a healthy server rejects a request, like HTTP's 4xx. Others, such as
/// `LOADING` and `CLUSTERDOWN`, describe the state of the server.
const REJECTIONS: [&str; 11] = [
    "BUSYGROUP",
    "BUSYKEY",
    "CROSSSLOT",
    "ERR",
    "EXECABORT",
    "NOAUTH",
    "NOGROUP",
    "NOPERM",
    "NOPROTO",
    "NOSCRIPT",
    "WRONGTYPE",
];

#[derive(Default)]
pub(super) struct Responses {
    /// The number of values that the current response lacks.
    missing: usize,
}

impl Responses {
    pub(super) fn is_incomplete(&self) -> bool {
        self.missing > 0
    }

    pub(super) fn parse(&mut self, bytes: &[u8]) -> Step<Reply> {
        let Some((line, len)) = first_line(bytes) else {
            return Step::Incomplete;
        };
        let Some((kind, text)) = line.split_first() else {
            return Step::Unknown;
        };
        // A null has the length -1.
        let (body, values) = match (kind, number::<u32>(text).map(|it| it as usize)) {
            (b'$' | b'=' | b'!', Some(size)) => (size + 2, 0),
            (b'*' | b'~' | b'>', Some(count)) => (0, count),
            (b'%', Some(count)) => (0, 2 * count),
            (b'|', Some(count)) => (0, 2 * count + 1),
            (b'$' | b'*' | b'+' | b'-' | b':' | b'_' | b'#' | b',' | b'(', _) => (0, 0),
            _ => return Step::Unknown,
        };
        self.missing = self.missing.saturating_sub(1) + values;
        let code = text.split(|it| *it == b' ').next().unwrap_or_default();
        if *kind == b'-' && !REJECTIONS.iter().any(|it| it.as_bytes() == code) {
            Step::Next(len, Reply::ServerError)
        } else {
            Step::Next(len + body, Reply::Normal)
        }
    }
}
