//! The released summary of a run. Squall itself works with [`RunResult`], and converts at the
//! boundary of its API.

use super::conversion::{ASSERTION, FAILING_WRITES};
use crate::{
    CanaryResult, Provenance, RunReport, RunStatus, Sweep, TestResult, cause,
    coverage::{Coverage, GoalKind},
    renamed,
    result::{RunFinding, RunResult, UNEXAMINED, UNEXAMINED_REASON},
};
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value, json};
use squall_history::{Entry, Latency, OpCounts, Recovery, assertions::quote};
use squall_judge::{EARLY_FAULTS, Witness, finding_of};
use std::collections::BTreeMap;

/// The summary of one run. A line of a sweep's `records.jsonl` has all of these fields.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Record {
    /// The version of the record format. See [`RECORD_FORMAT`](crate::RECORD_FORMAT).
    pub format: u32,
    /// The scenario's name.
    pub scenario: String,
    /// The seed that produced the plan.
    pub seed: String,
    /// The final status.
    pub verdict: RunStatus,
    /// Whether the run counts as passed. A canary run passes even if it finds no violation, because
    /// only one seed needs to find the planted bug. An [empty run](Record::is_empty_run) does not fail
    /// by itself either.
    pub met: bool,
    /// For a canary scenario, the checker that should find the planted bug and whether it did.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub canary: Option<CanaryResult>,
    /// Each checker's verdict: `valid`, `invalid` or `unknown`.
    pub checkers: BTreeMap<String, String>,
    /// The reason for each verdict other than `valid`, by checker. A sweep adds the violations that
    /// follow a checker's first one, by keys that start with `CHECKER/KIND/`. A valid run may have a
    /// note under `failing-writes`.
    #[serde(default, with = "renamed")]
    pub reasons: BTreeMap<String, String>,
    /// The key that groups failures with the same probable cause: `CHECKER/KIND`, followed by
    /// `/CAUSE` for a panic, a fatal error or a crash. It is `unknown/CHECKER` if a checker could
    /// not decide.
    #[serde(default, with = "renamed")]
    pub fingerprint: Option<String>,
    /// The time of each violation in virtual seconds, by `CHECKER/KIND`.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    #[serde(with = "renamed")]
    pub broken: BTreeMap<String, f64>,
    /// The number of occurrences of each event that the scenario lists under `sometimes`. It also
    /// has the entries of [`Record::note_goal`] and [`Record::note_assertions`].
    pub sometimes: BTreeMap<String, u64>,
    /// The number of occurrences of each event.
    #[serde(default)]
    pub events: BTreeMap<String, u64>,
    /// The number of faults that took effect, by kind.
    #[serde(default)]
    pub faults: BTreeMap<String, u64>,
    /// The number of faults that took effect, by the id that the scenario gives them. Faults
    /// without such an id are omitted.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub named: BTreeMap<String, u64>,
    /// The faults that fired but had no effect. Each is named by its id in the scenario, or by its
    /// kind if it has no id.
    #[serde(default)]
    pub missed: Vec<String>,
    /// The hash of the run's history, which is the same whenever the run is reproduced.
    pub digest: String,
    /// The number of nodes.
    #[serde(default)]
    pub nodes: u32,
    /// The length of the run in virtual seconds.
    pub sim_s: f64,
    /// The CPU time in seconds, including the checkers.
    pub cpu_s: f64,
    /// The peak memory use of the process, in MiB.
    pub rss_mb: f64,
    /// The outcomes of all operations.
    pub ops: OpCounts,
    /// The outcome counts for each kind of operation, such as `put`.
    #[serde(default)]
    pub kinds: BTreeMap<String, OpCounts>,
    /// The number of successful operations that each node served.
    #[serde(default)]
    pub answered_by: BTreeMap<String, u64>,
    /// The latency of successful operations.
    #[serde(default)]
    pub latency_ms: Latency,
    /// The time for which the cluster had no leader, in virtual seconds.
    #[serde(default)]
    pub leaderless_s: f64,
    /// The times that the cluster took to recover, such as the length of each period without a
    /// leader.
    #[serde(default)]
    pub recovery: Recovery,
    /// The run's start time, the machine that ran it, and the commit that was tested.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub made: Option<Provenance>,
    /// The directory in which the plan, history and verdict were saved, if any.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub kept: Option<String>,
}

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

