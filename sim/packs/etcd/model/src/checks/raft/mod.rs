//! The `raft` checker: the safety properties of the Raft paper (figure 3).
//!
//! Nodes report every change to their vote, log and state machine. The checker replays these
//! observations in one pass, rebuilds each node's state, and verifies:
//!
//! * **Election safety**: each term has at most one leader.
//! * **Election quorum**: a new leader has the votes of a majority of each voter set in its log,
//!   not counting voters whose log was more up to date (section 5.4.1).
//! * **Log matching**: entries with the same index and term are identical, as are all entries
//!   before them. A log has no gaps.
//! * **Leader completeness**: a new leader's log has every committed entry.
//! * **State machine safety**: all nodes commit the same entry at each index, permanently.
//! * **Truncation**: a follower removes an entry that its leader also has only to install a
//!   snapshot. A leader never removes its own entries.
//! * **Quorum**: a newly committed entry is durable, in a log or a snapshot, on a majority of each
//!   voter set. The membership is the latest in the log of the committing node or of a leader.
//! * **Commit term**: a leader advances the commit index only to an entry of its own term (section
//!   5.4.2). That includes the commit index that it announces to followers.
//! * **Read index**: a leader allows a linearizable read only at an index that covers what any node
//!   had applied when the request arrived (section 6.4 of Ongaro's thesis).
//! * **Durability**: synced entries are in the log or a snapshot after a restart, unless the disk
//!   was damaged.
//! * **Joint consensus**: consecutive memberships in a log share a complete voter set. A leader
//!   starts a membership change only after the previous one has reached a quorum.
//! * **Membership**: the membership that a node uses is the latest in its log. The one that it
//!   applies or loads from a snapshot is the latest in the log up to that point.
//! * **Index order**: purged <= snapshot <= applied <= committed <= last.
//! * **Monotonicity**: a node's term never decreases, even across restarts, and it votes for one
//!   candidate per term. Its commit and applied indices never decrease while it runs.
//!
//! Each violation blames one step of one node. That is an earlier step than the one that shows the
//! violation if it is a false message, a truncation, a restart that recovered the wrong state, or a
//! leader's return without an election.
//!
//! The checker cannot see state that a node does not report. Members that are not nodes of the run
//! never count towards a quorum.

mod election;
mod membership;
mod messages;
mod node;
mod violation;
mod witness;

use crate::checks::slack::Slack;
use crate::checks::{Checker, Verdict};
use election::Elections;
use membership::{MembershipEntry, MembershipHistory};
use messages::{Messages, Progress};
use node::{Log, NodeState, Removed};
use squall_collections::Lookup;
use squall_history::{
    BootData, ConsensusMessage, DiskHealth, EntryKind, LogEntryMeta, NodeId, Notice, Observation,
    Role, View,
};
use squall_judge::LogIndexMap;
use std::{collections::BTreeMap, time::Duration};
use violation::{Step, Suspect, Violation};
use witness::Breach;

pub(crate) const CHECKER: Checker = Checker {
    name: "raft",
    client_side: false,
    prefix: true,
    about: "the nodes follow Raft's rules: election safety, log matching, leader completeness, \
            state-machine safety, quorums and joint consensus",
    applies: &|view| {
        view.observations().any(|(_, _, observation)| {
            matches!(
                observation,
                Observation::Vote { .. } | Observation::Append { .. } | Observation::Role { .. }
            )
        })
    },
    check: &check,
};

fn check(view: &View<'_>) -> Verdict {
    view.groups()
        .into_iter()
        .find_map(|group| check_group(view, group))
        .unwrap_or(Verdict::Valid)
}

