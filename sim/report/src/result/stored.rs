//! Converts the records that earlier releases wrote.
//!
//! Before release 75e0ba9b, a record had no `findings` and no `coverage`. They are encoded in special
//! keys of `reasons` and `sometimes`, which only this module decodes.

use super::{FAILING_WRITES, HARNESS, RunFinding, RunResult, UNEXAMINED};
use crate::{
    CanaryResult, Provenance, RECORD_FORMAT, RunStatus,
    cause::{NO_PANIC, covers, of_summary},
    coverage::{Coverage, GoalKind},
};
use serde::Deserialize;
use serde_json::{Map, Value, json};
use squall_collections::DynSort;
use squall_history::{
    Latency, OpCounts, Recovery,
    assertions::{Facts, Property, quote, unquote},
};
use squall_judge::{
    VerdictKind,
    stored::{current_kind, read_fingerprints},
};
use std::collections::BTreeMap;

/// The first version of the format in which a record says whether its scenario is a canary.
const FIRST_FORMAT_WITH_CANARY: u32 = 2;

/// The start of an assertion's key in `sometimes`. The quoted message and its location follow.
const ASSERTION: &str = "assertion: ";

/// The start of the key in `sometimes` of each kind of goal other than events and assertions.
const GOALS: [(GoalKind, &str); 4] = [
    (GoalKind::Trigger, "trigger: "),
    (GoalKind::Site, "site: "),
    (GoalKind::Situation, "situation: "),
    (GoalKind::Command, "command: "),
];

/// A record without `findings`. Undocumented fields are those of [`RunResult`].
#[derive(Deserialize)]
struct OldRecord {
    format: u32,
    scenario: String,
    seed: String,
    verdict: RunStatus,
    /// True if the run counts as passed.
    met: bool,
    canary: Option<CanaryResult>,
    checkers: BTreeMap<String, String>,
    /// The reason for each verdict other than `valid`, by checker. The violations that follow a
    /// checker's first one have keys that start with `CHECKER/KIND/`. Other keys hold notes.
    #[serde(default, deserialize_with = "read_fingerprints")]
    reasons: BTreeMap<String, String>,
    #[serde(default, deserialize_with = "read_fingerprints")]
    fingerprint: Option<String>,
    /// The time of each violation in virtual seconds, by `CHECKER/KIND`.
    #[serde(default, deserialize_with = "read_fingerprints")]
    broken: BTreeMap<String, f64>,
    /// The count of each listed event and each goal, and the facts of each assertion.
    sometimes: BTreeMap<String, u64>,
    #[serde(default)]
    events: BTreeMap<String, u64>,
    #[serde(default)]
    faults: BTreeMap<String, u64>,
    #[serde(default)]
    named: BTreeMap<String, u64>,
    #[serde(default)]
    missed: Vec<String>,
    digest: String,
    #[serde(default)]
    nodes: u32,
    sim_s: f64,
    cpu_s: f64,
    rss_mb: f64,
    ops: OpCounts,
    #[serde(default)]
    kinds: BTreeMap<String, OpCounts>,
    #[serde(default)]
    answered_by: BTreeMap<String, u64>,
    #[serde(default)]
    latency_ms: Latency,
    #[serde(default)]
    leaderless_s: f64,
    #[serde(default)]
    recovery: Recovery,
    made: Option<Provenance>,
    kept: Option<String>,
}

/// Parses a record without `findings`.
pub(super) fn read_old_record(line: &[u8]) -> Result<RunResult, serde_json::Error> {
    serde_json::from_slice(line)
        .or_else(|error| OldRecord::of_partial_line(line).ok_or(error))
        .map(OldRecord::into_result)
}

/// Gives a result that any release may have written its current names, and the claims that it lacks.
///
/// A record of format 1 keeps that number, because only its sweep knows whether it is of a canary.
pub(super) fn upgrade(result: &mut RunResult) {
    for finding in &mut result.findings {
        finding.kind = current_kind(&finding.checker, &finding.kind).to_string();
    }
    if result.claims.is_empty() {
        result.settle_claims();
    }
    if result.claims.values().all(|claim| claim.remedy.is_none()) {
        result.upgrade_omissions();
    }
    if result.format >= FIRST_FORMAT_WITH_CANARY {
        result.format = result.format.max(RECORD_FORMAT);
    }
}

impl OldRecord {
    /// Parses the record of a passing run that may lack some fields. Fields that a sweep does not
    /// aggregate are ignored.
    fn of_partial_line(line: &[u8]) -> Option<OldRecord> {
        let mut fields: Map<String, Value> = serde_json::from_slice(line).ok()?;
        for name in ["reasons", "fingerprint", "broken", "nodes", "answered_by"] {
            fields.remove(name);
        }
        if !fields.get("sometimes").is_some_and(Value::is_object) {
            fields.insert("sometimes".into(), json!({}));
        }
        fields.insert("rss_mb".into(), json!(0.0));
        fields.entry("checkers").or_insert(json!({}));
        let record: OldRecord = serde_json::from_value(fields.into()).ok()?;
        let has_passed =
            record.met && record.canary.is_none() && record.verdict == RunStatus::Valid;
        has_passed.then_some(record)
    }

