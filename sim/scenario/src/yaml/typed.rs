//! A serde deserializer for the YAML tree. Scalars are parsed as the target type requires, and
//! errors have a source location.

use super::{
    decode::{Decoder, boolean},
    diagnostic::{Diagnostic, SourceLocation},
    emit::emit,
    node::{Kind, Node},
    tree::parse_tree,
};
use serde::{
    Serialize,
    de::{
        self, Deserialize, DeserializeOwned, DeserializeSeed, EnumAccess, IntoDeserializer,
        MapAccess, SeqAccess, VariantAccess, Visitor, value::StrDeserializer,
    },
    forward_to_deserialize_any,
};
use serde_yaml::Value as Yaml;
use squall_input::{excerpt, units::Decimal};
use std::fmt::{self, Display};

impl<S> Decoder<S> {
    /// Decodes a value with serde. A scalar is parsed as a number, a boolean or null if the target
    /// type requires one. If the type accepts any value, the scalar's text determines its type.
    pub fn typed<T: DeserializeOwned>(&mut self, node: &Node) -> Option<T> {
        match T::deserialize(NodeDeserializer(node)) {
            Ok(value) => Some(value),
            Err(error) => self.error(Diagnostic::new(
                error.place.unwrap_or(node.place),
                error.text,
            )),
        }
    }
}

/// Serializes a value as YAML for use in a `script` workload. Returns `None` if the YAML would not
/// be read back as an equal value.
pub fn as_written<T: Serialize + DeserializeOwned + PartialEq>(value: &T) -> Option<Yaml> {
    let yaml = serde_yaml::to_value(serde_json::to_value(value).ok()?).ok()?;
    let again = T::deserialize(NodeDeserializer(&parse_tree(&emit(&yaml)).ok()?)).ok()?;
    (again == *value).then_some(yaml)
}

/// A deserialization error, with its location once that is known.
#[derive(Debug)]
struct DeserializeError {
    place: Option<SourceLocation>,
    text: String,
}

impl DeserializeError {
    fn at(place: SourceLocation) -> impl FnOnce(DeserializeError) -> DeserializeError {
        move |error| DeserializeError {
            place: error.place.or(Some(place)),
            ..error
        }
    }
}

impl Display for DeserializeError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.text)
    }
}

impl std::error::Error for DeserializeError {}

impl de::Error for DeserializeError {
    fn custom<T: Display>(text: T) -> DeserializeError {
        DeserializeError {
            place: None,
            text: text.to_string(),
        }
    }
}

#[derive(Clone, Copy)]
struct NodeDeserializer<'n>(&'n Node);

fn is_null(node: &Node) -> bool {
    matches!(&node.kind, Kind::Scalar(text) if matches!(text.as_str(), "" | "~" | "null"))
}

impl<'n> NodeDeserializer<'n> {
    fn scalar(self) -> Option<&'n str> {
        if let Kind::Scalar(text) = &self.0.kind {
            Some(text)
        } else {
            None
        }
    }

    fn error(self, text: String) -> DeserializeError {
        DeserializeError {
            place: Some(self.0.place),
            text,
        }
    }

    fn describe(self) -> String {
        match &self.0.kind {
            Kind::Scalar(text) => format!("`{}`", excerpt(text)),
            Kind::List(_) => "a list".to_string(),
            Kind::Map(_) => "a mapping".to_string(),
        }
    }

    fn parsed<T: std::str::FromStr>(self, what: &str) -> Result<T, DeserializeError> {
        let grouped = |text: &str| {
            let (number, rest) = Decimal::split(text).ok()?;
            if !rest.is_empty() || !text.contains('_') {
                return None;
            }
            Some(number.whole()?.to_string())
        };
        let parsed = self
            .scalar()
            .and_then(|text| text.parse().ok().or_else(|| grouped(text)?.parse().ok()));
        parsed.ok_or_else(|| self.error(format!("{} is not {what}", self.describe())))
    }
}

/// Visits a scalar as the type that its text suggests.
fn visit_scalar<'de, V: Visitor<'de>>(
    text: &str,
    visitor: V,
) -> Result<V::Value, DeserializeError> {
    // Rust also parses words such as `inf` as floats.
    let is_numeric =
        text.starts_with(|first: char| first.is_ascii_digit() || "+-.".contains(first));
    if let Ok(flag) = text.parse() {
        visitor.visit_bool(flag)
    } else if let Ok(number) = text.parse() {
        visitor.visit_u64(number)
    } else if let Ok(number) = text.parse() {
        visitor.visit_i64(number)
    } else if is_numeric && let Ok(number) = text.parse() {
        visitor.visit_f64(number)
    } else {
        visitor.visit_str(text)
    }
}

