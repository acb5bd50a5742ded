//! Tests for sweep reports: tables, grouping of failures, coverage and escaping.

use super::*;
use crate::{CanaryResult, Format, result::RunFinding};
use serde_json::Value;
use squall_history::OpCounts;
use squall_history::{Omission, Remedy};

/// Renders the sweep in the named format.
fn render(format: &str, sweep: &Sweep) -> String {
    Format::named(format).unwrap().sweep(sweep).unwrap()
}

fn json(sweep: &Sweep) -> Value {
    serde_json::from_str(&render("json", sweep)).unwrap()
}

/// Returns the JSON report's `unfired_faults`, each as `SCENARIO/FAULT`.
fn unfired_faults(sweep: &Sweep) -> Vec<String> {
    let report = json(sweep);
    let all = report["unfired_faults"].as_array().unwrap().iter();
    let name = |gap: &Value, key| gap[key].as_str().unwrap().to_string();
    all.map(|gap| name(gap, "scenario") + "/" + &name(gap, "fault"))
        .collect()
}

fn record(scenario: &str, seed: &str, verdict: RunStatus, why: &str) -> RunResult {
    if verdict == RunStatus::Invalid {
        return invalid(scenario, seed, "raft/election-safety", why);
    }
    let mut record = RunResult::without_verdict(scenario, seed, verdict, why.to_string());
    if verdict == RunStatus::Valid {
        record.findings.clear();
        record.fingerprint = None;
    }
    record
}

fn invalid(scenario: &str, seed: &str, fingerprint: &str, why: &str) -> RunResult {
    RunResult::aborted(scenario, seed, RunStatus::Invalid, fingerprint, why.into())
}

fn sweep(mut records: Vec<RunResult>) -> Sweep {
    records.iter_mut().for_each(RunResult::settle_claims);
    let names: BTreeSet<String> = records.iter().map(|r| r.scenario.clone()).collect();
    let file = |name: &str| (format!("scenarios/{name}.yaml"), false);
    let selected = |scenario: String| SelectedScenario {
        file: file(&scenario),
        scenario,
        canary: None,
        sometimes: vec![],
        checkers: vec![],
        faults: vec![],
        seeds: 10,
    };
    Sweep::of(names.into_iter().map(selected).collect(), records)
}

#[test]
fn every_format_lists_what_no_run_reached_without_failing_the_sweep() {
    let run = |writes: u64| {
        let mut record = record("s", &writes.to_string(), RunStatus::Valid, "");
        record.events.insert("write-acknowledged".into(), writes);
        record.kinds.entry("cas".into()).or_default().fail = 1;
        record.note_goal(GoalKind::Trigger, "rare", u64::from(writes == 7));
        record.note_goal(GoalKind::Trigger, "absent", 0);
        RunResult::from_line(record.to_line().as_bytes()).unwrap()
    };
    let mut sweep = sweep([1, 7, 90].map(run).into());
    sweep.context.strict = true;
    assert!(sweep.passed());
    assert_eq!(
        json(&sweep)["unreached"][0]["triggers"],
        serde_json::json!(["absent"])
    );
    for format in ["text", "markdown", "github", "html", "junit"] {
        let report = render(format, &sweep);
        for part in ["7 acknowledged writes", "absent", "never succeeded"] {
            assert!(report.contains(part), "{format} lacks `{part}`: {report}");
        }
    }
}

#[test]
fn a_sweep_that_ends_before_its_first_cut_does_not_pass() {
    let run = |seed: u64| record("s", &seed.to_string(), RunStatus::Valid, "");
    let of = |runs: u64| {
        let (mut sweep, mut last) = (sweep((1..runs).map(run).collect()), run(0));
        last.require_claim("cuts", "only pairs ran");
        sweep.add_result(last);
        sweep
    };
    assert!(of(10).passed());
    assert!(!of(9).passed() && render("text", &of(9)).contains("only pairs ran"));
}

