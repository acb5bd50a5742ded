//! Decides whether a sweep can afford another experiment on a cause.

use crate::lab::account::{Account, Purpose};

/// The CPU-seconds to which a sweep without a time budget may bring the experiments on a manifestation
/// once its search has ended. This also limits the test of whether one run has a known failure.
pub(super) const FINISH_S: f64 = 60.0;

/// The number of manifestations that get this time. Further ones are tested while all causes together have
/// taken less than [`CHEAP_S`].
const MANIFESTATIONS_MAX: usize = 5;
const CHEAP_S: f64 = 30.0;

/// The part of that time, over all manifestations, for failures that may only repeat a bug.
const REPEATS_S: f64 = 30.0;

/// The share of the time that other work may take before it reduces the share of causes.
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
pub(crate) struct TimeBudget {
    pub(crate) length_ms: u64,
    /// Its end, in milliseconds since the Unix epoch.
    pub(crate) deadline: u64,
    pub(crate) jobs: usize,
}

/// A request for an experiment, with all that decides it.
#[derive(Clone, Copy)]
pub(super) struct Claim {
    pub(super) stage: Stage,
    pub(super) account: Account,
    /// The share of the time that causes may take.
    pub(super) share: f64,
    /// The whole and the remaining time budget of all jobs, in seconds.
    pub(super) budget_s: Option<(f64, f64)>,
    /// True if no failure with this manifestation has a cause yet.
    pub(super) is_first: bool,
    /// The number of manifestations that were tested before this one.
    pub(super) rank: usize,
    /// The CPU-seconds of the experiments on this manifestation.
    pub(super) manifestation_s: f64,
    /// If the failure may be a repeat, the CPU-seconds of all tests for repeats.
    pub(super) repeats_s: Option<f64>,
}

impl Claim {
    pub(super) fn is_granted(&self) -> bool {
        let (total_s, causes_s) = (self.account.total_s(), self.account.of(Purpose::Causes));
        let is_in_share = causes_s < self.share * total_s;
        let spares_search =
            total_s - self.account.of(Purpose::Search) < (self.share + OVERHEAD) * total_s;
        // Repeats get half of the share, so that a later bug is still tested.
        let is_modest = |extra_s| {
            self.repeats_s
                .is_none_or(|it| it < extra_s + self.share * total_s / 2.0)
        };
        let is_earned = is_in_share && spares_search && is_modest(0.0);
        let has_floor = (self.rank < MANIFESTATIONS_MAX || causes_s < CHEAP_S)
            && self.manifestation_s < FINISH_S;
        match (self.stage, self.budget_s) {
            _ if self.share == 0.0 => false,
            (_, Some((_, left_s))) if left_s <= 0.0 => false,
            (Stage::Searching, None) => is_earned,
            // Nothing may follow a time budget, so its last part finishes the causes.
            (Stage::Searching, Some((all_s, left_s))) => {
                is_earned || (self.is_first && causes_s + left_s < (self.share + OVERHEAD) * all_s)
            }
            (Stage::Finishing, Some((all_s, _))) => {
                causes_s < self.share * all_s && is_modest(REPEATS_S)
            }
            (Stage::Finishing, None) => (is_in_share || has_floor) && is_modest(REPEATS_S),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::{Stage::*, *};

    #[test]
    fn causes_get_their_share_of_the_time_so_far_and_a_limited_finish() {
        // The seconds are those of the search, the calibration and the causes. A budget has 100.
        #[rustfmt::skip]
        let cases = [
            ("an early failure waits", Searching, [1, 5, 0], None, true, 0, false),
            ("the search has earned it", Searching, [80, 0, 20], None, true, 0, true),
            ("the share is used", Searching, [74, 0, 26], None, true, 0, false),
            ("the calibration counts", Searching, [70, 20, 10], None, true, 0, false),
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
            let ([search_s, calibration_s, manifestation_s], mut account) =
                (seconds.map(f64::from), Account::default());
            account.charge(Purpose::Search, search_s);
            account.charge(Purpose::Calibration, calibration_s);
            account.charge(Purpose::Causes, manifestation_s);
            let (budget_s, repeats_s) = (
                left_s.map(|it| (100.0, f64::from(it))),
                (!is_first).then_some(manifestation_s),
            );
            let claim = Claim {
                stage,
                account,
                share: 0.25,
                budget_s,
                is_first,
                rank,
                manifestation_s,
                repeats_s,
            };
            assert_eq!(claim.is_granted(), expected, "{case}");
            assert!(
                !Claim {
                    share: 0.0,
                    ..claim
                }
                .is_granted(),
                "{case}"
            );
        }
    }
}