fn check_group(view: &View<'_>, group: u64) -> Option<Verdict> {
    let mut raft = Raft::default();
    // A false message or a lost vote leaves the rebuilt state intact, so its damage can still be found.
    let mut first = None;
    let mut last = None;
    for (position, entry) in view.entries() {
        let step = Step {
            position,
            at: entry.t,
        };
        raft.step = step;
        let breach = |node, violation| Breach {
            node,
            step,
            violation,
        };
        if let EntryKind::Node { node, saw } = &entry.what
            && let Some(observation) = saw.for_group(group)
        {
            first = first.or_else(|| Some(breach(*node, raft.lost_vote(*node, observation)?)));
            if let Err(violation) = raft.observe(*node, observation) {
                let recovery = raft.nodes[node].recovery_at(*node, step.at);
                last = Some(breach(*node, violation.blaming(recovery)));
                break;
            }
        } else if let Some(&Notice::Sent {
            node,
            group: own,
            message,
        }) = entry.what.notice()
            && own == group
            && let Err(violation) = raft.sent(node, message)
        {
            first.get_or_insert(breach(node, violation));
        }
    }
    let last = last.or_else(|| unresolved_truncation(view, &raft));
    // A restart that loses the vote and more is named after the rest.
    let first = first.filter(|first| {
        last.iter()
            .all(|last| last.guilty_step() != first.guilty_step())
    });
    let mut breaches = first.into_iter().chain(last);
    Some(
        breaches
            .next()?
            .witness(view, group, breaches.next())
            .into(),
    )
}

/// The time within which a node must install a snapshot after truncating entries that match its
/// leader's log. The time counts from the truncation or from the end of all faults, whichever is
/// later.
const SNAPSHOT_DEADLINE: Duration = Duration::from_secs(5);

/// Finds a running node that truncated entries matching its leader's log, and had not installed a
/// snapshot by the end of the run.
fn unresolved_truncation(view: &View<'_>, raft: &Raft) -> Option<Breach> {
    let healed = view
        .entries()
        .find(|(_, e)| matches!(e.what, EntryKind::Healed { .. }))
        .map(|(_, e)| e.t)?;
    let end = view
        .entries()
        .last()
        .filter(|_| view.is_complete())
        .map(|(_, e)| e.t)?;
    let limit = || Slack::of(view.entries()).recovery(SNAPSHOT_DEADLINE);
    let mut running = raft.nodes.iter().filter(|(_, state)| state.is_up);
    running.find_map(|(node, state)| {
        let violation = state.needless_truncation.clone()?;
        let step = violation.guilty.as_ref()?.step;
        (step.at.max(healed) + limit() <= end).then_some(Breach {
            node: *node,
            step,
            violation,
        })
    })
}

/// A log entry, as reported by the first node that had it: the payload hash and, if known, the term
/// of the previous entry.
struct FirstSeenEntry {
    hash: u32,
    prev_term: Option<u64>,
    by: NodeId,
}

#[derive(Default)]
struct Raft {
    leaders: Lookup<u64, NodeId>,
    nodes: BTreeMap<NodeId, NodeState>,
    /// Every log entry that any node reported, by term and then by index.
    entries: Lookup<u64, LogIndexMap<FirstSeenEntry>>,
    memberships: MembershipHistory,
    elections: Elections,
    /// For each committed index, the entry's term and the first node that committed it.
    committed: LogIndexMap<(u64, NodeId)>,
    /// For each term, the highest index that was first committed in it.
    commit_ends: BTreeMap<u64, u64>,
    messages: Messages,
    /// The highest term that has had a leader.
    latest_leader_term: u64,
    /// For each term whose leader has restarted and led again without an election, the step in which it did.
    resumed: Lookup<u64, Suspect>,
    /// The entry that is being checked.
    step: Step,
}

impl Raft {
    /// Returns a violation if `observation` shows that a restarted node has recovered no vote.
    fn lost_vote(&self, id: NodeId, observation: &Observation) -> Option<Violation> {
        let (Observation::Synced { .. } | Observation::Forgot { .. }) = observation else {
            return None;
        };
        self.nodes.get(&id)?.lost_vote(id)
    }

    fn sent(&mut self, id: NodeId, message: ConsensusMessage) -> Result<(), Violation> {
        let progress = Progress {
            committed: self.committed.last().map(|(index, _)| *index),
            latest_leader_term: self.latest_leader_term,
        };
        let node = self.nodes.entry(id).or_default();
        self.messages.check(id, node, self.step, message, progress)
    }

