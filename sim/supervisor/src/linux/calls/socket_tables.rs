//! The tables of sockets in `/proc/net`, which `ss`, `netstat` and psutil read.

use crate::linux::{
    kernel::Kernel,
    objects::{Address, Socket},
};
use squall_collections::{Collect, DynSort};
use squall_machine::{TcpInfo, TcpState};
use std::net::{IpAddr, SocketAddr};

/// The files that this module generates.
pub(super) const NAMES: [&str; 5] = ["tcp", "tcp6", "udp", "udp6", "unix"];

/// A TCP or UDP socket.
struct Row {
    local: SocketAddr,
    peer: Option<SocketAddr>,
    state: TcpState,
    /// The lengths of the send queue and of the receive queue.
    queues: [usize; 2],
    /// The inode number, or 0 if no descriptor refers to the socket.
    inode: u64,
    owner: u32,
}

/// Formats an address in hexadecimal, as 32-bit words in the host's byte order.
fn hex(address: Option<SocketAddr>, is_ipv6: bool) -> String {
    let octets = match address.map(|address| address.ip()) {
        None => vec![0; if is_ipv6 { 16 } else { 4 }],
        Some(IpAddr::V4(ip)) if is_ipv6 => ip.to_ipv6_mapped().octets().to_vec(),
        Some(IpAddr::V4(ip)) => ip.octets().to_vec(),
        Some(IpAddr::V6(ip)) => ip.octets().to_vec(),
    };
    let word = |bytes: &[u8; 4]| format!("{:08X}", u32::from_le_bytes(*bytes));
    let words: String = octets.as_chunks().0.iter().map(word).collect();
    format!("{words}:{:04X}", address.map_or(0, |it| it.port()))
}

/// Formats a table. `headings` and `values` are the last columns, which depend on the protocol.
fn table(rows: impl Iterator<Item = Row>, is_ipv6: bool, [headings, values]: [&str; 2]) -> Vec<u8> {
    let (width, remote) = if is_ipv6 {
        (37, "remote_address")
    } else {
        (13, "rem_address")
    };
    let mut text = format!(
        "  sl  {:width$} {remote:width$} st tx_queue rx_queue tr tm->when retrnsmt   uid  timeout \
         inode{headings}\n",
        "local_address"
    );
    for (index, row) in rows.enumerate() {
        let [local, peer] = [Some(row.local), row.peer].map(|address| hex(address, is_ipv6));
        let (state, [sent, received], inode) = (row.state as u8, row.queues, row.inode);
        let owner = row.owner;
        text += &format!(
            "{index:4}: {local} {peer} {state:02X} {sent:08X}:{received:08X} 00:00000000 00000000 \
             {owner:5}        0 {inode} 1 0000000000000000 {values}\n"
        );
    }
    text.into()
}

pub(super) fn tcp(k: &mut Kernel, is_ipv6: bool) -> Vec<u8> {
    let mut all: Vec<((u64, u32), TcpInfo)> = (k.files.sockets())
        .filter_map(|(inode, socket)| Some(((inode, socket.owner), socket.transport.tcp_info()?)))
        .filter(|(_, info)| info.state != TcpState::Closed)
        .collect();
    let ends = |info: &TcpInfo| (info.local, info.peer);
    let open = all.iter().map(|(_, info)| ends(info)).collect_set();
    let others = k.net.tcp_sockets().into_iter();
    all.extend(
        others
            .filter(|info| !open.contains(&ends(info)))
            .map(|info| ((0, 0), info)),
    );
    all.retain(|(_, info)| info.options.is_ipv6 == is_ipv6);
    all.dyn_sort_by_key(|(_, info)| info.state != TcpState::Listen);
    let rows = all.into_iter().map(|((inode, owner), info)| Row {
        owner,
        local: info.local,
        peer: info.peer,
        state: info.state,
        queues: [info.send_queue, info.receive_queue],
        inode,
    });
    table(rows, is_ipv6, ["", "20 0 0 10 -1"])
}

fn udp_row((inode, socket): (u64, &mut Socket)) -> Option<Row> {
    let (owner, transport) = (socket.owner, &mut socket.transport);
    let ip = |address| match address {
        Address::Ip(ip) if ip.port() != 0 => Some(ip),
        _ => None,
    };
    let peer = transport.peer_address().ok().and_then(ip);
    Some(Row {
        owner,
        local: ip(transport.local_address())?,
        peer,
        state: peer.map_or(TcpState::Closed, |_| TcpState::Established),
        queues: [0, transport.buffered()],
        inode,
    })
}

pub(super) fn udp(k: &mut Kernel, is_ipv6: bool) -> Vec<u8> {
    let rows = (k.files.sockets())
        .filter(|(_, socket)| socket.socket_type.protocol == libc::IPPROTO_UDP)
        .filter_map(udp_row)
        .filter(|row| row.local.is_ipv6() == is_ipv6);
    table(rows, is_ipv6, [" ref pointer drops", "0"])
}

pub(super) fn unix(k: &mut Kernel) -> Vec<u8> {
    let mut text = b"Num       RefCount Protocol Flags    Type St Inode Path\n".to_vec();
    for (inode, socket) in k.files.sockets() {
        let (kind, transport) = (socket.socket_type.kind, &mut socket.transport);
        let Address::Unix(name) = transport.local_address() else {
            continue;
        };
        // These are Linux's `__SO_ACCEPTCON`, `SS_UNCONNECTED` and `SS_CONNECTED`.
        let flags = u32::from(transport.is_listening()) << 16;
        let state = transport.peer_address().map_or(1, |_| 3);
        text.extend(b"0000000000000000: 00000002 00000000 ");
        text.extend(format!("{flags:08X} {kind:04X} {state:02X} {inode:5}").bytes());
        text.extend(name.bytes.first().map(|_| b' '));
        text.extend((name.bytes.iter()).map(|byte| if *byte == 0 { b'@' } else { *byte }));
        text.push(b'\n');
    }
    text
}
