//! Finds what else the runs of one group of failures have in common.

use crate::{FailureGroup, Sweep};

/// A fault kind that is markedly more common in the failing runs of a scenario than in its passing
/// runs.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Correlation<'s> {
    pub(crate) kind: &'s str,
    /// The number of runs with this failure in which the fault kind fired, and the total number of
    /// runs with this failure.
    pub(crate) failing: (usize, usize),
    /// The number of passing runs in which the fault kind fired, and the total number of passing
    /// runs.
    pub(crate) passing: (usize, usize),
}

impl Sweep {
    /// Returns the kinds of violation that occur in the runs of `group` besides the group's own
    /// kind, as (`CHECKER/KIND`, number of runs).
    pub(crate) fn other_violations(&self, group: &FailureGroup<'_>) -> Vec<(&str, u64)> {
        let mut counts = std::collections::BTreeMap::new();
        for record in self
            .failures()
            .into_iter()
            .filter(|record| record.group() == group.fingerprint)
        {
            let is_other =
                |kind: &&String| !group.fingerprint.split('/').take(2).eq(kind.split('/'));
            record
                .broken
                .keys()
                .filter(is_other)
                .for_each(|kind| *counts.entry(kind.as_str()).or_default() += 1);
        }
        counts.into_iter().collect()
    }

    /// Returns a fault kind that is markedly more common in the failed runs of `group` than in the
    /// passing runs of the same scenario. If several qualify, returns the one that differs most.
    pub(crate) fn correlation(&self, group: &FailureGroup<'_>) -> Option<Correlation<'_>> {
        let tally = self.tally(&group.cheapest.scenario);
        let failing: Vec<_> = tally
            .full_results()
            .filter(|record| record.group() == group.fingerprint)
            .collect();
        let passed = tally.len() - tally.full_results().count();
        if failing.len() < 3 || passed < 3 {
            return None;
        }
        let correlations = tally.faults.iter().map(|(kind, seen)| {
            let in_failing = failing
                .iter()
                .filter(|record| record.faults.contains_key(kind))
                .count();
            let in_passing = (seen.runs as usize).saturating_sub(
                tally
                    .full_results()
                    .filter(|record| record.faults.contains_key(kind))
                    .count(),
            );
            Correlation {
                kind,
                failing: (in_failing, failing.len()),
                passing: (in_passing, passed),
            }
        });
        let percent = |(some, all): (usize, usize)| some * 100 / all;
        let margin = |correlation: &Correlation<'_>| {
            percent(correlation.failing).saturating_sub(percent(correlation.passing))
        };
        correlations
            .filter(|correlation| percent(correlation.failing) >= 90 && margin(correlation) >= 50)
            .max_by_key(margin)
    }
}

impl std::fmt::Display for Correlation<'_> {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let Correlation {
            kind,
            failing,
            passing,
        } = self;
        write!(
            f,
            "`{kind}` fired in {} of {} runs with this failure, and in {} of {} passing runs",
            failing.0, failing.1, passing.0, passing.1
        )
    }
}
