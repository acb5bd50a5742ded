//! Registers and sets on OmniPaxos. Any node accepts requests, and reads go through the log.

#[macro_use]
#[path = "../../shared/service.rs"]
mod service;
#[path = "../../shared/journal.rs"]
mod journal;
mod network;
mod store;

use network::Session;
use omnipaxos::ballot_leader_election::Ballot;
use omnipaxos::storage::{Entry, NoSnapshot};
use omnipaxos::util::LogEntry;
use omnipaxos::{ClusterConfig, OmniPaxos, ServerConfig};
use service::{Command, Machine, REQUEST_TIMEOUT, Response};
use std::collections::BTreeMap;
use std::sync::mpsc::{Sender, channel};
use std::time::{Duration, Instant};
use store::{Index, Store};

const TICK: Duration = Duration::from_millis(100);

type Message = omnipaxos::messages::Message<Command>;

impl Entry for Command {
    type Snapshot = NoSnapshot;
}

enum Event {
    Request(Command, Sender<Response>),
    Connected(Session),
    /// A message, and the id of its session.
    Message(Message, u64),
}

struct Node {
    id: u64,
    paxos: OmniPaxos<Command, Store>,
    sessions: BTreeMap<u64, Session>,
    machine: Machine,
    applied: Index,
    pending: BTreeMap<u64, (Sender<Response>, Instant)>,
    promise: Ballot,
}

impl Node {
    fn handle(&mut self, event: Event) {
        match event {
            Event::Request(command, reply) => {
                self.pending.insert(command.id, (reply, Instant::now()));
                self.paxos.append(command).unwrap();
            }
            Event::Connected(session) => {
                let peer = session.peer;
                log!("connected to node {peer}");
                if self.sessions.insert(peer, session).is_some() {
                    self.paxos.reconnected(peer);
                }
            }
            // The library needs each peer's messages in order, so those of a replaced session are dropped.
            Event::Message(message, session) => {
                if self.sessions[&message.get_sender()].id == session {
                    self.paxos.handle_incoming(message);
                }
            }
        }
    }

    fn report_leader(&mut self) {
        let promise = self.paxos.get_promise();
        if std::mem::replace(&mut self.promise, promise) == promise {
            return;
        }
        if promise.pid == self.id {
            log!("leading with ballot {}", promise.n);
        } else {
            log!("following node {} with ballot {}", promise.pid, promise.n);
        }
    }

    fn send(&mut self) {
        #[cfg(feature = "old")]
        let messages = self.paxos.outgoing_messages();
        #[cfg(not(feature = "old"))]
        let mut messages = vec![];
        #[cfg(not(feature = "old"))]
        self.paxos.take_outgoing_messages(&mut messages);
        for message in messages {
            if let Some(session) = self.sessions.get(&message.get_receiver()) {
                session.send(message);
            }
        }
    }

    fn apply(&mut self) {
        let entries = self.paxos.read_decided_suffix(self.applied);
        for entry in entries.into_iter().flatten() {
            let LogEntry::Decided(command) = entry else {
                panic!("the decided suffix has another kind of entry")
            };
            self.applied += 1;
            self.machine.apply(&command.operation);
            if let Some((reply, _)) = self.pending.remove(&command.id) {
                drop(reply.send(self.machine.respond(&command.operation)));
            }
        }
    }
}

fn main() {
    let (id, hosts) = service::start();
    let cluster = ClusterConfig {
        configuration_id: 1,
        nodes: (1..=hosts.len() as u64).collect(),
        flexible_quorum: None,
    };
    let server = ServerConfig {
        pid: id,
        election_tick_timeout: 3,
        resend_message_tick_timeout: 5,
        buffer_size: 100,
        ..ServerConfig::default()
    };
    let paxos = cluster.build_for_server(server, Store::open()).unwrap();
    let mut node = Node {
        id,
        promise: paxos.get_promise(),
        paxos,
        sessions: BTreeMap::new(),
        machine: Machine::default(),
        applied: 0,
        pending: BTreeMap::new(),
    };
    let (events, inbox) = channel();
    network::start(id, &hosts, &events);
    service::serve(&hosts[id as usize - 1], move |request| {
        request.perform(|command, reply| events.send(Event::Request(command, reply)).unwrap())
    });

    let mut next_tick = Instant::now() + TICK;
    loop {
        let wait = next_tick.saturating_duration_since(Instant::now());
        if let Ok(event) = inbox.recv_timeout(wait) {
            node.handle(event);
        }
        if Instant::now() >= next_tick {
            next_tick = Instant::now() + TICK;
            node.paxos.tick();
            let pending = &mut node.pending;
            pending.retain(|_, (_, since)| since.elapsed() < REQUEST_TIMEOUT);
        }
        node.report_leader();
        node.send();
        node.apply();
    }
}
