//! Routing netlink sockets, through which a program lists its interfaces, addresses and routes.
//! These never change, so a socket that subscribes to changes receives nothing.

use super::{
    address::Address,
    interfaces::Interface,
    options::Options,
    transport::{Incoming, Outgoing, Transport},
};
use crate::linux::{
    abi::pack,
    credentials::Sender,
    objects::events::{
        Edges,
        flags::{IN, OUT, when},
    },
    sys::plain::Plain,
};
use libc::{ifaddrmsg, ifinfomsg, nlmsghdr, rtattr};
use nix::errno::Errno;
use std::collections::VecDeque;

const HEADER_LEN: usize = size_of::<nlmsghdr>();

/// The number of unread datagrams at which further requests fail.
const INBOX_MAX: usize = 256;

pub(super) struct NetlinkSocket {
    port_id: u32,
    interfaces: [Interface; 2],
    inbox: VecDeque<Vec<u8>>,
    options: Options,
    edges: Edges,
}

/// Returns the body of a message: a structure, and then attributes.
fn body(mut bytes: Vec<u8>, attributes: &[(u16, &[u8])]) -> Vec<u8> {
    for (kind, value) in attributes.iter().filter(|(_, value)| !value.is_empty()) {
        let len = (size_of::<rtattr>() + value.len()) as u16;
        let header = pack!(rtattr {
            rta_len: len,
            rta_type: *kind
        });
        bytes.extend(header.0);
        bytes.extend(*value);
        bytes.resize(bytes.len().next_multiple_of(4), 0);
    }
    bytes
}

fn link(interface: &Interface) -> Vec<u8> {
    let header = pack!(ifinfomsg {
        ifi_type: interface.hardware_type,
        ifi_index: interface.index as i32,
        ifi_flags: interface.flags as u32
    });
    body(
        header.0,
        &[
            (
                libc::IFLA_IFNAME,
                format!("{}\0", interface.name).as_bytes(),
            ),
            (libc::IFLA_MTU, &interface.mtu.to_le_bytes()),
            (libc::IFLA_TXQLEN, &1_000_u32.to_le_bytes()),
            (libc::IFLA_OPERSTATE, &[libc::IF_OPER_UP as u8]),
            (libc::IFLA_ADDRESS, &interface.hardware_address),
        ],
    )
}

/// Returns the bytes of the interface's address of `family`, and the length of its prefix.
fn ip_of(interface: &Interface, family: i32) -> (Vec<u8>, u8) {
    match family {
        libc::AF_INET => (interface.ipv4.0.octets().to_vec(), interface.ipv4.1),
        _ => (interface.ipv6.0.octets().to_vec(), interface.ipv6.1),
    }
}

fn address(interface: &Interface, family: i32) -> Vec<u8> {
    let (ip, prefix) = ip_of(interface, family);
    let scope = if interface.is_loopback() {
        libc::RT_SCOPE_HOST
    } else {
        libc::RT_SCOPE_UNIVERSE
    };
    let label = format!("{}\0", interface.name);
    let broadcast = interface
        .broadcast
        .map_or(Vec::new(), |ip| ip.octets().to_vec());
    let attributes = [
        (libc::IFA_ADDRESS, &ip[..]),
        (libc::IFA_LOCAL, &ip),
        (libc::IFA_BROADCAST, &broadcast),
        (libc::IFA_LABEL, label.as_bytes()),
    ];
    let header = pack!(ifaddrmsg {
        ifa_family: family as u8,
        ifa_prefixlen: prefix,
        ifa_flags: libc::IFA_F_PERMANENT as u8,
        ifa_scope: scope,
        ifa_index: interface.index
    });
    body(
        header.0,
        &attributes[..if family == libc::AF_INET { 4 } else { 1 }],
    )
}

/// Returns the default route, which has no gateway.
fn route(interface: &Interface, family: i32) -> Vec<u8> {
    let (table, origin) = (libc::RT_TABLE_MAIN, libc::RTPROT_BOOT);
    let (scope, kind) = (libc::RT_SCOPE_LINK, libc::RTN_UNICAST);
    // libc has no `rtmsg`. Its prefix lengths, type of service and flags are zero.
    let header = [
        [family as u8, 0, 0, 0],
        [table, origin, scope, kind],
        [0; 4],
    ];
    body(
        header.concat(),
        &[
            (libc::RTA_PREFSRC, &ip_of(interface, family).0),
            (libc::RTA_OIF, &interface.index.to_le_bytes()),
        ],
    )
}

impl NetlinkSocket {
    pub(super) fn new(port_id: u32, interfaces: [Interface; 2], edges: Edges) -> NetlinkSocket {
        NetlinkSocket {
            port_id,
            interfaces,
            inbox: VecDeque::new(),
            options: Options::default(),
            edges,
        }
    }

