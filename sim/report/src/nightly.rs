//! Tracks failures across nightly runs. Failures with the same scenario and fingerprint form a
//! finding, whose status changes as in this example:
//!
//! ```text
//!   nightly run   1   2     3         4       5          6
//!   failures      0   3     2         0       0          1
//!   status            new   ongoing   quiet   resolved   regressed
//! ```
//!
//! A finding is resolved once it has been absent for more runs than chance can plausibly explain.

use crate::{
    CommandLine, KnownFailure, KnownFailures, ParseError, Record, Sweep,
    cause::{NO_PANIC, NOT_CAUGHT, covers},
    recovery::leaderless,
    renamed,
    result::{RunFinding, RunResult},
    tally::list_systems,
};
use serde::{Deserialize, Serialize};
use squall_judge::current_fingerprint;
use std::collections::{BTreeMap, BTreeSet};

/// The version of the stored format.
const FORMAT: u32 = 1;

/// The significance level: a finding counts as resolved once the probability that it is absent by
/// mere chance falls below this value.
const SIGNIFICANCE: f64 = 0.05;

/// One line of a nightly history file. Files can be merged by concatenation, because order and
/// duplicates do not matter.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum NightlyEntry {
    /// The summary of one nightly run.
    Night(NightlyRun),
    /// A record that marks a recurring failure as a known issue.
    Known(KnownIssue),
}

/// The summary of one nightly sweep.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct NightlyRun {
    /// The version of the stored format.
    pub format: u32,
    /// The start of the first run, in milliseconds since the Unix epoch.
    pub at: u64,
    /// The commit that the program was built from.
    pub commit: String,
    /// The hash of the sweep's results ([`Sweep::records_digest`]), which identifies the sweep.
    pub digest: String,
    /// The totals of each scenario, by name.
    pub scenarios: BTreeMap<String, ScenarioTotals>,
    /// The failures, grouped by scenario and fingerprint.
    pub found: Vec<NightlyFailure>,
    /// The number of distinct events and fault kinds that occurred.
    pub coverage: usize,
    /// The 90th percentile of the lengths of all periods without a leader, in seconds.
    pub leaderless_s: f64,
}

/// The totals of one scenario in a nightly run.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct ScenarioTotals {
    /// The number of runs.
    pub runs: u64,
    /// The CPU time in seconds.
    pub cpu_s: f64,
    /// Whether the canary's planted bug was found, or `None` if the scenario is not a canary.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub caught: Option<bool>,
}

/// The failures with one fingerprint in one scenario of a nightly run.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct NightlyFailure {
    /// The scenario's name.
    pub scenario: String,
    /// The path of the scenario's file.
    pub file: String,
    /// The fingerprint, such as `liveness/not-served`.
    #[serde(with = "renamed")]
    pub fingerprint: String,
    /// The number of failed runs.
    pub count: u64,
    /// The seed of the failed run that used the least CPU time.
    pub seed: String,
    /// The failure reason of the run identified by `seed`.
    pub why: String,
    /// The directory in which the run identified by `seed` was saved, if any.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub kept: Option<String>,
}

/// A record that marks a finding (a failure tracked across nightly runs) as a known issue until an
/// expiry time.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct KnownIssue {
    /// The finding's fingerprint, such as `liveness/not-served`.
    #[serde(with = "renamed")]
    pub fingerprint: String,
    /// A link to the issue that tracks the finding.
    pub link: String,
    /// The expiry time, in milliseconds since the Unix epoch.
    pub until: u64,
}

/// The status of a finding after the latest nightly run.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum FindingStatus {
    /// The finding occurred for the first time.
    New,
    /// The finding was resolved, but has occurred again.
    Regressed,
    /// The finding occurred earlier, and again in the latest nightly run.
    Ongoing,
    /// The finding did not occur in the latest nightly run, but that may be chance.
    Quiet,
    /// The finding has been absent for long enough to be considered fixed.
    Resolved,
}

impl FindingStatus {
    /// Returns the status in lowercase, as reports show it.
    pub fn as_str(self) -> &'static str {
        match self {
            FindingStatus::New => "new",
            FindingStatus::Regressed => "regressed",
            FindingStatus::Ongoing => "ongoing",
            FindingStatus::Quiet => "quiet",
            FindingStatus::Resolved => "resolved",
        }
    }

    /// Returns whether the finding occurred in the latest nightly run of its scenario.
    pub fn is_seen(self) -> bool {
        matches!(
            self,
            FindingStatus::New | FindingStatus::Regressed | FindingStatus::Ongoing
        )
    }
}

