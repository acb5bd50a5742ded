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
            "{ when: { event: outcome-unknown, on: n1 } }",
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
        ("{ require: member-added }", "can never happen here"),
        ("{ never: member-added }", "checks nothing"),
        (
            "{ never: { event: log-truncated, on: n9 } }",
            "a node that the cluster does not have",
        ),
        (
            "{ require: { event: after-send, to: [n9] } }",
            "a node that the cluster does not have",
        ),
        (
            "{ kill: { target: n1 }, fails: true }",
            "needs a fault that is a request",
        ),
        (
            "{ never: { event: leader-changed, after: 1s } }",
            "`end: ID`",
        ),
        (
            "{ kill: { target: { leader_of: 1 } } }",
            "set `cluster.shards`",
        ),
        (
            "{ kill: { target: { owner: k } } }",
            "{ leader_of: { key: KEY } }",
        ),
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

#[test]
fn a_step_or_a_fault_that_cannot_fit_is_an_error_at_its_line() {
    for (keys, part, line) in [
        (
            "duration: 2s\nsteps:\n- when: leader-elected\n- after: 500ms\n- { after: 3s, kill: { target: n1 } }",
            "`step3` does not fit into the run: it is last due at 3.5s or later, but faults end at 2s",
            9,
        ),
        (
            "steps:\n- repeat: 30\n  steps:\n  - after: 5m",
            "a run can last at most",
            8,
        ),
        (
            "duration: 5s\nsteps:\n- one_of:\n  - after: 1s\n  - after: 5s..6s",
            "raise it above 5s",
            9,
        ),
        (
            "duration: 9s\nsteps:\n- { repeat: 2, steps: [{ repeat: 4, steps: [after: 1s] }] }\n- after: 1s",
            "`step2`",
            8,
        ),
        (
            "steps: [after: 1s]\nfaults: [{ when: { event: write-acknowledged, after: 1m }, kill: { target: n1 } }]",
            "add `duration`",
            5,
        ),
        (
            "duration: 9s\nfaults:\n- { every: 3s, within: 1s..4s, kill: { target: n1 } }",
            "`within` ends at 4s",
            7,
        ),
        (
            "phases:\n- duration: 9s\n  faults:\n  - { every: 3s, within: 1s..4s, kill: { target: n1 } }",
            "`within` ends at 4s",
            8,
        ),
    ] {
        let text = errors(keys);
        assert!(text.contains(part), "{keys}: {text}");
        assert!(text.contains(&format!("x:{line}:")), "{keys}: {text}");
        assert_eq!(text.matches("error:").count(), 1, "{keys}: {text}");
    }
}

#[test]
fn steps_that_may_fit_are_accepted_and_so_is_any_plan() {
    for keys in [
        "duration: 5s\nsteps: [{ repeat: 4, one_of: [after: 1s, after: 1500ms..9s] }]",
        "steps: [{ repeat: 500, steps: [when: write-acknowledged] }]",
    ] {
        assert_eq!(errors(keys), "", "{keys}");
    }
    let plan = planned(&format!("{START}duration: 7s\nsteps: [after: 3s]"), 0);
    let shortened = plan.to_yaml_text().replace("duration: 7s", "duration: 2s");
    assert_eq!(planned(&shortened, 0).duration, Duration::from_secs(2));
}
