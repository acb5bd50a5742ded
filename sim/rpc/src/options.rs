//! Options for channels and servers.

use crate::{calls::Calls, shutdown::Shutdown};
use squall_env::Net;
use std::{io, time::Duration};

/// The minimum TCP user timeout, which is how long sent data may stay unacknowledged. This is
/// gRPC's default. If the ping timeout is longer, it is used instead.
const USER_TIMEOUT: Duration = Duration::from_secs(20);

/// Sets the TCP user timeout of `stream`, which limits how long the kernel retransmits
/// unacknowledged data. By default, Linux retransmits for 15 minutes, even after the socket is
/// closed.
pub(crate) fn set_user_timeout<N: Net>(
    stream: &N::Stream,
    ping_timeout: Duration,
) -> io::Result<()> {
    // The kernel takes an `int` of milliseconds.
    let timeout = ping_timeout.clamp(USER_TIMEOUT, Duration::from_millis(i32::MAX as u64));
    match N::set_user_timeout(stream, Some(timeout)) {
        // Pings still detect a dead peer on a network that has no such option.
        Err(error) if error.kind() == io::ErrorKind::Unsupported => Ok(()),
        result => result,
    }
}

/// The options of a [`Channel`](crate::Channel).
#[derive(Clone, Debug)]
pub struct ChannelOptions {
    /// The time within which the response must begin if the request has no timeout. With `None`,
    /// such a call may wait forever.
    pub default_deadline: Option<Duration>,
    /// Whether a request's timeout covers the whole call. If false, the timeout only limits the
    /// time until the response begins, and is not sent as `grpc-timeout`. Set this to false for
    /// long-lived streams, where the timeout should apply only to opening the stream.
    pub whole_answers: bool,
    /// The timeout for establishing a connection.
    pub dial_timeout: Duration,
    /// The delay after the first failed connection attempt. It doubles with each failure, up to
    /// `backoff_max`.
    pub backoff_min: Duration,
    /// The longest delay between connection attempts.
    pub backoff_max: Duration,
    /// The time without incoming data after which a ping is sent.
    pub ping_after: Duration,
    /// The time to wait for the response to a ping before closing the connection.
    pub ping_timeout: Duration,
    /// A header to add to every request.
    pub header: Option<(http::HeaderName, http::HeaderValue)>,
    /// The HTTP/2 stream window: the number of bytes of a response that may be in flight or unread
    /// before the server must wait.
    pub window: u32,
}

impl Default for ChannelOptions {
    fn default() -> Self {
        ChannelOptions {
            default_deadline: Some(Duration::from_secs(5)),
            whole_answers: true,
            dial_timeout: Duration::from_secs(1),
            backoff_min: Duration::from_millis(20),
            backoff_max: Duration::from_millis(400),
            ping_after: Duration::from_secs(1),
            ping_timeout: Duration::from_secs(1),
            header: None,
            window: 1 << 20,
        }
    }
}

/// The options of [`serve`](crate::serve).
#[derive(Clone, Debug)]
pub struct ServerOptions {
    /// The upper limit on a request's timeout. If a request has no timeout, its response must begin
    /// within this time. With `None`, only the client's timeout applies.
    pub deadline_max: Option<Duration>,
    /// The time without incoming data after which a ping is sent, to detect half-open connections.
    pub ping_after: Duration,
    /// The time to wait for the response to a ping before closing the connection.
    pub ping_timeout: Duration,
    /// The maximum number of open connections. Further ones are closed at once.
    pub connections_max: usize,
    /// The handle that shuts the server down gracefully.
    pub stopping: Shutdown,
    /// The maximum number of concurrent calls on one connection. Further ones wait at the client.
    pub streams_max: u32,
    /// The observer of the server's calls, if any.
    pub calls: Calls,
}

impl Default for ServerOptions {
    fn default() -> Self {
        ServerOptions {
            deadline_max: None,
            ping_after: Duration::from_secs(5),
            ping_timeout: Duration::from_secs(5),
            connections_max: 10_000,
            stopping: Shutdown::default(),
            streams_max: 20_000,
            calls: Calls::default(),
        }
    }
}
