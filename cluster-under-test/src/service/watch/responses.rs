//! Produces watch responses: new events, past events for watches that are catching up, and progress
//! notifications.

use super::{
    batch::{Batch, fragments},
    state::StreamState,
};
use crate::{
    bug::Bug,
    pb::{etcdserverpb::WatchResponse, mvccpb::Event},
};
use squall_env::Env;
use std::{collections::BTreeMap, ops::ControlFlow};

/// The number of revisions that a stream may fall behind before the planted bug `watch-drops-slow`
/// drops its events.
const LAG_DROPPED: i64 = 10;

impl<E: Env> StreamState<E> {
    /// Queues the next batch of watch responses. Returns whether another call may queue more.
    pub(super) fn queue_more(&mut self) -> bool {
        match self.unsynced.first() {
            Some(id) => self.catch_up(*id),
            None => return self.queue_new_events(),
        }
        true
    }

    /// Queues one batch of past events for a watch that is still catching up.
    fn catch_up(&mut self, id: i64) {
        let watch = &self.watches[&id];
        let (mut events, mut batch, mut upto) = (Vec::new(), Batch::default(), self.sent_revision);
        let sent_revision = self.sent_revision;
        let visited = {
            let state = self.replica.machine.state();
            let unfiltered = E::bug(Bug::WatchCatchesUpUnfiltered);
            let slots_unchanged = state.store.slot_changes() == self.slot_changes;
            slots_unchanged.then(|| {
                state.recent.visit(
                    &state.store,
                    watch.next,
                    state.store.compacted_for(&watch.key),
                    |change| {
                        let revision = change.version.mod_revision;
                        if revision > sent_revision {
                            return ControlFlow::Break(());
                        }
                        if !batch.admits::<E>(&change) {
                            upto = if E::bug(Bug::FullBatchSkips) {
                                revision
                            } else {
                                batch.last_revision
                            };
                            return ControlFlow::Break(());
                        }
                        if watch.covers(change.key)
                            && let Some(mut event) = watch.event(&change, unfiltered)
                        {
                            event.prev_kv =
                                event.prev_kv.filter(|_| !E::bug(Bug::WatchWithoutPrevious));
                            batch.add(&change);
                            events.push(event);
                        }
                        ControlFlow::Continue(())
                    },
                )
            })
        };
        match visited {
            Some(Ok(())) => {}
            Some(Err(floor)) => return self.cancel_compacted(id, floor),
            None => return self.cancel_moved(),
        }
        let watch = self
            .watches
            .get_mut(&id)
            .expect("the watch was looked up above");
        watch.next = upto + 1;
        if upto == sent_revision {
            self.unsynced.remove(&id);
            self.index.insert(id, watch);
        }
        self.queue_events(id, events, upto);
    }

    /// Queues one batch of new events for the watches that have caught up. Returns false if the
    /// store has no new changes.
    fn queue_new_events(&mut self) -> bool {
        let mut updates: BTreeMap<i64, Vec<Event>> = BTreeMap::new();
        let (mut batch, from) = (Batch::default(), self.sent_revision + 1);
        let (index, watches) = (&self.index, &self.watches);
        let (visited, upto) = {
            let state = self.replica.machine.state();
            if state.store.slot_changes() != self.slot_changes {
                drop(state);
                self.cancel_moved();
                return true;
            }
            let mut upto = state.store.revision();
            if upto < from {
                return false;
            }
            if upto - from > LAG_DROPPED && E::bug(Bug::WatchDropsSlow) {
                self.sent_revision = upto;
                return true;
            }
            let visited =
                state
                    .recent
                    .visit(&state.store, from, state.store.compacted(), |change| {
                        if !batch.admits::<E>(&change) {
                            upto = batch.last_revision;
                            return ControlFlow::Break(());
                        }
                        let single = index.single.get(change.key).into_iter().flatten();
                        let ranges = index
                            .ranges
                            .iter()
                            .filter(|id| watches[*id].covers(change.key));
                        for id in single.chain(ranges) {
                            if let Some(event) = watches[id].event(&change, false) {
                                batch.add(&change);
                                updates.entry(*id).or_default().push(event);
                            }
                        }
                        ControlFlow::Continue(())
                    });
            (visited, upto)
        };
        if let Err(floor) = visited {
            // Watches that start at or after the compaction revision continue.
            let at = self.sent_revision + 1;
            let lost: Vec<i64> = self
                .watches
                .iter()
                .filter(|(_, w)| w.next.max(at) < floor)
                .map(|(id, _)| *id)
                .collect();
            self.sent_revision = floor - 1;
            lost.into_iter()
                .for_each(|id| self.cancel_compacted(id, floor));
            return true;
        }
        self.sent_revision = upto;
        for (id, events) in updates {
            self.queue_events(id, events, upto);
        }
        true
    }

    /// Queues events for one watch, in a response whose header has revision `upto`.
    fn queue_events(&mut self, id: i64, events: Vec<Event>, upto: i64) {
        if events.is_empty() {
            return;
        }
        let term = self.replica.machine.state().term();
        let watch = self
            .watches
            .get_mut(&id)
            .expect("events are only queued for open watches");
        watch.sent_events = true;
        let parts = match watch.fragment {
            _ if E::bug(Bug::WatchSplitsRevision) => {
                events.into_iter().map(|event| vec![event]).collect()
            }
            true => fragments::<E>(events),
            false => vec![events],
        };
        let last = parts.len() - 1;
        for (i, events) in parts.into_iter().enumerate() {
            let header = self.replica.header(upto, term);
            self.responses.push_back(WatchResponse {
                header,
                watch_id: id,
                fragment: i < last,
                events,
                ..Default::default()
            });
        }
    }

    /// Queues a progress notification for each idle watch that has caught up and has progress
    /// notifications enabled.
    pub(super) fn notify_progress(&mut self) {
        self.next_progress_at = E::now() + self.progress_interval;
        let unresponsive = self
            .watches
            .iter()
            .filter(|(id, w)| w.progress_notify && !w.sent_events && !self.unsynced.contains(id));
        let unresponsive: Vec<i64> = unresponsive.map(|(id, _)| *id).collect();
        self.watches
            .values_mut()
            .for_each(|w| w.sent_events = false);
        for watch_id in unresponsive {
            self.enqueue(WatchResponse {
                watch_id,
                ..Default::default()
            });
        }
    }
}
