//! Snapshot tests of the labels from which random streams are derived, and of the plan that each
//! seed produces. If one of these snapshots changes, existing seeds no longer reproduce the same
//! runs.

use squall_run::service;
use squall_scenario::{Diagnostics, Scenario, Vocabulary, faults, plan};
use std::sync::Arc;

fn scenario(faults: &str) -> String {
    let shards = if faults.contains("move-shard") {
        ", shards: 2"
    } else {
        ""
    };
    format!(
        "format: 1\nname: all\ncluster: {{ nodes: 3..7{shards} }}\n\
         workloads:\n  - kv: {{ clients: 3, keys: 4 }}\n  - lock: {{}}\nduration: 20s\n\
         swarm: {{ pick: 2, vary: [size, timeouts, latency, keys, clients, heal] }}\n\
         faults:\n{faults}"
    )
}

fn parse(name: &str, text: &str) -> Result<Scenario, Diagnostics> {
    squall_scenario::parse(
        name,
        text,
        &Vocabulary {
            services: vec![Arc::new(service(&squall_etcd::Etcd))],
        },
    )
}

/// Returns a YAML list with the example of each fault kind that `include` accepts. The faults have
/// no `id`.
fn example_faults(include: fn(&faults::FaultKind) -> bool) -> String {
    let when = |example: &str| {
        if example.contains("subject") {
            "when: { event: leader-changed }"
        } else {
            "between: 1s..9s"
        }
    };
    faults::REGISTRY
        .iter()
        // A promotion is valid only along with a fault that adds a learner.
        .filter(|kind| include(kind) && kind.name != "promote")
        .filter(|kind| !kind.requires(faults::Requirement::Actions))
        .filter(|kind| !kind.requires(faults::Requirement::MachineCode))
        .filter(|kind| !kind.requires(faults::Requirement::Dns))
        .map(|kind| format!("  - {}\n    {}\n", when(kind.example), kind.example))
        .collect()
}

#[test]
fn labels_of_faults_without_an_id_are_stable() {
    let all = parse("all", &scenario(&example_faults(|_| true))).unwrap_or_else(|e| panic!("{e}"));
    let labels: Vec<String> = all
        .faults
        .iter()
        .map(|f| format!("{} {}", f.fault.kind(), f.fault.label()))
        .collect();
    insta::assert_snapshot!(labels.join("\n"));
}

#[test]
fn plans_of_fixed_seeds_are_stable() {
    let all = parse(
        "all",
        &scenario(&example_faults(|kind| {
            kind.family != faults::Family::Shards
        })),
    )
    .unwrap_or_else(|e| panic!("{e}"));
    let plans: Vec<String> = (0..2).map(|seed| plan(&all, seed).to_yaml_text()).collect();
    insta::assert_snapshot!(plans.join("\n---\n"));
}

#[test]
fn changing_one_argument_keeps_the_draws_of_the_others() {
    let with = |fault: &str| {
        let text = scenario(&format!("  - id: it\n    at: 2s\n    {fault}\n"));
        let planned =
            plan(&parse("one", &text).unwrap_or_else(|e| panic!("{e}")), 5).to_yaml_text();
        planned
            .lines()
            .find(|line| line.contains("kill: {"))
            .unwrap()
            .to_string()
    };
    let (one, other) = (
        with("kill: { target: minority }"),
        with("kill: { target: minority, power_loss: true, restart_after: 1s..3s }"),
    );
    let target = |line: &str| {
        line.split("target: ")
            .nth(1)
            .unwrap()
            .split([']', ',', '}'])
            .next()
            .unwrap()
            .trim()
            .to_string()
    };
    assert_eq!(target(&one), target(&other), "{one}\n{other}");
}
