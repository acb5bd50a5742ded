//! Balances load across members and Raft groups.
//!
//! Every member replicates every group, so a member's load depends on the groups that it leads.
//! Load is measured in hash slots. Once leadership has been stable for a while, the busiest member
//! transfers the leadership of one group to the least busy member. After a membership change, the
//! leader of group 0 also rebalances slots across groups (see [`crate::mvcc`]).

use super::{Members, Shards, move_leader};
use crate::{
    pb::internal::{Command, SlotStep, command, slot_step::Step},
    slot::SLOTS,
};
use squall_collections::Collect;
use squall_env::Env;
use std::{collections::BTreeMap, time::Duration};

/// The interval at which a member checks the distribution of leadership.
const CHECK_INTERVAL: Duration = Duration::from_millis(500);

/// The number of consecutive checks that must show the same leaders before any leadership is
/// transferred.
const STABLE_CHECKS: usize = 6;

/// The time for which a member keeps its groups after it took one over from a leader that another
/// member could not reach. Balancing would probably undo that.
const PAUSE_AFTER_TAKEOVER: Duration = Duration::from_secs(60);

/// The id of a Raft group's leader, and the number of slots that the group owns.
type GroupLoad = (u64, usize);

/// Returns the next Raft group whose leadership should be transferred, and its new leader. Returns
/// `None` if no transfer would improve the balance. The result is deterministic, so members with
/// the same inputs agree on it.
fn next_transfer(groups: &[GroupLoad], voters: &[u64]) -> Option<(usize, u64)> {
    let mut loads: BTreeMap<u64, usize> = voters.iter().map(|voter| (*voter, 0)).collect_map();
    for (leader, slots) in groups {
        *loads.get_mut(leader)? += slots;
    }
    let least = voters.iter().copied().min_by_key(|voter| loads[voter])?;
    let busiest = voters
        .iter()
        .copied()
        .rev()
        .max_by_key(|voter| loads[voter])?;
    // Transfer only if that lowers the higher load, which guarantees termination.
    let gains = |(leader, slots): &GroupLoad| {
        *leader == busiest && *slots > 0 && loads[&least] + slots < loads[&busiest]
    };
    groups.iter().position(gains).map(|group| (group, least))
}

impl<E: Env> Shards<E> {
    /// Periodically balances Raft group leadership across members, and hash slots across groups.
    /// Runs until Raft stops.
    pub(crate) async fn run_balancer(self, transfer_timeout: Duration) {
        let (mut seen, mut stable) = (None, 0);
        let members = Members::of_node(&self);
        while self.first().is_running() {
            E::sleep(CHECK_INTERVAL).await;
            if self.first().leader_term().is_some() {
                self.rebalance_slots(&members).await;
            }
            let now = self.loads();
            stable = if now.is_some() && now == seen {
                stable + 1
            } else {
                0
            };
            seen = now;
            let mut groups = self.groups().iter();
            if stable < STABLE_CHECKS || groups.any(|it| it.took_over_within(PAUSE_AFTER_TAKEOVER))
            {
                continue;
            }
            let Some((group, to)) = seen
                .as_ref()
                .and_then(|(groups, voters)| next_transfer(groups, voters))
            else {
                continue;
            };
            let replica = &self.groups()[group];
            if replica.leader_term().is_some()
                && Members::of_group(replica.clone()).in_sync(to)
                && replica.has_space(to).await
            {
                // On failure, a later round tries again.
                let _ = move_leader(replica, to, transfer_timeout).await;
                stable = 0;
            }
        }
    }

    /// Returns the leader and slot count of each Raft group, and the ids of the cluster's voters.
    /// Returns `None` if a group has no leader or the membership is changing.
    fn loads(&self) -> Option<(Vec<GroupLoad>, Vec<u64>)> {
        let state = self.first().machine.state();
        let membership = state.membership.membership();
        let voters: Vec<u64> = membership.voter_ids().collect();
        let mut slots = vec![0; self.groups().len()];
        // Count group 0, which has the leases and members, as an average data group.
        slots[0] = usize::from(SLOTS) / self.data_groups().len();
        for slot in (0..SLOTS).map(crate::slot::Slot) {
            slots[state
                .store
                .owner(slot)
                .map_or_else(|| self.initial_owner(slot), |(group, _)| group)
                as usize] += 1;
        }
        let loads = self
            .groups()
            .iter()
            .zip(slots)
            .map(|(replica, slots)| Some((replica.leader()?, slots)));
        let is_settled = membership.get_joint_config().len() == 1;
        Some((loads.collect::<Option<_>>().filter(|_| is_settled)?, voters))
    }

    /// Proposes a slot rebalance if the membership has changed since the last rebalance and all
    /// Raft groups have adopted the new membership. Runs on the leader of group 0.
    async fn rebalance_slots(&self, members: &Members<E>) {
        let changed_at = {
            let state = self.first().machine.state();
            let changed_at = state.membership.log_id().as_ref().map_or(0, |id| id.index);
            (changed_at > state.store.rebalanced_at()).then_some(changed_at)
        };
        if let Some(changed_at) = changed_at.filter(|_| members.groups_match()) {
            let last = self.groups().len() as u64 - 1;
            let step = SlotStep {
                step: Step::Level.into(),
                to: last,
                members: changed_at,
                ..Default::default()
            };
            let command = Command {
                request: Some(command::Request::SlotStep(step)),
                ..Default::default()
            };
            // On failure, the next round tries again.
            let _ = self.first().replicate(command).await;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Transfers leadership repeatedly until no transfer improves the balance. Returns each group's
    /// leader and the number of transfers.
    fn settle(mut groups: Vec<GroupLoad>, voters: &[u64]) -> (Vec<u64>, usize) {
        let mut steps = 0;
        while let Some((group, to)) = next_transfer(&groups, voters) {
            assert_ne!(groups[group].0, to);
            groups[group].0 = to;
            steps += 1;
        }
        (groups.iter().map(|(leader, _)| *leader).collect(), steps)
    }

    #[test]
    fn balances_leadership_in_few_transfers() {
        let groups = |leaders: &[u64]| {
            leaders
                .iter()
                .map(|leader| (*leader, 21))
                .collect::<Vec<GroupLoad>>()
        };
        assert_eq!(
            settle(groups(&[1, 1, 1, 1]), &[1, 2, 3]),
            (vec![2, 3, 1, 1], 2)
        );
        // No transfer would help.
        assert_eq!(settle(groups(&[1, 2, 3, 3]), &[1, 2, 3]).1, 0);
        // A member was added.
        assert_eq!(
            settle(groups(&[1, 2, 3, 3]), &[1, 2, 3, 4]),
            (vec![1, 2, 4, 3], 1)
        );
        // One group has nearly all slots, so its leader should lead nothing else.
        let (leaders, _) = settle(vec![(1, 21), (1, 60), (1, 2), (1, 2)], &[1, 2, 3]);
        assert_eq!(
            leaders
                .iter()
                .filter(|leader| **leader == leaders[1])
                .count(),
            1,
            "{leaders:?}"
        );
        // A leader that is being removed is not a voter. Wait for its successor to be elected.
        assert_eq!(next_transfer(&groups(&[9, 1, 1, 1]), &[1, 2, 3]), None);
    }
}
