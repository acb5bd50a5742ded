//! The run that a simulation, or a copy of it, continues with.

use crate::{overrides::Overrides, record::monitor::ContinueFn, trial::Trial};
use squall_history::SimTime;
use squall_scenario::Plan;

/// The part of a run that follows its setup phase, or the whole run if it has none.
#[non_exhaustive]
pub struct Branch {
    /// The plan to run.
    pub plan: Plan,
    /// Changes to the run, such as exempting a host from faults.
    pub overrides: Overrides,
    /// A function that can stop the run early, as in [`RunOptions`](crate::RunOptions).
    pub should_continue: Option<ContinueFn>,
    /// If true, that function is called only when all faults end, a few times during the recovery of
    /// binaries, and before the final reads.
    pub by_phases: bool,
    /// The time at which to stop the run.
    pub until: Option<SimTime>,
    /// The changes that an experiment makes to the run.
    pub trial: Trial,
}

impl Branch {
    /// Describes an ordinary run of `plan`.
    pub fn new(plan: Plan) -> Branch {
        Branch {
            plan,
            overrides: Overrides::default(),
            should_continue: None,
            by_phases: false,
            until: None,
            trial: Trial::default(),
        }
    }
}
