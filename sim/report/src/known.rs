//! Decides whether a failed run has only known failures.

mod attribution;
mod rate;

pub(crate) use attribution::unexplained;
pub use rate::FailureRate;

use crate::{
    RunStatus,
    bugs::{BugKey, Severity},
    cause::{NO_PANIC, covers},
    result::{FindingClass, KNOWN_FAILURES, RunFinding, RunResult, UNEXAMINED},
};
use attribution::{Attributed, Consequences, attribute};
use squall_collections::{Collect, DynSort};
use squall_judge::WAIT_ENDED;
use std::collections::BTreeMap;

/// Returns whether `scenario` runs one test of the program that `squall test` runs as `whole`.
fn has_test(whole: &str, scenario: &str) -> bool {
    let is_hash = |it: &str| it.len() == 10 && it.bytes().all(|byte| byte.is_ascii_hexdigit());
    let program = ["-schedules", "-undisturbed"]
        .iter()
        .find_map(|it| whole.strip_suffix(it));
    matches!(Vec::from_iter(scenario.rsplitn(3, '-'))[..], [hash, _, name] if is_hash(hash) && program == Some(name))
}

impl RunResult {
    /// Returns whether the run has failures, all of which are known.
    pub fn is_known(&self, known: &KnownFailures) -> bool {
        !known.classify(&mut self.clone()).is_empty()
    }

    /// Returns the fingerprint of the first finding that is not known, or else the run's own.
    pub fn new_fingerprint(&self, known: &KnownFailures) -> String {
        let mut result = self.clone();
        known.classify(&mut result);
        result.group().to_string()
    }

    /// Returns the index of the finding under which the run would be filed. It is `None` if every
    /// finding is known, or if the run fails only because a checker did not examine all of it.
    ///
    /// The result changes once that finding has the cause of a known bug. Other findings with its
    /// manifestation then share that cause, so the experiment must show that all of them depend on it.
    pub fn first_new_finding(&self, known: &KnownFailures) -> Option<usize> {
        let mut filed = self.clone();
        let is_known = !known.classify(&mut filed).is_empty();
        let main = filed.findings.first().filter(|_| !is_known)?;
        self.findings.iter().position(|it| it == main)
    }

    /// Returns the index of a known violation from which the first new one may follow, unless its
    /// [consequences](crate::Cause::consequences) have been tested.
    pub fn untested_origin(&self, known: &KnownFailures) -> Option<usize> {
        let new = &self.findings[self.first_new_finding(known)?];
        self.findings.iter().position(|origin| {
            let is_known = || {
                let listed = known.bugs_like(&self.scenario, origin);
                origin.identities().any(|bug| listed.contains(&bug))
            };
            origin != new
                && new.may_follow(origin)
                && origin
                    .cause
                    .iter()
                    .all(|cause| cause.consequences.is_none())
                && is_known()
        })
    }

    /// Returns the `witness` texts that distinguish known failures from the main finding, which has
    /// the same fingerprint.
    pub fn other_witnesses(&self, known: &KnownFailures) -> Vec<String> {
        let Some(main) = self.findings.first() else {
            return vec![];
        };
        let texts = (known.entries.iter())
            .filter(|entry| entry.resembles(&self.scenario, main))
            .flat_map(|entry| &entry.witnesses)
            .filter(|text| !main.mentions(text));
        Vec::from_iter(texts.cloned().collect_set())
    }
}

