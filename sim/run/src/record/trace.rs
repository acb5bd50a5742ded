//! Records the messages, syncs, timers and log lines in a time window of a run.

use squall_collections::DynSort;
use squall_effect::Party;
use squall_history::{ClientId, NodeId, SimTime};
use squall_input::secrets::Secrets;
use squall_machine::{DeviceEvent, HostId, PacketEvent, Tap, Wire, WireEvent};
use squall_wire::{
    ConnectionDecoder, ConnectionEnd, Destination, MessageKind, Schema, TraceEvent, Traffic,
    connection_events,
};
use std::{
    collections::{BTreeMap, VecDeque},
    sync::Mutex,
};

/// The bytes on all connections above which a limited trace drops them. A connection can be decoded
/// only from its start, so the trace holds more than its window.
const LIMITED_BYTES: usize = 256 << 20;

/// The number of the latest log lines that a limited trace holds. A report shows far fewer.
const LIMITED_LOGS: usize = 1_000;

/// Returns the node or client on `host`, given the number of `nodes` in the machine.
pub(crate) fn party(host: HostId, nodes: u32) -> Party {
    host.node(nodes)
        .map_or_else(|client| Party::Client(ClientId(client)), Party::Node)
}

/// An observer of the simulated machine that records the messages, disk syncs, timers and log lines
/// within a time window.
pub struct Trace {
    from: SimTime,
    to: SimTime,
    /// The number of node hosts. The other hosts are clients.
    nodes: u32,
    bytes_max: usize,
    logs_max: usize,
    secrets: Secrets,
    state: Mutex<TraceState>,
}

#[derive(Default)]
struct TraceState {
    /// For each connection, by id: the party that connected, the party that accepted, and the
    /// decoder that holds their messages.
    dialogues: BTreeMap<u64, ([Party; 2], ConnectionDecoder)>,
    /// The number of bytes that were sent on them.
    bytes: usize,
    /// The recorded events outside of connections: datagrams, corruption, syncs and timers.
    others: Vec<TraceEvent>,
    /// The log lines, each with the number of `others` that precede it.
    logs: VecDeque<(usize, TraceEvent)>,
    /// The index in `others` of each disk sync in flight, keyed by the host and the id of the sync.
    syncs: BTreeMap<(HostId, u64), usize>,
    /// The datagrams in flight, by id.
    datagrams: BTreeMap<u64, TraceEvent>,
}

impl TraceState {
    /// Counts `len` bytes that are sent. Beyond `max`, it drops all connections and returns false.
    fn admit(&mut self, len: usize, max: usize) -> bool {
        self.bytes += len;
        if self.bytes > max {
            self.dialogues.clear();
        }
        self.bytes <= max
    }
}

impl Trace {
    pub(crate) fn new(from: SimTime, to: SimTime, nodes: u32, secrets: Secrets) -> Trace {
        Trace {
            from,
            to,
            nodes,
            bytes_max: usize::MAX,
            logs_max: usize::MAX,
            secrets,
            state: Mutex::default(),
        }
    }

    /// Makes the trace give up its connections and its earlier log lines before they endanger the run's
    /// limit on memory.
    pub(crate) fn limited(mut self) -> Trace {
        (self.bytes_max, self.logs_max) = (LIMITED_BYTES, LIMITED_LOGS);
        self
    }

    pub(crate) fn without_logs(mut self) -> Trace {
        self.logs_max = 0;
        self
    }

    /// Moves all that has been recorded to a limited trace with a narrower window.
    pub(crate) fn narrow(&self, from: SimTime, to: SimTime) -> Trace {
        let state = std::mem::take(&mut *self.state.lock().expect("this mutex is never poisoned"));
        Trace {
            state: Mutex::new(state),
            ..Trace::new(from, to, self.nodes, self.secrets.clone()).limited()
        }
    }

    fn party(&self, host: HostId) -> Party {
        party(host, self.nodes)
    }

