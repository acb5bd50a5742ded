//! Derives a run's [hints](crate::hints) from its output and its trace.
//!
//! Passing runs do not pay for a trace. The run that confirms a clone's failure also traces its
//! messages, and otherwise saving a failure simulates it again. Above 100,000 units of work, that
//! happens only if the system has several roles, and in a worker only if less than a third of
//! `--run-timeout` has passed.

use crate::{
    BinaryDetails, FailureSummary, RunReport,
    bugs::CodePlace,
    cause::NO_PANIC,
    chart::sorted_violations,
    excerpt::excerpt_with,
    impact::{ImpactKind, describe, impacts},
    message_path::MessagePath,
    narrative::{LineKind, StoryLine},
    new_lines::{Baseline, LogTemplates, NewLines},
};
use squall_history::{CompletedOp, Entry, EntryKind, OpEnd, SimTime, View};
use squall_judge::{Witness, symptom_of};
use squall_wire::{Destination, TraceEvent, Traffic};
use std::time::Duration;

/// The maximum number of operations whose messages are followed.
const OPS_MAX: usize = 4;

/// The time after a message on a path in which a fault on one of its hosts may interrupt the path.
const INTERRUPTION: Duration = Duration::from_millis(200);

/// The time before a program's failure in which it prints its report.
const REPORTING: Duration = Duration::from_millis(100);

/// Returns a line for each fault that hit a host just after it took part in one of `messages`.
fn interruptions(history: &[Entry], messages: &[&TraceEvent]) -> Vec<StoryLine> {
    let mut lines: Vec<StoryLine> = Vec::new();
    for impact in impacts(history) {
        let is_hit = |it: &&TraceEvent| {
            let takes_part = |host| it.from == host || it.to == Destination::Host(host);
            (it.at..=it.at + INTERRUPTION).contains(&impact.from)
                && impact.targets.iter().copied().any(takes_part)
        };
        if impact.kind == ImpactKind::Load || !messages.iter().any(is_hit) {
            continue;
        }
        let (id, text) = (&impact.fault().id, describe(impact.effect));
        match lines.iter_mut().find(|line| line.actor == *id) {
            Some(line) if line.at_ns == impact.from.0 => line.text += &format!("; {text}"),
            Some(_) => {}
            None => lines.push(StoryLine {
                at_ns: impact.from.0,
                actor: id.clone(),
                text,
                kind: LineKind::Fault,
            }),
        }
    }
    lines
}

fn main_witness<'r>(
    report: &'r RunReport,
    summary: &FailureSummary,
) -> Option<(&'static str, &'r Witness)> {
    let main = summary.violations.first()?;
    let mut all = sorted_violations(report).into_iter();
    all.find(|(checker, _)| *checker == main.checker)
}

/// Adds to `details` the lines of its output before the main violation that the `passing` runs do
/// not have. Without such runs, compares with the output before the first fault.
pub fn add_new_lines(
    details: &mut BinaryDetails,
    history: &[Entry],
    summary: &FailureSummary,
    passing: Option<&LogTemplates>,
) {
    let output = &details.output;
    let Some(at) = summary.violation_time().filter(|_| !output.is_empty()) else {
        return;
    };
    let output = &output[..output.partition_point(|line| line.at <= at)];
    if summary
        .violations
        .first()
        .is_some_and(|it| it.checker == NO_PANIC)
    {
        // A program's last line is followed by its failure.
        let host = output
            .iter()
            .rfind(|it| it.about != "squall")
            .map(|it| it.from);
        let last = output
            .iter()
            .filter(|it| Some(it.from) == host && it.at + REPORTING >= at);
        details.hints.printed = CodePlace::of_output(last.map(|it| it.text.as_str()));
    }
    details.hints.new_lines = match passing {
        Some(known) => NewLines::find(output, known, Baseline::PassingRuns),
        None => {
            let mut faults = impacts(history).into_iter();
            let first = faults.find(|it| it.kind != ImpactKind::Load);
            let first = first.map_or(SimTime::MAX, |it| it.from);
            let (before, after) = output.split_at(output.partition_point(|it| it.at < first));
            NewLines::find(after, &LogTemplates::of(before), Baseline::BeforeFaults)
        }
    };
}

