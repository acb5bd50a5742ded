//! Writes simulated traffic as a pcapng capture for tools such as Wireshark.
//!
//! The simulated network carries byte streams and datagrams, so the TCP segments and all headers
//! are synthesized. The payloads are real.

use crate::message::ConnectionEnd;
use etherparse::PacketBuilder;
use pcap_file::{
    DataLink,
    pcapng::{
        PcapNgBlock, PcapNgWriter,
        blocks::{
            enhanced_packet::{EnhancedPacketBlock, EnhancedPacketOption},
            interface_description::{
                InterfaceDescriptionBlock, InterfaceDescriptionOption, InterfaceTsResolution,
            },
            name_resolution::{Ipv4Record, NameResolutionBlock, Record},
            opt_common::CommonOption,
        },
    },
};
use squall_collections::Lookup;
use squall_history::{Party, SimTime};
use std::{collections::BTreeSet, io, net::Ipv4Addr, time::Duration};

/// The port of every server in the capture. Capture tools decode this port as HTTP.
const SERVER_PORT: u16 = 8080;

/// The range of client ports, which follows Linux's ephemeral port range.
const CLIENT_PORTS: std::ops::Range<u64> = 32768..60999;

/// The maximum payload of an IPv4 packet, after the IP and TCP headers.
const SEGMENT_MAX: usize = 65_535 - 40;

/// The maximum payload of an IPv4 packet, after the IP and UDP headers.
const DATAGRAM_MAX: usize = 65_535 - 28;

struct Packet {
    at: SimTime,
    bytes: Vec<u8>,
    comment: Option<String>,
}

/// The kind of a TCP segment.
#[derive(Clone, Copy, PartialEq)]
enum SegmentKind {
    Syn,
    SynAck,
    Data,
    Fin,
    Reset,
}

struct Connection {
    /// The two endpoints of the connection: the client, then the server.
    ends: [Party; 2],
    port: u16,
    /// The number of bytes that each end has sent. A SYN or a FIN counts as one byte.
    sent: [u32; 2],
    /// The number of bytes from each end that have reached the peer.
    arrived: [u32; 2],
    /// For each end, its data packets: the stream offset at which each ends, and its index.
    data: [Vec<(u64, usize)>; 2],
}

/// A packet capture that is built up from connection events.
#[derive(Default)]
pub struct PacketCapture {
    connections: Lookup<u64, Connection>,
    hosts: BTreeSet<Party>,
    packets: Vec<Packet>,
    /// The index in `packets` of each datagram, by id.
    datagrams: Lookup<u64, usize>,
}

fn addr(party: Party) -> Ipv4Addr {
    let (net, number) = match party {
        Party::Node(node) => (0, u64::from(node.0)),
        Party::Client(client) => (1, u64::from(client.0)),
    };
    Ipv4Addr::new(10, net, (number >> 8) as u8, number as u8)
}

fn udp_packet(hosts: [Party; 2], ports: [u16; 2], bytes: &[u8]) -> Vec<u8> {
    let [from, to] = hosts.map(|host| addr(host).octets());
    let udp = PacketBuilder::ipv4(from, to, 64).udp(ports[0], ports[1]);
    let mut packet = Vec::new();
    udp.write(&mut packet, &bytes[..bytes.len().min(DATAGRAM_MAX)])
        .expect("a truncated datagram must fit in one IPv4 packet");
    packet
}

impl PacketCapture {
    /// Records that `client` started to open the connection `conn` to `server`.
    pub fn connecting(&mut self, at: SimTime, conn: u64, client: Party, server: Party) {
        self.hosts.extend([client, server]);
        let port = (CLIENT_PORTS.start + conn % (CLIENT_PORTS.end - CLIENT_PORTS.start)) as u16;
        self.connections.insert(
            conn,
            Connection {
                ends: [client, server],
                port,
                sent: [0; 2],
                arrived: [0; 2],
                data: Default::default(),
            },
        );
        self.segment(at, conn, ConnectionEnd::Client, SegmentKind::Syn, &[]);
    }

    /// Records that the handshake of the connection `conn` completed.
    pub fn connected(&mut self, at: SimTime, conn: u64) {
        self.arrived(conn, ConnectionEnd::Client, 1);
        self.segment(at, conn, ConnectionEnd::Server, SegmentKind::SynAck, &[]);
        self.arrived(conn, ConnectionEnd::Server, 1);
        self.segment(at, conn, ConnectionEnd::Client, SegmentKind::Data, &[]);
    }

    /// Records that the endpoint `by` wrote `bytes` to the connection `conn`.
    pub fn sent(&mut self, at: SimTime, conn: u64, by: ConnectionEnd, bytes: &[u8]) {
        bytes
            .chunks(SEGMENT_MAX)
            .for_each(|part| self.segment(at, conn, by, SegmentKind::Data, part));
    }

