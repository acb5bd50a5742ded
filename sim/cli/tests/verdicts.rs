//! Scenarios that are prone to wrong verdicts: false passes, false alarms, and timings that cannot
//! work.

use crate::support::parse;
use squall_history::{EntryKind, History};
use squall_judge::{CheckResults, Verdict, check_history};
use squall_run::run;
use squall_scenario::plan;
use std::sync::Arc;

fn source(body: &str) -> String {
    format!("format: 1\nname: x\n{body}\n")
}

/// Runs a scenario of the etcd system and applies every checker.
fn simulate(body: &str, seed: u64) -> (History, CheckResults) {
    let plan = plan(
        &parse("x", &source(body)).unwrap_or_else(|e| panic!("{e}")),
        seed,
    );
    let history = run(&plan, Arc::new(squall_etcd::Etcd)).unwrap().history;
    let checked = check_history(&history, &[], squall_etcd_model::checks::ALL);
    (history, checked)
}

fn assert_valid(checked: &CheckResults) {
    assert!(
        checked
            .verdicts
            .iter()
            .all(|(_, verdict)| *verdict == Verdict::Valid),
        "{:?}",
        checked.verdicts
    );
}

fn lint_error(cluster: &str, workload: &str) -> Option<String> {
    parse(
        "x",
        &source(&format!(
            "cluster: {{ {cluster} }}\nworkloads: [ {workload} ]\nduration: 1s"
        )),
    )
    .err()
    .map(|e| e.to_string())
}

#[test]
fn a_run_that_wrote_does_not_end_before_a_write_succeeds_after_the_heal() {
    for workloads in [
        "register: { clients: 1, think: 400ms, mix: { put: 1 } }",
        "membership: { clients: 1, think: 100ms }",
        // The write is invoked while the only node is down, and is the script's last operation.
        "script: { ops: [ { at: 500ms, put: { key: a, value: v } } ] }",
    ] {
        let fault = "faults: [ { at: 450ms, kill: { target: n1 } } ]\nclients: { timeout: 200ms }\n\
                     allow_early_faults: true";
        let (history, checked) = simulate(
            &format!("cluster: {{ nodes: 1 }}\nworkloads: [ {workloads} ]\nduration: 1s\n{fault}"),
            1,
        );
        assert_valid(&checked);
        let view = squall_history::View::new(&history);
        let healed = history
            .iter()
            .position(|entry| matches!(entry.what, EntryKind::Healed { .. }))
            .unwrap();
        assert!(
            view.ops()
                .iter()
                .any(|op| op.invoked_at < healed && op.ask.may_write()),
            "{workloads}"
        );
        assert!(
            view.ops().iter().any(|op| op.invoked_at > healed
                && op.ask.is_plain_write()
                && op.output().is_some()),
            "{workloads}"
        );
    }
}

#[test]
fn waiting_for_a_lock_is_no_outage() {
    let body = "cluster: { nodes: 1 }\nworkloads: [ lock: { clients: 3, think: 200ms, \
         ttl: 30 } ]\nduration: 5s\n\
         faults: [ { at: 1s, load: { idle: { for: 3500ms } } } ]\navailable: { max_gap: 1s }";
    assert_valid(&simulate(body, 1).1);
}

fn assert_outage_is_found(workloads: &str) {
    let faults =
        "faults: [ { at: 1s, pause: { target: n1, for: 9s } } ]\navailable: { max_gap: 3s }";
    let (_, checked) = simulate(
        &format!("cluster: {{ nodes: 1 }}\nworkloads: [ {workloads} ]\nduration: 11s\n{faults}"),
        1,
    );
    assert_eq!(checked.violated(), ["available"], "{workloads}");
}

#[test]
fn an_outage_is_found_by_clients_that_only_block() {
    assert_outage_is_found("watch: { clients: 1 }");
    assert_outage_is_found("lock: { clients: 2, think: 200ms }");
}

fn assert_slow_links_work(latency_ms: u64, workload: &str) -> CheckResults {
    let cluster = format!(
        "nodes: 3, heartbeat: 1s, election_timeout: 4s..6s, network: {{ latency: {latency_ms}ms }}"
    );
    let rest = "clients: { timeout: 8s }\nduration: 15s\nliveness: { within: 60s }";
    let (_, checked) = simulate(
        &format!("cluster: {{ {cluster} }}\nworkloads: [ {workload}: {{ clients: 2 }} ]\n{rest}"),
        1,
    );
    assert_valid(&checked);
    checked
}

#[test]
fn session_attempts_follow_the_client_timeout() {
    let writes = assert_slow_links_work(200, "session").facts.kinds["once"];
    assert!(writes.ok > writes.info + writes.fail, "{writes:?}");
}

#[test]
#[ignore = "slow; the slow stage `exhaustive` runs it"]
fn full_slow_links_raise_no_false_alarm() {
    for workload in [
        "register",
        "kv",
        "session",
        "lease",
        "lock",
        "election",
        "watch",
        "membership",
    ] {
        for latency_ms in [150, 300] {
            assert_slow_links_work(latency_ms, workload);
        }
    }
}

