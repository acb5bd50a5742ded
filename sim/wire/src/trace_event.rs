//! Trace events: messages, disk syncs, timers and log lines in readable form.

use crate::{ConnectionEnd, Message, MessageKind, Schema, format_protobuf, http1};
use squall_history::{Party, SimTime};
use std::fmt;

/// The destination of a trace event.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Destination {
    /// The event is a message to this host.
    Host(Party),
    /// The event is a sync of the host's own disk.
    Disk,
    /// The event is a timer that fired on the host.
    Clock,
    /// The event is a line in the host's log.
    Log,
}

impl fmt::Display for Destination {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Destination::Host(party) => party.fmt(f),
            Destination::Disk => f.pad("disk"),
            Destination::Clock => f.pad("clock"),
            Destination::Log => f.pad("log"),
        }
    }
}

/// An event in a trace: a message, a disk sync, a timer or a log line.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TraceEvent {
    /// The time at which the host produced the event.
    pub at: SimTime,
    /// The host that produced the event.
    pub from: Party,
    /// The destination, which also determines the kind of the event.
    pub to: Destination,
    /// The time at which the message arrived or the sync completed, if it did.
    pub arrived: Option<SimTime>,
    /// Whether the message had to be retransmitted.
    pub held_up: bool,
    /// A short label: a method such as `KV/Put`, a log level such as `WARN`, or else `sync` or
    /// `timer`.
    pub about: String,
    /// The event's content, such as a decoded message or a log line, as human-readable text.
    pub text: String,
    /// The index of the event that caused this one, as set by [`crate::link_causes`].
    pub because: Option<usize>,
}

/// The maximum number of bytes shown for a payload in an unknown protocol.
const BYTES_SHOWN: usize = 64;

/// The maximum number of characters shown for a payload that looks like JSON.
pub(crate) const TEXT_SHOWN: usize = 300;

impl TraceEvent {
    /// Creates the trace event for a UDP datagram that has not arrived yet. The hosts and the ports
    /// are those of its source and its destination.
    pub fn from_datagram(
        at: SimTime,
        [from, to]: [Party; 2],
        [source, destination]: [u16; 2],
        bytes: &[u8],
    ) -> TraceEvent {
        TraceEvent {
            at,
            from,
            to: Destination::Host(to),
            arrived: None,
            held_up: false,
            about: "UDP".to_string(),
            text: format!("{source} > {destination} {}", format_body(bytes)),
            because: None,
        }
    }

    /// Creates the trace event for a message on a connection between `client` and `server`.
    pub fn from_message(
        message: &Message,
        [client, server]: [Party; 2],
        schema: Option<&Schema>,
    ) -> TraceEvent {
        let (from, to) = if message.by == ConnectionEnd::Client {
            (client, server)
        } else {
            (server, client)
        };
        // Omit the package name for brevity.
        let method = message
            .path
            .rsplit('.')
            .next()
            .unwrap_or_default()
            .trim_start_matches('/');
        let prefix = if message.by == ConnectionEnd::Server {
            "= "
        } else {
            ""
        };
        let (about, text) = match &message.what {
            MessageKind::Message(bytes) => {
                let known = schema
                    .and_then(|schema| schema.format_message(&message.path, message.by, bytes));
                let text = known
                    .or_else(|| format_protobuf(bytes))
                    .unwrap_or_else(|| printable(bytes));
                (method, format!("{prefix}{text}"))
            }
            MessageKind::Compressed(length) => {
                (method, format!("{prefix}<{length} bytes, compressed>"))
            }
            MessageKind::Status(0, _) => (method, "= OK".to_string()),
            MessageKind::Status(status, text) => {
                (method, format!("= {}: {text}", status_name(*status)))
            }
            MessageKind::Http(line) => (method, format!("{prefix}{line}")),
            MessageKind::GivenUp(8) => (method, "cancelled".to_string()),
            MessageKind::GivenUp(code) => (method, format!("reset with HTTP/2 error {code}")),
            MessageKind::Bytes(bytes) => match http1::parse(bytes) {
                Some((line, body)) if body.is_empty() => ("HTTP/1", format!("{prefix}{line}")),
                Some((line, body)) => ("HTTP/1", format!("{prefix}{line} {}", format_body(&body))),
                None => match http1::chunks(bytes) {
                    Some(chunks) => {
                        let parts: Vec<String> = chunks.into_iter().map(format_chunk).collect();
                        ("HTTP/1", format!("{prefix}{}", parts.join(", ")))
                    }
                    None => ("", printable(bytes)),
                },
            },
            MessageKind::Connects => ("", "connects".to_string()),
            MessageKind::Closed(None) => ("", "closes the connection".to_string()),
            MessageKind::Closed(Some(why)) => ("", format!("connection failed: {why}")),
        };
        let Message {
            sent,
            arrived,
            held_up,
            ..
        } = *message;
        TraceEvent {
            at: sent,
            from,
            to: Destination::Host(to),
            arrived,
            held_up,
            about: about.to_string(),
            text,
            because: None,
        }
    }
}

