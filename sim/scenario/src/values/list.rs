//! Lists of values.

use crate::{
    Decoder, Vocabulary,
    language::{Value, as_written, read_all, schema},
    yaml::{Diagnostic, Node},
};
use serde_json::{Value as Json, json};
use serde_yaml::Value as Yaml;

/// A list, which is empty if its key is omitted.
#[derive(Clone, Debug, PartialEq)]
pub struct List<V>(pub Vec<V>);

impl<V: Value> Value for List<V> {
    as_written!();

    fn absent() -> Option<Self> {
        Some(List(Vec::new()))
    }

    fn read(decoder: &mut Decoder, node: &Node) -> Option<Self> {
        let items = decoder.items(node)?;
        read_all(decoder, items).map(List)
    }

    fn write(&self) -> Yaml {
        self.0.iter().map(Value::write).collect()
    }

    fn form() -> String {
        format!("a list, each {}", V::form())
    }

    fn schema(vocabulary: &Vocabulary) -> Json {
        schema::list(&V::schema(vocabulary))
    }
}

/// A list without duplicates.
#[derive(Clone, Debug, PartialEq)]
pub struct UniqueList<V>(pub Vec<V>);

impl<V: Value<Planned = V>> Value for UniqueList<V> {
    as_written!();

    fn absent() -> Option<Self> {
        Some(UniqueList(vec![]))
    }

    fn read(decoder: &mut Decoder, node: &Node) -> Option<Self> {
        let mut all: Vec<V> = Vec::new();
        for item in decoder.items(node)? {
            let name = V::read(decoder, item)?;
            if all.contains(&name) {
                let text = crate::yaml::flow(&name.write());
                return decoder.error(Diagnostic::new(
                    item.place,
                    format!("`{text}` is listed twice"),
                ));
            }
            all.push(name);
        }
        Some(UniqueList(all))
    }

    fn write(&self) -> Yaml {
        self.0.iter().map(Value::write).collect()
    }

    fn form() -> String {
        format!("a list, each {}", V::form())
    }

    fn schema(vocabulary: &Vocabulary) -> Json {
        json!({ "type": "array", "uniqueItems": true, "items": V::schema(vocabulary) })
    }
}

/// A [`UniqueList`] that needs at least one keyword.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct Set<W>(pub(crate) Vec<W>);

impl<W: Value<Planned = W>> Value for Set<W> {
    as_written!();

    fn read(decoder: &mut Decoder, node: &Node) -> Option<Self> {
        UniqueList::read(decoder, node).map(|list| Set(list.0))
    }

    fn write(&self) -> Yaml {
        self.0.iter().map(Value::write).collect()
    }

    fn form() -> String {
        UniqueList::<W>::form()
    }

    fn schema(vocabulary: &Vocabulary) -> Json {
        let mut schema = UniqueList::<W>::schema(vocabulary);
        schema["minItems"] = 1.into();
        schema
    }
}
