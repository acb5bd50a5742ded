//! Finds the lines of output that a failing run has and passing runs do not. They are hints, and
//! never decide a verdict.
//!
//! The *template* of a line is its words, without those that have a digit and without the names of
//! days and months. A line is new if it precedes the violation, and no passing run of the plan has
//! its template. Without such a run, the comparison is with the same run before its first fault.
//! The most recent templates with a word such as `error` or `panic` are shown, or else a few
//! others.

use crate::{
    names::NodeNames,
    narrative::{LineKind, StoryLine, seconds},
    plain::{count, log_line, one_line},
};
use serde::{Deserialize, Serialize};
use squall_collections::DynSort;
use squall_history::{LineSeverity, NodeId, Party, SimTime, line_template, severity_of};
use squall_wire::TraceEvent;
use std::{
    cmp::Reverse,
    collections::{BTreeMap, BTreeSet},
};

/// The maximum number of characters in a line that is shown.
const LINE_MAX: usize = 200;

/// The maximum number of lines that are shown.
const ALARMING_MAX: usize = 6;
/// The same if no line has an alarming word.
const ORDINARY_MAX: usize = 3;

/// Returns the lines that nodes wrote, each with its node.
fn node_lines(output: &[TraceEvent]) -> impl Iterator<Item = (NodeId, &TraceEvent)> {
    output.iter().filter_map(|line| match line.from {
        Party::Node(node) if line.about != "squall" => Some((node, line)),
        Party::Node(_) | Party::Client(_) => None,
    })
}

/// The kinds of lines that nodes wrote, without their numbers and ids.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct LogTemplates(BTreeSet<String>);

impl LogTemplates {
    /// Collects the templates of a run's output.
    pub fn of(output: &[TraceEvent]) -> LogTemplates {
        LogTemplates(
            node_lines(output)
                .map(|it| line_template(&it.1.text))
                .collect(),
        )
    }

    /// Adds the templates of another run.
    pub fn merge(&mut self, other: LogTemplates) {
        self.0.extend(other.0);
    }

    /// Returns whether there was no output.
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }
}

/// The output with which a run's was compared.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum Baseline {
    PassingRuns,
    BeforeFaults,
}

/// The first of the lines with one template.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct NewLine {
    pub(crate) at_ns: u64,
    pub(crate) node: NodeId,
    pub(crate) text: String,
    /// The number of lines with this template up to the violation, on all nodes.
    pub(crate) count: u64,
}

/// The few new lines that most likely matter, in order of time.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct NewLines {
    pub(crate) baseline: Baseline,
    pub(crate) lines: Vec<NewLine>,
    /// The number of further new templates.
    pub(crate) omitted: usize,
}

fn is_alarming(line: &NewLine) -> bool {
    severity_of(&line.text) >= Some(LineSeverity::Warning)
}

impl NewLines {
    /// Returns the row of the earliest error, or else of the earliest warning.
    pub(crate) fn first_error(&self, names: &NodeNames) -> Option<String> {
        let is_error = |line: &NewLine| severity_of(&line.text) > Some(LineSeverity::Warning);
        let first = self.lines.iter().position(is_error);
        let first = first.or(self.lines.iter().position(is_alarming))?;
        self.rows(names).into_iter().nth(first)
    }

    /// Selects from the lines of `output` whose templates are not `known`. Returns `None` if there
    /// is none.
    pub(crate) fn find(
        output: &[TraceEvent],
        known: &LogTemplates,
        baseline: Baseline,
    ) -> Option<NewLines> {
        // Each line has the positions of its first and its last occurrence.
        let mut found: BTreeMap<String, (NewLine, usize, usize)> = BTreeMap::new();
        for (index, (node, line)) in node_lines(output).enumerate() {
            let template = line_template(&line.text);
            if template.is_empty() || known.0.contains(&template) {
                continue;
            }
            let first = || NewLine {
                at_ns: line.at.0,
                node,
                text: one_line(&log_line(&line.text), LINE_MAX),
                count: 0,
            };
            let entry = found.entry(template).or_insert_with(|| (first(), index, 0));
            (entry.0.count, entry.2) = (entry.0.count + 1, index);
        }
        let mut all = Vec::from_iter(found.into_values());
        all.sort_by_cached_key(|(line, _, last)| (!is_alarming(line), Reverse(*last)));
        let alarming = all.iter().filter(|it| is_alarming(&it.0)).count();
        let shown = match alarming {
            0 => all.len().min(ORDINARY_MAX),
            _ => alarming.min(ALARMING_MAX),
        };
        let omitted = all.split_off(shown).len();
        all.dyn_sort_by_key(|(_, first, _)| *first);
        let lines = Vec::from_iter(all.into_iter().map(|it| it.0));
        (!lines.is_empty()).then_some(NewLines {
            baseline,
            lines,
            omitted,
        })
    }

