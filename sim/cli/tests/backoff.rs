//! The cluster pauses between attempts that fail, and its clients do not pay for the pauses.

use crate::support::parse;
use squall_history::{NodeId, Observation, OpEnd, SimTime, View};
use squall_run::{run, run_traced};
use squall_scenario::{Plan, plan};
use std::{sync::Arc, time::Duration};

/// Three nodes on a network where a round trip is much shorter than any pause.
fn plan_with(rest: &str, seed: u64) -> Plan {
    let cluster = "cluster: { nodes: 3, prompt_elections: true, network: { latency: 1ms }, disk: { sync: 1ms } }";
    let source = format!(
        "format: 1\nname: x\n{cluster}\nworkloads: [ register: {{ clients: 6, think: 10ms }} ]\nduration: 5s\n{rest}"
    );
    plan(&parse("x", &source).unwrap_or_else(|e| panic!("{e}")), seed)
}

#[test]
fn a_leader_pauses_before_it_sends_to_a_full_disk_again() {
    // With prompt elections, n1 leads first.
    let plan = plan_with(
        "faults: [ { at: 1s, disk: { full: { target: n3, for: 3s } } } ]",
        0,
    );
    let (_, told) =
        run_traced(&plan, Arc::new(squall_etcd::Etcd), SimTime(0), SimTime::MAX).unwrap();
    let refusals = told
        .iter()
        .filter(|told| told.about == "Raft/Append" && told.text.contains("RESOURCE_EXHAUSTED"));
    let times: Vec<SimTime> = refusals.map(|told| told.at).collect();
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
fn requests_that_wait_for_a_leader_go_on_as_soon_as_there_is_one() {
    wait_for_a_leader(1);
}

#[test]
#[ignore = "exhaustive; CI runs it"]
fn full_requests_that_wait_for_a_leader_go_on_as_soon_as_there_is_one() {
    wait_for_a_leader(4);
}

fn wait_for_a_leader(seeds: u64) {
    let rest = "clients: { sticky: n3, timeout: 4s }\nfaults: [ { at: 1ms, kill: { target: [n1, n2], restart_after: 1s..2s } } ]";
    for seed in 0..seeds {
        let history = run(&plan_with(rest, seed), Arc::new(squall_etcd::Etcd))
            .unwrap()
            .history;
        let view = View::new(&history);
        let mut of_n3 = view
            .observations()
            .filter(|(_, node, _)| *node == NodeId(3));
        let (known, ..) = of_n3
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
        // These have reached the longest pause, which is 160 ms.
        let waiting = view
            .ops()
            .iter()
            .filter(|op| op.invoked + Duration::from_millis(300) < known);
        let delays: Vec<Duration> = waiting
            .filter_map(|op| {
                if let OpEnd::Ok(at, _) = op.end {
                    Some(at.since(known))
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
