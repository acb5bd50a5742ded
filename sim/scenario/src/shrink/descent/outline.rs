//! The candidates of the descent: their edits, their estimated costs, and the needs that a failure
//! must not have if it is to survive them.

use crate::{
    model::{When, WrittenPlan, after_warm_up},
    plan::Plan,
    shrink::{
        draw::{name_lost_targets, target_roles},
        edits::to_candidate,
        edits::without_orphans,
        evidence::{Evidence, Firing, length_of},
        hosts::{client_counts, with_chosen_nodes, with_client_counts},
        oracle::{FailingRun, PlanSize},
        times::{cut, round, round_up},
    },
    workloads::Commands,
};
use squall_collections::DynSort;
use squall_history::{EntryKind, NodeId};
use std::time::Duration;

/// A limit for the length of a quiet period.
struct QuietLimit {
    millis: u64,
    /// The probability that a failure needs more, although the previous limit is enough.
    prior: f64,
}

/// Like [`QuietLimit`], for the number of clients in each workload.
struct ClientLimit {
    clients: u32,
    prior: f64,
}

#[rustfmt::skip]
const QUIET_LIMITS: [QuietLimit; 9] = [
    QuietLimit { millis: 128_000, prior: 0.03 },
    QuietLimit { millis: 48_000, prior: 0.03 },
    QuietLimit { millis: 16_000, prior: 0.03 },
    QuietLimit { millis: 8_000, prior: 0.03 },
    QuietLimit { millis: 4_000, prior: 0.03 },
    QuietLimit { millis: 2_000, prior: 0.05 },
    QuietLimit { millis: 1_000, prior: 0.06 },
    QuietLimit { millis: 400, prior: 0.12 },
    QuietLimit { millis: 100, prior: 0.25 },
];

#[rustfmt::skip]
const CLIENT_LIMITS: [ClientLimit; 5] = [
    ClientLimit { clients: 16, prior: 0.1 },
    ClientLimit { clients: 8, prior: 0.1 },
    ClientLimit { clients: 4, prior: 0.15 },
    ClientLimit { clients: 2, prior: 0.3 },
    ClientLimit { clients: 1, prior: 0.35 },
];

/// The size to which a larger cluster is reduced.
const NODES: u32 = 3;

/// The time for which a candidate continues after the violation.
const SLACK: Duration = Duration::from_millis(200);

/// The cost of one second of an idle node, in operations.
const IDLE_COST: f64 = 5.0;

/// The seconds that booting, recovery and the final reads add to the cost of the nodes.
const OVERHEAD_S: f64 = 4.0;

/// The factor by which a run gets more expensive if its threads are preempted.
const PREEMPTION_COST: f64 = 2.5;

const SPIKE: &str = "load-spike";
const PREEMPTION: &str = "preempt";

/// A period in which none of a candidate's faults is active.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Quiet {
    /// The time before the first fault.
    Lead,
    /// The times between the faults.
    Gaps,
    /// The time after the start of the last fault, which the end of the run heals.
    Tail,
}

/// A property of a plan that its failure may depend on.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Need {
    /// The exact timing of the failing run.
    Timing,
    /// The rest of the run, although the violation seemed to be caused earlier.
    Rest,
    /// The fault at this index of the original plan.
    Fault(usize),
    /// A period that is longer than the limit at this index of [`QUIET_LIMITS`].
    Time(Quiet, usize),
    /// The workload at this index.
    Workload(usize),
    /// More than this number of clients in a workload.
    Clients(u32),
    /// More than [`NODES`] nodes.
    Nodes,
}

/// The extent of each edit of a candidate. Zero changes nothing.
#[derive(Clone, Copy, Default)]
pub(super) struct Choice {
    /// The number of faults to remove, in the [order](Survey::removal_order) of their importance.
    faults: usize,
    /// The number of the latest faults to remove.
    late_faults: usize,
    /// For each [`Quiet`] period, the number of [`QUIET_LIMITS`] that apply.
    quiet: [usize; 3],
    /// The number of workloads to remove, the least important first.
    workloads: usize,
    /// The number of [`CLIENT_LIMITS`] that apply.
    clients: usize,
    has_fewer_nodes: bool,
}

