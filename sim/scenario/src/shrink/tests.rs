//! Shrinking, with oracles that know what matters.

use super::*;
use crate::{
    Gives, Service, Vocabulary, plan,
    testing::{Note, parse, service},
};
use squall_history::{NodeId, Op, OpId};
use std::sync::Arc;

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

struct Knows<F> {
    fails: F,
    asked: usize,
    most: usize,
    /// The run of a smaller plan, if it is asked for one.
    smaller: Vec<Entry>,
}

impl<F: Fn(&Plan) -> bool> Oracle for Knows<F> {
    fn first(&mut self, candidates: &[Plan]) -> Option<usize> {
        candidates.iter().position(|candidate| {
            self.asked += usize::from(!self.is_spent());
            !self.is_spent() && (self.fails)(candidate)
        })
    }
    fn width(&self) -> usize {
        2
    }
    fn is_spent(&self) -> bool {
        self.asked >= self.most
    }
    fn run_of(&mut self, taken: &Plan) -> Option<(Vec<Entry>, SimTime)> {
        assert!(
            taken.clients() == 1 && taken.faults.len() == 1,
            "{}",
            taken.to_yaml_text()
        );
        (!self.smaller.is_empty()).then(|| (self.smaller.clone(), SimTime(2_000_000_000)))
    }
    fn persist(&mut self, _persist: bool) {}
    fn score(&mut self, plan: &Plan) -> usize {
        self.asked += 1;
        if (self.fails)(plan) { self.trials() } else { 0 }
    }
    fn steadier(&mut self, _than: &Plan, _candidates: &[Plan]) -> Option<(usize, usize)> {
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
    let mut oracle = Knows {
        fails,
        asked: 0,
        most,
        smaller: vec![],
    };
    let small = shrink(&plan, &history(), SimTime(9_000_000_000), &mut oracle);
    let text = small.to_yaml_text();
    let back = parse("small", &text).unwrap_or_else(|e| panic!("{e}\n{text}"));
    assert!(back.to_yaml_text() == text && Plan::try_from(back).is_ok());
    (small, oracle.asked)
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
    let (small, asked) = shrunk(needs, 10_000);
    let weight = Weight::of(&small);
    assert_eq!(
        (weight.faults, weight.ops, weight.clients),
        (1, Some(2), 1),
        "{}",
        small.to_yaml_text()
    );
    assert!(asked < 200, "{asked} candidates");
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
fn what_a_small_plan_shows_is_never_looked_for_in_a_large_one() {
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
        (Weight::of(&small).faults, Weight::of(&small).ops),
        (1, Some(1)),
        "{}",
        small.to_yaml_text()
    );
    assert!(largest.get() <= 2, "{} operations", largest.get());
}

#[test]
fn what_happens_late_and_far_apart_happens_soon_and_at_once() {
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
fn a_fault_that_names_a_node_lives_in_a_smaller_cluster() {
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
fn a_spent_oracle_ends_it_with_the_best_so_far() {
    let needs = |plan: &Plan| !plan.faults.is_empty();
    let (small, asked) = shrunk(needs, 12);
    assert!(asked <= 14, "{asked}");
    assert!(!small.faults.is_empty());
}

#[test]
fn what_is_generated_and_cannot_be_written_down_stays_generated() {
    let needs = |plan: &Plan| script_of(plan).is_none() && !plan.faults.is_empty();
    let (small, _) = shrunk(needs, 10_000);
    assert_eq!(
        (Weight::of(&small).ops, Weight::of(&small).faults),
        (None, 1)
    );
}

#[test]
fn what_is_written_down_is_the_run_of_a_plan_that_is_smaller_already() {
    // Of what was asked in the large run nothing fails by itself.
    let plan = plan(&parse("big", SCENARIO).unwrap(), 3);
    let fails = |plan: &Plan| {
        !plan.faults.is_empty()
            && script_of(plan).is_none_or(|_| plan.to_yaml_text().contains("small-run"))
    };
    let ask = EntryKind::Invoke {
        client: ClientId(1),
        op: OpId(0),
        ask: Op::new(Note::Put("small-run".into())),
    };
    let smaller = vec![Entry {
        t: SimTime(1_900_000_000),
        what: ask,
    }];
    let mut oracle = Knows {
        fails,
        asked: 0,
        most: 10_000,
        smaller,
    };
    let small = shrink(&plan, &history(), SimTime(9_000_000_000), &mut oracle);
    assert_eq!(
        (Weight::of(&small).ops, Weight::of(&small).faults),
        (Some(1), 1),
        "{}",
        small.to_yaml_text()
    );
}

/// An oracle that tells under how many of eight world seeds a plan fails; and how many are demanded.
struct Luck<F>(F, usize);

impl<F: Fn(&Plan) -> usize> Oracle for Luck<F> {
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
    fn steadier(&mut self, than: &Plan, candidates: &[Plan]) -> Option<(usize, usize)> {
        let scores = candidates.iter().map(&self.0).enumerate();
        scores
            .max_by_key(|(at, score)| (*score, std::cmp::Reverse(*at)))
            .filter(|(_, score)| *score > (self.0)(than))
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
fn whom_a_fault_hits_is_said_by_role_if_that_is_steadier() {
    // A kill matters; that of the leader does always.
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
        &mut Luck(score, 1),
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
fn a_fault_comes_twice_if_that_is_steadier() {
    // Each kill fails under a third of the world seeds.
    let plan = plan(&parse("big", SCENARIO).unwrap(), 3);
    let small = shrink(
        &plan,
        &history(),
        SimTime(9_000_000_000),
        &mut Luck(|plan: &Plan| (3 * kills(plan)).min(7), 1),
    );
    assert!(kills(&small) >= 2, "{}", small.to_yaml_text());
    let back = parse("small", &small.to_yaml_text()).unwrap_or_else(|e| panic!("{e}"));
    assert_eq!(back.to_yaml_text(), small.to_yaml_text());
}

#[test]
fn what_the_system_does_not_heed_is_not_varied() {
    // With slow disks it would fail more often; it has none.
    let gives = Gives {
        durable: false,
        tuning: false,
        ..Gives::EVERYTHING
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
                .filter(|said| plan.to_yaml_text().contains(**said))
                .count()
        }
    };
    let plan = plan(&parse(&SCENARIO.replace("power_loss: true, ", "")), 3);
    let small = shrink(
        &plan,
        &history(),
        SimTime(9_000_000_000),
        &mut Luck(score, 1),
    )
    .to_yaml_text();
    parse(&small);
    assert!(small.contains("latency: 10ms"), "{small}");
}

#[test]
fn a_client_that_must_ask_the_third_node_needs_no_more_than_two_others() {
    let whole = plan(
        &parse("big", &SCENARIO.replace("nodes: 5", "nodes: 3")).unwrap(),
        3,
    );
    let line = |client| Line {
        client,
        at: Duration::ZERO,
        op: Op::new(Note::Get("k".into())),
    };
    let merged = leaner::merged(&with_script(&whole, 8, vec![line(6), line(4)]));
    let clients = |plan: &Scenario| {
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
fn operations_that_only_fill_the_log_go_with_sooner_snapshots() {
    let is_filled = |plan: &Plan| {
        script_of(plan).is_none_or(|s| 2 * s.ops.all.len() as u64 >= plan.cluster.snapshot_every.0)
    };
    let needs = |plan: &Plan| {
        is_filled(plan) && kinds(plan).contains(&"kill") && plan.duration >= Duration::from_secs(15)
    };
    let (small, _) = shrunk(needs, 10_000);
    assert_eq!(
        (Weight::of(&small).ops, small.cluster.snapshot_every.0),
        (Some(1), 2),
        "{}",
        small.to_yaml_text()
    );
}

#[test]
fn one_client_does_where_the_fault_hits_another_node() {
    let needs = |plan: &Plan| {
        let hits_a_follower = plan.to_yaml_text().contains("follower: 1");
        plan.nodes() >= 3
            && kinds(plan).contains(&"partition")
            && Weight::of(plan).ops != Some(0)
            && (plan.clients() > 1 || hits_a_follower)
    };
    let (small, _) = shrunk(needs, 10_000);
    assert_eq!(small.clients(), 1, "{}", small.to_yaml_text());
}