/// The failures with one fingerprint in one scenario, across all nightly runs.
#[derive(Clone, Debug, PartialEq)]
pub struct Finding<'n> {
    /// The current status.
    pub status: FindingStatus,
    /// The latest occurrence.
    pub last: &'n NightlyFailure,
    /// The first and the last nightly run in which the finding occurred.
    pub nights: (&'n NightlyRun, &'n NightlyRun),
    /// The total number of failed runs.
    pub count: u64,
    /// The known-issue entry for this finding, if there is one that has not expired.
    pub known: Option<&'n KnownIssue>,
}

impl NightlyRun {
    /// Summarizes a sweep. `file` maps a scenario's name to the path of its file.
    pub fn of(sweep: &Sweep, file: impl Fn(&str) -> String) -> NightlyRun {
        let (at, commit) = sweep.start_and_commit();
        let ran = |s: &crate::SelectedScenario| {
            let tally = sweep.tally(&s.scenario);
            let caught = s.canary.is_some().then(|| sweep.is_caught(&s.scenario));
            (
                s.scenario.clone(),
                ScenarioTotals {
                    runs: tally.len() as u64,
                    cpu_s: tally.cpu_s(),
                    caught,
                },
            )
        };
        let (mut found, mut failures) = (BTreeMap::new(), sweep.failures());
        failures.sort_by(|a, b| a.cpu_s.total_cmp(&b.cpu_s));
        for it in failures {
            add_failure(&mut found, &file, it, it.group(), it.main_reason()).count += 1;
        }
        add_known_failures(&mut found, sweep, &file);
        let missed = sweep.missed_canaries().into_iter().map(|s| NightlyFailure {
            scenario: s.scenario.clone(),
            file: file(&s.scenario),
            fingerprint: NOT_CAUGHT.to_string(),
            count: 1,
            seed: sweep.context.first_seed.to_string(),
            why: format!("the planted bug was not found in {} seeds", s.seeds),
            kept: None,
        });
        NightlyRun {
            format: FORMAT,
            at,
            commit,
            digest: sweep.records_digest(),
            scenarios: sweep.selected.iter().map(ran).collect(),
            found: found.into_values().chain(missed).collect(),
            coverage: sweep.coverage().iter().map(|(_, all)| all.len()).sum(),
            leaderless_s: leaderless(sweep.tallies().map(|tally| &tally.times)),
        }
    }
}

/// Returns the entry of a failure in `found`. A new one has `example` and a count of 0.
fn add_failure<'f>(
    found: &'f mut BTreeMap<(String, String), NightlyFailure>,
    file: &dyn Fn(&str) -> String,
    example: &Record,
    fingerprint: &str,
    why: &str,
) -> &'f mut NightlyFailure {
    let key = (example.scenario.clone(), fingerprint.to_string());
    found.entry(key).or_insert_with(|| NightlyFailure {
        scenario: example.scenario.clone(),
        file: file(&example.scenario),
        fingerprint: fingerprint.to_string(),
        count: 0,
        seed: example.seed.clone(),
        why: why.to_string(),
        kept: example.kept.clone(),
    })
}

/// Adds the known failures of `sweep` to `found`, which is keyed by scenario and fingerprint.
fn add_known_failures(
    found: &mut BTreeMap<(String, String), NightlyFailure>,
    sweep: &Sweep,
    file: &dyn Fn(&str) -> String,
) {
    // The count of a new failure leaves out known ones with the same fingerprint.
    let new: BTreeSet<(String, String)> = found.keys().cloned().collect();
    let mut add = |example: &Record, fingerprint: &str, why: &str, count: u64| {
        if !new.contains(&(example.scenario.clone(), fingerprint.to_string())) {
            add_failure(found, file, example, fingerprint, why).count += count;
        }
    };
    for ((_, fingerprint), runs) in sweep.tallies().flat_map(|tally| &tally.known) {
        add(
            &runs.example.record,
            fingerprint,
            &runs.summary,
            runs.count(),
        );
    }
    // A known failure that occurs only with new ones has not been resolved.
    for run in sweep.failed_runs() {
        for it in first_violations(&run.result) {
            let known = sweep
                .known
                .covering_all(&run.result.scenario, &it.fingerprint);
            if known.is_some() {
                add(&run.record, &it.fingerprint, &it.summary, 1);
            }
        }
    }
}

/// Returns one violation of each checker: the one under which the run is filed, or else the first.
fn first_violations(result: &RunResult) -> impl Iterator<Item = &RunFinding> {
    let mut seen = BTreeSet::new();
    result
        .violations()
        .filter(move |it| seen.insert(&it.checker))
}

