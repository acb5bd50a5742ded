//! Derives known failures and their usual rates from a nightly history, and stores marks in it.

use super::{FindingStatus, NightlyHistory, NightlyRun, failure::as_cause, tracks::Occurrence};
use crate::{
    KnownFailure, KnownFailures,
    bugs::{BugKey, Severity},
    cause::{FAILED_CHECK, NOT_CAUGHT, covers},
    known::FailureRate,
};
use serde::{Deserialize, Serialize};
use squall_collections::Collect;
use squall_judge::stored::read_fingerprints;
use std::collections::{BTreeMap, BTreeSet};

/// The value of a `known` line. Scripts expect a `fingerprint` in each, but that is a condition only
/// in a mark without `fingerprints` and `cause`.
#[derive(Serialize, Deserialize)]
pub(super) struct StoredMark {
    #[serde(
        default,
        deserialize_with = "read_fingerprints",
        skip_serializing_if = "Option::is_none"
    )]
    fingerprint: Option<String>,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    fingerprints: Vec<String>,
    #[serde(default, with = "as_cause", skip_serializing_if = "Option::is_none")]
    cause: Option<BugKey>,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    scenarios: Vec<String>,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    with: Vec<String>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    severity: Option<Severity>,
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    rates: BTreeMap<String, FailureRate>,
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    exact: bool,
    link: String,
    until: u64,
}

impl StoredMark {
    /// Returns whether `fingerprint` is only a description.
    pub(super) fn has_other_subject(&self) -> bool {
        self.cause.is_some() || !self.fingerprints.is_empty()
    }

    /// Returns `None` if the mark names no failure.
    pub(super) fn into_entry(mut self) -> Option<KnownFailure> {
        if !self.has_other_subject() {
            self.fingerprints.extend(self.fingerprint);
        }
        (self.cause.is_some() || !self.fingerprints.is_empty()).then(|| KnownFailure {
            fingerprints: self.fingerprints,
            bug: self.cause,
            scenarios: self.scenarios,
            with: self.with,
            severity: self.severity,
            rates: self.rates,
            is_exact: self.exact,
            link: self.link,
            until: self.until,
            ..KnownFailure::default()
        })
    }
}

/// Returns the line of a history that holds `entry`, which must have no witness, fault or event.
/// `fingerprint` describes an entry that has only a cause.
pub fn mark_line(entry: &KnownFailure, fingerprint: &str) -> String {
    let mut entry = entry.clone();
    let is_wide = entry.bug.is_none() && entry.scenarios.is_empty() && entry.with.is_empty();
    let fingerprint = entry
        .fingerprints
        .first()
        .map_or(fingerprint, String::as_str)
        .to_string();
    if is_wide && entry.fingerprints.len() == 1 {
        entry.fingerprints.clear();
    }
    let mark = StoredMark {
        fingerprint: Some(fingerprint),
        fingerprints: entry.fingerprints,
        cause: entry.bug,
        scenarios: entry.scenarios,
        with: entry.with,
        severity: entry.severity,
        rates: entry.rates,
        exact: entry.is_exact,
        link: entry.link,
        until: entry.until,
    };
    serde_json::json!({ "known": mark }).to_string()
}

/// The entries that make a failure known.
#[derive(Clone, Debug, Default)]
pub struct Marking {
    /// The fingerprint that was given, or else that of the bug's latest occurrence.
    pub fingerprint: String,
    /// One entry for each tested bug, or else a single one without a cause.
    pub entries: Vec<KnownFailure>,
    /// The entries for the findings that followed those failures in the same runs.
    pub consequences: Vec<KnownFailure>,
    /// The number of runs of the latest sweep that look the same, but that `entries` do not cover,
    /// because their cause was not tested.
    pub untested: u64,
}

/// Returns whether another failure can have had this fingerprint or manifestation in release 0c36d01e.
fn may_be_former(name: &str) -> bool {
    const KINDS: [&str; 6] = [
        "panic",
        "refusal",
        "child-crash",
        "client-crash",
        "restart-loop",
        "failed-test",
    ];
    let parts = Vec::from_iter(name.split('/'));
    matches!(parts[..], [crate::cause::NO_PANIC, kind, _, ..] if KINDS.contains(&kind))
}

/// Returns the occurrences that `entry` may cover. For a bug, they include the untested failures
/// that look the same, so that a rate is never too low.
fn candidates<'n>(entry: &KnownFailure, all: &[Occurrence<'n>]) -> Vec<Occurrence<'n>> {
    let own = all.iter().filter(|it| it.found.bug == entry.bug);
    let fingerprints = own.map(|it| &it.found.fingerprint).collect_set();
    let fits = |it: &&Occurrence<'_>| {
        let has_bug = match (&entry.bug, &it.found.bug) {
            (None, _) => true,
            (Some(bug), Some(other)) => bug == other,
            (Some(_), None) => fingerprints.contains(&it.found.fingerprint),
        };
        has_bug && entry.names(&it.found.scenario, &it.found.fingerprint)
    };
    all.iter().filter(fits).copied().collect()
}

