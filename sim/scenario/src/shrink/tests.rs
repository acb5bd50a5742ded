//! Tests of the shrinker, with oracles that inspect the plan instead of running it.

use super::{
    edits::{script_of, with_script},
    *,
};
use crate::{
    Capabilities, Service, Vocabulary, WrittenPlan, faults, plan,
    shrink::Steadier,
    testing::{Note, parse, service},
    workloads::ScriptOp,
};
use squall_history::{ClientId, EntryKind, NodeId, Op, OpId};
use std::{sync::Arc, time::Duration};

const SCENARIO: &str = "
format: 1
name: big
cluster: { nodes: 5, network: { latency: 3ms..30ms } }
workloads: [ notes: { clients: 5, keys: 4 } ]
duration: 20s
faults:
  - every: 1s..2s
    kill: { target: one, power_loss: true, restart_after: 100ms..900ms }
  - every: 2s..3s
    partition: { isolate: leader, direction: from, for: 1s..2s }
";

struct PredicateOracle<F> {
    fails: F,
    calls: usize,
    calls_max: usize,
    /// The history that `run_of` returns.
    smaller: Vec<Entry>,
}

impl<F: Fn(&Plan) -> bool> Oracle for PredicateOracle<F> {
    fn first(&mut self, candidates: &[Plan]) -> Option<usize> {
        candidates.iter().position(|candidate| {
            self.calls += usize::from(!self.is_spent());
            !self.is_spent() && (self.fails)(candidate)
        })
    }
    fn width(&self) -> usize {
        2
    }
    fn is_spent(&self) -> bool {
        self.calls >= self.calls_max
    }
    fn run_of(&mut self, _taken: &Plan) -> Option<(Vec<Entry>, SimTime)> {
        (!self.smaller.is_empty()).then(|| (self.smaller.clone(), SimTime(2_000_000_000)))
    }
    fn persist(&mut self, _persist: bool) {}
    fn score(&mut self, plan: &Plan) -> usize {
        self.calls += 1;
        if (self.fails)(plan) { self.trials() } else { 0 }
    }
    fn steadier(&mut self, _than: &Plan, _candidates: &[Plan]) -> Option<Steadier> {
        None
    }
    fn trials(&self) -> usize {
        4
    }
    fn demand(&mut self, _score: usize) {}
}

fn history() -> Vec<Entry> {
    let op = |i: u64| EntryKind::Invoke {
        client: ClientId(i as u32 % 5 + 1),
        op: OpId(i),
        ask: Op::new(if i.is_multiple_of(3) {
            Note::Get("k".into())
        } else {
            Note::Put(format!("c-{i}~long"))
        }),
    };
    (0..400)
        .map(|i| Entry {
            t: SimTime(i * 37_123_456 + 100_000_000),
            what: op(i),
        })
        .collect()
}

fn shrunk(fails: impl Fn(&Plan) -> bool, most: usize) -> (Plan, usize) {
    let plan = plan(&parse("big", SCENARIO).unwrap(), 3);
    assert!(fails(&plan), "the plan itself fails");
    let mut oracle = PredicateOracle {
        fails,
        calls: 0,
        calls_max: most,
        smaller: vec![],
    };
    let small = shrink(&plan, &history(), SimTime(9_000_000_000), &mut oracle);
    let text = small.to_yaml_text();
    let back = parse("small", &text).unwrap_or_else(|e| panic!("{e}\n{text}"));
    assert!(back.to_yaml_text() == text && Plan::try_from(back).is_ok());
    (small, oracle.calls)
}

fn kinds(plan: &Plan) -> Vec<&'static str> {
    plan.faults.iter().map(|f| f.fault.kind()).collect()
}

#[test]
fn one_fault_and_two_operations_are_found_among_hundreds() {
    let needs = |plan: &Plan| {
        let script = script_of(plan);
        let enough = script.is_none_or(|s| {
            let puts = s.ops.all.iter().filter(|line| line.op.may_write()).count();
            puts >= 1 && s.ops.all.iter().any(|line| !line.op.may_write())
        });
        enough && kinds(plan).contains(&"partition")
    };
    let (small, calls) = shrunk(needs, 10_000);
    let weight = PlanSize::of(&small);
    assert_eq!(
        (weight.faults, weight.ops, weight.clients),
        (1, Some(2), 1),
        "{}",
        small.to_yaml_text()
    );
    assert!(calls < 200, "{calls} candidates");
    let text = small.to_yaml_text();
    assert!(text.contains("put: v1"), "{text}");
    assert!(
        !text.contains("power_loss") && !text.contains("direction"),
        "{text}"
    );
    assert!(text.contains("cluster: { nodes: 1 }"), "defaults: {text}");
    assert!(small.duration < Duration::from_secs(10), "{text}");
}

