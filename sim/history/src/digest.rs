//! Computes the digest of a history by hashing a binary encoding that is faster to produce than
//! JSON.

use crate::{Entry, stored::format_6};
use serde::ser::{self, Serialize, Serializer as _};
use std::fmt;

/// The version of the encoding that is hashed.
const VERSION: u32 = 6;

/// Returns the BLAKE3 hash of a history as 64 hexadecimal digits.
///
/// Every value affects the digest, except for annotations of a failure's message. Field names do
/// not. Two digests are comparable only if they
/// come from the same build, and if both histories hold the service's own request and response
/// types rather than raw JSON.
pub fn digest_of(history: &[Entry]) -> String {
    let mut out = DigestSerializer {
        hash: blake3::Hasher::new(),
        buffer: Vec::with_capacity(1 << 17),
    };
    out.number(VERSION);
    for entry in history.iter().filter_map(format_6::for_digest) {
        entry
            .serialize(&mut out)
            .expect("a history entry must be serializable");
        out.flush_when_full();
    }
    out.hash.update(&out.buffer);
    out.hash.finalize().to_hex().to_string()
}

/// A serializer that hashes its input.
///
/// Elements are delimited and values are tagged with their type, because untyped JSON values would
/// otherwise be ambiguous.
struct DigestSerializer {
    hash: blake3::Hasher,
    buffer: Vec<u8>,
}

/// The byte that marks the end of a collection. It also encodes `Option::None`.
const END: u8 = 0;
/// The byte that is hashed before each collection element, each field and each value inside a
/// `Some`.
const MORE: u8 = 1;
/// The byte that is hashed in place of a skipped field.
const SKIPPED: u8 = 2;

// Type tags.
const UNIT: u8 = 3;
const BOOL: u8 = 4;
const TEXT: u8 = 5;
const UNSIGNED: u8 = 6;
const SIGNED: u8 = 7;
const FLOAT: u8 = 8;
const LIST: u8 = 9;
const MAP: u8 = 10;

impl DigestSerializer {
    fn flush_when_full(&mut self) {
        if self.buffer.len() >= 1 << 16 {
            self.hash.update(&self.buffer);
            self.buffer.clear();
        }
    }

    #[inline]
    fn number(&mut self, number: impl Into<u64>) {
        self.buffer.extend_from_slice(&number.into().to_le_bytes());
    }
}

/// An error raised by a value's `Serialize` implementation.
#[derive(Debug, thiserror::Error)]
#[error("{0}")]
struct SerializeError(String);

impl ser::Error for SerializeError {
    fn custom<T: fmt::Display>(why: T) -> SerializeError {
        SerializeError(why.to_string())
    }
}

type SerializeResult = Result<(), SerializeError>;

macro_rules! numbers {
    ($($kind:ident: $($method:ident $number:ty),*;)*) => {
        $($(#[inline]
        fn $method(self, number: $number) -> SerializeResult {
            self.buffer.push($kind);
            self.buffer.extend_from_slice(&number.to_le_bytes());
            Ok(())
        })*)*
    };
}

impl ser::Serializer for &mut DigestSerializer {
    type Ok = ();
    type Error = SerializeError;
    type SerializeSeq = Self;
    type SerializeTuple = Self;
    type SerializeTupleStruct = Self;
    type SerializeTupleVariant = Self;
    type SerializeMap = Self;
    type SerializeStruct = Self;
    type SerializeStructVariant = Self;

    numbers! {
        SIGNED: serialize_i8 i8, serialize_i16 i16, serialize_i32 i32,
            serialize_i64 i64, serialize_i128 i128;
        UNSIGNED: serialize_u8 u8, serialize_u16 u16, serialize_u32 u32,
            serialize_u64 u64, serialize_u128 u128;
        FLOAT: serialize_f32 f32, serialize_f64 f64;
    }

    fn serialize_bool(self, value: bool) -> SerializeResult {
        self.buffer.extend([BOOL, value.into()]);
        Ok(())
    }

    fn serialize_char(self, value: char) -> SerializeResult {
        self.serialize_u32(value.into())
    }

