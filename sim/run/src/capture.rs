//! A capture of all packets of a run.

use crate::trace::party;
use squall_history::SimTime;
use squall_machine::{DeviceEvent, HostId, Tap, Wire, WireEvent};
use squall_wire::{End, Packets};
use std::sync::Mutex;

/// Keeps what goes over the wires.
pub(crate) struct Capture {
    /// How many nodes the machine has: the other hosts are clients.
    nodes: u32,
    packets: Mutex<Packets>,
}

impl Capture {
    pub(crate) fn new(nodes: u32) -> Capture {
        Capture {
            nodes,
            packets: Mutex::default(),
        }
    }

    /// What it has kept.
    pub(crate) fn take(&self) -> Packets {
        std::mem::take(&mut *self.packets.lock().expect("no panic under this lock"))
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
        let mut packets = self.packets.lock().expect("no panic under this lock");
        let by = if end == 0 { End::Client } else { End::Server };
        match what {
            WireEvent::Connects => {
                packets.connects(at, conn, party(from, self.nodes), party(to, self.nodes))
            }
            WireEvent::Connected => packets.connected(at, conn),
            WireEvent::Sent(bytes) => packets.sent(at, conn, by, bytes),
            WireEvent::Arrived(bytes) => packets.arrived(conn, by, bytes),
            // The stream goes on where it was.
            WireEvent::HeldUp => {}
            WireEvent::Closed(why) => packets.closed(at, conn, by, why.is_none()),
        }
    }

    fn device(&self, _: SimTime, _: HostId, _: DeviceEvent<'_>) {}

    fn log(&self, _: SimTime, _: HostId, _: &'static str, _: String) {}
}
