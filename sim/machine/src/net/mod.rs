//! The simulated network: hosts, listeners, byte streams with TCP's semantics, and datagrams.
//!
//! ```text
//!   connect ─SYN─►  listening? ─SYN-ACK─► established ─Hello─► accept queue
//!   write ─► pipe (ordered segments) ─► link: latency, loss, bandwidth, cut ─► inbox ─► read
//! ```
//!
//! Data is ordered and reliable until the connection fails. A lost segment is delayed by a
//! retransmission timeout, which doubles as in RFC 6298. A cut link delivers nothing. Its data
//! arrives after the heal, unless [`RETRANSMIT_TIMEOUT`] or the socket's own timeout fails the
//! connection with `TimedOut` first. The kernel closes a killed process's sockets, and a host
//! without power is silent. A segment for an unknown connection causes a reset, and a listener
//! with a full backlog drops SYNs.
//!
//! IP, congestion control and selective acknowledgement are not modelled. An
//! acknowledgement takes no time, but it needs the reverse link. While that link is cut, the
//! sender's window fills and its retransmission timer runs.

mod address;
mod conn;
mod conns;
mod contacted;
mod cork;
mod datagrams;
mod delivery;
mod directory;
mod gate;
mod gating;
mod handshake;
mod held;
mod host_faults;
mod host_record;
mod inspect;
mod keepalive;
mod link;
mod listeners;
mod network;
mod options;
mod pieces;
mod readdress;
mod readiness;
mod relay;
mod relaying;
mod states;
mod stream;
mod teardown;
mod traffic;
mod udp;

pub use address::{BROADCAST, Binding, host_ipv6, is_broadcast};
pub use conn::Keepalive;
pub use datagrams::{Datagram, UdpOptions};
pub use directory::DnsView;
pub(crate) use gate::Countdown;
pub use gate::{CutOff, CutOffKind};
pub use host_faults::HostFault;
pub use host_record::{HostRecord, Standing};
pub use inspect::Lingering;
pub use link::LinkProfile;
pub(crate) use network::{Network, Nic};
pub use options::TcpOptions;
pub use readiness::StreamStatus;
pub use relay::{Interceptor, MessageSelector, RelayedWrite, SentMessage};
pub use states::{TcpInfo, TcpState};
pub use stream::{ProcessId, SimListener, SimNet, SimStream};
pub(crate) use traffic::Traffic;
pub use udp::SimUdpSocket;

use std::time::Duration;

/// The number of bytes that a sender may have unread or in flight by default. It models the socket
/// buffers of both ends.
pub const WINDOW: usize = 512 << 10;

/// The shortest retransmission timeout (Linux: 200 ms; RFC 6298: 1 s).
pub const RTO_MIN: Duration = Duration::from_millis(200);

/// The longest retransmission timeout (Linux: 120 s).
pub const RTO_MAX: Duration = Duration::from_secs(120);

/// The time for which a connect waits for a response (Linux: `tcp_syn_retries` = 6).
pub const CONNECT_TIMEOUT: Duration = Duration::from_secs(127);

/// The time for which data may stay unacknowledged on a socket without a user timeout (Linux:
/// `tcp_retries2` = 15).
pub const RETRANSMIT_TIMEOUT: Duration = Duration::from_millis(924_600);

/// The time for which data may stay unacknowledged on a socket that its process has closed. It
/// applies instead of [`RETRANSMIT_TIMEOUT`] (Linux: `tcp_orphan_retries`, effectively 8).
const ORPHAN_TIMEOUT: Duration = Duration::from_millis(102_200);

/// The time for which the end of a connection that closed first continues to hold its address.
const TIME_WAIT: Duration = Duration::from_secs(60);

/// The user timeout (RFC 5482) that gRPC sets by default. A socket has none until
/// [`SimStream::set_user_timeout`] is called.
pub const USER_TIMEOUT: Duration = Duration::from_secs(20);

/// The maximum number of established connections that wait for `accept`. Further SYNs are dropped.
pub const BACKLOG: usize = 128;