/// The operations whose messages explain the main violation of a run.
pub struct FailingOperations {
    /// Each has the time at which its client moved on.
    ops: Vec<(CompletedOp, SimTime)>,
}

impl FailingOperations {
    /// Chooses the operations that prove the symptom, or else those of the witness, or else the last
    /// one that did not succeed. A system without several roles has none.
    pub fn of(
        report: &RunReport,
        history: &[Entry],
        summary: &FailureSummary,
        details: &BinaryDetails,
    ) -> FailingOperations {
        let main = main_witness(report, summary).filter(|_| !details.names().is_empty());
        let Some((checker, witness)) = main else {
            return FailingOperations { ops: vec![] };
        };
        let cited = symptom_of(checker, witness, history).map(|it| it.ops);
        let mut cited = cited.unwrap_or_else(|| witness.ops.iter().map(|op| op.0).collect());
        let unsuccessful = |entry: &Entry| match entry.what {
            EntryKind::Fail { op, .. } | EntryKind::Info { op, .. } => Some(op),
            _ => None,
        };
        let before = &history[..history.partition_point(|it| it.t <= witness.at)];
        if cited.is_empty() {
            cited.extend(before.iter().rev().find_map(unsuccessful).map(|op| op.0));
        }
        let with_end = |op: &CompletedOp| {
            let timed_out = || before.iter().find(|it| unsuccessful(it) == Some(op.id));
            let end = match op.end {
                OpEnd::Ok(at, _) | OpEnd::Fail(at) => at,
                OpEnd::Open => timed_out().map_or(witness.at, |it| it.t),
            };
            (op.clone(), end)
        };
        let view = View::new(history);
        let ops = view.ops().iter().rev();
        let ops = ops.filter(|op| cited.contains(&op.id.0) && op.invoked <= witness.at);
        FailingOperations {
            ops: ops.take(OPS_MAX).map(with_end).collect(),
        }
    }

    /// Returns whether there is no operation to follow.
    pub fn is_empty(&self) -> bool {
        self.ops.is_empty()
    }

    /// Returns the time to trace: that of [`FailureSummary::trace_window`], and that of the operations.
    pub fn trace_window(&self, summary: &FailureSummary) -> Option<(SimTime, SimTime)> {
        let (from, to) = summary.trace_window()?;
        let starts = self.ops.iter().map(|(op, _)| op.invoked);
        Some((starts.fold(from, SimTime::min), to))
    }

    /// Adds the operations' messages to `details`, and an excerpt that includes them to `report`.
    pub fn add_messages(
        &self,
        traffic: Traffic,
        history: &[Entry],
        summary: &FailureSummary,
        report: &mut RunReport,
        details: &mut BinaryDetails,
    ) {
        let ops = Vec::from_iter(self.ops.iter().map(|(op, end)| (op, *end)));
        let path = (!ops.is_empty()).then(|| MessagePath::of(&traffic, &ops));
        let MessagePath {
            events,
            mut lines,
            retry,
        } = path.unwrap_or_default();
        let is_earlier = |line: &StoryLine| Some(SimTime(line.at_ns)) <= summary.violation_time();
        if retry.iter().all(is_earlier) {
            details.hints.retry = retry;
        }
        // A tested cause already puts the needed faults in the story.
        if summary.tested_violation().is_none() {
            let messages = Vec::from_iter(events.iter().map(|it| &traffic.events[*it]));
            lines.extend(interruptions(history, &messages));
        }
        lines.retain(is_earlier);
        details.hints.messages = lines;
        report.told = excerpt_with(traffic.events, &events);
    }
}

/// Returns the text of `story.txt`.
pub fn story_text(summary: &FailureSummary, details: &BinaryDetails) -> String {
    let mut shown = summary.clone();
    if let Some(main) = shown.violations.first_mut() {
        main.story = details.hints().story(&main.story);
    }
    let roles = details.role_list().filter(|_| !details.names().is_empty());
    roles.map_or(String::new(), |it| format!("Nodes: {it}\n\n")) + &shown.story()
}
