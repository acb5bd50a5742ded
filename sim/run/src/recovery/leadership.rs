//! Prolongs a run while leaders keep changing, so that the `liveness` checker can tell whether
//! leadership settles.

use crate::{context::RunContext, recovery::timeouts};
use squall_history::{EntryKind, SimTime};
use squall_judge::{Elections, LEADERSHIP_DUE};
use std::time::Duration;

/// The interval at which the nodes' reports are inspected.
const POLL_INTERVAL: Duration = Duration::from_millis(100);

/// Waits until leadership has settled, or has kept changing beyond `deadline`. The clients must have
/// stopped, because their requests can transfer leadership.
///
/// The wait is bounded: only an election prolongs it, and a few late elections end it.
pub(crate) async fn await_stable_leaders(context: &RunContext, deadline: SimTime) {
    let Some(tenure) = timeouts::stable_tenure(&context.plan) else {
        return;
    };
    let deadline = deadline.max(context.now() + tenure);
    let mut due = None;
    loop {
        let now = context.now();
        let is_undecided = move |elections: &Elections| {
            let is_recent = |[previous, last]: [SimTime; 2]| {
                last.since(previous) < tenure && now.since(last) < tenure
            };
            elections.last_changes().any(is_recent)
                && due.is_none_or(|due| elections.unsettled_group(due).is_none())
        };
        if !context
            .recorder
            .with_elections(|elections| is_undecided(elections))
        {
            return;
        }
        if due.is_none() && now >= deadline {
            due = Some(now);
            context.note_stuck();
            context.record(EntryKind::Event {
                event: LEADERSHIP_DUE,
                node: None,
            });
        }
        context.sleep(POLL_INTERVAL).await;
    }
}
