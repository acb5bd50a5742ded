//! Summarizes each violation of a run: the violated rule, the preceding faults, the cause if it was
//! tested, and a short list of the events that led to it. The summary is stored with a saved run,
//! for use in the sweep's reports.

use crate::{
    BinaryDetails, ParseError, RunReport,
    bugs::{Cause, CauseLine, CodePlace, Extent},
    cause::{cause_of, is_named_property, of_summary},
    chart::sorted_violations,
    fingerprint,
    hints::Hints,
    impact::impacts,
    lost_operations::{LostOperations, NOT_TESTED, action, fate},
    narrative::{LineKind, StoryLine, narrative, seconds},
    node_log::describe_latest_abort,
    plain::{flat, one_line},
    result::RunFinding,
    stalls::name_functions,
    suspects::{Suspect, involved_nodes, suspects},
};
use serde::{Deserialize, Serialize};
use squall_collections::DynSort;
use squall_history::{
    Entry, LostOperation, SimTime,
    assertions::escape,
    stacks::{DumpReason, StackDump},
};
use squall_judge::{Finding, Symptom, finding_of, stored::current_kind};

/// The version of the JSON format in which a summary is stored.
const FORMAT: u32 = 1;

/// The maximum number of faults that a summary describes.
const SUSPECTS_MAX: usize = 8;

/// A cause that can be compared, because its cost is never NaN.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
struct TestedCause(Cause);

impl Eq for TestedCause {}

/// One violation of a run.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Violation {
    pub(crate) checker: String,
    pub(crate) kind: String,
    /// The violated rule in plain words, if it is known.
    pub(crate) rule: Option<String>,
    pub(crate) summary: String,
    /// The way in which a result is wrong, if that was proved. Earlier releases did not store it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    symptom: Option<Symptom>,
    /// The part of the fingerprint that follows the kind. Earlier releases did not store it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    cause: Option<String>,
    pub(crate) at_ns: u64,
    /// The faults that were most recently active before the violation.
    pub(crate) suspects: Vec<Suspect>,
    /// The number of faults that took effect before the violation.
    pub(crate) faults: usize,
    pub(crate) story: Vec<StoryLine>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) lost_file_operations: Option<LostOperations>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    tested_cause: Option<TestedCause>,
    /// A sentence on the latest journal that was aborted before the violation.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) aborted_journal: Option<String>,
    /// The guilty step and its damage, if the checker blames one.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(crate) blame: Vec<CodePlace>,
}

impl Violation {
    /// Returns the sentence that people read: that of the symptom, or else the summary.
    pub(crate) fn reason(&self) -> &str {
        self.symptom
            .as_ref()
            .map_or(&self.summary, |it| &it.summary)
    }

    /// Lists the faults before the violation in time order. `is_shrunk` is true for the run of a
    /// shrunk plan.
    pub(crate) fn fault_line(&self, is_shrunk: bool) -> CauseLine {
        let (all, listed) = (self.faults, self.suspects.len());
        let mut text = match (all, is_shrunk) {
            (0, true) => "none: the shrunk plan fails without faults".to_string(),
            (0, false) => "none took effect before the violation".to_string(),
            (_, true) => format!("{all} left after shrinking"),
            (_, false) => format!("{all} took effect before the violation"),
        };
        text.extend((all > listed).then(|| format!(", including these {listed}")));
        let mut faults = Vec::from_iter(&self.suspects);
        faults.dyn_sort_by_key(|fault| fault.from_ns);
        CauseLine::list("faults", text, faults.into_iter().map(describe_fault))
    }

    /// Names the functions in which threads stalled, if `cause` needs stalls but names no function.
    pub(crate) fn stall_line(&self, cause: &Cause) -> Option<CauseLine> {
        let stalls = self.suspects.iter().find(|it| it.kind == "preempt")?;
        let needed = cause.faults.iter().find(|it| it.id == stalls.id)?;
        let text = || {
            format!(
                "{} (no single function was shown to be enough)",
                stalls.text
            )
        };
        (!cause.has_shortest_schedule && !stalls.text.starts_with(&needed.text))
            .then(|| CauseLine::new("unsure", text()))
    }