    fn observe(&mut self, id: NodeId, observation: &Observation) -> Result<(), Violation> {
        let node = self.nodes.entry(id).or_default();
        // A node reports the snapshot that it restored, and a snapshot's membership, without any
        // other observation in between.
        if !matches!(observation, Observation::Restored { .. }) {
            node.check_restored(id)?;
        }
        let loaded = node.just_loaded.take();
        node.note_report(observation, self.step.at);
        match observation {
            Observation::Booted { data, .. } => {
                // The node restarts on an empty disk. It must either no longer be a voter or fail
                // to start.
                if node.damaged && *data == BootData::Empty {
                    node.replace_disk();
                }
                node.boot(self.step);
                Ok(())
            }
            Observation::Synced { index } => {
                node.check_recovery(id)?;
                node.synced(*index);
                self.messages.synced(id, *index);
                Ok(())
            }
            Observation::Membership {
                index,
                voters,
                learners,
            } => {
                let term = node.log.term_at(*index);
                node.membership(id, *index, voters)?;
                let Some(term) = term else { return Ok(()) };
                let entry = MembershipEntry {
                    index: *index,
                    voters: voters.to_vec(),
                    learners: learners.to_vec(),
                };
                self.check_previous_change(id, *index, term)?;
                self.memberships.insert(term, entry);
                Ok(())
            }
            Observation::EffectiveMembership(used) => {
                // A leader may use an entry before it reports the append.
                let known = self.entries.get(&used.last_term);
                match known.and_then(|entries| entries.get(used.last_index)) {
                    Some(_) => self.memberships.check_effective(id, used),
                    None => Ok(()),
                }
            }
            Observation::Members {
                index,
                voters,
                learners,
            } => {
                let (position, source) = match (loaded, node.log.at(*index)) {
                    (Some((snapshot, _)), _) => (snapshot, "loading a snapshot"),
                    (None, Some(entry)) => ((entry.0, entry.1), "applying its log"),
                    (None, None) => return Ok(()),
                };
                let found = MembershipEntry::applied(*index, voters, learners);
                let loading = loaded.map(|(_, step)| Suspect::new(id, step));
                let checked = self.memberships.check_applied(id, &found, position, source);
                checked.map_err(|violation| violation.blaming(loading))
            }
            Observation::Disk { disk } => {
                if *disk == DiskHealth::Damaged {
                    node.damaged = true;
                    node.missing = None;
                }
                Ok(())
            }
            Observation::Vote {
                term,
                voted_for,
                granted,
            } => {
                if let Some(candidate) = voted_for.filter(|_| !granted) {
                    self.elections.vote(id, node, *term, candidate);
                }
                node.vote(id, *term, *voted_for, *granted)
            }
            Observation::Role {
                term,
                role: Role::Leader,
                ..
            } => {
                if node.leader_term.replace(*term).is_none() && self.leaders.get(term) == Some(&id)
                {
                    let fault = format!("{id} led term {term} again, without an election");
                    self.resumed
                        .entry(*term)
                        .or_insert(Suspect::new(id, self.step).because(fault));
                }
                self.latest_leader_term = self.latest_leader_term.max(*term);
                self.check_sole_leader(id, *term)?;
                self.check_completeness(id, *term)
                    .and_then(|()| self.elections.check_winner(id, *term))
                    .map_err(|violation| violation.blaming(self.messages.false_vote(*term, id)))
            }
            Observation::Append { entries } => self.append(id, entries),
            Observation::Truncate { after } => {
                let from = after.map_or(0, |i| i + 1);
                let truncation = Suspect::new(id, self.step);
                let needless = self.needless_truncation(id, from);
                let node = self.nodes.entry(id).or_default();
                node.needless_truncation =
                    needless.map(|violation| violation.blaming(Some(truncation.clone())));
                let committed = |LogEntryMeta(index, term, _)| {
                    Some((
                        index,
                        *self.committed.get(index).filter(|first| first.0 == term)?,
                    ))
                };
                // A leader need not have the entries that a later term commits, so its followers
                // may drop them. Such a follower was not part of their quorum.
                let binds_node = |index: u64| {
                    let commit = self.commit_ends.iter().find(|(_, end)| **end >= index);
                    let terms = node.known_leader().zip(commit);
                    terms.is_none_or(|((current, _), (committed_in, _))| current >= *committed_in)
                };
                let gone = node.log.from(from).find_map(committed);
                let gone = gone.filter(|(index, _)| binds_node(*index));
                if let Some((index, (term, by))) = gone {
                    // This is not yet a violation: openraft truncates before it installs a leader's
                    // snapshot, which may cover the entry.
                    let text = format!(
                        "{id} truncated its entry of term {term} at index {index}, which {by} \
                         had committed"
                    );
                    node.removed = Some(Removed {
                        index,
                        term,
                        durable: node.durable >= Some(index),
                        committed_by: by,
                        text,
                        truncation,
                    });
                }
                node.truncate(id, *after)
            }
            Observation::Purge { upto, term } => {
                node.purge(*upto, *term);
                Ok(())
            }
            Observation::SnapshotBuilt { index, term } => {
                node.snapshot_built(id, *index)?;
                self.record_committed(id, *index, *term)
            }
            Observation::Commit { index, term } => self.commit(id, *index, *term),
            Observation::Apply { first, state } => {
                node.check_recovery(id)?;
                node.apply(id, *first, state.len() as u64)
            }
            Observation::SnapshotInstalled { index, term, .. }
            | Observation::Restored { index, term, .. } => {
                if matches!(observation, Observation::SnapshotInstalled { .. })
                    && let Some(missing) = node.missing.take()
                {
                    return Err(Violation::new(
                        "committed-lost",
                        format!(
                            "{}; {id} restarted without the entry and later installed a snapshot",
                            missing.text
                        ),
                    )
                    .with_node(missing.committed_by)
                    .blaming(Some(missing.truncation)));
                }
                node.load_snapshot(id, *index)?;
                node.just_loaded = Some(((*index, *term), self.step));
                let known = self.memberships.latest(*index, *term);
                node.load_snapshot_membership(
                    *index,
                    known.map(|(_, entry)| (entry.index, entry.voters.clone())),
                );
                self.record_committed(id, *index, *term)
            }
            Observation::Role {
                role: Role::Follower | Role::Candidate | Role::Learner,
                ..
            } => {
                node.leader_term = None;
                Ok(())
            }
            // This is the state machine's first observation after startup, so the node has reported
            // its whole log.
            Observation::Forgot { .. } => {
                node.is_restoring = node.applied.is_none();
                node.check_recovery(id)
            }
            Observation::Stopped => {
                (node.leader_term, node.is_up) = (None, false);
                Ok(())
            }
            Observation::Refused { .. } => {
                node.is_up = false;
                Ok(())
            }
            Observation::Panicked { .. }
            | Observation::Lost { .. }
            | Observation::ClockBound { .. }
            | Observation::Failpoint { .. }
            | Observation::Reached { .. }
            | Observation::State { .. }
            | Observation::Group { .. }
            | Observation::Shard { .. }
            | Observation::Final { .. } => Ok(()),
        }
    }

