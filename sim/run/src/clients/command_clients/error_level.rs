//! Tests whether the errors that passing commands hide, by retrying, return to their level without
//! faults. It has the steps of the test for other workloads, and its executions are not recorded either.

use super::{CommandClients, is_repeated, traffic::Errors};
use squall_history::{
    CommandOp, EntryKind, SimTime,
    internal::{ErrorCount, ErrorLevel, ErrorSample, Notice},
};
use squall_judge::internal::RECOVERED_LATE;
use std::time::Duration;

/// The operation of a sample that counts the requests of a command.
const OPERATION: &str = "request";

/// The number of requests at the usual level that end the test.
const ROUND: u32 = 64;

/// The most executions of the first round. Most errors that it follows up belong to the recovery.
const FIRST_EXECUTIONS: u32 = 12;

/// The number of rounds that a service gets even after the deadline.
const ROUNDS_MIN: u32 = 3;

/// The most requests of the final measurement.
const MEASUREMENT: u32 = 400;

/// The errors that end a round and the measurement, if there were none before the first fault.
const ERRORS_IF_NONE: [u32; 2] = [1, 16];

/// The errors that end a round and the measurement otherwise.
const ERRORS: [u32; 2] = [6, 48];

/// The number of failed executions that end a sample. Each may last until its `timeout`.
const FAILURES_MAX: u32 = 24;

fn key(command: &CommandOp) -> String {
    format!("the command `{}`", command.name)
}

/// Returns whether `count` exceeds the rate of `usual` by less than half, as the checker allows.
fn is_usual(count: ErrorCount, usual: ErrorCount) -> bool {
    let scaled = |errors: u32, requests: u32| u128::from(errors) * u128::from(requests);
    count.errors == 0
        || 2 * scaled(count.errors, usual.requests) < 3 * scaled(usual.errors, count.requests)
}

impl CommandClients {
    /// Notes `command` for the test if `count`, from executions that followed the faults, is unusual.
    pub(super) fn note_errors(&self, command: &CommandOp, count: ErrorCount) {
        if !is_usual(count, self.executor.errors_at_start(command)) {
            self.state().suspects.insert(key(command));
        }
    }

    /// Returns whether `level` counts the requests of commands.
    pub(crate) fn has_measured(&self, level: &ErrorLevel) -> bool {
        let is_sampled = |it| level.samples.iter().any(|sample| sample.key == key(it));
        self.chosen.iter().any(is_sampled)
    }

    /// Runs the test for the commands that need it. The recovery is late after `due`, and has failed
    /// at `deadline`.
    pub(crate) async fn test_error_level(&self, [due, deadline]: [SimTime; 2]) {
        let context = &self.context;
        let mut suspects = self.commands(is_repeated);
        suspects.retain(|it| self.state().suspects.contains(&key(it)));
        let (pause, mut is_late) = (self.pace(), false);
        for round in 0u32.. {
            let mut remaining = Vec::new();
            for command in suspects {
                if !self.is_round_usual(command, round == 0, pause).await {
                    remaining.push(command);
                }
            }
            suspects = remaining;
            if suspects.is_empty() {
                if is_late && context.now() < deadline {
                    let event = RECOVERED_LATE;
                    context.record(EntryKind::Event { event, node: None });
                }
                return;
            }
            is_late = round > 0 && context.now() > due;
            if round + 1 >= ROUNDS_MIN && context.now() >= deadline {
                break;
            }
            let wait = Duration::from_millis(250 << round.min(6));
            context.sleep(wait.min(deadline.since(context.now()))).await;
        }
        let mut samples = Vec::new();
        for command in suspects {
            let [_, errors] = self.enough_errors(command);
            let is_done = |it: ErrorCount| it.requests >= MEASUREMENT || it.errors >= errors;
            let sample = self.sample(command, MEASUREMENT, pause, is_done).await;
            samples.push((command, sample));
        }
        if samples.iter().any(|it| it.1.count.errors > 0) {
            context.note_stuck();
            self.record_level(false, pause, samples);
        }
    }

    /// Measures the commands of `level`, which another run recorded, twice as long as that run did.
    pub(crate) async fn measure_control(&self, level: &ErrorLevel) {
        let (pause, mut samples) = (Duration::from_millis(level.pause_ms.into()), Vec::new());
        for sample in &level.samples {
            let Some(command) = self.chosen.iter().find(|it| key(it) == sample.key) else {
                return;
            };
            let is_done = |it: ErrorCount| it.requests >= 2 * sample.count.requests;
            let errors = self.sample(command, 2 * MEASUREMENT, pause, is_done).await;
            samples.push((command, errors));
        }
        self.record_level(true, pause, samples);
    }

    /// Returns a pause between executions that respects a rate limit, as the load did.
    fn pace(&self) -> Duration {
        let executions = u64::from(self.executor.executions().max(1));
        let pace = self.context.plan.duration.as_millis() as u64 / executions;
        Duration::from_millis(pace.clamp(1, 1_000))
    }

    fn enough_errors(&self, command: &CommandOp) -> [u32; 2] {
        match self.executor.errors_at_start(command).errors {
            0 => ERRORS_IF_NONE,
            _ => ERRORS,
        }
    }

    async fn is_round_usual(&self, command: &CommandOp, is_first: bool, pause: Duration) -> bool {
        let usual = self.executor.errors_at_start(command);
        let [errors, _] = self.enough_errors(command);
        let executions = if is_first { FIRST_EXECUTIONS } else { ROUND };
        let is_done =
            |it: ErrorCount| it.requests >= ROUND || (it.errors >= errors && !is_usual(it, usual));
        let sample = self.sample(command, executions, pause, is_done).await;
        is_usual(sample.count, usual)
    }

    /// Repeats `command` until `is_done` accepts its count, at most `executions` times.
    async fn sample(
        &self,
        command: &CommandOp,
        executions: u32,
        pause: Duration,
        is_done: impl Fn(ErrorCount) -> bool,
    ) -> Errors {
        let (mut errors, mut failures) = (Errors::default(), 0);
        for _ in 0..executions {
            self.context.sleep(pause).await;
            let (has_passed, requests) = self.executor.run_unrecorded(command).await;
            errors.add(&requests, self.context.plan.nodes(), !has_passed);
            failures += u32::from(!has_passed);
            if is_done(errors.count) || failures == FAILURES_MAX {
                break;
            }
        }
        errors
    }

    fn record_level(&self, is_control: bool, pause: Duration, all: Vec<(&CommandOp, Errors)>) {
        let at_start = all.iter().map(|it| self.executor.errors_at_start(it.0));
        let at_start: ErrorCount = at_start.sum();
        let sample = |(command, errors): (&CommandOp, Errors)| ErrorSample {
            operation: OPERATION.to_string(),
            key: key(command),
            node: None,
            count: errors.count,
            failed_at: Vec::from_iter(errors.nodes),
            error: errors.last.to_string(),
        };
        let level = ErrorLevel {
            is_control,
            samples: all.into_iter().map(sample).collect(),
            nodes: self.context.plan.nodes(),
            pause_ms: pause.as_millis() as u32,
            at_start: [(OPERATION.to_string(), at_start)].into(),
        };
        self.context.record(Notice::Errors(level).into_entry());
    }
}