/// The start of the key under which [`Record::note_goal`] stores each kind of goal.
pub(super) const GOALS: [(Goal, GoalKind, &str); 4] = [
    (Goal::Trigger, GoalKind::Trigger, "trigger: "),
    (Goal::Site, GoalKind::Site, "site: "),
    (Goal::Situation, GoalKind::Situation, "situation: "),
    (Goal::Command, GoalKind::Command, "command: "),
];

impl Record {
    /// Creates the record of a checked run. `canary` is the checker that the scenario expects to
    /// fail, if any.
    pub fn of(r: &RunReport, canary: Option<&str>) -> Record {
        RunResult::with_canary(r, &[], canary).to_record()
    }

    /// Creates the record of a run that ended without a verdict, for the reason `why`.
    pub fn without_verdict(scenario: &str, seed: &str, verdict: RunStatus, why: String) -> Record {
        Record {
            met: false,
            ..RunResult::without_verdict(scenario, seed, verdict, why).to_record()
        }
    }

    /// Parses one line of a sweep's records. So that a [`Sweep`] can count them, the run's goals
    /// and assertions are added as by [`Record::note_goal`] and [`Record::note_assertions`].
    ///
    /// The record of a passing run may omit `checkers` and the fields that a [`Sweep`] does not
    /// aggregate.
    ///
    /// # Errors
    /// Fails if the line is not a record.
    pub fn from_line(line: &[u8]) -> Result<Record, serde_json::Error> {
        let mut record = Record::from_released_keys(line)?;
        if let Ok(result) = serde_json::from_slice::<RunResult>(line) {
            record.note_coverage(&result.coverage);
        }
        Ok(record)
    }

    pub(super) fn from_released_keys(line: &[u8]) -> Result<Record, serde_json::Error> {
        serde_json::from_slice(line).or_else(|error| Record::from_partial_line(line).ok_or(error))
    }

    /// Parses the record of a passing run that may lack some fields. Fields that a sweep does not
    /// aggregate are ignored.
    fn from_partial_line(line: &[u8]) -> Option<Record> {
        let mut fields: Map<String, Value> = serde_json::from_slice(line).ok()?;
        for name in ["reasons", "fingerprint", "broken", "nodes", "answered_by"] {
            fields.remove(name);
        }
        if !fields.get("sometimes").is_some_and(Value::is_object) {
            fields.insert("sometimes".into(), json!({}));
        }
        fields.insert("rss_mb".into(), json!(0.0));
        fields.entry("checkers").or_insert(json!({}));
        let record: Record = serde_json::from_value(fields.into()).ok()?;
        (record.met && record.canary.is_none() && record.verdict == RunStatus::Valid)
            .then_some(record)
    }

    /// Serializes the record as one line of JSON, without a trailing newline.
    pub fn to_line(&self) -> String {
        serde_json::to_string(&self.with_standard_names()).expect("records serialize to JSON")
    }

