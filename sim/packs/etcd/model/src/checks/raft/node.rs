//! The Raft state of one node, rebuilt from its observations.

use super::violation::{Step, Suspect, Violation};
use squall_history::{LogEntryMeta, NodeId, Observation, SimTime};
use squall_judge::LogIndexMap;
use std::{collections::BTreeMap, ops::RangeInclusive};

/// A node's log, rebuilt from its observations.
#[derive(Default)]
pub(super) struct Log {
    entries: LogIndexMap<LogEntryMeta>,
    /// The index and the term of the last entry that was purged from the start of the log.
    purged: Option<(u64, u64)>,
}

impl Log {
    pub(super) fn put(&mut self, mark: LogEntryMeta) {
        *self.entries.get_or_insert(mark.0, mark) = mark;
    }

    /// Returns the highest index in the log, including entries that have been purged.
    pub(super) fn last(&self) -> Option<u64> {
        self.entries
            .last()
            .map(|(index, _)| *index)
            .max(self.purged.map(|(upto, _)| upto))
    }

    /// Returns the term and the index of the last entry. A more up-to-date log has a greater pair.
    pub(super) fn last_term_and_index(&self) -> Option<(u64, u64)> {
        let index = self.last()?;
        Some((self.term_at(index)?, index))
    }

    pub(super) fn at(&self, index: u64) -> Option<LogEntryMeta> {
        self.entries.get(index).copied()
    }

    pub(super) fn term_at(&self, index: u64) -> Option<u64> {
        let purged = self
            .purged
            .filter(|(upto, _)| *upto == index)
            .map(|(_, term)| term);
        self.entries.get(index).map(|mark| mark.1).or(purged)
    }

    /// Returns whether the committed entry at `index` is in the log or was compacted into a
    /// snapshot.
    pub(super) fn covers(&self, index: u64, term: u64) -> bool {
        self.purged.is_some_and(|(upto, _)| upto >= index) || self.term_at(index) == Some(term)
    }

    pub(super) fn from(&self, index: u64) -> impl Iterator<Item = LogEntryMeta> + '_ {
        self.entries.values_from(index).copied()
    }

    pub(super) fn purge(&mut self, upto: u64, term: u64) {
        self.entries.purge(upto);
        self.purged = Some((upto, term));
    }
}

#[derive(Clone, Copy)]
struct TermVote {
    term: u64,
    voted_for: Option<NodeId>,
    leader: Option<NodeId>,
}

/// A committed entry that a node truncated from its log.
pub(super) struct Removed {
    pub(super) index: u64,
    pub(super) term: u64,
    /// Whether the entry had been synced on that node.
    pub(super) durable: bool,
    pub(super) committed_by: NodeId,
    /// The violation message to report unless a snapshot covers the entry.
    pub(super) text: String,
    pub(super) truncation: Suspect,
}

/// The state that survives a power loss: the log up to index `upto`, and the snapshot.
#[derive(Default)]
struct Durable {
    log: Log,
    upto: Option<u64>,
    snapshot: Option<u64>,
}

impl Durable {
    fn has(log: &Log, upto: Option<u64>, snapshot: Option<u64>, index: u64, term: u64) -> bool {
        let in_log =
            upto.is_some_and(|durable| durable >= index) && log.term_at(index) == Some(term);
        in_log
            || snapshot.is_some_and(|snapshot| snapshot >= index)
            || log.purged.is_some_and(|(upto, _)| upto >= index)
    }
}