/// An entry in a list of known failures.
///
/// It covers a violation that meets all of its conditions. A condition is met if any of its values
/// matches. An empty condition is always met, except for `fingerprints` in an entry without a cause.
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
    /// Text that the summary or the symptom of the violation contains.
    pub witnesses: Vec<String>,
    /// The kind or id of a fault that took effect in the run.
    pub faults: Vec<String>,
    /// An event that occurred in the run.
    pub events: Vec<String>,
    /// The fingerprint, or its leading parts, of a violation that the run also has.
    pub with: Vec<String>,
    /// The worst that a missed write may be.
    pub severity: Option<Severity>,
    /// True if the [former names](RunFinding::former_findings) of a violation do not count.
    pub is_exact: bool,
    /// The bug that the violation must have, according to experiments.
    pub(crate) bug: Option<BugKey>,
    /// The accepted rate of the failure, by scenario.
    pub(crate) rates: BTreeMap<String, FailureRate>,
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

    /// Returns the only bug that the entry covers, if it has a cause.
    pub fn bug(&self) -> Option<&BugKey> {
        self.bug.as_ref()
    }

    /// Limits the entry to one bug.
    pub fn set_bug(&mut self, bug: BugKey) {
        self.bug = Some(bug);
    }

    /// Returns the accepted rate of the failure, by scenario.
    pub fn rates(&self) -> &BTreeMap<String, FailureRate> {
        &self.rates
    }

    /// Sets the accepted rate of the failure in a scenario.
    pub fn set_rate(&mut self, scenario: &str, rate: FailureRate) {
        self.rates.insert(scenario.to_string(), rate);
    }

    /// Returns whether the entry's `scenario` and `fingerprint` allow this failure.
    pub(crate) fn names(&self, scenario: &str, fingerprint: &str) -> bool {
        (self.bug.is_some() || !self.fingerprints.is_empty())
            && allows(&self.fingerprints, |known| covers(known, fingerprint))
            && allows(&self.scenarios, |name| {
                name == scenario || has_test(name, scenario)
            })
    }

    /// Like [`KnownFailure::names`], for any fingerprint that `finding` has had.
    fn names_finding(&self, scenario: &str, finding: &RunFinding) -> bool {
        if self.is_exact {
            return self.names(scenario, &finding.fingerprint)
                && !self.bug.iter().any(|bug| finding.only_resembled(bug));
        }
        let mut fingerprints = finding.fingerprints();
        fingerprints.any(|fingerprint| self.names(scenario, fingerprint))
    }

    /// Like [`KnownFailure::names`], but the entry's bug must also show itself in this way.
    fn resembles(&self, scenario: &str, finding: &RunFinding) -> bool {
        self.names_finding(scenario, finding) && self.bug.iter().all(|it| finding.resembles(it))
    }

    /// Returns true if the entry has a condition that only the details of a run can decide.
    pub(crate) fn needs_details(&self) -> bool {
        let conditions = [&self.witnesses, &self.faults, &self.events, &self.with];
        conditions.iter().any(|values| !values.is_empty())
    }

    /// Returns whether the entry accepts a failure of this severity.
    fn accepts(&self, severity: Option<Severity>) -> bool {
        self.severity.is_none() || severity <= self.severity
    }

    fn matches(&self, symptom: &Attributed, all: &[Attributed], record: &RunResult) -> bool {
        self.names_finding(&record.scenario, &symptom.finding)
            && self.unmet_key(symptom, all, record).is_none()
    }

    /// Returns the key of the first condition, besides fingerprint and scenario, that is not met.
    fn unmet_key(
        &self,
        symptom: &Attributed,
        all: &[Attributed],
        record: &RunResult,
    ) -> Option<&'static str> {
        let fingerprints = || all.iter().flat_map(|it| it.finding.fingerprints());
        let occurred = |event: &str| record.events.get(event) > Some(&0);
        // A run that a crash has decided does not wait for the outage to become a violation too.
        let is_cut_short = |known: &str| {
            known.split('/').next() == Some("liveness") && occurred(WAIT_ENDED.name())
        };
        let run_has =
            |known: &str| fingerprints().any(|found| covers(known, found)) || is_cut_short(known);
        let is_quoted = |text: &str| symptom.finding.mentions(text);
        let is_of_exam = |fault: &str| symptom.finding.exam.is_some_and(|it| it.acts_as(fault));
        let took_effect = |fault: &str| record.fault_took_effect(fault) || is_of_exam(fault);
        let has_cause = self.bug.iter().all(|bug| symptom.bugs.contains(bug));
        let conditions = [
            ("witness", allows(&self.witnesses, is_quoted)),
            ("fault", allows(&self.faults, took_effect)),
            ("event", allows(&self.events, occurred)),
            ("with", allows(&self.with, run_has)),
            (
                "severity",
                self.accepts(record.severity_of(&symptom.finding)),
            ),
            ("cause", has_cause),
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
    /// The rates in earlier nightly runs, by the index of the entry and the scenario.
    pub(crate) earlier_rates: BTreeMap<(usize, String), FailureRate>,
}

/// A violation that an entry covers.
pub(crate) struct Match {
    /// The index of the entry.
    pub(crate) entry: usize,
    pub(crate) fingerprint: String,
    pub(crate) summary: String,
    /// True if the violation's checker did not examine the whole run.
    pub(crate) may_hide_others: bool,
    /// True for the run's main finding.
    pub(crate) is_main: bool,
}

