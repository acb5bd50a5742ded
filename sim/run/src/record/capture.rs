//! A capture of all packets of a run.

use crate::record::trace::party;
use squall_history::SimTime;
use squall_input::secrets::Secrets;
use squall_machine::{Corruption, DeviceEvent, HostId, PacketEvent, Tap, Wire, WireEvent};
use squall_wire::{ConnectionEnd, PacketCapture};
use std::sync::Mutex;

/// A network observer that records all traffic as packets.
pub(crate) struct Capture {
    /// The number of hosts that run cluster nodes. The other hosts run clients.
    nodes: u32,
    secrets: Secrets,
    packets: Mutex<PacketCapture>,
}

impl Capture {
    pub(crate) fn new(nodes: u32, secrets: Secrets) -> Capture {
        Capture {
            nodes,
            secrets,
            packets: Mutex::default(),
        }
    }

    /// Takes the packets recorded so far.
    pub(crate) fn take(&self) -> PacketCapture {
        std::mem::take(&mut *self.packets.lock().expect("this mutex is never poisoned"))
    }
}

impl Tap for Capture {
    fn wire(
        &self,
        Wire {
            at,
            conn,
            end,
            from,
            to,
            what,
        }: Wire<'_>,
    ) {
        let mut packets = self.packets.lock().expect("this mutex is never poisoned");
        let by = if end == 0 {
            ConnectionEnd::Client
        } else {
            ConnectionEnd::Server
        };
        match what {
            WireEvent::Connects => {
                packets.connecting(at, conn, party(from, self.nodes), party(to, self.nodes))
            }
            WireEvent::Connected => packets.connected(at, conn),
            WireEvent::Sent(bytes) => packets.sent(at, conn, by, &self.secrets.masked(bytes)),
            WireEvent::Arrived(bytes) => packets.arrived(conn, by, bytes),
            // Retransmissions do not appear in the capture.
            WireEvent::HeldUp => {}
            WireEvent::Closed(reason) => packets.closed(at, conn, by, reason.is_none()),
        }
    }

    fn packet(&self, at: SimTime, from: HostId, to: HostId, event: PacketEvent<'_>) {
        let mut packets = self.packets.lock().expect("this mutex is never poisoned");
        match event {
            PacketEvent::DatagramSent {
                id, ports, bytes, ..
            } => {
                let hosts = [from, to].map(|host| party(host, self.nodes));
                packets.datagram(at, id, hosts, ports, bytes);
            }
            PacketEvent::DatagramEnded {
                id,
                loss: Some(loss),
            } => packets.comment_on_datagram(id, loss.to_string()),
            PacketEvent::Corrupted {
                conn,
                end,
                offset,
                corruption,
                ..
            } => {
                let by = [ConnectionEnd::Client, ConnectionEnd::Server][end];
                let mask = match corruption {
                    Corruption::Flipped(bit) => 1 << bit,
                    _ => 0,
                };
                packets.corrupted(conn, by, offset, mask, corruption.to_string());
            }
            _ => {}
        }
    }

    fn device(&self, _: SimTime, _: HostId, _: DeviceEvent<'_>) {}

    fn log(&self, _: SimTime, _: HostId, _: &'static str, _: String) {}
}
