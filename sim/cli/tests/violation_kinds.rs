//! Tests the reference of violation kinds, and that files with their former names keep working.

use crate::support::{expect_exit, files_below, scenarios, squall, text};
use serde_json::{Value, json};
use squall_etcd_model::rule;
use squall_judge::stored::{RENAMED_KINDS, RenamedKind, current_fingerprint};
use squall_report::{
    FailureSummary, FindingStatus, KnownFailures, NightlyHistory, NightlyRun, RunResult,
    SelectedScenario, Sweep,
};
use std::{fs, path::Path};

const FORMER: &str = "left-out";
const CURRENT: &str = "missed-event";

fn read(path: impl AsRef<Path>) -> String {
    fs::read_to_string(scenarios().join("..").join(path)).unwrap()
}

/// Runs a command, checks its exit code and that it prints no former name, and returns its output.
fn command(dir: &Path, line: &str, code: i32) -> String {
    let output = squall(dir, &line.split(' ').collect::<Vec<_>>());
    let shown = expect_exit(&output, code) + &text(&output.stderr);
    assert!(!shown.contains(FORMER), "{line}: {shown}");
    shown
}

fn use_former_name(file: &Path) {
    fs::write(file, read(file).replace(CURRENT, FORMER)).unwrap();
}

#[test]
fn the_reference_page_is_current() {
    let path = scenarios().join("../docs/reference/violations.md");
    let (saved, rules) = (read(&path), read("sim/packs/etcd/model/src/rules.txt"));
    let mut page = saved.split("\n## ").next().unwrap().to_string();
    let mut section = "";
    for line in rules.lines() {
        let (name, sentence) = line.split_once(": ").unwrap();
        let (checker, kind) = name.split_once('/').unwrap();
        assert_eq!(rule(checker, kind), Some(sentence));
        if std::mem::replace(&mut section, checker) != checker {
            page += &format!("\n## `{checker}`\n\n");
            page += "| Kind | Rule | Former name |\n| --- | --- | --- |\n";
        }
        let renamed = RENAMED_KINDS
            .iter()
            .find(|row| row.checker == checker && row.current == kind);
        let former = renamed.map_or(String::new(), |row| format!(" `{}`", row.former));
        page += &format!("| `{kind}` | {sentence} |{former} |\n");
    }
    if std::env::var("INSTA_UPDATE").is_ok_and(|mode| mode == "always") {
        return fs::write(path, page).unwrap();
    }
    assert!(page == saved, "stale page: rerun with INSTA_UPDATE=always");
}

#[test]
fn former_names_lead_to_current_kinds_of_the_same_checker() {
    for RenamedKind {
        checker,
        former,
        current,
    } in RENAMED_KINDS
    {
        assert!(rule(checker, former).is_some(), "{checker}/{former}");
        for cause in ["", "/cause"] {
            let [stored, expected] = [former, current].map(|k| format!("{checker}/{k}{cause}"));
            assert_eq!(current_fingerprint(&stored), expected);
            assert_eq!(current_fingerprint(&expected), expected);
        }
    }
    for other in ["", "watch", "custom/left-out", "watch/left-out-twice"] {
        assert_eq!(current_fingerprint(other), other);
    }
}

/// Returns the record of a run with one violation, in the format of release 3c40734a.
fn old_record(checker: &str, kind: &str) -> Value {
    let fingerprint = format!("{checker}/{kind}");
    json!({
        "format": 2, "scenario": "s", "seed": "1", "verdict": "invalid", "met": false,
        "checkers": { checker: "invalid" }, "reasons": { checker: "wrong" },
        "fingerprint": fingerprint, "broken": { &fingerprint: 1.5 }, "sometimes": {},
        "digest": "d", "sim_s": 2.0, "cpu_s": 0.5, "rss_mb": 9.0,
        "ops": { "ok": 5, "fail": 0, "info": 0 },
    })
}

fn result_of(record: &Value) -> RunResult {
    RunResult::from_line(record.to_string().as_bytes()).unwrap()
}

#[test]
fn a_record_with_a_former_name_has_the_current_one_and_the_same_bug() {
    for row in RENAMED_KINDS {
        let expected = result_of(&old_record(row.checker, row.current));
        assert_eq!(expected.group(), format!("{}/{}", row.checker, row.current));
        assert_eq!(result_of(&old_record(row.checker, row.former)), expected);

        let mut with_findings: Value = serde_json::from_str(&expected.to_line()).unwrap();
        let former = format!("{}/{}", row.checker, row.former);
        with_findings["fingerprint"] = former.as_str().into();
        with_findings["findings"][0]["fingerprint"] = former.into();
        with_findings["findings"][0]["kind"] = row.former.into();
        assert_eq!(result_of(&with_findings), expected);
    }
}

