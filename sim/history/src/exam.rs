//! The marks that an exam leaves in a history, and the stages into which they divide it.
//!
//! ```text
//! final reads │ Opened │ probes │ Began(part) … Reading … Read … Passed(part) │ further parts │ Closed
//! ```
//!
//! Checkers expect one round of final reads that nothing follows. A closing exam writes and reads again,
//! so they get one [stage](Stage) at a time: the history as if the run had ended there. An exam in the
//! middle of a run needs no stages, and has only the marks of its parts.

use crate::{Entry, EntryKind, FaultRef, NodeId, Notice, SimTime, format_duration, list_nodes};
use serde::{Deserialize, Serialize};
use std::{borrow::Cow, fmt, ops::Range, time::Duration};

/// A part of the exam. They run in this order, because a restart cures damage in memory.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum ExamPart {
    /// Each follower is needed for a write.
    Quorum,
    /// Each node leads, and serves reads.
    Leaders,
    /// All nodes are killed, and serve again.
    Restart,
    /// All nodes lose their unsynced data, and serve again.
    PowerLoss,
}

impl ExamPart {
    /// Every part, in order.
    pub const ALL: [ExamPart; 4] = [
        ExamPart::Quorum,
        ExamPart::Leaders,
        ExamPart::Restart,
        ExamPart::PowerLoss,
    ];

    /// The kind of fault under which an exam records its effects.
    pub const KIND: &'static str = "exam";

    /// Returns the name in scenarios.
    pub fn name(self) -> &'static str {
        match self {
            ExamPart::Quorum => "quorum",
            ExamPart::Leaders => "leaders",
            ExamPart::Restart => "restart",
            ExamPart::PowerLoss => "power-loss",
        }
    }

    /// Returns whether the part restarts the nodes.
    pub fn restarts(self) -> bool {
        self >= ExamPart::Restart
    }

    /// Returns the name of its obligation, such as `exam/restart`.
    pub fn claim(self) -> String {
        format!("{}/{}", ExamPart::KIND, self.name())
    }

    /// Returns the fault that stands for this part of a closing exam, such as `exam-restart`.
    pub fn fault(self) -> FaultRef {
        FaultRef {
            id: format!("{}-{}", ExamPart::KIND, self.name()),
            kind: ExamPart::KIND.to_string(),
        }
    }
}

/// The way in which a service has failed to return after all its nodes restarted.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Setback {
    /// No read has succeeded.
    NotServed,
    /// Some reads have succeeded, but this one has not.
    Unreadable(String),
    /// No write has succeeded.
    NoWrites,
    /// These nodes have not become ready.
    NotRejoined(Vec<NodeId>),
}

/// A point in the course of an exam.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum ExamMark {
    /// The final reads are over, and all further operations belong to the closing exam.
    Opened,
    /// A part begins.
    Began(ExamPart),
    /// A part has nothing to examine in this system, for this reason.
    Needless(ExamPart, String),
    /// This node has become the leader, and has served reads.
    Led(NodeId),
    /// Another round of final reads begins.
    Reading,
    /// A stage ends.
    Read,
    /// The service has missed the deadline of a part, which was this many nanoseconds away.
    Stuck(ExamPart, Setback, u64),
    /// The service has served throughout a part. The checkers judge its responses.
    Passed(ExamPart),
    /// The closing exam is over.
    Closed,
}

/// Writes a phrase that follows the name of the run.
impl fmt::Display for ExamMark {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            ExamMark::Opened => f.write_str("has made its final reads"),
            ExamMark::Began(part) => write!(f, "begins the exam's part `{}`", part.name()),
            ExamMark::Needless(part, why) => {
                write!(f, "needs no part `{}`, since {why}", part.name())
            }
            ExamMark::Led(node) => write!(f, "has read through {node} as the leader"),
            ExamMark::Reading => f.write_str("reads all data again"),
            ExamMark::Read => f.write_str("has read the data"),
            ExamMark::Stuck(part, setback, wait) => {
                match setback {
                    Setback::NotServed => f.write_str("no client was served")?,
                    Setback::Unreadable(read) => write!(f, "`{read}` never succeeded")?,
                    Setback::NoWrites => f.write_str("no write succeeded")?,
                    Setback::NotRejoined(nodes) => {
                        write!(f, "{} did not become ready", list_nodes(nodes))?;
                    }
                }
                let wait = format_duration(Duration::from_nanos(*wait));
                let fault = match part {
                    ExamPart::PowerLoss => "a power loss",
                    ExamPart::Quorum | ExamPart::Leaders | ExamPart::Restart => "a restart",
                };
                write!(f, " within {wait} of {fault} of all nodes")
            }
            ExamMark::Passed(part) => write!(f, "ends the exam's part `{}`", part.name()),
            ExamMark::Closed => f.write_str("ends the exam"),
        }
    }
}

