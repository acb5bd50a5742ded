//! Wakes a run at regular times, at which a clone can pause and continue as another branch.

use super::{
    branch::Branch,
    course::Course,
    link::{CloneLink, PauseAt},
};
use crate::{context::RunContext, faults::call_triggers::CallTriggers};
use squall_history::SimTime;
use squall_scenario::Plan;
use std::{cell::RefCell, time::Duration};

/// The time between two ticks.
const TICK: Duration = Duration::from_millis(50);

/// The most by which the poll of a tick is usually late.
const LATENESS: Duration = Duration::from_micros(10);

/// The link of a run that is a clone.
pub(crate) type Link = RefCell<Option<Box<dyn CloneLink>>>;

/// Ticks for ever. Poll this before the rest of the run's own task. A run that may pause has a `course`.
pub(crate) async fn tick(
    context: &RunContext,
    calls: &CallTriggers,
    mut course: Option<Course>,
    link: &Link,
) {
    let machine = &context.machine;
    context.recorder.note_first_events();
    context.past().note_work(SimTime(0), machine.work_so_far());
    let mut previous = SimTime(0);
    loop {
        let next = previous + TICK;
        context.set_next_tick(next);
        machine.sleep_until(next).await;
        observe(context, previous);
        previous = next;
        let mut link = link.borrow_mut();
        let Some((link, course)) = link.as_deref_mut().zip(course.as_mut()) else {
            continue;
        };
        let is_due = |limit: SimTime| context.now() < limit && next + TICK + LATENESS >= limit;
        let is_long =
            |limit| context.past().work_before(SimTime::MAX) >= limit && !context.work.is_waiting();
        let PauseAt { time, work } = link.pause_at();
        let is_wanted = time.is_some_and(is_due) || work.is_some_and(is_long);
        if is_wanted && !context.is_ending() {
            let past = context.past_so_far();
            if let Some(branch) = link.pause(past.clone()) {
                let other = Course::of(&branch);
                if !course.admits(&past, &other) || !adopt(context, calls, branch) {
                    link.refuse();
                }
                *course = other;
            }
        }
    }
}

/// Adds to the past what has happened since the `previous` tick, and notifies nothing.
fn observe(context: &RunContext, previous: SimTime) {
    let machine = &context.machine;
    let has_lost_power = machine.has_lost_power();
    let needs_duration = context.work.depends_on_duration();
    let mut past = context.past();
    past.note_work(context.now(), machine.work_so_far());
    if has_lost_power {
        past.power_loss.get_or_insert(previous + LATENESS);
    }
    if needs_duration {
        past.close(previous + LATENESS);
    }
}

/// Continues the run as `branch`. Returns false if its monitor would have stopped it by now. The
/// scheduler of faults follows when it is polled.
fn adopt(context: &RunContext, calls: &CallTriggers, branch: Branch) -> bool {
    let machine = &context.machine;
    let earlier: &Plan = &context.plan;
    context.plan.whole.set(branch.plan);
    context.trial.set(branch.trial);
    let plan: &Plan = &context.plan;
    machine.freeze();
    if branch
        .overrides
        .reseed
        .is_none_or(|(at, _)| at > context.now())
    {
        machine.set_reseed(branch.overrides.reseed);
    }
    let what_if = plan.what_if();
    if what_if != earlier.what_if() {
        machine.make_disks_safer(&what_if.contents, &what_if.names, what_if.ext4);
    }
    if plan.duration != earlier.duration {
        context.adopt_duration();
    }
    calls.adopt(earlier, plan);
    (context.recorder).set_monitor(branch.should_continue, branch.by_phases)
}
