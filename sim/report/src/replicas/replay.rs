//! Rebuilds every state of every replica from a history.

use super::{
    log::{Label, Log},
    state::{Replica, Vote},
};
use crate::plain::one_line;
use squall_collections::{DynSort, Lookup};
use squall_history::{
    BootData, Entry, EntryKind, LogEntryMeta, LogReading, NodeId, Observation, Role, SimTime,
    log_readings,
};
use std::{collections::BTreeMap, ops::Range};

/// The maximum number of characters in the name of a log.
const NAME_MAX: usize = 60;

/// The report from which a change is known.
#[derive(Clone, Copy)]
pub(super) enum Source<'h> {
    Observed(&'h Observation),
    Read(&'h LogReading),
}

/// A change of one replica.
pub(super) struct Change<'h> {
    pub(super) at: SimTime,
    pub(super) node: NodeId,
    pub(super) source: Source<'h>,
    /// The position of the same node's previous change.
    previous: Option<usize>,
    /// The entries that the node had before, and has no longer.
    pub(super) removed: Option<Range<u64>>,
    /// The replica after the change.
    pub(super) state: Replica,
}

/// The replicas of one log, throughout a run.
#[derive(Default)]
pub(crate) struct Replicas<'h> {
    /// A name such as `group 2`. It is empty if the run has no other log.
    pub(crate) name: String,
    /// The number of the replica group. It is 0 for a log that has none.
    group: u64,
    pub(super) changes: Vec<Change<'h>>,
    /// The position of each node's latest change.
    latest: BTreeMap<NodeId, usize>,
    /// What each restarting node has reported of its log so far.
    recovered: BTreeMap<NodeId, Log>,
    /// The hashes of the payloads of each index and term, in the order in which they appeared.
    payloads: Lookup<(u64, u64), Vec<u32>>,
}

/// Returns the replicas of each log in `history`. The first log has all nodes that ever started.
pub(crate) fn replay(history: &[Entry]) -> Vec<Replicas<'_>> {
    let mut logs = BTreeMap::from([(String::new(), Replicas::default())]);
    let mut readings = log_readings(history).iter().peekable();
    for entry in history {
        while let Some(reading) = readings.next_if(|reading| reading.at < entry.t) {
            let replicas = logs.entry(one_line(&reading.log, NAME_MAX)).or_default();
            replicas.add(reading.at, reading.node, Source::Read(reading));
        }
        let EntryKind::Node { node, saw } = &entry.what else {
            continue;
        };
        if let Observation::Group { group, saw } = saw {
            let replicas = logs.entry(format!("group {group}")).or_default();
            replicas.group = *group;
            replicas.add(entry.t, *node, Source::Observed(saw));
            continue;
        }
        let is_of_process = matches!(saw, Observation::Booted { .. } | Observation::Stopped);
        for (name, replicas) in &mut logs {
            if name.is_empty() || (is_of_process && replicas.latest.contains_key(node)) {
                replicas.add(entry.t, *node, Source::Observed(saw));
            }
        }
    }
    for reading in readings {
        let replicas = logs.entry(one_line(&reading.log, NAME_MAX)).or_default();
        replicas.add(reading.at, reading.node, Source::Read(reading));
    }
    let has_groups = logs.values().any(|replicas| replicas.group != 0);
    let named = |(name, replicas)| Replicas { name, ..replicas };
    let mut logs = Vec::from_iter(logs.into_iter().map(named));
    // The sort is stable, so this puts `group 10` after `group 9`.
    logs.dyn_sort_by_key(|replicas| replicas.name.len());
    if has_groups {
        logs[0].name = "group 0".to_string();
    }
    logs
}

impl<'h> Replicas<'h> {
    /// Returns whether any node has reported an index.
    pub(crate) fn has_entries(&self) -> bool {
        self.changes.iter().any(|change| change.state.log.end > 0)
    }

    /// Returns the nodes that report a term or an index at some time.
    pub(super) fn members(&self) -> Vec<NodeId> {
        let is_member = |node: &NodeId| {
            let mut own = self.changes.iter().filter(|change| change.node == *node);
            own.any(|change| change.state.log.end > 0 || change.state.term > Some(0))
        };
        self.latest.keys().copied().filter(is_member).collect()
    }

    /// Returns whether this is the log of the replica group with this number.
    pub(super) fn is_group(&self, group: u64) -> bool {
        self.group == group
    }

    /// Returns the positions of the changes at the time `at`.
    pub(super) fn positions_at(&self, at: SimTime) -> Range<usize> {
        self.changes.partition_point(|change| change.at < at)..self.count_until(at)
    }