    /// Returns the record's JSON form, which has the current names next to the former ones.
    pub(super) fn with_standard_names(&self) -> impl Serialize {
        #[derive(Serialize)]
        struct Both<'r> {
            #[serde(flatten)]
            record: &'r Record,
            #[serde(skip_serializing_if = "Option::is_none")]
            standard_fingerprint: Option<&'r str>,
            #[serde(skip_serializing_if = "BTreeMap::is_empty")]
            violations: &'r BTreeMap<String, f64>,
        }
        Both {
            record: self,
            standard_fingerprint: self.fingerprint.as_deref(),
            violations: &self.broken,
        }
    }

    /// Returns whether the run passed, failed or found a canary's planted bug.
    pub fn test_result(&self) -> TestResult {
        RunResult::from(self).test_result()
    }

    /// Returns whether the run is `unknown` only because it
    /// [tested nothing](squall_judge::check_empty_run).
    pub fn is_empty_run(&self) -> bool {
        RunResult::from(self).is_empty_run()
    }

    /// Returns whether `checker` reached a verdict, and was not [marked](Record::mark_unexamined).
    pub fn is_examined(&self, checker: &str) -> bool {
        RunResult::from(self).is_examined(checker)
    }

    /// Returns whether the fault called `name` took effect. `name` is either a fault kind or the id
    /// of a fault in the scenario.
    pub fn fault_took_effect(&self, name: &str) -> bool {
        self.faults.contains_key(name) || self.named.contains_key(name)
    }

    /// Returns the fingerprint, or the verdict for an older record that has none.
    pub(crate) fn group(&self) -> &str {
        self.fingerprint.as_deref().unwrap_or(self.verdict.as_str())
    }

    /// Returns the checker and the kind of the violation that the fingerprint names, if it names one.
    pub fn filed_violation(&self) -> Option<(&str, &str)> {
        let mut parts = self.group().split('/');
        let is_violated = |name: &&str| self.broken.keys().any(|kind| cause::covers(name, kind));
        parts.next().filter(is_violated).zip(parts.next())
    }

    /// Returns the reason for the run's failure, as given by the checker that the fingerprint
    /// names. Falls back to the first entry of `reasons`, and then to an empty string.
    pub fn main_reason(&self) -> &str {
        let reason = std::iter::once(self.group())
            .chain(self.group().split('/').take(2))
            .find_map(|checker| self.reasons.get(checker))
            .or_else(|| self.reasons.values().next());
        reason.map_or("", String::as_str)
    }

    /// Makes the run valid if its only flaw is that its faults preceded the service's first work.
    /// This is for a plan that is known to have exposed a bug.
    pub fn allow_early_faults(&mut self) {
        let mut result = RunResult::from(&*self);
        result.allow_early_faults();
        if result.verdict != self.verdict {
            (self.verdict, self.fingerprint) = (result.verdict, None);
            self.checkers.remove(EARLY_FAULTS);
            self.reasons.remove(EARLY_FAULTS);
        }
    }

    /// Adds a violation that follows the first one of `checker`. Crashes with one cause count once.
    pub fn add_later_violation(&mut self, checker: &str, witness: &Witness) {
        let mut result = RunResult::from(&*self);
        // The checker's name is not static, so a `Finding` cannot hold it.
        let name = if checker == cause::NO_PANIC {
            cause::NO_PANIC
        } else {
            ""
        };
        result.add_later(RunFinding::of(checker, &finding_of(name, witness, &[])));
        let later = result.findings.into_iter().filter(|it| it.is_later);
        self.reasons.extend(later.map(|it| (it.label, it.summary)));
    }

    /// Records that `checker` may have violations besides those in this record.
    pub fn mark_unexamined(&mut self, checker: &str) {
        let reason = self.reasons.entry(UNEXAMINED.to_string());
        reason
            .and_modify(|names| *names += &format!(", {checker}"))
            .or_insert_with(|| format!("{UNEXAMINED_REASON}: {checker}"));
    }

    /// Adds a note to a valid run if writes in its `history` kept failing.
    pub fn note_failing_writes(&mut self, history: &[Entry]) {
        let missed = Coverage::of_writes(self.verdict, self.ops, history);
        self.reasons
            .extend(missed.map(|it| (FAILING_WRITES.to_string(), it.detail)));
    }

    /// Notes in [`Record::sometimes`] whether the run reached a goal. No event has such a name.
    pub fn note_goal(&mut self, goal: Goal, name: &str, is_reached: bool) {
        for (.., prefix) in GOALS.iter().filter(|it| it.0 == goal) {
            *self.sometimes.entry(format!("{prefix}{name}")).or_default() |= u64::from(is_reached);
        }
    }

    /// Adds the run's assertions to [`Record::sometimes`]. No event has such a name.
    pub fn note_assertions(&mut self, history: &[Entry]) {
        self.note_coverage(&Vec::from_iter(Coverage::of_assertions(history)));
    }

    pub(super) fn note_coverage(&mut self, coverage: &[Coverage]) {
        for it in coverage {
            if let Some(property) = it.property() {
                let key = format!("{ASSERTION}{}{}", quote(&it.name), property.1);
                self.sometimes.insert(key, property.0.0);
            } else if let Some((goal, ..)) = GOALS.iter().find(|goal| goal.1 == it.goal) {
                self.note_goal(*goal, &it.name, it.count > 0);
            }
        }
    }
}

impl Sweep {
    /// Adds the assertions of `record` to the sweep, and removes from it those that add nothing.
    pub fn omit_known_assertions(&mut self, record: &mut Record) {
        record
            .sometimes
            .retain(|key, count| self.merge_assertion(&Coverage::of_entry(key, *count)));
    }
}
