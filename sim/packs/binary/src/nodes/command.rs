//! Runs one command of a system file in the current simulated process.

use crate::{
    clients::transcript::Transcript,
    file::Command,
    nodes::{
        launch::Launch,
        startup::{note_line, notes},
    },
    output::{log::OutputLog, now},
    template::{Template, Values},
};
use squall_env::{Env, timeout_at};
use squall_history::OpId;
use squall_machine::Process;
use squall_run::{CommandFailure, SimEnv};
use squall_scenario::format_duration;
use squall_supervisor::{CommandRunner, Exit, Program, UnavailableCalls, secrets_of};
use std::{
    sync::{Arc, Mutex},
    time::Duration,
};

/// The first pause between the attempts of `until`. It doubles, because starts are expensive.
const PAUSE_MIN: Duration = Duration::from_millis(100);
const PAUSE_MAX: Duration = Duration::from_secs(5);

/// The number of lines that a failure shows from the start and from the end of a command's output.
const HEAD_LINES: usize = 5;
const TAIL_LINES: usize = 14;

/// A command whose placeholders have been replaced.
#[derive(Clone)]
pub(crate) struct Invocation {
    /// The record of each attempt, for a command of a client.
    transcript: Option<Transcript>,
    /// The name of the command in logs.
    label: String,
    pub(crate) program: Program,
    repeats: bool,
    timeout: Duration,
}

impl Invocation {
    /// Fails if an argument has a placeholder that only other hosts have.
    pub(crate) fn new(
        label: String,
        command: &Command,
        launch: &Launch,
        env: &[(String, Template)],
        values: &Values,
    ) -> Result<Invocation, CommandFailure> {
        if let Some(name) = command
            .args()
            .iter()
            .find_map(|it| it.try_expand(values).err())
        {
            return Err(CommandFailure::new(format!(
                "has no value for `{{{name}}}` on this host"
            )));
        }
        Ok(Invocation {
            transcript: None,
            label,
            program: launch.with(command.args(), env, values),
            repeats: command.until.is_some(),
            timeout: command.timeout,
        })
    }

    /// Prepares one execution on a client's host. The command's own variables override `env`.
    pub(crate) fn for_execution(
        &self,
        op: OpId,
        env: Vec<(String, String)>,
        transcript: Transcript,
    ) -> Invocation {
        let mut own = self.clone();
        own.program.env.splice(..0, env);
        (own.label, own.transcript) = (format!("{} ({op})", self.label), Some(transcript));
        own
    }

    /// Runs the command until it succeeds, fails or times out.
    pub(crate) async fn run(self, runner: &CommandRunner) -> Result<(), CommandFailure> {
        let (deadline, mut pause) = (SimEnv::now() + self.timeout, PAUSE_MIN);
        let mut last: Option<CommandFailure> = None;
        loop {
            let output = Output::default();
            let attempt = timeout_at::<SimEnv, _>(deadline, self.attempt(runner, output.clone()));
            match attempt.await {
                Ok(Exit::Code(0)) => return Ok(()),
                Ok(exit) if !self.repeats => return Err(output.failure(&self.program, exit)),
                Ok(exit) => last = Some(output.failure(&self.program, exit)),
                Err(_) => return Err(self.timed_out(last, &output)),
            }
            if timeout_at::<SimEnv, _>(deadline, SimEnv::sleep(pause))
                .await
                .is_err()
            {
                return Err(self.timed_out(last, &output));
            }
            pause = PAUSE_MAX.min(pause * 2);
        }
    }

    async fn attempt(&self, runner: &CommandRunner, output: Output) -> Exit {
        self.log("starts");
        let transcript = self.transcript.clone();
        let runner = transcript
            .as_ref()
            .map_or_else(|| runner.clone(), |it| runner.watching(&it.begin()));
        let secrets = secrets_of(&self.program);
        let running = runner.run_counting(
            self.program.clone(),
            output.unavailable.clone(),
            move |stream, line| match &transcript {
                Some(transcript) => transcript.push(stream, &secrets.hide(line)),
                None => output.log().push(now(), &secrets.hide(line)),
            },
        );
        // This task is about to end with the node's program.
        let Some(exit) = running.await else {
            return std::future::pending().await;
        };
        self.log(&exit.to_string());
        self.transcript.iter().for_each(|it| it.end(exit));
        exit
    }

    /// `last` is the last attempt that ended, and `output` belongs to the last one that started.
    fn timed_out(&self, last: Option<CommandFailure>, output: &Output) -> CommandFailure {
        let reason = format!("reached its `timeout` of {}", format_duration(self.timeout));
        self.log(&reason);
        let Some(mut failure) = last else {
            let error = output.log().error_so_far();
            let mut failure = output.quoting(reason, error);
            failure.has_hung = true;
            return failure;
        };
        failure.reason = format!("{reason}, and last {}", failure.reason);
        failure
    }

    fn log(&self, event: &str) {
        let process = Process::running().expect("a command runs in a simulated process");
        process.log("squall", &format!("{} {event}", self.label));
    }
}

/// The evidence from one attempt.
#[derive(Clone, Default)]
struct Output {
    log: Arc<Mutex<OutputLog>>,
    unavailable: UnavailableCalls,
}

impl Output {
    fn log(&self) -> std::sync::MutexGuard<'_, OutputLog> {
        self.log.lock().expect("this mutex is never poisoned")
    }

    fn quoting(&self, reason: String, error: Option<String>) -> CommandFailure {
        let mut failure = CommandFailure::new(reason);
        failure.output = self.log().ends(HEAD_LINES, TAIL_LINES);
        if let Some(error) = error {
            failure.set_error(error);
        }
        failure
    }

    fn failure(&self, program: &Program, exit: Exit) -> CommandFailure {
        let error = self.log().error_before(now()).map(|quote| quote.text);
        let mut failure = self.quoting(exit.to_string(), error);
        let notes = notes(program, &self.unavailable, &failure.output);
        failure.notes.extend(notes.into_iter().map(note_line));
        // With these codes, a shell or the dynamic loader reports that a program cannot start.
        failure.is_conclusive = !matches!(exit, Exit::Code(126 | 127));
        failure
    }
}
