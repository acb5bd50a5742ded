//! Summarizes what a search never reached. Unlike a coverage gap, this does not fail a sweep.

use crate::{
    Record, SelectedScenario, Sweep,
    plain::{count, flat},
};
use serde::Serialize;
use std::collections::{BTreeMap, BTreeSet};

/// The number of names that a line lists. The JSON output has all of them.
const LISTED_MAX: usize = 8;

/// A kind of thing that some run of a search should reach.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Goal {
    /// A call trigger fires.
    Trigger,
    /// A fault fires at a calibrated file site.
    Site,
    /// A general situation arises, such as a change of leader.
    Situation,
    /// One of a system file's `commands` exits with 0.
    Command,
}

impl Goal {
    fn prefix(self) -> &'static str {
        match self {
            Goal::Trigger => "trigger: ",
            Goal::Command => "command: ",
            Goal::Site => "site: ",
            Goal::Situation => "situation: ",
        }
    }
}

impl Record {
    /// Notes in [`Record::sometimes`] whether the run reached a goal. No event has such a name.
    pub fn note_goal(&mut self, goal: Goal, name: &str, is_reached: bool) {
        let entry = self.sometimes.entry(format!("{}{name}", goal.prefix()));
        *entry.or_default() |= u64::from(is_reached);
    }
}

/// The work of one scenario's runs, and the situations that none reached.
#[derive(Serialize)]
pub(crate) struct Unreached<'s> {
    pub(crate) scenario: &'s str,
    median_writes: u64,
    median_faults: u64,
    triggers: Vec<&'s str>,
    sites: Vec<&'s str>,
    faults: Vec<&'s str>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub(crate) commands: Vec<&'s str>,
    operations: Vec<&'s str>,
    situations: Vec<&'s str>,
}

impl Unreached<'_> {
    /// Returns the medians, followed by a line for each kind of thing that was not reached.
    pub(crate) fn lines(&self) -> Vec<String> {
        let writes = count(self.median_writes, "acknowledged write");
        let mut lines = vec![format!(
            "the median run has {writes} and {}",
            count(self.median_faults, "fault")
        )];
        for (label, names) in [
            ("triggers that never fired", &self.triggers),
            ("file sites without a fault", &self.sites),
            ("faults that never had an effect", &self.faults),
            ("commands that never exited with 0", &self.commands),
            ("operations that never succeeded", &self.operations),
            ("never observed", &self.situations),
        ] {
            let listed = flat(&names[..names.len().min(LISTED_MAX)].join(", "));
            match names.len() {
                0 => {}
                1..=LISTED_MAX => lines.push(format!("{label}: {listed}")),
                all => lines.push(format!("{label}: {listed} and {} more", all - LISTED_MAX)),
            }
        }
        lines
    }
}

impl Sweep {
    /// Returns a summary of each scenario that has goals, or of all with `show_coverage`.
    pub(crate) fn unreached(&self) -> impl Iterator<Item = Unreached<'_>> {
        let selected = self.selected.iter().filter(|it| it.canary.is_none());
        selected.filter_map(|it| self.unreached_in(it))
    }

    fn unreached_in<'s>(&'s self, selected: &'s SelectedScenario) -> Option<Unreached<'s>> {
        let tally = self.tally(&selected.scenario);
        let reach = &tally.reach;
        let is_search =
            !reach.goals.is_empty() || self.context.swarms.contains_key(&selected.scenario);
        if !is_search && !self.show_coverage {
            return None;
        }
        let missed = |goal: Goal| {
            let missed = reach.goals.iter().filter(|(_, is_reached)| !**is_reached);
            Vec::from_iter(missed.filter_map(|(name, _)| name.strip_prefix(goal.prefix())))
        };
        let faults = selected
            .faults
            .iter()
            .chain(&tally.missed)
            .map(String::as_str);
        let faults = BTreeSet::from_iter(faults.filter(|name| !tally.fault_took_effect(name)));
        let operations = tally
            .kinds
            .iter()
            .filter(|(verb, ops)| ops.ok == 0 && !verb.starts_with("run "));
        Some(Unreached {
            scenario: &selected.scenario,
            median_writes: median(&reach.writes)?,
            median_faults: median(&reach.faults)?,
            triggers: missed(Goal::Trigger),
            sites: missed(Goal::Site),
            commands: missed(Goal::Command),
            faults: Vec::from_iter(faults),
            operations: operations.map(|(verb, _)| verb.as_str()).collect(),
            situations: missed(Goal::Situation),
        })
    }
}

/// Returns the lower median of values that are given with their frequencies.
fn median(frequencies: &BTreeMap<u64, usize>) -> Option<u64> {
    let middle = frequencies.values().sum::<usize>().checked_sub(1)? / 2;
    let mut values = frequencies
        .iter()
        .flat_map(|(value, runs)| std::iter::repeat_n(*value, *runs));
    values.nth(middle)
}
