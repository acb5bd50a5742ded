//! Named events, which scenarios refer to in `when:`, `sometimes:` and `never:`.

use serde::{Deserialize, Deserializer, Serialize, Serializer, de::Error as _};
use std::{cmp::Ordering, collections::BTreeMap, sync::Mutex};

/// The kind of host that an event concerns.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum EventSubject {
    /// A node.
    Node,
    /// A client.
    Client,
}

/// The source of an event, which determines whether a run records it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum EventOrigin {
    /// Every run derives it, and swarms may wait for it. No service can declare its name.
    Core,
    /// A run derives it only if its plan names it, so that it costs other runs nothing.
    Watched,
    /// The part of a run that causes it records it.
    Feature,
    /// A service declares and detects it.
    Service,
}

macro_rules! events {
    ($($variant:ident = $name:literal, $origin:ident, $subject:expr, $about:literal;)*) => {
        /// A named occurrence in a run, which scenarios can refer to in `when:` and `sometimes:`.
        #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
        pub enum Event {
            $(#[doc = $about] $variant,)*
            /// An event that is specific to one service.
            Own(CustomEvent),
        }

        impl Event {
            /// All service-independent events, in declaration order.
            pub const ALL: &'static [Event] = &[$(Event::$variant,)*];

            /// Returns the name used in scenarios and histories.
            pub const fn name(self) -> &'static str {
                match self { $(Event::$variant => $name,)* Event::Own(own) => own.0.name }
            }

            /// Returns whether the event concerns a node or a client, or `None` if it concerns no
            /// single host. A fault that the event triggers can target the host concerned.
            pub fn subject(self) -> Option<EventSubject> {
                match self { $(Event::$variant => $subject,)* Event::Own(own) => own.0.subject }
            }

            /// Returns the source of the event.
            pub const fn origin(self) -> EventOrigin {
                match self { $(Event::$variant => EventOrigin::$origin,)* Event::Own(_) => EventOrigin::Service }
            }

            /// Returns a one-line description.
            pub fn about(self) -> &'static str {
                match self { $(Event::$variant => $about,)* Event::Own(own) => own.0.about }
            }
        }
    };
}

// Each row is: variant = name, origin, subject, description.
events! {
    LeaderChanged = "leader-changed", Core, Some(EventSubject::Node),
        "a node became the leader, not counting the run's first election";
    ElectionStarted = "election-started", Core, Some(EventSubject::Node),
        "a node became a candidate, after the run had its first leader";
    NodeRestarted = "node-restarted", Core, Some(EventSubject::Node),
        "a node's process restarted";
    SnapshotBuilt = "snapshot-built", Core, Some(EventSubject::Node),
        "a node wrote a snapshot";
    SnapshotInstalled = "snapshot-installed", Core, Some(EventSubject::Node),
        "a snapshot from a peer replaced a node's state";
    LogTruncated = "log-truncated", Core, Some(EventSubject::Node),
        "a node removed a log suffix that conflicted with the leader's log";
    MembershipProposed = "membership-proposed", Core, Some(EventSubject::Node),
        "a leader appended a membership entry that no other node has yet";
    MembershipTruncated = "membership-truncated", Core, Some(EventSubject::Node),
        "a log truncation removed a membership entry";
    LogPurged = "log-purged", Core, Some(EventSubject::Node),
        "a node removed a log prefix that is covered by a snapshot";
    MemberAdded = "member-added", Core, Some(EventSubject::Node),
        "a node joined the cluster as a learner, usually to become a voter later";
    MemberRemoved = "member-removed", Core, Some(EventSubject::Node),
        "a node was removed from the cluster";
    WriteDuringPartition = "write-during-partition", Core, None,
        "a write was acknowledged during a partition";
    WriteAcknowledged = "write-acknowledged", Core, Some(EventSubject::Client),
        "a write was acknowledged (recorded only for the first write, unless `never` lists it)";
    SpaceExceeded = "space-exceeded", Core, Some(EventSubject::Client),
        "a write was rejected because a disk is full";
    FailpointHit = "failpoint-hit", Core, Some(EventSubject::Node),
        "a node reached an armed failpoint";
    DiskDamaged = "disk-damaged", Core, Some(EventSubject::Node),
        "durable data on a node's disk was corrupted or lost";
    NodeRefused = "node-refused", Core, Some(EventSubject::Node),
        "a node exited with a fatal error";
    ShardMoving = "shard-moving", Core, None,
        "a shard left its replica group to move to another";
    ShardMoved = "shard-moved", Core, None,
        "a shard arrived at its new replica group";
    OutcomeUnknown = "outcome-unknown", Core, Some(EventSubject::Client),
        "an operation ended with an unknown outcome";
    MemberPromoted = "member-promoted", Feature, Some(EventSubject::Node),
        "a learner became a voter";
    LeaderElected = "leader-elected", Watched, Some(EventSubject::Node),
        "a node won an election, which may be the first, or the same node's again";
    LeaderDeposed = "leader-deposed", Watched, Some(EventSubject::Node),
        "a leader learned that its term has ended";
    VoteGranted = "vote-granted", Watched, Some(EventSubject::Node),
        "a node stored a vote for another node";
    EntryAppended = "entry-appended", Watched, Some(EventSubject::Node),
        "a node added entries to its log, before their sync";
    EntryCommitted = "entry-committed", Watched, Some(EventSubject::Node),
        "a node advanced its commit index";
    ReadAcknowledged = "read-acknowledged", Watched, Some(EventSubject::Client),
        "a read succeeded";
    SendAcknowledged = "send-acknowledged", Watched, Some(EventSubject::Client),
        "an operation of a `send` fault succeeded";
    StepsCompleted = "steps-completed", Feature, None,
        "the last step fired, and no step has timed out";
    // This is absent if the target `leader` was only a guess. No checker may rely on it.
    LeaderInferred = "leader-inferred", Feature, Some(EventSubject::Node),
        "a node's traffic suggests that it is the leader";
}

