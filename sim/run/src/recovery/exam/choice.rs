//! Chooses the nodes that each trial cuts off.

use crate::faults::interpreter::Interpreter;
use squall_collections::DynSort;
use squall_history::{Entry, EntryKind, Loss, LossRun, NodeId, target_nodes};
use squall_scenario::RoleTolerance;
use std::collections::BTreeSet;

pub(super) struct Choice {
    pub(super) losses: Vec<Loss>,
    /// True if some nodes should tolerate a loss, but cannot be tested now.
    pub(super) is_incomplete: bool,
}

/// Nodes that can replace each other.
struct Peers {
    /// All of them, in order of their ids.
    all: Vec<NodeId>,
    /// The number that may be lost.
    spare: usize,
    leader: Option<NodeId>,
    /// Those that a cluster must not count on, such as a node with a damaged disk.
    absent: Vec<NodeId>,
    /// The others.
    followers: Vec<NodeId>,
    /// These nodes without a leader, if they claim to survive the loss of half or more of them.
    /// A minority's loss would not show that a tier has stopped using one of its nodes.
    as_tier: Option<Box<Peers>>,
}

impl Peers {
    fn claims_tolerance(&self) -> bool {
        self.spare > 0 || self.as_tier.is_some()
    }

    /// Returns the fewest losses among which each follower is needed at least once.
    fn losses(&self) -> Vec<Loss> {
        let count = self.spare.saturating_sub(self.absent.len());
        let (mut followers, mut losses) = (self.followers.clone(), Vec::new());
        if self.spare < self.absent.len().max(1) || followers.len() <= count {
            return losses;
        }
        let kept = followers.len() - count;
        for _ in 0..followers.len().div_ceil(kept) {
            let is_lost = |id: &NodeId| self.absent.contains(id) || followers[kept..].contains(id);
            let (lost, needed) = self.all.iter().copied().partition(is_lost);
            losses.push(Loss {
                lost,
                needed,
                leader: self.leader,
            });
            followers.rotate_left(kept);
        }
        losses
    }

    /// Adds the losses of a tier to [`Self::losses`]. They come last, because the loss of a leader
    /// could cure a follower.
    fn all_losses(&self) -> Vec<Loss> {
        let own = self.losses();
        let mut of_tier = Vec::from_iter(self.as_tier.iter().flat_map(|it| it.losses()));
        of_tier.retain(|loss| own.iter().all(|it| it.lost != loss.lost));
        [own, of_tier].concat()
    }

    /// Returns the loss that corresponds to one in another run, which may have had another leader.
    fn equivalent(&self, loss: &Loss) -> Option<Loss> {
        let mut all = [&loss.lost[..], &loss.needed[..]].concat();
        all.dyn_sort();
        let rename = |id: NodeId| match (self.leader, loss.leader) {
            (Some(own), Some(other)) if id == other => own,
            (Some(own), Some(other)) if id == own => other,
            _ => id,
        };
        let is_lost = |id: &NodeId| loss.lost.contains(&rename(*id));
        let (lost, needed) = self.all.iter().copied().partition(is_lost);
        (all == self.all).then_some(Loss {
            lost,
            needed,
            leader: self.leader,
        })
    }
}

/// Returns the nodes of each role, without those that have no vote. Returns `None` if the quorums
/// are uncertain, because a change of the membership may still be in progress.
pub(super) fn replica_sets(interpreter: &Interpreter) -> Option<Vec<Vec<NodeId>>> {
    let (context, membership) = (&interpreter.context, &interpreter.membership);
    let (plan, voters) = (&context.plan, membership.voters());
    let founders = membership.founders();
    let ids = founders.iter().map(|id| u64::from(id.0)).collect();
    let configurations = Vec::from_iter(context.recorder.configurations(&ids));
    let is_settled = |id: &NodeId| {
        let is_leaving = membership.state(*id).is_leaving;
        context
            .recorder
            .members()
            .is_some_and(|all| all.contains(id) != is_leaving)
    };
    if !matches!(&configurations[..], [only] if only.len() == 1)
        || (membership.is_changing() && !membership.started().iter().all(is_settled))
        || !voters.iter().all(|id| membership.started().contains(id))
    {
        return None;
    }
    let mut sets = Vec::from_iter(
        plan.roles(plan.nodes())
            .into_iter()
            .map(|group| group.nodes),
    );
    if sets.is_empty() {
        sets.push(membership.started());
    }
    for set in &mut sets {
        if set.iter().any(|id| voters.contains(id)) {
            set.retain(|id| voters.contains(id));
        }
    }
    let jobs = plan.jobs(plan.nodes());
    sets.retain(|set| set.len() > 1 && !jobs.contains(&set[0]));
    Some(sets)
}