#[test]
fn an_interrupted_sweep_without_failures_is_not_called_failed() {
    let mut sweep = sweep(vec![record("s", "0", RunStatus::Valid, "")]);
    sweep.context.incomplete = Some("interrupted".to_string());
    assert!(sweep.headline().starts_with("UNKNOWN  1 passed"));
}

#[test]
fn failures_are_grouped_and_the_cheapest_is_shown() {
    let mut records: Vec<RunResult> = (0..3)
        .map(|i| record("s", &i.to_string(), RunStatus::Invalid, "two leaders"))
        .collect();
    for (record, cpu) in records.iter_mut().zip([3.0, 1.0, 2.0]) {
        (record.cpu_s, record.kept) = (cpu, Some(format!("reports/s/{}", record.seed)));
    }
    records.push(record(
        "s",
        "9",
        RunStatus::TimedOut,
        "it took longer than 5s",
    ));
    records.push(record("s", "8", RunStatus::Valid, ""));
    let sweep = sweep(records);
    let text = render("text", &sweep);
    assert!(
        text.contains("raft/election-safety: 3 runs, such as s seed 1"),
        "{text}"
    );
    assert!(
        text.contains("squall replay reports/s/1") && text.contains("harness/timed-out: 1 run"),
        "{text}"
    );
    assert!(
        text.ends_with("\nFAIL  1 passed, 4 failed (6.0 CPU-s).\n"),
        "{text}"
    );
    assert_eq!(sweep.worst(), Some(RunStatus::TimedOut));
    assert_eq!(json(&sweep)["failures"].as_array().unwrap().len(), 4);
    assert!(text.lines().all(|l| l.chars().count() <= 100), "{text}");
    let table: Vec<&str> = text.lines().take(2).collect();
    assert_eq!(
        table[0]
            .split("  ")
            .filter(|c| !c.trim().is_empty())
            .count(),
        8,
        "{text}"
    );
    assert!(
        render("wide", &sweep)
            .lines()
            .next()
            .unwrap()
            .contains("no leader s")
    );
}

#[test]
fn passing_sweep_reports_rate_bound_and_missing_events() {
    let of = |runs: u32| {
        let mut quiet = sweep(
            (0..runs)
                .map(|i| record("s", &i.to_string(), RunStatus::Valid, ""))
                .collect(),
        );
        if runs > 0 {
            quiet.selected[0].sometimes = vec!["leader-changed".into()];
        }
        quiet
    };
    let quiet = of(300);
    let text = render("text", &quiet);
    assert!(
        text.contains(
            "PASS  300 passed, 0 failed (0.0 CPU-s). Failure rate below 1.0 % at 95 % confidence."
        ),
        "{text}"
    );
    assert_eq!(quiet.worst(), None);
    let mut open = of(299);
    let mut last = record("s", "299", RunStatus::Valid, "");
    last.require_claim("leader-changed", "it never occurred");
    open.add_result(last);
    let text = render("text", &open);
    let line = "UNKNOWN  s: `leader-changed` was not tested in 300 runs: it never occurred";
    assert!(
        text.contains(line) && !text.contains("Failure rate"),
        "{text}"
    );
    assert_eq!(json(&open)["missing_events"][0]["event"], "leader-changed");
    open.context.is_shard = true;
    assert!(open.passed() && !open.summary().contains("Failure rate"));
    let mut quiet = of(0);
    quiet.selected = of(1).selected;
    assert!(
        !render("wide", &quiet).contains("-0"),
        "{}",
        render("wide", &quiet)
    );
}