/// The faults and the workloads, each sorted by ascending importance.
pub(super) struct RemovalOrder {
    faults: Vec<usize>,
    workloads: Vec<usize>,
}

/// A need that a candidate does not meet.
pub(super) struct Unmet {
    pub(super) need: Need,
    /// The prior probability that the failure has this need.
    pub(super) prior: f64,
}

/// An [`Event`] that remains in a candidate.
struct Kept {
    /// Its index in [`Survey::events`].
    index: usize,
    /// The time by which it moves forward.
    shift: Duration,
}

/// The remaining events of a candidate, and the end of its run.
struct Schedule {
    kept: Vec<Kept>,
    end: Duration,
}

/// A candidate that has not been built.
pub(super) struct Outline {
    kept: Vec<Kept>,
    end: Duration,
    clients: Vec<u32>,
    nodes: u32,
    /// True if the run is the same as the failing one until its last fault.
    keeps_timing: bool,
    pub(super) unmet: Vec<Unmet>,
    /// The estimated cost of a run, in operations.
    pub(super) cost: f64,
    /// The logarithm of the factor by which the cost falls, and a bonus for fewer faults.
    pub(super) gain: f64,
}

impl Outline {
    /// Returns the probability that a run fails if the failure has none of the unmet needs.
    pub(super) fn rate(&self) -> f64 {
        if self.keeps_timing { 0.9 } else { 0.75 }
    }
}

/// A fault that took effect before the violation.
struct Event {
    /// The fault's index in the plan.
    index: usize,
    kind: &'static str,
    need: Need,
    prior: f64,
    first: Firing,
    /// The end of its last firing.
    until: Duration,
    /// The operations per second that it adds, if it is a load spike.
    extra_rate: f64,
}

impl Event {
    fn slowdown(&self) -> f64 {
        if self.kind == PREEMPTION {
            PREEMPTION_COST
        } else {
            1.0
        }
    }
}

/// The facts about a plan and its failing run from which candidates are outlined.
pub(super) struct Survey {
    evidence: Evidence,
    /// The faults that took effect, in order of time.
    events: Vec<Event>,
    /// The earliest times at which the other faults could have fired.
    idle: Vec<Duration>,
    /// The times of the violation and of its witness's operations, as far as the load lasted.
    moments: Vec<Duration>,
    /// The time after which nothing can have contributed to the violation.
    end: Duration,
    clients: Vec<u32>,
    /// The prior probability that each workload is needed, or `None` if it cannot be removed.
    workloads: Vec<Option<f64>>,
    /// The operations per second outside load spikes.
    rate: f64,
    size: PlanSize,
    may_renumber_nodes: bool,
    may_remove_nodes: bool,
}

impl Survey {
    /// Surveys a failing run of `plan`, which is a reduction of `original`. Returns `None` if the
    /// operations have fixed times.
    pub(super) fn new(original: &Plan, plan: &Plan, run: &FailingRun) -> Option<Survey> {
        if plan
            .workloads
            .iter()
            .any(|workload| workload.last_at().is_some())
        {
            return None;
        }
        let evidence = Evidence::new(plan, run);
        let end = round_up(evidence.violated + SLACK).min(plan.duration);
        let mut ops = Vec::new();
        let mut moments = vec![evidence.violated];
        for entry in after_warm_up(&run.history) {
            if let EntryKind::Invoke { op, .. } = &entry.what {
                let at = Duration::from_nanos(entry.t.0);
                ops.extend((at < end).then_some(at));
                moments.extend(run.ops.contains(op).then_some(at));
            }
        }
        // The final reads show a violation long after its cause.
        moments.retain(|at| *at < plan.duration);
        moments.dyn_sort();

        let mut events = events(original, plan, &evidence, &moments, end);
        let rate = measure_rates(&mut events, &ops, end);
        let is_idle = |index: &usize| events.iter().all(|event| event.index != *index);
        let due = |index: usize| match plan.faults[index].when {
            When::At(at) => at,
            When::On(trigger) => trigger.within.map_or(Duration::ZERO, |within| within.min),
            _ => Duration::ZERO,
        };
        let has_witness = evidence
            .workloads
            .iter()
            .any(|workload| workload.is_involved);
        let workloads = plan.workloads.iter().zip(&evidence.workloads);
        let workloads = workloads.map(|(workload, activity)| {
            let prior = match (activity.is_involved, has_witness) {
                (true, _) => 0.9,
                (false, true) => 0.15,
                (false, false) => 0.4,
            };
            Commands::of(&**workload).is_none().then_some(prior)
        });
        let may_renumber_nodes = plan.roles(plan.nodes()).is_empty();
        let smaller = || with_chosen_nodes(plan, &Vec::from_iter(nodes_of(plan)), NODES);
        Some(Survey {
            idle: (0..plan.faults.len()).filter(is_idle).map(due).collect(),
            workloads: workloads.collect(),
            clients: client_counts(plan),
            size: PlanSize::of(plan),
            may_renumber_nodes,
            may_remove_nodes: may_renumber_nodes
                && plan.nodes() > NODES
                && to_candidate(without_orphans(smaller())).is_some(),
            evidence,
            events,
            moments,
            end,
            rate,
        })
    }

