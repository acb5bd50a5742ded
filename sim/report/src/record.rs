//! The summary of one run, which a sweep stores for each seed and `--json` prints.

use crate::{RunReport, cause, renamed};
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value, json};
use squall_history::{Entry, Latency, OpCounts, Recovery};
use squall_judge::{EARLY_FAULTS, EMPTY_RUN, Verdict, VerdictKind, Witness};
use std::collections::{BTreeMap, BTreeSet};

/// The version of the record format. Version 1 differs in that it sets the `met` (passed) field to
/// false for every canary run that found no violation.
pub const FORMAT: u32 = 2;

/// The key in [`Record::reasons`] of the note that writes kept failing.
const FAILING_WRITES: &str = "failing-writes";

/// The final status of a run: its verdict, or the reason why it has none.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum RunStatus {
    /// Every checker returned `valid`.
    Valid,
    /// At least one checker could not decide, and none found a violation.
    Unknown,
    /// A checker found a violation.
    Invalid,
    /// The process died without a verdict, which indicates a bug in the harness.
    Crashed,
    /// The run exceeded `--timeout`.
    TimedOut,
    /// The run exceeded `--memory-limit`.
    OutOfMemory,
    /// Two runs of the same plan differed.
    NonDeterministic,
}

impl RunStatus {
    /// Returns the status of a run that has a verdict.
    pub fn of(r: &RunReport) -> RunStatus {
        match r.verdict() {
            VerdictKind::Valid => RunStatus::Valid,
            VerdictKind::Invalid => RunStatus::Invalid,
            VerdictKind::Unknown => RunStatus::Unknown,
        }
    }

    /// Returns the status as records and reports spell it, such as `timed-out`.
    pub fn as_str(self) -> &'static str {
        match self {
            RunStatus::Valid => "valid",
            RunStatus::Unknown => "unknown",
            RunStatus::Invalid => "invalid",
            RunStatus::Crashed => "crashed",
            RunStatus::TimedOut => "timed-out",
            RunStatus::OutOfMemory => "out-of-memory",
            RunStatus::NonDeterministic => "non-deterministic",
        }
    }
}

/// The result of a run as a test, given what its scenario expects.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum TestResult {
    /// The run passed. A run of a canary scenario has this result if it did not expose the planted
    /// bug, because another seed may still expose the bug. So does an
    /// [empty run](Record::is_empty_run), because another seed may test more.
    Met,
    /// The run belongs to a canary scenario, and the expected checker found the planted bug.
    Caught,
    /// The run failed.
    Failed,
}

impl TestResult {
    /// Returns the test result of a run that ended with the status `ending`. For a canary scenario,
    /// `canary` holds whether the expected checker found a violation. For other scenarios it is
    /// `None`.
    pub fn of(ending: RunStatus, canary: Option<bool>) -> TestResult {
        match (ending, canary) {
            // A run without a verdict always fails, even for a canary.
            (
                RunStatus::Crashed
                | RunStatus::TimedOut
                | RunStatus::OutOfMemory
                | RunStatus::NonDeterministic,
                _,
            ) => TestResult::Failed,
            (RunStatus::Valid | RunStatus::Unknown | RunStatus::Invalid, Some(true)) => {
                TestResult::Caught
            }
            (RunStatus::Valid | RunStatus::Unknown | RunStatus::Invalid, Some(false)) => {
                TestResult::Met
            }
            (RunStatus::Valid, None) => TestResult::Met,
            (RunStatus::Unknown | RunStatus::Invalid, None) => TestResult::Failed,
        }
    }
}

/// The summary of one run, stored as one line of JSON.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Record {
    /// The version of the record format. See [`FORMAT`].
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
    /// follow a checker's first one, by `CHECKER/KIND/CAUSE`. A valid run may have a note under
    /// `failing-writes`.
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
    /// The number of occurrences of each event that the scenario lists under `sometimes`. A sweep
    /// adds its [goals](Record::note_goal).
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

