//! Tests of the planning, the printing and the errors of steps.

use crate::{Plan, plan, shrink::with_faults, testing::parse};
use std::{collections::BTreeSet, time::Duration};

const START: &str =
    "format: 1\nname: x\ncluster: { nodes: 3 }\nworkloads: [notes: { clients: 3 }]\n";

const ROUNDS: &str = "steps:
  - when: leader-elected
  - repeat: 20
    steps:
      - { id: cut, after: 1ms..900ms, end: cut, partition: { isolate: one } }
      - one_of:
          - { when: { event: sent, request: Put, count: 2 }, timeout: 1s, kill: { target: subject }, until: leader-changed }
          - [{ after: 1s }, { send: { op: read } }]
";

fn planned(text: &str, seed: u64) -> Plan {
    plan(&parse("x", text).unwrap_or_else(|e| panic!("{e}")), seed)
}

fn errors(rest: &str) -> String {
    let result = parse("x", &format!("{START}{rest}\n"));
    result
        .err()
        .map_or(String::new(), |error| error.to_string())
}

#[test]
fn each_round_draws_anew_and_ends_the_round_before() {
    let plan = planned(&format!("{START}{ROUNDS}"), 1);
    let steps = plan.steps();
    let cuts = Vec::from_iter(steps.iter().filter(|step| step.id.starts_with("cut-")));
    assert_eq!(
        BTreeSet::from_iter(cuts.iter().map(|step| step.after.min)).len(),
        20
    );
    assert!(
        cuts[0].ends.is_empty() && cuts[7].ends == ["cut-7"],
        "{cuts:?}"
    );
    let count = |kind| {
        plan.faults
            .iter()
            .filter(|scheduled| scheduled.fault.kind() == kind)
            .count()
    };
    assert!(count("kill") > 2 && count("send") > 2 && count("kill") + count("send") == 20);
    assert!(plan.ending_of("step3-2").is_some() && plan.ending_of("cut-2").is_none());
    // The first wait, and the longer alternative of each round.
    assert!(plan.ends_with_steps() && plan.duration > Duration::from_secs(10 + 38));
}

#[test]
fn a_scenario_and_its_plans_are_printed_as_they_are_read() {
    let text = format!(
        "{START}{ROUNDS}duration: 60s\nfaults: [{{ at: 1s, pause: {{ target: n1 }}, until: {{ event: log-truncated, on: leader }} }}]\nnever: [{{ event: sent, response: Put, on: n2, at_most: 1 }}]\nsometimes: [{{ event: leader-elected, on: n1 }}]\n"
    );
    let printed = parse("x", &text)
        .unwrap_or_else(|e| panic!("{e}"))
        .to_yaml_text();
    let first = planned(&text, 3).to_yaml_text();
    assert_eq!(planned(&printed, 3).to_yaml_text(), first);
    assert_eq!(planned(&first, 4).to_yaml_text(), first);
    for part in [
        r#"until: { event: log-truncated, "on": leader }"#,
        r#"response: Put, "on": n2"#,
    ] {
        assert!(first.contains(part), "{first}");
    }
    assert_ne!(planned(&text, 4).steps(), planned(&first, 0).steps());
}

#[test]
fn a_step_keeps_its_timing_when_its_fault_is_removed() {
    let plan = planned(&format!("{START}{ROUNDS}"), 1);
    let calm = planned(&with_faults(&plan, |_| false).unwrap().to_yaml_text(), 0);
    assert!(calm.faults.is_empty());
    assert_eq!(calm.steps(), plan.steps());
    assert!(plan.into_scenario().without_faults().steps().is_empty());
}

#[test]
fn a_step_that_cannot_work_is_an_error_with_its_fix() {
    for (steps, part) in [
        ("{ at: 1s, kill: { target: n1 } }", "write `after`"),
        ("{ repeat: 2, kill: { target: n1 } }", "repeat: 5, steps"),
        ("{ timeout: 1s }", "`timeout` needs `when`"),
        ("{ id: a }", "a step needs"),
        ("{ after: 1s, until: leader-changed }", "needs a fault"),
        (
            "{ id: cut, kill: { target: n1 } }, { end: cur }",
            "did you mean `cut`",
        ),
        ("{ id: a, compact: {} }, { end: a }", "is over at once"),
        ("{ id: a, after: 1s }, { id: a, after: 1s }", "not unique"),
        ("{ kill: { target: subject } }", "`subject` needs a `when`"),
        ("{ when: member-added }", "can never happen here"),
        (
            "{ when: { event: write-acknowledged, on: n1 } }",
            "not about a node",
        ),
        ("{ send: { count: 2 } }", "makes 6, but only 3 can write"),
        (
            "{ repeat: 200, steps: [{ repeat: 200, steps: [after: 1s] }] }",
            "at most 10000 steps",
        ),
        (
            "{ id: a, kill: { target: n1 } }, { id: a, after: 1s }",
            "not unique",
        ),
        (
            "{ clock: { strobe: { target: n1, by: 1s, period: 20ms } } }",
            "needs the key `for`",
        ),
        (
            "{ after: 1s }]\nnever: [{ event: leader-changed, after: 8s }",
            "add `duration`",
        ),
        (
            "{ after: 1s }]\nfaults: [{ at: 5s, kill: { target: n1 } }",
            "add `duration`",
        ),
        ("{ one_of: [] }", "needs a step"),
    ] {
        let text = errors(&format!("steps: [{steps}]"));
        assert!(text.contains(part), "{steps}: {text}");
        assert_eq!(text.matches("error:").count(), 1, "{steps}: {text}");
    }
    let text = errors(
        "duration: 2s\nfaults: [{ every: 1s, pause: { target: n1 }, until: leader-changed }]",
    );
    assert!(text.contains("needs the key `for`"), "{text}");
}