    /// Checks a truncation of node `id`'s log from index `from`. Returns a violation message if the
    /// node's leader has the same entry there, which means that there was no conflict. The
    /// violation is reported only if the node does not then install a snapshot.
    fn needless_truncation(&self, id: NodeId, from: u64) -> Option<Violation> {
        let node = &self.nodes[&id];
        let (term, leader) = node.known_leader()?;
        let other = self
            .nodes
            .get(&leader)
            .filter(|other| other.leader_term == Some(term))?;
        let entry_term = node.log.at(from)?.1;
        (other.log.at(from)?.1 == entry_term).then(|| {
            let text = if leader == id {
                format!(
                    "{id}, the leader of term {term}, truncated its own log from index \
                {from}"
                )
            } else {
                format!(
                    "{id} truncated its log from index {from}, although there was no \
                     conflict: its entry there (term {entry_term}) matched the entry on {leader}, \
                     the leader of term {term}"
                )
            };
            Violation::new("truncated-without-conflict", text).with_node(leader)
        })
    }

    fn check_sole_leader(&mut self, id: NodeId, term: u64) -> Result<(), Violation> {
        let first = *self.leaders.entry(term).or_insert(id);
        if first != id {
            return Err(Violation::new(
                "election-safety",
                format!("{first} and {id} both became leader of term {term}"),
            )
            .with_node(first));
        }
        Ok(())
    }

    fn check_completeness(&self, id: NodeId, term: u64) -> Result<(), Violation> {
        let log: &Log = &self.nodes[&id].log;
        if let Some(&(index, (committed, by))) = self.committed.last()
            && committed < term
            && !log.covers(index, committed)
        {
            let has = log
                .term_at(index)
                .map_or("no entry".to_string(), |t| format!("an entry of term {t}"));
            return Err(Violation::new(
                "leader-completeness",
                format!(
                    "{id} became leader of term {term} with {has} at index {index}, but {by} had \
                     committed an entry of term {committed} at that index"
                ),
            )
            .with_node(by));
        }
        Ok(())
    }

