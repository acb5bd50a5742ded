//! The strategy of `crash_points`: each seed adds one crash to the run that all seeds share.
//!
//! ```text
//!   the probe's run │ crash │ recovery and load │ restart all │ heal
//! ```
//!
//! The last restart shows whether the recovered files can be extended and read again.

#[cfg(test)]
mod tests;

use super::{Share, Strategy};
use crate::{
    faults::build::{self, CrashState, whole_micros},
    model::{Crash, Cue, DURATION_MAX, Occurrence, Scenario, ScheduledFault, When},
    target::Target,
    values::Span,
};
use squall_history::calls::{CallFilter, CallPoint, Side};
use std::time::Duration;

/// The time for which crashed nodes stay down.
const DOWN: Duration = Duration::from_millis(10);

pub(super) struct CrashPoints;

impl Strategy for CrashPoints {
    fn applies(&self, scenario: &Scenario) -> bool {
        scenario.crash_points.is_some()
    }

    fn branch(&self, scenario: &Scenario, seed: u64, share: &Share<'_>) -> Option<Scenario> {
        let mut run = share(&without_crash(scenario));
        add_faults(&mut run, scenario, seed);
        Some(run)
    }
}

/// Returns the scenario of the run that all seeds share up to their crash.
pub(crate) fn without_crash(scenario: &Scenario) -> Scenario {
    let mut shared = scenario.clone();
    shared.crash_points = None;
    shared.crash_list = None;
    shared
}

fn add_crash(plan: &mut Scenario, id: &str, moment: &Occurrence, crash: Crash, down: Duration) {
    let (event, count, within) = match &moment.trigger {
        Some(Cue::Call(filter, count)) => (filter.clone().into_event(), *count, None),
        Some(Cue::Exit) => {
            let mut events = plan.service.events.iter().map(|info| info.event);
            let exit = events.find(|event| event.name() == Cue::EXIT);
            (exit.expect("a test program reports its exit"), 1, None)
        }
        None => {
            let [min, max] = [moment.at, plan.duration].map(whole_micros);
            let reply = CallFilter::new(CallPoint::Reply(Side::After));
            (reply.into_event(), 1, Some(Span { min, max }))
        }
    };
    let target = if crash.hits_all {
        Target::All
    } else {
        Target::node(moment.node.0)
    };
    let when = When::once(event, count, Duration::ZERO, within);
    let fault = build::crash(crash.state, &target, Some(down));
    plan.faults.push(ScheduledFault::new(Some(id), when, fault));
}

/// Adds a crash of all nodes that leaves their recovery as much as possible to repair.
pub(crate) fn add_first_crash(plan: &mut Scenario, id: &str, moment: &Occurrence) {
    let all = plan.crashes(None);
    let torn = all.iter().find(|crash| crash.state == CrashState::Torn);
    if let Some(mut crash) = torn.or(all.last()).copied() {
        crash.hits_all = true;
        add_crash(plan, id, moment, crash, DOWN);
    }
}

/// Adds the crash of `seed`. Consecutive seeds go through the points, then the states, then the
/// occurrences. Returns `None` if there is no point.
fn add_faults(plan: &mut Scenario, scenario: &Scenario, seed: u64) -> Option<()> {
    let list = scenario.crash_list.as_ref()?;
    let (index, point) = list.point(seed)?;
    let visit = seed / list.total;
    let count = point.occurrences.len() as u64;
    let round = visit.checked_div(list.states)?;
    let number = visit % list.states;
    let moment = &point.occurrences[round.checked_rem(count)? as usize];
    let crashes = plan.crashes(scenario.named_crash_states());
    let crash = *crashes.get(number as usize)?;
    let mut id = list.fault_id(index, number);
    let total = list.total;
    plan.about = format!("Crash point {} of {total}: {}", index + 1, point.name);
    if plan.runs_test() {
        // The id seeds the choice of what survives.
        id.extend((round > 0).then(|| format!("-round{}", round + 1)));
        add_crash(plan, &id, moment, crash, DOWN);
        return Some(());
    }
    // Once the occurrences are used up, runs differ in the length of the outage.
    let down = DOWN * (1 + (round / count % 200) as u32);
    // A crash during the startup can leave all clients waiting for their first connection.
    let stall = plan.client_options.timeout * u32::from(moment.at < list.startup);
    let end = whole_micros(moment.at + down + list.recovery + stall + DOWN * 2).min(DURATION_MAX);
    plan.duration = if plan.needs_whole_run() {
        plan.duration.max(end)
    } else {
        end
    };
    if let Some(first) = &moment.after {
        add_first_crash(plan, "first-crash", first);
    }
    add_crash(plan, &id, moment, crash, down);
    let when = When::At(whole_micros(plan.duration - DOWN * 2));
    let restart = build::crash(crash.state, &Target::All, Some(DOWN));
    plan.faults
        .push(ScheduledFault::new(Some("last-restart"), when, restart));
    Some(())
}
