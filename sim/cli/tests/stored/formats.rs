//! Tests that the formats which 75e0ba9b introduced are read without losing anything.

use super::{
    FIFTH, compile_programs, documents, json, read, stdout, stored, unpack,
    whole::{
        assert_contains, assert_failure_is_read_whole, assert_history_is_read_whole,
        assert_record_is_read_whole,
    },
};
use crate::support::{expect_exit, squall, text};
use serde_json::Value;
use std::fs;

#[test]
fn histories_of_version_7_keep_their_notices() {
    let dir = stored(FIFTH);
    for (run, system, notices) in [
        ("kept-run", "etcd", 4),
        ("kept-run-commands", "generic", 9),
        ("kept-run-test", "generic", 1),
    ] {
        let source = read(&dir, &format!("{run}/history.jsonl"));
        assert!(source.starts_with("{\"squall_history\":7}\n"));
        assert_history_is_read_whole(&dir, run, system, notices);
    }
}

#[test]
fn samples_give_the_rate_before_a_fix() {
    let dir = stored(FIFTH);
    let store = &documents(&read(&dir, "kept-run-primary-backup/plan.min.samples.json"))[0];
    let results = store["samples"][0]["sample"]["results"].as_array().unwrap();
    results.iter().for_each(assert_record_is_read_whole);
    // The plan's comments have the rate too.
    let path = "kept-run-primary-backup/plan.min.yaml";
    let plan = read(&dir, path);
    fs::write(
        dir.path().join(path),
        &plan[plan.find("format: 1").unwrap()..],
    )
    .unwrap();
    let verify = format!("verify {path} --count 1 --jobs 1");
    let rate = json!({ "failed": 20, "timings": 20 });
    assert_eq!(json(&dir, &verify, 1)["before"], rate);
    fs::remove_file(dir.path().join(path).with_extension("samples.json")).unwrap();
    assert_ne!(json(&dir, &verify, 1)["before"], rate);
}

#[test]
fn stored_causes_keep_their_details_and_bug_ids() {
    let dir = stored(FIFTH);
    documents(&read(&dir, "sweep-causes/records.jsonl"))
        .iter()
        .for_each(assert_record_is_read_whole);
    let source = read(&dir, "sweep-causes/unsynced/0/cause/failure.json");
    assert!(source.contains("tested_cause"));
    assert_failure_is_read_whole(&source);

    let recorded = &documents(&read(&dir, "sweep-causes.json"))[0];
    let merged = json(&dir, "merge sweep-causes", 1);
    for index in 0..2 {
        for key in ["id", "tested", "count", "runs", "cause", "symptoms"] {
            assert_contains(
                &merged["bugs"][index][key],
                recorded["bugs"][index].get(key).unwrap(),
                key,
            );
        }
    }
    assert_only_the_marked_bug_is_known(&json(
        &dir,
        "merge sweep-causes --known-failures known/causes.yaml",
        1,
    ));
}

#[test]
#[ignore = "finds two causes, with dozens of runs of a program"]
fn released_bug_ids_and_known_failures_cover_their_bugs_in_a_new_sweep() {
    let dir = stored(FIFTH);
    compile_programs(&dir);
    let sweep = "sweep buffered.yaml unsynced.yaml --count 1 --jobs 1 --system files.yaml \
        --known-failures known/causes.yaml";
    let expected = json!({
        "known_failures": [{ "bug": "missed-write-34534d", "link": "TICKET-5" }],
        "bugs": [{ "scenario": "buffered" }],
    });
    assert_contains(&json(&dir, sweep, 1), &expected, "sweep");
    // The release had another id for this bug.
    let mark = "night mark-known missed-write-d95f76 --link T-1 --until 2999-01-01 \
        --known-failures known/causes.yaml";
    stdout(&dir, mark, 0);
    assert_eq!(json(&dir, sweep, 0)["known_runs"], 2);
    let alone = "sweep unsynced.yaml --count 1 --system files.yaml --no-known-failures";
    assert_eq!(json(&dir, alone, 1)["bugs"][0]["id"], "missed-write-34534d");
}

fn assert_only_the_marked_bug_is_known(sweep: &Value) {
    let expected = json!({
        "known_failures": [{ "bug": "missed-write-34534d", "link": "TICKET-5" }],
        "bugs": [{ "id": "missed-write-d95f76" }],
    });
    assert_contains(sweep, &expected, "sweep");
}

#[test]
fn a_project_file_supplies_the_system_and_the_scenarios() {
    let dir = stored(FIFTH);
    let below = dir.path().join("starter/scenarios");
    assert_eq!(
        expect_exit(&squall(&below, &["lint"]), 0),
        "3 files, 0 errors\n"
    );
}

#[test]
#[ignore = "sweeps a program, and finds a cause"]
fn a_project_file_enables_cheap_repeats() {
    let dir = stored(FIFTH);
    compile_programs(&dir);
    let project = dir.path().join("starter");
    for (from, to) in [
        ("files", "files"),
        ("files.yaml", "system.yaml"),
        ("buffered.yaml", "buffered.yaml"),
    ] {
        fs::copy(dir.path().join(from), project.join(to)).unwrap();
    }
    expect_exit(
        &squall(&project, &["sweep", "buffered.yaml", "--count", "1"]),
        1,
    );
    let sweep = &documents(&read(&dir, "starter/reports/latest/sweep.json"))[0];
    assert_eq!(sweep["options"]["causes"]["cheap_repeats"], true);
}

#[test]
fn system_files_from_compose_still_match_their_sources() {
    for (dir, project) in [
        (stored(FIFTH), "compose"),
        (unpack(FIFTH, "systems.tar.gz"), "systems/tickets"),
    ] {
        let project = dir.path().join(project);
        let warnings = || text(&crate::compose::squall(&project, &["lint"]).stderr);
        let linted = crate::compose::squall(&project, &["lint"]);
        assert_eq!(expect_exit(&linted, 0), "3 files, 0 errors\n");
        let stale = "Compose files have changed";
        assert!(!text(&linted.stderr).contains(stale));
        let path = project.join("compose.yaml");
        let edited = fs::read_to_string(&path)
            .unwrap()
            .replace("cache: true", "cache: false");
        fs::write(path, edited).unwrap();
        assert!(warnings().contains(stale));
    }
}

#[test]
fn x_squall_gives_the_released_roles() {
    let dir = stored(FIFTH);
    stdout(
        &dir,
        "init --compose compose/compose.yaml --test true again",
        0,
    );
    let now = expect_exit(&squall(&dir.path().join("again"), &["list", "roles"]), 0);
    let now = serde_yaml::from_str::<serde_yaml::Value>(&now).unwrap();
    let recorded =
        serde_yaml::from_str::<serde_yaml::Value>(&read(&dir, "compose/system.yaml")).unwrap();
    let [now, recorded] = [&now, &recorded["nodes"]].map(|it| serde_json::to_value(it).unwrap());
    assert_contains(&now, &recorded, "nodes");
    assert_eq!(
        json!([
            now["sessions"]["cache"],
            now["migrate"]["job"],
            now["dashboard"]
        ]),
        json!([true, true, null])
    );
}