#[test]
fn a_bandwidth_stays_only_if_the_failure_needs_it() {
    let text = SCENARIO.replace("latency:", "bandwidth: 1MiB/s, latency:");
    let plan = plan(&parse("big", &text).unwrap(), 3);
    for is_needed in [true, false] {
        let mut oracle = PredicateOracle {
            fails: |plan: &Plan| !is_needed || plan.bandwidth().is_some(),
            calls: 0,
            calls_max: 10_000,
            smaller: vec![],
        };
        let small = shrink(&plan, &history(), SimTime(9_000_000_000), &mut oracle).to_yaml_text();
        let has_limit = small.contains("network: { bandwidth: 1MiB/s }");
        assert_eq!(has_limit, is_needed, "{small}");
    }
}

#[test]
fn large_scripts_are_not_tried_if_a_small_one_fails() {
    let largest = std::cell::Cell::new(0);
    let needs = |plan: &Plan| {
        let Some(script) = script_of(plan) else {
            return true;
        };
        largest.set(largest.get().max(script.ops.all.len()));
        kinds(plan).contains(&"kill") && script.ops.all.iter().any(|line| line.op.may_write())
    };
    let (small, _) = shrunk(needs, 10_000);
    assert_eq!(
        (PlanSize::of(&small).faults, PlanSize::of(&small).ops),
        (1, Some(1)),
        "{}",
        small.to_yaml_text()
    );
    assert!(largest.get() <= 2, "{} operations", largest.get());
}

#[test]
fn faults_move_earlier_and_closer_together() {
    let (small, _) = shrunk(
        |plan: &Plan| kinds(plan).iter().filter(|k| **k == "kill").count() >= 2,
        10_000,
    );
    assert!(
        small.duration <= Duration::from_millis(200),
        "{}",
        small.to_yaml_text()
    );
}

#[test]
fn named_targets_are_remapped_in_a_smaller_cluster() {
    let needs = |plan: &Plan| {
        kinds(plan).iter().filter(|k| **k == "kill").count() >= 2 && plan.nodes() >= 3
    };
    let (small, _) = shrunk(needs, 10_000);
    assert_eq!(kinds(&small), ["kill", "kill"]);
    assert_eq!(small.nodes(), 3);
    let names = |f: &crate::ScheduledFault| faults::named(&*f.fault);
    assert!(
        small
            .faults
            .iter()
            .flat_map(names)
            .all(|p| p <= crate::Party::Node(NodeId(3))),
        "{}",
        small.to_yaml_text()
    );
}

#[test]
fn exhausted_oracle_yields_the_best_plan_so_far() {
    let needs = |plan: &Plan| !plan.faults.is_empty();
    let (small, calls) = shrunk(needs, 12);
    assert!(calls <= 14, "{calls}");
    assert!(!small.faults.is_empty());
}

#[test]
fn workload_stays_generated_if_no_script_fails() {
    let needs = |plan: &Plan| script_of(plan).is_none() && !plan.faults.is_empty();
    let (small, _) = shrunk(needs, 10_000);
    assert_eq!(
        (PlanSize::of(&small).ops, PlanSize::of(&small).faults),
        (None, 1)
    );
}

#[test]
fn script_is_taken_from_the_run_of_the_reduced_plan() {
    // No script taken from the large run fails.
    let plan = plan(&parse("big", SCENARIO).unwrap(), 3);
    let fails = |plan: &Plan| {
        !plan.faults.is_empty()
            && script_of(plan).is_none_or(|_| plan.to_yaml_text().contains("small-run"))
    };
    let request = EntryKind::Invoke {
        client: ClientId(1),
        op: OpId(0),
        ask: Op::new(Note::Put("small-run".into())),
    };
    let smaller = vec![Entry {
        t: SimTime(1_900_000_000),
        what: request,
    }];
    let mut oracle = PredicateOracle {
        fails,
        calls: 0,
        calls_max: 10_000,
        smaller,
    };
    let small = shrink(&plan, &history(), SimTime(9_000_000_000), &mut oracle);
    assert_eq!(
        (PlanSize::of(&small).ops, PlanSize::of(&small).faults),
        (Some(1), 1),
        "{}",
        small.to_yaml_text()
    );
}

/// An oracle whose function `F` says under how many of eight timing seeds a plan fails. The second
/// field is the number of failing seeds required to accept a plan.
struct ScoreOracle<F>(F, usize);

impl<F: Fn(&Plan) -> usize> Oracle for ScoreOracle<F> {
    fn first(&mut self, candidates: &[Plan]) -> Option<usize> {
        candidates.iter().position(|c| (self.0)(c) >= self.1)
    }
    fn width(&self) -> usize {
        1
    }
    fn is_spent(&self) -> bool {
        false
    }
    fn persist(&mut self, _persist: bool) {}
    fn score(&mut self, plan: &Plan) -> usize {
        (self.0)(plan)
    }
    fn steadier(&mut self, than: &Plan, candidates: &[Plan]) -> Option<Steadier> {
        let scores = candidates.iter().map(&self.0).enumerate();
        scores
            .max_by_key(|(at, score)| (*score, std::cmp::Reverse(*at)))
            .filter(|(_, score)| *score > (self.0)(than))
            .map(|(index, score)| Steadier { index, score })
    }
    fn trials(&self) -> usize {
        8
    }
    fn demand(&mut self, score: usize) {
        self.1 = score;
    }
}

