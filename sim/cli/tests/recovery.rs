//! Tests that errors must return to their level without faults, and that slow is not stuck.

use crate::empty_runs::{Project, VOLATILE};
use std::fs;

const RUN: &str = "run s.yaml --system system.yaml";
const SYSTEM: &str = "format: 1\nname: r\nbinary: ./register\nports: { client: 80 }\n\
    protocol: http\nhttp:\n  \
    register: { read: 'GET /{key}', write: { method: PUT, path: '/{key}={value}', body: '' } }\n  \
    queue: { enqueue: { method: PUT, path: '/push={value}', body: '' }, dequeue: 'POST /pop' }\n";
pub(crate) const REGISTER: &str = "workloads: [register: { clients: 2, keys: 2, think: 100ms }]\n";
const ROTATING: &str =
    "workloads: [register: { clients: 1, keys: 1, think: 50ms, rotate_after: 8 }]\n";
const STATED: &str = "liveness: { within: 2s }\n";

/// Returns a project with one node for each mode. The fault restarts `target`.
pub(crate) fn project(modes: &[&str], target: &str, keys: &[&str]) -> Project {
    let project = Project::with_program(include_str!("recovery/server.c"));
    let role = |(index, mode)| format!("r{index}: {{ count: 1, args: [{mode}] }}");
    let roles = Vec::from_iter(modes.iter().enumerate().map(role)).join(", ");
    project.write(
        "system.yaml",
        &format!("{SYSTEM}{VOLATILE}nodes: {{ {roles} }}\n"),
    );
    let fault =
        format!("faults: [{{ at: 1s, kill: {{ target: {target}, restart_after: 10ms }} }}]\n");
    // The nodes do not replicate.
    let checkers = ["checkers: [liveness]\n", ""][usize::from(modes.len() == 1)];
    project.scenario(2, &[&fault, checkers, &keys.concat()]);
    project
}

/// Runs the scenario, which must be valid, and returns the time of its last `event` in seconds.
fn time_of(project: &Project, event: &str) -> Option<u64> {
    project.expect(&format!("{RUN} --history h.jsonl"), 0, &[]);
    let history = fs::read_to_string(project.path().join("h.jsonl")).unwrap();
    let line = history.lines().rfind(|line| line.contains(event))?;
    let entry: serde_json::Value = serde_json::from_str(line).unwrap();
    Some(entry["t"].as_u64()? / 1_000_000_000)
}

#[test]
fn an_abandoned_trigger_does_not_freeze_its_node() {
    let project = project(&["read-only"], "n1", &[]);
    let kill = "kill: { target: n1, restart_after: 10ms }";
    let faults = format!(
        "faults: [{{ at: 1s, {kill} }}, {{ at: 4s, {kill} }}, \
         {{ when: {{ event: before-reply }}, within: 4200ms..9s, {kill} }}]\n"
    );
    project.scenario(10, &[&faults, REGISTER, STATED]);
    let output = project.expect(
        &format!("{RUN} --history h.jsonl --verbose"),
        1,
        &["faults-abandoned"],
    );
    let history = fs::read_to_string(project.path().join("h.jsonl")).unwrap();
    assert!(!history.contains("before replying"), "{output}");
}

#[test]
#[ignore = "slow; CI runs it"]
fn one_request_in_ten_must_not_fail_for_good() {
    let parts = ["lasting-errors", "0 of 800 in a rerun without faults"];
    project(&["tenth"], "n1", &[REGISTER, STATED]).expect(RUN, 1, &parts);
}

/// Returns a project in which one sync of a directory fails.
fn failed_sync(keys: &str) -> Project {
    let project = project(&["syncs"], "n1", &[]);
    let fault =
        "faults: [{ at: 1s, disk: { io-error: { target: n1, once: true, for: 800ms } } }]\n";
    project.scenario(5, &[fault, REGISTER, STATED, keys]);
    project
}

#[test]
fn a_disk_error_excuses_an_abort_but_no_segmentation_or_arithmetic_fault() {
    let project = failed_sync("checkers: [no-panic]\n");
    for (mode, code, text) in [
        ("aborts", 0, "VALID"),
        ("segfaults", 1, "SIGSEGV"),
        ("handles", 1, "n1 panicked"),
        ("divides", 1, "SIGFPE"),
    ] {
        let keys = format!("nodes: {{ a: {{ count: 1, args: [{mode}] }} }}\n");
        project.write("system.yaml", &format!("{SYSTEM}{keys}"));
        project.expect(RUN, code, &[text]);
    }
}

