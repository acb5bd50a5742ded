//! Finds the operations that have put a required or forbidden acknowledgement to the test.
//!
//! The absence of an acknowledgement says nothing about the service if no client has tried to get one.
//! A client that waits for an earlier operation cannot try, but that must not excuse an outage. So the
//! time for which clients have waited is evidence too.

use crate::context::RunContext;
use squall_history::{
    ClientId, Entry, EntryKind, Event, EventLimit, NodeEvent, NodeId, OpId, SimTime, calls::Callers,
};
use std::{collections::BTreeMap, time::Duration};

/// The most operations that the witness of a miss has.
const WITNESS_MAX: usize = 3;

const UNATTRIBUTED: &str = "an operation succeeded at an unknown node. Remove `on`";

struct Operation {
    id: OpId,
    client: ClientId,
    is_read: bool,
    may_write: bool,
    invoked: SimTime,
    /// This is `SimTime::MAX` while it is pending.
    ended: SimTime,
    has_succeeded: bool,
    /// The nodes that it was directed at, in order.
    nodes: Vec<NodeId>,
}

/// What became of an operation at the nodes that an event selects.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Fate {
    Served,
    /// It has succeeded at an unknown node, which may be among them.
    Unattributed,
    /// It has ended without an acknowledgement from them.
    Failed,
    Pending,
    /// It was not directed at them.
    Elsewhere,
}

/// The operations that can get an acknowledgement.
#[derive(Clone, Copy)]
struct Selection<'r> {
    context: &'r RunContext,
    base: Event,
    on: Option<Callers>,
}

impl<'r> Selection<'r> {
    fn of(context: &'r RunContext, event: Event) -> Selection<'r> {
        Selection {
            context,
            base: NodeEvent::base(event),
            on: NodeEvent::of(event).map(|selected| selected.on),
        }
    }

    fn has_kind(self, operation: &Operation) -> bool {
        match self.base {
            Event::SendAcknowledged => self.context.recorder.was_sent(operation.id),
            Event::ReadAcknowledged => operation.is_read,
            _ => operation.may_write,
        }
    }

    fn fate(self, operation: &Operation) -> Fate {
        let is_selected = |node: &NodeId| {
            let is_among = |on| self.context.recorder.is_among(on, *node);
            *node != NodeId::NONE && self.on.is_some_and(is_among)
        };
        let server = operation.nodes.last().filter(|node| **node != NodeId::NONE);
        if operation.has_succeeded && (self.on.is_none() || server.is_some_and(is_selected)) {
            Fate::Served
        } else if operation.has_succeeded && server.is_none() {
            Fate::Unattributed
        } else if self.on.is_some() && !operation.nodes.iter().any(is_selected) {
            Fate::Elsewhere
        } else if operation.ended == SimTime::MAX {
            Fate::Pending
        } else {
            Fate::Failed
        }
    }

    /// Returns the reason why `operations` could not have violated a prohibition.
    fn why_untried<'o>(self, operations: impl Iterator<Item = &'o Operation>) -> Option<String> {
        let mut was_tried = false;
        for operation in operations.filter(|operation| self.has_kind(operation)) {
            match self.fate(operation) {
                Fate::Unattributed => return Some(UNATTRIBUTED.to_string()),
                Fate::Served | Fate::Failed | Fate::Pending => was_tried = true,
                Fate::Elsewhere => {}
            }
        }
        (!was_tried).then(|| self.too_few_attempts())
    }

    fn too_few_attempts(self) -> String {
        let advice = match self.base {
            Event::SendAcknowledged => "Put a `send` directly before it",
            _ => "Shorten `think`, or put a `send` before it",
        };
        let name = self.base.name();
        format!("too few operations could have caused `{name}`. {advice}")
    }
}

/// What the absence of a required acknowledgement shows.
pub(super) enum Absence {
    /// The service has failed to serve these operations.
    Unserved(Vec<OpId>),
    /// The service was serving, but no client tried the right operation in time. This has the reason.
    Untried(String),
    /// The service may have been down, but no client would have noticed. This has the reason.
    Unexplained(String),
}

/// The operations of a run before its final reads. Each entry of the history is read only once.
#[derive(Default)]
pub(crate) struct Attempts {
    /// The number of entries that have been read.
    position: usize,
    servers: BTreeMap<ClientId, NodeId>,
    latest: BTreeMap<ClientId, OpId>,
    open: BTreeMap<OpId, Operation>,
    /// The others, in the order of their ends.
    ended: Vec<Operation>,
}

impl Attempts {
    fn catch_up(&mut self, context: &RunContext) {
        context.recorder.inspect(|history| {
            let unread = history[self.position..].iter();
            for entry in unread.take_while(|entry| !matches!(entry.what, EntryKind::FinalReads)) {
                self.observe(entry);
                self.position += 1;
            }
        });
    }

