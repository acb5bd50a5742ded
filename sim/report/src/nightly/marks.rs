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
    /// One entry for each tested bug, and one without a cause for the failures that have none.
    pub entries: Vec<KnownFailure>,
    /// The entries for the other findings in the same runs, which the report did not list on their own.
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
    let fingerprints = own.flat_map(|it| it.found.fingerprints()).collect_set();
    let fits = |it: &&Occurrence<'_>| {
        let has_bug = match (&entry.bug, &it.found.bug) {
            (None, _) => true,
            (Some(bug), Some(other)) => bug == other,
            (Some(bug), None) => {
                fingerprints.contains(&it.found.fingerprint) || it.found.looks_like(bug)
            }
        };
        let is_allowed = |fingerprint: &String| entry.names(&it.found.scenario, fingerprint);
        has_bug && it.found.fingerprints().any(is_allowed)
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

/// Returns the occurrences that reports have listed under the bug of `entry`: its own, and the untested
/// ones of its latest nightly run.
fn listed_under<'n>(entry: &KnownFailure, all: &[Occurrence<'n>]) -> Vec<Occurrence<'n>> {
    let mut listed = candidates(entry, all);
    let latest = listed.iter().rfind(|it| it.is_tested()).map(|it| it.night);
    listed.retain(|it| it.is_tested() || (Some(it.night) == latest && !it.found.is_distinct));
    listed
}

/// Returns the entry for `bug`, which is among the occurrences `all`. Where other bugs can have its
/// identity, the entry covers the runs that are listed under it, and no more than those have shown.
fn entry_for(bug: BugKey, template: &KnownFailure, all: &[Occurrence<'_>]) -> KnownFailure {
    // Every program of `squall test` has a check with the same name.
    let is_shared = bug.has_no_place() || bug.manifestation.starts_with(FAILED_CHECK);
    let may_include_worse = bug.may_include_worse();
    let mut entry = template.clone();
    entry.bug = Some(bug);
    let listed = listed_under(&entry, all);
    if is_shared && entry.scenarios.is_empty() {
        entry.scenarios = scenarios_of(&listed);
    }
    if may_include_worse {
        // An earlier night may have had a worse bug, which has been fixed since.
        let latest = listed.iter().max_by_key(|it| (it.night, it.found.severity));
        let severity = latest.and_then(|it| it.found.severity);
        entry.severity = severity.or(Some(Severity::StaleRead));
    }
    entry
}

fn scenarios_of(all: &[Occurrence<'_>]) -> Vec<String> {
    Vec::from_iter(all.iter().map(|it| it.found.scenario.clone()).collect_set())
}

/// Returns an entry without a cause for the untested ones of `failures`, unless they are all listed
/// under a bug of their nightly run, which has the occurrences `night`.
fn entry_for_untested(
    failures: &[Occurrence<'_>],
    night: &[Occurrence<'_>],
    template: &KnownFailure,
) -> Option<KnownFailure> {
    let may_repeat = |it: &Occurrence<'_>| {
        let is_alike = |other: &Occurrence<'_>| {
            let mut fingerprints = other.found.fingerprints();
            other.found.bug.as_ref().is_some_and(|bug| {
                it.found.looks_like(bug) || fingerprints.any(|own| *own == it.found.fingerprint)
            })
        };
        !it.found.is_distinct && night.iter().any(is_alike)
    };
    let mut own = failures.to_vec();
    own.retain(|it| !it.is_tested() && it.found.issue.is_none() && !may_repeat(it));
    let fingerprints = own.iter().map(|it| it.found.fingerprint.clone());
    (!own.is_empty()).then(|| KnownFailure {
        fingerprints: Vec::from_iter(fingerprints.collect_set()),
        scenarios: scenarios_of(&own),
        ..template.clone()
    })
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
    /// Returns an entry for the undecided checks and the violations that the runs of `cause` also had,
    /// and that reports did not list on their own. It covers only those fingerprints, and only
    /// together with `cause`. Unless that is a tested bug, it is also limited to those scenarios.
    pub fn consequences_of(&self, cause: &KnownFailure) -> Option<KnownFailure> {
        if cause.bug.is_none() {
            let followers = (self.consequences.iter())
                .filter(|(scenario, fingerprint, _)| cause.names(scenario, fingerprint))
                .map(|(scenario, _, kind)| (scenario, kind));
            return consequence_entry(cause, cause.fingerprints.clone(), followers);
        }
        let nights = self.sorted().0;
        let own = listed_under(cause, &self.occurrences(&nights));
        let with = own
            .iter()
            .flat_map(|it| it.found.fingerprints().cloned())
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
    ///
    /// They cover every run that the latest report has listed under that name, and the other findings
    /// of those runs that have no entry of their own.
    pub fn marking(
        &self,
        name: &str,
        template: &KnownFailure,
        is_wide: bool,
        now: u64,
    ) -> Option<Marking> {
        let (nights, marks) = self.sorted();
        let all = self.occurrences(&nights);
        let is_allowed = |it: &&Occurrence<'_>| {
            template.scenarios.is_empty() || template.scenarios.contains(&it.found.scenario)
        };
        let allowed = || all.iter().filter(is_allowed);
        let named = Vec::from_iter(allowed().filter(|it| it.found.is_named(name)));
        let newest = named.last()?;
        let last = newest.night;
        let latest = || named.iter().filter(|it| it.night == last);
        let mut entries = vec![];
        if is_wide || !latest().any(|it| it.is_tested()) {
            let fingerprints = named.iter().flat_map(|it| {
                if it.found.ids.contains(name) {
                    it.found.fingerprints().cloned().collect()
                } else {
                    vec![name.to_string()]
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
            // A report shows the parts of a merged bug as one entry.
            let night = Vec::from_iter(all.iter().filter(|it| it.night == last).copied());
            let is_part = |it: &&Occurrence<'_>| {
                it.found.is_named(name) || it.found.merged_into.iter().any(|it| bugs.contains(it))
            };
            let parts = Vec::from_iter(night.iter().filter(is_allowed).filter(is_part).copied());
            let unknown = parts.iter().filter(|it| it.found.issue.is_none());
            bugs.extend(unknown.filter_map(|it| it.found.bug.clone()));
            entries.extend(bugs.into_iter().map(|bug| entry_for(bug, template, &all)));
            entries.extend(entry_for_untested(&parts, &night, template));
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
