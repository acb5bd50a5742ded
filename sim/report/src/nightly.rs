//! Tracks failures across nightly runs. Those of one scenario with the same bug, or if their cause was
//! not tested with the same fingerprint, form a finding. Its status changes as in this example:
//!
//! ```text
//!   nightly run   1   2     3         4       5          6
//!   failures      0   3     2         0       0          1
//!   status            new   ongoing   quiet   resolved   regressed
//! ```
//!
//! A finding is resolved once it has been absent for more runs than chance can plausibly explain.

mod failure;
mod marks;
mod rows;
mod stored;
mod summary;
mod tracks;

pub use failure::NightlyFailure;
pub use marks::{Marking, mark_line};
pub use rows::{BugRow, bug_rows};
pub(crate) use tracks::Track;

use crate::{CommandLine, KnownFailure, KnownFailures, ParseError, cause::NOT_CAUGHT};
use marks::StoredMark;
use serde::{Deserialize, Serialize};
use squall_collections::DynSort;
use squall_judge::stored::{current_fingerprint, read_fingerprints};
use std::collections::{BTreeMap, BTreeSet};

/// The version of the stored format.
const FORMAT: u32 = 1;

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
    /// The hash of the sweep's results ([`Sweep::records_digest`](crate::Sweep::records_digest)), which identifies the sweep.
    pub digest: String,
    /// The totals of each scenario, by name.
    pub scenarios: BTreeMap<String, ScenarioTotals>,
    /// The failures, grouped by scenario and by bug or fingerprint.
    #[serde(deserialize_with = "failure::read_failures")]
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

/// A record that marks a finding (a failure tracked across nightly runs) as a known issue until an
/// expiry time.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct KnownIssue {
    /// The finding's fingerprint, such as `liveness/not-served`.
    #[serde(deserialize_with = "read_fingerprints")]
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
    /// The finding was resolved, but has occurred again, or it is known and its rate has just jumped.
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

/// The failures with one tested bug, or else with one fingerprint, in one scenario, across all nightly runs.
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

/// The contents of one or more `nights.jsonl` files.
#[derive(Clone, Debug, Default)]
pub struct NightlyHistory {
    lines: Vec<NightlyEntry>,
    /// All marks. `lines` has only those that a fingerprint describes.
    marks: Vec<KnownFailure>,
    consequences: BTreeSet<Consequence>,
    /// The violations of failed runs, whichever fingerprint the runs are filed under.
    violations: BTreeSet<FailureKey>,
    /// The systems that each scenario tested, by the start time and digest of a nightly run.
    systems: BTreeMap<(u64, String), BTreeMap<String, String>>,
    /// The runs that each nightly run lacks, if any, by its start time and digest.
    missing: BTreeMap<(u64, String), Option<String>>,
}

/// A scenario, a fingerprint, and the leading parts of one that followed it in some run.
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
    /// The seed of the failure's example, if it is a tested bug.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    seed: Option<String>,
    #[serde(flatten)]
    issue: KnownIssue,
}

fn issue_of(fingerprint: &str, entry: &KnownFailure) -> KnownIssue {
    KnownIssue {
        fingerprint: fingerprint.to_string(),
        link: entry.link.clone(),
        until: entry.until,
    }
}

/// The command that reproduces one failure, as stored in the `commands` list of a nightly run.
/// Older files have no such list.
#[derive(Serialize, Deserialize)]
struct StoredCommand {
    scenario: String,
    #[serde(deserialize_with = "read_fingerprints")]
    fingerprint: String,
    /// The seed of the failure's example, if it is a tested bug.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    seed: Option<String>,
    #[serde(deserialize_with = "stored::read_command")]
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

impl NightlyRun {
    /// Gives each failure its elements of the lists `commands` and `issues` in `value`, this run's JSON.
    fn read_commands_and_issues(&mut self, value: &serde_json::Value) {
        let commands = Vec::<StoredCommand>::deserialize(&value["commands"]).unwrap_or_default();
        let issues = Vec::<StoredIssue>::deserialize(&value["issues"]).unwrap_or_default();
        for found in &mut self.found {
            let own_seed = found.distinguishing_seed();
            let is_own = |scenario: &str, fingerprint: &str, seed: &Option<String>| {
                scenario == found.scenario && fingerprint == found.fingerprint && *seed == own_seed
            };
            let command = commands
                .iter()
                .find(|stored| is_own(&stored.scenario, &stored.fingerprint, &stored.seed));
            let issue = issues
                .iter()
                .find(|stored| is_own(&stored.scenario, &stored.issue.fingerprint, &stored.seed));
            found.command = command.map(|stored| stored.arguments.clone());
            found.issue = issue.map(|stored| stored.issue.clone());
            found.was_known = issue.is_some();
        }
    }
}

impl NightlyHistory {
    /// Describes the runs that `night` lacks, if its sweep was interrupted or a shard was missing.
    /// Its failures count, but it does not show that a finding is gone.
    pub fn missing(&self, night: &NightlyRun) -> Option<&str> {
        let missing = self.missing.get(&(night.at, night.digest.clone()));
        missing?.as_deref()
    }

