//! Finds a check of the leader that a scenario requests, although none of its runs can make it.

use super::scenario::Scenario;

/// The name under which `liveness.stable_leader` is required.
pub(crate) const STABLE_LEADER: &str = "stable-leader";

impl Scenario {
    /// Returns the reason and the next step if the file has `stable_leader: true`, and runs skip that
    /// check. The default adapts to the system, so it requests nothing.
    pub(crate) fn why_leader_is_unchecked(&self) -> Option<&'static str> {
        if !self.stable_leader || !self.stated.has_stable_leader {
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
