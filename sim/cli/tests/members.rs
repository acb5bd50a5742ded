//! Whole runs with learners, with removed nodes that return, and with roles in partitions.

use crate::support::{expect_exit, parse, scenario, squall};
use squall_history::{
    BootData, EffectResult, EntryKind, Event, History, NodeId, Observation, View,
};
use squall_judge::{VerdictKind, check_history};
use squall_run::{Pack, run};
use squall_scenario::plan;
use std::{collections::BTreeSet, sync::Arc};

/// Runs `faults` on five nodes, and asserts that the run is valid.
fn valid_run(faults: &str) -> History {
    let text = format!(
        "format: 1\nname: x\ncluster: {{ nodes: 5 }}\nduration: 4s\n\
         workloads: [register: {{ clients: 2, think: 50ms }}]\nfaults: [{faults}]\n"
    );
    let planned = plan(&parse("x", &text).unwrap_or_else(|e| panic!("{e}")), 1);
    let history = run(&planned, Arc::new(squall_etcd::Etcd)).unwrap().history;
    let results = check_history(&history, &[], squall_etcd::Etcd.checkers());
    assert_eq!(
        results.verdict(),
        VerdictKind::Valid,
        "{:?}",
        results.verdicts
    );
    history
}

/// Returns the nodes with an observation that satisfies `wanted`.
fn nodes_with(history: &History, wanted: fn(&Observation) -> bool) -> BTreeSet<NodeId> {
    let observations = View::new(history).observations();
    observations
        .filter_map(|(_, node, observation)| wanted(observation).then_some(node))
        .collect()
}

fn is_restart(observation: &Observation) -> bool {
    matches!(
        observation,
        Observation::Booted {
            data: BootData::Kept,
            ..
        }
    )
}

#[test]
fn learner_catches_up_but_is_not_promoted() {
    let history = valid_run("{ at: 1500ms, grow: { learner: true } }");
    let (voters, learners) = View::new(&history).members().unwrap();
    assert_eq!((voters.len(), learners), (5, &[NodeId(6)][..]));
    let compared = nodes_with(&history, |it| matches!(it, Observation::Final { .. }));
    assert!(compared.contains(&NodeId(6)));
    let reporting = nodes_with(&history, |it| {
        matches!(it, Observation::EffectiveMembership(_))
    });
    assert_eq!(
        reporting.len(),
        6,
        "every node reports the membership that it uses"
    );
}

#[test]
fn promotion_makes_a_learner_a_voter_and_fires_its_event() {
    let history = valid_run(
        "{ at: 1s, id: early, promote: {} }, { at: 1500ms, grow: { learner: true } }, \
         { at: 2500ms, promote: {} }, \
         { when: { event: member-promoted }, pause: { target: subject, for: 100ms } }",
    );
    let (voters, learners) = View::new(&history).members().unwrap();
    assert_eq!((voters.len(), learners.len()), (6, 0));
    let promotions = Vec::from_iter(history.iter().filter_map(|entry| match entry.what {
        EntryKind::Event { event, node } if event.name() == "member-promoted" => {
            Some((entry.t.0 > 2_500_000_000, node))
        }
        _ => None,
    }));
    assert_eq!(promotions, [(true, Some(NodeId(6)))]);
    let has = |id: &str, result: EffectResult| {
        history.iter().any(|entry| {
            matches!(&entry.what, EntryKind::Effect(it) if it.fault.name() == id && it.result == result)
        })
    };
    assert!(has("early", EffectResult::NoTarget));
    assert!(has("promote", EffectResult::Applied));
    assert!(has("pause", EffectResult::Started));
}

#[test]
fn promotion_without_a_learner_is_rejected() {
    let text = "format: 1\nname: x\nduration: 4s\nworkloads: [register: {}]\n\
                faults: [{ at: 1s, grow: {} }, { at: 2s, promote: {} }]\n";
    let error = parse("x", text).unwrap_err().to_string();
    assert!(error.contains("`grow: { learner: true }`"), "{error}");
}

#[test]
#[ignore = "slow; CI runs it"]
fn removed_node_restarts_only_with_return_after() {
    for kind in ["shrink", "replace"] {
        for (option, returns) in [("", false), (", return_after: 1500ms", true)] {
            let history = valid_run(&format!(
                "{{ at: 1500ms, {kind}: {{ target: n2{option} }} }}, \
                 {{ at: 3500ms, restart: {{ target: n2 }} }}"
            ));
            let (voters, _) = View::new(&history).members().unwrap();
            assert!(!voters.contains(&NodeId(2)), "{kind}{option}");
            let restarted = nodes_with(&history, is_restart);
            assert_eq!(restarted.contains(&NodeId(2)), returns, "{kind}{option}");
        }
    }
}

#[test]
fn as_names_the_side_of_the_subject() {
    let history = valid_run(
        "{ at: 1500ms, transfer-leader: {} }, \
         { when: { event: leader-changed }, as: side, \
           partition: { groups: [[subject, other]], for: 500ms } }, \
         { at: 3s, restart: { target: { as: side } } }",
    );
    let subject = history.iter().find_map(|entry| match entry.what {
        EntryKind::Event {
            event: Event::LeaderChanged,
            node,
        } => node,
        _ => None,
    });
    let restarted = nodes_with(&history, is_restart);
    assert_eq!(restarted.len(), 2);
    assert!(restarted.contains(&subject.unwrap()));
}

#[test]
#[ignore = "simulates four nodes; CI runs it"]
fn a_node_that_leaves_without_a_request_is_a_violation() {
    let dir = tempfile::tempdir().unwrap();
    let canary = scenario("canary/wrong-member-leaves.yaml");
    let report = expect_exit(&squall(dir.path(), &["run", &canary, "--seed", "0"]), 0);
    assert!(
        report.contains("left the cluster without a request"),
        "{report}"
    );
}
