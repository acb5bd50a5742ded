//! Parses `.env` and the files of `env_file`. Errors never quote the text, which may be secret.

use super::substitute::Substitution;
use std::{collections::BTreeMap, path::Path};

pub(crate) type Values = BTreeMap<String, String>;

/// Adds the assignments in `text` to `values`. In substitutions, `outer` takes precedence over them.
pub(crate) fn parse(
    path: &Path,
    text: &str,
    outer: &Substitution<'_>,
    values: &mut Values,
) -> Result<(), String> {
    let mut rest = text.trim_start();
    while !rest.is_empty() {
        let after = statement(rest, outer, values).map_err(|problem| {
            let line = squall_input::position(text, text.len() - rest.len()).0;
            format!("{}:{line}: {problem}", path.display())
        })?;
        rest = after.trim_start();
    }
    Ok(())
}

/// Like [`parse`], for `format: raw`, which has neither quotes nor substitutions.
pub(crate) fn parse_raw(text: &str, outer: &Substitution<'_>, values: &mut Values) {
    for line in text
        .lines()
        .map(str::trim_start)
        .filter(|it| !it.starts_with(['#', '=']))
    {
        values.extend(match line.split_once('=') {
            Some((name, value)) => Some((name.to_string(), value.to_string())),
            None => (outer.get)(line).map(|value| (line.to_string(), value)),
        });
    }
}

fn split_line(text: &str) -> (&str, &str) {
    text.split_once('\n').unwrap_or((text, ""))
}

fn is_space(c: char) -> bool {
    c.is_whitespace() && c != '\n'
}

/// Reads a comment or an assignment, and returns the text after it.
pub(crate) fn statement<'t>(
    text: &'t str,
    outer: &Substitution<'_>,
    values: &mut Values,
) -> Result<&'t str, String> {
    if text.starts_with('#') {
        return Ok(split_line(text).1);
    }
    let text = text
        .strip_prefix("export")
        .filter(|it| it.starts_with(is_space))
        .unwrap_or(text);
    let (name, rest) = text.split_at(text.find(['=', ':', '\n']).unwrap_or(text.len()));
    let name = name.trim();
    if name.is_empty()
        || !name
            .chars()
            .all(|c| c.is_alphanumeric() || "_.-[]".contains(c))
    {
        return Err(
            "expected `NAME=value`, with a name of letters, digits, `_`, `.` or `-`".into(),
        );
    }
    let Some(rest) = rest.strip_prefix(['=', ':']) else {
        values.extend((outer.get)(name).map(|value| (name.to_string(), value)));
        return Ok(rest);
    };
    let get = |name: &str| (outer.get)(name).or_else(|| values.get(name).cloned());
    let substitution = Substitution {
        get: &get,
        on_unset: outer.on_unset,
    };
    let rest = rest.trim_start_matches(is_space);
    let (value, rest) = match rest.chars().next() {
        Some('\'') => quoted(&rest[1..], '\'')?,
        Some('"') => {
            let (value, rest) = quoted(&rest[1..], '"')?;
            (substitution.apply(&value)?, rest)
        }
        _ => {
            let (line, rest) = split_line(rest);
            let value = line.split_once(" #").map_or(line, |it| it.0);
            (substitution.apply(value.trim_end())?, rest)
        }
    };
    values.insert(name.to_string(), value);
    Ok(rest)
}

/// Returns the unescaped text up to the closing `quote`, and the text after it.
fn quoted(text: &str, quote: char) -> Result<(String, &str), String> {
    let (mut value, mut chars) = (String::new(), text.chars());
    while let Some(c) = chars.next() {
        if c == quote {
            return Ok((value, chars.as_str()));
        } else if c != '\\' {
            value.push(c);
            continue;
        }
        let Some(next) = chars.next() else { break };
        let octal = chars
            .as_str()
            .get(..3)
            .and_then(|it| u8::from_str_radix(it, 8).ok());
        match (next, "abfnrtv\\".find(next), octal) {
            _ if next == quote => value.push(quote),
            _ if quote == '\'' => value.extend([c, next]),
            (_, Some(index), _) => value.push(b"\x07\x08\x0c\n\r\t\x0b\\"[index].into()),
            ('$', ..) => value += "$$",
            ('0', _, Some(code)) => {
                value.push(code.into());
                chars.nth(2);
            }
            _ => value.extend([c, next]),
        }
    }
    Err(format!("the quotation mark {quote} is not closed"))
}
