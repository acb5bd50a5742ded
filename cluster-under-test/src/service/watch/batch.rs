//! Size limits for watch responses.

use crate::{mvcc::KeyChange, pb::mvccpb::Event, service::replica::REQUEST_BYTES_MAX};
use bytes::Bytes;
use prost::Message as _;

/// The number of changes at which a batch of watch events is full. A batch is also full at
/// [`BYTES_MAX`] bytes of keys and values.
const CHANGES_MAX: usize = 1000;
const BYTES_MAX: usize = 1 << 20;

/// The maximum number of key changes to scan for one batch. The scan holds the store's lock, so no
/// Raft entry can be applied until it ends.
const SCANNED_MAX: usize = 20_000;

/// The maximum size in bytes of one fragment of a split watch response: etcd's request size limit
/// plus 512 KiB.
const FRAGMENT_BYTES: usize = REQUEST_BYTES_MAX + (512 << 10);

/// The counters that decide when a batch of events is full. The events of one revision are never
/// split across batches.
#[derive(Default)]
pub(super) struct Batch {
    scanned: usize,
    changes: usize,
    bytes: usize,
    pub(super) last_revision: i64,
}

impl Batch {
    /// Returns whether this batch has room for `change`, and if so counts the change as scanned. A
    /// change in the same revision as the previous one always fits.
    pub(super) fn admits(&mut self, change: &KeyChange<'_>) -> bool {
        let revision = change.version.mod_revision;
        if revision != self.last_revision
            && (self.changes >= CHANGES_MAX
                || self.bytes >= BYTES_MAX
                || self.scanned >= SCANNED_MAX)
        {
            return false;
        }
        self.last_revision = revision;
        self.scanned += 1;
        true
    }

    pub(super) fn add(&mut self, change: &KeyChange<'_>) {
        self.changes += 1;
        self.bytes += change.key.len() + change.version.value.as_ref().map_or(0, Bytes::len);
    }
}

/// Splits events into fragments of at most [`FRAGMENT_BYTES`]. A larger event gets its own
/// fragment.
pub(super) fn fragments(events: Vec<Event>) -> Vec<Vec<Event>> {
    let (mut parts, mut bytes) = (vec![Vec::new()], 0);
    for event in events {
        let length = event.encoded_len();
        if bytes > 0 && bytes + length > FRAGMENT_BYTES {
            parts.push(Vec::new());
            bytes = 0;
        }
        bytes += length;
        parts
            .last_mut()
            .expect("there is at least one fragment")
            .push(event);
    }
    parts
}
