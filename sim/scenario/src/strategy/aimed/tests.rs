//! Tests of the plans that aimed swarms, short runs and varied settings produce.

use crate::{Plan, PlannedTarget, Scenario, Target, When, faults, plan, testing::parse};
use squall_history::Event;
use std::{collections::BTreeSet, sync::Arc, time::Duration};

fn scenario(swarm: &str) -> Scenario {
    let text = format!(
        "format: 1\nname: x\ncluster: {{ nodes: [3, 5], shards: 2 }}\nduration: 12s\n\
         workloads: [notes: {{ clients: 2 }}, notes: {{ write: false }}]\nswarm: {swarm}\n"
    );
    parse("x", &text).unwrap_or_else(|e| panic!("{e}"))
}

fn plans(swarm: &str, seeds: u64) -> Vec<Plan> {
    let scenario = scenario(swarm);
    (0..seeds).map(|seed| plan(&scenario, seed)).collect()
}

fn triggers(plans: &[Plan]) -> BTreeSet<&'static str> {
    let faults = plans.iter().flat_map(|plan| &plan.faults);
    faults
        .filter_map(|fault| match fault.when {
            When::On(trigger) => Some(trigger.event.name()),
            _ => None,
        })
        .collect()
}

#[test]
fn plans_with_sequences_can_be_read_back() {
    let swarm = "{ aimed: { length: 1..5 }, short_runs: { duration: 1ms..4s }, fault_free: 40%, \
         extra_families: [http2], conditions: [wan, idle, long-fault], \
         vary: [client-timeout, size, timeouts, latency, sticky, snapshots, workloads] }";
    for plan in plans(swarm, 300) {
        let text = plan.to_yaml_text();
        let back = parse("plan", &text).unwrap_or_else(|e| panic!("{e}\n{text}"));
        assert_eq!(Plan::try_from(back).unwrap().to_yaml_text(), text);
    }
}

#[test]
fn sequences_follow_events_and_reuse_targets() {
    let plans = plans("{ aimed: {} }", 60);
    let triggers = triggers(&plans);
    for event in [
        "leader-changed",
        "log-truncated",
        "failpoint-hit",
        "snapshot-built",
        "note-kept",
    ] {
        assert!(triggers.contains(event), "{event} is not in {triggers:?}");
    }
    let faults = || plans.iter().flat_map(|plan| &plan.faults);
    let targets: Vec<Target> = faults()
        .flat_map(|fault| faults::targets(&*fault.fault))
        .collect();
    assert!(targets.contains(&Target::SUBJECT));
    assert!(
        targets
            .iter()
            .any(|target| matches!(target, Target::Chosen(PlannedTarget::Bound(_))))
    );
    assert!(faults().any(|fault| fault.fault.to_yaml().get("once").is_some()));
}

#[test]
fn sequences_use_only_the_listed_kinds_and_events() {
    let plans = plans(
        "{ kinds: [kill, pause], aimed: { events: [node-restarted] } }",
        20,
    );
    assert_eq!(
        triggers(&plans),
        BTreeSet::from([Event::NodeRestarted.name()])
    );
    let faults = plans.iter().flat_map(|plan| &plan.faults);
    let kinds: BTreeSet<&str> = faults.map(|fault| fault.fault.kind()).collect();
    assert_eq!(kinds, BTreeSet::from(["kill", "pause"]));
}

#[test]
fn most_runs_are_short_and_small() {
    let plans = plans(
        "{ short_runs: { share: 75%, duration: 2s..3s }, vary: [size] }",
        200,
    );
    let (short, long): (Vec<&Plan>, Vec<&Plan>) = plans
        .iter()
        .partition(|plan| plan.duration <= Duration::from_secs(3));
    assert!((130..170).contains(&short.len()), "{}", short.len());
    assert!(short.iter().all(|plan| plan.nodes() == 3));
    assert!(
        long.iter()
            .all(|plan| plan.duration == Duration::from_secs(12))
    );
    assert!(long.iter().any(|plan| plan.nodes() == 7));
}

#[test]
fn settings_vary_and_a_writer_always_runs() {
    let plans = plans(
        "{ vary: [client-timeout, sticky, snapshots, workloads] }",
        60,
    );
    let distinct = |value: fn(&Plan) -> u64| plans.iter().map(value).collect::<BTreeSet<u64>>();
    assert_eq!(
        distinct(|plan| plan.cluster.snapshot_every.0),
        [20, 40, 100, 500].into()
    );
    assert_eq!(
        distinct(|plan| plan.client_options.sticky.is_some().into()),
        [0, 1].into()
    );
    assert_eq!(distinct(|plan| plan.workloads.len() as u64), [1, 2].into());
    // The shortest timeout allows for twelve hops of 10 ms and six syncs of 2 ms.
    assert_eq!(
        distinct(|plan| plan.client_options.timeout.as_millis() as u64),
        [132, 300, 1_000, 3_000].into()
    );
    assert!(plans.iter().all(|plan| plan.workloads[0].clients() == 2));
}

#[test]
fn fault_free_time_removes_faults() {
    let count = |swarm: &str| {
        plans(swarm, 10)
            .iter()
            .map(|plan| plan.faults.len())
            .sum::<usize>()
    };
    let half = count("{ kinds: [pause], fault_free: 50% }");
    assert!(0 < half && half < count("{ kinds: [pause] }"));
}

#[test]
fn sequences_name_no_roles_if_the_system_has_no_leaders() {
    let mut scenario = scenario("{ kinds: [partition, kill, pause], aimed: {} }");
    Arc::make_mut(&mut scenario.profile).capabilities.leaders = false;
    let sequences = (0..40).flat_map(|seed| super::draw(&scenario, seed, 5, 100));
    let targets: Vec<Target> = sequences
        .flat_map(|scheduled| faults::targets(&*scheduled.fault))
        .collect();
    assert!(targets.contains(&Target::One));
    assert!(!targets.contains(&Target::LEADER) && !targets.contains(&Target::OneFollower));
}

#[test]
fn varied_workloads_keep_what_the_written_faults_need() {
    for swarm in [
        "{ vary: [clients] }\nfaults: [{ id: mine, at: 1s, pause: { target: c3, for: 1s } }]",
        "{ vary: [workloads] }\n\
         faults: [{ id: mine, when: { event: note-kept }, pause: { target: n1, for: 1s } }]",
    ] {
        for plan in plans(swarm, 20) {
            let text = plan.to_yaml_text();
            assert!(text.contains("id: mine"), "{text}");
            parse("plan", &text).unwrap_or_else(|e| panic!("{e}\n{text}"));
        }
    }
}

#[test]
fn sequences_arm_only_the_listed_failpoints() {
    let armed = |swarm: &str| -> BTreeSet<String> {
        let scenario = scenario(swarm);
        let faults = (0..20).flat_map(|seed| super::draw(&scenario, seed, 3, 100));
        let point =
            |fault: &dyn faults::Fault| Some(fault.to_yaml().get("point")?.as_str()?.to_string());
        faults
            .filter_map(|scheduled| point(&*scheduled.fault))
            .collect()
    };
    assert!(armed("{ aimed: {} }").len() > 1);
    assert_eq!(
        armed("{ aimed: { failpoints: [before-sync] } }"),
        ["before-sync".to_string()].into()
    );
}
