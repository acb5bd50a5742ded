//! Edits of a plan's steps, and their division into rounds.

use super::edits::without_orphans;
use crate::{
    faults,
    language::Part,
    model::{DURATION_MAX, ScheduledFault, Step, WrittenPlan},
    target::Target,
    values::Span,
};
use squall_history::{
    Entry, EntryKind, Event, NodeEvent, NodeId,
    calls::{Callers, parse_trigger},
};
use std::{collections::BTreeMap, time::Duration};

/// The names of the first nodes that win more than one election.
const WINNERS: [&str; 4] = ["first", "second", "third", "fourth"];

/// The time for which the workloads run once the last step is removed.
const WITHOUT_STEPS: Duration = Duration::from_secs(3);

/// Returns `edited` with the `duration` that its steps imply, unless that of `plan` cuts steps short.
fn fitted(plan: &WrittenPlan, mut edited: WrittenPlan) -> WrittenPlan {
    let implied = plan.implied_duration();
    if implied.is_none_or(|implied| plan.duration < implied) {
        return edited;
    }
    edited.duration = match edited.implied_duration() {
        // A longer run would change the premise of an assertion.
        Some(implied) if plan.has_assertions() => implied.min(plan.duration),
        Some(implied) => implied,
        None => WITHOUT_STEPS.min(plan.duration),
    };
    edited
}

/// Returns the indexes of the steps that wait for the first event that recurs, if one does.
pub(super) fn recurring_waits(steps: &[&Step]) -> Option<Vec<usize>> {
    let waits_for = |wait| {
        let indexes = 0..steps.len();
        Vec::from_iter(indexes.filter(|index| steps[*index].wait == Some(wait)))
    };
    let waits = steps.iter().filter_map(|step| step.wait);
    waits.map(waits_for).find(|starts| starts.len() > 1)
}

fn fault_index(plan: &WrittenPlan, id: &str) -> Option<usize> {
    let mut all = plan.faults.iter();
    all.position(|fault| fault.id.as_deref() == Some(id))
}

fn fault_of<'p>(plan: &'p WrittenPlan, step: &Step) -> Option<&'p ScheduledFault> {
    Some(&plan.faults[fault_index(plan, &step.id)?])
}

/// Returns the ids of the steps in each round. The steps before the first belong to none.
///
/// A round begins at each [recurring wait](recurring_waits) or, without those, at each step with a
/// fault that follows another.
pub(super) fn rounds(plan: &WrittenPlan) -> Vec<Vec<String>> {
    let steps = plan.steps();
    let starts = recurring_waits(&steps).unwrap_or_else(|| {
        let indexes = 0..steps.len();
        let with_fault =
            Vec::from_iter(indexes.filter(|index| fault_of(plan, steps[*index]).is_some()));
        let later = with_fault.iter().map(|index| index + 1);
        let all = with_fault.first().copied().into_iter().chain(later);
        all.take(with_fault.len()).collect()
    });
    let ends = starts.iter().skip(1).copied().chain([steps.len()]);
    let ids = |(start, end): (&usize, usize)| {
        steps[*start..end]
            .iter()
            .map(|step| step.id.clone())
            .collect()
    };
    starts.iter().zip(ends).map(ids).collect()
}

/// Returns the plan without the steps that satisfy `is_removed`, and the faults that need those.
pub(super) fn without_steps(plan: &WrittenPlan, is_removed: impl Fn(&Step) -> bool) -> WrittenPlan {
    let mut edited = plan.clone().with_steps(|step| !is_removed(step));
    let mut has_subject = false;
    let mut aimless = Vec::new();
    for step in edited.steps() {
        has_subject = step
            .wait
            .map_or(has_subject, |wait| wait.event.subject().is_some());
        aimless.extend((!has_subject).then(|| step.id.clone()));
    }
    edited.faults.retain(|fault| {
        let is_aimless = fault.id.as_ref().is_some_and(|id| aimless.contains(id));
        !is_aimless || !faults::targets(&*fault.fault).contains(&Target::SUBJECT)
    });
    let mut edited = without_orphans(edited);
    edited.tidy_steps();
    fitted(plan, edited)
}

/// Returns the plan with a further step at its end, which only lets the time `delay` pass.
pub(super) fn with_last_delay(plan: &WrittenPlan, delay: Duration) -> WrittenPlan {
    let mut steps = Vec::from_iter(plan.steps().into_iter().cloned());
    let mut ids = (1..).map(|number| format!("step0-{number}"));
    let id = ids.find(|id| steps.iter().all(|step| step.id != *id));
    steps.push(Step {
        after: Span::fixed(delay),
        ..Step::new(id.expect("some id is free"))
    });
    let mut edited = plan.clone().with_step_list(steps);
    if !plan.has_assertions() {
        edited.duration = (edited.duration + delay).min(DURATION_MAX);
    }
    fitted(plan, edited)
}

