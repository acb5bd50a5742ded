//! Derives named events, such as `leader-changed`, from history entries.

use crate::{record::group_leaders::GroupLeaders, service_events::ServiceEvents};
use squall_collections::{Collect, Lookup, LookupSet};
use squall_effect::{Party, budget::Configurations};
use squall_history::{
    CheckStage, ClientId, DiskHealth, EntryKind, Event, EventSubject, Failure, NodeEvent, NodeId,
    Notice, Observation, OpId, ReplicaGroup, Role,
};
use std::collections::{BTreeMap, BTreeSet};

pub(crate) struct EventDeriver {
    /// The detector of the events that are specific to the service.
    service: Box<dyn ServiceEvents>,
    leader: Option<NodeId>,
    leaders: u64,
    groups: GroupLeaders,
    open_writes: LookupSet<OpId>,
    /// The log index and the members of the latest reported membership.
    members: Option<(u64, BTreeSet<NodeId>)>,
    voters: BTreeSet<NodeId>,
    /// The latest reported membership of each replica group other than the first.
    group_members: BTreeMap<u64, (u64, BTreeSet<NodeId>)>,
    configurations: Configurations,
    in_flight: Lookup<OpId, ClientId>,
    was_acknowledged: bool,
    pub(super) in_final_reads: bool,
    /// The events that a `never` has forbidden so far. Every occurrence of these is recorded.
    forbidden: BTreeSet<Event>,
    /// The indexes of the membership entries in each node's log.
    membership_indexes: BTreeMap<NodeId, BTreeSet<u64>>,
    /// For each shard that has moved between replica groups, its latest reported epoch and whether
    /// it has arrived at its new group.
    shards: BTreeMap<u64, (u64, bool)>,
}

/// An event derived from a history entry, the node or client that it concerns, and whether to
/// record it in the history.
pub(crate) struct DerivedEvent {
    pub(crate) event: Event,
    pub(crate) subject: Option<Party>,
    pub(crate) recorded: bool,
}

impl DerivedEvent {
    fn recorded(event: Event, subject: Option<Party>) -> DerivedEvent {
        DerivedEvent {
            event,
            subject,
            recorded: true,
        }
    }
}

impl EventDeriver {
    /// Creates an `EventDeriver` that detects the service-independent events itself, and uses
    /// `service` to detect the events that are specific to the service.
    pub(crate) fn new(service: Box<dyn ServiceEvents>) -> EventDeriver {
        EventDeriver {
            service,
            leader: None,
            leaders: 0,
            groups: GroupLeaders::default(),
            open_writes: LookupSet::default(),
            members: None,
            voters: BTreeSet::new(),
            group_members: BTreeMap::new(),
            configurations: Configurations::default(),
            in_flight: Lookup::default(),
            was_acknowledged: false,
            in_final_reads: false,
            forbidden: BTreeSet::new(),
            membership_indexes: BTreeMap::new(),
            shards: BTreeMap::new(),
        }
    }

    /// Returns the client that believes it holds the exclusive resource, such as a lock.
    pub(crate) fn holder(&self) -> Option<ClientId> {
        self.service.holder()
    }

    /// Returns the node that most recently became leader, if it is still running.
    pub(crate) fn leader(&self) -> Option<NodeId> {
        self.leader
    }

    /// Like [`Self::leader`], for any of the groups 0 to `last_group`.
    pub(crate) fn leader_of(&self, group: ReplicaGroup, last_group: u64) -> Option<NodeId> {
        let number = match group {
            ReplicaGroup::Number(number) => number,
            ReplicaGroup::OfKey(_) if last_group == 0 => 0,
            ReplicaGroup::OfKey(key) => self
                .groups
                .group_of(self.service.place_of(key, last_group)?),
        };
        match number {
            0 => self.leader,
            _ => self.groups.leader(number),
        }
    }

