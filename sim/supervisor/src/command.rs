//! Runs commands in the current simulated process, alone or alongside its program.

#[cfg(all(target_os = "linux", target_arch = "x86_64"))]
use crate::linux::run_with;
use crate::program::{CommandRequest, Exit, OutputStream, Program, RunOptions};
#[cfg(not(all(target_os = "linux", target_arch = "x86_64")))]
use crate::unavailable::run_with;
use tokio::sync::{mpsc, oneshot};

/// Runs *commands*: programs that end with their first process, whose descendants are then killed.
#[derive(Clone)]
pub struct CommandRunner(Option<mpsc::UnboundedSender<CommandRequest>>);

impl CommandRunner {
    /// Returns the runner for a simulated process without a program. It runs one command at a time.
    pub fn alone() -> CommandRunner {
        CommandRunner(None)
    }

    /// Returns a runner whose commands join the program that will be started with `options`. They
    /// share its process ids, sockets, locks, shared memory, CPUs and date, and have their own
    /// read-only files and output. Any number can run at once.
    pub fn beside(options: &mut RunOptions) -> CommandRunner {
        let (sender, receiver) = mpsc::unbounded_channel();
        options.commands = Some(receiver);
        CommandRunner(Some(sender))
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
        let Some(requests) = &self.0 else {
            let options = RunOptions {
                is_command: true,
                ..RunOptions::default()
            };
            return Some(run_with(program, options, on_output).await);
        };
        let (exit, ended) = oneshot::channel();
        let on_output = Box::new(on_output);
        requests
            .send(CommandRequest {
                program,
                on_output,
                exit,
            })
            .ok()?;
        ended.await.ok()
    }
}