impl KnownFailures {
    /// Creates a list. Entries that expired before `now`, in milliseconds since the Unix epoch,
    /// cover nothing, but reports name them.
    pub fn new(entries: Vec<KnownFailure>, now: u64) -> KnownFailures {
        KnownFailures {
            entries,
            now,
            earlier_rates: BTreeMap::new(),
        }
    }

    /// Returns the bugs of the entries that have a cause and have not expired, each one once.
    pub fn bugs(&self) -> Vec<BugKey> {
        let bugs = self.current().filter_map(|entry| entry.bug.clone());
        Vec::from_iter(bugs.into_iter().collect_set())
    }

    /// Like [`KnownFailures::bugs`], for the entries that may cover `finding` in `scenario`.
    pub fn bugs_like(&self, scenario: &str, finding: &RunFinding) -> Vec<BugKey> {
        let may_cover = |entry: &&KnownFailure| entry.resembles(scenario, finding);
        let bugs = self
            .current()
            .filter(may_cover)
            .filter_map(|entry| entry.bug.clone());
        Vec::from_iter(bugs.collect_set())
    }

    /// Returns the entries that have not expired.
    fn current(&self) -> impl Iterator<Item = &KnownFailure> {
        self.entries.iter().filter(|entry| entry.until >= self.now)
    }

    /// Returns true if the list has no entries.
    pub fn is_empty(&self) -> bool {
        self.entries.is_empty()
    }

    /// Returns a symptom for each checker that did not examine the whole run, although the list
    /// covers one of its violations only by a `witness`, and so asks for each one to be examined.
    fn blind_spots(&self, all: &[Attributed], record: &RunResult) -> Vec<Attributed> {
        let needs_witness = |symptom: &Attributed| {
            let mut entries = self.current();
            !entries.any(|entry| entry.witnesses.is_empty() && entry.matches(symptom, all, record))
        };
        let is_blind = |name: &&String| {
            (all.iter()).any(|it| it.finding.checker == **name && needs_witness(it))
        };
        let blind = record.unexamined.iter().filter(is_blind);
        let findings = blind.map(|name| RunFinding::unexamined(name));
        attribute(findings.collect(), Consequences::Tested)
    }

    /// Explains why an entry that resembles `symptom` does not cover it, if there is one.
    fn near_miss(
        &self,
        symptom: &Attributed,
        all: &[Attributed],
        record: &RunResult,
    ) -> Option<String> {
        let found = &symptom.finding;
        let mut entries = self.entries.iter();
        let Some(entry) = entries.find(|entry| entry.resembles(&record.scenario, found)) else {
            let is_elsewhere = |entry: &&KnownFailure| {
                let mut scenarios = entry.scenarios.iter();
                entry.bug.is_some() && scenarios.any(|other| entry.resembles(other, found))
            };
            let entry = self.current().find(is_elsewhere)?;
            return Some(format!(
                "the known failure {} looks the same, but covers only the scenario {}. If this is \
                 the same bug, mark it again",
                entry.link,
                entry.scenarios.join(" or ")
            ));
        };
        let reason = match entry.unmet_key(symptom, all, record)? {
            "severity" => format!(
                "covers only a {}, and this is a {}",
                entry.severity?.name(),
                record.severity_of(found)?.name()
            ),
            "cause" if symptom.bugs.is_empty() => {
                "looks the same, but has a `cause`, and the cause of this run was not tested".into()
            }
            "cause" => "looks the same, but has another `cause`".into(),
            key if entry.bug.is_some() => format!("looks the same, but its `{key}` does not match"),
            key => format!("has this fingerprint, but its `{key}` does not match"),
        };
        Some(format!("the known failure {} {reason}", entry.link))
    }

    /// Returns an entry that covers every failure with this fingerprint in `scenario`.
    pub(crate) fn covering_all(&self, scenario: &str, fingerprint: &str) -> Option<&KnownFailure> {
        self.covering_bug(scenario, fingerprint, None, None)
    }

    /// Like [`KnownFailures::covering_all`], for the failures that have `bug`, if one is given.
    pub(crate) fn covering_bug(
        &self,
        scenario: &str,
        fingerprint: &str,
        bug: Option<&BugKey>,
        severity: Option<Severity>,
    ) -> Option<&KnownFailure> {
        self.current().find(|entry| {
            entry.names(scenario, fingerprint)
                && !entry.needs_details()
                && entry.accepts(severity)
                && entry.bug.iter().all(|own| {
                    bug.is_some_and(|bug| bug == own || bug.earlier_identities().contains(own))
                })
        })
    }

