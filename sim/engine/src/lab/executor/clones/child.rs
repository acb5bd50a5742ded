//! The clone's side of a run. It sends each [`Message`] to the original process as a line of JSON.
//! A message with a length is followed by that many bytes.

use crate::history;
use serde::{Deserialize, Serialize};
use signal_hook::low_level::exit;
use squall_history::Entry;
use squall_machine::{RunWork, inputs, take_run_work};
use squall_run::{Branch, BranchEnd, CloneRecording, Pack, Run, SetupRecorder};
use std::{
    io::{Read, Write},
    os::unix::net::UnixStream,
    sync::Arc,
    time::Duration,
};

/// The number of entries in each part of a history. Encoding it whole would multiply a run's memory.
const PART_ENTRIES: usize = 512;

#[derive(Serialize, Deserialize)]
pub(super) enum Message {
    /// The new entries of the history. The reply is one byte, which is 0 if the run should stop.
    Entries(usize),
    /// The next part of the finished history.
    Part(usize),
    /// The recording of the run, and the length of its log of calls.
    Recorded(Box<CloneRecording>, usize),
    Finished {
        digest: String,
        sim: Duration,
        cpu: Duration,
        overflowed: bool,
        stopped: bool,
        memory: u64,
        /// The parts of its [`RunWork`], in order.
        work: [u64; 3],
        /// The keys of what its programs have observed of the host since the fork.
        inputs: Vec<String>,
    },
    /// The history changes when it is written and read, so it cannot be sent.
    Unreadable,
}

/// Ends the clone if its run is aborted or panics, because the threads that would handle that exist
/// only in the original process.
struct ExitOnDrop;

impl Drop for ExitOnDrop {
    fn drop(&mut self) {
        exit(1);
    }
}

fn send(mut socket: &UnixStream, message: &Message, bytes: &[u8]) {
    let line = serde_json::to_string(message).expect("messages serialize to JSON") + "\n";
    if socket
        .write_all(&[line.as_bytes(), bytes].concat())
        .is_err()
    {
        exit(1);
    }
}

/// Makes `branch` report to `socket`: at its end and, if `is_monitored`, while it runs.
pub(super) fn connect(
    mut branch: Branch,
    is_monitored: bool,
    socket: UnixStream,
    pack: Arc<dyn Pack>,
    recorder: Option<Arc<SetupRecorder>>,
) -> (Branch, BranchEnd) {
    let socket = Arc::new(socket);
    if is_monitored {
        let socket = socket.clone();
        branch.should_continue = Some(Box::new(move |entries: &[Entry]| {
            let lines = history::encode(entries);
            send(&socket, &Message::Entries(lines.len()), lines.as_bytes());
            let mut reply = [0];
            (&*socket).read_exact(&mut reply).is_ok() && reply != [0]
        }));
    }
    (branch, report_end(socket, pack, recorder))
}

/// Returns the function that sends the finished run to `socket`, and ends the clone.
fn report_end(
    socket: Arc<UnixStream>,
    pack: Arc<dyn Pack>,
    recorder: Option<Arc<SetupRecorder>>,
) -> BranchEnd {
    let guard = ExitOnDrop;
    inputs::enter_clone();
    let end = move |run: Run, memory: u64| {
        let _guard = guard;
        let is_readable = run.history.chunks(PART_ENTRIES).all(|part| {
            let lines = history::encode(part);
            let is_same = history::decode(&lines, &*pack).is_ok_and(|decoded| decoded == part);
            if is_same {
                send(&socket, &Message::Part(lines.len()), lines.as_bytes());
            }
            is_same
        });
        if let Some(mut recording) =
            recorder.and_then(|recorder| recorder.finish(pack.catalog().load_schema().as_ref()))
        {
            let calls = std::mem::take(&mut recording.calls);
            send(
                &socket,
                &Message::Recorded(recording.into(), calls.len()),
                &calls,
            );
        }
        let RunWork {
            setup,
            prefix,
            rest,
        } = take_run_work();
        let message = if is_readable {
            Message::Finished {
                digest: run.digest,
                sim: run.sim,
                cpu: run.cpu + squall_machine::platform::own_cpu_time(),
                overflowed: run.overflowed,
                stopped: run.stopped,
                memory,
                work: [setup, prefix, rest],
                inputs: inputs::take_new(),
            }
        } else {
            Message::Unreadable
        };
        send(&socket, &message, &[]);
        exit(0)
    };
    Box::new(end)
}
