//! What a client asks, kept apart from its process, which may be killed and started again.

use squall_env::LocalInstant;
use squall_history::Op;
use squall_scenario::workloads::{OpSource, Pace};
use std::sync::{Arc, Mutex};

/// What one client asks, one after the other. It outlives the client's process.
pub(crate) struct Asker {
    pub(crate) source: Box<dyn OpSource>,
    /// When the client began, by its own clock.
    pub(crate) begun: Option<LocalInstant>,
    /// What is to be asked next, until that begins: a process may be killed before.
    next: Option<(Pace, Op)>,
}

pub(crate) type Source = Arc<Mutex<Asker>>;

impl Asker {
    pub(crate) fn new(source: Box<dyn OpSource>) -> Source {
        Arc::new(Mutex::new(Asker {
            source,
            begun: None,
            next: None,
        }))
    }

    /// The next operation, and when it is due.
    pub(crate) fn next(&mut self) -> Option<(Pace, Op)> {
        if self.next.is_none() {
            self.next = self.source.next();
        }
        self.next.clone()
    }

    /// It is asked now, or will not be.
    pub(crate) fn takes_next(&mut self) {
        self.next = None;
    }
}
