//! Decides whether a sweep can afford another experiment on a cause.
//!
//! The allowances are amounts of work, written as the CPU-seconds that it usually takes. Only a sweep
//! with a budget in seconds divides measured time.

use crate::lab::{
    account::{Account, Purpose},
    work::Cost,
};

/// The cost to which a sweep without a budget may bring the experiments on a manifestation once its
/// search has ended. This also limits the test of whether one run has a known failure.
pub(super) const FINISH_S: f64 = 60.0;

/// The number of manifestations that get this allowance. Further ones are tested while all causes
/// together have cost less than [`CHEAP_S`].
pub(super) const MANIFESTATIONS_MAX: usize = 5;
const CHEAP_S: f64 = 30.0;

/// The part of that allowance, over all manifestations, for failures that may only repeat a bug.
const REPEATS_S: f64 = 30.0;

/// The share of a time budget that other work may take before it reduces the share of causes.
const OVERHEAD: f64 = 0.02;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Stage {
    /// Seeds are waiting.
    Searching,
    /// No further seed needs the time.
    Finishing,
}

/// The `--budget` of a sweep.
#[derive(Clone, Copy)]
pub(crate) enum SweepBudget {
    Time {
        length_ms: u64,
        /// Its end, in milliseconds since the Unix epoch.
        deadline: u64,
        jobs: usize,
    },
    /// The units that this process may spend.
    Work(u64),
}

/// The budget of all jobs, in seconds.
#[derive(Clone, Copy)]
pub(super) struct BudgetSeconds {
    pub(super) all_s: f64,
    pub(super) left_s: f64,
}

/// A request for an experiment, with all that decides it.
#[derive(Clone, Copy)]
pub(super) struct Claim {
    pub(super) stage: Stage,
    pub(super) account: Account,
    /// The share of the cost that causes may take.
    pub(super) share: f64,
    pub(super) budget_s: Option<BudgetSeconds>,
    /// True if the budget is in measured seconds.
    pub(super) is_timed: bool,
    /// True if the failure cannot repeat any bug whose cause has been found.
    pub(super) is_first: bool,
    /// The number of manifestations that were tested before this one.
    pub(super) rank: usize,
    /// The cost of the experiments on this manifestation.
    pub(super) manifestation: Cost,
    /// If the failure may be a repeat, the cost of all tests for repeats.
    pub(super) repeats: Option<Cost>,
}

