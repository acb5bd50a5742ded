//! The original process's side of a run in a clone.

use super::protocol::{Command, Message, send_command};
use crate::{clock::unix_ms, history};
use squall_history::SimTime;
use squall_machine::{RunWork, platform};
use squall_run::{CloneRecording, ContinueFn, Pack, Past, Run};
use squall_scenario::probe::Observed;
use std::{
    cell::Cell,
    fmt,
    io::{self, BufRead, BufReader, ErrorKind, Read, Write},
    os::unix::net::UnixStream,
    time::Duration,
};

/// The interval at which a clone that sends nothing is checked for a deadlock or its end.
const CHECK_INTERVAL: Duration = Duration::from_secs(1);

thread_local! {
    /// The real time after which this thread kills its clone. It is taken when that happens.
    static LIMIT: Cell<Option<Duration>> = const { Cell::new(None) };
}

/// Calls `run`, and kills its clone after `limit`, which spares the template. Returns `None` in that case.
pub(crate) fn within<T>(limit: Option<Duration>, run: impl FnOnce() -> T) -> Option<T> {
    LIMIT.set(limit);
    let result = run();
    (LIMIT.take() == limit).then_some(result)
}

/// The result of a clone.
pub(crate) struct Cloned {
    pub(crate) run: Run,
    /// The memory of its programs, in bytes.
    pub(crate) memory: u64,
    pub(crate) work: RunWork,
    pub(crate) recording: Option<CloneRecording>,
    pub(crate) observed: Option<Observed>,
    pub(super) past: Past,
    /// The time of the checkpoint that an earlier run had left for it, or else 0.
    pub(crate) start: SimTime,
}

/// The reason why a clone gave no run.
#[derive(Clone)]
pub(super) enum Failure {
    /// The setup phase failed, as it will in a run from scratch.
    Setup,
    /// This clone was aborted, or died.
    Unfinished,
    /// This clone has reached the limit of [`within`].
    CutOff,
    /// This clone has become a checkpoint after this work, as its request allows.
    Parked(u64),
    /// No clone can work, for this reason.
    Impossible(String),
}

pub(super) fn impossible(reason: impl fmt::Display) -> Failure {
    Failure::Impossible(reason.to_string())
}

/// The monitor of a run that may consist of several clones.
pub(super) struct Monitor {
    should_continue: ContinueFn,
    /// The number of calls that have let the run continue.
    pub(super) passed_calls: usize,
    has_stopped: bool,
}

impl Monitor {
    pub(super) fn new(should_continue: ContinueFn) -> Monitor {
        Monitor {
            should_continue,
            passed_calls: 0,
            has_stopped: false,
        }
    }
}

/// The way in which a clone has stopped running.
pub(super) enum Ending {
    Finished(Box<Cloned>),
    /// It has become a checkpoint, after this CPU time of its own.
    Paused(Box<Past>, Duration),
    /// Its run would not have reached its checkpoint.
    Refused,
}

/// The connection to a template or a clone.
pub(super) struct Peer {
    /// The id of a clone. A template is a thread of this process.
    pub(super) pid: Option<u32>,
    reader: BufReader<UnixStream>,
}

impl Drop for Peer {
    fn drop(&mut self) {
        self.disconnect();
    }
}

impl Peer {
    /// Returns a connection, and the socket for its other end.
    pub(super) fn pair() -> Result<(Peer, UnixStream), Failure> {
        let (own, other) = UnixStream::pair().map_err(impossible)?;
        let interval = CHECK_INTERVAL / if LIMIT.get().is_some() { 10 } else { 1 };
        (own.set_read_timeout(Some(interval))).map_err(impossible)?;
        let reader = BufReader::new(own);
        Ok((Peer { pid: None, reader }, other))
    }

    /// Clones hold copies of the descriptor, so closing it would have no effect.
    pub(super) fn disconnect(&self) {
        _ = self.reader.get_ref().shutdown(std::net::Shutdown::Both);
    }

    /// Sends a command to a frozen simulation, and returns its reply.
    pub(super) fn call(
        &mut self,
        command: &Command,
        attached: Option<UnixStream>,
    ) -> Result<Message, Failure> {
        let sent = send_command(self.reader.get_ref(), command, attached.as_ref());
        sent.map_err(|_| Failure::Unfinished)?;
        drop(attached);
        self.receive(None)
    }