    /// Sorts the faults and workloads by the `probability` that they are needed. A fault that
    /// causes much of the cost comes earlier.
    pub(super) fn removal_order(&self, probability: impl Fn(Need, f64) -> f64) -> RemovalOrder {
        let base = self.rate * self.end.as_secs_f64() + 1.0;
        let risk = |event: &Event| {
            let extra = event.extra_rate * (event.until - event.first.at).as_secs_f64();
            probability(event.need, event.prior) / (1.0 + extra / base) / event.slowdown()
        };
        let workloads = self.workloads.iter().enumerate();
        let workloads =
            workloads.filter_map(|(i, prior)| Some((i, probability(Need::Workload(i), (*prior)?))));
        RemovalOrder {
            faults: ascending(self.events.iter().map(risk).enumerate()),
            workloads: ascending(workloads),
        }
    }

    /// Returns the choices from which to look for the best one. Removing a fault pays only together
    /// with the time around it, so no single start reaches them all.
    pub(super) fn starts(&self) -> [Choice; 4] {
        let none = Choice::default();
        let second = QUIET_LIMITS.len() - 2;
        let with = |quiet, faults| Choice {
            quiet,
            faults,
            ..none
        };
        let all_but_three = self.events.len().saturating_sub(3);
        [
            none,
            with([0, 0, second], 0),
            with([second; 3], 0),
            with([second; 3], all_but_three),
        ]
    }

    /// Returns the choices that differ from `from` in one edit.
    pub(super) fn neighbours(&self, from: &Choice) -> Vec<Choice> {
        let mut all = Vec::new();
        let mut add = |edit: &dyn Fn(&mut Choice)| {
            let mut choice = *from;
            edit(&mut choice);
            all.push(choice);
        };
        let total = self.events.len();
        let counts = std::iter::successors(Some(0), |count| Some(count + 1 + count / 3));
        for count in counts.take_while(|count| 2 * count <= total) {
            for removed in [count, total - count] {
                add(&|edited| edited.faults = removed);
                add(&|edited| edited.late_faults = removed);
            }
        }
        for level in 0..=QUIET_LIMITS.len() {
            (0..from.quiet.len()).for_each(|period| add(&|edited| edited.quiet[period] = level));
        }
        (0..self.workloads.len()).for_each(|count| add(&|edited| edited.workloads = count));
        (0..=CLIENT_LIMITS.len()).for_each(|level| add(&|edited| edited.clients = level));
        add(&|edited| edited.has_fewer_nodes = self.may_remove_nodes && !edited.has_fewer_nodes);
        all
    }

