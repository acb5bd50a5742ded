//! Finds the moments that a witness cites among the changes of a log.

use super::replay::Replicas;
use squall_history::{Entry, EntryKind, NodeId, Notice, Observation, Party, SimTime};
use squall_judge::{Blame, Witness};

/// The part that a moment plays in a witness.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Part {
    /// The witness blames this step.
    GuiltyStep,
    /// This violation follows the guilty step.
    Damage,
    /// The witness blames no step, and the violation becomes certain here.
    Violation,
}

impl Part {
    pub(crate) fn name(self) -> &'static str {
        match self {
            Part::GuiltyStep => "Guilty step",
            Part::Damage => "Damage",
            Part::Violation => "Violation",
        }
    }
}

/// A moment that a witness cites.
pub(super) struct Citation<'w> {
    pub(super) part: Part,
    pub(super) at: SimTime,
    /// The number of changes up to and including this moment.
    pub(super) count: usize,
    /// The node that acts, if one does.
    pub(super) node: Option<NodeId>,
    /// The positions of its changes.
    pub(super) changes: Vec<usize>,
    /// The guilty step, if it changes no replica.
    pub(super) entry: Option<&'w Entry>,
    /// What the checker reports about it.
    pub(super) summary: Option<&'w str>,
}

impl<'w> Citation<'w> {
    /// Returns the moments that `witness` cites. The first is its guilty step, or else its violation.
    pub(super) fn all(replicas: &Replicas<'_>, witness: &'w Witness) -> Vec<Citation<'w>> {
        let Some(blame) = &witness.blame else {
            return vec![Citation::at_time(replicas, witness, Part::Violation)];
        };
        let mut all = vec![Citation::of_step(replicas, witness, blame)];
        if witness.at > all[0].at {
            all.push(Citation {
                // The guilty step has it.
                summary: None,
                ..Citation::at_time(replicas, witness, Part::Damage)
            });
        }
        let damage = blame.damage.iter();
        all.extend(damage.map(|damage| Citation::at_time(replicas, damage, Part::Damage)));
        all
    }

    /// Cites the changes that one of the witness's nodes makes at its time. A witness with operations
    /// cites these instead.
    fn at_time(replicas: &Replicas<'_>, witness: &'w Witness, part: Part) -> Citation<'w> {
        let is_cited = |position: &usize| {
            let change = &replicas.changes[*position];
            let is_of_process = matches!(
                change.observation(),
                Some(Observation::Booted { .. } | Observation::Stopped)
            );
            let is_named = witness.hosts.contains(&Party::Node(change.node));
            witness.ops.is_empty() && is_named && !is_of_process
        };
        let mut changes = Vec::from_iter(replicas.positions_at(witness.at).filter(is_cited));
        let node = changes.last().map(|last| replicas.changes[*last].node);
        changes.retain(|position| Some(replicas.changes[*position].node) == node);
        Citation {
            part,
            at: witness.at,
            count: replicas.count_until(witness.at),
            node,
            changes,
            entry: None,
            summary: Some(&witness.summary),
        }
    }

    fn of_step(replicas: &Replicas<'_>, witness: &'w Witness, blame: &'w Blame) -> Citation<'w> {
        let (changes, step) = (&replicas.changes, &blame.step);
        let is_own = |position: &usize| changes[*position].node == blame.node;
        let is_step = |position: &usize| {
            observation_of(step).is_some_and(|saw| changes[*position].observation() == Some(saw))
        };
        let position = replicas.positions_at(step.t).filter(is_own).find(is_step);
        // What is wrong with a restart shows once the node has reported its log.
        let position = position.map(|first| {
            let mut own = (first..changes.len()).filter(is_own);
            let recovered = own.find(|later| !changes[*later].state.is_recovering);
            recovered.unwrap_or(first)
        });
        Citation {
            part: Part::GuiltyStep,
            at: position.map_or(step.t, |position| changes[position].at),
            count: position.map_or(replicas.count_until(step.t), |position| position + 1),
            node: Some(blame.node),
            changes: Vec::from_iter(position),
            entry: position.is_none().then_some(step),
            summary: Some(&witness.summary),
        }
    }

    /// Returns the position of the first change that is not earlier than this moment.
    pub(super) fn start(&self) -> usize {
        self.changes.first().copied().unwrap_or(self.count)
    }

    /// Returns the index that the cited message is about.
    pub(super) fn index_in_message(&self) -> Option<u64> {
        let Notice::Sent { message, .. } = self.entry?.what.notice()? else {
            return None;
        };
        message.index()
    }
}

/// Returns the observation in `entry`, without its group.
pub(super) fn observation_of(entry: &Entry) -> Option<&Observation> {
    let EntryKind::Node { saw, .. } = &entry.what else {
        return None;
    };
    if let Observation::Group { saw, .. } = saw {
        return Some(saw);
    }
    Some(saw)
}

/// Returns the replica group in which `step` was made. A restart concerns all of them.
fn group_of(step: &Entry) -> Option<u64> {
    if let Some(Notice::Sent { group, .. }) = step.what.notice() {
        return Some(*group);
    }
    let EntryKind::Node { saw, .. } = &step.what else {
        return None;
    };
    if let Observation::Group { group, .. } = saw {
        return Some(*group);
    }
    (!matches!(saw, Observation::Booted { .. })).then_some(0)
}

/// Returns the one of `logs` in which `witness` cites a step.
pub(super) fn cited_log<'l, 'h>(
    logs: &[&'l Replicas<'h>],
    witness: &Witness,
) -> Option<&'l Replicas<'h>> {
    let mut all = logs.iter().copied();
    let blame = witness.blame.as_deref();
    if let Some(group) = blame.and_then(|blame| group_of(&blame.step)) {
        return all.find(|log| log.is_group(group));
    }
    let cited = all.find(|log| {
        Citation::at_time(log, witness, Part::Violation)
            .node
            .is_some()
    });
    cited.or(blame.and(logs.first().copied()))
}
