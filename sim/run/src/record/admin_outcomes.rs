//! Decides whether an admin request had an effect, if its node does not confirm that.
//!
//! A node may make a change, and then die or report an error. The event that the request causes is
//! therefore the evidence. A successful response implies that event, and is all that a system without
//! such events offers.

use super::events::DerivedEvent;
use squall_effect::{Admin, Party};
use squall_history::{Effect, EntryKind, Event, NodeId, Observation};
use std::collections::BTreeMap;

/// The number of a request among those of its run.
#[derive(Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct RequestId(u64);

/// The evidence that a request has had its effect.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Sign {
    /// An event that only such a request causes, so that it counts at any later time.
    Exclusive(Event, Option<NodeId>),
    /// An event that also has other causes, so that it counts only while the request is served.
    Shared(Event, NodeId),
    /// This node reports a compaction while it serves the request.
    Compaction(NodeId),
}

impl Sign {
    fn of(request: &Admin, receiver: NodeId) -> Sign {
        match *request {
            Admin::TransferLeader { to } => Sign::Shared(Event::LeaderChanged, to),
            Admin::Compact { .. } => Sign::Compaction(receiver),
            Admin::Snapshot | Admin::Defragment => Sign::Shared(Event::SnapshotBuilt, receiver),
            Admin::AddMember { node } | Admin::AddLearner { node } => {
                Sign::Exclusive(Event::MemberAdded, Some(node))
            }
            Admin::Promote { node } => Sign::Exclusive(Event::MemberPromoted, Some(node)),
            Admin::RemoveMember { node } => Sign::Exclusive(Event::MemberRemoved, Some(node)),
            Admin::MoveShard { .. } => Sign::Exclusive(Event::ShardMoving, None),
        }
    }

    fn is_in(self, what: &EntryKind, events: &[DerivedEvent]) -> bool {
        let has = |event: Event, node: Option<NodeId>| {
            let subject = node.map(Party::Node);
            (events.iter()).any(|derived| derived.event == event && derived.subject == subject)
        };
        match self {
            Sign::Exclusive(event, node) => has(event, node),
            Sign::Shared(event, node) => has(event, Some(node)),
            Sign::Compaction(receiver) => matches!(
                what,
                EntryKind::Node { node, saw: Observation::Forgot { .. } } if *node == receiver
            ),
        }
    }
}

/// A request whose effect is not in the history.
struct Request {
    receiver: NodeId,
    sign: Sign,
    /// The entry that records its effect.
    applied: Effect,
    /// True until it has failed, or its node has stopped.
    is_served: bool,
    has_happened: bool,
}

/// The admin requests of a run that have not been seen to succeed.
#[derive(Default)]
pub(crate) struct AdminOutcomes {
    open: BTreeMap<RequestId, Request>,
    next: RequestId,
}

impl AdminOutcomes {
    /// Follows a request to `receiver`. `applied` is the entry that would record its effect.
    pub(crate) fn begin(
        &mut self,
        receiver: NodeId,
        request: &Admin,
        applied: Effect,
    ) -> RequestId {
        let sign = Sign::of(request, receiver);
        // The new request is the likelier cause of a later event.
        self.open
            .retain(|_, earlier| earlier.is_served || earlier.sign != sign);
        let id = self.next;
        self.next.0 += 1;
        let request = Request {
            receiver,
            sign,
            applied,
            is_served: true,
            has_happened: false,
        };
        self.open.insert(id, request);
        id
    }

    /// Follows the response to a request, and returns whether the request has had its effect so far.
    /// If it has, the caller must record that.
    pub(crate) fn respond(&mut self, id: RequestId, is_success: bool) -> bool {
        let Some(request) = self.open.get_mut(&id) else {
            return is_success;
        };
        request.is_served = false;
        let is_applied = is_success || request.has_happened;
        if is_applied {
            self.open.remove(&id);
        }
        is_applied
    }

