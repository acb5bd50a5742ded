//! A client's queue of operations. It is separate from the client's process, which may be killed
//! and restarted.

use squall_env::LocalInstant;
use squall_history::Op;
use squall_scenario::workloads::{OpSource, OpTiming};
use std::sync::{Arc, Mutex};

/// The remaining operations of one client.
pub(crate) struct OpQueue {
    pub(crate) source: Box<dyn OpSource>,
    /// The time at which the client first started, on its own clock.
    pub(crate) begun: Option<LocalInstant>,
    /// The next operation. It stays here until it is invoked, in case the process is killed first.
    peek: Option<(OpTiming, Op)>,
}

pub(crate) type SharedOpQueue = Arc<Mutex<OpQueue>>;

impl OpQueue {
    pub(crate) fn new(source: Box<dyn OpSource>) -> SharedOpQueue {
        Arc::new(Mutex::new(OpQueue {
            source,
            begun: None,
            peek: None,
        }))
    }

    /// Returns the next operation and its timing, without removing the operation from the queue.
    pub(crate) fn peek(&mut self) -> Option<(OpTiming, Op)> {
        if self.peek.is_none() {
            self.peek = self.source.next();
        }
        self.peek.clone()
    }

    /// Removes the next operation, because it is being invoked or skipped.
    pub(crate) fn advance(&mut self) {
        self.peek = None;
    }
}
