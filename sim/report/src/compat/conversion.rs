//! Converts between [`RunResult`] and [`Record`], in memory and as JSON.
//!
//! A `Record` has no fields for findings and coverage. It has them under special keys of `reasons`
//! and `sometimes`, which scripts read, and only this module decodes those.

use super::record::{GOALS, Record};
use crate::{
    RunStatus, TestResult,
    basis::{Late, TestCounts},
    cause::{NO_PANIC, covers, of_summary},
    coverage::{Coverage, GoalKind},
    requests::Endpoints,
    result::claims::Claims,
    result::{HARNESS, RunFinding, RunResult, UNEXAMINED},
};
use serde::Serialize;
use squall_collections::DynSort;
use squall_history::{
    ErrorLine, NodeId,
    assertions::{Facts, Property, quote, unquote},
};
use squall_judge::{VerdictKind, current_kind};
use std::collections::BTreeMap;

/// The start of an assertion's key in `sometimes`. The quoted message and its location follow.
pub(super) const ASSERTION: &str = "assertion: ";

/// The key in `reasons` of the note that writes kept failing.
pub(super) const FAILING_WRITES: &str = "failing-writes";

/// Copies the fields that both types have from `$from`, and takes the others as given.
macro_rules! convert {
    ($from:expr => $to:ident { $($others:tt)* }) => {
        convert!($from => $to { $($others)* } format scenario seed verdict canary fingerprint events
            faults named missed digest nodes sim_s cpu_s rss_mb ops kinds answered_by latency_ms
            leaderless_s recovery made kept)
    };
    ($from:expr => $to:ident { $($others:tt)* } $($field:ident)+) => {
        $to { $($field: Clone::clone(&$from.$field),)+ $($others)* }
    };
}

impl RunResult {
    /// Returns the released form, which lacks the system and the details of the coverage.
    pub fn to_record(&self) -> Record {
        let entry = |key: &str, it: &RunFinding| (key.to_string(), it.reason().to_string());
        let mut reasons = self.notes.clone();
        let listed = self.findings.iter().filter(|it| it.label != UNEXAMINED);
        reasons.extend(listed.map(|it| entry(&it.label, it)));
        let later_main = self.findings.first().filter(|it| it.is_later);
        reasons.extend(later_main.map(|it| entry(&it.fingerprint, it)));
        let writes = self.missed_goal(GoalKind::Writes);
        reasons.extend(writes.map(|it| (FAILING_WRITES.to_string(), it.detail.clone())));
        let first = self.violations().filter(|it| !it.is_later);
        let events = self.coverage.iter().filter(|it| it.goal == GoalKind::Event);
        let checkers = self.checkers.iter();
        let mut record = convert!(self => Record {
            met: self.test_result() != TestResult::Failed,
            checkers: checkers.map(|(name, it)| (name.clone(), it.as_str().into())).collect(),
            broken: first.filter_map(|it| Some((it.violation(), it.at_s?))).collect(),
            sometimes: events.map(|it| (it.name.clone(), it.count)).collect(),
            reasons,
        });
        record.note_coverage(&self.coverage);
        for checker in &self.unexamined {
            record.mark_unexamined(checker);
        }
        record
    }

    /// Parses one line of a sweep's records, which any release may have written.
    pub fn from_line(line: &[u8]) -> Result<RunResult, serde_json::Error> {
        let Ok(mut result) = serde_json::from_slice::<RunResult>(line) else {
            return Record::from_released_keys(line).map(RunResult::from);
        };
        for it in &mut result.findings {
            it.kind = current_kind(&it.checker, &it.kind).to_string();
        }
        if result.claims.is_empty() {
            result.settle_claims();
        }
        Ok(result)
    }

    /// Serializes the result as one line of JSON, without a trailing newline. The line also has
    /// every key of a [`Record`].
    pub fn to_line(&self) -> String {
        serde_json::to_string(&self.line(&self.to_record())).expect("records serialize to JSON")
    }

    /// Returns the object that [`RunResult::to_line`] prints.
    pub(crate) fn to_json(&self) -> serde_json::Value {
        serde_json::json!(self.line(&self.to_record()))
    }

    fn line(&self, record: &Record) -> impl Serialize {
        #[derive(Serialize)]
        struct Line<'r, R> {
            #[serde(flatten)]
            released: R,
            #[serde(skip_serializing_if = "Option::is_none")]
            system: Option<&'r str>,
            #[serde(skip_serializing_if = "std::ops::Not::not")]
            builtin: bool,
            findings: &'r [RunFinding],
            coverage: &'r [Coverage],
            claims: &'r Claims,
            #[serde(skip_serializing_if = "<[_]>::is_empty")]
            accepted_gaps: &'r [String],
            #[serde(skip_serializing_if = "<[_]>::is_empty")]
            unexamined: &'r [String],
            #[serde(skip_serializing_if = "BTreeMap::is_empty")]
            notes: &'r BTreeMap<String, String>,
            #[serde(skip_serializing_if = "BTreeMap::is_empty")]
            tests: &'r BTreeMap<String, TestCounts>,
            #[serde(skip_serializing_if = "BTreeMap::is_empty")]
            late_s: &'r BTreeMap<Late, f64>,
            #[serde(skip_serializing_if = "<[_]>::is_empty")]
            untolerated_loss: &'r [NodeId],
            #[serde(skip_serializing_if = "<[_]>::is_empty")]
            error_lines: &'r [ErrorLine],
            #[serde(skip_serializing_if = "Endpoints::is_empty")]
            endpoints: &'r Endpoints,
            #[serde(skip_serializing_if = "Option::is_none")]
            work: Option<u64>,
            #[serde(skip_serializing_if = "Option::is_none")]
            budget_spent: Option<u64>,
        }
        Line {
            released: record.with_standard_names(),
            system: self.system.as_deref(),
            builtin: self.builtin,
            findings: &self.findings,
            coverage: &self.coverage,
            claims: &self.claims,
            accepted_gaps: &self.accepted_gaps,
            unexamined: &self.unexamined,
            notes: &self.notes,
            tests: &self.tests,
            late_s: &self.late_s,
            untolerated_loss: &self.untolerated_loss,
            error_lines: &self.error_lines,
            endpoints: &self.endpoints,
            work: Some(self.work).filter(|it| *it > 0),
            budget_spent: self.budget_spent,
        }
    }
}