/// Returns the most nodes that a trial cuts off among `size` peers, which were `initial` at the start.
/// A larger tolerance may only mean that the data survives, so it has trials of its own.
fn most_lost(size: usize, initial: usize) -> usize {
    match (size, initial) {
        // A control run has the initial nodes, so it cannot show what a remaining pair tolerates.
        (2, 2) => 1,
        _ => (size - 1) / 2,
    }
}

/// Returns the node that acknowledged the last write, if that is known.
fn last_writer(history: &[Entry]) -> Option<NodeId> {
    let (mut writes, mut last) = (BTreeSet::new(), None);
    for entry in history {
        match &entry.what {
            EntryKind::Invoke { op, ask, .. } if ask.is_plain_write() => _ = writes.insert(*op),
            EntryKind::Ok { op, .. } if writes.remove(op) => last = Some(*op),
            _ => {}
        }
    }
    target_nodes(history).get(&last?).copied()
}

fn is_running(interpreter: &Interpreter, id: NodeId) -> bool {
    let machine = &interpreter.context.machine;
    machine.is_running(machine.node(id))
}

/// Returns whether a cluster must not count on this node.
fn is_absent(interpreter: &Interpreter, id: NodeId) -> bool {
    !is_running(interpreter, id)
        || interpreter.damage.was_damaged(id)
        || interpreter.membership.is_starting(id)
}

impl Peers {
    fn of(interpreter: &Interpreter, all: Vec<NodeId>, leader: Option<NodeId>) -> Peers {
        let (plan, recorder) = (&interpreter.context.plan, &interpreter.context.recorder);
        let is_leader_reported = !plan.can_infer_leader() && recorder.leader().is_some();
        let leader = leader.filter(|id| all.contains(id));
        let others = all.iter().copied().filter(|id| Some(*id) != leader);
        let (absent, followers): (Vec<_>, Vec<_>) =
            others.partition(|id| is_absent(interpreter, *id));
        let RoleTolerance { role, tolerance } = plan.tolerance_of(all[0], plan.nodes());
        let initial = role.map_or(plan.nodes() as usize, |it| it.len());
        let spare = tolerance.of(all.len()).min(most_lost(all.len(), initial));
        let tolerated = tolerance.of(all.len()).min(all.len() - 1);
        // A pair that keeps its leader never needs the other node.
        let may_be_tier = all.len() == 2 || leader.is_none() || !is_leader_reported;
        let is_tier = may_be_tier && all.len() == initial && tolerated * 2 >= all.len();
        let as_tier = is_tier.then(|| {
            Box::new(Peers {
                all: all.clone(),
                spare: tolerated,
                leader: None,
                absent: absent.clone(),
                followers: followers.iter().copied().chain(leader).collect(),
                as_tier: None,
            })
        });
        Peers {
            all,
            spare,
            leader,
            absent,
            followers,
            as_tier,
        }
    }
}

/// The nodes among which the leadership can move.
pub(super) struct Ring {
    pub(super) all: Vec<NodeId>,
    /// Those that can take over.
    pub(super) candidates: Vec<NodeId>,
    /// The number that may be cut off, which is 0 unless all are present.
    pub(super) spare: usize,
    /// True if some could be cut off, were others not absent.
    pub(super) lacks_nodes: bool,
    pub(super) leader: NodeId,
}

impl Ring {
    /// Returns the one of the [`replica_sets`] that has `leader`, if any does.
    pub(super) fn of(
        interpreter: &Interpreter,
        sets: Vec<Vec<NodeId>>,
        leader: NodeId,
    ) -> Option<Ring> {
        let all = sets.into_iter().find(|set| set.contains(&leader))?;
        let peers = Peers::of(interpreter, all, Some(leader));
        let is_whole = peers.absent.is_empty() && !is_absent(interpreter, leader);
        Some(Ring {
            all: peers.all,
            candidates: peers.followers,
            spare: if is_whole { peers.spare } else { 0 },
            lacks_nodes: !is_whole && peers.spare > 0,
            leader,
        })
    }
}