fn format_chunk(chunk: &[u8]) -> String {
    match chunk {
        [] => "end of body".to_string(),
        _ => format!("chunk {}", format_body(chunk)),
    }
}

/// Formats the start of an HTTP/1 body. Binary data is shown by field number if it is a Protocol
/// Buffers message or a sequence of length-prefixed ones.
fn format_body(bytes: &[u8]) -> String {
    let is_binary = bytes
        .iter()
        .any(|b| b.is_ascii_control() && !b.is_ascii_whitespace());
    let decode = || {
        let prefixed = [8, 4]
            .into_iter()
            .find_map(|width| format_prefixed(bytes, width));
        prefixed.or_else(|| format_protobuf(bytes))
    };
    let Some(mut text) = is_binary.then(decode).flatten() else {
        return printable(bytes);
    };
    if let Some((end, _)) = text.char_indices().nth(TEXT_SHOWN) {
        text.replace_range(end.., &format!(" ... {} bytes", bytes.len()));
    }
    text
}

/// Formats Protocol Buffers messages that each follow a big-endian length of `width` bytes.
fn format_prefixed(mut bytes: &[u8], width: usize) -> Option<String> {
    let mut messages = Vec::new();
    while !bytes.is_empty() {
        let (prefix, rest) = bytes.split_at_checked(width)?;
        let length = prefix
            .iter()
            .fold(0, |sum, byte| sum << 8 | u64::from(*byte));
        let length = usize::try_from(length).ok().filter(|length| *length > 0)?;
        let (message, rest) = rest.split_at_checked(length)?;
        messages.push(format!("{{{}}}", format_protobuf(message)?));
        bytes = rest;
    }
    Some(messages.join(" "))
}

/// Formats the start of a payload: as text if it looks like JSON, and otherwise as an escaped
/// string.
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

/// Returns the name of a gRPC status code.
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
    fn formats_messages_without_a_schema() {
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
        let event = |by, what| TraceEvent::from_message(&message(by, what), ends, None);
        let request = event(
            ConnectionEnd::Client,
            MessageKind::Message(vec![10, 1, b'k']),
        );
        assert_eq!(
            (request.from, request.about.as_str(), request.text.as_str()),
            (ends[0], "KV/Put", r#"1:"k""#)
        );
        let rejected = event(
            ConnectionEnd::Server,
            MessageKind::Status(14, "no leader".to_string()),
        );
        assert_eq!(
            (rejected.from, rejected.text.as_str()),
            (ends[1], "= UNAVAILABLE: no leader")
        );
        assert_eq!(
            event(
                ConnectionEnd::Client,
                MessageKind::Bytes(b"PING\r\n".into())
            )
            .text,
            r#""PING\r\n""#
        );
        let response = event(
            ConnectionEnd::Server,
            MessageKind::Bytes(
                b"HTTP/1.1 409 Conflict\r\ncontent-length: 7\r\n\r\n{\"a\":1}".into(),
            ),
        );
        assert_eq!(
            (response.about.as_str(), response.text.as_str()),
            ("HTTP/1", r#"= 409 Conflict {"a":1}"#)
        );
        for (bytes, text) in [
            (&b"a\r\n\0\0\0\0\0\0\0\x02\x08\x07\r\n"[..], "= chunk {1:7}"),
            (b"2\r\n\x08\x07\r\n0\r\n\r\n", "= chunk 1:7, end of body"),
            (b"2\r\nhi\r\n", r#"= chunk "hi""#),
            (b"1\r\n\0\r\n", r#"= chunk "\x00""#),
            (b"9\r\ncut", r#""9\r\ncut""#),
        ] {
            let kind = MessageKind::Bytes(bytes.into());
            assert_eq!(event(ConnectionEnd::Server, kind).text, text);
        }
    }
}
