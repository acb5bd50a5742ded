//! Finds what else the runs of one bug have in common.

use crate::{Sweep, bugs::Bug, plain::count};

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

impl Bug<'_> {
    /// Lists the kinds of violation that the runs have besides those that have an entry.
    pub(crate) fn other_violations(&self) -> Option<String> {
        let mut counts = std::collections::BTreeMap::new();
        for run in &self.runs {
            let listed = run.independent_violations();
            let first = run
                .violations()
                .filter(|it| !it.is_later && !listed.contains(it));
            let is_other = |kind: &String| !run.group().split('/').take(2).eq(kind.split('/'));
            let is_merged = |kind: &String| {
                self.merged
                    .iter()
                    .filter_map(Bug::finding)
                    .any(|it| it.violation() == *kind)
            };
            for kind in first
                .map(|it| it.violation())
                .filter(|it| is_other(it) && !is_merged(it))
            {
                *counts.entry(kind).or_default() += 1;
            }
        }
        let all = counts.iter();
        let all = all.map(|(kind, runs)| format!("{kind} ({})", count(*runs, "run")));
        (!counts.is_empty()).then(|| Vec::from_iter(all).join(", "))
    }
}

impl Sweep {
    /// Returns a fault kind that is markedly more common in the runs of `bug` than in the passing runs
    /// of the same scenario. If several qualify, returns the one that differs most.
    pub(crate) fn correlation(&self, bug: &Bug<'_>) -> Option<Correlation<'_>> {
        let (tally, mut failing) = (self.tally(&bug.example.scenario), bug.runs.clone());
        failing.retain(|run| run.scenario == bug.example.scenario);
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
