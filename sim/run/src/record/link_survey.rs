//! Collects the calls between roles in a probe run, without changing it.

use crate::{membership::node_hosts, record::trace::party};
use squall_history::{NodeId, Party, SimTime};
use squall_machine::{DeviceEvent, HostId, PacketEvent, Tap, Wire, WireEvent};
use squall_scenario::{Plan, Topology};
use std::{
    collections::BTreeMap,
    sync::{Arc, Mutex, MutexGuard},
    time::Duration,
};

/// The longest pause on a connection within a series of requests.
const PAUSE_MAX: Duration = Duration::from_millis(2);

/// The traffic between the roles of one run.
#[derive(Clone, Debug, Default)]
pub struct Links {
    /// The relations between the roles.
    pub topology: Topology,
    /// For each caller and callee, the number of sends in each series of requests.
    pub series: BTreeMap<[NodeId; 2], Vec<u64>>,
    /// For each connection, the index of its latest series, and its caller's last send or receipt.
    latest: BTreeMap<u64, (usize, SimTime)>,
}

impl Links {
    fn add_request(&mut self, wire: Wire<'_>, nodes: [NodeId; 2]) {
        let series = self.series.entry(nodes).or_default();
        let index = match self.latest.get(&wire.conn) {
            Some((index, at)) if wire.at <= *at + PAUSE_MAX && *index < series.len() => *index,
            _ => {
                series.push(0);
                series.len() - 1
            }
        };
        series[index] += 1;
        self.latest.insert(wire.conn, (index, wire.at));
    }
}

/// The tap that fills a survey's [`Links`]. It ignores the setup phase, whose time is 0.
pub(crate) struct LinkTap {
    nodes: u32,
    links: Arc<Mutex<Links>>,
}

impl LinkTap {
    pub(crate) fn new(plan: &Plan, links: Arc<Mutex<Links>>) -> LinkTap {
        let nodes = node_hosts(plan);
        let tap = LinkTap { nodes, links };
        tap.lock().topology = Topology::new(plan, plan.nodes());
        tap
    }

    fn lock(&self) -> MutexGuard<'_, Links> {
        self.links.lock().expect("this mutex is never poisoned")
    }
}

impl Tap for LinkTap {
    fn wire(&self, wire: Wire<'_>) {
        let Some(from) = wire.from.node(self.nodes).ok().filter(|_| wire.at.0 > 0) else {
            return;
        };
        let (to, links) = (party(wire.to, self.nodes), &mut *self.lock());
        match (wire.what, to) {
            (WireEvent::Sent(_), Party::Node(to)) if wire.end == 0 => {
                links.add_request(wire, [from, to]);
            }
            (WireEvent::Arrived(bytes @ 1..), _) => {
                if let Party::Node(to) = to {
                    let nodes = if wire.end == 0 {
                        [from, to]
                    } else {
                        [to, from]
                    };
                    links.topology.add_call(nodes[0], nodes[1]);
                    // A subscriber may never send anything.
                    links.series.entry(nodes).or_default();
                }
                links.topology.add_data(from, to, bytes);
                if let Some((_, at)) = links.latest.get_mut(&wire.conn).filter(|_| wire.end == 1) {
                    *at = wire.at;
                }
            }
            _ => {}
        }
    }

    fn packet(&self, _: SimTime, from: HostId, to: HostId, event: PacketEvent<'_>) {
        if let (Ok(from), PacketEvent::DatagramSent { bytes, .. }) = (from.node(self.nodes), event)
        {
            let topology = &mut self.lock().topology;
            topology.add_data(from, party(to, self.nodes), bytes.len());
        }
    }

    fn device(&self, _: SimTime, _: HostId, _: DeviceEvent<'_>) {}

    fn log(&self, _: SimTime, _: HostId, _: &'static str, _: String) {}

    fn wants_logs(&self) -> bool {
        false
    }
}
