//! Adds the faults of one crash point to the run that all seeds of `crash_points` share.
//!
//! ```text
//!   the probe's run │ crash │ recovery and load │ restart all │ heal
//! ```
//!
//! The last restart shows whether the recovered files can be extended and read again.

pub(crate) use crate::model::{Occurrence, Point, PointList};

use crate::{
    model::{CrashState, DURATION_MAX, Scenario},
    snippet::{add_fault, time_text, whole_micros},
};
use std::time::Duration;

/// The time for which crashed nodes stay down.
const DOWN: Duration = Duration::from_millis(10);

fn add_crash(
    plan: &mut Scenario,
    id: &str,
    moment: &Occurrence,
    state: CrashState,
    down: Duration,
) {
    let schedule = match &moment.trigger {
        Some(keys) => format!("id: {id}, when: {{ {keys} }}"),
        None => {
            let [start, end] = [moment.at, plan.duration].map(time_text);
            format!("id: {id}, when: {{ event: after-reply }}, within: {start}..{end}")
        }
    };
    let target = if state.hits_all {
        "all".to_string()
    } else {
        moment.node.to_string()
    };
    let arguments = format!(
        "target: {target}, {} restart_after: {}",
        state.arguments,
        time_text(down)
    );
    add_fault(plan, &schedule, state.kind, &arguments);
}

/// Adds a crash of all nodes that leaves their recovery as much as possible to repair.
pub(crate) fn add_first_crash(plan: &mut Scenario, id: &str, moment: &Occurrence) {
    let states = plan.crash_states();
    let torn = states.iter().find(|state| state.kind == "disk-torn-write");
    if let Some(state) = torn.or(states.last()) {
        add_crash(
            plan,
            id,
            moment,
            CrashState {
                hits_all: true,
                ..*state
            },
            DOWN,
        );
    }
}

/// Adds the crash of `seed`. Consecutive seeds go through the points, then the states, then the
/// occurrences. Returns `None` if there is no point.
pub(crate) fn add_faults(plan: &mut Scenario, list: &PointList, seed: u64) -> Option<()> {
    let (index, point) = list.point(seed)?;
    let (visit, count) = (seed / list.total, point.occurrences.len() as u64);
    let (round, number) = (visit.checked_div(list.states)?, visit % list.states);
    let moment = &point.occurrences[round.checked_rem(count)? as usize];
    let state = *plan.crash_states().get(number as usize)?;
    plan.about = format!(
        "Crash point {} of {}: {}",
        index + 1,
        list.total,
        point.name
    );
    if plan.runs_test() {
        // The id seeds the choice of what survives.
        let mut id = PointList::fault_id(index, number);
        id.extend((round > 0).then(|| format!("-round{}", round + 1)));
        add_crash(plan, &id, moment, state, DOWN);
        return Some(());
    }
    // Once the occurrences are used up, runs differ in the length of the outage.
    let down = DOWN * (1 + (round / count % 200) as u32);
    let needs_whole_run = !plan.faults.is_empty()
        || !plan.never.is_empty()
        || plan.workloads.iter().any(|it| it.last_at().is_some());
    // A crash during the startup can leave all clients waiting for their first connection.
    let stall = plan.client_options.timeout * u32::from(moment.at < list.startup);
    let end = whole_micros(moment.at + down + list.recovery + stall + DOWN * 2).min(DURATION_MAX);
    plan.duration = if needs_whole_run {
        plan.duration.max(end)
    } else {
        end
    };
    if let Some(first) = &moment.after {
        add_first_crash(plan, "first-crash", first);
    }
    add_crash(
        plan,
        &PointList::fault_id(index, number),
        moment,
        state,
        down,
    );
    let schedule = format!(
        "id: last-restart, at: {}",
        time_text(plan.duration - DOWN * 2)
    );
    let arguments = format!(
        "target: all, {} restart_after: {}",
        state.arguments,
        time_text(DOWN)
    );
    add_fault(plan, &schedule, state.kind, &arguments);
    Some(())
}