/// Returns `CHECKER/KIND` of the violations that may be consequences of the main one: those that are
/// neither earlier nor crashes.
fn consequences(result: &RunResult) -> impl Iterator<Item = String> {
    let first = || result.violations().filter(|it| !it.is_later);
    let main = result.filed_violation();
    let start = main.and_then(|(checker, _)| first().find(|it| it.checker == checker)?.at_s);
    let follows = move |it: &&RunFinding| {
        start.is_some() && it.at_s >= start && main != Some((&it.checker, &it.kind))
    };
    let others = first().filter(follows).filter(|it| it.checker != NO_PANIC);
    others.map(RunFinding::violation)
}

/// The contents of one or more `nights.jsonl` files.
#[derive(Clone, Debug, Default)]
pub struct NightlyHistory {
    lines: Vec<NightlyEntry>,
    /// The command that reproduces each failure.
    commands: BTreeMap<FailureKey, CommandLine>,
    /// The issue of each failure whose runs were all known.
    issues: BTreeMap<FailureKey, KnownIssue>,
    consequences: BTreeSet<Consequence>,
    /// The violations of failed runs, whichever fingerprint the runs are filed under.
    violations: BTreeSet<FailureKey>,
    /// The systems that each scenario tested, by the start time and digest of a nightly run.
    systems: BTreeMap<(u64, String), BTreeMap<String, String>>,
    /// The runs that each nightly run lacks, if any, by its start time and digest.
    missing: BTreeMap<(u64, String), Option<String>>,
}

/// A scenario, a fingerprint, and the `CHECKER/KIND` of a violation that followed it in some run.
type Consequence = (String, String, String);

/// The start time and the digest of a nightly run, a scenario and a fingerprint.
type FailureKey = (u64, String, String, String);

fn key(night: &NightlyRun, scenario: &str, fingerprint: &str) -> FailureKey {
    (
        night.at,
        night.digest.clone(),
        scenario.into(),
        fingerprint.into(),
    )
}

/// An element of the `issues` list of a nightly run. Older files have no such list.
#[derive(Serialize, Deserialize)]
struct StoredIssue {
    scenario: String,
    #[serde(flatten)]
    issue: KnownIssue,
}

impl StoredIssue {
    fn new(found: &NightlyFailure, entry: &KnownFailure) -> StoredIssue {
        StoredIssue {
            scenario: found.scenario.clone(),
            issue: KnownIssue {
                fingerprint: found.fingerprint.clone(),
                link: entry.link.clone(),
                until: entry.until,
            },
        }
    }

    /// Returns the issue of `found`, if all of its runs in `sweep` are known.
    fn of(found: &NightlyFailure, sweep: &Sweep) -> Option<StoredIssue> {
        let mut known = sweep.tally(&found.scenario).known.keys();
        let entry = match known.find(|(_, fingerprint)| *fingerprint == found.fingerprint) {
            Some(_) if sweep.failure(&found.scenario, &found.seed).is_some() => return None,
            Some((entry, _)) => &sweep.known.entries[*entry],
            None => sweep
                .known
                .covering_all(&found.scenario, &found.fingerprint)?,
        };
        Some(StoredIssue::new(found, entry))
    }
}

/// The command that reproduces one failure, as stored in the `commands` list of a nightly run.
/// Older files have no such list.
#[derive(Serialize, Deserialize)]
struct StoredCommand {
    scenario: String,
    #[serde(with = "renamed")]
    fingerprint: String,
    arguments: CommandLine,
}