    /// Records that `bytes` more bytes from the endpoint `by` have reached its peer.
    pub fn arrived(&mut self, conn: u64, by: ConnectionEnd, bytes: usize) {
        if let Some(connection) = self.connections.get_mut(&conn) {
            connection.arrived[by as usize] =
                connection.arrived[by as usize].wrapping_add(bytes as u32);
        }
    }

    /// Records that the endpoint `by` closed the connection, with a FIN if `in_order` is true and
    /// otherwise with a reset.
    pub fn closed(&mut self, at: SimTime, conn: u64, by: ConnectionEnd, in_order: bool) {
        self.segment(
            at,
            conn,
            by,
            if in_order {
                SegmentKind::Fin
            } else {
                SegmentKind::Reset
            },
            &[],
        );
    }

    /// Records a UDP datagram. The hosts and the ports are those of its source and its destination.
    /// A payload that only IPv6 can carry is truncated.
    pub fn datagram(
        &mut self,
        at: SimTime,
        id: u64,
        hosts: [Party; 2],
        ports: [u16; 2],
        bytes: &[u8],
    ) {
        self.hosts.extend(hosts);
        self.datagrams.insert(id, self.packets.len());
        self.push(at, udp_packet(hosts, ports, bytes));
    }

    /// Attaches a comment, such as the reason for its loss, to the datagram `id`.
    pub fn comment_on_datagram(&mut self, id: u64, comment: String) {
        if let Some(index) = self.datagrams.get(&id) {
            self.packets[*index].comment = Some(comment);
        }
    }

    /// Flips the bits `mask` of the byte at `offset` in the stream that the endpoint `by` has sent,
    /// and attaches a comment to its packet. The packet keeps its original checksum.
    pub fn corrupted(
        &mut self,
        conn: u64,
        by: ConnectionEnd,
        offset: u64,
        mask: u8,
        comment: String,
    ) {
        let Some(connection) = self.connections.get(&conn) else {
            return;
        };
        let data = &connection.data[by as usize];
        if let Some((end, index)) = data.get(data.partition_point(|(end, _)| *end <= offset)) {
            let packet = &mut self.packets[*index];
            let position = packet.bytes.len() - (end - offset) as usize;
            packet.bytes[position] ^= mask;
            packet.comment = Some(comment);
        }
    }

    fn push(&mut self, at: SimTime, bytes: Vec<u8>) {
        let comment = None;
        self.packets.push(Packet { at, bytes, comment });
    }

    fn segment(
        &mut self,
        at: SimTime,
        conn: u64,
        by: ConnectionEnd,
        kind: SegmentKind,
        bytes: &[u8],
    ) {
        let Some(Connection {
            ends,
            port,
            sent,
            arrived,
            data,
        }) = self.connections.get_mut(&conn)
        else {
            return;
        };
        let (mine, theirs) = (by as usize, by.other() as usize);
        let ports = if by == ConnectionEnd::Client {
            (*port, SERVER_PORT)
        } else {
            (SERVER_PORT, *port)
        };
        let ip = PacketBuilder::ipv4(addr(ends[mine]).octets(), addr(ends[theirs]).octets(), 64);
        let tcp = ip.tcp(ports.0, ports.1, sent[mine], u16::MAX);
        let tcp = match kind {
            SegmentKind::Syn => tcp.syn(),
            SegmentKind::SynAck => tcp.syn().ack(arrived[theirs]),
            SegmentKind::Data if bytes.is_empty() => tcp.ack(arrived[theirs]),
            SegmentKind::Data => tcp.psh().ack(arrived[theirs]),
            SegmentKind::Fin => tcp.fin().ack(arrived[theirs]),
            SegmentKind::Reset => tcp.rst().ack(arrived[theirs]),
        };
        let mut packet = Vec::with_capacity(tcp.size(bytes.len()));
        tcp.write(&mut packet, bytes)
            .expect("a TCP segment must fit in one IPv4 packet");
        let counts = bytes.len() as u32
            + u32::from(matches!(
                kind,
                SegmentKind::Syn | SegmentKind::SynAck | SegmentKind::Fin
            ));
        sent[mine] = sent[mine].wrapping_add(counts);
        if !bytes.is_empty() {
            let start = data[mine].last().map_or(0, |(end, _)| *end);
            data[mine].push((start + bytes.len() as u64, self.packets.len()));
        }
        self.push(at, packet);
    }