#[derive(Default)]
pub(super) struct NodeState {
    pub(super) log: Log,
    /// Whether a fault damaged or erased this node's durable state.
    pub(super) damaged: bool,
    /// The node's latest term, the candidate that it voted for, and the leader of that term if
    /// known. These must survive restarts.
    vote: Option<TermVote>,
    /// Whether the node has reported a vote since its process started.
    has_reported_vote: bool,
    /// The latest commit index that the node has reported since its process started.
    committed: Option<u64>,
    pub(super) applied: Option<u64>,
    /// The index and term of the snapshot that the node loaded in its latest observation, and that step.
    pub(super) just_loaded: Option<((u64, u64), Step)>,
    /// Whether the node is reporting the state that it has restored at startup.
    pub(super) is_restoring: bool,
    /// The index up to which the log is synced.
    pub(super) durable: Option<u64>,
    /// The last index of the newest snapshot that the node built, received or loaded at startup.
    snapshot: Option<u64>,
    /// The term in which the node believes that it is leader.
    pub(super) leader_term: Option<u64>,
    /// A committed entry that the node truncated. Cleared when a snapshot covers the entry.
    pub(super) removed: Option<Removed>,
    /// The violation to report if the node truncated entries that its leader also has.
    /// Cleared when a snapshot justifies the truncation.
    pub(super) needless_truncation: Option<Violation>,
    /// The start of the process, unless that was the node's first.
    restart: Option<Step>,
    has_booted: bool,
    /// The time of the process's first report on its vote or its log. What it recovers has that time.
    recovered_at: Option<SimTime>,
    /// Whether the process is running and serving.
    pub(super) is_up: bool,
    /// A committed and synced entry that the node had truncated when its process ended. After the
    /// restart, the log or a snapshot must have it.
    pub(super) missing: Option<Removed>,
    /// The node's durable state just before its last restart. Kept until the node reports what it
    /// recovered.
    before_restart: Option<Box<Durable>>,
    /// Whether the state that the node recovered has yet to be compared with `before_restart`.
    starting: bool,
    /// Whether the disk was replaced and nothing has been synced to it, so that the old state is
    /// gone.
    has_new_disk: bool,
    /// The voter sets of each membership entry in the log, by index. Also includes the last
    /// membership before the start of the log.
    memberships: BTreeMap<u64, Vec<Vec<u64>>>,
}

impl NodeState {
    pub(super) fn boot(&mut self, step: Step) {
        let has_state = self.has_booted || self.vote.is_some() || self.log.last().is_some();
        self.restart = has_state.then_some(step);
        self.has_booted = true;
        self.recovered_at = None;
        let log = std::mem::take(&mut self.log);
        let (upto, snapshot) = (self.durable.take(), self.snapshot.take());
        // If the node restarts again before it reports a sync, its durable state is unchanged.
        if self.before_restart.is_none() || upto.is_some() {
            self.before_restart = Some(Box::new(Durable {
                log,
                upto,
                snapshot,
            }));
        }
        // The node reports the surviving memberships again.
        self.memberships.clear();
        let removed = self
            .removed
            .take()
            .filter(|removed| removed.durable && !self.damaged);
        self.missing = removed.or(self.missing.take());
        self.needless_truncation = None;
        self.is_up = true;
        self.committed = None;
        self.applied = None;
        self.leader_term = None;
        self.starting = true;
        self.has_reported_vote = false;
    }

    /// Takes note of the time of `observation`, if it is the first on the recovered state.
    pub(super) fn note_report(&mut self, observation: &Observation, at: SimTime) {
        if let Observation::Vote { .. }
        | Observation::Purge { .. }
        | Observation::Append { .. }
        | Observation::Commit { .. }
        | Observation::Forgot { .. } = observation
        {
            self.recovered_at.get_or_insert(at);
        }
    }

    /// Returns the latest restart of this node, whose id is `id`.
    fn recovery(&self, id: NodeId) -> Option<Suspect> {
        self.restart.map(|step| Suspect::new(id, step))
    }

    /// Returns the latest restart, if what the node reports at the time `at` is its recovered state.
    pub(super) fn recovery_at(&self, id: NodeId, at: SimTime) -> Option<Suspect> {
        self.recovery(id).filter(|_| self.recovered_at == Some(at))
    }

