//! Finds the periods in which a quorum is connected, healthy and undisturbed, and records them for
//! the `quorum-writes` checker.
//!
//! Nodes outside the quorum may be dead, paused, partitioned or out of space, or refuse connections.
//! Shards may move. There is no such
//! period while something is merely degraded, such as a lossy link: a majority-based protocol may
//! keep a slow leader. A limited bandwidth or a slow disk is healthy if it can carry the load, but the
//! quorum then gets the time to send all data to a member that has none.
//!
//! A fault on messages counts as a cut of each link on which it has selected one, until it ends or
//! has selected its last. No period begins while that leaves a possible leader without a majority,
//! because the messages that still pass may keep it in office.

mod exemptions;

use crate::{
    context::RunContext,
    faults::{damage::Damage, overlap::Firing},
    membership::Membership,
    recovery::load_meter::{LoadMeter, were_clients_congested},
};
use exemptions::{Exemption, Exemptions};
use squall_effect::{
    Admin, ClockChange, Degradation, DiskChange, Effect, LinkChange, Party, budget::Voters,
};
use squall_history::{ClientId, EffectResult, EntryKind, FaultRef, Link, NodeId, Notice, SimTime};
use squall_judge::{QUORUM_CONNECTED, QUORUM_DISTURBED, QUORUM_DUE, QUORUM_INTERVAL};
use squall_scenario::{Capacity, RoleTolerance};
use std::{
    collections::BTreeSet,
    ops::Range,
    sync::{
        Arc, Mutex, MutexGuard,
        atomic::{AtomicBool, Ordering::Relaxed},
    },
    time::Duration,
};

/// The faults that are currently active. A vector may hold the same item several times, because
/// faults can overlap.
#[derive(Default)]
struct ActiveFaults {
    /// The number of effects applied so far.
    changes: u64,
    cuts: Vec<Link>,
    /// The links that faults on messages affect, each with a flag that is set once its fault is over.
    filtered: Vec<(Link, Arc<AtomicBool>)>,
    /// The paused nodes and clients, each with the boot count of its process. The boot count is
    /// needed because a pause does not carry over to a restarted process.
    paused: Vec<(Party, Option<u32>)>,
    full: Vec<NodeId>,
    refusing: Vec<NodeId>,
    drifting: BTreeSet<Party>,
    /// The bandwidth limits, in bytes per second.
    limits: Vec<u64>,
    /// The slow disks, each with the longest time that a fault adds to a sync.
    slow: Vec<(NodeId, Duration)>,
    /// The number of active faults that degrade a link, a disk or a process and are not tracked by
    /// another field.
    degraded: i64,
    /// The end of each fault on single processes or threads, with its firing if it can end early.
    disturbances: Vec<(Option<Firing>, SimTime)>,
    exemptions: Exemptions,
}

fn remove_one<T: PartialEq>(from: &mut Vec<T>, item: &T) {
    if let Some(index) = from.iter().position(|other| other == item) {
        from.swap_remove(index);
    }
}

/// A snapshot of a cluster that has a healthy quorum. A healthy period lasts for as long as
/// successive snapshots are equal.
#[derive(PartialEq)]
struct Snapshot {
    changes: u64,
    filtered: Vec<Link>,
    incarnations: Vec<Option<u32>>,
    voters: Voters,
    quorum: Vec<NodeId>,
}

/// A tracker of active faults, which records the periods with a healthy quorum.
#[derive(Default)]
pub(crate) struct QuorumMonitor(Mutex<ActiveFaults>);

