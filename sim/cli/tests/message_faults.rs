//! Tests faults on single messages, on the built-in cluster and on an unmodified program.

use crate::{
    empty_runs::Project,
    support::{expect_exit, in_parallel, scenario, squall, text},
};
use serde_json::Value as Json;
use std::{fs, ops::Range};

const CLUSTER: &str = "cluster: { nodes: 3 }
workloads: [register: { clients: 1, keys: 1, think: 100ms, mix: { put: 1 } }]\n";
const ONE_NODE: &str = "cluster: { nodes: 1 }
workloads: [register: { clients: 1, keys: 1, think: 100ms }]\n";

fn saved(project: &Project, file: &str) -> String {
    fs::read_to_string(project.path().join("reports/latest/s/0").join(file)).unwrap()
}

/// Returns the entries of the saved history in a period that is given in milliseconds.
fn entries(project: &Project, millis: Range<u64>) -> Vec<String> {
    let history = saved(project, "history.jsonl");
    let is_within = |line: &&str| {
        let time = serde_json::from_str::<Json>(line).unwrap()["t"].as_u64();
        time.is_some_and(|it| millis.contains(&(it / 1_000_000)))
    };
    Vec::from_iter(history.lines().filter(is_within).map(String::from))
}

fn count(entries: &[String], parts: &[&str]) -> usize {
    let has_all = |it: &&String| parts.iter().all(|part| it.contains(part));
    entries.iter().filter(has_all).count()
}

