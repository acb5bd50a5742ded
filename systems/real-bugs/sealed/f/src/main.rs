//! Registers and sets on raft-rs. Any node accepts requests, and reads use the library's read index.

#[macro_use]
#[path = "../../shared/service.rs"]
mod service;
#[path = "../../shared/journal.rs"]
mod journal;
mod network;
mod store;

use network::Network;
use raft::eraftpb::{Entry, Message};
use raft::{Config, INVALID_ID, RawNode, SnapshotStatus};
use service::{Command, Machine, Operation, REQUEST_TIMEOUT, Response};
use std::collections::BTreeMap;
use std::sync::mpsc::{Sender, channel};
use std::time::{Duration, Instant};
use store::Store;

const TICK: Duration = Duration::from_millis(50);
const SNAPSHOT_EVERY: u64 = 100;

enum Event {
    Request(Command, Sender<Response>),
    Message(Message),
    Unreachable(u64),
    SnapshotSent(u64, SnapshotStatus),
}

struct Pending {
    operation: Operation,
    reply: Sender<Response>,
    since: Instant,
    read_index: Option<u64>,
}

struct Node {
    raft: RawNode<Store>,
    network: Network,
    machine: Machine,
    applied: u64,
    pending: BTreeMap<u64, Pending>,
}

impl Node {
    fn handle(&mut self, event: Event) {
        match event {
            Event::Request(command, reply) => self.submit(command, reply),
            Event::Message(message) => drop(self.raft.step(message)),
            Event::Unreachable(peer) => self.raft.report_unreachable(peer),
            Event::SnapshotSent(peer, status) => self.raft.report_snapshot(peer, status),
        }
    }

    fn submit(&mut self, command: Command, reply: Sender<Response>) {
        let accepted = if self.raft.raft.leader_id == INVALID_ID {
            false
        } else if let Operation::Read(_) = command.operation {
            self.raft.read_index(command.id.to_be_bytes().into());
            true
        } else {
            let data = serde_json::to_vec(&command).unwrap();
            self.raft.propose(vec![], data).is_ok()
        };
        if !accepted {
            return drop(reply.send((421, "no leader".into())));
        }
        let pending = Pending {
            operation: command.operation,
            reply,
            since: Instant::now(),
            read_index: None,
        };
        self.pending.insert(command.id, pending);
    }

    fn process_ready(&mut self) {
        let mut ready = self.raft.ready();
        self.network.send(ready.take_messages());
        self.raft.mut_store().save(&ready);
        if !ready.snapshot().is_empty() {
            (self.applied, self.machine) = self.raft.store().machine();
            log!("installed a snapshot at index {}", self.applied);
        }
        self.network.send(ready.take_persisted_messages());
        self.apply(ready.take_committed_entries());
        for state in ready.take_read_states() {
            let id = u64::from_be_bytes(state.request_ctx.try_into().unwrap());
            if let Some(pending) = self.pending.get_mut(&id) {
                pending.read_index = Some(state.index);
            }
        }
        let mut rest = self.raft.advance(ready);
        if let Some(commit) = rest.commit_index() {
            self.raft.mut_store().set_commit(commit);
        }
        self.network.send(rest.take_messages());
        self.apply(rest.take_committed_entries());
        self.raft.advance_apply();

        self.pending.retain(|_, it| {
            let is_due = it.read_index.is_some_and(|index| index <= self.applied);
            if is_due {
                drop(it.reply.send(self.machine.respond(&it.operation)));
            }
            !is_due && it.since.elapsed() < REQUEST_TIMEOUT
        });
        if self.applied >= self.raft.store().snapshot_index() + SNAPSHOT_EVERY {
            self.raft.mut_store().compact(self.applied, &self.machine);
            log!("saved a snapshot at index {}", self.applied);
        }
    }

    fn apply(&mut self, entries: Vec<Entry>) {
        for entry in entries {
            self.applied = entry.index;
            if entry.data.is_empty() {
                continue;
            }
            let command: Command = serde_json::from_slice(&entry.data).unwrap();
            self.machine.apply(&command.operation);
            if let Some(pending) = self.pending.remove(&command.id) {
                drop(pending.reply.send(self.machine.respond(&command.operation)));
            }
        }
    }
}

/// Prints the library's log.
struct Stderr;

impl slog::Drain for Stderr {
    type Ok = ();
    type Err = slog::Never;

    fn log(&self, record: &slog::Record, _: &slog::OwnedKVList) -> Result<(), slog::Never> {
        if record.level().is_at_least(slog::Level::Info) {
            log!("{} {}", record.level().as_short_str(), record.msg());
        }
        Ok(())
    }
}

fn main() {
    let (id, hosts) = service::start();
    let store = Store::open(hosts.len() as u64);
    let (applied, machine) = store.machine();
    let config = Config {
        id,
        applied,
        election_tick: 10,
        heartbeat_tick: 2,
        max_size_per_msg: 1024,
        check_quorum: true,
        pre_vote: true,
        ..Config::default()
    };
    let logger = slog::Logger::root(Stderr, slog::o!());
    let (events, inbox) = channel();
    let mut node = Node {
        raft: RawNode::new(&config, store, &logger).unwrap(),
        network: Network::start(id, &hosts, &events),
        machine,
        applied,
        pending: BTreeMap::new(),
    };
    service::serve(&hosts[id as usize - 1], move |request| {
        if request.path.starts_with("/raft/") {
            return network::receive(&request.body, &events);
        }
        request.perform(|command, reply| events.send(Event::Request(command, reply)).unwrap())
    });

    let mut next_tick = Instant::now() + TICK;
    loop {
        let first = inbox.recv_timeout(next_tick.saturating_duration_since(Instant::now()));
        for event in first.into_iter().chain(inbox.try_iter()) {
            node.handle(event);
        }
        if Instant::now() >= next_tick {
            next_tick = Instant::now() + TICK;
            node.raft.tick();
        }
        while node.raft.has_ready() {
            node.process_ready();
        }
    }
}
