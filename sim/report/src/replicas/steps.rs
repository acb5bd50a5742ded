//! Chooses the few changes of a log that explain a violation.
//!
//! The choice starts from the *disputed* indexes: where two replicas differ at the violation, where
//! different entries were committed, and the index of the step that the witness cites. It follows
//! each of them through the run: who first appended each rival entry, who first committed it, and
//! who removed it. The elections between those changes complete the account, and the votes if the
//! witness cites an election or a vote. This decides only what is drawn, and never a verdict.

use super::{
    citations::{Citation, Part},
    replay::{Change, Replicas, Source},
};
use squall_collections::DynSort;
use std::collections::{BTreeMap, BTreeSet};

/// The maximum number of changes that are chosen besides the cited ones.
const STEPS_MAX: usize = 8;

/// The number of disputed indexes that are followed.
const DISPUTES_MAX: usize = 3;

/// The number of elections before the violation that are chosen, even if no index is disputed.
const ELECTIONS_BEFORE: usize = 2;

/// The number of elections that are chosen in a run without a violation.
const ELECTIONS_MAX: usize = 6;

/// The reasons to choose a change, most important first.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Reason {
    /// It concerns the index at which different entries were committed.
    Harm,
    Dispute,
    Vote,
    Election,
}

/// Returns the lowest index at which the first commit that contradicts an earlier one does so.
pub(super) fn conflicting_commit(replicas: &Replicas<'_>) -> Option<u64> {
    // The changes that have raised the highest commit index, with that index.
    let mut announced: Vec<(u64, &Change<'_>)> = Vec::new();
    for change in replicas.changes.iter().filter(|change| change.is_commit()) {
        let committed = change.state.committed?;
        let highest = announced.last().map(|(index, _)| *index);
        if let Some(shared) = highest.min(Some(committed)) {
            let (_, earlier) = announced[announced.partition_point(|(index, _)| *index < shared)];
            let fork = earlier.state.log.fork(&change.state.log);
            if fork.is_some_and(|index| index <= shared) {
                return fork;
            }
        }
        if highest < Some(committed) {
            announced.push((committed, change));
        }
    }
    None
}

/// Returns the position of the first change that commits the entry that the change at `position` has
/// removed at `index`, if one precedes it.
pub(super) fn commit_of_removed(
    replicas: &Replicas<'_>,
    position: usize,
    index: u64,
) -> Option<usize> {
    let before = replicas.before(&replicas.changes[position])?;
    let label = before.log.label(index)?;
    replicas.changes[..position].iter().position(|change| {
        change.state.committed >= Some(index) && change.state.log.label(index) == Some(label)
    })
}

/// Returns the positions of the last elections.
pub(super) fn last_elections(replicas: &Replicas<'_>) -> Vec<usize> {
    let mut all = elections(replicas);
    all.split_off(all.len().saturating_sub(ELECTIONS_MAX))
}

fn elections(replicas: &Replicas<'_>) -> Vec<usize> {
    let positions = 0..replicas.changes.len();
    Vec::from_iter(positions.filter(|position| replicas.changes[*position].is_election()))
}

/// Returns, in order, the positions of the changes that explain the moments in `citations`. Their own
/// changes are not among them.
pub(super) fn explaining(replicas: &Replicas<'_>, citations: &[Citation<'_>]) -> Vec<usize> {
    let (count, end) = (citations[0].count, citations[citations.len() - 1].count);
    let mut chosen: BTreeMap<usize, Reason> = BTreeMap::new();
    let mut choose = |positions: Vec<usize>, reason| {
        for position in positions {
            chosen.entry(position).or_insert(reason);
        }
    };
    let harm = conflicting_commit(replicas);
    if let Some(index) = harm {
        choose(fate_of(replicas, index, end), Reason::Harm);
    }
    for citation in citations {
        for index in disputed(replicas, citation) {
            choose(fate_of(replicas, index, end), Reason::Dispute);
        }
        // The votes for a leader that overwrites committed entries are not to blame.
        if harm.is_none() || citation.part != Part::Damage {
            choose(votes(replicas, citation), Reason::Vote);
        }
    }
    let first = chosen.keys().copied().fold(count, usize::min);
    let last = chosen.keys().copied().fold(end, usize::max);
    let elections = elections(replicas);
    let earlier = elections.partition_point(|position| *position < count);
    for (nth, position) in elections.into_iter().enumerate() {
        let is_recent = (earlier.saturating_sub(ELECTIONS_BEFORE)..earlier).contains(&nth);
        if is_recent || (first..last).contains(&position) {
            chosen.entry(position).or_insert(Reason::Election);
        }
    }
    chosen.retain(|position, _| citations.iter().all(|it| !it.changes.contains(position)));
    let mut ranked = Vec::from_iter(chosen);
    ranked.dyn_sort_by_key(|(position, reason)| (*reason, position.abs_diff(count)));
    let kept = ranked.into_iter().take(STEPS_MAX);
    Vec::from_iter(BTreeSet::from_iter(kept.map(|(position, _)| position)))
}

