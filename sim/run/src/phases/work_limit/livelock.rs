//! Tells a livelock from a slow recovery, by comparing the nodes with their own earlier service.
//!
//! Waiting is cheap for a service that waits too, so it gets all of its time. One that works far harder
//! than when it served its clients, and still does not recover, uses up an allowance. All waits of a
//! run share it. Transfers have their own, because a loop that repeats large messages makes few calls.

use crate::thresholds::{
    BUSY_RATE_FACTOR, BUSY_RATES_MIN, BUSY_REDO_FACTOR, BUSY_SAMPLE_MIN, BUSY_WORK_MIN,
    BUSY_WORK_PER_CLIENT_WORK, IDLE_WORK_PER_SECOND,
};
use squall_history::SimTime;
use squall_machine::internal::Work;

/// Returns all work of the nodes, and that of their transfers.
fn kinds(work: Work) -> [f64; 2] {
    [work.of_nodes as f64, work.of_transfers as f64]
}

/// A wait for the service.
#[derive(Clone, Copy)]
struct Wait {
    /// The earliest time at which it may be cut short.
    earliest: SimTime,
    /// The time from which the clients are thinned out.
    due: SimTime,
    /// For each kind of work, the rate above which nodes are busy, and their allowance.
    rates: [f64; 2],
    allowances: [f64; 2],
}

#[derive(Default)]
pub(super) struct Livelock {
    nodes: u32,
    /// The first report, which includes the setup phase.
    start: Work,
    latest: Work,
    /// The work at the last success before any fault, and at the last of all.
    calm: Work,
    served: Work,
    /// The work of each kind that the nodes have done in waits, beyond their rates.
    excess: [f64; 2],
    wait: Option<Wait>,
}

impl Livelock {
    pub(super) fn new(nodes: u32) -> Livelock {
        Livelock {
            nodes,
            ..Livelock::default()
        }
    }

    /// Returns the rates of work from the start until `end`, if that period is long enough.
    fn rates_until(&self, end: Work) -> Option<[f64; 2]> {
        let time = end.elapsed.since(self.start.elapsed);
        let rate = |kind: usize| (kinds(end)[kind] - kinds(self.start)[kind]) / time.as_secs_f64();
        (time >= BUSY_SAMPLE_MIN).then(|| [0, 1].map(rate))
    }

    pub(super) fn begin_wait(&mut self, earliest: SimTime, due: SimTime) {
        // A livelock may have begun while the other nodes still served.
        let usual = self
            .rates_until(self.calm)
            .or(self.rates_until(self.served));
        let nodes = f64::from(self.nodes);
        let rate = |kind: usize| match usual {
            Some(usual) => (usual[kind] * BUSY_RATE_FACTOR).max(BUSY_RATES_MIN[kind] * nodes),
            None => IDLE_WORK_PER_SECOND * nodes,
        };
        let allowance =
            |kind: usize| BUSY_WORK_MIN[kind] + BUSY_REDO_FACTOR * kinds(self.served)[kind];
        self.wait = Some(Wait {
            earliest,
            due,
            rates: [0, 1].map(rate),
            allowances: [0, 1].map(allowance),
        });
    }

    pub(super) fn end_wait(&mut self) {
        self.wait = None;
    }

    /// Restores the whole allowance.
    pub(super) fn forgive(&mut self) {
        self.excess = [0.0; 2];
    }

    /// `has_served` is true if an operation has succeeded since the last call, and `is_calm` if the
    /// run has had no fault.
    pub(super) fn advance(&mut self, work: Work, has_served: bool, is_calm: bool) {
        let before = std::mem::replace(&mut self.latest, work);
        if before.total == 0 {
            (self.start, self.served) = (work, work);
        } else if let Some(wait) = self.wait {
            let seconds = work.elapsed.since(before.elapsed).as_secs_f64();
            let mut added = [0, 1].map(|kind| kinds(work)[kind] - kinds(before)[kind]);
            if work.elapsed < wait.due {
                let of_clients = (work.total - before.total) - (work.of_nodes - before.of_nodes);
                added[0] -= (of_clients * BUSY_WORK_PER_CLIENT_WORK) as f64;
            }
            let excess = |kind: usize| self.excess[kind] + added[kind] - wait.rates[kind] * seconds;
            self.excess = [0, 1].map(|kind| excess(kind).max(0.0));
        }
        if has_served {
            self.served = work;
            if is_calm {
                self.calm = work;
            }
        }
    }

    /// Returns whether the current wait should end.
    pub(super) fn is_shown(&self) -> bool {
        self.wait.is_some_and(|wait| {
            let is_spent = |kind: usize| self.excess[kind] > wait.allowances[kind];
            self.latest.elapsed >= wait.earliest && (is_spent(0) || is_spent(1))
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const SECOND: u64 = 1_000_000_000;

    /// The calls, the transfers and the clients' calls in one second.
    type Rates = (u64, u64, u64);

    /// One node is calm for 5 s, and serves under faults for 5 s. Returns the second of the wait in
    /// which it is cut short. That may happen after 10 s, and the load is thinned after 60.
    fn cut_after(calm: Rates, faulty: Rates, waiting: impl Fn(u64) -> Rates) -> Option<u64> {
        let (mut livelock, mut work) = (Livelock::new(1), Work::default());
        for second in 0..200 {
            if second == 10 {
                livelock.begin_wait(SimTime(20 * SECOND), SimTime(70 * SECOND));
            }
            let (calls, transfers, of_clients) = match second {
                0..5 => calm,
                5..10 => faulty,
                _ => waiting(second - 10),
            };
            work.of_transfers += transfers;
            work.of_nodes += calls + transfers;
            work.total += calls + transfers + of_clients;
            work.elapsed.0 += SECOND;
            livelock.advance(work, second < 10, second < 5);
            if livelock.is_shown() {
                return Some(second - 9);
            }
        }
        None
    }

    #[test]
    fn only_nodes_that_work_far_harder_than_when_they_served_are_cut_short() {
        let (light, heavy) = ((2_000, 0, 0), (100_000, 0, 0));
        for (case, calm, faulty, waiting, expected) in [
            ("slow", light, light, (500, 0, 0), None),
            ("always restless", heavy, heavy, heavy, None),
            (
                "heartbeats of a quiet service",
                (10, 0, 0),
                (10, 0, 0),
                (450, 0, 0),
                None,
            ),
            ("a livelock", light, light, (12_000, 0, 0), Some(12)),
            (
                "a fast one gets the least time",
                light,
                light,
                heavy,
                Some(10),
            ),
            (
                "one that began earlier",
                light,
                (12_000, 0, 0),
                (12_000, 0, 0),
                Some(24),
            ),
            ("large messages", light, light, (600, 600, 0), Some(10)),
            (
                "large messages by design",
                (600, 600, 0),
                (600, 600, 0),
                (600, 600, 0),
                None,
            ),
            (
                "clients that retry at once",
                light,
                light,
                (12_000, 0, 1_000),
                Some(71),
            ),
        ] {
            assert_eq!(cut_after(calm, faulty, |_| waiting), expected, "{case}");
        }
        let redoes_all = |second| {
            if (20..24).contains(&second) {
                (500_000, 0, 0)
            } else {
                light
            }
        };
        assert_eq!(cut_after(heavy, heavy, redoes_all), None);
    }
}
