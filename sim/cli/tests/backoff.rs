//! Tests that the cluster backs off between failed attempts, without delaying its clients.

use crate::support::parse;
use squall_history::{NodeId, Observation, OpEnd, SimTime, View};
use squall_run::{RunOptions, run, run_with};
use squall_scenario::{Plan, plan};
use std::{sync::Arc, time::Duration};

/// Returns a plan for three nodes whose network round-trip time is much shorter than any backoff.
/// `rest` is appended to the scenario's YAML.
fn plan_with(rest: &str, seed: u64) -> Plan {
    let cluster = "cluster: { nodes: 3, prompt_elections: true, network: { latency: 1ms }, \
         disk: { sync: 1ms } }";
    let source = format!(
        "format: 1\nname: x\n{cluster}\nworkloads: [ register: {{ clients: 6, think: 10ms }} ]\n\
         duration: 5s\n{rest}"
    );
    plan(&parse("x", &source).unwrap_or_else(|e| panic!("{e}")), seed)
}

#[test]
#[ignore = "slow; CI runs it"]
fn leader_backs_off_from_a_follower_with_a_full_disk() {
    // With `prompt_elections`, n1 is the first leader.
    let plan = plan_with(
        "faults: [ { at: 1s, disk: { full: { target: n3, for: 3s } } } ]",
        0,
    );
    let mut options = RunOptions::default();
    options.trace = Some((SimTime(0), SimTime::MAX));
    let (_, trace) = run_with(&plan, Arc::new(squall_etcd::Etcd), options).unwrap();
    let rejections = trace
        .iter()
        .filter(|event| event.about == "Raft/Append" && event.text.contains("RESOURCE_EXHAUSTED"));
    let times: Vec<SimTime> = rejections.map(|event| event.at).collect();
    let pauses: Vec<Duration> = times
        .windows(2)
        .map(|pair| pair[1].since(pair[0]))
        .collect();
    assert!(
        pauses.len() >= 3 && pauses.iter().all(|pause| pause.as_millis() >= 50),
        "{pauses:?}"
    );
}

#[test]
#[ignore = "slow; CI runs it"]
fn waiting_requests_resume_as_soon_as_a_leader_is_known() {
    wait_for_a_leader(1);
}

#[test]
#[ignore = "slow; the slow stage `exhaustive` runs it"]
fn full_waiting_requests_resume_as_soon_as_a_leader_is_known() {
    wait_for_a_leader(4);
}

fn wait_for_a_leader(seeds: u64) {
    let rest = "clients: { sticky: n3, timeout: 4s }\n\
         faults: [ { at: 1ms, kill: { target: [n1, n2], restart_after: 1s..2s } } ]";
    for seed in 0..seeds {
        let history = run(&plan_with(rest, seed), Arc::new(squall_etcd::Etcd))
            .unwrap()
            .history;
        let view = View::new(&history);
        let mut n3_observations = view
            .observations()
            .filter(|(_, node, _)| *node == NodeId(3));
        let (leader_known_at, ..) = n3_observations
            .find(|(.., saw)| {
                matches!(
                    saw,
                    Observation::Role {
                        leader: Some(_),
                        ..
                    }
                )
            })
            .unwrap();
        // Requests that have waited this long have reached the maximum backoff of 160 ms.
        let waiting = view
            .ops()
            .iter()
            .filter(|op| op.invoked + Duration::from_millis(300) < leader_known_at);
        let delays: Vec<Duration> = waiting
            .filter_map(|op| {
                if let OpEnd::Ok(at, _) = op.end {
                    Some(at.since(leader_known_at))
                } else {
                    None
                }
            })
            .collect();
        assert!(
            !delays.is_empty() && delays.iter().all(|delay| delay.as_millis() < 40),
            "seed {seed}: {delays:?}"
        );
    }
}
