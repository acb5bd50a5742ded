//! The descent for a plan whose steps come in rounds.
//!
//! Steps keep their waits when their faults are removed, so only the removal of steps makes such a
//! run shorter. A *round* begins at each step that waits for the first event that recurs. The plan
//! first ends with the round that did the damage, which leaves the run as it is until then. It then
//! begins as few rounds earlier as possible.

use crate::{
    model::{Step, WrittenPlan, after_warm_up},
    plan::Plan,
    shrink::{
        edits::to_candidate,
        edits::{with_nodes, without_orphans},
        oracle::FailingRun,
        shrinker::Shrinker,
        step_edits::recurring_waits,
    },
};
use squall_history::EntryKind;
use std::ops::Range;

/// A number of last rounds to keep, and the number of the timing to try them under.
struct Ending {
    rounds: usize,
    timing: usize,
}

/// The rounds that a candidate keeps, and the number of the timing to try it under.
struct Excerpt {
    kept: Range<usize>,
    timing: usize,
}

/// The endings to try. The short ones are cheap.
#[rustfmt::skip]
const ENDINGS: [Ending; 12] = [
    Ending { rounds: 1, timing: 0 },
    Ending { rounds: 2, timing: 0 },
    Ending { rounds: 2, timing: 1 },
    Ending { rounds: 3, timing: 0 },
    Ending { rounds: 2, timing: 2 },
    Ending { rounds: 3, timing: 1 },
    Ending { rounds: 4, timing: 0 },
    Ending { rounds: 3, timing: 2 },
    Ending { rounds: 4, timing: 1 },
    Ending { rounds: 6, timing: 0 },
    Ending { rounds: 8, timing: 0 },
    Ending { rounds: 16, timing: 0 },
];

/// The size to which a larger cluster is reduced.
const NODES: u32 = 3;

struct Rounds<'p> {
    plan: &'p Plan,
    steps: Vec<&'p Step>,
    /// The index of the first step of each round.
    starts: Vec<usize>,
}

impl<'p> Rounds<'p> {
    /// Returns `None` if the plan has no rounds, or a length that does not depend on them.
    fn of(plan: &'p Plan) -> Option<Rounds<'p>> {
        let steps = plan.steps();
        let starts = recurring_waits(&steps)?;
        plan.ends_with_steps().then_some(Rounds {
            plan,
            steps,
            starts,
        })
    }

    /// Returns the plan with only these rounds, and with the steps that precede all rounds.
    fn only(&self, rounds: Range<usize>) -> Option<Plan> {
        let end = self
            .starts
            .get(rounds.end)
            .map_or(self.steps.len(), |start| *start);
        let kept = [
            &self.steps[..self.starts[0]],
            &self.steps[self.starts[rounds.start]..end],
        ];
        let mut steps = Vec::from_iter(kept.concat().into_iter().cloned());
        // The run would otherwise wait for the faults that later rounds end.
        steps.extend(self.steps.get(end).map(|next| Step {
            ends: Vec::from_iter(self.steps[end..].iter().flat_map(|step| step.ends.clone())),
            ..Step::new(next.id.clone() + "-omitted")
        }));
        let mut shorter = without_orphans(WrittenPlan::clone(self.plan).with_step_list(steps));
        shorter.tidy_steps();
        to_candidate(shorter)
    }

    /// Returns the number of rounds up to the last one in which the violation or an operation of its
    /// witness occurs. The final reads do not count.
    fn involved(&self, run: &FailingRun) -> usize {
        let mut begun = 1;
        let mut involved = 1;
        for entry in after_warm_up(&run.history) {
            match &entry.what {
                _ if entry.t >= run.at => return begun,
                EntryKind::Healed { .. } => break,
                EntryKind::Invoke { op, .. } if run.ops.contains(op) => involved = begun,
                EntryKind::Effect(effect) => {
                    let step = self
                        .steps
                        .iter()
                        .position(|step| *step.id == *effect.fault.id);
                    begun = begun.max(self.starts.partition_point(|start| Some(*start) <= step));
                }
                _ => {}
            }
        }
        involved
    }
}

impl Shrinker<'_> {
    /// Returns whether [`drop_rounds`](Self::drop_rounds) applies to the best plan.
    pub(super) fn has_rounds(&self) -> bool {
        Rounds::of(&self.best).is_some()
    }

    /// Removes rounds from the best plan, of which `run` is a failing run. Returns whether it changed.
    pub(super) fn drop_rounds(&mut self, run: &FailingRun) -> bool {
        let mut is_changed = self.drop_late_rounds(run);
        while self.offer_rounds(|rounds| {
            let count = rounds.starts.len();
            let shorter = ENDINGS.into_iter().filter(|ending| ending.rounds < count);
            let excerpt = |ending: Ending| Excerpt {
                kept: count - ending.rounds..count,
                timing: ending.timing,
            };
            shorter.map(excerpt).collect()
        }) {
            is_changed = true;
        }
        let smaller = (self.best.nodes() > NODES && self.best.roles(NODES).is_empty())
            .then(|| to_candidate(without_orphans(with_nodes(&self.best, NODES))));
        self.offer_once(Vec::from_iter(smaller.flatten().map(|plan| (plan, 0)))) || is_changed
    }

    /// Finds the round that did the damage by bisection, and ends the plan with it.
    fn drop_late_rounds(&mut self, run: &FailingRun) -> bool {
        let Some(rounds) = Rounds::of(&self.best) else {
            return false;
        };
        let first = rounds.involved(run);
        let count = rounds.starts.len();
        let mut low = first;
        let mut high = count;
        while low < high {
            // The damage usually follows the witness closely.
            let end = if low <= first + 1 {
                low
            } else {
                (low + high) / 2
            };
            if self.offer_rounds(|_| {
                vec![Excerpt {
                    kept: 0..end,
                    timing: 0,
                }]
            }) {
                high = end
            } else {
                low = end + 1
            }
        }
        high < count
    }

    /// Offers the best plan with each of these excerpts of its rounds.
    fn offer_rounds(&mut self, choose: impl Fn(&Rounds<'_>) -> Vec<Excerpt>) -> bool {
        let Some(rounds) = Rounds::of(&self.best) else {
            return false;
        };
        let trials = self.oracle.trials();
        let candidates = (choose(&rounds).into_iter())
            .filter(|excerpt| excerpt.timing < trials)
            .filter_map(|Excerpt { kept, timing }| Some((rounds.only(kept)?, timing)));
        self.offer_once(candidates.collect())
    }
}
