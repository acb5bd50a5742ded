//! Whole runs whose steps require or forbid events, and target the leaders of replica groups.

mod evidence;
mod verdicts;

use crate::{
    empty_runs::Project,
    support::{expect_exit, parse, squall, text},
};
use squall_history::{EffectResult, EntryKind, History, NodeId, Observation, Party, Role};
use squall_judge::{Verdict, broken_expectations, check_history, held_expectations};
use squall_run::{Pack, run};
use squall_scenario::plan;
use std::{collections::BTreeMap, fs, sync::Arc};

const START: &str =
    "format: 1\nname: x\nworkloads: [register: { clients: 3, keys: 1, think: 300ms }]\n";

fn history_of(keys: &str) -> History {
    let scenario = parse("x", &format!("{START}{keys}\n")).unwrap_or_else(|e| panic!("{e}"));
    let run = run(&plan(&scenario, 1), Arc::new(squall_etcd::Etcd));
    run.unwrap().history
}

/// Returns `valid`, `untested` or the kind of violation, for these steps after the first write.
fn outcome(steps: &str, keys: &str) -> &'static str {
    let history = history_of(&format!(
        "steps: [when: write-acknowledged, {steps}]\n{keys}"
    ));
    let results = check_history(&history, &[], squall_etcd::Etcd.checkers());
    match results.verdicts.iter().find(|(name, _)| *name == "never") {
        None => "untested",
        Some((_, Verdict::Invalid(witness))) => witness.kind,
        Some((_, verdict)) => verdict.as_str(),
    }
}

const CUT: &str = "{ id: cut, as: old, partition: { isolate: leader } }";
const SEND: &str = "send: { through: { as: old } }";

#[test]
fn a_required_event_must_come_in_time() {
    for (steps, expected) in [
        ("{ require: leader-changed, timeout: 3s }", "valid"),
        (
            "{ require: leader-changed, timeout: 10ms }",
            "missed-leader-changed",
        ),
        ("{ require: write-acknowledged, timeout: 8s }", "valid"),
        (
            "SEND, { require: send-acknowledged, timeout: 2s }",
            "missed-send-acknowledged",
        ),
        (
            "SEND, { require: { event: write-acknowledged, on: { as: old } }, timeout: 2s }",
            "missed-write-acknowledged",
        ),
        (
            "end: cut, { after: 1s, send: { op: read, through: n2 } }, require: { event: read-acknowledged, on: n2 }",
            "valid",
        ),
    ] {
        let steps = format!("{CUT}, {}", steps.replace("SEND", SEND));
        assert_eq!(outcome(&steps, ""), expected, "{steps}");
    }
}

#[test]
fn an_event_is_forbidden_only_until_the_end_of_its_step() {
    let forbid = "{ id: calm, never: leader-changed }";
    let own = "never: { event: write-acknowledged, on: { as: old } }";
    for (steps, expected) in [
        (format!("{forbid}, {CUT}, after: 3s"), "leader-changed"),
        (
            format!("{forbid}, {{ after: 1s, end: calm }}, {CUT}, after: 3s"),
            "valid",
        ),
        (
            format!("never: {{ event: leader-changed, at_most: 3 }}, {CUT}, after: 3s"),
            "valid",
        ),
        (format!("{CUT}, {own}, {SEND}, after: 1s"), "valid"),
        (
            format!("{CUT}, {own}, end: cut, {SEND}, after: 1s"),
            "write-acknowledged",
        ),
    ] {
        assert_eq!(outcome(&steps, ""), expected, "{steps}");
    }
}

#[test]
fn an_assertion_without_its_situation_is_neither_valid_nor_invalid() {
    for (steps, keys) in [
        (
            "{ when: leader-changed, timeout: 100ms }, require: write-acknowledged",
            "",
        ),
        (
            "{ when: leader-changed, timeout: 100ms }, require: leader-changed",
            "never: [log-truncated]",
        ),
        (
            "partition: { cut: [[leader, { leader_of: 0 }]] }, require: leader-changed",
            "",
        ),
        ("{ require: leader-changed, timeout: 9s }", "duration: 4s"),
        ("never: leader-changed", ""),
        (
            "{ id: a, never: log-truncated }, { when: leader-changed, end: a }",
            "duration: 4s",
        ),
        (
            "after: 100ms, { require: write-acknowledged, timeout: 1ms }",
            "",
        ),
        (
            "{ never: send-acknowledged, id: a }, { after: 1s, end: a }, send: { through: n1 }",
            "",
        ),
    ] {
        let start = "when: write-acknowledged, { id: held, require: write-acknowledged }";
        let history = history_of(&format!("steps: [{start}, {steps}]\n{keys}"));
        assert_eq!(broken_expectations(&history).len(), 0, "{steps}");
        let held = held_expectations(&history).into_iter();
        let of_steps = Vec::from_iter(held.filter_map(|expectation| expectation.subject));
        assert_eq!(of_steps, ["held"], "{steps}");
    }
}