    fn into_result(self) -> RunResult {
        let mut notes = self.reasons.clone();
        let findings = take_findings(&self, &mut notes);
        let unexamined = notes.remove(UNEXAMINED).unwrap_or_default();
        let unexamined = unexamined
            .split_once(": ")
            .map(|(_, names)| names.split(", "));
        let writes = notes.remove(FAILING_WRITES).map(Coverage::failing_writes);
        let goals = self
            .sometimes
            .iter()
            .map(|(key, count)| goal_of(key, *count));
        let status = |word: &str| {
            VerdictKind::from_name(word).map_or(RunStatus::Unknown, RunStatus::of_verdict)
        };
        let checkers = self
            .checkers
            .into_iter()
            .map(|(name, word)| (name, status(&word)));
        RunResult {
            format: self.format,
            canary: self.canary,
            checkers: checkers.collect(),
            coverage: goals.chain(writes).collect(),
            unexamined: unexamined.into_iter().flatten().map(String::from).collect(),
            notes,
            fingerprint: self.fingerprint,
            events: self.events,
            faults: self.faults,
            named: self.named,
            missed: self.missed,
            digest: self.digest,
            nodes: self.nodes,
            sim_s: self.sim_s,
            cpu_s: self.cpu_s,
            rss_mb: self.rss_mb,
            ops: self.ops,
            kinds: self.kinds,
            answered_by: self.answered_by,
            latency_ms: self.latency_ms,
            leaderless_s: self.leaderless_s,
            recovery: self.recovery,
            made: self.made,
            kept: self.kept,
            ..RunResult::new(&self.scenario, &self.seed, self.verdict, findings)
        }
    }
}

/// Returns the findings of `record`, the main one first, and removes their summaries from `reasons`.
fn take_findings(record: &OldRecord, reasons: &mut BTreeMap<String, String>) -> Vec<RunFinding> {
    let main = (record.fingerprint.as_deref()).unwrap_or(record.verdict.as_str());
    let mut take = |key: &str| reasons.remove(key).unwrap_or_default();
    if record.verdict > RunStatus::Invalid {
        let why = take(HARNESS);
        return vec![RunFinding::no_verdict(record.verdict, main.into(), why)];
    }
    let with_verdict = |verdict: &'static str| {
        record
            .checkers
            .iter()
            .filter(move |(_, word)| *word == verdict)
            .map(|(checker, _)| checker.as_str())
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
    let other = other.filter(|name| with_verdict("unknown").all(|checker| checker != *name));
    for name in other.into_iter().chain(with_verdict("unknown")) {
        all.push(match name.split_once('/') {
            Some((UNEXAMINED, checker)) => RunFinding::unexamined(checker),
            _ => RunFinding::undecided(name, take(name)),
        });
    }
    all.dyn_sort_by_key(|finding| (finding.label != main, finding.fingerprint != main));
    all
}

/// Decodes an entry of `sometimes`.
fn goal_of(key: &str, count: u64) -> Coverage {
    if let Some(assertion) = assertion_of(key, Facts(count)) {
        return assertion;
    }
    for (goal, prefix) in GOALS {
        if let Some(name) = key.strip_prefix(prefix) {
            return Coverage::new(goal, name, count);
        }
    }
    Coverage::new(GoalKind::Event, key, count)
}

fn assertion_of(key: &str, facts: Facts) -> Option<Coverage> {
    let rest = key.strip_prefix(ASSERTION)?;
    let message = unquote(rest)?;
    let location = rest.strip_prefix(&quote(&message))?.to_string();
    Some(Coverage::of_assertion(message, Property(facts, location)))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn old_record(format: u32, verdict: RunStatus) -> Value {
        json!({
            "format": format, "scenario": "s", "seed": "1", "verdict": verdict,
            "met": verdict == RunStatus::Valid, "checkers": {}, "sometimes": {}, "digest": "d",
            "sim_s": 2.0, "cpu_s": 0.5, "rss_mb": 0.0, "ops": { "ok": 5, "fail": 0, "info": 0 },
        })
    }

    fn read(record: &Value) -> Option<RunResult> {
        RunResult::from_line(record.to_string().as_bytes()).ok()
    }

    #[test]
    fn only_a_passing_record_may_omit_unaggregated_fields() {
        for (verdict, is_accepted) in [(RunStatus::Valid, true), (RunStatus::Invalid, false)] {
            for field in ["checkers", "sometimes", "rss_mb"] {
                let mut record = old_record(2, verdict);
                let whole = read(&record).unwrap();
                record.as_object_mut().unwrap().remove(field);
                assert_eq!(read(&record), is_accepted.then_some(whole), "{field}");
            }
        }
    }

    #[test]
    fn only_format_2_is_upgraded_without_its_sweep() {
        let newer = RECORD_FORMAT + 1;
        for (stored, expected) in [(1, 1), (2, RECORD_FORMAT), (newer, newer)] {
            let result = read(&old_record(stored, RunStatus::Valid)).unwrap();
            assert_eq!(result.format, expected);
            assert_eq!(read(&result.to_json()), Some(result));
        }
    }
}