impl From<ExamMark> for EntryKind {
    fn from(mark: ExamMark) -> EntryKind {
        Notice::Exam(mark).into()
    }
}

/// Returns the mark that `entry` is, if it is one.
pub fn exam_mark(entry: &Entry) -> Option<&ExamMark> {
    match entry.what.notice()? {
        Notice::Exam(mark) => Some(mark),
        _ => None,
    }
}

/// Returns the entries from the first part of a closing exam on, if its operations are recorded.
fn parts_of<'h>(history: impl Iterator<Item = &'h Entry>) -> impl Iterator<Item = &'h Entry> {
    let opened = history.skip_while(|entry| exam_mark(entry) != Some(&ExamMark::Opened));
    opened.skip_while(|entry| !matches!(exam_mark(entry), Some(ExamMark::Began(_))))
}

/// Returns the period of each part of a recorded closing exam.
fn periods<'h>(history: impl Iterator<Item = &'h Entry>) -> Vec<(ExamPart, Range<SimTime>)> {
    let mut all = Vec::<(ExamPart, Range<SimTime>)>::new();
    for entry in parts_of(history) {
        if let Some(mark @ (ExamMark::Began(_) | ExamMark::Closed)) = exam_mark(entry) {
            if let Some((_, last)) = all.last_mut() {
                last.end = entry.t;
            }
            if let ExamMark::Began(part) = mark {
                all.push((*part, entry.t..SimTime::MAX));
            }
        }
    }
    all
}

/// Returns the part of a recorded closing exam that was in progress at the time `at`.
pub fn exam_part_at(history: &[Entry], at: SimTime) -> Option<ExamPart> {
    let mut all = periods(history.iter()).into_iter();
    all.find_map(|(part, period)| period.contains(&at).then_some(part))
}

/// A history as if the run had ended after its first final reads, or after some in the exam.
pub struct Stage {
    /// The entries, which have one mark of the final reads.
    pub entries: Vec<Entry>,
    /// False if no reads follow that mark, so that only a checker of prefixes can use the stage.
    pub has_final_reads: bool,
}

/// Returns the first stage. Of the exam, it has only the outcome of each part.
fn first_stage<'h>(history: impl Iterator<Item = &'h Entry>) -> Vec<Entry> {
    let mut entries = Vec::new();
    let (mut is_open, mut is_in_part) = (false, false);
    for entry in history {
        match exam_mark(entry) {
            Some(ExamMark::Opened) => is_open = true,
            Some(ExamMark::Began(_)) => is_in_part = is_open,
            Some(ExamMark::Closed) => is_in_part = false,
            _ => {}
        }
        let is_kept = match &entry.what {
            EntryKind::Invoke { .. }
            | EntryKind::Asks { .. }
            | EntryKind::Ok { .. }
            | EntryKind::Heard { .. }
            | EntryKind::Fail { .. }
            | EntryKind::Info { .. } => !is_open,
            what => match what.notice() {
                Some(Notice::Exam(ExamMark::Opened | ExamMark::Closed)) => false,
                Some(Notice::Exam(_) | Notice::Loss { .. } | Notice::Unchecked(_)) => true,
                Some(Notice::Logs(_) | Notice::Assertions(_)) => true,
                _ => !is_in_part,
            },
        };
        entries.extend(is_kept.then(|| entry.clone()));
    }
    // All that precedes the parts is complete, even if one of them has not ended.
    if is_in_part && let Some(last) = entries.last() {
        let (t, what) = (last.t, EntryKind::End);
        entries.push(Entry { t, what });
    }
    entries
}

/// Returns `history` without the operations, faults and observations of its closing exam.
pub fn without_exam(history: &[Entry]) -> Cow<'_, [Entry]> {
    if has_stages(history.iter()) {
        Cow::Owned(first_stage(history.iter()))
    } else {
        Cow::Borrowed(history)
    }
}

/// Returns whether `history` has a recorded closing exam. This reads only the end of any other.
pub fn has_stages<'h>(history: impl DoubleEndedIterator<Item = &'h Entry>) -> bool {
    let is_late =
        |entry: &&Entry| !matches!(entry.what, EntryKind::FinalReads | EntryKind::Healed { .. });
    let mut late = history.rev().take_while(is_late);
    late.any(|entry| exam_mark(entry) == Some(&ExamMark::Opened))
}