    fn serialize_str(self, value: &str) -> SerializeResult {
        self.serialize_bytes(value.as_bytes())
    }

    fn serialize_bytes(self, value: &[u8]) -> SerializeResult {
        self.buffer.push(TEXT);
        self.number(value.len() as u64);
        self.buffer.extend_from_slice(value);
        Ok(())
    }

    fn serialize_none(self) -> SerializeResult {
        self.buffer.push(END);
        Ok(())
    }

    fn serialize_some<T: Serialize + ?Sized>(self, value: &T) -> SerializeResult {
        self.buffer.push(MORE);
        value.serialize(self)
    }

    fn serialize_unit(self) -> SerializeResult {
        self.buffer.push(UNIT);
        Ok(())
    }

    fn serialize_unit_struct(self, _name: &'static str) -> SerializeResult {
        Ok(())
    }

    fn serialize_unit_variant(
        self,
        _name: &'static str,
        index: u32,
        _variant: &'static str,
    ) -> SerializeResult {
        self.serialize_u32(index)
    }

    fn serialize_newtype_struct<T: Serialize + ?Sized>(
        self,
        _name: &'static str,
        value: &T,
    ) -> SerializeResult {
        value.serialize(self)
    }

    fn serialize_newtype_variant<T: Serialize + ?Sized>(
        self,
        _name: &'static str,
        index: u32,
        _variant: &'static str,
        value: &T,
    ) -> SerializeResult {
        self.serialize_u32(index)?;
        value.serialize(self)
    }

    fn serialize_seq(self, _len: Option<usize>) -> Result<Self, SerializeError> {
        self.buffer.push(LIST);
        Ok(self)
    }

    fn serialize_tuple(self, _len: usize) -> Result<Self, SerializeError> {
        Ok(self)
    }

    fn serialize_tuple_struct(
        self,
        _name: &'static str,
        _len: usize,
    ) -> Result<Self, SerializeError> {
        Ok(self)
    }

    fn serialize_tuple_variant(
        self,
        _name: &'static str,
        index: u32,
        _variant: &'static str,
        _len: usize,
    ) -> Result<Self, SerializeError> {
        self.serialize_u32(index)?;
        Ok(self)
    }

    fn serialize_map(self, _len: Option<usize>) -> Result<Self, SerializeError> {
        self.buffer.push(MAP);
        Ok(self)
    }

    fn serialize_struct(self, _name: &'static str, _len: usize) -> Result<Self, SerializeError> {
        Ok(self)
    }

    fn serialize_struct_variant(
        self,
        _name: &'static str,
        index: u32,
        _variant: &'static str,
        _len: usize,
    ) -> Result<Self, SerializeError> {
        self.serialize_u32(index)?;
        Ok(self)
    }

    fn is_human_readable(&self) -> bool {
        false
    }
}

macro_rules! lists {
    ($($list:ident $part:ident,)*) => {
        $(impl ser::$list for &mut DigestSerializer {
            type Ok = ();
            type Error = SerializeError;

            fn $part<T: Serialize + ?Sized>(&mut self, value: &T) -> SerializeResult {
                self.serialize_some(value)
            }

            fn end(self) -> SerializeResult {
                self.serialize_none()
            }
        })*
    };
}

