//! Follows the leader of each further replica group, and the group of each shard that has moved.

use crate::service_events::KeyPlace;
use squall_history::{NodeId, Observation, Role};
use std::collections::BTreeMap;

/// The arrival of a shard at a group.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct Arrival {
    epoch: u64,
    group: u64,
}

#[derive(Default)]
pub(super) struct GroupLeaders {
    /// The winner of each group's latest election, if it still runs.
    leaders: BTreeMap<u64, NodeId>,
    /// The latest arrival of each shard. A replica that catches up also reports earlier ones.
    arrivals: BTreeMap<u64, Arrival>,
}

impl GroupLeaders {
    pub(super) fn observe(&mut self, node: NodeId, observation: &Observation) {
        match observation {
            Observation::Stopped => self.leaders.retain(|_, leader| *leader != node),
            &Observation::Group { group, ref saw } => match **saw {
                Observation::Role {
                    role: Role::Leader, ..
                } => _ = self.leaders.insert(group, node),
                Observation::Shard {
                    shard,
                    epoch,
                    here: true,
                    ..
                } => {
                    let arrival = Arrival { epoch, group };
                    let latest = self.arrivals.entry(shard).or_insert(arrival);
                    *latest = arrival.max(*latest);
                }
                _ => {}
            },
            _ => {}
        }
    }

    pub(super) fn leader(&self, group: u64) -> Option<NodeId> {
        self.leaders.get(&group).copied()
    }

    /// Returns the group that now has the key which was at `place` at the start of the run.
    pub(super) fn group_of(&self, place: KeyPlace) -> u64 {
        let arrival = self.arrivals.get(&place.shard);
        arrival.map_or(place.group, |arrival| arrival.group)
    }
}
