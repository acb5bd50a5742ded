//! Derives the events that exist only in the runs whose plans name them.

use crate::record::{
    acknowledgements::Acknowledgements,
    events::{DerivedEvent, EventDeriver},
};
use squall_effect::Party;
use squall_history::{
    EntryKind, Event, NodeEvent, NodeId, Observation, Role,
    calls::{CallFilter, Callers},
};
use squall_scenario::Plan;
use std::collections::{BTreeMap, BTreeSet};

/// The occurrences of events that a history must have.
pub(crate) struct Listed {
    /// The events in `sometimes` that have not occurred yet.
    pending: BTreeSet<Event>,
    forbidden: BTreeSet<Event>,
}

impl Listed {
    pub(crate) fn of(plan: &Plan) -> Listed {
        Listed {
            pending: plan.sometimes.iter().copied().collect(),
            forbidden: plan.forbidden_events().collect(),
        }
    }

    /// Notes an occurrence of `event`, and returns whether to record it.
    pub(crate) fn take(&mut self, event: Event) -> bool {
        self.pending.remove(&event) | self.forbidden.contains(&event)
    }
}

/// The leaders at one instant.
#[derive(Clone, Copy)]
pub(crate) struct Leaders<'e> {
    /// The leader of the first group, which may be inferred.
    pub(crate) first: Option<NodeId>,
    /// The source of those that nodes have reported.
    pub(crate) reported: &'e EventDeriver,
}

pub(crate) struct Watched {
    plain: BTreeSet<Event>,
    of_nodes: BTreeMap<Event, NodeEvent>,
    listed: Listed,
    leaders: BTreeSet<NodeId>,
    /// The latest vote of each node, as its term and its candidate.
    votes: BTreeMap<NodeId, (u64, Option<NodeId>)>,
    /// For each node and each index of a membership that it has, whether it is a learner there.
    memberships: BTreeMap<NodeId, BTreeMap<u64, bool>>,
    /// The hosts that have each name of `as`.
    pub(super) names: BTreeMap<String, Vec<Party>>,
    /// This is set if the plan names an acknowledgement that not every run derives.
    pub(super) acknowledgements: Option<Acknowledgements>,
    last_group: u64,
    is_over: bool,
}

impl Watched {
    /// Returns `None` if the plan names no such event, and selects no nodes that only this knows.
    pub(crate) fn of(plan: &Plan) -> Option<Watched> {
        let named = BTreeSet::from_iter(plan.named_events());
        let plain = named.iter().map(|it| NodeEvent::base(*it));
        let plain = plain.filter(|it| it.is_watched() && !plan.declares(*it));
        let plain = BTreeSet::from_iter(plain);
        let of_nodes = named
            .iter()
            .filter_map(|it| Some((*it, NodeEvent::of(*it)?)));
        let of_nodes = BTreeMap::from_iter(of_nodes);
        let filters = named.iter().filter_map(|it| CallFilter::of(*it));
        let mut callers = filters
            .flat_map(|it| [it.on, it.receiving_role()])
            .flatten();
        let is_needed = callers.any(|it| {
            matches!(
                it,
                Callers::Learners | Callers::Named(_) | Callers::InGroup(_)
            )
        });
        let follows_operations = plain
            .iter()
            .chain(of_nodes.keys())
            .any(|event| event.is_acknowledgement());
        (is_needed || !plain.is_empty() || !of_nodes.is_empty()).then(|| Watched {
            plain,
            of_nodes,
            listed: Listed::of(plan),
            leaders: BTreeSet::new(),
            votes: BTreeMap::new(),
            memberships: BTreeMap::new(),
            names: BTreeMap::new(),
            acknowledgements: follows_operations.then(Acknowledgements::default),
            last_group: plan.last_group(),
            is_over: false,
        })
    }

    pub(crate) fn is_among(&self, on: Callers, node: NodeId, leaders: Leaders<'_>) -> bool {
        match on {
            Callers::Learners => {
                let latest = self
                    .memberships
                    .get(&node)
                    .and_then(BTreeMap::last_key_value);
                latest.is_some_and(|it| *it.1)
            }
            Callers::Named(name) => self
                .names
                .get(name)
                .is_some_and(|it| it.contains(&Party::Node(node))),
            Callers::InGroup(role) => role.includes(
                node,
                leaders.reported.leader_of(role.group(), self.last_group),
            ),
            _ => on.includes(node, || leaders.first),
        }
    }

