//! Tests that a cluster must tolerate a loss again after the faults, and that a graceful restart must
//! drop no request.

use crate::{empty_runs::Project, support::files_below};
use std::fs;

const RUN: &str = "run s.yaml --system system.yaml --save";
const LOAD: &str = "workloads: [register: { clients: 1, keys: 1, think: 300ms }]\n";
const PARTITION: &str = "faults: [{ at: 1s, partition: { isolate: n3, for: 1s } }]\n";

fn project() -> Project {
    Project::with_program(include_str!("tolerance/quorum.c"))
}

fn configure(project: &Project, behavior: &str, nodes: u32, system: &str, scenario: &str) {
    project.system(&format!(
        "args: [{behavior}, '{{ip}}', '{nodes}']\n{system}"
    ));
    project.scenario(3, &[&format!("cluster: {{ nodes: {nodes} }}\n"), scenario]);
    _ = fs::remove_dir_all(project.path().join("reports"));
}

/// Returns the path of the saved history, and the steps of its trials.
fn trials(project: &Project) -> (String, Vec<String>) {
    let files = files_below(&project.path().join("reports/runs"));
    let path = files
        .iter()
        .find(|it| it.ends_with("history.jsonl"))
        .unwrap();
    let step = |line: &str| {
        let entry: serde_json::Value = serde_json::from_str(line).unwrap();
        let loss = entry.pointer("/what/notice/loss")?;
        let (name, _) = loss["step"].as_object()?.iter().next()?;
        Some(format!("{} {name}", loss["lost"]))
    };
    let history = fs::read_to_string(path).unwrap();
    (
        path.display().to_string(),
        history.lines().filter_map(step).collect(),
    )
}

#[test]
#[ignore = "slow; CI runs it"]
fn a_follower_that_is_left_out_is_a_violation() {
    let (project, scenario) = (project(), [LOAD, PARTITION].concat());
    configure(&project, "left-out", 3, "", &scenario);
    let found = ["no longer survives the loss of n2", "n3 seems not to have"];
    project.expect(RUN, 1, &found);
    let check = format!("check {} --system system.yaml", trials(&project).0);
    project.expect(&check, 1, &found);

    configure(&project, "correct", 3, "", &scenario);
    project.expect(RUN, 0, &[]);
    assert_eq!(trials(&project).1, ["[3] survived", "[2] survived"]);
}

#[test]
#[ignore = "slow; CI runs it"]
fn a_later_restart_does_not_hide_a_follower_that_was_left_out() {
    let project = project();
    let partition = "{ at: 1s, partition: { isolate: n3, for: 1s } }";
    let restart = |node| format!("{{ at: 13s, restart: {{ target: {node} }} }}");
    let cycles =
        "{ at: 200ms, crash-loop: { target: n1, for: 13500ms, up: 12700ms, down: 100ms } }";
    let kill = "{ at: 1s, kill: { target: n3, restart_after: 100ms } }";
    for (behavior, first, second, violation) in [
        (
            "left-out",
            partition,
            &*restart("n1"),
            "n3 seems not to have",
        ),
        ("left-out", partition, cycles, "n3 seems not to have"),
        ("hangs-once", kill, &restart("n3"), "n3 worked earlier"),
        ("correct", partition, &restart("n1"), ""),
    ] {
        configure(&project, behavior, 3, "", "");
        let keys = format!("faults: [{first}, {second}]\nexam: [quorum]");
        project.scenario(14, &["cluster: { nodes: 3 }\n", LOAD, &keys]);
        let (code, parts) = match violation {
            "" => (0, vec![]),
            _ => (1, vec![violation]),
        };
        project.expect(RUN, code, &parts);
        let check = format!("check {} --system system.yaml", trials(&project).0);
        project.expect(&check, code, &parts);
    }
}

#[test]
#[ignore = "slow; CI runs it"]
fn a_livelock_is_reported_at_its_deadline() {
    let project = project();
    let deadline = "liveness: { overtime: 5s }\n";
    configure(
        &project,
        "churns",
        3,
        "",
        &[LOAD, PARTITION, deadline].concat(),
    );
    project.expect(RUN, 1, &["no longer survives the loss of n2", "waited 15"]);
}

