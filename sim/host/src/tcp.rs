//! Options of a [`TcpStream`] that tokio has no methods for. These functions work in simulations
//! and in production builds.
//!
//! By default a socket behaves as on Linux: it retransmits for about 15 minutes, and never notices
//! a dead peer while it is idle.

use crate::net::TcpStream;
use socket2::{SockRef, TcpKeepalive};
use std::{io, time::Duration};

/// TCP keepalive settings. The default values are Linux's.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Keepalive {
    /// The idle time before the first probe: 1 to 32,767 whole seconds.
    pub idle: Duration,
    /// The time between unanswered probes: 1 to 32,767 whole seconds.
    pub interval: Duration,
    /// The number of unanswered probes after which the connection fails: 1 to 127.
    pub retries: u32,
}

impl Default for Keepalive {
    fn default() -> Keepalive {
        Keepalive {
            idle: Duration::from_secs(7200),
            interval: Duration::from_secs(75),
            retries: 9,
        }
    }
}

/// Sets how long sent data may stay unacknowledged before the connection fails with `TimedOut`
/// (`TCP_USER_TIMEOUT`). `None` restores the default.
///
/// # Errors
/// `Unsupported` on systems other than Linux, or the kernel's error.
pub fn set_user_timeout(stream: &TcpStream, timeout: Option<Duration>) -> io::Result<()> {
    #[cfg(madsim)]
    let stream = match stream.socket() {
        crate::net::Socket::Simulated(stream) => {
            crate::context::on_machine(|| stream.set_user_timeout(timeout));
            return Ok(());
        }
        crate::net::Socket::Real(stream) => stream,
    };
    #[cfg(target_os = "linux")]
    {
        SockRef::from(stream).set_tcp_user_timeout(timeout)
    }
    #[cfg(not(target_os = "linux"))]
    {
        let _ = (stream, timeout);
        Err(io::ErrorKind::Unsupported.into())
    }
}

/// Enables TCP keepalive with these settings, or disables it.
///
/// # Errors
/// `InvalidInput` if a setting is out of range.
pub fn set_keepalive(stream: &TcpStream, settings: Option<Keepalive>) -> io::Result<()> {
    #[cfg(madsim)]
    let stream = match stream.socket() {
        crate::net::Socket::Simulated(stream) => {
            let whole = |time: Duration| Duration::from_secs(time.as_secs());
            let settings = settings.map(|keepalive| squall_machine::Keepalive {
                idle: whole(keepalive.idle),
                interval: whole(keepalive.interval),
                retries: keepalive.retries,
            });
            return crate::context::on_machine(|| stream.set_keepalive(settings));
        }
        crate::net::Socket::Real(stream) => stream,
    };
    let socket = SockRef::from(stream);
    match settings {
        None => socket.set_keepalive(false),
        Some(keepalive) => socket.set_tcp_keepalive(
            &TcpKeepalive::new()
                .with_time(keepalive.idle)
                .with_interval(keepalive.interval)
                .with_retries(keepalive.retries),
        ),
    }
}
