//! Decides whether a scenario can refer to the leader, and whether its runs must infer one.

use crate::{
    faults,
    model::{ScheduledFault, Spec},
    target::Target,
};
use squall_history::{
    Event, NodeEvent,
    calls::{CallFilter, Callers},
};

impl Spec {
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

    /// Returns the words that the calibration has seen only the winners of elections print.
    pub fn leader_line(&self) -> Option<&str> {
        self.leader_line.as_deref()
    }

    /// Returns whether a winner is known at once, and not only from its later messages.
    pub(crate) fn sees_wins(&self) -> bool {
        self.profile.capabilities.leaders || self.leader_line.is_some()
    }

    /// Returns whether a run infers the leader, which it does only if something refers to it.
    pub fn infers_leader(&self) -> bool {
        let mut events = self.awaited_events().chain(self.sometimes.iter().copied());
        let has_target = |scheduled: &ScheduledFault| {
            faults::targets(&*scheduled.fault)
                .iter()
                .any(Target::needs_leader)
        };
        self.can_infer_leader()
            && (events.any(refers_to_leader) || self.faults.iter().any(has_target))
    }
}

fn refers_to_leader(event: Event) -> bool {
    let filter = CallFilter::of(event);
    let callers = filter.and_then(|filter| filter.on);
    let callers = callers.or(NodeEvent::of(event).map(|node_event| node_event.on));
    let is_role = |callers| matches!(callers, Some(Callers::Leader | Callers::Followers));
    is_role(callers)
        || is_role(filter.and_then(CallFilter::receiving_role))
        || [Event::LeaderChanged, Event::LeaderElected].contains(&NodeEvent::base(event))
}
