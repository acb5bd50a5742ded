//! Measures what a possible livelock costs, by comparing the nodes with their own earlier service.
//!
//! Nodes that work far harder than when they served their clients use up an allowance, which all waits
//! of a run share. The work after that is the overrun, which a sweep with a budget limits. It is no
//! evidence of a livelock, since a recovery can be as busy: only a missed deadline is.
//!
//! There are three kinds of work. The allowance for system calls is generous, because a healthy node
//! may poll while it waits. Those for bytes and for messages among the nodes are much smaller.

use crate::thresholds::{
    BUSY_RATE_FACTOR, BUSY_RATES_MIN, BUSY_REDO_FACTOR, BUSY_SAMPLE_MIN, BUSY_WORK_MIN,
    BUSY_WORK_PER_CLIENT_WORK, IDLE_WORK_PER_SECOND,
};
use squall_machine::Work;
use std::array::from_fn;

/// A number for all work of the nodes, one for their transfers, and one for their messages.
type Kinds = [f64; 3];

const TRANSFERS: usize = 1;

fn kinds(work: Work) -> Kinds {
    [work.of_nodes, work.of_transfers, work.messages].map(|it| it as f64)
}

#[derive(Default)]
pub(in crate::phases) struct Livelock {
    nodes: u32,
    /// The first report, which includes the setup phase.
    start: Work,
    latest: Work,
    /// The work at the last success before any fault, and at the last of all.
    calm: Work,
    served: Work,
    /// True if the latest report preceded all faults.
    was_calm: bool,
    /// The rates above which nodes are busy, what they have done beyond those, and its limit.
    rates: Kinds,
    excess: Kinds,
    allowances: Kinds,
    /// True while the run waits for the service to recover.
    pub(super) is_waiting: bool,
    /// All work of the run while the allowance was spent.
    overrun: u64,
}

impl Livelock {
    pub(in crate::phases) fn new(nodes: u32) -> Livelock {
        Livelock {
            nodes,
            ..Livelock::default()
        }
    }

    /// Returns the rates of work from the start until `end`, if that period is long enough.
    fn rates_until(&self, end: Work) -> Option<Kinds> {
        let time = end.elapsed.since(self.start.elapsed);
        let rate = |kind: usize| (kinds(end)[kind] - kinds(self.start)[kind]) / time.as_secs_f64();
        (time >= BUSY_SAMPLE_MIN).then(|| from_fn(rate))
    }

    pub(in crate::phases) fn begin_wait(&mut self) {
        self.is_waiting = true;
        // A livelock may have begun while the other nodes still served.
        let usual = self
            .rates_until(self.calm)
            .or(self.rates_until(self.served));
        let nodes = f64::from(self.nodes);
        self.rates = from_fn(|kind| match usual {
            Some(usual) => (usual[kind] * BUSY_RATE_FACTOR).max(BUSY_RATES_MIN[kind] * nodes),
            None => IDLE_WORK_PER_SECOND * nodes,
        });
        let served = kinds(self.served);
        self.allowances = from_fn(|kind| BUSY_WORK_MIN[kind] + BUSY_REDO_FACTOR * served[kind]);
    }

    pub(in crate::phases) fn end_wait(&mut self) {
        self.is_waiting = false;
    }

    pub(in crate::phases) fn overrun(&self) -> u64 {
        self.overrun
    }

    /// Restores the whole allowance.
    pub(in crate::phases) fn forgive(&mut self) {
        self.excess = Kinds::default();
    }

    /// `has_served` is true if an operation has succeeded since the last call, and `is_calm` if the
    /// run has had no fault.
    pub(in crate::phases) fn advance(&mut self, work: Work, has_served: bool, is_calm: bool) {
        let before = std::mem::replace(&mut self.latest, work);
        if before.total == 0 {
            (self.start, self.served) = (work, work);
        } else if self.is_waiting {
            if self.is_spent() {
                self.overrun += work.total - before.total;
            }
            self.add_excess(before, work);
        }
        let was_calm = std::mem::replace(&mut self.was_calm, is_calm);
        if has_served {
            self.served = work;
            // Reports follow the work, so a light service may have none shortly before its first fault.
            if is_calm || (was_calm && self.rates_until(self.calm).is_none()) {
                self.calm = work;
            }
        }
    }

    fn add_excess(&mut self, before: Work, work: Work) {
        let seconds = work.elapsed.since(before.elapsed).as_secs_f64();
        let of_clients = (work.total - before.total) - (work.of_nodes - before.of_nodes);
        let for_clients = of_clients * BUSY_WORK_PER_CLIENT_WORK;
        self.excess = from_fn(|kind| {
            let excused = if kind == TRANSFERS {
                0.0
            } else {
                for_clients as f64
            };
            let added =
                kinds(work)[kind] - kinds(before)[kind] - excused - self.rates[kind] * seconds;
            // With this bound, a few quiet seconds show that the nodes are no longer busy.
            let most = self.allowances[kind] + self.rates[kind];
            (self.excess[kind] + added).clamp(0.0, most)
        });
    }

