//! The argument types of script operations.

use crate::ops::TxnStep;
use serde_json::{Value as Json, json};
use serde_yaml::Value as Yaml;
use squall_collections::LookupSet;
use squall_scenario::{
    Decoder, Vocabulary,
    language::{Value, arguments, as_text, as_written, read_all, schema, single_entry},
    values::{AnyKey as Key, Number},
    yaml::Node,
};

/// A revision number in a script.
pub(super) type Revision = Number<1, { u64::MAX >> 1 }>;

/// A value or a key prefix.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Text(pub(super) String);

impl Value for Text {
    as_text!("text", json!({ "type": ["string", "number", "boolean"] }));

    fn read(decoder: &mut Decoder, node: &Node) -> Option<Self> {
        decoder
            .text(node, "text")
            .map(|text| Text(text.to_string()))
    }
}

/// A YAML sequence of values of one type.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct List<V>(pub(super) Vec<V>);

impl<V: Value<Planned = V>> Value for List<V> {
    as_written!();

    fn read(decoder: &mut Decoder, node: &Node) -> Option<Self> {
        let items = decoder.items(node)?;
        read_all(decoder, items).map(List)
    }

    fn write(&self) -> Yaml {
        self.0.iter().map(Value::write).collect()
    }

    fn form() -> String {
        format!("[{}, ...]", V::form())
    }

    fn schema(vocabulary: &Vocabulary) -> Json {
        schema::list(&V::schema(vocabulary))
    }
}

arguments! {
    /// Writes a key.
    pub(crate) struct Write, "a put" {
        /// key to write
        key: Key,
        /// value to write
        value: Text,
    }
}

arguments! {
    /// Writes a key if it holds an expected value.
    pub(crate) struct Swap, "a compare-and-swap" {
        /// key to compare and write
        key: Key,
        /// expected value; if omitted, the key must be absent
        expect: Option<Text>,
        /// value to write
        value: Text,
    }
}

arguments! {
    /// Reads a range at a past revision.
    pub(crate) struct PastRead, "a historical read" {
        /// key prefix
        prefix: Text,
        /// revision to read
        revision: Revision,
    }
}

arguments! {
    /// Deletes a range of keys.
    pub(crate) struct KeyRange, "a range delete" {
        /// start of the range, inclusive
        from: Key,
        /// end of the range, exclusive
        to: Key,
    }
    check |it, check| {
        if it.from.0 >= it.to.0 {
            let (from, to) = (&it.from.0, &it.to.0);
            check.error("", format!("`from` ({from}) must sort before `to` ({to})"));
        }
    }
}

arguments! {
    /// Reads a range at the latest or a past revision.
    pub(crate) struct RangeRead, "a read" {
        /// key prefix
        prefix: Text,
        /// revision to read; defaults to the latest
        revision: Option<Revision>,
    }
}

arguments! {
    /// Reads several ranges atomically, and then optionally writes a key.
    pub(crate) struct RangeReads, "reads" {
        /// ranges to read
        of: List<RangeRead>,
        /// write to apply after the reads
        put: Option<Write>,
        /// whether a node may respond from its local state, which can be stale
        serializable: bool = false,
    }
    check |it, check| {
        if it.of.0.is_empty() {
            check.error("", "`of` must list at least one range, such as [{ prefix: kv/ }]");
        }
        if it.put.is_some() && it.serializable {
            check.error("", "`put` cannot be combined with `serializable`; remove one of them");
        }
    }
}

arguments! {
    /// A transaction's condition on the value of one key.
    pub(crate) struct Comparison, "a comparison" {
        /// key to compare
        key: Key,
        /// expected value; if omitted, the key must be absent
        equals formerly "holds": Option<Text>,
    }
}

arguments! {
    /// Runs one of two branches atomically, depending on a list of comparisons.
    pub(crate) struct Transaction, "a transaction" {
        /// conditions to evaluate
        compare: List<Comparison> = List(vec![]),
        /// steps to run if all conditions hold
        then: List<Step> = List(vec![]),
        /// steps to run if a condition does not hold
        otherwise ["else"]: List<Step> = List(vec![]),
    }
    check |it, check| {
        for branch in [&it.then.0, &it.otherwise.0] {
            let mut written = LookupSet::default();
            let twice = branch
                .iter()
                .map(|step| &step.0)
                .find(|step| is_write(step) && !written.insert(step.key().to_string()));
            if let Some(step) = twice {
                let key = step.key();
                check.error("", format!("the key `{key}` is written twice in one transaction branch"));
            }
        }
        if it.then.0.is_empty() && it.otherwise.0.is_empty() {
            check.error("", "a transaction must have at least one step in `then` or `else`");
        }
    }
}

fn is_write(step: &TxnStep) -> bool {
    !matches!(step, TxnStep::Get { .. })
}

/// A step of a transaction.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct Step(pub(super) TxnStep);

const STEPS: [&str; 3] = ["get", "put", "delete"];

impl Value for Step {
    as_written!();

    fn read(decoder: &mut Decoder, node: &Node) -> Option<Self> {
        let mut fields = decoder.fields(node, "a step")?;
        let step = fields
            .one_of(decoder, &STEPS)
            .and_then(|(kind, node)| match kind {
                "get" => Key::read(decoder, node).map(|key| TxnStep::Get { key: key.0 }),
                "put" => Write::read(decoder, node).map(|put| TxnStep::Put {
                    key: put.key.0,
                    value: put.value.0,
                }),
                _ => Key::read(decoder, node).map(|key| TxnStep::Delete { key: key.0 }),
            });
        fields.finish(decoder);
        step.map(Step)
    }

    fn write(&self) -> Yaml {
        let (name, value) = match &self.0 {
            TxnStep::Get { key } => ("get", Key(key.clone()).write()),
            TxnStep::Put { key, value } => (
                "put",
                Write {
                    key: Key(key.clone()),
                    value: Text(value.clone()),
                }
                .write(),
            ),
            TxnStep::Delete { key } => ("delete", Key(key.clone()).write()),
        };
        single_entry(name, value)
    }

    fn form() -> String {
        "{ get: KEY }, { put: { key, value } } or { delete: KEY }".to_string()
    }

    fn schema(vocabulary: &Vocabulary) -> Json {
        let schemas = [
            ("get", Key::schema(vocabulary)),
            ("put", Write::schema(vocabulary)),
            ("delete", Key::schema(vocabulary)),
        ];
        let mut step = schema::closed(
            schemas
                .into_iter()
                .map(|(key, schema)| (key.to_string(), schema))
                .collect(),
            &[],
        );
        step["allOf"] = json!([schema::one_of(STEPS)]);
        step
    }
}
