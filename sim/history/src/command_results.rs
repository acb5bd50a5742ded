//! Counts the evidence on which a pass of each command rests.

use crate::{
    CommandOp, Entry, EntryKind, OpId,
    execution::{ExecutionRecord, ExecutionStatus},
    incident::conclusion_of,
    notice::Notice,
    notices::incidents,
};
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};

/// The results of all executions of one command.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct CommandResults {
    /// The name of the command.
    pub command: String,
    /// The number of tests that passed with responses both before and after the start of a fault.
    pub passed_across_fault: u64,
    /// The number of failed executions that an outage explained.
    pub explained: u64,
    /// The title of the first of those.
    pub example: Option<String>,
}

/// Returns the records of executions among `entries`.
pub fn executions<'h>(
    entries: impl IntoIterator<Item = &'h Entry>,
) -> impl Iterator<Item = ExecutionRecord> {
    entries
        .into_iter()
        .filter_map(|entry| match entry.what.notice()? {
            Notice::Execution(record) => Some(ExecutionRecord::clone(record)),
            _ => None,
        })
}

/// Returns the results of each command that ran after time 0, ordered by name.
pub fn command_results(history: &[Entry]) -> Vec<CommandResults> {
    let mut all = BTreeMap::<&str, CommandResults>::new();
    for entry in history {
        if let EntryKind::Invoke { ask, .. } = &entry.what
            && let Some(command) = ask.get::<CommandOp>()
            && !command.phase.is_initial()
        {
            all.entry(&command.name).or_insert_with(|| CommandResults {
                command: command.name.clone(),
                ..CommandResults::default()
            });
        }
    }
    if all.is_empty() {
        return Vec::new();
    }
    let explained: BTreeSet<OpId> = incidents(history)
        .filter(|(_, _, incident)| incident.is_expected)
        .filter_map(|(_, _, incident)| Some(conclusion_of(&incident)?.op))
        .collect();
    for record in executions(history) {
        if let Some(results) = all.get_mut(&*record.command.name) {
            results.passed_across_fault += record.passed_across_fault;
            if record.status == ExecutionStatus::Explained || explained.contains(&record.op) {
                results.explained += 1;
                results.example.get_or_insert(record.message);
            }
        }
    }
    all.into_values().collect()
}

impl CommandOp {
    /// Returns a filter that rejects the entries of commands. It must receive the entries in order.
    pub fn excluded() -> impl FnMut(&&Entry) -> bool {
        let mut commands: BTreeSet<OpId> = BTreeSet::new();
        move |entry| match &entry.what {
            EntryKind::Invoke { op, ask, .. } => !(ask.is_command() && commands.insert(*op)),
            EntryKind::Ok { op, .. } | EntryKind::Fail { op, .. } | EntryKind::Info { op, .. } => {
                !commands.contains(op)
            }
            _ => true,
        }
    }
}
