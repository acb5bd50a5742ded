//! One process of a client program.

use super::messages::is_outcome;
use crate::{
    clients::protocol::sender::shorten,
    nodes::startup::{note_line, notes},
    output::{log::OutputLog, now},
};
use squall_env::Env;
use squall_machine::{AbortKind, Process};
use squall_run::{BoxFuture, SimEnv};
use squall_supervisor::{
    Exit, OutputStream, ProcessObserver, Program, RunOptions, UnavailableCalls, run_with,
    secrets_of,
};
use std::{
    future::{pending, poll_fn},
    sync::{Arc, Mutex, MutexGuard, PoisonError},
    task::Poll,
};
use tokio::sync::mpsc::{UnboundedReceiver, UnboundedSender, unbounded_channel};

/// The number of lines of standard error that an error message shows.
const LOG_LINES: usize = 12;

pub(super) enum Event {
    /// The program printed a line in response to an operation.
    Line(String),
    Exited(Exit),
}

#[derive(Default)]
struct Output {
    /// True from the sending of an operation until the next line of standard output.
    awaits_line: bool,
    /// The last line that an operation received.
    received: String,
    /// The first line of standard output that no operation waited for.
    unexpected: Option<String>,
    /// The standard error.
    log: OutputLog,
}

/// A running client program. Dropping this kills it at once.
pub(super) struct ClientProcess {
    /// The supervisor's future, until the program exits. A task polls it, so that the program also
    /// runs between operations.
    supervisor: Arc<Mutex<Option<BoxFuture<'static, Exit>>>>,
    input: Option<UnboundedSender<Vec<u8>>>,
    events: UnboundedReceiver<Event>,
    output: Arc<Mutex<Output>>,
    program: Program,
    unavailable: UnavailableCalls,
}

fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

/// Ends the run without a verdict.
pub(super) async fn abort<T>(reason: String) -> T {
    let process = Process::running().expect("a client runs in a simulated process");
    process.abort_run(AbortKind::Client, &reason);
    pending().await
}

impl ClientProcess {
    pub(super) fn start(program: Program, observer: ProcessObserver) -> ClientProcess {
        let ((input, stdin), (sender, events)) = (unbounded_channel(), unbounded_channel());
        let output = Arc::<Mutex<Output>>::default();
        let (shared, lines) = (output.clone(), sender.clone());
        let secrets = secrets_of(&program);
        let on_output = move |stream, line: &str| {
            let mut output = lock(&shared);
            // .NET and PowerShell can start their output with a byte order mark.
            let line = line.trim_start_matches('\u{feff}');
            if line.trim().is_empty() {
                return;
            }
            if stream == OutputStream::Stderr {
                output.log.push(now(), &secrets.hide(line));
            } else if std::mem::take(&mut output.awaits_line) {
                _ = lines.send(Event::Line(line.to_string()));
                line.clone_into(&mut output.received);
            } else if output.received.is_empty() || is_outcome(&output.received) {
                // Otherwise the earlier line is the wrong one, and its operation reports it.
                output
                    .unexpected
                    .get_or_insert_with(|| shorten(&secrets.hide(line)));
            }
        };
        let mut options = RunOptions::default();
        (options.input, options.observer) = (Some(stdin), Some(observer));
        let unavailable = options.unavailable.clone();
        let future: BoxFuture<'static, Exit> =
            Box::pin(run_with(program.clone(), options, on_output));
        let supervisor = Arc::new(Mutex::new(Some(future)));
        let (polled, shared) = (supervisor.clone(), output.clone());
        drop(SimEnv::spawn(async move {
            let ended = poll_fn(|cx| {
                let mut slot = lock(&polled);
                let Some(future) = slot.as_mut() else {
                    return Poll::Ready(Ok(None));
                };
                let exit = future.as_mut().poll(cx);
                if exit.is_ready() {
                    *slot = None;
                }
                match lock(&shared).unexpected.take() {
                    Some(line) => Poll::Ready(Err(line)),
                    None => exit.map(|exit| Ok(Some(exit))),
                }
            });
            match ended.await {
                Ok(Some(exit)) => _ = sender.send(Event::Exited(exit)),
                Ok(None) => {}
                Err(line) => abort(format!(
                    "the client program printed `{line}` although it had already printed a line \
                         for its operation. It must print exactly one line for each operation, and \
                         its logs to standard error"
                ))
                .await,
            }
        }));
        ClientProcess {
            supervisor,
            input: Some(input),
            events,
            output,
            program,
            unavailable,
        }
    }

    /// Returns `text` without the program's secrets.
    pub(super) fn hide(&self, text: &str) -> String {
        secrets_of(&self.program).hide(text).into_owned()
    }

    pub(super) fn is_running(&self) -> bool {
        lock(&self.supervisor).is_some()
    }

    /// Writes a line to the program's standard input.
    pub(super) fn send(&mut self, line: String) {
        lock(&self.output).awaits_line = true;
        if let Some(input) = &self.input {
            _ = input.send((line + "\n").into_bytes());
        }
    }

    pub(super) fn close_input(&mut self) {
        self.input = None;
    }

    pub(super) async fn next(&mut self) -> Event {
        match self.events.recv().await {
            Some(event) => event,
            None => pending().await,
        }
    }

    /// Returns the error that led to the program's exit.
    pub(super) fn last_error(&self) -> String {
        let error = lock(&self.output).log.last_words(now());
        error.map_or("it printed no error".to_string(), |line| shorten(&line))
    }

    /// Describes the end of standard error, and the possible causes of an exit.
    pub(super) fn log_excerpt(&self) -> String {
        let log = Vec::from_iter(
            lock(&self.output)
                .log
                .ends(0, LOG_LINES)
                .iter()
                .map(|line| shorten(line)),
        );
        let notes = notes(&self.program, &self.unavailable, &log);
        let heading = if log.is_empty() {
            "It printed nothing to standard error."
        } else {
            "Its standard error ended with:"
        };
        let lines = log.into_iter().chain(notes.into_iter().map(note_line));
        lines.fold(heading.to_string(), |text, line| text + "\n    " + &line)
    }
}

impl Drop for ClientProcess {
    fn drop(&mut self) {
        drop(lock(&self.supervisor).take());
    }
}