    /// Returns the tested cause, or else the faults that precede the violation.
    pub(crate) fn cause_lines(&self) -> Vec<CauseLine> {
        let Some(TestedCause(cause)) = &self.tested_cause else {
            return vec![CauseLine::not_tested(), self.fault_line(false)];
        };
        let lines = cause.lines().into_iter();
        lines.chain(self.stall_line(cause)).collect()
    }

    /// Makes the faults, the lost operations and the story agree with `cause`.
    fn set_cause(&mut self, cause: &Cause) {
        let is_harmless = |id: &String| cause.harmless.contains(id);
        self.story.retain(|line| !is_harmless(&line.actor));
        let faults = cause.faults.iter().map(|fault| StoryLine {
            at_ns: fault.at_ns,
            actor: fault.id.clone(),
            text: fault.text.clone(),
            kind: LineKind::Fault,
        });
        let faults = faults.filter(|new| self.story.iter().all(|it| it.actor != new.actor));
        let losses = cause.shown_losses().into_iter().map(|lost| StoryLine {
            at_ns: lost.at.0,
            actor: lost.node.to_string(),
            text: format!("{}: {}", action(lost), fate(lost)),
            kind: LineKind::Witness,
        });
        for line in Vec::from_iter(faults.chain(losses)) {
            let is_earlier =
                |it: &StoryLine| it.at_ns < line.at_ns && it.kind != LineKind::Violation;
            if !self.story.contains(&line) {
                (self.story).insert(self.story.partition_point(is_earlier), line);
            }
        }
        let may_need_a_loss = cause.extent != Extent::Complete || cause.disk_model.is_some();
        let untested = self.lost_file_operations.take().filter(|_| may_need_a_loss);
        self.set_lost(LostOperations::select(&cause.lost, true).or(untested));
        self.tested_cause = Some(TestedCause(cause.clone()));
    }

    fn set_lost(&mut self, lost: Option<LostOperations>) {
        let after_abort = self.aborted_journal.is_some();
        self.lost_file_operations = lost.map(|it| LostOperations { after_abort, ..it });
    }

    /// Returns whether `fingerprint` starts with this violation's checker and kind.
    fn has(&self, fingerprint: &str) -> bool {
        let cause = || (self.cause.clone()).unwrap_or_else(|| of_summary(&self.summary));
        // A run can fail several assertions or invariants, and a summary describes only the first.
        if is_named_property(&self.checker, &self.kind)
            && fingerprint
                .split('/')
                .nth(2)
                .is_some_and(|it| it != cause())
        {
            return false;
        }
        fingerprint
            .split('/')
            .take(2)
            .eq([self.checker.as_str(), self.kind.as_str()])
    }
}

fn describe_fault(fault: &Suspect) -> String {
    let from = seconds(SimTime(fault.from_ns));
    let period = match fault.to_ns {
        None => format!("from {from}, still active"),
        Some(to) if to == fault.from_ns => format!("at {from}"),
        Some(to) => format!("{from} to {}", seconds(SimTime(to))),
    };
    format!("{}: {}, {period}", fault.id, fault.text)
}

/// A summary of one run's violations. For each, it holds the violated rule, the preceding faults
/// and a short list of the events that led to it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct FailureSummary {
    format: u32,
    /// The run's violations. The one named by the run's fingerprint comes first, and the others
    /// follow in chronological order.
    pub(crate) violations: Vec<Violation>,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    stacks: Vec<StackDump>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    hints: Option<Hints>,
}

impl Default for FailureSummary {
    fn default() -> FailureSummary {
        FailureSummary {
            format: FORMAT,
            violations: vec![],
            stacks: vec![],
            hints: None,
        }
    }
}

