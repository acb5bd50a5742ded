//! Finds the first time at which two runs can differ.
//!
//! That time may be too early, which only costs work. All that no rule here names is part of the
//! *frame*, in which any difference counts from the start.

use super::{branch::Branch, past::Past};
use crate::{
    context::changes_members,
    deployment::needs_dns,
    faults::{message_faults::needs_messages, progress_gate::awaited_steps},
    membership::node_hosts,
    overrides::Overrides,
    phases::work_limit::livelock_share,
    trial::{Stop, Trial},
};
use squall_collections::{Collect, DynSort};
use squall_history::{Event, ExamPart, LossRun, SimTime, calls::CallFilter};
use squall_scenario::{Plan, PlannedStart, PlannedTrigger, ScheduledFault, Step};
use std::collections::{BTreeMap, BTreeSet};

const START: SimTime = SimTime(0);

/// All that a run knows of a fault.
#[derive(PartialEq)]
struct Fault {
    id: String,
    start: PlannedStart,
    scheduled: ScheduledFault,
    until: Option<Event>,
    is_ended_by_step: bool,
}

/// The faults and the steps of a plan, and the end of their period.
#[derive(PartialEq)]
struct Schedule {
    /// The faults with a time, in the order in which they fire.
    timed: Vec<(SimTime, Fault)>,
    /// The faults with a trigger, in the plan's order.
    triggered: Vec<(PlannedTrigger, Fault)>,
    steps: Vec<(Step, Option<Fault>)>,
    end: SimTime,
}

/// All that determines a run, in a form that can be compared with another's.
#[derive(PartialEq)]
pub struct Course {
    frame: String,
    schedule: Schedule,
    /// The events that the run derives or counts for the plan.
    named: BTreeSet<Event>,
    /// Those that steps wait for, whose calls are followed apart from any trigger.
    waits: BTreeSet<Event>,
    /// Those that wake the scheduler.
    awaited: BTreeSet<Event>,
    /// The patterns of the contents and of the names that survive a power loss.
    surviving: [Vec<String>; 2],
    exam: Vec<ExamPart>,
    loss_run: Option<LossRun>,
    reseed: Option<(SimTime, u64)>,
    trial: Trial,
}

impl Course {
    /// Returns the course of `branch`.
    pub fn of(branch: &Branch) -> Course {
        let plan = &branch.plan;
        Course {
            frame: frame(branch),
            schedule: Schedule::of(plan),
            named: plan.named_events().collect_set(),
            waits: (plan.steps().iter())
                .filter_map(|step| Some(step.wait?.event))
                .collect_set(),
            awaited: plan.awaited_events().collect_set(),
            surviving: [
                plan.what_if().contents.clone(),
                plan.what_if().names.clone(),
            ],
            exam: plan.exam(),
            loss_run: plan.loss_run().cloned(),
            reseed: branch.overrides.reseed,
            trial: branch.trial.clone(),
        }
    }

    /// Returns a text that is equal for two courses if they can share any part of their runs.
    pub fn frame(&self) -> &str {
        &self.frame
    }

    /// Returns a time before which a run of `other` is the same as the run of this course that has
    /// this `past`, as far as that goes.
    pub fn first_change(&self, past: &Past, other: &Course) -> SimTime {
        // Nothing has followed an event that this course does not name.
        if self.frame != other.frame
            || !other.named.is_subset(&self.named)
            || !other.waits.is_subset(&self.waits)
        {
            return START;
        }
        let awaited = self.awaited.symmetric_difference(&other.awaited);
        let mut times = Vec::from_iter(awaited.map(|event| past.events.get(event.name()).copied()));
        if self.schedule != other.schedule {
            times.extend([
                past.closed,
                self.schedule.first_change(past, &other.schedule),
            ]);
        }
        if self.surviving != other.surviving {
            times.push(past.power_loss);
        }
        if self.exam != other.exam || self.loss_run != other.loss_run {
            times.push(past.exam);
        }
        if self.reseed != other.reseed {
            times.extend([self, other].map(|course| course.reseed.map(|(at, _)| at)));
        }
        if self.trial != other.trial {
            times.push(past.exam);
            times.extend([self, other].map(|course| first_effect(&course.trial, past)));
        }
        times.into_iter().flatten().min().unwrap_or(SimTime::MAX)
    }

    /// Returns whether a run of this course that has paused with this `past` can continue as `other`.
    pub fn admits(&self, past: &Past, other: &Course) -> bool {
        self.first_change(past, other) > past.now
    }
}