    /// Returns the number of changes up to and including the time `at`.
    pub(super) fn count_until(&self, at: SimTime) -> usize {
        self.changes.partition_point(|change| change.at <= at)
    }

    /// Returns the replicas of the nodes that have started by the time `at`.
    pub(crate) fn states_at(&self, at: SimTime) -> BTreeMap<NodeId, &Replica> {
        self.states_after(self.count_until(at))
    }

    /// Returns the replicas after the first `count` changes.
    pub(super) fn states_after(&self, count: usize) -> BTreeMap<NodeId, &Replica> {
        let state = |node: &NodeId| {
            let change = self.changes[..count].iter().rfind(|it| it.node == *node)?;
            Some((*node, &change.state))
        };
        self.latest.keys().filter_map(state).collect()
    }

    /// Returns the replica that `change` has changed, as it was before.
    pub(super) fn before(&self, change: &Change<'_>) -> Option<&Replica> {
        Some(&self.changes[change.previous?].state)
    }

    /// Returns the vote that `change` casts. A node that reports its vote again after a restart casts none.
    pub(super) fn vote_in(&self, change: &Change<'_>) -> Option<Vote> {
        let earlier = self.before(change).and_then(|before| before.vote);
        change.state.vote.filter(|vote| Some(*vote) != earlier)
    }

    fn add(&mut self, at: SimTime, node: NodeId, source: Source<'h>) {
        let previous = self.latest.get(&node).copied();
        let before = previous.map(|position| self.changes[position].state.clone());
        let before = before.unwrap_or_default();
        let mut state = before.clone();
        match source {
            Source::Observed(observation) => self.observe(node, &mut state, observation),
            Source::Read(reading) => read(&mut state, reading),
        }
        // A reading that repeats the state may still be the one that violates an invariant.
        if state == before && matches!(source, Source::Observed(_)) {
            return;
        }
        // Of a binary's log only some entries are known, so that a missing one proves nothing.
        let mut removed = before.synced.and(before.log.missing_from(&state.log));
        // An append without a truncation keeps the entries that follow it.
        if let (Some(removed), Source::Observed(Observation::Append { entries })) =
            (&mut removed, source)
            && let Some(last) = entries.last().filter(|_| !before.is_recovering)
        {
            removed.end = removed.end.min(last.0.saturating_add(1));
        }
        self.latest.insert(node, self.changes.len());
        self.changes.push(Change {
            at,
            node,
            source,
            previous,
            removed,
            state,
        });
    }

    fn observe(&mut self, node: NodeId, state: &mut Replica, observation: &Observation) {
        match observation {
            Observation::Booted { incarnation, data } => {
                self.boot(node, state, *incarnation, *data)
            }
            Observation::Stopped => (state.is_down, state.role) = (true, None),
            Observation::Role { term, role, .. } => {
                (state.term, state.role) = (Some(*term), Some(*role));
            }
            Observation::Vote {
                term,
                voted_for,
                granted,
            } => {
                state.term = state.term.max(Some(*term));
                // `granted` means that the node follows the winner, for whom it need not have voted.
                if let Some(candidate) = voted_for.filter(|_| !granted) {
                    let term = *term;
                    state.vote = Some(Vote { term, candidate });
                }
            }
            Observation::Append { entries } => self.append(node, state, entries),
            Observation::Synced { index } => {
                let end = index.saturating_add(1).min(state.log.end);
                state.synced = state.synced.max(Some(end));
            }
            Observation::Truncate { after } => {
                let from = after.map_or(0, |index| index.saturating_add(1));
                state.log.truncate(from);
                state.synced = state.synced.min(Some(from));
            }
            Observation::Purge { upto, .. } => match self.recovered.get_mut(&node) {
                Some(recovered) => recovered.compact(*upto),
                None => state.log.compact(*upto),
            },
            Observation::Commit { index, .. } => state.committed = Some(*index),
            Observation::Apply {
                first,
                state: hashes,
            } => state.applied = Some(first.saturating_add(hashes.len().max(1) as u64 - 1)),
            Observation::SnapshotInstalled { index, .. } | Observation::Restored { index, .. } => {
                self.finish_recovery(node, state);
                if state.log.last() < Some(*index) {
                    state.log.compact(*index);
                }
                state.applied = Some(*index);
                state.committed = state.committed.max(Some(*index));
            }
            // The state machine reports this at its start, and so after the whole log.
            Observation::Forgot { .. } => self.finish_recovery(node, state),
            Observation::Refused { .. }
            | Observation::Lost { .. }
            | Observation::Panicked { .. }
            | Observation::SnapshotBuilt { .. }
            | Observation::Members { .. }
            | Observation::EffectiveMembership(_)
            | Observation::Membership { .. }
            | Observation::ClockBound { .. }
            | Observation::Failpoint { .. }
            | Observation::Disk { .. }
            | Observation::Reached { .. }
            | Observation::State { .. }
            | Observation::Group { .. }
            | Observation::Shard { .. }
            | Observation::Final { .. } => {}
        }
    }