impl FailureSummary {
    /// Summarizes the violations of a run. The callback `rule` receives a checker's name and a kind
    /// of violation, and returns the violated rule in plain words.
    pub fn of(
        report: &RunReport,
        history: &[Entry],
        rule: &dyn Fn(&str, &str) -> Option<String>,
    ) -> FailureSummary {
        let witnesses = sorted_violations(report);
        let impacts = if witnesses.is_empty() {
            vec![]
        } else {
            impacts(history)
        };
        let delay = impacts.first().filter(|it| it.delays_clients(history));
        let candidates = &impacts[usize::from(delay.is_some())..];
        let mut violations = Vec::new();
        for (checker, witness) in witnesses {
            let involved = involved_nodes(history, witness);
            let mut suspects = suspects(candidates, witness.at);
            let faults = suspects.len();
            suspects.truncate(SUSPECTS_MAX);
            name_functions(&mut suspects, history, witness);
            let finding = finding_of(checker, witness, history);
            // The story ends at the violation, so it keeps the operations of the witness.
            let mut shown = witness.clone();
            if let Some(symptom) = &finding.symptom {
                shown.summary.clone_from(&symptom.summary);
            }
            violations.push(Violation {
                checker: checker.to_string(),
                kind: witness.kind.to_string(),
                rule: finding
                    .assertion()
                    .map(escape)
                    .filter(|it| !it.trim().is_empty())
                    .or_else(|| rule(checker, witness.kind)),
                summary: witness.summary.clone(),
                symptom: finding.symptom.clone(),
                cause: cause_of(&finding),
                at_ns: witness.at.0,
                story: narrative(history, &shown, &impacts, &suspects, &involved),
                suspects,
                faults,
                lost_file_operations: None,
                tested_cause: None,
                aborted_journal: describe_latest_abort(history, witness.at),
                blame: CodePlace::of_blame(witness, history),
            });
        }
        let main = fingerprint(&report.verdicts).unwrap_or_default();
        let expected = violations
            .iter()
            .position(|violation| Some(&violation.checker) == report.canary.as_ref());
        if let Some(first) =
            expected.or_else(|| violations.iter().position(|violation| violation.has(&main)))
        {
            violations[..=first].rotate_right(1);
        }
        FailureSummary {
            violations,
            ..FailureSummary::default()
        }
    }

    /// Adds to each violation those of the `lost` file operations that precede it.
    pub fn add_lost_operations(
        &mut self,
        report: &RunReport,
        history: &[Entry],
        lost: &[LostOperation],
    ) {
        for (checker, witness) in sorted_violations(report) {
            if let Some(violation) = self.violations.iter_mut().find(|it| it.checker == checker) {
                violation.set_lost(LostOperations::before(lost, history, witness));
            }
        }
    }

    /// Stores the tested cause of the violation that `checker` found, and makes that the main one.
    /// Call it after [`FailureSummary::add_lost_operations`].
    pub fn set_cause(&mut self, checker: &str, cause: &Cause) {
        if let Some(index) = self.violations.iter().position(|it| it.checker == checker) {
            self.violations[index].set_cause(cause);
            self.violations[..=index].rotate_right(1);
        }
    }

    /// Returns the checker whose violation was tested, and the cause that experiments have shown.
    pub fn tested_cause(&self) -> Option<(&str, &Cause)> {
        let mut all = self.violations.iter();
        all.find_map(|it| Some((it.checker.as_str(), &it.tested_cause.as_ref()?.0)))
    }

    /// Returns whether the violation that was tested has the fingerprint of `finding`.
    pub fn has_tested(&self, finding: &Finding) -> bool {
        self.tested_violation().is_some_and(|it| {
            it.checker == finding.checker
                && it.kind == finding.kind
                && (it.cause.is_none() || it.cause == cause_of(finding))
        })
    }

