//! Decides from a run's work and its successes whether it has reached a limit.

use crate::thresholds::{IDLE_WORK_PER_SECOND, SERVING_WORK_PER_SECOND, STALLED_WORK_MAX};
use squall_machine::Work;
use std::time::Duration;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum State {
    Normal,
    /// The run must end.
    Exhausted,
}

/// The work beyond a steady rate.
#[derive(Default)]
struct Excess {
    amount: f64,
    per_second: f64,
    limit: f64,
}

impl Excess {
    /// Returns true once the limit is exceeded.
    fn add(&mut self, work: u64, seconds: f64) -> bool {
        self.amount = (self.amount + work as f64 - self.per_second * seconds).max(0.0);
        self.amount > self.limit
    }
}

#[derive(Default)]
pub(super) struct Meter {
    latest: Work,
    /// The work since the last success.
    stalled: Excess,
    /// The work since the setup phase.
    whole: Excess,
    factor: f64,
    /// True once `whole` has needed the part of its limit that the plan's duration adds.
    pub(super) depends_on_duration: bool,
}

impl Meter {
    /// `duration` is that of the plan, and `factor` scales the limits at which the run ends.
    pub(super) fn new(nodes: u32, duration: Duration, factor: f64) -> Meter {
        let excess = || Excess {
            amount: 0.0,
            per_second: IDLE_WORK_PER_SECOND * f64::from(nodes),
            limit: STALLED_WORK_MAX * factor,
        };
        let mut meter = Meter {
            stalled: excess(),
            whole: excess(),
            factor,
            ..Meter::default()
        };
        meter.set_duration(duration);
        meter
    }

    pub(super) fn set_duration(&mut self, duration: Duration) {
        let serving = SERVING_WORK_PER_SECOND * duration.as_secs_f64();
        self.whole.limit = (STALLED_WORK_MAX + serving) * self.factor;
    }

    /// `has_served` is true if an operation has succeeded since the last call.
    pub(super) fn advance(&mut self, work: Work, has_served: bool) -> State {
        let before = std::mem::replace(&mut self.latest, work);
        let seconds = work.elapsed.since(before.elapsed).as_secs_f64();
        // The first report includes the setup phase.
        if before.total > 0 && self.whole.add(work.total - before.total, seconds) {
            return State::Exhausted;
        }
        self.depends_on_duration |= self.whole.amount > self.stalled.limit;
        if has_served || before.total == 0 {
            self.stalled.amount = 0.0;
        } else if self.stalled.add(work.total - before.total, seconds) {
            return State::Exhausted;
        }
        State::Normal
    }
}

#[cfg(test)]
mod tests {
    use super::{State::*, *};

    #[test]
    fn a_run_that_serves_gets_more_work_than_one_that_does_not() {
        const SECOND: u64 = 1_000_000_000;
        // One node serves for 10 s, and then not for some seconds.
        for (case, serving, of_node, of_clients, seconds, expected) in [
            ("slow", 5_000, 500, 0, 3_600, Normal),
            ("always restless", 50_000, 50_000, 0, 190, Normal),
            ("a heavy recovery in time", 5_000, 500_000, 0, 10, Normal),
            (
                "a late recovery that redoes all work",
                100_000,
                500_000,
                0,
                14,
                Normal,
            ),
            ("busy clients", 5_000, 500, 40_000, 190, Normal),
            ("a spinning client", 5_000, 500, 500_000, 21, Exhausted),
            ("a heavy run that serves", 1_500_000, 0, 0, 1, Normal),
            ("an excessive one", 5_000_000, 0, 0, 0, Exhausted),
        ] {
            let mut meter = Meter::new(1, Duration::from_secs(100), 1.0);
            let (mut work, mut state) = (Work::default(), Normal);
            for second in 0..10 + seconds {
                let own = if second < 10 { serving } else { of_node };
                work.of_nodes += own;
                work.total += own + of_clients;
                work.elapsed.0 += SECOND;
                state = meter.advance(work, second < 10);
            }
            assert_eq!(state, expected, "{case}");
        }
    }
}
