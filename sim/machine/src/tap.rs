//! The [`Tap`] trait, which observes a machine's network traffic, syncs, timers and logs.

use crate::ids::HostId;
use squall_history::SimTime;
use std::io;

/// An event on a connection.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum WireEvent<'b> {
    /// A host starts to connect.
    Connects,
    /// The connection is established.
    Connected,
    /// This end of the connection sent the given bytes.
    Sent(&'b [u8]),
    /// The given number of bytes reached the other host, in addition to those reported earlier.
    Arrived(usize),
    /// Delivery failed, and the data in flight will be retransmitted.
    HeldUp,
    /// This end of the connection will send no more data. The value is `None` for an orderly close,
    /// or the error that ended the connection.
    Closed(Option<io::ErrorKind>),
}

/// A [`WireEvent`] with its time and its connection.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Wire<'b> {
    /// The simulated time of the event.
    pub at: SimTime,
    /// The connection's id, which is unique within a machine.
    pub conn: u64,
    /// The end of the connection at which the event happened: 0 is the side that connected, and 1
    /// is the side that accepted.
    pub end: usize,
    /// The host on which the event happened.
    pub from: HostId,
    /// The host at the other end of the connection.
    pub to: HostId,
    /// The event.
    pub what: WireEvent<'b>,
}

/// An event on a host's disk or clock.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum DeviceEvent<'n> {
    /// A sync of a file or directory was requested.
    Syncs {
        /// The sync's id, which is unique within its host.
        ticket: u64,
        /// The path being synced. A directory's path ends in a slash.
        what: &'n str,
    },
    /// A sync completed.
    Synced {
        /// The sync's id, as in [`DeviceEvent::Syncs`].
        ticket: u64,
        /// True if the sync failed.
        failed: bool,
    },
    /// A timer fired. The value is the time at which the timer was started.
    Rings(SimTime),
}

/// An observer of a machine's low-level activity. Attaching a tap does not change the run.
///
/// Its methods are called while the machine is locked, so they must not call into the machine.
pub trait Tap: Send + Sync {
    /// Receives an event on a connection.
    fn wire(&self, wire: Wire<'_>);

    /// Receives an event on a host's disk or clock.
    fn device(&self, at: SimTime, host: HostId, event: DeviceEvent<'_>);

    /// Receives a `tracing` event from a host's process. `level` is `INFO`, `WARN` or `ERROR`. For
    /// a line of a supervised binary's output, it is `stdout` or `stderr`.
    fn log(&self, at: SimTime, host: HostId, level: &'static str, text: String);

    /// Returns whether this tap wants to receive log events through [`Tap::log`]. If false, the
    /// simulated software's `tracing` subscriber is left in place.
    fn wants_logs(&self) -> bool {
        true
    }

    /// Receives the description of a system call that a supervised binary has completed. It is
    /// called only if [`Tap::wants_system_calls`] returns true.
    fn system_call(&self, _at: SimTime, _host: HostId, _call: &str) {}

    /// Returns whether this tap wants to receive system calls through [`Tap::system_call`].
    fn wants_system_calls(&self) -> bool {
        false
    }
}
