//! Postpones new snapshots while a snapshot is being sent to a peer.
//!
//! Each new snapshot purges the log. If that happened during a transfer, the peer would need
//! another snapshot as soon as it had installed this one, and on a slow link would never catch up.

use squall_env::LocalInstant;
use squall_rpc::Pacing;
use std::{
    collections::BTreeMap,
    sync::{Arc, Mutex, MutexGuard},
};

/// The snapshot transfers that one Raft group is sending. Clones share the same state.
#[derive(Clone, Default)]
pub(crate) struct SnapshotTransfers(Arc<Mutex<State>>);

#[derive(Default)]
struct State {
    /// The start time and the progress of each transfer, by id.
    running: BTreeMap<u64, (LocalInstant, Pacing)>,
    last_id: u64,
    /// True if the next snapshot was requested explicitly.
    is_requested: bool,
}

impl SnapshotTransfers {
    fn state(&self) -> MutexGuard<'_, State> {
        self.0.lock().expect("mutex poisoned")
    }

    /// Registers a transfer that begins at `now`, until the guard is dropped.
    pub(super) fn begin(&self, now: LocalInstant, pacing: Pacing) -> TransferGuard {
        let mut state = self.state();
        state.last_id += 1;
        let id = state.last_id;
        state.running.insert(id, (now, pacing));
        TransferGuard(self.clone(), id)
    }

    /// Allows the next snapshot even during a transfer.
    pub(crate) fn request_snapshot(&self) {
        self.state().is_requested = true;
    }

    /// Returns whether a snapshot that is due may be taken now. A transfer that has not advanced
    /// does not count, so an unreachable peer cannot make the log grow.
    pub(super) fn admit_snapshot(&self) -> bool {
        let mut state = self.state();
        let has_advanced =
            |(began, pacing): &(LocalInstant, Pacing)| pacing.last_progress() > *began;
        std::mem::take(&mut state.is_requested) || !state.running.values().any(has_advanced)
    }
}

/// The registration of a running transfer.
pub(super) struct TransferGuard(SnapshotTransfers, u64);

impl Drop for TransferGuard {
    fn drop(&mut self) {
        self.0.state().running.remove(&self.1);
    }
}
