//! Applies the rule for secrets to a service's variables, and reads the variables of any `.env` file.

use crate::read::{
    Project,
    dotenv::{self, Values},
    substitute::Substitution,
};
use squall_input::secrets::is_public;
use std::collections::BTreeSet;

/// Returns whether `value` is a part of the name of the project, of a service or of an image.
pub(crate) fn is_in_names(project: &Project, value: &str) -> bool {
    let services = project.root.entries_at("services").unwrap_or_default();
    let names = services
        .iter()
        .flat_map(|it| [Some(it.key.as_str()), it.text_at("image").ok().flatten()]);
    is_public(value, names.flatten().chain([&*project.name]))
}

/// Returns the names and the values in a `.env` file that any program may read. Such a file need not
/// follow Compose's syntax, so a name has each value that Compose, a shell or a library would give it.
pub fn dotenv_variables(bytes: &[u8]) -> Vec<(String, String)> {
    let decoded = squall_input::decode_lossy(bytes.to_vec());
    let text = decoded.map_or_else(|_| String::from_utf8_lossy(bytes).into(), |it| it.text);
    let text = text.replace("\r\n", "\n").replace('\r', "\n");
    let text = text.replace('\u{feff}', "");
    let outer = Substitution {
        get: &|_| None,
        on_unset: &|_| {},
    };
    let mut values = Values::new();
    let mut rest = &*text;
    // After an invalid line, a later value may still have several lines.
    while !rest.is_empty() {
        let statement = dotenv::statement(rest, &outer, &mut values);
        let next_line = rest.split_once('\n').map_or("", |it| it.1);
        rest = statement.unwrap_or(next_line).trim_start();
    }
    let mut all = Vec::from_iter(values);
    let mut seen = BTreeSet::from_iter(all.iter().cloned());
    let others = text.lines().flat_map(literal_readings);
    all.extend(others.filter(|variable| seen.insert(variable.clone())));
    all
}

/// Returns the assignments on a line, as the readers without escapes and substitutions see them.
fn literal_readings(line: &str) -> Vec<(String, String)> {
    let Some((before, value)) = line.split_once('=').filter(|it| !it.0.contains('#')) else {
        return vec![];
    };
    // A word such as `export` or `set` may come first.
    let name = before.split_whitespace().next_back().unwrap_or_default();
    let value = value.trim();
    let quote = value.chars().next().filter(|it| "\"'`".contains(*it));
    let readings = if let Some(quote) = quote {
        Vec::from_iter(value[1..].split_once(quote).map(|it| it.0))
    } else {
        let before_comment = value.split(" #").next().unwrap_or(value);
        // A shell ends the value at a space, if another assignment follows.
        let first_word = before_comment
            .split_once(' ')
            .filter(|it| it.1.contains('='));
        let mut readings = vec![before_comment];
        readings.extend(value.split_once('#').map(|it| it.0));
        readings.extend(first_word.map(|it| it.0));
        readings.extend(before_comment.strip_suffix(';'));
        // Such a value is the name of another variable.
        readings.retain(|it| !it.starts_with('$') || it.contains(char::is_lowercase));
        readings
    };
    let named = |value: &str| (name.to_string(), value.trim().to_string());
    readings.into_iter().map(named).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_value_is_read_however_the_file_was_saved() {
        for (text, expected) in [
            ("A=one two # why", "one two"),
            ("export A='one#$two' # why", "one#$two"),
            ("A = \"one\\\"two\"", "one\"two"),
            ("A=\"one$two\"", "one$two"),
            ("A=`one two`", "one two"),
            ("A=one\t# why", "one"),
            ("A=one#two", "one#two"),
            ("A=one\nA=two", "one"),
            ("A: one", "one"),
            ("export A=one B=two", "one"),
            ("declare -x A=one;", "one"),
            ("B=one\nA=${B}-two", "one-two"),
            ("if true; then\nA=\"one\ntwo\"\nfi", "one\ntwo"),
        ] {
            let marked = format!("\u{feff}{text}\n").replace('\n', "\r\n");
            let utf16 = Vec::from_iter(marked.encode_utf16().flat_map(u16::to_le_bytes));
            let after_latin1 = [b"# caf\xe9\n", text.as_bytes()].concat();
            for bytes in [text.as_bytes(), marked.as_bytes(), &utf16, &after_latin1] {
                let all = dotenv_variables(bytes);
                assert!(
                    all.contains(&("A".into(), expected.into())),
                    "{text}: {all:?}"
                );
            }
        }
    }
}