    /// Returns the sections of a run's text report with the cause of the main violation, or else with
    /// the faults and the losses that precede it.
    pub fn cause_text(&self) -> Option<String> {
        let main = self.violations.first()?;
        let mut sections = Vec::new();
        let mut tested = main.tested_cause.iter().flat_map(|tested| &tested.0.code);
        let is_cited = tested.any(|place| place.is_blame);
        let blame = main.blame.iter().filter(|_| !is_cited);
        let blame = String::from_iter(blame.map(|place| format!("  {}\n", flat(&place.about))));
        sections.extend((!blame.is_empty()).then(|| format!("Guilty step:\n{blame}")));
        if main.tested_cause.is_some() {
            let lines = String::from_iter(main.cause_lines().iter().map(ToString::to_string));
            sections.push(format!("Found by experiment:\n{lines}"));
        } else if main.faults > 0 {
            let faults = main.fault_line(false).items;
            let more = main.faults.saturating_sub(faults.len());
            let more = (more > 0).then(|| format!("and {more} more"));
            let lines = faults.into_iter().chain(more);
            let lines = String::from_iter(lines.map(|it| format!("  {}\n", flat(&it))));
            sections.push(format!(
                "Faults before the violation ({NOT_TESTED}):\n{lines}"
            ));
        }
        sections.extend(main.aborted_journal.iter().map(|text| format!("{text}\n")));
        let lost = self.lost_operations().filter(|it| !it.tested);
        sections.extend(lost.map(LostOperations::to_text));
        (!sections.is_empty()).then(|| sections.join("\n"))
    }

    /// Returns the violations as findings, with their fingerprints, symptoms and times.
    pub(crate) fn findings(&self) -> Vec<RunFinding> {
        let finding = |it: &Violation| {
            let at_s = Some(SimTime(it.at_ns).as_secs_f64());
            let mut finding =
                RunFinding::violation_of(&it.checker, &it.kind, at_s, it.summary.clone());
            finding
                .fingerprint
                .extend(it.cause.iter().map(|cause| format!("/{cause}")));
            finding.symptom.clone_from(&it.symptom);
            finding
        };
        self.violations.iter().map(finding).collect()
    }

    /// Returns the violation whose cause was tested.
    pub(crate) fn tested_violation(&self) -> Option<&Violation> {
        self.violations.iter().find(|it| it.tested_cause.is_some())
    }

    /// Returns the lost file operations of the tested violation, or else of the first that has any.
    pub(crate) fn lost_operations(&self) -> Option<&LostOperations> {
        match self.tested_violation() {
            Some(tested) => tested.lost_file_operations.as_ref(),
            None => (self.violations.iter()).find_map(|it| it.lost_file_operations.as_ref()),
        }
    }

    /// Returns the time of the main violation, if there is one.
    pub fn violation_time(&self) -> Option<SimTime> {
        Some(SimTime(self.violations.first()?.at_ns))
    }

    /// Adds the stacks of the programs that crashed or were stuck.
    #[must_use]
    pub fn with_stacks(self, stacks: Vec<StackDump>) -> FailureSummary {
        FailureSummary { stacks, ..self }
    }

    /// Adds the names of roles, the messages and the unusual log lines in `details`.
    #[must_use]
    pub fn with_hints(self, details: &BinaryDetails) -> FailureSummary {
        let hints = Some(details.hints()).filter(|it| *it != Hints::default());
        FailureSummary { hints, ..self }
    }

    /// Returns the additions to the story of `violation`. Only the main one has more than names and parameters.
    pub(crate) fn hints_on(&self, violation: &Violation) -> Hints {
        let hints = self.hints.clone().unwrap_or_default();
        if self.violations.first() == Some(violation) {
            hints
        } else {
            Hints {
                names: hints.names,
                varied: hints.varied,
                ..Hints::default()
            }
        }
    }