    /// Updates the state with a history entry, and returns the events that the entry implies.
    pub(crate) fn derive(&mut self, what: &EntryKind, link_is_cut: bool) -> Vec<DerivedEvent> {
        if let EntryKind::Node {
            node,
            saw: observation,
        } = what
        {
            self.configurations.observe(*node, observation);
            self.groups.observe(*node, observation);
            if let Observation::Group {
                group,
                saw: observation,
            } = observation
                && let Observation::Members {
                    index,
                    voters,
                    learners,
                } = &**observation
                && self
                    .group_members
                    .get(group)
                    .is_none_or(|(known, _)| index > known)
            {
                self.group_members.insert(
                    *group,
                    (*index, voters.iter().chain(learners).copied().collect()),
                );
            }
        }
        if let EntryKind::Never(limit) = what {
            self.forbidden.insert(limit.event);
        } else if let Some(Notice::Step(check)) = what.notice()
            && matches!(check.stage, CheckStage::Forbidden { .. })
        {
            self.forbidden.insert(check.event);
        }
        // The final reads exist only for the checkers, so only a forbidden event counts from then on.
        self.in_final_reads |= matches!(what, EntryKind::FinalReads);
        if self.in_final_reads {
            // Keep tracking the membership, because a change may complete this late.
            if let EntryKind::Node {
                saw:
                    Observation::Members {
                        index,
                        voters,
                        learners,
                    },
                ..
            } = what
            {
                self.update_members(*index, voters, learners);
            }
            let forbidden = self.forbidden_report(what);
            // The exam needs the leader.
            if let EntryKind::Node { node, saw } = what
                && matches!(
                    saw,
                    Observation::Role {
                        role: Role::Leader,
                        ..
                    }
                )
            {
                self.leader = Some(*node);
            }
            return Vec::from_iter(forbidden);
        }
        let client = match what {
            EntryKind::Invoke { op, client, .. } => {
                self.in_flight.insert(*op, *client);
                Some(*client)
            }
            EntryKind::Ok { op, .. } | EntryKind::Fail { op, .. } | EntryKind::Info { op, .. } => {
                self.in_flight.remove(op)
            }
            EntryKind::Heard { op, .. } => self.in_flight.get(op).copied(),
            _ => None,
        };
        let mut all = Vec::new();
        if let (EntryKind::Ok { op, .. }, Some(client)) = (what, client)
            && self.open_writes.contains(op)
        {
            let recorded = !std::mem::replace(&mut self.was_acknowledged, true)
                || self.forbidden.contains(&Event::WriteAcknowledged);
            all.push(DerivedEvent {
                event: Event::WriteAcknowledged,
                subject: Some(Party::Client(client)),
                recorded,
            });
        }
        if let EntryKind::Node {
            node,
            saw: observation,
        } = what
            && self.loses_membership(*node, observation)
        {
            all.push(DerivedEvent::recorded(
                Event::MembershipTruncated,
                Some(Party::Node(*node)),
            ));
        }
        // One report may show a promotion along with another change.
        for node in self.promoted(what) {
            let subject = Some(Party::Node(node));
            all.push(DerivedEvent::recorded(Event::MemberPromoted, subject));
        }
        let service = self.service.of(what, client).map(|event| (event, None));
        let general = self.general_event(what, link_is_cut);
        // An operation's entry yields at most one of the service's event and the general one, unless
        // the other is forbidden. Any other entry may yield both.
        let prefer = |first: Option<_>, second: Option<(Event, Option<NodeId>)>| {
            let is_kept =
                |(event, _): &(Event, _)| first.is_none() || self.forbidden.contains(event);
            [first, second.filter(is_kept)]
        };
        let found = match what {
            EntryKind::Invoke { .. } | EntryKind::Ok { .. } | EntryKind::Heard { .. } => {
                prefer(service, general)
            }
            EntryKind::Fail { .. } => prefer(general, service),
            _ => [general, service],
        };
        for (event, node) in found.into_iter().flatten() {
            let node = node.or(if let EntryKind::Node { node, .. } = what {
                Some(*node)
            } else {
                None
            });
            let subject = match event.subject() {
                Some(EventSubject::Node) => node.map(Party::Node),
                Some(EventSubject::Client) => client.map(Party::Client),
                None => None,
            };
            all.push(DerivedEvent::recorded(event, subject));
        }
        all
    }