    fn observe(&mut self, entry: &Entry) {
        match &entry.what {
            EntryKind::Invoke { client, op, ask } => {
                let operation = Operation {
                    id: *op,
                    client: *client,
                    is_read: ask.is_plain_read(),
                    may_write: ask.may_write(),
                    invoked: entry.t,
                    ended: SimTime::MAX,
                    has_succeeded: false,
                    nodes: Vec::from_iter(self.servers.get(client).copied()),
                };
                self.latest.insert(*client, *op);
                self.open.insert(*op, operation);
            }
            EntryKind::Asks { client, node } => {
                self.servers.insert(*client, *node);
                let latest = self.latest.get(client);
                if let Some(operation) = latest.and_then(|op| self.open.get_mut(op)) {
                    // A client names the node of its first attempt only after the invocation.
                    if operation.invoked == entry.t && *node != NodeId::NONE {
                        operation.nodes.clear();
                    }
                    operation.nodes.push(*node);
                }
            }
            EntryKind::Ok { op, .. } | EntryKind::Fail { op, .. } | EntryKind::Info { op, .. } => {
                let ended = self.open.remove(op).map(|operation| Operation {
                    ended: entry.t,
                    has_succeeded: matches!(entry.what, EntryKind::Ok { .. }),
                    ..operation
                });
                self.ended.extend(ended);
            }
            _ => {}
        }
    }

    /// Returns the operations that had not ended by the time `since`.
    fn after(&self, since: SimTime) -> impl Iterator<Item = &Operation> {
        let first = (self.ended).partition_point(|operation| operation.ended <= since);
        self.ended[first..].iter().chain(self.open.values())
    }

    /// Returns the reason why no operation since the time `since` could have got the acknowledgement
    /// `event`, which a step has forbidden.
    pub(super) fn why_untried(
        &mut self,
        context: &RunContext,
        event: Event,
        since: SimTime,
    ) -> Option<String> {
        self.catch_up(context);
        let operations = self.after(since);
        let counted = operations.filter(|operation| operation.invoked >= since);
        Selection::of(context, event).why_untried(counted)
    }

    /// Like [`Attempts::why_untried`], for an item of the `never` section at the end of the run.
    pub(crate) fn why_limit_untried(
        &mut self,
        context: &RunContext,
        limit: &EventLimit,
    ) -> Option<String> {
        self.catch_up(context);
        let mut selection = Selection::of(context, limit.event);
        // Other nodes may have had a role at the time.
        (selection.on).take_if(|on| !matches!(on, Callers::Node(_) | Callers::Nodes(_)));
        let is_early =
            |operation: &&Operation| limit.until.is_none_or(|end| operation.invoked < end);
        selection.why_untried(self.after(limit.from).filter(is_early))
    }

    /// Explains why the acknowledgement `event` has not come from the time `since` until now.
    pub(super) fn explain_absence(
        &mut self,
        context: &RunContext,
        event: Event,
        since: SimTime,
    ) -> Absence {
        self.catch_up(context);
        let (selection, now) = (Selection::of(context, event), context.now());
        let half = now.since(since) / 2;
        let middle = since + half;
        let with_fate = |operation| (operation, selection.fate(operation));
        let all = Vec::from_iter(self.after(since).map(with_fate));
        let mut wanted = all.clone();
        wanted.retain(|(operation, _)| selection.has_kind(operation));
        let counted = || (wanted.iter()).filter(|(operation, _)| operation.invoked >= since);
        if counted().any(|(_, fate)| *fate == Fate::Unattributed) {
            return Absence::Unexplained(UNATTRIBUTED.to_string());
        }
        // The service has had too little time for an operation that began shortly before the deadline.
        let unserved = counted().filter(|(operation, fate)| {
            *fate == Fate::Failed || (*fate == Fate::Pending && operation.invoked <= middle)
        });
        let mut witness = Vec::from_iter(unserved.map(|(operation, _)| operation.id));
        let has_late_success = |operations: &[(&Operation, Fate)]| {
            operations.iter().any(|(operation, fate)| {
                matches!(fate, Fate::Served | Fate::Unattributed) && operation.ended > middle
            })
        };
        for operations in [&wanted, &all] {
            if witness.is_empty() && !has_late_success(operations) {
                witness = long_waits(operations, since..now, half);
            }
        }
        witness.truncate(WITNESS_MAX);
        if !witness.is_empty() {
            Absence::Unserved(witness)
        } else if has_late_success(&all) {
            Absence::Untried(selection.too_few_attempts())
        } else {
            Absence::Unexplained(selection.too_few_attempts())
        }
    }
}

/// Returns the unserved reads and writes of each client that has waited for them for at least `least`
/// of the `period`.
fn long_waits(
    operations: &[(&Operation, Fate)],
    period: std::ops::Range<SimTime>,
    least: Duration,
) -> Vec<OpId> {
    let mut waits = BTreeMap::<ClientId, (Duration, Vec<OpId>)>::new();
    for (operation, fate) in operations {
        // Other operations, such as a stream of events, are meant to last.
        let is_request = operation.is_read || operation.may_write;
        if is_request && matches!(fate, Fate::Failed | Fate::Pending) {
            let (waited, ids) = waits.entry(operation.client).or_default();
            let start = operation.invoked.max(period.start);
            *waited += operation.ended.min(period.end).since(start);
            ids.push(operation.id);
        }
    }
    let long = waits.into_values().filter(|(waited, _)| *waited >= least);
    long.flat_map(|(_, ids)| ids).collect()
}
