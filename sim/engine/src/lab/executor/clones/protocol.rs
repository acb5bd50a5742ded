//! The messages between the original process and the simulations that it clones.
//!
//! A frozen simulation receives each [`Command`] after its length, which may carry the socket of a new
//! clone. Simulations send each [`Message`] as a line of JSON. One with a length is followed by that
//! many bytes.

use super::Record;
use crate::lab::change::Change;
use rustix::net::{
    RecvAncillaryBuffer, RecvAncillaryMessage, RecvFlags, SendAncillaryBuffer,
    SendAncillaryMessage, SendFlags, recvmsg, sendmsg,
};
use serde::{Deserialize, Serialize};
use squall_history::LossRun;
use squall_run::{CloneRecording, Past, PauseAt};
use squall_scenario::probe::Observed;
use std::{
    io::{self, ErrorKind, IoSlice, IoSliceMut, Read, Write},
    mem::MaybeUninit,
    os::{fd::AsFd, unix::net::UnixStream},
    time::Duration,
};

/// A plan, for a checkpoint in another process.
#[derive(Serialize, Deserialize)]
pub(super) struct SentPlan {
    pub(super) yaml: String,
    pub(super) loss_run: Option<LossRun>,
}

/// The run that a new clone makes.
#[derive(Serialize, Deserialize)]
pub(super) struct Order {
    /// A template gets its plan through memory.
    pub(super) plan: Option<SentPlan>,
    pub(super) change: Change,
    /// If the run has a monitor, the number of its calls that an earlier part of the run has passed.
    pub(super) passed_calls: Option<usize>,
    pub(super) by_phases: bool,
    pub(super) record: Record,
    pub(super) pause_at: PauseAt,
    pub(super) has_stalls: bool,
    /// True if the run [stops](crate::lab::executor::stop) at a limit.
    pub(super) may_stop: bool,
}

#[derive(Serialize, Deserialize)]
pub(super) enum Command {
    /// The reply is [`Message::Forked`] or [`Message::Failed`].
    Fork(Box<Order>),
    /// Kills this clone, if there is one, and reaps what has exited. The reply is [`Message::Idle`].
    Reap(Option<u32>),
    /// A template must advance to the end of the setup phase of the plan in its memory.
    Reach,
}

#[derive(Serialize, Deserialize)]
pub(super) enum Message {
    /// A frozen simulation is waiting for a command.
    Idle,
    /// Likewise, but a template has passed the state that it must reach.
    TooLate,
    /// It has made a clone with this process id.
    Forked(u32),
    /// It cannot be cloned, for this reason.
    Failed(String),
    /// The new entries of the history. The reply is one byte, which is 0 if the run should stop.
    Entries(usize),
    /// The clone has become a checkpoint, after this CPU time of its own.
    Paused(Box<Past>, Duration),
    /// The clone's run would not have reached its checkpoint.
    Refused,
    /// The next part of the finished history.
    Part(usize),
    /// The recording of the run, and the length of its log of calls.
    Recorded(Box<CloneRecording>, usize),
    /// The result of a probe.
    Observed(Box<Observed>),
    Finished {
        digest: String,
        sim: Duration,
        cpu: Duration,
        overflowed: bool,
        stopped: bool,
        memory: u64,
        /// The parts of its [`RunWork`](squall_machine::RunWork), in order.
        work: [u64; 2],
        past: Box<Past>,
        /// The keys of what its programs have observed of the host since the setup phase.
        inputs: Vec<String>,
    },
}

pub(super) fn send_message(
    mut socket: &UnixStream,
    message: &Message,
    bytes: &[u8],
) -> io::Result<()> {
    let line = serde_json::to_string(message)? + "\n";
    socket.write_all(&[line.as_bytes(), bytes].concat())
}

pub(super) fn send_command(
    mut socket: &UnixStream,
    command: &Command,
    attached: Option<&UnixStream>,
) -> io::Result<()> {
    let json = serde_json::to_vec(command)?;
    let descriptors = Vec::from_iter(attached.map(AsFd::as_fd));
    let mut space = [MaybeUninit::uninit(); rustix::cmsg_space!(ScmRights(1))];
    let mut control = SendAncillaryBuffer::new(&mut space);
    if !descriptors.is_empty() {
        control.push(SendAncillaryMessage::ScmRights(&descriptors));
    }
    let length = json.len().to_ne_bytes();
    let header = [IoSlice::new(&length)];
    rustix::io::retry_on_intr(|| sendmsg(socket, &header, &mut control, SendFlags::empty()))?;
    socket.write_all(&json)
}

/// Waits for a command. Fails with [`ErrorKind::Interrupted`] if a signal comes first.
pub(super) fn receive_command(
    mut socket: &UnixStream,
) -> io::Result<(Command, Option<UnixStream>)> {
    let mut space = [MaybeUninit::uninit(); rustix::cmsg_space!(ScmRights(1))];
    let mut control = RecvAncillaryBuffer::new(&mut space);
    let mut length = [0; size_of::<usize>()];
    let mut header = [IoSliceMut::new(&mut length)];
    if recvmsg(socket, &mut header, &mut control, RecvFlags::WAITALL)?.bytes < size_of::<usize>() {
        return Err(ErrorKind::UnexpectedEof.into());
    }
    let attached = control.drain().find_map(|message| match message {
        RecvAncillaryMessage::ScmRights(mut descriptors) => descriptors.next(),
        _ => None,
    });
    if let Some(descriptor) = &attached {
        rustix::io::fcntl_setfd(descriptor, rustix::io::FdFlags::CLOEXEC)?;
    }
    let mut json = vec![0; usize::from_ne_bytes(length)];
    socket.read_exact(&mut json)?;
    Ok((
        serde_json::from_slice(&json)?,
        attached.map(UnixStream::from),
    ))
}
