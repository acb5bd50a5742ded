//! Computes when a client's next operation is due.

use squall_env::LocalInstant;
use squall_scenario::workloads::OpTiming;

/// Returns `pace` sped up by a factor of `times`. Operations at a fixed time are unaffected.
pub(crate) fn faster(pace: OpTiming, times: u32) -> OpTiming {
    match pace {
        OpTiming::AfterLast(pause) => OpTiming::AfterLast(pause / times.max(1)),
        OpTiming::AfterStart(interval) => OpTiming::AfterStart(interval / times.max(1)),
        OpTiming::At(at) => OpTiming::At(at),
    }
}

/// Returns the time at which an operation is due. `begun` is when the client first started.
/// `started` and `ended` are when the client's previous operation started and ended.
pub(crate) fn due(
    pace: OpTiming,
    begun: LocalInstant,
    started: LocalInstant,
    ended: LocalInstant,
) -> LocalInstant {
    match pace {
        OpTiming::At(after) => begun + after,
        OpTiming::AfterLast(pause) => ended + pause,
        OpTiming::AfterStart(interval) => started + interval,
    }
}
