//! Helpers that build JSON Schemas (draft-07).

use crate::{
    vocabulary::{Argument, Vocabulary},
    yaml::Alias,
};
use serde_json::{Map, Value as Json, json};

/// Returns the schema of a mapping that allows only these keys.
pub fn closed(properties: Map<String, Json>, required: &[&str]) -> Json {
    json!({
        "type": "object",
        "properties": properties,
        "required": required,
        "additionalProperties": false,
    })
}

/// Returns the schema of a mapping with these arguments.
pub fn mapping(arguments: &[Argument], vocabulary: &Vocabulary) -> Json {
    let mut properties = Map::new();
    for argument in arguments {
        let mut schema = (argument.schema)(vocabulary);
        schema["description"] = format!("{}: {}", argument.form, argument.about).into();
        properties.insert(argument.name.to_string(), schema);
    }
    let needed: Vec<&str> = arguments
        .iter()
        .filter(|argument| argument.needed)
        .map(|argument| argument.name)
        .collect();
    closed(properties, &needed)
}

/// Makes the schema `mapping` also accept the old spelling (`original`) of a renamed key in place
/// of the current one (`standard`). The old spelling is marked as deprecated.
///
/// # Panics
/// Panics if `mapping` has no property named `standard`.
pub fn add_alias(mapping: &mut Json, Alias { original, standard }: Alias) {
    let mut property = mapping["properties"][standard].clone();
    assert!(property.is_object(), "the schema has no key `{standard}`");
    let notice = format!("Deprecated: write `{standard}`.");
    property["deprecated"] = true.into();
    // Editors that use VS Code's language server read this keyword instead.
    property["deprecationMessage"] = notice.as_str().into();
    property["description"] = notice.into();
    mapping["properties"][original] = property;
    mapping["dependencies"][original] = json!({ "not": { "required": [standard] } });

    if let Some(required) = mapping.get_mut("required").and_then(Json::as_array_mut)
        && let Some(index) = required.iter().position(|key| key == standard)
    {
        required.remove(index);
        let either = json!({ "anyOf": [{ "required": [standard] }, { "required": [original] }] });
        match &mut mapping["allOf"] {
            Json::Array(constraints) => constraints.push(either),
            none => *none = json!([either]),
        }
    }
}

/// Returns the schema of a value that is one of these keywords.
pub fn words<'w>(words: impl IntoIterator<Item = &'w str>) -> Json {
    json!({ "enum": words.into_iter().collect::<Vec<_>>() })
}

/// Returns a schema that accepts any of the `known` names, or any string if `known` is empty.
pub fn names(known: &[&str], about: &str) -> Json {
    match known {
        [] => json!({ "type": "string", "description": about }),
        known => json!({ "enum": known, "description": about }),
    }
}

/// Returns the schema of a list whose items match `of`.
pub fn list(of: &Json) -> Json {
    json!({ "type": "array", "items": of })
}

/// Returns the schema of a string that matches a regular expression.
pub fn pattern(pattern: &str) -> Json {
    json!({ "type": "string", "pattern": pattern })
}

/// Returns the schema of an integer from `min` to `max`, inclusive.
pub fn integer(min: u64, max: u64) -> Json {
    if max == u64::MAX {
        json!({ "type": "integer", "minimum": min })
    } else {
        json!({ "type": "integer", "minimum": min, "maximum": max })
    }
}

/// Returns a constraint that a mapping has exactly one of these keys.
pub fn one_of<'k>(keys: impl IntoIterator<Item = &'k str>) -> Json {
    json!({ "oneOf": keys.into_iter().map(|key| json!({ "required": [key] })).collect::<Vec<_>>() })
}

/// The maximum number of keywords that a description lists inline. Longer lists have their own
/// table in the reference manual.
const LISTED_WORDS_MAX: usize = 8;

/// Describes a choice of keywords, as in `both, to or from`. Returns `what` if there are too many
/// to list.
pub fn describe_choices<'w>(what: &str, words: impl Iterator<Item = &'w str>) -> String {
    let all: Vec<&str> = words.collect();
    match &all[..] {
        [] => String::new(),
        [one] => one.to_string(),
        many if many.len() > LISTED_WORDS_MAX => what.to_string(),
        [most @ .., last] => format!("{} or {last}", most.join(", ")),
    }
}