#[test]
fn counts_verdicts_and_reports_checkers_without_any() {
    let mut records: Vec<RunResult> = (0..20)
        .map(|i| record("s", &i.to_string(), RunStatus::Valid, ""))
        .collect();
    for (i, record) in records.iter_mut().enumerate() {
        let status = [RunStatus::Invalid, RunStatus::Unknown, RunStatus::Valid][i.min(2)];
        record.checkers = BTreeMap::from([("raft".to_string(), status)]);
        record.require_claim("lease", "it had nothing to check");
    }
    let mut all = sweep(records);
    all.selected[0].checkers = vec!["raft".into(), "lease".into()];
    assert_eq!(
        json(&all)["idle_checkers"],
        serde_json::json!([{ "scenario": "s", "checker": "lease", "runs": 20 }])
    );
    assert!(
        render("text", &all)
            .contains("s: `lease` was not tested in 20 runs: it had nothing to check"),
        "{}",
        render("text", &all)
    );
    assert_eq!(
        json(&all)["checkers"]["raft"],
        serde_json::json!({ "valid": 18, "invalid": 1, "unknown": 1 })
    );
    let page = render("html", &all);
    assert!(
        page.contains("<td>lease<strong> had nothing to check</strong></td><td>0</td>"),
        "{page}"
    );
}

#[test]
fn reports_faults_that_never_had_an_effect() {
    let mut records: Vec<RunResult> = (0..3)
        .map(|i| record("s", &i.to_string(), RunStatus::Valid, ""))
        .collect();
    records[0].missed = vec!["cut-off".into(), "kill".into()];
    assert_eq!(unfired_faults(&sweep(records.clone())).len(), 2);
    records[2].faults = BTreeMap::from([("kill".to_string(), 1)]);
    let one = sweep(records.clone());
    assert_eq!(
        unfired_faults(&one),
        ["s/cut-off"],
        "`kill` took effect in another run"
    );
    records[1].scenario = "other".into();
    records[1].missed = vec!["kill".into()];
    assert_eq!(
        unfired_faults(&sweep(records)),
        ["other/kill", "s/cut-off"],
        "scenarios are counted separately"
    );
}

#[test]
fn a_canary_must_fail_by_its_checker() {
    let caught = |caught| {
        Some(CanaryResult {
            checker: "raft".into(),
            caught,
        })
    };
    let mut records = vec![
        record("c", "0", RunStatus::Valid, ""),
        record("c", "1", RunStatus::Invalid, "x"),
    ];
    records.iter_mut().for_each(|r| r.canary = caught(false));
    let of = |records: &[RunResult], seeds: u64| {
        let mut canary = sweep(records.to_vec());
        (canary.selected[0].canary, canary.selected[0].seeds) = (Some("raft".into()), seeds);
        canary
    };
    let canary = of(&records, 10);
    assert_eq!(
        (canary.missed_canaries().len(), canary.worst()),
        (0, Some(RunStatus::Unknown)),
        "the canary has not run all its seeds"
    );
    assert!(render("text", &canary).contains("only 2 of its 10 seeds ran"));
    let canary = of(&records, 2);
    assert_eq!(
        (
            canary.failures().len(),
            canary.missed_canaries().len(),
            canary.worst()
        ),
        (0, 1, Some(RunStatus::Invalid))
    );
    assert!(render("text", &canary).contains("FAIL  c: canary not caught: `raft`"));
    records[1].canary = caught(true);
    let canary = of(&records, 2);
    assert_eq!((canary.missed_canaries().len(), canary.worst()), (0, None));
    assert!(
        canary.summary().ends_with("0 failed (0.0 CPU-s)."),
        "canary runs must not yield a failure rate: {}",
        canary.summary()
    );
    assert!(render("text", &canary).contains("1 of 1 canaries caught"));
    records.push(RunResult {
        canary: caught(false),
        ..record("c", "2", RunStatus::Crashed, "boom")
    });
    let canary = of(&records, 2);
    assert_eq!(
        (canary.failures().len(), canary.worst()),
        (1, Some(RunStatus::Crashed)),
        "a crash of a canary is a failure"
    );
    records[2] = record("s", "0", RunStatus::Valid, "");
    let canary = of(&records, 2);
    assert!(!canary.summary().contains('%'), "{}", canary.summary());
}

