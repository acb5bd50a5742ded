//! Tests of the evidence that regressions record and require.

use super::{Stage::*, *};
use crate::tests::{invalid, valid};

fn regression(violation: &str, evidence: Option<&[&str]>) -> Regression {
    let mut regression = Regression::new(1);
    regression.violation = Some(format!("no-panic/{violation}"));
    regression.cause = Some("rule".to_string());
    regression.evidence = evidence.map(|all| Vec::from_iter(all.iter().map(ToString::to_string)));
    regression
}

fn failing(violation: &str) -> RunResult {
    let mut run = invalid(&[&format!("no-panic/{violation}")]);
    run.findings[0].fingerprint += "/rule";
    run
}

fn with_values(mut run: RunResult, values: &[(u32, Stage)]) -> RunResult {
    let sources = values.iter().map(|&(node, stage)| ValueSource {
        node: NodeId(node),
        stage,
    });
    run.examined.invariants = [("rule".to_string(), sources.collect())].into();
    run
}

#[test]
fn a_regression_records_the_nodes_and_the_stages_that_all_violations_share() {
    let shared = |violations: &[[(u32, Stage); 2]]| {
        let runs = violations.iter();
        let runs = Vec::from_iter(runs.map(|values| with_values(failing("invariant"), values)));
        common(&regression("invariant", None), &runs).map(|entries| entries.join(", "))
    };
    let first = [(1, Fault), (2, Restart)];
    for (second, expected) in [
        (first, "n1 after a fault, n2 after a restart"),
        ([(1, Start), (2, Restart)], "n1, n2 after a restart"),
        ([(1, Start), (3, Restart)], "n1, any node after a restart"),
        ([(3, Start), (3, Fault)], "any node after a fault"),
    ] {
        assert_eq!(shared(&[first, second]).unwrap(), expected);
    }
    assert_eq!(shared(&[]), None);
}

#[test]
fn values_count_only_from_the_nodes_and_the_stages_of_the_violation() {
    let kept = regression("invariant", Some(&["n1", "n2 after a restart"]));
    let reason = |values: &[_]| why_untested(&kept, &[with_values(valid(), values)]);
    assert_eq!(reason(&[(1, Fault), (2, Restart)]), None);
    for (values, missing) in [
        (&[(1, Start), (2, Fault), (3, Restart)][..], "from n2 after"),
        (&[(2, Restart), (3, Restart)], "from n1."),
    ] {
        assert!(reason(values).unwrap().contains(missing), "{values:?}");
    }
}

#[test]
fn an_assertion_must_be_evaluated_unless_only_the_bug_reaches_it() {
    for is_reachable in [true, false] {
        let mut run = failing("assertion");
        run.examined.failed_assertions = [("rule".to_string(), is_reachable)].into();
        let mut kept = regression("assertion", None);
        assert!(why_untested(&kept, &[valid()]).is_some());
        kept.evidence = common(&kept, [&run]);
        assert_eq!(why_untested(&kept, &[valid()]).is_some(), is_reachable);
        let mut fixed = valid();
        fixed.examined.assertions.insert("rule".to_string());
        assert_eq!(why_untested(&kept, &[fixed]), None);
    }
}

#[test]
fn a_test_must_run_if_its_runner_names_the_tests() {
    let kept = regression("failed-command", Some(&["test a"]));
    let is_tested = |passed: &str| {
        let mut run = valid();
        run.examined.passed_tests = [("rule".to_string(), [passed.to_string()].into())].into();
        why_untested(&kept, &[run]).is_none()
    };
    assert!(is_tested("a") && !is_tested("b"));
    assert_eq!(why_untested(&kept, &[valid()]), None);
}

#[test]
fn another_test_is_another_bug_only_if_the_kept_one_never_fails() {
    let run = |failed: &[&str]| {
        let mut run = failing("failed-command");
        run.findings[0].test = Some(failed[0].to_string());
        let failed = failed.iter().map(ToString::to_string).collect();
        run.examined.failed_tests = [("rule".to_string(), failed)].into();
        run
    };
    let mut kept = regression("failed-command", None);
    assert_eq!(common(&kept, &[run(&["a"]), run(&["b"])]), None);
    kept.evidence = common(&kept, &[run(&["a"]), run(&["a", "b"])]);
    let other = |runs: &[RunResult]| other_test(&kept, runs.iter());
    assert_eq!(other(&[run(&["b"])]).as_deref(), Some("b"));
    assert_eq!(other(&[run(&["b", "a"])]), None);
    assert_eq!(other(&[run(&["b"]), run(&["a"])]), None);
}
