//! Leaves out some of a swarm's faults, so that the cluster serves requests for a share of the run
//! (`swarm.fault_free`).

use crate::{
    model::PlannedStart,
    strategy::Occurrence,
    values::{Probability, Span, span},
};
use squall_history::stream;
use std::time::Duration;

/// Returns the period in which a timed fault disrupts the network, a process or a disk, in a run
/// that ends at `end`.
pub(super) fn disrupted_period(occurrence: &Occurrence, end: Duration) -> Option<Span> {
    let PlannedStart::At(min) = occurrence.start else {
        return None;
    };
    let max = if occurrence.fault.written().facts().stays_down {
        end
    } else {
        end.min(min + occurrence.fault.max_duration())
    };
    occurrence
        .fault
        .info()
        .family
        .causes_outages()
        .then_some(span(min, max))
}

/// Returns, for each fault, whether to keep it. The `periods` of the kept faults leave at least
/// `share` of `duration` uncovered.
pub(super) fn select(
    periods: &[Option<Span>],
    share: Probability,
    duration: Duration,
    seed: u64,
) -> Vec<bool> {
    let mut keep = vec![true; periods.len()];
    if share.numerator == 0 {
        return keep;
    }
    let limit = duration - duration * share.numerator / share.denominator;
    let mut order: Vec<usize> = (0..periods.len()).collect();
    stream(seed, "swarm fault-free").shuffle(&mut order);
    // These periods are disjoint.
    let mut covered: Vec<Span> = Vec::new();
    for (i, mut merged) in order.into_iter().filter_map(|i| Some((i, periods[i]?))) {
        let (touching, mut all): (Vec<Span>, Vec<Span>) = covered
            .iter()
            .partition(|other| other.min <= merged.max && merged.min <= other.max);
        for other in touching {
            merged = span(merged.min.min(other.min), merged.max.max(other.max));
        }
        all.push(merged);
        keep[i] = all.iter().map(|span| span.max - span.min).sum::<Duration>() <= limit;
        if keep[i] {
            covered = all;
        }
    }
    keep
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn overlapping_faults_count_once() {
        let periods = [(0, 4_000), (1_000, 3_000), (6_000, 10_000)];
        let mut periods = periods
            .map(|(min, max)| Some(Span::millis(min, max)))
            .to_vec();
        periods.push(None);
        let mut outcomes: Vec<Vec<bool>> = (0..50)
            .map(|seed| {
                select(
                    &periods,
                    Probability::percent(50),
                    Duration::from_secs(10),
                    seed,
                )
            })
            .collect();
        outcomes.sort();
        outcomes.dedup();
        assert_eq!(
            outcomes,
            [[false, false, true, true], [true, true, false, true]]
        );
    }
}