    /// Handles the messages of a clone for as long as it runs.
    pub(super) fn follow(
        &mut self,
        pack: &dyn Pack,
        mut monitor: Option<&mut Monitor>,
    ) -> Result<Ending, Failure> {
        let mut history = Vec::new();
        let mut recording = None;
        let mut observed = None;
        let decode = |lines: Vec<u8>| {
            history::decode(str::from_utf8(&lines).map_err(impossible)?, pack).map_err(impossible)
        };
        loop {
            match self.receive(LIMIT.get())? {
                Message::Entries(len) => {
                    let entries = decode(self.receive_bytes(len)?)?;
                    let monitor = monitor
                        .as_mut()
                        .expect("only a monitored run sends entries");
                    let proceed = !monitor.has_stopped && (monitor.should_continue)(&entries);
                    monitor.has_stopped = !proceed;
                    monitor.passed_calls += usize::from(proceed);
                    _ = self.reader.get_mut().write_all(&[u8::from(proceed)]);
                }
                Message::Part(len) => history.extend(decode(self.receive_bytes(len)?)?),
                Message::Recorded(recorded, len) => {
                    recording.insert(*recorded).calls = self.receive_bytes(len)?;
                }
                Message::Finished {
                    digest,
                    sim,
                    cpu,
                    overflowed,
                    stopped,
                    memory,
                    work: [setup, rest],
                    past,
                    inputs,
                } => {
                    squall_machine::inputs::extend(inputs);
                    let run = Run {
                        history,
                        digest,
                        sim,
                        cpu,
                        overflowed,
                        stopped,
                    };
                    return Ok(Ending::Finished(Box::new(Cloned {
                        run,
                        memory,
                        recording,
                        observed,
                        work: RunWork { setup, rest },
                        past: *past,
                        start: SimTime(0),
                    })));
                }
                Message::Paused(past, cpu) => return Ok(Ending::Paused(past, cpu)),
                Message::Observed(found) => observed = Some(*found),
                Message::Refused => return Ok(Ending::Refused),
                Message::Failed(_) | Message::Idle | Message::TooLate | Message::Forked(_) => {
                    unreachable!("only a frozen simulation sends this")
                }
            }
        }
    }

    /// Reads the next message, unless a clone sends none within the `limit`.
    pub(super) fn receive(&mut self, limit: Option<Duration>) -> Result<Message, Failure> {
        let mut line = Vec::new();
        let failure = wait(self.pid, limit, || self.reader.read_until(b'\n', &mut line));
        match serde_json::from_slice(&line).map_err(|_| failure)? {
            Message::Failed(reason) => Err(Failure::Impossible(reason)),
            message => Ok(message),
        }
    }

    /// Reads the bytes that follow a message.
    fn receive_bytes(&mut self, len: usize) -> Result<Vec<u8>, Failure> {
        let mut bytes = Vec::with_capacity(len);
        let mut reader = (&mut self.reader).take(len as u64);
        let failure = wait(self.pid, LIMIT.get(), || reader.read_to_end(&mut bytes));
        if bytes.len() == len {
            Ok(bytes)
        } else {
            Err(failure)
        }
    }
}

/// Calls `read` until it does not time out. Returns the reason for which its data may be incomplete.
fn wait(
    pid: Option<u32>,
    limit: Option<Duration>,
    mut read: impl FnMut() -> io::Result<usize>,
) -> Failure {
    let start = unix_ms();
    let platform = platform::current();
    while read().is_err_and(|error| error.kind() == ErrorKind::WouldBlock) {
        let Some(pid) = pid else { continue };
        let waited = Duration::from_millis(unix_ms().saturating_sub(start));
        if limit.is_some_and(|limit| waited >= limit) {
            LIMIT.set(None);
            return Failure::CutOff;
        }
        // Another process may hold a copy of the socket. A lock that another thread held during the
        // fork is never released, because that thread does not exist in the clone.
        if platform.waits_for_lock(pid) {
            break;
        } else if platform.has_ended(pid) {
            _ = read();
            break;
        }
    }
    Failure::Unfinished
}