impl QuorumMonitor {
    fn faults(&self) -> MutexGuard<'_, ActiveFaults> {
        self.0.lock().expect("this mutex is never poisoned")
    }

    /// Records a fault on one process, which degrades its node during `period`.
    pub(crate) fn disturb(&self, fault: &FaultRef, firing: Option<Firing>, period: Range<SimTime>) {
        let mut faults = self.faults();
        faults.exemptions.begin(Exemption::Disturbed, fault);
        faults.changes += 1;
        faults.disturbances.retain(|it| it.1 >= period.start);
        faults.disturbances.push((firing, period.end));
    }

    /// Records that `firing` has ended early, if it is a fault on one process.
    pub(crate) fn end_disturbance(&self, firing: Firing) {
        let mut faults = self.faults();
        if let Some(index) = (faults.disturbances.iter()).position(|it| it.0 == Some(firing)) {
            faults.changes += 1;
            faults.disturbances.swap_remove(index);
        }
    }

    /// Records that a fault on messages affects `link` until it `is_over`.
    pub(crate) fn filter_link(&self, fault: &FaultRef, link: Link, is_over: Arc<AtomicBool>) {
        let mut faults = self.faults();
        faults.exemptions.begin(Exemption::Messages, fault);
        faults.exemptions.begin(Exemption::NoQuorum, fault);
        faults.changes += 1;
        faults
            .filtered
            .retain(|(_, is_over)| !is_over.load(Relaxed));
        faults.filtered.push((link, is_over));
    }

    /// Updates the active faults after an effect has been applied. `result` is `None` if the
    /// effect's result is not known yet.
    pub(crate) fn applied(
        &self,
        context: &RunContext,
        fault: &FaultRef,
        effect: &Effect,
        result: Option<EffectResult>,
    ) {
        if result == Some(EffectResult::Spared)
            || matches!(effect, Effect::Load { .. } | Effect::RestoreLoad { .. })
            || matches!(
                effect,
                Effect::Admin {
                    ask: Admin::MoveShard { .. },
                    ..
                }
            )
        {
            return;
        }
        let process = |party: &Party| (*party, context.machine.incarnation(context.host(*party)));
        let mut faults = self.faults();
        faults.changes += 1;
        if let Some(exemption) = exemption_of(effect) {
            faults.exemptions.begin(exemption, fault);
        }
        match effect {
            Effect::Cut(links) => faults.cuts.extend(links),
            Effect::Heal(links) => links
                .iter()
                .for_each(|link| remove_one(&mut faults.cuts, link)),
            Effect::Refuse { node } => faults.refusing.push(*node),
            Effect::Accept { node } => remove_one(&mut faults.refusing, node),
            Effect::Pause { party } if result == Some(EffectResult::Started) => {
                faults.paused.push(process(party))
            }
            Effect::Resume { party } => remove_one(&mut faults.paused, &process(party)),
            Effect::DegradeDisk {
                node,
                change: DiskChange::Full { .. },
            } => {
                faults.full.push(*node);
                faults
                    .exemptions
                    .begin(Exemption::FullAndPartitioned, fault);
            }
            Effect::RestoreDisk {
                node,
                change: DiskChange::Full { .. },
            } => remove_one(&mut faults.full, node),
            Effect::Clock {
                party,
                change: ClockChange::Rate(0) | ClockChange::Reset,
            } => _ = faults.drifting.remove(party),
            Effect::Clock {
                party,
                change: ClockChange::Rate(_),
            } => _ = faults.drifting.insert(*party),
            Effect::DegradeLink {
                change: LinkChange::Bandwidth(limit),
                ..
            } => faults.limits.push(*limit),
            Effect::RestoreLink {
                change: LinkChange::Bandwidth(limit),
                ..
            } => remove_one(&mut faults.limits, limit),
            Effect::DegradeDisk {
                node,
                change: DiskChange::Slow(by),
            } => faults.slow.push((*node, by.max)),
            Effect::RestoreDisk {
                node,
                change: DiskChange::Slow(by),
            } => remove_one(&mut faults.slow, &(*node, by.max)),
            _ => match effect.degradation() {
                Some(Degradation::Starts) => {
                    faults.degraded += 1;
                    faults.exemptions.begin(Exemption::Degraded, fault);
                }
                Some(Degradation::Ends) => {
                    faults.degraded -= 1;
                    faults.exemptions.end(Exemption::Degraded, fault);
                }
                None => {}
            },
        }
    }

    /// Returns the speed of the slowest link and the slowest disk.
    fn capacity<'c>(&self, context: &'c RunContext) -> Capacity<'c> {
        let (faults, mut capacity) = (self.faults(), Capacity::of(&context.plan));
        faults.limits.iter().for_each(|it| capacity.limit_link(*it));
        let delay = |node: NodeId| -> Duration {
            let own = faults.slow.iter().filter(|it| it.0 == node);
            own.map(|it| it.1).sum()
        };
        let longest = faults.slow.iter().map(|it| delay(it.0)).max();
        capacity.delay_syncs(longest.unwrap_or_default());
        capacity
    }

    /// Records the periods with a healthy quorum until this future is dropped. Returns at once if
    /// the plan has no `quorum_writes`.
    pub(crate) async fn record_periods(
        &self,
        context: &RunContext,
        membership: &Membership,
        damage: &Damage,
    ) {
        let Some(within) = context
            .plan
            .quorum_writes
            .as_ref()
            .map(|property| property.within)
        else {
            return;
        };
        let record = |event, node| context.record(EntryKind::Event { event, node });
        let (mut previous, mut load) = (None, LoadMeter::default());
        let timeout = context.plan.client_options.timeout;
        // The time limit of the current period.
        let mut limit = within;
        // The duration of the current period so far.
        let mut age: Option<Duration> = None;
        loop {
            let step = age
                .filter(|age| *age < limit)
                .map_or(QUORUM_INTERVAL, |age| QUORUM_INTERVAL.min(limit - age));
            context.sleep(step).await;
            let capacity = self.capacity(context);
            let is_congested =
                capacity.is_limited() && were_clients_congested(context, membership, timeout);
            let current = self
                .snapshot(context, membership, damage)
                .and_then(|snapshot| {
                    if !is_congested && load.fits(context, capacity, timeout) {
                        Ok(snapshot)
                    } else {
                        Err(Exemption::Overloaded)
                    }
                });
            if let Err(exemption) = current {
                self.faults().exemptions.add(exemption, step);
            }
            let current = current.ok();
            age = match (current.as_ref().filter(|_| current == previous), age) {
                (None, None) => None,
                (None, Some(_)) => {
                    record(QUORUM_DISTURBED, None);
                    None
                }
                (Some(snapshot), None) => {
                    snapshot
                        .quorum
                        .iter()
                        .for_each(|node| record(QUORUM_CONNECTED, Some(*node)));
                    note_absent_clients(context);
                    limit = within;
                    if capacity.is_limited() {
                        let catch_up = load.catch_up_time(context, capacity);
                        limit = limit.max(context.plan.slowest_failover() + catch_up);
                    }
                    Some(Duration::ZERO)
                }
                (Some(_), Some(age)) => Some(age + step),
            };
            if age == Some(limit) {
                record(QUORUM_DUE, None);
            }
            previous = current;
        }
    }

    /// Records why `quorum-writes` has nothing to check, if an exemption explains that.
    pub(crate) fn note_exemption(&self, context: &RunContext) {
        let Some(property) = &context.plan.quorum_writes else {
            return;
        };
        let is_due = |what: &EntryKind| matches!(what, EntryKind::Event { event, .. } if *event == QUORUM_DUE);
        if context.recorder.has_recorded(is_due) {
            return;
        }
        let reason = self.faults().exemptions.explain(property.within);
        if let Some(reason) = reason {
            let omission = squall_history::Omission::in_run("quorum-writes", reason);
            context.record(Notice::Unchecked(omission).into());
        }
    }

    /// Returns a snapshot of the cluster and its quorum, or the reason why no quorum has to serve writes.
    fn snapshot(
        &self,
        context: &RunContext,
        membership: &Membership,
        damage: &Damage,
    ) -> Result<Snapshot, Exemption> {
        let founders = membership
            .founders()
            .iter()
            .map(|node| u64::from(node.0))
            .collect();
        let configurations: Vec<_> = context
            .recorder
            .configurations(&founders)
            .into_iter()
            .collect();
        let [configuration] = &configurations[..] else {
            return Err(Exemption::Reconfiguring);
        };
        if membership.has_open_change() {
            return Err(Exemption::Reconfiguring);
        }
        let [voters] = &configuration[..] else {
            return Err(Exemption::Reconfiguring);
        };

        let leader = only_leader(context);
        let faults = self.faults();
        let incarnation = |party| context.machine.incarnation(context.host(party));
        let is_paused = |party| {
            incarnation(party).is_some() && faults.paused.contains(&(party, incarnation(party)))
        };
        let clients = || (1..=context.plan.clients()).map(|id| Party::Client(ClientId(id)));
        // A member that acknowledges heartbeats but stores nothing can keep a partitioned leader in
        // office.
        let full_and_partitioned = !faults.full.is_empty() && !faults.cuts.is_empty();
        let is_disturbed = faults
            .disturbances
            .iter()
            .any(|(_, end)| *end >= context.now());
        for (holds, exemption) in [
            (faults.degraded != 0, Exemption::Degraded),
            (is_disturbed, Exemption::Disturbed),
            (!faults.drifting.is_empty(), Exemption::Drifting),
            (full_and_partitioned, Exemption::FullAndPartitioned),
            (clients().any(is_paused), Exemption::PausedClient),
        ] {
            if holds {
                return Err(exemption);
            }
        }

        let filtered = faults
            .filtered
            .iter()
            .filter(|(_, is_over)| !is_over.load(Relaxed));
        let filtered = Vec::from_iter(filtered.map(|(link, _)| *link));
        let is_open = |link: Link| !faults.cuts.contains(&link) && !filtered.contains(&link);
        let connected = |a: Party, b: Party| is_open((a, b)) && is_open((b, a));
        let is_healthy = |node: &NodeId| {
            let party = Party::Node(*node);
            let runs = context.machine.is_running(context.host(party)) && !is_paused(party);
            runs && !faults.full.contains(node)
                && !faults.refusing.contains(node)
                && !damage.was_damaged(*node)
                && clients().all(|client| connected(client, party))
        };
        let nodes = membership.started();
        let healthy: Vec<NodeId> = nodes
            .iter()
            .copied()
            .filter(|node| voters.contains(&u64::from(node.0)))
            .filter(is_healthy)
            .collect();
        let quorum = largest_clique(&healthy, &|a, b| connected(Party::Node(a), Party::Node(b)));
        let has_majority = |party: Party| {
            let peers = healthy
                .iter()
                .filter(|it| connected(party, Party::Node(**it)));
            2 * peers.count() > voters.len()
        };
        let may_block = |party: Party| match party {
            Party::Node(node) => !has_majority(party) && leader.is_none_or(|it| it == node),
            Party::Client(_) => false,
        };
        let mut between_nodes = filtered
            .iter()
            .filter(|link| matches!(link, (Party::Node(_), Party::Node(_))));
        if between_nodes.any(|(from, to)| may_block(*from) || may_block(*to)) {
            return Err(Exemption::Messages);
        }
        let incarnations = nodes
            .iter()
            .map(|node| incarnation(Party::Node(*node)))
            .collect();
        let has_enough_peers = |node: &NodeId| {
            let RoleTolerance { role, tolerance } =
                context.plan.tolerance_of(*node, context.plan.nodes());
            let set = role.as_ref().unwrap_or(voters);
            let members = quorum.iter().filter(|node| set.contains(&node.0.into()));
            set.len() - members.count() <= tolerance.of(set.len())
        };
        if quorum.is_empty() || !nodes.iter().all(has_enough_peers) {
            return Err(Exemption::NoQuorum);
        }
        Ok(Snapshot {
            changes: faults.changes,
            filtered: filtered.clone(),
            incarnations,
            voters: voters.clone(),
            quorum,
        })
    }
}

