//! A request body that is written as YAML and sent as JSON.

use super::text::{Escape, Fields, RequestText, placeholders};
use serde_json::{Value as Json, json};
use serde_yaml::Value as Yaml;
use squall_scenario::{
    Decoder, Vocabulary,
    language::{Value, as_written},
    yaml::{Diagnostic, Kind, Node},
};

/// A JSON value whose strings and keys have placeholders.
#[derive(Clone, Debug, PartialEq)]
pub enum JsonTemplate {
    /// A number, a boolean or null.
    Literal(Json),
    Text(RequestText),
    List(Vec<JsonTemplate>),
    Object(Vec<(RequestText, JsonTemplate)>),
}

impl JsonTemplate {
    pub(super) fn texts(&self) -> Vec<&RequestText> {
        match self {
            JsonTemplate::Literal(_) => vec![],
            JsonTemplate::Text(text) => vec![text],
            JsonTemplate::List(items) => items.iter().flat_map(Self::texts).collect(),
            JsonTemplate::Object(entries) => {
                let values = entries.iter().flat_map(|(_, value)| value.texts());
                entries.iter().map(|(key, _)| key).chain(values).collect()
            }
        }
    }

    /// Returns the JSON text. Keys keep their order.
    pub fn expand(&self, fields: &Fields) -> String {
        let string = |text: &RequestText| Json::from(text.expand(fields, Escape::None)).to_string();
        match self {
            JsonTemplate::Literal(value) => value.to_string(),
            JsonTemplate::Text(text) => match text.expand(fields, Escape::None).parse::<i64>() {
                Ok(number) if text.is_number() => number.to_string(),
                _ => string(text),
            },
            JsonTemplate::List(items) => {
                let items: Vec<String> = items.iter().map(|item| item.expand(fields)).collect();
                format!("[{}]", items.join(","))
            }
            JsonTemplate::Object(entries) => {
                let entry =
                    |(key, value): &(_, Self)| format!("{}:{}", string(key), value.expand(fields));
                let entries: Vec<String> = entries.iter().map(entry).collect();
                format!("{{{}}}", entries.join(","))
            }
        }
    }
}

/// Returns the value of an unquoted number, boolean or null. Quotes make a scalar longer in the
/// source than its text.
fn literal(node: &Node, text: &str) -> Option<Json> {
    if node.place.length > text.len().max(1) {
        return None;
    }
    match text {
        "" | "~" => Some(Json::Null),
        _ => serde_json::from_str(text).ok(),
    }
}

/// Returns the placeholder that YAML has read as a mapping, because it was not quoted.
fn unquoted_placeholder(entries: &[(Node, Node)]) -> Option<&str> {
    let [(key, value)] = entries else {
        return None;
    };
    let (Kind::Scalar(key), Kind::Scalar(value)) = (&key.kind, &value.kind) else {
        return None;
    };
    let is_field = placeholders().contains(&key.split(':').next()?);
    (is_field && ["", "~"].contains(&value.as_str())).then_some(key)
}

impl Value for JsonTemplate {
    as_written!();

    fn read(decoder: &mut Decoder, node: &Node) -> Option<Self> {
        match &node.kind {
            Kind::Scalar(text) => match literal(node, text) {
                Some(value) => Some(JsonTemplate::Literal(value)),
                None => RequestText::read(decoder, node).map(JsonTemplate::Text),
            },
            Kind::List(items) => {
                let items: Vec<_> = items.iter().map(|item| Self::read(decoder, item)).collect();
                items.into_iter().collect::<Option<_>>().map(Self::List)
            }
            Kind::Map(entries) => {
                if let Some(name) = unquoted_placeholder(entries) {
                    let message = format!("YAML reads `{{{name}}}` as a mapping");
                    let help = format!("put it in quotes: \"{{{name}}}\"");
                    return decoder.error(Diagnostic::new(node.place, message).help(help));
                }
                let entries = entries.iter().map(|(key, value)| {
                    RequestText::read(decoder, key).zip(Self::read(decoder, value))
                });
                let entries: Vec<_> = entries.collect();
                entries.into_iter().collect::<Option<_>>().map(Self::Object)
            }
        }
    }

    fn write(&self) -> Yaml {
        match self {
            JsonTemplate::Literal(value) => serde_yaml::to_value(value).unwrap_or_default(),
            JsonTemplate::Text(text) => text.write(),
            JsonTemplate::List(items) => items.iter().map(Value::write).collect(),
            JsonTemplate::Object(entries) => {
                let entries = entries.iter();
                Yaml::Mapping(
                    entries
                        .map(|(key, value)| (key.write(), value.write()))
                        .collect(),
                )
            }
        }
    }

    fn form() -> String {
        "any YAML value".to_string()
    }

    fn schema(_vocabulary: &Vocabulary) -> Json {
        json!({})
    }
}
