//! Tests of known failures, and of the coverage gaps that chance can explain.

use crate::support::{broken_store, expect_exit, files_below, quick, squall, text};
use serde_json::{Value, json};
use squall_history::SimTime;
use squall_judge::{Verdict, finding_of};
use squall_report::{
    FindingStatus, Format, KnownFailures, NightlyHistory, NightlyRun, RunResult, RunStatus,
    SelectedScenario, Sweep,
};
use std::{fs, path::Path};

fn list(entries: &[&str]) -> String {
    let entry =
        |keys: &&str| format!("- {{ link: TICKET-7, until: 2999-01-01, fingerprint: {keys} }}\n");
    format!(
        "format: 1\nknown_failures:\n{}",
        String::from_iter(entries.iter().map(entry))
    )
}

/// Runs a command, checks its exit code and returns all of its output.
fn expect(dir: &Path, line: &str, code: i32) -> String {
    let output = squall(dir, &line.split(' ').collect::<Vec<_>>());
    expect_exit(&output, code) + &text(&output.stderr)
}

/// Returns the record of a run with these `CHECKER/KIND: SUMMARY` results, the main one first.
fn record(results: &[&'static str]) -> RunResult {
    let mut line = json!({
        "format": 2, "scenario": "s", "seed": "1", "verdict": "invalid", "met": false,
        "checkers": {}, "sometimes": {}, "events": { "retry": 1 }, "faults": { "kill": 1 },
        "digest": "", "sim_s": 0.0, "cpu_s": 0.0, "rss_mb": 0.0,
        "ops": { "ok": 0, "fail": 0, "info": 0 },
    });
    let mut later = vec![];
    for (name, summary) in results.iter().map(|text| text.split_once(": ").unwrap()) {
        if line["fingerprint"].is_null() {
            line["fingerprint"] = name.into();
        }
        let (checker, kind) = name.split_once('/').unwrap();
        if checker == "unknown" {
            line["checkers"][kind] = "unknown".into();
            line["reasons"][kind] = summary.into();
        } else if line["checkers"][checker].is_null() {
            line["checkers"][checker] = "invalid".into();
            line["reasons"][checker] = summary.into();
            line["broken"][name] = 1.0.into();
        } else if let Verdict::Invalid(witness) = Verdict::invalid(kind, SimTime(2), summary.into())
        {
            later.push(finding_of(checker, &witness, &[]));
        }
    }
    let mut record = RunResult::from_line(line.to_string().as_bytes()).unwrap();
    for finding in &later {
        record.add_later_finding(finding);
    }
    record
}

fn sweep_of(entries: &[&str], records: impl IntoIterator<Item = RunResult>) -> Sweep {
    let file = tempfile::NamedTempFile::new().unwrap();
    fs::write(&file, list(entries)).unwrap();
    let entries = squall_engine::known::read(file.path()).unwrap();
    let mut sweep = Sweep::with_known_failures(KnownFailures::new(entries, 0));
    sweep.selected.push(SelectedScenario {
        scenario: "s".into(),
        file: ("s.yaml".into(), false),
        canary: None,
        sometimes: vec![],
        checkers: vec![],
        faults: vec![],
        seeds: 1,
    });
    records
        .into_iter()
        .for_each(|record| _ = sweep.add_result(record));
    sweep
}

#[test]
fn an_entry_covers_only_violations_that_meet_all_of_its_conditions() {
    for (entry, is_known) in [
        ("a/lost", true),
        ("[b, a]", true),
        ("a/los", false),
        (
            "a, scenario: [t, s], witness: key 7, fault: kill, with: b/late",
            true,
        ),
        ("a, scenario: t", false),
        ("a, witness: too late", false),
        ("a, fault: pause", false),
        ("a, event: retry", true),
        ("a, event: other", false),
        ("a, with: c", false),
    ] {
        let sweep = sweep_of(
            &[entry, "b"],
            [record(&["a/lost: lost key 7", "b/late: too late"])],
        );
        assert_eq!(
            (sweep.passed(), sweep.known_runs()),
            (is_known, is_known.into()),
            "{entry}"
        );
    }
}

#[test]
fn a_known_violation_hides_no_other_result_of_its_run() {
    for (other, fingerprint, worst) in [
        ("b/late: new", "b/late", RunStatus::Invalid),
        (
            "no-panic/panic: n1 panicked: new",
            "no-panic/panic/new-",
            RunStatus::Invalid,
        ),
        ("a/early: new", "a/early", RunStatus::Invalid),
        ("a/lost: new", "a/lost", RunStatus::Invalid),
        ("unknown/b: new", "unknown/b", RunStatus::Unknown),
    ] {
        let sweep = sweep_of(&["a/lost, witness: old"], [record(&["a/lost: old", other])]);
        let group = &sweep.groups()[0];
        assert!(group.fingerprint.starts_with(fingerprint), "{group:?}");
        assert!(group.cheapest.main_reason().ends_with("new"), "{group:?}");
        assert_eq!((sweep.worst(), sweep.known_runs()), (Some(worst), 0));
    }
}

#[test]
fn a_known_run_that_does_not_repeat_is_a_failure() {
    let run = |digest: &str| {
        let mut run = record(&["a/lost: old"]);
        run.digest = digest.into();
        run
    };
    let sweep = sweep_of(&["a"], [run("1"), run("2")]);
    assert_eq!(
        (sweep.worst(), sweep.known_runs()),
        (Some(RunStatus::NonDeterministic), 0)
    );
}

#[test]
fn every_format_shows_known_failures_as_text() {
    let sweep = sweep_of(
        &[r#"a, about: "<b>\n::error::x""#],
        [record(&["a/lost: old"])],
    );
    for format in [
        Format::TEXT,
        Format::JSON,
        Format::JUNIT,
        Format::MARKDOWN,
        Format::GITHUB,
        Format::HTML,
    ] {
        let report = format.sweep(&sweep).unwrap();
        let parts = ["a/lost", "TICKET-7", "2999-01-01"];
        assert!(parts.iter().all(|part| report.contains(part)), "{report}");
        assert!(
            !report
                .lines()
                .any(|line| line.trim().starts_with("::error")),
            "{report}"
        );
        assert!(
            !["html", "markdown"].contains(&format.name) || !report.contains("<b>"),
            "{report}"
        );
    }
}

#[test]
fn a_new_cause_with_a_known_fingerprint_is_a_new_finding() {
    let mut history = NightlyHistory::default();
    for (at, result, status, is_known) in [
        (1, "a/lost: old", FindingStatus::New, true),
        (2, "a/lost: old", FindingStatus::Ongoing, true),
        (3, "a/lost: new", FindingStatus::New, false),
        (4, "a/lost: new", FindingStatus::Ongoing, false),
    ] {
        let mut known = record(&["a/lost: old"]);
        known.seed = "0".into();
        let sweep = sweep_of(&["a, witness: old"], [known, record(&[result])]);
        let night = NightlyRun {
            at,
            ..NightlyRun::of(&sweep, str::to_string)
        };
        history
            .read(NightlyHistory::line(&night, &sweep).as_bytes())
            .unwrap();
        let (nights, marks) = history.sorted();
        let finding = &history.findings(&nights, &marks, 9)[0];
        assert_eq!(
            (finding.status, finding.known.is_some()),
            (status, is_known)
        );
        assert!(result.ends_with(&finding.last.why));
    }
}

#[test]
fn a_violation_that_occurs_beside_another_is_not_resolved() {
    let mut history = NightlyHistory::default();
    for (at, results, is_resolved) in [
        (1, &["a/lost: old"][..], false),
        (2, &["b/late: new", "a/lost: old"], false),
        (3, &["b/late: new"], true),
    ] {
        let sweep = sweep_of(&["a, witness: old"], [record(results)]);
        let night = NightlyRun {
            at,
            ..NightlyRun::of(&sweep, str::to_string)
        };
        history
            .read(NightlyHistory::line(&night, &sweep).as_bytes())
            .unwrap();
        let (nights, marks) = history.sorted();
        let findings = history.findings(&nights, &marks, 9);
        assert_eq!(
            findings.iter().any(|f| f.status == FindingStatus::Resolved),
            is_resolved
        );
    }
}

/// Returns a directory with the program `store.c` and the scenario `s.yaml`.
fn store_project(keys: u32) -> tempfile::TempDir {
    let dir = tempfile::tempdir().unwrap();
    fs::write(
        dir.path().join("store.c"),
        include_str!("known_failures/store.c"),
    )
    .unwrap();
    let mut compiler = std::process::Command::new("cc");
    assert!(
        compiler
            .arg("store.c")
            .current_dir(&dir)
            .status()
            .unwrap()
            .success()
    );
    let scenario = format!(
        "format: 1\nname: s\ncluster: {{ nodes: 1 }}\nduration: 1s\n\
        workloads: [{{ register: {{ clients: 1, keys: {keys}, think: 10ms }} }}]\n"
    );
    fs::write(dir.path().join("s.yaml"), scenario).unwrap();
    dir
}

fn set_store_bugs(dir: &Path, bugs: &str) {
    let system = format!(
        "format: 1\nname: store\nbinary: ./a.out\nargs: [{bugs}]\nports: {{ client: 8080 }}\n\
        protocol: http\nhttp:\n  register: {{ read: 'GET /{{key}}', write: 'PUT /{{key}}?{{value}}' }}\n"
    );
    fs::write(dir.join("system.yaml"), system).unwrap();
}

#[test]
#[ignore = "slow; CI runs it"]
fn a_bug_behind_many_known_violations_is_found_replayed_kept_and_verified() {
    let project = store_project(1);
    let dir = project.path();
    let run = |line: &str, code| expect(dir, &format!("{line} --system system.yaml"), code);
    let mark = |entry| fs::write(dir.join("known-failures.yaml"), list(&[entry])).unwrap();
    mark("[linearizable, known-values], witness: '666666'");
    set_store_bugs(dir, "frequent-rare");
    for line in ["sweep s.yaml --count 1", "replay reports/latest/s/0"] {
        let report = run(line, 1);
        assert!(report.contains("returned 777777,"), "{report}");
    }
    run("keep reports/latest/s/0 --exact --into . --name new", 0);
    fs::write(dir.join("reports/latest/s/0/new-violation.json"), "{").unwrap();
    assert!(run("replay reports/latest/s/0", 2).contains("new-violation.json"));

    // Listing the regression's own bug must not make it look fixed.
    mark("[linearizable, known-values], witness: ['666666', '777777']");
    assert!(run("verify new.yaml --count 1", 1).contains("NOT FIXED"));
    set_store_bugs(dir, "frequent");
    assert!(run("verify new.yaml --count 5", 0).contains("known failures in 5 timings"));
    let report = run("verify new.yaml --count 1 --no-known-failures", 1);
    assert!(report.contains("FAILS DIFFERENTLY"), "{report}");
}

#[test]
fn a_checker_that_cannot_look_past_a_known_violation_is_reported() {
    let mut run = record(&["a/lost: old"]);
    run.mark_unexamined("a");
    for (entries, passes, expected) in [
        (&["a/lost"][..], true, "could not look past it in 1"),
        (&["a, witness: old"], false, "unknown/unexamined/a"),
        (
            &["a, witness: old", "unknown/unexamined/a"],
            true,
            "could not look past",
        ),
    ] {
        let sweep = sweep_of(entries, [run.clone()]);
        let report = Format::TEXT.sweep(&sweep).unwrap();
        assert!(
            sweep.passed() == passes && report.contains(expected),
            "{report}"
        );
    }
}

#[test]
fn a_misspelt_entry_or_file_name_is_pointed_out() {
    let sweep = sweep_of(&["a, fault: kil"], [record(&["a/lost: old"])]);
    assert!(Format::TEXT.sweep(&sweep).unwrap().contains("`fault`"));
    let dir = tempfile::tempdir().unwrap();
    fs::write(dir.path().join("q.yaml"), quick("q", "")).unwrap();
    fs::write(dir.path().join("known-failures.yml"), list(&["livenes"])).unwrap();
    assert!(expect(dir.path(), "lint known-failures.yml", 0).contains("`liveness`"));
    assert!(expect(dir.path(), "sweep q.yaml", 2).contains("rename it"));
}

#[test]
#[ignore = "slow; CI runs it"]
fn a_frequent_known_failure_neither_hides_nor_replaces_one_on_another_key() {
    let project = store_project(2);
    let dir = project.path();
    set_store_bugs(dir, "forgetful");
    let run = |line: &str, code| expect(dir, &format!("{line} --system system.yaml"), code);
    let mark = |witness: &str| {
        let entry = format!("[linearizable, durable], witness: {witness}");
        fs::write(dir.join("known-failures.yaml"), list(&[&entry])).unwrap();
    };
    mark("[k1, k2]");
    run("sweep s.yaml --count 1", 0);
    for (known, new) in [("k1", "k2"), ("k2", "k1")] {
        mark(known);
        run("sweep s.yaml --count 1", 1);
        run("shrink reports/latest/s/0", 0);
        run(&format!("keep reports/latest/s/0 --into {new}"), 0);
        let report = run(&format!("sweep {new}"), 1);
        assert!(report.contains(&format!(" {new} ")), "{report}");
    }
}

#[test]
fn known_failures_neither_fail_nor_end_a_sweep_until_they_expire() {
    let temporary = tempfile::tempdir().unwrap();
    let dir = temporary.path();
    fs::write(dir.join("red.yaml"), broken_store("red", "world_seed: 1\n")).unwrap();
    expect(
        dir,
        "night mark-known tickets --link TICKET-7 --until 2999-01-01",
        0,
    );
    let report = expect(dir, "sweep . --count 3 --max-fail 1 --jobs 1 --shrink", 0);
    assert!(
        report.contains("KNOWN  0 passed, 0 failed, 3 known failures"),
        "{report}"
    );
    let saved = files_below(&dir.join("reports"));
    assert_eq!(
        saved
            .iter()
            .filter(|file| file.ends_with("plan.yaml"))
            .count(),
        1
    );
    let replay = report
        .lines()
        .find_map(|line| line.strip_prefix("  squall "));
    expect(dir, replay.unwrap(), 1);
    assert!(expect(dir, "night add --issues issues", 0).contains("TICKET-7"));
    assert!(!dir.join("issues").exists());
    expect(dir, "merge reports --reports merged", 0);
    expect(dir, "merge reports --reports merged --no-known-failures", 1);

    let path = dir.join("known-failures.yaml");
    fs::write(
        &path,
        fs::read_to_string(&path).unwrap().replace("2999", "2001"),
    )
    .unwrap();
    for format in ["text", "json", "junit", "markdown", "github", "html"] {
        let report = expect(
            dir,
            &format!("merge reports --reports merged --format {format}"),
            1,
        );
        assert!(
            report.contains("TICKET-7 expired after 2001-01-01"),
            "{report}"
        );
    }
    expect(dir, "night add", 1);
    expect(
        dir,
        "night mark-known tickets --link X --until 2999-01-01 --nights nights.jsonl",
        0,
    );
    expect(
        dir,
        "sweep red.yaml --count 1 --known-failures nights.jsonl",
        0,
    );
}

#[test]
fn marking_preserves_the_list_and_adds_an_entry_once() {
    let dir = tempfile::tempdir().unwrap();
    let path = dir.path().join("known-failures.yaml");
    for before in [
        list(&["a"]),
        list(&["a"]).replace("\n-", "\n    -").replace('\n', "\r\n"),
        list(&[]),
    ] {
        let before = before.replace("format: 1", "format: 1 # A comment");
        fs::write(&path, &before).unwrap();
        for _ in 0..2 {
            expect(
                dir.path(),
                "night mark-known b --link #7 --witness x:\n'y --until 2999-01-01",
                0,
            );
        }
        assert!(fs::read_to_string(&path).unwrap().starts_with(&before));
        let mut entries = squall_engine::known::read(&path).unwrap();
        entries.retain(|entry| entry.link == "#7" && entry.witnesses == ["x:\n'y"]);
        assert_eq!(entries.len(), 1);
    }
}

#[test]
fn errors_in_a_list_have_a_location() {
    let dir = tempfile::tempdir().unwrap();
    fs::write(dir.path().join("q.yaml"), quick("q", "")).unwrap();
    for (contents, expected) in [
        (list(&["a, senario: s"]), "`scenario`"),
        (list(&["a, scenario: []"]), "must not be empty"),
        (list(&["a, witness: "]), "not empty"),
        (list(&["a/*"]), "a fingerprint such as"),
        (
            list(&["a"]).replace("2999-01-01", "01/02/2027"),
            "a date such as",
        ),
        (list(&["a"]).replace("link: TICKET-7,", ""), "`link`"),
    ] {
        fs::write(dir.path().join("list.yaml"), contents).unwrap();
        for line in ["lint .", "sweep q.yaml --known-failures list.yaml"] {
            let error = expect(dir.path(), line, 65);
            assert!(
                error.contains("list.yaml:3:") && error.contains(expected),
                "{error}"
            );
        }
    }
}

#[test]
fn a_short_strict_sweep_of_a_swarm_passes() {
    let dir = tempfile::tempdir().unwrap();
    let scenario = quick(
        "q",
        "swarm: { pick: 1 }\ncheckers: [no-panic]\nallow_untested: [faults]\n",
    );
    fs::write(dir.path().join("q.yaml"), scenario).unwrap();
    expect(dir.path(), "sweep q.yaml --count 20 --strict", 0);
    let report = expect(
        dir.path(),
        "merge reports --reports merged --strict --json",
        0,
    );
    let report: Value = serde_json::from_str(&report).unwrap();
    assert!(report["unfired_faults"][0].is_object(), "{report}");
}

#[test]
fn marking_a_finding_covers_the_violations_of_its_runs_that_have_no_entry_of_their_own() {
    let mut run = record(&["a/lost: x", "b/late: x", "c/first: x", "no-panic/panic: x"]);
    let first = run.findings.iter_mut().find(|found| found.checker == "c");
    first.unwrap().at_s = Some(0.5);
    let sweep = sweep_of(&[], [run]);
    let line = NightlyHistory::line(&NightlyRun::of(&sweep, str::to_string), &sweep);
    let dir = tempfile::tempdir().unwrap();
    fs::write(dir.path().join("nights.jsonl"), line).unwrap();
    let mark = |flag: &str| {
        expect(
            dir.path(),
            &format!("night mark-known a/lost --link X --until 2999-01-01{flag}"),
            0,
        );
        squall_engine::known::read(&dir.path().join("known-failures.yaml")).unwrap()
    };
    assert_eq!(mark(" --only").len(), 1);
    let added = mark("").remove(1);
    assert_eq!(added.fingerprints, ["b/late", "c/first"]);
    assert_eq!([added.scenarios, added.with], [["s"], ["a/lost"]]);
}

#[cfg(all(target_os = "linux", target_arch = "x86_64"))]
#[test]
#[ignore = "slow; CI runs it"]
fn a_crash_behind_a_known_one_is_a_new_finding_with_working_commands() {
    let temporary = tempfile::tempdir().unwrap();
    let dir = temporary.path();
    let system = "format: 1\nname: sh\nbinary: /bin/sh\nready: up\nfatal: ['fatal (.*)']\n\
        args: [-c, 'echo up; /bin/sleep {id}; set -- - old new; shift {id}; echo fatal $1; exit 1']\n\
        protocol: http\nhttp: { register: { read: 'GET /{key}', write: 'PUT /{key}' } }\n";
    let scenario = "format: 1\nname: s\ncluster: { nodes: 2 }\nduration: 3s\n\
        workloads: [register: { clients: 1 }]\ncheckers: [no-panic]\nliveness: { within: 1s }\n";
    fs::write(dir.join("sh.yaml"), system).unwrap();
    fs::write(dir.join("s.yaml"), scenario).unwrap();
    fs::write(
        dir.join("known-failures.yaml"),
        list(&["no-panic, witness: old", "unknown"]),
    )
    .unwrap();
    let report = expect(dir, "sweep s.yaml --system sh.yaml --count 1", 1);
    assert!(report.contains("reason: n2 "), "{report}");
    std::os::unix::fs::symlink(
        dir.join("reports/latest/s/0").canonicalize().unwrap(),
        dir.join("saved"),
    )
    .unwrap();
    let table = expect(dir, "night add --issues issues", 1);
    let draft = fs::read_to_string(dir.join(table.lines().last().unwrap())).unwrap();
    let commands = draft
        .lines()
        .filter_map(|line| line.strip_prefix("squall "));
    let reports: Vec<String> = commands.map(|line| expect(dir, line, 1)).collect();
    assert_eq!(reports.len(), 2, "{draft}");

    // The known crash is not the kept one, but it may end a run before that one can occur.
    expect(
        dir,
        "keep saved --exact --into . --name new --system sh.yaml",
        0,
    );
    fs::write(dir.join("sh.yaml"), system.replace("old new", "old old")).unwrap();
    let report = expect(dir, "verify new.yaml --count 3 --system sh.yaml", 4);
    assert!(report.contains("may hide the bug"), "{report}");
}

#[test]
fn a_regression_continues_past_an_unrelated_known_failure() {
    let temporary = tempfile::tempdir().unwrap();
    let dir = temporary.path();
    fs::write(dir.join("red.yaml"), broken_store("red", "world_seed: 1\n")).unwrap();
    let plan = expect(dir, "plan red.yaml", 0)
        + "regression: { attempts: 3, violation: no-panic/panic, failed: 1, timings: 20 }\n";
    fs::write(dir.join("red.yaml"), plan).unwrap();
    fs::write(dir.join("known-failures.yaml"), list(&["tickets"])).unwrap();
    for (flag, code, is_first) in [(" --no-known-failures", 1, true), ("", 0, false)] {
        let report = expect(dir, &format!("sweep red.yaml{flag}"), code);
        assert!(report.contains("less than 99% probability"), "{report}");
        let saved = fs::read_to_string(dir.join("reports/latest/red/0/plan.yaml")).unwrap();
        assert_eq!(saved.contains("world_seed: 1\n"), is_first, "{saved}");
    }
}

#[test]
fn shrinking_follows_the_new_violation_of_a_run() {
    let temporary = tempfile::tempdir().unwrap();
    let dir = temporary.path();
    let scenario = broken_store("red", "world_seed: 1\nnever: [write-acknowledged]\n");
    fs::write(
        dir.join("red.yaml"),
        scenario.replace("[tickets]", "[tickets, never]"),
    )
    .unwrap();
    fs::write(dir.join("known-failures.yaml"), list(&["tickets"])).unwrap();
    let report = expect(dir, "sweep red.yaml --count 1", 1);
    assert!(
        report.contains("also has the known failure tickets/"),
        "{report}"
    );
    let report = expect(dir, "shrink reports/latest/red/0 --budget 1", 0);
    assert!(
        report.contains("never/") && !report.contains("tickets/"),
        "{report}"
    );
}