/// The prefixes with which a valid line starts. A prefix cannot occur inside a JSON string, because
/// its quotes would be escaped there.
const LINE_STARTS: [&str; 2] = [r#"{"night":"#, r#"{"known":"#];

/// Returns the words that name the system of a finding's latest occurrence, such as `store`. Earlier
/// releases did not store them.
pub fn system_of<'h>(history: &'h NightlyHistory, finding: &Finding<'_>) -> Option<&'h str> {
    let night = finding.nights.1;
    let systems = history.systems.get(&(night.at, night.digest.clone()))?;
    systems.get(&finding.last.scenario).map(String::as_str)
}

impl NightlyHistory {
    /// Serializes `night` as one line of JSON, without a trailing newline. The line includes the
    /// command that reproduces each failure, which is derived from `sweep`.
    pub fn line(night: &NightlyRun, sweep: &Sweep) -> String {
        let mut failures = sweep.failures();
        let known = sweep.tallies().flat_map(|tally| tally.known.values());
        failures.extend(known.map(|runs| &runs.example.record));
        let stored = |found: &NightlyFailure| {
            let arguments = match failures
                .iter()
                .find(|record| record.scenario == found.scenario && record.seed == found.seed)
            {
                Some(record) if found.fingerprint != NOT_CAUGHT => sweep.rerun_command(record),
                _ => sweep.canary_command(
                    sweep
                        .selected
                        .iter()
                        .find(|selected| selected.scenario == found.scenario)?,
                ),
            };
            Some(StoredCommand {
                scenario: found.scenario.clone(),
                fingerprint: found.fingerprint.clone(),
                arguments: arguments?,
            })
        };
        let mut line = serde_json::json!({ "night": night });
        for (index, found) in night.found.iter().enumerate() {
            line["night"]["found"][index]["standard_fingerprint"] = (*found.fingerprint).into();
        }
        line["night"]["commands"] =
            serde_json::json!(night.found.iter().filter_map(stored).collect::<Vec<_>>());
        let issues = night
            .found
            .iter()
            .filter_map(|found| StoredIssue::of(found, sweep));
        line["night"]["issues"] = serde_json::json!(issues.collect::<Vec<_>>());
        let results = || sweep.failed_runs().map(|run| &run.result);
        let consequences = results()
            .flat_map(|it| consequences(it).map(move |kind| (&it.scenario, it.group(), kind)));
        line["night"]["consequences"] = serde_json::json!(BTreeSet::from_iter(consequences));
        let known = sweep.tallies().flat_map(|tally| tally.known.values());
        let violations = results()
            .chain(known.map(|runs| &runs.example.result))
            .flat_map(|it| first_violations(it).map(|found| (&it.scenario, &found.fingerprint)));
        line["night"]["violations"] = serde_json::json!(BTreeSet::from_iter(violations));
        let systems = night
            .scenarios
            .keys()
            .filter_map(|name| Some((name, list_systems(&sweep.tally(name).systems)?)));
        line["night"]["systems"] = serde_json::json!(BTreeMap::from_iter(systems));
        if let Some(missing) = &sweep.context.incomplete {
            line["night"]["incomplete"] = missing.as_str().into();
        }
        line.to_string()
    }

    /// Describes the runs that `night` lacks, if its sweep was interrupted or a shard was missing.
    /// Its failures count, but it does not show that a finding is gone.
    #[doc(hidden)]
    pub fn missing(&self, night: &NightlyRun) -> Option<&str> {
        let missing = self.missing.get(&(night.at, night.digest.clone()));
        missing?.as_deref()
    }

    /// Returns an entry for the violations that have followed those of `cause` in the same runs, if
    /// there were any besides crashes. It covers them only in those scenarios, and with `cause`.
    pub fn consequences_of(&self, cause: &KnownFailure) -> Option<KnownFailure> {
        let found = self.consequences.iter();
        let (scenarios, kinds): (BTreeSet<_>, BTreeSet<_>) = found
            .filter(|(scenario, fingerprint, _)| cause.names(scenario, fingerprint))
            .map(|(scenario, _, kind)| (scenario.clone(), kind.clone()))
            .unzip();
        (!kinds.is_empty()).then(|| KnownFailure {
            fingerprints: kinds.into_iter().collect(),
            scenarios: scenarios.into_iter().collect(),
            witnesses: vec![],
            with: cause.fingerprints.clone(),
            ..cause.clone()
        })
    }

    /// Removes a nightly run, so that it can be read again with other known failures.
    pub fn remove(&mut self, night: &NightlyRun) {
        let is_other = |at: u64, digest: &str| (at, digest) != (night.at, &night.digest);
        self.missing.remove(&(night.at, night.digest.clone()));
        self.issues
            .retain(|(at, digest, ..), _| is_other(*at, digest));
        self.lines.retain(|line| match line {
            NightlyEntry::Night(other) => is_other(other.at, &other.digest),
            NightlyEntry::Known(_) => true,
        });
    }

    /// Marks the recorded failures that `known` covers regardless of the details of their runs.
    pub fn apply(&mut self, known: &KnownFailures) {
        for night in self.sorted().0 {
            for found in &night.found {
                if let Some(entry) = known.covering_all(&found.scenario, &found.fingerprint) {
                    let key = key(&night, &found.scenario, &found.fingerprint);
                    self.issues
                        .insert(key, StoredIssue::new(found, entry).issue);
                }
            }
        }
    }

    /// Like [`findings`], but a finding is also known if a list of known failures covered its latest
    /// runs. `nights` and `marks` are the result of [`NightlyHistory::sorted`].
    pub fn findings<'n>(
        &'n self,
        nights: &'n [NightlyRun],
        marks: &'n [KnownIssue],
        now: u64,
    ) -> Vec<Finding<'n>> {
        let mut all = findings_of(nights, marks, now, &|night| self.missing(night).is_none());
        for finding in &mut all {
            let NightlyFailure {
                scenario,
                fingerprint,
                ..
            } = finding.last;
            let issue = |night: &NightlyRun| {
                let issue = self.issues.get(&key(night, scenario, fingerprint));
                issue.filter(|issue| issue.until >= now)
            };
            finding.known = issue(finding.nights.1).or(finding.known);
            // A failure is new if all earlier ones with its fingerprint had a known cause.
            let is_same = |found: &NightlyFailure| {
                found.scenario == *scenario && covers(&found.fingerprint, fingerprint)
            };
            let occurrences = nights
                .iter()
                .filter(|night| night.found.iter().any(is_same));
            let is_first = occurrences.filter(|night| issue(night).is_none()).count() == 1;
            if finding.known.is_none() && finding.status.is_seen() && is_first {
                (finding.status, finding.count) = (FindingStatus::New, finding.last.count);
            }
            // A violation that still occurs together with another one is not resolved.
            let latest = nights
                .iter()
                .rfind(|night| night.scenarios.contains_key(scenario));
            let occurs = |night| self.violations.contains(&key(night, scenario, fingerprint));
            if finding.status == FindingStatus::Resolved && latest.is_some_and(occurs) {
                finding.status = FindingStatus::Quiet;
            }
        }
        all.sort_by_key(|finding| (finding.known.is_some(), finding.status));
        all
    }

    /// Adds the entries of a nightly history file. Damaged lines, such as those truncated by a
    /// crash, are skipped, and their line numbers are returned.
    ///
    /// # Errors
    /// Fails if the file is not a nightly history at all, or if a newer version of Squall wrote it.
    pub fn read(&mut self, bytes: &[u8]) -> Result<Vec<usize>, ParseError> {
        let text = String::from_utf8_lossy(bytes);
        let (before, mut damaged, mut foreign) = (self.lines.len(), Vec::new(), None);
        for (number, line) in (1..)
            .zip(text.lines())
            .filter(|(_, line)| !line.trim().is_empty())
        {
            if self.read_line(line, number)? {
                continue;
            }
            damaged.push(number);
            // Concatenating two files can join a torn line and a complete one.
            if let Some(start) = LINE_STARTS
                .iter()
                .filter_map(|start| line.rfind(start))
                .max()
                .filter(|start| *start > 0)
            {
                self.read_line(&line[start..], number)?;
            }
            let line = line.trim_matches('\0');
            if !LINE_STARTS
                .iter()
                .any(|start| line.starts_with(start) || start.starts_with(line))
            {
                foreign.get_or_insert(number);
            }
        }
        match foreign.filter(|_| self.lines.len() == before) {
            Some(line) => Err(ParseError::NotANightlyHistory { line }),
            None => Ok(damaged),
        }
    }

    /// Adds one line, and returns whether it was intact.
    fn read_line(&mut self, line: &str, number: usize) -> Result<bool, ParseError> {
        let Ok(value) = serde_json::from_str::<serde_json::Value>(line) else {
            return Ok(false);
        };
        if let Some(format) = value["night"]["format"]
            .as_u64()
            .filter(|format| *format > u64::from(FORMAT))
        {
            return Err(ParseError::NewerFormat {
                line: number,
                found: format,
                supported: u64::from(FORMAT),
            });
        }
        let Ok(line) = NightlyEntry::deserialize(&value) else {
            return Ok(false);
        };
        if let NightlyEntry::Night(night) = &line {
            // If any line has the sweep as complete, it is.
            let missing = value["night"]["incomplete"].as_str().map(String::from);
            let stored = self.missing.entry((night.at, night.digest.clone()));
            let stored = stored.or_insert(missing.clone());
            *stored = stored.take().min(missing);
            let systems = BTreeMap::<String, String>::deserialize(&value["night"]["systems"]);
            let stored = self.systems.entry((night.at, night.digest.clone()));
            stored.or_default().extend(systems.unwrap_or_default());
            let violations = Vec::<(String, String)>::deserialize(&value["night"]["violations"]);
            for (scenario, fingerprint) in violations.unwrap_or_default() {
                self.violations.insert(key(night, &scenario, &fingerprint));
            }
            let consequences = Vec::<Consequence>::deserialize(&value["night"]["consequences"]);
            for (scenario, cause, kind) in consequences.unwrap_or_default() {
                let [cause, kind] = [cause, kind].map(|it| current_fingerprint(&it).into_owned());
                self.consequences.insert((scenario, cause, kind));
            }
            for stored in
                Vec::<StoredCommand>::deserialize(&value["night"]["commands"]).unwrap_or_default()
            {
                let key = key(night, &stored.scenario, &stored.fingerprint);
                self.commands.insert(key, stored.arguments);
            }
            for stored in
                Vec::<StoredIssue>::deserialize(&value["night"]["issues"]).unwrap_or_default()
            {
                let key = key(night, &stored.scenario, &stored.issue.fingerprint);
                self.issues.insert(key, stored.issue);
            }
        }
        self.lines.push(line);
        Ok(true)
    }

    /// Returns the nightly runs, sorted and without duplicates, and the known issues. An incomplete
    /// one is left out if its sweep was added again with more runs.
    pub fn sorted(&self) -> (Vec<NightlyRun>, Vec<KnownIssue>) {
        let (mut nights, known) = sort_nightly_entries(self.lines.iter().cloned());
        let runs = |night: &NightlyRun| night.scenarios.values().map(|it| it.runs).sum::<u64>();
        let sizes = Vec::from_iter(nights.iter().map(|night| (night.at, runs(night))));
        nights.retain(|night| {
            let has_more = |(at, count): &(u64, u64)| *at == night.at && *count > runs(night);
            self.missing(night).is_none() || !sizes.iter().any(has_more)
        });
        (nights, known)
    }

    /// Returns the command that reproduces the latest occurrence of a finding.
    pub fn command(&self, finding: &Finding<'_>) -> CommandLine {
        let (night, found) = (finding.nights.1, finding.last);
        let stored = self
            .commands
            .get(&key(night, &found.scenario, &found.fingerprint));
        stored
            .cloned()
            .unwrap_or_else(|| match found.fingerprint.as_str() {
                NOT_CAUGHT => CommandLine::new("sweep")
                    .path(&found.file)
                    .arg("--no-regressions"),
                _ => CommandLine::new("run")
                    .path(&found.file)
                    .option("--seed", &found.seed),
            })
    }
}

