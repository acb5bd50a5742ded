//! Tests of `squall score`.

use crate::support::{binary, expect_exit, quick, squall, text};
use serde_json::{Value, json};
use std::{
    fs,
    io::{BufRead, BufReader},
    path::Path,
    process::Stdio,
};

/// A bug that [`scenario`] detects with the `txn` workload.
const EASY: &str = "txn-revision-per-op";
/// A bug that needs several nodes, so that [`scenario`] cannot detect it.
const HIDDEN: &str = "forget-vote";

fn scenario(name: &str, workload: &str, extra: &str) -> String {
    format!(
        "format: 1\nname: {name}\ncluster: {{ nodes: 1 }}\n\
         workloads: [ {workload}: {{ clients: 2, keys: 3, think: 10ms }} ]\nduration: 1s\n{extra}"
    )
}

/// Creates a directory with `scenarios/a.yaml`, which has no transactions, and `scenarios/b.yaml`,
/// which detects [`EASY`].
fn project() -> tempfile::TempDir {
    let dir = tempfile::tempdir().unwrap();
    write(
        dir.path(),
        "scenarios/a.yaml",
        &scenario("a", "register", ""),
    );
    write(dir.path(), "scenarios/b.yaml", &scenario("b", "txn", ""));
    dir
}

fn write(dir: &Path, name: &str, source: &str) {
    let path = dir.join(name);
    fs::create_dir_all(path.parent().unwrap()).unwrap();
    fs::write(path, source).unwrap();
}

/// Runs `squall score` with the words of `args`, and returns its standard output and error.
fn score(dir: &Path, args: &str, code: i32) -> (String, String) {
    let args: Vec<&str> = ["score"]
        .into_iter()
        .chain(args.split_whitespace())
        .collect();
    let output = squall(dir, &args);
    (expect_exit(&output, code), text(&output.stderr))
}

fn score_json(dir: &Path, args: &str, code: i32) -> Value {
    serde_json::from_str(&score(dir, &format!("{args} --json"), code).0).unwrap()
}

fn first_trial(report: &Value) -> &Value {
    &report["score"]["bugs"][0]["trials"][0]
}

#[test]
fn a_parameter_selects_the_bugs_of_a_system_file() {
    let project = crate::empty_runs::Project::new();
    project.system("args: ['{param.bug}']\nparams: { bug: [none, short-lived, harmless] }");
    project.scenario(
        2,
        &["cluster: { nodes: 1 }\nworkloads: [register: { clients: 1, keys: 1, think: 200ms }]"],
    );
    project.write(
        "bugs.yaml",
        "- { name: short-lived, class: exits, about: a note }",
    );
    let run = |more: &str, code| {
        let args = format!("s.yaml --system system.yaml --bases 1 {more}");
        score(project.path(), &args, code)
    };
    let (out, _) = run("--bug short-lived", 0);
    assert!(out.contains("Class exits: found 1 of 1."), "{out}");
    assert!(out.contains("bug=short-lived"), "{out}");
    assert!(run("--bug short-lived", 0).1.contains("reusing"));
    let program = project.path().join("register");
    fs::write(&program, [fs::read(&program).unwrap(), vec![0]].concat()).unwrap();
    assert!(!run("--bug short-lived", 0).1.contains("reusing"));
    assert!(run("--bug none", 2).1.contains("no planted bug `none`"));
    assert!(run("--bug-param mode", 2).1.contains("no parameter `mode`"));
    project.write("bugs.yaml", "- { name: harmles, class: a }");
    assert!(run("", 65).1.contains("bugs.yaml:1:"));
}

#[test]
#[ignore = "slow; CI runs it"]
fn detections_are_reproducible_and_independent_of_jobs() {
    let dir = project();
    let detections = |jobs: u32| {
        let args = format!("--bug {EASY} --bases 2 --strict --fresh --jobs {jobs}");
        let report = score_json(dir.path(), &args, 0);
        assert_eq!(report["score"]["summary"]["found"], 1);
        let trials = report["score"]["bugs"][0]["trials"].as_array().unwrap();
        Vec::from_iter(
            trials
                .iter()
                .map(|trial| (trial["runs"].clone(), trial["detection"].clone())),
        )
    };
    let found = detections(1);
    assert_eq!(found, detections(2));
    let (runs, detection) = &found[1];
    assert_eq!((runs, &detection["seed"]), (&json!(2), &json!(1_000_000)));
    let command: Vec<&str> = detection["command"].as_str().unwrap().split(' ').collect();
    expect_exit(&squall(dir.path(), &command[1..]), 1);
}

