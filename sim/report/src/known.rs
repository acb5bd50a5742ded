//! Decides whether a failed run has only known failures.

use crate::{
    Record, RunStatus,
    cause::{NO_PANIC, covers, of_summary},
};
use std::collections::BTreeSet;

/// The key in [`Record::reasons`] of the explanation of why a run is not a known failure.
pub(crate) const NOTE: &str = "known-failures";

/// The key in [`Record::reasons`] of the checkers that could not continue after a violation.
const UNEXAMINED: &str = "unexamined";
const UNEXAMINED_REASON: &str = "a violation kept these checkers from examining the whole run";

/// Returns the last part of the fingerprint of a crash with this summary.
pub fn crash_cause(summary: &str) -> String {
    of_summary(summary)
}

impl Record {
    /// Records that `checker` may have violations besides those in this record.
    pub fn mark_unexamined(&mut self, checker: &str) {
        let reason = self.reasons.entry(UNEXAMINED.to_string());
        reason
            .and_modify(|names| *names += &format!(", {checker}"))
            .or_insert_with(|| format!("{UNEXAMINED_REASON}: {checker}"));
    }

    fn unexamined(&self) -> impl Iterator<Item = &str> {
        let reason = self
            .reasons
            .get(UNEXAMINED)
            .and_then(|reason| reason.split_once(": "));
        reason.into_iter().flat_map(|(_, names)| names.split(", "))
    }

    /// Returns whether `checker` reached a verdict, and was not [marked](Record::mark_unexamined).
    pub fn is_examined(&self, checker: &str) -> bool {
        self.checkers
            .get(checker)
            .is_some_and(|verdict| verdict != "unknown")
            && self.unexamined().all(|name| name != checker)
    }
}

/// An entry in a list of known failures.
///
/// It covers a violation that meets all of its conditions. A condition is met if any of its values
/// matches. An empty condition is always met, except for `fingerprints`.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct KnownFailure {
    /// The violation's fingerprint, or its leading parts.
    pub fingerprints: Vec<String>,
    /// A link to the issue that tracks the failure.
    pub link: String,
    /// The expiry time, in milliseconds since the Unix epoch.
    pub until: u64,
    /// A short description.
    pub about: Option<String>,
    /// The name of the run's scenario.
    pub scenarios: Vec<String>,
    /// Text that the summary of the violation contains.
    pub witnesses: Vec<String>,
    /// The kind or id of a fault that took effect in the run.
    pub faults: Vec<String>,
    /// An event that occurred in the run.
    pub events: Vec<String>,
    /// The fingerprint, or its leading parts, of a violation that the run also has.
    pub with: Vec<String>,
}

fn allows(condition: &[String], matches: impl Fn(&str) -> bool) -> bool {
    condition.is_empty() || condition.iter().any(|value| matches(value))
}

impl KnownFailure {
    /// Returns the last day on which the entry applies, in UTC, such as `2027-01-31`.
    pub fn last_day(&self) -> String {
        let time = i64::try_from(self.until).ok();
        let time = time.and_then(chrono::DateTime::from_timestamp_millis);
        time.map_or("an unknown date".into(), |time| {
            time.date_naive().to_string()
        })
    }

    pub(crate) fn names(&self, scenario: &str, fingerprint: &str) -> bool {
        self.fingerprints
            .iter()
            .any(|known| covers(known, fingerprint))
            && allows(&self.scenarios, |name| name == scenario)
    }

    fn matches(&self, symptom: &Symptom<'_>, all: &[Symptom<'_>], record: &Record) -> bool {
        self.names(&record.scenario, &symptom.fingerprint)
            && self.unmet_key(symptom, all, record).is_none()
    }

    /// Returns the key of the first condition, besides fingerprint and scenario, that is not met.
    fn unmet_key(
        &self,
        symptom: &Symptom<'_>,
        all: &[Symptom<'_>],
        record: &Record,
    ) -> Option<&'static str> {
        let run_has = |known: &str| all.iter().any(|other| covers(known, &other.fingerprint));
        let is_quoted = |text: &str| symptom.summary.contains(text);
        let took_effect = |fault: &str| record.fault_took_effect(fault);
        let occurred = |event: &str| record.events.get(event) > Some(&0);
        let conditions = [
            ("witness", allows(&self.witnesses, is_quoted)),
            ("fault", allows(&self.faults, took_effect)),
            ("event", allows(&self.events, occurred)),
            ("with", allows(&self.with, run_has)),
        ];
        conditions
            .into_iter()
            .find_map(|(key, is_met)| (!is_met).then_some(key))
    }
}

