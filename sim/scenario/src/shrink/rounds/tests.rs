//! Tests of the shrinking of rounds, with an oracle that inspects the plan instead of running it.

use crate::{
    Plan, plan,
    shrink::{
        FailingRun, Oracle, Steadier, edits::to_candidate, shrink_run,
        step_edits::with_winners_pinned, with_plain_ids,
    },
    testing::parse,
};
use squall_history::{Entry, EntryKind, NodeId, SimTime, calls::trigger_observation};
use std::time::Duration;

const SCENARIO: &str = "format: 1
name: x
cluster: { nodes: 3 }
workloads: [notes: { clients: 6 }]
steps:
  - when: write-acknowledged
  - repeat: 12
    steps:
      - when: leader-elected
      - after: 150ms..190ms
      - { id: cut, end: cut, partition: { isolate: subject } }
      - send: { through: subject, count: 6 }
";

const TIMINGS: usize = 16;

fn planned(text: &str) -> Plan {
    plan(
        &parse("x", text).unwrap_or_else(|error| panic!("{error}")),
        1,
    )
}

/// Two cuts in turn, with a `send` of two writes between them, fail under two timings. They fail under
/// all if the second cut has a delay of 400 ms.
fn failures(plan: &Plan) -> usize {
    let text = plan.to_yaml_text();
    let kinds = Vec::from_iter(plan.planned_faults().iter().map(|fault| fault.fault.kind()));
    let steps = plan.steps();
    let Some(second) = steps.iter().position(|step| !step.ends.is_empty()) else {
        return 0;
    };
    let elections = text.matches("when: leader-elected").count();
    let has_faults = kinds.starts_with(&["partition", "send", "partition"]);
    if !has_faults || elections < 2 || !text.contains("count: ") || plan.clients() < 2 {
        return 0;
    }
    let is_late = steps[second].after.min >= Duration::from_millis(400);
    if is_late { TIMINGS } else { 2 }
}

struct RateOracle {
    demanded: usize,
}

impl Oracle for RateOracle {
    fn first(&mut self, candidates: &[Plan]) -> Option<usize> {
        (candidates.iter()).position(|candidate| failures(candidate) >= self.demanded)
    }
    fn width(&self) -> usize {
        1
    }
    fn is_spent(&self) -> bool {
        false
    }
    fn persist(&mut self, _persist: bool) {}
    fn score(&mut self, plan: &Plan) -> usize {
        failures(plan)
    }
    fn steadier(&mut self, than: &Plan, candidates: &[Plan]) -> Option<Steadier> {
        let scores = candidates.iter().map(failures).enumerate();
        let mut all = scores.map(|(index, score)| Steadier { index, score });
        all.find(|candidate| candidate.score > failures(than))
    }
    fn trials(&self) -> usize {
        TIMINGS
    }
    fn demand(&mut self, score: usize) {
        self.demanded = score;
    }
}

#[test]
fn rounds_shrink_to_a_steady_plan_that_reads_like_a_scenario() {
    let original = planned(SCENARIO);
    let run = FailingRun::unknown(&original);
    let shrunk = with_plain_ids(shrink_run(&original, &run, &mut RateOracle { demanded: 1 }));
    assert_eq!(failures(&shrunk), TIMINGS);
    let text = shrunk.to_yaml_text();
    assert!(shrunk.steps().len() == 3 && shrunk.clients() == 2, "{text}");
    for part in [
        "- { id: cut-1, when: leader-elected, partition: { isolate: subject } }\n  - { send: {",
        "count: 2 } }\n  - { id: cut-2, when: leader-elected, after: ",
        "s, end: cut-1, partition: { isolate: subject } }\n",
    ] {
        assert!(text.contains(part), "{text}");
    }
    assert!(!text.contains("duration"), "{text}");
    let read = planned(&text);
    assert_eq!(
        (read.steps(), &read.faults),
        (shrunk.steps(), &shrunk.faults)
    );
    assert!(read.ends_with_steps() && read.duration == shrunk.duration);
}

#[test]
fn only_a_node_that_wins_again_is_pinned() {
    let plan = planned(&SCENARIO.replace("repeat: 12", "repeat: 3"));
    let win = |(id, node): (&str, u32)| Entry {
        t: SimTime(0),
        what: EntryKind::Node {
            node: NodeId(node),
            saw: trigger_observation(id, "at `leader-elected`"),
        },
    };
    let history = [("step2-1", 2), ("step2-2", 3), ("step2-3", 2)].map(win);
    assert!(with_winners_pinned(&plan, &history[..2]).is_none());
    let text = with_winners_pinned(&plan, &history).unwrap().to_yaml_text();
    for step in [
        "{ id: step2-1, as: first, when: leader-elected }",
        "{ id: step2-2, when: leader-elected }",
        r#"{ id: step2-3, when: { event: leader-elected, "on": { as: first } } }"#,
    ] {
        assert!(text.contains(step), "{text}");
    }
    let mut pinned = with_winners_pinned(&plan, &history).unwrap();
    assert!(to_candidate(pinned.clone()).is_some());
    pinned.edit_steps(|step| step.bind = None);
    assert!(to_candidate(pinned).is_none(), "a wait needs the name");
}