#[test]
#[ignore = "slow; CI runs it"]
fn stored_results_are_reused_until_a_scenario_changes() {
    let dir = project();
    let first = score_json(dir.path(), &format!("--bug {EASY} --bases 1"), 0);
    // A process that is killed while writing leaves an incomplete line.
    let results = dir.path().join(first["score"]["results"].as_str().unwrap());
    fs::write(&results, fs::read_to_string(&results).unwrap() + "{\"bug").unwrap();
    let args = format!("--bug {EASY} --bases 2");
    let (_, log) = score(dir.path(), &args, 0);
    assert!(
        log.contains("1 of 2 trials") && log.contains("damaged"),
        "{log}"
    );
    assert!(log.contains("[2/2]") && !log.contains("[1/2]"), "{log}");
    assert!(score(dir.path(), &args, 0).1.contains("2 of 2 trials"));
    write(dir.path(), "scenarios/b.yaml", &scenario("c", "txn", ""));
    assert!(score(dir.path(), &args, 0).1.contains("[1/2]"));
}

#[test]
fn a_miss_fails_only_with_strict_and_continues_with_a_larger_budget() {
    let dir = project();
    let args = format!("scenarios/b.yaml --bug {EASY} --bases 1");
    let (table, _) = score(dir.path(), &format!("{args} --budget 1us"), 0);
    assert!(table.contains(&format!("Missed: {EASY}")), "{table}");
    score(dir.path(), &format!("{args} --budget 1us --strict"), 1);
    // The run that exceeded the first budget is within this one.
    assert!(
        score(dir.path(), &format!("{args} --strict"), 0)
            .1
            .contains("1 of 1 trials")
    );

    let args = format!("--bug {EASY} --bases 1");
    let short = score_json(dir.path(), &format!("{args} --budget 1us"), 0);
    assert_eq!(first_trial(&short)["runs"], 1);
    assert_eq!(first_trial(&score_json(dir.path(), &args, 0))["runs"], 2);
}

#[test]
#[ignore = "slow; CI runs it"]
fn a_scenario_that_fails_without_the_bug_detects_nothing() {
    let dir = project();
    let outage = "faults: [ { at: 100ms, pause: { target: n1, for: 800ms } } ]\n\
         available: { max_gap: 100ms }\n";
    write(
        dir.path(),
        "outage.yaml",
        &scenario("outage", "register", outage),
    );
    let report = score_json(
        dir.path(),
        &format!("outage.yaml --bug {HIDDEN} --bases 1"),
        1,
    );
    let trial = first_trial(&report);
    assert_eq!(trial["detection"], Value::Null);
    assert_eq!(
        trial["failed_controls"][0]["command"],
        "squall run outage.yaml --seed 0"
    );
}

#[test]
fn against_compares_two_sets() {
    let dir = project();
    let args = format!("scenarios/b.yaml --bug {EASY} --bases 1 --against scenarios");
    let report = score_json(dir.path(), &args, 0);
    let (ours, theirs) = (first_trial(&report), first_trial(&report["against"]));
    assert_eq!((&ours["runs"], &theirs["runs"]), (&json!(1), &json!(2)));
    let ratio = ours["cpu_s"].as_f64().unwrap() / theirs["cpu_s"].as_f64().unwrap();
    assert!((report["against"]["median_ratio"].as_f64().unwrap() - ratio).abs() < 1e-9);
    let (page, _) = score(dir.path(), &format!("{args} --format markdown"), 0);
    assert!(
        page.starts_with("| bug ") && page.contains(&format!(" {ratio:.3} |")),
        "{page}"
    );
}

