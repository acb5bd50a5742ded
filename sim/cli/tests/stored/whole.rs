//! Assertions that reading a stored file loses nothing.

use super::{documents, read};
use crate::support::{PACKS, text};
use serde_json::Value;
use squall_report::{FailureSummary, RunResult};
use tempfile::TempDir;

pub(super) fn yaml(source: &str) -> Value {
    serde_yaml::from_str(source).unwrap()
}

/// Asserts that `now` has every value of `recorded`. Its objects may have further keys.
pub(super) fn assert_contains(now: &Value, recorded: &Value, path: &str) {
    match (now, recorded) {
        (Value::Object(_), Value::Object(entries)) => {
            for (key, value) in entries {
                assert_contains(&now[key], value, &format!("{path}.{key}"));
            }
        }
        (Value::Array(all), Value::Array(items)) if all.len() == items.len() => {
            for (index, item) in items.iter().enumerate() {
                assert_contains(&all[index], item, &format!("{path}[{index}]"));
            }
        }
        _ => assert_eq!(now, recorded, "{path}"),
    }
}

/// Asserts that a record is written back with all its values, and with the current names of its
/// violations.
pub(super) fn assert_record_is_read_whole(record: &Value) {
    let result = RunResult::from_line(record.to_string().as_bytes()).unwrap();
    let mut expected = record.as_object().unwrap().clone();
    expected.remove("format");
    // Releases stored the former names in `broken` and `fingerprint`.
    if let Some(former) = expected.remove("broken") {
        expected.entry("violations").or_insert(former);
    }
    if let Some(current) = record.get("standard_fingerprint") {
        expected.insert("fingerprint".to_string(), current.clone());
    }
    // Releases repeated the coverage in `sometimes`, where the key of a goal contains its name.
    let repeated = expected.remove("sometimes").unwrap_or_default();
    for key in repeated
        .as_object()
        .into_iter()
        .flat_map(|goals| goals.keys())
    {
        let mut goals = result.coverage.iter();
        let is_kept = goals.any(|goal| !goal.name.is_empty() && key.contains(&goal.name));
        assert!(is_kept, "the goal `{key}` is lost");
    }
    let written = documents(&result.to_line()).remove(0);
    assert_contains(&written, &Value::Object(expected), "record");
}

/// Asserts the same for the violations in the text of a `failure.json`.
pub(super) fn assert_failure_is_read_whole(source: &str) {
    let mut expected = documents(source).remove(0)["violations"].take();
    for violation in expected.as_array_mut().unwrap() {
        let violation = violation.as_object_mut().unwrap();
        // Releases before 9fb6c684 stored the former name in `kind`.
        if let Some(current) = violation.remove("standard_kind") {
            violation.insert("kind".to_string(), current);
        }
        // Releases wrote this constant for their predecessors.
        violation.remove("faults_seem_unrelated");
    }
    let written = FailureSummary::from_json(source).unwrap().to_json();
    assert_contains(
        &documents(&written)[0]["violations"],
        &expected,
        "violations",
    );
}

/// Asserts that the history of a saved run has this many notices, and is written back with all its
/// values.
pub(super) fn assert_history_is_read_whole(dir: &TempDir, run: &str, system: &str, notices: usize) {
    let source = read(dir, &format!("{run}/history.jsonl"));
    let pack = PACKS.iter().find(|pack| pack.name() == system).unwrap();
    let history = squall_history::read_jsonl(source.as_bytes(), pack.dialect()).unwrap();
    let typed = history.iter().filter_map(|entry| entry.what.notice());
    assert_eq!(typed.count(), notices, "{run}");
    let mut written = Vec::new();
    squall_history::write_jsonl(history.iter(), &mut written).unwrap();
    let entries = |text: &str| Value::from(&documents(text)[1..]);
    assert_contains(&entries(&text(&written)), &entries(&source), run);
}
