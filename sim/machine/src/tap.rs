//! The [`Tap`] trait, which observes a machine's network traffic, syncs, timers and logs.

use crate::ids::HostId;
use squall_history::SimTime;
use std::{fmt, io};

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

/// The reason why a packet reached no socket.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Loss {
    /// The link lost it at random.
    Dropped,
    /// It failed its checksum.
    Corrupted,
    /// The link was cut.
    LinkCut,
    /// Too much data was waiting for the link's bandwidth.
    LinkFull,
    /// The receiving host had no power.
    HostDown,
    /// No socket was bound to its port.
    PortClosed,
    /// The receive buffer was full.
    BufferFull,
}

impl fmt::Display for Loss {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Loss::Dropped => "lost: dropped by the link",
            Loss::Corrupted => "lost: corrupted",
            Loss::LinkCut => "lost: link cut",
            Loss::LinkFull => "lost: link congested",
            Loss::HostDown => "lost: host down",
            Loss::PortClosed => "lost: port closed",
            Loss::BufferFull => "lost: receive buffer full",
        })
    }
}

/// The result of corrupting a TCP segment.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Corruption {
    /// The segment fails its checksum, and is retransmitted.
    Detected,
    /// The segment arrives with this bit of its first byte flipped.
    Flipped(u8),
}

impl fmt::Display for Corruption {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Corruption::Detected => f.write_str("corrupted: bad checksum, retransmitted"),
            Corruption::Flipped(bit) => write!(f, "corrupted: bit {bit} flipped"),
        }
    }
}

/// An event that concerns a single packet.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum PacketEvent<'b> {
    /// A UDP datagram was sent. A broadcast has one event for each host.
    DatagramSent {
        /// The datagram's id, which is unique within a machine.
        id: u64,
        /// The source port and the destination port.
        ports: [u16; 2],
        /// The payload.
        bytes: &'b [u8],
        /// True for the additional copy that a fault has made.
        is_duplicate: bool,
    },
    /// A datagram reached a socket, or was lost.
    DatagramEnded {
        /// The id from [`PacketEvent::DatagramSent`].
        id: u64,
        /// The reason why it was lost, if it was.
        loss: Option<Loss>,
    },
    /// A fault corrupted a segment whose bytes [`WireEvent::Sent`] has reported.
    Corrupted {
        /// The connection's id, as in [`Wire::conn`].
        conn: u64,
        /// The sending end, as in [`Wire::end`].
        end: usize,
        /// The number of bytes that precede the segment in its stream.
        offset: u64,
        /// The time at which the segment, or its retransmission, is due to arrive.
        arrives: SimTime,
        /// The result.
        corruption: Corruption,
    },
    /// A fault kept bytes that had arrived from the receiving process, or released them.
    Diverted {
        /// The connection's id, as in [`Wire::conn`].
        conn: u64,
        /// The sending end, as in [`Wire::end`].
        end: usize,
        /// The start and the end of the bytes in their stream.
        offsets: [u64; 2],
        /// True if the process can now read them.
        is_delivered: bool,
    },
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

    /// Receives an event of a packet that travels from one host to another.
    fn packet(&self, _at: SimTime, _from: HostId, _to: HostId, _event: PacketEvent<'_>) {}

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

    /// Receives the path of a file that a supervised binary executes or loads as a library.
    fn code(&self, _path: &str) {}

    /// Receives the key of something that a supervised binary has observed of the host.
    fn input(&self, _key: &str) {}

    /// Returns whether this tap wants to receive system calls through [`Tap::system_call`].
    fn wants_system_calls(&self) -> bool {
        false
    }
}