impl From<Record> for RunResult {
    fn from(record: Record) -> RunResult {
        RunResult::from(&record)
    }
}

impl From<&Record> for RunResult {
    fn from(record: &Record) -> RunResult {
        let mut notes = record.reasons.clone();
        let findings = take_findings(record, &mut notes);
        let unexamined = notes.remove(UNEXAMINED).unwrap_or_default();
        let unexamined = unexamined.split_once(": ").map(|(_, it)| it.split(", "));
        let writes = notes.remove(FAILING_WRITES).map(Coverage::failing_writes);
        let entries = record.sometimes.iter();
        let coverage = entries.map(|(key, count)| Coverage::of_entry(key, *count));
        let status = |word: &str| {
            VerdictKind::from_name(word).map_or(RunStatus::Unknown, RunStatus::of_verdict)
        };
        let checkers = record.checkers.iter();
        let mut result = convert!(record => RunResult {
            claims: Claims::new(),
            accepted_gaps: vec![],
            system: None,
            builtin: false,
            tests: BTreeMap::new(),
            late_s: BTreeMap::new(),
            untolerated_loss: vec![],
            error_lines: vec![],
            endpoints: Endpoints::default(),
            work: 0,
            budget_spent: None,
            checkers: checkers.map(|(name, word)| (name.clone(), status(word))).collect(),
            coverage: coverage.chain(writes).collect(),
            unexamined: unexamined.into_iter().flatten().map(String::from).collect(),
            findings,
            notes,
        });
        result.settle_claims();
        result
    }
}

/// Returns the findings of `record`, the main one first, and removes their summaries from `reasons`.
fn take_findings(record: &Record, reasons: &mut BTreeMap<String, String>) -> Vec<RunFinding> {
    let main = record.group();
    let mut take = |key: &str| reasons.remove(key).unwrap_or_default();
    if record.verdict > RunStatus::Invalid {
        let why = take(HARNESS);
        return vec![RunFinding::no_verdict(record.verdict, main.into(), why)];
    }
    let with_verdict = |verdict: &'static str| {
        let checkers = record.checkers.iter().filter(move |it| it.1 == verdict);
        checkers.map(|(checker, _)| checker.as_str())
    };
    let timed = record.broken.iter().map(|(key, at)| (&**key, Some(*at)));
    let is_untimed = |name: &&str| !record.broken.keys().any(|key| covers(name, key));
    let untimed = with_verdict("invalid").filter(is_untimed);
    let mut all = Vec::new();
    for (key, at_s) in timed.chain(untimed.map(|name| (name, None))) {
        let (checker, kind) = key.split_once('/').unwrap_or((key, ""));
        let mut finding = RunFinding::violation_of(checker, kind, at_s, take(checker));
        finding.fingerprint = match checker {
            _ if covers(checker, main) && !record.reasons.contains_key(main) => main.to_string(),
            NO_PANIC if at_s.is_some() => format!("{key}/{}", of_summary(&finding.summary)),
            _ => key.to_string(),
        };
        all.push(finding);
    }
    for key in record.reasons.keys() {
        let mut parts = key.split('/');
        if let Some((checker, kind)) = parts.next().zip(parts.next())
            && !record.checkers.contains_key(key)
        {
            let mut finding = RunFinding::violation_of(checker, kind, None, take(key));
            if checker == NO_PANIC {
                finding.fingerprint.clone_from(key);
            }
            (finding.label, finding.is_later) = (key.clone(), true);
            all.push(finding);
        }
    }
    // A run can also be undecided for a reason other than a checker.
    let other = main.strip_prefix("unknown/");
    let other = other.filter(|name| with_verdict("unknown").all(|it| it != *name));
    for name in other.into_iter().chain(with_verdict("unknown")) {
        all.push(match name.split_once('/') {
            Some((UNEXAMINED, checker)) => RunFinding::unexamined(checker),
            _ => RunFinding::undecided(name, take(name)),
        });
    }
    all.dyn_sort_by_key(|it| (it.label != main, it.fingerprint != main));
    all
}

impl Coverage {
    /// Decodes an entry of [`Record::sometimes`].
    pub(super) fn of_entry(key: &str, count: u64) -> Coverage {
        let assertion = || {
            let rest = key.strip_prefix(ASSERTION)?;
            let message = unquote(rest)?;
            let location = rest.strip_prefix(&quote(&message))?.to_string();
            let property = Property(Facts(count), location);
            Some(Coverage::of_assertion(message, property))
        };
        let mut goals = GOALS.iter();
        let goal = goals.find_map(|(_, goal, prefix)| Some((*goal, key.strip_prefix(prefix)?)));
        let (goal, name) = goal.unwrap_or((GoalKind::Event, key));
        assertion().unwrap_or_else(|| Coverage::new(goal, name, count))
    }
}
