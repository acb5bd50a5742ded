//! Tests of the reduction of large plans, with an oracle that inspects the plan instead of running
//! it.

use crate::{
    Plan, When, faults,
    model::WrittenPlan,
    plan,
    shrink::{
        FailingRun, Oracle, Steadier,
        evidence::Evidence,
        hosts::{with_chosen_nodes, with_client_counts},
        shrink_run,
    },
    testing::{Note, parse},
};
use squall_history::{
    ClientId, Effect, EffectChange, EffectResult, Entry, EntryKind, FaultRef, NodeId, Observation,
    Op, OpId, Party, Role, SimTime, stream,
};
use std::time::Duration;

/// Each workload is identified by its `think` time.
const WORKLOADS: &str = "
format: 1
name: large
cluster: { nodes: 7 }
workloads:
  - notes: { clients: 6, think: 1ms }
  - notes: { clients: 4, think: 2ms }
  - notes: { clients: 3, think: 3ms }
  - notes: { clients: 5, think: 4ms }
duration: 20s
faults:
";

const SWARM: &str = "
  - { every: 1s..2s, partition: { isolate: one, for: 500ms } }
  - { every: 1s..2s, reset-connections: { target: one } }
  - { every: 2s..3s, pause: { target: [c2, c12, c18], for: 100ms } }
  - { id: first, at: 13s, kill: { target: n6, restart_after: 300ms } }
  - { id: second, at: 14s, wipe: { target: n6 } }
";

const CHAIN: &str = "
  - { id: early, at: 1s, pause: { target: n1, for: 100ms } }
  - id: root
    when: { event: leader-changed, count: 3, after: 10ms }
    within: 5s..18s
    as: victim
    kill: { target: subject, restart_after: 100ms }
  - id: link
    when: { event: node-restarted }
    within: 5s..18s
    partition: { isolate: { as: victim }, for: 1s }
  - { id: unfired, when: { event: snapshot-built }, kill: { target: subject } }
  - { id: missed, at: 2s, failpoint: { point: before-sync, target: n2, action: kill, for: 1s } }
  - { id: late, at: 16s, kill: { target: n3 } }
";

fn large(faults: &str) -> Plan {
    let text = format!("{WORKLOADS}{faults}");
    plan(&parse("large", &text).unwrap_or_else(|e| panic!("{e}")), 1)
}

fn ms(millis: u64) -> SimTime {
    SimTime(millis * 1_000_000)
}

fn node(id: u32) -> Party {
    Party::Node(NodeId(id))
}

fn has(plan: &WrittenPlan, id: &str) -> bool {
    plan.faults.iter().any(|f| f.id.as_deref() == Some(id))
}

/// Returns a failing run of [`CHAIN`], whose witness is an operation of the third workload.
fn chain_run() -> FailingRun {
    let effect = |id: &str, on: Vec<Party>, change, result| {
        EntryKind::Effect(Box::new(Effect {
            fault: FaultRef::from_planned_id(id),
            on,
            change,
            result,
        }))
    };
    let armed = EffectChange::Failpoint {
        point: "before-sync".into(),
        how: String::new(),
        hits: 0,
    };
    let cut = EffectChange::Cut {
        links: vec![(node(5), node(1)), (node(2), node(5))],
    };
    let elected = EntryKind::Node {
        node: NodeId(5),
        saw: Observation::Role {
            term: 4,
            role: Role::Leader,
            leader: Some(NodeId(5)),
        },
    };
    let invoke = EntryKind::Invoke {
        client: ClientId(12),
        op: OpId(7),
        ask: Op::new(Note::Get("k1".into())),
    };
    use {EffectChange::*, EffectResult::*};
    let entries = [
        (1_000, effect("early", vec![node(1)], Pause, Started)),
        (2_000, effect("missed", vec![node(2)], armed, Armed)),
        (8_990, elected),
        (9_000, effect("root", vec![node(5)], Kill, Applied)),
        (9_100, effect("link", vec![], cut, Started)),
        (9_500, invoke),
        (16_000, effect("late", vec![node(3)], Kill, Applied)),
    ];
    let history = entries.map(|(at, what)| Entry { t: ms(at), what });
    let mut run = FailingRun::new(history.into(), ms(10_000));
    run.ops = vec![OpId(7)];
    run
}