#[test]
fn reports_which_violation_came_first() {
    let run = |seed: u32, times: &[(&str, f64)]| {
        let violation = |(name, at_s): &(&str, f64)| {
            let (checker, kind) = name.split_once('/').unwrap();
            RunFinding::violation_of(checker, kind, Some(*at_s), "x".into())
        };
        let findings = Vec::from_iter(times.iter().map(violation));
        let mut run = invalid("s", &seed.to_string(), &findings[0].fingerprint, "x");
        run.findings = findings;
        run
    };
    let (log, read) = ("raft/log-matching", "linearizable/stale-read");
    let sweep = sweep(vec![
        run(1, &[(log, 2.0), (read, 3.5)]),
        run(2, &[(log, 2.0), (read, 2.5)]),
        run(3, &[(read, 1.0)]),
        run(4, &[(log, 1.0)]),
    ]);
    let expected = |kind: &str, after| ViolationCount {
        kind: kind.to_string(),
        runs: 3,
        after,
    };
    assert_eq!(
        sweep.violation_counts(),
        [
            expected(read, Some((log.to_string(), 2))),
            expected(log, None)
        ]
    );
    let text = render("text", &sweep);
    assert!(
        text.contains("also:   linearizable/stale-read (2 runs)\n"),
        "{text}"
    );
    assert!(
        text.contains("squall run scenarios/s.yaml --seed 1\n"),
        "an unsaved failure is reproduced with `run`: {text}"
    );
    assert!(
        render("github", &sweep).starts_with("::error file=scenarios/s.yaml,line=1,title=raft"),
        "{}",
        render("github", &sweep)
    );
}

#[test]
fn parsed_record_gives_the_same_report() {
    let mut good = record("s", "1", RunStatus::Valid, "");
    good.events = [("leader-changed".to_string(), 2)].into();
    (good.faults, good.missed) = ([("kill".to_string(), 1)].into(), vec!["wipe".into()]);
    good.kinds = [(
        "put".to_string(),
        OpCounts {
            ok: 1,
            fail: 2,
            info: 3,
        },
    )]
    .into();
    (good.ops.ok, good.sim_s, good.cpu_s, good.digest, good.kept) =
        (7, 1.5, 0.25, "d".into(), Some("reports/s/1".into()));
    (
        good.recovery.leaderless,
        good.latency_ms.p50,
        good.leaderless_s,
    ) = (vec![1.5], 3.5, 1.5);
    let canary = RunResult {
        canary: Some(CanaryResult {
            checker: "raft".into(),
            caught: false,
        }),
        ..good.clone()
    };
    for whole in [
        good,
        canary,
        record("s", "2", RunStatus::Invalid, "two leaders"),
    ] {
        let counted = RunResult::from_line(whole.to_line().as_bytes()).unwrap();
        let [whole, counted] = [whole, counted].map(|record| sweep(vec![record]));
        assert_eq!(
            (json(&whole), render("wide", &whole)),
            (json(&counted), render("wide", &counted))
        );
    }
}

#[test]
fn the_json_summary_has_one_key_for_each_thing() {
    let summary = json(&sweep(vec![record("s", "1", RunStatus::Invalid, "x")]));
    for (former, current) in [
        ("broken", "violations"),
        ("promises", "checkers"),
        ("mute_canaries", "missed_canaries"),
        ("vacuous", "missing_events"),
        ("unjudged", "idle_checkers"),
        ("unanswered", "operations_without_success"),
        ("unfired", "unfired_faults"),
    ] {
        assert!(summary.get(current).is_some(), "{current}");
        assert_eq!(summary.get(former), None, "{former}");
    }
}

