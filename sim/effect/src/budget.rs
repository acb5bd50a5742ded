//! The damage budget: limits destructive faults so that committed data survives and the cluster
//! can still make progress.
//!
//! ```text
//!   a membership change:   [[1..6]]  ──►  [[1..6], [1..7]]  ──►  [[1..7]]
//!   its quorum:            4 of 6         4 of 6 AND 4 of 7       4 of 7
//! ```
//!
//! In a joint configuration, a decision needs a quorum of *each* voter set (Ongaro's thesis,
//! section 4.3). The budget therefore applies to every set of every configuration that is or may
//! become active: the last applied one, and any later one in a node's log.
//!
//! A removal that has been requested but is not yet in any log is counted pessimistically: a
//! healthy node is assumed to leave, and a damaged one to stay.
//!
//! This module is pure. It uses only the nodes' observations and the damage done so far.

use squall_history::{BootData, NodeId, Observation};
use std::collections::{BTreeMap, BTreeSet};

/// A set of voters, identified by the member ids that the system under test uses. It may include
/// members that are not simulated nodes.
pub type Voters = BTreeSet<u64>;

/// A Raft configuration. A decision needs a quorum in each of its voter sets.
pub type Configuration = Vec<Voters>;

/// The number of nodes in a cluster or a role that may fail without losing data or service.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub enum Tolerance {
    /// Fewer than half, as with majority quorums.
    #[default]
    Minority,
    /// All but one, as with synchronous replication to every node.
    AllButOne,
    /// This many, whatever the number of nodes.
    Count(u32),
}

impl Tolerance {
    /// Returns how many of `nodes` nodes may fail.
    pub fn of(self, nodes: usize) -> usize {
        match self {
            Tolerance::Minority => nodes.saturating_sub(1) / 2,
            Tolerance::AllButOne => nodes.saturating_sub(1),
            Tolerance::Count(count) => nodes.min(count as usize),
        }
    }
}

/// Tracks the Raft membership configurations that nodes report, for each replica group.
#[derive(Default)]
pub struct Configurations(BTreeMap<u64, GroupState>);

#[derive(Default)]
struct GroupState {
    /// The log index of the last applied membership, and the union of its voter sets.
    applied: Option<(u64, Voters)>,
    /// The membership configurations in each node's log, by log index.
    logs: BTreeMap<NodeId, BTreeMap<u64, Configuration>>,
}

impl Configurations {
    /// Updates the tracked configurations with an observation from `node`.
    pub fn observe(&mut self, node: NodeId, observation: &Observation) {
        match observation {
            Observation::Group {
                group,
                saw: observation,
            } => self.0.entry(*group).or_default().observe(node, observation),
            // A boot affects all replica groups of the node.
            Observation::Booted { .. } => {
                self.0.entry(0).or_default();
                self.0
                    .values_mut()
                    .for_each(|group| group.observe(node, observation));
            }
            // Skip the most frequent observations, which never change the membership.
            Observation::Append { .. }
            | Observation::Synced { .. }
            | Observation::Commit { .. }
            | Observation::Apply { .. } => {}
            _ => self.0.entry(0).or_default().observe(node, observation),
        }
    }

    /// Returns the membership configurations that are or may become active in any replica group. If
    /// none has been reported, returns a single configuration of `initial_voters`.
    pub fn possible(&self, initial_voters: &Voters) -> BTreeSet<Configuration> {
        let all: BTreeSet<Configuration> = self
            .0
            .values()
            .flat_map(|group| group.possible(initial_voters))
            .collect();
        if all.is_empty() {
            [vec![initial_voters.clone()]].into()
        } else {
            all
        }
    }
}

impl GroupState {
    fn observe(&mut self, node: NodeId, observation: &Observation) {
        match observation {
            Observation::Membership { index, voters, .. } => {
                let sets = voters
                    .iter()
                    .map(|set| set.iter().copied().collect())
                    .collect();
                self.logs.entry(node).or_default().insert(*index, sets);
            }
            Observation::Truncate { after } => {
                let is_truncated = |index: &u64| after.is_none_or(|after| *index > after);
                self.logs
                    .entry(node)
                    .or_default()
                    .retain(|index, _| !is_truncated(index));
            }
            // After a boot, a node reports the entries that it recovers again. With its disk
            // intact, it cannot have lost applied ones.
            Observation::Booted {
                data: BootData::Empty,
                ..
            } => _ = self.logs.remove(&node),
            Observation::Booted {
                data: BootData::Kept,
                ..
            } => {
                let applied = self.applied.as_ref().map_or(0, |(index, _)| *index);
                self.logs
                    .entry(node)
                    .or_default()
                    .retain(|index, _| *index <= applied);
            }
            Observation::Members { index, voters, .. }
                if self.applied.as_ref().is_none_or(|(known, _)| index > known) =>
            {
                self.applied = Some((*index, voters.iter().map(|id| u64::from(id.0)).collect()));
                for log in self.logs.values_mut() {
                    log.retain(|i, _| i >= index);
                }
            }
            _ => {}
        }
    }