/// The origin of a run: its start time, the machine that ran it, and the commit that was tested.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Provenance {
    /// The start time, in milliseconds since the Unix epoch.
    pub at: u64,
    /// The wall-clock duration in seconds, including any rerun.
    pub took_s: f64,
    /// The commit that the program was built from.
    pub commit: String,
    /// The machine's name.
    pub machine: String,
    /// Whether the run was repeated to check determinism.
    #[serde(default)]
    pub twice: bool,
}

/// The result of one run of a canary, a scenario that is expected to expose a planted bug.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct CanaryResult {
    /// The checker that is expected to find a violation.
    pub checker: String,
    /// Whether the expected checker found a violation.
    pub caught: bool,
}

fn rounded(x: f64) -> f64 {
    (x * 1000.0).round() / 1000.0
}

/// The order in which checkers are preferred when several find a violation and one must name the
/// run's fingerprint. Checkers of internal invariants come first, because their violations are
/// closer to the cause than symptoms that clients see.
const CHECKER_PRIORITY: &[&str] = &[
    "raft",
    "replicas-equal",
    "linearizable",
    "durable",
    "no-panic",
    "liveness",
    "available",
    "prompt",
];

/// Returns a checker's position in [`CHECKER_PRIORITY`]. Checkers that are not listed rank with the
/// client-visible safety checkers.
fn checker_rank(name: &str) -> usize {
    let position = CHECKER_PRIORITY.iter().position(|known| *known == name);
    position.unwrap_or(3)
}

