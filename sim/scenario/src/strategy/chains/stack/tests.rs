//! Tests of the plans for a stack of services.

use crate::{
    BinarySystem, Diagnostics, NodeRole, Plan, Scenario, Vocabulary, plan,
    testing::parse_for_binaries, testing::service,
};
use std::{collections::BTreeSet, sync::Arc};

const STACK: &str = "dependencies: [{ caller: proxy, callee: web }, \
    { caller: web, callee: db, requests: 4 }, { caller: worker, callee: db, requests: 2 }]";

fn parse(text: &str) -> Result<Scenario, Diagnostics> {
    let mut service = service();
    service.gives.leaders = false;
    let mut binary = BinarySystem::new("shop", service.name);
    for (name, count) in [("proxy", 1), ("web", 2), ("worker", 1), ("db", 3)] {
        binary
            .roles
            .push(NodeRole::new(name, Some(count), name == "proxy"));
    }
    let services = vec![Arc::new(service)];
    parse_for_binaries("x", text, &Vocabulary { services }, &Arc::new(binary))
}

fn scenario(calibration: &str, swarm: &str) -> Result<Scenario, Diagnostics> {
    parse(&format!(
        "format: 1\nname: x\nduration: 10m\nworkloads: [notes: {{}}]\nswarm: {{ {swarm} }}\n\
         calibration: {{ startup: 1s, latency: 20ms, restart: 1s, {calibration} }}"
    ))
}

fn plans(calibration: &str, swarm: &str, seeds: u64) -> Vec<Plan> {
    let scenario = scenario(calibration, swarm).unwrap_or_else(|error| panic!("{error}"));
    (0..seeds).map(|seed| plan(&scenario, seed)).collect()
}

fn names(plans: &[Plan]) -> Vec<&str> {
    let all = plans.iter().map(|plan| plan.about.as_str());
    all.filter(|about| !about.is_empty()).collect()
}

#[test]
fn the_first_seeds_take_every_case_and_their_plans_can_be_read_back() {
    let plans = plans(STACK, "chains: all", 20);
    let expected = "web silent, proxy killed at web 1-1, db silent, web down, web killed at db 1-3, \
        db down, web slow, worker killed at db 1-2, db slow, web lost-reply, web killed at db 4-4, \
        db lost-reply, web restarted, proxy killed at web 1-1, db restarted";
    assert_eq!(names(&plans).join(", "), expected);
    for text in plans.iter().map(|plan| plan.to_yaml_text()) {
        let back = parse(&text).unwrap_or_else(|error| panic!("{error}\n{text}"));
        assert_eq!(Plan::try_from(back).unwrap().to_yaml_text(), text);
    }
}

#[test]
fn the_callers_of_a_failed_dependency_stay_up() {
    for plan in plans(STACK, "chains: [dependency]", 30) {
        let faults = plan.faults.iter();
        let named =
            Vec::from_iter(faults.flat_map(|scheduled| crate::faults::named(&*scheduled.fault)));
        let allowed = match plan.about.split(' ').next() {
            Some("web") => "n2 n3",
            Some("db") => "n5 n6 n7",
            _ => continue,
        };
        let is_allowed = named
            .iter()
            .all(|party| allowed.contains(&party.to_string()));
        assert!(is_allowed, "{}", plan.to_yaml_text());
    }
}

#[test]
fn only_a_stack_with_replicas_gets_the_chains_for_leaders() {
    let has_failovers = |calibration: &str| {
        let scenario = scenario(calibration, "chains: all").unwrap();
        let turns = super::super::catalog::turns(&scenario, 7);
        turns
            .iter()
            .any(|turn| turn.chain == super::Chain::Failover)
    };
    let replicated = format!("{STACK}, replicas: [db], leader: 5");
    assert!(has_failovers(&replicated) && !has_failovers(STACK));
    let silent = plans(&replicated, "chains: all", 5)[4].to_yaml_text();
    assert!(silent.contains("pause: { target: leader"), "{silent}");
    assert!(names(&plans("", "chains: all", 8)).is_empty());
}

#[test]
fn cases_use_only_the_swarms_kinds() {
    let plans = plans(STACK, "chains: all, kinds: [partition, delay]", 12);
    let kinds = plans
        .iter()
        .flat_map(|plan| &plan.faults)
        .map(|scheduled| scheduled.fault.kind());
    assert_eq!(BTreeSet::from_iter(kinds), ["delay", "partition"].into());
    let expected = ["db silent", "db slow", "web silent", "web slow"];
    assert_eq!(BTreeSet::from_iter(names(&plans)), expected.into());
}

#[test]
fn a_pinned_calibration_must_fit_the_system_and_the_chains() {
    let error = |calibration, swarm| scenario(calibration, swarm).unwrap_err().to_string();
    let unknown = error("replicas: [bd]", "chains: all");
    assert!(unknown.contains("no role `bd`"), "{unknown}");
    let unfit = error("", "chains: [between-calls]");
    assert!(unfit.contains("that has `dependencies`"), "{unfit}");
}
