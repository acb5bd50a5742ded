//! Finds out whether processes that share pages use more memory than a limit.
//!
//! The sum of their resident sizes is cheap, but counts a page once for each frozen simulation that has
//! it. The exact sum walks every page table, and can cost as much as a run. It is therefore kept, and
//! what has become resident since is added to it.

use crate::clock::unix_ms;
use squall_machine::platform;
use std::collections::BTreeMap;

/// The milliseconds for which an exact sum is kept. A write to a shared page takes memory, but changes
/// no resident size.
const AGE_MAX_MS: u64 = 10_000;

/// The resident bytes of each process.
type Sizes = BTreeMap<u32, u64>;

/// The latest exact measurement of one group of processes.
#[derive(Default)]
pub(super) struct Gauge {
    exact: u64,
    resident: Sizes,
    at_ms: u64,
}

impl Gauge {
    /// Returns an upper bound on the bytes that `processes` use. One above `limit` is exact.
    pub(super) fn read(&mut self, processes: &[u32], limit: u64) -> u64 {
        let platform = platform::current();
        let size = |pid: &u32| Some((*pid, platform.resident_bytes(*pid)?));
        let share = |pid: &u32| platform.proportional_bytes(*pid);
        let exact = || processes.iter().filter_map(share).sum();
        let resident = processes.iter().filter_map(size).collect();
        self.read_with(resident, limit, unix_ms(), exact)
    }

    fn read_with(
        &mut self,
        resident: Sizes,
        limit: u64,
        now_ms: u64,
        exact: impl Fn() -> u64,
    ) -> u64 {
        let mut bound = resident.values().sum::<u64>();
        if now_ms.abs_diff(self.at_ms) < AGE_MAX_MS {
            let growth = |(pid, size): (&u32, &u64)| {
                size.saturating_sub(self.resident.get(pid).copied().unwrap_or(0))
            };
            bound = bound.min(self.exact + resident.iter().map(growth).sum::<u64>());
        }
        if bound <= limit {
            return bound;
        }
        *self = Gauge {
            exact: exact(),
            resident,
            at_ms: now_ms,
        };
        self.exact
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_exact_sum_is_taken_only_if_the_limit_may_have_been_passed() {
        let mut gauge = Gauge::default();
        // The limit is 100. A reading that equals the exact sum has taken it.
        for (case, now_s, resident, exact, expected) in [
            ("few processes", 100, &[(1, 40), (2, 40)][..], 45, 80),
            ("a further copy", 101, &[(1, 40), (2, 40), (3, 40)], 50, 50),
            (
                "a new process counts in full",
                102,
                &[(1, 40), (2, 40), (3, 40), (4, 40)],
                55,
                90,
            ),
            (
                "an exit hides no growth",
                103,
                &[(1, 40), (2, 95)],
                105,
                105,
            ),
            (
                "an excess is measured again",
                104,
                &[(1, 40), (2, 95)],
                96,
                96,
            ),
            ("nothing has changed", 105, &[(1, 40), (2, 95)], 97, 96),
            (
                "shared pages were written",
                114,
                &[(1, 40), (2, 95)],
                135,
                135,
            ),
        ] {
            let resident = resident.iter().copied().collect();
            assert_eq!(
                gauge.read_with(resident, 100, now_s * 1_000, || exact),
                expected,
                "{case}"
            );
        }
    }
}
