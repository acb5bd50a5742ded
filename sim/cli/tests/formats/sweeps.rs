//! Whole reports of sweeps, and the records from which they are made.

use crate::support::{broken_store, expect_exit, files_below, quick, squall};
use serde_json::{Value, json};
use squall_report::{Format, RunResult, RunStatus, SelectedScenario, Sweep};
use std::{fs, path::Path};

/// Returns a line as release 3c40734a wrote it, with goals and assertions in `sometimes`, and with
/// later violations and notes in `reasons`.
fn released_line(seed: u64) -> String {
    let mut line = json!({
        "format": 2, "scenario": "search", "seed": seed.to_string(), "verdict": "valid", "met": true,
        "checkers": { "no-panic": "valid" }, "reasons": {}, "fingerprint": null,
        "sometimes": {
            "leader-changed": 0, "command: get": 1, "command: put": 0, "site: sync wal/*": 0,
            "trigger: before-sync wal": u64::from(seed == 7), "situation: overlapping clients": 0,
            "assertion: \"compacts\"log.c:9": 7, "assertion: \"sorted\"": 15,
        },
        "events": { "write-acknowledged": 5 }, "faults": { "kill": 1 }, "missed": ["pause"],
        "digest": format!("d{seed}"), "sim_s": 2.0, "cpu_s": 0.5, "rss_mb": 9.0,
        "ops": { "ok": 5, "fail": 2, "info": 0 },
        "kinds": { "cas": { "ok": 0, "fail": 2, "info": 0 } },
    });
    let changes = match seed {
        0 => json!({
            "verdict": "invalid", "met": false, "checkers": { "no-panic": "invalid" },
            "fingerprint": "no-panic/failed-command/get", "broken": { "no-panic/failed-command": 1.5 },
            "reasons": {
                "no-panic": "c1 ran a failing command: get exited with code 1",
                "no-panic/panic/gap-1234": "n1 panicked: gap",
                "unexamined": "a violation kept these checkers from examining the whole run: no-panic",
                "harness": "not saved: the disk is full",
            },
        }),
        1 => json!({
            "verdict": "unknown", "fingerprint": "unknown/early-faults",
            "checkers": { "no-panic": "valid", "early-faults": "unknown" },
            "reasons": { "early-faults": "every fault fired before the service worked" },
        }),
        2..=12 => json!({ "reasons": { "failing-writes": "1 of 30 writes succeeded" } }),
        _ => json!({}),
    };
    for (key, value) in changes.as_object().unwrap() {
        line[key] = value.clone();
    }
    line.to_string()
}

fn released_result(seed: u64) -> RunResult {
    RunResult::from_line(released_line(seed).as_bytes()).unwrap()
}

fn sweep_of(results: impl IntoIterator<Item = RunResult>) -> Sweep {
    let selected = SelectedScenario {
        scenario: "search".into(),
        file: ("search.yaml".into(), false),
        canary: None,
        sometimes: vec!["leader-changed".into()],
        checkers: vec!["no-panic".into(), "linearizable".into()],
        faults: ["kill", "pause", "wipe"].map(String::from).into(),
        seeds: 20,
    };
    let mut sweep = Sweep::of(vec![selected], []);
    results.into_iter().for_each(|it| _ = sweep.add_result(it));
    sweep
}

fn render(format: &str, sweep: &Sweep) -> String {
    Format::named(format).unwrap().sweep(sweep).unwrap()
}

fn on_store(mut result: RunResult) -> RunResult {
    result.set_system("binary", Some("store"));
    result
}

#[test]
fn released_records_give_the_same_report_in_every_form() {
    let text = render("text", &sweep_of((0..20).map(released_result)));
    insta::assert_snapshot!(text);
    let lines = Vec::from_iter((0..20).map(|seed| released_result(seed).to_line()));
    let stored = lines.iter().map(|it| RunResult::from_line(it.as_bytes()));
    assert_eq!(render("text", &sweep_of(stored.flatten())), text);
}

#[test]
fn a_released_record_is_rewritten_with_typed_findings_and_coverage() {
    for seed in 0..3 {
        let released: Value = serde_json::from_str(&released_line(seed)).unwrap();
        let line: Value = serde_json::from_str(&released_result(seed).to_line()).unwrap();
        for key in [
            "met",
            "checkers",
            "reasons",
            "fingerprint",
            "missed",
            "digest",
        ] {
            assert_eq!(line[key], released[key], "{key}");
        }
        assert_eq!(line["violations"], released["broken"]);
    }
    let line: Value = serde_json::from_str(&on_store(released_result(0)).to_line()).unwrap();
    insta::assert_snapshot!(format!("{line:#}"));
}

