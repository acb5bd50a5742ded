//! The parts of a sweep's reports that describe its reach, its crash points and its assertions.

use super::{GoalKind, is_command, layers::Meetings};
use crate::{
    SelectedScenario, Sweep,
    plain::{count, flat},
};
use serde_json::{Value, json};
use squall_history::assertions::{AssertionSummary, Facts, Property, quote};
use std::collections::{BTreeMap, BTreeSet};

/// The most names that a line about a scenario's reach lists. The JSON output has all of them.
const NAMES_MAX: usize = 8;

/// The most missed crash points that a readable report lists.
const POINTS_MAX: usize = 20;

/// The rows of a scenario's reach, each with its key in JSON and its label in text.
const REACH: [(&str, &str); 6] = [
    ("triggers", "triggers that never fired"),
    ("sites", "file sites without a fault"),
    ("faults", "faults that never had an effect"),
    ("commands", "commands that never exited with 0"),
    ("operations", "operations that never succeeded"),
    ("situations", "never observed"),
];

/// The work of one scenario's runs, and the goals that none reached.
pub(crate) struct Unreached<'s> {
    pub(crate) scenario: &'s str,
    median_writes: u64,
    median_faults: u64,
    /// The combinations of a site and a fault that were tried, and all of them.
    tried: usize,
    combinations: u64,
    meetings: &'s Meetings,
    /// The sorted names, for each row of [`REACH`].
    names: [Vec<&'s str>; REACH.len()],
}

impl Unreached<'_> {
    /// Returns the medians, followed by a line for each kind of goal that was not reached.
    pub(crate) fn lines(&self) -> Vec<String> {
        let writes = count(self.median_writes, "acknowledged write");
        let faults = count(self.median_faults, "fault");
        let mut lines = vec![format!("the median run has {writes} and {faults}")];
        if self.combinations > 0 {
            let (tried, all) = (self.tried, count(self.combinations, "combination"));
            lines.push(format!("tried {tried} of {all} of a site and a fault"));
        }
        lines.extend(self.meetings.lines());
        for ((_, label), names) in REACH.iter().zip(&self.names) {
            let listed = flat(&names[..names.len().min(NAMES_MAX)].join(", "));
            match names.len() {
                0 => {}
                1..=NAMES_MAX => lines.push(format!("{label}: {listed}")),
                all => lines.push(format!("{label}: {listed} and {} more", all - NAMES_MAX)),
            }
        }
        lines
    }

    pub(crate) fn to_json(&self) -> Value {
        let mut all = json!({ "scenario": self.scenario });
        all["median_writes"] = self.median_writes.into();
        all["median_faults"] = self.median_faults.into();
        if self.combinations > 0 {
            all["combinations"] = json!({ "tried": self.tried, "total": self.combinations });
        }
        if let Some(layers) = self.meetings.to_json() {
            all["layers"] = layers;
        }
        for ((key, _), names) in REACH.iter().zip(&self.names) {
            if *key != "commands" || !names.is_empty() {
                all[key] = json!(names);
            }
        }
        all
    }
}

/// Returns the lower median of values that are given with their frequencies.
fn median(frequencies: &BTreeMap<u64, usize>) -> Option<u64> {
    let middle = frequencies.values().sum::<usize>().checked_sub(1)? / 2;
    let repeated = |(value, runs): (&u64, &usize)| std::iter::repeat_n(*value, *runs);
    frequencies.iter().flat_map(repeated).nth(middle)
}

/// The coverage of one scenario's crash points.
#[derive(serde::Serialize)]
pub(crate) struct CrashCoverage<'s> {
    total: usize,
    /// The number of points that had a crash with every state.
    covered: usize,
    states: usize,
    missed: Vec<MissedPoint<'s>>,
}

#[derive(serde::Serialize)]
struct MissedPoint<'s> {
    point: &'s str,
    states_covered: usize,
}

/// The reason why no run has satisfied an assertion.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Shortfall {
    Failed,
    NeverSent,
    NeverTrue,
    NeverReached,
}

impl Shortfall {
    pub(crate) fn of(facts: Facts) -> Option<Shortfall> {
        match facts {
            Facts::AWAITED => Some(Shortfall::NeverSent),
            _ if facts.has(Facts::FAILED) => Some(Shortfall::Failed),
            _ if facts.has(Facts::REACHED) || !facts.has(Facts::REQUIRED) => None,
            _ if facts.has(Facts::EVALUATED) => Some(Shortfall::NeverTrue),
            _ => Some(Shortfall::NeverReached),
        }
    }

    pub(crate) const GAPS: [Shortfall; 3] = [Self::NeverSent, Self::NeverTrue, Self::NeverReached];

    fn all() -> impl Iterator<Item = Shortfall> {
        [Shortfall::Failed].into_iter().chain(Shortfall::GAPS)
    }

    /// Returns the key in JSON, and the label in other formats.
    pub(crate) fn words(self) -> (&'static str, &'static str) {
        match self {
            Shortfall::Failed => ("failed", "failed"),
            Shortfall::NeverTrue => ("never_true", "never true"),
            Shortfall::NeverReached => ("never_reached", "never reached"),
            Shortfall::NeverSent => ("never_sent", "named in `when` but never sent"),
        }
    }

    fn select(self, summary: &AssertionSummary) -> impl Iterator<Item = (&String, &Property)> {
        let all = summary.properties.iter();
        all.filter(move |(_, it)| Shortfall::of(it.0) == Some(self))
    }

    /// Returns each message with this shortfall, quoted and followed by its location.
    pub(crate) fn list(self, summary: &AssertionSummary) -> Vec<String> {
        let describe = |(message, it): (&String, &Property)| match it.1.as_str() {
            "" => quote(message),
            location => format!("{} at {}", quote(message), flat(location)),
        };
        self.select(summary).map(describe).collect()
    }
}