    /// Returns the event that a node reports with `what`, if `never` lists it for any nodes.
    fn forbidden_report(&mut self, what: &EntryKind) -> Option<DerivedEvent> {
        let EntryKind::Node { node, saw } = what else {
            return None;
        };
        if self.forbidden.is_empty() {
            return None;
        }
        let event = match saw {
            Observation::Reached { .. } => self.service.of(what, None)?,
            Observation::Role { .. } => self.node_event(*node, saw)?,
            _ => return None,
        };
        let mut forbidden = self.forbidden.iter().copied().map(NodeEvent::base);
        let is_forbidden = forbidden.any(|other| other == event);
        is_forbidden.then(|| DerivedEvent::recorded(event, Some(Party::Node(*node))))
    }

    /// Returns the service-independent event that a history entry implies, if any, and the node
    /// that the event concerns.
    fn general_event(
        &mut self,
        what: &EntryKind,
        link_is_cut: bool,
    ) -> Option<(Event, Option<NodeId>)> {
        match what {
            EntryKind::Invoke { op, ask, .. } => {
                if ask.may_write() {
                    self.open_writes.insert(*op);
                }
                None
            }
            EntryKind::Ok { op, .. } => {
                let wrote = self.open_writes.remove(op);
                (wrote && link_is_cut).then_some((Event::WriteDuringPartition, None))
            }
            EntryKind::Heard { .. } => None,
            EntryKind::Fail { op, code, .. } => {
                let wrote = self.open_writes.remove(op);
                (wrote && &**code == Failure::NO_SPACE).then_some((Event::SpaceExceeded, None))
            }
            EntryKind::Info { .. } => Some((Event::OutcomeUnknown, None)),
            EntryKind::Node {
                saw:
                    Observation::Members {
                        index,
                        voters,
                        learners,
                    },
                ..
            } => self.update_members(*index, voters, learners),
            EntryKind::Node {
                node,
                saw: observation,
            } => self
                .node_event(*node, observation)
                .map(|event| (event, Some(*node))),
            EntryKind::Asks { .. }
            | EntryKind::Available { .. }
            | EntryKind::Never(_)
            | EntryKind::Notice(_)
            | EntryKind::Effect(_)
            | EntryKind::Event { .. }
            | EntryKind::Healed { .. }
            | EntryKind::Calm { .. }
            | EntryKind::FinalReads
            | EntryKind::End => None,
        }
    }

    /// Returns the known learners that are voters in `what`, if that reports a newer membership.
    fn promoted(&self, what: &EntryKind) -> Vec<NodeId> {
        let EntryKind::Node {
            saw: Observation::Members { index, voters, .. },
            ..
        } = what
        else {
            return vec![];
        };
        let older = self.members.iter().filter(|(known, _)| index > known);
        let learners = older.flat_map(|(_, members)| members.difference(&self.voters));
        learners.filter(|it| voters.contains(it)).copied().collect()
    }

    /// Returns whether this observation removes a membership entry from the node's log.
    fn loses_membership(&mut self, node: NodeId, observation: &Observation) -> bool {
        match observation {
            Observation::Membership { index, .. } => {
                _ = self
                    .membership_indexes
                    .entry(node)
                    .or_default()
                    .insert(*index)
            }
            // After a boot, the node reports the entries that survived again.
            Observation::Booted { .. } => _ = self.membership_indexes.remove(&node),
            Observation::Truncate { after } => {
                let from = after.map_or(0, |after| after + 1);
                return self
                    .membership_indexes
                    .get_mut(&node)
                    .is_some_and(|indexes| !indexes.split_off(&from).is_empty());
            }
            _ => {}
        }
        false
    }

    /// Returns the members of all replica groups, as last reported.
    pub(crate) fn members(&self) -> Option<BTreeSet<NodeId>> {
        let (_, members) = self.members.as_ref()?;
        Some(
            self.group_members
                .values()
                .flat_map(|(_, members)| members)
                .chain(members)
                .copied()
                .collect(),
        )
    }

    /// Returns the voters of the first replica group, as last reported.
    pub(crate) fn voters(&self) -> &BTreeSet<NodeId> {
        &self.voters
    }

    /// Returns the cluster's membership configurations (sets of voters) that are in effect now or
    /// may still take effect.
    pub(crate) fn configurations(&self) -> &Configurations {
        &self.configurations
    }

