//! Finds nodes that are ready but serve nothing.
//!
//! Clients avoid such a node, so no checker would notice it. A standby serves nothing either, so a
//! node is reported only on evidence that it is not one. Only writes that an exam will read are recorded.

use crate::{
    clients::driver::Driver,
    context::RunContext,
    hosting::Hosting,
    membership::Membership,
    pack::{Client, ClientContext, Pack, StreamSink},
    recovery::{
        servers::{Servers, interchangeable_nodes, repeated_operations},
        timeouts,
    },
    thresholds::{PROBE_OVERTIME, PROBE_REQUESTS_MAX, PROBE_ROUND_REQUESTS},
};
use squall_history::{EntryKind, Event, NodeId, Op, Outcome, SimTime};
use squall_judge::{NEVER_READY, NEVER_RESPONDED, NOT_PROBED, NOT_REJOINED};
use squall_machine::{Declined, Process, SimEnv, SimNet};
use std::{collections::BTreeMap, sync::Arc, time::Duration};
use tokio::sync::oneshot;

/// The first pause between two rounds of requests. It doubles, since each round starts a client.
const PAUSE: Duration = Duration::from_millis(500);

/// The reaction of a node to a round of requests, from worst to best.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Reaction {
    /// The client hung or ended.
    Unknown,
    /// The client failed without contacting the node.
    NotContacted,
    /// The node sent no byte, and left the connection open.
    Mute,
    /// The node refused or closed the connection.
    Closed,
    /// The node responded, but the request failed.
    Rejected,
    /// The request succeeded without a response from the node.
    Bypassed,
    /// The request succeeded, and the client did not even contact the node.
    Avoided,
    /// The node responded, perhaps with a redirect, and the request with this index succeeded.
    Served(usize),
}

struct Probe<'a> {
    context: &'a RunContext,
    membership: &'a Membership,
    pack: &'a Arc<dyn Pack>,
    driver: &'a Driver<SimEnv>,
    nodes: Vec<NodeId>,
    servers: Servers,
    requests: Vec<Op>,
    /// The latest reaction of each node that has been tested.
    reactions: BTreeMap<NodeId, Reaction>,
}

/// Tests each ready node that has served nothing since the heal, and records those that should
/// serve but do not by `deadline`.
pub(crate) async fn probe_nodes(
    context: &RunContext,
    membership: &Membership,
    pack: &Arc<dyn Pack>,
    driver: &Driver<SimEnv>,
    deadline: SimTime,
) {
    // A query for the final state has already tested each node.
    if !Hosting::of(&**pack).needs_probes || membership.has_queries() || !driver.has_recovered() {
        return;
    }
    let nodes = ready_nodes(context, membership);
    let servers = context.recorder.inspect(Servers::of);
    let mut silent = nodes.clone();
    silent.retain(|node| !servers.since_heal.contains(node));
    if silent.is_empty() || nodes.len() < 2 {
        return;
    }
    let probe = Probe {
        context,
        membership,
        pack,
        driver,
        nodes,
        requests: requests(context, driver, !servers.report_state),
        servers,
        reactions: BTreeMap::new(),
    };
    if !probe.requests.is_empty() {
        probe.run(silent, deadline).await;
    }
}

/// Returns the initial nodes that clients may contact, and those that a command has added, unless
/// they are exempt or have already been reported.
fn ready_nodes(context: &RunContext, membership: &Membership) -> Vec<NodeId> {
    let (contacts, members) = (membership.contacts(), membership.members());
    let mut nodes = if context.plan.profile().has_member_commands() {
        members.clone()
    } else {
        membership.founders()
    };
    nodes.retain(|&id| {
        let is_report = |what: &EntryKind| {
            matches!(what, EntryKind::Event { event, node }
                if *node == Some(id) && [NEVER_READY, NOT_REJOINED].contains(event))
        };
        contacts.contains_key(&id)
            && members.contains(&id)
            && context.machine.is_running(context.machine.node(id))
            && !membership.is_starting(id)
            && !context.recorder.is_damaged(id)
            && !context.recorder.has_recorded(is_report)
            && !membership.state(id).is_leaving
    });
    nodes
}