    pub(crate) fn title(&self) -> &'static str {
        match self.baseline {
            Baseline::PassingRuns => "Log lines that passing runs do not have",
            Baseline::BeforeFaults => "Log lines that this run did not have before its first fault",
        }
    }

    /// Returns a line of text for each new line, with its time, its node and its count.
    pub(crate) fn rows(&self, names: &NodeNames) -> Vec<String> {
        let row = |line: &NewLine| {
            let (at, node) = (seconds(SimTime(line.at_ns)), names.name(line.node));
            match line.count {
                1 => format!("{at} {node}| {}", line.text),
                many => format!("{at} {node}| {} ({many} times)", line.text),
            }
        };
        let more = format!(
            "and {}",
            count(self.omitted as u64, "other kind") + " of line"
        );
        let more = (self.omitted > 0).then_some(more);
        self.lines.iter().map(row).chain(more).collect()
    }

    pub(crate) fn to_text(&self, names: &NodeNames) -> String {
        let rows = self.rows(names).into_iter().map(|it| format!("  {it}\n"));
        format!("{}:\n{}", self.title(), String::from_iter(rows))
    }

    pub(crate) fn story_lines(&self) -> impl Iterator<Item = StoryLine> {
        let never = match self.baseline {
            Baseline::PassingRuns => "never in passing runs",
            Baseline::BeforeFaults => "never before the first fault",
        };
        self.lines.iter().map(move |line| StoryLine {
            at_ns: line.at_ns,
            actor: line.node.to_string(),
            text: format!(
                "logs ({}, {never}): {}",
                count(line.count, "time"),
                line.text
            ),
            kind: LineKind::Context,
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::node;
    use squall_wire::Destination;

    fn output(lines: &[&str]) -> Vec<TraceEvent> {
        let event = |(index, text): (usize, &&str)| TraceEvent {
            at: SimTime(index as u64 * 1_000_000),
            from: node(1),
            to: Destination::Log,
            arrived: None,
            held_up: false,
            about: "stderr".to_string(),
            text: text.to_string(),
            because: None,
        };
        lines.iter().enumerate().map(event).collect()
    }

    #[test]
    fn alarming_new_lines_are_shown_in_order_with_their_counts() {
        let passing = output(&["Mon 10:01 request 7f3a-bb failed, retrying in 1.5s"]);
        let failing = output(&[
            "Tue 11:59 request 0c21-e4 failed, retrying in 20s",
            "write error on page 7",
            "opening the log",
            "thread 'a' panicked at db.rs:4",
            "assertion failed: !self.needs_recovery",
            "   at fail_over",
            "compacting",
            "thread 'a' panicked at db.rs:4",
            "assertion failed: !self.needs_recovery",
        ]);
        let find =
            |output| NewLines::find(output, &LogTemplates::of(&passing), Baseline::PassingRuns);
        let expected = "Log lines that passing runs do not have:
  0.001s n1| write error on page 7
  0.003s n1| thread 'a' panicked at db.rs:4 (2 times)
  0.004s n1| assertion failed: !self.needs_recovery (2 times)
  and 3 other kinds of line
";
        let found = find(&failing).unwrap();
        assert_eq!(found.to_text(&NodeNames::default()), expected);
        assert_eq!(find(&failing[..1]), None);
    }
}
