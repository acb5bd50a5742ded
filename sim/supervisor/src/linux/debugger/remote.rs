//! The conversation with gdb. `gdbstub` handles all packets but the few that it cannot express.

use super::{
    connection::{Connection, PACKET_MAX, Socket},
    survey::Destination,
    target::Target,
};
use gdbstub::{
    common::Signal,
    conn::Connection as _,
    stub::{
        GdbStub, MultiThreadStopReason,
        state_machine::{GdbStubStateMachine, GdbStubStateMachineInner, state},
    },
};
use squall_history::SimTime;
use std::{io, time::Duration};

const HELP: &str = "monitor when       Print the simulated time\n\
                    monitor goto TIME  Make the next `continue` go to this time, such as 7.5s";

pub(super) type Reason = MultiThreadStopReason<u64>;
pub(super) type Stub = GdbStubStateMachine<'static, Target, Connection>;

/// A connection on which gdb waits for the next stop.
pub(super) type Waiting = GdbStubStateMachineInner<'static, state::Running, Target, Connection>;

/// The caller's handling of the user's text.
#[derive(Clone, Copy)]
pub struct Console {
    pub(super) print: fn(&str),
    parse_time: fn(&str) -> Result<Duration, String>,
}

impl Console {
    /// `print` shows a message that cannot go through gdb. `parse_time` reads the argument of `goto`.
    pub fn new(print: fn(&str), parse_time: fn(&str) -> Result<Duration, String>) -> Console {
        Console { print, parse_time }
    }
}

/// The way in which gdb ends a stop.
pub(super) enum Departure {
    Resume(Box<Waiting>),
    Detach,
    Kill,
}

fn failed(error: impl ToString) -> io::Error {
    io::Error::other(error.to_string())
}

pub(super) fn start(socket: Box<dyn Socket>, target: &mut Target) -> io::Result<Stub> {
    let stub = GdbStub::builder(Connection::new(socket)).packet_buffer_size(PACKET_MAX);
    stub.build()
        .map_err(failed)?
        .run_state_machine(target)
        .map_err(failed)
}

pub(super) fn report(gdb: Waiting, target: &mut Target, reason: Reason) -> io::Result<Stub> {
    gdb.report_stop(target, reason).map_err(failed)
}

/// Serves gdb until it ends the stop.
pub(super) fn converse(
    mut stub: Stub,
    target: &mut Target,
    console: Console,
) -> io::Result<Departure> {
    while let Stub::Idle(idle) = &mut stub {
        let connection = idle.borrow_conn();
        let packet = connection.receive()?;
        let body = String::from_utf8_lossy(&packet[1..packet.len() - 3]);
        match body.split_once([':', ',', ';']).unwrap_or((&body, "")) {
            ("k" | "vKill", _) => return connection.respond(None, "OK").map(|()| Departure::Kill),
            // gdb begins with this packet. It would describe the usual signal as one of the program.
            ("vMustReplyEmpty", _) => {
                target.pause_signal = Signal::SIGZERO;
                connection.respond(None, "")?;
            }
            // The CPU cannot monitor only reads. gdb emulates that if the packet is unsupported.
            ("Z3", _) => connection.respond(None, "")?,
            ("qGetTLSAddr", arguments) => match thread_local_address(target, arguments) {
                Some(address) => connection.respond(None, &format!("{address:x}"))?,
                None => connection.respond(None, "E01")?,
            },
            ("qRcmd", command) => match monitor(target, command, console) {
                Ok(text) => connection.respond(Some(&text), "OK")?,
                // The error keeps a script from continuing.
                Err(text) => connection.respond(Some(&text), "E01")?,
            },
            _ => stub = feed(stub, target, &packet)?,
        }
    }
    let Stub::Running(mut waiting) = stub else {
        return Ok(Departure::Detach);
    };
    waiting.borrow_conn().flush()?;
    Ok(Departure::Resume(Box::new(waiting)))
}

fn feed(stub: Stub, target: &mut Target, packet: &[u8]) -> io::Result<Stub> {
    packet.iter().try_fold(stub, |stub, byte| match stub {
        Stub::Idle(idle) => idle.incoming_data(target, *byte).map_err(failed),
        other => Ok(other),
    })
}

/// Resolves `THREAD,OFFSET,LINK_MAP`, where the thread may have the prefix `pPROCESS.`.
fn thread_local_address(target: &Target, arguments: &str) -> Option<u64> {
    let fields = arguments.rsplit('.').next()?.split(',');
    let mut numbers = fields.map_while(|it| u64::from_str_radix(it, 16).ok());
    let (thread, offset) = (target.thread(numbers.next()? as u32)?, numbers.next()?);
    let vector = &target.subject.auxiliary_vector;
    vector
        .thread_storage(thread.inspector, numbers.next()?)?
        .checked_add(offset)
}

fn monitor(target: &mut Target, encoded: &str, console: Console) -> Result<String, String> {
    let command = hex::decode(encoded).unwrap_or_default();
    match Vec::from_iter(String::from_utf8_lossy(&command).split_whitespace())[..] {
        ["when"] => Ok(format!(
            "{} is at {}.",
            target.subject.host, target.stopped_at
        )),
        ["goto", time] => {
            let nanos = (console.parse_time)(time)?.as_nanos();
            let at = SimTime(nanos.min(target.subject.end.0.into()) as u64);
            (target.destination, target.must_rewind) =
                (Some(Destination::Time(at)), at <= target.now);
            Ok(format!("The replay will continue at {at}."))
        }
        [] | ["help"] => Ok(HELP.to_string()),
        _ => Err(format!("Unknown command. The commands are:\n{HELP}")),
    }
}