/// Splits entries into nightly runs and known issues, each sorted and without duplicates.
pub fn sort_nightly_entries(
    lines: impl IntoIterator<Item = NightlyEntry>,
) -> (Vec<NightlyRun>, Vec<KnownIssue>) {
    let (mut nights, mut known) = (vec![], vec![]);
    for line in lines {
        match line {
            NightlyEntry::Night(night) => nights.push(night),
            NightlyEntry::Known(one) => known.push(one),
        }
    }
    nights.sort_by(|a, b| (a.at, &a.digest).cmp(&(b.at, &b.digest)));
    nights.dedup_by(|a, b| (a.at, &a.digest) == (b.at, &b.digest));
    known.sort_by(|a, b| (&a.fingerprint, a.until).cmp(&(&b.fingerprint, b.until)));
    known.dedup();
    (nights, known)
}

/// Returns every finding with its current status, new and regressed ones first.
///
/// `nights` must be in chronological order. `now` is in milliseconds since the Unix epoch.
pub fn findings<'n>(
    nights: &'n [NightlyRun],
    known: &'n [KnownIssue],
    now: u64,
) -> Vec<Finding<'n>> {
    findings_of(nights, known, now, &|_| true)
}

fn findings_of<'n>(
    nights: &'n [NightlyRun],
    known: &'n [KnownIssue],
    now: u64,
    is_complete: &dyn Fn(&NightlyRun) -> bool,
) -> Vec<Finding<'n>> {
    let all: BTreeSet<(&str, &str)> = nights
        .iter()
        .flat_map(|night| &night.found)
        .map(|found| (found.scenario.as_str(), found.fingerprint.as_str()))
        .collect();
    // A fingerprint without a cause is superseded by one with a cause, unless the latest nightly
    // run reported it.
    let is_superseded = |(scenario, short): &(&str, &str)| {
        let is_current = |night: &NightlyRun| {
            night
                .found
                .iter()
                .any(|found| found.scenario == *scenario && found.fingerprint == *short)
        };
        !nights.last().is_some_and(is_current)
            && all
                .iter()
                .any(|(other, long)| other == scenario && long != short && covers(short, long))
    };
    let mut findings: Vec<Finding<'n>> = all
        .iter()
        .copied()
        .filter(|which| !is_superseded(which))
        .filter_map(|which| finding(nights, known, now, is_complete, which))
        .collect();
    findings.sort_by(|a, b| a.status.cmp(&b.status).then_with(|| b.count.cmp(&a.count)));
    findings
}

