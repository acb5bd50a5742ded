//! Tests the results that 9fb6c684 stored: a history of format 8, records of format 3 with an omitted
//! check, a violation of `never` without its step, and a portable export without its secret.

use super::{
    EIGHTH, documents, json, read, stdout, stored, unpack,
    whole::{
        assert_contains, assert_failure_is_read_whole, assert_history_is_read_whole,
        assert_record_is_read_whole,
    },
};
use crate::support::{binary, expect_exit};
use std::process::Command;

const SYSTEM: &str = "--system guarded.yaml";

#[test]
fn a_request_that_timed_out_is_read_whole() {
    let dir = stored(EIGHTH);
    assert!(read(&dir, "kept-run-timed-out/history.jsonl").contains(r#""result":"timed-out""#));
    assert_history_is_read_whole(&dir, "kept-run-timed-out", "etcd", 5);
    stdout(&dir, "check kept-run-timed-out/history.jsonl", 0);
}

#[test]
fn a_sweep_with_an_omitted_check_still_passes_and_names_it() {
    let dir = stored(EIGHTH);
    for mut record in documents(&read(&dir, "sweep-down/records.jsonl")) {
        // The reader adds the name of the check to this reason.
        let claim = record["claims"]["error-level-skipped"].as_object_mut();
        let reason = claim.unwrap().remove("reason").unwrap();
        assert_eq!(reason, "a member was down or damaged");
        assert_record_is_read_whole(&record);
    }
    let line = "in 2 valid runs, the level of errors was not checked, because a member was down or damaged";
    assert!(stdout(&dir, "merge sweep-down", 0).contains(line));
}

#[test]
fn a_sweep_keeps_its_bug_and_its_known_failure() {
    let dir = stored(EIGHTH);
    let records = documents(&read(&dir, "sweep-frozen/records.jsonl"));
    records.iter().for_each(assert_record_is_read_whole);
    assert_failure_is_read_whole(&read(&dir, "sweep-frozen/frozen/0/cause/failure.json"));
    let recorded = &documents(&read(&dir, "sweep-frozen.json"))[0];
    let merged = json(&dir, "merge sweep-frozen", 1);
    for path in ["/records_digest", "/claims", "/bugs/0/id", "/bugs/0/cause"] {
        let now = merged.pointer(path).expect(path);
        assert_contains(now, recorded.pointer(path).expect(path), path);
    }
    let known = "merge sweep-frozen --known-failures known/frozen.yaml";
    // These records leave the failed step open, as they did in their release.
    assert!(stdout(&dir, known, 4).contains("TICKET-11"));
}

#[cfg(all(target_os = "linux", target_arch = "x86_64"))]
#[test]
#[ignore = "sweeps a program; CI runs it"]
fn a_known_failure_and_a_regression_match_a_violation_that_now_names_its_step() {
    let dir = stored(EIGHTH);
    let sweep = format!("sweep frozen.yaml --count 2 {SYSTEM}");
    assert!(stdout(&dir, &sweep, 1).contains("never/missed-write-acknowledged/during-pause"));
    let known = format!("{sweep} --known-failures known/frozen.yaml");
    assert!(stdout(&dir, &known, 0).contains("TICKET-11"));
    let verify = format!("verify regressions-never/frozen-kept.yaml {SYSTEM}");
    assert!(stdout(&dir, &verify, 1).contains("NOT FIXED"));
}

#[cfg(all(target_os = "linux", target_arch = "x86_64"))]
#[test]
fn a_portable_export_replays_with_its_secret() {
    let dir = unpack(EIGHTH, "stored.tar.gz");
    let mut replay = Command::new(binary());
    replay
        .args(["replay", "--run-programs", "portable.zip"])
        .env("DB_PASSWORD", "dummy-value-1")
        .env("XDG_CACHE_HOME", dir.path())
        .current_dir(&dir);
    assert!(expect_exit(&replay.output().unwrap(), 1).contains("during-pause"));
}

#[test]
#[ignore = "lints six systems"]
fn system_files_with_built_in_clients_accept_their_scenarios() {
    let dir = unpack(EIGHTH, "systems.tar.gz");
    for store in ["galera", "garage", "minio", "valkey"] {
        let system = format!("--system systems/stores/{store}.yaml");
        stdout(
            &dir,
            &format!("lint systems/stores/scenarios/calm.yaml {system}"),
            0,
        );
    }
    for name in ["postgresql", "redis"] {
        let system = format!("--system systems/{name}/system.yaml");
        stdout(&dir, &format!("lint systems/{name}/scenarios {system}"), 0);
    }
}
