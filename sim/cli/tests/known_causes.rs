//! Tests of the entries that `night mark-known` derives from the causes and rates of stored sweeps.

use crate::support::{broken_store, expect_exit, squall, text};
use serde_json::{Value, json};
use std::{fs, path::Path};

/// Runs a command, checks its exit code and returns all of its output.
fn expect(dir: &Path, line: &str, code: i32) -> String {
    let output = squall(dir, &line.split(' ').collect::<Vec<_>>());
    expect_exit(&output, code) + &text(&output.stderr)
}

/// Replaces the records of the latest sweep with copies of `record`, one for each file. The loss of
/// that file is the run's cause.
fn set_causes(dir: &Path, record: &Value, files: &[&str]) {
    let line = |(seed, file): (usize, &&str)| {
        let mut record = record.clone();
        record["seed"] = seed.to_string().into();
        record["findings"][0]["cause"] = json!({
            "needs": ["power-loss"],
            "files": [format!("contents of {file}")],
            "extent": "complete",
            "runs": 1,
            "cpu_s": 0.0,
        });
        format!("{record}\n")
    };
    let lines = String::from_iter(files.iter().enumerate().map(line));
    fs::write(dir.join("reports/latest/records.jsonl"), lines).unwrap();
}

#[test]
fn each_bug_gets_one_draft_and_an_entry_that_covers_only_its_cause() {
    let temporary = tempfile::tempdir().unwrap();
    let dir = temporary.path();
    fs::write(dir.join("red.yaml"), broken_store("red", "world_seed: 1\n")).unwrap();
    // This test starts with an untested cause, and then supplies its own.
    expect(dir, "sweep red.yaml --count 1 --cause-share 0%", 1);
    let records = fs::read_to_string(dir.join("reports/latest/records.jsonl")).unwrap();
    let record: Value = serde_json::from_str(&records).unwrap();
    let mark = |name: &str, code| {
        let line = format!("night mark-known {name} --link T-1 --until 2999-01-01");
        expect(dir, &line, code)
    };
    assert!(mark("tickets --known-failures wide.yaml", 0).contains("warning: no tested cause"));
    assert!(mark("no-order-123abc", 2).contains("has the bug"));

    set_causes(dir, &record, &["db/*.log", "a, b: #c", "db/*.log"]);
    expect(dir, "night add --issues issues", 1);
    assert_eq!(fs::read_dir(dir.join("issues")).unwrap().count(), 2);
    mark("tickets", 0);
    mark("tickets", 0);
    mark("tickets --nights nights.jsonl", 0);
    insta::assert_snapshot!(fs::read_to_string(dir.join("known-failures.yaml")).unwrap());
    expect(dir, "night add", 0);
    fs::remove_file(dir.join("known-failures.yaml")).unwrap();
    expect(dir, "night add", 0);

    set_causes(dir, &record, &["db/*.log", "index"]);
    let table = expect(dir, "night add --issues new", 1);
    assert_eq!(fs::read_dir(dir.join("new")).unwrap().count(), 1, "{table}");
}

#[test]
#[cfg(all(target_os = "linux", target_arch = "x86_64"))]
fn the_entry_for_a_failed_check_covers_only_its_scenario() {
    let temporary = tempfile::tempdir().unwrap();
    let dir = temporary.path();
    let system = "format: 1\nname: s\nbinary: sh\nargs: [-c, 'echo up; exec sleep 1d']\n\
        ready: up\nchecks: { a: { run: ['false'] } }\n";
    fs::write(dir.join("system.yaml"), system).unwrap();
    let scenario = "format: 1\nname: first\nduration: 1s\ncluster: { nodes: 1 }\n";
    fs::write(dir.join("s.yaml"), scenario).unwrap();
    let sweep = "sweep s.yaml --system system.yaml --count 1 --cause-share 0%";
    expect(dir, sweep, 1);
    let records = fs::read_to_string(dir.join("reports/latest/records.jsonl")).unwrap();
    set_causes(dir, &serde_json::from_str(&records).unwrap(), &["log"]);
    let mark = "night mark-known no-panic/failed-check --link T-1 --until 2999-01-01";
    expect(dir, mark, 0);
    let list = fs::read_to_string(dir.join("known-failures.yaml")).unwrap();
    assert!(
        list.contains("cause:") && list.contains("scenario: first"),
        "{list}"
    );
}

#[test]
fn errors_in_a_cause_or_a_rate_have_a_location() {
    let dir = tempfile::tempdir().unwrap();
    for (keys, expected) in [
        ("about: x", "needs a `fingerprint` or a `cause`"),
        ("cause: { needs: kill }", "`manifestation`"),
        ("cause: { manifestation: a, place: log }", "a place such as"),
        (
            "cause: { manifestation: a, place: rule, needs: kill }",
            "cannot be combined",
        ),
        (
            "cause: { manifestation: a, files: log }",
            "contents of PATTERN",
        ),
        (
            "fingerprint: a, rates: [{ scenario: s, failed: 3, runs: 2 }]",
            "at most `runs`",
        ),
    ] {
        let list =
            format!("format: 1\nknown_failures:\n- {{ link: T, until: 2999-01-01, {keys} }}\n");
        fs::write(dir.path().join("list.yaml"), list).unwrap();
        let error = expect(dir.path(), "lint list.yaml", 65);
        assert!(
            error.contains("list.yaml:3:") && error.contains(expected),
            "{error}"
        );
    }
}