#[test]
#[ignore = "slow; CI runs it"]
fn a_slow_failover_is_measured_and_hides_no_bug() {
    let project = project();
    let stated = "liveness: { within: 10s }\n";
    for (patience, deadline) in [(15, ""), (53, ""), (53, stated)] {
        let system = format!("env: {{ PATIENCE: '{patience}' }}");
        let scenario = [LOAD, PARTITION, deadline].concat();
        configure(&project, "left-out", 3, &system, &scenario);
        project.expect(RUN, 1, &["no longer survives the loss of n2"]);

        configure(&project, "correct", 3, &system, &scenario);
        let output = project.expect(&format!("{RUN} --json"), 0, &[]);
        let record: serde_json::Value = serde_json::from_str(&output).unwrap();
        let failover = record["late_s"]["failover"].as_f64().unwrap();
        assert!(
            (0.9..1.1).contains(&(failover / f64::from(patience))),
            "{record}"
        );
        assert!(record.get("untolerated_loss").is_none(), "{record}");
    }
}

#[test]
#[ignore = "slow; CI runs it"]
fn the_calibration_measures_the_silent_loss_of_a_follower() {
    let project = project();
    let scenario =
        "workloads: [register: { clients: 1, keys: 1, value_size: 0 }]\ncalibration: auto\n";
    configure(&project, "correct", 3, "env: { PATIENCE: '15' }", scenario);
    let output = project.expect("plan s.yaml --system system.yaml --calibration", 0, &[]);
    let is_measured = |seconds| output.contains(&format!("failover: {seconds}s"));
    assert!((15..=17).any(is_measured), "{output}");
}

#[test]
#[ignore = "slow; CI runs it"]
fn a_livelock_takes_only_its_share_of_a_budget_and_is_no_pass() {
    let project = project();
    // With this failover, the first wait lasts 12 minutes, at 4,000 calls a second.
    configure(
        &project,
        "churns",
        3,
        "failover: 180s",
        &[LOAD, PARTITION].concat(),
    );
    let sweep = "sweep s.yaml --system system.yaml --count 1 --jobs 1 --budget 1M-units";
    project.expect(
        sweep,
        4,
        &["its share of the sweep's budget", "only its plan is saved"],
    );
    let record = std::fs::read_to_string(project.path().join("reports/latest/records.jsonl"));
    let record: serde_json::Value = serde_json::from_str(&record.unwrap()).unwrap();
    let spent = record["budget_spent"].as_u64().unwrap();
    assert!((500_000..650_000).contains(&spent), "{record}");
}

#[test]
fn the_built_in_cluster_needs_each_follower_once() {
    let project = project();
    let load = "cluster: { nodes: 3 }\nworkloads: [kv: { clients: 1, think: 100ms }, membership: { clients: 1 }]\n";
    project.scenario(3, &[load, PARTITION]);
    assert!(
        !project
            .expect("run s.yaml --save", 0, &[])
            .contains("unchecked")
    );
    let steps = trials(&project).1;
    assert!(steps.len() == 2 && steps[0] != steps[1], "{steps:?}");
    assert!(steps.iter().all(|it| it.ends_with("survived")), "{steps:?}");
}

/// Describes three nodes, and a command that writes to n1 in this `phase`.
fn configure_command(project: &Project, behavior: &str, phase: &str) {
    let run = "[curl, -sf, -m, '1', -X, PUT, 'http://{first.ip}/k=1']";
    let system = format!(
        "format: 1\nname: r\nbinary: ./register\nports: {{ client: 80 }}\n\
         args: [{behavior}, '{{ip}}', '3']\ncommands: {{ a: {{ run: {run}, phase: {phase} }} }}\n"
    );
    project.write("system.yaml", &system);
}

#[test]
#[ignore = "slow; CI runs it"]
fn commands_also_find_a_follower_that_is_left_out() {
    let project = project();
    let load = "cluster: { nodes: 3 }\nworkloads: [commands: { clients: 1, think: 500ms }]\n";
    project.scenario(3, &[load, PARTITION, "repeat_early_faults: true\n"]);
    configure_command(&project, "left-out", "during");
    project.expect(RUN, 1, &["no longer survives the loss of n2"]);
}

