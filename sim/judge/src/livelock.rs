//! The event and the words for a wait that busy nodes have ended.

use squall_history::{Event, EventKind};

/// The end of the summary of a violation whose wait was cut short.
pub(crate) const LIVELOCK: &str = ". The nodes stayed busy without progress, as in a livelock, so the wait ended early. If they are \
    busy by design while they recover, state `liveness.within`";

/// The event with which a service loses the rest of its time to recover.
pub const BUSY_WITHOUT_PROGRESS: Event = Event::custom(&EventKind {
    name: "busy-without-progress",
    subject: None,
    about: "the nodes stayed far busier than when they served their clients, but did not recover",
});
