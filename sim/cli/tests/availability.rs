//! Availability of the built-in cluster on slow links, behind partial partitions and with a full
//! disk.

use crate::support::{expect_exit, parse, scenario, squall};
use squall_history::{EntryKind, OpEnd, SimTime, View};
use squall_judge::{Verdict, check_history};
use squall_run::{Pack, run};
use squall_scenario::{Plan, Scenario, plan};
use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
    time::Duration,
};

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
        "lost-message-stalls",
        "unreachable-leader-stays",
        "split-leaders-stay",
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
#[ignore = "slow; CI runs it"]
fn a_connected_quorum_serves_writes() {
    canaries_pass_without_their_bug(1);
}

#[test]
#[ignore = "slow; the slow stage `exhaustive` runs it"]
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
fn an_untested_quorum_names_the_fault_that_exempts_it() {
    let dir = tempfile::tempdir().unwrap();
    for (fault, name, state) in [
        (
            "loss: { target: all, rate: 1%, for: 3s }",
            "loss",
            "is degraded",
        ),
        (
            "id: outage, kill: { target: majority }",
            "outage",
            "too few nodes",
        ),
    ] {
        let source = format!(
            "format: 1\nname: x\ncluster: {{ nodes: 3 }}\nduration: 4s\n\
             workloads: [register: {{ clients: 1, think: 200ms }}]\nquorum_writes: {{ within: 2s }}\n\
             faults: [{{ at: 1s, {fault} }}, {{ id: brief, at: 2s, loss: {{ target: n1, rate: 1%, for: 100ms }} }}]\n\
             allow_untested: [brief]\n"
        );
        std::fs::write(dir.path().join("s.yaml"), source).unwrap();
        let output = expect_exit(&squall(dir.path(), &["run", "s.yaml"]), 4);
        assert!(
            output.contains(&format!("the fault `{name}` exempted")),
            "{output}"
        );
        assert!(output.contains(state), "{output}");
    }
}