#[test]
fn repeated_seed_counts_once() {
    let run = |seed: &str, digest: &str| RunResult {
        digest: digest.into(),
        ..record("s", seed, RunStatus::Valid, "")
    };
    let mut all = sweep(vec![run("1", "a"), run("10", "b"), run("9", "c")]);
    let digest = all.records_digest();
    assert_eq!(all.add_result(run("9", "c")), AddResult::Again);
    assert_eq!((all.runs(), all.records_digest()), (3, digest.clone()));
    assert_eq!(
        sweep(vec![run("9", "c"), run("10", "b"), run("1", "a")]).records_digest(),
        digest,
        "the order of runs does not matter"
    );
    // A run with a verdict replaces one without, but never the reverse.
    let died = record("s", "11", RunStatus::Crashed, "killed");
    let (mut first, last) = (
        sweep(vec![died.clone(), run("11", "d")]),
        sweep(vec![run("11", "d"), died]),
    );
    assert_eq!(
        (first.failures().len(), first.records_digest()),
        (0, last.records_digest())
    );
    // A different digest for the same seed is a determinism failure.
    assert_eq!(
        (first.add_result(run("11", "e")), last.worst()),
        (AddResult::Differs, None)
    );
    assert_eq!(first.worst(), Some(RunStatus::NonDeterministic));
    assert!(
        first.failures()[0]
            .main_reason()
            .contains("two different runs, d and e")
    );
}

#[test]
fn classifies_every_status_with_and_without_canary() {
    use TestResult::{Caught, Failed, Met};
    for (ending, alone, uncaught, caught) in [
        (RunStatus::Valid, Met, Met, Caught),
        (RunStatus::Unknown, Failed, Met, Caught),
        (RunStatus::Invalid, Failed, Met, Caught),
        (RunStatus::Crashed, Failed, Failed, Failed),
        (RunStatus::TimedOut, Failed, Failed, Failed),
        (RunStatus::OutOfMemory, Failed, Failed, Failed),
        (RunStatus::NonDeterministic, Failed, Failed, Failed),
    ] {
        let got = [None, Some(false), Some(true)].map(|canary| TestResult::of(ending, canary));
        assert_eq!(got, [alone, uncaught, caught], "{ending:?}");
    }
}

const HOSTILE: &str = "</script><b>|`x` ]]> <!-- & \"q\" 'a'\n::error::owned\r\n\
                       ::set-output name=x::y %0A \u{1b}[31m\u{0}@everyone";

#[test]
fn hostile_strings_stay_text_in_every_form() {
    let mut bad = invalid(HOSTILE, HOSTILE, HOSTILE, HOSTILE);
    bad.kept = Some(HOSTILE.to_string());
    let sweep = sweep(vec![bad]);

    let text = render("wide", &sweep);
    assert!(!text.contains('\u{1b}') && !text.contains('\0'), "{text:?}");
    assert!(
        text.lines()
            .all(|line| !line.trim_start().starts_with("::")),
        "{text}"
    );

    let annotations = render("github", &sweep);
    assert_eq!(
        annotations.lines().count(),
        1,
        "a workflow command must be one line: {annotations}"
    );
    assert!(annotations.starts_with("::error file=") && !annotations.contains('\u{1b}'));
    let (title, message) = annotations
        .split_once("title=")
        .unwrap()
        .1
        .split_once("::")
        .unwrap();
    assert!(
        !title.contains(':') && !title.contains(','),
        "delimiters in the title must be escaped: {title}"
    );
    assert!(message.contains("%0A"));

    let summary = render("markdown", &sweep);
    for markup in ["<b>", "</script>", "<!--", "\u{1b}"] {
        assert!(!summary.contains(markup), "{markup}: {summary}");
    }
    assert!(summary.contains("\\|\\`x\\`"), "{summary}");
    assert_eq!(
        summary.lines().filter(|l| l.starts_with("| ")).count(),
        3,
        "expected one data row: {summary}"
    );

    let xml = render("junit", &sweep);
    for markup in ["<b>", "</script>", "\u{1b}", "\0"] {
        assert!(!xml.contains(markup), "{markup}: {xml}");
    }
    assert!(
        xml.contains("]]&gt;") || !xml.contains("]]>") || xml.contains("]]]]><![CDATA[>"),
        "{xml}"
    );
    assert_eq!(xml.matches("<testcase").count(), 1);

    let json = render("json", &sweep);
    assert_eq!(json.lines().count(), 1);
    let back: Value = serde_json::from_str(&json).unwrap();
    assert_eq!(back["failures"][0]["reasons"]["harness"], HOSTILE);
}