#[test]
fn renamed_kinds_keep_the_bug_ids_of_release_0c36d01e() {
    for (checker, former, id) in [
        ("watch", "left-out", "missed-event-8529e8"),
        ("lease", "never-ends", "never-expires-9fd36d"),
        ("linearizable", "wrong-past", "wrong-historical-read-8d97ae"),
        ("raft", "one-vote-a-term", "double-vote-d7021b"),
        ("mutual-exclusion", "stale-work", "stale-token-write-654abb"),
        ("sessions", "done-twice", "applied-twice-2e937d"),
    ] {
        assert_eq!(result_of(&old_record(checker, former)).bug().id(), id);
    }
}

#[test]
fn a_known_failure_with_a_former_name_covers_only_the_current_kind() {
    let list = tempfile::NamedTempFile::new().unwrap();
    for row in RENAMED_KINDS {
        let former = format!("{}/{}", row.checker, row.former);
        let entry = format!("{{ fingerprint: {former}, link: T-1, until: 2999-01-01 }}");
        fs::write(&list, format!("format: 1\nknown_failures: [{entry}]\n")).unwrap();
        let known = KnownFailures::new(squall_engine::known::read(list.path()).unwrap(), 0);
        let is_known = |kind| result_of(&old_record(row.checker, kind)).is_known(&known);
        assert!(is_known(row.current), "{former}");
        assert!(!is_known("other"), "{former}");
    }
}

#[test]
fn a_night_and_a_mark_with_a_former_name_continue_under_the_current_one() {
    let selected = SelectedScenario {
        scenario: "s".into(),
        file: Default::default(),
        canary: None,
        sometimes: vec![],
        checkers: vec![],
        faults: vec![],
        seeds: 1,
    };
    for row in RENAMED_KINDS {
        let former = format!("{}/{}", row.checker, row.former);
        let current = format!("{}/{}", row.checker, row.current);
        let failed = result_of(&old_record(row.checker, row.current));
        let sweep = Sweep::of(vec![selected.clone()], [failed]);
        let line = |at| {
            let night = NightlyRun {
                at,
                ..NightlyRun::of(&sweep, str::to_string)
            };
            NightlyHistory::line(&night, &sweep)
        };
        assert!(!line(2).contains(&former), "{former}");
        let old_night = line(1).replace(&current, &former);
        let old_mark = json!({ "known": { "fingerprint": former, "link": "T-1", "until": 9 } });
        let file = format!("{old_night}\n{old_mark}\n{}\n", line(2));

        let mut history = NightlyHistory::default();
        assert_eq!(history.read(file.as_bytes()), Ok(vec![]));
        let (nights, marks) = history.sorted();
        let findings = history.findings(&nights, &marks, 0);
        assert_eq!(findings.len(), 1, "{former}");
        assert_eq!(findings[0].last.fingerprint, current);
        assert_eq!(findings[0].status, FindingStatus::Ongoing, "{former}");
        assert!(findings[0].known.is_some(), "{former}");
    }
}

/// Returns a plan that fails with `watch/missed-event`.
fn failing_plan() -> String {
    read("docs/gallery/watch-that-skips.yaml").replace("\nexpect:", "\n# expect:")
}

#[test]
#[ignore = "slow; CI runs it"]
fn sweeps_nights_and_known_failures_may_use_former_names() {
    let project = tempfile::tempdir().unwrap();
    let dir = project.path();
    fs::write(dir.join("plan.yaml"), failing_plan()).unwrap();
    // The releases that wrote the former names found no causes.
    command(dir, "sweep plan.yaml --cause-share 0%", 1);
    for file in files_below(&dir.join("reports/runs")) {
        let before = read(&file);
        use_former_name(&file);
        if file.ends_with("failure.json") {
            let summary = FailureSummary::from_json(&read(&file)).unwrap();
            assert_eq!(summary.to_json(), before);
        }
    }
    assert!(read(dir.join("reports/latest/records.jsonl")).contains(FORMER));
    let merge = "merge reports/latest --reports merged";
    assert!(command(dir, merge, 1).contains("A watch must deliver every change"));

    let entry = format!("{{ fingerprint: watch/{FORMER}, link: T-1, until: 2999-01-01 }}");
    let list = format!("format: 1\nknown_failures: [{entry}]\n");
    fs::write(dir.join("list.yaml"), list).unwrap();
    command(dir, &format!("{merge} --known-failures list.yaml"), 0);

    command(dir, "night add reports", 1);
    use_former_name(&dir.join("nights.jsonl"));
    let mark = format!("night mark-known watch/{FORMER} --link T-1 --until 2999-01-01");
    command(dir, &format!("{mark} --nights nights.jsonl"), 0);
    command(dir, "sweep plan.yaml --known-failures nights.jsonl", 0);
    assert!(command(dir, "night add reports", 0).contains("ongoing"));
}