macro_rules! numbers {
    ($($method:ident, $visit:ident, $what:literal;)*) => {$(
        fn $method<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, DeserializeError> {
            visitor.$visit(self.parsed($what)?).map_err(DeserializeError::at(self.0.place))
        }
    )*};
}

impl<'de> de::Deserializer<'de> for NodeDeserializer<'_> {
    type Error = DeserializeError;

    fn deserialize_any<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, DeserializeError> {
        let found = match &self.0.kind {
            _ if is_null(self.0) => visitor.visit_unit(),
            Kind::List(items) => visitor.visit_seq(Items(items.iter())),
            Kind::Map(entries) => visitor.visit_map(Entries {
                entries: entries.iter(),
                value: None,
            }),
            Kind::Scalar(text) => visit_scalar(text, visitor),
        };
        found.map_err(DeserializeError::at(self.0.place))
    }

    numbers! {
        deserialize_i8, visit_i8, "a number from -128 to 127";
        deserialize_i16, visit_i16, "a 16-bit integer";
        deserialize_i32, visit_i32, "a 32-bit integer";
        deserialize_i64, visit_i64, "a 64-bit integer";
        deserialize_u8, visit_u8, "a number from 0 to 255";
        deserialize_u16, visit_u16, "an unsigned 16-bit integer";
        deserialize_u32, visit_u32, "an unsigned 32-bit integer";
        deserialize_u64, visit_u64, "an unsigned 64-bit integer";
        deserialize_f32, visit_f32, "a number";
        deserialize_f64, visit_f64, "a number";
        deserialize_char, visit_char, "one character";
        deserialize_string, visit_string, "text";
    }

    fn deserialize_bool<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, DeserializeError> {
        let value = self
            .scalar()
            .and_then(boolean)
            .ok_or_else(|| self.error(format!("{} is not true or false", self.describe())))?;
        visitor
            .visit_bool(value)
            .map_err(DeserializeError::at(self.0.place))
    }

    fn deserialize_str<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, DeserializeError> {
        self.deserialize_string(visitor)
    }

    fn deserialize_identifier<V: Visitor<'de>>(
        self,
        visitor: V,
    ) -> Result<V::Value, DeserializeError> {
        self.deserialize_string(visitor)
    }

    fn deserialize_option<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, DeserializeError> {
        if is_null(self.0) {
            visitor.visit_none()
        } else {
            visitor.visit_some(self)
        }
    }

    fn deserialize_newtype_struct<V: Visitor<'de>>(
        self,
        _name: &'static str,
        visitor: V,
    ) -> Result<V::Value, DeserializeError> {
        visitor.visit_newtype_struct(self)
    }

    fn deserialize_enum<V: Visitor<'de>>(
        self,
        _name: &'static str,
        known: &'static [&'static str],
        visitor: V,
    ) -> Result<V::Value, DeserializeError> {
        let variant = match &self.0.kind {
            Kind::Scalar(_) => Variant {
                name: self.0,
                value: None,
            },
            Kind::Map(entries) if entries.len() == 1 => {
                let (name, value) = &entries[0];
                Variant {
                    name,
                    value: Some(value),
                }
            }
            _ => {
                return Err(self.error(format!(
                    "{} is not one of {}",
                    self.describe(),
                    known.join(", ")
                )));
            }
        };
        let place = variant.name.place;
        visitor
            .visit_enum(variant)
            .map_err(DeserializeError::at(place))
    }

    forward_to_deserialize_any! {
        bytes byte_buf unit unit_struct seq tuple tuple_struct map struct ignored_any i128 u128
    }
}

struct Items<'n>(std::slice::Iter<'n, Node>);

impl<'de> SeqAccess<'de> for Items<'_> {
    type Error = DeserializeError;

    fn next_element_seed<T: DeserializeSeed<'de>>(
        &mut self,
        seed: T,
    ) -> Result<Option<T::Value>, DeserializeError> {
        self.0
            .next()
            .map(|node| seed.deserialize(NodeDeserializer(node)))
            .transpose()
    }
}

struct Entries<'n> {
    entries: std::slice::Iter<'n, (Node, Node)>,
    value: Option<&'n Node>,
}

impl<'de> MapAccess<'de> for Entries<'_> {
    type Error = DeserializeError;

    fn next_key_seed<K: DeserializeSeed<'de>>(
        &mut self,
        seed: K,
    ) -> Result<Option<K::Value>, DeserializeError> {
        let Some((key, value)) = self.entries.next() else {
            return Ok(None);
        };
        self.value = Some(value);
        seed.deserialize(NodeDeserializer(key))
            .map(Some)
            .map_err(DeserializeError::at(key.place))
    }

    fn next_value_seed<T: DeserializeSeed<'de>>(
        &mut self,
        seed: T,
    ) -> Result<T::Value, DeserializeError> {
        seed.deserialize(NodeDeserializer(
            self.value
                .take()
                .expect("serde must request a mapping key before its value"),
        ))
    }
}