    fn possible(&self, initial_voters: &Voters) -> BTreeSet<Configuration> {
        let mut all: BTreeSet<Configuration> = BTreeSet::new();
        let from = match &self.applied {
            None => {
                all.insert(vec![initial_voters.clone()]);
                0
            }
            Some((index, voters)) => {
                let known = self
                    .logs
                    .values()
                    .filter_map(|log| log.get(index))
                    .cloned()
                    .collect::<BTreeSet<_>>();
                // If no log has the entry any more, only the union of its voter sets is known.
                all.extend(if known.is_empty() {
                    BTreeSet::from([vec![voters.clone()]])
                } else {
                    known
                });
                index + 1
            }
        };
        all.extend(
            self.logs
                .values()
                .flat_map(|log| log.range(from..).map(|(_, sets)| sets.clone())),
        );
        all
    }
}

/// A view of the cluster's membership and damage, used to decide whether another node may be
/// damaged or removed without losing a quorum: the nodes that a [`Tolerance`] leaves.
pub struct Budget<'b> {
    /// The Raft membership configurations that are or may become active.
    pub configurations: BTreeSet<Configuration>,
    /// The members that have permanently lost data.
    pub damaged: &'b Voters,
    /// The members whose removal has been requested.
    pub leaving: &'b Voters,
}

