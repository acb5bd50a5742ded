//! What is told of a message or a line of a log, for people.

use crate::{End, Message, Schema, What, http1, protobuf};
use squall_history::{Party, SimTime};
use std::fmt;

/// Whom something is for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum To {
    /// Another host: a message.
    Host(Party),
    /// Its own disk, which makes something durable.
    Disk,
    /// Itself: a timer that it had set rings.
    Clock,
    /// Whoever reads its log.
    Log,
}

impl fmt::Display for To {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            To::Host(party) => party.fmt(f),
            To::Disk => f.pad("disk"),
            To::Clock => f.pad("clock"),
            To::Log => f.pad("log"),
        }
    }
}

/// What a host said: a message to another one, a request of its own disk, or a line of its log; or that a timer of its rang.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Told {
    /// When it was sent, or written.
    pub at: SimTime,
    /// Whose it is.
    pub from: Party,
    /// Whom it was for.
    pub to: To,
    /// When it arrived, or was done, if ever.
    pub arrived: Option<SimTime>,
    /// Whether it had to be sent again, since nothing got through.
    pub held_up: bool,
    /// In which service and method, or at which level: `KV/Put`, `WARN`; `sync`, `timer`.
    pub about: String,
    /// What it says.
    pub text: String,
    /// The place of what led to it, among all that was told: see [`linked`](crate::linked).
    pub because: Option<usize>,
}

/// How many bytes of a protocol that is not known are shown.
const BYTES_SHOWN: usize = 64;

/// The number of characters shown of a payload that looks like JSON.
const TEXT_SHOWN: usize = 300;

impl Told {
    /// A message between these two: the one that connected, and the one that accepted.
    pub fn message(
        message: &Message,
        [client, server]: [Party; 2],
        schema: Option<&Schema>,
    ) -> Told {
        let (from, to) = if message.by == End::Client {
            (client, server)
        } else {
            (server, client)
        };
        // The package says little.
        let method = message
            .path
            .rsplit('.')
            .next()
            .unwrap_or_default()
            .trim_start_matches('/');
        let answers = if message.by == End::Server { "= " } else { "" };
        let (about, text) = match &message.what {
            What::Message(bytes) => {
                let known = schema.and_then(|schema| schema.text(&message.path, message.by, bytes));
                let text = known
                    .or_else(|| protobuf(bytes))
                    .unwrap_or_else(|| printable(bytes));
                (method, format!("{answers}{text}"))
            }
            What::Compressed(length) => (method, format!("{answers}<{length} bytes, compressed>")),
            What::Status(0, _) => (method, "= ends".to_string()),
            What::Status(status, text) => (method, format!("= {}: {text}", status_name(*status))),
            What::Http(line) => (method, format!("{answers}{line}")),
            What::GivenUp(8) => (method, "is given up".to_string()),
            What::GivenUp(code) => (method, format!("is given up: HTTP/2's error {code}")),
            What::Bytes(bytes) => match http1::parse(bytes) {
                Some((line, body)) if body.is_empty() => ("HTTP/1", format!("{answers}{line}")),
                Some((line, body)) => ("HTTP/1", format!("{answers}{line} {}", printable(&body))),
                None => ("", printable(bytes)),
            },
            What::Connects => ("", "connects".to_string()),
            What::Closed(None) => ("", "closes the connection".to_string()),
            What::Closed(Some(why)) => ("", format!("has no connection: {why}")),
        };
        let Message {
            sent,
            arrived,
            held_up,
            ..
        } = *message;
        Told {
            at: sent,
            from,
            to: To::Host(to),
            arrived,
            held_up,
            about: about.to_string(),
            text,
            because: None,
        }
    }
}

/// The beginning of bytes, as far as they are letters.
fn printable(bytes: &[u8]) -> String {
    let is_text = |text: &&str| !text.is_empty() && !text.trim_end().contains(char::is_control);
    if let Some(text) = std::str::from_utf8(bytes)
        .ok()
        .filter(is_text)
        .filter(|text| text.starts_with(['{', '[']))
    {
        let more = if text.chars().nth(TEXT_SHOWN).is_some() {
            format!(" ... {} bytes", bytes.len())
        } else {
            String::new()
        };
        return text
            .trim_end()
            .chars()
            .take(TEXT_SHOWN)
            .chain(more.chars())
            .collect();
    }
    let more = if bytes.len() > BYTES_SHOWN {
        format!(" ... {} bytes", bytes.len())
    } else {
        String::new()
    };
    format!(
        "\"{}\"{more}",
        bytes[..bytes.len().min(BYTES_SHOWN)].escape_ascii()
    )
}

/// As gRPC calls it.
fn status_name(code: u32) -> String {
    const NAMES: [&str; 17] = [
        "OK",
        "CANCELLED",
        "UNKNOWN",
        "INVALID_ARGUMENT",
        "DEADLINE_EXCEEDED",
        "NOT_FOUND",
        "ALREADY_EXISTS",
        "PERMISSION_DENIED",
        "RESOURCE_EXHAUSTED",
        "FAILED_PRECONDITION",
        "ABORTED",
        "OUT_OF_RANGE",
        "UNIMPLEMENTED",
        "INTERNAL",
        "UNAVAILABLE",
        "DATA_LOSS",
        "UNAUTHENTICATED",
    ];
    NAMES
        .get(code as usize)
        .map_or_else(|| format!("status {code}"), |name| (*name).to_string())
}

#[cfg(test)]
mod tests {
    use super::*;
    use squall_history::{ClientId, NodeId};

    #[test]
    fn a_message_without_a_schema_is_still_told() {
        let ends = [Party::Client(ClientId(1)), Party::Node(NodeId(2))];
        let message = |by, what| Message {
            by,
            sent: SimTime(5),
            arrived: None,
            held_up: false,
            call: 1,
            path: "/a.b.KV/Put".into(),
            what,
        };
        let told = |by, what| Told::message(&message(by, what), ends, None);
        let asked = told(End::Client, What::Message(vec![10, 1, b'k']));
        assert_eq!(
            (asked.from, asked.about.as_str(), asked.text.as_str()),
            (ends[0], "KV/Put", r#"1:"k""#)
        );
        let refused = told(End::Server, What::Status(14, "no leader".to_string()));
        assert_eq!(
            (refused.from, refused.text.as_str()),
            (ends[1], "= UNAVAILABLE: no leader")
        );
        assert_eq!(
            told(End::Client, What::Bytes(b"PING\r\n".into())).text,
            r#""PING\r\n""#
        );
        let response = told(
            End::Server,
            What::Bytes(b"HTTP/1.1 409 Conflict\r\ncontent-length: 7\r\n\r\n{\"a\":1}".into()),
        );
        assert_eq!(
            (response.about.as_str(), response.text.as_str()),
            ("HTTP/1", r#"= 409 Conflict {"a":1}"#)
        );
    }
}
