//! Finds the requests that graceful restarts have dropped, if the system file guarantees that they
//! drop none.
//!
//! A restart affects the requests that end from its signal until `liveness.within` after its boot. A
//! request does not count if another fault may have hit it, or if requests also fail without a cause.

#[cfg(test)]
mod tests;

use crate::{context::RunContext, membership::Membership};
use squall_collections::Collect;
use squall_history::{
    Effect, EffectChange as Change, Entry, EntryKind, NodeId, Notice, Observation, OpId, Party,
    SimTime, target_nodes,
};
use squall_scenario::Cluster;
use std::{
    collections::{BTreeMap, BTreeSet},
    time::Duration,
};

/// The failure codes with which a service reports that it could not process a request.
const OUTAGES: [&str; 4] = ["unavailable", "deadline-exceeded", "refused", "internal"];

/// The facts about a run that decide which requests count.
struct Terms {
    /// The nodes whose restart must drop nothing.
    guaranteed: BTreeSet<NodeId>,
    /// The nodes that clients contact directly.
    contacts: BTreeSet<NodeId>,
    /// The nodes without a peer that could serve while they are down.
    irreplaceable: BTreeSet<NodeId>,
    /// The longest time in which a client connects and its request arrives, if there is a bound.
    delivery: Option<Duration>,
    /// The shortest grace period in which a node can be expected to finish its requests.
    grace: Duration,
    /// The grace periods of the nodes that have their own.
    own_graces: BTreeMap<NodeId, Duration>,
    /// The time for which a fault or a restart affects requests after it has ended.
    aftermath: Duration,
}

struct Restart {
    node: NodeId,
    fault: String,
    signalled: SimTime,
    booted: Option<SimTime>,
    is_back: bool,
}

/// An operation that ended with an unknown outcome, or with an outage.
struct Failure {
    op: OpId,
    invoked: SimTime,
    /// The start of its last attempt.
    sent: SimTime,
    ended: SimTime,
    is_unknown: bool,
}

/// Records each graceful restart that has tested the guarantee, with the requests that it dropped.
pub(crate) fn record_restarts(context: &RunContext, membership: &Membership) {
    let (plan, nodes) = (&context.plan, membership.founders());
    let select = |is_wanted: &dyn Fn(NodeId) -> bool| -> BTreeSet<NodeId> {
        nodes
            .iter()
            .copied()
            .filter(|id| is_wanted(*id))
            .collect_set()
    };
    let guaranteed = select(&|id| plan.profile().restarts_gracefully(id, plan.nodes()));
    if guaranteed.is_empty() {
        return;
    }
    let network = &plan.cluster.network;
    let between_zones = network.zones.as_ref().map(|it| it.between.0.max);
    let is_bounded = network.loss == Cluster::default().network.loss && plan.bandwidth().is_none();
    let peers = |id| plan.tolerance_of(id, plan.nodes()).role;
    let terms = Terms {
        guaranteed,
        contacts: membership.contacts().into_keys().collect(),
        irreplaceable: select(&|id| peers(id).map_or(nodes.len(), |it| it.len()) == 1),
        delivery: is_bounded
            .then(|| (network.latency.0.max + between_zones.unwrap_or_default()) * 3),
        grace: plan.client_options.timeout,
        own_graces: nodes
            .iter()
            .filter_map(|id| Some((*id, membership.state(*id).stop_grace?)))
            .collect(),
        aftermath: plan.liveness.within,
    };
    for notice in context
        .recorder
        .inspect(|history| terms.assess(&squall_history::without_exam(history)))
    {
        context.record(notice.into());
    }
}

/// Returns the failures after the first success, except those of operations that block by design.
fn failures(history: &[Entry]) -> Vec<Failure> {
    let (mut pending, mut current) = (BTreeMap::new(), BTreeMap::new());
    let (mut has_worked, mut failures) = (false, Vec::new());
    for entry in history {
        let (op, is_unknown) = match &entry.what {
            EntryKind::Invoke { client, op, ask } => {
                current.insert(*client, *op);
                if has_worked && (ask.is_command() || ask.max_duration().is_zero()) {
                    pending.insert(*op, (entry.t, entry.t));
                }
                continue;
            }
            EntryKind::Asks { client, .. } => {
                if let Some((_, sent)) = current.get(client).and_then(|op| pending.get_mut(op)) {
                    *sent = entry.t;
                }
                continue;
            }
            EntryKind::Ok { op, .. } => {
                has_worked = true;
                pending.remove(op);
                continue;
            }
            EntryKind::Info { op, .. } => (*op, true),
            EntryKind::Fail { op, code, .. } if OUTAGES.contains(&&**code) => (*op, false),
            _ => continue,
        };
        if let Some((invoked, sent)) = pending.remove(&op) {
            let ended = entry.t;
            failures.push(Failure {
                op,
                invoked,
                sent,
                ended,
                is_unknown,
            });
        }
    }
    failures
}

