//! Infers the leader of a system that does not report one. The result only aims faults and losses.
//!
//! In a stack of services, only peers can lead. The other services then count as their clients.

mod model;
#[cfg(test)]
mod tests;

use crate::record::events::DerivedEvent;
use model::Model;
use squall_effect::Party;
use squall_history::{ClientId, EntryKind, Event, NodeId, Observation, OpId, SimTime};
use squall_scenario::{Plan, Topology};
use std::collections::BTreeMap;

/// Feeds a run's history and traffic to the [`Model`], and derives events from its decisions.
pub(crate) struct InferredLeader {
    model: Model,
    topology: Topology,
    /// The words that a winner prints, if they are known.
    leader_line: Option<String>,
    /// In a stack, the peer that last responded to another service, and the time.
    last_responder: Option<(NodeId, SimTime)>,
    open_writes: BTreeMap<OpId, (ClientId, SimTime)>,
    /// The node that each client last received data from.
    responders: BTreeMap<ClientId, NodeId>,
    /// The node that serves each client, according to the history.
    servers: BTreeMap<ClientId, NodeId>,
    current: Option<NodeId>,
    /// Like `current`, but it persists when the node stops.
    latest: Option<NodeId>,
    /// False if the `never` checker would read the changes.
    records_changes: bool,
    /// True if no events are derived, as during the final reads.
    is_silent: bool,
}

impl InferredLeader {
    pub(crate) fn new(plan: &Plan) -> InferredLeader {
        let mut ops = plan.workloads.iter().flat_map(|workload| workload.asks());
        InferredLeader {
            model: Model::new(ops.any(|op| op.may_write())),
            topology: Topology::new(plan, plan.nodes()),
            leader_line: plan.leader_line().map(str::to_string),
            last_responder: None,
            open_writes: BTreeMap::new(),
            responders: BTreeMap::new(),
            servers: BTreeMap::new(),
            current: None,
            latest: None,
            records_changes: plan
                .never
                .iter()
                .all(|it| it.limit().event != Event::LeaderChanged),
            is_silent: false,
        }
    }

    /// Like [`InferredLeader::new`], but leaves no trace in the history.
    pub(crate) fn silent(plan: &Plan) -> InferredLeader {
        InferredLeader {
            is_silent: true,
            ..InferredLeader::new(plan)
        }
    }

    /// Returns the leader, or the busiest running node if none clearly leads.
    pub(crate) fn best_guess(&self) -> Option<NodeId> {
        self.model.best_guess()
    }

    pub(crate) fn observe(&mut self, now: SimTime, what: &EntryKind) -> Vec<DerivedEvent> {
        match what {
            EntryKind::Node {
                node,
                saw: Observation::Booted { .. },
            } => self.model.set_running(*node, true),
            EntryKind::Node {
                node,
                saw: Observation::Stopped,
            } => self.model.set_running(*node, false),
            EntryKind::Asks { client, node } => _ = self.servers.insert(*client, *node),
            EntryKind::Invoke { client, op, ask } if ask.may_write() => {
                self.open_writes.insert(*op, (*client, now));
            }
            EntryKind::Ok { op, .. } => {
                if let Some((client, invoked)) = self.open_writes.remove(op)
                    && let Some(server) = self.server_of(client, invoked)
                {
                    self.model.acknowledged(now, server, invoked);
                }
            }
            EntryKind::Fail { op, .. } | EntryKind::Info { op, .. } => {
                _ = self.open_writes.remove(op)
            }
            EntryKind::FinalReads | EntryKind::End => self.is_silent = true,
            _ => {}
        }
        self.take_events()
    }

    /// Notes that data has reached a host or, if there are no `bytes`, that `from` has connected to it.
    pub(crate) fn delivered(
        &mut self,
        now: SimTime,
        from: NodeId,
        to: Party,
        bytes: usize,
    ) -> Vec<DerivedEvent> {
        if let (Party::Node(to), 0) = (to, bytes) {
            self.topology.add_call(from, to);
            return vec![];
        }
        self.topology.add_data(from, to, bytes);
        match to {
            Party::Node(to) if to == from => {}
            Party::Node(to) if self.topology.is_stack() => {
                match [from, to].map(|node| self.topology.group(node)) {
                    [Some(_), None] => self.last_responder = Some((from, now)),
                    [own @ Some(_), other] if own == other => {
                        self.model.delivered(now, from, to, bytes);
                    }
                    _ => {}
                }
            }
            Party::Node(to) => self.model.delivered(now, from, to, bytes),
            Party::Client(client) => _ = self.responders.insert(client, from),
        }
        self.take_events()
    }

    /// Notes that a node has printed a line.
    pub(crate) fn printed(&mut self, now: SimTime, node: NodeId, line: &str) -> Vec<DerivedEvent> {
        if self
            .leader_line
            .as_ref()
            .is_some_and(|words| line.contains(words))
        {
            self.model.announced(now, node);
            // The same node may have won again.
            self.current = None;
        }
        self.take_events()
    }

    /// Returns the node that acknowledged the write which `client` began at the time `invoked`.
    fn server_of(&self, client: ClientId, invoked: SimTime) -> Option<NodeId> {
        if self.topology.is_stack() {
            return (self.last_responder.filter(|it| it.1 >= invoked)).map(|it| it.0);
        }
        let recorded = self
            .servers
            .get(&client)
            .filter(|node| **node != NodeId::NONE);
        recorded.or(self.responders.get(&client)).copied()
    }

    fn take_events(&mut self) -> Vec<DerivedEvent> {
        let before = std::mem::replace(&mut self.current, self.model.leader());
        let Some(leader) = self
            .current
            .filter(|id| before != Some(*id) && !self.is_silent)
        else {
            return vec![];
        };
        let subject = Some(Party::Node(leader));
        let event = |event, recorded| DerivedEvent {
            event,
            subject,
            recorded,
        };
        let mut events = vec![event(Event::LeaderInferred, true)];
        if self.latest.replace(leader).is_some_and(|id| id != leader) {
            events.push(event(Event::LeaderChanged, self.records_changes));
        }
        events
    }
}
