//! The result of one run: its findings, its coverage and its statistics.

pub(crate) mod claims;
pub(crate) mod examined;
mod expectations;
mod former;
mod line;
mod omissions;
mod stored;

use crate::{
    BinaryDetails, CanaryResult, Provenance, RECORD_FORMAT, RunReport, RunStatus, TestResult,
    basis::{
        Late, TestCounts, has_survived_loss, late_of, omissions, taken_parts, tests_of,
        untolerated_loss,
    },
    binaries::system_label,
    bugs::Cause,
    cause,
    coverage::{Coverage, GoalKind},
    fingerprint,
    requests::{DOUBT, Endpoints, doubt_note},
};
use claims::Claims;
use examined::Examined;
use former::FormerName;
use serde::{Deserialize, Serialize};
use squall_collections::{Collect, DynSort};
use squall_history::{
    Entry, ErrorLine, IncidentKind, Latency, NodeId, OpCounts, Recovery, Subject, log_summary,
};
use squall_judge::{
    EARLY_FAULTS, EMPTY_RUN, Finding, NEVER, Symptom, Verdict, finding_of, row_of,
    stored::read_fingerprints,
};
use std::collections::{BTreeMap, BTreeSet};

/// The label of a finding or a note that comes from Squall instead of a checker.
pub(crate) const HARNESS: &str = "harness";

/// The kind of fault that a phase without load is planned as.
pub(crate) const IDLE_PHASE: &str = "load-idle";

/// The source of the note that explains why a run is not a known failure.
pub(crate) const KNOWN_FAILURES: &str = "known-failures";

/// The source of the note that names the bug which hid a failure.
pub(crate) const MASKED: &str = "masked";

/// The key in a record's `reasons` of the note that writes kept failing.
const FAILING_WRITES: &str = "failing-writes";

/// The label of the finding that a known failure may hide others.
pub(crate) const UNEXAMINED: &str = "unexamined";
pub(crate) const UNEXAMINED_REASON: &str =
    "a violation kept these checkers from examining the whole run";

/// The effect of a finding on its run.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
#[non_exhaustive]
pub enum FindingClass {
    /// The run violated a property.
    Violation,
    /// A check could not decide.
    Undecided,
    /// The checkers had too little to compare.
    EmptyRun,
    /// Every fault preceded the service's first work.
    EarlyFaults,
    /// The run ended without a verdict.
    NoVerdict,
}

/// One reason why a run is not valid, in the form in which it is stored.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct RunFinding {
    /// The effect on the run.
    pub class: FindingClass,
    /// The checker that reported it, or `harness`.
    pub checker: String,
    /// The kind of violation, or the status of a run without a verdict. Otherwise it is empty.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub kind: String,
    /// The check, command, assertion or error that failed, if the kind alone does not identify it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub subject: Option<Subject>,
    /// The function that crashed.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub function: Option<String>,
    /// The test of a command that failed.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub test: Option<String>,
    /// The condition that a test program has reported as failed.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub assertion: Option<String>,
    /// The fingerprint without line numbers and unrelated output, if it has any.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub stable_name: Option<String>,
    /// The other names that release 0c36d01e may have given the failure of a program.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(crate) former: Vec<FormerName>,
    /// The key that groups findings with the same probable cause.
    #[serde(deserialize_with = "read_fingerprints")]
    pub fingerprint: String,
    /// The name under which reports list the finding, which is unique in its run.
    #[serde(deserialize_with = "read_fingerprints")]
    pub label: String,
    /// A human-readable description.
    pub summary: String,
    /// The way in which a result is wrong, if that was proved. Earlier releases did not store it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub symptom: Option<Symptom>,
    /// The result of the experiments on a violation, if a command made any.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub cause: Option<Box<Cause>>,
    /// The time of a violation, in virtual seconds.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub at_s: Option<f64>,
    /// The part of the closing exam in which a violation has shown, unless that was earlier.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub exam: Option<squall_history::ExamPart>,
    /// True if the checker reported another violation first.
    #[serde(default, rename = "later", skip_serializing_if = "std::ops::Not::not")]
    pub is_later: bool,
    /// The [classes](crate::bugs::Place::class) of the faults that took effect in the run, and of the
    /// weaker ones that they include. Earlier releases did not store them.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub fault_classes: Option<BTreeSet<String>>,
}

