//! The entry of one host in the directory of names and addresses.

use std::net::IpAddr;

/// A host's relation to the cluster.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Standing {
    /// It belongs to the cluster, or is a client.
    Member,
    /// Its removal has been requested.
    Leaving,
    /// It has not been added, or has been removed.
    Outside,
}

/// One host's entry in the directory.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct HostRecord {
    /// A name such as `n1` or `c2`.
    pub name: String,
    /// The IPv4 address.
    pub ip: IpAddr,
    /// The address that DNS has for the host, which is that of its latest start. It differs from `ip`
    /// while a host that has got another address is down.
    pub published_ip: IpAddr,
    /// The host's relation to the cluster.
    pub standing: Standing,
}
