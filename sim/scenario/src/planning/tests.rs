//! Tests of planning.

use super::*;
use crate::{NotAPlan, testing::parse};

const SCENARIO: &str = "
format: 1
name: mix
cluster: { nodes: [3, 5] }
workloads: [ notes: { clients: 2 } ]
duration: 20s
faults:
  - every: 2s..4s
    partition: { isolate: one, for: 1s..2s }
  - id: crash
    every: 3s..5s
    kill: { target: minority, restart_after: 1s }
  - between: 7s..9s
    as: slept
    pause: { target: leader, for: 1s }
  - at: 8s
    kill: { target: { as: slept } }
";

fn read(text: &str) -> Result<Plan, NotAPlan> {
    Plan::try_from(parse("plan", text).unwrap_or_else(|e| panic!("{}", e.all[0].message)))
}

fn printed(plan: &Plan) -> String {
    plan.to_yaml_text()
}

#[test]
fn planning_is_idempotent() {
    let scenario = parse("mix", SCENARIO).unwrap();
    assert!(Plan::try_from(scenario.clone()).is_err());
    for seed in 0..20 {
        let planned = plan(&scenario, seed);
        let text = printed(&planned);
        let back = read(&text).unwrap_or_else(|e| panic!("{e}\n{text}"));
        let faults = |plan: &Plan| format!("{:?}", plan.planned_faults());
        assert_eq!(
            (back.nodes(), back.world_seed(), faults(&back)),
            (planned.nodes(), planned.world_seed(), faults(&planned))
        );
        assert_eq!(printed(&back), text);
        assert_eq!(
            printed(&plan(&back.into_scenario(), 999)),
            text,
            "planning a plan is the identity"
        );
    }
    assert_ne!(printed(&plan(&scenario, 1)), printed(&plan(&scenario, 2)));
}

#[test]
fn removing_a_fault_leaves_the_others_unchanged() {
    let whole = plan(&parse("mix", SCENARIO).unwrap(), 5);
    let mut reduced = parse("mix", SCENARIO).unwrap();
    reduced.faults.remove(0);
    let reduced = plan(&reduced, 5);
    let others = |p: &Plan| -> Vec<String> {
        let kept = p
            .planned_faults()
            .iter()
            .filter(|f| f.fault.kind() != "partition");
        kept.map(|f| format!("{} {:?} {:?}", f.id, f.start, f.fault))
            .collect()
    };
    assert_eq!(others(&whole), others(&reduced));
    assert_eq!(reduced.world_seed, whole.world_seed);
}

#[test]
fn scenario_with_a_random_choice_is_not_a_plan() {
    let text = printed(&plan(&parse("mix", SCENARIO).unwrap(), 5));
    assert!(read(&text).is_ok());
    let seed = &text[text.find(", seed: ").unwrap()..];
    let seed = &seed[..seed.find(" }").unwrap()];
    let isolated = &text[text.find("isolate: n").unwrap()..][.."isolate: n1".len()];
    for (from, to, expect) in [
        (
            isolated,
            "isolate: one",
            "not resolved yet: the arguments of the fault `partition-1`",
        ),
        (
            ", for: ",
            ", for: 0s..",
            "not resolved yet: the arguments of the fault `partition-1`",
        ),
        (
            seed,
            "",
            "not resolved yet: the arguments of the workload `notes`",
        ),
        ("world_seed: ", "#", "not resolved yet: `world_seed`"),
        (
            "id: partition-1\n    at: ",
            "id: partition-1\n    between: 0s..",
            "not resolved yet: the start of the fault `partition-1`",
        ),
        (
            "id: partition-1\n    at",
            "at",
            "not resolved yet: the id of `faults[0]`",
        ),
    ] {
        let edited = text.replacen(from, to, 1);
        assert_ne!(edited, text, "{from} is missing from:\n{text}");
        assert_eq!(read(&edited).unwrap_err().to_string(), expect);
    }
}

#[test]
fn a_fault_never_overlaps_itself() {
    let scenario = parse("x", &SCENARIO.replace("every: 2s..4s", "every: 100ms")).unwrap();
    let planned = plan(&scenario, 3);
    let faults = planned.planned_faults();
    let partitions: Vec<_> = faults
        .iter()
        .filter(|f| f.fault.kind() == "partition")
        .collect();
    assert!(partitions.len() > 5);
    let at = |f: &PlannedFault| {
        if let PlannedStart::At(at) = f.start {
            at
        } else {
            panic!("{f:?}")
        }
    };
    assert!(
        partitions
            .windows(2)
            .all(|w| at(w[0]) + w[0].fault.max_duration() < at(w[1]))
    );
}

/// A plan can be much larger than its scenario, and must still fit the parser's limits.
#[test]
fn the_longest_plan_can_be_read_back() {
    read_back_a_long_plan(50);
}

