//! How a client's channel behaves, and a server.

use crate::{calls::Calls, shutdown::Shutdown};
use squall_env::Net;
use std::{io, time::Duration};

/// How long sent data may stay unacknowledged, unless the ping timeout is longer. This is gRPC's default.
const USER_TIMEOUT: Duration = Duration::from_secs(20);

/// Limits how long the kernel retransmits. Linux's default is 15 minutes, and it continues after the socket is closed.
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

/// How a channel behaves.
#[derive(Clone, Debug)]
pub struct ChannelOptions {
    /// Within which time the answer begins to a call that brings no deadline. `None`: such a call may wait for ever.
    pub default_deadline: Option<Duration>,
    /// Whether a request's timeout covers the whole call. If false, it only limits the time until the response begins, and is not sent
    /// as `grpc-timeout`. Use that for long-lived streams whose timeout is meant for opening them.
    pub whole_answers: bool,
    /// How long a dial may take.
    pub dial_timeout: Duration,
    /// The wait after the first failed dial; doubles up to `backoff_max`.
    pub backoff_min: Duration,
    /// The longest wait between dials.
    pub backoff_max: Duration,
    /// A ping is sent when nothing was heard for this long.
    pub ping_after: Duration,
    /// The connection is given up when a ping is not answered within this time.
    pub ping_timeout: Duration,
    /// A header that goes with every request.
    pub header: Option<(http::HeaderName, http::HeaderValue)>,
    /// So many bytes of an answer may be on their way or unread; then the server waits.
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

/// How a server behaves.
#[derive(Clone, Debug)]
pub struct ServerOptions {
    /// The longest that a request may ask for; also the time in which the response must begin if it asks for none.
    /// `None`: no deadline but the client's.
    pub deadline_max: Option<Duration>,
    /// A ping is sent when nothing was heard for this long, so that half-open connections end.
    pub ping_after: Duration,
    /// The connection is given up when a ping is not answered within this time.
    pub ping_timeout: Duration,
    /// How many connections are served at a time; further ones are closed at once.
    pub connections_max: usize,
    /// Who says when it stops.
    pub stopping: Shutdown,
    /// How many calls of one connection are served at a time; further ones wait at the client.
    pub streams_max: u32,
    /// Who is told of each call.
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