    /// If every symptom of a failed run is known, returns the first one that each entry covers.
    /// Otherwise files the run under its first new symptom, and returns nothing.
    pub(crate) fn classify(&self, record: &mut RunResult) -> Vec<Match> {
        if self.entries.is_empty() {
            return vec![];
        }
        let mut all = attribute(symptoms(record), Consequences::Tested);
        let mut matches = Vec::<Match>::new();
        all.extend(self.blind_spots(&all, record));
        for symptom in &all {
            let found = &symptom.finding;
            let fits = |entry: &KnownFailure| entry.matches(symptom, &all, record);
            let applies = |entry: &KnownFailure| entry.until >= self.now && fits(entry);
            // A run counts towards the rate of its own bug, if that is known too.
            let is_own = |entry: &KnownFailure| {
                entry
                    .bug
                    .iter()
                    .all(|bug| found.identities().any(|it| it == *bug))
            };
            let own = self.entries.iter().position(|it| applies(it) && is_own(it));
            let Some(entry) = own.or_else(|| self.entries.iter().position(applies)) else {
                let expired = self.entries.iter().filter(|entry| fits(entry));
                let note = note(found, expired.max_by_key(|entry| entry.until), &matches)
                    .or_else(|| self.near_miss(symptom, &all, record));
                let note = note.map(|note| (KNOWN_FAILURES.to_string(), note));
                record.notes.extend(note);
                record.file_under(found.clone());
                return vec![];
            };
            if matches.iter().all(|earlier| earlier.entry != entry) {
                matches.push(Match {
                    entry,
                    fingerprint: found.fingerprint.clone(),
                    summary: found.reason().to_string(),
                    may_hide_others: found.class == FindingClass::Undecided
                        || record.unexamined.contains(&found.checker),
                    is_main: matches.is_empty(),
                });
            }
        }
        matches
    }
}

/// Explains why a run fails although the list has entries for it.
fn note(symptom: &RunFinding, expired: Option<&KnownFailure>, known: &[Match]) -> Option<String> {
    if let Some(entry) = expired {
        return Some(format!(
            "the known-failure entry for {} expired after {}: fix the failure, or extend `until`",
            entry.link,
            entry.last_day()
        ));
    }
    let known = &known.first()?.fingerprint;
    Some(if symptom.checker == UNEXAMINED {
        format!(
            "the known failure {known} may hide one that its `witness` does not match. If it is \
             frequent, shorten the scenario. To accept the risk, add an entry for {}",
            symptom.fingerprint
        )
    } else {
        format!("this run also has the known failure {known}")
    })
}

/// Returns the findings of a failed run, in the order in which they may name it.
fn symptoms(result: &RunResult) -> Vec<RunFinding> {
    // A run without a verdict is never known if it also has violations. Earlier releases kept only
    // their summaries, which are now notes.
    if result.verdict > RunStatus::Invalid && result.findings.len() + result.notes.len() > 1 {
        return vec![];
    }
    let rank = |it: &RunFinding| match (it.class == FindingClass::Violation, it.is_later) {
        // A crash explains an outage, even if it was not the first crash.
        (true, true) if it.checker == NO_PANIC => 0,
        (true, false) => 1,
        (true, true) => 2,
        (false, _) => 3,
    };
    // The earliest violation may have caused the others.
    let time = |it: &RunFinding| it.at_s.filter(|_| !it.is_later).unwrap_or(f64::INFINITY);
    let mut all = result.findings.clone();
    if let Some(rest) = all.get_mut(1..) {
        rest.dyn_sort_by(|a, b| {
            let by_time = time(a).total_cmp(&time(b));
            rank(a)
                .cmp(&rank(b))
                .then(by_time)
                .then(a.checker.cmp(&b.checker))
        });
    }
    all
}

#[cfg(test)]
mod tests {
    use super::has_test;

    #[test]
    fn the_scenario_of_a_program_covers_only_its_own_tests() {
        let test = "cache-1a2b3c-TestPut-0123456789";
        assert!(has_test("cache-1a2b3c-schedules", test));
        assert!(!has_test("cache-schedules", test) && !has_test("cache-1a2b3c-crashes", test));
    }
}