impl RunFinding {
    pub(crate) fn violation_of(
        checker: &str,
        kind: &str,
        at_s: Option<f64>,
        summary: String,
    ) -> RunFinding {
        RunFinding {
            class: FindingClass::Violation,
            checker: checker.to_string(),
            kind: kind.to_string(),
            subject: None,
            function: None,
            test: None,
            assertion: None,
            stable_name: None,
            former: Vec::new(),
            fingerprint: format!("{checker}/{kind}"),
            label: checker.to_string(),
            summary,
            symptom: None,
            cause: None,
            at_s,
            exam: None,
            is_later: false,
            fault_classes: None,
        }
    }

    pub(crate) fn of(checker: &str, found: &Finding) -> RunFinding {
        let (at_s, summary) = (
            found.witness.at.as_secs_f64(),
            found.witness.summary.clone(),
        );
        let mut finding =
            RunFinding::violation_of(checker, found.kind, Some(rounded(at_s)), summary);
        finding
            .fingerprint
            .extend(cause::cause_of(found).map(|cause| format!("/{cause}")));
        (finding.subject, finding.function) = (found.subject.clone(), found.function.clone());
        finding.symptom.clone_from(&found.symptom);
        finding.test.clone_from(&found.test);
        finding.assertion.clone_from(&found.condition);
        let stable =
            cause::stable_cause_of(found).map(|it| format!("{}/{it}", finding.violation()));
        finding.stable_name = stable.filter(|it| *it != finding.fingerprint);
        finding.former = FormerName::all_of(checker, found);
        finding
    }

    pub(crate) fn undecided(checker: &str, reason: String) -> RunFinding {
        RunFinding {
            class: match checker {
                EMPTY_RUN => FindingClass::EmptyRun,
                EARLY_FAULTS => FindingClass::EarlyFaults,
                _ => FindingClass::Undecided,
            },
            fingerprint: format!("unknown/{checker}"),
            ..RunFinding::violation_of(checker, "", None, reason)
        }
    }

    /// Returns the finding that `checker` did not examine the whole run.
    pub(crate) fn unexamined(checker: &str) -> RunFinding {
        RunFinding {
            fingerprint: format!("unknown/{UNEXAMINED}/{checker}"),
            ..RunFinding::undecided(UNEXAMINED, format!("{UNEXAMINED_REASON}: {checker}"))
        }
    }

    pub(crate) fn no_verdict(status: RunStatus, fingerprint: String, reason: String) -> RunFinding {
        RunFinding {
            class: FindingClass::NoVerdict,
            fingerprint,
            ..RunFinding::violation_of(HARNESS, status.as_str(), None, reason)
        }
    }

    /// Returns the name that reports show in place of the checker's, such as `tests`.
    pub fn row(&self) -> &str {
        if self.class == FindingClass::Violation {
            row_of(&self.checker, &self.kind)
        } else {
            &self.checker
        }
    }

    /// Returns the sentence that people read: that of the symptom, or else the summary.
    pub fn reason(&self) -> &str {
        self.symptom
            .as_ref()
            .map_or(&self.summary, |it| &it.summary)
    }

    /// Returns whether the reason or the summary contains `text`.
    pub fn mentions(&self, text: &str) -> bool {
        let was_quoted = |former: &FormerName| former.summary.contains(text);
        self.summary.contains(text)
            || self.reason().contains(text)
            || self.former.iter().any(was_quoted)
    }

    /// Returns `CHECKER/KIND`.
    pub fn violation(&self) -> String {
        format!("{}/{}", self.checker, self.kind)
    }
}

