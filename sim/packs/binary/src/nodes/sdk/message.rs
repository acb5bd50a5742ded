//! Parses the messages of the SDKs' protocol.

use serde_json::{Deserializer, Value};
use squall_history::assertions::{Facts, escape, short_message};

/// The number of characters that an error shows of a message or a value.
const EXCERPT_MAX: usize = 80;

#[derive(Debug, PartialEq)]
pub(super) enum Message {
    Assertion(Assertion),
    Event(String),
    SetupComplete,
    /// A warning or an error of the SDK itself.
    Diagnostic(String),
    /// The SDK's version, or a hint for the search.
    Other,
}

#[derive(Debug, PartialEq)]
pub(super) struct Assertion {
    pub(super) message: String,
    pub(super) facts: Facts,
    pub(super) has_failed: bool,
    /// `FILE:LINE`. Like `function`, it is printable and may be empty.
    pub(super) location: String,
    pub(super) function: String,
    pub(super) details: Value,
}

/// Returns the first `limit` characters of `text` as one printable line.
pub(super) fn excerpt(text: &str, limit: usize) -> String {
    match text.char_indices().nth(limit) {
        Some((end, _)) => escape(&text[..end]) + "...",
        None => escape(text),
    }
}

/// Returns the messages in one line, and an error with its fix for each that is malformed.
pub(super) fn parse(line: &[u8]) -> Vec<Result<Message, String>> {
    let text = String::from_utf8_lossy(line);
    let text = text.trim_start_matches('\u{feff}');
    if line.is_empty() {
        return vec![Err(
            "it is empty or unreadable. Pass a JSON object and its length".to_string(),
        )];
    }
    let invalid = |problem: &str| {
        Err(format!(
            "`{}` {problem}. Write one JSON object per line, in UTF-8",
            excerpt(text, EXCERPT_MAX)
        ))
    };
    let mut messages = Vec::new();
    for value in Deserializer::from_str(text).into_iter::<Value>() {
        match value {
            Ok(Value::Object(entries)) => {
                messages.extend(entries.into_iter().map(|(key, body)| interpret(&key, body)));
            }
            Ok(_) => messages.push(invalid("is not an object")),
            Err(error) => {
                messages.push(invalid(&format!("is not JSON: {error}")));
                break;
            }
        }
    }
    messages
}

fn interpret(key: &str, body: Value) -> Result<Message, String> {
    let is_reserved = key.to_ascii_lowercase().starts_with("antithesis");
    let is_assertion = ["assert_type", "hit", "condition"]
        .iter()
        .all(|name| body.get(name).is_some());
    Ok(match key {
        "antithesis_assert" => Message::Assertion(assertion(body)?),
        // The TypeScript SDK sends the status without an object around it.
        "antithesis_setup" if body == "complete" => Message::SetupComplete,
        "antithesis_setup" => field(key, &body, "status", "\"complete\"", |status| {
            (status == "complete").then_some(Message::SetupComplete)
        })?,
        "antithesis_error" | "antithesis_warning" => {
            Message::Diagnostic(excerpt(&format!("{key}: {body}"), 500))
        }
        _ if is_assertion || (key == "assert_type" && body.is_string()) => {
            return Err(format!(
                "an assertion has the top-level key `{}`. Put its fields in `antithesis_assert`",
                excerpt(key, EXCERPT_MAX)
            ));
        }
        _ if is_reserved => Message::Other,
        _ => Message::Event(short_message(key)),
    })
}

fn field<'v, T>(
    key: &str,
    body: &'v Value,
    name: &str,
    expected: &str,
    read: impl FnOnce(&'v Value) -> Option<T>,
) -> Result<T, String> {
    read(&body[name]).ok_or_else(|| {
        let found = body.get(name).map_or("missing".to_string(), |value| {
            excerpt(&value.to_string(), EXCERPT_MAX)
        });
        format!("`{key}.{name}` is {found}. Set it to {expected}")
    })
}

