//! Counts the crash points at which a sweep's faults took effect.

use crate::{Sweep, plain::count};
use serde::Serialize;

/// The most missed points that a readable report lists.
const LISTED_MAX: usize = 20;

/// The coverage of one scenario's crash points.
#[derive(Serialize)]
pub(crate) struct CrashCoverage<'s> {
    pub(crate) total: usize,
    /// The number of points that had a crash with every state.
    covered: usize,
    states: usize,
    pub(crate) missed: Vec<MissedPoint<'s>>,
}

#[derive(Serialize)]
pub(crate) struct MissedPoint<'s> {
    point: &'s str,
    states_covered: usize,
}

impl CrashCoverage<'_> {
    pub(crate) fn summary(&self) -> String {
        let (points, states) = (
            count(self.total as u64, "crash point"),
            count(self.states as u64, "state"),
        );
        format!("covered {} of {points}, {states} each", self.covered)
    }

    fn missed_lines(&self) -> Vec<String> {
        let listed = self.missed.iter().take(LISTED_MAX).map(|it| {
            format!(
                "{} of {} states: {}",
                it.states_covered, self.states, it.point
            )
        });
        let more = self.missed.len().saturating_sub(LISTED_MAX);
        listed
            .chain((more > 0).then(|| format!("and {more} more")))
            .collect()
    }
}

impl Sweep {
    pub(crate) fn crash_coverage(&self, scenario: &str) -> Option<CrashCoverage<'_>> {
        let (points, tally) = (
            self.context.crash_points.get(scenario)?,
            self.tally(scenario),
        );
        let missed = Vec::from_iter(points.iter().filter_map(|(point, ids)| {
            let states_covered = ids.iter().filter(|id| tally.fault_took_effect(id)).count();
            (states_covered < ids.len()).then_some(MissedPoint {
                point,
                states_covered,
            })
        }));
        Some(CrashCoverage {
            total: points.len(),
            covered: points.len() - missed.len(),
            states: points.first().map_or(0, |(_, ids)| ids.len()),
            missed,
        })
    }

    /// Returns the number of crash points of `scenario` that had a crash with every state, and the number
    /// of all of them.
    pub fn covered_crash_points(&self, scenario: &str) -> Option<(usize, usize)> {
        self.crash_coverage(scenario)
            .map(|it| (it.covered, it.total))
    }

    /// Returns the selected scenarios that have crash points, and their coverage.
    pub(crate) fn crash_coverages(&self) -> impl Iterator<Item = (&str, CrashCoverage<'_>)> {
        let names = self
            .selected
            .iter()
            .filter(|it| it.canary.is_none())
            .map(|it| it.scenario.as_str());
        names.filter_map(|name| Some((name, self.crash_coverage(name)?)))
    }

    /// Returns a heading and the missed points for each scenario. The texts are untrusted.
    pub(crate) fn crash_sections(&self) -> impl Iterator<Item = (String, Vec<String>)> {
        self.crash_coverages()
            .map(|(name, it)| (format!("{name}: {}", it.summary()), it.missed_lines()))
    }
}
