//! Draws the `preempt` fault of a swarm for a test program. A test may end within a millisecond, so
//! one fault covers the whole run.

use crate::{
    faults::Fault,
    model::Scenario,
    snippet::{fault, time_text},
};
use squall_history::stream;
use std::time::Duration;

const PLACES: [&str; 6] = [
    "locks",
    "locks, atomics, coverage",
    "locks, atomics, coverage",
    "locks, atomics, calls",
    "stores",
    "locks, atomics, stores, calls, coverage",
];
/// The ratios between the system file's `max_stall` and a run's longest stall. A run can afford more
/// stalls if they are short.
const DIVISORS: [u32; 4] = [1, 8, 32, 80];
/// With one CPU, few runtimes run a second thread during a stall.
const CPUS: [u32; 8] = [1, 2, 2, 2, 4, 4, 4, 8];

/// Returns `None` unless the system is a test program.
pub(crate) fn draw_preemption(plan: &Scenario, seed: u64) -> Option<Box<dyn Fault>> {
    let limit = plan.profile.binary.as_ref()?.test_stall?;
    let mut rng = stream(seed, "test stalls");
    let (places, longest) = (*rng.pick(&PLACES), limit / *rng.pick(&DIVISORS));
    let [least, most, duration] =
        [longest / 8, longest, plan.duration].map(|it| time_text(it.max(Duration::from_micros(1))));
    let arguments = format!("target: all, at: [{places}], stall: {least}..{most}, for: {duration}");
    Some(fault(plan, "at: 0s", "preempt", &arguments).fault)
}

/// Draws the number of CPUs of a test program, unless the scenario states it.
pub(crate) fn draw_cpus(plan: &mut Scenario, seed: u64) {
    if plan.runs_test() && plan.cpus.is_none() {
        plan.cpus = Some(*stream(seed, "test cpus").pick(&CPUS));
    }
}
