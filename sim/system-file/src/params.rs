//! The `params` of a system file.

use super::template::Values;
use super::values::{IDENTIFIER_HELP, KeyRule, List, Text, is_identifier};
use serde_json::{Value as Json, json};
use serde_yaml::Value as Yaml;
use squall_scenario::{
    Decoder, Params, Vocabulary,
    language::{Value, arguments, as_written},
    yaml::{Diagnostic, Kind, Node, SourceLocation},
};

/// The keys of `params`.
#[derive(Clone, Debug, PartialEq)]
pub struct ParamName;

impl KeyRule for ParamName {
    const WHAT: &str = "`params`";

    fn violation(key: &str) -> Option<String> {
        (!is_identifier(key))
            .then(|| format!("this is not a valid name for a parameter: {IDENTIFIER_HELP}"))
    }
}

arguments! {
    /// A parameter whose value a search draws.
    struct Varied, "a parameter" {
        /// the values, with the default first. The service must be correct with each
        vary: List<Text>,
    }
}

/// The values that one parameter may have. The first is its default.
#[derive(Clone, Debug, PartialEq)]
pub struct Choices {
    pub(super) values: Vec<String>,
    /// Those of them that plans and reports must not have.
    pub(super) secret: Vec<String>,
    /// True if a search draws the value.
    pub(super) is_varied: bool,
    pub(super) place: SourceLocation,
}

impl Value for Choices {
    as_written!();

    fn read(decoder: &mut Decoder, node: &Node) -> Option<Self> {
        let is_varied = matches!(node.kind, Kind::Map(_));
        let values = match node.kind {
            Kind::Map(_) => Varied::read(decoder, node)?.vary.0,
            Kind::List(_) => List::<Text>::read(decoder, node)?.0,
            _ => vec![Text::read(decoder, node)?],
        };
        if is_varied && values.len() < 2 {
            let error = Diagnostic::new(node.place, "`vary` needs at least two values");
            return decoder.error(error.help("list the default, and then the values to try"));
        }
        if values.is_empty() {
            let error = Diagnostic::new(node.place, "a parameter needs at least one value");
            return decoder.error(error.help("list the allowed values, with the default first"));
        }
        Some(Choices {
            values: values.into_iter().map(|it| it.0).collect(),
            secret: Vec::new(),
            is_varied,
            place: node.place,
        })
    }

    fn write(&self) -> Yaml {
        let values = Yaml::from(self.values.clone());
        if self.is_varied {
            Yaml::Mapping([("vary".into(), values)].into_iter().collect())
        } else {
            values
        }
    }

    fn form() -> String {
        "a value, a list of values, or `{ vary: LIST }`".to_string()
    }

    fn schema(_vocabulary: &Vocabulary) -> Json {
        let value = json!({ "type": ["string", "number", "boolean"] });
        let list = json!({ "type": "array", "minItems": 1, "items": value });
        let varied = json!({
            "type": "object",
            "properties": { "vary": { "type": "array", "minItems": 2, "items": value } },
            "required": ["vary"],
            "additionalProperties": false,
        });
        json!({ "anyOf": [value, list, varied] })
    }
}

/// Adds the placeholder `{param.NAME}` for each parameter. `params` must be
/// [revealed](crate::Document::revealed).
pub fn with_params(mut values: Values, params: &Params) -> Values {
    for (name, value) in params {
        values.insert(format!("param.{name}"), Ok(value.clone()));
    }
    values
}
