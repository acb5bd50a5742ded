//! Chooses the interval that `explain` suggests for `replay --trace`, so that the trace is not empty.

use super::runner::Runner;
use crate::{Error, Systems, diagnose::response::traffic, lab::executor::Job};
use serde::{Deserialize, Serialize};
use squall_history::SimTime;
use squall_run::Destination;
use squall_scenario::Plan;
use std::time::Duration;

/// The time on each side of a guilty step, which holds the message that caused it and the response.
const MARGIN: Duration = Duration::from_millis(50);

/// The distance from an interval without messages at which others are looked for.
const REACH: Duration = Duration::from_secs(2);

/// The start and the end of an interval.
type Window = (SimTime, SimTime);

/// Returns `window` with `margin` on each side, in whole milliseconds.
fn widened((from, to): Window, margin: Duration) -> Window {
    const MILLISECOND: u64 = 1_000_000;
    let from = from.0.saturating_sub(margin.as_nanos() as u64) / MILLISECOND;
    let to = (to + margin).0 / MILLISECOND + 1;
    (SimTime(from * MILLISECOND), SimTime(to * MILLISECOND))
}

/// Returns the interval around a step at the time `at`.
pub(super) fn around(at: SimTime) -> Window {
    widened((at, at), MARGIN)
}

/// Returns `window`, extended to the nearest of `times` on each side if it holds none of them. Returns
/// `None` if there are no times.
fn covering((from, to): Window, times: &[SimTime]) -> Option<Window> {
    if times.iter().any(|time| (from..to).contains(time)) {
        return Some((from, to));
    }
    let before = times.iter().copied().filter(|time| *time < from).max();
    let after = times.iter().copied().filter(|time| *time >= to).min();
    before.or(after)?;
    Some(widened(
        (before.unwrap_or(from), after.unwrap_or(to)),
        Duration::ZERO,
    ))
}

/// Returns `window`, extended so that the run of `plan` has a message in it, or `None` if no message is
/// near. The window is returned as it is if the run cannot be made.
pub(super) fn with_messages(
    runner: &mut Runner<'_>,
    plan: &Plan,
    window: Option<Window>,
) -> Result<Option<Window>, Error> {
    let Some(wanted) = window.filter(|_| !runner.is_stopped()) else {
        return Ok(window);
    };
    match runner.lab.run(TraceWindowJob(wanted), plan) {
        Err(Error::Interrupted) => Ok(window),
        Err(Error::Unfinished { .. }) => {
            runner.lab.uncounted += 1;
            Ok(window)
        }
        result => result,
    }
}

/// A job that extends an interval to the nearest messages, unless it has any.
#[derive(Serialize, Deserialize)]
pub(crate) struct TraceWindowJob(Window);

impl Job for TraceWindowJob {
    const NAME: &'static str = "trace-window";
    type Output = Option<Window>;

    fn execute(self, plan: &Plan, systems: &Systems) -> Result<Option<Window>, Error> {
        let TraceWindowJob(window) = self;
        // A trace has a limited length, which the time before a busy interval could use up.
        for traced in [window, widened(window, REACH)] {
            let events = traffic(plan, traced, systems)?.events;
            let messages = events
                .iter()
                .filter(|event| matches!(event.to, Destination::Host(_)));
            let found = covering(window, &Vec::from_iter(messages.map(|event| event.at)));
            if found.is_some() {
                return Ok(found);
            }
        }
        Ok(None)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_interval_without_messages_grows_to_the_nearest_ones() {
        let at = |millis: u64| SimTime(millis * 1_000_000);
        let cover = |times: &[u64]| {
            covering(
                (at(100), at(120)),
                &Vec::from_iter(times.iter().copied().map(at)),
            )
        };
        assert_eq!(cover(&[10, 110, 300]), Some((at(100), at(120))));
        assert_eq!(cover(&[10, 40, 300, 400]), Some((at(40), at(301))));
        assert_eq!(cover(&[120]), Some((at(100), at(121))));
        assert_eq!(cover(&[]), None);
    }
}
