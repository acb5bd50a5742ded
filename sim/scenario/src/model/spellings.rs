//! Extends the JSON Schema with the alternative spellings that the decoder accepts for any key:
//! nulls, quoted numbers, `yes` for `true`, and keywords in any letter case.

use crate::values::patterns::NUMBER;
use serde_json::{Value as Json, json};

/// Extends a schema and all its subschemas to accept the other spellings that the decoder allows,
/// such as quoted numbers or `yes` for `true`.
pub(crate) fn widen(schema: &mut Json) {
    let items = |list: &Json| list.as_array().cloned().unwrap_or_default();
    let constraints = items(&schema["allOf"]);
    let mut required = items(&schema["required"]);
    // A required key with two spellings is required through `anyOf`.
    for spelling in constraints
        .iter()
        .flat_map(|constraint| items(&constraint["anyOf"]))
    {
        required.extend(items(&spelling["required"]));
    }
    // Alternatives such as `at` and `every` are required through `oneOf`.
    let is_alternative = constraints
        .iter()
        .any(|constraint| constraint.get("anyOf").is_none());
    for (key, property) in schema
        .get_mut("properties")
        .and_then(Json::as_object_mut)
        .into_iter()
        .flatten()
    {
        widen(property);
        if !required.iter().any(|name| name == key)
            && (!is_alternative || OPTIONAL.contains(&key.as_str()))
        {
            allow(property, "null");
        }
    }
    schema.get_mut("items").into_iter().for_each(widen);
    schema
        .get_mut("anyOf")
        .and_then(Json::as_array_mut)
        .into_iter()
        .flatten()
        .for_each(widen);
    let words: Vec<&str> = match (schema.get("enum"), schema.get("const")) {
        (Some(Json::Array(words)), _) => words.iter().filter_map(Json::as_str).collect(),
        (_, Some(Json::String(word))) => vec![word.as_str()],
        _ => vec![],
    };
    if !words.is_empty() {
        // The `enum` stays, because editors complete from it.
        let pattern = any_case(&words);
        return add_alternative(schema, json!({ "type": "string", "pattern": pattern }));
    }
    if let Some(number) = schema.get("const").and_then(Json::as_u64) {
        return add_alternative(
            schema,
            json!({ "type": "string", "pattern": format!(r"^\s*\+?0*{number}(\.0*)?\s*$") }),
        );
    }
    match schema.get("type").and_then(Json::as_str) {
        Some("integer") => {
            allow(schema, "string");
            schema["pattern"] = format!(r"^\s*{NUMBER}\s*$").into();
        }
        Some("boolean") => {
            allow(schema, "string");
            schema["pattern"] = any_case(&["true", "false", "yes", "no", "on", "off"]).into();
        }
        // A YAML reader takes free text such as `name: 2024` for a number.
        Some("string")
            if schema
                .get("pattern")
                .and_then(Json::as_str)
                .is_none_or(|pattern| pattern.contains("A-Za-z0-9")) =>
        {
            allow(schema, "number");
            allow(schema, "boolean");
        }
        Some("object") if required.is_empty() && !is_alternative => allow(schema, "null"),
        Some("array") if schema.get("minItems").is_none() => allow(schema, "null"),
        _ => {}
    }
}

/// The keys of a fault or a scripted operation that may be left out.
const OPTIONAL: [&str; 5] = ["id", "as", "repeat", "within", "client"];

/// Makes a schema accept one more JSON type.
fn allow(schema: &mut Json, name: &str) {
    match schema.get_mut("type") {
        Some(Json::Array(types)) if types.iter().any(|known| known == name) => {}
        Some(Json::Array(types)) => types.push(name.into()),
        Some(one) => *one = json!([one.take(), name]),
        None => add_alternative(schema, json!({ "type": name })),
    }
}

fn add_alternative(schema: &mut Json, alternative: Json) {
    if let Some(any) = schema.get_mut("anyOf").and_then(Json::as_array_mut) {
        return any.push(alternative);
    }
    let annotations = ["description", "deprecated", "deprecationMessage"]
        .map(|key| Some((key, schema.as_object_mut()?.remove(key)?)));
    *schema = json!({ "anyOf": [schema.take(), alternative] });
    for (key, value) in annotations.into_iter().flatten() {
        schema[key] = value;
    }
}

/// Returns a pattern that matches these words in any letter case, and accepts `_` in place of `-`.
/// JSON Schema patterns have no case-insensitive flag.
fn any_case(words: &[&str]) -> String {
    let class = |c: char| match c {
        '-' | '_' => "[-_]".to_string(),
        c if c.is_ascii_alphabetic() => {
            format!("[{}{}]", c.to_ascii_lowercase(), c.to_ascii_uppercase())
        }
        c if c.is_ascii_digit() => c.to_string(),
        _ => ".".to_string(),
    };
    format!(
        "^({})$",
        words
            .iter()
            .map(|word| word.chars().map(class).collect::<String>())
            .collect::<Vec<_>>()
            .join("|")
    )
}