#[test]
fn dropped_entries_stop_writes_while_heartbeats_keep_the_leader() {
    let project = Project::new();
    let fault = "faults: [{ at: 1500ms, message: { drop: { request: Append, for: 2s } } }]";
    project.scenario(5, &[CLUSTER, fault]);
    project.expect("run s.yaml --save", 0, &["1 fired"]);
    let [during, after] = [1600..3500, 3500..5000].map(|it| entries(&project, it));
    assert_eq!(count(&during, &[r#"{"ok":"#]), 0);
    assert_eq!(count(&during, &["election-started"]), 0);
    assert!(count(&after, &[r#"{"ok":"#]) > 0);
    assert!(saved(&project, "timeline.txt").contains("drop Append requests on n"));
}

#[test]
fn a_hold_ends_at_its_event() {
    let project = Project::new();
    let fault = "faults: [{ at: 1500ms, message: { hold: \
        { from: leader, to: followers, until: leader-changed, for: 60s } } }]";
    project.scenario(4, &[CLUSTER, fault]);
    project.expect("run s.yaml --save --verbose", 0, &["leader-changed 1"]);
    let ends = count(&entries(&project, 1500..3900), &["message-hold", "stopped"]);
    assert_eq!(ends, 2);
}

#[test]
fn a_duplicated_write_takes_effect_after_its_client_has_moved_on() {
    let project = Project::new();
    let keys = "cluster: { nodes: 3 }
workloads: [register: { clients: 1, keys: 1, think: 100ms }]
faults: [{ at: 1500ms, message: { duplicate: { request: Put, count: 1, for: 2s } } }]";
    project.scenario(5, &[keys]);
    project.expect("run s.yaml --save --recheck", 0, &["1 unknown", "1 fired"]);
    assert_eq!(count(&entries(&project, 1500..3400), &[r#"{"info":"#]), 1);
    let trace = project.expect("replay reports/latest/s/0 --trace 3500ms..3501ms", 0, &[]);
    assert!(trace.contains("Put"), "{trace}");
}

#[test]
fn only_a_request_can_be_duplicated() {
    let project = Project::new();
    let fault = "faults: [{ at: 1s, message: { duplicate: { response: Vote, for: 1s } } }]";
    project.scenario(3, &[CLUSTER, fault]);
    let errors = text(&squall(project.path(), &["lint", "s.yaml"]).stderr);
    assert!(errors.contains("only a request can be"), "{errors}");
}

#[test]
fn nothing_can_wait_for_the_completion_of_the_steps() {
    let project = Project::new();
    project.scenario(3, &[CLUSTER, "steps: [when: steps-completed]"]);
    let errors = text(&squall(project.path(), &["lint", "s.yaml"]).stderr);
    assert!(errors.contains("add another step"), "{errors}");
}

#[test]
fn a_step_that_times_out_only_in_some_runs_is_tested() {
    let project = Project::new();
    let steps = "steps:
  - when: write-acknowledged
  - { pause: { target: one, for: 2s } }
  - { id: failover, when: leader-changed, timeout: 2s }";
    project.scenario(4, &[CLUSTER, steps]);
    project.expect("sweep s.yaml --seeds 0..8", 0, &["PASS"]);
    let records = std::fs::read_to_string(project.path().join("reports/latest/records.jsonl"));
    assert!(records.unwrap().contains("for `leader-changed`"));
}

#[test]
fn a_node_crashes_just_after_it_sends_a_vote() {
    let project = Project::new();
    let faults = "faults:
  - { at: 1s, pause: { target: leader, for: 2s } }
  - when: { event: sent, response: Vote }
    within: 1s..4s
    kill: { target: subject, power_loss: true, restart_after: 100ms }";
    project.scenario(4, &[CLUSTER, faults]);
    project.expect("run s.yaml --save --verbose", 0, &["node-restarted 1"]);
    assert!(saved(&project, "timeline.txt").contains("after sending a Raft/Vote response"));
}

#[test]
fn lint_knows_the_built_in_methods() {
    let project = Project::new();
    for (method, help) in [
        ("Voet", "did you mean `Vote`?"),
        ("vote", "methods are case-sensitive: write `Vote`"),
        ("VoteResponse", "write `response: Vote`"),
    ] {
        let fault = format!(
            "faults: [{{ at: 1s, message: {{ drop: {{ request: {method}, for: 1s }} }} }}]"
        );
        project.scenario(2, &[CLUSTER, &fault]);
        let errors = text(&squall(project.path(), &["lint", "s.yaml"]).stderr);
        assert!(
            errors.contains("this system has no method") && errors.contains(help),
            "{errors}"
        );
    }
}

#[test]
fn a_fault_that_never_fired_is_open_except_in_a_regression() {
    let project = Project::new();
    let faults = "faults:
  - { when: { event: leader-changed }, kill: { target: leader, restart_after: 500ms } }
  - { at: 500ms, pause: { target: one, for: 50ms } }";
    project.scenario(1, &[CLUSTER, faults]);
    project.expect(
        "sweep s.yaml --seeds 0..2",
        4,
        &["`kill` was not tested in 2 runs: it never fired"],
    );

    let plan = project.expect("plan s.yaml", 0, &[]);
    project.write(
        "p.yaml",
        &format!("{plan}regression: {{ attempts: 1, faults: [pause-1] }}\n"),
    );
    let report = project.expect("sweep p.yaml", 0, &[]);
    assert!(!report.contains("check its `when`"), "{report}");
}

#[test]
#[cfg(all(target_os = "linux", target_arch = "x86_64"))]
fn a_program_applies_a_write_whose_response_is_lost() {
    let project = Project::new();
    project.system("");
    let fault = "faults: [{ at: 500ms, message: { drop: { response: PUT, count: 1, for: 1s } } }]";
    project.scenario(2, &[ONE_NODE, fault]);
    let line = "run s.yaml --system system.yaml --save --recheck";
    project.expect(line, 0, &["0 failed, 1 unknown", "1 fired"]);
    let trace = project.expect(
        "replay reports/latest/s/0 --system system.yaml --trace 500ms..1500ms",
        0,
        &[],
    );
    assert!(trace.contains("200"), "{trace}");
}

#[test]
#[cfg(all(target_os = "linux", target_arch = "x86_64"))]
#[ignore = "slow; CI runs it"]
fn a_selector_that_never_matches_is_reported_with_what_was_sent() {
    let project = Project::new();
    project.system("");
    let sweep = "sweep s.yaml --system system.yaml --seeds";
    let faults = "faults:
  - { at: 100ms, message: { delay: { request: PUT, by: 10ms, for: 900ms } } }
  - { at: 100ms, message: { delay: { request: POST, by: 10ms, for: 900ms } } }";
    project.scenario(1, &[ONE_NODE, faults]);
    let parts = [
        "message-delay/2",
        "no message matched",
        "requests of GET /k1",
    ];
    project.expect("run s.yaml --system system.yaml", 4, &parts);
    project.expect(&format!("{sweep} 0..2"), 4, &parts);

    let fault =
        "faults: [{ when: { event: sent, request: POST }, pause: { target: subject, for: 10ms } }]";
    project.scenario(1, &[ONE_NODE, fault]);
    let out = squall(
        project.path(),
        &Vec::from_iter(format!("{sweep} 0..2").split(' ')),
    );
    let report = text(&out.stdout);
    assert!(!out.status.success(), "{report}");
    for part in ["`pause` was not tested", "requests of GET /k1"] {
        assert!(report.contains(part), "{report}");
    }
}

#[test]
#[ignore = "slow; the slow stage `exhaustive` runs it"]
fn full_a_failure_shrinks_to_the_faults_on_messages_that_it_needs() {
    let project = Project::new();
    let source = fs::read_to_string(scenario("canary/stale-vote-counts.yaml")).unwrap();
    let harmless =
        "faults:\n  - { at: 1s, message: { delay: { request: Range, by: 5ms, for: 500ms } } }";
    let source = source.replace("faults:", harmless);
    let source = source.replace("name: stale-vote-counts", "name: s");
    project.write("s.yaml", source.split("expect:").next().unwrap());
    project.expect("run s.yaml", 1, &[]);
    assert!(saved(&project, "story.txt").contains("hold Vote responses"));
    project.expect(
        "shrink reports/latest/s/0 --budget 100k-units --out small.yaml",
        0,
        &[],
    );
    let plan = fs::read_to_string(project.path().join("small.yaml")).unwrap();
    assert!(plan.contains("hold:") && !plan.contains("Range"), "{plan}");
}

#[test]
#[ignore = "slow; the slow stage `exhaustive` runs it"]
fn full_the_classics_of_raft_fail_with_their_bugs_in_nine_of_ten_seeds() {
    let cases = [
        ("figure-8-step-by-step", "commit-old-term"),
        ("a-stale-vote", "stale-vote-counts"),
        ("a-late-snapshot", "stale-snapshot-installs"),
    ];
    in_parallel(cases, |(name, bug)| {
        let (dir, path) = (
            tempfile::tempdir().unwrap(),
            scenario(&format!("classics/{name}.yaml")),
        );
        assert!(fs::read_to_string(&path).unwrap().lines().count() <= 30);
        let args = [
            "sweep",
            &path,
            "--bug",
            bug,
            "--count=10",
            "--cause-share=0%",
        ];
        let report = expect_exit(&squall(dir.path(), &args), 1);
        let totals = ["1 passed, 9 failed", "0 passed, 10 failed"];
        assert!(totals.iter().any(|it| report.contains(it)), "{report}");
    });
}
