//! Tests that a bug is identified by its place in the program, and that its summary points there.

use crate::empty_runs::Project;
use std::{fs, process::Command};

const LOG: &str = include_str!("places/log.c");
const SWEEP: &str = "sweep s.yaml --count 1 --jobs 1 --system system.yaml";

/// Builds the project's program from `source`, with debug information.
fn build(project: &Project, source: &str) {
    project.write("register.c", source);
    let mut cc = Command::new("cc");
    cc.args(["-g", "-o", "register", "register.c"]);
    assert!(cc.current_dir(project.path()).status().unwrap().success());
}

/// Creates a project whose scenario makes `writes`, each a time, a key and a value.
fn project(source: &str, writes: &[(u32, &str, u32)], faults: &str) -> Project {
    let project = Project::with_program(source);
    build(&project, source);
    project.system("");
    let op = |(at, key, value): &(u32, &str, u32)| {
        format!(
            "{{ at: {at}ms, op: {{ workload: register, op: write, key: {key}, value: '{value}' }} }}"
        )
    };
    let ops = Vec::from_iter(writes.iter().map(op)).join(", ");
    let keys = format!(
        "cluster: {{ nodes: 1 }}\nworkloads: [script: {{ ops: [{ops}] }}]\nfaults: [{faults}]"
    );
    project.scenario(1, &[&keys]);
    project
}

/// Returns the id of the only bug in `report`, whose summary must fit one screen.
#[track_caller]
fn only_bug(report: &str) -> String {
    let summaries = report.split("\n\n").filter(|it| it.contains("  bug: "));
    let [summary] = Vec::from_iter(summaries)[..] else {
        panic!("expected one bug:\n{report}");
    };
    assert!(summary.lines().count() <= 15, "{summary}");
    let id = summary.lines().find_map(|it| it.strip_prefix("  bug: "));
    id.unwrap().trim().to_string()
}

fn mark(project: &Project, id: &str) {
    project.expect(
        &format!("night mark-known {id} --link T-1 --until 2999-01-01"),
        0,
        &[],
    );
}

/// Writes a scenario for the built-in cluster.
fn cluster(project: &Project, name: &str, think_ms: u32, faults: &str) {
    let load = format!("workloads: [register: {{ clients: 3, keys: 1, think: {think_ms}ms }}]");
    let text = format!(
        "format: 1\nname: {name}\ncluster: {{ nodes: 3 }}\n{load}\nduration: 2s\nfaults: [{faults}]\n"
    );
    project.write(&format!("{name}.yaml"), &text);
}

#[test]
#[ignore = "slow; CI runs it"]
fn a_failed_assertion_is_named_and_an_unrelated_edit_keeps_its_id() {
    let project = project(LOG, &[(100, "k1", 13)], "");
    let parts = ["Assertion `strcmp(", "in append (register.c:22)"];
    let id = only_bug(&project.expect(SWEEP, 1, &parts));
    let edited = format!(
        "\n\nint unrelated[999] = {{1}};\n{}",
        LOG.replace("counter", "gauge")
    );
    build(&project, &edited);
    assert_eq!(only_bug(&project.expect(SWEEP, 1, &["register.c:25"])), id);
}

#[test]
#[ignore = "slow; CI runs it"]
fn a_short_write_is_named_with_its_caller_and_is_known_after_any_restart() {
    let writes = [(100, "k1", 1), (250, "k2", 2), (450, "k3", 3)];
    let error = "{ at: 200ms, disk: { io-error: { target: n1, operations: [write], errno: ENOSPC, partial: true, for: 100ms } } }";
    let stop = format!("{error}, {{ at: 600ms, stop: {{ target: n1, restart_after: 50ms }} }}");
    let project = project(LOG, &writes, &stop);
    let parts = [
        "any restart",
        "write of rows.log at offset 64 was cut short",
        "in append (register.c:23)",
    ];
    mark(&project, &only_bug(&project.expect(SWEEP, 1, &parts)));
    let scenario = fs::read_to_string(project.path().join("s.yaml")).unwrap();
    project.write(
        "s.yaml",
        &scenario.replace("stop: {", "kill: { power_loss: true,"),
    );
    project.expect(
        &format!("{SWEEP} --known-failures known-failures.yaml"),
        0,
        &["T-1"],
    );
}

#[test]
#[ignore = "slow; CI runs it"]
fn the_same_violation_at_another_place_fails_differently() {
    let store = include_str!("causes/store.c");
    let fault = "{ at: 500ms, disk: { lose-unsynced: { target: n1 } } }";
    let project = project(store, &[(100, "k2", 1)], fault);
    project.expect(SWEEP, 1, &["write k2", "in main (register.c:30)"]);
    project.expect("keep reports/latest/s/0 --system system.yaml", 0, &[]);
    let verify = "verify scenarios/regressions/s-0.yaml --system system.yaml --count 3";
    project.expect(verify, 1, &["NOT FIXED"]);
    build(&project, &store.replace("key, \"k1\"", "key, \"k2\""));
    let parts = [
        "FAILS DIFFERENTLY",
        "old cause   lost contents of k*",
        "new cause   needs a kill",
    ];
    project.expect(verify, 1, &parts);
}

