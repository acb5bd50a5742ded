//! The entries of a history.

use crate::{
    ClientId, Effect, Event, NodeId, Notice, Observation, Op, OpId, OpRequest, Output, Party,
    Payload, SimTime, StreamEvent,
};
use serde::{Deserialize, Serialize};

/// The end of the period in which availability is required.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum AvailableUntil {
    /// The period ends at the heal, when all faults end.
    Heal,
    /// The period ends when the final reads start.
    FinalReads,
}

/// A limit on the occurrences of an event in a period of a run.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct EventLimit {
    /// The event.
    pub event: Event,
    /// The start of the period.
    pub from: SimTime,
    /// The end of the period, which is exclusive, or `None` if it lasts until the run ends.
    pub until: Option<SimTime>,
    /// The number of occurrences that are allowed in the period.
    pub at_most: u32,
}

impl EventLimit {
    /// Returns whether the time `at` is in the period.
    pub fn covers(&self, at: SimTime) -> bool {
        self.from <= at && self.until.is_none_or(|until| at < until)
    }
}

/// The content of a history entry.
///
/// `O`, `A` and `H` are the types of requests, responses and stream events. They default to `Op`,
/// `Output` and `StreamEvent`, which can hold the values of any service.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum EntryKind<O = Op, A = Output, H = StreamEvent> {
    /// A client invoked an operation.
    Invoke {
        /// The invoking client.
        client: ClientId,
        /// The id of the operation.
        op: OpId,
        /// The request.
        ask: O,
    },
    /// A client chose the node to which it sends its current and later operations. Not all clients
    /// record this entry.
    Asks {
        /// The client.
        client: ClientId,
        /// The node that now receives the client's requests, or [`NodeId::NONE`] if the client may
        /// not have used the node that it was last directed to.
        node: NodeId,
    },
    /// An operation succeeded.
    Ok {
        /// The id of the operation.
        op: OpId,
        /// The response.
        output: A,
        /// The operation's position in the service's total order of changes, such as an etcd
        /// revision, if there is such an order.
        #[serde(default, rename = "revision", skip_serializing_if = "Option::is_none")]
        position: Option<u64>,
    },
    /// A client received a message during a streaming operation.
    Heard {
        /// The id of the operation.
        op: OpId,
        /// The received message.
        heard: H,
    },
    /// An operation failed, and certainly had no effect.
    Fail {
        /// The id of the operation.
        op: OpId,
        /// A stable code for the cause, such as `no-space`. It may be empty in old histories.
        #[serde(default, skip_serializing_if = "str::is_empty")]
        code: Box<str>,
        /// The error message.
        why: String,
    },
    /// An operation ended with an unknown outcome. It may have taken effect, or may still do so.
    Info {
        /// The id of the operation.
        op: OpId,
        /// The error message.
        why: String,
    },
    /// A fault changed the simulation. Checkers never see these entries. The effect is boxed
    /// because it is large and rare.
    Effect(Box<Effect>),
    /// A named event occurred.
    Event {
        /// The event.
        event: Event,
        /// The node that the event concerns, if any.
        node: Option<NodeId>,
    },
    /// The simulation recorded a fact about a node, such as a boot or a change of role.
    Node {
        /// The observed node.
        node: NodeId,
        /// The observation.
        saw: Observation,
    },
    /// The scenario's availability requirement: after the first successful operation, no more than
    /// `max_gap` may pass between one success and the next.
    Available {
        /// The longest allowed gap, in nanoseconds.
        max_gap: u64,
        /// The end of the period that the requirement covers.
        until: AvailableUntil,
    },
    /// All faults have ended, and the system must now recover.
    Healed {
        /// The time allowed after this entry for every client to be served again, in nanoseconds.
        within: u64,
        /// The cluster members that are running once all faults have ended.
        nodes: Vec<NodeId>,
    },
    /// The system has recovered from the faults and has served every client. From now until the
    /// final reads, each operation must complete within the time `within`.
    Calm {
        /// The longest time that an operation may take, in nanoseconds.
        within: u64,
    },
    /// The start of the final reads, which read each key that the workloads used.
    FinalReads,
    /// The run completed normally. A history without this entry is truncated.
    End,
    /// An item of the scenario's `never` section. These entries are recorded at time 0.
    Never(EventLimit),
    /// A fact about a program or about the whole run.
    Notice(Box<Notice>),
}