#[test]
fn a_sweep_that_never_checks_an_assertion_is_unknown() {
    let project = Project::new();
    let steps = "steps: [{ id: a, when: leader-changed, timeout: 1s }, { id: b, require: write-acknowledged }]";
    project.write(
        "s.yaml",
        &format!("{START}{steps}\nallow_untested: [faults]"),
    );
    let reason = ["the step `b-1` was not checked, because the wait of `a-1` timed out"];
    project.expect("sweep s.yaml --count 1 --jobs 1", 4, &reason);
}

#[test]
fn a_miss_is_shrunk_with_its_premise_and_guards_its_fix() {
    let project = Project::new();
    let text = "format: 1
name: x
cluster: { nodes: 3, election_timeout: 2s..3s }
workloads: [register: { clients: 1, think: 500ms }]
steps:
  - when: write-acknowledged
  - { id: down, kill: { target: leader } }
  - { id: elect, require: leader-changed, timeout: 1500ms }
  - { id: late, after: 1s, pause: { target: subject, for: 1s } }
";
    project.write("s.yaml", text);
    let parts = [
        "never/missed-leader-changed/elect",
        "the step `elect-1` requires it",
    ];
    project.expect("sweep s.yaml --count 1 --jobs 1", 1, &parts);
    project.expect("shrink --jobs 1", 0, &["2 faults", "-> 1 fault, 1 client"]);
    project.expect("keep --name slow --jobs 1", 0, &[]);
    let file = "scenarios/regressions/slow.yaml";
    let kept = fs::read_to_string(project.path().join(file)).unwrap();
    assert!(kept.contains("kill: { target: leader }"), "{kept}");
    project.expect(&format!("verify {file} --jobs 1"), 1, &["NOT FIXED"]);
    let fixed = kept.replace("2s..3s", "300ms..500ms");
    project.write(file, &fixed);
    project.expect(&format!("verify {file} --jobs 1"), 0, &["FIXED"]);
    project.write(
        file,
        &fixed.replace("when: write-acknowledged", "when: log-truncated"),
    );
    project.expect(
        &format!("verify {file} --jobs 1"),
        4,
        &["no attempt tested the assertion"],
    );
}

#[test]
fn the_steps_of_a_binary_assert_too() {
    let project = Project::new();
    project.system("");
    for (heal, code, part) in [
        ("end: cut", 0, "PASS"),
        ("after: 1ms", 1, "never/missed-write-acknowledged"),
    ] {
        let text = format!(
            "{START}cluster: {{ nodes: 1 }}\nsteps:
  - when: write-acknowledged
  - {{ id: cut, pause: {{ target: n1 }}, never: read-acknowledged }}
  - {{ after: 10ms, send: {{ op: read }} }}
  - after: 300ms
  - {heal}
  - send: {{}}
  - {{ require: {{ event: write-acknowledged, on: n1 }}, timeout: 1s }}"
        );
        project.write("s.yaml", &text);
        project.expect(
            "sweep s.yaml --system system.yaml --count 1 --jobs 1 --cause-share 0%",
            code,
            &[part],
        );
    }
    project.write(
        "s.yaml",
        &format!("{START}steps: [kill: {{ target: {{ leader_of: 1 }} }}]"),
    );
    let lint = ["lint", "s.yaml", "--system", "system.yaml"];
    let output = squall(project.0.path(), &lint);
    expect_exit(&output, 65);
    let errors = text(&output.stderr);
    assert!(
        errors.contains("does not report replica groups"),
        "{errors}"
    );
}

#[test]
fn the_owner_of_a_key_is_the_leader_of_its_group_before_and_after_a_move() {
    let history = history_of(
        "cluster: { nodes: 5, shards: 3 }
steps:
  - when: write-acknowledged
  - { id: before, after: 2s, pause: { target: { leader_of: { key: kv/1 } }, for: 1ms } }
  - { after: 10ms, move-shard: { key: kv/1 } }
  - { id: after, when: shard-moved, pause: { target: { leader_of: { key: kv/1 } }, for: 1ms } }
  - { id: others, after: 10ms, pause: { target: { followers_of: 2 }, for: 1ms } }",
    );
    let mut leaders = BTreeMap::<u64, NodeId>::new();
    let mut groups = BTreeMap::<bool, u64>::new();
    let mut paused = BTreeMap::<&str, Vec<Party>>::new();
    for entry in &history {
        match &entry.what {
            EntryKind::Node {
                node,
                saw: Observation::Group { group, saw },
            } => match **saw {
                Observation::Role {
                    role: Role::Leader, ..
                } => _ = leaders.insert(*group, *node),
                Observation::Shard { here, .. } => _ = groups.insert(here, *group),
                _ => {}
            },
            EntryKind::Effect(effect) if effect.result == EffectResult::Started => {
                paused
                    .entry(effect.fault.name())
                    .or_default()
                    .extend(&effect.on);
            }
            _ => {}
        }
    }
    let [source, destination] = [false, true].map(|here| Party::Node(leaders[&groups[&here]]));
    assert_ne!(
        source, destination,
        "with this seed, the test shows nothing"
    );
    assert_eq!(
        (&*paused["before"], &*paused["after"]),
        (&[source][..], &[destination][..])
    );
    assert!(paused["others"].len() == 4 && !paused["others"].contains(&Party::Node(leaders[&2])));
}