#[test]
fn an_interrupt_prints_the_finished_trials() {
    let dir = project();
    let mut child = crate::support::command(binary())
        .args([
            "score", "--bases", "1", "--jobs", "1", "--bug", EASY, "--bug", HIDDEN,
        ])
        .current_dir(dir.path())
        .stdout(Stdio::piped())
        .stderr(Stdio::piped())
        .spawn()
        .unwrap();
    let mut log = BufReader::new(child.stderr.take().unwrap()).lines();
    assert!(log.any(|line| line.unwrap().starts_with("[1/2]")));
    let pid = rustix::process::Pid::from_child(&child);
    rustix::process::kill_process(pid, rustix::process::Signal::INT).unwrap();
    let table = expect_exit(&child.wait_with_output().unwrap(), 130);
    assert!(
        table.contains("Found 1 of 1 bug") && table.contains("Incomplete"),
        "{table}"
    );
}

#[test]
fn the_default_scenarios_are_the_nightly_swarms() {
    let dir = project();
    let swarm =
        |name| scenario(name, "txn", "swarm: { pick: 1..2 }\n").replace("nodes: 1", "nodes: 3");
    write(
        dir.path(),
        "scenarios/nightly/plain.yaml",
        &scenario("plain", "txn", ""),
    );
    write(dir.path(), "scenarios/nightly/swarm.yaml", &swarm("swarm"));
    write(
        dir.path(),
        "scenarios/nightly/more/deep.yaml",
        &swarm("deep"),
    );
    let report = score_json(
        dir.path(),
        &format!("--bug {EASY} --bases 1 --budget 1us"),
        0,
    );
    assert_eq!(
        report["score"]["scenarios"],
        json!(["scenarios/nightly/swarm.yaml"])
    );
}

#[test]
fn unsuitable_selections_are_rejected() {
    let dir = project();
    let canary =
        format!("bugs: [{EASY}]\nexpect: {{ violation: linearizable, within_seeds: 5 }}\n");
    write(
        dir.path(),
        "other/canary.yaml",
        &scenario("canary", "txn", &canary),
    );
    write(dir.path(), "other/tickets.yaml", &quick("tickets", ""));
    for (args, code, message) in [
        ("other/canary.yaml", 2, "because it expects a violation"),
        ("other/tickets.yaml", 2, "a system without planted bugs"),
        ("other", 3, "found no scenario to score in other"),
        ("--bug stale-raed", 65, "did you mean `stale-read`?"),
    ] {
        let (_, log) = score(dir.path(), args, code);
        assert!(log.contains(message), "{args}: {log}");
    }
}

#[test]
#[ignore = "slow; CI runs it"]
fn a_search_that_wastes_half_of_its_seeds_is_worse_than_a_stored_one() {
    let dir = project();
    let rates = format!("--bug {EASY} --bases 2 --rates=40 --jobs 2");
    let (json, _) = score(dir.path(), &format!("scenarios/b.yaml {rates} --json"), 0);
    write(dir.path(), "whole.json", &json);
    let whole: Value = serde_json::from_str(&json).unwrap();
    assert_eq!(whole["score"]["summary"]["rate"]["detections"], 80);
    assert_ne!(first_trial(&whole)["detection"]["seed"], 0);

    let (table, _) = score(
        dir.path(),
        &format!("{rates} --against whole.json --strict"),
        1,
    );
    assert!(
        table.contains("Worse: the ratio of the rates is 0."),
        "{table}"
    );
    let again =
        format!("scenarios/b.yaml {rates} --seeds-from other --against whole.json --strict");
    assert_eq!(
        score_json(dir.path(), &again, 0)["comparison"]["conclusion"],
        "not-shown"
    );
    let reverse = format!("scenarios/b.yaml {rates} --against scenarios");
    assert_eq!(
        score_json(dir.path(), &reverse, 0)["comparison"]["conclusion"],
        "better"
    );
}