/// Returns the rate of the occurrences `all`, which are in order, in each scenario of a nightly run.
fn rates_in<'n>(
    nights: &'n [NightlyRun],
    index: usize,
    all: &[Occurrence<'_>],
) -> BTreeMap<&'n str, FailureRate> {
    let [start, end] = [index, index + 1].map(|next| all.partition_point(|it| it.night < next));
    let rates = nights[index].scenarios.iter().map(|(name, totals)| {
        let own = all[start..end]
            .iter()
            .filter(|it| it.found.scenario == *name);
        let failed = own.fold(0, |sum, it| it.failed_seeds().saturating_add(sum));
        let (failed, runs) = (failed.min(totals.runs), totals.runs);
        (name.as_str(), FailureRate { failed, runs })
    });
    rates.collect_map()
}

/// Sets the rates of `entry` to those of its latest occurrence in each scenario.
fn with_rates(
    mut entry: KnownFailure,
    nights: &[NightlyRun],
    all: &[Occurrence<'_>],
) -> KnownFailure {
    let covered = candidates(&entry, all);
    // The count of a missed canary is not a number of runs.
    let counted = covered
        .iter()
        .filter(|it| it.found.fingerprint != NOT_CAUGHT);
    for (scenario, index) in counted
        .map(|it| (&it.found.scenario, it.night))
        .collect_map()
    {
        let rate = rates_in(nights, index, &covered).remove(scenario.as_str());
        (entry.rates).extend(
            rate.filter(|it| it.runs > 0)
                .map(|it| (scenario.clone(), it)),
        );
    }
    entry
}

/// Returns the entry for `bug`, which is among the occurrences `all`. Where other bugs can have its
/// identity, the entry covers no more than those have shown.
fn entry_for(bug: BugKey, template: &KnownFailure, all: &[&Occurrence<'_>]) -> KnownFailure {
    let mut entry = template.clone();
    let own = || {
        all.iter()
            .filter(|occurrence| occurrence.found.bug.as_ref() == Some(&bug))
    };
    // Every program of `squall test` has a check with the same name.
    let is_shared = bug.has_no_place() || bug.manifestation.starts_with(FAILED_CHECK);
    if is_shared && entry.scenarios.is_empty() {
        let scenarios = own().map(|occurrence| occurrence.found.scenario.clone());
        entry.scenarios = Vec::from_iter(scenarios.collect_set());
    }
    if bug.may_include_worse() {
        // An earlier night may have had a worse bug, which has been fixed since.
        let latest = own().max_by_key(|occurrence| (occurrence.night, occurrence.found.severity));
        let severity = latest.and_then(|occurrence| occurrence.found.severity);
        entry.severity = severity.or(Some(Severity::StaleRead));
    }
    entry.bug = Some(bug);
    entry
}

/// Returns an entry that covers the findings in `followers`, given as (scenario, fingerprint), in runs
/// that also have one of the fingerprints `with`.
fn consequence_entry<'a>(
    cause: &KnownFailure,
    with: Vec<String>,
    followers: impl Iterator<Item = (&'a String, &'a String)>,
) -> Option<KnownFailure> {
    // Such a finding would meet the condition by itself.
    let is_cause = |kind: &str| with.iter().any(|it| covers(kind, it) || covers(it, kind));
    let (scenarios, kinds): (BTreeSet<_>, BTreeSet<_>) = followers
        .filter(|(_, kind)| !is_cause(kind))
        .map(|(scenario, kind)| (scenario.clone(), kind.clone()))
        .unzip();
    (!kinds.is_empty()).then(|| KnownFailure {
        fingerprints: kinds.into_iter().collect(),
        scenarios: scenarios.into_iter().collect(),
        witnesses: vec![],
        with,
        severity: None,
        bug: None,
        rates: BTreeMap::new(),
        ..cause.clone()
    })
}

impl NightlyHistory {
    /// Returns an entry for the undecided checks and the violations that have followed those of `cause`
    /// in the same runs, if there were any besides crashes. It covers only those kinds of violation, and only
    /// together with `cause`. Unless that is a tested bug, it is also limited to those scenarios.
    pub fn consequences_of(&self, cause: &KnownFailure) -> Option<KnownFailure> {
        if cause.bug.is_none() {
            let followers = (self.consequences.iter())
                .filter(|(scenario, fingerprint, _)| cause.names(scenario, fingerprint))
                .map(|(scenario, _, kind)| (scenario, kind));
            return consequence_entry(cause, cause.fingerprints.clone(), followers);
        }
        let nights = self.sorted().0;
        let mut own = candidates(cause, &self.occurrences(&nights));
        own.retain(Occurrence::is_tested);
        let with = own
            .iter()
            .map(|it| it.found.fingerprint.clone())
            .collect_set();
        let followers = own
            .iter()
            .flat_map(|it| (it.found.consequences.iter()).map(|kind| (&it.found.scenario, kind)));
        let mut entry = consequence_entry(cause, with.into_iter().collect(), followers)?;
        entry.scenarios.clone_from(&cause.scenarios);
        Some(entry)
    }

    /// Returns the entries for the failure whose bug id or fingerprint is `name`, or `None` if it has
    /// not occurred. They have the other keys of `template`, and a cause unless `is_wide` is true or
    /// the latest runs were not tested.
    pub fn marking(
        &self,
        name: &str,
        template: &KnownFailure,
        is_wide: bool,
        now: u64,
    ) -> Option<Marking> {
        let (nights, marks) = self.sorted();
        let all = self.occurrences(&nights);
        let named = Vec::from_iter(all.iter().filter(|it| {
            (template.scenarios.is_empty() || template.scenarios.contains(&it.found.scenario))
                && (it.found.ids.contains(name) || covers(name, &it.found.fingerprint))
        }));
        let newest = named.last()?;
        let last = newest.night;
        let latest = || named.iter().filter(|it| it.night == last);
        let mut entries = vec![];
        if is_wide || !latest().any(|it| it.is_tested()) {
            let fingerprints = named.iter().map(|it| {
                if it.found.ids.contains(name) {
                    it.found.fingerprint.clone()
                } else {
                    name.to_string()
                }
            });
            entries.push(KnownFailure {
                fingerprints: Vec::from_iter(fingerprints.into_iter().collect_set()),
                ..template.clone()
            });
        } else {
            // A fingerprint selects its open bugs, or else for those of the latest sweep.
            let mut open = self.findings(&nights, &marks, now);
            open.retain(|it| it.status != FindingStatus::Resolved && it.known.is_none());
            let is_open =
                |it: &&&Occurrence<'_>| open.iter().any(|open| std::ptr::eq(open.last, it.found));
            let bug = |it: &&Occurrence<'_>| it.found.bug.clone();
            let mut bugs = named.iter().filter(is_open).filter_map(bug).collect_set();
            if bugs.is_empty() {
                bugs.extend(latest().filter_map(bug));
            }
            entries.extend(bugs.into_iter().map(|bug| entry_for(bug, template, &named)));
        }
        for entry in &mut entries {
            let cause = entry.bug.iter().map(|bug| &bug.manifestation);
            entry.is_exact = cause
                .chain(&entry.fingerprints)
                .any(|name| may_be_former(name));
        }
        let is_missed = |it: &&Occurrence<'_>| it.night == last && !it.is_tested();
        let untested = (entries.iter().filter(|entry| entry.bug.is_some()))
            .map(|entry| {
                candidates(entry, &all)
                    .iter()
                    .filter(is_missed)
                    .map(|it| it.found.count)
                    .sum()
            })
            .max();
        Some(Marking {
            fingerprint: if newest.found.ids.contains(name) {
                newest.found.fingerprint.clone()
            } else {
                name.to_string()
            },
            consequences: entries
                .iter()
                .filter_map(|it| self.consequences_of(it))
                .collect(),
            entries: entries
                .into_iter()
                .map(|it| with_rates(it, &nights, &all))
                .collect(),
            untested: untested.unwrap_or(0),
        })
    }

    /// Returns the marks as entries, the one that expires last first.
    pub fn marks(&self) -> Vec<KnownFailure> {
        let mut marks = self.marks.clone();
        // Lines may be in any order, and repeated.
        marks.sort_by_cached_key(|it| (it.fingerprints.clone(), it.until, mark_line(it, "")));
        marks.dedup();
        marks.reverse();
        marks
    }

    /// Gives `known` the usual rate of each entry in each scenario. It pools the nightly runs since the
    /// last one in which the failure was not yet known, except those in which the rate jumped.
    pub fn share_rates(&self, known: &mut KnownFailures) {
        let nights = self.sorted().0;
        let all = self.occurrences(&nights);
        for (index, entry) in known.entries.iter().enumerate() {
            let covered = candidates(entry, &all);
            let start = covered.iter().rfind(|it| !it.found.was_known);
            // The history cannot show which of its runs meet further conditions.
            let Some(start) = start.or(covered.first()).filter(|_| !entry.needs_details()) else {
                continue;
            };
            let rates = (start.night..nights.len()).flat_map(|it| rates_in(&nights, it, &covered));
            for (scenario, rate) in rates {
                let usual = known.earlier_rates.entry((index, scenario.to_string()));
                let usual = usual.or_default();
                if !rate.is_jump_from(*usual) {
                    usual.failed = usual.failed.saturating_add(rate.failed);
                    usual.runs = usual.runs.saturating_add(rate.runs);
                }
            }
        }
    }
}