    /// Outlines the candidate that has these edits.
    pub(super) fn outline(&self, choice: &Choice, order: &RemovalOrder) -> Outline {
        let mut is_kept = vec![true; self.events.len()];
        is_kept[self.events.len() - choice.late_faults..].fill(false);
        order.faults[..choice.faults]
            .iter()
            .for_each(|i| is_kept[*i] = false);
        let removed = self
            .events
            .iter()
            .zip(&is_kept)
            .filter(|(_, is_kept)| !**is_kept);
        let mut unmet = Vec::from_iter(removed.map(|(event, _)| Unmet {
            need: event.need,
            prior: event.prior,
        }));
        let Schedule { kept, end } = self.schedule(&is_kept, choice.quiet, &mut unmet);
        let clients = self.choose_clients(choice, order, &mut unmet);
        if choice.has_fewer_nodes {
            unmet.push(Unmet {
                need: Need::Nodes,
                prior: 0.25,
            });
        }
        let nodes = if choice.has_fewer_nodes {
            NODES
        } else {
            self.size.nodes
        };

        let is_prefix = kept
            .iter()
            .enumerate()
            .all(|(i, entry)| entry.index == i && entry.shift.is_zero());
        let keeps_timing = is_prefix
            && self.moments.first().is_none_or(|first| *first < end)
            && clients == self.clients
            && nodes == self.size.nodes;
        let need = if keeps_timing {
            Need::Rest
        } else {
            Need::Timing
        };
        unmet.push(Unmet { need, prior: 0.05 });
        let idle = self.idle.iter().filter(|due| keeps_timing && **due < end);
        let faults = kept.len() + idle.count();

        let unchanged = Vec::from_iter((0..self.events.len()).map(|index| Kept {
            index,
            shift: Duration::ZERO,
        }));
        let before = self.cost(
            &unchanged,
            self.size.duration,
            &self.clients,
            self.size.nodes,
        );
        let cost = self.cost(&kept, end, &clients, nodes);
        let fewer_faults = (self.size.faults + 1) as f64 / (faults + 1) as f64;
        Outline {
            gain: (before / cost).ln() + 0.5 * fewer_faults.ln(),
            kept,
            end,
            clients,
            nodes,
            keeps_timing,
            unmet,
            cost,
        }
    }

    /// Shortens the quiet periods to their limits.
    fn schedule(&self, is_kept: &[bool], levels: [usize; 3], unmet: &mut Vec<Unmet>) -> Schedule {
        let limits = |period: Quiet| {
            let all = QUIET_LIMITS[..levels[period as usize]].iter();
            all.map(|QuietLimit { millis, prior }| (Duration::from_millis(*millis), *prior))
        };
        let limit = |period| {
            limits(period)
                .next_back()
                .map_or(Duration::MAX, |(limit, _)| limit)
        };
        let mut kept = Vec::new();
        let mut longest = [Duration::ZERO; 3];
        let mut shift = Duration::ZERO;
        let mut busy_until = self.evidence.ready.min(self.end);
        let mut last = busy_until;
        for (i, event) in self.events.iter().enumerate().filter(|(i, _)| is_kept[*i]) {
            let period = if kept.is_empty() {
                Quiet::Lead
            } else {
                Quiet::Gaps
            };
            let quiet = event.first.at.saturating_sub(busy_until);
            longest[period as usize] = longest[period as usize].max(quiet);
            shift += round(
                quiet.saturating_sub(limit(period)),
                Duration::from_millis(1),
            );
            kept.push(Kept { index: i, shift });
            last = event.first.at;
            busy_until = busy_until.max(event.until);
        }
        let tail = self.end - last;
        longest[Quiet::Tail as usize] = tail;
        for period in [Quiet::Lead, Quiet::Gaps, Quiet::Tail] {
            let applied = limits(period).enumerate();
            for (level, (limit, prior)) in
                applied.filter(|(_, (limit, _))| *limit < longest[period as usize])
            {
                // A witness that follows the faults closely is probably their immediate effect.
                let aftermath = last + limit..busy_until + Duration::from_secs(1);
                let is_cut =
                    period == Quiet::Tail && self.moments.iter().any(|at| aftermath.contains(at));
                unmet.push(Unmet {
                    need: Need::Time(period, level),
                    prior: if is_cut { prior.max(0.3) } else { prior },
                });
            }
        }
        let end = (last + tail.min(limit(Quiet::Tail))).saturating_sub(shift);
        Schedule {
            kept,
            end: round_up(end.max(Duration::from_millis(1))).min(self.size.duration),
        }
    }

