//! Selects the calls that a trigger counts. In a plan, such a filter is an [`Event`].

use super::{FileCall, NodeCall, Side, messages::MessageFilter};
use crate::{Event, EventKind, EventSubject, GroupRole, NodeId, assertions::quote};
use std::{
    collections::BTreeMap,
    fmt,
    sync::{Mutex, MutexGuard},
};

/// One side of a kind of call, such as `after-rename`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum CallPoint {
    /// One kind of change to the disk.
    File(Side, FileCall),
    /// Any change to the disk.
    Change(Side),
    /// A send to another node.
    Send(Side),
    /// A send to a client.
    Reply(Side),
    /// The end of any send while a file has unsynced data.
    UnsyncedSend,
    /// The end of a write that completes a line of a test program's standard output.
    Print,
    /// The report of an assertion or an event in a program's code.
    Reached,
    /// The end of the write that completes a request or a response.
    Sent,
}

impl CallPoint {
    /// Returns every point.
    pub fn all() -> impl Iterator<Item = CallPoint> {
        use CallPoint::*;
        let of_side = |side| {
            let files = FileCall::ALL.map(|call| File(side, call));
            files
                .into_iter()
                .chain([Change(side), Send(side), Reply(side)])
        };
        of_side(Side::Before).chain(of_side(Side::After)).chain([
            UnsyncedSend,
            Print,
            Reached,
            Sent,
        ])
    }

    /// Returns whether this side of `call` is of the point's kind, whatever the state of the disk.
    pub fn includes(self, side: Side, call: &NodeCall) -> bool {
        match (self, call) {
            (CallPoint::File(own, kind), NodeCall::File(call, _)) => own == side && kind == *call,
            (CallPoint::Change(own), NodeCall::File(..))
            | (CallPoint::Send(own), NodeCall::Send(_))
            | (CallPoint::Reply(own), NodeCall::Reply(_)) => own == side,
            (CallPoint::UnsyncedSend, NodeCall::Send(_) | NodeCall::Reply(_))
            | (CallPoint::Print, NodeCall::Print) => side == Side::After,
            (CallPoint::Reached, NodeCall::Reach(_))
            | (CallPoint::Sent, NodeCall::Message { .. }) => true,
            _ => false,
        }
    }
}

impl fmt::Display for CallPoint {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (side, call) = match *self {
            CallPoint::File(side, call) => (side, call.name()),
            CallPoint::Change(side) => (side, "change"),
            CallPoint::Send(side) => (side, "send"),
            CallPoint::Reply(side) => (side, "reply"),
            CallPoint::UnsyncedSend => (Side::After, "unsynced-send"),
            CallPoint::Print => (Side::After, "print"),
            CallPoint::Reached => return f.write_str("reached"),
            CallPoint::Sent => return f.write_str("sent"),
        };
        write!(f, "{}-{call}", side.name())
    }
}

/// A part of the life of a node's process.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Period {
    /// The time from a restart until the node serves again.
    Recovery,
    /// Any other time.
    Service,
}

/// The nodes whose calls count.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Callers {
    /// One node.
    Node(NodeId),
    /// The leader at the time of the call.
    Leader,
    /// All nodes but the leader, if there is one.
    Followers,
    /// The members that do not vote, each according to its own log.
    Learners,
    /// These nodes.
    Nodes(&'static [NodeId]),
    /// The nodes that have most recently got this name with `as`.
    Named(&'static str),
    /// The nodes that have a role in one replica group at the time of the call.
    InGroup(GroupRole),
}

impl Callers {
    /// Returns whether `node` is one of these nodes. No node counts as a learner, has a name, or
    /// has a role in a certain group.
    pub fn includes(self, node: NodeId, leader: impl FnOnce() -> Option<NodeId>) -> bool {
        match self {
            Callers::Node(own) => own == node,
            Callers::Leader => leader() == Some(node),
            Callers::Followers => leader() != Some(node),
            Callers::Nodes(all) => all.contains(&node),
            Callers::Learners | Callers::Named(_) | Callers::InGroup(_) => false,
        }
    }
}

impl fmt::Display for Callers {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Callers::Node(node) => node.fmt(f),
            Callers::Leader => f.write_str("leader"),
            Callers::Followers => f.write_str("followers"),
            Callers::Learners => f.write_str("learners"),
            Callers::Nodes(all) => {
                f.write_str(&Vec::from_iter(all.iter().map(NodeId::to_string)).join(" or "))
            }
            Callers::Named(name) => write!(f, "{{ as: {name} }}"),
            Callers::InGroup(role) => role.fmt(f),
        }
    }
}