/// Records each client that is down, and so no longer keeps anything that it held.
fn note_absent_clients(context: &RunContext) {
    let (plan, machine) = (&context.plan, &context.machine);
    let clients = (1..=plan.clients()).filter(|id| !plan.command_clients().contains(id));
    for client in clients.map(ClientId) {
        if !machine.is_running(machine.client_host(client.0)) {
            context.record(Notice::ClientAbsent { client }.into());
        }
    }
}

/// Returns the exemption that `effect` can cause, unless that is a degradation.
fn exemption_of(effect: &Effect) -> Option<Exemption> {
    match effect {
        Effect::Pause {
            party: Party::Client(_),
        } => Some(Exemption::PausedClient),
        Effect::Clock {
            change: ClockChange::Rate(rate),
            ..
        } if *rate != 0 => Some(Exemption::Drifting),
        Effect::DegradeLink {
            change: LinkChange::Bandwidth(_),
            ..
        }
        | Effect::DegradeDisk {
            change: DiskChange::Slow(_),
            ..
        } => Some(Exemption::Overloaded),
        Effect::Cut(_)
        | Effect::Refuse { .. }
        | Effect::Pause { .. }
        | Effect::Kill { .. }
        | Effect::Stop { .. }
        | Effect::Damage { .. }
        | Effect::Wipe { .. }
        | Effect::DegradeDisk {
            change: DiskChange::Full { .. },
            ..
        } => Some(Exemption::NoQuorum),
        _ => None,
    }
}

