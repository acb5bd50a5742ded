//! Tests that a sweep without a budget in seconds does not depend on the number of its jobs. More jobs
//! than cores also make its runs end in another order, as a loaded computer does.

use crate::support::{broken_store, expect_exit, quick, squall};
use serde_json::Value;
use std::{fs, path::Path};

/// Removes the values that are measured.
fn without_measurements(value: &mut Value) {
    match value {
        Value::Object(keys) => {
            keys.retain(|key, _| !["cpu_s", "rss_mb", "made"].contains(&&**key));
            keys.values_mut().for_each(without_measurements);
        }
        Value::Array(items) => items.iter_mut().for_each(without_measurements),
        _ => {}
    }
}

fn directories(dir: &Path) -> Vec<String> {
    let mut all = vec![];
    for entry in fs::read_dir(dir)
        .unwrap()
        .flatten()
        .filter(|it| it.path().is_dir())
    {
        let name = entry.file_name().into_string().unwrap();
        all.extend(
            directories(&entry.path())
                .iter()
                .map(|it| format!("{name}/{it}")),
        );
        all.push(name);
    }
    all.sort();
    all
}

/// Returns the records of a sweep, its bugs and the directories that it has saved.
fn sweep(dir: &Path, line: &str, code: i32) -> (Vec<Value>, Value, Vec<String>) {
    let args = Vec::from_iter(line.split(' ').chain(["--json"]));
    let summary = expect_exit(&squall(dir, &args), code);
    let latest = fs::canonicalize(dir.join("reports/latest")).unwrap();
    let parse = |json: &str| {
        let name = latest.file_name().unwrap().to_str().unwrap();
        let mut value = serde_json::from_str(&json.replace(name, "latest")).unwrap();
        without_measurements(&mut value);
        value
    };
    let records = fs::read_to_string(latest.join("records.jsonl")).unwrap();
    let bugs = parse(&summary)["bugs"].take();
    (
        records.lines().map(parse).collect(),
        bugs,
        directories(&latest),
    )
}

/// Asserts that one job and several give the same sweep, and returns its records.
fn assert_same(dir: &Path, line: &str, jobs: u32, code: i32) -> Vec<Value> {
    let [alone, parallel] = [1, jobs].map(|it| sweep(dir, &format!("{line} --jobs {it}"), code));
    assert_eq!(alone, parallel);
    alone.0
}

fn count(records: &[Value], pointer: &str) -> usize {
    let has = |record: &&Value| record.pointer(pointer).is_some_and(|it| !it.is_null());
    records.iter().filter(has).count()
}

#[test]
#[ignore = "slow; CI runs it"]
fn the_built_in_cluster_has_the_same_examples_causes_and_saved_runs() {
    let dir = tempfile::tempdir().unwrap();
    crate::support::write_short_first(dir.path());
    let line = "sweep first.yaml --bug stale-read --count 8 --cheap-repeats";
    let records = assert_same(dir.path(), line, 4, 1);
    let saved = count(&records, "/kept");
    assert!(
        saved >= 3 && count(&records, "/findings/0/cause") > saved,
        "{records:?}"
    );
}

#[test]
fn a_limit_discards_the_runs_that_had_started_beyond_it() {
    let dir = tempfile::tempdir().unwrap();
    fs::write(dir.path().join("a.yaml"), quick("a", "")).unwrap();
    fs::write(dir.path().join("b.yaml"), broken_store("b", "")).unwrap();
    let line = "sweep a.yaml b.yaml --max-fail 1 --cause-share 0%";
    let records = assert_same(dir.path(), line, 6, 1);
    assert_eq!(count(&records, "/kept"), 1);
}

#[test]
fn a_budget_of_work_ends_at_the_same_seed_and_can_be_renewed() {
    let dir = tempfile::tempdir().unwrap();
    fs::write(dir.path().join("a.yaml"), quick("a", "")).unwrap();
    let work = |records: &[Value]| records.iter().map(|it| it["work"].as_u64().unwrap()).sum();
    let line = "sweep a.yaml --recheck 0% --count";
    let three: u64 = work(&sweep(dir.path(), &format!("{line} 3"), 0).0);
    let records = assert_same(
        dir.path(),
        &format!("{line} 50 --budget {three}-units"),
        6,
        0,
    );
    assert_eq!(records.len(), 3);
    let runs = |line: &str| {
        let summary = expect_exit(&squall(dir.path(), &Vec::from_iter(line.split(' '))), 0);
        serde_json::from_str::<Value>(&summary).unwrap()["scenarios"][0]["runs"].take()
    };
    assert_eq!(runs("sweep --resume --json"), 3);
    assert_eq!(runs("sweep --resume --json --budget 1-unit"), 4);
}

#[cfg(all(target_os = "linux", target_arch = "x86_64"))]
#[test]
#[ignore = "slow; CI runs it"]
fn a_binary_has_the_same_examples_causes_and_saved_runs() {
    use crate::causes::{POWER_LOSS, project};
    let keys = [
        ("a", "k1"),
        ("b", "k2"),
        ("c", "k1"),
        ("d", "k2"),
        ("e", "k1"),
        ("f", "k3"),
    ];
    let project = project(&keys.map(|(name, key)| (name, key, POWER_LOSS)));
    project.system("setup: []");
    let line = "sweep plans --system system.yaml --cheap-repeats";
    let records = assert_same(project.path(), line, 4, 1);
    assert!(
        count(&records, "/findings/0/cause") >= 5 && count(&records, "/kept") < 5,
        "{records:?}"
    );
}

#[cfg(all(target_os = "linux", target_arch = "x86_64"))]
#[test]
#[ignore = "slow; CI runs it"]
fn pairs_have_the_same_examples_and_saved_runs() {
    let project = crate::requests::bank("POST /transfers");
    let records = assert_same(project.path(), "sweep s.yaml --set bug=lost-update", 3, 1);
    assert!(
        count(&records, "/kept") > 0 && count(&records, "/endpoints") > 1,
        "{records:?}"
    );
}