/// The result of one run, which a sweep stores for each seed.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct RunResult {
    /// The version of the record format. See [`RECORD_FORMAT`].
    pub format: u32,
    /// The scenario's name.
    pub scenario: String,
    /// The seed that produced the plan.
    pub seed: String,
    /// The seed of the draws that the run shares with those of other seeds, such as its setup phase.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub shared_draws: Option<u64>,
    /// The final status.
    pub verdict: RunStatus,
    /// The name of the system file, or else of the pack. Earlier releases did not store it.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub system: Option<String>,
    /// True if the system has no system file.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub builtin: bool,
    /// For a canary scenario, the checker that should find the planted bug and whether it did.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub canary: Option<CanaryResult>,
    /// Each checker's verdict.
    pub checkers: BTreeMap<String, RunStatus>,
    /// The reasons why the run is not valid. It is filed under the first one.
    pub findings: Vec<RunFinding>,
    /// The goals that the run could have reached.
    pub coverage: Vec<Coverage>,
    /// The account of what the run has tested.
    #[serde(default)]
    pub(crate) claims: Claims,
    /// The names of the gaps that the scenario accepts.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(crate) accepted_gaps: Vec<String>,
    /// The named checks that an attempt of a regression has made. Other runs omit them.
    #[serde(default, skip_serializing_if = "Examined::is_empty")]
    pub examined: Examined,
    /// The checkers that may have violations besides those in `findings`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub unexamined: Vec<String>,
    /// Human-readable remarks, by their source.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub notes: BTreeMap<String, String>,
    /// The results of each command's tests, if a fault took effect.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub(crate) tests: BTreeMap<String, TestCounts>,
    /// For each command, the first tests that all of its passing executions have skipped.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub(crate) skipped_tests: BTreeMap<String, Vec<String>>,
    /// The calls of the nodes that failed only because Squall lacks them, with their errors.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub(crate) refused_calls: BTreeSet<String>,
    /// The endpoints of a pair or a cut that has passed.
    #[serde(default, skip_serializing_if = "Endpoints::is_empty")]
    pub(crate) endpoints: Endpoints,
    /// The seconds that each late thing took.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub(crate) late_s: BTreeMap<Late, f64>,
    /// The nodes whose loss the cluster does not survive even without faults.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(crate) untolerated_loss: Vec<NodeId>,
    /// The first line of each kind in the nodes' output that reads like an error.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(crate) error_lines: Vec<ErrorLine>,
    /// The key that groups failures with the same probable cause: `CHECKER/KIND`, followed by
    /// `/CAUSE` for a panic, a fatal error or a crash. It is `unknown/CHECKER` if a checker could
    /// not decide.
    #[serde(default, deserialize_with = "read_fingerprints")]
    pub fingerprint: Option<String>,
    /// The number of occurrences of each event.
    pub events: BTreeMap<String, u64>,
    /// The number of faults that took effect, by kind.
    pub faults: BTreeMap<String, u64>,
    /// The number of faults that took effect, by the id that the scenario gives them. Faults
    /// without such an id are omitted.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub named: BTreeMap<String, u64>,
    /// The faults that fired but had no effect. Each is named by its id in the scenario, or by its
    /// kind if it has no id.
    pub missed: Vec<String>,
    /// The hash of the run's history, which is the same whenever the run is reproduced.
    pub digest: String,
    /// The number of nodes.
    pub nodes: u32,
    /// The length of the run in virtual seconds.
    pub sim_s: f64,
    /// The CPU time in seconds, including the checkers.
    pub cpu_s: f64,
    /// The counted work of its first execution, or 0 if that is not known.
    #[serde(default, skip_serializing_if = "is_zero")]
    pub work: u64,
    /// In a sweep with a budget of work, the part of it that was spent when this was recorded.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub budget_spent: Option<u64>,
    /// The peak memory use of the process, in MiB.
    pub rss_mb: f64,
    /// The outcomes of all operations.
    pub ops: OpCounts,
    /// The outcome counts for each kind of operation, such as `put`.
    pub kinds: BTreeMap<String, OpCounts>,
    /// The number of successful operations that each node served.
    pub answered_by: BTreeMap<String, u64>,
    /// The latency of successful operations.
    pub latency_ms: Latency,
    /// The time for which the cluster had no leader, in virtual seconds.
    pub leaderless_s: f64,
    /// The times that the cluster took to recover, such as the length of each period without a
    /// leader.
    pub recovery: Recovery,
    /// The run's start time, the machine that ran it, and the commit that was tested.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub made: Option<Provenance>,
    /// The directory in which the plan, history and verdict were saved, if any.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub kept: Option<String>,
}

/// The units of work that usually take a CPU-second on a 2 GHz processor.
pub const WORK_PER_SECOND: u64 = 10_000;

pub(crate) fn is_zero(count: &u64) -> bool {
    *count == 0
}

