//! The [`Oracle`] trait, which tells the shrinker whether a candidate plan still fails,
//! [`FailingRun`], which describes a failure, and [`PlanSize`], which measures a plan.

use super::edits::script_of;
use crate::plan::Plan;
use squall_history::{Entry, OpId, Party, SimTime};
use std::time::Duration;

/// Runs the shrinker's candidates and decides which of them still fail.
pub trait Oracle {
    /// Returns the index of the first candidate that fails in the same way as the original plan.
    /// Returns `None` if none does, or if the shrinking budget is exhausted.
    fn first(&mut self, candidates: &[Plan]) -> Option<usize>;

    /// Returns the history of a failing run of the last accepted plan, and the time at which the
    /// failure became certain. Returns `None` if they are not available.
    fn run_of(&mut self, _taken: &Plan) -> Option<(Vec<Entry>, SimTime)> {
        None
    }

    /// Like [`Oracle::run_of`], and also returns what the violation's witness involves.
    fn failing_run(&mut self, accepted: &Plan) -> Option<FailingRun> {
        let (history, at) = self.run_of(accepted)?;
        Some(FailingRun::new(history, at))
    }

    /// Like [`Oracle::first`], but runs each candidate with only one timing seed. The number paired
    /// with a candidate selects the seed. It is less than [`Oracle::trials`], and 0 selects the seed
    /// with which the last accepted plan failed. The default calls [`Oracle::first`].
    fn first_once(&mut self, candidates: &[(Plan, usize)]) -> Option<usize> {
        let plans: Vec<Plan> = candidates.iter().map(|(plan, _)| plan.clone()).collect();
        self.first(&plans)
    }

    /// Returns the preferred number of candidates to pass to each call of [`Oracle::first`].
    fn width(&self) -> usize;

    /// Returns whether the budget for running candidates is exhausted.
    fn is_spent(&self) -> bool;

    /// Sets whether to try each candidate with more timing seeds than usual before rejecting it.
    /// The setting has no effect once candidates must fail under more than one seed.
    fn persist(&mut self, persist: bool);

    /// Returns the number of timing seeds, out of [`Oracle::trials`], under which the plan fails.
    fn score(&mut self, plan: &Plan) -> usize;

    /// Finds a candidate that fails under more timing seeds than the baseline plan `than`. If
    /// candidates tie, the earlier one is chosen.
    fn steadier(&mut self, than: &Plan, candidates: &[Plan]) -> Option<Steadier>;

    /// Returns the number of timing seeds that [`Oracle::score`] tries.
    fn trials(&self) -> usize;

    /// Sets the acceptance threshold: from now on, a candidate must fail under at least `score`
    /// timing seeds.
    fn demand(&mut self, score: usize);
}

/// The candidate that [`Oracle::steadier`] has chosen.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Steadier {
    /// The candidate's index.
    pub index: usize,
    /// Its number of failing seeds (its [score](Oracle::score)).
    pub score: usize,
}

/// A run that has the violation. The shrinker uses it to decide what to remove first.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct FailingRun {
    /// The run's history.
    pub history: Vec<Entry>,
    /// The time at which the violation became certain.
    pub at: SimTime,
    /// The operations in the violation's witness.
    pub ops: Vec<OpId>,
    /// The nodes and clients that the violation's witness names.
    pub hosts: Vec<Party>,
    /// True if the run was read from files. If its plan no longer fails, the shrinker returns early.
    pub is_stored: bool,
}

impl FailingRun {
    /// Describes a run whose witness names no operations or hosts.
    pub fn new(history: Vec<Entry>, at: SimTime) -> FailingRun {
        FailingRun {
            history,
            at,
            ops: vec![],
            hosts: vec![],
            is_stored: false,
        }
    }

    /// Stands for a failing run of `plan` whose history is not available.
    pub(super) fn unknown(plan: &Plan) -> FailingRun {
        FailingRun::new(vec![], SimTime(0) + plan.duration)
    }
}

/// The size of a plan. Sizes are compared field by field, in order.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct PlanSize {
    /// The number of faults.
    pub faults: usize,
    /// The number of scripted operations, or `None` if the operations are generated.
    pub ops: Option<usize>,
    /// The number of clients.
    pub clients: u32,
    /// The initial number of nodes.
    pub nodes: u32,
    /// The length of the period with faults and load.
    pub duration: Duration,
}

impl PlanSize {
    /// Returns the size of a plan.
    pub fn of(plan: &Plan) -> PlanSize {
        let ops = script_of(plan).map(|script| script.ops.all.len());
        PlanSize {
            faults: plan.faults.len(),
            ops,
            clients: plan.clients(),
            nodes: plan.nodes(),
            duration: plan.duration,
        }
    }
}
