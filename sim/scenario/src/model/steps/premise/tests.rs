//! Tests which edits of a plan keep its assertions.

use crate::{
    Plan, WrittenPlan, plan,
    shrink::{cut_off, with_faults},
    testing::parse,
};
use std::time::Duration;

fn planned(keys: &str) -> Plan {
    let start = "format: 1\nname: x\ncluster: { nodes: 3 }\nworkloads: [notes: { clients: 3 }]";
    let scenario = parse("x", &format!("{start}\n{keys}\n"));
    plan(&scenario.unwrap_or_else(|error| panic!("{error}")), 1)
}

/// Returns the ids of the steps that assert.
fn asserting(plan: &Plan) -> String {
    let steps = plan.steps().into_iter().filter(|step| step.asserts());
    Vec::from_iter(steps.map(|step| &*step.id)).join(" ")
}

fn without_fault(plan: &Plan, id: &str) -> String {
    let is_kept = |index: usize| plan.planned_faults()[index].id != id;
    asserting(&with_faults(plan, is_kept).unwrap())
}

fn without_steps(plan: &Plan, ids: &[&str]) -> String {
    let edited = WrittenPlan::clone(plan).with_steps(|step| !ids.contains(&&*step.id));
    asserting(&Plan::try_from(edited).unwrap())
}

#[test]
fn an_assertion_is_dropped_with_its_cause_its_heal_or_its_end() {
    let plan = planned(
        "steps:
  - { id: cut, partition: { isolate: leader } }
  - { id: elect, require: leader-changed }
  - { id: heal, end: cut }
  - { id: calm, never: write-during-partition }
  - { id: write, require: write-acknowledged }
  - { id: over, after: 1s, end: calm }
  - { id: late, kill: { target: n1 } }",
    );
    let all = "elect-1 calm-1 write-1";
    assert_eq!(without_fault(&plan, "late-1"), all);
    assert_eq!(without_steps(&plan, &["late-1"]), all);
    assert_eq!(without_fault(&plan, "cut-1"), "write-1");
    assert_eq!(without_steps(&plan, &["heal-1"]), "elect-1");
    assert_eq!(without_steps(&plan, &["over-1"]), "elect-1 write-1");
    assert_eq!(
        without_steps(&plan, &["over-1", "late-1"]),
        "elect-1 write-1"
    );
    assert_eq!(
        asserting(&cut_off(&plan, Duration::from_secs(2)).unwrap()),
        all
    );
}

#[test]
fn an_assertion_is_dropped_with_a_change_of_the_clients_or_the_cluster() {
    let plan = planned("steps: [{ id: write, require: write-acknowledged }]");
    let edits: [fn(&mut WrittenPlan); 4] = [
        |plan| plan.workloads.clear(),
        |plan| plan.cluster.nodes.0 = vec![1],
        |plan| plan.client_options.timeout /= 2,
        |plan| plan.edit_steps(|step| step.timeout = Some(Duration::from_millis(1))),
    ];
    for edit in edits {
        let mut edited = WrittenPlan::clone(&plan);
        edit(&mut edited);
        let edited = Plan::try_from(edited).unwrap();
        assert_eq!(asserting(&edited), "");
        assert!(edited.to_yaml_text().contains("when: write-acknowledged"));
    }
}

#[test]
fn a_required_write_survives_the_removal_of_harm_but_not_of_a_remedy() {
    let plan = planned(
        "duration: 9s
faults: [{ id: noise, at: 1s, partition: { isolate: n1, for: 1s } }]
steps:
  - { id: down, kill: { target: [n1, n2] } }
  - { id: up, after: 1s, restart: { target: n1 } }
  - { id: write, require: write-acknowledged }
  - { id: elect, require: leader-changed }",
    );
    let noise = plan
        .planned_faults()
        .iter()
        .find(|fault| fault.id.starts_with("noise"));
    assert_eq!(without_fault(&plan, &noise.unwrap().id), "write-1");
    assert_eq!(without_fault(&plan, "down-1"), "write-1");
    assert_eq!(without_fault(&plan, "up-1"), "");
}

#[test]
fn only_whole_rounds_with_the_same_assertion_can_go() {
    let plan = planned(
        "steps:
  - repeat: 3
    steps:
      - { id: cut, end: cut, partition: { isolate: leader } }
      - { id: elect, require: leader-changed }
  - { id: last, require: leader-changed }",
    );
    assert_eq!(
        without_steps(&plan, &["cut-1", "elect-1"]),
        "elect-2 elect-3"
    );
    assert_eq!(
        without_steps(&plan, &["cut-2", "elect-2"]),
        "elect-1 elect-3"
    );
    assert_eq!(without_steps(&plan, &["cut-2"]), "elect-1");
}

#[test]
fn a_required_write_needs_the_restart_of_any_node_and_the_time_to_settle() {
    let plan = planned(
        "duration: 20s
faults: [{ at: 1s, kill: { target: all } }]
steps:
  - { id: up, after: 2s, restart: { target: all } }
  - { repeat: 3, steps: [{ id: settle, after: 1s }] }
  - { id: write, require: write-acknowledged }",
    );
    assert_eq!(asserting(&plan), "write-1");
    assert_eq!(without_fault(&plan, "up-1"), "");
    assert_eq!(without_steps(&plan, &["settle-2"]), "");
}
