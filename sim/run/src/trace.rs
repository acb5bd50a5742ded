//! What was said over the network, asked of disks and clocks, and logged in a part of a run.

use squall_effect::Party;
use squall_history::{ClientId, SimTime};
use squall_machine::{DeviceEvent, HostId, Tap, Wire, WireEvent};
use squall_wire::{Dialogue, End, Schema, To, Told, What, linked};
use std::{collections::BTreeMap, sync::Mutex};

/// Who a host is, of a machine with so many nodes.
pub(crate) fn party(host: HostId, nodes: u32) -> Party {
    host.node(nodes)
        .map_or_else(|client| Party::Client(ClientId(client)), Party::Node)
}

/// Listens to a run, and keeps what belongs to a part of it.
pub struct Trace {
    from: SimTime,
    to: SimTime,
    /// How many nodes the machine has: the other hosts are clients.
    nodes: u32,
    heard: Mutex<Heard>,
}

#[derive(Default)]
struct Heard {
    /// Of each connection: who connected, who accepted, and what they said.
    dialogues: BTreeMap<u64, ([Party; 2], Dialogue)>,
    /// Syncs, timers and logs.
    others: Vec<Told>,
    /// The syncs that are not done, by their host and number: their places there.
    syncs: BTreeMap<(HostId, u64), usize>,
}

impl Trace {
    pub(crate) fn new(from: SimTime, to: SimTime, nodes: u32) -> Trace {
        Trace {
            from,
            to,
            nodes,
            heard: Mutex::default(),
        }
    }

    fn party(&self, host: HostId) -> Party {
        party(host, self.nodes)
    }

    /// The messages that have not arrived yet, in order, on connections that stand.
    pub(crate) fn on_the_wire(&self, schema: Option<&Schema>) -> Vec<Told> {
        let heard = std::mem::take(&mut *self.heard.lock().expect("no panic under this lock"));
        let is_open = |dialogue: &Dialogue| {
            !dialogue
                .messages()
                .iter()
                .any(|message| matches!(message.what, What::Closed(_)))
        };
        let open = heard
            .dialogues
            .values()
            .filter(|(_, dialogue)| is_open(dialogue));
        let travels = |(ends, dialogue): &([Party; 2], Dialogue)| {
            let messages = dialogue
                .messages()
                .iter()
                .filter(|message| message.arrived.is_none());
            messages
                .map(|message| Told::message(message, *ends, schema))
                .collect::<Vec<_>>()
        };
        let mut all: Vec<Told> = open.flat_map(travels).collect();
        all.sort_by_key(|told| told.at);
        all
    }

    fn is_within(&self, at: SimTime, arrived: Option<SimTime>) -> bool {
        let window = self.from..=self.to;
        window.contains(&at) || arrived.is_some_and(|at| window.contains(&at))
    }

    /// All of it, in order.
    pub(crate) fn take(&self, schema: Option<&Schema>) -> Vec<Told> {
        let heard = std::mem::take(&mut *self.heard.lock().expect("no panic under this lock"));
        let mut all = heard.others;
        all.retain(|told| self.is_within(told.at, told.arrived));
        for (ends, dialogue) in heard.dialogues.values() {
            let messages = dialogue
                .messages()
                .iter()
                .filter(|message| self.is_within(message.sent, message.arrived));
            all.extend(messages.map(|message| Told::message(message, *ends, schema)));
        }
        linked(all)
    }
}

/// What has not arrived yet, if it ever does.
fn said(at: SimTime, from: Party, to: To, about: &str, text: String) -> Told {
    Told {
        at,
        from,
        to,
        arrived: None,
        held_up: false,
        about: about.to_string(),
        text,
        because: None,
    }
}

impl Tap for Trace {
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
        let mut heard = self.heard.lock().expect("no panic under this lock");
        let (from, to) = (self.party(from), self.party(to));
        let by = if end == 0 { End::Client } else { End::Server };
        let ends = if end == 0 { [from, to] } else { [to, from] };
        let (_, dialogue) = heard
            .dialogues
            .entry(conn)
            .or_insert_with(|| (ends, Dialogue::default()));
        match what {
            // Nothing new is told after the end; what is on its way may still arrive.
            WireEvent::Connects | WireEvent::Sent(_) | WireEvent::Closed(_) if at > self.to => {}
            WireEvent::Connects => dialogue.connects(at),
            WireEvent::Connected => dialogue.connected(at),
            WireEvent::Sent(bytes) => dialogue.sent(at, by, bytes),
            WireEvent::Arrived(bytes) => dialogue.arrived(at, by, bytes),
            WireEvent::HeldUp => dialogue.held_up(by),
            WireEvent::Closed(why) => dialogue.closed(at, by, why.map(|why| why.to_string())),
        }
    }

    fn device(&self, at: SimTime, host: HostId, what: DeviceEvent<'_>) {
        let mut heard = self.heard.lock().expect("no panic under this lock");
        let from = self.party(host);
        match what {
            DeviceEvent::Syncs { ticket, what } if at <= self.to => {
                let place = heard.others.len();
                heard.syncs.insert((host, ticket), place);
                heard
                    .others
                    .push(said(at, from, To::Disk, "sync", what.to_string()));
            }
            DeviceEvent::Synced { ticket, failed } => {
                let Some(place) = heard.syncs.remove(&(host, ticket)) else {
                    return;
                };
                let sync = &mut heard.others[place];
                sync.arrived = Some(at);
                sync.text.push_str(if failed { ": fails" } else { "" });
            }
            DeviceEvent::Rings(set) if self.is_within(at, None) => {
                let text = format!("set {:.1} ms before", at.since(set).as_secs_f64() * 1e3);
                heard.others.push(Told {
                    arrived: Some(at),
                    ..said(at, from, To::Clock, "timer", text)
                });
            }
            DeviceEvent::Syncs { .. } | DeviceEvent::Rings(_) => {}
        }
    }

    fn log(&self, at: SimTime, host: HostId, level: &'static str, text: String) {
        if (self.from..=self.to).contains(&at) {
            self.heard
                .lock()
                .expect("no panic under this lock")
                .others
                .push(said(at, self.party(host), To::Log, level, text));
        }
    }
}