/// A list of known failures at a point in time.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct KnownFailures {
    pub(crate) entries: Vec<KnownFailure>,
    now: u64,
}

/// One reason for which a run failed: a violation, an undecided checker or a missing verdict.
struct Symptom<'r> {
    fingerprint: String,
    summary: &'r str,
    /// True if the checker reported another violation first.
    is_later: bool,
}

/// A violation that an entry covers.
pub(crate) struct Match {
    /// The index of the entry.
    pub(crate) entry: usize,
    pub(crate) fingerprint: String,
    pub(crate) summary: String,
    /// True if the violation's checker did not examine the whole run.
    pub(crate) may_hide_others: bool,
}

impl KnownFailures {
    /// Creates a list. Entries that expired before `now`, in milliseconds since the Unix epoch,
    /// cover nothing, but reports name them.
    pub fn new(entries: Vec<KnownFailure>, now: u64) -> KnownFailures {
        KnownFailures { entries, now }
    }

    /// Returns whether `record` has failures, all of which are known.
    pub fn covers(&self, record: &Record) -> bool {
        !self.classify(&mut record.clone()).is_empty()
    }

    /// Returns true if the list has no entries.
    pub fn is_empty(&self) -> bool {
        self.entries.is_empty()
    }

    /// Returns the fingerprint of the first failure in `record` that is not known, or else its own.
    pub fn new_fingerprint(&self, record: &Record) -> String {
        let mut record = record.clone();
        self.classify(&mut record);
        record.group().to_string()
    }

    /// Returns the `witness` texts that distinguish known failures from the new one in `record`,
    /// which has the same fingerprint.
    pub fn other_witnesses(&self, record: &Record) -> Vec<String> {
        let texts = self
            .entries
            .iter()
            .filter(|entry| entry.names(&record.scenario, record.group()))
            .flat_map(|entry| &entry.witnesses)
            .filter(|text| !record.main_reason().contains(*text));
        Vec::from_iter(BTreeSet::from_iter(texts.cloned()))
    }

    /// Returns a symptom for each checker that did not examine the whole run, although the list
    /// covers one of its violations only by a `witness`, and so asks for each one to be examined.
    fn blind_spots<'r>(&self, all: &[Symptom<'_>], record: &'r Record) -> Vec<Symptom<'r>> {
        let needs_witness = |symptom: &Symptom<'_>| {
            !self.entries.iter().any(|entry| {
                entry.until >= self.now
                    && entry.witnesses.is_empty()
                    && entry.matches(symptom, all, record)
            })
        };
        record
            .unexamined()
            .filter(|checker| {
                all.iter()
                    .any(|s| covers(checker, &s.fingerprint) && needs_witness(s))
            })
            .map(|checker| Symptom {
                fingerprint: format!("unknown/{UNEXAMINED}/{checker}"),
                summary: &record.reasons[UNEXAMINED],
                is_later: false,
            })
            .collect()
    }

    /// Explains why an entry with the fingerprint of `symptom` does not cover it, if there is one.
    fn near_miss(
        &self,
        symptom: &Symptom<'_>,
        all: &[Symptom<'_>],
        record: &Record,
    ) -> Option<String> {
        let mut entries = self.entries.iter();
        let entry = entries.find(|entry| entry.names(&record.scenario, &symptom.fingerprint))?;
        let (link, key) = (&entry.link, entry.unmet_key(symptom, all, record)?);
        Some(format!(
            "the known failure {link} has this fingerprint, but its `{key}` does not match"
        ))
    }

    /// Returns an entry that covers every failure with this fingerprint in `scenario`.
    pub(crate) fn covering_all(&self, scenario: &str, fingerprint: &str) -> Option<&KnownFailure> {
        self.entries.iter().find(|entry| {
            let conditions = [&entry.witnesses, &entry.faults, &entry.events, &entry.with];
            entry.until >= self.now
                && entry.names(scenario, fingerprint)
                && conditions.iter().all(|values| values.is_empty())
        })
    }

    /// If every symptom of a failed run is known, returns the first one that each entry covers.
    /// Otherwise files the run under its first new symptom, and returns nothing.
    pub(crate) fn classify(&self, record: &mut Record) -> Vec<Match> {
        if self.entries.is_empty() {
            return vec![];
        }
        let (mut all, mut matches) = (symptoms(record), Vec::<Match>::new());
        all.extend(self.blind_spots(&all, record));
        for symptom in &all {
            let fits = |entry: &KnownFailure| entry.matches(symptom, &all, record);
            let applies = |entry: &KnownFailure| entry.until >= self.now && fits(entry);
            let Some(entry) = self.entries.iter().position(applies) else {
                let expired = self.entries.iter().filter(|entry| fits(entry));
                let note = note(symptom, expired.max_by_key(|entry| entry.until), &matches)
                    .or_else(|| self.near_miss(symptom, &all, record));
                let (fingerprint, summary) = (symptom.fingerprint.clone(), symptom.summary.into());
                if symptom.is_later {
                    record.reasons.insert(fingerprint.clone(), summary);
                }
                record
                    .reasons
                    .extend(note.map(|note| (NOTE.to_string(), note)));
                record.fingerprint = Some(fingerprint);
                return vec![];
            };
            if matches.iter().all(|earlier| earlier.entry != entry) {
                matches.push(Match {
                    entry,
                    fingerprint: symptom.fingerprint.clone(),
                    summary: symptom.summary.to_string(),
                    may_hide_others: covers("unknown", &symptom.fingerprint)
                        || record
                            .unexamined()
                            .any(|name| covers(name, &symptom.fingerprint)),
                });
            }
        }
        matches
    }
}

