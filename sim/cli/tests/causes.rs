//! Tests that a sweep finds the causes of its failures by experiment, and groups them into bugs.

use crate::{
    empty_runs::Project,
    support::{expect_exit, squall, text},
};
use serde_json::{Value, json};
use std::fs;

const SWEEP: &str = "sweep plans --jobs 1 --system system.yaml";

pub const POWER_LOSS: &str = "{ id: cut, at: 500ms, disk: { lose-unsynced: { target: n1 } } }";
const HARMLESS: &str = "{ id: nap, at: 200ms, pause: { target: n1, for: 10ms } }, \
    { id: skew, at: 300ms, clock: { jump: { target: n1, by: 1s } } }";

/// Creates a plan for each name, which writes a key and then has these faults.
pub fn project(plans: &[(&str, &str, &str)]) -> Project {
    let project = Project::with_program(include_str!("causes/store.c"));
    project.system("");
    fs::create_dir(project.path().join("plans")).unwrap();
    for (name, key, faults) in plans {
        let write = format!("{{ workload: register, op: write, key: {key}, value: '1001' }}");
        let plan = format!(
            "format: 1\nname: {name}\nseed: '0'\nworld_seed: 1\nsystem_file: r\n\
             cluster: {{ nodes: 1 }}\nduration: 600ms\n\
             workloads: [script: {{ ops: [{{ at: 100ms, op: {write} }}] }}]\nfaults: [{faults}]\n"
        );
        project.write(&format!("plans/{name}.yaml"), &plan);
    }
    project
}

fn causes(project: &Project, reports: &str) -> Vec<Value> {
    let records = project.path().join(reports).join("latest/records.jsonl");
    let cause = |line| serde_json::from_str::<Value>(line).unwrap()["findings"][0]["cause"].take();
    fs::read_to_string(records)
        .unwrap()
        .lines()
        .map(cause)
        .collect()
}

fn bugs(output: &str) -> Vec<(String, u64)> {
    let sweep: Value = serde_json::from_str(output).unwrap();
    let all = sweep["bugs"].as_array().unwrap().iter();
    all.map(|it| (it["id"].to_string(), it["count"].as_u64().unwrap()))
        .collect()
}

#[test]
#[ignore = "slow; CI runs it"]
fn bugs_with_one_fingerprint_are_told_apart_by_their_causes() {
    let all = format!("{HARMLESS}, {POWER_LOSS}");
    let project = project(&[("a", "k1", &all), ("b", "k2", &all), ("c", "k2", &all)]);
    let whole = bugs(&project.expect(&format!("{SWEEP} --json"), 1, &[]));
    assert_eq!(Vec::from_iter(whole.iter().map(|it| it.1)), [2, 1]);

    let [buffered, b, c] = &causes(&project, "reports")[..] else {
        panic!("each plan must have a record");
    };
    // The run that did less work is investigated, and the other repeats it.
    let (name, unsynced, repeat) = if b["extent"] == "repeat" {
        ("c", c, b)
    } else {
        ("b", b, c)
    };
    assert_eq!(buffered["needs"], json!(["restart"]));
    assert_eq!(buffered["kill_is_enough"], true);
    assert_eq!(buffered["files"], Value::Null);
    // The trace is lost too, but its survival cures nothing.
    assert_eq!(unsynced["files"], json!(["contents of k*"]));
    assert_eq!(unsynced["harmless"], json!(["nap", "skew"]));
    assert_eq!(unsynced["faults"][0]["is_certain"], true);
    assert_eq!(unsynced["disk_model"]["ext4"]["failed"], 1);
    assert_eq!(repeat["extent"], "repeat");
    assert!(repeat["runs"].as_u64() <= Some(2), "{repeat}");
    let replay = format!("replay reports/latest/{name}/0/cause --system system.yaml");
    assert!(!project.expect(&replay, 1, &[]).contains("pause n1"));

    for shard in 1..=2 {
        project.expect(
            &format!("{SWEEP} --shard {shard}/2 --reports s{shard}"),
            1,
            &[],
        );
    }
    let merged = project.expect("merge s1/latest s2/latest --json", 1, &[]);
    assert_eq!(bugs(&merged), whole);
}

#[test]
#[ignore = "slow; CI runs it"]
fn a_new_name_is_lost_only_under_strict_posix() {
    let project = project(&[("a", "k3", POWER_LOSS)]);
    project.system("disk: { journaled_names: false }");
    project.expect(SWEEP, 1, &["needs strict POSIX", "create k3"]);
    let cause = &causes(&project, "reports")[0];
    assert_eq!(cause["files"], json!(["name of k*"]));
    assert_eq!(cause["disk_model"]["ext4"]["failed"], 0);
}

