//! Ends a wait for the service early if its nodes stay busy without recovering.

use super::work_limit::{WorkLimit, may_end_early};
use crate::{
    context::RunContext,
    thresholds::{BUSY_WAIT_AGAIN, BUSY_WAIT_MIN},
};
use squall_history::{EntryKind, SimTime};
use squall_judge::BUSY_WITHOUT_PROGRESS;
use std::sync::Arc;

/// Looks for a livelock while the run waits for its service. A run has at most one at a time.
pub(crate) struct BusyCheck(Arc<WorkLimit>);

impl BusyCheck {
    /// Starts a wait in which the clients may be at full speed until the time `due`. Only a plan with the
    /// default deadline and an overtime lets it end before that.
    pub(crate) fn start(context: &RunContext, due: SimTime) -> BusyCheck {
        let (plan, left) = (&context.plan, due.since(context.now()));
        let mut livelock = context.work.livelock();
        let least = if !may_end_early(plan) {
            left
        } else if livelock.was_shown() {
            left.min(BUSY_WAIT_AGAIN)
        } else {
            // The default of `within` is three failovers.
            left.min(BUSY_WAIT_MIN.max(plan.liveness.within / 3))
        };
        let now = context.machine.elapsed();
        livelock.begin_wait(now + least, now + left);
        BusyCheck(context.work.clone())
    }

    /// Returns true once the nodes have stayed busy for too long.
    pub(crate) fn is_busy(&self) -> bool {
        self.0.livelock().is_shown()
    }

    /// Completes when that is next observed.
    pub(crate) async fn busy(&self) {
        self.0.busy.notified().await;
    }

    /// Sleeps until `end`, but wakes early and returns true if the nodes have stayed busy.
    pub(crate) async fn sleep_until(&self, context: &RunContext, end: SimTime) -> bool {
        tokio::select! {
            biased;
            () = context.machine.sleep_until(end) => false,
            () = self.busy() => true,
        }
    }
}

impl Drop for BusyCheck {
    fn drop(&mut self) {
        self.0.livelock().end_wait();
    }
}

/// Records that a wait has ended early.
pub(crate) fn note_busy(context: &RunContext) {
    let event = BUSY_WITHOUT_PROGRESS;
    context.record(EntryKind::Event { event, node: None });
}
