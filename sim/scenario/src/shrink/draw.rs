//! Draws a random smaller version of a failing plan. The parts that the [`Evidence`] points to are
//! the most likely to remain.

use super::{
    evidence::{Activity, Evidence, Firing, Suspect, length_of},
    hosts::{client_counts, with_chosen_nodes, with_client_counts},
    times::{cut, map_windows, round, round_up},
};
use crate::{
    effect::Party,
    language::Part,
    model::{ScheduledFault, When, WrittenPlan},
    target::{PlannedTarget, Target},
    values::Number,
    workloads::with_number,
};
use squall_collections::DynSort;
use squall_history::{NodeId, SeededStream};
use std::time::Duration;

/// The size of a candidate to draw. Each number is an upper limit.
#[derive(Clone, Copy)]
pub(super) struct Limits {
    pub(super) faults: usize,
    pub(super) clients: u32,
    pub(super) nodes: u32,
    /// Whether to shorten the periods in which none of the remaining faults is active.
    pub(super) compress: bool,
}

/// Draws a candidate within `limits`, which may be invalid. Returns it with the number of clients
/// that remain in each of `plan`'s workloads.
pub(super) fn draw(
    plan: &WrittenPlan,
    evidence: &Evidence,
    limits: Limits,
    rng: &mut SeededStream,
) -> (WrittenPlan, Vec<u32>) {
    let suspects = choose_suspects(&evidence.suspects, limits.faults, rng);
    // Without the other faults, a trigger may never fire, and another node may be the leader.
    let odds = if limits.compress { 2 } else { 5 };
    let at_fixed_times = rng.ratio(1, odds);
    let by_role = rng.ratio(1, odds);
    let mut starts = Vec::new();
    let mut candidate = plan.clone();
    candidate.faults.clear();
    for suspect in &suspects {
        let mut fault = plan.faults[suspect.index].clone();
        let firing = rng.pick(&suspect.firings);
        // No fixed time would hit the same call in a different run.
        if at_fixed_times && matches!(fault.when, When::On(_)) && fault.when.call_filter().is_none()
        {
            fault.when = When::At(round(firing.at, Duration::from_micros(1)));
        }
        let is_bound = |name: &str| {
            let binds = |other: &&Suspect| plan.faults[other.index].bind.as_deref() == Some(name);
            suspects.iter().any(binds)
        };
        name_lost_targets(&mut fault, firing, plan, is_bound);
        if by_role && (plan.profile.capabilities.leaders || plan.infers_leader()) {
            target_roles(&mut fault, firing, plan.cluster.smallest());
        }
        starts.push((firing.at, length_of(&fault)));
        candidate.faults.push(fault);
    }
    candidate.faults.dyn_sort_by_key(|fault| match fault.when {
        When::At(at) => at,
        _ => Duration::ZERO,
    });

    let slack = Duration::from_millis(*rng.pick(&[200, 1_000, 1_000, 3_000]));
    let end = evidence.violated.min(plan.duration);
    let candidate = if limits.compress {
        let timeline = Timeline::compressed(starts, end, evidence.ready, rng);
        timeline.apply(candidate, slack, rng)
    } else {
        cut(&candidate, round_up(end + slack).min(plan.duration))
    };

    let counts = choose_clients(plan, evidence, limits.clients, rng);
    let mut candidate = with_client_counts(&candidate, &counts);
    if candidate.clients() < plan.clients() || limits.compress {
        compensate(&mut candidate, evidence, rng);
    }
    let mut order: Vec<NodeId> = (1..=plan.cluster.smallest()).map(NodeId).collect();
    // Renumbering nodes would change their roles.
    if !plan.roles(plan.cluster.smallest()).is_empty() {
        return (candidate, counts);
    }
    if limits.nodes < plan.cluster.smallest() {
        rng.shuffle(&mut order);
        if rng.ratio(2, 3) {
            order.dyn_sort_by_key(|node| !evidence.nodes.contains(node));
        }
    }
    let nodes = limits.nodes.min(plan.cluster.smallest());
    (with_chosen_nodes(&candidate, &order, nodes), counts)
}

