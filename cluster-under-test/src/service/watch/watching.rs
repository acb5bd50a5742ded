//! The state of one stream of watches: who watches, how far everybody was told, and the answers that wait.

use super::{
    Requests,
    one::{Index, Watch},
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

/// One stream of watches.
pub(super) struct Watching<E: Env> {
    pub(super) replica: Replica<E>,
    pub(super) open: Arc<AtomicUsize>,
    /// `None` once the client has said that no more come.
    pub(super) requests: Option<Requests>,
    pub(super) progress: Progress,
    pub(super) watches: BTreeMap<i64, Watch>,
    /// Of the watches that are not behind.
    pub(super) index: Index,
    /// The watches that were not told everything up to `told`.
    pub(super) behind: BTreeSet<i64>,
    /// Up to which revision everything was told.
    pub(super) told: i64,
    /// The store's count of slots that came and went, when the watches were last held against it.
    pub(super) slots: u64,
    pub(super) next_id: i64,
    /// The client asked how far it is: told once this revision is reached by all; and how often it asked.
    pub(super) how_far: Option<(i64, u32)>,
    /// How many watches want to be told from time to time.
    pub(super) progressive: usize,
    pub(super) tell_at: LocalInstant,
    pub(super) progress_every: Duration,
    pub(super) answers: VecDeque<WatchResponse>,
}

impl<E: Env> Drop for Watching<E> {
    fn drop(&mut self) {
        self.open.fetch_sub(self.watches.len(), Ordering::Relaxed);
    }
}

impl<E: Env> Watching<E> {
    /// Puts an answer into the queue, with the revision up to which everything before it was told.
    pub(super) fn answer(&mut self, answer: WatchResponse) {
        let term = self.replica.machine.applying().term();
        let header = self.replica.header(self.told, term);
        self.answers.push_back(WatchResponse { header, ..answer });
    }

    /// Ends a watch; whether it was there.
    pub(super) fn close(&mut self, id: i64) -> bool {
        let Some(watch) = self.watches.remove(&id) else {
            return false;
        };
        self.index.remove(id, &watch);
        self.behind.remove(&id);
        self.progressive -= usize::from(watch.progress);
        self.open.fetch_sub(1, Ordering::Relaxed);
        true
    }

    /// Cancels the watches whose keys are another group's by now. Their clients are told up to which revision they have heard everything:
    /// not beyond that at which the keys left, since these have a new line of revisions elsewhere.
    pub(super) fn let_go(&mut self) {
        let gone: Vec<(i64, i64)> = {
            let applying = self.replica.machine.applying();
            let store = &applying.store;
            self.slots = store.slot_changes();
            let gone = self.watches.iter().filter_map(|(id, watch)| {
                Some((id, watch, watch.mark.filter(|mark| !store.has(mark))?))
            });
            let heard = |id: &i64, watch: &Watch| {
                if self.behind.contains(id) {
                    watch.next - 1
                } else {
                    self.told.max(watch.next - 1)
                }
            };
            let left_at = |mark: SlotMark| store.left_at(Slot(mark.slot as u16)).unwrap_or(0);
            gone.map(|(id, watch, mark)| (*id, heard(id, watch).min(left_at(mark))))
                .collect()
        };
        for (watch_id, heard) in gone {
            self.close(watch_id);
            let term = self.replica.machine.applying().term();
            let (header, cancel_reason) =
                (self.replica.header(heard, term), WATCH_MOVED.to_string());
            self.answers.push_back(WatchResponse {
                header,
                watch_id,
                canceled: true,
                cancel_reason,
                ..Default::default()
            });
        }
    }

    /// What its client asked for is no longer there.
    pub(super) fn compacted(&mut self, id: i64, floor: i64) {
        self.close(id);
        // As etcd's: the revision of such a watch is none.
        let header = self
            .replica
            .header(0, self.replica.machine.applying().term());
        self.answers.push_back(WatchResponse {
            header,
            watch_id: id,
            canceled: true,
            compact_revision: floor,
            ..Default::default()
        });
    }
}
