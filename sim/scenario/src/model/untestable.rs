//! Finds what a scenario requests, although none of its runs can test it.

use super::scenario::Scenario;
use crate::{faults, yaml::Node};

/// The name under which `liveness.stable_leader` is required.
const STABLE_LEADER: &str = "stable-leader";

/// The keys that request something only if the file has them, because their defaults adapt to the system.
#[derive(Clone, Debug, Default)]
pub(crate) struct Requested {
    swarm_kinds: bool,
    stable_leader: bool,
}

impl Requested {
    pub(crate) fn of(tree: &Node) -> Requested {
        let has = |section, key| {
            tree.get(section)
                .is_some_and(|node| node.get(key).is_some())
        };
        Requested {
            swarm_kinds: has("swarm", "kinds"),
            stable_leader: has("liveness", "stable_leader"),
        }
    }
}

/// Something that no run can test.
pub(crate) struct Untestable {
    /// The name by which `allow_untested` accepts it.
    pub(crate) name: &'static str,
    /// The reason, and the next step.
    pub(crate) reason: String,
}

impl Scenario {
    /// Returns the kinds in `swarm.kinds` that are never drawn, and a check of the leader that is skipped.
    pub(crate) fn untestable(&self) -> Vec<Untestable> {
        let mut all = self.undrawn_kinds();
        all.extend(self.why_leader_is_unchecked().map(|reason| Untestable {
            name: STABLE_LEADER,
            reason: reason.to_string(),
        }));
        all
    }

    fn undrawn_kinds(&self) -> Vec<Untestable> {
        let swarm = self
            .swarm
            .iter()
            .filter(|_| self.stated.requested.swarm_kinds);
        let named = swarm.flat_map(|swarm| &swarm.kinds.0);
        let undrawn = named.filter_map(|name| {
            let kind = faults::find(name.0)?;
            let is_selected = self.swarm_kinds().any(|other| other.name == kind.name);
            let reason = if is_selected {
                self.why_not_drawn(kind)?
            } else {
                "`families` leaves it out"
            };
            Some(Untestable {
                name: kind.name,
                reason: format!("{reason}. Remove it from `swarm.kinds`"),
            })
        });
        undrawn.collect()
    }

    fn why_leader_is_unchecked(&self) -> Option<&'static str> {
        if !self.stable_leader || !self.stated.requested.stable_leader {
            None
        } else if !self.profile().capabilities.leaders {
            Some("this system does not report leaders. Add `leadership` to its system file")
        } else if !self.cluster.has_timely_heartbeats() {
            Some(
                "heartbeats can be lost or late, so leaders may change without a fault. Remove \
                 `cluster.network.loss`, or raise `cluster.election_timeout`",
            )
        } else {
            None
        }
    }
}
