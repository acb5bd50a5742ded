//! Finds a step that cannot happen before the faults end, even if every wait ends at once.

use crate::{
    format_duration,
    model::{
        limits::DURATION_MAX,
        spec::Spec,
        step::{Item, Step, singles},
    },
    yaml::{Diagnostic, SourceLocation},
};
use std::time::Duration;

/// Returns the shortest time that `items` take in order.
fn shortest(items: &[Item<Step>]) -> Duration {
    let each = items.iter().map(shortest_of);
    each.fold(Duration::ZERO, Duration::saturating_add)
}

fn shortest_of(item: &Item<Step>) -> Duration {
    match item {
        Item::Single(step) => step.after.min,
        Item::Group(rounds, all) => shortest(all).saturating_mul(*rounds),
        Item::Choice(all) => all.iter().map(shortest_of).min().unwrap_or_default(),
    }
}

/// Adds the earliest time of each step's last round to `times`, in the order of the file.
fn add_due_times(item: &Item<Step>, start: Duration, times: &mut Vec<Duration>) {
    match item {
        Item::Single(step) => times.push(start.saturating_add(step.after.min)),
        Item::Group(rounds, all) => {
            let earlier_rounds = shortest(all).saturating_mul(rounds.saturating_sub(1));
            add_due_times_in_order(all, start.saturating_add(earlier_rounds), times);
        }
        Item::Choice(all) => all
            .iter()
            .for_each(|choice| add_due_times(choice, start, times)),
    }
}

fn add_due_times_in_order(items: &[Item<Step>], mut start: Duration, times: &mut Vec<Duration>) {
    for item in items {
        add_due_times(item, start, times);
        start = start.saturating_add(shortest_of(item));
    }
}

/// Returns an error for the first such step. `places` has the location of each step.
pub(super) fn first_late_step(scenario: &Spec, places: &[SourceLocation]) -> Option<Diagnostic> {
    let mut times = Vec::new();
    add_due_times_in_order(&scenario.steps, Duration::ZERO, &mut times);
    let late = times.iter().position(|due| *due >= scenario.duration)?;
    let latest = *times.iter().max()?;
    let id = &singles(&scenario.steps)[late].id;
    let due = format_duration(times[late]);
    let end = format_duration(scenario.duration);
    let limit = if scenario.duration == DURATION_MAX {
        format!("a run can last at most {end}")
    } else {
        format!("faults end at {end}")
    };
    let text = format!(
        "the step `{id}` does not fit into the run: it is last due at {due} or later, but {limit}"
    );
    let help = if latest < DURATION_MAX {
        let latest = format_duration(latest);
        format!("remove `duration`, or raise it above {latest} plus the time for each `when`")
    } else {
        "lower `repeat` or `after`, and run more seeds instead".to_string()
    };
    Some(Diagnostic::new(places[late], text).help(help))
}