    /// Updates the tracked membership from a node's report. Several nodes report each membership,
    /// and only the first report counts.
    fn update_members(
        &mut self,
        index: u64,
        voters: &[NodeId],
        learners: &[NodeId],
    ) -> Option<(Event, Option<NodeId>)> {
        let now: BTreeSet<NodeId> = voters.iter().chain(learners).copied().collect_set();
        let Some((known, before)) = &self.members else {
            self.members = Some((index, now));
            self.voters = voters.iter().copied().collect();
            return None;
        };
        if index <= *known {
            return None;
        }
        let added = now
            .difference(before)
            .next()
            .map(|node| (Event::MemberAdded, Some(*node)));
        let event = added.or_else(|| {
            before
                .difference(&now)
                .next()
                .map(|node| (Event::MemberRemoved, Some(*node)))
        });
        self.members = Some((index, now));
        self.voters = voters.iter().copied().collect();
        event
    }

    fn node_event(&mut self, node: NodeId, observation: &Observation) -> Option<Event> {
        match observation {
            Observation::Booted { incarnation, .. } => {
                (*incarnation > 1).then_some(Event::NodeRestarted)
            }
            Observation::Stopped => {
                self.leader = self.leader.filter(|leader| *leader != node);
                None
            }
            Observation::Role {
                role: Role::Leader, ..
            } => {
                self.leader = Some(node);
                self.leaders += 1;
                (self.leaders > 1).then_some(Event::LeaderChanged)
            }
            // Every node is a candidate before the first leader exists. Triggers are not meant for
            // that initial election.
            Observation::Role {
                role: Role::Candidate,
                ..
            } => (self.leaders > 0).then_some(Event::ElectionStarted),
            Observation::Role {
                role: Role::Follower | Role::Learner,
                ..
            } => None,
            Observation::Membership { .. } => {
                (self.leader == Some(node)).then_some(Event::MembershipProposed)
            }
            Observation::Truncate { .. } => Some(Event::LogTruncated),
            Observation::Purge { .. } => Some(Event::LogPurged),
            Observation::SnapshotBuilt { .. } => Some(Event::SnapshotBuilt),
            Observation::SnapshotInstalled { .. } => Some(Event::SnapshotInstalled),
            Observation::Refused { .. } => Some(Event::NodeRefused),
            Observation::Failpoint { .. } => Some(Event::FailpointHit),
            Observation::Disk {
                disk: DiskHealth::Damaged,
            } => Some(Event::DiskDamaged),
            // Leadership events refer only to the first group.
            Observation::Group {
                saw: observation, ..
            } => match **observation {
                Observation::Role { .. } | Observation::Membership { .. } => None,
                _ => self.node_event(node, observation),
            },
            // Every replica reports a move, and only the first report counts.
            Observation::Shard {
                shard, epoch, here, ..
            } => {
                let known = self.shards.entry(*shard).or_default();
                let is_new = (*epoch, *here) > *known;
                *known = (*epoch, *here).max(*known);
                is_new.then_some(if *here {
                    Event::ShardMoved
                } else {
                    Event::ShardMoving
                })
            }
            Observation::Panicked { .. }
            | Observation::Lost { .. }
            | Observation::Vote { .. }
            | Observation::Append { .. }
            | Observation::Commit { .. }
            | Observation::Apply { .. }
            | Observation::Restored { .. }
            | Observation::Members { .. }
            | Observation::EffectiveMembership(_)
            | Observation::Synced { .. }
            | Observation::Forgot { .. }
            | Observation::ClockBound { .. }
            | Observation::Disk { .. }
            | Observation::Reached { .. }
            | Observation::State { .. }
            | Observation::Final { .. } => None,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::service_events::NoOp;

    #[test]
    fn tracks_membership_without_events_during_final_reads() {
        let mut deriver = EventDeriver::new(Box::new(NoOp));
        let members = |index, learners: &[u32]| EntryKind::Node {
            node: NodeId(1),
            saw: Observation::Members {
                index,
                voters: [NodeId(1)].into(),
                learners: learners.iter().copied().map(NodeId).collect(),
            },
        };
        deriver.derive(&members(1, &[]), false);
        deriver.derive(&EntryKind::FinalReads, false);
        assert!(
            deriver.derive(&members(2, &[2]), false).is_empty(),
            "no events are derived during the final reads"
        );
        assert_eq!(
            deriver.members(),
            Some(BTreeSet::from([NodeId(1), NodeId(2)]))
        );
    }
}
