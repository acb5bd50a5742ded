//! The simulated network: hosts, listeners, and byte streams with TCP's semantics.
//!
//! ```text
//!   connect ─SYN─►  listening? ─SYN-ACK─► established ─Hello─► accept queue
//!   write ─► pipe (ordered segments) ─► link: latency, loss, bandwidth, cut ─► inbox ─► read
//! ```
//!
//! Data is ordered and reliable until the connection fails. A lost segment is a retransmission delay (RFC 6298's timer, doubling).
//! A cut link is silence, then late delivery after the heal, or `TimedOut` after [`RETRANSMIT_TIMEOUT`] or the socket's own timeout.
//! The kernel closes a killed process's sockets, a host without power is silent, a segment for an unknown connection is answered
//! with a reset, and a full backlog drops.
//!
//! Deliberately not here: IP, packets, congestion control, selective acknowledgement. An
//! acknowledgement takes no time of its own, but it needs the way back: while that is cut the sender
//! keeps what it sent, its window fills, and its timer runs.

mod conn;
mod conns;
mod dying;
mod handshake;
mod held;
mod keepalive;
mod link;
mod listeners;
mod network;
mod stream;
mod traffic;

pub use conn::Keepalive;
pub use link::LinkProfile;
pub(crate) use network::{Network, Nic};
pub use stream::{SimListener, SimNet, SimStream};
pub(crate) use traffic::Traffic;

use std::time::Duration;

/// The most bytes that a sender may have unread or in flight: the socket buffers of both ends.
pub const WINDOW: usize = 512 << 10;

/// The shortest retransmission timeout (Linux: 200 ms; RFC 6298 says 1 s).
pub const RTO_MIN: Duration = Duration::from_millis(200);

/// The longest (Linux: 120 s).
pub const RTO_MAX: Duration = Duration::from_secs(120);

/// How long a connect waits for a response (Linux: `tcp_syn_retries` = 6).
pub const CONNECT_TIMEOUT: Duration = Duration::from_secs(127);

/// How long data may stay unacknowledged on a socket without a user timeout (Linux: `tcp_retries2` = 15).
pub const RETRANSMIT_TIMEOUT: Duration = Duration::from_millis(924_600);

/// The same limit for a socket that its process has closed (Linux: `tcp_orphan_retries`, effectively 8).
const ORPHAN_TIMEOUT: Duration = Duration::from_millis(102_200);

/// The user timeout (RFC 5482) that gRPC sets by default. A socket has none until [`SimStream::set_user_timeout`] is called.
pub const USER_TIMEOUT: Duration = Duration::from_secs(20);

/// How many established connections wait for `accept` at the most; more SYNs are dropped.
pub const BACKLOG: usize = 128;