/// Describes all that a run uses from its start. Some of that follows from the kinds of its faults.
fn frame(branch: &Branch) -> String {
    let plan = &branch.plan;
    let hosts = (
        node_hosts(plan),
        changes_members(plan),
        needs_messages(plan),
        needs_dns(plan),
    );
    let filters = plan.named_events().filter_map(CallFilter::of);
    let assertions = filters.filter_map(|filter| filter.message.as_ref());
    let ending_calls = plan
        .ending_events()
        .filter(|event| CallFilter::of(*event).is_some());
    let faults = (
        plan.planned_faults().is_empty(),
        plan.steps().is_empty(),
        plan.ends_with_steps(),
        plan.infers_leader(),
        awaited_steps(plan),
        assertions.collect_set(),
        ending_calls.collect_set(),
    );
    let control = plan
        .loss_run()
        .filter(|run| matches!(run, LossRun::Control(_)));
    // A command can stop the faults for the whole duration.
    let duration = plan.command_host().map(|_| plan.duration);
    let overrides = Overrides {
        reseed: None,
        ..branch.overrides
    };
    let rest = (control, duration, overrides, branch.until, livelock_share());
    format!(
        "{} {hosts:?} {faults:?} {rest:?}",
        plan.text_without_schedule()
    )
}

/// Returns the first time at which `trial` can change a run with this `past`.
fn first_effect(trial: &Trial, past: &Past) -> Option<SimTime> {
    let stop = trial.stop.and_then(|stop| match stop {
        Stop::After(op) => (past.executions.iter().find(|(id, _)| *id == op)).map(|(_, at)| *at),
        Stop::AfterExecutions { from, .. } => Some(from),
    });
    let start = (*trial != Trial::default()).then(|| trial.start());
    start.into_iter().chain(stop).min()
}

impl Schedule {
    fn of(plan: &Plan) -> Schedule {
        let steps = plan.steps();
        let ended = steps.iter().flat_map(|step| &step.ends).collect_set();
        let mut timed = Vec::new();
        let mut triggered = Vec::new();
        let mut of_steps = BTreeMap::new();
        for (scheduled, planned) in plan.faults.iter().zip(plan.planned_faults()) {
            let fault = Fault {
                id: planned.id.clone(),
                start: planned.start,
                scheduled: scheduled.clone(),
                until: plan.ending_of(&planned.id),
                is_ended_by_step: ended.contains(&planned.id),
            };
            match planned.start {
                _ if scheduled.when.is_step() => _ = of_steps.insert(&planned.id, fault),
                PlannedStart::At(at) => timed.push((START + at, fault)),
                PlannedStart::On(trigger) => triggered.push((trigger, fault)),
            }
        }
        timed.dyn_sort_by_key(|(at, _)| *at);
        let with_fault = |step: &&Step| (Step::clone(step), of_steps.remove(&step.id));
        Schedule {
            timed,
            triggered,
            steps: steps.iter().map(with_fault).collect(),
            end: START + plan.duration,
        }
    }

    /// A suspension only delays what has a time, so the planned times are early enough.
    fn first_change(&self, past: &Past, other: &Schedule) -> Option<SimTime> {
        let mut times = vec![self.first_change_of_triggers(past, other)];
        if let Some(index) = first_difference(&self.timed, &other.timed) {
            times.extend([self, other].map(|own| own.timed.get(index).map(|(at, _)| *at)));
        }
        if let Some(index) = first_difference(&self.steps, &other.steps) {
            times.push(past.steps.get(index).copied());
        }
        if self.end != other.end {
            let end = self.end.min(other.end);
            let compared = past.end_comparisons.iter().find(|(_, with)| *with >= end);
            times.extend([Some(end), compared.map(|(at, _)| *at)]);
        }
        times.into_iter().flatten().min()
    }

    /// A trigger counts from the start, so `other` can only have those of this schedule.
    fn first_change_of_triggers(&self, past: &Past, other: &Schedule) -> Option<SimTime> {
        let mut times = Vec::new();
        let mut others = other.triggered.iter().peekable();
        for (trigger, fault) in &self.triggered {
            let kept = others.next_if(|(_, kept)| kept.id == fault.id);
            if kept.is_none_or(|(_, kept)| kept != fault) {
                times.push(past.triggers.get(&fault.id).copied());
            }
            times.push(kept.and_then(|(kept, _)| first_change_of_trigger(*trigger, *kept)));
        }
        times.push(others.next().map(|_| START));
        times.into_iter().flatten().min()
    }
}

/// Two triggers whose periods differ only in their ends count alike until the earlier one.
fn first_change_of_trigger(own: PlannedTrigger, other: PlannedTrigger) -> Option<SimTime> {
    let within = other.within;
    match own.within.zip(within) {
        _ if own == other => None,
        Some((a, b)) if a.min == b.min && (PlannedTrigger { within, ..own }) == other => {
            Some(START + a.max.min(b.max))
        }
        _ => Some(START),
    }
}

fn first_difference<T: PartialEq>(own: &[T], other: &[T]) -> Option<usize> {
    (0..own.len().max(other.len())).find(|index| own.get(*index) != other.get(*index))
}
