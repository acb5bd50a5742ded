//! The control messages that accompany data on a socket: descriptors, credentials and packet details.

use super::{sockets::socket_of, transfer::Request};
use crate::linux::{
    abi::{Ptr, pack},
    credentials::{Sender, permit},
    kernel::{Kernel, Reply, unsupported},
    objects::{Header, Incoming},
    sys::plain::Plain,
};
use libc::{IPPROTO_IP, IPPROTO_IPV6, SOL_SOCKET};
use nix::errno::Errno;
use std::net::IpAddr;

const HEADER_LEN: usize = size_of::<libc::cmsghdr>();

/// The most bytes of control messages, and the most descriptors, in one message, as on Linux.
const CONTROL_MAX: u64 = 20 << 10;
const FILES_MAX: usize = 253;

/// Returns a `ucred` structure for a process.
pub(super) fn credentials(sender: Sender) -> Vec<u8> {
    pack!(libc::ucred {
        pid: sender.pid as i32,
        uid: sender.user,
        gid: sender.group
    })
    .0
}

/// Decodes a field of an IP header. IPv6 uses -1 for the socket's own value.
fn header_field(level: i32, data: &[u8]) -> Result<Option<u8>, Errno> {
    match (level, data) {
        (IPPROTO_IP, [value]) | (_, [value, 0, 0, 0]) => Ok(Some(*value)),
        (IPPROTO_IPV6, [255, 255, 255, 255]) => Ok(None),
        _ => Err(Errno::EINVAL),
    }
}

/// Reads the control messages for the socket `fd` into `request`.
pub(super) fn read_control(
    k: &mut Kernel,
    fd: i32,
    address: Ptr,
    len: u64,
    request: &mut Request,
) -> Reply<()> {
    if len > CONTROL_MAX {
        return Err(Errno::ENOBUFS.into());
    }
    let is_unix = socket_of(k, fd)?.socket_type.domain == libc::AF_UNIX;
    let bytes = k.memory().read(address, len as usize)?;
    let (mut rest, files) = (&bytes[..], &mut request.files);
    while let Some(header) = rest.first_chunk::<HEADER_LEN>() {
        let header = libc::cmsghdr::from_prefix(header);
        let (len, level, kind) = (header.cmsg_len, header.cmsg_level, header.cmsg_type);
        let data = rest.get(HEADER_LEN..len).ok_or(Errno::EINVAL)?;
        match (level, kind) {
            (SOL_SOCKET, libc::SCM_RIGHTS) if is_unix => {
                for passed in data.as_chunks().0 {
                    let id = k.file_id(i32::from_le_bytes(*passed))?;
                    k.files.retain(id);
                    k.files.passed += 1;
                    files.push(k.net.pass_file(id));
                }
            }
            (SOL_SOCKET, libc::SCM_CREDENTIALS) if is_unix => {
                if data.len() != size_of::<libc::ucred>() {
                    return Err(Errno::EINVAL.into());
                }
                let [pid, user, group] = <[u32; 3]>::from_prefix(data);
                let sender = Sender { pid, user, group };
                permit(pid == k.pid() && k.credentials().may_send_as(sender))?;
                request.sender = Some(sender);
            }
            (SOL_SOCKET, libc::SCM_RIGHTS | libc::SCM_CREDENTIALS) => {}
            // A node has one address of each family to send from.
            (IPPROTO_IP, libc::IP_PKTINFO) | (IPPROTO_IPV6, libc::IPV6_PKTINFO) => {}
            (IPPROTO_IP, libc::IP_TTL) | (IPPROTO_IPV6, libc::IPV6_HOPLIMIT) => {
                request.hops = header_field(level, data)?
            }
            (IPPROTO_IP, libc::IP_TOS) | (IPPROTO_IPV6, libc::IPV6_TCLASS) => {
                request.class = header_field(level, data)?
            }
            _ => {
                return Err(unsupported(format!(
                    "control messages of level {level} and type {kind}"
                )));
            }
        }
        rest = rest.get(len.next_multiple_of(8)..).unwrap_or_default();
    }
    match files.len() {
        0..=FILES_MAX => Ok(()),
        _ => Err(Errno::EINVAL.into()),
    }
}