/// Returns a phrase such as `3 of 5 evaluated, 1 failed`.
pub(crate) fn totals(summary: &AssertionSummary) -> String {
    let [evaluated, all, failed] =
        [Facts::EVALUATED, Facts::ASSERTION, Facts::FAILED].map(|it| summary.count(it));
    format!("{evaluated} of {all} evaluated, {failed} failed")
}

impl Sweep {
    /// Returns the reach of each scenario that is a search, or of all with `show_coverage`.
    pub(crate) fn unreached(&self) -> impl Iterator<Item = Unreached<'_>> {
        let ordinary = self
            .selected
            .iter()
            .filter(|selected| selected.canary.is_none());
        ordinary.filter_map(move |selected| {
            let scenario = selected.scenario.as_str();
            let tally = self.tally(scenario);
            let reach = &tally.reach;
            let is_search = !reach.goals.is_empty() || self.context.swarms.contains_key(scenario);
            (is_search || self.show_coverage).then_some(())?;
            let missed = |wanted: GoalKind| {
                let goals = reach.goals.iter();
                let missed = goals.filter(|((goal, _), count)| *goal == wanted && **count == 0);
                Vec::from_iter(missed.map(|((_, name), _)| name.as_str()))
            };
            let verbs = tally.kinds.iter();
            let verbs = verbs.filter(|(verb, ops)| ops.ok == 0 && !is_command(verb));
            let names = [
                missed(GoalKind::Trigger),
                missed(GoalKind::Site),
                self.ineffective_faults(selected),
                missed(GoalKind::Command),
                verbs.map(|(verb, _)| verb.as_str()).collect(),
                missed(GoalKind::Situation),
            ];
            Some(Unreached {
                scenario,
                median_writes: median(&reach.writes)?,
                median_faults: median(&reach.faults)?,
                tried: reach.tried.len(),
                combinations: reach.combinations,
                meetings: &reach.meetings,
                names,
            })
        })
    }

    /// Returns the sorted names of a scenario's faults and drawn kinds that have never had an effect.
    pub(crate) fn ineffective_faults<'s>(&'s self, selected: &'s SelectedScenario) -> Vec<&'s str> {
        let tally = self.tally(&selected.scenario);
        let all = selected.faults.iter().chain(&tally.missed);
        let ineffective = all
            .map(String::as_str)
            .filter(|name| tally.effects(name) == 0);
        Vec::from_iter(BTreeSet::from_iter(ineffective))
    }

    pub(crate) fn crash_coverage(&self, scenario: &str) -> Option<CrashCoverage<'_>> {
        let (points, tally) = (
            self.context.crash_points.get(scenario)?,
            self.tally(scenario),
        );
        let missed = Vec::from_iter(points.iter().filter_map(|(point, ids)| {
            let states_covered = ids.iter().filter(|id| tally.effects(id) > 0).count();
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

    /// Returns the number of crash points of `scenario` that had a crash with every state, and the
    /// number of all of them.
    pub fn covered_crash_points(&self, scenario: &str) -> Option<(usize, usize)> {
        self.crash_coverage(scenario)
            .map(|it| (it.covered, it.total))
    }

    /// Returns a heading and the missed crash points for each scenario. The texts are untrusted.
    pub(crate) fn crash_sections(&self) -> impl Iterator<Item = (String, Vec<String>)> {
        self.ordinary_scenarios().filter_map(|name| {
            let all = self.crash_coverage(name)?;
            let (covered, points) = (all.covered, count(all.total as u64, "crash point"));
            let each = count(all.states as u64, "state");
            let line = |it: &MissedPoint<'_>| {
                format!(
                    "{} of {} states: {}",
                    it.states_covered, all.states, it.point
                )
            };
            let mut lines = Vec::from_iter(all.missed.iter().take(POINTS_MAX).map(line));
            let more = all.missed.len() - lines.len();
            lines.extend((more > 0).then(|| format!("and {more} more")));
            Some((
                format!("{name}: covered {covered} of {points}, {each} each"),
                lines,
            ))
        })
    }

    /// Returns the totals and up to `limit` lines for each shortfall, if the sweep has assertions.
    pub(crate) fn assertion_section(&self, limit: usize) -> Option<(String, Vec<String>)> {
        self.assertions.properties.first_key_value()?;
        let mut lines = Vec::new();
        for shortfall in Shortfall::all() {
            let (all, label) = (shortfall.list(&self.assertions), shortfall.words().1);
            lines.extend(all.iter().take(limit).map(|it| format!("{label}: {it}")));
            if let more @ 1.. = all.len().saturating_sub(limit) {
                lines.push(format!("{label}: {more} more, which the JSON report lists"));
            }
        }
        Some((totals(&self.assertions), lines))
    }

    /// Returns the lines of a text report about the sweep's assertions, if it has any.
    pub fn describe_assertions(&self) -> Option<String> {
        let (totals, lines) = self.assertion_section(20)?;
        let lines = String::from_iter(lines.iter().map(|line| format!("  {line}\n")));
        Some(format!("assertions: {totals}\n{lines}"))
    }

    pub(crate) fn assertions_json(&self) -> Option<Value> {
        let summary = &self.assertions;
        summary.properties.first_key_value()?;
        let [total, evaluated] = [Facts::ASSERTION, Facts::EVALUATED].map(|it| summary.count(it));
        let mut all = json!({ "total": total, "evaluated": evaluated });
        let item = |(message, it): (_, &Property)| json!({ "message": message, "location": it.1 });
        for shortfall in Shortfall::all() {
            all[shortfall.words().0] = shortfall.select(summary).map(item).collect();
        }
        Some(all)
    }
}