#[test]
#[ignore = "slow; the slow stage `exhaustive` runs it"]
fn full_every_run_of_a_swarm_of_commands_tests_a_loss() {
    let project = project();
    let load = "cluster: { nodes: 3 }\nworkloads: [commands: { clients: 1, think: 500ms }]\n";
    project.scenario(3, &[load, PARTITION, "repeat_early_faults: true\n"]);
    configure_command(&project, "left-out", "during");
    for seed in 0..3 {
        let found = ["no longer survives the loss of n2"];
        project.expect(&format!("{RUN} --seed {seed}"), 1, &found);
    }
    configure_command(&project, "correct", "during");
    assert!(!project.expect(RUN, 0, &[]).contains("unchecked"));
    configure_command(&project, "left-out", "singleton");
    let reason = "the exam's part `quorum` was not completed, because no write";
    for (accepted, code, part) in [
        ("faults", 4, reason),
        ("faults, exam/quorum", 0, "quorum (not completed)"),
    ] {
        let keys = format!("allow_early_faults: true\nallow_untested: [{accepted}]\n");
        project.scenario(3, &[load, PARTITION, &keys]);
        project.expect(RUN, code, &[part]);
    }
}

#[test]
#[ignore = "slow; CI runs it"]
fn only_a_loss_that_a_healthy_cluster_survives_counts() {
    let project = project();
    let stated = "liveness: { within: 10s }\n";
    for (behavior, nodes, system, extra, code, last) in [
        ("left-out", 5, "", "", 1, Some("stuck")),
        ("correct", 5, "", "", 0, Some("survived")),
        ("slow", 3, "", "", 0, Some("late")),
        ("slow", 3, "", stated, 1, Some("stuck")),
        ("readmits", 3, "", "", 0, Some("late")),
        ("readmits", 3, "", stated, 1, Some("stuck")),
        ("needs-all", 3, "", "", 4, Some("stalled")),
        (
            "needs-all",
            3,
            "",
            "allow_untested: [tolerance]",
            0,
            Some("stalled"),
        ),
        (
            "needs-all",
            3,
            "tolerates: minority",
            "",
            1,
            Some("stalled"),
        ),
        ("needs-all", 3, "tolerates: 0", "", 0, None),
    ] {
        configure(
            &project,
            behavior,
            nodes,
            system,
            &[LOAD, PARTITION, extra].concat(),
        );
        project.expect(RUN, code, &[]);
        let steps = trials(&project).1;
        let found = steps.last().and_then(|it| it.split(' ').next_back());
        assert_eq!(found, last, "{behavior} on {nodes} nodes: {steps:?}");
    }
}

#[test]
#[ignore = "slow; CI runs it"]
fn a_cluster_that_needs_every_node_never_passes_by_default() {
    let project = project();
    let sweep = "sweep s.yaml --system system.yaml --count 1 --cause-share 0%";
    for (system, code, text) in [
        ("", 4, "add `tolerates: 0` to the system file"),
        ("tolerates: 1", 1, "liveness/not-tolerated"),
        // Squall replaces a number that covers all nodes, so the user has promised no other.
        ("tolerates: 3", 4, "`tolerance` was not tested"),
    ] {
        configure(
            &project,
            "needs-all",
            3,
            system,
            &[LOAD, PARTITION].concat(),
        );
        project.expect(sweep, code, &[text]);
    }
}

#[test]
#[ignore = "slow; CI runs it"]
fn the_search_finds_a_graceful_restart_that_drops_a_request() {
    let project = project();
    let scenario = "workloads: [register: { clients: 1, keys: 1, mix: { write: 1 } }]\n\
        swarm: { chains: [deploy] }\ncheckers: [never]\n";
    let sweep = "sweep s.yaml --system system.yaml --count 2 --jobs 1";
    let guarantee = "guarantees: { graceful_restarts: true }";
    configure(&project, "exits", 1, guarantee, "");
    project.scenario(30, &["cluster: { nodes: 1 }\n", scenario]);
    project.expect(sweep, 1, &["never/dropped-request"]);
    configure(&project, "drains", 1, guarantee, "");
    project.scenario(30, &["cluster: { nodes: 1 }\n", scenario]);
    project.expect(sweep, 0, &[]);
}