    /// Returns the messages that are in flight on open connections, in the order in which they were
    /// sent, and clears the trace.
    pub(crate) fn on_the_wire(&self, schema: Option<&Schema>) -> Vec<TraceEvent> {
        let state = std::mem::take(&mut *self.state.lock().expect("this mutex is never poisoned"));
        let is_open = |dialogue: &ConnectionDecoder| {
            !dialogue
                .messages()
                .iter()
                .any(|message| matches!(message.what, MessageKind::Closed(_)))
        };
        let mut all = Vec::new();
        for (id, (ends, dialogue)) in state.dialogues.iter().filter(|it| is_open(&it.1.1)) {
            let events =
                connection_events((*id, *ends), dialogue, schema, &|it| it.arrived.is_none());
            all.extend(events.into_iter().map(|(event, _)| event));
        }
        all.extend(state.datagrams.into_values());
        all.dyn_sort_by_key(|event| event.at);
        all
    }

    fn is_within(&self, at: SimTime, arrived: Option<SimTime>) -> bool {
        let window = self.from..=self.to;
        window.contains(&at) || arrived.is_some_and(|at| window.contains(&at))
    }

    /// Removes and returns all events recorded in the trace's time window, in order.
    pub(crate) fn take(&self, schema: Option<&Schema>) -> Traffic {
        let state = std::mem::take(&mut *self.state.lock().expect("this mutex is never poisoned"));
        let (mut all, mut logs) = (Vec::new(), state.logs);
        for (index, event) in state.others.into_iter().enumerate() {
            while let Some((_, line)) = logs.pop_front_if(|(earlier, _)| *earlier <= index) {
                all.push(line);
            }
            all.push(event);
        }
        all.extend(logs.into_iter().map(|(_, line)| line));
        all.extend(state.datagrams.into_values());
        all.retain(|event| self.is_within(event.at, event.arrived));
        if state.bytes > self.bytes_max {
            let text = format!(
                "no messages on connections are shown, because those carried over {} MiB. Use \
                 `replay --trace`",
                self.bytes_max >> 20
            );
            let node = Party::Node(NodeId(1));
            all.push(pending_event(
                self.to,
                node,
                Destination::Log,
                "squall",
                text,
            ));
        }
        let mut all = Vec::from_iter(all.into_iter().map(|event| (event, None)));
        for (id, (ends, dialogue)) in &state.dialogues {
            all.extend(connection_events((*id, *ends), dialogue, schema, &|it| {
                self.is_within(it.sent, it.arrived)
            }));
        }
        // HTTP/2 compresses its headers, so their secrets appear only now.
        for (event, turn) in all.iter_mut().filter(|_| !self.secrets.is_empty()) {
            event.text = self.secrets.hide(&event.text).into_owned();
            turn.iter_mut()
                .for_each(|it| it.content = self.secrets.hide(&it.content).into_owned());
        }
        Traffic::new(all)
    }
}

