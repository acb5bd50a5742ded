//! The events that each kind of fault is likely to cause.

use crate::target::Target;
use squall_history::Event::{self, *};

/// Returns whether the event occurs in the normal operation of a service. A service's own events,
/// such as those of `sometimes!`, are assumed to.
pub(super) fn needs_no_fault(event: Event) -> bool {
    matches!(
        event,
        SnapshotBuilt | LogPurged | WriteAcknowledged | Own(_)
    )
}

/// Returns the events that are likely to follow a fault of this kind on `target`. More likely or
/// more interesting events are listed more than once.
pub(super) fn caused_by(kind: &str, target: Option<&Target>) -> Vec<Event> {
    // The subject of an event is often the leader or a candidate.
    let may_depose = !matches!(target, Some(Target::OneFollower) | None);
    let election: &[Event] = if may_depose {
        &[ElectionStarted, LeaderChanged, LeaderChanged]
    } else {
        &[]
    };
    let truncation: &[Event] = if may_depose {
        &[LogTruncated, LogTruncated]
    } else {
        &[]
    };
    match kind {
        "kill" | "stop" | "restart" | "crash-loop" | "rolling-restart" | "disk-lose-unsynced"
        | "disk-torn-write" => {
            [election, &[NodeRestarted, NodeRestarted, SnapshotInstalled]].concat()
        }
        "partition" | "pause" | "flap" => [election, truncation, &[SnapshotInstalled]].concat(),
        "failpoint" => vec![
            FailpointHit,
            FailpointHit,
            FailpointHit,
            NodeRestarted,
            LeaderChanged,
        ],
        "transfer-leader" => vec![ElectionStarted, LeaderChanged],
        "disk-io-error" => [election, &[NodeRestarted, NodeRestarted]].concat(),
        "disk-full" => [election, &[SpaceExceeded]].concat(),
        "wipe" | "disk-bitflip" | "disk-truncate" | "disk-misdirect" => {
            vec![NodeRestarted, SnapshotInstalled]
        }
        "snapshot" | "defragment" => vec![SnapshotBuilt, LogPurged],
        "grow" | "replace" => vec![
            MembershipProposed,
            MembershipProposed,
            MemberAdded,
            SnapshotInstalled,
        ],
        "shrink" => vec![MembershipProposed, MembershipProposed, MemberRemoved],
        "move-shard" => vec![ShardMoving, ShardMoved],
        _ => vec![],
    }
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