impl Claim {
    pub(super) fn is_granted(&self) -> bool {
        let seconds = |cost: Cost| {
            if self.is_timed {
                cost.cpu_s
            } else {
                cost.usual_s()
            }
        };
        let search = self.account.of(Purpose::Search);
        let causes = self.account.of(Purpose::Causes);
        // Confirmations never count, or a service with more bugs would get fewer causes. Whether
        // probes and regressions run at all depends on a cache.
        let total_s = if self.is_timed {
            (self.account.total() - self.account.of(Purpose::Confirmations)).cpu_s
        } else {
            seconds(search + causes)
        };
        let causes_s = seconds(causes);
        let is_in_share = causes_s < self.share * total_s;
        let spares_search = total_s - seconds(search) < (self.share + OVERHEAD) * total_s;
        // Repeats get half of the share, so that a later bug is still tested.
        let half_s = self.share * total_s / 2.0;
        let is_earned = is_in_share
            && spares_search
            && self.repeats.is_none_or(|repeats| seconds(repeats) < half_s);
        let is_modest = self.repeats.is_none_or(|repeats| {
            if self.is_timed {
                repeats.cpu_s < REPEATS_S + half_s
            } else {
                repeats.usual_s() < half_s || repeats.is_within(REPEATS_S + half_s)
            }
        });
        let has_floor = (self.rank < MANIFESTATIONS_MAX || causes.is_within(CHEAP_S))
            && self.manifestation.is_within(FINISH_S);
        match (self.stage, self.budget_s) {
            _ if self.share == 0.0 => false,
            (_, Some(BudgetSeconds { left_s, .. })) if left_s <= 0.0 => false,
            (Stage::Searching, None) => is_earned,
            // Nothing may follow a budget, so its last part finishes the causes.
            (Stage::Searching, Some(BudgetSeconds { all_s, left_s })) => {
                is_earned || (self.is_first && causes_s + left_s < (self.share + OVERHEAD) * all_s)
            }
            (Stage::Finishing, Some(BudgetSeconds { all_s, .. })) => {
                causes_s < self.share * all_s && is_modest
            }
            (Stage::Finishing, None) => (is_in_share || has_floor) && is_modest,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::{Stage::*, *};
    use squall_report::WORK_PER_SECOND;

    #[test]
    fn causes_get_their_share_of_the_cost_so_far_and_a_limited_finish() {
        // The seconds are those of the search, the calibration and the causes. A budget has 100.
        #[rustfmt::skip]
        let cases = [
            ("an early failure waits", Searching, [1, 5, 1], None, true, 0, false),
            ("the search has earned it", Searching, [80, 0, 20], None, true, 0, true),
            ("the share is used", Searching, [74, 0, 26], None, true, 0, false),
            ("a cached calibration makes no difference", Searching, [70, 20, 10], None, true, 0, true),
            ("in a time budget, it counts", Searching, [70, 20, 10], Some(90), true, 0, false),
            ("repeats get half", Searching, [80, 0, 20], None, false, 0, false),
            ("early in a budget", Searching, [10, 30, 0], Some(60), true, 0, false),
            ("late in a budget", Searching, [50, 30, 0], Some(20), true, 0, true),
            ("a repeat, late in a budget", Searching, [50, 30, 0], Some(20), false, 0, false),
            ("after the budget", Finishing, [100, 0, 0], Some(0), true, 0, false),
            ("a budget has no floor", Finishing, [5, 0, 26], Some(69), true, 0, false),
            ("a short sweep finishes", Finishing, [1, 5, 59], None, true, 4, true),
            ("but not for ever", Finishing, [1, 5, 60], None, true, 0, false),
            ("a sixth manifestation, if all are cheap", Finishing, [1, 5, 29], None, true, 5, true),
            ("but not otherwise", Finishing, [1, 5, 30], None, true, 5, false),
            ("nor for many repeats", Finishing, [1, 5, 40], None, false, 0, false),
        ];
        for (case, stage, seconds, left_s, is_first, rank, expected) in cases {
            // Neither confirmations nor, without a time budget, the speed of the computer matter.
            let slowdowns: &[f64] = if left_s.is_some() {
                &[1.0]
            } else {
                &[0.3, 1.0, 2.9]
            };
            for (slowdown, confirmations) in slowdowns
                .iter()
                .flat_map(|slowdown| [(slowdown, 0), (slowdown, 500)])
            {
                let cost = |seconds: u32| Cost {
                    cpu_s: f64::from(seconds) * slowdown,
                    work: u64::from(seconds) * WORK_PER_SECOND,
                };
                let [search, calibration, causes] = seconds.map(cost);
                let mut account = Account::default();
                account.charge(Purpose::Search, search);
                account.charge(Purpose::Calibration, calibration);
                account.charge(Purpose::Confirmations, cost(confirmations));
                account.charge(Purpose::Causes, causes);
                let mut claim = Claim {
                    stage,
                    account,
                    share: 0.25,
                    budget_s: left_s.map(|seconds| BudgetSeconds {
                        all_s: 100.0,
                        left_s: f64::from(seconds),
                    }),
                    is_timed: left_s.is_some(),
                    is_first,
                    rank,
                    manifestation: causes,
                    repeats: (!is_first).then_some(causes),
                };
                assert_eq!(claim.is_granted(), expected, "{case}");
                claim.share = 0.0;
                assert!(!claim.is_granted(), "{case}");
            }
        }
    }
}