    /// Returns a violation if a restarted node has recovered no vote, although it had one.
    /// Call this once the node has reported its log, and before
    /// [`check_recovery`](Self::check_recovery).
    pub(super) fn lost_vote(&self, id: NodeId) -> Option<Violation> {
        let is_lost =
            self.starting && !self.has_reported_vote && !self.damaged && !self.has_new_disk;
        let term = self.vote.filter(|_| is_lost)?.term;
        let text = format!("{id} had voted in term {term}, but had no vote after a restart");
        Some(Violation::new("vote-lost", text).blaming(self.recovery(id)))
    }

    /// Checks that a restarted node recovered every synced entry, or a snapshot that covers it.
    /// Call this once the node has reported its log.
    pub(super) fn check_recovery(&mut self, id: NodeId) -> Result<(), Violation> {
        if !std::mem::take(&mut self.starting) || self.damaged || self.has_new_disk {
            return Ok(());
        }
        let Some(Durable {
            log,
            upto: Some(upto),
            ..
        }) = self.before_restart.as_deref()
        else {
            return Ok(());
        };
        // A snapshot whose last entry conflicts with the log replaces the whole log.
        if self
            .log
            .purged
            .is_some_and(|(index, term)| log.term_at(index).is_some_and(|had| had != term))
        {
            return Ok(());
        }
        let kept = |index: u64, mark: &LogEntryMeta| {
            self.log.purged.is_some_and(|(purged, _)| index <= purged)
                || self.log.term_at(index) == Some(mark.1)
        };
        let lost = log
            .from(0)
            .take_while(|mark| mark.0 <= *upto)
            .find(|mark| !kept(mark.0, mark));
        let Some(mark @ LogEntryMeta(index, ..)) = lost else {
            return Ok(());
        };
        let now = self
            .log
            .term_at(index)
            .map_or("no entry".to_string(), |term| {
                format!("an entry of term {term}")
            });
        let text = format!(
            "{id} had synced its log up to index {upto}, but after a restart it had {now} at \
             index {index} instead of an entry of term {}",
            mark.1
        );
        Err(Violation::new("durable-lost", text).blaming(self.recovery(id)))
    }

    /// Returns the voter sets of the node's latest membership, or `None` if it reported none.
    pub(super) fn voters(&self) -> Option<&[Vec<u64>]> {
        self.memberships
            .last_key_value()
            .map(|(_, voters)| &voters[..])
    }

    /// Records a membership entry, and checks that it shares a voter set with the previous one.
    pub(super) fn membership(
        &mut self,
        id: NodeId,
        index: u64,
        voters: &[Vec<u64>],
    ) -> Result<(), Violation> {
        drop(self.memberships.split_off(&index));
        if let Some((before, old)) = self.memberships.last_key_value()
            && !voters.iter().any(|set| old.contains(set))
        {
            let text = format!(
                "{id} changed from {} at index {before} to {} at index {index} without a joint \
                 configuration",
                describe_voters(old),
                describe_voters(voters)
            );
            return Err(
                Violation::new("not-joint", text).with_members(old.iter().chain(voters).flatten())
            );
        }
        self.memberships.insert(index, voters.to_vec());
        Ok(())
    }

    /// Returns whether the entry with the given index and term would survive a power loss, in the
    /// log or in a snapshot.
    pub(super) fn has_durable(&self, index: u64, term: u64) -> bool {
        let earlier = self.before_restart.as_ref();
        Durable::has(&self.log, self.durable, self.snapshot, index, term)
            || earlier.is_some_and(|found| {
                Durable::has(&found.log, found.upto, found.snapshot, index, term)
            })
    }

    /// Resets the node after its disk was replaced. Its old durable state is remembered, because a
    /// leader may already have counted it towards a quorum.
    pub(super) fn replace_disk(&mut self) {
        let (log, upto, snapshot) = (std::mem::take(&mut self.log), self.durable, self.snapshot);
        let had = if upto.is_some() {
            Some(Box::new(Durable {
                log,
                upto,
                snapshot,
            }))
        } else {
            self.before_restart.take()
        };
        *self = NodeState {
            before_restart: had,
            has_new_disk: true,
            ..NodeState::default()
        };
    }

