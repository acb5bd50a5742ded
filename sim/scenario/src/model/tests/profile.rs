//! Tests of how a system's profile shapes its plans.

use crate::{
    BinarySystem, Diagnostics, NodeRole, Profile, Scenario, Tolerance, Vocabulary,
    effect::{ClusterView, Effect},
    faults::{REGISTRY, Requirement},
    language::Value,
    parse_value, parse_with_profiles, plan,
    testing::service,
};
use squall_history::NodeId;
use std::{sync::Arc, time::Duration};

fn read(text: &str, profile: &Profile) -> Result<Scenario, Diagnostics> {
    let services = vec![Arc::new(service())];
    parse_with_profiles("x", text, &Vocabulary { services }, &|_| profile.clone())
}

fn scenario(rest: &str, profile: &Profile) -> Result<Scenario, Diagnostics> {
    let head = "format: 1\nname: x\nworkloads: [notes: {}]\nduration: 120s";
    read(&format!("{head}\n{rest}\n"), profile)
}

fn failover(seconds: u64) -> Profile {
    Profile {
        failover: Some(Duration::from_secs(seconds)),
        ..Profile::default()
    }
}

#[test]
fn outages_outlast_the_failover_time() {
    for kind in ["partition", "pause", "kill"] {
        // `fault_free` rules out long outages outside of chains.
        for more in ["", ", aimed: { every: 20s..30s }, fault_free: 90%"] {
            let longest = |profile: &Profile| {
                let swarm = format!("swarm: {{ kinds: [{kind}]{more} }}");
                let scenario = scenario(&swarm, profile).unwrap();
                let faults =
                    (0..4).flat_map(|seed| plan(&scenario, seed).planned_faults().to_vec());
                faults
                    .map(|scheduled| scheduled.fault.max_duration())
                    .max()
                    .unwrap()
            };
            assert!(longest(&Profile::default()).as_secs() <= 5, "{kind}{more}");
            assert!(longest(&failover(20)).as_secs() > 20, "{kind}{more}");
        }
    }
}

#[test]
fn only_a_default_deadline_follows_the_failover_time() {
    for (rest, seconds) in [("", 61), ("liveness: { within: 10s }", 10)] {
        let plan = plan(&scenario(rest, &failover(20)).unwrap(), 1);
        assert_eq!(plan.liveness.within.as_secs(), seconds);
    }
}

#[test]
fn a_plan_keeps_its_times_if_the_profile_changes() {
    let swarm = "swarm: { aimed: {}, short_runs: {}, conditions: [idle, long-fault] }";
    for profile in [Profile::default(), failover(20), failover(600)] {
        let scenario = scenario(swarm, &profile).unwrap();
        for plan in (0..10).map(|seed| plan(&scenario, seed)) {
            let back = read(&plan.to_yaml_text(), &failover(7)).unwrap();
            assert_eq!(back.profile().failover, profile.failover);
            assert_eq!(back.liveness, plan.liveness);
            assert_eq!(back.to_yaml_text(), plan.to_yaml_text());
        }
    }
}

/// Wipes each of five nodes, and returns the numbers of those that the budget allows.
fn wiped(profile: &Profile) -> String {
    let wipe = |n| format!("{{ id: w{n}, at: {n}s, wipe: {{ target: n{n} }} }}");
    let faults = format!("faults: [{}]", [1, 2, 3, 4, 5].map(wipe).join(", "));
    let plan = plan(&scenario(&faults, profile).unwrap(), 1);
    plan.planned_faults()
        .iter()
        .map(|planned| &planned.id[1..])
        .collect()
}

#[test]
fn the_damage_budget_follows_the_tolerance() {
    for (text, expected) in [
        ("minority", "12"),
        ("all-but-one", "1234"),
        ("0", ""),
        ("3", "123"),
        ("9", "1234"),
    ] {
        let tolerance: Tolerance = parse_value("x", text).unwrap();
        assert_eq!(crate::yaml::flow(&tolerance.write()), text);
        let profile = Profile {
            tolerance,
            ..Profile::default()
        };
        assert_eq!(wiped(&profile), expected, "{text}");
    }
    assert!(parse_value::<Tolerance>("x", "most").is_err());
}

#[test]
fn each_role_has_its_own_tolerance() {
    let mut binary = BinarySystem::new("store", service().name);
    binary.roles = vec![
        NodeRole::new("data", Some(3), true),
        NodeRole::new("cache", Some(2), false),
    ];
    let mut profile = Profile::new(service().gives, Some(Arc::new(binary)));
    assert_eq!(wiped(&profile), "1");
    profile.role_tolerance = [("cache".to_string(), Tolerance::Count(2))].into();
    assert_eq!(wiped(&profile), "145");
}

#[test]
fn faults_with_an_unmet_requirement_are_rejected_and_never_drawn() {
    let profile = Profile {
        unsupported_faults: Requirement::Joining.faults("no joins").collect(),
        ..Profile::default()
    };
    let error = scenario("faults: [{ at: 1s, grow: {} }]", &profile).unwrap_err();
    assert_eq!(error.all[0].message, "`grow` has no effect here: no joins");
    assert!(
        error
            .to_string()
            .contains("a fault that the system supports")
    );
    let swarm = scenario("swarm: { kinds: [wipe, grow, shrink, replace] }", &profile);
    assert_eq!(swarm.unwrap().applicable_swarm_kinds(), ["shrink"]);
}

#[test]
fn no_random_fault_has_the_effect_of_an_unsupported_one() {
    let profile = Profile {
        unsupported_faults: vec![("kill", "no"), ("partition", "no")],
        ..Profile::default()
    };
    let view = ClusterView {
        nodes: (1..=3).map(NodeId).collect(),
        leader: Some(NodeId(1)),
        clients: vec![],
        subject: None,
        holder: None,
        group_leaders: Default::default(),
        bound: [].into(),
    };
    let kinds = Vec::from_iter(REGISTRY.iter().map(|kind| kind.name)).join(", ");
    for more in ["pick: 20", "aimed: {}", "conditions: [long-fault]"] {
        let swarm = format!("swarm: {{ kinds: [{kinds}], {more} }}");
        let mut scenario = scenario(&swarm, &profile).unwrap();
        scenario.duration = Duration::from_secs(10);
        for planned in (0..10).flat_map(|seed| plan(&scenario, seed).planned_faults().to_vec()) {
            for (_, effect) in planned.fault.effects(&view) {
                let is_excluded = matches!(effect, Effect::Kill { .. } | Effect::Cut(_));
                assert!(!is_excluded, "{more}: {:?}", planned.fault);
            }
        }
    }
}

#[test]
fn a_swarm_duplicates_only_if_there_can_be_two_nodes() {
    let binary = BinarySystem::new("store", service().name);
    let profile = Profile::new(service().gives, Some(Arc::new(binary)));
    for (nodes, other, expected) in [(1, "loss", false), (2, "loss", true), (1, "grow", true)] {
        let text =
            format!("cluster: {{ nodes: {nodes} }}\nswarm: {{ kinds: [duplicate, {other}] }}");
        let scenario = scenario(&text, &profile).unwrap();
        assert_eq!(
            scenario.applicable_swarm_kinds().contains(&"duplicate"),
            expected
        );
    }
}
