//! Facts from a failing run: the faults that took effect, and the workloads and nodes that the
//! violation involves.

use super::oracle::FailingRun;
use crate::{
    faults::message::selects_messages,
    model::{ScheduledFault, When, WrittenPlan, after_warm_up},
    plan::Plan,
};
use squall_collections::{Collect, DynSort};
use squall_history::{
    ClientId, Effect, EffectChange, EffectResult, EntryKind, Event, NodeId, Observation, Party,
    Role, target_nodes,
};
use std::{
    collections::{BTreeMap, BTreeSet},
    time::Duration,
};

/// The time allowed for the first election if the history has no successful operation.
const READY_DEFAULT: Duration = Duration::from_secs(1);

/// The cost of one second of an idle node, in operations.
const IDLE_COST: f64 = 10.0;

/// The seconds that booting, recovery and the final reads add to the cost of a run.
const OVERHEAD_S: f64 = 2.0;

/// One occurrence of a fault in the failing run.
#[derive(Clone, Debug)]
pub(super) struct Firing {
    pub(super) at: Duration,
    /// The hosts that the fault's target resolved to. Empty if the history does not show them.
    pub(super) hosts: Vec<Party>,
    pub(super) leader: Option<NodeId>,
    /// The rating of how disruptive the firing was, or 0 if it changed nothing.
    pub(super) severity: f64,
}

/// A fault that took effect before the violation.
pub(super) struct Suspect {
    /// The fault's index in the plan.
    pub(super) index: usize,
    /// The firings that took effect, in order of time. There is at least one.
    pub(super) firings: Vec<Firing>,
    /// The relative likelihood that the violation needs this fault.
    pub(super) weight: f64,
}

/// The activity of one workload up to the violation.
#[derive(Clone, Default)]
pub(super) struct Activity {
    /// True if the violation's witness involves one of the workload's clients.
    pub(super) is_involved: bool,
    pub(super) writes: u64,
    /// The operations per second of each client.
    rate: f64,
}

/// The facts about a failing run that guide the choice of candidates.
pub(super) struct Evidence {
    /// The time at which the violation became certain.
    pub(super) violated: Duration,
    /// The time of the first successful operation.
    pub(super) ready: Duration,
    /// The faults that took effect, ordered by their first firing.
    pub(super) suspects: Vec<Suspect>,
    /// The activity of each of the plan's workloads.
    pub(super) workloads: Vec<Activity>,
    /// The nodes that the witness names, or that served its operations.
    pub(super) nodes: BTreeSet<NodeId>,
    /// True if a node wrote a snapshot before the violation.
    pub(super) has_snapshot: bool,
}

impl Evidence {
    /// Collects the evidence from a failing run of `plan`. If the history records no effects, not
    /// even the heal, every fault is assumed to have taken effect when it was due.
    pub(super) fn new(plan: &Plan, run: &FailingRun) -> Evidence {
        let violated = Duration::from_nanos(run.at.0);
        let served_by = target_nodes(&run.history);
        let mut involved: BTreeSet<Party> = run.hosts.iter().copied().collect_set();
        let servers = run.ops.iter().filter_map(|op| served_by.get(op));
        involved.extend(servers.map(|node| Party::Node(*node)));

        let mut workloads = vec![Activity::default(); plan.workloads.len()];
        let mut ready = None;
        let mut has_snapshot = false;
        let loaded_s = violated.min(plan.duration).as_secs_f64().max(0.1);
        for entry in after_warm_up(&run.history) {
            let at = Duration::from_nanos(entry.t.0);
            match &entry.what {
                EntryKind::Invoke { client, op, ask } => {
                    // The first client also makes the final reads, whatever its workload is.
                    if run.ops.contains(op) && (at < plan.duration || client.0 > 1) {
                        involved.insert(Party::Client(*client));
                    }
                    if let Some(index) = workload_of(plan, *client)
                        && at <= violated.min(plan.duration)
                    {
                        let clients = f64::from(plan.workloads[index].clients());
                        workloads[index].rate += 1.0 / (loaded_s * clients);
                        workloads[index].writes += u64::from(ask.may_write());
                    }
                }
                EntryKind::Ok { .. } => ready = ready.or(Some(at)),
                EntryKind::Event { event, .. } => {
                    has_snapshot |= *event == Event::SnapshotBuilt && at <= violated
                }
                _ => {}
            }
        }
        let mut nodes = BTreeSet::new();
        for party in &involved {
            match party {
                Party::Node(node) => _ = nodes.insert(*node),
                Party::Client(client) => {
                    if let Some(index) = workload_of(plan, *client) {
                        workloads[index].is_involved = true;
                    }
                }
            }
        }
        Evidence {
            violated,
            ready: ready.unwrap_or(READY_DEFAULT),
            suspects: suspects(plan, run, &involved),
            workloads,
            nodes,
            has_snapshot,
        }
    }

    /// Estimates the cost of a run, in arbitrary units. `clients` is the number of clients in each
    /// of the failing plan's workloads. Measured CPU time would make the search nondeterministic.
    pub(super) fn cost(&self, candidate: &WrittenPlan, clients: &[u32]) -> f64 {
        let hosts = f64::from(candidate.cluster.smallest() + 1);
        (candidate.duration.as_secs_f64() + OVERHEAD_S) * hosts * (IDLE_COST + self.load(clients))
    }

    /// Estimates the operations per second, given the number of clients in each workload.
    pub(super) fn load(&self, clients: &[u32]) -> f64 {
        let rates = self.workloads.iter().zip(clients);
        rates
            .map(|(activity, count)| (activity.rate + 1.0) * f64::from(*count))
            .sum()
    }
}