/// Returns the plan in which `change` gives each step its delay.
pub(super) fn with_delays(plan: &WrittenPlan, change: impl Fn(&Step) -> Duration) -> WrittenPlan {
    let mut edited = plan.clone();
    edited.edit_steps(|step| step.after = Span::fixed(change(step)));
    edited.tidy_steps();
    fitted(plan, edited)
}

/// Returns the plan in which no `send` has more than `most` operations for each node.
pub(super) fn with_sends_limited(plan: &WrittenPlan, most: u32) -> WrittenPlan {
    let mut edited = plan.clone();
    for scheduled in &mut edited.faults {
        if scheduled.fault.facts().sends.is_some() {
            scheduled.fault.parts(&mut |key, part| {
                if let ("count", Part::Number(count, ..)) = (key, part) {
                    *count = (*count).min(most.into());
                }
            });
        }
    }
    edited
}

/// Returns whether `as` on this fault names the subject of the latest wait.
fn names_subject(scheduled: &ScheduledFault) -> bool {
    faults::targets(&*scheduled.fault) == [Target::SUBJECT]
}

/// Returns the plan in which each step that only waits is joined with a next one that does not.
/// The run is the same unless such a wait times out, since the whole step is then left out.
pub(super) fn with_steps_joined(plan: &WrittenPlan) -> WrittenPlan {
    let mut edited = plan.clone();
    let mut steps = Vec::<Step>::new();
    for step in plan.steps() {
        let own = fault_index(plan, &step.id);
        let can_join = |last: &mut Step| {
            let only_waits = fault_of(plan, last).is_none() && !last.asserts();
            let keeps_order = last.ends.is_empty() || step.after.max.is_zero();
            let takes_name = |index: usize| {
                plan.faults[index].bind.is_none() && names_subject(&plan.faults[index])
            };
            let keeps_name = last.bind.is_none() || own.is_none_or(takes_name);
            only_waits && step.wait.is_none() && keeps_order && keeps_name
        };
        let Some(mut last) = steps.pop_if(can_join) else {
            steps.push(step.clone());
            continue;
        };
        if let Some(index) = own.filter(|_| last.bind.is_some()) {
            edited.faults[index].bind = last.bind.take();
        }
        steps.push(Step {
            id: step.id.clone(),
            after: Span::fixed(last.after.min + step.after.min),
            ends: [last.ends, step.ends.clone()].concat(),
            never: step.never.clone(),
            fails: step.fails,
            ..last
        });
    }
    fitted(plan, edited.with_step_list(steps))
}

/// Returns the plan in which each node that wins several awaited elections in `history` gets a name at
/// the first, and the later steps wait for that node. Returns `None` if there is no such node.
pub(super) fn with_winners_pinned(plan: &WrittenPlan, history: &[Entry]) -> Option<WrittenPlan> {
    let subjects = history.iter().filter_map(|entry| match &entry.what {
        EntryKind::Node { node, saw } => Some((parse_trigger(saw)?.0, *node)),
        _ => None,
    });
    let subjects = BTreeMap::from_iter(subjects);
    let mut wins = Vec::<(NodeId, Vec<&Step>)>::new();
    for step in plan.steps() {
        let is_election = step
            .wait
            .is_some_and(|wait| wait.event == Event::LeaderElected);
        let Some(&winner) = subjects.get(&*step.id).filter(|_| is_election) else {
            continue;
        };
        let can_be_named = step.bind.is_none()
            && fault_of(plan, step)
                .is_none_or(|fault| fault.bind.is_none() && names_subject(fault));
        match wins.iter_mut().find(|(node, _)| *node == winner) {
            Some((_, steps)) => steps.push(step),
            None if can_be_named => wins.push((winner, vec![step])),
            None => {}
        }
    }
    wins.retain(|(_, steps)| steps.len() > 1);
    let mut edited = plan.clone();
    let names = WINNERS.into_iter().filter(|name| !plan.binds(name));
    for ((_, steps), name) in wins.iter().zip(names) {
        let (first, later) = steps.split_first()?;
        let fault = fault_index(plan, &first.id);
        let on = Callers::Named(name);
        let event = NodeEvent {
            event: Event::LeaderElected,
            on,
        }
        .into_event();
        edited.edit_steps(|step| {
            if step.id == first.id && fault.is_none() {
                step.bind = Some(name.to_string());
            } else if later.iter().any(|other| other.id == step.id) {
                step.wait.iter_mut().for_each(|wait| wait.event = event);
            }
        });
        if let Some(index) = fault {
            edited.faults[index].bind = Some(name.to_string());
        }
    }
    (!wins.is_empty()).then_some(edited)
}
