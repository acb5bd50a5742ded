//! Finds the output that suggests a damaged node: a new error, or new work that repeats without progress.
//!
//! A line is *new* if no node has printed its [template](line_template) before the first fault. A
//! complaint counts only while all nodes run and are connected, since an absent peer explains most.

use squall_history::{LineSeverity, NodeId, SimTime, is_lead, line_template, severity_of};
use std::{
    collections::{BTreeMap, BTreeSet},
    time::Duration,
};

/// The number of equal lines, and the time within which they count as a repetition.
const REPEATS: u32 = 6;
const WINDOW: Duration = Duration::from_secs(3);

/// The most templates, and the most recent lines, that are stored.
const STORED_MAX: usize = 4_096;

/// The most lines of each sort that raise a doubt in one run, because each doubt costs a rerun.
const DOUBTS_MAX: u32 = 1;

/// The most digits in a number that may show progress. A longer one is probably a time.
const DIGITS_MAX: usize = 7;

#[derive(Default)]
pub(crate) struct OddLines {
    usual: BTreeSet<String>,
    has_had_fault: bool,
    /// For each node and each recent line without its times, the first occurrence and their number.
    recent: BTreeMap<(NodeId, String), (SimTime, u32)>,
    errors: u32,
    repetitions: u32,
    /// The nodes whose odd lines have not been recorded as a doubt.
    pub(crate) suspects: BTreeSet<NodeId>,
}

/// Returns the numbers in `line` that are no part of a time, a date or an address.
fn counters(line: &str) -> impl Iterator<Item = &str> {
    let words = line.split(|c: char| !c.is_ascii_alphanumeric() && !".:-".contains(c));
    let words = words.map(|word| word.trim_matches([':', '.']));
    words.filter(|word| word.len() <= DIGITS_MAX && word.parse::<u32>().is_ok())
}

impl OddLines {
    /// Ends the period whose lines are usual.
    pub(crate) fn note_fault(&mut self) {
        self.has_had_fault = true;
    }

    pub(crate) fn add(&mut self, at: SimTime, node: NodeId, line: &str, is_whole: bool) {
        let template = line_template(line);
        if template.is_empty() || self.usual.contains(&template) {
            return;
        }
        if !self.has_had_fault {
            self.usual
                .extend((self.usual.len() < STORED_MAX).then_some(template));
            return;
        }
        if !is_whole && severity_of(line) >= Some(LineSeverity::Warning) {
            return;
        }
        if self.errors < DOUBTS_MAX && is_lead(line) {
            self.errors += 1;
            self.suspects.insert(node);
        } else if self.repetitions < DOUBTS_MAX {
            let key = counters(line).fold(template, |key, number| key + " " + number);
            self.count(at, node, key);
        }
    }

    fn count(&mut self, at: SimTime, node: NodeId, key: String) {
        if self.recent.len() == STORED_MAX {
            self.recent.clear();
        }
        let (first, count) = self.recent.entry((node, key)).or_insert((at, 0));
        if at.since(*first) > WINDOW {
            (*first, *count) = (at, 0);
        }
        *count += 1;
        if *count == REPEATS {
            self.repetitions += 1;
            self.suspects.insert(node);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns whether ten lines, 100 ms apart, make their node a suspect.
    fn is_odd(line: fn(u64) -> String, is_whole: bool) -> bool {
        let mut lines = OddLines::default();
        lines.add(SimTime(0), NodeId(2), "ERROR no metrics on port 9", true);
        lines.add(SimTime(0), NodeId(2), "sent a heartbeat", true);
        lines.note_fault();
        (0..10).for_each(|n| lines.add(SimTime(n * 100_000_000), NodeId(1), &line(n), is_whole));
        lines.suspects.contains(&NodeId(1))
    }

    #[test]
    fn new_work_is_odd_only_if_it_makes_no_progress() {
        assert!(is_odd(
            |n| format!("10:00:0{n}.5 installed snapshot 40"),
            false
        ));
        assert!(is_odd(
            |n| format!(r#"{{"ts":"2027-01-08T10:00:0{n}Z","msg":"got a copy","index":40}}"#),
            false
        ));
        assert!(!is_odd(
            |n| format!("10:00:00.5 installed snapshot {n}"),
            true
        ));
        assert!(!is_odd(|_| "sent a heartbeat".into(), true));
    }

    #[test]
    fn a_new_error_is_odd_unless_a_peer_is_absent() {
        assert!(is_odd(|n| format!("ERROR entry {n} is out of order"), true));
        assert!(!is_odd(|_| "ERROR entry 7 is out of order".into(), false));
        assert!(!is_odd(|_| "ERROR no metrics on port 8".into(), true));
    }
}