    /// Returns the type and the bodies of the messages that a request for a whole table selects.
    fn dump(&self, kind: u16, family: i32) -> Result<(u16, Vec<Vec<u8>>), Errno> {
        let families = [libc::AF_INET, libc::AF_INET6].into_iter();
        let families = families.filter(|other| [libc::AF_UNSPEC, *other].contains(&family));
        let [_, ethernet] = &self.interfaces;
        Ok(match kind {
            libc::RTM_GETLINK => (
                libc::RTM_NEWLINK,
                self.interfaces.iter().map(link).collect(),
            ),
            libc::RTM_GETADDR => {
                let of_family =
                    |family| self.interfaces.iter().map(move |one| address(one, family));
                (libc::RTM_NEWADDR, families.flat_map(of_family).collect())
            }
            libc::RTM_GETROUTE => {
                let routes = families.map(|family| route(ethernet, family));
                (libc::RTM_NEWROUTE, routes.collect())
            }
            _ => return Err(Errno::EOPNOTSUPP),
        })
    }

    /// Queues the response to one request.
    fn respond(&mut self, header: &[u8; HEADER_LEN], family: i32) {
        let request = nlmsghdr::from_prefix(header);
        let message = |kind: u16, flags: i32, body: &[u8]| {
            let header = pack!(nlmsghdr {
                nlmsg_len: (HEADER_LEN + body.len()) as u32,
                nlmsg_type: kind,
                nlmsg_flags: flags as u16,
                nlmsg_seq: request.nlmsg_seq,
                nlmsg_pid: self.port_id
            });
            [&header.0, body].concat()
        };
        let response = match i32::from(request.nlmsg_flags) & libc::NLM_F_DUMP {
            0 => Err(Errno::EOPNOTSUPP),
            _ => self.dump(request.nlmsg_type, family),
        };
        let datagrams = match response {
            Ok((kind, bodies)) => {
                let parts = bodies
                    .iter()
                    .flat_map(|body| message(kind, libc::NLM_F_MULTI, body));
                let done = message(libc::NLMSG_DONE as u16, libc::NLM_F_MULTI, &[0; 4]);
                vec![parts.collect(), done]
            }
            Err(errno) => {
                let error = [&(-(errno as i32)).to_le_bytes()[..], header].concat();
                vec![message(libc::NLMSG_ERROR as u16, 0, &error)]
            }
        };
        self.inbox
            .extend(datagrams.into_iter().filter(|bytes| !bytes.is_empty()));
        self.edges.add();
    }
}

impl Transport for NetlinkSocket {
    fn edges(&self) -> &Edges {
        &self.edges
    }

    fn readiness(&mut self) -> u32 {
        OUT | when(!self.inbox.is_empty(), IN)
    }

    fn options(&self) -> &Options {
        &self.options
    }

    fn set_options(&mut self, options: Options) {
        self.options = options;
    }

    fn bind(&mut self, address: Address, _: u32) -> Result<(), Errno> {
        match address {
            Address::Netlink(0) => {}
            Address::Netlink(port_id) => self.port_id = port_id,
            _ => return Err(Errno::EINVAL),
        }
        Ok(())
    }

    fn connect(&mut self, address: Address, _: Sender) -> Result<(), Errno> {
        match address {
            Address::Netlink(0) | Address::Unspecified => Ok(()),
            _ => Err(Errno::EPERM),
        }
    }

    fn local_address(&mut self) -> Address {
        Address::Netlink(self.port_id)
    }

    fn peer_address(&mut self) -> Result<Address, Errno> {
        Ok(Address::Netlink(0))
    }

    fn available(&self) -> usize {
        self.inbox.front().map_or(0, Vec::len)
    }

    fn receive(&mut self, _: usize, peek: bool) -> Result<Incoming, Errno> {
        let next = if peek {
            self.inbox.front().cloned()
        } else {
            self.inbox.pop_front()
        };
        Ok(Incoming {
            bytes: next.ok_or(Errno::EAGAIN)?,
            from: Some(Address::Netlink(0)),
            ..Incoming::default()
        })
    }

    fn send(&mut self, Outgoing { bytes, .. }: Outgoing<'_>) -> Result<usize, Errno> {
        let mut rest = bytes;
        while let Some((header, body)) = rest.split_first_chunk::<HEADER_LEN>() {
            let len = nlmsghdr::from_prefix(header).nlmsg_len as usize;
            if !(HEADER_LEN..=rest.len()).contains(&len) {
                break;
            }
            if self.inbox.len() >= INBOX_MAX {
                return Err(Errno::ENOBUFS);
            }
            self.respond(header, body.first().copied().unwrap_or(0).into());
            rest = rest.get(len.next_multiple_of(4)..).unwrap_or_default();
        }
        Ok(bytes.len())
    }
}