    /// Records that the log is synced up to `index`. This also ends the node's startup.
    pub(super) fn synced(&mut self, index: u64) {
        self.before_restart = None;
        self.has_new_disk = false;
        self.durable = self.durable.max(Some(index));
    }

    /// Replaces the memberships up to index `upto` with the membership from a snapshot.
    pub(super) fn load_snapshot_membership(
        &mut self,
        upto: u64,
        last: Option<(u64, Vec<Vec<u64>>)>,
    ) {
        self.memberships = self.memberships.split_off(&(upto + 1));
        self.memberships.extend(last);
    }

    pub(super) fn purge(&mut self, upto: u64, term: u64) {
        self.cover_with_snapshot(upto);
        self.log.purge(upto, term);
    }

    /// Returns the node's current term and the leader of that term, if the node knows one.
    pub(super) fn known_leader(&self) -> Option<(u64, NodeId)> {
        let vote = self.vote?;
        Some((vote.term, vote.leader?))
    }

    /// Clears the suspected violations (truncated or missing entries) that are harmless now that a
    /// snapshot covers the log up to index `upto`.
    fn cover_with_snapshot(&mut self, upto: u64) {
        self.needless_truncation = None;
        self.removed = self.removed.take().filter(|removed| removed.index > upto);
        self.missing = self.missing.take().filter(|missing| missing.index > upto);
    }

    pub(super) fn snapshot_built(&mut self, id: NodeId, index: u64) -> Result<(), Violation> {
        if self.applied.is_none_or(|applied| index > applied) {
            let applied = self.applied.map_or("no entries".to_string(), |i| {
                format!("only up to index {i}")
            });
            return Err(Violation::new(
                "snapshot-ahead",
                format!("{id} built a snapshot up to index {index}, but had applied {applied}"),
            ));
        }
        self.snapshot = self.snapshot.max(Some(index));
        Ok(())
    }

    /// Records a vote. Checks that the node's term does not decrease, and that it votes for only
    /// one candidate per term.
    ///
    /// `granted` means that the candidate won the election. Following the winner is not a second
    /// vote, even if the node voted for another candidate in that term.
    pub(super) fn vote(
        &mut self,
        id: NodeId,
        term: u64,
        candidate: Option<NodeId>,
        granted: bool,
    ) -> Result<(), Violation> {
        let fresh = TermVote {
            term,
            voted_for: None,
            leader: None,
        };
        let mut vote = match self.vote {
            Some(before) if term < before.term => {
                return Err(Violation::new(
                    "monotonic-term",
                    format!("{id}'s term decreased from {} to {term}", before.term),
                ));
            }
            Some(before) if term == before.term => before,
            _ => fresh,
        };
        let earlier = if granted {
            vote.leader
        } else {
            vote.voted_for.or(vote.leader)
        };
        if earlier.is_some() && earlier != candidate {
            let name = |n: Option<NodeId>| n.map_or("no node".to_string(), |n| n.to_string());
            let action = if granted { "followed" } else { "voted for" };
            let mut violation = Violation::new(
                "double-vote",
                format!(
                    "{id} {action} {} and then {}, both in term {term}",
                    name(earlier),
                    name(candidate)
                ),
            );
            violation
                .others
                .extend(earlier.into_iter().chain(candidate));
            return Err(violation);
        }
        if granted {
            vote.leader = candidate
        } else {
            vote.voted_for = candidate
        }
        self.vote = Some(vote);
        self.has_reported_vote = true;
        Ok(())
    }

    pub(super) fn truncate(&mut self, id: NodeId, after: Option<u64>) -> Result<(), Violation> {
        let from = after.map_or(0, |i| i + 1);
        if let Some(committed) = self.committed.filter(|c| from <= *c) {
            return Err(Violation::new(
                "committed-truncated",
                format!(
                    "{id} truncated its log from index {from}, but had committed up to {committed}"
                ),
            ));
        }
        self.log.entries.truncate(from);
        drop(self.memberships.split_off(&from));
        self.durable = self.durable.min(from.checked_sub(1));
        Ok(())
    }

