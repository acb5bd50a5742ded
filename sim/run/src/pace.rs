//! Computes when a client's next operation is due.

use squall_env::LocalInstant;
use squall_scenario::workloads::Pace;

/// Returns `pace` sped up by a factor of `times`. Operations at a fixed time are unaffected.
pub(crate) fn faster(pace: Pace, times: u32) -> Pace {
    match pace {
        Pace::AfterLast(pause) => Pace::AfterLast(pause / times.max(1)),
        Pace::AfterStart(interval) => Pace::AfterStart(interval / times.max(1)),
        Pace::At(at) => Pace::At(at),
    }
}

/// Returns the time at which an operation is due. `begun` is when the client first started.
/// `started` and `ended` refer to its previous operation.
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
