//! Runs commands in the current simulated process, alone or alongside its program.

#[cfg(all(target_os = "linux", target_arch = "x86_64"))]
use crate::linux::run_with;
use crate::program::{CommandRequest, Exit, OutputStream, Program, RunOptions, UnavailableCalls};
use crate::traffic::Traffic;
#[cfg(not(all(target_os = "linux", target_arch = "x86_64")))]
use crate::unavailable::run_with;
use std::sync::Arc;
use tokio::sync::{mpsc, oneshot};

/// Runs *commands*: programs that end with their first process, whose descendants are then killed.
#[derive(Clone)]
pub struct CommandRunner(Mode);

#[derive(Clone)]
enum Mode {
    Alone(Arc<dyn Fn() -> RunOptions + Send + Sync>),
    Beside(mpsc::UnboundedSender<CommandRequest>, Option<Traffic>),
}

// A panic cannot leave a runner in an inconsistent state.
impl std::panic::UnwindSafe for CommandRunner {}
impl std::panic::RefUnwindSafe for CommandRunner {}

impl CommandRunner {
    /// Returns the runner for a simulated process without a program. It runs one command at a time.
    pub fn alone() -> CommandRunner {
        CommandRunner::alone_with(RunOptions::default)
    }

    /// Like [`CommandRunner::alone`], but runs each command with the result of `options`.
    pub fn alone_with(options: impl Fn() -> RunOptions + Send + Sync + 'static) -> CommandRunner {
        CommandRunner(Mode::Alone(Arc::new(options)))
    }

    /// Returns a runner whose commands join the program that will be started with `options`. They
    /// share its process ids, sockets, locks, shared memory, CPUs and date, and have their own
    /// read-only files and output. Any number can run at once.
    pub fn beside(options: &mut RunOptions) -> CommandRunner {
        let (sender, receiver) = mpsc::unbounded_channel();
        options.commands = Some(receiver);
        CommandRunner(Mode::Beside(sender, None))
    }

    /// Returns a runner that records in `traffic` the outages that its commands meet.
    ///
    /// # Panics
    /// Unless this runner is from [`CommandRunner::beside`].
    pub fn watching(&self, traffic: &Traffic) -> CommandRunner {
        let Mode::Beside(requests, _) = &self.0 else {
            panic!("only a command that runs alongside a program can be watched");
        };
        CommandRunner(Mode::Beside(requests.clone(), Some(traffic.clone())))
    }

    /// Runs a command, and returns how it ended, or `None` if the program alongside it ended first.
    /// Dropping the future kills the command.
    ///
    /// # Panics
    /// If called outside a simulated process.
    pub async fn run(
        &self,
        program: Program,
        on_output: impl FnMut(OutputStream, &str) + Send + 'static,
    ) -> Option<Exit> {
        self.run_counting(program, UnavailableCalls::default(), on_output)
            .await
    }

    /// Like [`CommandRunner::run`], but counts in `unavailable` the command's calls that fail because
    /// Squall lacks them.
    pub async fn run_counting(
        &self,
        program: Program,
        unavailable: UnavailableCalls,
        on_output: impl FnMut(OutputStream, &str) + Send + 'static,
    ) -> Option<Exit> {
        let (requests, traffic) = match &self.0 {
            Mode::Beside(requests, traffic) => (requests, traffic.clone()),
            Mode::Alone(options) => {
                let options = RunOptions {
                    is_command: true,
                    unavailable,
                    ..options()
                };
                return Some(run_with(program, options, on_output).await);
            }
        };
        let (exit, ended) = oneshot::channel();
        let on_output = Box::new(on_output);
        requests
            .send(CommandRequest {
                program,
                on_output,
                traffic,
                unavailable,
                exit,
            })
            .ok()?;
        ended.await.ok()
    }
}
