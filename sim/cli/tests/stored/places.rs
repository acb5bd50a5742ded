//! Tests the files in which d832eaf0 stored the places of bugs.

use super::{
    SIXTH, compile_programs, documents, json, read, stdout, stored, unpack,
    whole::{assert_contains, assert_failure_is_read_whole, assert_record_is_read_whole},
};
use std::fs;

#[test]
fn stored_places_keep_their_details_and_bug_ids() {
    let dir = unpack(SIXTH, "stored.tar.gz");
    let records = documents(&read(&dir, "sweep-places/records.jsonl"));
    assert_eq!(records.len(), 2);
    records.iter().for_each(assert_record_is_read_whole);
    let source = read(&dir, "sweep-places/unsynced/0/cause/failure.json");
    assert!(source.contains("lost contents of k*"));
    assert_failure_is_read_whole(&source);

    let recorded = &documents(&read(&dir, "sweep-places.json"))[0];
    let merged = json(&dir, "merge sweep-places", 1);
    for index in 0..2 {
        for key in ["id", "tested", "runs", "cause", "symptoms"] {
            let was = recorded["bugs"][index].get(key).unwrap();
            assert_contains(&merged["bugs"][index][key], was, key);
        }
    }
}

#[test]
fn a_known_place_in_a_list_or_a_nightly_history_covers_only_its_bug() {
    let dir = unpack(SIXTH, "stored.tar.gz");
    let [unsynced, buffered] = ["missed-write-34534d", "missed-write-90447c"];
    for (file, link, known, new) in [
        ("known/places.yaml", "TICKET-7", unsynced, buffered),
        ("nights-places.jsonl", "TICKET-8", buffered, unsynced),
    ] {
        let expected = json!({
            "known_failures": [{ "bug": known, "link": link }],
            "bugs": [{ "id": new }],
        });
        let merge = format!("merge sweep-places --known-failures {file}");
        assert_contains(&json(&dir, &merge, 1), &expected, file);
    }
}

#[test]
#[ignore = "slow; CI runs it"]
fn released_places_cover_their_bugs_in_a_new_sweep() {
    let dir = stored(SIXTH);
    compile_programs(&dir);
    let sweep = "sweep buffered.yaml unsynced.yaml --count 1 --jobs 1 --system files.yaml \
        --cause-share 100% --no-regressions \
        --known-failures known/places.yaml --known-failures nights-places.jsonl";
    assert_eq!(json(&dir, sweep, 0)["known_runs"], 2);
}

#[test]
#[ignore = "slow; CI runs it"]
fn samples_with_inputs_give_the_rate_before_a_fix() {
    let dir = stored(SIXTH);
    compile_programs(&dir);
    let run = "sweep-places/unsynced/0";
    // The regression has a rate too.
    fs::remove_file(dir.path().join(run).join("regression.yaml")).unwrap();
    let verify = format!("verify {run}/plan.yaml --system files.yaml --count 1 --jobs 1");
    let rate = json!({ "failed": 3, "timings": 3 });
    assert_eq!(json(&dir, &verify, 1)["before"], rate);
}

#[test]
#[ignore = "slow; CI runs it"]
fn a_regression_fails_at_its_stored_place() {
    let dir = stored(SIXTH);
    compile_programs(&dir);
    let path = "regressions-places/unsynced-0.yaml";
    let verify = format!("verify {path} --system files.yaml --count 1 --jobs 1 --budget 1h");
    let expected = json!({ "before": { "failed": 7, "timings": 7 }, "other_cause": null });
    assert_contains(&json(&dir, &verify, 1), &expected, "verify");

    let moved = read(&dir, path).replace("lost contents of k*", "lost contents of trace");
    fs::write(dir.path().join(path), moved).unwrap();
    let report = stdout(&dir, &verify, 1);
    assert!(report.contains("FAILS DIFFERENTLY"), "{report}");
}
