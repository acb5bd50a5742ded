//! Availability of the built-in cluster on slow links, behind partial partitions and with a full
//! disk.

use crate::support::{parse, scenario};
use squall_history::{OpEnd, View};
use squall_judge::check_history;
use squall_run::{Pack, run};
use squall_scenario::{Plan, Scenario, plan};
use std::{collections::BTreeSet, sync::Arc, time::Duration};

fn load_scenario(name: &str) -> Scenario {
    parse(name, &std::fs::read_to_string(scenario(name)).unwrap()).unwrap_or_else(|e| panic!("{e}"))
}

/// Runs a plan. Returns the names of the checkers that found a violation, and whether the
/// `quorum-writes` checker had anything to check.
fn violations(plan: &Plan) -> (Vec<&'static str>, bool) {
    let history = run(plan, Arc::new(squall_etcd::Etcd)).unwrap().history;
    let checked = check_history(&history, &[], squall_etcd::Etcd.checkers());
    (
        checked.violated(),
        !checked.not_applicable.contains(&"quorum-writes"),
    )
}

fn canaries_pass_without_their_bug(seeds: u64) {
    for name in [
        "heartbeat-abandoned",
        "minority-leader",
        "full-leader-stays",
    ] {
        let mut scenario = load_scenario(&format!("canary/{name}.yaml"));
        scenario.bugs.clear();
        for seed in 0..seeds {
            assert_eq!(
                violations(&plan(&scenario, seed)),
                (vec![], scenario.quorum_writes.is_some()),
                "{name}, seed {seed}"
            );
        }
    }
}

#[test]
fn a_connected_quorum_serves_writes() {
    canaries_pass_without_their_bug(1);
}

#[test]
#[ignore = "exhaustive; CI runs it"]
fn full_a_connected_quorum_serves_writes() {
    canaries_pass_without_their_bug(5);
}

#[test]
fn the_first_write_after_an_idle_period_succeeds_on_slow_links() {
    let server_defaults = "election_timeout: 1s..2s, prompt_elections: true,";
    let slow = "heartbeat: 1s, election_timeout: 4s..6s, prompt_elections: true,";
    for (latency, cluster) in [
        ("45ms", ""),
        ("150ms", server_defaults),
        ("60ms", "shards: 2,"),
        ("600ms", slow),
    ] {
        let source = format!(
            "format: 1\nname: x\ncluster: {{ nodes: 3, {cluster} network: {{ latency: {latency} \
             }} }}\nclients: {{ timeout: 10s }}\nliveness: {{ within: 60s }}\n\
             workloads: [ script: {{ clients: 1, ops: [ {{ client: 1, at: 20s, put: {{ key: k, \
             value: v }} }} ] }} ]\nduration: 21s\n"
        );
        let plan = plan(&parse("x", &source).unwrap_or_else(|e| panic!("{e}")), 0);
        let history = run(&plan, Arc::new(squall_etcd::Etcd)).unwrap().history;
        let view = View::new(&history);
        assert!(
            matches!(view.ops()[0].end, OpEnd::Ok(..)),
            "{latency}: {:?}",
            view.ops()[0]
        );
    }
}

#[test]
fn no_quorum_is_expected_to_serve_while_none_is_healthy() {
    for fault in [
        "kill: { target: majority, restart_after: 3s }",
        "pause: { target: majority, for: 3s }",
        "partition: { groups: [[n1], [n2], [n3]], for: 3s }",
        "partition: { cut: [[c1, all]], for: 3s }",
        "disk: { full: { target: majority, for: 3s } }",
        "disk: { slow: { target: leader, latency: 2s, for: 3s } }",
    ] {
        let source = format!(
            "format: 1\nname: x\ncluster: {{ nodes: 3 }}\n\
             workloads: [ register: {{ clients: 1, think: 200ms }} ]\nduration: 4s\n\
             quorum_writes: {{ within: 1500ms }}\nfaults: [ {{ at: 1s, {fault} }} ]\n"
        );
        assert_eq!(
            violations(&plan(
                &parse("x", &source).unwrap_or_else(|e| panic!("{e}")),
                0
            )),
            (vec![], false),
            "{fault}"
        );
    }
}

#[test]
fn swarm_conditions_reach_some_seeds_and_leave_replayable_plans() {
    let scenario = load_scenario("nightly/swarm-kv.yaml");
    let mut seen = BTreeSet::new();
    for seed in 0..60 {
        let planned = plan(&scenario, seed);
        let text = planned.to_yaml_text();
        assert_eq!(
            plan(&parse("plan", &text).unwrap_or_else(|e| panic!("{e}")), 0).to_yaml_text(),
            text
        );
        seen.insert(
            if planned.cluster.network.latency.0.min >= Duration::from_millis(40) {
                "wan"
            } else {
                "lan"
            },
        );
        let is_late = |start| matches!(start, squall_scenario::PlannedStart::At(at) if at >= scenario.duration);
        let tail: Vec<_> = planned
            .planned_faults()
            .iter()
            .filter(|fault| is_late(fault.start))
            .collect();
        assert_eq!(
            tail.is_empty(),
            planned.duration <= scenario.duration,
            "seed {seed}"
        );
        seen.extend(tail.iter().map(|fault| {
            if fault.fault.kind() == "load-idle" {
                "idle"
            } else {
                "long-fault"
            }
        }));
        seen.extend(tail.is_empty().then_some("no tail"));
    }
    assert_eq!(seen, ["idle", "lan", "long-fault", "no tail", "wan"].into());
}
