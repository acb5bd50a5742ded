//! The state that all sockets of a node share, and the creation of sockets.

use super::{
    address::{Address, Family},
    dns::{NAME_SERVER, Resolver},
    interfaces::interfaces,
    netlink::NetlinkSocket,
    tcp::TcpSocket,
    tcp_ports::TcpPorts,
    transport::{PassedFile, Socket, SocketType, Transport},
    udp::UdpSocket,
    unix::UnixSocket,
    unix_table::SharedTable,
};
use crate::linux::credentials::Sender;
use crate::linux::objects::events::Edges;
use crate::program::{ForwardedPort, Program};
use nix::errno::Errno;
use squall_machine::{SimNet, TcpInfo};
use std::{
    net::{IpAddr, Ipv4Addr},
    sync::{Arc, Mutex},
};

/// A node's network stack.
pub(crate) struct Network {
    net: SimNet,
    tcp_ports: Arc<TcpPorts>,
    unix: SharedTable,
    name_server: Arc<Resolver>,
    /// The ids of the files whose [`PassedFile`] has been dropped.
    dropped_files: Arc<Mutex<Vec<u64>>>,
    last_netlink_id: u32,
}

impl Network {
    /// Returns whether `address` is that of another host, or of the name server.
    pub(crate) fn is_elsewhere(&self, address: &Address) -> bool {
        let is_own = |ip: IpAddr| ip.is_unspecified() || self.net.is_local(ip);
        matches!(address, Address::Ip(to) if *to == NAME_SERVER || !is_own(to.ip().to_canonical()))
    }

    /// Creates the network stack of the current process, which runs `program`.
    pub(crate) fn new(program: &Program) -> Network {
        Network {
            net: SimNet::current(),
            tcp_ports: Arc::new(TcpPorts::new(SimNet::current(), &[])),
            unix: SharedTable::default(),
            name_server: Arc::new(Resolver::new(SimNet::current(), program)),
            dropped_files: Arc::default(),
            last_netlink_id: 0,
        }
    }

    /// Makes these TCP ports of localhost lead to other hosts. No socket may exist yet.
    pub(crate) fn forward_ports(&mut self, ports: &[ForwardedPort]) {
        self.tcp_ports = Arc::new(TcpPorts::new(self.net.clone(), ports));
    }

    /// Returns the node's IPv4 address.
    pub(crate) fn ip(&self) -> Ipv4Addr {
        match self.net.ip() {
            IpAddr::V4(ip) => ip,
            IpAddr::V6(_) => unreachable!("the main address of a host is an IPv4 address"),
        }
    }

    /// Returns all TCP listeners and connections of the host, including the closed ones.
    pub(crate) fn tcp_sockets(&self) -> Vec<TcpInfo> {
        self.net.tcp_sockets(None)
    }

    /// Creates a socket. A protocol of 0 selects the default one.
    pub(crate) fn socket(
        &mut self,
        mut socket_type: SocketType,
        edges: Edges,
        owner: u32,
    ) -> Result<Socket, Errno> {
        use libc::{AF_INET, AF_INET6, AF_NETLINK, AF_UNIX};
        use libc::{SOCK_DGRAM, SOCK_RAW, SOCK_SEQPACKET, SOCK_STREAM};
        let SocketType {
            domain,
            kind,
            protocol,
        } = socket_type;
        let family = if domain == AF_INET6 {
            Family::V6
        } else {
            Family::V4
        };
        let transport: Box<dyn Transport> = match (domain, kind, protocol) {
            (AF_INET | AF_INET6, SOCK_STREAM, 0 | libc::IPPROTO_TCP) => {
                socket_type.protocol = libc::IPPROTO_TCP;
                Box::new(TcpSocket::new(family, self.tcp_ports.clone(), edges))
            }
            (AF_INET | AF_INET6, SOCK_DGRAM, 0 | libc::IPPROTO_UDP) => {
                socket_type.protocol = libc::IPPROTO_UDP;
                let (net, name_server) = (self.net.clone(), self.name_server.clone());
                Box::new(UdpSocket::new(family, net, name_server, edges))
            }
            (AF_UNIX, SOCK_STREAM | SOCK_DGRAM | SOCK_SEQPACKET, 0) => {
                Box::new(UnixSocket::new(&self.unix, kind, edges))
            }
            (AF_NETLINK, SOCK_RAW | SOCK_DGRAM, libc::NETLINK_ROUTE) => {
                self.last_netlink_id += 1;
                let interfaces = interfaces(self.ip());
                Box::new(NetlinkSocket::new(self.last_netlink_id, interfaces, edges))
            }
            (AF_INET | AF_INET6, SOCK_RAW, _) | (libc::AF_PACKET, ..) => return Err(Errno::EPERM),
            (AF_INET | AF_INET6 | AF_UNIX | AF_NETLINK, ..) => return Err(Errno::EPROTONOSUPPORT),
            _ => return Err(Errno::EAFNOSUPPORT),
        };
        Ok(Socket {
            socket_type,
            transport,
            owner,
        })
    }

    /// Creates two connected Unix sockets for `caller`.
    pub(crate) fn pair(
        &self,
        socket_type: SocketType,
        edges: [Edges; 2],
        caller: Sender,
    ) -> Result<[Socket; 2], Errno> {
        match (socket_type.domain, socket_type.kind) {
            (libc::AF_UNIX, libc::SOCK_STREAM | libc::SOCK_DGRAM | libc::SOCK_SEQPACKET) => {
                let ends = UnixSocket::pair(&self.unix, socket_type.kind, edges, caller);
                Ok(ends.map(|end| Socket {
                    socket_type,
                    transport: Box::new(end),
                    owner: caller.user,
                }))
            }
            _ => Err(Errno::EOPNOTSUPP),
        }
    }

    /// Wraps a reference to an open file, which the caller has added, so that it can be sent.
    pub(crate) fn pass_file(&self, id: u64) -> Arc<PassedFile> {
        let dropped = self.dropped_files.clone();
        Arc::new(PassedFile { id, dropped })
    }

    /// Returns an open file whose reference no message needs any more.
    pub(crate) fn take_dropped_file(&self) -> Option<u64> {
        let dropped = self.dropped_files.lock();
        dropped.expect("this mutex is never poisoned").pop()
    }
}
