//! The settings of a TCP socket.

use super::{BACKLOG, CONNECT_TIMEOUT, TIME_WAIT, WINDOW};
use std::time::Duration;

/// The settings of a TCP socket. An accepted connection starts with those of its listener.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct TcpOptions {
    /// True for an IPv6 socket, even if it carries IPv4 traffic.
    pub is_ipv6: bool,
    /// The value of `SO_REUSEADDR`, which outlives the socket in `TIME_WAIT`.
    pub reuses_address: bool,
    /// The value of `SO_REUSEPORT`, which outlives the socket in `TIME_WAIT`.
    pub reuses_port: bool,
    /// The number of bytes that can be written beyond the peer's receive buffer.
    pub send_buffer: usize,
    /// The size of the receive buffer in bytes.
    pub receive_buffer: usize,
    /// A limit in bytes on the payload of the packets in both directions.
    pub max_segment: Option<usize>,
    /// If true, data that does not fill a packet is held back for up to 200 ms.
    pub is_corked: bool,
    /// The time for which a connect waits for a response.
    pub connect_timeout: Duration,
    /// The time for which a closed socket holds its address while it waits for the peer to close.
    pub fin_timeout: Duration,
    /// The number of connections that may wait for `accept`. [`BACKLOG`] also limits it.
    pub backlog: usize,
    /// The time for which a listener hides a connection that has sent nothing.
    pub accept_delay: Duration,
}

impl Default for TcpOptions {
    fn default() -> TcpOptions {
        TcpOptions {
            is_ipv6: false,
            reuses_address: false,
            reuses_port: false,
            send_buffer: WINDOW / 2,
            receive_buffer: WINDOW / 2,
            max_segment: None,
            is_corked: false,
            connect_timeout: CONNECT_TIMEOUT,
            fin_timeout: TIME_WAIT,
            backlog: BACKLOG,
            accept_delay: Duration::ZERO,
        }
    }
}
