//! Finds out whether processes that share pages use more memory than a limit.
//!
//! The sum of their resident sizes is cheap, but counts a page once for each frozen simulation that has
//! it. The exact sum walks every page table, and can cost as much as a run. It is therefore kept, and
//! the whole resident size of each process that has run since is added to it.

use squall_machine::platform::{self, Platform};
use std::{collections::BTreeMap, time::Duration};

/// The latest exact measurement of one group of processes.
#[derive(Default)]
pub(super) struct Gauge {
    exact: u64,
    /// The resident bytes and the CPU time that each process had then.
    states: BTreeMap<u32, (u64, Option<Duration>)>,
}

impl Gauge {
    /// Returns an upper bound on the bytes that `processes` use. One above `limit` is exact.
    pub(super) fn read(&mut self, processes: &[u32], limit: u64) -> u64 {
        self.read_from(platform::current(), processes, limit)
    }

    fn read_from(&mut self, platform: &dyn Platform, processes: &[u32], limit: u64) -> u64 {
        let size = |pid: &u32| Some((*pid, platform.resident_bytes(*pid)?));
        let sizes = Vec::from_iter(processes.iter().filter_map(size));
        let resident = sizes.iter().map(|(_, size)| size).sum();
        if resident <= limit {
            return resident;
        }
        let with_time = |(pid, size)| (pid, (size, platform.cpu_time(pid)));
        let states = BTreeMap::from_iter(sizes.into_iter().map(with_time));
        let active = states
            .iter()
            .filter(|(pid, state)| self.states.get(pid) != Some(state));
        let bound = self.exact + active.map(|(_, (size, _))| size).sum::<u64>();
        if bound <= limit {
            return bound;
        }
        let share = |pid: &u32| platform.proportional_bytes(*pid);
        let exact = processes.iter().filter_map(share).sum();
        *self = Gauge { exact, states };
        exact
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Processes of 40 resident bytes, with these CPU-seconds and this share each.
    struct Processes<'a>(&'a [u64], u64);

    impl Platform for Processes<'_> {
        fn resident_bytes(&self, _: u32) -> Option<u64> {
            Some(40)
        }

        fn proportional_bytes(&self, _: u32) -> Option<u64> {
            Some(self.1)
        }

        fn cpu_time(&self, pid: u32) -> Option<Duration> {
            Some(Duration::from_secs(self.0[pid as usize]))
        }
    }

    #[test]
    fn the_exact_sum_is_taken_only_if_the_limit_may_have_been_passed() {
        let mut gauge = Gauge::default();
        for (case, times, share, expected) in [
            ("few processes", &[0, 0][..], 20, 80),
            ("a further copy", &[0, 0, 0], 15, 45),
            ("nothing has run", &[0, 0, 0], 1, 45),
            ("a new process counts in full", &[0, 0, 0, 0], 1, 85),
            ("so does one that may have written", &[0, 0, 1], 1, 85),
            ("two have written to all their pages", &[0, 1, 1], 40, 120),
            ("an excess is measured again", &[0, 1, 1], 30, 90),
        ] {
            let pids = Vec::from_iter(0..times.len() as u32);
            assert_eq!(
                gauge.read_from(&Processes(times, share), &pids, 100),
                expected,
                "{case}"
            );
        }
    }
}
