//! The events of nodes that are binaries. A node reports each as an [`Observation::Reached`] with
//! the event's name.

use squall_history::{ClientId, EntryKind, Event, EventKind, EventSubject, Observation};
use squall_run::{EventInfo, ServiceEvents};

pub(crate) const NODE_READY: Event = Event::custom(&EventKind {
    name: "node-ready",
    subject: Some(EventSubject::Node),
    about: "a node became ready to serve clients, after any boot",
});

pub(crate) const NODE_UPGRADED: Event = Event::custom(&EventKind {
    name: "node-upgraded",
    subject: Some(EventSubject::Node),
    about: "a node became ready with the `upgrade` binary of the system file",
});

pub(crate) const NODE_EXITED: Event = Event::custom(&EventKind {
    name: "node-exited",
    subject: Some(EventSubject::Node),
    about: "a node's program exited by itself, and the system file's `restart` starts it again",
});

/// The events that every system file has.
pub(crate) const ALL: &[EventInfo] = &[
    always_possible(NODE_READY),
    always_possible(NODE_UPGRADED),
    always_possible(NODE_EXITED),
];

pub(crate) const fn always_possible(event: Event) -> EventInfo {
    EventInfo {
        event,
        never: |_| None,
    }
}

/// Returns the built-in event with this name, or else creates a custom event, which is leaked.
pub(crate) fn declare(name: &str) -> Event {
    Event::from_name(name).unwrap_or_else(|| {
        Event::custom(Box::leak(Box::new(EventKind {
            name: name.to_string().leak(),
            subject: Some(EventSubject::Node),
            about: "a node printed a line that matches this event's pattern in the system file",
        })))
    })
}

/// Returns the observation with which a node reports the event called `name`.
pub(crate) fn observation(name: &str) -> Observation {
    let place = name.to_string();
    Observation::Reached { place }
}

/// Detects the events of the nodes, in addition to those of the client protocol.
pub(crate) struct Detector {
    pub(crate) of_nodes: Vec<Event>,
    pub(crate) of_protocol: Box<dyn ServiceEvents>,
}

impl ServiceEvents for Detector {
    fn of(&mut self, what: &EntryKind, client: Option<ClientId>) -> Option<Event> {
        match what {
            EntryKind::Node {
                saw: Observation::Reached { place },
                ..
            } => self
                .of_nodes
                .iter()
                .copied()
                .find(|event| event.name() == place),
            _ => self.of_protocol.of(what, client),
        }
    }

    fn holder(&self) -> Option<ClientId> {
        self.of_protocol.holder()
    }
}
