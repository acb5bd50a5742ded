//! The events of nodes that are binaries. A node reports each as an [`Observation::Reached`] with
//! the event's name.

use squall_history::{Event, EventKind, EventSubject, Observation};

/// A node became ready, after any boot.
pub const NODE_READY: Event = Event::custom(&EventKind {
    name: "node-ready",
    subject: Some(EventSubject::Node),
    about: "a node became ready to serve clients, after any boot",
});

/// A node became ready with the second binary.
pub const NODE_UPGRADED: Event = Event::custom(&EventKind {
    name: "node-upgraded",
    subject: Some(EventSubject::Node),
    about: "a node became ready with the `upgrade` binary of the system file",
});

/// A program exited by itself, and will be restarted.
pub const NODE_EXITED: Event = Event::custom(&EventKind {
    name: "node-exited",
    subject: Some(EventSubject::Node),
    about: "a node's program exited by itself, and the system file's `restart` starts it again",
});

/// A job exited with 0.
pub const JOB_COMPLETED: Event = Event::custom(&EventKind {
    name: "job-completed",
    subject: Some(EventSubject::Node),
    about: "the program of a job exited with 0",
});

/// A node of a cache lost its data.
pub const CACHE_EMPTIED: Event = Event::custom(&EventKind {
    name: "cache-emptied",
    subject: Some(EventSubject::Node),
    about: "a node of a cache lost its data, after a power loss or because it could not start",
});

/// The events that every system file has.
pub const ALL: [Event; 3] = [NODE_READY, NODE_UPGRADED, NODE_EXITED];

/// Returns the built-in event with this name, or else creates a custom event, which is leaked.
pub fn declare(name: &str) -> Event {
    Event::from_name(name).unwrap_or_else(|| {
        Event::custom(Box::leak(Box::new(EventKind {
            name: name.to_string().leak(),
            subject: Some(EventSubject::Node),
            about: "a node printed a line that matches this event's pattern in the system file",
        })))
    })
}

/// Returns the observation with which a node reports the event called `name`.
pub fn observation(name: &str) -> Observation {
    let place = name.to_string();
    Observation::Reached { place }
}