/// Draws an index with a probability proportional to its weight. At least one weight must be
/// positive.
fn weighted(weights: &[f64], rng: &mut SeededStream) -> usize {
    let whole = |weight: &f64| (weight * 1_000.0).ceil() as u64;
    let mut left = rng.below(weights.iter().map(whole).sum());
    let found = weights.iter().map(whole).position(|weight| {
        let is_hit = left < weight;
        left = left.saturating_sub(weight);
        is_hit
    });
    found.expect("a number below the total weight must select an index")
}

/// Chooses `count` faults: either independently of each other, or as neighbours in time, because
/// faults that cause a failure together tend to be close together.
fn choose_suspects<'e>(
    all: &'e [Suspect],
    count: usize,
    rng: &mut SeededStream,
) -> Vec<&'e Suspect> {
    let mut weights: Vec<f64> = all.iter().map(|suspect| suspect.weight).collect();
    let as_neighbours = rng.ratio(1, 2);
    let mut chosen = Vec::new();
    while chosen.len() < count.min(all.len()) {
        let next = weighted(&weights, rng);
        weights[next] = 0.0;
        if as_neighbours && chosen.is_empty() {
            for (weight, other) in weights.iter_mut().zip(all) {
                let distance = other.firings[0].at.abs_diff(all[next].firings[0].at);
                *weight /= 1.0 + distance.as_secs_f64() * distance.as_secs_f64();
            }
        }
        chosen.push(&all[next]);
    }
    chosen.dyn_sort_by_key(|suspect| suspect.index);
    chosen
}

/// Replaces the targets that can no longer be resolved by the hosts that they resolved to in the
/// failing run. These are `subject` without a trigger, and `as` names for which `is_bound` is false.
pub(super) fn name_lost_targets(
    fault: &mut ScheduledFault,
    firing: &Firing,
    plan: &WrittenPlan,
    is_bound: impl Fn(&str) -> bool,
) {
    let has_trigger = matches!(fault.when, When::On(_));
    let recorded = (!firing.hosts.is_empty()).then(|| PlannedTarget::Named(firing.hosts.clone()));
    let of_binder = |name: &str| {
        let mut binders = plan.faults.iter();
        let binder = binders.rfind(|other| other.bind.as_deref() == Some(name))?;
        binder.fault.planned()?.target()
    };
    fault.fault.parts(&mut |_, part| {
        let Part::Target(Target::Chosen(target)) = part else {
            return;
        };
        let resolved = match &*target {
            PlannedTarget::Subject if !has_trigger => recorded.clone(),
            PlannedTarget::Bound(name) if !is_bound(name) => {
                recorded.clone().or_else(|| of_binder(name))
            }
            _ => None,
        };
        if let Some(resolved) = resolved {
            *target = resolved;
        }
    });
}

/// Replaces the nodes that a fault names by the role that they had when it fired.
pub(super) fn target_roles(fault: &mut ScheduledFault, firing: &Firing, nodes: u32) {
    let Some(leader) = firing.leader else { return };
    fault.fault.parts(&mut |_, part| {
        let Part::Target(target) = part else { return };
        let named = target.named();
        let are_nodes = named.iter().all(|party| matches!(party, Party::Node(_)));
        if named.is_empty() || !are_nodes || named.len() >= nodes as usize {
            return;
        }
        *target = match named {
            _ if named.contains(&Party::Node(leader)) => Target::LEADER,
            [Party::Node(one)] => {
                Target::Chosen(PlannedTarget::Follower(one.0 - u32::from(*one > leader)))
            }
            _ if named.len() > nodes as usize / 2 => Target::FOLLOWERS,
            _ => Target::Chosen(PlannedTarget::Follower(1)),
        };
    });
}

