//! Tests that `merge` and `night` accept the sweep directories and `nights.jsonl` files that
//! earlier releases wrote.

use super::{FIFTH, FIRST, FOURTH, SECOND, THIRD, documents, json, read, stdout, stored};
use serde_json::Value;
use std::fs;
use tempfile::TempDir;

/// Returns each scenario of a merged sweep, with its verdict counts.
fn verdicts(sweep: &Value) -> Value {
    let scenarios = sweep["scenarios"].as_array().unwrap().iter();
    scenarios
        .map(|one| (one["scenario"].as_str().unwrap(), one["verdicts"].clone()))
        .collect()
}

/// Returns the sweep's failure groups (one per fingerprint), reduced to the JSON keys that earlier
/// releases emitted.
fn released_fingerprints(sweep: &Value) -> Value {
    let released = |g: &Value| {
        json!({
            "fingerprint": g["fingerprint"],
            "count": g["count"],
            "scenario": g["scenario"],
            "seed": g["seed"],
        })
    };
    sweep["fingerprints"]
        .as_array()
        .unwrap()
        .iter()
        .map(released)
        .collect()
}

#[test]
#[ignore = "merges three sweeps of each release"]
fn released_sweeps_and_shards_merge() {
    sweep_and_shards_merge(SECOND);
    sweep_and_shards_merge(THIRD);
    sweep_and_shards_merge(FOURTH);
    sweep_and_shards_merge(FIFTH);
}

fn sweep_and_shards_merge(release: &str) {
    let dir = stored(release);
    let recorded = &documents(&read(&dir, "nights.jsonl"))[0]["night"];
    for parts in ["sweep", "shard-1 shard-2"] {
        let merged = json(&dir, &format!("merge {parts}"), 1);
        let expected = json!({
            "stored": { "valid": 2 },
            "failing": { "valid": 1, "invalid": 1 },
            "00-broken-store": { "invalid": 1 },
        });
        assert_eq!(verdicts(&merged), expected, "{parts}");
        assert_eq!(
            (&merged["records_digest"], &merged["cut_short"]),
            (&recorded["digest"], &Value::Null),
            "{parts}"
        );
        assert_eq!(
            released_fingerprints(&merged),
            json!([{
                "fingerprint": "tickets/no-order",
                "count": 1,
                "scenario": "failing",
                "seed": "1",
            }])
        );
        let saved = merged["failures"][0]["kept"].as_str().unwrap();
        assert_eq!(
            read(&dir, &format!("{saved}/plan.yaml")),
            read(&dir, "sweep/failing/1/plan.yaml")
        );
    }
    let partial = json(&dir, "merge shard-1", 4);
    assert!(
        partial["cut_short"].as_str().unwrap().contains("2/2"),
        "{partial}"
    );
}

#[test]
#[ignore = "sweeps the regressions of three releases"]
fn released_regressions_still_fail() {
    for release in [THIRD, FOURTH, FIFTH] {
        let sweep = json(&stored(release), "sweep regressions --jobs 1", 1);
        assert_eq!(sweep["fingerprints"][0]["fingerprint"], "tickets/no-order");
    }
}

#[test]
fn a_released_list_of_known_failures_applies() {
    let merge = "merge sweep --known-failures known/known-failures.yaml";
    for release in [FOURTH, FIFTH] {
        assert!(stdout(&stored(release), merge, 0).contains("TICKET-3"));
    }
}

#[test]
fn released_failure_summaries_are_reported() {
    failure_summary_is_reported(THIRD);
    failure_summary_is_reported(FOURTH);
    failure_summary_is_reported(FIFTH);
}

fn failure_summary_is_reported(release: &str) {
    let dir = stored(release);
    let summary = &documents(&read(&dir, "sweep/failing/1/failure.json"))[0];
    let report = stdout(&dir, "merge sweep --format html", 1);
    let rule = summary["violations"][0]["rule"].as_str().unwrap();
    assert!(report.contains(rule), "{rule}");
}

#[test]
fn released_nightly_histories_are_read_and_extended() {
    nightly_history_is_read_and_extended(SECOND, "night 2 of 2");
    nightly_history_is_read_and_extended(THIRD, "night 1 of 1");
    nightly_history_is_read_and_extended(FOURTH, "night 1 of 1");
    nightly_history_is_read_and_extended(FIFTH, "night 1 of 1");
}

fn nightly_history_is_read_and_extended(release: &str, position: &str) {
    let dir = stored(release);
    let before = read(&dir, "nights.jsonl");
    // The file has this sweep already, and marks its finding as known.
    let table = stdout(&dir, "night add sweep", 0);
    assert!(
        ["tickets/no-order", "TICKET-1", position]
            .iter()
            .all(|part| table.contains(part)),
        "{table}"
    );
    assert_eq!(read(&dir, "nights.jsonl"), before);
    stdout(&dir, "night page", 0);
    assert!(read(&dir, "nights.html").contains("TICKET-1"));

    stdout(
        &dir,
        &format!("night add sweep --commit {release} --nights fresh.jsonl"),
        1,
    );
    let (added, recorded) = (
        &documents(&read(&dir, "fresh.jsonl"))[0]["night"],
        &mut documents(&before)[0]["night"],
    );
    for (index, found) in recorded["found"]
        .as_array_mut()
        .unwrap()
        .iter_mut()
        .enumerate()
    {
        found["standard_fingerprint"] = found["fingerprint"].clone();
        for key in ["bugs", "example", "reduced_run", "reduced_why"] {
            if let (None, Some(value)) = (found.get(key), added["found"][index].get(key)) {
                found[key] = value.clone();
            }
        }
        // The wording of a cause may change.
        if let Some(text) = found.get_mut("explanation") {
            *text = added["found"][index]["explanation"]
                .as_str()
                .unwrap()
                .into();
        }
    }
    for (key, value) in recorded.as_object().unwrap() {
        assert_eq!(&added[key], value, "{key}");
    }
}

