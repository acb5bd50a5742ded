//! Released flags are accepted, and released JSON keys are emitted.

use super::{NEW, OLD, documents, fixture, read, stored};
use crate::support::{ends, squall, text};
use serde_json::{Value, json};
use std::fs;

#[test]
fn released_flags_are_accepted() {
    let dir = tempfile::tempdir().unwrap();
    // `--help` stops the parser only after it has accepted every earlier flag and value.
    let parse = |line: &str| {
        squall(
            dir.path(),
            &line
                .split(' ')
                .skip(1)
                .chain(["--help"])
                .collect::<Vec<_>>(),
        )
    };
    for release in [OLD, NEW] {
        let flags = fs::read_to_string(fixture(release, "flags.txt")).unwrap();
        let lines: Vec<&str> = flags
            .lines()
            .filter(|line| line.starts_with("squall "))
            .collect();
        assert!(lines.len() > 25, "{release}");
        for line in lines {
            let out = parse(line);
            assert!(
                out.status.success(),
                "{release}: {line}: {}",
                text(&out.stderr)
            );
        }
    }
    for wrong in [
        "squall run --no-such-flag",
        "squall check --time-limit soon",
        "squall list nothing",
    ] {
        ends(&parse(wrong), 2);
    }
}

/// Whether `value` has a value of this JSON type at a path such as `.failures[].kinds.*.ok`.
fn has(value: &Value, path: &str, kind: &str) -> bool {
    if let Some(rest) = path.strip_prefix("[]") {
        return value
            .as_array()
            .is_some_and(|all| all.iter().any(|item| has(item, rest, kind)));
    }
    if let Some(path) = path.strip_prefix('.') {
        let (key, rest) = path.split_at(path.find(['.', '[']).unwrap_or(path.len()));
        return value.as_object().is_some_and(|all| {
            all.iter()
                .any(|(name, item)| (key == "*" || key == name) && has(item, rest, kind))
        });
    }
    let actual = match value {
        Value::Null => "null",
        Value::Bool(_) => "boolean",
        Value::Number(_) => "number",
        Value::String(_) => "string",
        Value::Array(_) => "array",
        Value::Object(_) => "object",
    };
    kind == "any" || kind == actual
}

#[test]
fn a_missing_key_or_another_type_is_noticed() {
    let value = json!({ "runs": [{ "kinds": { "get": { "ok": 1 } } }], "none": [] });
    assert!(has(&value, ".runs[].kinds.*.ok", "number"));
    for (path, kind) in [
        (".runs[].kinds.*.ok", "string"),
        (".runs[].kinds.*.fail", "any"),
        (".none[].ok", "any"),
    ] {
        assert!(!has(&value, path, kind), "{path} {kind}");
    }
}

fn keys_are_emitted(release: &str) {
    let (dir, steps) = (
        stored(release),
        fs::read_to_string(fixture(release, "json-keys.txt")).unwrap(),
    );
    let (mut step, mut output, mut errors, mut values) = ("", String::new(), String::new(), None);
    let (mut checked, mut missing) = (0, vec![]);
    for line in steps.lines().filter(|line| !line.starts_with('#')) {
        if let Some(args) = line.strip_prefix("squall ") {
            let out = squall(dir.path(), &args.split(' ').collect::<Vec<_>>());
            (step, output, errors, values) = (line, text(&out.stdout), text(&out.stderr), None);
        } else if let Some(path) = line.strip_prefix("file ") {
            (step, output, values) = (line, read(&dir, path), None);
        } else {
            let (path, kind) = line.trim().split_once(' ').unwrap();
            assert!(!output.is_empty(), "{step}: {errors}");
            checked += 1;
            if !values
                .get_or_insert_with(|| documents(&output))
                .iter()
                .any(|value| has(value, path, kind))
            {
                missing.push(format!("{step}: {path} ({kind})"));
            }
        }
    }
    assert!(
        checked > 200 && missing.is_empty(),
        "{checked} keys of {release} checked; missing:\n{}",
        missing.join("\n")
    );
}

#[test]
fn json_keys_of_1657bdb_are_emitted() {
    keys_are_emitted(OLD);
}

#[test]
fn json_keys_of_6ceb66f_are_emitted() {
    keys_are_emitted(NEW);
}
