//! The members of a cluster share the work, also after one came or went.
//!
//! Every member has every Raft group: what it does is what it leads. So once nothing changed for a while, a member that leads more slots than
//! another hands a group over to it. And whenever the members have changed, the leader of group 0 has the slots spread over the groups anew
//! ([`crate::mvcc`] does).

use super::{Members, Shards, move_leader};
use crate::{
    pb::internal::{Command, SlotStep, command, slot_step::Step},
    slot::SLOTS,
};
use squall_env::Env;
use std::{collections::BTreeMap, time::Duration};

/// How often a member looks at what each one leads.
const CHECKED_EVERY: Duration = Duration::from_millis(500);

/// So many looks in a row must show the same leaders before one of them hands over.
const CALM: usize = 6;

/// Who leads a group, and how many slots the group has.
type Led = (u64, usize);

/// The group that its leader should hand over next, and to whom. Every member that knows the same says the same. `None`: nobody would gain.
fn next(groups: &[Led], voters: &[u64]) -> Option<(usize, u64)> {
    let mut loads: BTreeMap<u64, usize> = voters.iter().map(|voter| (*voter, 0)).collect();
    for (leader, slots) in groups {
        *loads.get_mut(leader)? += slots;
    }
    let least = voters.iter().copied().min_by_key(|voter| loads[voter])?;
    let most = voters
        .iter()
        .copied()
        .rev()
        .max_by_key(|voter| loads[voter])?;
    // Only what makes the greater load smaller: so this comes to an end.
    let gains = |(leader, slots): &Led| {
        *leader == most && *slots > 0 && loads[&least] + slots < loads[&most]
    };
    groups.iter().position(gains).map(|group| (group, least))
}

impl<E: Env> Shards<E> {
    /// While Raft runs.
    pub(crate) async fn keep_balanced(self, handover: Duration) {
        let (mut seen, mut calm) = (None, 0);
        let members = Members::of(&self);
        while self.first().runs() {
            E::sleep(CHECKED_EVERY).await;
            if self.first().leads().is_some() {
                self.level(&members).await;
            }
            let now = self.led();
            calm = if now.is_some() && now == seen {
                calm + 1
            } else {
                0
            };
            seen = now;
            if calm < CALM {
                continue;
            }
            let Some((group, to)) = seen
                .as_ref()
                .and_then(|(groups, voters)| next(groups, voters))
            else {
                continue;
            };
            let replica = &self.groups()[group];
            if replica.leads().is_some()
                && Members::alone(replica.clone()).in_sync(to)
                && replica.has_space(to).await
            {
                // Refused or lost, it comes again.
                let _ = move_leader(replica, to, handover).await;
                calm = 0;
            }
        }
    }

    /// Who leads each group and how many slots it has, and who votes. `None` where a group has no leader, or its members change.
    fn led(&self) -> Option<(Vec<Led>, Vec<u64>)> {
        let applying = self.first().machine.applying();
        let membership = applying.membership.membership();
        let voters: Vec<u64> = membership.voter_ids().collect();
        let mut slots = vec![0; self.groups().len()];
        // The group of the leases and the members has about as much to do as any other.
        slots[0] = usize::from(SLOTS) / self.with_keys().len();
        for slot in (0..SLOTS).map(crate::slot::Slot) {
            slots[applying
                .store
                .owner(slot)
                .map_or_else(|| self.first_owner(slot), |(group, _)| group)
                as usize] += 1;
        }
        let led = self
            .groups()
            .iter()
            .zip(slots)
            .map(|(replica, slots)| Some((replica.leader()?, slots)));
        let is_settled = membership.get_joint_config().len() == 1;
        Some((led.collect::<Option<_>>().filter(|_| is_settled)?, voters))
    }

    /// As the leader of group 0: has the slots spread anew, if the members have changed since that was done, and every group follows.
    async fn level(&self, members: &Members<E>) {
        let changed_at = {
            let applying = self.first().machine.applying();
            let changed_at = applying
                .membership
                .log_id()
                .as_ref()
                .map_or(0, |id| id.index);
            (changed_at > applying.store.leveled()).then_some(changed_at)
        };
        if let Some(changed_at) = changed_at.filter(|_| members.do_follow()) {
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
            // Refused or lost, it comes again.
            let _ = self.first().replicate(command).await;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Hands over until nobody gains, and answers who leads what then.
    fn settle(mut groups: Vec<Led>, voters: &[u64]) -> (Vec<u64>, usize) {
        let mut steps = 0;
        while let Some((group, to)) = next(&groups, voters) {
            assert_ne!(groups[group].0, to);
            groups[group].0 = to;
            steps += 1;
        }
        (groups.iter().map(|(leader, _)| *leader).collect(), steps)
    }

    #[test]
    fn each_member_leads_as_much_as_any_other_after_few_steps() {
        let groups = |leaders: &[u64]| {
            leaders
                .iter()
                .map(|leader| (*leader, 21))
                .collect::<Vec<Led>>()
        };
        assert_eq!(
            settle(groups(&[1, 1, 1, 1]), &[1, 2, 3]),
            (vec![2, 3, 1, 1], 2)
        );
        // Nobody gains, so nobody hands over.
        assert_eq!(settle(groups(&[1, 2, 3, 3]), &[1, 2, 3]).1, 0);
        // A member came.
        assert_eq!(
            settle(groups(&[1, 2, 3, 3]), &[1, 2, 3, 4]),
            (vec![1, 2, 4, 3], 1)
        );
        // One group has nearly everything: its leader leads nothing else.
        let (leaders, _) = settle(vec![(1, 21), (1, 60), (1, 2), (1, 2)], &[1, 2, 3]);
        assert_eq!(
            leaders
                .iter()
                .filter(|leader| **leader == leaders[1])
                .count(),
            1,
            "{leaders:?}"
        );
        // A leader that is on its way out votes no more: whoever follows it is elected.
        assert_eq!(next(&groups(&[9, 1, 1, 1]), &[1, 2, 3]), None);
    }
}
