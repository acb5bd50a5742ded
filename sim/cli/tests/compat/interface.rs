//! Tests that the flags of earlier releases are still accepted, and that their JSON keys are still
//! emitted.

use super::{FIRST, FOURTH, SECOND, THIRD, compile_programs, documents, fixture, read, stored};
use crate::support::{expect_exit, root, squall, text};
use serde_json::{Value, json};
use std::{fs, path::Path};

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
    for release in [FIRST, SECOND, THIRD, FOURTH] {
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
        expect_exit(&parse(wrong), 2);
    }
}

#[test]
fn renamed_flags_and_commands_keep_their_old_spellings() {
    let dir = tempfile::tempdir().unwrap();
    let run = |line: &str| squall(dir.path(), &line.split(' ').collect::<Vec<_>>());
    // Each case has a command, the current spelling, an old spelling, and the flag's value.
    for (command, current, old, value) in [
        ("run", "--save", "--keep", ""),
        ("replay", "--save", "--keep", ""),
        ("replay", "--causes-of", "--led-to", " c1"),
        ("sweep", "--sensitivity", "--bites", ""),
        ("sweep", "--sensitivity", "--expect-detection", ""),
        ("check", "--nil-means-absent", "--nil-is-seen", ""),
        ("init", "--path", "--squall", " dir"),
        ("night init", "--scheduler", "--engine", " cron"),
        ("night init", "--squall", "--binary", " x"),
        ("night init", "--budget", "--time-budget", " 1h"),
        ("bisect", "--squall", "--binary", " x"),
        ("check", "--budget", "--time-limit", " 1s"),
        ("sweep", "--budget", "--time-budget", " 1h"),
        ("sweep", "--run-timeout", "--timeout", " 1m"),
        ("test", "--simulated-timeout", "--timeout", " 1m"),
        ("verify", "--count", "--timings", " 5"),
        ("night add", "--nights", "--history", " a.jsonl"),
        ("night mark-known", "--nights", "--history", " a.jsonl"),
    ] {
        expect_exit(&run(&format!("{command} {old}{value} --help")), 0);
        // Giving both spellings repeats one argument, which shows that they mean the same.
        let both = run(&format!("{command} {current}{value} {old}{value}"));
        expect_exit(&both, 2);
        let error = text(&both.stderr);
        assert!(
            error.contains(&format!("argument '{current}")) && error.contains("multiple times"),
            "{command} {old}: {error}"
        );
    }
    for (current, old) in [
        ("night mark-known", "night know"),
        ("night mark-known", "night acknowledge"),
        ("bench simulator", "bench world"),
    ] {
        let help = |command: &str| expect_exit(&run(&format!("{command} --help")), 0);
        assert_eq!(help(old), help(current), "{old}");
    }
}

/// Returns whether `value` contains a value of the JSON type `kind` at `path`. An example of a path
/// is `.failures[].kinds.*.ok`.
fn has_path(value: &Value, path: &str, kind: &str) -> bool {
    if let Some(rest) = path.strip_prefix("[]") {
        return value
            .as_array()
            .is_some_and(|all| all.iter().any(|item| has_path(item, rest, kind)));
    }
    if let Some(path) = path.strip_prefix('.') {
        let (key, rest) = path.split_at(path.find(['.', '[']).unwrap_or(path.len()));
        return value.as_object().is_some_and(|all| {
            all.iter()
                .any(|(name, item)| (key == "*" || key == name) && has_path(item, rest, kind))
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
    assert!(has_path(&value, ".runs[].kinds.*.ok", "number"));
    for (path, kind) in [
        (".runs[].kinds.*.ok", "string"),
        (".runs[].kinds.*.fail", "any"),
        (".none[].ok", "any"),
    ] {
        assert!(!has_path(&value, path, kind), "{path} {kind}");
    }
}

fn keys_are_emitted(release: &str) {
    let checked = check_keys(release, &fixture(release, "json-keys.txt"));
    assert!(checked > 200, "{checked} keys of {release} were checked");
}

/// Runs the steps of `listing` among a release's stored files, and returns the number of its keys,
/// which must all be present.
fn check_keys(release: &str, listing: &Path) -> usize {
    let (dir, steps) = (stored(release), fs::read_to_string(listing).unwrap());
    compile_programs(&dir);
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
                .any(|value| has_path(value, path, kind))
            {
                missing.push(format!("{step}: {path} ({kind})"));
            }
        }
    }
    assert!(missing.is_empty(), "missing:\n{}", missing.join("\n"));
    checked
}

#[test]
fn json_keys_of_1657bdb_are_emitted() {
    keys_are_emitted(FIRST);
}

#[test]
fn json_keys_of_6ceb66f_are_emitted() {
    keys_are_emitted(SECOND);
}

#[test]
fn json_keys_of_eedefd9c_are_emitted() {
    keys_are_emitted(THIRD);
}

#[test]
fn json_keys_of_3c40734a_are_emitted() {
    keys_are_emitted(FOURTH);
}

#[test]
#[ignore = "slow; CI runs it"]
fn listed_json_keys_are_emitted() {
    assert!(check_keys(FOURTH, &root().join(".ci/api/json-keys.txt")) > 0);
}
