//! Deliberate bugs in the Watch service, which can be enabled to test that Squall detects them.

use super::state::StreamState;
use crate::bug::Bug;
use squall_env::Env;
use std::sync::atomic::{AtomicUsize, Ordering};

/// Applies the planted bugs that make a watch start at the wrong revision. Returns `start`
/// unchanged if none is enabled.
///
/// `requested` is the client's start revision, `floor` is the compaction revision, and `open`
/// counts the node's other watches.
pub(super) fn shift_start<E: Env>(
    mut start: i64,
    requested: i64,
    floor: i64,
    open: &AtomicUsize,
) -> i64 {
    if E::bug(Bug::WatchResumeOffByOne) && requested > 0 {
        start += 1;
    }
    if E::bug(Bug::WatchResumeRepeats) && requested > 1 {
        start -= 1;
    }
    if E::bug(Bug::MonitorStartsOver) && requested > floor && open.load(Ordering::Relaxed) == 0 {
        start = floor.max(1);
    }
    if E::bug(Bug::WatchIgnoresCompaction) {
        start = start.max(floor);
    }
    start
}

/// Implements the planted bug `cancel-silences-same-key`: removes every watch that covers the same
/// keys as watch `id` from the stream's index.
pub(super) fn unindex_same_range<E: Env>(stream: &mut StreamState<E>, id: i64) {
    let Some(cancelled) = stream.watches.get(&id) else {
        return;
    };
    for (id, watch) in &stream.watches {
        if watch.key == cancelled.key && watch.range_end == cancelled.range_end {
            stream.index.remove(*id, watch);
        }
    }
}