#[test]
fn a_read_only_node_is_restarted_when_its_fault_ends() {
    let project = failed_sync(
        "available: { max_gap: 2s }\nquorum_writes: { within: 1s }\n\
         checkers: [liveness, available, quorum-writes]\n",
    );
    let unchecked = "\nunchecked   recovery from a disk error was not checked";
    project.expect(
        &format!("{RUN} --verbose"),
        0,
        &["node-restarted 1", unchecked],
    );
    let keys = "nodes: { a: { count: 1, args: [syncs] } }\n\
        guarantees: { recovers_from_disk_errors: false }\n";
    project.write("system.yaml", &format!("{SYSTEM}{keys}"));
    assert!(!project.expect(RUN, 0, &[]).contains("unchecked"));
}

#[test]
fn a_report_shows_an_aborted_journal() {
    let project = failed_sync("never: [node-restarted]\n");
    let sweep = "sweep s.yaml --system system.yaml --count 1 --cause-share 0%";
    for command in [RUN, sweep] {
        project.expect(command, 1, &["n1 has an aborted journal"]);
    }
}

#[test]
fn a_journal_aborts_only_if_the_system_supports_the_consequences() {
    let project = failed_sync("");
    for key in [
        "disk: { journaled_names: false }",
        "unsupported_faults: [kill]",
        "unsupported_faults: [disk-lose-unsynced]",
    ] {
        let nodes = "nodes: { a: { count: 1, args: [syncs] } }";
        project.write(
            "system.yaml",
            &format!("{SYSTEM}{VOLATILE}{nodes}\n{key}\n"),
        );
        let output = project.expect(RUN, 0, &[]);
        assert!(!output.contains("node-restarted"), "{key}: {output}");
    }
}

#[test]
fn an_old_key_must_accept_writes() {
    let parts = ["`write` of k1 still failed 48 of 48 times"];
    project(&["old-read-only"], "n1", &[ROTATING, STATED]).expect(RUN, 1, &parts);
}

#[test]
#[ignore = "slow; CI runs it"]
fn an_old_key_must_not_hang() {
    let parts = ["`read` of k1 still failed 48 of 48 times"];
    project(&["old-hangs"], "n1", &[ROTATING, STATED]).expect(RUN, 1, &parts);
}

#[test]
fn data_must_be_readable_without_faults() {
    for (mode, code, text) in [
        ("decays", 1, "the final `read k4` never succeeded"),
        ("lacks-a-key", 4, "a final read never succeeded"),
    ] {
        let project = project(&[mode], "n1", &[]);
        let load = "workloads: [register: { clients: 2, keys: 4, think: 50ms, mix: { read: 4, write: 1 } }]\n";
        project.scenario(2, &[load, "liveness: { within: 20s }\n"]);
        project.expect(RUN, code, &[text]);
    }
}

#[test]
fn retries_do_not_hide_a_node_that_fails() {
    let project = project(&["none", "none", "read-only"], "n3", &[REGISTER, STATED]);
    project.expect(RUN, 1, &["`write` of k", " on n3 still failed"]);
}

#[test]
fn followers_may_reject_writes_after_the_leader_has_moved() {
    let modes = ["read-only", "promoted", "follower"];
    project(&modes, "all", &[REGISTER, STATED]).expect(RUN, 0, &[]);
}

#[test]
#[ignore = "slow; CI runs it"]
fn a_service_may_always_fail_one_request_in_ten() {
    project(&["always-tenth"], "n1", &[REGISTER, STATED]).expect(RUN, 0, &[]);
}

#[test]
fn errors_that_need_no_fault_are_no_violation() {
    project(&["always-read-only"], "n1", &[ROTATING, STATED]).expect(RUN, 0, &[]);
}

#[test]
fn a_slow_recovery_is_valid_unless_a_deadline_is_stated() {
    let slow = project(&["slow"], "n1", &[REGISTER]);
    assert!(matches!(time_of(&slow, "recovered-late"), Some(16..=18)));
    let stated = "liveness: { within: 10s }";
    project(&["slow"], "n1", &[REGISTER, stated]).expect(RUN, 1, &["not-served"]);
    let prompt = project(&["none"], "n1", &[REGISTER]);
    assert_eq!(time_of(&prompt, "recovered-late"), None);
}