#[test]
fn a_miss_names_the_last_stage_that_its_bug_has_reached() {
    let project = crate::empty_runs::Project::new();
    project.system("args: ['{param.bug}']\nparams: { bug: [none, dormant, reaches, triggers] }");
    let load =
        "cluster: { nodes: 1 }\nworkloads: [register: { clients: 1, keys: 1, think: 200ms }]";
    project.scenario(1, &[load]);
    let args = "s.yaml --system system.yaml --bases 1 --budget 400-units";
    for rates in ["", "--rates"] {
        let (table, _) = score(project.path(), &format!("{args} {rates}"), 0);
        let lines = "Never reached: dormant\nReached, but not reported as triggered: reaches\n\
            Triggered, but not detected: triggers\n";
        assert!(table.contains(lines), "{table}");
    }
    let bug = &score_json(project.path(), args, 0)["score"]["bugs"][2];
    let runs = &bug["trials"][0]["runs"];
    assert_eq!(bug["stages"], json!({ "reached": runs, "triggered": runs }));
    project.scenario(1, &[load, "\ncalibration: auto\nswarm: { chains: all }"]);
    let line = "plan s.yaml --system system.yaml --set bug=reaches --calibration";
    // The server forgets its value when a probe restarts it.
    assert!(!project.expect(line, 1, &["startup"]).contains("planted"));
}

#[test]
fn two_stored_scores_are_compared_without_any_run() {
    let dir = tempfile::tempdir().unwrap();
    for (file, detections) in [("new.json", 30), ("old.json", 5)] {
        let bug = |name, detections| json!({ "name": name, "class": "c", "rate": { "detections": detections, "work": 1_000_000 } });
        let bugs = [bug("easy", detections), bug("hard", 0)];
        write(
            dir.path(),
            file,
            &json!({ "rates": 10, "score": { "bugs": bugs } }).to_string(),
        );
    }
    let (table, _) = score(
        dir.path(),
        "new.json --rates --against old.json --strict",
        0,
    );
    for part in [
        "Detected 1 of 2 bugs",
        "Class c: 30 detections",
        "Better: the ratio of the rates is 6.00",
    ] {
        assert!(table.contains(part), "{table}");
    }
    score(
        dir.path(),
        "old.json --rates --against new.json --strict",
        1,
    );
    for (args, message) in [
        ("--bug other", "has no bug `other`"),
        ("--against s.yaml", "swap"),
    ] {
        let (_, log) = score(dir.path(), &format!("new.json --rates {args}"), 2);
        assert!(log.contains(message), "{log}");
    }
}

#[test]
fn a_search_that_loses_a_bug_is_not_better() {
    let dir = tempfile::tempdir().unwrap();
    for (file, [easy, hard]) in [("new.json", [300, 0]), ("old.json", [100, 9])] {
        let bug = |name, detections| json!({ "name": name, "rate": { "detections": detections, "work": 1_000_000 } });
        let bugs = [bug("easy", easy), bug("hard-1", hard), bug("hard-2", hard)];
        let report = json!({ "rates": 10, "score": { "bugs": bugs } });
        write(dir.path(), file, &report.to_string());
    }
    let compare = "new.json --rates --against old.json";
    let (table, _) = score(dir.path(), compare, 0);
    let conclusion = table.trim_end().lines().last().unwrap();
    assert!(conclusion.starts_with("Mixed:"), "{table}");
    assert!(conclusion.ends_with("rarer: hard-1, hard-2."), "{table}");
    let (report, _) = score(dir.path(), &format!("{compare} --strict --json"), 1);
    let report: Value = serde_json::from_str(&report).unwrap();
    assert_eq!(report["comparison"]["rarer"], json!(["hard-1", "hard-2"]));
}

#[test]
fn an_unsuitable_stored_score_is_rejected_before_any_run() {
    let dir = project();
    let bugs = |rate| format!(r#"{{"rates":10,"score":{{"bugs":[{{"name":"other"{rate}}}]}}}}"#);
    for (json, flag, message) in [
        (
            bugs(r#","rate":{"detections":1,"work":9}"#),
            "--rates",
            "none of the selected bugs",
        ),
        (bugs(""), "--rates", "missing field `rate`"),
        (bugs(""), "", "needs --rates"),
        (
            r#"{"score":{}}"#.to_string(),
            "--rates",
            "not measured with --rates",
        ),
        (r#"{"score":"#.to_string(), "--rates", "line 1 column 9"),
    ] {
        write(dir.path(), "old.json", &json);
        let (_, log) = score(
            dir.path(),
            &format!("--bug {EASY} {flag} --against old.json"),
            2,
        );
        assert!(log.contains(message), "{log}");
    }
}