    /// Returns the stacks that may explain the failure with this fingerprint.
    pub fn stacks(&self, fingerprint: &str) -> Vec<StackDump> {
        let reason = match fingerprint.split('/').next() {
            _ if fingerprint.starts_with("no-panic/hung-test") => DumpReason::Stuck,
            Some("no-panic")
                if self
                    .violations
                    .iter()
                    .filter(|it| it.checker == squall_judge::NO_PANIC)
                    .any(|it| is_named_property(&it.checker, &it.kind) && !it.has(fingerprint)) =>
            {
                return vec![];
            }
            Some("no-panic") => DumpReason::Crash,
            Some("harness") => DumpReason::Aborted,
            Some("liveness" | "available" | "quorum-writes" | "quorum-progress" | "unknown") => {
                DumpReason::Stuck
            }
            _ => return vec![],
        };
        self.stacks
            .iter()
            .filter(|it| it.reason == reason || it.reason == DumpReason::Held)
            .cloned()
            .collect()
    }

    /// Returns whether the run has no violation.
    pub fn is_empty(&self) -> bool {
        self.violations.is_empty()
    }

    /// Parses what [`FailureSummary::to_json`] wrote.
    ///
    /// # Errors
    /// The text is malformed, or has a newer format.
    pub fn from_json(text: &str) -> Result<FailureSummary, ParseError> {
        let malformed = |error: serde_json::Error| ParseError::Malformed(error.to_string());
        let value: serde_json::Value = serde_json::from_str(text).map_err(malformed)?;
        let supported = u64::from(FORMAT);
        if let Some(found) = value["format"].as_u64().filter(|found| *found > supported) {
            return Err(ParseError::NewerFormat {
                line: 1,
                found,
                supported,
            });
        }
        let mut summary: FailureSummary = serde_json::from_str(text).map_err(malformed)?;
        for violation in &mut summary.violations {
            violation.kind = current_kind(&violation.checker, &violation.kind).to_string();
        }
        Ok(summary)
    }

    /// Serializes the summary as JSON.
    pub fn to_json(&self) -> String {
        format!("{}\n", serde_json::json!(self))
    }

    /// Describes both attempts of a request that a service repeated before the main violation.
    pub fn retry_rows(&self) -> Vec<String> {
        let Some(main) = self.violations.first() else {
            return vec![];
        };
        let rows = self.hints_on(main).retry_rows();
        rows.iter().map(|row| flat(row)).collect()
    }

    /// Returns the events that led to the main violation as text. The last line is the violation
    /// itself.
    pub fn story(&self) -> String {
        let lines = self
            .violations
            .first()
            .map_or(&[][..], |violation| &violation.story);
        let actors: Vec<String> = lines.iter().map(|line| one_line(&line.actor, 40)).collect();
        let width = actors
            .iter()
            .map(|actor| actor.chars().count())
            .max()
            .unwrap_or(0);
        let text = |(line, actor): (&StoryLine, &String)| {
            format!(
                "{:>9}  {actor:<width$}  {}\n",
                seconds(SimTime(line.at_ns)),
                flat(&line.text)
            )
        };
        lines.iter().zip(&actors).map(text).collect()
    }

