//! What is asked as JSON: the messages in a body, one value after another, as they come.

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

/// The longest JSON that is read: the longest message, with room for what JSON adds.
const JSON_BYTES_MAX: u64 = 4 << 20;

/// So much of a message may be there at any time.
const SMALL_BYTES: usize = 16 << 10;

/// So much there may be, beyond that, of all messages that are not there as a whole.
pub(super) const LARGE_BYTES: usize = 64 << 20;

/// A message that has begun is there as a whole within this time.
const WITHIN: Duration = Duration::from_secs(30);

/// The messages in a body.
pub(super) struct Asked {
    body: Incoming,
    read: BytesMut,
    ended: bool,
    of: MessageDescriptor,
    room: Arc<Semaphore>,
}

/// Where a value ends that comes in pieces. Each byte is looked at once, however small the pieces are.
#[derive(Default)]
struct End {
    seen: usize,
    depth: usize,
    in_string: bool,
    is_escaped: bool,
}

impl End {
    /// How long the first object of a text is, if it is there as a whole.
    fn find(&mut self, text: &[u8]) -> Option<usize> {
        while let Some(byte) = text.get(self.seen) {
            self.seen += 1;
            match byte {
                _ if self.is_escaped => self.is_escaped = false,
                b'\\' if self.in_string => self.is_escaped = true,
                b'"' => self.in_string = !self.in_string,
                // Nearly all of what is long is in strings.
                _ if self.in_string => {
                    self.seen +=
                        memchr2(b'"', b'\\', &text[self.seen..]).unwrap_or(text.len() - self.seen)
                }
                b'{' | b'[' => self.depth += 1,
                b'}' | b']' if self.depth <= 1 => return Some(self.seen),
                b'}' | b']' => self.depth -= 1,
                _ => {}
            }
        }
        None
    }
}

/// As etcd reads a message: fields that it does not have are passed over, and `null` is one without fields. What an enum does not have is a
/// mistake, and so is `1.0`, which would be rounded where it is too large.
fn as_etcd(of: &MessageDescriptor, value: &mut Value) {
    if value.is_null() {
        *value = Value::Object(Default::default());
    }
    let Value::Object(fields) = value else { return };
    fields.retain(|name, value| {
        let Some(field) = of
            .get_field_by_json_name(name)
            .or_else(|| of.get_field_by_name(name))
        else {
            return false;
        };
        match (field.kind(), &mut *value) {
            // A field that is null is left out.
            (_, Value::Null) => {}
            (Kind::Message(of), Value::Array(all)) => {
                all.iter_mut().for_each(|value| as_etcd(&of, value))
            }
            (Kind::Message(of), one) => as_etcd(&of, one),
            // No field is a fraction. As a string it is refused.
            (_, Value::Number(number)) if number.is_f64() => {
                *value = Value::String(number.to_string())
            }
            _ => {}
        }
        true
    });
}

/// The first message of a text, and how long it is.
fn first(of: &MessageDescriptor, text: &[u8]) -> Result<Option<(DynamicMessage, usize)>, String> {
    let mut values = serde_json::Deserializer::from_slice(text).into_iter::<Value>();
    let Some(value) = values.next() else {
        return Ok(None);
    };
    let mut value = value.map_err(|e| e.to_string())?;
    as_etcd(of, &mut value);
    let message = DynamicMessage::deserialize(of.clone(), value).map_err(|e| e.to_string())?;
    Ok(Some((message, values.byte_offset())))
}

impl Asked {
    /// In this body are messages of this kind. `room`: that all have for [`LARGE_BYTES`].
    pub(super) fn new(body: Incoming, of: MessageDescriptor, room: Arc<Semaphore>) -> Asked {
        Asked {
            body,
            read: BytesMut::new(),
            ended: false,
            of,
            room,
        }
    }

    async fn more(&mut self) -> Result<(), Status> {
        match self.body.frame().await {
            None => self.ended = true,
            Some(Err(e)) => return Err(Status::cancelled(e.to_string())),
            Some(Ok(frame)) => self
                .read
                .extend_from_slice(&frame.into_data().unwrap_or_default()),
        }
        Ok(())
    }

