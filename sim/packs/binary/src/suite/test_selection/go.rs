//! Selects a test of a Go test binary, within the user's own `-test.run`.

use regex_lite::{Regex, escape};
use squall_scenario::LIST_TESTS;

pub(super) fn arguments(given: &[String], name: &str) -> Vec<String> {
    let (mut pattern, mut others, mut given) = ("", Vec::new(), given.iter());
    while let Some(arg) = given.next() {
        let flag = arg.trim_start_matches('-');
        match flag.strip_prefix("test.run=") {
            Some(value) => pattern = value,
            None if flag == "test.run" => pattern = given.next().map_or("", String::as_str),
            None => others.push(arg.clone()),
        }
    }
    let alternatives = split(pattern, '|').into_iter();
    let alternatives = alternatives.map(|it| it.split_at(split(it, '/')[0].len()));
    let selection = if name == LIST_TESTS {
        let tests = Vec::from_iter(alternatives.map(|(test, _)| format!("({test})")));
        format!("-test.list={}", tests.join("|"))
    } else {
        let is_excluded = |test| Regex::new(test).is_ok_and(|it| !it.is_match(name));
        let exact = format!("^{}$", escape(name));
        let own = alternatives.filter(|it| !is_excluded(it.0));
        let own = own.map(|(_, subtests)| format!("{exact}{subtests}"));
        let joined = own.reduce(|a, b| format!("{a}|{b}"));
        format!("-test.run={}", joined.unwrap_or(exact))
    };
    // Go ignores the flags that follow another argument.
    others.insert(0, selection);
    others
}

/// Splits a pattern at each `separator` outside brackets, as the package `testing` does.
fn split(pattern: &str, separator: char) -> Vec<&str> {
    let (mut classes, mut groups, mut is_escaped) = (0u32, 0, false);
    let parts = pattern.split(|c| {
        match c {
            _ if std::mem::take(&mut is_escaped) => return false,
            '\\' => is_escaped = true,
            '[' => classes += 1,
            ']' => classes = classes.saturating_sub(1),
            '(' if classes == 0 => groups += 1,
            ')' if classes == 0 => groups -= 1,
            _ => {}
        }
        c == separator && classes == 0 && groups == 0
    });
    parts.collect()
}