impl Terms {
    /// Returns whether `effect` belongs to a graceful restart, and adds a new one to `restarts`. Only
    /// one node may restart at a time.
    fn is_restart(&self, restarts: &mut Vec<Restart>, at: SimTime, effect: &Effect) -> bool {
        let [Party::Node(node)] = effect.on[..] else {
            return false;
        };
        let own = restarts
            .iter()
            .rfind(|it| it.node == node && it.fault == effect.fault.id);
        let grace = self.own_graces.get(&node).unwrap_or(&self.grace);
        match effect.change {
            Change::Stop { .. } if self.guaranteed.contains(&node) => {
                let is_alone = restarts.last().is_none_or(|it| it.is_back);
                restarts.extend(is_alone.then(|| Restart {
                    node,
                    fault: effect.fault.id.clone(),
                    signalled: at,
                    booted: None,
                    is_back: false,
                }));
                is_alone
            }
            Change::Kill => own.is_some_and(|it| at.since(it.signalled) >= *grace),
            Change::Boot => own.is_some(),
            _ => false,
        }
    }

    /// Returns the graceful restarts, and the periods in which other faults affect requests.
    fn timeline(&self, history: &[Entry]) -> (Vec<Restart>, Vec<(SimTime, SimTime)>) {
        let (mut restarts, mut periods) = (Vec::<Restart>::new(), Vec::new());
        let (mut active, mut reporting) = (0u32, BTreeSet::new());
        for entry in history {
            let last = restarts.last_mut();
            match &entry.what {
                EntryKind::Node {
                    node,
                    saw: Observation::Booted { .. },
                } => {
                    if let Some(last) = last.filter(|it| it.node == *node && it.booted.is_none()) {
                        (last.booted, last.is_back) = (Some(entry.t), !reporting.contains(node));
                    }
                }
                EntryKind::Event {
                    event,
                    node: Some(node),
                } if event.name() == "node-ready" => {
                    reporting.insert(*node);
                    if let Some(last) = last.filter(|it| it.node == *node) {
                        last.is_back = last.booted.is_some();
                    }
                }
                EntryKind::Effect(effect) => {
                    let is_other = !matches!(effect.change, Change::Load { .. })
                        && (effect.is_start() || effect.is_end() || !effect.had_no_effect())
                        && !self.is_restart(&mut restarts, entry.t, effect);
                    if !is_other {
                        continue;
                    }
                    if active == 0 {
                        periods.push((entry.t, SimTime::MAX));
                    }
                    let lasts = matches!(
                        effect.change,
                        Change::Clock { .. } | Change::Damage { .. } | Change::Healed
                    );
                    active += u32::from(effect.is_start() || lasts);
                    active = active.saturating_sub(u32::from(effect.is_end()));
                    if let (0, Some(period)) = (active, periods.last_mut()) {
                        period.1 = entry.t + self.aftermath;
                    }
                }
                _ => {}
            }
        }
        (restarts, periods)
    }

    fn overlaps(&self, restart: &Restart, failure: &Failure) -> bool {
        restart.signalled <= failure.ended
            && restart
                .booted
                .is_none_or(|at| failure.invoked <= at + self.aftermath)
    }

    /// Returns whether even a perfect restart could make this request fail.
    fn excuses(&self, restart: &Restart, failure: &Failure, target: Option<NodeId>) -> bool {
        let is_contact = self.contacts.contains(&restart.node);
        if !failure.is_unknown {
            // The client or the service has rejected a request for a node that was down.
            return is_contact || self.irreplaceable.contains(&restart.node);
        }
        // A request can always cross the closing of its connection.
        let has_arrived = self
            .delivery
            .is_some_and(|time| failure.sent + time <= restart.signalled);
        is_contact && target.is_none_or(|node| node == restart.node && !has_arrived)
    }

    fn assess(&self, history: &[Entry]) -> Vec<Notice> {
        let ((restarts, periods), targets) = (self.timeline(history), target_nodes(history));
        let is_calm =
            |from: SimTime, to: SimTime| periods.iter().all(|it| to < it.0 || it.1 < from);
        let mut dropped = vec![Vec::new(); restarts.len()];
        let mut unexplained = SimTime::MAX;
        for failure in failures(history) {
            if !is_calm(failure.invoked, failure.ended) {
                continue;
            }
            let (overlaps, target) = (
                |it: &Restart| self.overlaps(it, &failure),
                targets.get(&failure.op),
            );
            let excuses =
                |it: &Restart| overlaps(it) && self.excuses(it, &failure, target.copied());
            match restarts.iter().rposition(overlaps) {
                None => unexplained = unexplained.min(failure.ended),
                Some(_) if restarts.iter().any(excuses) => {}
                Some(index) => dropped[index].push(failure.op),
            }
        }
        let all = restarts.iter().zip(dropped);
        all.filter(|(it, _)| it.signalled < unexplained && is_calm(it.signalled, it.signalled))
            .map(|(it, dropped)| Notice::GracefulRestart {
                node: it.node,
                signalled: it.signalled,
                dropped,
            })
            .collect()
    }
}
