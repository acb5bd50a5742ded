//! The original process's side of a run in a clone.

use super::child::Message;
use crate::{clock::unix_ms, history};
use rustix::process::{Pid, Signal, kill_process};
use squall_machine::RunWork;
use squall_run::{CloneRecording, ContinueFn, Pack, Run};
use std::{
    cell::Cell,
    fmt,
    io::{self, BufRead, BufReader, ErrorKind, Read, Write},
    os::unix::net::UnixStream,
    time::Duration,
};

/// The interval at which a clone that sends nothing is checked for a deadlock.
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
    /// No clone can work, for this reason.
    Impossible(String),
}

pub(super) fn impossible(reason: impl fmt::Display) -> Failure {
    Failure::Impossible(reason.to_string())
}

/// Returns this process's end of a connection, and the clone's.
pub(super) fn socket_pair() -> Result<(UnixStream, UnixStream), Failure> {
    let (own_end, socket) = UnixStream::pair().map_err(impossible)?;
    let interval = CHECK_INTERVAL / if LIMIT.get().is_some() { 10 } else { 1 };
    (own_end.set_read_timeout(Some(interval))).map_err(impossible)?;
    Ok((own_end, socket))
}

/// Handles the messages of the clone `pid` until its run ends.
pub(super) fn follow(
    pack: &dyn Pack,
    pid: u32,
    socket: UnixStream,
    should_continue: Option<ContinueFn>,
) -> Result<Cloned, Failure> {
    let result = read_run(pack, pid, &socket, should_continue);
    // Clones hold copies of this descriptor, so closing it would have no effect.
    _ = socket.shutdown(std::net::Shutdown::Both);
    result
}

fn read_run(
    pack: &dyn Pack,
    pid: u32,
    mut socket: &UnixStream,
    mut should_continue: Option<ContinueFn>,
) -> Result<Cloned, Failure> {
    let mut reader = BufReader::new(socket);
    let mut history = Vec::new();
    let mut recording = None;
    let decode = |lines: Vec<u8>| {
        history::decode(str::from_utf8(&lines).map_err(impossible)?, pack).map_err(impossible)
    };
    loop {
        match receive(pid, &mut reader)? {
            Message::Entries(len) => {
                let entries = decode(receive_bytes(pid, &mut reader, len)?)?;
                let proceed = should_continue.as_mut().is_none_or(|check| check(&entries));
                _ = socket.write_all(&[u8::from(proceed)]);
            }
            Message::Part(len) => history.extend(decode(receive_bytes(pid, &mut reader, len)?)?),
            Message::Recorded(recorded, len) => {
                recording.insert(*recorded).calls = receive_bytes(pid, &mut reader, len)?;
            }
            Message::Finished {
                digest,
                sim,
                cpu,
                overflowed,
                stopped,
                memory,
                work: [setup, prefix, rest],
                inputs,
            } => {
                squall_machine::inputs::extend(inputs);
                return Ok(Cloned {
                    run: Run {
                        history,
                        digest,
                        sim,
                        cpu,
                        overflowed,
                        stopped,
                    },
                    memory,
                    recording,
                    work: RunWork {
                        setup,
                        prefix,
                        rest,
                    },
                });
            }
            Message::Unreadable => {
                return Err(impossible(
                    "the history cannot be read back from its JSON form",
                ));
            }
        }
    }
}

/// Reads the next message of the clone `pid`.
fn receive(pid: u32, reader: &mut impl BufRead) -> Result<Message, Failure> {
    let mut line = Vec::new();
    let failure = await_clone(pid, || reader.read_until(b'\n', &mut line));
    serde_json::from_slice(&line).map_err(|_| failure)
}

/// Reads the bytes that follow a message.
fn receive_bytes(pid: u32, reader: &mut impl Read, len: usize) -> Result<Vec<u8>, Failure> {
    let mut bytes = Vec::with_capacity(len);
    let mut reader = reader.take(len as u64);
    let failure = await_clone(pid, || reader.read_to_end(&mut bytes));
    if bytes.len() == len {
        Ok(bytes)
    } else {
        Err(failure)
    }
}

/// Calls `read` until it does not time out. Returns the reason for which its data may be incomplete.
fn await_clone(pid: u32, mut read: impl FnMut() -> io::Result<usize>) -> Failure {
    let start = unix_ms();
    let mut failure = Failure::Unfinished;
    while read().is_err_and(|error| error.kind() == ErrorKind::WouldBlock) {
        let waited = Duration::from_millis(unix_ms().saturating_sub(start));
        let is_late = LIMIT.get().is_some_and(|limit| waited >= limit);
        if is_late {
            LIMIT.set(None);
            failure = Failure::CutOff;
        }
        if (is_late || is_deadlocked(pid))
            && let Some(pid) = Pid::from_raw(pid as i32)
        {
            _ = kill_process(pid, Signal::KILL);
        }
    }
    failure
}

/// Returns whether a clone waits for a lock. Another thread must have held it during the fork, and
/// that thread does not exist in the clone.
fn is_deadlocked(pid: u32) -> bool {
    squall_machine::platform::current().waits_for_lock(pid)
}
