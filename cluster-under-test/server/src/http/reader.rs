//! Incrementally parses an HTTP request body into protobuf messages, one for each JSON value.

use bytes::{Buf as _, BytesMut};
use http_body_util::BodyExt as _;
use hyper::body::{Body as _, Incoming};
use memchr::memchr2;
use prost_reflect::{DynamicMessage, Kind, MessageDescriptor};
use serde_json::Value;
use squall_env::{real::TokioEnv, timeout};
use std::{sync::Arc, time::Duration};
use tokio::sync::{OwnedSemaphorePermit, Semaphore};
use tonic::Status;

/// The size limit of one JSON message: the largest protobuf message plus the overhead of JSON.
const JSON_BYTES_MAX: u64 = 4 << 20;

/// The number of bytes that each request may buffer without using the shared budget.
const FREE_BUFFER_BYTES: usize = 16 << 10;

/// The total number of bytes that all partly received messages may buffer, not counting the first
/// [`FREE_BUFFER_BYTES`] of each.
pub(super) const SHARED_BUFFER_BYTES: usize = 64 << 20;

/// The time limit for receiving a message, measured from its first byte.
const MESSAGE_TIMEOUT: Duration = Duration::from_secs(30);

/// A reader of the JSON messages in a request body.
pub(super) struct RequestReader {
    body: Incoming,
    buffer: BytesMut,
    ended: bool,
    descriptor: MessageDescriptor,
    buffer_budget: Arc<Semaphore>,
}

/// A scanner for the end of a JSON value that arrives in chunks. It resumes where it stopped, so
/// the cost is linear for any chunk size.
#[derive(Default)]
struct EndScanner {
    scanned: usize,
    depth: usize,
    in_string: bool,
    is_escaped: bool,
}

impl EndScanner {
    /// Returns the length of the first object or array in `text`, or `None` if it is incomplete.
    fn find(&mut self, text: &[u8]) -> Option<usize> {
        while let Some(byte) = text.get(self.scanned) {
            self.scanned += 1;
            match byte {
                _ if self.is_escaped => self.is_escaped = false,
                b'\\' if self.in_string => self.is_escaped = true,
                b'"' => self.in_string = !self.in_string,
                // Large messages consist mostly of strings, so skip over those quickly.
                _ if self.in_string => {
                    self.scanned += memchr2(b'"', b'\\', &text[self.scanned..])
                        .unwrap_or(text.len() - self.scanned)
                }
                b'{' | b'[' => self.depth += 1,
                b'}' | b']' if self.depth <= 1 => return Some(self.scanned),
                b'}' | b']' => self.depth -= 1,
                _ => {}
            }
        }
        None
    }
}

/// Adjusts `value` so that it deserializes as it would in etcd.
///
/// Unknown fields are dropped, and a `null` message becomes an empty one. Unknown enum values
/// remain errors. Floats such as `1.0` become errors, because large ones would be rounded.
fn normalize(descriptor: &MessageDescriptor, value: &mut Value) {
    if value.is_null() {
        *value = Value::Object(Default::default());
    }
    let Value::Object(fields) = value else { return };
    fields.retain(|name, value| {
        let Some(field) = descriptor
            .get_field_by_json_name(name)
            .or_else(|| descriptor.get_field_by_name(name))
        else {
            return false;
        };
        match (field.kind(), &mut *value) {
            // A null field counts as absent.
            (_, Value::Null) => {}
            (Kind::Message(descriptor), Value::Array(items)) => items
                .iter_mut()
                .for_each(|value| normalize(&descriptor, value)),
            (Kind::Message(descriptor), one) => normalize(&descriptor, one),
            // No field has a float type. Turning the number into a string makes deserialization
            // fail.
            (_, Value::Number(number)) if number.is_f64() => {
                *value = Value::String(number.to_string())
            }
            _ => {}
        }
        true
    });
}

/// Parses the first message in `text`, and returns it with the number of bytes consumed.
fn parse_first(
    descriptor: &MessageDescriptor,
    text: &[u8],
) -> Result<Option<(DynamicMessage, usize)>, String> {
    let mut values = serde_json::Deserializer::from_slice(text).into_iter::<Value>();
    let Some(value) = values.next() else {
        return Ok(None);
    };
    let mut value = value.map_err(|e| e.to_string())?;
    normalize(descriptor, &mut value);
    let message =
        DynamicMessage::deserialize(descriptor.clone(), value).map_err(|e| e.to_string())?;
    Ok(Some((message, values.byte_offset())))
}

impl RequestReader {
    /// Creates a reader for messages of type `descriptor`. `buffer_budget` is shared by all
    /// requests and has one permit for each of the [`SHARED_BUFFER_BYTES`].
    pub(super) fn new(
        body: Incoming,
        descriptor: MessageDescriptor,
        buffer_budget: Arc<Semaphore>,
    ) -> RequestReader {
        RequestReader {
            body,
            buffer: BytesMut::new(),
            ended: false,
            descriptor,
            buffer_budget,
        }
    }

