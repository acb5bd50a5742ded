//! Sockets: TCP and UDP on the simulated machine's network, Unix sockets within a node, and netlink.

mod address;
mod dns;
mod exchanges;
mod interfaces;
mod netlink;
mod network;
mod options;
mod tcp;
mod tcp_options;
mod tcp_ports;
mod transport;
mod udp;
mod unix;
mod unix_table;

pub(crate) use address::{Address, UnixName};
pub(crate) use dns::NAME_SERVER;
pub(crate) use interfaces::{Interface, interfaces};
pub(crate) use network::Network;
pub(crate) use tcp_options::handshake_timeouts;
pub(crate) use transport::{Header, Incoming, Outgoing, PassedFile, Socket, SocketType};