#[test]
#[ignore = "slow; CI runs it"]
fn faults_that_only_end_a_process_expose_one_bug_that_needs_a_kill() {
    let project = Project::new();
    for (name, fault) in [
        (
            "a",
            "disk: { bitflip: { target: n2, files: snap, restart_after: 100ms } }",
        ),
        (
            "b",
            "failpoint: { point: before-apply, target: n2, action: kill, for: 500ms, restart_after: 100ms }",
        ),
        ("c", "kill: { target: n2, restart_after: 100ms }"),
    ] {
        cluster(&project, name, 100, &format!("{{ at: 1s, {fault} }}"));
    }
    let sweep = "sweep a.yaml b.yaml c.yaml --count 1 --jobs 1 --bug forget-vote";
    let parts = [
        "3 runs",
        "cause:  needs a kill",
        "n2 broke the rule at",
        "recovers its state after a restart",
    ];
    only_bug(&project.expect(sweep, 1, &parts));
    project.expect("shrink reports/latest/a/0", 0, &[]);
    let shrunk =
        fs::read_to_string(project.path().join("reports/latest/a/0/plan.min.yaml")).unwrap();
    assert!(
        shrunk.contains("kill:") && !shrunk.contains("bitflip:"),
        "{shrunk}"
    );
    let explained = project.expect(
        "explain reports/latest/b/0 --budget 100k-units",
        0,
        &["needs a kill"],
    );
    let (before, rest) = explained.split_once("The nodes' logs").unwrap();
    let (figure, after) = rest.split_once("Each cell").unwrap();
    let [before, figure, after] = [before, figure, after].map(|part| part.lines().count());
    assert!(before + after <= 15 && figure <= 12, "{explained}");
}

#[test]
#[ignore = "slow; CI runs it"]
fn a_known_local_read_does_not_cover_a_read_that_asked_the_leader() {
    let project = Project::new();
    cluster(&project, "calm", 10, "");
    let sweep = "sweep calm.yaml --count 3 --jobs 1 --known-failures known-failures.yaml --bug";
    let first = project.expect(
        "sweep calm.yaml --count 1 --bug stale-read",
        1,
        &["without contacting another"],
    );
    mark(&project, &only_bug(&first));
    project.expect(&format!("{sweep} stale-read"), 0, &["T-1"]);
    let other = project.expect(&format!("{sweep} read-index-no-wait"), 1, &["may mix bugs"]);
    assert!(!other.contains("known failure  "), "{other}");
}

#[test]
#[ignore = "slow; CI runs it"]
fn one_final_read_of_a_cluster_proves_no_loss() {
    let project = Project::new();
    cluster(
        &project,
        "cut",
        100,
        "{ at: 500ms, partition: { isolate: leader, for: 1500ms } }",
    );
    project.expect(
        "sweep cut.yaml --count 20 --max-fail 20 --cause-share 0% --bug retained-leader",
        1,
        &[],
    );
    let records = fs::read_to_string(project.path().join("reports/latest/records.jsonl")).unwrap();
    assert!(
        records.contains("no later read shows") && !records.contains("this was the final read")
    );
}

#[test]
#[ignore = "slow; CI runs it"]
fn a_loss_that_squalls_own_restart_exposes_needs_only_a_kill() {
    // This server accepts no write after a failed sync, and skips its first record when it starts.
    let sync = "return write(log, record, sizeof *record) == sizeof *record && !fsync(log);";
    let hangs = "static int is_broken;\n    is_broken = is_broken || \
        write(log, record, sizeof *record) != sizeof *record || fsync(log);\n    return !is_broken;";
    let skips = "read(log, &next, sizeof next);\n    while (read(";
    let source = LOG.replace(sync, hangs).replace("while (read(", skips);
    let error = "{ at: 200ms, disk: { io-error: { target: n1, operations: [sync], for: 100ms } } }";
    let project = project(&source, &[(100, "k1", 1), (250, "k2", 2)], error);
    project.system("disk: { journaled_names: false }");
    let report = project.expect(SWEEP, 1, &["A restart of n1, which had disk errors"]);
    let entry = |title: &str| report.split("\n\n").find(|it| it.contains(title)).unwrap();
    let (loss, hang) = (entry("missed-write-"), entry("no-writes-"));
    assert!(loss.contains("cause:  needs a kill"), "{report}");
    assert!(
        loss.contains("in place of Squall's own restart"),
        "{report}"
    );
    assert!(hang.contains("cause:  needs a failed sync"), "{report}");
}
