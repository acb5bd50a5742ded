//! Tests of the layers in plans.

use super::{CALIBRATION, scenario, turns};
use crate::{
    BinarySystem, Plan, Scenario, Target, Vocabulary, faults,
    model::Layer,
    plan,
    strategy::chains::layers_of,
    testing::{parse_for_binaries, service},
};
use std::{collections::BTreeSet, sync::Arc};

/// Returns a search of three binaries that allows every layer.
fn search(chains: &str) -> Scenario {
    let text = format!(
        "format: 1\nname: x\nduration: 10m\ncluster: {{ nodes: 3 }}\nworkloads: [notes: {{}}]\n\
         swarm: {{ chains: {chains}, kinds: [kill, restart, pause, partition, preempt, transfer-leader, \
         load-spike, delay, reset-connections, clock-jump, disk-slow, disk-io-error] }}\n{CALIBRATION}"
    );
    let binary = Arc::new(BinarySystem::new("x", service().name));
    let services = vec![Arc::new(service())];
    parse_for_binaries("x", &text, &Vocabulary { services }, &binary)
        .unwrap_or_else(|e| panic!("{e}"))
}

fn layers(plan: &Plan) -> BTreeSet<Layer> {
    let all = plan.faults.iter().filter_map(|scheduled| {
        let hits_clients = faults::targets(&*scheduled.fault)
            .iter()
            .any(Target::includes_clients);
        Layer::of(scheduled.fault.kind(), hits_clients)
    });
    all.collect()
}

#[test]
fn in_any_hundred_plans_all_layers_meet_each_other_and_rounds() {
    let scenario = search("all");
    let all = layers_of(&scenario);
    assert_eq!(all.len(), 8);
    for first in [0, 7_013] {
        let plans = Vec::from_iter((first..first + 100).map(|seed| plan(&scenario, seed)));
        let sets = Vec::from_iter(plans.iter().map(layers));
        for layer in &all {
            for other in &all {
                let meet = |set: &BTreeSet<Layer>| set.contains(layer) && set.contains(other);
                assert!(sets.iter().any(meet), "{layer:?} and {other:?}");
            }
            let is_in_rounds = |(plan, set): (&Plan, &BTreeSet<Layer>)| {
                plan.ends_with_steps() && set.contains(layer)
            };
            assert!(plans.iter().zip(&sets).any(is_in_rounds), "{layer:?}");
        }
        // A bug that any disk error exposes must not hide the others.
        let with_errors = sets
            .iter()
            .filter(|set| set.contains(&Layer::DiskErrors))
            .count();
        assert!((15..50).contains(&with_errors), "{with_errors}");
    }
}

#[test]
fn named_chains_bring_only_their_own_layers() {
    let has = |chains, layer| {
        let scenario = search(chains);
        let rounds = (0..40)
            .map(|seed| plan(&scenario, seed))
            .filter(|plan| plan.ends_with_steps());
        rounds
            .into_iter()
            .any(|plan| layers(&plan).contains(&layer))
    };
    assert!(has("[failover, disk-error]", Layer::DiskErrors));
    assert!(!has("[failover, disk-error]", Layer::Stalls));
    assert!(!has("[failover, race]", Layer::DiskErrors));
}

#[test]
fn a_layer_changes_no_fault_of_the_rounds() {
    let [with, without] = ["[failover, action]", "[failover]"].map(search);
    let first = |plan: &Plan, kind| {
        let all = plan.faults.iter().map(|scheduled| &scheduled.fault);
        Vec::from_iter(
            all.filter(|fault| fault.kind() == kind)
                .take(3)
                .map(|fault| fault.label()),
        )
    };
    let mut compared = 0;
    for (seed, layered) in (0..40).map(|seed| (seed, plan(&with, seed))) {
        // A run with layers may omit all crashes.
        let has_crashes = !first(&layered, "kill").is_empty();
        if layered.ends_with_steps() && layers(&layered).contains(&Layer::Actions) && has_crashes {
            assert_eq!(
                first(&layered, "partition")[0],
                first(&plan(&without, seed), "partition")[0]
            );
            assert_eq!(
                first(&layered, "kill")[0],
                first(&plan(&without, seed), "kill")[0]
            );
            compared += 1;
        }
    }
    assert!(compared > 3, "{compared}");
}

#[test]
fn a_layer_often_repeats_at_once() {
    let scenario = scenario(&[
        CALIBRATION,
        "swarm: { chains: [action], kinds: [transfer-leader] }",
    ]);
    let repeats = (0..20).map(|seed| plan(&scenario, seed)).filter(|plan| {
        let times = Vec::from_iter(
            plan.faults
                .iter()
                .map(|scheduled| scheduled.when.earliest()),
        );
        times
            .windows(2)
            .any(|pair| (pair[1] - pair[0]).as_millis() < 300)
    });
    let count = repeats.count();
    assert!(count >= 5, "{count}");
}

#[test]
fn rounds_end_no_fault_of_a_layer() {
    let scenario = search("[failover, race, action]");
    for plan in (0..30).map(|seed| plan(&scenario, seed)) {
        let steps = plan.steps();
        let mut ended = steps.iter().flat_map(|step| &step.ends);
        assert_eq!(
            ended.find(|id| id.starts_with("preempt") || id.starts_with("transfer")),
            None
        );
    }
}

#[test]
fn steady_load_gets_no_turn_unless_it_can_have_a_fault() {
    let scenario = scenario(&["swarm: { chains: all, kinds: [disk-full, loss] }"]);
    let chains = Vec::from_iter(
        turns(&scenario, 3)
            .into_iter()
            .map(|turn| turn.chain.name()),
    );
    assert_eq!(chains, ["random"]);
}

#[test]
fn no_client_is_removed_while_its_waits_count_as_an_outage() {
    let has_layer = |keys| {
        let mut scenario = scenario(keys);
        Arc::make_mut(&mut scenario.service).holder = None;
        layers_of(&scenario).contains(&Layer::Clients)
    };
    assert!(has_layer(&[]));
    assert!(!has_layer(&["quorum_writes: { within: 5s }"]));
}
