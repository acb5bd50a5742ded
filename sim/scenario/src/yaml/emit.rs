//! Prints compact YAML, in which any value that fits on one line is written in flow style.
//!
//! ```text
//!   faults:
//!     - id: partition-1
//!       at: 2s
//!       partition: { isolate: leader, for: 1s }
//! ```
//!
//! serde_yaml prints each list item on its own line, which would make plans pages long. Strings
//! that a YAML parser could take for another type are quoted.

use serde_yaml::Value;

/// The maximum width of a line in flow style.
const COLUMNS: usize = 120;

/// Formats a mapping as a YAML document.
pub(crate) fn emit(value: &Value) -> String {
    let mut out = String::new();
    block(value, 0, false, &mut out);
    out
}

/// `are_steps` is true for the list under `steps`.
fn block(value: &Value, indent: usize, are_steps: bool, out: &mut String) {
    let pad = " ".repeat(indent);
    match value {
        Value::Mapping(map) if !map.is_empty() => {
            for (key, value) in map {
                let key = scalar(key);
                // For readability, top-level lists of mappings always use block style.
                let spread = indent == 0
                    && value
                        .as_sequence()
                        .is_some_and(|items| items.iter().any(Value::is_mapping));
                entry(&format!("{pad}{key}:"), value, indent, spread, out);
            }
        }
        Value::Sequence(items) if !items.is_empty() => {
            for item in items {
                let line = flow(item);
                // A fault uses block style, but a step or an operation of a script stays on one line.
                let is_fault = indent <= 2
                    && !are_steps
                    && item
                        .as_mapping()
                        .is_some_and(|map| map.len() > 1 && map.values().any(Value::is_mapping));
                if line.len() + indent + 2 <= COLUMNS && !is_fault {
                    out.push_str(&format!("{pad}- {line}\n"));
                    continue;
                }
                let mut inner = String::new();
                block(item, indent + 2, false, &mut inner);
                out.push_str(&format!(
                    "{pad}- {}",
                    &inner[(indent + 2).min(inner.len())..]
                ));
            }
        }
        other => out.push_str(&format!("{pad}{}\n", flow(other))),
    }
}

fn entry(head: &str, value: &Value, indent: usize, spread: bool, out: &mut String) {
    let line = flow(value);
    let simple = !matches!(value, Value::Mapping(_) | Value::Sequence(_));
    if simple || (!spread && head.len() + 1 + line.len() <= COLUMNS) {
        out.push_str(&format!("{head} {line}\n"));
    } else {
        out.push_str(&format!("{head}\n"));
        block(value, indent + 2, head == "steps:", out);
    }
}

/// Formats a value on one line, in YAML's flow style.
pub fn flow(value: &Value) -> String {
    match value {
        Value::Mapping(map) if map.is_empty() => "{}".to_string(),
        Value::Mapping(map) => {
            let entries: Vec<String> = map
                .iter()
                .map(|(key, value)| format!("{}: {}", scalar(key), flow(value)))
                .collect();
            format!("{{ {} }}", entries.join(", "))
        }
        Value::Sequence(items) => format!(
            "[{}]",
            items.iter().map(flow).collect::<Vec<_>>().join(", ")
        ),
        other => scalar(other),
    }
}

fn scalar(value: &Value) -> String {
    match value {
        Value::Null => "null".to_string(),
        Value::Bool(b) => b.to_string(),
        Value::Number(n) => n.to_string(),
        Value::String(text) if is_plain(text) => text.clone(),
        Value::String(text) => quoted(text),
        Value::Sequence(_) | Value::Mapping(_) | Value::Tagged(_) => {
            unreachable!("not a scalar: {value:?}")
        }
    }
}

/// Returns whether every YAML parser reads this text as a string even without quotes.
fn is_plain(text: &str) -> bool {
    let safe =
        |c: char| c.is_ascii_alphanumeric() || matches!(c, '-' | '_' | '.' | '/' | ' ' | '%');
    let first = text.chars().next().is_some_and(|c| c.is_ascii_alphabetic());
    let number = text.starts_with(|c: char| c.is_ascii_digit())
        && text.ends_with(|c: char| c.is_ascii_alphabetic() || c == '%');
    let words = ["null", "true", "false", "yes", "no", "on", "off", "y", "n"];
    let exponent = number && text.contains(['e', 'E', 'x', 'o', '_']);
    let spaced = text.contains(' ') && (text.ends_with(' ') || text.contains(" -"));
    (first || number)
        && !exponent
        && !spaced
        && text.chars().all(safe)
        && !words.contains(&text.to_ascii_lowercase().as_str())
}

/// Returns the text in double quotes, with YAML's escapes.
fn quoted(text: &str) -> String {
    let mut out = String::from("\"");
    for c in text.chars() {
        match c {
            '"' => out.push_str("\\\""),
            '\\' => out.push_str("\\\\"),
            '\n' => out.push_str("\\n"),
            '\t' => out.push_str("\\t"),
            c if (c as u32) < 0x100 && c.is_control() => {
                out.push_str(&format!("\\x{:02x}", c as u32))
            }
            c if matches!(c as u32, 0x2028 | 0x2029 | 0xfeff | 0xfffe | 0xffff) => {
                out.push_str(&format!("\\u{:04x}", c as u32))
            }
            c => out.push(c),
        }
    }
    out.push('"');
    out
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn emitted_strings_round_trip() {
        let texts = [
            "n1",
            "1.5s",
            "250ms",
            "3%",
            "1/8",
            "yes",
            "No",
            "null",
            "~",
            "",
            "0",
            "12",
            "1e3",
            "0x10",
            "1_000",
            ".5",
            "-",
            "- a",
            "a: b",
            "a #b",
            "{",
            "[n1]",
            "'",
            "\"",
            "a\\b",
            "line\nline",
            "tab\there",
            "*x",
            "&x",
            "!x",
            "|",
            ">",
            "@",
            "`",
            "\u{7}",
            "é",
            "日本",
            "\u{2028}",
            "a ",
            " a",
            "kv/1",
            "c1-5.2",
            "64KiB/s",
            "y",
            "on",
            "=",
            "2026-01-01",
            "1:20",
            "k</script>",
            "]]>",
            "::error::",
            "1s..2s",
            "leader-changed",
        ];
        for text in texts {
            let value: Value = [
                ("key", Value::from(text)),
                (text, Value::from(vec![Value::from(text)])),
            ]
            .into_iter()
            .map(|(key, value)| (Value::from(key), value))
            .collect::<serde_yaml::Mapping>()
            .into();
            let written = emit(&value);
            let back: Value = serde_yaml::from_str(&written)
                .unwrap_or_else(|error| panic!("{text:?}: {error}\n{written}"));
            assert_eq!(back, value, "{text:?}:\n{written}");
            let tree = crate::yaml::parse_tree(&written)
                .unwrap_or_else(|error| panic!("{text:?}: {error:?}\n{written}"));
            let crate::yaml::Kind::Map(entries) = tree.kind else {
                panic!("{written}")
            };
            assert_eq!(
                entries[0].1.kind,
                crate::yaml::Kind::Scalar(text.to_string()),
                "{written}"
            );
        }
    }
}