    fn is_spent(&self) -> bool {
        self.excess
            .iter()
            .zip(self.allowances)
            .any(|(excess, allowance)| *excess > allowance)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const SECOND: u64 = 1_000_000_000;

    /// The calls, the transfers, the messages and the clients' calls in one second.
    type Rates = [u64; 4];

    const LIGHT: Rates = [2_000, 0, 200, 0];
    const CHATTER: Rates = [12_000, 0, 2_400, 0];

    /// One node is calm for 5 s, and serves under faults for 5 s. A wait follows.
    struct Run(Livelock, Work);

    impl Run {
        fn new(calm: Rates, faulty: Rates) -> Run {
            let mut run = Run(Livelock::new(1), Work::default());
            (0..5).for_each(|_| run.second(calm, true, true));
            (0..5).for_each(|_| run.second(faulty, true, false));
            run.0.begin_wait();
            run
        }

        fn second(&mut self, rates: Rates, has_served: bool, is_calm: bool) {
            let ([calls, transfers, messages, of_clients], work) = (rates, &mut self.1);
            work.of_transfers += transfers;
            work.messages += messages;
            work.of_nodes += calls + transfers;
            work.total += calls + transfers + of_clients;
            work.elapsed.0 += SECOND;
            self.0.advance(*work, has_served, is_calm);
        }

        /// Returns the second in which the allowance is spent.
        fn wait(&mut self, rates: impl Fn(u64) -> Rates) -> Option<u64> {
            (1..190).find(|second| {
                self.second(rates(*second), false, false);
                self.0.is_spent()
            })
        }
    }

    #[test]
    fn only_nodes_that_work_far_harder_than_when_they_served_spend_their_allowance() {
        let (heavy, bulk) = ([100_000, 0, 20_000, 0], [600, 600, 50, 0]);
        for (case, calm, faulty, waiting, expected) in [
            ("slow", LIGHT, LIGHT, [500, 0, 20, 0], None),
            ("always restless", heavy, heavy, heavy, None),
            (
                "heartbeats of a quiet service",
                [10, 0, 1, 0],
                [10, 0, 1, 0],
                [450, 0, 90, 0],
                None,
            ),
            (
                "a node that polls",
                LIGHT,
                LIGHT,
                [7_000, 0, 0, 0],
                Some(181),
            ),
            ("a livelock", LIGHT, LIGHT, CHATTER, Some(8)),
            ("a slow one", LIGHT, LIGHT, [3_000, 0, 900, 0], Some(29)),
            ("one that began earlier", LIGHT, CHATTER, CHATTER, Some(19)),
            ("large messages", LIGHT, LIGHT, bulk, Some(8)),
            ("large messages by design", bulk, bulk, bulk, None),
            (
                "clients that retry at once",
                LIGHT,
                LIGHT,
                [12_000, 0, 2_400, 1_000],
                None,
            ),
        ] {
            assert_eq!(Run::new(calm, faulty).wait(|_| waiting), expected, "{case}");
        }
        let redoes_all = |second| {
            if (20..24).contains(&second) {
                [500_000, 0, 100_000, 0]
            } else {
                LIGHT
            }
        };
        assert_eq!(Run::new(heavy, heavy).wait(redoes_all), None);
    }

    #[test]
    fn a_service_with_few_reports_is_not_compared_with_its_own_livelock() {
        let mut run = Run(Livelock::new(1), Work::default());
        run.second([128, 0, 0, 0], false, true);
        run.second([128, 0, 10, 0], true, false);
        (0..8).for_each(|_| run.second(CHATTER, true, false));
        run.0.begin_wait();
        assert!(run.wait(|_| CHATTER).is_some());
    }

    #[test]
    fn only_the_work_beyond_the_allowance_is_an_overrun() {
        let heavy = [100_000, 0, 20_000, 0];
        let mut restless = Run::new(heavy, heavy);
        assert_eq!((restless.wait(|_| heavy), restless.0.overrun()), (None, 0));
        // The allowance ends in the 8th second.
        let mut busy = Run::new(LIGHT, LIGHT);
        (0..10).for_each(|_| busy.second(CHATTER, false, false));
        assert_eq!(busy.0.overrun(), 2 * CHATTER[0]);
        busy.0.end_wait();
        busy.second(CHATTER, false, false);
        assert_eq!(busy.0.overrun(), 2 * CHATTER[0], "only waits count");
    }
}