#[test]
fn a_summary_is_bounded() {
    let many = (0..4_000).map(|i| {
        invalid(
            "s",
            &i.to_string(),
            &format!("raft/kind-{i}"),
            &"why ".repeat(200),
        )
    });
    let summary = render("markdown", &sweep(many.collect()));
    assert!(
        summary.len() < 300 << 10 && summary.contains("more"),
        "{}",
        summary.len()
    );
}

#[test]
fn counts_fired_faults_and_reports_unfired_ones() {
    let mut records: Vec<RunResult> = (0..40)
        .map(|i| record("s", &i.to_string(), RunStatus::Valid, ""))
        .collect();
    for (i, record) in records.iter_mut().enumerate() {
        record.faults = if i % 2 == 0 {
            [("kill".to_string(), 3)].into()
        } else {
            [].into()
        };
        record.events = [
            ("leader-changed".to_string(), 2),
            ("log-purged".to_string(), 0),
        ]
        .into();
    }
    let of = |records: &[RunResult]| {
        let mut sweep = sweep(records.to_vec());
        sweep.selected[0].faults = vec!["kill".into(), "wipe".into(), "torn".into()];
        sweep
    };
    let mut sweep = of(&records);
    assert!(
        !render("text", &sweep).contains("kill"),
        "counts are not shown by default"
    );
    sweep.show_coverage = true;
    assert_eq!(unfired_faults(&sweep), ["s/torn", "s/wipe"]);
    let text = render("text", &sweep);
    let kills = records.len().div_ceil(2);
    assert!(
        text.contains(&format!("faults (number of runs):\n  kill {kills}\n")),
        "{text}"
    );
    assert!(
        text.contains(&format!(
            "events (number of runs):\n  leader-changed {}\n",
            records.len()
        )),
        "{text}"
    );
    assert!(text.contains("never had an effect: torn, wipe"), "{text}");
}

#[test]
fn reports_frequent_verbs_that_never_succeeded() {
    let mut records: Vec<RunResult> = (0..4)
        .map(|i| record("s", &i.to_string(), RunStatus::Valid, ""))
        .collect();
    let ops = |ok, fail, info| OpCounts { ok, fail, info };
    for record in &mut records {
        record.kinds = [
            ("put".to_string(), ops(1, 99, 0)),
            ("work".into(), ops(0, 2, 4)),
            ("rare".into(), ops(0, 1, 0)),
        ]
        .into();
    }
    let one = sweep(records.clone());
    assert_eq!((one.passed(), one.problems().len()), (false, 1));
    let text = render("text", &one);
    assert!(
        text.contains("s: `operation/work` was not tested in 4 runs: none of 24 attempts"),
        "{text}"
    );
    assert_eq!(json(&one)["operations_without_success"][0]["verb"], "work");
    assert!(render("github", &one).contains("::error title=s::`operation/work`"));
    // Canaries are exempt.
    let mut canary = sweep(records.clone());
    canary.selected[0].canary = Some("raft".into());
    assert!(canary.untested_scenarios().is_empty());
    // One success in any run is enough.
    records[3].kinds.insert("work".into(), ops(1, 0, 0));
    let one = sweep(records);
    assert!(one.passed());
}

