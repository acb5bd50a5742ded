//! What went over the wires as a capture of packets (pcapng), for Wireshark and what else reads one. The simulated network carries streams
//! of bytes: the segments and their headers are made up, the bytes in them are real.

use crate::message::End;
use etherparse::PacketBuilder;
use pcap_file::{
    DataLink,
    pcapng::{
        PcapNgBlock, PcapNgWriter,
        blocks::{
            enhanced_packet::EnhancedPacketBlock,
            interface_description::{
                InterfaceDescriptionBlock, InterfaceDescriptionOption, InterfaceTsResolution,
            },
            name_resolution::{Ipv4Record, NameResolutionBlock, Record},
        },
    },
};
use squall_collections::Lookup;
use squall_history::{Party, SimTime};
use std::{collections::BTreeSet, io, net::Ipv4Addr, time::Duration};

/// Where every server listens, as far as the capture knows: readers look for HTTP there.
const SERVER_PORT: u16 = 8080;

/// The clients' ports: as the kernel gives them.
const CLIENT_PORTS: std::ops::Range<u64> = 32768..60999;

/// The most bytes that a packet of IPv4 has behind its headers.
const SEGMENT_MAX: usize = 65_535 - 40;

/// What a segment is for.
#[derive(Clone, Copy, PartialEq)]
enum Sign {
    Syn,
    SynAck,
    Data,
    Fin,
    Reset,
}

struct Connection {
    /// Client, server.
    ends: [Party; 2],
    port: u16,
    /// How many bytes each end has sent, its SYN and FIN with them.
    sent: [u32; 2],
    /// How many of them have reached the other one.
    arrived: [u32; 2],
}

/// A capture that grows.
#[derive(Default)]
pub struct Packets {
    connections: Lookup<u64, Connection>,
    hosts: BTreeSet<Party>,
    packets: Vec<(SimTime, Vec<u8>)>,
}

fn addr(party: Party) -> Ipv4Addr {
    let (net, number) = match party {
        Party::Node(node) => (0, u64::from(node.0)),
        Party::Client(client) => (1, u64::from(client.0)),
    };
    Ipv4Addr::new(10, net, (number >> 8) as u8, number as u8)
}

impl Packets {
    /// A client begins to connect.
    pub fn connects(&mut self, at: SimTime, conn: u64, client: Party, server: Party) {
        self.hosts.extend([client, server]);
        let port = (CLIENT_PORTS.start + conn % (CLIENT_PORTS.end - CLIENT_PORTS.start)) as u16;
        self.connections.insert(
            conn,
            Connection {
                ends: [client, server],
                port,
                sent: [0; 2],
                arrived: [0; 2],
            },
        );
        self.segment(at, conn, End::Client, Sign::Syn, &[]);
    }

    /// The connection stands.
    pub fn connected(&mut self, at: SimTime, conn: u64) {
        self.arrived(conn, End::Client, 1);
        self.segment(at, conn, End::Server, Sign::SynAck, &[]);
        self.arrived(conn, End::Server, 1);
        self.segment(at, conn, End::Client, Sign::Data, &[]);
    }

    /// These bytes were written.
    pub fn sent(&mut self, at: SimTime, conn: u64, by: End, bytes: &[u8]) {
        bytes
            .chunks(SEGMENT_MAX)
            .for_each(|part| self.segment(at, conn, by, Sign::Data, part));
    }

    /// So many more of the bytes that this end wrote have reached the other one.
    pub fn arrived(&mut self, conn: u64, by: End, bytes: usize) {
        if let Some(connection) = self.connections.get_mut(&conn) {
            connection.arrived[by as usize] =
                connection.arrived[by as usize].wrapping_add(bytes as u32);
        }
    }

    /// This end closes the connection in good order, or gives it up.
    pub fn closed(&mut self, at: SimTime, conn: u64, by: End, in_order: bool) {
        self.segment(
            at,
            conn,
            by,
            if in_order { Sign::Fin } else { Sign::Reset },
            &[],
        );
    }

    fn segment(&mut self, at: SimTime, conn: u64, by: End, sign: Sign, bytes: &[u8]) {
        let Some(Connection {
            ends,
            port,
            sent,
            arrived,
        }) = self.connections.get_mut(&conn)
        else {
            return;
        };
        let (mine, theirs) = (by as usize, by.other() as usize);
        let ports = if by == End::Client {
            (*port, SERVER_PORT)
        } else {
            (SERVER_PORT, *port)
        };
        let ip = PacketBuilder::ipv4(addr(ends[mine]).octets(), addr(ends[theirs]).octets(), 64);
        let tcp = ip.tcp(ports.0, ports.1, sent[mine], u16::MAX);
        let tcp = match sign {
            Sign::Syn => tcp.syn(),
            Sign::SynAck => tcp.syn().ack(arrived[theirs]),
            Sign::Data if bytes.is_empty() => tcp.ack(arrived[theirs]),
            Sign::Data => tcp.psh().ack(arrived[theirs]),
            Sign::Fin => tcp.fin().ack(arrived[theirs]),
            Sign::Reset => tcp.rst().ack(arrived[theirs]),
        };
        let mut packet = Vec::with_capacity(tcp.size(bytes.len()));
        tcp.write(&mut packet, bytes)
            .expect("a Vec has room, and the segment is short enough");
        let counts =
            bytes.len() as u32 + u32::from(matches!(sign, Sign::Syn | Sign::SynAck | Sign::Fin));
        sent[mine] = sent[mine].wrapping_add(counts);
        self.packets.push((at, packet));
    }

    /// Writes the file, whose clock begins with the run, and gives `out` back.
    ///
    /// # Errors
    /// When it cannot be written.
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
        for (at, packet) in &self.packets {
            let (timestamp, original_len) = (Duration::from_nanos(at.0), packet.len() as u32);
            put(EnhancedPacketBlock {
                interface_id: 0,
                timestamp,
                original_len,
                data: packet.into(),
                options: vec![],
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
    fn a_reader_of_packets_finds_both_streams_whole_and_who_said_what_when() {
        let (client, server) = (Party::Client(ClientId(300)), Party::Node(NodeId(2)));
        let long: Vec<u8> = (0..150_000u32).map(|i| (i % 251) as u8).collect();
        let mut packets = Packets::default();
        packets.connects(SimTime(1), 7, client, server);
        packets.connected(SimTime(1_000), 7);
        packets.sent(SimTime(2_000), 7, End::Client, &long);
        packets.arrived(7, End::Client, 100_000);
        packets.sent(SimTime(3_000), 7, End::Server, b"well");
        packets.closed(SimTime(4_000), 7, End::Client, true);
        packets.closed(SimTime(5_000), 7, End::Server, false);
        // Nobody heard it begin.
        packets.sent(SimTime(6_000), 8, End::Client, b"?");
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
                    // The SYN is the first byte that is counted.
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