fn finding<'n>(
    nights: &'n [NightlyRun],
    known: &'n [KnownIssue],
    now: u64,
    is_complete: &dyn Fn(&NightlyRun) -> bool,
    (scenario, fingerprint): (&str, &str),
) -> Option<Finding<'n>> {
    let mut so_far: Option<Finding<'n>> = None;
    // The scenario's runs since the finding first occurred, and since it last occurred.
    let (mut runs, mut since) = (0, 0);
    for night in nights {
        // A nightly run that skipped the scenario is not evidence either way.
        let Some(ran) = night.scenarios.get(scenario).filter(|ran| ran.runs > 0) else {
            continue;
        };
        let matching = night
            .found
            .iter()
            .filter(|found| found.scenario == scenario && covers(&found.fingerprint, fingerprint));
        let found = matching.max_by_key(|found| found.fingerprint.len());
        // The runs that an interrupted sweep lacks may be those that fail.
        if found.is_none() && !is_complete(night) {
            continue;
        }
        runs += if so_far.is_some() || found.is_some() {
            ran.runs
        } else {
            0
        };
        so_far = match (so_far, found) {
            (None, None) => None,
            (None, Some(last)) => {
                let known = known
                    .iter()
                    .rfind(|known| covers(&known.fingerprint, fingerprint) && known.until >= now);
                Some(Finding {
                    status: FindingStatus::New,
                    last,
                    nights: (night, night),
                    count: last.count,
                    known,
                })
            }
            (Some(before), Some(last)) => {
                since = 0;
                let status = if before.status == FindingStatus::Resolved {
                    FindingStatus::Regressed
                } else {
                    FindingStatus::Ongoing
                };
                Some(Finding {
                    status,
                    last,
                    nights: (before.nights.0, night),
                    count: before.count + last.count,
                    known: before.known,
                })
            }
            (Some(before), None) => {
                since += ran.runs;
                // Estimate the failure rate from the runs between the first and the last
                // occurrence.
                let rate = before.count as f64 / (runs - since).max(1) as f64;
                let probability = (1.0 - rate.min(1.0)).powf(since as f64);
                let is_caught_again = fingerprint == NOT_CAUGHT && ran.caught == Some(true);
                let status = if before.status == FindingStatus::Resolved
                    || is_caught_again
                    || probability < SIGNIFICANCE
                {
                    FindingStatus::Resolved
                } else {
                    FindingStatus::Quiet
                };
                Some(Finding { status, ..before })
            }
        };
    }
    so_far
}