/// Requires only the fields that decide the result, so that a flaw in another hides no failure.
fn assertion(mut body: Value) -> Result<Assertion, String> {
    const KEY: &str = "antithesis_assert";
    const TYPES: &str = "\"always\", \"sometimes\" or \"reachability\"";
    let message = field(KEY, &body, "message", "a string", |value| {
        value.as_str().or(body["id"].as_str())
    })?;
    let flag = |name| field(KEY, &body, name, "true or false", Value::as_bool);
    let kind = field(KEY, &body, "assert_type", TYPES, |value| {
        value
            .as_str()
            .filter(|kind| ["always", "sometimes", "reachability"].contains(kind))
    })?;
    let is_hit = flag("hit")?;
    let (has_failed, is_reached) = match kind {
        _ if !is_hit => (false, false),
        "always" => (!flag("condition")?, true),
        "sometimes" => (false, flag("condition")?),
        _ => (!flag("must_hit")?, true),
    };
    let is_required = !is_reached && (kind == "sometimes" || flag("must_hit")?);
    let place = &body["location"];
    let text = |name| excerpt(place[name].as_str().unwrap_or_default(), 200);
    Ok(Assertion {
        message: short_message(message),
        facts: Facts::ASSERTION
            | Facts::REQUIRED.when(is_required)
            | Facts::EVALUATED.when(is_hit)
            | Facts::FAILED_OPTIONAL.when(has_failed && body["must_hit"] == false)
            | Facts::REACHED.when(is_reached),
        has_failed,
        location: match (text("file"), place["begin_line"].as_u64()) {
            (file, Some(line @ 1..)) if !file.is_empty() => format!("{file}:{line}"),
            (file, _) => file,
        },
        function: text("function"),
        details: body["details"].take(),
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn parse_assertion(fields: &str) -> Result<Assertion, String> {
        let line = format!(r#"{{"antithesis_assert":{{"message":"m",{fields}}}}}"#);
        parse(line.as_bytes())
            .remove(0)
            .map(|message| match message {
                Message::Assertion(assertion) => assertion,
                other => panic!("{other:?}"),
            })
    }

    #[test]
    fn only_a_false_always_and_a_reached_unreachable_fail() {
        for (kind, must_hit, failing) in [
            ("always", true, [true, false]),
            ("always", false, [true, false]),
            ("sometimes", true, [false; 2]),
            ("reachability", true, [false; 2]),
            ("reachability", false, [true; 2]),
        ] {
            for (condition, fails) in [false, true].into_iter().zip(failing) {
                let fields = format!(
                    r#""assert_type":"{kind}","must_hit":{must_hit},"condition":{condition}"#
                );
                let [declared, hit] = [false, true]
                    .map(|hit| parse_assertion(&format!(r#"{fields},"hit":{hit}"#)).unwrap());
                assert_eq!(
                    (declared.has_failed, hit.has_failed),
                    (false, fails),
                    "{fields}"
                );
                assert_eq!(
                    declared.facts,
                    Facts::ASSERTION | Facts::REQUIRED.when(must_hit)
                );
                assert_eq!(
                    hit.facts.has(Facts::REACHED),
                    condition || kind != "sometimes"
                );
            }
        }
    }

    #[test]
    fn details_that_are_not_json_make_the_message_invalid() {
        let deep = "[".repeat(9_999) + &"]".repeat(9_999);
        for details in ["NaN", "-Infinity", "1e999", r#""\udc80""#, &deep] {
            for condition in [false, true] {
                let fields = format!(
                    r#""details":{details},"assert_type":"always","hit":true,"condition":{condition}"#
                );
                let error = parse_assertion(&fields).unwrap_err();
                assert!(error.contains("is not JSON"), "{error}");
                assert!(error.contains("column"), "{error}");
            }
        }
    }

    #[test]
    fn errors_name_the_field_or_the_position() {
        for (fields, expected) in [
            (
                r#""assert_type":"always","hit":true,"condition":"false""#,
                "condition` is \"false\"",
            ),
            (r#""assert_type":"always""#, "hit` is missing"),
            (r#""assert_type":"alway""#, "assert_type` is \"alway\""),
            ("oops", "column 37"),
        ] {
            let error = parse_assertion(fields).unwrap_err();
            assert!(error.contains(expected), "{error}");
        }
        for line in [
            "",
            "[1]",
            r#"{"assert_type":"always"}"#,
            r#"{"antithesis_setup":{}}"#,
            r#"{"antithesis_setup":"failed"}"#,
        ] {
            assert!(parse(line.as_bytes())[0].is_err(), "{line}");
        }
    }

    #[test]
    fn the_setup_message_has_two_forms() {
        for body in [r#"{"status":"complete","details":null}"#, r#""complete""#] {
            let line = format!(r#"{{"antithesis_setup":{body}}}"#);
            assert_eq!(parse(line.as_bytes()), [Ok(Message::SetupComplete)]);
        }
    }

    #[test]
    fn a_line_may_have_a_bom_a_carriage_return_and_several_objects() {
        let events = ["a", "b"].map(|name| Ok(Message::Event(name.into())));
        assert_eq!(parse("\u{feff}{\"a\":{}} {\"b\":1}\r".as_bytes()), events);
    }
}
