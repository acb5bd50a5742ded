//! Copies the membership of group 0 to the other Raft groups.

use super::{Members, Replica, move_leader, replica::timed_out};
use crate::{
    mvcc::Store,
    pb::peer::change_members_request::{Add, Change, Update},
};
use squall_env::{Env, LocalInstant, timeout, timeout_at};
use std::{collections::BTreeMap, time::Duration};
use tonic::Status;

/// The interval at which a group's leader compares its membership with group 0's.
const CHECK_INTERVAL: Duration = Duration::from_millis(500);

/// A map from each member's id to its comma-separated peer URLs and a flag. The flag is true if the
/// member is a voter or is waiting to be promoted to one.
type MemberMap = BTreeMap<u64, (String, bool)>;

/// Returns the membership that this replica has applied, or `None` while a joint-consensus
/// membership change is in progress.
fn applied_members<E: Env>(replica: &Replica<E>) -> Option<MemberMap> {
    let state = replica.machine.state();
    let membership = state.membership.membership();
    let is_wanted =
        |store: &Store, id: &u64| store.members().get(id).is_some_and(|info| info.vote_wanted);
    let votes =
        |id: &u64| membership.voter_ids().any(|voter| voter == *id) || is_wanted(&state.store, id);
    (membership.get_joint_config().len() == 1).then(|| {
        membership
            .nodes()
            .map(|(id, node)| (*id, (node.urls().to_string(), votes(id))))
            .collect()
    })
}

/// Returns the next change that brings `current` closer to `wanted`.
fn next_change(current: &MemberMap, wanted: &MemberMap) -> Option<Change> {
    let urls = |addr: &str| addr.split(',').map(str::to_string).collect();
    let missing = wanted.iter().find(|(id, _)| !current.contains_key(id));
    if let Some((id, (addr, votes))) = missing {
        return Some(Change::Add(Add {
            id: *id,
            peer_urls: urls(addr),
            learner: !votes,
        }));
    }
    let changed = wanted.iter().find_map(|(id, wanted)| {
        current
            .get(id)
            .filter(|current| *current != wanted)
            .map(|current| (*id, current, wanted))
    });
    if let Some((id, current, wanted)) = changed {
        return Some(if current.0 == wanted.0 {
            Change::Promote(id)
        } else {
            Change::Update(Update {
                id,
                peer_urls: urls(&wanted.0),
            })
        });
    }
    current
        .keys()
        .find(|id| !wanted.contains_key(id))
        .map(|id| Change::Remove(*id))
}

impl<E: Env> Members<E> {
    fn next_change(&self, first: &Replica<E>) -> Option<Change> {
        next_change(&applied_members(&self.replica)?, &applied_members(first)?)
    }

    /// Returns whether every group has group 0's membership, according to this node's applied
    /// state.
    pub(super) fn groups_match(&self) -> bool {
        self.data_groups.iter().all(|replica| {
            applied_members(replica)
                .is_some_and(|members| applied_members(&self.replica) == Some(members))
        })
    }

    /// Waits until every group has group 0's membership.
    pub(super) async fn wait_groups_match(&self, deadline: LocalInstant) -> Result<(), Status> {
        let settled = async {
            while !self.groups_match() {
                E::sleep(CHECK_INTERVAL / 10).await;
            }
        };
        timeout_at::<E, _>(deadline, settled)
            .await
            .map_err(|_| timed_out())
    }

    /// While this node leads the Raft group, changes the group's membership step by step to match
    /// that of group 0. Runs until Raft stops.
    pub(crate) async fn mirror_membership(self, first: Replica<E>) {
        while self.replica.is_running() {
            E::sleep(CHECK_INTERVAL).await;
            // A node that group 0 has removed no longer learns of its changes, so another must lead.
            if self.replica.leader_term().is_some()
                && applied_members(&first).is_some_and(|members| !members.contains_key(&first.id))
                && let Some(successor) = self.next_in_rotation()
            {
                // On failure, the next round tries again.
                let _ = move_leader(&self.replica, successor, self.replica.request_timeout).await;
            }
            // The local copy of group 0 may be stale. Pay for a read barrier only if there is a
            // difference.
            if self.replica.leader_term().is_none()
                || self.next_change(&first).is_none()
                || first.read_barrier().await.is_err()
            {
                continue;
            }
            if let Some(change) = self.next_change(&first) {
                // On failure, the next round tries again.
                let _ =
                    timeout::<E, _>(self.replica.request_timeout, self.change_as_leader(&change))
                        .await;
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn successive_changes_reach_the_wanted_membership() {
        let members = |all: &[(u64, &str, bool)]| -> MemberMap {
            all.iter()
                .map(|(id, addr, votes)| (*id, (addr.to_string(), *votes)))
                .collect()
        };
        let wanted = members(&[(1, "a", true), (2, "b,c", true), (4, "d", false)]);
        let mut current = members(&[(1, "a", true), (2, "b", false), (3, "x", true)]);
        let mut changes = 0;
        while let Some(change) = next_change(&current, &wanted) {
            changes += 1;
            match change {
                Change::Add(add) => {
                    _ = current.insert(add.id, (add.peer_urls.join(","), !add.learner))
                }
                Change::Update(update) => {
                    current.get_mut(&update.id).unwrap().0 = update.peer_urls.join(",")
                }
                Change::Promote(id) => current.get_mut(&id).unwrap().1 = true,
                Change::Remove(id) => _ = current.remove(&id),
            }
        }
        assert_eq!((current, changes), (wanted, 4));
    }
}