/// Returns a finding for each verdict other than `valid`, the main one first.
fn findings_of(verdicts: &[(&'static str, Verdict)], history: &[Entry]) -> Vec<RunFinding> {
    let abort = verdicts
        .iter()
        .find(|(name, _)| *name == IncidentKind::Aborted.name());
    let findings = verdicts.iter().filter_map(|(name, verdict)| match verdict {
        Verdict::Valid => None,
        Verdict::Unknown(reason) => {
            let reason = match abort {
                Some((_, Verdict::Unknown(why))) if why != reason => format!("{reason}; {why}"),
                _ => reason.clone(),
            };
            Some(RunFinding::undecided(name, reason))
        }
        Verdict::Invalid(witness) => {
            let mut finding = RunFinding::of(name, &finding_of(name, witness, history));
            finding.exam = squall_history::exam_part_at(history, witness.at);
            if let Some(cause) = Cause::of_requests(finding.subject.as_ref(), history) {
                finding.cause = Some(cause.into());
            }
            Some(finding)
        }
    });
    let mut findings = Vec::from_iter(findings);
    let main = fingerprint(verdicts);
    findings.dyn_sort_by_key(|finding| Some(finding.violation()) != main);
    findings
}

fn rounded(x: f64) -> f64 {
    (x * 1000.0).round() / 1000.0
}

impl RunResult {
    fn new(scenario: &str, seed: &str, verdict: RunStatus, findings: Vec<RunFinding>) -> RunResult {
        RunResult {
            format: RECORD_FORMAT,
            scenario: scenario.to_string(),
            seed: seed.to_string(),
            system: None,
            builtin: false,
            verdict,
            canary: None,
            checkers: BTreeMap::new(),
            fingerprint: findings.first().map(|main| main.fingerprint.clone()),
            findings,
            coverage: vec![],
            claims: Claims::new(),
            accepted_gaps: vec![],
            examined: Examined::default(),
            unexamined: vec![],
            notes: BTreeMap::new(),
            tests: BTreeMap::new(),
            skipped_tests: BTreeMap::new(),
            refused_calls: BTreeSet::new(),
            late_s: BTreeMap::new(),
            endpoints: Endpoints::default(),
            untolerated_loss: vec![],
            error_lines: vec![],
            events: BTreeMap::new(),
            faults: BTreeMap::new(),
            named: BTreeMap::new(),
            missed: vec![],
            digest: String::new(),
            nodes: 0,
            sim_s: 0.0,
            cpu_s: 0.0,
            work: 0,
            budget_spent: None,
            shared_draws: None,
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

    /// Creates a result that has only the checkers' verdicts, such as that of a real cluster.
    pub fn of_verdicts(
        scenario: &str,
        seed: &str,
        verdicts: &[(&'static str, Verdict)],
        history: &[Entry],
    ) -> RunResult {
        let checkers = verdicts
            .iter()
            .map(|(name, verdict)| (name.to_string(), RunStatus::of_verdict(verdict.kind())))
            .collect_map();
        let worst = checkers
            .values()
            .copied()
            .max()
            .unwrap_or(RunStatus::Unknown);
        RunResult {
            checkers,
            ..RunResult::new(scenario, seed, worst, findings_of(verdicts, history))
        }
    }

    /// Like [`RunResult::of`], with the system that `details` names.
    pub(crate) fn detailed(report: &RunReport, history: &[Entry], details: &BinaryDetails) -> Self {
        let mut result = RunResult::of(report, history);
        if let Some((system, file)) = &details.system {
            result.set_system(system, file.as_deref());
        }
        result
    }

    /// Creates the result of a checked run. Its coverage has only the `sometimes` events.
    pub fn of(report: &RunReport, history: &[Entry]) -> RunResult {
        let facts = &report.facts;
        let mut result =
            RunResult::of_verdicts(&report.scenario, &report.seed, &report.verdicts, history);
        result.verdict = RunStatus::of(report);
        let history = &*squall_history::without_exam(history);
        for fault in facts.faults.keys() {
            *result.faults.entry(fault.kind.clone()).or_default() += 1;
            if fault.name() != fault.kind {
                *result.named.entry(fault.name().to_string()).or_default() += 1;
            }
        }
        for event in report.sometimes.iter().collect_set() {
            let count = facts.events.get(event).copied().unwrap_or(0);
            result.note_goal(GoalKind::Event, event.name(), count);
        }
        result.notes.extend(doubt_note(history));
        let missed = facts.missed.iter().map(|fault| fault.name()).collect_set();
        let (events, servers) = (facts.events.iter(), facts.answered_by.iter());
        let logs = log_summary(history).unwrap_or_default();
        let mut claims = claims::of_requests(history);
        claims.extend(claims::of_invariants(logs.invariants, &result.findings));
        let mut result = RunResult {
            claims,
            error_lines: logs.errors,
            skipped_tests: logs.skipped_tests,
            refused_calls: logs.refused_calls,
            canary: report.canary.as_deref().map(|checker| CanaryResult {
                checker: checker.to_string(),
                caught: report.violated().contains(&checker),
            }),
            events: events.map(|(it, n)| (it.name().to_string(), *n)).collect(),
            tests: tests_of(result.has_faults(), history),
            endpoints: Endpoints::of(history),
            late_s: late_of(report, history),
            untolerated_loss: untolerated_loss(history),
            missed: missed.into_iter().map(String::from).collect(),
            digest: report.digest.clone(),
            nodes: report.nodes,
            sim_s: rounded(facts.sim_s),
            cpu_s: rounded(report.cpu_s),
            rss_mb: rounded(report.rss_mb),
            ops: facts.ops,
            kinds: facts.kinds.clone(),
            answered_by: servers.map(|(node, n)| (node.to_string(), *n)).collect(),
            latency_ms: Latency {
                p50: rounded(facts.latency.p50),
                p99: rounded(facts.latency.p99),
            },
            leaderless_s: rounded(facts.leaderless_s),
            recovery: facts.recovery.clone(),
            ..result
        };
        omissions(history).for_each(|omission| result.omit(omission.clone()));
        taken_parts(history).for_each(|part| result.hold_claim(&part.claim()));
        if has_survived_loss(history) {
            result.hold_claim(squall_history::claims::TOLERANCE);
        }
        result.note_expectations(history);
        result.settle_claims();
        result
    }

    /// Returns the work of the run. Without a count, as in an earlier release, its CPU time stands in.
    pub fn cost(&self) -> u64 {
        match self.work {
            0 => (self.cpu_s * WORK_PER_SECOND as f64) as u64,
            work => work,
        }
    }

    /// Creates the result of a run that ended without a verdict, for the reason `why`.
    pub fn without_verdict(scenario: &str, seed: &str, status: RunStatus, why: String) -> Self {
        let mut fingerprint = format!("{HARNESS}/{}", status.as_str());
        if status == RunStatus::Crashed {
            fingerprint += &format!("/{}", cause::of_crash(&why));
        }
        RunResult::aborted(scenario, seed, status, &fingerprint, why)
    }

    /// Like [`RunResult::without_verdict`], with the given fingerprint.
    pub fn aborted(
        scenario: &str,
        seed: &str,
        status: RunStatus,
        fingerprint: &str,
        why: String,
    ) -> RunResult {
        let finding = RunFinding::no_verdict(status, fingerprint.to_string(), why);
        RunResult::new(scenario, seed, status, vec![finding])
    }

    /// Names the pack that was tested, and its system file if it has one.
    pub fn set_system(&mut self, system: &str, system_file: Option<&str>) {
        self.system = Some(system_file.unwrap_or(system).to_string());
        self.builtin = system_file.is_none();
    }

    /// Returns the system's name, and the words that follow "on" in a headline.
    pub(crate) fn named_system(&self) -> Option<(String, String)> {
        let name = self.system.as_deref()?;
        let label = system_label(name, (!self.builtin).then_some(name));
        Some((name.to_string(), label))
    }

    /// Adds `count` to the number of times that the run reached a goal.
    pub fn note_goal(&mut self, goal: GoalKind, name: &str, count: u64) {
        let mut all = self.coverage.iter_mut();
        match all.find(|it| it.goal == goal && it.name == name) {
            Some(known) => known.count += count,
            None => self.coverage.push(Coverage::new(goal, name, count)),
        }
    }

    /// Adds the coverage that only the history shows: failing writes, and the assertions.
    pub fn note_history(&mut self, history: &[Entry]) {
        let writes = Coverage::of_writes(self.verdict, self.ops, history);
        self.coverage.extend(writes);
        self.coverage.extend(Coverage::of_assertions(history));
    }

    /// Adds the names of faults that had no effect.
    pub fn note_missed(&mut self, faults: impl IntoIterator<Item = String>) {
        self.missed.extend(faults);
        self.settle_claims();
    }

    /// Adds the reason why the run could not be saved.
    pub fn note_unsaved(&mut self, reason: impl std::fmt::Display) {
        self.notes
            .insert(HARNESS.to_string(), format!("not saved: {reason}"));
    }

    /// Adds a violation that follows the first one of its checker. Those with one subject and cause
    /// count once.
    pub fn add_later_finding(&mut self, finding: &Finding) {
        self.add_later_in(None, finding);
    }

    /// Like [`RunResult::add_later_finding`], for a violation that may have shown in a part of the `exam`.
    pub fn add_later_in(&mut self, exam: Option<squall_history::ExamPart>, finding: &Finding) {
        self.add_later(RunFinding {
            exam,
            ..RunFinding::of(finding.checker, finding)
        });
    }

    pub(crate) fn add_later(&mut self, mut finding: RunFinding) {
        (finding.label, finding.is_later) = (finding.fingerprint.clone(), true);
        if finding.checker == NEVER && self.violations().any(|it| it.summary == finding.summary) {
            // Every result has the first violation of each assertion.
            return;
        } else if matches!(finding.subject, None | Some(Subject::Expectation(_))) {
            // A known failure may be narrowed by keys and values, so each summary is stored.
            let cause = cause::of_summary(&finding.summary);
            finding.label += &format!("/{cause}/{}", self.findings.len());
        } else if self.violations().any(|it| it.fingerprint == finding.label) {
            return;
        }
        self.findings.push(finding);
    }

    /// Records that `checker` may have violations besides those in `findings`.
    pub fn mark_unexamined(&mut self, checker: &str) {
        self.unexamined.push(checker.to_string());
    }

    /// Makes the run `unknown`, and files it under `check`, which could not decide.
    pub fn mark_undecided(&mut self, check: &str, reason: String) {
        self.verdict = RunStatus::Unknown;
        self.file_under(RunFinding::undecided(check, reason));
    }

    /// Makes `finding` the main one.
    pub(crate) fn file_under(&mut self, finding: RunFinding) {
        self.fingerprint = Some(finding.fingerprint.clone());
        self.findings.retain(|other| *other != finding);
        self.findings.insert(0, finding);
    }

    /// Makes the run valid if its only flaw is that its faults preceded the service's first work.
    /// This is for a plan that is known to have exposed a bug.
    pub fn allow_early_faults(&mut self) {
        if self.is_unknown_by(FindingClass::EarlyFaults) {
            (self.verdict, self.fingerprint) = (RunStatus::Valid, None);
            self.checkers.remove(&self.findings.remove(0).checker);
            self.settle_claims();
        }
    }

    fn is_unknown_by(&self, class: FindingClass) -> bool {
        self.verdict == RunStatus::Unknown && self.main_class() == Some(class)
    }

    pub(crate) fn main_class(&self) -> Option<FindingClass> {
        self.findings.first().map(|main| main.class)
    }

    /// Returns whether the run is valid or invalid.
    pub fn is_decided(&self) -> bool {
        matches!(self.verdict, RunStatus::Valid | RunStatus::Invalid)
    }

    /// Returns whether the run is `unknown` only because it tested nothing.
    pub fn is_empty_run(&self) -> bool {
        self.is_unknown_by(FindingClass::EmptyRun) || self.is_unknown_by(FindingClass::EarlyFaults)
    }

    /// Returns the sign of a race that an empty run could neither confirm nor rule out.
    pub fn doubt(&self) -> Option<&str> {
        self.notes.get(DOUBT).map(String::as_str)
    }

    /// Returns whether the run passed, failed or found a canary's planted bug.
    pub fn test_result(&self) -> TestResult {
        if self.is_empty_run() {
            TestResult::Met
        } else {
            TestResult::of(self.verdict, self.canary.as_ref().map(|it| it.caught))
        }
    }

    /// Returns the findings that are violations.
    pub fn violations(&self) -> impl Iterator<Item = &RunFinding> {
        let all = self.findings.iter();
        all.filter(|it| it.class == FindingClass::Violation)
    }

    /// Returns the virtual second of each checker's first violation, by `CHECKER/KIND`.
    pub(crate) fn violation_times(&self) -> BTreeMap<String, f64> {
        self.violations()
            .filter(|finding| !finding.is_later)
            .filter_map(|finding| Some((finding.violation(), finding.at_s?)))
            .collect()
    }

    /// Returns the reason of each finding by its label, and each note by its source.
    pub(crate) fn reasons(&self) -> BTreeMap<&str, String> {
        let mut reasons = BTreeMap::new();
        for (source, note) in &self.notes {
            reasons.insert(source.as_str(), note.clone());
        }
        for finding in &self.findings {
            if finding.label != UNEXAMINED {
                reasons.insert(&finding.label, finding.reason().to_string());
            }
        }
        // The label of a later violation is not found from the run's fingerprint.
        if let Some(main) = self.findings.first().filter(|main| main.is_later) {
            reasons.insert(&main.fingerprint, main.reason().to_string());
        }
        if let Some(writes) = self.missed_goal(GoalKind::Writes) {
            reasons.insert(FAILING_WRITES, writes.detail.clone());
        }
        if !self.unexamined.is_empty() {
            let names = self.unexamined.join(", ");
            reasons.insert(UNEXAMINED, format!("{UNEXAMINED_REASON}: {names}"));
        }
        reasons
    }

    /// Like [`RunResult::reasons`], but a checker's first violation is named by its row.
    pub(crate) fn reasons_by_row(&self) -> impl Iterator<Item = (&str, String)> {
        self.reasons().into_iter().map(|(label, reason)| {
            let first = self
                .violations()
                .find(|finding| !finding.is_later && finding.label == label);
            (first.map_or(label, RunFinding::row), reason)
        })
    }

    /// Returns the checker and the kind of the main finding, if it is a violation.
    pub fn filed_violation(&self) -> Option<(&str, &str)> {
        let main = self.findings.first()?;
        (main.class == FindingClass::Violation).then_some((&main.checker, &main.kind))
    }

    /// Returns the fingerprint, or the verdict for an older record that has none.
    pub fn group(&self) -> &str {
        self.fingerprint.as_deref().unwrap_or(self.verdict.as_str())
    }

    /// Returns the reason of the main finding, or an empty string.
    pub fn main_reason(&self) -> &str {
        self.findings.first().map_or("", RunFinding::reason)
    }

    /// Returns whether `checker` reached a verdict, and examined the whole run.
    pub fn is_examined(&self, checker: &str) -> bool {
        let verdict = self.checkers.get(checker);
        verdict.is_some_and(|it| *it != RunStatus::Unknown)
            && self.unexamined.iter().all(|name| name != checker)
    }

    /// Returns whether a fault other than an idle phase took effect.
    pub(crate) fn has_faults(&self) -> bool {
        self.faults.keys().any(|kind| kind != IDLE_PHASE)
    }

    /// Returns whether a fault of this kind or with this id took effect.
    pub fn fault_took_effect(&self, name: &str) -> bool {
        self.faults.contains_key(name) || self.named.contains_key(name)
    }

    /// Returns the bug that hid the run's failure, why it was not saved, and why it is not a known failure.
    pub(crate) fn notes(&self) -> impl Iterator<Item = &str> {
        let notes = [MASKED, HARNESS, KNOWN_FAILURES].map(|source| self.notes.get(source));
        notes
            .into_iter()
            .flatten()
            .map(String::as_str)
            .filter(|note| *note != self.main_reason())
    }

    pub(crate) fn missed_goal(&self, goal: GoalKind) -> Option<&Coverage> {
        let mut all = self.coverage.iter();
        all.find(|it| it.goal == goal && it.count == 0)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_reason_of_a_later_violation_has_its_cause_in_the_key() {
        let finding = |summary: &str| RunFinding::violation_of("a", "lost", None, summary.into());
        let mut result = RunResult::new("s", "0", RunStatus::Invalid, vec![finding("first")]);
        result.add_later(finding("key 7 is gone"));
        let key = format!("a/lost/{}/1", cause::of_summary("key 8 is gone"));
        assert_eq!(result.reasons()[key.as_str()], "key 7 is gone");
        let later = &result.findings[1];
        assert_eq!((&later.label, &*later.fingerprint), (&key, "a/lost"));
    }
}
