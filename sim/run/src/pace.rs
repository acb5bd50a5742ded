//! When a client asks next.

use squall_env::LocalInstant;
use squall_scenario::workloads::Pace;

/// A pace this many times as fast; what has a time of its own keeps it.
pub(crate) fn faster(pace: Pace, times: u32) -> Pace {
    match pace {
        Pace::AfterLast(pause) => Pace::AfterLast(pause / times.max(1)),
        Pace::AfterStart(interval) => Pace::AfterStart(interval / times.max(1)),
        Pace::At(at) => Pace::At(at),
    }
}

/// When an operation is due.
pub(crate) fn due(
    pace: Pace,
    begun: LocalInstant,
    started: LocalInstant,
    ended: LocalInstant,
) -> LocalInstant {
    match pace {
        Pace::At(after) => begun + after,
        Pace::AfterLast(pause) => ended + pause,
        Pace::AfterStart(interval) => started + interval,
    }
}
