//! Checks that the membership a node uses, applies or loads from a snapshot is the one in its log.
//!
//! By log matching, an entry's index and term identify the whole log up to that entry, and so the
//! latest membership in it. A report that names such an entry can therefore be checked no matter
//! how the node's log has changed since.

use super::{node::describe_voters, violation::Violation};
use squall_collections::{Collect, Lookup};
use squall_history::{EffectiveMembership, NodeId};
use std::{
    collections::{BTreeMap, BTreeSet},
    fmt,
};

/// A membership entry of a log.
#[derive(PartialEq)]
pub(super) struct MembershipEntry {
    pub(super) index: u64,
    pub(super) voters: Vec<Vec<u64>>,
    pub(super) learners: Vec<u64>,
}

impl fmt::Display for MembershipEntry {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let voters = describe_voters(&self.voters);
        write!(f, "the membership of index {} ({voters}", self.index)?;
        if !self.learners.is_empty() {
            let names: Vec<String> = self.learners.iter().map(|id| format!("n{id}")).collect();
            write!(f, ", learners [{}]", names.join(", "))?;
        }
        f.write_str(")")
    }
}

impl MembershipEntry {
    /// Returns the voters and the learners.
    pub(super) fn members(&self) -> impl Iterator<Item = &u64> {
        self.voters.iter().flatten().chain(&self.learners)
    }

    /// Returns this entry as a state machine reports it: with one set of voters, and only with the
    /// members that are nodes of the run.
    fn as_applied(&self) -> MembershipEntry {
        let is_node = |id: &u64| u32::try_from(*id).is_ok();
        let voters: BTreeSet<u64> = self.voters.iter().flatten().copied().collect_set();
        MembershipEntry {
            index: self.index,
            voters: vec![voters.into_iter().filter(is_node).collect()],
            learners: self.learners.iter().copied().filter(is_node).collect(),
        }
    }

    /// Creates an entry from a state machine's report.
    pub(super) fn applied(index: u64, voters: &[NodeId], learners: &[NodeId]) -> MembershipEntry {
        let ids = |nodes: &[NodeId]| nodes.iter().map(|node| u64::from(node.0)).collect();
        MembershipEntry {
            index,
            voters: vec![ids(voters)],
            learners: ids(learners),
        }
    }
}

/// The membership entries of all logs, and the points at which those logs pass from one term to the
/// next.
#[derive(Default)]
pub(super) struct MembershipHistory {
    /// The membership entries, by term and index.
    entries: BTreeMap<(u64, u64), MembershipEntry>,
    /// For each term, the index and term of the entry that precedes its first entry.
    predecessors: Lookup<u64, (u64, u64)>,
}

impl MembershipHistory {
    /// Records a membership entry of this term.
    pub(super) fn insert(&mut self, term: u64, entry: MembershipEntry) {
        self.entries.entry((term, entry.index)).or_insert(entry);
    }

    /// Records that the first entry of `term` follows the entry with this index and term.
    pub(super) fn begin_term(&mut self, term: u64, previous: (u64, u64)) {
        self.predecessors.entry(term).or_insert(previous);
    }

    /// Returns the term and the content of the latest membership entry in the log that ends with
    /// this index and term. Returns `None` if nodes have not reported that part of the log.
    pub(super) fn latest(&self, mut index: u64, mut term: u64) -> Option<(u64, &MembershipEntry)> {
        loop {
            if let Some((_, entry)) = self.entries.range((term, 0)..=(term, index)).next_back() {
                return Some((term, entry));
            }
            (index, term) = *self
                .predecessors
                .get(&term)
                .filter(|previous| previous.1 < term)?;
        }
    }

    /// Checks the membership that node `id` uses against the log that it had at the time.
    pub(super) fn check_effective(
        &self,
        id: NodeId,
        used: &EffectiveMembership,
    ) -> Result<(), Violation> {
        let Some((_, expected)) = self.latest(used.last_index, used.last_term) else {
            return Ok(());
        };
        let found = used.index.map(|index| MembershipEntry {
            index,
            voters: used.voters.clone(),
            learners: used.learners.clone(),
        });
        if found.as_ref() == Some(expected) {
            return Ok(());
        }
        let text = format!(
            "{id} uses {}, but its log, which ends at index {} of term {}, has {expected} as the \
             latest",
            found
                .as_ref()
                .map_or("no membership".to_string(), ToString::to_string),
            used.last_index,
            used.last_term
        );
        Err(Violation::new("wrong-membership", text).with_members(
            found
                .iter()
                .chain([expected])
                .flat_map(MembershipEntry::members),
        ))
    }

    /// Checks the membership in the state machine of node `id`, whose last applied entry has this
    /// index and term. `source` describes how the node got the membership.
    pub(super) fn check_applied(
        &self,
        id: NodeId,
        found: &MembershipEntry,
        (index, term): (u64, u64),
        source: &str,
    ) -> Result<(), Violation> {
        match self.latest(index, term) {
            Some((_, expected)) if expected.as_applied() != *found => {
                let text = format!(
                    "{id} has {found} after {source} up to index {index}, but the latest one in \
                     the log up to that index is {expected}"
                );
                Err(Violation::new("wrong-applied-membership", text)
                    .with_members(found.members().chain(expected.members())))
            }
            _ => Ok(()),
        }
    }
}
