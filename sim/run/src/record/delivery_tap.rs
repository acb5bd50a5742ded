//! Reports the data that nodes deliver to the recorder, which infers the leader from it.
//!
//! An empty delivery represents the opening of a connection. It precedes all data on that connection,
//! because the recorder may start to listen long after the handshake.

use crate::record::{recorder::Recorder, trace::party};
use squall_history::SimTime;
use squall_machine::{DeviceEvent, HostId, PacketEvent, Tap, Wire, WireEvent};
use std::{
    collections::BTreeMap,
    sync::{Mutex, Weak},
};

pub(crate) struct DeliveryTap {
    nodes: u32,
    recorder: Weak<Recorder>,
    /// The size of each datagram in flight.
    datagrams: Mutex<BTreeMap<u64, usize>>,
}

impl DeliveryTap {
    pub(crate) fn new(nodes: u32, recorder: Weak<Recorder>) -> DeliveryTap {
        DeliveryTap {
            nodes,
            recorder,
            datagrams: Mutex::default(),
        }
    }

    fn delivered(&self, at: SimTime, from: HostId, to: HostId, bytes: usize) {
        if let (Ok(from), Some(recorder)) = (from.node(self.nodes), self.recorder.upgrade()) {
            recorder.delivered(at, from, party(to, self.nodes), bytes);
        }
    }
}

impl Tap for DeliveryTap {
    fn wire(&self, wire: Wire<'_>) {
        if let WireEvent::Arrived(bytes @ 1..) = wire.what {
            let hosts = [wire.from, wire.to];
            if hosts.iter().all(|it| it.node(self.nodes).is_ok()) {
                self.delivered(wire.at, hosts[wire.end], hosts[1 - wire.end], 0);
            }
            self.delivered(wire.at, wire.from, wire.to, bytes);
        }
    }

    fn packet(&self, at: SimTime, from: HostId, to: HostId, event: PacketEvent<'_>) {
        let mut sizes = self.datagrams.lock().expect("this mutex is never poisoned");
        match event {
            PacketEvent::DatagramSent { id, bytes, .. } => _ = sizes.insert(id, bytes.len()),
            PacketEvent::DatagramEnded { id, loss } => {
                if let (Some(bytes @ 1..), None) = (sizes.remove(&id), loss) {
                    self.delivered(at, from, to, bytes);
                }
            }
            _ => {}
        }
    }

    fn device(&self, _: SimTime, _: HostId, _: DeviceEvent<'_>) {}

    fn log(&self, _: SimTime, _: HostId, _: &'static str, _: String) {}

    fn wants_logs(&self) -> bool {
        false
    }
}