#[test]
fn a_stored_command_gets_the_current_name_of_its_timeout() {
    let dir = stored(FOURTH);
    let mut night = documents(&read(&dir, "nights.jsonl")).remove(0);
    night["night"]["commands"][0]["arguments"] =
        json!(["sweep", "failing.yaml", "--timeout", "5s"]);
    fs::write(dir.path().join("nights.jsonl"), format!("{night}\n")).unwrap();
    stdout(&dir, "night page", 0);
    assert!(read(&dir, "nights.html").contains("sweep failing.yaml --run-timeout 5s"));
}

#[test]
fn a_sweep_of_1657bdb_merges_and_is_added_to_the_nightly_history() {
    let dir = stored(FIRST);
    for parts in ["sweep", "sweep reports/latest"] {
        let merged = json(&dir, &format!("merge {parts}"), 0);
        assert_eq!(verdicts(&merged), json!({ "stored": { "valid": 2 } }));
        let scenario = &merged["scenarios"][0];
        assert_eq!(
            json!([scenario["ops"], scenario["faults"], merged["cut_short"]]),
            json!([131 + 93, { "partition": 2 }, null])
        );
    }
    stdout(&dir, "night add sweep --commit 1657bdb", 0);
    stdout(&dir, "night add sweep reports/latest --commit 1657bdb", 0);
    let nights = documents(&read(&dir, "nights.jsonl"));
    assert_eq!(nights.len(), 1, "the same runs are added once");
    assert_eq!(
        json!([
            nights[0]["night"]["scenarios"]["stored"]["runs"],
            nights[0]["night"]["found"]
        ]),
        json!([2, []])
    );
    assert!(nights[0]["night"]["at"].as_u64() > Some(0));
}

/// Writes one shard of a two-shard sweep in the format of release 1657bdb, using the fixture as a
/// template. Each item of `runs` gives the `scenario`, `seed`, `verdict` and `met` fields of one
/// record.
fn write_old_shard(dir: &TempDir, shard: u64, runs: &[(&str, &str, &str, bool)]) {
    let (mut header, template) = (
        documents(&read(dir, "sweep/sweep.json")).remove(0),
        documents(&read(dir, "sweep/records.jsonl")).remove(0),
    );
    let files = [
        "scenarios/regressions/fixed.yaml",
        "s.yaml",
        "caught.yaml",
        "mute.yaml",
    ];
    (header["files"], header["shard"]) = (
        files.map(|file| json!([file, ""])).into_iter().collect(),
        json!([shard, 2]),
    );
    let record = |(scenario, seed, verdict, met): &(&str, &str, &str, bool)| {
        let mut record = template.clone();
        (
            record["scenario"],
            record["seed"],
            record["verdict"],
            record["met"],
        ) = (json!(scenario), json!(seed), json!(verdict), json!(met));
        record["fingerprint"] = json!((*verdict == "invalid").then_some("durable/lost"));
        format!("{record}\n")
    };
    let part = dir.path().join(format!("shard-{shard}"));
    fs::create_dir(&part).unwrap();
    fs::write(part.join("sweep.json"), header.to_string()).unwrap();
    fs::write(
        part.join("records.jsonl"),
        runs.iter().map(record).collect::<String>(),
    )
    .unwrap();
}

#[test]
fn canaries_regressions_and_missing_shards_of_1657bdb_are_recognized() {
    let dir = stored(FIRST);
    // In that release `met` was true for a canary only in the run that caught it.
    let first = [
        ("fixed", "1", "valid", true),
        ("stored", "1", "valid", true),
        ("caught", "0", "valid", false),
        ("caught", "1", "invalid", true),
    ];
    write_old_shard(&dir, 1, &first);
    write_old_shard(
        &dir,
        2,
        &[
            ("stored", "0", "invalid", false),
            ("mute", "0", "valid", false),
        ],
    );

    let partial = json(&dir, "merge shard-1", 4);
    assert!(
        ["stored 0", "mute 0", "2/2"]
            .iter()
            .all(|part| partial["cut_short"].as_str().unwrap().contains(part)),
        "{partial}"
    );
    // The second pass reads what the first one wrote.
    for parts in ["shard-1 shard-2", "reports/latest"] {
        let merged = json(&dir, &format!("merge {parts}"), 1);
        assert_eq!(
            json!([
                merged["runs"],
                merged["cut_short"],
                merged["missed_canaries"]
            ]),
            json!([6, null, ["mute"]]),
            "{parts}"
        );
        assert_eq!(
            released_fingerprints(&merged),
            json!([{
                "fingerprint": "durable/lost",
                "count": 1,
                "scenario": "stored",
                "seed": "0",
            }])
        );
    }
    stdout(&dir, "night add shard-1", 4);
    let night = &documents(&read(&dir, "nights.jsonl"))[0]["night"];
    assert_eq!(
        json!([
            night["scenarios"]["caught"]["caught"],
            night["scenarios"]["mute"],
            night["found"]
        ]),
        json!([true, null, []])
    );
}
