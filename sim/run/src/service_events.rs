//! The traits through which a pack observes a run. [`ServiceEvents`] detects the service's own
//! events, and [`FinalReads`] chooses the final reads.

use squall_history::{ClientId, EntryKind, Event, NodeId, Observation, Op, OpResponse};
use std::time::Duration;

/// Detects the events that are specific to a service, by inspecting history entries as they are
/// recorded.
pub trait ServiceEvents: Send {
    /// Returns the service-specific event that the history entry `what` implies, if any. `client`
    /// is the client whose operation the entry belongs to.
    ///
    /// The entry may also imply a service-independent event. For an invocation, a success or a
    /// stream event, the event returned here replaces that one. For a failure, the
    /// service-independent event takes precedence. For any other entry, both are recorded.
    fn of(&mut self, what: &EntryKind, client: Option<ClientId>) -> Option<Event>;

    /// Returns the client that believes it holds the exclusive resource, such as a lock.
    fn holder(&self) -> Option<ClientId> {
        None
    }

    /// Returns the place of `key` at the start of a run whose keys are split across the replica groups
    /// 1 to `groups`. Nodes report later moves as [`Observation::Shard`]. Without this method, targets
    /// cannot select a group by a key.
    fn place_of(&self, _key: &str, _groups: u64) -> Option<KeyPlace> {
        None
    }
}

/// The shard that has a key, and the replica group that has that shard.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct KeyPlace {
    /// The id of the shard.
    pub shard: u64,
    /// The number of the group.
    pub group: u64,
}

/// Returns a detector of the events that nodes report by name, as [`Observation::Reached`]. It
/// passes all other entries to `others`.
pub fn with_reported_events(
    reported: Vec<Event>,
    others: Box<dyn ServiceEvents>,
) -> Box<dyn ServiceEvents> {
    if reported.is_empty() {
        return others;
    }
    Box::new(Detector { reported, others })
}

struct Detector {
    reported: Vec<Event>,
    others: Box<dyn ServiceEvents>,
}

impl ServiceEvents for Detector {
    fn of(&mut self, what: &EntryKind, client: Option<ClientId>) -> Option<Event> {
        match what {
            EntryKind::Node {
                saw: Observation::Reached { place },
                ..
            } => self
                .reported
                .iter()
                .copied()
                .find(|event| event.name() == place),
            _ => self.others.of(what, client),
        }
    }

    fn holder(&self) -> Option<ClientId> {
        self.others.holder()
    }

    fn place_of(&self, key: &str, groups: u64) -> Option<KeyPlace> {
        self.others.place_of(key, groups)
    }
}

/// A tracker that chooses the final reads, which verify the system's data after the load has
/// stopped.
pub trait FinalReads: Send {
    /// Receives the initial nodes that clients may contact, before the first operation.
    fn set_nodes(&mut self, _nodes: &[NodeId]) {}

    /// Forgets what the final reads have shown, because the nodes have restarted and those reads follow again.
    fn begin_round(&mut self) {}

    /// Notes that an operation was invoked.
    fn asked(&mut self, _op: &Op) {}

    /// Notes that an operation succeeded.
    fn answered(&mut self, _op: &Op, _answer: &OpResponse) {}

    /// Notes that an operation failed, and certainly had no effect.
    fn failed(&mut self, _op: &Op) {}

    /// Returns whether `read`, which is among the [`looks`](Self::looks), waits for data whose absence
    /// would be a violation, with a timeout that the user has not chosen.
    fn deserves_overtime(&self, _read: &Op) -> bool {
        false
    }

    /// Returns the final reads, in order. Each is retried until it succeeds or the deadline passes.
    fn reads(&self) -> Vec<Op>;

    /// Returns whether a final read that has just succeeded must be performed again at once, for
    /// example to drain a queue. It must eventually return false.
    fn repeats(&self, _read: &Op, _response: &OpResponse) -> bool {
        false
    }

    /// Returns true if the results of the final reads determine [`looks`](Self::looks), which is
    /// then called again after them.
    fn polls_follow_reads(&self) -> bool {
        false
    }

    /// Returns read operations that check whether data, such as a lease, has expired as it should.
    /// After the final reads, each operation is repeated until this method no longer returns it, or
    /// until the timeout from [`lives`](Self::lives) has passed.
    fn looks(&self) -> Vec<Op> {
        vec![]
    }

    /// Returns the longest time that expiring data, such as a lease, may take to expire. This is
    /// the timeout for repeating the reads that [`looks`](Self::looks) returns.
    fn lives(&self) -> Duration {
        Duration::ZERO
    }

    /// Returns a write that a healthy service accepts in any state. The run performs this write
    /// after the heal if the workloads do not generate a write in time. `attempt` counts from 1, so
    /// that each such write can use a unique value.
    fn write_probe(&self, _attempt: u64) -> Option<Op> {
        None
    }

    /// Returns, for each key of `op`, a request that does the same and that a healthy service accepts
    /// in any state. Their values must be new for each `serial`.
    fn repetitions(&self, _op: &Op, _serial: u64) -> Vec<Repetition> {
        vec![]
    }
}

/// A request that tests one kind of operation on one key.
pub struct Repetition {
    pub(crate) operation: &'static str,
    pub(crate) key: String,
    pub(crate) op: Op,
}

impl Repetition {
    /// Describes `op`, which performs `operation` on `key`.
    pub fn new(operation: &'static str, key: String, op: Op) -> Repetition {
        Repetition { operation, key, op }
    }
}

/// A fixed list of final reads, independent of the earlier operations.
impl FinalReads for Vec<Op> {
    fn reads(&self) -> Vec<Op> {
        self.clone()
    }
}

/// The default tracker, which has no events and no final reads.
pub(crate) struct NoOp;

impl ServiceEvents for NoOp {
    fn of(&mut self, _what: &EntryKind, _client: Option<ClientId>) -> Option<Event> {
        None
    }
}

impl FinalReads for NoOp {
    fn asked(&mut self, _op: &Op) {}

    fn answered(&mut self, _op: &Op, _answer: &OpResponse) {}

    fn reads(&self) -> Vec<Op> {
        vec![]
    }
}

/// The operations to perform after the load has stopped.
pub(crate) struct FinalReadPlan {
    pub(crate) reads: Vec<Op>,
    pub(crate) polls: Vec<Op>,
    /// The longest time for which `polls` are repeated.
    pub(crate) poll_timeout: Duration,
    /// The further time for those that [deserve it](FinalReads::deserves_overtime).
    pub(crate) overtime: Duration,
}

impl FinalReadPlan {
    /// Creates a plan from the current state of `final_reads`: its final reads, and the reads to
    /// repeat until data has expired, which may take `slack` longer than usual.
    pub(crate) fn new(final_reads: &dyn FinalReads, slack: Duration) -> FinalReadPlan {
        FinalReadPlan {
            reads: final_reads.reads(),
            polls: final_reads.looks(),
            overtime: Duration::ZERO,
            poll_timeout: if final_reads.polls_follow_reads() {
                final_reads.lives()
            } else {
                final_reads.lives() + slack
            },
        }
    }

    /// Returns the minimum number of operations that the plan performs: one for each item in
    /// `reads` and `polls`.
    pub(crate) fn count(&self) -> u32 {
        (self.reads.len() + self.polls.len()) as u32
    }
}