    fn append(&mut self, id: NodeId, entries: &[LogEntryMeta]) -> Result<(), Violation> {
        let node = self.nodes.entry(id).or_default();
        if let Some(removed) = node.removed.take() {
            return Err(Violation::new("committed-truncated", removed.text)
                .with_node(removed.committed_by)
                .blaming(Some(removed.truncation)));
        }
        if let Some(violation) = node.needless_truncation.take() {
            return Err(violation);
        }
        if let Some(missing) = node.missing.take_if(|missing| {
            entries
                .iter()
                .any(|mark| (mark.0, mark.1) == (missing.index, missing.term))
        }) {
            // Recovered entries are reported first, from the start of the log. An append that
            // extends the log therefore came from the leader.
            if node.log.last().is_some_and(|last| last + 1 == entries[0].0)
                && node.log.at(entries[0].0 - 1).is_some()
            {
                return Err(Violation::new(
                    "committed-lost",
                    format!(
                        "{}; {id} restarted without that entry, and the leader had to resend it",
                        missing.text
                    ),
                )
                .with_node(missing.committed_by)
                .blaming(Some(missing.truncation)));
            }
        }
        let log = &mut node.log;
        for mark in entries {
            if let Some(&(term, by)) = self
                .committed
                .get(mark.0)
                .filter(|(term, by)| *by == id && *term != mark.1)
            {
                let text = format!(
                    "{by} committed an entry of term {term} at index {}, then overwrote it with \
                     one of term {}",
                    mark.0, mark.1
                );
                return Err(Violation::new("committed-overwritten", text));
            }
            if let Some(last) = log.last().filter(|last| mark.0 > last.saturating_add(1)) {
                return Err(Violation::new(
                    "log-gap",
                    format!(
                        "{id} appended index {} to its log, which ends at index {last}",
                        mark.0
                    ),
                ));
            }
            log.put(*mark);
        }
        // Also check the entry after the appended ones. Without a truncation, it has a new
        // predecessor.
        let following = entries
            .last()
            .and_then(|last| log.at(last.0.saturating_add(1)));
        for LogEntryMeta(index, term, hash) in entries.iter().copied().chain(following) {
            let before = index.checked_sub(1).and_then(|i| log.term_at(i));
            if let Some(before) = before.filter(|before| *before != term) {
                self.memberships.begin_term(term, (index - 1, before));
            }
            let known = self.entries.entry(term).or_default().get_or_insert(
                index,
                FirstSeenEntry {
                    hash,
                    prev_term: before,
                    by: id,
                },
            );
            if known.hash != hash {
                let holders = describe_holders(known.by, id);
                let text = format!("{holders} different entries of term {term} at index {index}");
                return Err(Violation::new("log-matching", text)
                    .with_node(known.by)
                    .blaming(self.resumed.get(&term).cloned()));
            }
            match (known.prev_term, before) {
                (Some(other), Some(ours)) if other != ours => {
                    let by = known.by;
                    let (holders, first, second) = if by == id {
                        (
                            describe_holders(by, id),
                            "before".to_string(),
                            "now".to_string(),
                        )
                    } else {
                        (
                            describe_holders(by, id),
                            format!("on {by}"),
                            format!("on {id}"),
                        )
                    };
                    let text = format!(
                        "{holders} the same entry of term {term} at index {index}, but the \
                         terms of the preceding entry differ: {other} ({first}) and {ours} \
                         ({second})"
                    );
                    return Err(Violation::new("log-matching", text).with_node(by));
                }
                (None, Some(_)) => known.prev_term = before,
                _ => {}
            }
        }
        Ok(())
    }

    fn commit(&mut self, id: NodeId, index: u64, term: u64) -> Result<(), Violation> {
        let newly = self.nodes.entry(id).or_default().commit(id, index)?;
        // If a later index is already committed, this commit is not new and needs no quorum check.
        if self.committed.last().is_none_or(|(last, _)| *last < index) {
            if let Some(leads) = self.nodes[&id].leader_term.filter(|leads| *leads != term) {
                let text = format!(
                    "{id}, the leader of term {leads}, advanced the commit index to {index}, \
                     but the entry there is from term {term}, not from the leader's term"
                );
                return Err(Violation::new("commit-of-another-term", text));
            }
            self.check_quorum(id, index, term)?;
        }
        self.record_committed(id, index, term)?;
        // Committing an index also commits the entries before it.
        for between in newly {
            if let Some(term) = self.nodes[&id].log.term_at(between) {
                self.record_committed(id, between, term)?;
            }
        }
        Ok(())
    }