/// Returns a trace event that has no arrival time yet.
fn pending_event(
    at: SimTime,
    from: Party,
    to: Destination,
    about: &str,
    text: String,
) -> TraceEvent {
    TraceEvent {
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
        let mut state = self.state.lock().expect("this mutex is never poisoned");
        let len = match what {
            WireEvent::Sent(bytes) if at <= self.to => bytes.len(),
            _ => 0,
        };
        if !state.admit(len, self.bytes_max) {
            return;
        }
        let (from, to) = (self.party(from), self.party(to));
        let by = if end == 0 {
            ConnectionEnd::Client
        } else {
            ConnectionEnd::Server
        };
        let ends = if end == 0 { [from, to] } else { [to, from] };
        let (_, dialogue) = state
            .dialogues
            .entry(conn)
            .or_insert_with(|| (ends, ConnectionDecoder::default()));
        match what {
            // After the window, record only the arrival of messages that are already in flight.
            WireEvent::Connects | WireEvent::Sent(_) | WireEvent::Closed(_) if at > self.to => {}
            WireEvent::Connects => dialogue.connecting(at),
            WireEvent::Connected => dialogue.connected(at),
            WireEvent::Sent(bytes) => dialogue.sent(at, by, &self.secrets.masked(bytes)),
            WireEvent::Arrived(bytes) => dialogue.arrived(at, by, bytes),
            WireEvent::HeldUp => dialogue.mark_retransmitted(by),
            WireEvent::Closed(reason) => {
                dialogue.closed(at, by, reason.map(|reason| reason.to_string()))
            }
        }
    }

    fn packet(&self, at: SimTime, from: HostId, to: HostId, event: PacketEvent<'_>) {
        let mut state = self.state.lock().expect("this mutex is never poisoned");
        let (from, to) = (self.party(from), self.party(to));
        match event {
            PacketEvent::DatagramSent {
                id,
                ports,
                bytes,
                is_duplicate,
            } if at <= self.to => {
                let mut event =
                    TraceEvent::from_datagram(at, [from, to], ports, &self.secrets.masked(bytes));
                event.text += if is_duplicate { " (duplicate)" } else { "" };
                state.datagrams.insert(id, event);
            }
            PacketEvent::DatagramEnded { id, loss } => {
                let Some(mut event) = state.datagrams.remove(&id) else {
                    return;
                };
                match loss {
                    None => event.arrived = Some(at),
                    Some(loss) => event.text += &format!(" ({loss})"),
                }
                if self.is_within(event.at, event.arrived) {
                    state.others.push(event);
                }
            }
            PacketEvent::Diverted {
                conn,
                end,
                offsets: [first, last],
                is_delivered,
            } => {
                if let Some((_, dialogue)) = state.dialogues.get_mut(&conn) {
                    let by = [ConnectionEnd::Client, ConnectionEnd::Server][end];
                    dialogue.diverted(by, first..last, is_delivered.then_some(at));
                }
            }
            PacketEvent::Corrupted {
                offset,
                arrives,
                corruption,
                ..
            } if self.is_within(at, Some(arrives)) => {
                let text = format!("byte {offset} of the stream {corruption}");
                let mut event = pending_event(at, from, Destination::Host(to), "TCP", text);
                event.arrived = Some(arrives);
                state.others.push(event);
            }
            _ => {}
        }
    }

    fn device(&self, at: SimTime, host: HostId, what: DeviceEvent<'_>) {
        let mut state = self.state.lock().expect("this mutex is never poisoned");
        let from = self.party(host);
        match what {
            DeviceEvent::Syncs { ticket, what } if at <= self.to => {
                let index = state.others.len();
                state.syncs.insert((host, ticket), index);
                state.others.push(pending_event(
                    at,
                    from,
                    Destination::Disk,
                    "sync",
                    what.to_string(),
                ));
            }
            DeviceEvent::Synced { ticket, failed } => {
                let Some(index) = state.syncs.remove(&(host, ticket)) else {
                    return;
                };
                let sync = &mut state.others[index];
                sync.arrived = Some(at);
                sync.text.push_str(if failed { ": fails" } else { "" });
            }
            DeviceEvent::Rings(set) if self.is_within(at, None) => {
                let text = format!("set {:.1} ms before", at.since(set).as_secs_f64() * 1e3);
                state.others.push(TraceEvent {
                    arrived: Some(at),
                    ..pending_event(at, from, Destination::Clock, "timer", text)
                });
            }
            DeviceEvent::Syncs { .. } | DeviceEvent::Rings(_) => {}
        }
    }

    fn log(&self, at: SimTime, host: HostId, level: &'static str, text: String) {
        if (self.from..=self.to).contains(&at) {
            let line = pending_event(at, self.party(host), Destination::Log, level, text);
            let state = &mut *self.state.lock().expect("this mutex is never poisoned");
            state.logs.push_back((state.others.len(), line));
            let excess = state.logs.len().saturating_sub(self.logs_max);
            state.logs.drain(..excess);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_trace_beyond_its_limit_holds_no_connection_and_says_so() {
        let trace = Trace::new(SimTime(0), SimTime(9), 2, Secrets::default()).limited();
        let mut state = trace.state.lock().unwrap();
        let ends = [1, 2].map(|it| Party::Node(NodeId(it)));
        state.dialogues.insert(1, (ends, Default::default()));
        assert!(state.admit(LIMITED_BYTES, trace.bytes_max) && !state.dialogues.is_empty());
        assert!(!state.admit(1, trace.bytes_max) && state.dialogues.is_empty());
        drop(state);
        let events = trace.take(None).events;
        assert!(events.len() == 1 && events[0].text.contains("no messages"));
    }
}