/// Returns the stages of a history that [has some](has_stages), in order.
pub fn stages<'h>(history: impl Iterator<Item = &'h Entry>) -> Vec<Stage> {
    let history = Vec::from_iter(history);
    let mut all = vec![Stage {
        entries: first_stage(history.iter().copied()),
        has_final_reads: true,
    }];
    let mut reading = None;
    for (end, entry) in history.iter().enumerate() {
        match exam_mark(entry) {
            Some(ExamMark::Reading) => reading = Some(end),
            Some(ExamMark::Read) => {
                let (earlier, reads) = history[..end].split_at(reading.unwrap_or(end));
                let is_kept = |entry: &&&Entry| {
                    entry.what != EntryKind::FinalReads
                        && exam_mark(entry) != Some(&ExamMark::Opened)
                };
                let mut entries = Vec::from_iter(earlier.iter().filter(is_kept).copied().cloned());
                let (t, what) = (history[earlier.len()].t, EntryKind::FinalReads);
                entries.push(Entry { t, what });
                entries.extend(reads.iter().copied().cloned());
                let (t, what) = (entry.t, EntryKind::End);
                entries.push(Entry { t, what });
                all.push(Stage {
                    entries,
                    has_final_reads: reading.take().is_some(),
                });
            }
            _ => {}
        }
    }
    all
}

/// Returns the stage in which a violation at the time `at` has shown. That is the whole history if the
/// exam has ended before the stage did.
pub fn stage_at(history: &[Entry], at: SimTime) -> Cow<'_, [Entry]> {
    if exam_part_at(history, at).is_none() {
        return without_exam(history);
    }
    let reaches = |stage: &Stage| stage.entries.last().is_some_and(|end| end.t >= at);
    let found = stages(history.iter()).into_iter().skip(1).find(reaches);
    found.map_or(Cow::Borrowed(history), |stage| Cow::Owned(stage.entries))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{ClientId, OpId, Untyped};

    /// Each letter is an entry whose time is its position, and each digit an operation.
    fn history(text: &str) -> Vec<Entry> {
        let what = |letter: char| match letter {
            'F' => EntryKind::FinalReads,
            'O' => ExamMark::Opened.into(),
            'l' => ExamMark::Began(ExamPart::Leaders).into(),
            'r' => ExamMark::Began(ExamPart::Restart).into(),
            '(' => ExamMark::Reading.into(),
            ')' => ExamMark::Read.into(),
            'C' => ExamMark::Closed.into(),
            'E' => EntryKind::End,
            digit => EntryKind::Invoke {
                client: ClientId(1),
                op: OpId(digit.to_digit(10).unwrap().into()),
                ask: Untyped("get".into()).into(),
            },
        };
        let entry = |(letter, t)| Entry {
            t: SimTime(t),
            what: what(letter),
        };
        text.chars().zip(0..).map(entry).collect()
    }

    fn outline(entries: &[Entry]) -> String {
        let letter = |entry: &Entry| match &entry.what {
            EntryKind::Invoke { op, .. } => char::from_digit(op.0 as u32, 10),
            EntryKind::FinalReads => Some('F'),
            EntryKind::End => Some('E'),
            _ => None,
        };
        entries.iter().filter_map(letter).collect()
    }

    #[test]
    fn each_stage_ends_with_its_own_final_reads() {
        let whole = history("1F2O3l4)r5(6)7CE");
        let all = stages(whole.iter());
        let outlines = Vec::from_iter(
            all.iter()
                .map(|it| (outline(&it.entries), it.has_final_reads)),
        );
        let expected = [("1F2E", true), ("1234FE", false), ("12345F6E", true)];
        assert_eq!(
            outlines,
            expected.map(|(text, reads)| (text.to_string(), reads))
        );
        assert!(all.iter().all(|stage| !has_stages(stage.entries.iter())));
        let at = |t| {
            (
                exam_part_at(&whole, SimTime(t)),
                outline(&stage_at(&whole, SimTime(t))),
            )
        };
        assert_eq!(at(2), (None, "1F2E".into()));
        assert_eq!(at(6), (Some(ExamPart::Leaders), "1234FE".into()));
        assert_eq!(at(11), (Some(ExamPart::Restart), "12345F6E".into()));
        assert_eq!(at(15), (None, "1F2E".into()));
    }

    #[test]
    fn an_unfinished_part_leaves_the_first_stage_complete() {
        assert_eq!(outline(&without_exam(&history("1F2Or3(4"))), "1F2E");
        assert_eq!(outline(&without_exam(&history("1F2O3"))), "1F2");
    }

    #[test]
    fn an_exam_in_the_middle_of_a_run_makes_no_stage() {
        let whole = history("1r2F3E");
        assert!(!has_stages(whole.iter()));
        assert_eq!(exam_part_at(&whole, SimTime(2)), None);
    }
}
