//! The members of every Raft group of a cluster are those of its first one.

use super::{Members, Replica, replica::timed_out};
use crate::{
    mvcc::Store,
    pb::peer::change_members_request::{Add, Change, Update},
};
use squall_env::{Env, LocalInstant, timeout, timeout_at};
use std::{collections::BTreeMap, time::Duration};
use tonic::Status;

/// How often the leader of a group holds its members against those of the first one.
const CHECKED_EVERY: Duration = Duration::from_millis(500);

/// A member: its peer URLs, joined by commas, and whether it votes, or is to once it has caught up.
type Known = BTreeMap<u64, (String, bool)>;

/// The members as a node has applied them; `None` while they change.
fn known<E: Env>(replica: &Replica<E>) -> Option<Known> {
    let applying = replica.machine.applying();
    let membership = applying.membership.membership();
    let is_wanted =
        |store: &Store, id: &u64| store.members().get(id).is_some_and(|info| info.vote_wanted);
    let votes = |id: &u64| {
        membership.voter_ids().any(|voter| voter == *id) || is_wanted(&applying.store, id)
    };
    (membership.get_joint_config().len() == 1).then(|| {
        membership
            .nodes()
            .map(|(id, node)| (*id, (node.urls().to_string(), votes(id))))
            .collect()
    })
}

/// The next change that brings one closer to the other.
fn difference(mine: &Known, wanted: &Known) -> Option<Change> {
    let urls = |addr: &str| addr.split(',').map(str::to_string).collect();
    let missing = wanted.iter().find(|(id, _)| !mine.contains_key(id));
    if let Some((id, (addr, votes))) = missing {
        return Some(Change::Add(Add {
            id: *id,
            peer_urls: urls(addr),
            learner: !votes,
        }));
    }
    let changed = wanted.iter().find_map(|(id, wanted)| {
        mine.get(id)
            .filter(|mine| *mine != wanted)
            .map(|mine| (*id, mine, wanted))
    });
    if let Some((id, mine, wanted)) = changed {
        return Some(match mine.0 == wanted.0 {
            false => Change::Update(Update {
                id,
                peer_urls: urls(&wanted.0),
            }),
            true => Change::Promote(id),
        });
    }
    mine.keys()
        .find(|id| !wanted.contains_key(id))
        .map(|id| Change::Remove(*id))
}

impl<E: Env> Members<E> {
    fn difference(&self, first: &Replica<E>) -> Option<Change> {
        difference(&known(&self.replica)?, &known(first)?)
    }

    /// Whether every group has the members of the first one, as far as this node knows.
    pub(super) fn do_follow(&self) -> bool {
        self.followers.iter().all(|replica| {
            known(replica).is_some_and(|members| known(&self.replica) == Some(members))
        })
    }

    /// Waits until they do.
    pub(super) async fn all_follow(&self, deadline: LocalInstant) -> Result<(), Status> {
        let settled = async {
            while !self.do_follow() {
                E::sleep(CHECKED_EVERY / 10).await;
            }
        };
        timeout_at::<E, _>(deadline, settled)
            .await
            .map_err(|_| timed_out())
    }

    /// While Raft runs: where this node leads its group, makes the group's members those of the first one, one change after the other.
    pub(crate) async fn follow(self, first: Replica<E>) {
        while self.replica.runs() {
            E::sleep(CHECKED_EVERY).await;
            // What this node knows of the first group may be old, and is asked only where it matters.
            if self.replica.leads().is_none()
                || self.difference(&first).is_none()
                || first.read_barrier().await.is_err()
            {
                continue;
            }
            if let Some(change) = self.difference(&first) {
                // Refused or lost, it comes again.
                let _ = timeout::<E, _>(self.replica.patience, self.change_here(&change)).await;
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn one_change_after_the_other_makes_them_the_same() {
        let members = |all: &[(u64, &str, bool)]| -> Known {
            all.iter()
                .map(|(id, addr, votes)| (*id, (addr.to_string(), *votes)))
                .collect()
        };
        let wanted = members(&[(1, "a", true), (2, "b,c", true), (4, "d", false)]);
        let mut mine = members(&[(1, "a", true), (2, "b", false), (3, "x", true)]);
        let mut changes = 0;
        while let Some(change) = difference(&mine, &wanted) {
            changes += 1;
            match change {
                Change::Add(add) => {
                    _ = mine.insert(add.id, (add.peer_urls.join(","), !add.learner))
                }
                Change::Update(update) => {
                    mine.get_mut(&update.id).unwrap().0 = update.peer_urls.join(",")
                }
                Change::Promote(id) => mine.get_mut(&id).unwrap().1 = true,
                Change::Remove(id) => _ = mine.remove(&id),
            }
        }
        assert_eq!((mine, changes), (wanted, 4));
    }
}
