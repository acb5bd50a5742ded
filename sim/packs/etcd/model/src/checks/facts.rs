//! The nodes' observations of a run, indexed for the checks of responses.
//!
//! In the built-in cluster, a node's member id is its node id.

use crate::checks::slack::Slack;
use crate::events::EXPIRY_LIMIT;
use crate::ops::{EntryKind, NodeId, Observation, OpId, Role, SimTime, View};
use squall_judge::time_until;
use std::{
    collections::{BTreeMap, BTreeSet},
    time::Duration,
};

#[derive(Default)]
pub(super) struct Facts {
    /// Whether the nodes are the built-in cluster, which alone reports its compactions.
    pub(super) is_built_in: bool,
    pub(super) is_sharded: bool,
    /// Whether a node reached an armed failpoint.
    pub(super) has_failpoints: bool,
    /// The time at which the faults ended.
    pub(super) healed: Option<SimTime>,
    /// The start of the final period without faults or leader changes.
    pub(super) calm_since: Option<SimTime>,
    /// The time by which a lease may outlive its TTL during faults, if the scenario limits it.
    pub(super) expiry_limit: Option<Duration>,
    pub(super) slack: Slack,
    /// The highest revision up to which a node has compacted.
    pub(super) compacted: u64,
    /// The time and the member id of each node's exit.
    pub(super) stops: Vec<(SimTime, u64)>,
    /// The time, member id, term and role of each change of a node's role.
    pub(super) roles: Vec<(SimTime, u64, u64, Role)>,
    /// The member ids of the nodes that were ever learners.
    pub(super) learners: BTreeSet<u64>,
    /// For each operation with an unknown outcome, the member id of its client's current node.
    pub(super) unknown_targets: BTreeMap<OpId, u64>,
    /// The member ids of the nodes in the last membership, if a node reported one.
    members: Option<BTreeSet<u64>>,
    /// The time and the size of each forward jump of a node's clock.
    leaps: Vec<(SimTime, Duration)>,
}

fn member_id(node: &NodeId) -> u64 {
    node.0.into()
}

impl Facts {
    pub(super) fn of(view: &View<'_>) -> Facts {
        let mut facts = Facts::default();
        let mut elected = SimTime(0);
        // The current node of each client, and the operation that it is performing.
        let mut clients: BTreeMap<_, (Option<u64>, Option<OpId>)> = BTreeMap::new();
        for (_, entry) in view.entries() {
            let (at, (node, observation)) = match &entry.what {
                EntryKind::Node { node, saw } => (entry.t, (member_id(node), saw)),
                EntryKind::Healed { .. } => {
                    facts.healed = Some(entry.t);
                    continue;
                }
                EntryKind::Asks { client, node } => {
                    clients.entry(*client).or_default().0 = Some(member_id(node));
                    continue;
                }
                EntryKind::Invoke { client, op, .. } => {
                    clients.entry(*client).or_default().1 = Some(*op);
                    continue;
                }
                EntryKind::Info { op, .. } => {
                    let client = clients.values().find(|(_, current)| *current == Some(*op));
                    let target = client.and_then(|(node, _)| Some((*op, (*node)?)));
                    facts.unknown_targets.extend(target);
                    continue;
                }
                _ => continue,
            };
            match observation {
                Observation::Forgot { before } => {
                    (facts.is_built_in, facts.compacted) = (true, facts.compacted.max(*before));
                }
                Observation::Group { .. } => facts.is_sharded = true,
                Observation::Failpoint { .. } => facts.has_failpoints = true,
                Observation::Stopped => facts.stops.push((at, node)),
                Observation::Role { term, role, .. } => {
                    facts.roles.push((at, node, *term, *role));
                    if *role == Role::Leader {
                        elected = at;
                    }
                }
                Observation::Members { learners, .. } => {
                    facts.learners.extend(learners.iter().map(member_id));
                }
                Observation::ClockBound {
                    leapt: leapt @ 1.., ..
                } => {
                    facts.leaps.push((at, Duration::from_nanos(*leapt)));
                }
                _ => {}
            }
        }
        facts.expiry_limit = time_until(EXPIRY_LIMIT, view.entries());
        facts.slack = Slack::of(view.entries());
        facts.calm_since = facts.healed.map(|healed| healed.max(elected));
        facts.members = view
            .members()
            .map(|(voters, learners)| voters.iter().chain(learners).map(member_id).collect());
        facts
    }

    /// Returns the time from `from` to `to`, plus the forward jumps of all clocks in that time.
    pub(super) fn max_elapsed(&self, from: SimTime, to: SimTime) -> Duration {
        let leaps = self.leaps.iter().filter(|(at, _)| (from..=to).contains(at));
        to.since(from) + leaps.map(|(_, size)| *size).sum::<Duration>()
    }

    /// Returns whether `member` became the leader before `from` and kept that role until `to`.
    pub(super) fn led_throughout(&self, member: u64, from: SimTime, to: SimTime) -> bool {
        let last = self
            .roles
            .iter()
            .rfind(|(at, id, ..)| *id == member && *at <= to);
        last.is_some_and(|(at, .., role)| {
            *at < from && *role == Role::Leader && !self.stopped_between(member, *at, to)
        })
    }

    /// Returns whether `member` exited between the two times.
    pub(super) fn stopped_between(&self, member: u64, from: SimTime, to: SimTime) -> bool {
        self.stops
            .iter()
            .any(|(at, id)| *id == member && (from..=to).contains(at))
    }

    /// Returns whether `member` has run since `from`, and is still in the cluster.
    pub(super) fn runs_since(&self, member: u64, from: SimTime) -> bool {
        !self.stopped_between(member, from, SimTime::MAX)
            && self
                .members
                .as_ref()
                .is_none_or(|all| all.contains(&member))
    }
}