/// Returns the index of the workload that `client` belongs to.
fn workload_of(plan: &WrittenPlan, client: ClientId) -> Option<usize> {
    let mut last = 0;
    plan.workloads.iter().position(|workload| {
        last += workload.clients();
        client.0 <= last
    })
}

/// Returns the longest time that one firing of a fault lasts.
pub(super) fn length_of(fault: &ScheduledFault) -> Duration {
    let planned = fault.fault.planned();
    planned.map_or(Duration::ZERO, |planned| planned.max_duration())
}

fn suspects(plan: &Plan, run: &FailingRun, involved: &BTreeSet<Party>) -> Vec<Suspect> {
    let violated = Duration::from_nanos(run.at.0);
    let mut recorded = recorded_firings(plan, run);
    let mut all = Vec::new();
    for (index, fault) in plan.faults.iter().enumerate() {
        let mut firings = match &mut recorded {
            Some(recorded) => recorded.remove(&index).unwrap_or_default(),
            None => vec![Firing {
                at: match fault.when {
                    When::At(at) => at,
                    _ => Duration::ZERO,
                },
                hosts: vec![],
                leader: None,
                severity: 1.0,
            }],
        };
        firings.retain(|firing| firing.severity > 0.0 && firing.at <= violated);
        let weights = firings.iter().map(|firing| {
            let hits = |host: &Party| {
                involved.contains(host) || firing.leader.map(Party::Node) == Some(*host)
            };
            let relevance = if firing.hosts.iter().any(hits) {
                1.0
            } else {
                0.5
            };
            let since = |then: Duration| violated.saturating_sub(then).as_secs_f64();
            let age = since(firing.at + length_of(fault)) + 0.1 * since(firing.at);
            firing.severity * relevance / (1.0 + age).sqrt()
        });
        if let Some(weight) = weights.reduce(f64::max) {
            all.push(Suspect {
                index,
                firings,
                weight,
            });
        }
    }
    all.dyn_sort_by_key(|suspect| suspect.firings[0].at);
    all
}

/// Groups the effects up to the violation into firings, by the index of their fault. Returns `None`
/// if the history has no effects.
fn recorded_firings(plan: &Plan, run: &FailingRun) -> Option<BTreeMap<usize, Vec<Firing>>> {
    let faults = plan.planned_faults();
    let indexes: BTreeMap<&str, usize> = faults.iter().map(|f| &*f.id).zip(0..).collect_map();
    let mut all = BTreeMap::<usize, Vec<Firing>>::new();
    let mut has_effects = false;
    let mut leader = None;
    let mut leader_before = None;
    let mut now = None;
    for entry in &run.history {
        // A fault that kills the leader is recorded at the same time as the leader's exit.
        if now.replace(entry.t) != Some(entry.t) {
            leader_before = leader;
        }
        let effect = match &entry.what {
            EntryKind::Node { node, saw } => {
                match saw {
                    Observation::Role {
                        role: Role::Leader, ..
                    } => leader = Some(*node),
                    Observation::Role { .. } | Observation::Stopped if leader == Some(*node) => {
                        leader = None
                    }
                    _ => {}
                }
                continue;
            }
            EntryKind::Event { event, node } if *event == Event::LeaderInferred => {
                leader = *node;
                continue;
            }
            EntryKind::Effect(effect) => effect,
            _ => continue,
        };
        has_effects = true;
        let Some(&index) = indexes.get(&*effect.fault.id) else {
            continue;
        };
        if entry.t > run.at || effect.is_end() {
            continue;
        }
        let at = Duration::from_nanos(entry.t.0);
        let firings = all.entry(index).or_default();
        let repeats = matches!(plan.faults[index].when, When::On(trigger) if trigger.repeat > 1);
        let is_over = |last: &Firing| {
            repeats
                && at > last.at + faults[index].fault.max_duration()
                && effect.change != EffectChange::Boot
        };
        if firings.last().is_none_or(is_over) {
            let fault = &plan.faults[index];
            firings.push(Firing {
                at: match fault.when {
                    When::At(start) if selects_messages(&*fault.fault) => start,
                    _ => at,
                },
                hosts: vec![],
                leader: leader.or(leader_before),
                severity: 0.0,
            });
        }
        let firing = firings.last_mut().expect("a firing was just added");
        firing.severity = firing.severity.max(severity(effect));
        if at == firing.at {
            firing.hosts.extend(hosts_of(effect));
            firing.hosts.dyn_sort();
            firing.hosts.dedup();
        }
    }
    has_effects.then_some(all)
}

/// Returns the hosts that an effect targeted. For an effect on links, these are the hosts that all
/// of the links have in common.
fn hosts_of(effect: &Effect) -> Vec<Party> {
    match &effect.change {
        EffectChange::Cut { links }
        | EffectChange::Shape { links, .. }
        | EffectChange::ResetConnections { links, .. }
            if effect.on.is_empty() =>
        {
            let ends = links.iter().take(1).flat_map(|(from, to)| [*from, *to]);
            ends.filter(|end| links.iter().all(|(from, to)| from == end || to == end))
                .collect()
        }
        _ => effect.on.clone(),
    }
}

/// Rates how disruptive an effect is. The result is 0 if the effect changed nothing.
fn severity(effect: &Effect) -> f64 {
    use EffectChange::*;
    match effect.change {
        // A rejected request may have been applied before its leader failed.
        _ if matches!(
            effect.result,
            EffectResult::Refused | EffectResult::TimedOut
        ) =>
        {
            0.3
        }
        _ if effect.had_no_effect() => 0.0,
        Failpoint { .. } | Damage { .. } | Wipe => 1.2,
        Kill | PowerLoss { .. } | Stop { .. } | Pause | Cut { .. } => 1.0,
        Shape { .. } | Load { .. } | Http2 { .. } | Refuse => 0.4,
        _ => 0.7,
    }
}