/// An oracle for which a plan that satisfies `can_fail` fails under one timing seed in `odds`. It
/// never accepts a script, and checks that every candidate can be loaded again.
struct FlakyOracle<F> {
    can_fail: F,
    odds: u64,
    /// The remaining budget, in client-seconds times nodes.
    budget: f64,
    tried: Vec<Plan>,
    /// The run that `failing_run` returns for a plan that still has all faults of [`CHAIN`].
    run: Option<FailingRun>,
}

impl<F: Fn(&Plan) -> bool> FlakyOracle<F> {
    /// Creates an oracle whose budget pays for `runs` runs of `plan`.
    fn new(plan: &Plan, runs: f64, odds: u64, can_fail: F) -> Self {
        FlakyOracle {
            can_fail,
            odds,
            budget: runs * cost(plan),
            tried: vec![],
            run: None,
        }
    }

    fn fails(&mut self, plan: &Plan, seed: usize) -> bool {
        if self.is_spent() {
            return false;
        }
        let text = plan.to_yaml_text();
        parse("candidate", &text).unwrap_or_else(|e| panic!("{e}\n{text}"));
        self.budget -= cost(plan);
        self.tried.push(plan.clone());
        let is_lucky = stream(seed as u64, &text).below(self.odds) == 0;
        is_lucky && !text.contains("script") && (self.can_fail)(plan)
    }
}

fn cost(plan: &Plan) -> f64 {
    (plan.duration.as_secs_f64() + 2.0) * f64::from(plan.clients() * plan.nodes())
}

impl<F: Fn(&Plan) -> bool> Oracle for FlakyOracle<F> {
    fn first(&mut self, candidates: &[Plan]) -> Option<usize> {
        let fails = |plan| (0..3).any(|seed| self.fails(plan, seed));
        candidates.iter().position(fails)
    }
    fn first_once(&mut self, candidates: &[(Plan, usize)]) -> Option<usize> {
        let mut candidates = candidates.iter();
        candidates.position(|(plan, seed)| self.fails(plan, *seed))
    }
    fn failing_run(&mut self, accepted: &Plan) -> Option<FailingRun> {
        self.run.clone().filter(|_| accepted.faults.len() == 6)
    }
    fn width(&self) -> usize {
        1
    }
    fn is_spent(&self) -> bool {
        self.budget <= 0.0
    }
    fn persist(&mut self, _persist: bool) {}
    fn score(&mut self, _plan: &Plan) -> usize {
        1
    }
    fn steadier(&mut self, _than: &Plan, _candidates: &[Plan]) -> Option<Steadier> {
        None
    }
    fn trials(&self) -> usize {
        16
    }
    fn demand(&mut self, _score: usize) {}
}

#[test]
fn rare_failure_of_a_large_plan_is_reduced_within_the_budget() {
    let plan = large(SWARM);
    assert!(plan.faults.len() > 30);
    let can_fail = |plan: &Plan| {
        has(plan, "first") && has(plan, "second") && plan.to_yaml_text().contains("think: 3ms")
    };
    let shrink = || {
        let mut oracle = FlakyOracle::new(&plan, 100.0, 4, can_fail);
        shrink_run(&plan, &FailingRun::new(vec![], ms(15_000)), &mut oracle)
    };
    let small = shrink();
    let text = small.to_yaml_text();
    assert!(can_fail(&small), "{text}");
    assert_eq!((small.faults.len(), small.clients()), (2, 1), "{text}");
    assert_eq!(shrink().to_yaml_text(), text);
}

#[test]
fn evidence_has_the_faults_that_took_effect_and_the_workload_of_the_witness() {
    let plan = large(CHAIN);
    let evidence = Evidence::new(&plan, &chain_run());
    let suspects: Vec<_> = evidence
        .suspects
        .iter()
        .map(|suspect| {
            let id = plan.faults[suspect.index].id.as_deref().unwrap();
            (id, suspect.firings[0].hosts.clone())
        })
        .collect();
    let expected = [("early", 1), ("root", 5), ("link", 5)];
    assert_eq!(suspects, expected.map(|(id, on)| (id, vec![node(on)])));
    assert!(evidence.suspects[0].weight < evidence.suspects[1].weight);
    let involved: Vec<_> = evidence.workloads.iter().map(|w| w.is_involved).collect();
    assert_eq!(involved, [false, false, true, false]);
}