/// A timestamped entry of a history.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Entry<O = Op, A = Output, H = StreamEvent> {
    /// The virtual time of the entry. It never decreases within a history.
    pub t: SimTime,
    /// The content of the entry.
    pub what: EntryKind<O, A, H>,
}

impl From<Notice> for EntryKind {
    fn from(mut notice: Notice) -> EntryKind {
        if let Notice::Incident { host, incident } = &mut notice {
            incident.client = match host {
                Party::Client(client) => Some(*client),
                Party::Node(_) => None,
            };
        }
        EntryKind::Notice(Box::new(notice))
    }
}

impl<O, A, H> EntryKind<O, A, H> {
    /// Returns the notice, if this entry is one.
    #[inline]
    pub fn notice(&self) -> Option<&Notice> {
        match self {
            EntryKind::Notice(notice) => Some(notice),
            _ => None,
        }
    }

    /// Converts the entry's request, response or stream event with the given functions. Returns
    /// `None` if the conversion fails.
    fn map<P, B, I>(
        self,
        map_request: impl FnOnce(O) -> Option<P>,
        map_response: impl FnOnce(A) -> Option<B>,
        map_event: impl FnOnce(H) -> Option<I>,
    ) -> Option<EntryKind<P, B, I>> {
        Some(match self {
            EntryKind::Invoke {
                client,
                op,
                ask: request,
            } => EntryKind::Invoke {
                client,
                op,
                ask: map_request(request)?,
            },
            EntryKind::Asks { client, node } => EntryKind::Asks { client, node },
            EntryKind::Ok {
                op,
                output,
                position,
            } => EntryKind::Ok {
                op,
                output: map_response(output)?,
                position,
            },
            EntryKind::Heard { op, heard } => EntryKind::Heard {
                op,
                heard: map_event(heard)?,
            },
            EntryKind::Fail { op, code, why } => EntryKind::Fail { op, code, why },
            EntryKind::Info { op, why } => EntryKind::Info { op, why },
            EntryKind::Effect(effect) => EntryKind::Effect(effect),
            EntryKind::Event { event, node } => EntryKind::Event { event, node },
            EntryKind::Node {
                node,
                saw: observation,
            } => EntryKind::Node {
                node,
                saw: observation,
            },
            EntryKind::Available { max_gap, until } => EntryKind::Available { max_gap, until },
            EntryKind::Healed { within, nodes } => EntryKind::Healed { within, nodes },
            EntryKind::Calm { within } => EntryKind::Calm { within },
            EntryKind::FinalReads => EntryKind::FinalReads,
            EntryKind::End => EntryKind::End,
            EntryKind::Never(limit) => EntryKind::Never(limit),
            EntryKind::Notice(notice) => EntryKind::Notice(notice),
        })
    }
}

impl<O: OpRequest, A: Payload, H: Payload> Entry<O, A, H> {
    /// Erases the service-specific types of this entry.
    pub fn untyped(self) -> Entry {
        let what = self.what.map(
            |request| Some(Op::new(request)),
            |response| Some(Output::new(response)),
            |event| Some(StreamEvent::new(event)),
        );
        Entry {
            t: self.t,
            what: what.expect("converting an entry to its untyped form must succeed"),
        }
    }
}

impl Entry {
    /// Converts this type-erased entry back to one with request type `O`, response type `A` and
    /// stream event type `H`. Returns `None` if the entry holds a value of another type.
    pub fn typed<O: OpRequest + Clone, A: Payload + Clone, H: Payload + Clone>(
        &self,
    ) -> Option<Entry<O, A, H>> {
        let what = self.what.clone().map(
            |request| request.get().cloned(),
            |response| response.get().cloned(),
            |event| event.get().cloned(),
        );
        Some(Entry {
            t: self.t,
            what: what?,
        })
    }
}

/// The ordered record of a run.
pub type History = Vec<Entry>;

// The history dominates a run's memory use, and every entry is as big as the largest variant. Box
// any variant that is large and rare.
const _: () = assert!(size_of::<Entry>() <= 64);
