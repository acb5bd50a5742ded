//! Translates a TCP socket's options into the settings of the simulated network.

use super::{address::Family, options::Options};
use libc::{IPPROTO_TCP, SOL_SOCKET};
use squall_machine::{Keepalive, RTO_MAX, SimStream, TcpOptions};
use std::time::Duration;

/// The space in bytes that the timestamp option takes in each packet.
const TIMESTAMP_LEN: usize = 12;

/// Returns the times in seconds after a first SYN or SYN-ACK at which its timer expires.
pub(crate) fn handshake_timeouts() -> impl Iterator<Item = u64> {
    (0..255).scan(0, |total, retry: u32| {
        *total += 2_u64.saturating_pow(retry).min(RTO_MAX.as_secs());
        Some(*total)
    })
}

impl Options {
    /// Returns the value of a TCP option, unless it is 0, which selects the default.
    fn tcp(&self, name: i32) -> Option<u64> {
        self.number(IPPROTO_TCP, name).filter(|value| *value != 0)
    }

    fn user_timeout(&self) -> Option<Duration> {
        self.tcp(libc::TCP_USER_TIMEOUT).map(Duration::from_millis)
    }

    /// Returns the size of the buffer `name`, reduced to the TCP option `limit`.
    fn buffer(&self, name: i32, limit: i32, default: usize) -> usize {
        let size = self.number(SOL_SOCKET, name).unwrap_or(default as u64);
        size.min(self.tcp(limit).unwrap_or(size)) as usize
    }

    pub(super) fn for_tcp(&self, family: Family) -> TcpOptions {
        let mut tcp = TcpOptions::default();
        tcp.is_ipv6 = family == Family::V6;
        tcp.reuses_address = self.is_on(SOL_SOCKET, libc::SO_REUSEADDR);
        tcp.reuses_port = self.is_on(SOL_SOCKET, libc::SO_REUSEPORT);
        tcp.is_corked = self.is_on(IPPROTO_TCP, libc::TCP_CORK);
        tcp.send_buffer = self.buffer(libc::SO_SNDBUF, libc::TCP_NOTSENT_LOWAT, tcp.send_buffer);
        let receive_buffer =
            self.buffer(libc::SO_RCVBUF, libc::TCP_WINDOW_CLAMP, tcp.receive_buffer);
        tcp.receive_buffer = receive_buffer.max(self.low_water_mark());
        tcp.max_segment = self
            .tcp(libc::TCP_MAXSEG)
            .map(|size| size as usize - TIMESTAMP_LEN);
        tcp.accept_delay = Duration::from_secs(self.tcp(libc::TCP_DEFER_ACCEPT).unwrap_or(0));
        if let Some(seconds) = self.tcp(libc::TCP_LINGER2) {
            tcp.fin_timeout = Duration::from_secs((seconds as i64).max(0) as u64);
        }
        let retries = self.tcp(libc::TCP_SYNCNT);
        let limit = retries.and_then(|count| handshake_timeouts().nth(count as usize));
        let limit = limit.map_or(tcp.connect_timeout, Duration::from_secs);
        tcp.connect_timeout = limit.min(self.user_timeout().unwrap_or(limit));
        tcp
    }

    pub(super) fn apply_to(&self, stream: &SimStream, family: Family) {
        let seconds = |name| self.tcp(name).map(Duration::from_secs);
        let default = Keepalive::default();
        let keepalive = Keepalive {
            idle: seconds(libc::TCP_KEEPIDLE).unwrap_or(default.idle),
            interval: seconds(libc::TCP_KEEPINTVL).unwrap_or(default.interval),
            retries: (self.tcp(libc::TCP_KEEPCNT)).map_or(default.retries, |count| count as u32),
        };
        let is_enabled = self.is_on(SOL_SOCKET, libc::SO_KEEPALIVE);
        let applied = stream.set_keepalive(is_enabled.then_some(keepalive));
        applied.expect("keepalive settings are checked when they are set");
        stream.set_user_timeout(self.user_timeout());
        stream.set_reset_on_close(self.get(SOL_SOCKET, libc::SO_LINGER) == Some([1, 0]));
        stream.set_options(self.for_tcp(family));
    }
}