/// Chooses the losses for trials that send writes, or else that `run_commands`.
pub(super) fn choose(interpreter: &Interpreter, run_commands: bool) -> Choice {
    let (context, membership) = (&interpreter.context, &interpreter.membership);
    let (plan, recorder) = (&context.plan, &context.recorder);
    let Some(sets) = replica_sets(interpreter) else {
        let is_due = |id: &NodeId| {
            let tolerance = plan.tolerance_of(*id, plan.nodes()).tolerance;
            tolerance.of(membership.started().len()) > 0
        };
        return Choice {
            losses: vec![],
            is_incomplete: membership.started().iter().any(is_due),
        };
    };
    // The last known leader may be down since, or may only have forwarded the writes.
    let leader = recorder.leader().or_else(|| recorder.inspect(last_writer));
    let leader = leader.filter(|id| !is_absent(interpreter, *id));
    let mut sets = Vec::from_iter(
        sets.into_iter()
            .map(|all| Peers::of(interpreter, all, leader)),
    );
    if let Some(LossRun::Control(loss)) = plan.loss_run() {
        // Without its faults, the plan may have other members.
        let same = sets.iter().find_map(|set| set.equivalent(loss));
        // A command may know only one node, whichever node leads.
        let has_moved = same.as_ref().is_some_and(|it| it.lost != loss.lost);
        let identical = (run_commands && has_moved).then(|| loss.clone());
        let same = same.or_else(|| sets.iter().flat_map(Peers::losses).next());
        return Choice {
            losses: same.into_iter().chain(identical).collect(),
            is_incomplete: false,
        };
    }
    sets.retain(Peers::claims_tolerance);
    let due = sets.len();
    sets.retain(|set| !set.all_losses().is_empty());
    // Roles may share a quorum or depend on each other, and a control run lacks no node of another.
    if !plan.roles(plan.nodes()).is_empty() {
        let mut missing = membership.members();
        missing.retain(|id| is_absent(interpreter, *id));
        sets.retain(|set| missing.iter().all(|id| set.all.contains(id)));
    }
    let mut losses = Vec::from_iter(sets.iter().flat_map(Peers::all_losses));
    // The recovery has already succeeded without the nodes that are down.
    losses.retain(|loss| loss.lost.iter().any(|id| is_running(interpreter, *id)));
    Choice {
        losses,
        is_incomplete: sets.len() < due,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns peers whose leader is n1, and whose last nodes are absent.
    fn peers(size: u32, spare: usize, absent: u32) -> Peers {
        Peers {
            all: Vec::from_iter((1..=size).map(NodeId)),
            spare,
            leader: Some(NodeId(1)),
            absent: Vec::from_iter((size - absent + 1..=size).map(NodeId)),
            followers: Vec::from_iter((2..=size - absent).rev().map(NodeId)),
            as_tier: None,
        }
    }

    #[test]
    fn each_follower_is_needed_once_and_the_first_one_first() {
        for (size, spare, absent, trials) in [
            (2, 0, 0, 0),
            (2, 1, 0, 0),
            (3, 0, 0, 0),
            (3, 1, 0, 2),
            (3, 1, 1, 1),
            (4, 1, 0, 2),
            (5, 2, 0, 2),
            (5, 2, 1, 2),
            (5, 1, 2, 0),
            (9, 4, 0, 2),
        ] {
            let peers = peers(size, spare, absent);
            let losses = peers.losses();
            assert_eq!(losses.len(), trials, "{size} {spare} {absent}");
            for loss in &losses {
                assert_eq!((loss.lost.len(), loss.needed[0]), (spare, NodeId(1)));
                assert!(peers.absent.iter().all(|id| loss.lost.contains(id)));
                assert!(losses[0].needed.contains(&peers.followers[0]));
                let is_needed = |id| losses.iter().any(|it| it.needed.contains(id));
                assert!(peers.followers.iter().all(is_needed));
            }
        }
    }

    #[test]
    fn each_node_of_a_tier_must_serve_alone_even_if_one_seems_to_lead() {
        for size in [2, 3] {
            let mut tier = peers(size, size as usize - 1, 0);
            tier.followers.extend(tier.leader.take());
            let mut peers = peers(size, 1, 0);
            peers.as_tier = Some(Box::new(tier));
            let losses = peers.all_losses();
            assert!(losses.starts_with(&peers.losses()));
            for id in &peers.all {
                assert!(losses.iter().any(|it| it.needed == [*id]), "{id} of {size}");
            }
        }
    }

    #[test]
    fn only_an_initial_pair_loses_half_of_its_nodes() {
        let sizes = [(2, 2), (2, 3), (3, 3), (4, 5), (5, 3)];
        let lost = sizes.map(|(size, initial)| most_lost(size, initial));
        assert_eq!(lost, [1, 0, 1, 1, 2]);
    }

    #[test]
    fn a_control_keeps_its_own_leader() {
        let [n1, n2, n3] = [1, 2, 3].map(NodeId);
        let loss = Loss {
            lost: vec![n1],
            needed: vec![n2, n3],
            leader: Some(n2),
        };
        assert_eq!(peers(3, 1, 0).equivalent(&loss).unwrap().lost, [n2]);
        assert_eq!(peers(5, 2, 0).equivalent(&loss), None);
    }
}
