//! Prolongs a run while leaders keep changing, so that the `liveness` checker can tell whether
//! leadership settles.

use crate::{
    context::RunContext,
    phases::busy_check::{BusyCheck, note_busy},
    recovery::timeouts,
    thresholds::BUSY_WAIT_MIN,
};
use squall_history::{EntryKind, SimTime};
use squall_judge::{Elections, LEADERSHIP_DUE, LEADERSHIP_UNDECIDED};
use std::time::Duration;

/// The interval at which the nodes' reports are inspected.
const POLL_INTERVAL: Duration = Duration::from_millis(100);

/// Waits until leadership has settled, or has kept changing beyond `deadline`. The clients must have
/// stopped, because their requests can transfer leadership.
///
/// The wait is bounded: only an election prolongs it, and a few late elections end it. Busy
/// nodes get only half of a long tenure, which leaves the check undecided.
pub(crate) async fn await_stable_leaders(context: &RunContext, deadline: SimTime) {
    let Some(tenure) = timeouts::stable_tenure(&context.plan) else {
        return;
    };
    let deadline = deadline.max(context.now() + tenure);
    let (busy_check, mut due) = (BusyCheck::start(context, deadline), None);
    loop {
        let now = context.now();
        let is_undecided = move |elections: &Elections, wait: Duration| {
            let is_recent = |[previous, last]: [SimTime; 2]| {
                last.since(previous) < tenure && now.since(last) < wait
            };
            elections.last_changes().any(is_recent)
                && due.is_none_or(|due| elections.unsettled_group(due).is_none())
        };
        if !context
            .recorder
            .with_elections(|it| is_undecided(it, tenure))
        {
            return;
        }
        if due.is_none() && (now >= deadline || busy_check.is_busy()) {
            due = Some(now);
            if now < deadline {
                note_busy(context);
            }
            context.note_stuck();
            context.record(EntryKind::Event {
                event: LEADERSHIP_DUE,
                node: None,
            });
        }
        let shorter = BUSY_WAIT_MIN.max(tenure / 2);
        if busy_check.is_busy()
            && !context
                .recorder
                .with_elections(|it| is_undecided(it, shorter))
        {
            let event = LEADERSHIP_UNDECIDED;
            return context.record(EntryKind::Event { event, node: None });
        }
        context.sleep(POLL_INTERVAL).await;
    }
}
