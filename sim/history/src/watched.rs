//! Events that a run derives only if its plan names them, so that they cost other runs nothing.

use crate::{Event, EventKind, EventSubject, calls::Callers, event::MEMBER_PROMOTED};
use std::{
    collections::BTreeMap,
    sync::{Mutex, MutexGuard},
};

macro_rules! of_node {
    ($($constant:ident = $name:literal, $about:literal;)*) => {
        $(
            #[doc = $about]
            pub const $constant: Event = Event::custom(&EventKind {
                name: $name,
                subject: Some(EventSubject::Node),
                about: $about,
            });
        )*

        /// The events that are derived on demand. No swarm waits for them.
        pub const WATCHED_EVENTS: &[Event] = &[$($constant),*];
    };
}

of_node! {
    LEADER_ELECTED = "leader-elected",
        "a node won an election, which may be the first, or the same node's again";
    LEADER_DEPOSED = "leader-deposed", "a leader learned that its term has ended";
    VOTE_GRANTED = "vote-granted", "a node stored a vote for another node";
    ENTRY_APPENDED = "entry-appended", "a node added entries to its log, before their sync";
    ENTRY_COMMITTED = "entry-committed", "a node advanced its commit index";
}

/// The last step of a plan has fired, and none has timed out.
pub const STEPS_COMPLETED: Event = Event::custom(&EventKind {
    name: "steps-completed",
    subject: None,
    about: "the last step fired, and no step has timed out",
});

/// Returns the service-independent events that a scenario can name.
pub fn general_events() -> impl Iterator<Item = Event> {
    let watched = WATCHED_EVENTS.iter().copied();
    let all = Event::ALL.iter().copied().chain([MEMBER_PROMOTED]);
    all.chain(watched).chain([STEPS_COMPLETED])
}

/// The occurrences of an event that concern certain nodes. In a plan, this is itself an [`Event`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct NodeEvent {
    /// An event whose subject is a node.
    pub event: Event,
    /// The nodes, by their role just after the event.
    pub on: Callers,
}

/// Those that have become events, by name. Each is leaked once, because an event is `Copy`.
fn interned() -> MutexGuard<'static, BTreeMap<&'static str, (&'static EventKind, NodeEvent)>> {
    static ALL: Mutex<BTreeMap<&str, (&EventKind, NodeEvent)>> = Mutex::new(BTreeMap::new());
    ALL.lock().expect("this mutex is never poisoned")
}

impl NodeEvent {
    /// Returns the event that represents these occurrences, such as `vote-granted on learners`.
    pub fn into_event(self) -> Event {
        let (name, mut all) = (format!("{} on {}", self.event.name(), self.on), interned());
        if let Some((kind, _)) = all.get(name.as_str()) {
            return Event::custom(kind);
        }
        let kind: &'static EventKind = Box::leak(Box::new(EventKind {
            name: name.leak(),
            subject: Some(EventSubject::Node),
            about: self.event.about(),
        }));
        all.insert(kind.name, (kind, self));
        Event::custom(kind)
    }

    /// Returns the occurrences that `event` represents, if it is limited to certain nodes.
    pub fn of(event: Event) -> Option<NodeEvent> {
        matches!(event, Event::Own(_)).then(|| Some(interned().get(event.name())?.1))?
    }

    /// Returns `event` without its limit to certain nodes.
    pub fn base(event: Event) -> Event {
        NodeEvent::of(event).map_or(event, |it| it.event)
    }
}