#[test]
#[ignore = "slow; CI runs it"]
fn cheap_repeats_are_not_saved_and_do_not_end_a_sweep() {
    let names = ["a", "b", "c", "d", "e"].map(|name| (name, "k1", POWER_LOSS));
    let project = project(&[&names[..], &[("f", "k2", POWER_LOSS)]].concat());
    let sweep = format!("{SWEEP} --max-fail 2");
    project.expect(
        &format!("{sweep} --cause-share 0%"),
        1,
        &["2 failed", "not tested"],
    );
    project.write("squall.toml", "format = 1\ncheap_repeats = true\n");
    project.expect(&sweep, 1, &["6 failed"]);
    let is_saved = |name| project.path().join("reports/latest").join(name).exists();
    assert_eq!(
        ["a", "b", "e", "f"].map(is_saved),
        [true, false, false, true]
    );
}

#[test]
#[ignore = "makes about fifty runs of a shell; CI runs it"]
fn a_kill_between_two_renames_names_both() {
    let dir = tempfile::tempdir().unwrap();
    fs::write(dir.path().join("data"), "old\n").unwrap();
    let line = "test --count 1 --states killed --check";
    let program = [
        "test -f data",
        "--",
        "sh",
        "-c",
        "echo new >tmp; mv data old; mv tmp data",
    ];
    let args = Vec::from_iter(line.split(' ').chain(program));
    let output = expect_exit(&squall(dir.path(), &args), 1);
    for part in [
        "kill n1 before renaming tmp to data",
        "passes with `kill n1 before renaming data to old`",
    ] {
        assert!(output.contains(part), "{output}");
    }
}

#[test]
#[ignore = "tests a cause on the built-in cluster; CI runs it"]
fn a_fault_that_waits_for_a_removed_one_does_not_end_the_experiments() {
    let dir = tempfile::tempdir().unwrap();
    let scenario = "format: 1\nname: s\nbugs: [forget-vote]\ncluster: { nodes: 3 }\nduration: 5s\n\
        workloads: [register: { clients: 2, keys: 1, think: 100ms }]\n\
        faults: [{ at: 1s, restart: { target: all } }, { at: 4s, grow: { nodes: 1 } }, \
        { when: { event: member-added }, pause: { target: n1, for: 50ms } }]\n";
    fs::write(dir.path().join("s.yaml"), scenario).unwrap();
    let report = expect_exit(&squall(dir.path(), &["sweep", "s.yaml", "--count=1"]), 1);
    assert!(report.contains("cause:  needs a kill"), "{report}");
}

#[test]
#[ignore = "slow; CI runs it"]
fn failures_are_reported_before_any_cause_and_a_resumed_sweep_finishes_those() {
    let project = project(&[("a", "k2", POWER_LOSS), ("b", "k2", POWER_LOSS)]);
    let sweep = |line: &str| text(&squall(project.path(), &Vec::from_iter(line.split(' '))).stderr);
    // The search has not earned a run at this share.
    let progress = sweep(&format!("{SWEEP} --cause-share 1%"));
    let [saved, tested] =
        ["b seed 0: invalid", "testing its cause"].map(|it| progress.find(it).expect(&progress));
    assert!(saved < tested, "{progress}");
    assert!(progress.contains("needs a power loss"), "{progress}");

    sweep(&format!("{SWEEP} --cause-share 0%"));
    assert_eq!(causes(&project, "reports"), [Value::Null, Value::Null]);
    sweep("sweep --resume reports/latest --system system.yaml --cause-share 25%");
    let files = Vec::from_iter(
        causes(&project, "reports")
            .iter()
            .map(|it| it["files"].clone()),
    );
    assert_eq!(files, vec![json!(["contents of k*"]); 2]);
}

#[test]
#[ignore = "slow; CI runs it"]
fn a_kept_plan_has_only_the_needed_fault_and_a_trigger() {
    let project = project(&[("a", "k2", &format!("{HARMLESS}, {POWER_LOSS}"))]);
    project.expect(SWEEP, 1, &[]);
    project.expect(
        "keep reports/latest/a/0 --system system.yaml",
        0,
        &["reduced", "`cut` waits for"],
    );
    let kept = fs::read_to_string(project.path().join("scenarios/regressions/a-0.yaml")).unwrap();
    assert!(!kept.contains("nap") && !kept.contains("skew"), "{kept}");
}
