//! The form of a request in histories and scripts: a mapping of the fields that are not empty.
//!
//! It cannot be derived, because the workloads declare the names and some of the fields.

use crate::{
    request::{Request, Step},
    spec::{OpSpec, WorkloadSpec},
};
use serde::{
    Deserialize, Deserializer, Serialize, Serializer,
    de::{Error, MapAccess, Visitor},
    ser::SerializeStruct,
};
use squall_collections::Collect;
use squall_scenario::yaml::suggest;
use std::fmt;

/// The names that a digest hashes by their position here. It hashes all others as text.
const NUMBERED_WORKLOADS: &[&str] = &["register", "set", "counter", "queue", "lock", "list-append"];
const NUMBERED_OPS: &[&str] = &[
    "read",
    "write",
    "cas",
    "delete",
    "add",
    "increment",
    "enqueue",
    "dequeue",
    "acquire",
    "release",
    "append",
    "txn",
];

/// A name that is text in JSON, and its number, if it has one, in a digest.
struct Name {
    text: &'static str,
    number: Option<usize>,
}

impl Name {
    fn among(text: &'static str, numbered: &[&str]) -> Name {
        let number = numbered.iter().position(|name| *name == text);
        Name { text, number }
    }
}

impl Serialize for Name {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        match self.number {
            Some(number) => serializer.serialize_unit_variant("Name", number as u32, self.text),
            None => serializer.serialize_str(self.text),
        }
    }
}

impl Serialize for Step {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let mut out =
            serializer.serialize_struct("Step", 2 + usize::from(!self.value.is_empty()))?;
        out.serialize_field("op", &Name::among(self.op, NUMBERED_OPS))?;
        out.serialize_field("key", &self.key)?;
        put(&mut out, "value", &self.value)?;
        out.end()
    }
}

impl<'de> Deserialize<'de> for Step {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Step, D::Error> {
        #[derive(Deserialize)]
        #[serde(deny_unknown_fields, rename = "Step")]
        struct Written {
            op: String,
            key: String,
            #[serde(default)]
            value: String,
        }
        let Written { op, key, value } = Written::deserialize(deserializer)?;
        let names = Vec::from_iter(OpSpec::all().map(|op| op.name));
        let op = find("there is no operation", &op, names.into_iter(), |name| {
            *name
        })?;
        Ok(Step { op, key, value })
    }
}

fn put<S: SerializeStruct, T>(out: &mut S, name: &'static str, value: &T) -> Result<(), S::Error>
where
    T: Serialize + Default + PartialEq,
{
    if *value == T::default() {
        out.skip_field(name)
    } else {
        out.serialize_field(name, value)
    }
}

impl Serialize for Request {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let given = [
            self.guarantee != Default::default(),
            self.settle_ms > 0,
            self.settle_stated,
        ];
        let count = 2 + self.given_fields().count() + given.iter().filter(|it| **it).count();
        let mut out = serializer.serialize_struct("Request", count)?;
        let is_numbered = NUMBERED_WORKLOADS.contains(&self.workload);
        let numbered_ops = if is_numbered { NUMBERED_OPS } else { &[] };
        out.serialize_field("workload", &Name::among(self.workload, NUMBERED_WORKLOADS))?;
        out.serialize_field("op", &Name::among(self.op, numbered_ops))?;
        put(&mut out, "key", &self.key)?;
        put(&mut out, "expected", &self.expected)?;
        put(&mut out, "value", &self.value)?;
        put(&mut out, "owner", &self.owner)?;
        put(&mut out, "steps", &self.steps)?;
        put(&mut out, "guarantee", &self.guarantee)?;
        put(&mut out, "settle_ms", &self.settle_ms)?;
        put(&mut out, "settle_stated", &self.settle_stated)?;
        put(&mut out, "replica", &self.replica)?;
        for (name, number) in &self.numbers {
            out.serialize_field(name, number)?;
        }
        out.end()
    }
}

impl<'de> Deserialize<'de> for Request {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Request, D::Error> {
        deserializer.deserialize_map(RequestVisitor)
    }
}

/// Returns the item with this name, or an error that starts with `problem` and suggests another.
fn find<T, E: Error>(
    problem: &str,
    name: &str,
    mut items: impl Iterator<Item = T> + Clone,
    name_of: fn(&T) -> &'static str,
) -> Result<T, E> {
    let names = items.clone().map(|item| name_of(&item));
    items.find(|item| name_of(item) == name).ok_or_else(|| {
        let names = Vec::from_iter(names.into_iter().collect_set());
        E::custom(format!("{problem} `{name}`: {}", suggest(name, &names)))
    })
}

struct RequestVisitor;

impl<'de> Visitor<'de> for RequestVisitor {
    type Value = Request;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a mapping with `workload` and `op`")
    }

    fn visit_map<M: MapAccess<'de>>(self, mut map: M) -> Result<Request, M::Error> {
        let (mut workload, mut op) = (None::<String>, None::<String>);
        let first = crate::workloads::WORKLOADS[0].spec;
        let mut request = Request::of(first, first.inspection, "");
        while let Some(field) = map.next_key::<String>()? {
            match field.as_str() {
                "workload" => workload = map.next_value()?,
                "op" => op = map.next_value()?,
                "key" => request.key = map.next_value()?,
                "expected" => request.expected = map.next_value()?,
                "value" => request.value = map.next_value()?,
                "owner" => request.owner = map.next_value()?,
                "steps" => request.steps = map.next_value()?,
                "guarantee" => request.guarantee = map.next_value()?,
                "settle_ms" => request.settle_ms = map.next_value()?,
                "settle_stated" => request.settle_stated = map.next_value()?,
                "replica" => request.replica = map.next_value()?,
                other => {
                    let known = OpSpec::all().flat_map(|op| op.fields).copied();
                    let known = known.chain(["workload", "op", "guarantee", "settle_ms"]);
                    let field = find("there is no field", other, known, |name| *name)?;
                    request.numbers.insert(field, map.next_value()?);
                }
            }
        }
        let name = workload.ok_or_else(|| Error::missing_field("workload"))?;
        let workload = find("there is no workload", &name, WorkloadSpec::all(), |it| {
            it.name
        })?;
        let op = op.ok_or_else(|| Error::missing_field("op"))?;
        let ops = workload.operations.iter();
        let op = find(&format!("`{name}` has no"), &op, ops, |it| it.name)?;
        request.workload = workload.name;
        request.op = op.name;
        Ok(request)
    }
}