/// The control messages for a buffer of limited size.
pub(super) struct Control {
    pub(super) bytes: Vec<u8>,
    space: usize,
    pub(super) is_truncated: bool,
}

impl Control {
    /// Returns the number of data bytes that a further message can have.
    fn data_space(&self) -> usize {
        self.space.saturating_sub(self.bytes.len() + HEADER_LEN)
    }

    fn add(&mut self, level: i32, kind: i32, data: &[u8]) {
        let len = data.len().min(self.data_space());
        self.is_truncated |= len < data.len();
        if len > 0 {
            let header = pack!(libc::cmsghdr {
                cmsg_len: HEADER_LEN + len,
                cmsg_level: level,
                cmsg_type: kind
            });
            self.bytes.extend(header.0);
            self.bytes.extend(&data[..len]);
            let padded = self.bytes.len().next_multiple_of(8).min(self.space);
            self.bytes.resize(padded, 0);
        }
    }

    /// Adds the details of a UDP datagram, for each option that `is_on`.
    fn add_packet_details(&mut self, header: Header, is_on: impl Fn(i32, i32) -> bool) {
        let ip = header.destination;
        let interface = if ip.is_loopback() { 1_u32 } else { 2 }.to_le_bytes();
        let [hops, class] = [header.hops, header.class].map(|byte| u32::from(byte).to_le_bytes());
        let mut details = Vec::new();
        let v6 = match ip {
            IpAddr::V4(ip) => {
                let info = [interface, ip.octets(), ip.octets()].concat();
                details.extend([
                    (IPPROTO_IP, libc::IP_PKTINFO, libc::IP_PKTINFO, info),
                    (IPPROTO_IP, libc::IP_RECVTTL, libc::IP_TTL, hops.to_vec()),
                    (
                        IPPROTO_IP,
                        libc::IP_RECVTOS,
                        libc::IP_TOS,
                        vec![header.class],
                    ),
                ]);
                ip.to_ipv6_mapped()
            }
            IpAddr::V6(ip) => {
                details.extend([
                    (
                        IPPROTO_IPV6,
                        libc::IPV6_RECVHOPLIMIT,
                        libc::IPV6_HOPLIMIT,
                        hops.to_vec(),
                    ),
                    (
                        IPPROTO_IPV6,
                        libc::IPV6_RECVTCLASS,
                        libc::IPV6_TCLASS,
                        class.to_vec(),
                    ),
                ]);
                ip
            }
        };
        let info = [&v6.octets()[..], &interface].concat();
        details.insert(
            0,
            (
                IPPROTO_IPV6,
                libc::IPV6_RECVPKTINFO,
                libc::IPV6_PKTINFO,
                info,
            ),
        );
        for (level, option, kind, data) in details {
            if is_on(level, option) {
                self.add(level, kind, &data);
            }
        }
    }
}

/// Returns up to `space` bytes of control messages for what the socket `fd` has received, and opens
/// the descriptors that they report.
pub(super) fn control_for(
    k: &mut Kernel,
    fd: i32,
    message: &Incoming,
    space: usize,
    closes_on_exec: bool,
) -> Result<Control, Errno> {
    let mut control = Control {
        bytes: Vec::new(),
        space,
        is_truncated: false,
    };
    let options = socket_of(k, fd)?.transport.options();
    if let Some(header) = message.header {
        control.add_packet_details(header, |level, name| options.is_on(level, name));
    }
    if let Some(sender) = message
        .sender
        .filter(|_| options.is_on(SOL_SOCKET, libc::SO_PASSCRED))
    {
        control.add(SOL_SOCKET, libc::SCM_CREDENTIALS, &credentials(sender));
    }
    let mut fds = Vec::new();
    for file in message.files.iter().take(control.data_space() / 4) {
        let Ok(fd) = k.fds().lowest_free(0) else {
            break;
        };
        k.assign(fd, file.id, closes_on_exec);
        fds.push(fd.to_le_bytes());
    }
    control.is_truncated |= fds.len() < message.files.len();
    control.add(SOL_SOCKET, libc::SCM_RIGHTS, fds.as_flattened());
    Ok(control)
}
