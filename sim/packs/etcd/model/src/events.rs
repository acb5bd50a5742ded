//! Events specific to an etcd-style service, in addition to the events that every system has.

use crate::ops::{
    LEASE_NOT_FOUND, LeaseOutput, Op, Output, StreamEvent, WaitQueueOp, WaitQueueOutput,
    call::{Call, WatchMessage, WatchRequest},
};
use squall_collections::LookupSet;
use squall_history::{ClientId, Event, EventKind, EventSubject, OpId};
use squall_scenario::{EventInfo, HolderTarget};

macro_rules! events {
    ($($name:ident = $word:literal, $subject:expr, $about:literal, $never:expr;)*) => {
        $(
            #[doc = $about]
            pub const $name: Event =
                Event::custom(&EventKind { name: $word, subject: $subject, about: $about });
        )*

        pub(crate) const ALL: &[EventInfo] = &[$(EventInfo { event: $name, never: $never },)*];
    };
}

// Columns: the constant, the event's name, its subject, its description, and a function that
// returns the reason if the given workload operations can never cause the event.
events! {
    WATCH_EVENT = "watch-event", None,
        "a watch delivered a change",
        |ops| {
            if ops.iter().any(|op| op.may_write()) {
                reason_unless_any(ops, is_watch, NO_WATCH)
            } else {
                Some("no workload writes")
            }
        };
    WATCH_RESUMED = "watch-resumed", None,
        "a watch with a start revision was created",
        |ops| reason_unless_any(ops, is_watch, NO_WATCH);
    WATCH_COMPACTED = "watch-compacted", None,
        "a watch was canceled because its start revision was compacted",
        |ops| reason_unless_any(ops, is_watch, NO_WATCH);
    LEASE_EXPIRED = "lease-expired", Some(EventSubject::Client),
        "a client learned that a lease no longer exists",
        |ops| reason_unless_any(ops, uses_lease, "no workload uses leases");
    LOCK_ACQUIRED = "lock-acquired", Some(EventSubject::Client),
        "a client acquired a lock or won an election",
        |ops| reason_unless_any(ops, is_acquire, "no workload uses locks or elections");
    WORK_REFUSED = "work-refused", Some(EventSubject::Client),
        "a fenced write was rejected because its client had lost the lock",
        |ops| reason_unless_any(ops, is_fenced_write, "no workload does fenced writes");
    REQUEST_REPEATED = "request-repeated", Some(EventSubject::Client),
        "a session request succeeded after being sent more than once",
        |ops| reason_unless_any(ops, uses_session, "no workload uses sessions");
}

/// The event whose time is the `expires_within` of a `lease` workload.
pub(crate) const EXPIRY_LIMIT: Event = Event::custom(&EventKind {
    name: "lease-expiry-limit",
    subject: None,
    about: "the run has lasted as long as a lease may outlive its TTL",
});

const NO_WATCH: &str = "no workload uses watches";

fn is_watch(op: &Op) -> bool {
    matches!(op, Op::Watch { .. }) || matches!(op.call(), Some(Call::Watch(_)))
}

fn uses_lease(op: &Op) -> bool {
    matches!(op, Op::Lease(_) | Op::Line(_))
}

fn is_acquire(op: &Op) -> bool {
    matches!(op, Op::Line(WaitQueueOp::Acquire { .. }))
}

fn is_fenced_write(op: &Op) -> bool {
    matches!(op, Op::Line(WaitQueueOp::Work { fenced: true, .. }))
}

fn uses_session(op: &Op) -> bool {
    matches!(op, Op::Once { .. })
}

/// Returns `reason` if none of `ops` satisfies `predicate`.
fn reason_unless_any(
    ops: &[squall_history::Op],
    predicate: fn(&Op) -> bool,
    reason: &'static str,
) -> Option<&'static str> {
    (!ops
        .iter()
        .filter_map(|request| request.get())
        .any(predicate))
    .then_some(reason)
}

/// The `lease-holder` fault target: the client that most recently acquired a lock or won an
/// election.
pub const LEASE_HOLDER: HolderTarget = HolderTarget {
    name: "lease-holder",
    about: "the client that holds a lock or leads an election",
    comes: LOCK_ACQUIRED,
};

/// Derives this service's events from history entries as they are recorded.
#[derive(Default)]
pub struct ServiceEvents {
    /// The watches that have a start revision and whose creation the server has not confirmed yet.
    resumed: LookupSet<OpId>,
    holder: Option<ClientId>,
}

/// The event, such as a lock being acquired, that is derived from one history entry. `None` if the
/// entry causes no event.
pub type DerivedEvent = Option<Event>;

impl ServiceEvents {
    /// Returns the client that most recently acquired a lock or won an election. Returns `None` if
    /// that client has since released the lock or leadership, or learned of its loss.
    pub fn holder(&self) -> Option<ClientId> {
        self.holder
    }

    /// Processes the next history entry and returns the event that it causes, if any. `client` is
    /// the client that invoked the entry's operation.
    pub fn observe(
        &mut self,
        entry: &squall_history::EntryKind,
        client: Option<ClientId>,
    ) -> DerivedEvent {
        use squall_history::EntryKind as Plain;
        match entry {
            Plain::Invoke {
                op, ask: request, ..
            } => {
                if let Some(Op::Watch { from: Some(_), .. }) = request.get() {
                    self.resumed.insert(*op);
                }
                None
            }
            Plain::Ok { output, .. } => self.observe_response(output.get()?, client),
            Plain::Heard { op, heard: event } => match event.get()? {
                StreamEvent::Created { .. } => self.resumed.remove(op).then_some(WATCH_RESUMED),
                StreamEvent::Events { .. } => Some(WATCH_EVENT),
                StreamEvent::Canceled { compacted, .. } => {
                    (*compacted > 0).then_some(WATCH_COMPACTED)
                }
                StreamEvent::Watching(message) => {
                    if matches!(&**message, WatchMessage::Sent(WatchRequest::Create(create)) if create.start_revision > 0)
                    {
                        self.resumed.insert(*op);
                    }
                    None
                }
                StreamEvent::Progress { .. }
                | StreamEvent::Observing
                | StreamEvent::Leader { .. } => None,
            },
            Plain::Fail { code, .. } => (&**code == LEASE_NOT_FOUND).then_some(LEASE_EXPIRED),
            _ => None,
        }
    }

    fn observe_response(&mut self, output: &Output, client: Option<ClientId>) -> DerivedEvent {
        match output {
            Output::Line(WaitQueueOutput::Held { .. }) => self.holder = client,
            Output::Line(WaitQueueOutput::Released | WaitQueueOutput::Worked { yes: false })
            | Output::Lease(LeaseOutput::Renewed { ttl: 0 })
                if self.holder == client =>
            {
                self.holder = None;
            }
            _ => {}
        }
        match output {
            Output::Lease(LeaseOutput::Renewed { ttl: 0 } | LeaseOutput::Left { ttl: -1, .. }) => {
                Some(LEASE_EXPIRED)
            }
            Output::Line(WaitQueueOutput::Held { .. }) => Some(LOCK_ACQUIRED),
            Output::Line(WaitQueueOutput::Worked { yes: false }) => Some(WORK_REFUSED),
            Output::Once { sent: 2.., .. } => Some(REQUEST_REPEATED),
            _ => None,
        }
    }
}