    async fn read_frame(&mut self) -> Result<(), Status> {
        match self.body.frame().await {
            None => self.ended = true,
            Some(Err(e)) => return Err(Status::cancelled(e.to_string())),
            Some(Ok(frame)) => self
                .buffer
                .extend_from_slice(&frame.into_data().unwrap_or_default()),
        }
        Ok(())
    }

    /// Reads until the buffer holds a complete message or the body ends.
    async fn buffer_message(&mut self) -> Result<(), Status> {
        let (mut scanner, mut reserved) = (EndScanner::default(), None::<OwnedSemaphorePermit>);
        while !self.ended && scanner.find(&self.buffer).is_none() {
            // Reject a request early if its declared length is already over the limit.
            if self.buffer.len() as u64 + self.body.size_hint().lower() > JSON_BYTES_MAX {
                return Err(Status::resource_exhausted(format!(
                    "the request exceeds the limit of {JSON_BYTES_MAX} bytes"
                )));
            }
            self.read_frame().await?;
            let allowed = FREE_BUFFER_BYTES
                + reserved
                    .as_ref()
                    .map_or(0, OwnedSemaphorePermit::num_permits);
            if let Some(excess) = self.buffer.len().checked_sub(allowed) {
                let permit = self
                    .buffer_budget
                    .clone()
                    .try_acquire_many_owned(excess as u32);
                let permit = permit
                    .map_err(|_| Status::resource_exhausted("too many large requests at once"))?;
                match &mut reserved {
                    Some(reserved) => reserved.merge(permit),
                    None => reserved = Some(permit),
                }
            }
        }
        Ok(())
    }

    /// Returns the next message, or `None` at the end of the body.
    pub(super) async fn next(&mut self) -> Result<Option<DynamicMessage>, Status> {
        // The timeout does not apply here: a stream may be idle between messages indefinitely.
        loop {
            let blank = self
                .buffer
                .iter()
                .take_while(|byte| byte.is_ascii_whitespace())
                .count();
            self.buffer.advance(blank);
            if self.ended || !self.buffer.is_empty() {
                break;
            }
            self.read_frame().await?;
        }
        let timed_out = Err(Status::deadline_exceeded(
            "timed out reading the request body",
        ));
        timeout::<TokioEnv, _>(MESSAGE_TIMEOUT, self.buffer_message())
            .await
            .unwrap_or(timed_out)?;
        let Some((message, length)) =
            parse_first(&self.descriptor, &self.buffer).map_err(Status::invalid_argument)?
        else {
            return Ok(None);
        };
        self.buffer.advance(length);
        if self.buffer.is_empty() {
            // Free the buffer while the request is being served.
            self.buffer = BytesMut::new();
        }
        Ok(Some(message))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use prost_reflect::{DescriptorPool, prost::Message as _};

    #[test]
    fn finds_end_of_value_for_any_chunk_size() {
        let text = br#" {"a":"}\"]","b":[{},{"c":"\\"}]} {}"#;
        let length = text.len() - 3;
        for piece in 1..=text.len() {
            let mut scanner = EndScanner::default();
            let found = (1..)
                .map(|pieces| (pieces * piece).min(text.len()))
                .find_map(|received| scanner.find(&text[..received]));
            assert_eq!(found, Some(length), "in pieces of {piece}");
        }
        assert_eq!(EndScanner::default().find(&text[..length - 1]), None);
    }

    #[test]
    fn ignores_unknown_fields_and_rejects_invalid_values() {
        let pool = DescriptorPool::decode(squall_cluster::DESCRIPTORS).unwrap();
        let descriptor = |name: &str| pool.get_message_by_name(name).unwrap();
        let (txn, range) = (
            descriptor("etcdserverpb.TxnRequest"),
            descriptor("etcdserverpb.RangeRequest"),
        );
        let text = br#"{"x":1,"success":[{"x":{},
            "request_range":{"key":"YQ==","sortOrder":"DESCEND","x":[]}}]} "#;
        let (message, length) = parse_first(&txn, text).unwrap().unwrap();
        assert_eq!(length, text.len() - 1);
        assert!(format!("{message:?}").contains("sort_order"), "{message:?}");
        assert!(parse_first(&range, br#"{"sort_order":"NOPE"}"#).is_err());
        let (message, _) = parse_first(&txn, br#"{"compare":null,"success":[null]}"#)
            .unwrap()
            .unwrap();
        assert_eq!(
            message.encode_to_vec(),
            [0x12, 0],
            "expected one empty operation"
        );
        assert!(
            parse_first(&txn, b"null")
                .unwrap()
                .unwrap()
                .0
                .encode_to_vec()
                .is_empty()
        );
        for number in ["1.0", "1e3", "-9223372036854775809", "9223372036854775808"] {
            assert!(
                parse_first(&range, format!("{{\"limit\":{number}}}").as_bytes()).is_err(),
                "{number}"
            );
        }
        assert!(parse_first(&range, b" \n").unwrap().is_none());
    }
}