    /// Returns the number of clients in each workload.
    fn choose_clients(
        &self,
        choice: &Choice,
        order: &RemovalOrder,
        unmet: &mut Vec<Unmet>,
    ) -> Vec<u32> {
        let mut clients = self.clients.clone();
        for index in order.workloads.iter().take(choice.workloads) {
            clients[*index] = 0;
            unmet.extend(self.workloads[*index].map(|prior| Unmet {
                need: Need::Workload(*index),
                prior,
            }));
        }
        for ClientLimit {
            clients: limit,
            prior,
        } in &CLIENT_LIMITS[..choice.clients]
        {
            if clients.iter().any(|count| count > limit) {
                clients
                    .iter_mut()
                    .for_each(|count| *count = (*count).min(*limit));
                unmet.push(Unmet {
                    need: Need::Clients(*limit),
                    prior: *prior,
                });
            }
        }
        clients
    }

    fn cost(&self, kept: &[Kept], end: Duration, clients: &[u32], nodes: u32) -> f64 {
        let extra_ops = kept.iter().map(|Kept { index, shift }| {
            let event = &self.events[*index];
            let length = event.until.min(end + *shift).saturating_sub(event.first.at);
            event.extra_rate * length.as_secs_f64()
        });
        let ops = self.rate * end.as_secs_f64() + extra_ops.sum::<f64>();
        let share = self.evidence.load(clients) / self.evidence.load(&self.clients).max(1.0);
        let idle = (end.as_secs_f64() + OVERHEAD_S) * f64::from(nodes) * IDLE_COST;
        let slowdowns = kept.iter().map(|entry| self.events[entry.index].slowdown());
        (idle + ops * share) * slowdowns.fold(1.0, f64::max)
    }

    /// Builds a candidate from `plan`, unless it would be invalid or no smaller. Each `turn` guesses
    /// differently at the nodes that its faults must hit.
    pub(super) fn build(&self, plan: &Plan, outline: &Outline, turn: usize) -> Option<Plan> {
        let mut candidate = plan.clone().into_written();
        if outline.keeps_timing {
            let late = &self.events[outline.kept.len()..];
            let mut indexes = 0..;
            let is_late = |index| late.iter().any(|event| event.index == index);
            candidate
                .faults
                .retain(|_| !indexes.next().is_some_and(is_late));
        } else {
            candidate = self.rearranged(plan, outline, turn);
        }
        let candidate = to_candidate(cut(&candidate, outline.end))?;
        (PlanSize::of(&candidate) < self.size).then_some(candidate)
    }

    fn rearranged(&self, plan: &Plan, outline: &Outline, turn: usize) -> WrittenPlan {
        let kept = || {
            outline
                .kept
                .iter()
                .map(|entry| (&self.events[entry.index], entry.shift))
        };
        let is_bound = |name: &str| {
            kept().any(|(event, _)| plan.faults[event.index].bind.as_deref() == Some(name))
        };
        // Without the earlier faults, another node may be the leader.
        let may_differ = outline
            .kept
            .iter()
            .enumerate()
            .any(|(i, entry)| entry.index != i);
        let knows_leader = kept().all(|(event, _)| event.first.leader.is_some())
            && (plan.profile.capabilities.leaders || plan.infers_leader());
        let mut faults = Vec::new();
        for (event, shift) in kept() {
            let mut fault = plan.faults[event.index].clone();
            move_forward(&mut fault.when, shift, event.first.at);
            name_lost_targets(&mut fault, &event.first, plan, is_bound);
            if may_differ && knows_leader && turn.is_multiple_of(2) {
                target_roles(&mut fault, &event.first, plan.nodes());
            }
            faults.push((event.index, fault));
        }
        faults.dyn_sort_by_key(|(index, _)| *index);
        let mut candidate = plan.clone().into_written();
        candidate.faults = faults.into_iter().map(|(_, fault)| fault).collect();
        let candidate = with_client_counts(&candidate, &outline.clients);

        let mut order = Vec::from_iter(nodes_of(plan));
        if outline.nodes < plan.nodes() {
            order.dyn_sort_by_key(|node| !self.evidence.nodes.contains(node));
        }
        if may_differ && !knows_leader {
            order[..outline.nodes as usize].rotate_left(turn % outline.nodes as usize);
        }
        if self.may_renumber_nodes {
            with_chosen_nodes(&candidate, &order, outline.nodes)
        } else {
            candidate
        }
    }
}