#[test]
fn first_shorter_candidate_ends_at_the_violation_without_the_faults_that_had_no_effect() {
    let plan = large(CHAIN);
    let mut oracle = FlakyOracle::new(&plan, 12.0, 1, |_: &Plan| false);
    shrink_run(&plan, &chain_run(), &mut oracle);
    let mut generated = oracle.tried.iter().filter(|p| p.workloads.len() == 4);
    let trimmed = generated.find(|p| p.duration < plan.duration).unwrap();
    let ids: Vec<_> = trimmed.planned_faults().iter().map(|f| &*f.id).collect();
    assert_eq!(ids, ["root", "link", "early"]);
    assert_eq!(trimmed.duration, Duration::from_millis(10_200));
    assert_eq!(trimmed.clients(), plan.clients());
}

#[test]
fn fault_is_separated_from_its_chain() {
    // Only the partition is needed, but its trigger and its target depend on the kill.
    let plan = large(CHAIN);
    let mut oracle = FlakyOracle::new(&plan, 100.0, 1, |plan: &Plan| has(plan, "link"));
    let small = shrink_run(&plan, &chain_run(), &mut oracle);
    let text = small.to_yaml_text();
    assert!(
        matches!(&small.faults[..], [only] if matches!(only.when, When::At(_))),
        "{text}"
    );
}

#[test]
fn chain_that_is_needed_keeps_its_triggers_without_their_options() {
    let plan = large(CHAIN);
    let can_fail = |plan: &Plan| {
        let text = plan.to_yaml_text();
        text.contains("target: subject") && text.contains("event: node-restarted")
    };
    let mut oracle = FlakyOracle::new(&plan, 100.0, 1, can_fail);
    let small = shrink_run(&plan, &chain_run(), &mut oracle);
    let text = small.to_yaml_text();
    assert_eq!((small.faults.len(), small.clients()), (2, 1), "{text}");
    for option in ["within", "count", "after: 10ms"] {
        assert!(!text.contains(option), "{text}");
    }
}

#[test]
fn plan_of_medium_size_is_sampled_if_delta_debugging_stalls() {
    // The plan fails only as a whole, or with the partition at a fixed time.
    let mut medium = large(CHAIN).into_written();
    medium.workloads.truncate(1);
    let whole = Plan::try_from(medium).unwrap();
    let can_fail = |plan: &Plan| {
        let is_whole = plan.faults == whole.faults && plan.duration == whole.duration;
        let is_timed = |fault: &crate::ScheduledFault| matches!(fault.when, When::At(_));
        is_whole || (has(plan, "link") && plan.faults.iter().all(is_timed))
    };
    let mut oracle = FlakyOracle::new(&whole, 300.0, 1, can_fail);
    oracle.run = Some(chain_run());
    let small = shrink_run(&whole, &chain_run(), &mut oracle);
    assert_eq!(small.faults.len(), 1, "{}", small.to_yaml_text());
}

#[test]
fn faults_follow_renumbered_clients_and_nodes() {
    let plan = large(
        "  - { at: 1s, pause: { target: [c2, c12, c13, c18], for: 1s } }\n  \
         - { at: 2s, kill: { target: c1 } }\n  \
         - { at: 3s, kill: { target: [n2, n6, n7] } }\n",
    );
    let order = [7, 1, 6, 2, 3, 4, 5].map(NodeId);
    let smaller = with_chosen_nodes(&with_client_counts(&plan, &[0, 1, 2, 0]), &order, 3);
    assert_eq!(smaller.clients(), 3);
    let targets: Vec<_> = smaller
        .faults
        .iter()
        .map(|fault| faults::named(&*fault.fault))
        .collect();
    let clients = [2, 3].map(|id| Party::Client(ClientId(id)));
    assert_eq!(targets, [clients, [node(1), node(3)]]);
}

#[test]
fn a_fault_on_messages_fires_at_its_start_and_not_at_its_first_match() {
    let plan = large("  - { id: link, at: 7s, message: { drop: { skip: 50, for: 3s } } }");
    let evidence = Evidence::new(&plan, &chain_run());
    assert_eq!(evidence.suspects[0].firings[0].at, Duration::from_secs(7));
}