/// Returns the indexes at which replicas differ at a cited moment, and the first index that the cited
/// node has just removed. If there are none, returns the one that its step concerns.
fn disputed(replicas: &Replicas<'_>, citation: &Citation<'_>) -> Vec<u64> {
    let states = replicas.states_after(citation.count);
    let mut forks = BTreeSet::new();
    for (node, own) in &states {
        let others = states.range(..node).map(|(_, other)| other);
        forks.extend(others.filter_map(|other| own.log.fork(&other.log)));
    }
    let mut indexes = Vec::from_iter(forks.into_iter().rev().take(DISPUTES_MAX));
    // A removal becomes a violation only once the node goes on without the entries.
    let own = replicas.changes[..citation.count].iter().rev();
    let own = own.filter(|change| Some(change.node) == citation.node);
    let recent = own.filter(|change| change.removed.is_some() || change.entries().is_some());
    let removed = recent.take(2).find_map(|change| change.removed.as_ref());
    indexes.extend(removed.map(|range| range.start));
    if indexes.is_empty() {
        let own = citation
            .changes
            .iter()
            .find_map(|it| index_of(&replicas.changes[*it]));
        indexes.extend(citation.index_in_message().or(own));
    }
    indexes
}

fn index_of(change: &Change<'_>) -> Option<u64> {
    match change.source {
        Source::Read(reading) => reading.index.or(reading.commit),
        Source::Observed(_) if change.is_commit() => change.state.committed,
        Source::Observed(_) => change.entries().map(|range| range.end - 1),
    }
}

/// Returns the changes that first append and first commit each entry at `index`, and the most telling
/// one that removes an entry there. Changes after the first `count` matter only if entries compete.
fn fate_of(replicas: &Replicas<'_>, index: u64, count: usize) -> Vec<usize> {
    let (mut appends, mut commits) = (BTreeMap::new(), BTreeMap::new());
    let mut removals = Vec::new();
    for (position, change) in replicas.changes.iter().enumerate() {
        if (change.removed.as_ref()).is_some_and(|range| range.contains(&index)) {
            removals.push(position);
        }
        let label = change.state.log.label(index);
        if change.entries().is_some_and(|range| range.contains(&index)) {
            appends.entry(label).or_insert(position);
        }
        if change.is_commit() && change.state.committed >= Some(index) && label.is_some() {
            commits.entry(label).or_insert(position);
        }
    }
    let of_committed = (removals.iter().copied())
        .find(|position| commit_of_removed(replicas, *position, index).is_some());
    let latest = removals.iter().copied().rfind(|position| *position < count);
    let is_contested = appends.len() > 1;
    // If the entry was never overwritten, its later commit is only the normal course of things.
    commits.retain(|_, position| *position < count || of_committed.is_some());
    let all = appends.into_values().chain(commits.into_values());
    let all = all.chain(of_committed.or(latest));
    Vec::from_iter(all.filter(|position| *position < count || is_contested))
}

/// If a cited change is an election or a vote, returns the earlier votes of its term, and the restarts
/// of the nodes that cast them. Of the candidates' votes for themselves, only the cited node's matters,
/// and only if it votes again.
fn votes(replicas: &Replicas<'_>, citation: &Citation<'_>) -> Vec<usize> {
    let (changes, end) = (&replicas.changes, citation.start());
    let mut cited = citation.changes.iter().map(|position| &changes[*position]);
    let Some(cited) = cited.find(|it| it.is_election() || replicas.vote_in(it).is_some()) else {
        return vec![];
    };
    let mut chosen = Vec::new();
    for (position, change) in changes[..end].iter().enumerate() {
        let Some(vote) = replicas.vote_in(change) else {
            continue;
        };
        let votes_again = change.node == cited.node && !cited.is_election();
        if Some(vote.term) == cited.state.term && (vote.candidate != change.node || votes_again) {
            let is_restart =
                |it: &usize| changes[*it].node == change.node && changes[*it].is_restart();
            chosen.push(position);
            chosen.extend((position..end).rfind(is_restart));
        }
    }
    chosen
}
