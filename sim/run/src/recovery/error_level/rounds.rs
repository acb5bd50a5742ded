//! Repeats failing requests in rounds until they recover, and measures those that outlast the
//! deadline. Workloads and commands each provide a [`Source`] of requests.

use crate::{context::RunContext, thresholds::ERROR_ROUNDS_MIN};
use squall_history::{EntryKind, ErrorLevel, Notice, SimTime};
use squall_judge::RECOVERED_LATE;
use std::time::Duration;

/// Requests that have failed after the faults, and can be repeated without being recorded.
pub(crate) trait Source {
    /// Repeats the requests, and returns whether they failed about as rarely as before the faults.
    async fn is_round_usual(&mut self, is_first: bool) -> bool;

    /// Takes a fresh sample of the requests for the checker. No round follows it.
    async fn measure(&mut self) -> ErrorLevel;
}

/// Runs the rounds, and records a late recovery or the errors that remain. The recovery is late
/// after the first of `times`, and has failed at the second.
pub(crate) async fn run(context: &RunContext, source: &mut impl Source, times: [SimTime; 2]) {
    let mut was_late = false;
    for round in 0u32.. {
        let is_usual = source.is_round_usual(round == 0).await;
        match next_step(round, is_usual, was_late, context.now(), times) {
            Step::Pass => return,
            Step::PassLate => {
                let event = RECOVERED_LATE;
                context.record(EntryKind::Event { event, node: None });
                return;
            }
            Step::Repeat { pause, is_late } => {
                was_late = is_late;
                context.machine.sleep_until(context.now() + pause).await;
            }
            Step::Measure => break,
        }
    }
    let level = source.measure().await;
    if level.samples.iter().any(|it| it.count.errors > 0) {
        context.note_stuck();
        record(context, level);
    }
}

/// Adds a measurement to the history.
pub(crate) fn record(context: &RunContext, level: ErrorLevel) {
    context.record(Notice::Errors(level).into());
}

/// Returns a pause that respects a rate limit, as the run's load of this many `operations` did.
pub(crate) fn pace(context: &RunContext, operations: u64) -> Duration {
    let millis = context.plan.duration.as_millis() as u64 / operations.max(1);
    Duration::from_millis(millis.clamp(1, 1_000))
}

/// The action that follows a round.
#[derive(Debug, PartialEq)]
enum Step {
    /// End the test without a record.
    Pass,
    /// End the test, and record that the recovery was late.
    PassLate,
    /// Start another round after `pause`. If `is_late`, errors persisted after the recovery was due.
    Repeat { pause: Duration, is_late: bool },
    /// Take the final measurement.
    Measure,
}

/// Decides what follows `round`, which counts from 0 and ended at `now`. `was_late` comes from the
/// previous [`Step::Repeat`].
fn next_step(
    round: u32,
    is_usual: bool,
    was_late: bool,
    now: SimTime,
    [due, deadline]: [SimTime; 2],
) -> Step {
    if is_usual {
        if was_late && now < deadline {
            Step::PassLate
        } else {
            Step::Pass
        }
    } else if round + 1 >= ERROR_ROUNDS_MIN && now >= deadline {
        Step::Measure
    } else {
        Step::Repeat {
            pause: Duration::from_millis(250 << round.min(6)).min(deadline.since(now)),
            is_late: round > 0 && now > due,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn rounds_continue_until_recovery_or_the_deadline() {
        let at = |seconds: u64| SimTime(0) + Duration::from_secs(seconds);
        let repeat = |millis: u64, is_late: bool| Step::Repeat {
            pause: Duration::from_millis(millis),
            is_late,
        };
        for (round, is_usual, was_late, now, expected) in [
            // Only earlier errors make a recovery late, and only before the deadline.
            (0, true, false, 1, Step::Pass),
            (2, true, false, 11, Step::Pass),
            (2, true, true, 59, Step::PassLate),
            (2, true, true, 60, Step::Pass),
            // The errors of the first round are never late.
            (0, false, false, 11, repeat(250, false)),
            (1, false, false, 10, repeat(500, false)),
            (1, false, false, 11, repeat(500, true)),
            // The pause doubles six times, and ends at the deadline.
            (6, false, true, 20, repeat(16_000, true)),
            (7, false, true, 40, repeat(16_000, true)),
            (8, false, true, 59, repeat(1_000, true)),
            // A service gets three rounds even after the deadline.
            (0, false, false, 70, repeat(0, false)),
            (1, false, false, 70, repeat(0, true)),
            (2, false, true, 60, Step::Measure),
        ] {
            let step = next_step(round, is_usual, was_late, at(now), [at(10), at(60)]);
            assert_eq!(step, expected, "round {round} at {now} s");
        }
    }
}
