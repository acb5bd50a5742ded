//! The restarts that nodes request after an exit, as their init system would perform them.

use crate::thresholds::REQUESTED_RESTART_DELAY;
use squall_history::{NodeId, SimTime};
use std::{
    collections::VecDeque,
    sync::{Mutex, MutexGuard},
};
use tokio::sync::Notify;

/// A pending restart.
pub(crate) struct Restart {
    pub(crate) at: SimTime,
    pub(crate) node: NodeId,
    /// The number of the boot that exited. The restart is void if the node has booted since.
    pub(crate) boot: u32,
}

/// The pending restarts, in order of time.
#[derive(Default)]
pub(crate) struct RestartQueue {
    pending: Mutex<VecDeque<Restart>>,
    added: Notify,
}

impl RestartQueue {
    fn pending(&self) -> MutexGuard<'_, VecDeque<Restart>> {
        self.pending.lock().expect("this mutex is never poisoned")
    }

    /// Requests a restart of `node`, whose boot number `boot` exits at `now`.
    pub(crate) fn push(&self, now: SimTime, node: NodeId, boot: u32) {
        let at = now + REQUESTED_RESTART_DELAY;
        self.pending().push_back(Restart { at, node, boot });
        self.added.notify_one();
    }

    /// Waits for the next request.
    pub(crate) async fn next(&self) -> Restart {
        loop {
            if let Some(restart) = self.pending().pop_front() {
                return restart;
            }
            self.added.notified().await;
        }
    }
}
