//! Measures the margin of a failure that needs only one thread to be late.

use super::{bench::Bench, faults::Reduction, signature::replaced};
use crate::lab::series::Halt;
use std::time::Duration;

/// The steps within a power of ten. A finer result would only reflect the timing of one run.
const STEPS: [u64; 10] = [10, 12, 15, 20, 25, 30, 40, 50, 60, 80];

/// Returns the round times from 10 µs up to `limit`, which is not included.
fn round_times(limit: Duration) -> Vec<Duration> {
    let all = (0..10).flat_map(|power| STEPS.map(|step| step * 10_u64.pow(power)));
    let all = all.map(Duration::from_micros);
    all.take_while(|wait| *wait < limit).collect()
}

/// Returns the `wait` of the plan's only hold, if that is its only fault.
fn only_wait(reduction: &Reduction) -> Option<Duration> {
    let [fault] = &reduction.plan.faults[..] else {
        return None;
    };
    match fault.fault.planned()?.preemption()?.holds()? {
        [only] => only.wait,
        _ => None,
    }
}

/// Returns the shortest time that was found to be enough for the only hold of a reduced plan.
///
/// The plan keeps its own time, so that a slightly wider margin does not pass for a fix.
pub(super) fn shortest(
    bench: &mut Bench<'_>,
    reduction: &Reduction,
) -> Result<Option<Duration>, Halt> {
    let Some(mut enough) = only_wait(reduction).filter(|_| reduction.has_shortest_schedule) else {
        return Ok(None);
    };
    let times = round_times(enough);
    let mut open = &times[..];
    while let (shorter, [middle, longer @ ..]) = open.split_at(open.len() / 2) {
        let Some(plan) = replaced(&reduction.plan, |fault| fault.fault.with_wait(*middle)) else {
            return Ok(None);
        };
        if bench.fails(plan)? {
            enough = *middle;
            open = shorter;
        } else {
            open = longer
        }
    }
    Ok(Some(enough))
}