    /// Follows an entry and its events. Returns the effects that no response will confirm.
    pub(super) fn observe(&mut self, what: &EntryKind, events: &[DerivedEvent]) -> Vec<Effect> {
        if self.open.is_empty() {
            return vec![];
        }
        let is_cause = |request: &&mut Request| {
            let may_happen = request.is_served || matches!(request.sign, Sign::Exclusive(..));
            may_happen && !request.has_happened && request.sign.is_in(what, events)
        };
        if let Some(cause) = self.open.values_mut().find(is_cause) {
            cause.has_happened = true;
        }
        if let EntryKind::Node {
            node,
            saw: Observation::Stopped | Observation::Refused { .. } | Observation::Panicked { .. },
        } = what
        {
            for request in self.open.values_mut() {
                request.is_served &= request.receiver != *node;
            }
        }
        self.take(|request| request.has_happened && !request.is_served)
    }

    /// Returns the effects of the requests that still have no response at the end of a run.
    pub(super) fn finish(&mut self) -> Vec<Effect> {
        self.take(|request| request.has_happened)
    }

    fn take(&mut self, is_due: fn(&Request) -> bool) -> Vec<Effect> {
        let due = self.open.extract_if(.., |_, request| is_due(request));
        due.map(|(_, request)| request.applied).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use squall_history::{EffectChange, EffectResult, FaultRef};

    const RECEIVER: NodeId = NodeId(1);
    const OTHER: NodeId = NodeId(2);

    /// Returns the number of times that `request` is recorded as applied after these steps.
    fn applied(request: &Admin, event: Option<(Event, Option<NodeId>)>, steps: &str) -> usize {
        let effect = Effect {
            fault: FaultRef::from_planned_id("admin-1"),
            on: vec![],
            change: EffectChange::Nothing,
            result: EffectResult::Applied,
        };
        let mut outcomes = AdminOutcomes::default();
        let id = outcomes.begin(RECEIVER, request, effect);
        let events = Vec::from_iter(event.map(|(event, node)| DerivedEvent {
            event,
            subject: node.map(Party::Node),
            recorded: true,
        }));
        let report = |saw| EntryKind::Node {
            node: RECEIVER,
            saw,
        };
        let compaction = report(Observation::Forgot { before: 1 });
        let perform = |step| match step {
            "event" => outcomes.observe(&compaction, &events).len(),
            "stop" => outcomes.observe(&report(Observation::Stopped), &[]).len(),
            "end" => outcomes.finish().len(),
            response => outcomes.respond(id, response == "ok").into(),
        };
        steps.split(' ').chain(["end"]).map(perform).sum()
    }

    #[test]
    fn each_request_is_applied_once_if_its_event_occurs() {
        let node = OTHER;
        let any_shard = Admin::MoveShard {
            key: None,
            to: None,
            seed: 0,
        };
        let of = |event, node| Some((event, Some(node)));
        for (request, event, counts_later) in [
            (
                Admin::AddMember { node },
                of(Event::MemberAdded, node),
                true,
            ),
            (
                Admin::AddLearner { node },
                of(Event::MemberAdded, node),
                true,
            ),
            (
                Admin::Promote { node },
                of(Event::MemberPromoted, node),
                true,
            ),
            (
                Admin::RemoveMember { node },
                of(Event::MemberRemoved, node),
                true,
            ),
            (any_shard, Some((Event::ShardMoving, None)), true),
            (
                Admin::TransferLeader { to: node },
                of(Event::LeaderChanged, node),
                false,
            ),
            (Admin::Snapshot, of(Event::SnapshotBuilt, RECEIVER), false),
            (Admin::Defragment, of(Event::SnapshotBuilt, RECEIVER), false),
            (Admin::Compact { keep: 0 }, None, false),
        ] {
            for (steps, is_applied) in [
                ("event ok event", true),
                ("event error event", true),
                ("event stop", true),
                ("event", true),
                ("error", false),
                ("stop", false),
                ("error event", counts_later),
                ("stop event", counts_later),
            ] {
                let count = applied(&request, event, steps);
                assert_eq!(count, usize::from(is_applied), "{request}: {steps}");
            }
        }
    }

    #[test]
    fn an_event_about_another_node_does_not_count() {
        let event = Some((Event::MemberRemoved, Some(RECEIVER)));
        let request = Admin::RemoveMember { node: OTHER };
        assert_eq!(applied(&request, event, "event error"), 0);
    }
}