struct Variant<'n> {
    name: &'n Node,
    value: Option<&'n Node>,
}

impl<'de> EnumAccess<'de> for Variant<'_> {
    type Error = DeserializeError;
    type Variant = Self;

    fn variant_seed<T: DeserializeSeed<'de>>(
        self,
        seed: T,
    ) -> Result<(T::Value, Self), DeserializeError> {
        let name = NodeDeserializer(self.name).scalar().ok_or_else(|| {
            NodeDeserializer(self.name).error("expected the name of a variant".to_string())
        })?;
        let name: StrDeserializer<'_, DeserializeError> = name.into_deserializer();
        Ok((
            seed.deserialize(name)
                .map_err(DeserializeError::at(self.name.place))?,
            self,
        ))
    }
}

impl Variant<'_> {
    fn value(&self) -> Result<NodeDeserializer<'_>, DeserializeError> {
        self.value.map(NodeDeserializer).ok_or_else(|| {
            NodeDeserializer(self.name).error(format!(
                "{} needs arguments",
                NodeDeserializer(self.name).describe()
            ))
        })
    }
}

impl<'de> VariantAccess<'de> for Variant<'_> {
    type Error = DeserializeError;

    fn unit_variant(self) -> Result<(), DeserializeError> {
        self.value
            .map_or(Ok(()), |node| <()>::deserialize(NodeDeserializer(node)))
    }

    fn newtype_variant_seed<T: DeserializeSeed<'de>>(
        self,
        seed: T,
    ) -> Result<T::Value, DeserializeError> {
        seed.deserialize(self.value()?)
    }

    fn tuple_variant<V: Visitor<'de>>(
        self,
        _len: usize,
        visitor: V,
    ) -> Result<V::Value, DeserializeError> {
        de::Deserializer::deserialize_any(self.value()?, visitor)
    }

    fn struct_variant<V: Visitor<'de>>(
        self,
        _fields: &'static [&'static str],
        visitor: V,
    ) -> Result<V::Value, DeserializeError> {
        de::Deserializer::deserialize_any(self.value()?, visitor)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::collections::BTreeMap;

    #[derive(Debug, PartialEq, Serialize, serde::Deserialize)]
    #[serde(rename_all = "kebab-case", deny_unknown_fields)]
    enum Request {
        Look,
        Get(String),
        Put { key: String, value: Option<i32> },
        Move(u8, bool),
        Many(BTreeMap<String, Vec<f64>>),
    }

    fn read(text: &str) -> Result<Request, DeserializeError> {
        let node = parse_tree(text).expect("YAML");
        Request::deserialize(NodeDeserializer(&node))
    }

    #[test]
    fn serialized_values_round_trip() {
        for request in [
            Request::Look,
            Request::Get("5".to_string()),
            Request::Put {
                key: "true".to_string(),
                value: None,
            },
            Request::Put {
                key: "k".to_string(),
                value: Some(-3),
            },
            Request::Move(7, true),
            Request::Many([("a".to_string(), vec![1.0, -0.5])].into()),
        ] {
            let text = serde_yaml::to_string(&serde_json::to_value(&request).expect("JSON"))
                .expect("YAML");
            assert_eq!(read(&text).expect(&text), request, "{text}");
        }
    }

    #[test]
    fn errors_have_a_location() {
        for (text, line, column, part) in [
            (
                "put: { key: k, value: x }",
                1,
                23,
                "`x` is not a 32-bit integer",
            ),
            (
                "put:\n  key: k\n  colour: red",
                3,
                3,
                "unknown field `colour`",
            ),
            ("peek", 1, 1, "unknown variant `peek`"),
            ("? [put]\n: 1", 1, 3, "expected the name of a variant"),
            (
                "[1]",
                1,
                1,
                "a list is not one of look, get, put, move, many",
            ),
            ("put", 1, 1, "`put` needs arguments"),
            (
                "move: [300, true]",
                1,
                8,
                "`300` is not a number from 0 to 255",
            ),
        ] {
            let error = read(text).expect_err(text);
            let place = error.place.expect("the error has a location");
            assert_eq!(
                (place.line, place.column),
                (line, column),
                "{text}: {error}"
            );
            assert!(error.text.contains(part), "{text}: {error}");
        }
    }
}
