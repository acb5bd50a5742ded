//! A single watch: the keys that it covers, and the events that it produces.

use crate::{
    mvcc::KeyChange,
    pb::{
        internal::SlotMark,
        mvccpb::{Event, event::EventType},
    },
};
use bytes::Bytes;
use std::collections::{BTreeMap, BTreeSet};

/// The settings and position of one watch.
pub(super) struct Watch {
    pub(super) key: Bytes,
    /// The exclusive end of the range. Empty means only `key`, and `"\0"` means all keys from `key`
    /// on.
    pub(super) range_end: Bytes,
    pub(super) no_put: bool,
    pub(super) no_delete: bool,
    pub(super) prev_kv: bool,
    pub(super) progress_notify: bool,
    pub(super) fragment: bool,
    /// The first revision whose events have not been sent. It is advanced only while the watch is
    /// catching up on past events.
    pub(super) next: i64,
    /// The hash slot of the watched keys, and its epoch (a counter that increases whenever the slot
    /// moves to another Raft group). `None` if the cluster is not sharded.
    pub(super) mark: Option<SlotMark>,
    /// True if events were sent since the last round of progress notifications.
    pub(super) sent_events: bool,
}

impl Watch {
    pub(super) fn covers(&self, key: &[u8]) -> bool {
        key >= self.key.as_ref()
            && match self.range_end.as_ref() {
                [] => key == self.key,
                [0] => true,
                end => key < end,
            }
    }

    /// Returns this watch's event for a change, or `None` if the change is before the watch's next
    /// revision or is excluded by its filters. If `unfiltered` is true, the filters are ignored;
    /// only a planted bug sets it.
    pub(super) fn event(&self, change: &KeyChange<'_>, unfiltered: bool) -> Option<Event> {
        let deleted = change.version.value.is_none();
        if change.version.mod_revision < self.next
            || (!unfiltered && if deleted { self.no_delete } else { self.no_put })
        {
            return None;
        }
        let mut kv = change.version.to_kv(change.key, false);
        if deleted {
            // As in etcd, a deletion event has only the key and the revision.
            kv = crate::pb::KeyValue {
                key: kv.key,
                mod_revision: kv.mod_revision,
                ..Default::default()
            };
        }
        let prev_kv = change
            .before
            .filter(|_| self.prev_kv)
            .map(|before| before.to_kv(change.key, false));
        let kind = if deleted {
            EventType::Delete
        } else {
            EventType::Put
        };
        Some(Event {
            r#type: kind.into(),
            kv: Some(kv),
            prev_kv,
        })
    }
}

/// An index for finding the watches of a stream that cover a key.
#[derive(Default)]
pub(super) struct WatchIndex {
    pub(super) single: BTreeMap<Bytes, BTreeSet<i64>>,
    pub(super) ranges: BTreeSet<i64>,
}

impl WatchIndex {
    pub(super) fn insert(&mut self, id: i64, watch: &Watch) {
        if watch.range_end.is_empty() {
            self.single.entry(watch.key.clone()).or_default().insert(id);
        } else {
            self.ranges.insert(id);
        }
    }

    pub(super) fn remove(&mut self, id: i64, watch: &Watch) {
        self.ranges.remove(&id);
        if let Some(ids) = self.single.get_mut(&watch.key) {
            ids.remove(&id);
            if ids.is_empty() {
                self.single.remove(&watch.key);
            }
        }
    }
}
