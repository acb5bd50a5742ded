//! The events that start sequences and traps.

use squall_history::{
    Event::{self, *},
    MEMBER_PROMOTED,
};

/// Returns whether the event occurs in the normal operation of a service. A service's own events,
/// such as those of `sometimes!`, are assumed to.
pub(super) fn needs_no_fault(event: Event) -> bool {
    matches!(
        event,
        SnapshotBuilt | LogPurged | WriteAcknowledged | Own(_)
    ) && event != MEMBER_PROMOTED
}

/// Returns the probability, as a fraction, that a seed sets a trap for this event. The service has
/// `custom` events of its own. Traps for frequent events would fire in every run, and leave no time
/// for other faults.
pub(super) fn trap_odds(event: Event, custom: u64) -> (u64, u64) {
    match event {
        LogTruncated | SnapshotInstalled | MembershipTruncated | SpaceExceeded | FailpointHit => {
            (2, 3)
        }
        MembershipProposed | MemberAdded | MemberRemoved | ShardMoving => (1, 3),
        ElectionStarted | LeaderChanged | NodeRestarted | ShardMoved => (1, 6),
        Own(_) => (1, custom + 2),
        _ => (0, 1),
    }
}
