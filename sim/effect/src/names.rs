//! Changes to the addresses of nodes, and to the resolution of their names.

use std::{fmt, time::Duration};

/// The address that a node gets while it is down.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum NewAddress {
    /// One that no host has had.
    Unused,
    /// The former address of another node, or an unused one if none is free.
    Reused,
}

impl NewAddress {
    /// Every variant, with its keyword in scenarios.
    pub const WORDS: &'static [(&'static str, NewAddress)] =
        &[("new", NewAddress::Unused), ("reused", NewAddress::Reused)];
}

/// The way in which a DNS query fails.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum DnsError {
    /// The server reports a failure of its own, which callers treat as temporary.
    ServerFailure,
    /// The server reports that the name does not exist.
    NoSuchName,
    /// The server does not respond.
    Timeout,
}

impl DnsError {
    /// Every variant, with its keyword in scenarios.
    pub const WORDS: &'static [(&'static str, DnsError)] = &[
        ("servfail", DnsError::ServerFailure),
        ("nxdomain", DnsError::NoSuchName),
        ("timeout", DnsError::Timeout),
    ];
}

/// A degradation of the responses to one host's DNS queries.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum DnsChange {
    /// Each response takes this much longer.
    Slow(Duration),
    /// Each query fails.
    Fail(DnsError),
    /// The responses keep the addresses that names had when the change began.
    Stale,
}

impl fmt::Display for DnsChange {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            DnsChange::Slow(by) => write!(f, "DNS responses take {by:?} longer"),
            DnsChange::Fail(DnsError::ServerFailure) => f.write_str("DNS queries get SERVFAIL"),
            DnsChange::Fail(DnsError::NoSuchName) => f.write_str("DNS queries get NXDOMAIN"),
            DnsChange::Fail(DnsError::Timeout) => f.write_str("DNS queries get no response"),
            DnsChange::Stale => f.write_str("DNS responses are stale"),
        }
    }
}
