//! Recognizes a history in which no watch has delivered any change.
//!
//! A progress notification past a change proves that the change was missed. Without one, the change
//! may only be late, so silence is neither a violation nor a pass.

use super::{WatchState, Watches};
use crate::checks::{Verdict, writes};
use crate::ops::{EntryKind, OpEnd, OpId, StreamEvent, View};
use squall_judge::Sink;
use std::time::Duration;

/// The number of starved watches that faults are unlikely to explain, if no other has delivered anything.
const STARVED_MIN: usize = 3;

/// The time that a watch gets to catch up. etcd serves such watches every 100 ms.
pub(super) const CATCH_UP: Duration = Duration::from_millis(400);

/// Returns whether any watch has delivered a change.
pub(super) fn has_delivery(view: &View<'_>) -> bool {
    view.entries().any(|(_, entry)| {
        matches!(&entry.what, EntryKind::Heard { heard: StreamEvent::Events { events, .. }, .. }
            if !events.is_empty())
    })
}

/// Returns whether `watch` stayed open although its node already had a change for it.
fn is_starved(view: &View<'_>, id: OpId, watch: &WatchState<'_>) -> bool {
    let (Some(from), Some(created)) = (watch.from, watch.created) else {
        return false;
    };
    let ops = view.ops();
    let has_waited = ops.iter().any(|op| {
        op.id == id && matches!(op.end, OpEnd::Ok(end, _) if end.since(created.at) >= CATCH_UP)
    });
    let due = from..=created.revision;
    let mut earlier = (ops.iter()).filter(|op| op.position.is_some_and(|at| due.contains(&at)));
    has_waited
        && !watch.is_canceled
        && earlier.any(|op| {
            let changes = writes::acknowledged(op);
            (changes.iter()).any(|(key, value)| watch.matches(key, value.as_deref()))
        })
}

/// Returns `unknown` if several watches were starved, in a history without deliveries or violations.
pub(super) fn check(view: &View<'_>) -> Verdict {
    let Ok(watches) = Watches::check_streams(view, Sink::default()) else {
        return Verdict::Valid;
    };
    let mut starved =
        (watches.by_op.iter()).filter(|((id, _), watch)| is_starved(view, *id, watch));
    let Some(((id, _), watch)) = starved.nth(STARVED_MIN - 1) else {
        return Verdict::Valid;
    };
    Verdict::Unknown(format!(
        "no watch delivered any change, although {id} ({}) and others started before changes that \
         their node had. Check that the system serves watches. If it is only slow, raise the \
         workload's `duration`",
        watch.describe()
    ))
}