#[test]
fn every_format_names_the_open_obligations_of_a_sweep_without_failures() {
    let results = (0..20).map(released_result);
    let sweep = sweep_of(results.filter(|result| result.verdict != RunStatus::Invalid));
    for format in ["wide", "junit", "markdown", "github", "json", "html"] {
        let report = render(format, &sweep);
        assert!(report.contains("writes kept failing"), "{format}: {report}");
    }
}

#[test]
fn every_format_names_the_system_of_a_strict_sweep() {
    let mut sweep = sweep_of((0..20).map(released_result).map(on_store));
    sweep.context.strict = true;
    for format in ["wide", "junit", "markdown", "github"] {
        insta::assert_snapshot!(format!("strict_{format}"), render(format, &sweep));
    }
    let mut json: Value = serde_json::from_str(&render("json", &sweep)).unwrap();
    let record: Value = serde_json::from_str(&on_store(released_result(0)).to_line()).unwrap();
    assert_eq!(json["failures"].take()[0]["findings"], record["findings"]);
    let keys = json.as_object().unwrap().iter();
    let json = String::from_iter(keys.map(|(key, value)| format!("{key}: {value}\n")));
    insta::assert_snapshot!("strict_json", json.replace("},{", "},\n  {"));
    let page = render("html", &sweep);
    assert!(page.contains("1 distinct failure on store</h1>"), "{page}");
    assert!(page.contains("<td>of which tests</td><td></td><td>1</td>"));
}

#[test]
fn a_sweep_of_several_systems_names_them_all() {
    let mut builtin =
        RunResult::without_verdict("search", "99", RunStatus::TimedOut, "slow".into());
    builtin.set_system("etcd", None);
    let sweep = sweep_of([on_store(released_result(19)), builtin]);
    assert_eq!(
        sweep.summary(),
        "1 passed, 1 failed (0.5 CPU-s) on the built-in etcd and store."
    );
    let json: Value = serde_json::from_str(&render("json", &sweep)).unwrap();
    assert_eq!(
        json!([json["system"], json["systems"]]),
        json!([null, ["etcd", "store"]])
    );
}

/// Returns a stored result whose command `orders` has these counts.
fn result_with_tests(seed: u64, passed: u64, explained: u64, late_s: Value) -> RunResult {
    let mut line: Value = serde_json::from_str(&released_result(seed).to_line()).unwrap();
    let example = (explained > 0).then(|| format!("exited with code 1: <refused> {seed}\n::x"));
    line["tests"] = json!({
        "orders":
            { "passed_across_fault": passed, "explained_by_outage": explained, "example": example },
        "total": { "passed_across_fault": 0, "explained_by_outage": 0 },
    });
    line["late_s"] = late_s;
    let result = RunResult::from_line(line.to_string().as_bytes()).unwrap();
    RunResult::from_line(result.to_line().as_bytes()).unwrap()
}

/// Returns the lines of each format that state what the sweep rests on.
fn basis_of(sweep: &Sweep) -> String {
    let mut out = String::new();
    for format in ["text", "markdown", "junit", "github", "html"] {
        let report = render(format, sweep).replace("<p>", "\n<p>");
        let lines = report.replace("<section>", "\n");
        let is_wanted = |line: &&str| line.contains(" in search: ") || line.contains("orders: ");
        let lines = Vec::from_iter(lines.lines().filter(is_wanted).map(str::trim_end));
        out += &format!("{format}:\n{}\n\n", lines.join("\n"));
    }
    let json: Value = serde_json::from_str(&render("json", sweep)).unwrap();
    let scenario = &json["scenarios"][0];
    out + &format!("json:\n{}\n{}", scenario["tests"], scenario["late"])
}

#[test]
fn every_format_states_what_the_valid_runs_rest_on() {
    let mut results = vec![
        // This run is invalid, so it does not count.
        result_with_tests(0, 100, 100, json!({ "recovery": 99.0 })),
        result_with_tests(13, 2, 0, json!({ "recovery": 12.0 })),
        result_with_tests(14, 1, 3, json!({ "recovery": 15.5, "delivery": 90.0 })),
        result_with_tests(100, 0, 4, json!({ "recovery": 15.5 })),
        released_result(15),
    ];
    let basis = basis_of(&sweep_of(results.clone()));
    insta::assert_snapshot!(basis);
    // Shards arrive in any order, and may overlap.
    results.reverse();
    assert_eq!(
        basis_of(&sweep_of([results.clone(), results].concat())),
        basis
    );
}

