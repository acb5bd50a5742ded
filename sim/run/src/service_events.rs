//! The traits through which a pack observes a run. [`ServiceEvents`] detects the service's own
//! events, and [`FinalReads`] chooses the final reads.

use squall_history::{ClientId, EntryKind, Event, Op, OpResponse};
use std::time::Duration;

/// A detector of a service's own events, which sees history entries as they are recorded.
pub trait ServiceEvents: Send {
    /// Returns the event that an entry implies, if any. `client` is the client whose operation the
    /// entry belongs to.
    ///
    /// For an invocation, a success or a stream event, the result replaces the general event that
    /// the entry would imply. For a failure, the general event takes precedence. For any other
    /// entry, both are recorded.
    fn of(&mut self, what: &EntryKind, client: Option<ClientId>) -> Option<Event>;

    /// Returns the client that believes it holds the exclusive resource, such as a lock.
    fn holder(&self) -> Option<ClientId> {
        None
    }
}

/// A tracker that chooses the final reads, which verify the system's data after the load has
/// stopped.
pub trait FinalReads: Send {
    /// Notes that an operation was invoked.
    fn asked(&mut self, _op: &Op) {}

    /// Notes that an operation succeeded.
    fn answered(&mut self, _op: &Op, _answer: &OpResponse) {}

    /// Returns the final reads, in order. Each is retried until it succeeds or the deadline passes.
    fn reads(&self) -> Vec<Op>;

    /// Returns reads of data that should expire, such as leases. After the final reads, each is
    /// repeated until this method no longer returns it or [`lives`](Self::lives) has passed.
    fn looks(&self) -> Vec<Op> {
        vec![]
    }

    /// Returns the longest time that the data in [`looks`](Self::looks) may take to expire.
    fn lives(&self) -> Duration {
        Duration::ZERO
    }

    /// Returns a write that a healthy service accepts in any state. The run performs this write
    /// after the heal if the workloads do not generate a write in time. `attempt` counts from 1, so
    /// that each such write can use a unique value.
    fn write_probe(&self, _attempt: u64) -> Option<Op> {
        None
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
}

impl FinalReadPlan {
    /// Creates a plan from the reads and polls that `final_reads` currently returns.
    pub(crate) fn new(final_reads: &dyn FinalReads) -> FinalReadPlan {
        FinalReadPlan {
            reads: final_reads.reads(),
            polls: final_reads.looks(),
            poll_timeout: final_reads.lives(),
        }
    }

    /// Returns the minimum number of operations that the plan takes: one for each read and each
    /// poll.
    pub(crate) fn count(&self) -> u32 {
        (self.reads.len() + self.polls.len()) as u32
    }
}