#[test]
fn lint_rejects_only_timeouts_that_cannot_elect_a_leader() {
    let zones = |groups: &str| {
        format!("nodes: 3, network: {{ zones: {{ groups: {groups}, between: 200ms }} }}")
    };
    for (cluster, rejected) in [
        ("network: { latency: 160ms }", true),
        ("network: { latency: 100ms }, disk: { sync: 100ms }", true),
        ("network: { latency: 110ms }, prompt_elections: true", true),
        ("nodes: [1, 3], network: { latency: 160ms }", true),
        (&zones("[[n1], [n2]]"), true),
        (&zones("[[n1]]"), false),
        ("nodes: 1, network: { latency: 160ms }", false),
        ("network: { latency: 110ms }", false),
        ("network: { latency: 1ms..400ms }", false),
        ("network: { latency: 160ms }, election_timeout: 2s", false),
    ] {
        let error = lint_error(cluster, "register: {}");
        assert_eq!(error.is_some(), rejected, "{cluster}: {error:?}");
        assert!(
            error.is_none_or(|error| error.contains("no leader can be elected")
                && error.contains("election_timeout")),
            "{cluster}"
        );
    }
}

#[test]
fn a_scenario_that_expects_a_violation_may_have_impossible_timeouts() {
    let source = "format: 1\nname: x\ncluster: { network: { latency: 200ms } }\n\
         workloads: [ register: {} ]\nduration: 1s\n";
    assert!(crate::support::parse("x", source).is_err());
    assert!(
        crate::support::parse("x", &format!("{source}expect: {{ violation: liveness }}\n")).is_ok()
    );
}

#[test]
fn the_witness_reports_that_no_leader_was_elected() {
    // Lint cannot reject this, because a round trip could be fast.
    let body = "cluster: { nodes: 2, network: { latency: 140ms..5s } }\n\
         workloads: [ register: { clients: 1 } ]\nduration: 1s\n\
         liveness: { within: 2s }";
    let (_, checked) = simulate(body, 1);
    let summary = checked.verdicts.iter().find_map(|(_, verdict)| {
        if let Verdict::Invalid(w) = verdict {
            Some(&w.summary)
        } else {
            None
        }
    });
    assert!(
        summary.is_some_and(|summary| summary.contains("never elected a leader")),
        "{:?}",
        checked.verdicts
    );
}

#[test]
fn lint_rejects_a_scenario_in_which_no_time_can_pass() {
    for (cluster, workload, rejected) in [
        (
            "network: { latency: 0s }, disk: { sync: 0s }",
            "lock: { think: 0s }",
            true,
        ),
        (
            "network: { latency: 0s }",
            "register: { think: 0s, mix: { get: 1 } }",
            true,
        ),
        ("network: { latency: 0s }", "register: { think: 0s }", false),
        (
            "network: { latency: 0s }, disk: { sync: 0s }",
            "register: { rate: 100/s }",
            false,
        ),
        (
            "network: { latency: 0s..1ms }, disk: { sync: 0s }",
            "register: { think: 0s }",
            false,
        ),
    ] {
        let error = lint_error(cluster, workload);
        assert_eq!(
            error.is_some(),
            rejected,
            "{cluster}, {workload}: {error:?}"
        );
        assert!(
            error.is_none_or(|error| error.contains("no simulated time can pass")),
            "{cluster}, {workload}"
        );
    }
}

#[test]
fn a_single_election_timeout_is_the_start_of_a_range() {
    let body = "cluster: { nodes: 3, election_timeout: 250ms }\n\
         workloads: [ register: { clients: 1, think: 200ms } ]\nduration: 1s";
    let timeouts = parse("x", &source(body))
        .unwrap()
        .cluster
        .election_timeouts();
    assert_eq!(
        (timeouts.min.as_millis(), timeouts.max.as_millis()),
        (250, 500)
    );
    assert_valid(&simulate(body, 1).1);
}

#[test]
fn the_default_deadline_allows_for_slow_elections() {
    let body = "cluster: { nodes: 3, heartbeat: 3s, election_timeout: 30s..60s }\n\
         workloads: [ register: { clients: 1, think: 1s } ]\nduration: 1s";
    assert_valid(&simulate(body, 1).1);
}

#[test]
fn default_deadlines_follow_the_cluster_and_survive_printing() {
    for (keys, seconds) in [
        ("", 10),
        ("liveness: { heal: quorum }", 10),
        ("cluster: { election_timeout: 5s }", 61),
        (
            "cluster: { election_timeout: 5s, network: { latency: 1s } }",
            109,
        ),
        ("cluster: { election_timeout: 5s, disk: { sync: 1s } }", 85),
        (
            "cluster: { election_timeout: 5s }\nliveness: { within: 10s }",
            10,
        ),
    ] {
        let text = source(&format!("workloads: [ kv: {{}} ]\nduration: 1s\n{keys}"));
        let scenario = parse("x", &text).unwrap();
        for text in [
            text,
            scenario.to_yaml_text(),
            plan(&scenario, 1).to_yaml_text(),
        ] {
            let within = parse("x", &text).unwrap().liveness.within;
            assert_eq!(within.as_secs(), seconds, "{text}");
        }
    }
}

#[test]
fn leases_that_outlive_leaders_fail_only_with_a_limit() {
    let transfers = "faults: [ { every: 700ms, transfer-leader: { to: one-follower } } ]";
    for (limit, faults, expect) in [
        ("2s", transfers, &["lease"][..]),
        ("2s", "", &[]),
        ("~", transfers, &[]),
    ] {
        let body = format!(
            "cluster: {{ nodes: 3 }}\nduration: 8s\n{faults}\n\
             workloads: [ lease: {{ clients: 2, ttl: 1, expires_within: {limit} }} ]"
        );
        assert_eq!(simulate(&body, 1).1.violated(), expect, "{body}");
    }
}