/// Explains why a run fails although the list has entries for it.
fn note(symptom: &Symptom<'_>, expired: Option<&KnownFailure>, known: &[Match]) -> Option<String> {
    if let Some(entry) = expired {
        return Some(format!(
            "the known-failure entry for {} expired after {}: fix the failure, or extend `until`",
            entry.link,
            entry.last_day()
        ));
    }
    let known = &known.first()?.fingerprint;
    Some(
        if covers(&format!("unknown/{UNEXAMINED}"), &symptom.fingerprint) {
            format!(
                "the known failure {known} may hide one that its `witness` does not match. If it is \
             frequent, shorten the scenario. To accept the risk, add an entry for {}",
                symptom.fingerprint
            )
        } else {
            format!("this run also has the known failure {known}")
        },
    )
}

/// Returns the symptoms of a failed run, in the order in which they may name it.
fn symptoms(record: &Record) -> Vec<Symptom<'_>> {
    let first = |fingerprint: String, checker: &str| Symptom {
        fingerprint,
        summary: record.reasons.get(checker).map_or("", String::as_str),
        is_later: false,
    };
    if record.verdict > RunStatus::Invalid {
        // Further reasons belong to violations whose kinds were not recorded.
        let only = (record.reasons.len() == 1).then(|| first(record.group().into(), "harness"));
        return Vec::from_iter(only);
    }
    let with_verdict = |verdict: &'static str| {
        let checkers = record.checkers.iter().filter(move |(_, v)| *v == verdict);
        checkers.map(|(checker, _)| checker.as_str())
    };
    let mut violated: Vec<&str> = with_verdict("invalid").collect();
    // The main violation comes first, and then the earliest, which may have caused the others.
    violated.sort_by(|a, b| record.violated_at(a).total_cmp(&record.violated_at(b)));
    violated.sort_by_key(|checker| !covers(checker, record.group()));
    let violations = violated
        .into_iter()
        .map(|name| first(record.fingerprint_of(name), name));
    let later = record.later_violations().map(|(key, summary)| {
        let parts = if covers(NO_PANIC, key) { usize::MAX } else { 2 };
        Symptom {
            fingerprint: key.split('/').take(parts).collect::<Vec<_>>().join("/"),
            summary,
            is_later: true,
        }
    });
    // A run can also be undecided for a reason other than a checker.
    let main = record.group().strip_prefix("unknown/");
    let others = with_verdict("unknown").filter(|name| Some(*name) != main);
    let undecided = main
        .into_iter()
        .chain(others)
        .map(|name| first(format!("unknown/{name}"), name));
    let mut all = Vec::from_iter(violations.chain(later).chain(undecided));
    // A crash explains an outage, even if it was not the first crash.
    if let Some(rest) = all.get_mut(1..) {
        rest.sort_by_key(|symptom| !(symptom.is_later && covers(NO_PANIC, &symptom.fingerprint)));
    }
    all
}
