//! Summarizes each violation of a run: the violated rule, the faults that likely triggered the
//! violation, and a short list of the events that led to it. The summary is stored with a saved
//! run, for use in the sweep's reports.

use crate::{
    ParseError, RunReport,
    cause::{cause_of, is_assertion, of_summary},
    chart::sorted_violations,
    fingerprint,
    impact::impacts,
    lost_operations::LostOperations,
    narrative::{StoryLine, narrative, seconds},
    plain::{flat, one_line},
    stalls::name_functions,
    suspects::{Suspect, are_unrelated, involved_nodes, suspects},
};
use serde::{Deserialize, Serialize};
use squall_history::{
    Entry, LostOperation, SimTime,
    assertions::escape,
    stacks::{DumpReason, StackDump},
};
use squall_judge::{
    current_kind, former_kind,
    internal::{Symptom, finding_of},
};

/// The version of the JSON format in which a summary is stored.
const FORMAT: u32 = 1;

/// The maximum number of faults that a summary describes.
const SUSPECTS_MAX: usize = 8;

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
    /// The faults before the violation, with the likeliest trigger first.
    pub(crate) suspects: Vec<Suspect>,
    /// The number of faults that took effect before the violation.
    pub(crate) faults: usize,
    /// Whether the faults before the violation hit only clients that are not involved in it.
    pub(crate) faults_seem_unrelated: bool,
    pub(crate) story: Vec<StoryLine>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) lost_file_operations: Option<LostOperations>,
}

impl Violation {
    /// Returns the sentence that people read: that of the symptom, or else the summary.
    pub(crate) fn reason(&self) -> &str {
        self.symptom
            .as_ref()
            .map_or(&self.summary, |it| &it.summary)
    }

    /// Returns whether `fingerprint` starts with this violation's checker and kind.
    fn has(&self, fingerprint: &str) -> bool {
        let cause = || (self.cause.clone()).unwrap_or_else(|| of_summary(&self.summary));
        // A run can fail several assertions, of which a summary describes only the first.
        if is_assertion(&self.checker, &self.kind)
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
}

impl Default for FailureSummary {
    fn default() -> FailureSummary {
        FailureSummary {
            format: FORMAT,
            violations: vec![],
            stacks: vec![],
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
            let mut suspects = suspects(candidates, witness.at, &involved);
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
                faults_seem_unrelated: faults > 0 && are_unrelated(history, witness, &impacts),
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

    /// Adds to each violation the most relevant of the file operations that the run has `lost`.
    pub fn add_lost_operations(
        &mut self,
        report: &RunReport,
        history: &[Entry],
        lost: &[LostOperation],
    ) {
        for (checker, witness) in sorted_violations(report) {
            if let Some(violation) = self.violations.iter_mut().find(|it| it.checker == checker) {
                violation.lost_file_operations =
                    LostOperations::explain(lost, history, witness, &mut violation.story);
            }
        }
    }

    /// Returns the lost file operations of the first violation that has any.
    pub(crate) fn lost_operations(&self) -> Option<&LostOperations> {
        self.violations
            .iter()
            .find_map(|it| it.lost_file_operations.as_ref())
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

    /// Returns the stacks that may explain the failure with this fingerprint.
    pub(crate) fn stacks(&self, fingerprint: &str) -> Vec<StackDump> {
        let reason = match fingerprint.split('/').next() {
            _ if fingerprint.starts_with("no-panic/hung-test") => DumpReason::Stuck,
            Some("no-panic")
                if self
                    .violations
                    .iter()
                    .any(|it| is_assertion(&it.checker, &it.kind) && !it.has(fingerprint)) =>
            {
                return vec![];
            }
            Some("no-panic") => DumpReason::Crash,
            Some("harness") => DumpReason::Aborted,
            Some("liveness" | "available" | "quorum-writes" | "unknown") => DumpReason::Stuck,
            _ => return vec![],
        };
        self.stacks
            .iter()
            .filter(|it| it.reason == reason)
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
        let mut all = serde_json::json!(self);
        for (index, Violation { checker, kind, .. }) in self.violations.iter().enumerate() {
            all["violations"][index]["kind"] = former_kind(checker, kind).into();
            all["violations"][index]["standard_kind"] = kind.as_str().into();
        }
        format!("{all}\n")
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
    use squall_history::{
        ClientId, EffectChange, EffectResult::*, EntryKind, Observation, OpId, Party, RunStats,
    };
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
            surviving: vec![],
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
    fn a_recent_fault_on_an_involved_node_ranks_first() {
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
        let suspects = &summary.violations[0].suspects;
        assert_eq!(
            (suspects[0].text.as_str(), suspects[0].to_ns, suspects.len()),
            ("n2 cut off from n1, n3", None, 4)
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
    fn a_fault_on_a_client_outside_the_witness_seems_unrelated() {
        let pausing = |client: u32| {
            let mut pause = effect(5, "pause-1", &[], EffectChange::Pause, Started);
            let EntryKind::Effect(effect) = &mut pause.what else {
                unreachable!()
            };
            effect.on = vec![Party::Client(ClientId(client))];
            summarize(
                [&[pause], &operation(10, 1, "get", "old")[..]].concat(),
                11,
                "stale",
                &[1],
            )
            .violations[0]
                .faults_seem_unrelated
        };
        assert_eq!((pausing(1), pausing(2)), (false, true));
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
