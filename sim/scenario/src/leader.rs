//! Decides whether a scenario can refer to the leader, and whether its runs must infer one.

use crate::{
    faults,
    model::{Scenario, ScheduledFault, When},
    target::Target,
};
use squall_history::{Event, calls::Callers};

impl Scenario {
    /// Returns whether targets such as `leader`, and the event `leader-changed`, work in this
    /// scenario. Either the nodes report their leader, or it can be inferred.
    pub fn can_target_leader(&self) -> bool {
        self.profile.capabilities.leaders || self.can_infer_leader()
    }

    /// Returns whether this is a cluster of binaries whose leader shows only in their traffic.
    pub fn can_infer_leader(&self) -> bool {
        self.profile.binary.is_some()
            && !self.profile.capabilities.leaders
            && self.cluster.nodes.0 != [1]
    }

    /// Returns whether a run infers the leader, which it does only if something refers to it.
    pub fn infers_leader(&self) -> bool {
        self.can_infer_leader()
            && (self.sometimes.contains(&Event::LeaderChanged)
                || self.faults.iter().any(refers_to_leader))
    }
}

fn refers_to_leader(entry: &ScheduledFault) -> bool {
    let callers = entry.when.call_filter().and_then(|filter| filter.on);
    matches!(callers, Some(Callers::Leader | Callers::Followers))
        || matches!(entry.when, When::On(trigger) if trigger.event == Event::LeaderChanged)
        || entry.fault.until() == Some(Event::LeaderChanged)
        || faults::targets(&*entry.fault)
            .iter()
            .any(Target::needs_leader)
}