/// The calls that a trigger counts. A condition that is `None` always holds.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct CallFilter {
    /// The kind of call.
    pub point: CallPoint,
    /// A pattern for the file that the call changes. For a send, it selects the files that are
    /// unsynced, or else that have changed since the previous send.
    pub path: Option<String>,
    /// For [`CallPoint::Reached`], the message of the assertion or the name of the event.
    pub message: Option<String>,
    /// The state of the calling node.
    pub during: Option<Period>,
    /// The calling nodes.
    pub on: Option<Callers>,
    /// For [`CallPoint::Send`], the receiving nodes. If empty, any node may receive.
    pub to: Vec<NodeId>,
    /// A kind of call and a pattern for its file. Only a process that has made such a call counts.
    pub follows: Option<(FileCall, String)>,
    /// For [`CallPoint::Sent`], the requests or responses.
    messages: Option<MessageFilter>,
    /// The role or the name of the receiving nodes, in place of `to`.
    receiving_role: Option<Callers>,
}

/// The filters that have become events, by name. Each is leaked once, because an event is `Copy`.
type Interned = BTreeMap<&'static str, &'static (EventKind, CallFilter)>;

fn interned() -> MutexGuard<'static, Interned> {
    static ALL: Mutex<Interned> = Mutex::new(BTreeMap::new());
    ALL.lock().expect("this mutex is never poisoned")
}

impl CallFilter {
    /// Selects every call at `point`.
    pub fn new(point: CallPoint) -> CallFilter {
        CallFilter {
            point,
            path: None,
            message: None,
            during: None,
            on: None,
            to: Vec::new(),
            follows: None,
            messages: None,
            receiving_role: None,
        }
    }

    /// Returns the requests or responses that [`CallPoint::Sent`] selects, if not all.
    pub fn messages(&self) -> Option<&MessageFilter> {
        self.messages.as_ref()
    }

    /// Sets the requests or responses that [`CallPoint::Sent`] selects.
    pub fn set_messages(&mut self, messages: Option<MessageFilter>) {
        self.messages = messages;
    }

    /// Returns the role or the name that selects the receiving nodes, if `to` does not list them.
    pub fn receiving_role(&self) -> Option<Callers> {
        self.receiving_role
    }

    /// Selects the receiving nodes.
    pub fn set_receivers(&mut self, receivers: Callers) {
        (self.to, self.receiving_role) = match receivers {
            Callers::Node(node) => (vec![node], None),
            Callers::Nodes(all) => (all.to_vec(), None),
            role => (vec![], Some(role)),
        };
    }

    /// Returns the event that represents this filter. Its name describes the whole filter.
    pub fn into_event(self) -> Event {
        let (name, mut all) = (self.to_string(), interned());
        if let Some((kind, _)) = all.get(name.as_str()).copied() {
            return Event::custom(kind);
        }
        let kind = EventKind {
            name: name.leak(),
            subject: Some(EventSubject::Node),
            about: "a node reached a call",
        };
        let entry: &'static _ = Box::leak(Box::new((kind, self)));
        all.insert(entry.0.name, entry);
        Event::custom(&entry.0)
    }

    /// Returns the filter that `event` represents, if any.
    pub fn of(event: Event) -> Option<&'static CallFilter> {
        let (kind, filter) = *interned().get(event.name())?;
        // A service may have an event of the same name.
        std::ptr::eq(kind.name, event.name()).then_some(filter)
    }
}

impl fmt::Display for CallFilter {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.point.fmt(f)?;
        if let Some(path) = &self.path {
            write!(f, " {path:?}")?;
        }
        if let Some(message) = &self.message {
            write!(f, " {}", quote(message))?;
        }
        if let Some(messages) = &self.messages {
            write!(f, " {messages}")?;
        }
        if let Some((call, path)) = &self.follows {
            write!(f, " following {} {path:?}", call.name())?;
        }
        if let Some(on) = self.on {
            write!(f, " on {on}")?;
        }
        for (index, node) in self.to.iter().enumerate() {
            write!(f, " {} {node}", if index == 0 { "to" } else { "or" })?;
        }
        if let Some(role) = self.receiving_role {
            write!(f, " to {role}")?;
        }
        f.write_str(match self.during {
            Some(Period::Recovery) => " during recovery",
            Some(Period::Service) => " during service",
            None => "",
        })
    }
}