    /// Follows an entry that causes no event.
    pub(crate) fn recall(&mut self, what: &EntryKind) {
        if let EntryKind::Node { node, saw } = what {
            self.observe(*node, saw);
        }
    }

    /// Adds to `events`, which the entry `what` or else the traffic has caused.
    pub(crate) fn extend(
        &mut self,
        what: Option<&EntryKind>,
        leaders: Leaders<'_>,
        events: &mut Vec<DerivedEvent>,
    ) {
        self.is_over |= matches!(what, Some(EntryKind::FinalReads));
        let inferred = events.iter().find(|it| it.event == Event::LeaderInferred);
        let mut found = inferred.map(|it| (Event::LeaderElected, it.subject));
        if let Some(EntryKind::Node { node, saw }) = what {
            let own = self.observe(*node, saw);
            found = own.map(|it| (it, Some(Party::Node(*node)))).or(found);
        }
        // Squall's own requests still append and commit entries after the load.
        let is_of_leader = |event| matches!(event, Event::LeaderElected | Event::LeaderDeposed);
        let found = found.filter(|(event, _)| !self.is_over || is_of_leader(*event));
        let mut added = Vec::from_iter(found.filter(|it| self.plain.contains(&it.0)));
        let acknowledgement = self.acknowledgements.as_mut().zip(what);
        let acknowledgement = acknowledgement.and_then(|(all, what)| all.observe(what));
        let acknowledgement = acknowledgement.filter(|_| !self.is_over);
        if let Some(success) = &acknowledgement {
            let named = success
                .events
                .iter()
                .filter(|event| self.plain.contains(*event));
            added.extend(named.map(|event| (*event, Some(Party::Client(success.client)))));
        }
        let server = acknowledgement.and_then(|success| success.server);
        let bases = events.iter().map(|it| (it.event, it.subject));
        for (base, subject) in Vec::from_iter(bases.chain(added.iter().copied())) {
            let subject = match subject {
                Some(Party::Client(_)) => server.map(Party::Node),
                other => other,
            };
            let is_selected = |it: &NodeEvent| {
                it.event == base
                    && matches!(subject, Some(Party::Node(node)) if self.is_among(it.on, node, leaders))
            };
            let selected = self.of_nodes.iter().filter(|it| is_selected(it.1));
            added.extend(selected.map(|it| (*it.0, subject)));
        }
        if self.is_over {
            added.retain(|(event, _)| self.listed.forbidden.contains(event));
        }
        events.extend(added.into_iter().map(|(event, subject)| DerivedEvent {
            event,
            subject,
            recorded: self.listed.take(event),
        }));
    }

    /// Follows an observation in the first replica group, and returns the step of consensus that it shows.
    fn observe(&mut self, node: NodeId, saw: &Observation) -> Option<Event> {
        let mut note = |index: &u64, is_learner| {
            let own = self.memberships.entry(node).or_default();
            own.insert(*index, is_learner);
        };
        match saw {
            Observation::Role {
                role: Role::Leader, ..
            } => {
                self.leaders.insert(node);
                return Some(Event::LeaderElected);
            }
            Observation::Role { .. } => {
                return self.leaders.remove(&node).then_some(Event::LeaderDeposed);
            }
            // `granted` means that a quorum has done so. The node may only have received a message from the winner.
            Observation::Vote {
                term,
                voted_for,
                granted,
            } => {
                let is_new =
                    self.votes.insert(node, (*term, *voted_for)) != Some((*term, *voted_for));
                let is_for_other = voted_for.is_some_and(|it| it != node);
                return (is_new && is_for_other && !granted).then_some(Event::VoteGranted);
            }
            Observation::Append { .. } => return Some(Event::EntryAppended),
            Observation::Commit { .. } => return Some(Event::EntryCommitted),
            Observation::Membership {
                index, learners, ..
            } => note(index, learners.contains(&node.0.into())),
            Observation::Members {
                index, learners, ..
            } => note(index, learners.contains(&node)),
            Observation::Truncate { after } => {
                let own = self.memberships.entry(node).or_default();
                own.retain(|index, _| Some(*index) <= *after);
            }
            Observation::Stopped => _ = self.leaders.remove(&node),
            // After a boot, the node reports the entries that survived again.
            Observation::Booted { .. } => _ = self.memberships.remove(&node),
            _ => {}
        }
        None
    }
}
