//! Tests whether the errors that passing commands hide, by retrying, return to their level without
//! faults. It shares its [`rounds`] with other workloads, and its executions are not recorded either.
//!
//! A command is tested only if the signs of an outage after the faults, in its passes and its late
//! failures, are at least 1.5 times as frequent as before the first fault. After the final checks,
//! it is repeated until the rate is back to normal or the deadline passes. If the errors remain,
//! the engine measures them in a rerun without faults.

use super::{CommandClients, is_repeated, traffic::Errors};
use crate::{
    recovery::error_level::rounds::{self, Source},
    thresholds::{
        ERROR_ROUND_ERRORS, ERROR_ROUND_REQUESTS, FAILED_EXECUTIONS_MAX, FIRST_ROUND_EXECUTIONS,
        MEASURED_ERRORS, MEASURED_REQUESTS, SIGNIFICANT_ERRORS,
    },
};
use squall_history::{CommandOp, ErrorCount, ErrorLevel, ErrorSample, SimTime};
use std::time::Duration;

/// The operation of a sample that counts the requests of a command.
const OPERATION: &str = "request";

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

    /// Runs the test for the commands that need it, with the `times` of [`rounds::run`].
    pub(crate) async fn test_error_level(&self, times: [SimTime; 2]) {
        let mut commands = self.commands(is_repeated);
        commands.retain(|it| self.state().suspects.contains(&key(it)));
        let pause = rounds::pace(&self.context, u64::from(self.executor.executions()));
        let mut suspects = Suspects {
            clients: self,
            commands,
            pause,
        };
        rounds::run(&self.context, &mut suspects, times).await;
    }

    /// Measures the commands of `level`, which another run recorded, twice as long as that run did.
    pub(crate) async fn measure_control(&self, level: &ErrorLevel) {
        let (pause, mut samples) = (Duration::from_millis(level.pause_ms.into()), Vec::new());
        for sample in &level.samples {
            let Some(command) = self.chosen.iter().find(|it| key(it) == sample.key) else {
                return;
            };
            let is_done = |it: ErrorCount| it.requests >= 2 * sample.count.requests;
            let errors = self
                .sample(command, 2 * MEASURED_REQUESTS, pause, is_done)
                .await;
            samples.push((command, errors));
        }
        rounds::record(&self.context, self.level(true, pause, samples));
    }

    /// Returns the numbers of errors that end a round and the final measurement.
    fn enough_errors(&self, command: &CommandOp) -> [u32; 2] {
        match self.executor.errors_at_start(command).errors {
            0 => [1, SIGNIFICANT_ERRORS],
            _ => [ERROR_ROUND_ERRORS, MEASURED_ERRORS],
        }
    }

    async fn is_round_usual(&self, command: &CommandOp, is_first: bool, pause: Duration) -> bool {
        let usual = self.executor.errors_at_start(command);
        let [errors, _] = self.enough_errors(command);
        let executions = if is_first {
            FIRST_ROUND_EXECUTIONS
        } else {
            ERROR_ROUND_REQUESTS
        };
        let is_done = |it: ErrorCount| {
            it.requests >= ERROR_ROUND_REQUESTS || (it.errors >= errors && !is_usual(it, usual))
        };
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
            if is_done(errors.count) || failures == FAILED_EXECUTIONS_MAX {
                break;
            }
        }
        errors
    }

    fn level(
        &self,
        is_control: bool,
        pause: Duration,
        all: Vec<(&CommandOp, Errors)>,
    ) -> ErrorLevel {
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
        ErrorLevel {
            is_control,
            samples: all.into_iter().map(sample).collect(),
            nodes: self.context.plan.nodes(),
            pause_ms: pause.as_millis() as u32,
            at_start: [(OPERATION.to_string(), at_start)].into(),
        }
    }
}

/// The commands whose errors have not yet returned to their usual level.
struct Suspects<'c> {
    clients: &'c CommandClients,
    commands: Vec<&'c CommandOp>,
    /// The pause before each execution.
    pause: Duration,
}

impl Source for Suspects<'_> {
    async fn is_round_usual(&mut self, is_first: bool) -> bool {
        let (clients, pause) = (self.clients, self.pause);
        for command in std::mem::take(&mut self.commands) {
            if !clients.is_round_usual(command, is_first, pause).await {
                self.commands.push(command);
            }
        }
        self.commands.is_empty()
    }

    async fn measure(&mut self) -> ErrorLevel {
        let (clients, pause, mut samples) = (self.clients, self.pause, Vec::new());
        for command in std::mem::take(&mut self.commands) {
            let [_, errors] = clients.enough_errors(command);
            let is_done = |it: ErrorCount| it.requests >= MEASURED_REQUESTS || it.errors >= errors;
            let sample = clients
                .sample(command, MEASURED_REQUESTS, pause, is_done)
                .await;
            samples.push((command, sample));
        }
        clients.level(false, pause, samples)
    }
}
