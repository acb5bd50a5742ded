//! Describes the messages of Redis's protocols RESP2 and RESP3, which the `redis-protocol` crate
//! parses.

use crate::{
    ConnectionEnd,
    description::{Description, show_value, whole_value},
    statement::{Response, Statement, commands},
};
use bytes::{Buf as _, BytesMut};
use redis_protocol::{
    resp2::{self, types::RangeFrame as Frame2},
    resp3::{self, types::RangeFrame as Frame3},
};
use squall_collections::DynSort;

/// The maximum number of collections in a message. The parser recurses into each, so a message with
/// more could overflow the stack.
const COLLECTIONS_MAX: usize = 100;

/// The commands that a description leaves out if there are others.
const OMITTED: [&str; 7] = ["AUTH", "CLIENT", "EXEC", "HELLO", "MULTI", "PING", "SELECT"];

/// Moves the whole messages in `buffer` to `out`. Returns `None` if the bytes are malformed.
pub(crate) fn describe(
    by: ConnectionEnd,
    buffer: &mut BytesMut,
    out: &mut Description,
) -> Option<()> {
    while !buffer.is_empty() {
        let bytes = shallow_prefix(buffer);
        let is_command = by == ConnectionEnd::Client;
        let parsed = match resp2::decode::decode_range(bytes) {
            Ok(frame) => frame.map(|(frame, length)| {
                if is_command {
                    out.add_statements(|| vec![statement(&frame, bytes)]);
                } else {
                    out.add_response(|| response2(&frame, bytes));
                }
                (show2(&frame, bytes), length)
            }),
            Err(_) => {
                (resp3::decode::complete::decode_range(bytes).ok()?).map(|(frame, length)| {
                    if is_command {
                        out.add_statements(|| vec![Statement::unknown("command")]);
                    } else if !matches!(frame, Frame3::Push { .. }) {
                        out.add_response(|| response3(&frame, bytes));
                    }
                    (show3(&frame, bytes), length)
                })
            }
        };
        let Some((text, length)) = parsed else {
            return (bytes.len() == buffer.len()).then_some(());
        };
        let command = text.strip_prefix('[').and_then(|it| it.strip_suffix(']'));
        match command.filter(|_| is_command) {
            Some(command) => {
                let name = command.split(' ').next().unwrap_or_default();
                match OMITTED.iter().find(|it| it.eq_ignore_ascii_case(name)) {
                    // The arguments may include a password.
                    Some(name @ &("AUTH" | "HELLO")) => out.push_routine(name),
                    Some(_) => out.push_routine(command),
                    None => out.push(command),
                }
            }
            None if text == "QUEUED" => out.push_routine(&text),
            None => out.push(&text),
        }
        buffer.advance(length.clamp(1, buffer.len()));
    }
    Some(())
}

/// Returns the start of `bytes` in which at most [`COLLECTIONS_MAX`] collections can begin.
fn shallow_prefix(bytes: &[u8]) -> &[u8] {
    // The parser does not check the line ending that follows a string, so any byte may precede one.
    let is_header = |pair: &[u8]| b"*%~>|".contains(&pair[0]) && b"+0123456789".contains(&pair[1]);
    let pairs = bytes.windows(2).enumerate();
    let mut starts = pairs.filter(|(_, pair)| is_header(pair)).filter(|(at, _)| {
        let mut digits = bytes[at + 2..].iter().skip_while(|it| it.is_ascii_digit());
        digits.next() == Some(&b'\r')
    });
    &bytes[..starts.nth(COLLECTIONS_MAX).map_or(bytes.len(), |it| it.0)]
}

fn part((start, end): (usize, usize), bytes: &[u8]) -> &[u8] {
    bytes.get(start..end).unwrap_or_default()
}

fn status(range: (usize, usize), bytes: &[u8]) -> String {
    String::from_utf8_lossy(part(range, bytes)).into_owned()
}

fn array(items: impl Iterator<Item = String>) -> String {
    format!("[{}]", Vec::from_iter(items).join(" "))
}

/// Formats the items of a hash table in an order that is the same in every process.
fn unordered(items: impl Iterator<Item = String>) -> String {
    let mut items = Vec::from_iter(items);
    items.dyn_sort();
    format!("{{{}}}", items.join(", "))
}

fn statement(frame: &Frame2, bytes: &[u8]) -> Statement {
    let Frame2::Array(items) = frame else {
        return Statement::unknown("command");
    };
    let argument = |item: &Frame2| match item {
        Frame2::BulkString(data) => whole_value(part(*data, bytes)),
        other => show2(other, bytes),
    };
    commands::classify(&Vec::from_iter(items.iter().map(argument)))
}

fn response2(frame: &Frame2, bytes: &[u8]) -> Response {
    let parts = match frame {
        Frame2::Error(_) => return Response::Rejected,
        Frame2::SimpleString(data) if part(*data, bytes) == b"QUEUED" => {
            return Response::Provisional { is_empty: false };
        }
        Frame2::Array(items) => items.iter().map(|item| response2(item, bytes)).collect(),
        _ => vec![],
    };
    let is_empty = matches!(frame, Frame2::Null | Frame2::Integer(0));
    Response::Final { is_empty, parts }
}

fn response3(frame: &Frame3, bytes: &[u8]) -> Response {
    let parts = match frame {
        Frame3::SimpleError { .. } | Frame3::BlobError { .. } => return Response::Rejected,
        Frame3::SimpleString { data, .. } if part(*data, bytes) == b"QUEUED" => {
            return Response::Provisional { is_empty: false };
        }
        Frame3::Array { data, .. } => data.iter().map(|item| response3(item, bytes)).collect(),
        _ => vec![],
    };
    let is_empty = matches!(frame, Frame3::Null | Frame3::Number { data: 0, .. });
    Response::Final { is_empty, parts }
}

fn show2(frame: &Frame2, bytes: &[u8]) -> String {
    match frame {
        Frame2::SimpleString(data) | Frame2::Error(data) => status(*data, bytes),
        Frame2::Integer(number) => number.to_string(),
        Frame2::BulkString(data) => show_value(part(*data, bytes)),
        Frame2::Array(items) => array(items.iter().map(|it| show2(it, bytes))),
        Frame2::Null => "nil".to_string(),
    }
}

fn show3(frame: &Frame3, bytes: &[u8]) -> String {
    let show = |frame: &Frame3| show3(frame, bytes);
    match frame {
        Frame3::SimpleString { data, .. }
        | Frame3::SimpleError { data, .. }
        | Frame3::BlobError { data, .. }
        | Frame3::BigNumber { data, .. } => status(*data, bytes),
        Frame3::BlobString { data, .. }
        | Frame3::VerbatimString { data, .. }
        | Frame3::ChunkedString(data) => show_value(part(*data, bytes)),
        Frame3::Boolean { data, .. } => data.to_string(),
        Frame3::Number { data, .. } => data.to_string(),
        Frame3::Double { data, .. } => data.to_string(),
        Frame3::Null => "nil".to_string(),
        Frame3::Array { data, .. } | Frame3::Push { data, .. } => array(data.iter().map(show)),
        Frame3::Set { data, .. } => unordered(data.iter().map(show)),
        Frame3::Map { data, .. } => unordered(
            data.iter()
                .map(|(key, value)| format!("{}: {}", show(key), show(value))),
        ),
        Frame3::Hello { .. } => "[HELLO]".to_string(),
    }
}