fn nodes_of(plan: &Plan) -> impl Iterator<Item = NodeId> {
    (1..=plan.nodes()).map(NodeId)
}

/// Returns the indexes, sorted by their numbers.
fn ascending(rated: impl Iterator<Item = (usize, f64)>) -> Vec<usize> {
    let mut rated = Vec::from_iter(rated);
    rated.dyn_sort_by(|(_, a), (_, b)| a.total_cmp(b));
    rated.into_iter().map(|(index, _)| index).collect()
}

/// Makes a fault that first fired at `at` fire earlier by `shift`.
fn move_forward(when: &mut When, shift: Duration, at: Duration) {
    match when {
        _ if shift.is_zero() => {}
        When::At(at) => *at = at.saturating_sub(shift),
        When::On(trigger) => match &mut trigger.within {
            Some(within) => {
                within.min = within.min.saturating_sub(shift);
                within.max = within.max.saturating_sub(shift);
            }
            None => {
                let share = at.saturating_sub(shift).div_duration_f64(at);
                trigger.count = ((f64::from(trigger.count) * share) as u32).max(1);
            }
        },
        _ => {}
    }
}

/// Describes the faults that took effect before `end`. A failure typically needs one or two, and
/// those that are close to one of its `moments` are the likeliest.
fn events(
    original: &Plan,
    plan: &Plan,
    evidence: &Evidence,
    moments: &[Duration],
    end: Duration,
) -> Vec<Event> {
    let mut all = Vec::new();
    for suspect in evidence
        .suspects
        .iter()
        .filter(|suspect| suspect.firings[0].at <= end)
    {
        let length = length_of(&plan.faults[suspect.index]);
        let kind = plan.faults[suspect.index].fault.kind();
        // These surround other faults, and usually only make a failure more likely.
        let importance = if [SPIKE, PREEMPTION].contains(&kind) {
            0.25
        } else {
            1.0
        };
        let weight = |firing: &Firing| {
            let distance = |at: &Duration| {
                firing.at.saturating_sub(*at) + at.saturating_sub(firing.at + length)
            };
            let nearest = moments.iter().map(distance).min();
            let closeness = nearest.map_or(1.0, |distance| 1.0 / (1.0 + distance.as_secs_f64()));
            importance * firing.severity * (closeness * closeness + 0.02)
        };
        let id = &plan.planned_faults()[suspect.index].id;
        let number = original
            .planned_faults()
            .iter()
            .position(|planned| planned.id == *id);
        let starts = suspect.firings.iter().map(|firing| firing.at);
        all.push(Event {
            index: suspect.index,
            kind,
            need: Need::Fault(number.unwrap_or(suspect.index)),
            prior: suspect.firings.iter().map(weight).fold(0.0, f64::max),
            first: suspect.firings[0].clone(),
            until: (starts.max().unwrap_or_default() + length).min(end),
            extra_rate: 0.0,
        });
    }
    let total: f64 = all.iter().map(|event| event.prior).sum();
    for event in &mut all {
        event.prior = (1.6 * event.prior / total).min(0.6);
    }
    all
}

/// Sets the extra rates of the load spikes, and returns the rate of operations outside them. `ops`
/// has the sorted times of the operations before `end`.
fn measure_rates(events: &mut [Event], ops: &[Duration], end: Duration) -> f64 {
    let before = |time: Duration| ops.partition_point(|at| *at < time) as f64;
    let mut spikes = Vec::from_iter(events.iter_mut().filter(|event| event.kind == SPIKE));
    let mut calm_ops = ops.len() as f64;
    let mut calm = end;
    let mut covered = Duration::ZERO;
    for spike in &spikes {
        let from = spike.first.at.max(covered);
        covered = spike.until.max(from);
        calm_ops -= before(covered) - before(from);
        calm = calm.saturating_sub(covered - from);
    }
    let rate = calm_ops / calm.as_secs_f64().max(0.1);
    for spike in &mut spikes {
        let length = (spike.until - spike.first.at).as_secs_f64().max(0.001);
        let count = before(spike.until) - before(spike.first.at);
        spike.extra_rate = (count / length - rate).max(0.0);
    }
    rate
}