#[cfg(test)]
mod tests {
    use super::*;

    fn night(at: u64, runs: u64, failed: u64) -> NightlyRun {
        let found = NightlyFailure {
            scenario: "s".into(),
            file: "s.yaml".into(),
            fingerprint: "raft/log-matching".into(),
            count: failed,
            seed: at.to_string(),
            why: "two entries".into(),
            kept: None,
        };
        NightlyRun {
            format: FORMAT,
            at,
            commit: format!("c{at}"),
            digest: format!("d{at}"),
            scenarios: [(
                "s".to_string(),
                ScenarioTotals {
                    runs,
                    cpu_s: 1.0,
                    caught: None,
                },
            )]
            .into(),
            found: if failed > 0 { vec![found] } else { vec![] },
            coverage: 7,
            leaderless_s: 0.5,
        }
    }

    #[test]
    fn finding_moves_through_every_status() {
        // The number of failures among 100 runs, for each nightly run.
        let nights: Vec<NightlyRun> = [0, 3, 2, 0, 0, 0, 1, 1]
            .into_iter()
            .zip(1..)
            .map(|(failed, at)| night(at, 100, failed))
            .collect();
        let status_after = |until: usize| {
            findings(&nights[..until], &[], 9)
                .first()
                .map(|finding| finding.status.as_str())
        };
        let all: Vec<_> = (1..=nights.len()).map(status_after).collect();
        let expect = [
            None,
            Some("new"),
            Some("ongoing"),
            Some("quiet"),
            Some("resolved"),
            Some("resolved"),
            Some("regressed"),
            Some("ongoing"),
        ];
        assert_eq!(
            all, expect,
            "at a failure rate of 2.5 %, 100 clean runs may be chance, but 200 are not"
        );
        let last = &findings(&nights, &[], 9)[0];
        assert_eq!(
            (
                last.count,
                last.nights.0.commit.as_str(),
                last.last.seed.as_str()
            ),
            (7, "c2", "8")
        );
        // A nightly run without the scenario does not change the status.
        let mut other = night(20, 100, 0);
        other.scenarios = [(
            "t".to_string(),
            ScenarioTotals {
                runs: 100,
                cpu_s: 1.0,
                caught: None,
            },
        )]
        .into();
        let more: Vec<NightlyRun> = nights.iter().cloned().chain([other]).collect();
        assert_eq!(findings(&more, &[], 9)[0].status, FindingStatus::Ongoing);
    }