/// Distributes `total` clients over the workloads. The workloads in the witness usually get the
/// first clients. Of the others, those that write the most are preferred.
fn choose_clients(
    plan: &WrittenPlan,
    evidence: &Evidence,
    total: u32,
    rng: &mut SeededStream,
) -> Vec<u32> {
    let limits = client_counts(plan);
    if total >= plan.clients() {
        return limits;
    }
    let writes: u64 = evidence.workloads.iter().map(|w| w.writes).sum();
    let trusts_witness = rng.ratio(5, 6);
    let mut counts = vec![0; limits.len()];
    for _ in 0..total.max(1) {
        let weight = |(index, activity): (usize, &Activity)| {
            let base = 1.0 + 6.0 * activity.writes as f64 / writes.max(1) as f64;
            match (counts[index], activity.is_involved && trusts_witness) {
                (count, _) if count == limits[index] => 0.0,
                (0, true) => 100.0 * base,
                (_, true) => 12.0,
                (0, false) => base,
                // Filling the workloads that are already chosen leaves more of the others out.
                (_, false) => 1.5 * base,
            }
        };
        let weights: Vec<f64> = evidence.workloads.iter().enumerate().map(weight).collect();
        counts[weighted(&weights, rng)] += 1;
    }
    counts
}

/// Sometimes makes up for a lighter load: fewer keys keep the conflicts between clients frequent,
/// and a shorter snapshot interval keeps the snapshots.
fn compensate(candidate: &mut WrittenPlan, evidence: &Evidence, rng: &mut SeededStream) {
    if rng.ratio(1, 3) {
        for workload in &mut candidate.workloads {
            *workload = with_number(&**workload, "keys", |keys| keys.min(2));
        }
    }
    if evidence.has_snapshot && candidate.profile.capabilities.tuning && rng.ratio(1, 2) {
        let every = &mut candidate.cluster.snapshot_every;
        *every = Number(every.0.min(*rng.pick(&[10, 20, 40])));
    }
}

/// A mapping from the times of the failing run to those of a shorter run.
struct Timeline {
    /// In ascending order. The last is the end of the run.
    anchors: Vec<Anchor>,
}

/// A time of the failing run, and the time that it becomes.
#[derive(Clone, Copy)]
struct Anchor {
    old: Duration,
    new: Duration,
}

impl Timeline {
    /// Shortens the gaps between the `faults`, each given as its start and length, and the gap up
    /// to `end`. Faults that overlap keep their distance, unless it is long.
    fn compressed(
        mut faults: Vec<(Duration, Duration)>,
        end: Duration,
        ready: Duration,
        rng: &mut SeededStream,
    ) -> Timeline {
        faults.dyn_sort();
        faults.push((end, Duration::ZERO));
        let quiet_max = Duration::from_millis(*rng.pick(&[500, 1_000, 1_000, 2_500]));
        let gap_max = *rng.pick(&[ready + Duration::from_secs(3), Duration::MAX]);
        let mut old = Duration::ZERO;
        let mut new = Duration::ZERO;
        let mut busy_until = ready;
        let mut anchors = vec![Anchor { old, new }];
        for (start, length) in faults {
            let busy = busy_until.saturating_sub(old);
            new += start.saturating_sub(old).min(busy + quiet_max).min(gap_max);
            old = old.max(start);
            busy_until = busy_until.max(start + length);
            anchors.push(Anchor { old, new });
        }
        Timeline { anchors }
    }

    /// Returns the new time for `old`. What remains of a gap is its last part.
    fn map(&self, old: Duration) -> Duration {
        let next = self.anchors.iter().position(|anchor| anchor.old >= old);
        let Some(next) = next else {
            let last = self.anchors[self.anchors.len() - 1];
            return last.new + (old - last.old);
        };
        let anchor = self.anchors[next];
        let floor = self.anchors[next.saturating_sub(1)].new;
        round(
            anchor.new.saturating_sub(anchor.old - old).max(floor),
            Duration::from_micros(1),
        )
    }

    /// Moves the plan's faults to their new times, and ends it `slack` after the last anchor.
    fn apply(&self, mut plan: WrittenPlan, slack: Duration, rng: &mut SeededStream) -> WrittenPlan {
        for fault in &mut plan.faults {
            match &mut fault.when {
                When::At(at) => *at = self.map(*at),
                // A shorter run has fewer events to count.
                When::On(trigger) if rng.ratio(1, 2) => trigger.count = 1,
                _ => {}
            }
        }
        let end = self.anchors[self.anchors.len() - 1];
        plan.duration = round_up(end.new + slack);
        map_windows(&mut plan, |at| {
            if at < end.old {
                self.map(at)
            } else {
                Duration::MAX
            }
        });
        cut(&plan, plan.duration)
    }
}
