//! The event and the fault target with which scenarios can aim at the holder of a lock.

use crate::{
    request::Request,
    response::Response,
    spec::{Action, Returns},
};
use squall_history::{ClientId, EntryKind, Event, EventKind, EventSubject, OpId};
use squall_run::{EventInfo, HolderTarget, ServiceEvents};
use std::collections::BTreeMap;

const LOCK_ACQUIRED: Event = Event::custom(&EventKind {
    name: "lock-acquired",
    subject: Some(EventSubject::Client),
    about: "a client acquired a lock",
});

pub(crate) static EVENTS: &[EventInfo] = &[EventInfo {
    event: LOCK_ACQUIRED,
    never: |ops| {
        let mut requests = ops.iter().filter_map(|op| op.get::<Request>());
        let locks = requests.any(|request| request.operation().is_locking());
        (!locks).then_some("no workload uses locks")
    },
}];

pub(crate) static HOLDER: HolderTarget = HolderTarget {
    name: "lock-holder",
    about: "the client that most recently acquired a lock and has not begun to release it",
    comes: LOCK_ACQUIRED,
};

#[derive(Default)]
pub(crate) struct Detector {
    /// Each client's latest acquire.
    acquires: BTreeMap<ClientId, OpId>,
    holder: Option<ClientId>,
}

impl ServiceEvents for Detector {
    fn of(&mut self, what: &EntryKind, client: Option<ClientId>) -> Option<Event> {
        match what {
            EntryKind::Invoke { client, op, ask } => match ask.get::<Request>()?.operation() {
                it if it.returns == Returns::Grant => _ = self.acquires.insert(*client, *op),
                it if it.action == Action::Free => {
                    _ = self.holder.take_if(|holder| holder == client)
                }
                _ => {}
            },
            EntryKind::Ok { op, output, .. }
                if self.acquires.get(&client?) == Some(op)
                    && output.get::<Response>()?.is_granted() =>
            {
                self.holder = client;
                return Some(LOCK_ACQUIRED);
            }
            _ => {}
        }
        None
    }

    fn holder(&self) -> Option<ClientId> {
        self.holder
    }
}