#[test]
fn a_regression_may_use_a_former_name() {
    let (project, plan) = (tempfile::tempdir().unwrap(), failing_plan());
    for stored in [
        format!("{plan}regression: {{ attempts: 1, violation: watch/{FORMER} }}\n"),
        format!("# Shrunk from `a`, seed 0: the violation is watch/{FORMER}.\n{plan}"),
    ] {
        fs::write(project.path().join("plan.yaml"), stored).unwrap();
        let shown = command(project.path(), "verify plan.yaml --count 1", 1);
        assert!(shown.contains("NOT FIXED"), "{shown}");
    }
}

#[test]
#[ignore = "slow; CI runs it"]
fn output_for_programs_has_only_current_names() {
    let project = tempfile::tempdir().unwrap();
    let dir = project.path();
    fs::write(dir.join("plan.yaml"), failing_plan()).unwrap();
    let output = |line: &str| expect_exit(&squall(dir, &Vec::from_iter(line.split(' '))), 1);
    let json = |text: String| serde_json::from_str::<Value>(&text).unwrap();
    let file = |path: &str| json(read(dir.join(path)));
    let current = format!("watch/{CURRENT}");

    let sweep = json(output("sweep plan.yaml --json"));
    assert!(!sweep.to_string().contains(FORMER), "{sweep}");
    assert!(sweep["bugs"][0]["id"].is_string());
    assert_eq!(sweep["bugs"][0].get("former_id"), None);
    assert_eq!(sweep["violations"][0]["kind"], current);
    let record = file("reports/latest/records.jsonl");
    assert!(record["violations"][&current].is_f64());
    assert_eq!(record.get("broken"), None);

    let saved = record["kept"].as_str().unwrap();
    let verdict = file(&format!("{saved}/verdict.json"));
    output("night add reports");
    for object in [
        &record,
        &verdict,
        &sweep["failures"][0],
        &sweep["fingerprints"][0],
        &file("nights.jsonl")["night"]["found"][0],
    ] {
        assert_eq!(object["fingerprint"], current);
        assert_eq!(object["standard_fingerprint"], current);
    }
    let check = format!("check {saved}/history.jsonl");
    for object in [
        &verdict["checkers"]["watch"],
        &json(output(&format!("{check} --json")))["checkers"]["watch"],
        &file(&format!("{saved}/failure.json"))["violations"][0],
    ] {
        assert_eq!(object["kind"], CURRENT);
        assert_eq!(object.get("standard_kind"), None);
        assert_eq!(object.get("at"), None);
    }
    let merge = "merge reports/latest --reports merged";
    for (command, cause) in [(&*check, ""), (merge, "; needs no fault")] {
        let xml = output(&format!("{command} --format junit"));
        let attributes = format!("message=\"{current}{cause}\" type=\"{current}\"");
        assert!(xml.contains(&attributes), "{xml}");
    }
}

#[test]
fn a_missed_canary_keeps_its_junit_type() {
    let project = tempfile::tempdir().unwrap();
    let plan = failing_plan() + "expect: { violation: raft, within_seeds: 1 }\n";
    fs::write(project.path().join("plan.yaml"), plan).unwrap();
    let xml = command(project.path(), "sweep plan.yaml --format junit", 1);
    assert!(xml.contains("type=\"mute-canary\""), "{xml}");
}

#[test]
fn a_reworded_error_keeps_the_fingerprint_of_release_eedefd9c() {
    let project = tempfile::tempdir().unwrap();
    let canary = read("scenarios/canary/large-entry-breaks-log.yaml");
    fs::write(project.path().join("s.yaml"), canary).unwrap();
    let run = squall(
        project.path(),
        &["run", "s.yaml", "--seeds", "0..12", "--json"],
    );
    let (records, stored) = (text(&run.stdout), "refusal/the-log-is-corrupt-at-6d9b");
    assert!(records.contains(stored), "{records}");
}