    fn boot(&mut self, node: NodeId, state: &mut Replica, boot: u32, data: BootData) {
        let before = std::mem::take(state);
        (state.boot, state.vote) = (boot, before.vote);
        self.recovered.remove(&node);
        if before.synced.is_some() && data == BootData::Kept {
            (state.log, state.synced) = (before.log, before.synced);
            state.is_recovering = true;
            self.recovered.insert(node, Log::default());
        }
    }

    fn finish_recovery(&mut self, node: NodeId, state: &mut Replica) {
        if let Some(log) = self.recovered.remove(&node) {
            (state.synced, state.is_recovering) = (Some(log.end), false);
            state.log = log;
        }
    }

    /// The first append after a restart has all entries that survived.
    fn append(&mut self, node: NodeId, state: &mut Replica, entries: &[LogEntryMeta]) {
        let log = self.recovered.get_mut(&node).unwrap_or(&mut state.log);
        for LogEntryMeta(index, term, hash) in entries.iter().copied() {
            let payloads = self.payloads.entry((index, term)).or_default();
            let known = payloads.iter().position(|other| *other == hash);
            let variant = known.unwrap_or(payloads.len());
            payloads.extend(known.is_none().then_some(hash));
            log.put(index, Label { term, variant });
        }
        let first = entries.first().map_or(u64::MAX, |entry| entry.0);
        state.synced = Some(state.synced.unwrap_or(0).min(first));
        self.finish_recovery(node, state);
    }
}

fn read(state: &mut Replica, reading: &LogReading) {
    // A role belongs to the term in which it was reported.
    if reading.term.is_some() && state.term > Some(0) && reading.term != state.term {
        state.role = None;
    }
    state.term = reading.term.or(state.term);
    state.committed = reading.commit.or(state.committed);
    state.applied = reading.applied.or(state.applied);
    state.read_at.commit = reading.commit.map(|_| reading.at).or(state.read_at.commit);
    state.read_at.applied = reading
        .applied
        .map(|_| reading.at)
        .or(state.read_at.applied);
    if let Some(index) = reading.index {
        state.read_at.index = Some(reading.at);
        let label = reading.entry_term.map(|term| Label { term, variant: 0 });
        let known = state.log.runs.iter().rev().find_map(|run| run.label);
        // The leader of another term may have overwritten the entries that the node reported earlier.
        if reading.is_last && label.is_some() && label != known {
            state.log = Log::default();
        }
        let labels = state.log.label(index).zip(label);
        if reading.is_last || labels.is_some_and(|(old, new)| old != new) {
            state.log.truncate(index.saturating_add(1));
        }
        match label {
            Some(label) => state.log.put(index, label),
            None => state.log.reach(index),
        }
    }
    if let Some(index) = reading.commit.max(reading.applied) {
        state.log.reach(index);
    }
}

impl Change<'_> {
    pub(super) fn observation(&self) -> Option<&Observation> {
        match self.source {
            Source::Observed(observation) => Some(observation),
            Source::Read(_) => None,
        }
    }

    pub(super) fn is_election(&self) -> bool {
        matches!(
            self.observation(),
            Some(Observation::Role {
                role: Role::Leader,
                ..
            })
        )
    }

    pub(super) fn is_restart(&self) -> bool {
        matches!(self.observation(), Some(Observation::Booted { .. })) && self.state.boot > 1
    }

    pub(super) fn is_commit(&self) -> bool {
        match self.source {
            Source::Observed(observation) => matches!(observation, Observation::Commit { .. }),
            Source::Read(reading) => reading.commit.is_some(),
        }
    }

    /// Returns the indexes of the entries that this change reports.
    pub(super) fn entries(&self) -> Option<Range<u64>> {
        let (first, last) = match self.source {
            Source::Observed(Observation::Append { entries }) => {
                (entries.first()?.0, entries.last()?.0)
            }
            Source::Observed(_) => return None,
            Source::Read(reading) => (reading.index?, reading.index?),
        };
        Some(first..last.saturating_add(1))
    }
}