/// Returns reads if there are any. Otherwise, if `may_write`, returns operations such as a dequeue.
fn requests(context: &RunContext, driver: &Driver<SimEnv>, may_write: bool) -> Vec<Op> {
    let mut requests = driver.final_read_plan(Duration::ZERO).reads;
    if requests.is_empty() {
        requests = context.recorder.inspect(repeated_operations);
    }
    if !may_write || requests.iter().any(|op| !op.may_write()) {
        requests.retain(|op| !op.may_write());
    }
    requests.truncate(PROBE_REQUESTS_MAX);
    requests
}

impl Probe<'_> {
    async fn run(mut self, mut suspects: Vec<NodeId>, deadline: SimTime) {
        let context = self.context;
        for round in 0.. {
            let has_tried_all = (round + 1) * PROBE_ROUND_REQUESTS >= self.requests.len();
            let is_last = has_tried_all && context.now() >= deadline;
            if is_last {
                // The roles of the other nodes may have changed meanwhile.
                self.reactions.clear();
            }
            suspects = self.round(suspects).await;
            if suspects.is_empty() || is_last {
                break;
            }
            let tried = PROBE_ROUND_REQUESTS % self.requests.len();
            self.requests.rotate_left(tried);
            let next = context.now() + PAUSE * (1 << round.min(8));
            let end = next.min(deadline).max(context.now());
            context.machine.sleep_until(end).await;
        }
        for node in suspects {
            context.note_stuck();
            let (event, node) = (self.event(node), Some(node));
            context.record(EntryKind::Event { event, node });
        }
        context
            .machine
            .end_process(context.machine.client_host(1), false);
    }

    /// Tests the `suspects`, and returns those that remain.
    async fn round(&mut self, suspects: Vec<NodeId>) -> Vec<NodeId> {
        for &node in &suspects {
            self.test(node).await;
            // A client that chooses its own node cannot test any.
            if self.reactions[&node] == Reaction::Avoided {
                return vec![];
            }
        }
        let mut remaining = Vec::new();
        for node in suspects {
            if self.is_suspect(node).await {
                remaining.push(node);
            } else if self.reactions[&node] == Reaction::Mute && self.servers.ever.len() < 2 {
                let (event, node) = (NEVER_RESPONDED, Some(node));
                self.context.record(EntryKind::Event { event, node });
            }
        }
        remaining
    }

    async fn is_suspect(&mut self, node: NodeId) -> bool {
        let machine = &self.context.machine;
        let process = machine.process(machine.node(node));
        let follows_peer = process.is_some_and(|it| it.has_read_from_peer(self.servers.healed));
        let may_be_witness =
            !Hosting::of(&**self.pack).declares_witnesses && !self.servers.ever.contains(&node);
        let (others, reaction) = match self.reactions[&node] {
            Reaction::Unknown => return true,
            Reaction::NotContacted
            | Reaction::Bypassed
            | Reaction::Avoided
            | Reaction::Served(_) => {
                return false;
            }
            Reaction::Mute if !follows_peer => (1, Reaction::Bypassed),
            Reaction::Mute if self.standbys_respond() => (1, Reaction::Bypassed),
            _ if machine.declined(node) == Some(Declined::Redirected) => (1, Reaction::Bypassed),
            _ if may_be_witness => return false,
            _ if self
                .context
                .recorder
                .inspect(interchangeable_nodes)
                .contains(&node) =>
            {
                (1, Reaction::Bypassed)
            }
            // If standbys ignored clients by design, only the primary would respond.
            Reaction::Mute => (2, Reaction::Rejected),
            Reaction::Closed | Reaction::Rejected => (2, Reaction::Served(0)),
        };
        self.enough_react(others, reaction).await
    }

    /// Returns whether a node that has never served has responded to a client.
    fn standbys_respond(&self) -> bool {
        let mut standbys = self
            .nodes
            .iter()
            .filter(|it| !self.servers.ever.contains(it));
        standbys.any(|node| self.context.machine.declined(*node).is_some())
    }

    /// Counts the nodes that react at least as well as `wanted`. If they must serve, it must be the
    /// same request, since they may otherwise be different shards.
    fn count(&self, wanted: Reaction) -> usize {
        let all = || self.reactions.values().filter(|it| **it >= wanted);
        match wanted {
            Reaction::Served(_) => all()
                .map(|a| all().filter(|b| a == *b).count())
                .fold(0, usize::max),
            _ => all().count(),
        }
    }

    /// Returns whether `count` nodes react at least as well as `wanted`. Tests as few as it can.
    async fn enough_react(&mut self, count: usize, wanted: Reaction) -> bool {
        loop {
            let found = self.count(wanted);
            let mut untested = self.nodes.clone();
            untested.retain(|node| !self.reactions.contains_key(node));
            if found >= count || found + untested.len() < count {
                return found >= count;
            }
            self.test(untested[0]).await;
        }
    }

    fn event(&self, node: NodeId) -> Event {
        let declined = self.context.machine.declined(node);
        match self.reactions[&node] {
            Reaction::Unknown => NOT_PROBED,
            _ if self.servers.ever.contains(&node) => NOT_REJOINED,
            Reaction::Mute if declined.is_some() => NOT_REJOINED,
            _ if declined == Some(Declined::Redirected) => NOT_REJOINED,
            _ => NEVER_READY,
        }
    }

    /// Sends the next requests to `node` from a new process of c1, and stores the reaction.
    async fn test(&mut self, node: NodeId) {
        let (machine, pack) = (&self.context.machine, self.pack.clone());
        let members = [(node, self.membership.hosts()[&node])].into();
        let op_timeout = timeouts::healed_clients(&self.context.plan).timeout;
        let requests = Vec::from_iter(
            self.requests
                .iter()
                .cycle()
                .take(PROBE_ROUND_REQUESTS)
                .cloned(),
        );
        let allowed: Duration = requests
            .iter()
            .map(|op| op_timeout + op.max_duration())
            .sum();
        let (params, driver) = (self.context.plan.params().clone(), self.driver.clone());
        let (host, (sender, receiver)) = (machine.client_host(1), oneshot::channel());
        machine.end_process(host, false);
        machine.boot(host, move |_| async move {
            let client = ClientContext {
                params: params.clone(),
                members,
                net: SimNet::current(),
                op_timeout,
                retries: Some(0),
                ordinal: 1,
                sink: StreamSink::new(drop),
            };
            let client = pack.client(client);
            _ = sender.send(reaction(&driver, client, node, requests).await);
            Ok(())
        });
        let reaction = tokio::select! {
            biased;
            reaction = receiver => reaction.unwrap_or(Reaction::Unknown),
            () = self.context.sleep(allowed + PROBE_OVERTIME) => Reaction::Unknown,
        };
        self.reactions.insert(node, reaction);
    }
}

/// Sends `requests` until one succeeds, and classifies the traffic with `node`.
async fn reaction(
    driver: &Driver<SimEnv>,
    mut client: Box<dyn Client>,
    node: NodeId,
    requests: Vec<Op>,
) -> Reaction {
    let process = Process::running().expect("a client runs in a simulated process");
    process.take_contacts();
    let mut served = None;
    for (index, request) in requests.iter().enumerate() {
        if let Outcome::Ok(_) = driver.send_late(&mut *client, request).await {
            served = Some(index);
            break;
        }
    }
    let responses = process.responses().remove(&node).unwrap_or_default();
    match (served, responses.reads > 0) {
        (Some(index), true) => Reaction::Served(index),
        (Some(_), false) if responses.requests == 0 => Reaction::Avoided,
        (Some(_), false) => Reaction::Bypassed,
        (None, true) => Reaction::Rejected,
        _ if responses.refusals + responses.breaks > 0 => Reaction::Closed,
        _ if responses.requests > 0 => Reaction::Mute,
        _ => Reaction::NotContacted,
    }
}
