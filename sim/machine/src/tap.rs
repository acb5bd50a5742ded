//! Who listens to what goes over the wires of a machine, to its disks and timers, and to what its software logs.

use crate::ids::HostId;
use squall_history::SimTime;
use std::io;

/// Something that happens on a connection.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum WireEvent<'b> {
    /// A host begins to connect.
    Connects,
    /// The connection stands.
    Connected,
    /// These bytes were given to the network.
    Sent(&'b [u8]),
    /// So many more bytes have reached the other host.
    Arrived(usize),
    /// Nothing got through: what is on its way is sent again later.
    HeldUp,
    /// This end says nothing more: it closed the connection in good order, or gave it up for this reason.
    Closed(Option<io::ErrorKind>),
}

/// A connection, and what happened on it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Wire<'b> {
    /// When.
    pub at: SimTime,
    /// Which connection: each one of a machine has a number of its own.
    pub conn: u64,
    /// The end that this is about: 0 connected, 1 accepted.
    pub end: usize,
    /// That end's host.
    pub from: HostId,
    /// The other end's.
    pub to: HostId,
    /// What happened.
    pub what: WireEvent<'b>,
}

/// What a device of a host does for its software.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum DeviceEvent<'n> {
    /// This file or directory is to become durable; the request has this number on its host.
    Syncs {
        /// The number.
        ticket: u64,
        /// Its name; a directory's ends in a slash.
        what: &'n str,
    },
    /// The request with this number is done.
    Synced {
        /// The number.
        ticket: u64,
        /// Whether it failed.
        failed: bool,
    },
    /// A timer that was set at this moment is due.
    Rings(SimTime),
}

/// Listens. Whether somebody does changes nothing in a run. It is called under the machine's lock: it must not ask the machine anything.
pub trait Tap: Send + Sync {
    /// This happened on a connection.
    fn wire(&self, wire: Wire<'_>);

    /// This happened on a device of a host.
    fn device(&self, at: SimTime, host: HostId, what: DeviceEvent<'_>);

    /// The software of a host logged this, by `tracing`, at this level: `INFO`, `WARN`, `ERROR`.
    fn log(&self, at: SimTime, host: HostId, level: &'static str, text: String);

    /// Whether it wants [`Tap::log`] calls. If not, the `tracing` subscriber of the simulated software is left alone.
    fn wants_logs(&self) -> bool {
        true
    }
}
