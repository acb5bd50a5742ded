//! Tests of the descent, with an oracle that inspects the plan instead of running it.

use crate::{
    Plan, When, plan,
    shrink::{FailingRun, Oracle, Steadier, shrink_run, shrinker::Shrinker},
    testing::parse,
};
use squall_history::{SimTime, stream};
use std::time::Duration;

const LONG: &str = "
format: 1
name: long
cluster: { nodes: 3 }
workloads: [ notes: { clients: 8 } ]
duration: 5m
faults:
  - { every: 3s..5s, pause: { target: one, for: 200ms } }
  - { id: first, at: 200s, kill: { target: all, restart_after: 300ms } }
  - { id: second, at: 201s, kill: { target: all, restart_after: 300ms } }
";

fn long() -> Plan {
    plan(&parse("long", LONG).unwrap(), 1)
}

fn time_of(plan: &Plan, id: &str) -> Option<Duration> {
    let fault = plan
        .faults
        .iter()
        .find(|scheduled| scheduled.id.as_deref() == Some(id))?;
    match fault.when {
        When::At(at) => Some(at),
        _ => None,
    }
}

/// Returns a run whose violation closely follows the second kill.
fn run_of(plan: &Plan) -> FailingRun {
    let at = time_of(plan, "second").unwrap_or(plan.duration) + Duration::from_millis(50);
    FailingRun::new(vec![], SimTime(0) + at)
}

fn cost(plan: &Plan) -> f64 {
    (plan.duration.as_secs_f64() + 2.0) * f64::from(plan.clients())
}

/// An oracle that decides each run by the plan and its timing, and records its cost.
struct Counting<F>(F, Vec<f64>);

impl<F: Fn(&Plan, usize) -> bool> Oracle for Counting<F> {
    fn first(&mut self, _candidates: &[Plan]) -> Option<usize> {
        unreachable!("each candidate gets one timing")
    }
    fn first_once(&mut self, candidates: &[(Plan, usize)]) -> Option<usize> {
        candidates.iter().position(|(plan, timing)| {
            self.1.push(cost(plan));
            let has_kills = time_of(plan, "first").and(time_of(plan, "second"));
            (has_kills.is_some() || plan.ends_with_steps()) && (self.0)(plan, *timing)
        })
    }
    fn failing_run(&mut self, accepted: &Plan) -> Option<FailingRun> {
        Some(run_of(accepted))
    }
    fn width(&self) -> usize {
        1
    }
    fn is_spent(&self) -> bool {
        false
    }
    fn persist(&mut self, _persist: bool) {}
    fn score(&mut self, _plan: &Plan) -> usize {
        unreachable!("each candidate gets one timing")
    }
    fn steadier(&mut self, _than: &Plan, _candidates: &[Plan]) -> Option<Steadier> {
        None
    }
    fn trials(&self) -> usize {
        16
    }
    fn demand(&mut self, _score: usize) {}
}

/// Reduces a failure that needs both kills. Returns the result and the total cost, in runs of the
/// original.
fn descend(fails: impl Fn(&Plan, usize) -> bool) -> (Plan, f64) {
    let mut oracle = Counting(fails, vec![]);
    let mut shrinker = Shrinker {
        best: long(),
        oracle: &mut oracle,
        size_at_last_drop: None,
        is_expensive: true,
    };
    shrinker.descend(&run_of(&long()));
    let best = shrinker.best;
    (best, oracle.1.iter().sum::<f64>() / cost(&long()))
}

#[test]
fn flaky_failure_becomes_cheap_for_less_than_one_run_of_the_original() {
    let (small, runs) =
        descend(|plan, timing| stream(timing as u64, &plan.to_yaml_text()).ratio(1, 2));
    let text = small.to_yaml_text();
    assert!(
        small.faults.len() <= 3 && small.duration.as_secs() < 5,
        "{text}"
    );
    assert!(runs < 1.0, "{runs}");
}

#[test]
fn needed_time_and_clients_remain() {
    let (small, runs) = descend(|plan, _| {
        time_of(plan, "first") >= Some(Duration::from_secs(10)) && plan.clients() >= 4
    });
    let text = small.to_yaml_text();
    assert!(
        small.faults.len() <= 3 && small.duration.as_secs() < 25,
        "{text}"
    );
    assert!(runs < 3.0, "{runs}");
}

#[test]
fn failure_that_needs_its_exact_timing_ends_at_the_violation() {
    let original = long();
    let (small, runs) = descend(|plan, _| {
        original.faults.starts_with(&plan.faults) && plan.clients() == original.clients()
    });
    assert!(small.duration.as_secs() == 201, "{}", small.to_yaml_text());
    assert!(runs < 15.0, "{runs}");
}

#[test]
fn search_ends_if_a_stored_run_no_longer_fails() {
    let plan = long();
    let mut oracle = Counting(|_: &Plan, _| false, vec![]);
    let mut run = run_of(&plan);
    run.is_stored = true;
    assert_eq!(shrink_run(&plan, &run, &mut oracle).faults, plan.faults);
    assert_eq!(oracle.1, [cost(&plan)]);
}

const ROUNDS: &str = "
format: 1
name: rounds
cluster: { nodes: 3 }
workloads: [ notes: { clients: 2 } ]
steps:
  - { id: start, after: 1s }
  - repeat: 20
    steps:
      - { id: wait, when: write-acknowledged }
      - { id: cut, end: cut, partition: { isolate: one } }
  - { end: cut }
";

/// Returns the ids of the steps that remain of a failure which needs these faults.
fn remaining_steps(needed: &[&str], least_timing: usize) -> Vec<String> {
    let original = plan(&parse("rounds", ROUNDS).unwrap(), 1);
    let fails = |plan: &Plan, timing| {
        let has = |id: &&str| {
            plan.faults
                .iter()
                .any(|scheduled| scheduled.id.as_deref() == Some(id))
        };
        needed.iter().all(has) && (has(&"cut-1") || timing >= least_timing)
    };
    let mut oracle = Counting(fails, vec![]);
    let mut shrinker = Shrinker::new(&original, &run_of(&original), &mut oracle);
    shrinker.descend(&run_of(&original));
    let steps = shrinker.best.steps();
    let ended = Vec::from_iter(steps.iter().flat_map(|step| &step.ends));
    for fault in &shrinker.best.faults {
        assert!(
            ended.contains(&fault.id.as_ref().unwrap()),
            "{:?}",
            fault.id
        );
    }
    steps.iter().map(|step| step.id.clone()).collect()
}

#[test]
fn only_the_rounds_that_a_failure_needs_remain() {
    let expected = [
        "start-1",
        "wait-7",
        "cut-7",
        "wait-8",
        "cut-8",
        "wait-9-omitted",
    ];
    assert_eq!(remaining_steps(&["cut-7", "cut-8"], 0), expected);
    assert_eq!(remaining_steps(&["cut-7", "cut-8"], 2), expected);
}

#[test]
fn failure_that_needs_its_exact_timing_loses_only_later_rounds() {
    let steps = remaining_steps(&["cut-7", "cut-8"], usize::MAX);
    assert_eq!((steps.len(), &*steps[1]), (18, "wait-1"), "{steps:?}");
}
