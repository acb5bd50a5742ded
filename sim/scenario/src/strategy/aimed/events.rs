//! The events that start sequences and traps.

use squall_history::Event::{self, *};

/// Returns whether the event occurs in the normal operation of a service. A service's own events,
/// such as those of `sometimes!`, are assumed to.
pub(super) fn needs_no_fault(event: Event) -> bool {
    matches!(event, SnapshotBuilt | LogPurged | WriteAcknowledged)
        || (!event.is_core() && event != MemberPromoted)
}

/// A probability: `chances` out of `total`.
pub(super) struct Odds {
    pub(super) chances: u64,
    pub(super) total: u64,
}

/// Returns the probability that a seed sets a trap for this event. The service has
/// `custom` events of its own. Traps for frequent events would fire in every run, and leave no time
/// for other faults.
pub(super) fn trap_odds(event: Event, custom: u64) -> Odds {
    let odds = |chances, total| Odds { chances, total };
    match event {
        LogTruncated | SnapshotInstalled | MembershipTruncated | SpaceExceeded | FailpointHit => {
            odds(2, 3)
        }
        MembershipProposed | MemberAdded | MemberRemoved | ShardMoving => odds(1, 3),
        ElectionStarted | LeaderChanged | NodeRestarted | ShardMoved => odds(1, 6),
        _ if !event.is_core() => odds(1, custom + 2),
        _ => odds(0, 1),
    }
}
