//! The state of one watch stream: its watches, their positions and the queued responses.

use super::{
    RequestStream,
    watcher::{Watch, WatchIndex},
};
use crate::{
    WATCH_MOVED,
    pb::{etcdserverpb::WatchResponse, internal::SlotMark},
    raft::Progress,
    service::replica::Replica,
    slot::Slot,
};
use squall_env::{Env, LocalInstant};
use std::{
    collections::{BTreeMap, BTreeSet, VecDeque},
    sync::{
        Arc,
        atomic::{AtomicUsize, Ordering},
    },
    time::Duration,
};

/// The state of one watch stream on one Raft group.
pub(super) struct StreamState<E: Env> {
    pub(super) replica: Replica<E>,
    pub(super) open: Arc<AtomicUsize>,
    /// The incoming requests, or `None` once the client has closed its side of the stream.
    pub(super) requests: Option<RequestStream>,
    pub(super) progress: Progress,
    pub(super) watches: BTreeMap<i64, Watch>,
    /// The watches that have caught up, indexed by the keys that they cover.
    pub(super) index: WatchIndex,
    /// The watches that have not caught up to `sent_revision`.
    pub(super) unsynced: BTreeSet<i64>,
    /// The revision up to which events have been queued for all watches that have caught up.
    pub(super) sent_revision: i64,
    /// The value of the store's `slot_changes` counter when this stream last checked whether the
    /// slots of its watches had moved.
    pub(super) slot_changes: u64,
    pub(super) next_id: i64,
    /// The revision that all watches must reach before pending progress requests get their
    /// responses, and the number of those requests.
    pub(super) progress_requests: Option<(i64, u32)>,
    /// The number of watches that requested periodic progress notifications.
    pub(super) progress_watches: usize,
    pub(super) next_progress_at: LocalInstant,
    pub(super) progress_interval: Duration,
    pub(super) responses: VecDeque<WatchResponse>,
}

impl<E: Env> Drop for StreamState<E> {
    fn drop(&mut self) {
        self.open.fetch_sub(self.watches.len(), Ordering::Relaxed);
    }
}

impl<E: Env> StreamState<E> {
    /// Queues a response, and sets the revision in its header to `sent_revision`.
    pub(super) fn enqueue(&mut self, response: WatchResponse) {
        let term = self.replica.machine.state().term();
        let header = self.replica.header(self.sent_revision, term);
        self.responses
            .push_back(WatchResponse { header, ..response });
    }

    /// Removes a watch. Returns whether it existed.
    pub(super) fn close(&mut self, id: i64) -> bool {
        let Some(watch) = self.watches.remove(&id) else {
            return false;
        };
        self.index.remove(id, &watch);
        self.unsynced.remove(&id);
        self.progress_watches -= usize::from(watch.progress_notify);
        self.open.fetch_sub(1, Ordering::Relaxed);
        true
    }

    /// Cancels the watches whose keys have moved to another Raft group.
    ///
    /// Each cancellation carries the revision up to which the watch has received all events. That
    /// revision is capped at the one at which the keys left this group, because this group's later
    /// revisions are unrelated to those of the new group.
    pub(super) fn cancel_moved(&mut self) {
        let moved: Vec<(i64, i64)> = {
            let state = self.replica.machine.state();
            let store = &state.store;
            self.slot_changes = store.slot_changes();
            let moved = self.watches.iter().filter_map(|(id, watch)| {
                Some((id, watch, watch.mark.filter(|mark| !store.serves(mark))?))
            });
            let delivered = |id: &i64, watch: &Watch| {
                if self.unsynced.contains(id) {
                    watch.next - 1
                } else {
                    self.sent_revision.max(watch.next - 1)
                }
            };
            let left_at = |mark: SlotMark| store.left_at(Slot(mark.slot as u16)).unwrap_or(0);
            moved
                .map(|(id, watch, mark)| (*id, delivered(id, watch).min(left_at(mark))))
                .collect()
        };
        for (watch_id, delivered) in moved {
            self.close(watch_id);
            let term = self.replica.machine.state().term();
            let (header, cancel_reason) = (
                self.replica.header(delivered, term),
                WATCH_MOVED.to_string(),
            );
            self.responses.push_back(WatchResponse {
                header,
                watch_id,
                canceled: true,
                cancel_reason,
                ..Default::default()
            });
        }
    }

    /// Cancels a watch because the revision that it needs has been compacted.
    pub(super) fn cancel_compacted(&mut self, id: i64, floor: i64) {
        self.close(id);
        // As in etcd, this response's header has revision 0.
        let header = self.replica.header(0, self.replica.machine.state().term());
        self.responses.push_back(WatchResponse {
            header,
            watch_id: id,
            canceled: true,
            compact_revision: floor,
            ..Default::default()
        });
    }
}