#[test]
fn a_sweep_without_a_pass_across_a_fault_has_checked_only_recovery() {
    let sweep = sweep_of([result_with_tests(13, 0, 1, json!({}))]);
    insta::assert_snapshot!(basis_of(&sweep));
}

#[test]
fn a_sweep_notes_a_loss_that_the_cluster_never_survives() {
    let mut line: Value = serde_json::from_str(&released_result(13).to_line()).unwrap();
    line["untolerated_loss"] = json!([2, 3]);
    line["late_s"] = json!({ "loss": 41.0 });
    let sweep = sweep_of(RunResult::from_line(line.to_string().as_bytes()));
    insta::assert_snapshot!(basis_of(&sweep));
}

#[test]
fn a_sweep_without_runs_names_its_system() {
    let mut sweep = sweep_of([]);
    sweep.set_system("search", "binary", Some("store"));
    assert!(
        sweep.summary().ends_with(" on store."),
        "{}",
        sweep.summary()
    );
}

#[test]
fn check_shows_the_rows_of_a_run() {
    let dir = tempfile::tempdir().unwrap();
    let dir = dir.path();
    fs::write(dir.join("s.yaml"), quick("s", "")).unwrap();
    stdout(dir, "run s.yaml --history h.jsonl", 0);
    let text = stdout(dir, "check h.jsonl --system primary-backup", 0);
    assert!(
        text.contains(" crashes ") && !text.contains("no-panic"),
        "{text}"
    );
    let json = stdout(dir, "check h.jsonl --system primary-backup --json", 0);
    assert!(json.contains("\"no-panic\""), "{json}");
}

fn stdout(dir: &Path, line: &str, code: i32) -> String {
    expect_exit(&squall(dir, &Vec::from_iter(line.split(' '))), code)
}

/// Parses records, without the values that differ between two executions of one run.
fn stable_records(lines: &str) -> Vec<Value> {
    let parse = |line| {
        let mut record: serde_json::Map<String, Value> = serde_json::from_str(line).unwrap();
        record.retain(|key, _| !["cpu_s", "rss_mb", "made", "kept"].contains(&key.as_str()));
        Value::from(record)
    };
    lines.lines().map(parse).collect()
}

#[test]
fn a_range_of_seeds_prints_the_records_of_a_sweep() {
    let dir = tempfile::tempdir().unwrap();
    let search = quick(
        "s",
        "swarm: { kinds: [pause] }\nsometimes: [write-acknowledged]\nallow_untested: [faults]\n",
    );
    fs::write(dir.path().join("s.yaml"), search).unwrap();
    let printed = stdout(dir.path(), "run s.yaml --seeds 0..2 --jobs 1 --json", 0);
    stdout(dir.path(), "sweep s.yaml --seeds 0..2 --jobs 1", 0);
    let stored = fs::read_to_string(dir.path().join("reports/latest/records.jsonl")).unwrap();
    let records = stable_records(&stored);
    assert_eq!(stable_records(&printed), records);
    assert_eq!(
        (records.len(), &records[0]["system"]),
        (2, &json!("primary-backup"))
    );
    let goals = records[0]["coverage"].as_array().unwrap();
    for (kind, name) in [
        ("event", "write-acknowledged"),
        ("situation", "overlapping clients"),
    ] {
        let is_listed = goals
            .iter()
            .any(|goal| goal["goal"] == kind && goal["name"] == name);
        assert!(is_listed, "{name}: {goals:?}");
    }
}

#[test]
fn a_stored_sweep_still_names_its_system() {
    let (dir, on) = (
        tempfile::tempdir().unwrap(),
        " on the built-in primary-backup",
    );
    let dir = dir.path();
    fs::write(dir.join("s.yaml"), broken_store("s", "")).unwrap();
    for line in [
        "sweep s.yaml --seeds 0..1",
        "sweep --resume reports/latest",
        "merge reports/latest",
    ] {
        let shown = stdout(dir, line, 1);
        assert!(shown.ends_with(&format!("{on}.\n")), "{line}: {shown}");
    }
    stdout(
        dir,
        "night add reports/latest --issues issues --exit-zero",
        0,
    );
    let draft = fs::read_to_string(&files_below(&dir.join("issues"))[0]).unwrap();
    let title = draft.lines().next().unwrap().replace('\\', "");
    assert_eq!(title, format!("# tickets/no-order in s{on}"));
}
