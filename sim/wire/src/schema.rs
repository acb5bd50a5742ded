//! Formats gRPC messages with their field names, using the service's descriptors.

use crate::message::ConnectionEnd;
use prost_reflect::{
    DescriptorPool, DynamicMessage, FieldDescriptor, Kind, MapKey, MessageDescriptor, Value,
};
use squall_collections::{DynSort, Lookup};
use std::{
    fmt,
    sync::{Mutex, MutexGuard},
};

/// The Protocol Buffers descriptors of a system's gRPC services.
pub struct Schema {
    pool: DescriptorPool,
    embedded_types: &'static [(&'static str, &'static str)],
    /// A cache of formatted messages, keyed by message type and bytes. It helps because the same
    /// message is often exchanged with several peers.
    cache: Mutex<Cache>,
}

type Cache = Lookup<(String, Vec<u8>), String>;

/// Clones the schema with an empty cache, because a clone is used for a different trace.
impl Clone for Schema {
    fn clone(&self) -> Schema {
        Schema {
            pool: self.pool.clone(),
            embedded_types: self.embedded_types,
            cache: Mutex::default(),
        }
    }
}

/// Formats a message on one line, as in `key "a" value "3" count 7`.
fn show(schema: &Schema, message: &DynamicMessage) -> String {
    let fields: Vec<String> = message
        .fields()
        .map(|(field, value)| format!("{} {}", field.name(), schema.value(&field, value)))
        .collect();
    fields.join(" ")
}

impl Schema {
    /// Returns the path of each method, such as `/package.Service/Method`.
    pub fn methods(&self) -> Vec<String> {
        let mut all = Vec::new();
        for service in self.pool.services() {
            all.extend(
                service
                    .methods()
                    .map(|it| format!("/{}/{}", service.full_name(), it.name())),
            );
        }
        all
    }

    /// Creates a schema from an encoded `FileDescriptorSet`, as written by protoc, protox or
    /// tonic-build.
    ///
    /// `within` lists the `bytes` fields that contain an encoded message, each with that message's
    /// type, as in `("my.Entry.command", "my.Command")`.
    ///
    /// # Errors
    /// Fails if `descriptors` is malformed, or refers to a type or file that it does not contain.
    pub fn new(
        descriptors: &[u8],
        within: &'static [(&'static str, &'static str)],
    ) -> Result<Schema, String> {
        let pool = DescriptorPool::decode(descriptors).map_err(|e| e.to_string())?;
        Ok(Schema {
            pool,
            embedded_types: within,
            cache: Mutex::default(),
        })
    }

    /// Formats a message that the endpoint `by` sent in a call to `path`, which has the form
    /// `/package.Service/Method`.
    ///
    /// Returns `None` if the method is unknown or the bytes do not decode as its message type.
    pub fn format_message(&self, path: &str, by: ConnectionEnd, message: &[u8]) -> Option<String> {
        let (service, method) = path.strip_prefix('/')?.split_once('/')?;
        let method = self
            .pool
            .get_service_by_name(service)?
            .methods()
            .find(|known| known.name() == method)?;
        let kind = if by == ConnectionEnd::Client {
            method.input()
        } else {
            method.output()
        };
        self.decoded(kind, message)
    }

    fn cache(&self) -> MutexGuard<'_, Cache> {
        self.cache
            .lock()
            .expect("the schema cache's mutex must not be poisoned")
    }

    fn decoded(&self, kind: MessageDescriptor, message: &[u8]) -> Option<String> {
        let key = (kind.full_name().to_string(), message.to_vec());
        if let Some(text) = self.cache().get(&key) {
            return Some(text.clone());
        }
        let text = show(self, &DynamicMessage::decode(kind, message).ok()?);
        self.cache().insert(key, text.clone());
        Some(text)
    }

    fn value(&self, field: &FieldDescriptor, value: &Value) -> String {
        match value {
            Value::Message(inner) => format!("{{{}}}", show(self, inner)),
            Value::List(all) => format!(
                "[{}]",
                all.iter()
                    .map(|value| self.value(field, value))
                    .collect::<Vec<_>>()
                    .join(", ")
            ),
            Value::Map(all) => {
                let mut all: Vec<String> = all
                    .iter()
                    .map(|(key, value)| format!("{}: {}", map_key(key), self.value(field, value)))
                    .collect();
                all.dyn_sort();
                format!("{{{}}}", all.join(", "))
            }
            Value::EnumNumber(number) => match field.kind() {
                Kind::Enum(names) => names
                    .get_value(*number)
                    .map_or(number.to_string(), |value| value.name().to_string()),
                _ => number.to_string(),
            },
            Value::Bytes(bytes) => self.bytes(field, bytes),
            Value::String(text) => format!("{text:?}"),
            Value::Bool(value) => value.to_string(),
            Value::I32(n) => n.to_string(),
            Value::I64(n) => number(*n, *n as u64),
            Value::U32(n) => n.to_string(),
            Value::U64(n) => number(*n, *n),
            Value::F32(n) => n.to_string(),
            Value::F64(n) => n.to_string(),
        }
    }

    fn bytes(&self, field: &FieldDescriptor, bytes: &[u8]) -> String {
        let held = self
            .embedded_types
            .iter()
            .find(|(holder, _)| *holder == field.full_name());
        let inner =
            held.and_then(|(_, kind)| self.decoded(self.pool.get_message_by_name(kind)?, bytes));
        match (inner, std::str::from_utf8(bytes)) {
            (Some(inner), _) => format!("{{{inner}}}"),
            (None, Ok(text)) if !text.chars().any(char::is_control) => format!("{text:?}"),
            _ => format!("<{} bytes>", bytes.len()),
        }
    }
}

/// Formats an integer. Values large enough to be random ids are shown in hexadecimal, to match the
/// way ids appear in other output.
fn number(n: impl fmt::Display, bits: u64) -> String {
    let is_name = (1 << 40..1 << 63).contains(&bits);
    if is_name {
        format!("0x{bits:x}")
    } else {
        n.to_string()
    }
}

fn map_key(key: &MapKey) -> String {
    match key {
        MapKey::Bool(key) => key.to_string(),
        MapKey::I32(key) => key.to_string(),
        MapKey::I64(key) => key.to_string(),
        MapKey::U32(key) => key.to_string(),
        MapKey::U64(key) => key.to_string(),
        MapKey::String(key) => format!("{key:?}"),
    }
}
