//! The summary of the programs' output in one run: the state of each invariant, the error lines, and the
//! tests that passed.

use crate::{NodeId, SimTime};
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};

/// The most bytes in a [template](line_template).
const TEMPLATE_MAX: usize = 200;

/// The words of a date, which changes when a clock jumps.
const DATE_WORDS: &str =
    "Jan Feb Mar Apr May Jun Jul Aug Sep Oct Nov Dec Mon Tue Wed Thu Fri Sat Sun";

/// The summary that precedes the end of a history, unless it is empty or the run was stopped early.
/// It is not part of the digest. A violation is also an [`Incident`](crate::Incident), which is.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct LogSummary {
    /// The `invariants` of the system file, by name.
    pub invariants: BTreeMap<String, InvariantState>,
    /// For each invariant, the origins of the two values that violated it, or else of those that could have.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub sources: BTreeMap<String, Vec<ValueSource>>,
    /// The first line of each kind that reads like an error, in order of time.
    pub errors: Vec<ErrorLine>,
    /// The first relevant error of each node that is not ready at the end, or in a dry run of each node.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub node_errors: BTreeMap<NodeId, String>,
    /// For each command, the first tests that all of its passing executions have skipped.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub skipped_tests: BTreeMap<String, Vec<String>>,
    /// The calls of the nodes that failed only because Squall lacks them, with their errors.
    #[serde(skip_serializing_if = "BTreeSet::is_empty")]
    pub refused_calls: BTreeSet<String>,
    /// The tests that passed, by command. Some runners name none.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub passed_tests: BTreeMap<String, BTreeSet<String>>,
    /// The terms and indexes that the invariants have captured, in order of time.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub readings: Vec<LogReading>,
}

/// The state of a node's replicated log, according to one match of an invariant's pattern.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct LogReading {
    /// The time at which the node reported it.
    #[serde(rename = "at_ns")]
    pub at: SimTime,
    /// The node.
    pub node: NodeId,
    /// The name of the log, such as `shard 3`, if the node has several.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub log: String,
    /// The node's current term.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub term: Option<u64>,
    /// An index that the log has.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub index: Option<u64>,
    /// True if the log is not known to go beyond `index`.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_last: bool,
    /// The term of the entry at `index`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub entry_term: Option<u64>,
    /// The node's commit index.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub commit: Option<u64>,
    /// The last index that the node has applied.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub applied: Option<u64>,
}

/// The part of a run in which a node reported a value.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Stage {
    /// No fault had taken effect.
    Start,
    /// A fault had taken effect.
    Fault,
    /// A fault had taken effect, and the node had restarted since.
    Restart,
}

/// The origin of a value of an invariant.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ValueSource {
    /// The node that reported it.
    pub node: NodeId,
    /// The part of the run in which it did.
    pub stage: Stage,
}

/// The result of one invariant in one run.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum InvariantState {
    /// The nodes have reported values that could have violated it, and none did. If a fault took
    /// effect, some of them followed it.
    Held,
    /// Two reports contradict it.
    Violated,
    /// It was not tested, for this reason.
    Untested(String),
}

/// A line of a node's output that reads like an error.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ErrorLine {
    /// The node that printed it.
    pub node: NodeId,
    /// The time at which it was printed.
    #[serde(rename = "at_ns")]
    pub at: SimTime,
    /// The start of the line, without timestamps, addresses and secrets.
    pub text: String,
    /// True if a fault had fired by then, or the time for faults had passed.
    pub follows_faults: bool,
}

impl LogSummary {
    /// Returns whether any invariant has held or was violated.
    pub fn has_tested_invariant(&self) -> bool {
        let mut all = self.invariants.values();
        all.any(|it| !matches!(it, InvariantState::Untested(_)))
    }
}

/// Returns the words of `line` without its numbers, ids and dates. Lines of one kind have the same.
pub fn line_template(line: &str) -> String {
    let words = line.split(|c: char| !c.is_alphanumeric() && !"-_".contains(c));
    let is_constant = |word: &&str| {
        word.contains(char::is_alphabetic)
            && !word.contains(|c: char| c.is_ascii_digit())
            && (word.len() != 3 || !DATE_WORDS.split(' ').any(|it| it == *word))
    };
    let mut text = Vec::from_iter(words.filter(is_constant)).join(" ");
    text.truncate(text.floor_char_boundary(TEMPLATE_MAX));
    text
}