#[test]
fn a_failure_has_its_full_reason_and_an_unbroken_command() {
    let reason = format!("{}the end", "a long reason ".repeat(40));
    let kept = format!("my reports/{}s/1", "deep/".repeat(30));
    let sweep = sweep(vec![RunResult {
        kept: Some(kept.clone()),
        ..record("s", "1", RunStatus::Invalid, &reason)
    }]);
    for format in ["text", "markdown", "github", "html"] {
        let text = render(format, &sweep);
        assert!(
            text.contains(&reason) && text.contains(&format!("squall replay '{kept}'")),
            "{format}: {text}"
        );
        assert!(!text.contains("1 runs"), "{format}: {text}");
    }
    assert!(
        crate::wrap_text(&render("text", &sweep), 60)
            .contains(&format!("\n  squall replay '{kept}'\n"))
    );
}

#[test]
fn the_failure_rate_is_rounded_up_and_needs_enough_runs() {
    let summary = |runs: u32| {
        sweep(
            (0..runs)
                .map(|i| record("s", &i.to_string(), RunStatus::Valid, ""))
                .collect(),
        )
        .summary()
    };
    assert_eq!(summary(1), "1 passed, 0 failed (0.0 CPU-s).");
    for (runs, bound) in [
        (10, "below 30 %"),
        (35, "below 8.6 %"),
        (700, "below 0.43 %"),
    ] {
        assert!(summary(runs).contains(bound), "{}", summary(runs));
    }
}

#[test]
fn a_fault_that_only_failing_runs_have_is_named() {
    let run = |seed: u32| {
        let mut record = record(
            "s",
            &seed.to_string(),
            if seed < 4 {
                RunStatus::Invalid
            } else {
                RunStatus::Valid
            },
            "x",
        );
        record.faults.insert("pause".into(), 1);
        record
            .faults
            .extend((seed < 5).then(|| ("wipe".to_string(), 1)));
        record
    };
    let text = render("text", &sweep((0..12).map(run).collect()));
    assert!(
        text.contains("`wipe` fired in 4 of 4 runs with this failure, and in 1 of 8 passing runs")
            && !text.contains("pause"),
        "{text}"
    );
}

#[test]
fn a_refused_call_is_named_even_if_it_is_no_obligation() {
    let mut result = record("s", "1", RunStatus::Valid, "");
    result.omit(Omission::lasting("refused/X", "Squall does not provide X"));
    let sweep = sweep(vec![result]);
    for format in ["text", "markdown", "github", "html"] {
        let report = render(format, &sweep);
        assert!(report.contains("Squall does not provide X"), "{report}");
    }
}

#[test]
fn only_its_remedy_makes_up_for_an_omission() {
    let run = |seed: &str, omitted: Option<&Remedy>, is_candidate: bool| {
        let mut result = record("s", seed, RunStatus::Valid, "");
        if let Some(remedy) = omitted {
            result.omit(Omission::new("gap", "it was left out", remedy.clone()));
        }
        if is_candidate {
            result.hold_claim("claim");
            result.hold_claim("gap");
            result.events.insert("event".to_string(), 1);
        }
        result.require_omissions(false);
        result
    };
    // The columns say whether a run without the omission closes it, if that is a candidate or not.
    for (remedy, by_candidate, by_other) in [
        (Remedy::Tested, true, false),
        (Remedy::AnyRun, true, true),
        (Remedy::RunThatTests("claim".into()), true, false),
        (Remedy::RunWithEvent("event".into()), true, false),
        (Remedy::None, false, false),
    ] {
        let passes = |other| sweep(vec![run("1", Some(&remedy), true), other]).passed();
        assert_eq!(passes(run("2", None, true)), by_candidate, "{remedy:?}");
        assert_eq!(passes(run("2", None, false)), by_other, "{remedy:?}");
        assert!(!passes(run("2", Some(&remedy), true)), "{remedy:?}");
    }
}
