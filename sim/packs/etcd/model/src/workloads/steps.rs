//! What the operations of a script are made of.

use crate::ops::Act;
use serde_json::{Value as Json, json};
use serde_yaml::{Mapping, Value as Yaml};
use squall_collections::LookupSet;
use squall_scenario::{
    Decoder, Vocabulary,
    language::{Value, arguments, as_written, schema},
    values::{AnyKey as Key, Number},
    yaml::Node,
};

/// A revision that is asked for.
pub(super) type Revision = Number<1, { u64::MAX >> 1 }>;

/// What a key holds, or how keys begin.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Text(pub(super) String);

impl Value for Text {
    as_written!();

    fn read(decoder: &mut Decoder, node: &Node) -> Option<Self> {
        decoder
            .text(node, "text")
            .map(|text| Text(text.to_string()))
    }

    fn write(&self) -> Yaml {
        self.0.as_str().into()
    }

    fn form() -> String {
        "text".to_string()
    }

    fn schema(_vocabulary: &Vocabulary) -> Json {
        json!({ "type": ["string", "number", "boolean"] })
    }
}

/// Several of the same.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct List<V>(pub(super) Vec<V>);

impl<V: Value<Planned = V>> Value for List<V> {
    as_written!();

    fn read(decoder: &mut Decoder, node: &Node) -> Option<Self> {
        let all: Vec<Option<V>> = decoder
            .items(node)?
            .iter()
            .map(|item| V::read(decoder, item))
            .collect();
        all.into_iter().collect::<Option<Vec<V>>>().map(List)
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
        /// which key
        key: Key,
        /// what it holds then
        value: Text,
    }
}

arguments! {
    /// Writes a key if it holds something.
    pub(crate) struct Swap, "a compare-and-swap" {
        /// which key
        key: Key,
        /// what it must hold; without it, it must be absent
        expect: Option<Text>,
        /// what it holds then
        value: Text,
    }
}

arguments! {
    /// Reads what was there.
    pub(crate) struct Past, "a read of the past" {
        /// how the keys begin
        prefix: Text,
        /// when
        revision: Revision,
    }
}

arguments! {
    /// Deletes keys.
    pub(crate) struct Stretch, "a deletion of a range" {
        /// the first key
        from: Key,
        /// the key behind the last one: it stays
        to: Key,
    }
    check |it, check| {
        if it.from.0 >= it.to.0 {
            check.wrong("", format!("no key lies between {} and {}", it.from.0, it.to.0));
        }
    }
}

arguments! {
    /// Reads a range, as it is or as it was.
    pub(crate) struct Look, "a read" {
        /// how the keys begin
        prefix: Text,
        /// when; without it, now
        revision: Option<Revision>,
    }
}

arguments! {
    /// Reads several ranges at once, and may write behind that.
    pub(crate) struct Looks, "reads" {
        /// what is read
        of: List<Look>,
        /// what is written behind
        put: Option<Write>,
        /// whether any node may answer from what it has
        serializable: bool = false,
    }
    check |it, check| {
        if it.of.0.is_empty() {
            check.wrong("", "reads of nothing: give `of` a range, as in [{ prefix: kv/ }]");
        }
        if it.put.is_some() && it.serializable {
            check.wrong("", "what writes is not serializable: leave out `put` or `serializable`");
        }
    }
}

arguments! {
    /// What a key must hold.
    pub(crate) struct Demand, "a compare" {
        /// which key
        key: Key,
        /// what it must hold; without it, it must be absent
        holds: Option<Text>,
    }
}

arguments! {
    /// One branch or the other.
    pub(crate) struct Transaction, "a transaction" {
        /// what decides
        compare: List<Demand> = List(vec![]),
        /// what is done if all of that holds
        then: List<Step> = List(vec![]),
        /// what is done otherwise
        otherwise ["else"]: List<Step> = List(vec![]),
    }
    check |it, check| {
        for branch in [&it.then.0, &it.otherwise.0] {
            let mut written = LookupSet::default();
            let twice = branch.iter().map(|step| &step.0).find(|act| act.leaves().is_some() && !written.insert(act.key().to_string()));
            if let Some(act) = twice {
                check.wrong("", format!("{} is written twice in one branch", act.key()));
            }
        }
        if it.then.0.is_empty() && it.otherwise.0.is_empty() {
            check.wrong("", "a transaction that does nothing: give `then` or `else` a step");
        }
    }
}

/// A step of a transaction.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct Step(pub(super) Act);

const STEPS: [&str; 3] = ["get", "put", "delete"];

impl Value for Step {
    as_written!();

    fn read(decoder: &mut Decoder, node: &Node) -> Option<Self> {
        let mut fields = decoder.fields(node, "a step")?;
        let act = fields
            .one_of(decoder, &STEPS)
            .and_then(|(kind, node)| match kind {
                "get" => Key::read(decoder, node).map(|key| Act::Get { key: key.0 }),
                "put" => Write::read(decoder, node).map(|put| Act::Put {
                    key: put.key.0,
                    value: put.value.0,
                }),
                _ => Key::read(decoder, node).map(|key| Act::Delete { key: key.0 }),
            });
        fields.done(decoder);
        act.map(Step)
    }

    fn write(&self) -> Yaml {
        let (name, value) = match &self.0 {
            Act::Get { key } => ("get", Key(key.clone()).write()),
            Act::Put { key, value } => (
                "put",
                Write {
                    key: Key(key.clone()),
                    value: Text(value.clone()),
                }
                .write(),
            ),
            Act::Delete { key } => ("delete", Key(key.clone()).write()),
        };
        [(Yaml::from(name), value)]
            .into_iter()
            .collect::<Mapping>()
            .into()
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