/// Returns the leader, or `None` if any node may lead: none is known, or there are several groups.
fn only_leader(context: &RunContext) -> Option<NodeId> {
    match context.plan.cluster.shards.0 {
        ..=1 => context.recorder.reported_leader(),
        _ => None,
    }
}

/// Returns a largest subset of `nodes` in which every pair is connected. In a large cluster with many
/// cuts, the subset may be smaller, which only weakens what the run requires.
fn largest_clique(nodes: &[NodeId], connected: &dyn Fn(NodeId, NodeId) -> bool) -> Vec<NodeId> {
    let mut branches = 4_096;
    search_clique(nodes, connected, &mut branches)
}

/// Tries to leave out a node at most `branches` times.
fn search_clique(
    nodes: &[NodeId],
    connected: &dyn Fn(NodeId, NodeId) -> bool,
    branches: &mut u32,
) -> Vec<NodeId> {
    let Some((last, others)) = nodes.split_last() else {
        return vec![];
    };
    let neighbours: Vec<NodeId> = others
        .iter()
        .copied()
        .filter(|other| connected(*last, *other))
        .collect();
    let mut with_last = search_clique(&neighbours, connected, branches);
    with_last.push(*last);
    if neighbours.len() == others.len() || *branches == 0 {
        return with_last;
    }
    *branches -= 1;
    std::cmp::max_by_key(
        search_clique(others, connected, branches),
        with_last,
        Vec::len,
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_largest_clique_matches_brute_force_on_every_graph_of_five_nodes() {
        let nodes: Vec<NodeId> = (0..5).map(NodeId).collect();
        for edges in 0..1u32 << 10 {
            let connected = |a: NodeId, b: NodeId| {
                let (low, high) = (a.0.min(b.0), a.0.max(b.0));
                low == high || edges >> (high * (high - 1) / 2 + low) & 1 == 1
            };
            let is_clique =
                |set: &[NodeId]| set.iter().all(|a| set.iter().all(|b| connected(*a, *b)));
            let subsets = (0..32).map(|mask: u32| {
                nodes
                    .iter()
                    .copied()
                    .filter(|node| mask >> node.0 & 1 == 1)
                    .collect::<Vec<_>>()
            });
            let found = largest_clique(&nodes, &connected);
            assert!(is_clique(&found), "{edges:b}");
            assert_eq!(
                Some(found.len()),
                subsets
                    .filter(|set| is_clique(set))
                    .map(|set| set.len())
                    .max(),
                "{edges:b}"
            );
        }
    }
}