    #[test]
    fn damaged_lines_are_skipped_wherever_they_are() {
        let line = |at: u64| {
            serde_json::to_string(&NightlyEntry::Night(night(at, 10, 1)))
                .unwrap()
                .replace("two entries", "é")
        };
        let read = |bytes: &[u8]| {
            let mut history = NightlyHistory::default();
            history.read(bytes).map(|damaged| {
                (
                    damaged,
                    history
                        .sorted()
                        .0
                        .iter()
                        .map(|night| night.at)
                        .collect::<Vec<_>>(),
                )
            })
        };
        let (first, torn, last) = (line(1) + "\n", line(2), line(3) + "\n");
        // One cut is inside a character.
        for cut in [1, 5, 40, torn.find('é').unwrap() + 1, torn.len() - 1] {
            let torn = &torn.as_bytes()[..cut];
            assert_eq!(read(torn), Ok((vec![1], vec![])), "{cut}");
            for separator in ["\n", "", "\0\0\n"] {
                let file = [
                    first.as_bytes(),
                    torn,
                    separator.as_bytes(),
                    last.as_bytes(),
                ]
                .concat();
                assert_eq!(
                    read(&file),
                    Ok((vec![2], vec![1, 3])),
                    "{cut} {separator:?}"
                );
            }
        }
        assert!(
            read(b"format: 1\nname: s\n")
                .unwrap_err()
                .to_string()
                .contains("not a history")
        );
        assert!(
            read(first.replace(r#""format":1"#, r#""format":2"#).as_bytes())
                .unwrap_err()
                .to_string()
                .contains("line 1 has format 2")
        );
    }

    #[test]
    fn empty_nightly_run_is_ignored_and_caught_canary_resolves() {
        let status = |nights: &[NightlyRun]| findings(nights, &[], 9)[0].status;
        assert_eq!(
            status(&[night(1, 10, 1), night(2, 0, 0)]),
            FindingStatus::New
        );
        let (mut missed, mut caught) = (night(1, 100, 1), night(2, 1, 0));
        missed.found[0].fingerprint = NOT_CAUGHT.to_string();
        caught.scenarios.get_mut("s").unwrap().caught = Some(true);
        assert_eq!(status(&[missed, caught]), FindingStatus::Resolved);
    }

    #[test]
    fn a_fingerprint_that_gained_a_cause_continues_its_finding() {
        let mut nights = [night(1, 10, 1), night(2, 10, 1)];
        nights[1].found[0].fingerprint += "/cause";
        let known = [KnownIssue {
            fingerprint: "raft/log-matching".into(),
            link: "TICKET".into(),
            until: 50,
        }];
        let all = findings(&nights, &known, 9);
        assert_eq!(
            (
                all.len(),
                all[0].status,
                all[0].count,
                all[0].known.is_some()
            ),
            (1, FindingStatus::Ongoing, 2, true)
        );
    }

    #[test]
    fn histories_merge_in_any_order_and_acknowledgements_expire() {
        let known = KnownIssue {
            fingerprint: "raft/log-matching".into(),
            link: "https://example.org/7".into(),
            until: 50,
        };
        let lines = vec![
            NightlyEntry::Night(night(2, 10, 1)),
            NightlyEntry::Known(known.clone()),
            NightlyEntry::Night(night(1, 10, 0)),
        ];
        let twice: Vec<NightlyEntry> = lines.iter().rev().chain(&lines).cloned().collect();
        assert_eq!(
            sort_nightly_entries(twice),
            sort_nightly_entries(lines.clone())
        );
        let (nights, all) = sort_nightly_entries(lines);
        assert_eq!(
            nights.iter().map(|night| night.at).collect::<Vec<_>>(),
            [1, 2]
        );
        assert_eq!(findings(&nights, &all, 50)[0].known, Some(&known));
        assert_eq!(
            findings(&nights, &all, 51)[0].known,
            None,
            "the acknowledgement has expired"
        );
        let line = serde_json::to_string(&NightlyEntry::Night(night(1, 10, 1))).unwrap();
        assert_eq!(
            serde_json::from_str::<NightlyEntry>(&line).unwrap(),
            NightlyEntry::Night(night(1, 10, 1))
        );
    }
}