    /// Returns the members of `set` on which the entry with this index and term is durable.
    fn durable_on(&self, set: &[u64], index: u64, term: u64) -> Vec<u64> {
        let has = |member: &u64| {
            let node = u32::try_from(*member)
                .ok()
                .and_then(|member| self.nodes.get(&NodeId(member)));
            node.is_some_and(|node| node.has_durable(index, term))
        };
        set.iter().copied().filter(has).collect()
    }

    /// If node `id` has appended the membership entry with this index and term as the leader,
    /// checks that the previous membership is committed. A leader may report that commit only
    /// afterwards, so it is enough that the previous entry is durable on a quorum.
    fn check_previous_change(&self, id: NodeId, index: u64, term: u64) -> Result<(), Violation> {
        let leads = self.nodes[&id].leader_term == Some(term);
        let before = index.checked_sub(1).filter(|_| leads);
        let Some((its_term, previous)) = before.and_then(|at| self.memberships.latest(at, term))
        else {
            return Ok(());
        };
        let last_committed = self.committed.last().map(|(last, _)| *last);
        let has_majority =
            |set: &Vec<u64>| 2 * self.durable_on(set, previous.index, its_term).len() > set.len();
        if last_committed >= Some(previous.index) || previous.voters.iter().all(has_majority) {
            return Ok(());
        }
        let text = format!(
            "{id}, the leader of term {term}, appended a membership at index {index} before \
             {previous} was committed"
        );
        Err(Violation::new("overlapping-membership-changes", text).with_members(previous.members()))
    }

    /// Checks that a newly committed entry is durable on a majority of each voter set. Tries the
    /// latest membership of node `id` and of every node that believes it is leader. The check
    /// passes if any one of these memberships has such a majority.
    fn check_quorum(&self, id: NodeId, index: u64, term: u64) -> Result<(), Violation> {
        let deciding_nodes = self
            .nodes
            .iter()
            .filter(|(other, node)| **other == id || node.leader_term.is_some());
        let mut lacking = None;
        for voters in deciding_nodes.filter_map(|(_, node)| node.voters()) {
            let short = voters
                .iter()
                .find(|set| 2 * self.durable_on(set, index, term).len() <= set.len());
            let Some(set) = short else { return Ok(()) };
            lacking = Some(set);
        }
        let Some(set) = lacking else { return Ok(()) };
        let holders = self.durable_on(set, index, term);
        let with: Vec<String> = holders.iter().map(|member| format!("n{member}")).collect();
        let with = if with.is_empty() {
            "on no voter".to_string()
        } else {
            format!("only on {}", with.join(", "))
        };
        let text = format!(
            "{id} committed index {index} of term {term}, but the entry is durable {with}, which \
             is not a majority of the {} voters",
            set.len()
        );
        let acknowledgement = self.messages.false_acknowledgement(index, term);
        Err(Violation::new("no-quorum", text)
            .with_members(&holders)
            .blaming(acknowledgement))
    }

    fn record_committed(&mut self, id: NodeId, index: u64, term: u64) -> Result<(), Violation> {
        if self.committed.last().is_none_or(|(last, _)| *last < index) {
            self.commit_ends.insert(term, index);
        }
        let (first, by) = *self.committed.get_or_insert(index, (term, id));
        if first != term {
            let second = if by == id {
                "later".to_string()
            } else {
                id.to_string()
            };
            let text = format!(
                "{by} committed an entry of term {first} at index {index}, but {second} \
                 committed one of term {term} there"
            );
            return Err(Violation::new("state-machine-safety", text).with_node(by));
        }
        Ok(())
    }
}

/// Returns the opening words of a log-matching violation message: "n1 and n2 hold" for two nodes,
/// or "at different times, n1 held" if `first` and `second` are the same node.
fn describe_holders(first: NodeId, second: NodeId) -> String {
    if first == second {
        format!("at different times, {second} held")
    } else {
        format!("{first} and {second} hold")
    }
}

#[cfg(test)]
mod tests;