fn kills(plan: &Plan) -> usize {
    kinds(plan).iter().filter(|k| **k == "kill").count()
}

#[test]
fn target_becomes_a_role_if_that_fails_more_often() {
    // Any kill sometimes causes the failure, and killing the leader always does.
    let score = |plan: &Plan| match kills(plan) {
        0 => 0,
        _ if plan.to_yaml_text().contains("target: leader") => 8,
        _ => 2,
    };
    let plan = plan(&parse("big", SCENARIO).unwrap(), 3);
    let small = shrink(
        &plan,
        &history(),
        SimTime(9_000_000_000),
        &mut ScoreOracle(score, 1),
    );
    let text = small.to_yaml_text();
    assert_eq!(kinds(&small), ["kill"]);
    assert!(text.contains("target: leader"), "{text}");
    assert!(
        !text.contains("sometimes") && !text.contains("about"),
        "{text}"
    );
}

#[test]
fn fault_is_repeated_if_that_fails_more_often() {
    // Each kill adds three failing timing seeds, out of eight.
    let plan = plan(&parse("big", SCENARIO).unwrap(), 3);
    let small = shrink(
        &plan,
        &history(),
        SimTime(9_000_000_000),
        &mut ScoreOracle(|plan: &Plan| (3 * kills(plan)).min(7), 1),
    );
    assert!(kills(&small) >= 2, "{}", small.to_yaml_text());
    let back = parse("small", &small.to_yaml_text()).unwrap_or_else(|e| panic!("{e}"));
    assert_eq!(back.to_yaml_text(), small.to_yaml_text());
}

#[test]
fn unsupported_settings_are_not_varied() {
    // Slow disks would raise the score, but this system has no disk.
    let gives = Capabilities {
        durable: false,
        tuning: false,
        ..Capabilities::EVERYTHING
    };
    let vocabulary = Vocabulary {
        services: vec![Arc::new(Service { gives, ..service() })],
    };
    let parse =
        |text: &str| crate::parse("small", text, &vocabulary).unwrap_or_else(|e| panic!("{e}"));
    let score = |plan: &Plan| match kills(plan) {
        0 => 0,
        _ => {
            2 + 2 * ["disk:", "snapshot_every:", "latency: 10ms"]
                .iter()
                .filter(|setting| plan.to_yaml_text().contains(**setting))
                .count()
        }
    };
    let plan = plan(&parse(&SCENARIO.replace("power_loss: true, ", "")), 3);
    let small = shrink(
        &plan,
        &history(),
        SimTime(9_000_000_000),
        &mut ScoreOracle(score, 1),
    )
    .to_yaml_text();
    parse(&small);
    assert!(small.contains("latency: 10ms"), "{small}");
}

#[test]
fn merging_clients_can_keep_each_operation_on_its_node() {
    let whole = plan(
        &parse("big", &SCENARIO.replace("nodes: 5", "nodes: 3")).unwrap(),
        3,
    );
    let line = |client| ScriptOp {
        client,
        at: Duration::ZERO,
        op: Op::new(Note::Get("k".into())),
    };
    let merged = scripts::merged(&with_script(&whole, 8, vec![line(6), line(4)]));
    let clients = |plan: &WrittenPlan| {
        (
            plan.clients(),
            script_of(plan)
                .unwrap()
                .ops
                .all
                .iter()
                .map(|line| line.client)
                .sum::<u32>(),
        )
    };
    assert_eq!(
        merged.iter().map(clients).take(4).collect::<Vec<_>>(),
        [(1, 1 + 1), (2, 1 + 2), (3, 1 + 2), (3, 3 + 1)]
    );
}

#[test]
fn earlier_snapshots_replace_operations_that_only_fill_the_log() {
    let is_filled = |plan: &Plan| {
        script_of(plan).is_none_or(|s| 2 * s.ops.all.len() as u64 >= plan.cluster.snapshot_every.0)
    };
    let needs = |plan: &Plan| {
        is_filled(plan) && kinds(plan).contains(&"kill") && plan.duration >= Duration::from_secs(15)
    };
    let (small, _) = shrunk(needs, 10_000);
    assert_eq!(
        (PlanSize::of(&small).ops, small.cluster.snapshot_every.0),
        (Some(1), 2),
        "{}",
        small.to_yaml_text()
    );
}

#[test]
fn retargeting_a_fault_allows_a_single_client() {
    let needs = |plan: &Plan| {
        let hits_a_follower = plan.to_yaml_text().contains("follower: 1");
        plan.nodes() >= 3
            && kinds(plan).contains(&"partition")
            && PlanSize::of(plan).ops != Some(0)
            && (plan.clients() > 1 || hits_a_follower)
    };
    let (small, _) = shrunk(needs, 10_000);
    assert_eq!(small.clients(), 1, "{}", small.to_yaml_text());
}