    /// Returns the violation that `fingerprint` names.
    pub(crate) fn violation(&self, fingerprint: &str) -> Option<&Violation> {
        self.violations
            .iter()
            .find(|violation| violation.has(fingerprint))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{
        PlanInfo,
        testing::{cut, effect, leads, observed, operation},
    };
    use squall_history::{EffectChange, EffectResult::*, EntryKind, Observation, OpId, RunStats};
    use squall_judge::{CheckResults, Verdict, Witness};

    fn summarize(mut history: Vec<Entry>, ms: u64, summary: &str, ops: &[u64]) -> FailureSummary {
        history.sort_by_key(|entry| entry.t);
        let (at, ops) = (
            SimTime(ms * 1_000_000),
            ops.iter().copied().map(OpId).collect(),
        );
        let witness = Witness {
            kind: "kind",
            summary: summary.into(),
            details: vec![],
            at,
            ops,
            hosts: squall_judge::stored::hosts_in(summary).collect(),
            surviving: vec![],
            blame: None,
        };
        let results = CheckResults {
            verdicts: vec![("log", Verdict::Invalid(Box::new(witness)))],
            not_applicable: vec![],
            facts: RunStats::default(),
        };
        let report = RunReport::of(
            &PlanInfo {
                scenario: "s",
                seed: "1",
                nodes: 3,
                sometimes: &[],
                canary: None,
            },
            results,
            "d",
        );
        FailureSummary::of(&report, &history, &|checker, kind| {
            Some(format!("{checker} {kind}"))
        })
    }

    #[test]
    fn a_tested_cause_belongs_to_one_fingerprint() {
        let mut summary = summarize(traffic(), 5, "wrong", &[]);
        summary.set_cause("log", &Cause::new(Default::default(), Extent::Complete));
        let finding = |kind| {
            let witness = Witness {
                kind,
                summary: "wrong".into(),
                details: vec![],
                at: SimTime(0),
                ops: vec![],
                hosts: Default::default(),
                surviving: vec![],
                blame: None,
            };
            finding_of("log", &witness, &[])
        };
        assert!(summary.has_tested(&finding("kind")) && !summary.has_tested(&finding("other")));
        summary.violations[0].cause = Some("another-crash".into());
        assert!(!summary.has_tested(&finding("kind")));
    }

    fn traffic() -> Vec<Entry> {
        (0..500)
            .flat_map(|i| operation(i * 10, i, "put", "ok"))
            .collect()
    }

    #[test]
    fn the_story_is_short_and_ends_with_the_action_that_violates_the_rule() {
        let mut history = traffic();
        history.extend([
            leads(100, 1, 1),
            effect(1_000, "kill-1", &[1], EffectChange::Kill, Started),
            leads(1_500, 2, 2),
            effect(2_000, "kill-1", &[1], EffectChange::Boot, Stopped),
            observed(3_005, 1, Observation::Truncate { after: Some(7) }),
            effect(4_000, "pause-1", &[1], EffectChange::Pause, Started),
        ]);
        let summary = summarize(history, 3_005, "n1 removed\nan entry", &[]);
        let story = summary.story();
        let lines: Vec<&str> = story.lines().collect();
        assert!(
            lines.len() <= 13
                && story.contains("kill n1 (n1 was the leader)")
                && story.contains("n1 restarts"),
            "{story}"
        );
        assert!(
            lines[lines.len() - 2].ends_with("truncates its log after index 7"),
            "{story}"
        );
        assert!(
            lines[lines.len() - 1].starts_with("   3.005s  VIOLATION  n1 removed")
                && !story.contains("pause"),
            "{story}"
        );
        assert_eq!(
            (
                summary.violations[0].faults,
                summary.violations[0].rule.as_deref()
            ),
            (1, Some("log kind"))
        );
    }

    #[test]
    fn the_story_shows_once_each_event_that_only_follows_a_fault() {
        use squall_history::{Event, EventKind};
        static KIND: EventKind = EventKind {
            name: "own",
            subject: None,
            about: "",
        };
        let mut history = traffic();
        history.push(effect(1_000, "kill-1", &[1], EffectChange::Kill, Started));
        for (ms, name) in [
            (500, "save"),
            (1_500, "save"),
            (1_600, "failover"),
            (1_700, "failover"),
        ] {
            let reached = observed(ms, 2, Observation::Reached { place: name.into() });
            let (t, event) = (reached.t, Event::custom(&KIND));
            history.extend([
                reached,
                Entry {
                    t,
                    what: EntryKind::Event { event, node: None },
                },
            ]);
        }
        let story = summarize(history, 3_005, "lost", &[1]).story();
        assert_eq!(story.matches("reports").count(), 1, "{story}");
        assert!(story.contains("reports `failover`"), "{story}");
    }

    #[test]
    fn the_witness_survives_any_amount_of_later_traffic() {
        let mut history = traffic();
        history.extend(
            [
                operation(15, 900, "put k", "done"),
                operation(4_505, 901, "get k", "nothing"),
            ]
            .concat(),
        );
        let story = summarize(history, 4_506, "stale", &[900, 901]).story();
        let lines: Vec<&str> = story.lines().collect();
        assert!(
            lines.len() == 3 && lines[0].contains("put k") && lines[1].contains("nothing"),
            "{story}"
        );
    }

    #[test]
    fn faults_that_took_effect_are_listed_in_time_order() {
        let history = vec![
            effect(100, "kill-1", &[2], EffectChange::Kill, Started),
            effect(200, "kill-1", &[2], EffectChange::Boot, Stopped),
            effect(
                8_000,
                "partition-1",
                &[],
                cut(&[(2, 1), (1, 2), (2, 3), (3, 2)]),
                Started,
            ),
            effect(8_500, "pause-1", &[3], EffectChange::Pause, Started),
            effect(
                8_900,
                "load-idle-1",
                &[],
                EffectChange::Load { times: 0 },
                Started,
            ),
            effect(8_950, "kill-2", &[2], EffectChange::Kill, NoTarget),
        ];
        let summary = summarize(history, 9_000, "n2 went back", &[]);
        let line = summary.violations[0].fault_line(false);
        let ids = line.items.iter().map(|it| it.split(':').next().unwrap());
        assert_eq!(
            Vec::from_iter(ids),
            ["kill-1", "partition-1", "pause-1", "load-idle-1"]
        );
    }

    #[test]
    fn an_idle_phase_is_a_suspect_only_after_an_operation() {
        let idle = || effect(500, "idle", &[], EffectChange::Load { times: 0 }, Started);
        let faults = |history| summarize(history, 900, "stale", &[]).violations[0].faults;
        assert_eq!(faults(vec![idle()]), 0);
        let later = [&operation(10, 1, "get", "old")[..], &[idle()]].concat();
        assert_eq!(faults(later), 1);
    }

    #[test]
    fn only_a_tested_cause_makes_a_story_blame_a_file() {
        use crate::bugs::Signature;
        use squall_history::FileChange;
        let history = vec![
            effect(100, "pause-1", &[1], EffectChange::Pause, Started),
            effect(200, "kill-1", &[1], EffectChange::Kill, Started),
        ];
        let mut summary = summarize(history, 900, "lost", &[]);
        let lost = ["table", "LOG"]
            .map(|path| LostOperation::new(SimTime(5), FileChange::Create, path.into()));
        summary.violations[0].lost_file_operations = LostOperations::select(&lost, false);
        let story = summary.story();
        assert!(
            story.contains("pause") && !story.contains("create"),
            "{story}"
        );

        let mut cause = Cause::new(Signature::default(), Extent::Complete);
        (cause.harmless, cause.lost) = (vec!["pause-1".into()], lost[..1].to_vec());
        summary.set_cause("log", &cause);
        let shown = summary.story() + &summary.lost_operations().unwrap().to_text();
        assert_eq!(shown.matches("create table").count(), 2, "{shown}");
        assert!(shown.contains("undone by a power loss"), "{shown}");
        summary.violations[0].aborted_journal = Some("n1 has an aborted journal".into());
        summary.set_cause("log", &cause);
        let text = summary.lost_operations().unwrap().to_text();
        assert!(text.contains("undone by the aborted journal"), "{text}");
        assert!(
            !shown.contains("pause") && !shown.contains("LOG"),
            "{shown}"
        );
        let text = summary.cause_text().unwrap();
        assert!(
            text.contains("create table") && !text.contains("not tested"),
            "{text}"
        );
        assert_eq!(FailureSummary::from_json(&summary.to_json()), Ok(summary));
    }

    #[test]
    fn the_stored_form_is_read_back_and_a_newer_one_is_rejected() {
        let summary = summarize(traffic(), 50, "bad", &[]);
        assert_eq!(FailureSummary::from_json(&summary.to_json()), Ok(summary));
        assert!(matches!(
            FailureSummary::from_json(r#"{"format":2}"#),
            Err(ParseError::NewerFormat { found: 2, .. })
        ));
    }
}
