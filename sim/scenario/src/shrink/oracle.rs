//! Who judges candidates, and how large they are.

use super::edits::script_of;
use crate::plan::Plan;
use squall_history::{Entry, SimTime};
use std::time::Duration;

/// Judges candidates.
pub trait Oracle {
    /// The first of these, in order, that still fails in the same way; `None` when none does, or nothing more may be tried.
    fn first(&mut self, candidates: &[Plan]) -> Option<usize>;

    /// The run of the plan that was taken last, in a world where it fails, and when that became certain; `None` if nobody can tell.
    fn run_of(&mut self, _taken: &Plan) -> Option<(Vec<Entry>, SimTime)> {
        None
    }

    /// How many candidates it likes to be given at once.
    fn width(&self) -> usize;

    /// Whether nothing more may be tried.
    fn is_spent(&self) -> bool;

    /// Whether candidates are tried in more worlds while one in which they fail is enough.
    fn persist(&mut self, persist: bool);

    /// Under how many of [`Oracle::trials`] world seeds this plan fails.
    fn score(&mut self, plan: &Plan) -> usize;

    /// One of these that fails under more world seeds than the plan that they vary, and under how many. Of two that are as good, the first.
    fn steadier(&mut self, than: &Plan, candidates: &[Plan]) -> Option<(usize, usize)>;

    /// The highest score.
    fn trials(&self) -> usize;

    /// From now on, only what fails under this many world seeds is taken.
    fn demand(&mut self, score: usize);
}

/// How large a plan is: what a person has to read.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Weight {
    /// Faults.
    pub faults: usize,
    /// Operations that are written down; `None`: they are generated.
    pub ops: Option<usize>,
    /// Clients.
    pub clients: u32,
    /// Nodes.
    pub nodes: u32,
    /// Duration.
    pub duration: Duration,
}

impl Weight {
    /// The weight of a plan.
    pub fn of(plan: &Plan) -> Weight {
        let ops = script_of(plan).map(|script| script.ops.all.len());
        Weight {
            faults: plan.faults.len(),
            ops,
            clients: plan.clients(),
            nodes: plan.nodes(),
            duration: plan.duration,
        }
    }
}
