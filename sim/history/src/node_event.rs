//! Events that are limited to certain nodes, such as `vote-granted on learners`.

use crate::{Event, EventKind, EventSubject, calls::Callers};
use std::{
    collections::BTreeMap,
    sync::{Mutex, MutexGuard},
};

/// The occurrences of an event that concern certain nodes. In a plan, this is itself an [`Event`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct NodeEvent {
    /// An event whose subject is a node, or an acknowledgement, which concerns the node that gave it.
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
