//! Tests the results that 0c36d01e stored: sweeps with claims and reruns, the trials of `score`, and
//! files in which a kind of violation has its former name.

use super::{
    SEVENTH, compile_programs, documents, json, read, stdout, stored, unpack,
    whole::{assert_contains, assert_failure_is_read_whole, assert_record_is_read_whole},
};
use squall_engine::score::Trial;

/// The bug of `sweep-watches`, which the release stored as `watch/left-out`.
const BUG: &str = "missed-event-8529e8";
const FINGERPRINT: &str = "watch/missed-event";

#[test]
fn sweeps_keep_their_claims_work_and_bugs() {
    let dir = unpack(SEVENTH, "stored.tar.gz");
    for (sweep, scenario, runs) in [
        ("sweep-watches", "watches", 2),
        ("sweep-reruns", "unsynced", 1),
    ] {
        let records = documents(&read(&dir, &format!("{sweep}/records.jsonl")));
        assert_eq!(records.len(), runs, "{sweep}");
        for record in &records {
            assert!(record["claims"]["faults"].is_object(), "{record}");
            assert_record_is_read_whole(record);
        }
        let failure = read(&dir, &format!("{sweep}/{scenario}/0/cause/failure.json"));
        assert_failure_is_read_whole(&failure);

        let recorded = &documents(&read(&dir, &format!("{sweep}.json")))[0];
        let merged = json(&dir, &format!("merge {sweep}"), 1);
        for path in [
            "/records_digest",
            "/claims",
            "/scenarios/0/work",
            "/scenarios/0/verdicts",
            "/bugs/0/id",
            "/bugs/0/tested",
            "/bugs/0/runs",
            "/bugs/0/cause",
        ] {
            let now = merged.pointer(path).expect(path);
            assert_contains(now, recorded.pointer(path).expect(path), path);
        }
    }
}

#[test]
fn a_renamed_kind_has_its_current_name_and_stays_known() {
    let dir = unpack(SEVENTH, "stored.tar.gz");
    let merged = json(&dir, "merge sweep-watches", 1);
    assert_eq!(merged["fingerprints"][0]["fingerprint"], FINGERPRINT);
    for (file, link) in [
        ("known/watches.yaml", "TICKET-9"),
        ("nights-watches.jsonl", "TICKET-10"),
    ] {
        let expected = json!({
            "known_failures": [{ "bug": BUG, "link": link, "fingerprints": [FINGERPRINT] }],
            "bugs": [],
        });
        let merge = format!("merge sweep-watches --known-failures {file}");
        assert_contains(&json(&dir, &merge, 0), &expected, file);
    }
}

#[test]
fn a_nightly_history_has_the_sweep_and_its_mark() {
    let dir = unpack(SEVENTH, "stored.tar.gz");
    let before = read(&dir, "nights-watches.jsonl");
    let table = stdout(
        &dir,
        "night add sweep-watches --nights nights-watches.jsonl",
        0,
    );
    for part in [FINGERPRINT, BUG, "TICKET-10", "night 1 of 1"] {
        assert!(table.contains(part), "{part}: {table}");
    }
    assert_eq!(read(&dir, "nights-watches.jsonl"), before);
}

/// Only the build that wrote a store opens it, so this test reads the line directly.
#[test]
fn a_trial_of_store_2_is_read_whole() {
    let dir = unpack(SEVENTH, "stored.tar.gz");
    let line = read(&dir, "score/trials.jsonl");
    let trial: Trial = serde_json::from_str(&line).unwrap();
    let mut recorded = documents(&line).remove(0);
    assert_eq!(recorded["hits"].as_array().unwrap().len(), 2);
    recorded["detection"]["fingerprint"] = FINGERPRINT.into();
    assert_contains(&json!(trial), &recorded, "trial");
}

/// `--resume` compares the lines of this file as text.
#[test]
#[ignore = "sweeps a program, and finds a cause"]
fn a_new_sweep_lists_its_rerun_as_the_release_did() {
    let dir = stored(SEVENTH);
    compile_programs(&dir);
    stdout(
        &dir,
        "sweep unsynced.yaml --system files.yaml --count 1 --jobs 1 --no-regressions",
        1,
    );
    assert_eq!(
        read(&dir, "reports/latest/reruns.jsonl"),
        read(&dir, "sweep-reruns/reruns.jsonl")
    );
}