    /// Removes a nightly run, so that it can be read again with other known failures.
    pub fn remove(&mut self, night: &NightlyRun) {
        let is_other = |at: u64, digest: &str| (at, digest) != (night.at, &night.digest);
        self.missing.remove(&(night.at, night.digest.clone()));
        self.lines.retain(|line| match line {
            NightlyEntry::Night(other) => is_other(other.at, &other.digest),
            NightlyEntry::Known(_) => true,
        });
    }

    /// Marks the recorded failures that `known` covers regardless of the details of their runs.
    pub fn apply(&mut self, known: &KnownFailures) {
        for line in &mut self.lines {
            let NightlyEntry::Night(night) = line else {
                continue;
            };
            for found in &mut night.found {
                let bug = found.bug.as_ref();
                if let Some(entry) =
                    known.covering_bug(&found.scenario, &found.fingerprint, bug, found.severity)
                {
                    found.issue = Some(issue_of(&found.fingerprint, entry));
                }
            }
        }
    }

    /// Adds the entries of a nightly history file. Damaged lines, such as those truncated by a
    /// crash, are skipped, and their line numbers are returned.
    ///
    /// # Errors
    /// Fails if the file is not a nightly history at all, or if a newer version of Squall wrote it.
    pub fn read(&mut self, bytes: &[u8]) -> Result<Vec<usize>, ParseError> {
        let text = String::from_utf8_lossy(bytes);
        let (before, mut damaged, mut foreign) = (self.entry_count(), Vec::new(), None);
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
        match foreign.filter(|_| self.entry_count() == before) {
            Some(line) => Err(ParseError::NotANightlyHistory { line }),
            None => Ok(damaged),
        }
    }

    fn entry_count(&self) -> usize {
        self.lines.len() + self.marks.len()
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
        let mark = StoredMark::deserialize(&value["known"]).ok();
        let has_other_subject = mark.as_ref().is_some_and(StoredMark::has_other_subject);
        let mark = mark.and_then(StoredMark::into_entry);
        let is_mark = mark.is_some();
        self.marks.extend(mark);
        // As a `KnownIssue`, the mark would cover every failure with its fingerprint.
        if has_other_subject {
            return Ok(true);
        }
        let Ok(mut line) = NightlyEntry::deserialize(&value) else {
            return Ok(is_mark);
        };
        if let NightlyEntry::Night(night) = &mut line {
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
            night.read_commands_and_issues(&value["night"]);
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
        let found = finding.last;
        found
            .command
            .clone()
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
fn sort_nightly_entries(
    lines: impl IntoIterator<Item = NightlyEntry>,
) -> (Vec<NightlyRun>, Vec<KnownIssue>) {
    let mut nights = Vec::<NightlyRun>::new();
    let mut known = Vec::<KnownIssue>::new();
    for line in lines {
        match line {
            NightlyEntry::Night(night) => nights.push(night),
            NightlyEntry::Known(one) => known.push(one),
        }
    }
    nights.dyn_sort_by(|a, b| (a.at, &a.digest).cmp(&(b.at, &b.digest)));
    nights.dedup_by(|later, first| {
        let is_same = later.at == first.at && later.digest == first.digest;
        if is_same {
            for found in &mut first.found {
                found.update(&later.found);
            }
        }
        is_same
    });
    known.dyn_sort_by(|a, b| (&a.fingerprint, a.until).cmp(&(&b.fingerprint, b.until)));
    known.dedup();
    (nights, known)
}

#[cfg(test)]
mod bug_tests;

#[cfg(test)]
mod tests {
    use super::*;

    fn findings<'n>(
        nights: &'n [NightlyRun],
        marks: &'n [KnownIssue],
        now: u64,
    ) -> Vec<Finding<'n>> {
        NightlyHistory::default().findings(nights, marks, now)
    }

    fn night(at: u64, runs: u64, failed: u64) -> NightlyRun {
        let found = NightlyFailure {
            scenario: "s".into(),
            file: "s.yaml".into(),
            fingerprint: "raft/log-matching".into(),
            count: failed,
            seed: at.to_string(),
            why: "two entries".into(),
            ..NightlyFailure::default()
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
    fn a_failure_with_an_unreadable_cause_counts_as_untested() {
        let mut line = serde_json::json!(NightlyEntry::Night(night(1, 10, 1)));
        line["night"]["found"][0]["cause"] = "of a later release".into();
        let mut history = NightlyHistory::default();
        assert_eq!(history.read(line.to_string().as_bytes()), Ok(vec![]));
        assert_eq!(history.sorted().0, [night(1, 10, 1)]);
    }

    #[test]
    fn a_second_line_of_a_nightly_run_adds_its_details() {
        let mut detailed = night(1, 10, 1);
        detailed.found[0].explanation = "needs a power loss".into();
        let lines = [night(1, 10, 1), detailed.clone()].map(NightlyEntry::Night);
        assert_eq!(sort_nightly_entries(lines).0, [detailed]);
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
