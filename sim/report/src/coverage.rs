//! The statistics of what a run has reached.

pub(crate) mod layers;
pub(crate) mod sections;

use crate::{RunStatus, thresholds::UNSUCCESSFUL_OPS_MIN};
use serde::{Deserialize, Serialize};
use squall_history::{
    Entry, OpCounts, assertion_summary,
    assertions::{Facts, Property},
};
use std::collections::BTreeMap;

/// A kind of thing that a run can reach.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
#[non_exhaustive]
pub enum GoalKind {
    /// Writes do not keep failing.
    Writes,
    /// An event in the scenario's `sometimes` list occurs.
    Event,
    /// One of a system file's `commands` exits with 0.
    Command,
    /// A fault that has fired takes effect. Only the records of earlier releases have it.
    FaultEffect,
    /// A call trigger fires.
    Trigger,
    /// A fault fires at a calibrated file site.
    Site,
    /// A general situation arises, such as a change of leader.
    Situation,
    /// A program reaches an assertion, or sends a message that a fault waits for.
    Assertion,
    /// A site gets one of its faults, in one role. A run lists only those that it has tried.
    Combination,
    /// The scenario has combinations. The count is their number.
    Combinations,
    /// A layer of the search takes effect. A run lists all that its scenario has.
    Layer,
    /// A layer meets a change of leader. A run lists only those that do.
    LayerAtFailover,
}

/// A fact about an assertion, besides whether it is required and was reached.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
enum Fact {
    Declared,
    Evaluated,
    Failed,
    FailedAsExpected,
    Awaited,
}

const FACTS: [(Fact, Facts); 5] = [
    (Fact::Declared, Facts::ASSERTION),
    (Fact::Evaluated, Facts::EVALUATED),
    (Fact::Failed, Facts::FAILED),
    (Fact::FailedAsExpected, Facts::FAILED_AS_EXPECTED),
    (Fact::Awaited, Facts::AWAITED),
];

/// A goal of one run, and how often the run reached it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Coverage {
    /// The kind of goal.
    pub goal: GoalKind,
    /// The event, command or message. It is empty for a kind that has only one goal.
    pub name: String,
    /// The number of times that the run reached the goal. An assertion counts at most once.
    pub count: u64,
    /// False if the goal is only a statistic, or an optional assertion.
    pub strict: bool,
    /// The location of an assertion, or else the reason why the goal was missed.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub detail: String,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    facts: Vec<Fact>,
}

impl Coverage {
    pub(crate) fn new(goal: GoalKind, name: &str, count: u64) -> Coverage {
        use GoalKind::{
            Combination, Combinations, Layer, LayerAtFailover, Site, Situation, Trigger,
        };
        Coverage {
            goal,
            name: name.to_string(),
            count,
            strict: !matches!(
                goal,
                Trigger | Site | Situation | Combination | Combinations | Layer | LayerAtFailover
            ),
            detail: String::new(),
            facts: vec![],
        }
    }

    pub(crate) fn failing_writes(detail: String) -> Coverage {
        let missed = Coverage::new(GoalKind::Writes, "", 0);
        Coverage { detail, ..missed }
    }

    /// Returns the missed goal of a valid run in which writes kept failing.
    pub(crate) fn of_writes(status: RunStatus, ops: OpCounts, history: &[Entry]) -> Option<Self> {
        let is_candidate = status == RunStatus::Valid && ops.fail + ops.info > 0;
        let detail = is_candidate.then(|| squall_judge::failing_writes(history))??;
        Some(Coverage::failing_writes(detail))
    }

    pub(crate) fn of_assertions(history: &[Entry]) -> impl Iterator<Item = Coverage> {
        let all = assertion_summary(history).unwrap_or_default().properties;
        all.into_iter()
            .map(|(message, property)| Coverage::of_assertion(message, property))
    }

    pub(crate) fn of_assertion(message: String, Property(all, location): Property) -> Coverage {
        let facts = FACTS.iter().filter(|(_, it)| all.has(*it));
        Coverage {
            goal: GoalKind::Assertion,
            name: message,
            count: all.has(Facts::REACHED).into(),
            strict: all.has(Facts::REQUIRED),
            detail: location,
            facts: facts.map(|(fact, _)| *fact).collect(),
        }
    }

    /// The inverse of [`Coverage::of_assertion`]. Returns `None` for other kinds of goal.
    pub(crate) fn property(&self) -> Option<Property> {
        let basic = Facts::REACHED.when(self.count > 0) | Facts::REQUIRED.when(self.strict);
        let add = |all, (fact, it): &(Fact, Facts)| all | it.when(self.facts.contains(fact));
        (self.goal == GoalKind::Assertion)
            .then(|| Property(FACTS.iter().fold(basic, add), self.detail.clone()))
    }
}

/// Returns whether the operations of the kind `verb` run a command.
pub(crate) fn is_command(verb: &str) -> bool {
    verb.starts_with("run ")
}

/// Returns each kind of operation that was often attempted and never succeeded, with its attempts.
pub(crate) fn failing_operations(
    kinds: &BTreeMap<String, OpCounts>,
) -> impl Iterator<Item = (&str, u64)> {
    let failing = kinds.iter().filter(|(_, ops)| ops.ok == 0);
    failing
        .map(|(verb, ops)| (verb.as_str(), ops.fail + ops.info))
        .filter(|(_, attempts)| *attempts >= UNSUCCESSFUL_OPS_MIN)
}
