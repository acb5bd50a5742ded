//! The stages into which the marks of an exam divide a history.
//!
//! ```text
//! final reads │ Opened │ probes │ Began(part) … Reading … Read … Passed(part) │ further parts │ Closed
//! ```
//!
//! Checkers expect one round of final reads that nothing follows. A closing exam writes and reads again,
//! so they get one [stage](Stage) at a time: the history as if the run had ended there. An exam in the
//! middle of a run needs no stages, and has only the marks of its parts.

use crate::{Entry, EntryKind, ExamMark, ExamPart, Notice, SimTime};
use std::{borrow::Cow, ops::Range};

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
pub fn parts_of_exam<'h>(
    history: impl Iterator<Item = &'h Entry>,
) -> impl Iterator<Item = &'h Entry> {
    let opened = history.skip_while(|entry| exam_mark(entry) != Some(&ExamMark::Opened));
    opened.skip_while(|entry| !matches!(exam_mark(entry), Some(ExamMark::Began(_))))
}

/// Returns the period of each part of a recorded closing exam.
fn periods<'h>(history: impl Iterator<Item = &'h Entry>) -> Vec<(ExamPart, Range<SimTime>)> {
    let mut all = Vec::<(ExamPart, Range<SimTime>)>::new();
    for entry in parts_of_exam(history) {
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
    let (mut reading, mut has_open_part) = (None, false);
    for (end, entry) in history.iter().enumerate() {
        match exam_mark(entry) {
            Some(ExamMark::Began(_)) => has_open_part = true,
            Some(ExamMark::Reading) => reading = Some(end),
            // The responses of the last parts count even if no reads follow them.
            Some(mark @ (ExamMark::Read | ExamMark::Closed))
                if std::mem::take(&mut has_open_part) || *mark == ExamMark::Read =>
            {
                reading.take_if(|_| *mark == ExamMark::Closed);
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
    fn a_part_without_reads_has_a_stage_too() {
        let all = stages(history("1F2Ol3CE").iter());
        let last = all.last().unwrap();
        assert_eq!(
            (outline(&last.entries), last.has_final_reads),
            ("123FE".into(), false)
        );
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