impl Budget<'_> {
    fn sets(&self) -> impl Iterator<Item = &Voters> {
        self.configurations.iter().flatten()
    }

    /// Returns whether this node's disk may be damaged, in addition to those that already are.
    ///
    /// The undamaged voters must remain a quorum of every voter set, so that each committed entry
    /// survives on one of them. Damaged learners count as damaged voters, because they may soon be
    /// promoted.
    pub fn allows_damage(&self, node: u64, tolerance: Tolerance) -> bool {
        let damaged = self.damaged.len() + usize::from(!self.damaged.contains(&node));
        self.sets().all(|set| {
            let staying = set.difference(self.leaving).count();
            damaged <= tolerance.of(staying)
        })
    }

    /// Returns whether this member may be removed from the cluster: either its disk is damaged, or
    /// every voter set keeps a quorum of undamaged members without it.
    pub fn allows_removal(&self, node: u64, tolerance: Tolerance) -> bool {
        self.damaged.contains(&node)
            || self.sets().all(|set| {
                let damaged = set.intersection(self.damaged).count();
                let healthy = set
                    .iter()
                    .filter(|id| {
                        **id != node && !self.leaving.contains(id) && !self.damaged.contains(id)
                    })
                    .count();
                damaged <= tolerance.of(damaged + healthy)
            })
    }

    /// Returns the number of voters, in addition to the damaged ones, that may stay down after all
    /// faults have ended without any voter set losing its quorum.
    pub fn spare_voters(&self, tolerance: Tolerance) -> usize {
        let spare_voters = |set: &Voters| {
            let damaged = set.intersection(self.damaged).count();
            tolerance.of(set.len()).saturating_sub(damaged)
        };
        self.sets().map(spare_voters).min().unwrap_or(0)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn set(ids: impl IntoIterator<Item = u64>) -> Voters {
        ids.into_iter().collect()
    }

    fn configurations_after(all: &[(u32, Observation)]) -> BTreeSet<Configuration> {
        let mut configurations = Configurations::default();
        all.iter()
            .for_each(|(node, observation)| configurations.observe(NodeId(*node), observation));
        configurations.possible(&set(1..=3))
    }

    fn entry(index: u64, sets: &[&[u64]]) -> Observation {
        Observation::Membership {
            index,
            voters: sets.iter().map(|s| s.to_vec()).collect(),
            learners: [].into(),
        }
    }

    fn applied(index: u64, voters: &[u32]) -> Observation {
        Observation::Members {
            index,
            voters: voters.iter().map(|id| NodeId(*id)).collect(),
            learners: [].into(),
        }
    }

    #[test]
    fn applied_and_later_configurations_count() {
        let joint: &[&[u64]] = &[&[1, 2, 3], &[1, 2, 3, 4]];
        let (old, both, new) = (
            vec![set(1..=3)],
            vec![set(1..=3), set(1..=4)],
            vec![set(1..=4)],
        );
        assert_eq!(
            configurations_after(&[]),
            BTreeSet::from([old.clone()]),
            "the initial voters"
        );
        let begun = vec![(1, entry(0, &[&[1, 2, 3]])), (1, applied(0, &[1, 2, 3]))];
        assert_eq!(configurations_after(&begun), BTreeSet::from([old.clone()]));
        let with = |more: &[(u32, Observation)]| configurations_after(&[&begun[..], more].concat());
        let appended = (2, entry(5, joint));
        assert_eq!(
            with(std::slice::from_ref(&appended)),
            BTreeSet::from([old.clone(), both.clone()]),
            "an appended configuration counts"
        );
        assert_eq!(
            with(&[
                appended.clone(),
                (2, Observation::Truncate { after: Some(4) })
            ]),
            BTreeSet::from([old.clone()]),
            "a truncated configuration does not count"
        );
        let boot = |data| {
            (
                2,
                Observation::Booted {
                    incarnation: 2,
                    data,
                },
            )
        };
        assert_eq!(
            with(&[appended.clone(), boot(BootData::Kept)]),
            BTreeSet::from([old]),
            "a boot discards unapplied configurations"
        );
        assert_eq!(
            with(&[appended.clone(), (3, applied(5, &[1, 2, 3, 4]))]),
            BTreeSet::from([both]),
            "both sets of an applied joint configuration count"
        );
        let done = [
            appended,
            (3, applied(5, &[1, 2, 3, 4])),
            (3, entry(6, &[&[1, 2, 3, 4]])),
            (3, applied(6, &[1, 2, 3, 4])),
        ];
        assert_eq!(with(&done), BTreeSet::from([new]), "the change is complete");
    }

    #[test]
    fn every_replica_group_counts() {
        let of_group = |group, observation| Observation::Group {
            group,
            saw: Box::new(observation),
        };
        let all = [
            (1, entry(0, &[&[1, 2, 3]])),
            (1, applied(0, &[1, 2, 3])),
            (2, of_group(1, entry(0, &[&[1, 2, 3]]))),
            (2, of_group(1, applied(0, &[1, 2, 3]))),
            (1, entry(5, &[&[1, 2]])),
            (1, applied(5, &[1, 2])),
        ];
        assert_eq!(
            configurations_after(&all),
            BTreeSet::from([vec![set(1..=2)], vec![set(1..=3)]]),
            "n3 still votes in the other group"
        );
    }

    /// Each row has the configurations, the damaged nodes, the leaving nodes, the node to test, and
    /// whether that node may be damaged and may be removed.
    #[test]
    fn damage_and_removal_must_leave_a_healthy_quorum() {
        let (six, joint) = (vec![set(1..=6)], vec![set(1..=6), set(1..=7)]);
        type Row<'r> = (&'r [Configuration], &'r [u64], &'r [u64], u64, bool, bool);
        #[rustfmt::skip]
        let rows: &[Row<'_>] = &[
            (std::slice::from_ref(&six), &[1, 2], &[], 3, false, true),
            (&[vec![set(1..=7)]], &[1, 2], &[], 3, true, true),
            // There are 7 voters, but a third damaged one would leave the first set without a
            // quorum.
            (std::slice::from_ref(&joint), &[1, 2], &[], 3, false, true),
            (&[six.clone(), joint.clone()], &[1], &[], 3, true, true),
            // A configuration counts even if it is not active yet.
            (&[vec![set(1..=7)], vec![set(1..=7), set(2..=7)]], &[3, 4], &[], 5, false, true),
            // Damaging a node again uses no more of the budget.
            (&[vec![set(1..=3)]], &[1], &[], 1, true, true),
            (&[vec![set(1..=3)]], &[1], &[], 2, false, false),
            // A leaving node does not count towards the quorum.
            (&[vec![set(1..=5)]], &[1], &[5], 2, false, true),
            (&[vec![set(1..=5)]], &[1, 2], &[5], 4, false, false),
            (&[vec![set(1..=5)]], &[], &[4, 5], 3, true, true),
        ];
        for (configurations, damaged, leaving, node, destroyed, leaves) in rows {
            let (damaged, leaving) = (set(damaged.iter().copied()), set(leaving.iter().copied()));
            let budget = Budget {
                configurations: configurations.iter().cloned().collect(),
                damaged: &damaged,
                leaving: &leaving,
            };
            let got = (
                budget.allows_damage(*node, Tolerance::Minority),
                budget.allows_removal(*node, Tolerance::Minority),
            );
            assert_eq!(
                got,
                (*destroyed, *leaves),
                "{configurations:?}, damaged {damaged:?}, leaving {leaving:?}: {node}"
            );
        }
    }

    #[test]
    fn smallest_voter_set_limits_dead_voters() {
        let dead = |configurations: &[Configuration], damaged: &[u64]| {
            let damaged = set(damaged.iter().copied());
            Budget {
                configurations: configurations.iter().cloned().collect(),
                damaged: &damaged,
                leaving: &set([]),
            }
            .spare_voters(Tolerance::Minority)
        };
        assert_eq!(dead(&[vec![set(1..=7)]], &[]), 3);
        assert_eq!(dead(&[vec![set(1..=6), set(1..=7)]], &[]), 2);
        assert_eq!(
            dead(&[vec![set(1..=6), set(1..=7)]], &[7]),
            2,
            "the damaged node is only in the larger set"
        );
        assert_eq!(dead(&[vec![set(1..=3)]], &[2]), 0);
    }
}
