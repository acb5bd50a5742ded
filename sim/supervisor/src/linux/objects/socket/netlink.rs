//! Routing netlink sockets, through which a program lists its interfaces, addresses and routes.
//! These never change, so a socket that subscribes to changes receives nothing.

use super::{
    address::Address,
    interfaces::Interface,
    options::Options,
    transport::{Incoming, Outgoing, Transport},
};
use crate::linux::objects::events::{
    Edges,
    flags::{IN, OUT, when},
};
use nix::errno::Errno;
use std::collections::VecDeque;

const HEADER_LEN: usize = 16;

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
fn body(structure: &[&[u8]], attributes: &[(u16, &[u8])]) -> Vec<u8> {
    let mut bytes = structure.concat();
    for (kind, value) in attributes.iter().filter(|(_, value)| !value.is_empty()) {
        bytes.extend(
            [4 + value.len() as u16, *kind]
                .map(u16::to_le_bytes)
                .as_flattened(),
        );
        bytes.extend(*value);
        bytes.resize(bytes.len().next_multiple_of(4), 0);
    }
    bytes
}

fn link(interface: &Interface) -> Vec<u8> {
    body(
        &[
            &[0; 2],
            &interface.hardware_type.to_le_bytes(),
            &interface.index.to_le_bytes(),
            &interface.flags.to_le_bytes(),
            &[0; 4],
        ],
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
    let scope = match interface.is_loopback() {
        true => libc::RT_SCOPE_HOST,
        false => libc::RT_SCOPE_UNIVERSE,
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
    body(
        &[
            &[family as u8, prefix, libc::IFA_F_PERMANENT as u8, scope],
            &interface.index.to_le_bytes(),
        ],
        &attributes[..if family == libc::AF_INET { 4 } else { 1 }],
    )
}

/// Returns the default route, which has no gateway.
fn route(interface: &Interface, family: i32) -> Vec<u8> {
    let (table, origin) = (libc::RT_TABLE_MAIN, libc::RTPROT_BOOT);
    body(
        &[
            &[
                family as u8,
                0,
                0,
                0,
                table,
                origin,
                libc::RT_SCOPE_LINK,
                libc::RTN_UNICAST,
            ],
            &[0; 4],
        ],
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
        let [kind, flags] = [4, 6].map(|at| u16::from_le_bytes([header[at], header[at + 1]]));
        let message = |kind: u16, flags: i32, body: &[u8]| {
            let len = ((HEADER_LEN + body.len()) as u32).to_le_bytes();
            let [kind, flags] = [kind, flags as u16].map(u16::to_le_bytes);
            let (sequence, port_id) = (&header[8..12], self.port_id.to_le_bytes());
            [&len[..], &kind, &flags, sequence, &port_id, body].concat()
        };
        let response = match i32::from(flags) & libc::NLM_F_DUMP {
            0 => Err(Errno::EOPNOTSUPP),
            _ => self.dump(kind, family),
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

    fn connect(&mut self, address: Address, _: u32) -> Result<(), Errno> {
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
        let next = match peek {
            true => self.inbox.front().cloned(),
            false => self.inbox.pop_front(),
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
            let len = u32::from_le_bytes(header.as_chunks().0[0]) as usize;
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