    /// Writes the capture to `out`, and returns `out`. Timestamps are relative to the start of the
    /// run.
    ///
    /// # Errors
    /// Returns any error from `out`.
    pub fn write<W: io::Write>(&self, out: W) -> io::Result<W> {
        let mut writer = PcapNgWriter::new(out).map_err(io::Error::other)?;
        let interface = InterfaceDescriptionBlock {
            linktype: DataLink::IPV4,
            snaplen: 0,
            options: vec![InterfaceDescriptionOption::IfTsResol(
                InterfaceTsResolution::NANO,
            )],
        };
        let name = |host: &Party| {
            Record::Ipv4(Ipv4Record {
                ip_addr: addr(*host),
                names: vec![host.to_string().into()],
            })
        };
        let names = NameResolutionBlock {
            records: self.hosts.iter().map(name).collect(),
            options: vec![],
        };
        let mut put = |block| writer.write_block(&block).map_err(io::Error::other);
        put(interface.into_block())?;
        put(names.into_block())?;
        for Packet { at, bytes, comment } in &self.packets {
            let comment = comment
                .as_deref()
                .map(|text| CommonOption::Comment(text.into()));
            let (timestamp, original_len) = (Duration::from_nanos(at.0), bytes.len() as u32);
            put(EnhancedPacketBlock {
                interface_id: 0,
                timestamp,
                original_len,
                data: bytes.into(),
                options: Vec::from_iter(comment.map(EnhancedPacketOption::Common)),
            }
            .into_block())?;
        }
        Ok(writer.into_inner())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use etherparse::{NetSlice, SlicedPacket, TransportSlice};
    use pcap_file::pcapng::{Block, PcapNgReader};
    use squall_history::{ClientId, NodeId};

    #[test]
    fn capture_preserves_streams_hosts_and_times() {
        let (client, server) = (Party::Client(ClientId(300)), Party::Node(NodeId(2)));
        let long: Vec<u8> = (0..150_000u32).map(|i| (i % 251) as u8).collect();
        let mut packets = PacketCapture::default();
        packets.connecting(SimTime(1), 7, client, server);
        packets.connected(SimTime(1_000), 7);
        packets.sent(SimTime(2_000), 7, ConnectionEnd::Client, &long);
        packets.arrived(7, ConnectionEnd::Client, 100_000);
        packets.sent(SimTime(3_000), 7, ConnectionEnd::Server, b"well");
        packets.closed(SimTime(4_000), 7, ConnectionEnd::Client, true);
        packets.closed(SimTime(5_000), 7, ConnectionEnd::Server, false);
        // Traffic on an unknown connection is ignored.
        packets.sent(SimTime(6_000), 8, ConnectionEnd::Client, b"?");
        let file = packets.write(Vec::new()).unwrap();

        let mut reader = PcapNgReader::new(&file[..]).unwrap();
        let (mut streams, mut ends, mut names, mut last) = ([vec![], vec![]], vec![], vec![], 0);
        while let Some(block) = reader.next_block() {
            match block.unwrap().0 {
                Block::NameResolution(all) => {
                    for record in all.records {
                        let Record::Ipv4(host) = record else {
                            panic!("{record:?}")
                        };
                        names.push((host.ip_addr, host.names[0].to_string()));
                    }
                }
                Block::EnhancedPacket(packet) => {
                    let sliced = SlicedPacket::from_ip(&packet.data).unwrap();
                    let (Some(NetSlice::Ipv4(ip)), Some(TransportSlice::Tcp(tcp))) =
                        (sliced.net, sliced.transport)
                    else {
                        panic!()
                    };
                    let by = usize::from(ip.header().source_addr() == addr(server));
                    assert_eq!(
                        ip.header().destination_addr(),
                        addr(if by == 0 { server } else { client })
                    );
                    assert_eq!(
                        tcp.calc_checksum_ipv4(ip.header().source(), ip.header().destination())
                            .unwrap(),
                        tcp.checksum()
                    );
                    // The SYN takes up the first sequence number.
                    let counted = if tcp.syn() {
                        0
                    } else {
                        1 + streams[by].len() as u32
                    };
                    assert!(
                        tcp.sequence_number() == counted || tcp.fin() || tcp.rst(),
                        "{counted}: {tcp:?}"
                    );
                    streams[by].extend_from_slice(tcp.payload());
                    if tcp.payload() == b"well" {
                        assert_eq!(tcp.acknowledgment_number(), 100_001);
                    }
                    ends.extend((tcp.fin() || tcp.rst()).then_some((by, tcp.fin())));
                    last = packet.timestamp.as_nanos();
                }
                Block::InterfaceDescription(_) => {}
                other => panic!("{other:?}"),
            }
        }
        assert!(streams[0] == long && streams[1] == b"well");
        assert_eq!((ends, last), (vec![(0, true), (1, false)], 5_000));
        assert_eq!(
            names,
            [
                (addr(server), "n2".to_string()),
                (addr(client), "c300".to_string())
            ]
        );
    }
}