#[test]
#[ignore = "tries many cases; the slow stage `exhaustive` runs it"]
fn full_the_longest_plan_can_be_read_back() {
    read_back_a_long_plan(999);
}

fn read_back_a_long_plan(seconds: usize) {
    let head = SCENARIO[..SCENARIO.find("duration:").unwrap()].replace("nodes: [3, 5]", "nodes: 9");
    let text = head
        + &format!("duration: {seconds}s")
        + "\nfaults:\n  - every: 100ms\n    partition: { shape: majorities-ring, for: 99ms }\n";
    let planned = plan(&parse("x", &text).unwrap_or_else(|e| panic!("{e}")), 1);
    assert!(planned.planned_faults().len() > 9 * seconds + 9);
    let text = planned.to_yaml_text();
    assert!(read(&text).is_ok());
    let too_many = SCENARIO.replace("every: 2s..4s", "every: 1ms");
    let error = parse("x", &too_many).unwrap_err().to_string();
    assert!(
        error.contains("can fire 20000 times, but a plan can have at most 10000"),
        "{error}"
    );
}

#[test]
fn a_swarm_uses_every_kind_over_many_seeds_and_few_in_each() {
    let text = SCENARIO[..SCENARIO.find("faults:").unwrap()].replace("nodes:", "shards: 2, nodes:")
        + "swarm: { pick: 1..3, also: [http2] }\n";
    let scenario = parse("swarm", &text).unwrap();
    let reduced = parse("less", &text.replace(", also: [http2]", "")).unwrap();
    let mut all = BTreeSet::new();
    for seed in 0..200 {
        let planned = plan(&scenario, seed);
        let text = printed(&planned);
        let back = read(&text).unwrap_or_else(|e| panic!("{e}\n{text}"));
        assert!(printed(&back) == text, "{text}");
        let kinds: BTreeSet<&str> = planned
            .planned_faults()
            .iter()
            .map(|f| f.fault.kind())
            .collect();
        assert!(kinds.len() <= 3 + 2, "{kinds:?}");
        all.extend(kinds);
        // The extra family does not change the other faults.
        let rest: Vec<&PlannedFault> = planned
            .planned_faults()
            .iter()
            .filter(|f| f.fault.info().family != crate::faults::Family::Http2)
            .collect();
        let alone = plan(&reduced, seed).planned_faults().to_vec();
        assert_eq!(
            format!("{rest:?}"),
            format!("{:?}", alone.iter().collect::<Vec<_>>())
        );
    }
    assert!(all.insert("action"), "only a system file has actions");
    for kind in [
        "exam",
        "preempt",
        "promote",
        "send",
        "message-drop",
        "message-delay",
        "message-hold",
        "message-duplicate",
        "dns-slow",
        "dns-fail",
        "dns-stale",
    ] {
        assert!(all.insert(kind), "a swarm must name {kind}");
    }
    assert_eq!(all.len(), crate::faults::REGISTRY.len(), "{all:?}");
}

#[test]
fn a_range_that_ends_with_the_faults_is_due_before_their_end() {
    for (due, expect) in [
        ("between: 9999999us..10s", "at: 9999.999ms"),
        (
            "when: { event: leader-changed, after: 9999999us..10s }",
            "after: 9999.999ms",
        ),
    ] {
        let head = &SCENARIO[..SCENARIO.find("faults:").unwrap()];
        let text = format!("{head}faults:\n  - {due}\n    kill: {{ target: one }}\n")
            .replace("duration: 20s", "duration: 10s");
        for seed in 0..5 {
            let printed = printed(&plan(
                &parse("x", &text).unwrap_or_else(|e| panic!("{e}")),
                seed,
            ));
            assert!(
                printed.contains(expect) && read(&printed).is_ok(),
                "{printed}"
            );
        }
    }
}

#[test]
fn repeat_bounds_every_and_a_trigger_keeps_it() {
    let text = SCENARIO
        .replace("every: 2s..4s", "every: 1s\n    repeat: 2")
        .replace(
            "between: 7s..9s\n",
            "when: { event: leader-changed, count: 2, after: 1s..2s }\n    repeat: 3\n",
        );
    let planned = plan(&parse("x", &text).unwrap_or_else(|e| panic!("{e}")), 1);
    assert_eq!(
        planned
            .planned_faults()
            .iter()
            .filter(|f| f.fault.kind() == "partition")
            .count(),
        2
    );
    let printed = printed(&planned);
    assert!(
        printed.contains("when: { event: leader-changed, count: 2, after: 1"),
        "{printed}"
    );
    assert!(printed.contains("repeat: 3"), "{printed}");
    assert!(read(&printed).is_ok());
}