#[test]
fn a_pass_names_the_checks_that_it_omitted() {
    let project = project(&["none", "none", "none"], "n3", &[REGISTER]);
    assert!(!project.expect(RUN, 0, &[]).contains("unchecked"));
    let keys = "checkers: [liveness]\nliveness: { heal: quorum }\n";
    project.system("args: [none]");
    let down = "cluster: { nodes: 3 }\nfaults: [{ at: 1s, kill: { target: n3 } }]\n";
    project.scenario(2, &[REGISTER, keys, down]);
    let line = "\nunchecked   the level of errors was not checked, because a member was down";
    project.expect(RUN, 0, &[line]);
    let sweep = "sweep s.yaml --system system.yaml --count 2 --jobs 1";
    project.expect(
        sweep,
        0,
        &["unchecked in s: in 2 valid runs, the level of errors was not"],
    );
}

#[test]
fn a_pass_states_that_a_fault_could_not_wait_for_pinned_clients() {
    let project = project(&["none"], "n1", &[]);
    project.system("args: [second-read-only]");
    let keys = "cluster: { nodes: 2 }\nclients: { sticky: n1 }\ncheckers: [liveness]\n";
    let restart = "kill: { target: n1, restart_after: 10ms }";
    let faults = format!("faults: [{{ at: 1s, {restart} }}, {{ at: 8s, {restart} }}]\n");
    project.scenario(9, &[REGISTER, keys, &faults]);
    project.expect(
        RUN,
        0,
        &["\nunchecked   progress between faults was not checked"],
    );
}

#[test]
#[ignore = "slow; CI runs it"]
fn errors_that_end_late_are_noted() {
    let project = project(&["warms-up"], "n1", &[REGISTER]);
    assert!(matches!(time_of(&project, "recovered-late"), Some(40..=65)));
}

#[test]
fn a_late_delivery_is_valid_unless_a_deadline_is_stated() {
    let queue = |settle| {
        let keys = "clients: 1, think: 100ms, delivery: at-least-once";
        let workload = format!("workloads: [queue: {{ {keys}{settle} }}]");
        project(&["redelivers"], "n1", &[&workload])
    };
    assert!(matches!(
        time_of(&queue(""), "delivered-late"),
        Some(90..=107)
    ));
    // A deadline may equal the default, and a plan keeps it.
    let stated = queue(", settle: 10s");
    let plan = stated.expect("plan s.yaml --system system.yaml", 0, &["settle: 10s"]);
    stated.write("s.yaml", &plan);
    stated.expect(RUN, 1, &["never delivered"]);
}

#[test]
#[ignore = "slow; CI runs it"]
fn only_a_plan_that_states_its_overtime_has_one() {
    let project = project(&["slow"], "n1", &[REGISTER]);
    let plan = project.expect("plan s.yaml --system system.yaml", 0, &["overtime: 180s"]);
    project.write("s.yaml", &plan);
    project.expect(RUN, 0, &[]);
    project.write("s.yaml", &plan.replace("overtime: 180s", ""));
    project.expect(RUN, 1, &["not-served"]);
}

/// Returns a project whose workload is a command that retries its requests.
fn with_retrying_command(mode: &str) -> Project {
    let load = "workloads: [commands: { clients: 1, think: 200ms }]\n";
    let project = project(&[mode], "n1", &[load, STATED]);
    let run = "[curl, -s, --retry, '2', 'http://{first.ip}/k[1-10]']";
    let system = format!(
        "format: 1\nname: r\nbinary: ./register\nports: {{ client: 80 }}\n\
         nodes: {{ r0: {{ count: 1, args: [{mode}] }} }}\ncommands: {{ a: {{ run: {run} }} }}\n"
    );
    project.write("system.yaml", &system);
    project
}

#[test]
#[ignore = "slow; CI runs it"]
fn the_retries_of_a_command_do_not_hide_lasting_errors() {
    with_retrying_command("tenth").expect(RUN, 1, &["lasting-errors"]);
}

#[test]
#[ignore = "slow; the slow stage `exhaustive` runs it"]
fn full_a_command_may_retry_errors_that_need_no_fault() {
    with_retrying_command("always-tenth").expect(RUN, 0, &["VALID"]);
}

#[test]
fn a_single_disk_error_does_not_use_up_the_allowed_gap() {
    let project = project(&["always-syncs"], "n1", &[]);
    for (once, code) in [(true, 0), (false, 1)] {
        let fault = format!(
            "faults: [{{ at: 1s, disk: {{ io-error: {{ target: n1, once: {once}, for: 3500ms }} }} }}]\n"
        );
        let checks = "available: { max_gap: 2s }\ncheckers: [liveness, available]\n";
        project.scenario(6, &[&fault, REGISTER, STATED, checks]);
        project.expect(RUN, code, &[]);
    }
}
