//! The client-facing API according to the protobuf descriptors, and changes to its messages.

use super::proxy::Direction;
use prost_reflect::{
    DescriptorPool, DynamicMessage, FieldDescriptor, Kind, MessageDescriptor, MethodDescriptor,
    ReflectMessage, ServiceDescriptor, Value,
};
use std::sync::LazyLock;

/// The packages whose services only nodes call.
const INTERNAL: [&str; 2] = ["squall.raft", "squall.peer"];

static POOL: LazyLock<DescriptorPool> =
    LazyLock::new(|| DescriptorPool::decode(squall_cluster::DESCRIPTORS).unwrap());

pub fn services() -> impl Iterator<Item = ServiceDescriptor> {
    POOL.services()
        .filter(|service| !INTERNAL.contains(&service.package_name()))
}

/// Returns the method with a path such as `/etcdserverpb.KV/Range`.
pub fn method(path: &str) -> MethodDescriptor {
    let (service, method) = path[1..].split_once('/').unwrap();
    let service = POOL.get_service_by_name(service).unwrap();
    service
        .methods()
        .find(|known| known.name() == method)
        .unwrap()
}

pub fn message_of(method: &MethodDescriptor, direction: Direction) -> MessageDescriptor {
    match direction {
        Direction::Request => method.input(),
        Direction::Response => method.output(),
    }
}

/// Returns the name that the report uses for an item with this full name.
pub fn short_name(full_name: &str) -> String {
    let short = ["etcdserverpb.", "mvccpb.", "v3lockpb.", "v3electionpb."]
        .iter()
        .find_map(|package| full_name.strip_prefix(package));
    short.unwrap_or(full_name).to_string()
}

/// Adds the fields of `message` and of all messages that it can contain to `fields`.
pub fn add_fields(message: &MessageDescriptor, fields: &mut Vec<FieldDescriptor>) {
    for field in message.fields() {
        if !fields.contains(&field) {
            fields.push(field.clone());
            if let Kind::Message(inner) = field.kind() {
                add_fields(&inner, fields);
            }
        }
    }
}

/// Returns the name of a value of an enum field, such as `Compare.result=LESS`.
pub fn enum_value_name(field: &FieldDescriptor, number: i32) -> Option<String> {
    let value = field.kind().as_enum()?.get_value(number)?;
    Some(format!(
        "{}={}",
        short_name(field.full_name()),
        value.name()
    ))
}

/// Calls `visit` with `message` and with each message in it.
pub fn walk(message: &mut DynamicMessage, visit: &mut impl FnMut(&mut DynamicMessage)) {
    for (_, value) in message.fields_mut() {
        match value {
            Value::Message(inner) => walk(inner, visit),
            Value::List(items) => items
                .iter_mut()
                .filter_map(Value::as_message_mut)
                .for_each(|inner| walk(inner, visit)),
            _ => {}
        }
    }
    visit(message);
}

/// Returns the names of the fields that are set in `message` itself, and of its enum values.
pub fn used_items(message: &DynamicMessage) -> Vec<String> {
    let mut items = Vec::new();
    for field in message.descriptor().fields() {
        if message.has_field(&field) {
            items.push(short_name(field.full_name()));
        }
        if field.kind().as_enum().is_some() {
            let value = message.get_field(&field);
            let values = value.as_list().unwrap_or(std::slice::from_ref(&*value));
            items.extend(
                values
                    .iter()
                    .filter_map(|value| enum_value_name(&field, value.as_enum_number()?)),
            );
        }
    }
    items
}

/// Gives `field` a wrong value. `is_high` selects whether a number becomes too high or too low.
pub fn corrupt(message: &mut DynamicMessage, field: &FieldDescriptor, is_high: bool) {
    if field.supports_presence() && !message.has_field(field) {
        return;
    }
    match message.get_field_mut(field) {
        Value::Bool(flag) => *flag = !*flag,
        Value::I64(n) => {
            *n = if is_high {
                n.saturating_add(1_000)
            } else {
                i64::from(*n != 1)
            }
        }
        Value::U64(n) => {
            *n = if is_high {
                n.wrapping_add(1_000)
            } else {
                u64::from(*n != 1)
            }
        }
        Value::U32(n) => *n = n.wrapping_add(1_000),
        Value::EnumNumber(n) => *n = i32::from(*n == 0),
        Value::String(text) => text.push('!'),
        Value::Bytes(bytes) => *bytes = [bytes, &b"!"[..]].concat().into(),
        Value::List(items) => _ = items.pop(),
        // A missing header would only make the checkers skip the response.
        Value::Message(header) if header.descriptor().name() == "ResponseHeader" => {
            header
                .descriptor()
                .fields()
                .for_each(|field| corrupt(header, &field, is_high));
        }
        Value::Message(_) => message.clear_field(field),
        other => panic!(
            "cannot corrupt {} = {other:?}; add its type",
            field.full_name()
        ),
    }
}
