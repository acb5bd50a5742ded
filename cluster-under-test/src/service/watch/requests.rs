//! Handles the requests of a watch stream: create, cancel and progress.

use super::{RoutedRequest, planted, state::StreamState, watcher::Watch};
use crate::{
    WATCH_MOVED,
    bug::Bug,
    pb::{
        etcdserverpb::{
            WatchCreateRequest, WatchResponse, watch_create_request::FilterType,
            watch_request::RequestUnion,
        },
        internal::SlotMark,
    },
};
use bytes::Bytes;
use squall_env::Env;
use std::sync::atomic::Ordering;

/// The maximum number of watches on one node.
const WATCHES_MAX: usize = 1 << 16;

/// Returns the reason that a range cannot be watched, if it is invalid.
pub(super) fn range_error(key: &[u8], range_end: &[u8]) -> Option<&'static str> {
    (!matches!(range_end, [] | [0]) && range_end <= key).then_some("mvcc: watcher range is empty")
}

impl<E: Env> StreamState<E> {
    pub(super) fn handle_request(&mut self, RoutedRequest { request, mark }: RoutedRequest) {
        match request.request_union {
            Some(RequestUnion::CreateRequest(create)) => self.create(create, mark),
            Some(RequestUnion::CancelRequest(cancel)) => self.cancel(cancel.watch_id),
            Some(RequestUnion::ProgressRequest(_)) => {
                let now = self.replica.machine.state().store.revision();
                let count = self.progress_requests.map_or(0, |(_, count)| count);
                self.progress_requests = Some((now, count + 1));
                self.serve_progress_requests();
            }
            None => {}
        }
    }

    fn create(&mut self, create: WatchCreateRequest, mark: Option<SlotMark>) {
        // As in etcd, an empty key means the lowest key.
        let key = if create.key.is_empty() {
            Bytes::from_static(b"\0")
        } else {
            create.key
        };
        let range_end = create.range_end;
        let error = if let Some(reason) = range_error(&key, &range_end) {
            Some(reason)
        } else if create.watch_id != 0 && self.watches.contains_key(&create.watch_id) {
            Some("mvcc: duplicate watch ID provided on the WatchStream")
        } else if self.open.load(Ordering::Relaxed) >= WATCHES_MAX {
            Some("etcdserver: too many watches on this member")
        } else if mark.is_some_and(|mark| !self.replica.machine.state().store.serves(&mark)) {
            Some(WATCH_MOVED)
        } else {
            None
        };
        if let Some(reason) = error {
            let response = WatchResponse {
                watch_id: -1,
                created: true,
                canceled: true,
                cancel_reason: reason.to_string(),
                ..Default::default()
            };
            return self.enqueue(response);
        }
        let id = match create.watch_id {
            0 => {
                while self.watches.contains_key(&self.next_id) {
                    self.next_id += 1;
                }
                self.next_id += 1;
                self.next_id - 1
            }
            id => id,
        };
        let range_end = if E::bug(Bug::WatchKeyAsPrefix) && range_end.is_empty() {
            Bytes::from([&key[..], b"\xff"].concat())
        } else {
            range_end
        };
        let filters = |kind: FilterType| create.filters.contains(&kind.into());
        let (now, floor, term) = {
            let state = self.replica.machine.state();
            (
                state.store.revision(),
                state.store.compacted_for(&key),
                state.term(),
            )
        };
        // As in etcd, a negative revision counts as compacted, except that -1 means "now" before
        // the first compaction.
        let next = match create.start_revision {
            0 => now + 1,
            start if start < 0 && start >= floor => now + 1,
            start if start > now && E::bug(Bug::FutureWatchStartsNow) => now + 1,
            start => start,
        };
        let next = planted::shift_start::<E>(next, create.start_revision, floor, &self.open);
        let watch = Watch {
            key,
            range_end,
            no_put: filters(FilterType::Noput),
            no_delete: filters(FilterType::Nodelete),
            prev_kv: create.prev_kv,
            progress_notify: create.progress_notify,
            fragment: create.fragment,
            next,
            mark,
            sent_events: false,
        };
        if next <= self.sent_revision {
            self.unsynced.insert(id);
        } else {
            self.index.insert(id, &watch);
        }
        self.progress_watches += usize::from(watch.progress_notify);
        self.watches.insert(id, watch);
        self.open.fetch_add(1, Ordering::Relaxed);
        // A client that gave no start revision learns it from this header.
        let header = self.replica.header(now, term);
        self.responses.push_back(WatchResponse {
            header,
            watch_id: id,
            created: true,
            ..Default::default()
        });
        // Cancel even if the changes are still cached, so that clients cannot come to rely on the
        // cache.
        if next < floor {
            self.cancel_compacted(id, floor);
        }
    }

    fn cancel(&mut self, watch_id: i64) {
        if E::bug(Bug::CancelSilencesSameKey) {
            planted::unindex_same_range(self, watch_id);
        }
        // As in etcd, cancelling an unknown watch gets no response.
        if self.close(watch_id) {
            self.enqueue(WatchResponse {
                watch_id,
                canceled: true,
                ..Default::default()
            });
        }
    }

    /// Responds to pending progress requests, but only after all events up to the revision that
    /// they wait for have been queued. etcd 3.5 has a bug in which it responds earlier (etcd issue
    /// 15220).
    pub(super) fn serve_progress_requests(&mut self) {
        if let Some((revision, count)) = self.progress_requests
            && self.sent_revision >= revision
            && (self.unsynced.is_empty() || E::bug(Bug::WatchProgressOvertakes))
        {
            self.progress_requests = None;
            (0..count).for_each(|_| {
                self.enqueue(WatchResponse {
                    watch_id: -1,
                    ..Default::default()
                })
            });
        }
    }
}