    /// Advances the commit index, and returns the newly committed indices.
    pub(super) fn commit(
        &mut self,
        id: NodeId,
        index: u64,
    ) -> Result<RangeInclusive<u64>, Violation> {
        if let Some(last) = self.log.last().max(self.snapshot)
            && index > last
        {
            return Err(Violation::new(
                "committed-beyond-log",
                format!("{id} committed index {index}, but its log ends at index {last}"),
            ));
        }
        let from = match self.committed {
            Some(before) if index < before => {
                return Err(Violation::new(
                    "monotonic-commit",
                    format!("{id}'s commit index decreased from {before} to {index}"),
                ));
            }
            Some(before) => before + 1,
            None => index,
        };
        self.committed = Some(index);
        Ok(from..=index)
    }

    pub(super) fn apply(&mut self, id: NodeId, first: u64, count: u64) -> Result<(), Violation> {
        let last = first + count.max(1) - 1;
        if let Some(applied) = self.applied
            && first != applied + 1
        {
            return Err(Violation::new(
                "monotonic-applied",
                format!("{id} applied index {first} right after index {applied}"),
            ));
        }
        if self.committed.is_none_or(|committed| last > committed) {
            let committed = self.committed.map_or("no entries".to_string(), |c| {
                format!("only up to index {c}")
            });
            return Err(Violation::new(
                "applied-uncommitted",
                format!("{id} applied index {last}, but had committed {committed}"),
            ));
        }
        self.check_purged(id)?;
        self.applied = Some(last);
        Ok(())
    }

    /// If the node has just finished restoring its state, checks that it could restore everything
    /// that it has purged from its log. Otherwise it would wait forever or exit.
    pub(super) fn check_restored(&mut self, id: NodeId) -> Result<(), Violation> {
        if std::mem::take(&mut self.is_restoring) && !self.damaged {
            self.check_purged(id)
                .map_err(|violation| violation.blaming(self.recovery(id)))?;
        }
        Ok(())
    }

    /// Checks that a snapshot covers the purged part of the log. That need not hold while a
    /// snapshot is being installed.
    fn check_purged(&self, id: NodeId) -> Result<(), Violation> {
        if let Some((upto, _)) = self
            .log
            .purged
            .filter(|(upto, _)| self.snapshot.is_none_or(|snapshot| *upto > snapshot))
        {
            let snapshot = self.snapshot.map_or("it has no snapshot".to_string(), |i| {
                format!("its snapshot ends at index {i}")
            });
            return Err(Violation::new(
                "purged-ahead",
                format!("{id} purged its log up to index {upto}, but {snapshot}"),
            ));
        }
        Ok(())
    }

    /// Records that a snapshot up to `index` replaced the state machine.
    pub(super) fn load_snapshot(&mut self, id: NodeId, index: u64) -> Result<(), Violation> {
        if let Some(applied) = self.applied.filter(|applied| *applied > index) {
            return Err(Violation::new(
                "monotonic-applied",
                format!(
                    "{id} had applied index {applied}, but then loaded a snapshot that ends at \
                     index {index}"
                ),
            ));
        }
        self.cover_with_snapshot(index);
        self.applied = Some(index);
        self.committed = self.committed.max(Some(index));
        self.snapshot = self.snapshot.max(Some(index));
        Ok(())
    }
}

/// Formats voter sets for a violation message.
pub(super) fn describe_voters(voters: &[Vec<u64>]) -> String {
    let set = |set: &Vec<u64>| {
        format!(
            "voters [{}]",
            set.iter()
                .map(|n| format!("n{n}"))
                .collect::<Vec<_>>()
                .join(", ")
        )
    };
    voters.iter().map(set).collect::<Vec<_>>().join(" and ")
}
