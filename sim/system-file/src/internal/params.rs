//! The `params` of a system file.

use super::template::Values;
use super::values::{IDENTIFIER_HELP, KeyRule, List, Text, is_identifier};
use serde_json::{Value as Json, json};
use serde_yaml::Value as Yaml;
use squall_scenario::{
    Decoder, Params, Vocabulary,
    language::{Value, as_written},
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

/// The values that one parameter may have. The first is its default.
#[derive(Clone, Debug, PartialEq)]
pub struct Choices {
    pub(super) values: Vec<String>,
    pub(super) place: SourceLocation,
}

impl Value for Choices {
    as_written!();

    fn read(decoder: &mut Decoder, node: &Node) -> Option<Self> {
        let values = match node.kind {
            Kind::List(_) => List::<Text>::read(decoder, node)?.0,
            _ => vec![Text::read(decoder, node)?],
        };
        if values.is_empty() {
            let error = Diagnostic::new(node.place, "a parameter needs at least one value");
            return decoder.error(error.help("list the allowed values, with the default first"));
        }
        Some(Choices {
            values: values.into_iter().map(|it| it.0).collect(),
            place: node.place,
        })
    }

    fn write(&self) -> Yaml {
        self.values.clone().into()
    }

    fn form() -> String {
        "a value, or a list of values".to_string()
    }

    fn schema(_vocabulary: &Vocabulary) -> Json {
        let value = json!({ "type": ["string", "number", "boolean"] });
        json!({ "anyOf": [value, { "type": "array", "minItems": 1, "items": value }] })
    }
}

/// Adds the placeholder `{param.NAME}` for each parameter.
pub fn with_params(mut values: Values, params: &Params) -> Values {
    for (name, value) in params {
        values.insert(format!("param.{name}"), Ok(value.clone()));
    }
    values
}