/// Returns the checker and the kind of the main violation, such as `liveness/not-served`.
/// [`Record::fingerprint`] may add a cause.
pub fn fingerprint(verdicts: &[(&'static str, Verdict)]) -> Option<String> {
    let broken = verdicts.iter().filter_map(|(name, v)| {
        if let Verdict::Invalid(witness) = v {
            Some((*name, witness.kind))
        } else {
            None
        }
    });
    broken
        .min_by_key(|(name, kind)| (!cause::is_assertion(name, kind), checker_rank(name)))
        .map(|(name, kind)| format!("{name}/{kind}"))
}

/// Returns `CHECKER/KIND` and the time in virtual seconds if `verdict` is a violation.
fn violation_time(name: &str, verdict: &Verdict) -> Option<(String, f64)> {
    let Verdict::Invalid(witness) = verdict else {
        return None;
    };
    Some((
        format!("{name}/{}", witness.kind),
        rounded(witness.at.0 as f64 / 1e9),
    ))
}

impl Record {
    /// Creates the record of a checked run. `canary` is the checker that the scenario expects to
    /// fail, if any.
    pub fn of(r: &RunReport, canary: Option<&str>) -> Record {
        let reason = |v: &Verdict| match v {
            Verdict::Valid => None,
            Verdict::Unknown(why) => Some(why.clone()),
            Verdict::Invalid(witness) => Some(witness.summary.clone()),
        };
        let (mut faults, mut named): (BTreeMap<String, u64>, BTreeMap<String, u64>) =
            Default::default();
        for fault in r.facts.faults.keys() {
            *faults.entry(fault.kind.clone()).or_default() += 1;
            if fault.name() != fault.kind {
                *named.entry(fault.name().to_string()).or_default() += 1;
            }
        }
        let verdict = RunStatus::of(r);
        let canary = canary.map(|checker| CanaryResult {
            checker: checker.to_string(),
            caught: r.violated().contains(&checker),
        });
        let mut record = Record {
            format: FORMAT,
            scenario: r.scenario.clone(),
            seed: r.seed.clone(),
            verdict,
            met: false,
            canary,
            checkers: r
                .verdicts
                .iter()
                .map(|(name, v)| ((*name).to_string(), v.as_str().to_string()))
                .collect(),
            reasons: r
                .verdicts
                .iter()
                .filter_map(|(name, v)| Some(((*name).to_string(), reason(v)?)))
                .collect(),
            fingerprint: cause::extend(fingerprint(&r.verdicts), &r.verdicts),
            broken: r
                .verdicts
                .iter()
                .filter_map(|(name, v)| violation_time(name, v))
                .collect(),
            sometimes: r
                .sometimes
                .iter()
                .map(|e| {
                    (
                        e.name().to_string(),
                        r.facts.events.get(e).copied().unwrap_or(0),
                    )
                })
                .collect(),
            events: r
                .facts
                .events
                .iter()
                .map(|(e, n)| (e.name().to_string(), *n))
                .collect(),
            faults,
            named,
            missed: r
                .facts
                .missed
                .iter()
                .map(|fault| fault.name().to_string())
                .collect::<BTreeSet<_>>()
                .into_iter()
                .collect(),
            digest: r.digest.clone(),
            nodes: r.nodes,
            sim_s: rounded(r.facts.sim_s),
            cpu_s: rounded(r.cpu_s),
            rss_mb: rounded(r.rss_mb),
            ops: r.facts.ops,
            kinds: r.facts.kinds.clone(),
            answered_by: r
                .facts
                .answered_by
                .iter()
                .map(|(node, n)| (node.to_string(), *n))
                .collect(),
            latency_ms: Latency {
                p50: rounded(r.facts.latency.p50),
                p99: rounded(r.facts.latency.p99),
            },
            leaderless_s: rounded(r.facts.leaderless_s),
            recovery: r.facts.recovery.clone(),
            made: None,
            kept: None,
        };
        record.met = record.test_result() != TestResult::Failed;
        record
    }

    /// Returns whether the run is `unknown` only because it
    /// [tested nothing](squall_judge::check_empty_run).
    pub fn is_empty_run(&self) -> bool {
        self.is_unknown_by(EMPTY_RUN) || self.is_unknown_by(EARLY_FAULTS)
    }

    fn is_unknown_by(&self, name: &str) -> bool {
        self.verdict == RunStatus::Unknown && self.group().strip_prefix("unknown/") == Some(name)
    }

    /// Makes the run valid if its only flaw is that its faults preceded the service's first work.
    /// This is for a plan that is known to have exposed a bug.
    pub fn allow_early_faults(&mut self) {
        if self.is_unknown_by(EARLY_FAULTS) {
            (self.verdict, self.fingerprint) = (RunStatus::Valid, None);
            self.checkers.remove(EARLY_FAULTS);
            self.reasons.remove(EARLY_FAULTS);
        }
    }

    /// Adds a note to a valid run if writes in its `history` kept failing.
    pub fn note_failing_writes(&mut self, history: &[Entry]) {
        if self.verdict == RunStatus::Valid
            && self.ops.fail + self.ops.info > 0
            && let Some(note) = squall_judge::failing_writes(history)
        {
            self.reasons.insert(FAILING_WRITES.to_string(), note);
        }
    }

    pub(crate) fn failing_writes(&self) -> Option<&str> {
        self.reasons.get(FAILING_WRITES).map(String::as_str)
    }

    /// Returns whether the fault called `name` took effect. `name` is either a fault kind or the id
    /// of a fault in the scenario.
    pub fn fault_took_effect(&self, name: &str) -> bool {
        self.faults.contains_key(name) || self.named.contains_key(name)
    }

    /// Parses one line of a sweep's records.
    ///
    /// The record of a passing run may omit `checkers` and the fields that a
    /// [`Sweep`](crate::Sweep) does not aggregate.
    ///
    /// # Errors
    /// Fails if the line is not a record.
    pub fn from_line(line: &[u8]) -> Result<Record, serde_json::Error> {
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

    /// Creates the record of a run that ended without a verdict, for the reason `why`.
    pub fn without_verdict(scenario: &str, seed: &str, verdict: RunStatus, why: String) -> Record {
        let cause = if verdict == RunStatus::Crashed {
            format!("/{}", cause::of_crash(&why))
        } else {
            String::new()
        };
        Record {
            format: FORMAT,
            scenario: scenario.to_string(),
            seed: seed.to_string(),
            verdict,
            met: false,
            canary: None,
            checkers: BTreeMap::new(),
            reasons: BTreeMap::from([("harness".to_string(), why)]),
            fingerprint: Some(format!("harness/{}{cause}", verdict.as_str())),
            broken: BTreeMap::new(),
            sometimes: BTreeMap::new(),
            events: BTreeMap::new(),
            faults: BTreeMap::new(),
            named: BTreeMap::new(),
            missed: vec![],
            digest: String::new(),
            nodes: 0,
            sim_s: 0.0,
            cpu_s: 0.0,
            rss_mb: 0.0,
            ops: OpCounts::default(),
            kinds: BTreeMap::new(),
            answered_by: BTreeMap::new(),
            latency_ms: Latency::default(),
            leaderless_s: 0.0,
            recovery: Recovery::default(),
            made: None,
            kept: None,
        }
    }

    /// Returns the fingerprint, or the verdict for an older record that has none.
    pub(crate) fn group(&self) -> &str {
        self.fingerprint.as_deref().unwrap_or(self.verdict.as_str())
    }

    /// Returns the fingerprint of the first violation that `checker` found.
    pub(crate) fn fingerprint_of(&self, checker: &str) -> String {
        let kind = self.broken.keys().find(|kind| cause::covers(checker, kind));
        match (kind, self.reasons.get(checker)) {
            _ if cause::covers(checker, self.group()) => self.group().to_string(),
            (Some(kind), Some(summary)) if checker == cause::NO_PANIC => {
                format!("{kind}/{}", cause::of_summary(summary))
            }
            _ => kind.map_or(checker, String::as_str).to_string(),
        }
    }

    /// Returns the time of the first violation that `checker` found, in virtual seconds, or infinity.
    pub(crate) fn violated_at(&self, checker: &str) -> f64 {
        let found = self
            .broken
            .iter()
            .find(|(kind, _)| cause::covers(checker, kind));
        found.map_or(f64::INFINITY, |(_, at)| *at)
    }

    /// Returns `CHECKER/KIND` of the violations that may be consequences of the main one: those that
    /// are neither earlier nor crashes.
    pub(crate) fn consequences(&self) -> impl Iterator<Item = &String> {
        let start = self.violated_at(self.group().split('/').next().unwrap_or_default());
        let others = self.broken.iter().filter(move |(kind, at)| {
            **at >= start
                && !cause::covers(kind, self.group())
                && !cause::covers(cause::NO_PANIC, kind)
        });
        others.map(|(kind, _)| kind)
    }

    /// Adds a violation that follows the first one of `checker`. Crashes with one cause count once.
    pub fn add_later_violation(&mut self, checker: &str, witness: &Witness) {
        let cause = cause::of_summary(&witness.summary);
        let mut key = format!("{checker}/{}/{cause}", witness.kind);
        if checker != cause::NO_PANIC {
            // A cause omits keys and values, by which a known failure may be narrowed.
            key = format!("{key}/{}", self.reasons.len());
        }
        if key != self.fingerprint_of(checker) {
            self.reasons
                .entry(key)
                .or_insert_with(|| witness.summary.clone());
        }
    }

    /// Returns `CHECKER/KIND/CAUSE` and the summary of each violation that follows the first one of
    /// its checker.
    pub(crate) fn later_violations(&self) -> impl Iterator<Item = (&str, &str)> {
        let reasons = self
            .reasons
            .iter()
            .map(|(key, why)| (key.as_str(), why.as_str()));
        reasons.filter(|(key, _)| key.contains('/') && !self.checkers.contains_key(*key))
    }

    /// Returns the checker and the kind of the violation that the fingerprint names, if it names one.
    pub fn filed_violation(&self) -> Option<(&str, &str)> {
        let mut parts = self.group().split('/');
        let checker = parts
            .next()
            .filter(|name| self.violated_at(name).is_finite());
        checker.zip(parts.next())
    }

    /// Returns whether the run passed, failed or found a canary's planted bug.
    pub fn test_result(&self) -> TestResult {
        if self.is_empty_run() {
            return TestResult::Met;
        }
        TestResult::of(self.verdict, self.canary.as_ref().map(|c| c.caught))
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

    /// Serializes the record as one line of JSON, without a trailing newline.
    pub fn to_line(&self) -> String {
        serde_json::to_string(&self.with_standard_names()).expect("records serialize to JSON")
    }

    /// Returns the record's JSON form, which has the current names next to the former ones.
    pub(crate) fn with_standard_names(&self) -> impl Serialize {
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
}