    /// Reads until a message is there as a whole, or the body has ended.
    async fn rest(&mut self) -> Result<(), Status> {
        let (mut end, mut room) = (End::default(), None::<OwnedSemaphorePermit>);
        while !self.ended && end.find(&self.read).is_none() {
            // Who says how much it will be is told at once.
            if self.read.len() as u64 + self.body.size_hint().lower() > JSON_BYTES_MAX {
                return Err(Status::resource_exhausted(format!(
                    "a request of over {JSON_BYTES_MAX} bytes"
                )));
            }
            self.more().await?;
            let has = SMALL_BYTES + room.as_ref().map_or(0, OwnedSemaphorePermit::num_permits);
            if let Some(needs) = self.read.len().checked_sub(has) {
                let more = self.room.clone().try_acquire_many_owned(needs as u32);
                let more = more
                    .map_err(|_| Status::resource_exhausted("too many large requests at once"))?;
                match &mut room {
                    Some(room) => room.merge(more),
                    None => room = Some(more),
                }
            }
        }
        Ok(())
    }

    /// The next one; `None`: there are no more.
    pub(super) async fn next(&mut self) -> Result<Option<DynamicMessage>, Status> {
        // A stream may be silent between its messages, for as long as it likes.
        loop {
            let blank = self
                .read
                .iter()
                .take_while(|byte| byte.is_ascii_whitespace())
                .count();
            self.read.advance(blank);
            if self.ended || !self.read.is_empty() {
                break;
            }
            self.more().await?;
        }
        let late = Err(Status::deadline_exceeded(
            "the request did not come as a whole in time",
        ));
        timeout::<TokioEnv, _>(WITHIN, self.rest())
            .await
            .unwrap_or(late)?;
        let Some((message, length)) =
            first(&self.of, &self.read).map_err(Status::invalid_argument)?
        else {
            return Ok(None);
        };
        self.read.advance(length);
        if self.read.is_empty() {
            // Its memory is not needed while the request is served.
            self.read = BytesMut::new();
        }
        Ok(Some(message))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use prost_reflect::{DescriptorPool, prost::Message as _};

    #[test]
    fn the_end_is_found_in_whatever_pieces_it_comes() {
        let text = br#" {"a":"}\"]","b":[{},{"c":"\\"}]} {}"#;
        let whole = text.len() - 3;
        for piece in 1..=text.len() {
            let mut end = End::default();
            let found = (1..)
                .map(|pieces| (pieces * piece).min(text.len()))
                .find_map(|there| end.find(&text[..there]));
            assert_eq!(found, Some(whole), "in pieces of {piece}");
        }
        assert_eq!(End::default().find(&text[..whole - 1]), None);
    }

    #[test]
    fn unknown_fields_are_passed_over_and_other_mistakes_are_not() {
        let pool = DescriptorPool::decode(squall_cluster::DESCRIPTORS).unwrap();
        let of = |name: &str| pool.get_message_by_name(name).unwrap();
        let (txn, range) = (
            of("etcdserverpb.TxnRequest"),
            of("etcdserverpb.RangeRequest"),
        );
        let text = br#"{"x":1,"success":[{"x":{},"request_range":{"key":"YQ==","sortOrder":"DESCEND","x":[]}}]} "#;
        let (message, length) = first(&txn, text).unwrap().unwrap();
        assert_eq!(length, text.len() - 1);
        assert!(format!("{message:?}").contains("sort_order"), "{message:?}");
        assert!(first(&range, br#"{"sort_order":"NOPE"}"#).is_err());
        let (message, _) = first(&txn, br#"{"compare":null,"success":[null]}"#)
            .unwrap()
            .unwrap();
        assert_eq!(message.encode_to_vec(), [0x12, 0], "one without a request");
        assert!(
            first(&txn, b"null")
                .unwrap()
                .unwrap()
                .0
                .encode_to_vec()
                .is_empty()
        );
        for number in ["1.0", "1e3", "-9223372036854775809", "9223372036854775808"] {
            assert!(
                first(&range, format!("{{\"limit\":{number}}}").as_bytes()).is_err(),
                "{number}"
            );
        }
        assert!(first(&range, b" \n").unwrap().is_none());
    }
}