macro_rules! fields {
    ($($of:ident,)*) => {
        $(impl ser::$of for &mut DigestSerializer {
            type Ok = ();
            type Error = SerializeError;

            #[inline]
            fn serialize_field<T>(&mut self, _key: &'static str, value: &T) -> SerializeResult
            where
                T: Serialize + ?Sized,
            {
                self.serialize_some(value)
            }

            fn skip_field(&mut self, _key: &'static str) -> SerializeResult {
                self.buffer.push(SKIPPED);
                Ok(())
            }

            fn end(self) -> SerializeResult {
                Ok(())
            }
        })*
    };
}

lists! {
    SerializeSeq serialize_element,
    SerializeTuple serialize_element,
    SerializeTupleStruct serialize_field,
    SerializeTupleVariant serialize_field,
}

fields! {
    SerializeStruct,
    SerializeStructVariant,
}

impl ser::SerializeMap for &mut DigestSerializer {
    type Ok = ();
    type Error = SerializeError;

    fn serialize_key<T: Serialize + ?Sized>(&mut self, key: &T) -> SerializeResult {
        self.serialize_some(key)
    }

    fn serialize_value<T: Serialize + ?Sized>(&mut self, value: &T) -> SerializeResult {
        value.serialize(&mut **self)
    }

    fn end(self) -> SerializeResult {
        self.serialize_none()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{
        BootData, ClientId, EntryKind, LogEntryMeta, NodeId, Observation, OpId, SimTime, Untyped,
        to_line,
    };
    use serde_json::{Value, json};
    use std::collections::BTreeSet;

    fn entries() -> Vec<Entry> {
        let value = |value: Value| Untyped(value);
        let node = |observation| EntryKind::Node {
            node: NodeId(1),
            saw: observation,
        };
        let ok = |output, position| EntryKind::Ok {
            op: OpId(1),
            output: value(output).into(),
            position,
        };
        let fail = |code: &str, why: &str| EntryKind::Fail {
            op: OpId(1),
            code: code.into(),
            why: why.into(),
        };
        let what = [
            node(Observation::Stopped),
            node(Observation::Booted {
                incarnation: 1,
                data: BootData::Kept,
            }),
            node(Observation::Append { entries: vec![] }),
            node(Observation::Append {
                entries: vec![LogEntryMeta(1, 2, 3)],
            }),
            node(Observation::Append {
                entries: vec![LogEntryMeta(1, 2, 3), LogEntryMeta(1, 2, 3)],
            }),
            node(Observation::Truncate { after: None }),
            node(Observation::Truncate { after: Some(0) }),
            node(Observation::State {
                state: json!({ "a": [], "b": {} }),
            }),
            node(Observation::State {
                state: json!({ "a": ["b", {}] }),
            }),
            node(Observation::State {
                state: json!(false),
            }),
            node(Observation::State { state: json!([]) }),
            node(Observation::State { state: json!({}) }),
            node(Observation::State { state: json!("") }),
            node(Observation::State { state: json!(0) }),
            node(Observation::State { state: json!(0.0) }),
            node(Observation::State { state: json!(null) }),
            node(Observation::State { state: json!(-1) }),
            node(Observation::State {
                state: json!(u64::MAX),
            }),
            node(Observation::Group {
                group: 1,
                saw: Box::new(Observation::Stopped),
            }),
            EntryKind::Invoke {
                client: ClientId(1),
                op: OpId(2),
                ask: value(json!({ "get": "k" })).into(),
            },
            ok(json!(null), None),
            ok(json!(null), Some(0)),
            ok(json!(0), None),
            ok(json!(-1), None),
            ok(json!(0.5), None),
            ok(json!("0"), None),
            ok(json!([0, [1]]), None),
            ok(json!([[0], 1]), None),
            fail("", "ab"),
            fail("a", "b"),
            fail("ab", ""),
            EntryKind::FinalReads,
            EntryKind::End,
        ];
        what.into_iter()
            .map(|what| Entry {
                t: SimTime(7),
                what,
            })
            .collect()
    }

    #[test]
    fn distinct_entries_have_distinct_digests() {
        let entries = entries();
        let lines: BTreeSet<String> = entries.iter().map(to_line).collect();
        let digests: BTreeSet<String> = entries
            .iter()
            .map(|entry| digest_of(std::slice::from_ref(entry)))
            .collect();
        assert_eq!((digests.len(), lines.len()), (entries.len(), entries.len()));
        assert_eq!(digest_of(&entries), digest_of(&self::entries()));
    }

    #[test]
    fn removing_or_moving_an_entry_changes_the_digest() {
        let entries = entries();
        let mut digests = BTreeSet::from([digest_of(&entries)]);
        for at in 0..entries.len() {
            let mut changed = entries.clone();
            let one = changed.remove(at);
            digests.insert(digest_of(&changed));
            changed.insert((at + 1) % entries.len(), one);
            digests.insert(digest_of(&changed));
        }
        // Each entry is removed once and moved once: the last to the front, any other by one
        // position.
        assert_eq!(digests.len(), 1 + 2 * entries.len());
    }
}