/// Runs one seed of a scenario with these keys, and returns the verdicts that are not valid and
/// whether `quorum-writes` applied.
fn outcome(keys: &str) -> (Vec<(&'static str, Verdict)>, bool) {
    let source = format!("format: 1\nname: x\n{keys}");
    let plan = plan(&parse("x", &source).unwrap_or_else(|e| panic!("{e}")), 2);
    let history = run(&plan, Arc::new(squall_etcd::Etcd)).unwrap().history;
    let mut checked = check_history(&history, &[], squall_etcd::Etcd.checkers());
    checked.verdicts.retain(|(_, it)| *it != Verdict::Valid);
    let applied = !checked.not_applicable.contains(&"quorum-writes");
    (checked.verdicts, applied)
}

#[test]
fn an_outage_includes_the_pauses_between_failures_but_no_idle_period() {
    let verdicts = |clients: &str, fault: &str| {
        let keys = format!(
            "cluster: {{ nodes: 1 }}\nworkloads: [register: {{ clients: 2, think: 500ms }}]\n\
             clients: {{ {clients} }}\nduration: 10s\navailable: {{ max_gap: 5s }}\n\
             faults: [{{ at: 2s, kill: {{ target: all, restart_after: 7s }} }}, {fault}]"
        );
        outcome(&keys).0
    };
    for clients in ["retries: 0", "timeout: 300ms"] {
        let found = verdicts(clients, "");
        assert!(
            matches!(found[..], [("available", Verdict::Invalid(_))]),
            "{found:?}"
        );
        assert_eq!(
            verdicts(clients, "{ at: 3s, load: { idle: { for: 4s } } }"),
            []
        );
    }
}

/// Asserts that a scenario passes, and that `checker` reports a violation with `bug`.
fn assert_detects(keys: &str, bug: &str, checker: &str) {
    assert_eq!(outcome(keys).0, []);
    let (verdicts, _) = outcome(&format!("{keys}\nbugs: [{bug}]"));
    let is_found = |it: &(&str, Verdict)| it.0 == checker && matches!(it.1, Verdict::Invalid(_));
    assert!(verdicts.iter().any(is_found), "{verdicts:?}");
}

#[test]
#[ignore = "slow; CI runs it"]
fn a_quorum_must_serve_writes_over_a_limited_link() {
    let keys = "cluster: { nodes: 3 }
clients: { timeout: 2s }
workloads: [register: { clients: 2, keys: 3, think: 400ms, value_size: 32KiB, mix: { put: 1 } }]
duration: 34s
faults:
  - { at: 2s, bandwidth: { target: all, limit: 4Mbit/s, for: 32s } }
  - { at: 3s, kill: { target: { follower: 1 }, restart_after: 8s } }
  - { at: 14s, kill: { target: { follower: 2 } } }
quorum_writes: { within: 10s }";
    assert_detects(keys, "fixed-append-deadline", "quorum-writes");
}

#[test]
#[ignore = "slow; CI runs it"]
fn a_replica_must_catch_up_over_links_that_stay_slow() {
    let keys = "cluster: { nodes: 3, snapshot_every: 50, network: { bandwidth: 1Mbit/s } }
workloads: [register: { clients: 2, keys: 200, think: 20ms, value_size: 4KiB, mix: { put: 1 } }]
duration: 14s
faults: [{ at: 2s, kill: { target: { follower: 1 } } }]";
    assert_detects(keys, "fixed-snapshot-deadline", "liveness");
}

/// Returns a scenario in which the quorum needs both running nodes when this fault on messages starts.
/// Each client stays with one node.
fn bare_quorum(fault: &str, operation: &str) -> String {
    format!(
        "format: 1\nname: x\ncluster: {{ nodes: 3, election_timeout: 500ms..1s }}\n\
         clients: {{ sticky: each, timeout: 1s }}\nduration: 14s\n\
         workloads: [register: {{ clients: 3, think: 200ms, mix: {{ {operation}: 1 }} }}]\nfaults:\n\
         - {{ at: 2s, kill: {{ target: {{ follower: 1 }} }} }}\n\
         - {{ at: 3s, message: {{ {fault} }} }}\n"
    )
}

/// Returns the longest time from 3 s to 14 s in which one of the two best served clients has no success.
fn longest_gap(source: &str) -> Duration {
    let plan = plan(&parse("x", source).unwrap_or_else(|e| panic!("{e}")), 0);
    let history = run(&plan, Arc::new(squall_etcd::Etcd)).unwrap().history;
    let period = [3, 14].map(|it| SimTime(0) + Duration::from_secs(it));
    let (mut clients, mut successes) = (BTreeMap::new(), [(); 3].map(|()| period.to_vec()));
    for entry in &history {
        match &entry.what {
            EntryKind::Invoke { client, op, .. } => _ = clients.insert(*op, client.0 as usize - 1),
            EntryKind::Ok { op, .. } if (period[0]..period[1]).contains(&entry.t) => {
                successes[clients[op]].push(entry.t)
            }
            _ => {}
        }
    }
    let mut gaps = successes.map(|mut times| {
        times.sort();
        times.windows(2).map(|it| it[1].since(it[0])).max().unwrap()
    });
    gaps.sort();
    gaps[1]
}

#[test]
fn one_lost_message_of_a_stream_is_repaired_soon() {
    for (message, operation) in [
        ("request: Append", "put"),
        ("response: Append", "put"),
        ("request: Beat", "get"),
        ("response: Beat", "get"),
        ("request: Ask", "put"),
        ("response: Ask", "get"),
    ] {
        let source = bare_quorum(
            &format!("drop: {{ {message}, count: 1, for: 11s }}"),
            operation,
        );
        let gap = longest_gap(&source);
        assert!(gap < Duration::from_secs(2), "{message}: {gap:?}");
        let gap = longest_gap(&format!("{source}bugs: [lost-message-stalls]"));
        assert!(gap > Duration::from_secs(2), "{message}: {gap:?}");
    }
}

#[test]
fn entries_that_are_always_late_still_arrive() {
    let fault = "delay: { request: Append, by: 1800ms, for: 11s }";
    let source = bare_quorum(fault, "put").replace("timeout: 1s }", "timeout: 5s }");
    let gap = longest_gap(&source);
    assert!(gap < Duration::from_secs(6), "{gap:?}");
}

#[test]
fn a_lost_snapshot_or_its_lost_responses_stop_no_writes() {
    let canary = std::fs::read_to_string(scenario("canary/lost-message-stalls.yaml")).unwrap();
    let keys = &canary[canary.find("cluster:").unwrap()..canary.find("expect:").unwrap()];
    let lost_request = keys.replace(
        "response: InstallSnapshot, from",
        "request: InstallSnapshot, to",
    );
    for keys in [keys, &lost_request] {
        assert_detects(keys, "lost-message-stalls", "quorum-writes");
    }
    let all_responses = keys.replace("count: 1, ", "") + "available: { max_gap: 3s }";
    assert_eq!(outcome(&all_responses).0, []);
}

#[test]
fn a_fault_on_messages_exempts_only_its_links_and_its_time() {
    for (fault, applies) in [
        ("hold: { to: { follower: 1 }", true),
        ("drop: { from: c1, to: leader", true),
        ("hold: { request: Append, from: leader, count: 2", true),
        ("hold: { request: Append, from: leader", false),
        ("drop: { from: c1", false),
    ] {
        let keys = format!(
            "cluster: {{ nodes: 3 }}\nworkloads: [register: {{ clients: 3, think: 100ms }}]\n\
             clients: {{ timeout: 300ms }}\nduration: 7s\nquorum_writes: {{ within: 4s }}\n\
             faults: [{{ at: 1500ms, message: {{ {fault}, for: 6s }} }} }}]"
        );
        assert_eq!(outcome(&keys), (vec![], applies), "{fault}");
    }
}

#[test]
fn every_nightly_run_with_quorum_writes_leaves_time_for_it() {
    for name in [
        "everything",
        "swarm-kv",
        "swarm-service",
        "swarm-messages",
        "swarm-slow",
        "swarm-outages",
    ] {
        let scenario = load_scenario(&format!("nightly/{name}.yaml"));
        let within = scenario.quorum_writes.as_ref().unwrap().within;
        let mut plans = Vec::from_iter((0..20).map(|seed| plan(&scenario, seed)));
        plans.retain(|it| it.quorum_writes.is_some());
        assert!(!plans.is_empty(), "{name}");
        assert!(
            plans
                .iter()
                .all(|it| it.duration > scenario.duration + within),
            "{name}"
        );
    }
}

#[test]
#[ignore = "slow; CI runs it"]
fn a_load_that_exceeds_the_links_or_disks_is_no_violation() {
    let scenario = |cluster: &str, fault: &str| {
        outcome(&format!(
            "cluster: {{ nodes: 3, {cluster} }}\nduration: 8s\nfaults: [{fault}]\n\
             workloads: [register: {{ clients: 2, think: 200ms, value_size: 32KiB }}]\n\
             quorum_writes: {{ within: 3s }}"
        ))
    };
    for fault in [
        "bandwidth: { target: all, limit: 16KiB/s, for: 7s }",
        "disk: { slow: { target: all, latency: 600ms, for: 7s } }",
    ] {
        let fault = format!("{{ at: 1500ms, {fault} }}");
        assert_eq!(scenario("", &fault), (vec![], false), "{fault}");
    }
    let bearable = "{ at: 1500ms, disk: { slow: { target: all, latency: 20ms, for: 7s } } }";
    assert_eq!(scenario("", bearable), (vec![], true));

    assert_eq!(
        scenario("network: { bandwidth: 16KiB/s }", ""),
        (vec![], false)
    );
    let (verdicts, _) = scenario("network: { bandwidth: 256B/s }", "");
    assert!(
        verdicts
            .iter()
            .all(|it| matches!(it.1, Verdict::Unknown(_))),
        "{verdicts:?}"
    );
    assert!(
        format!("{verdicts:?}").contains("the load exceeds"),
        "{verdicts:?}"
    );
}

#[test]
fn a_swarm_repeats_faults_that_all_precede_the_first_write() {
    for fault in [
        "kill: { target: n1, restart_after: 10ms }",
        "kill: { target: all }",
        "partition: { groups: [[n1], [n2], [n3]], for: 1h }",
    ] {
        let keys = format!(
            "cluster: {{ nodes: 3 }}\nworkloads: [register: {{ clients: 1, think: 200ms }}]\n\
             duration: 2s\nfaults: [{{ at: 0s, {fault} }}]\nliveness: {{ within: 5s }}\n"
        );
        let (verdicts, _) = outcome(&keys);
        assert!(
            matches!(verdicts[..], [("early-faults", _)]),
            "{fault}: {verdicts:?}"
        );
        // A change of load does not count as a fault.
        let swarm = "swarm: { kinds: [load-spike] }";
        assert_eq!(outcome(&(keys + swarm)).0, [], "{fault}");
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

#[test]
#[ignore = "slow; CI runs it"]
fn a_dead_client_loses_its_lock_although_two_leaders_are_cut_off_from_each_other() {
    let keys = "cluster: { nodes: 3, shards: 2 }
workloads: [lock: { clients: 3, ttl: 1, think: 100ms }]
steps:
  - when: lock-acquired
  - { after: 10s, partition: { cut: [[leader, { leader_of: { key: '{line}' } }]] } }
  - { when: lock-acquired, kill: { target: subject } }
  - { require: lock-acquired, timeout: 4s }";
    assert_detects(keys, "split-leaders-stay", "never");
}
