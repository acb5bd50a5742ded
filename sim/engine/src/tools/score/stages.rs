//! Counts how far runs get with a planted bug, to distinguish a weak search from a weak checker.

use serde::{Deserialize, Serialize};
use squall_report::{GoalKind, RunResult};
use squall_run::{BUG_REACHED, BUG_TRIGGERED};
use std::{iter::Sum, ops::Add};

/// The numbers of runs in which a service has reported each stage of its planted bug.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Stages {
    /// The runs in which the bug's condition arose.
    pub reached: u64,
    /// The runs in which the bug did damage.
    pub triggered: u64,
}

impl Stages {
    pub(super) fn of(run: &RunResult) -> Stages {
        let has = |message: &str| {
            let mut goals = run.coverage.iter();
            goals.any(|goal| {
                goal.goal == GoalKind::Assertion && goal.name == message && goal.count > 0
            })
        };
        Stages {
            reached: (has(BUG_REACHED) || has(BUG_TRIGGERED)).into(),
            triggered: has(BUG_TRIGGERED).into(),
        }
    }
}

impl Add for Stages {
    type Output = Stages;

    fn add(self, other: Stages) -> Stages {
        Stages {
            reached: self.reached + other.reached,
            triggered: self.triggered + other.triggered,
        }
    }
}

impl Sum for Stages {
    fn sum<I: Iterator<Item = Stages>>(all: I) -> Stages {
        all.fold(Stages::default(), Add::add)
    }
}