/// The declaration of a service-specific event.
#[derive(Debug)]
pub struct EventKind {
    /// The name used in scenarios and histories.
    pub name: &'static str,
    /// The kind of host that the event concerns, if any. A fault that the event triggers can target
    /// the host concerned.
    pub subject: Option<EventSubject>,
    /// A one-line description.
    pub about: &'static str,
}

/// An event that is specific to one service. Two such events are equal if their names are equal.
#[derive(Clone, Copy, Debug)]
pub struct CustomEvent(&'static EventKind);

impl PartialEq for CustomEvent {
    fn eq(&self, other: &CustomEvent) -> bool {
        self.0.name == other.0.name
    }
}

impl Eq for CustomEvent {}

impl PartialOrd for CustomEvent {
    fn partial_cmp(&self, other: &CustomEvent) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

impl Ord for CustomEvent {
    fn cmp(&self, other: &CustomEvent) -> Ordering {
        self.0.name.cmp(other.0.name)
    }
}

impl Event {
    /// Creates a service-specific event from its declaration. A service may also detect a general
    /// event that is not [core](EventOrigin::Core), by declaring its name.
    pub const fn custom(kind: &'static EventKind) -> Event {
        let mut rest = Event::ALL;
        while let [general, later @ ..] = rest {
            if !general.is_core() && is_same(general.name().as_bytes(), kind.name.as_bytes()) {
                return *general;
            }
            rest = later;
        }
        Event::Own(CustomEvent(kind))
    }

    /// Returns whether every run derives the event.
    pub const fn is_core(self) -> bool {
        matches!(self.origin(), EventOrigin::Core)
    }

    /// Returns whether a run derives the event only if its plan names it.
    pub fn is_watched(self) -> bool {
        self.origin() == EventOrigin::Watched
    }

    /// Returns the name without the selection of occurrences, such as `vote-granted` for
    /// `vote-granted on learners`.
    pub fn base_name(self) -> &'static str {
        let name = self.name();
        name.split_once(' ').map_or(name, |(base, _)| base)
    }

    /// Returns whether the event is the success of an operation, through any nodes or certain ones.
    pub fn is_acknowledgement(self) -> bool {
        let all = [
            Event::WriteAcknowledged,
            Event::ReadAcknowledged,
            Event::SendAcknowledged,
        ];
        all.iter().any(|event| event.name() == self.base_name())
    }

    /// Looks up a service-independent event by name.
    pub fn from_name(name: &str) -> Option<Event> {
        Event::ALL.iter().copied().find(|e| e.name() == name)
    }
}

/// Compares bytes at compile time, where `==` is not available.
const fn is_same(one: &[u8], other: &[u8]) -> bool {
    match (one, other) {
        ([first, one @ ..], [second, other @ ..]) => *first == *second && is_same(one, other),
        _ => one.is_empty() && other.is_empty(),
    }
}

/// Returns the service-independent events that a scenario can name.
pub fn general_events() -> impl Iterator<Item = Event> {
    let all = Event::ALL.iter().copied();
    all.filter(|event| *event != Event::LeaderInferred)
}

impl Serialize for Event {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.serialize_str(self.name())
    }
}

/// The maximum number of distinct service-specific events that deserialization accepts.
const CUSTOM_EVENTS_MAX: usize = 1_000;

/// The service-specific events that have been deserialized. Each declaration is leaked once, to get
/// a `'static` reference.
static CUSTOM_EVENTS: Mutex<BTreeMap<String, &'static EventKind>> = Mutex::new(BTreeMap::new());

impl<'de> Deserialize<'de> for Event {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Event, D::Error> {
        let name = String::deserialize(deserializer)?;
        if let Some(known) = Event::from_name(&name) {
            return Ok(known);
        }
        let mut events = CUSTOM_EVENTS
            .lock()
            .expect("the `CUSTOM_EVENTS` mutex must not be poisoned");
        if let Some(kind) = events.get(&name) {
            return Ok(Event::custom(kind));
        }
        if events.len() >= CUSTOM_EVENTS_MAX || name.len() > 100 {
            return Err(D::Error::custom(format_args!(
                "cannot read the custom event `{}`: its name is over 100 bytes long, or \
                 {CUSTOM_EVENTS_MAX} distinct custom events have already been read",
                crate::abbreviate(&name)
            )));
        }
        let kind = EventKind {
            name: name.clone().leak(),
            subject: None,
            about: "a service-specific event",
        };
        Ok(Event::custom(
            events.entry(name).or_insert(Box::leak(Box::new(kind))),
        ))
    }
}
