//! Records a plan's time limits in the history, where checkers can read them.

use crate::record::history_sink::HistorySink;
use squall_collections::DynSort;
use squall_history::{Entry, EntryKind, OpId, SimTime};
use squall_judge::DEADLINE_SLACK;
use squall_scenario::Plan;
use std::time::Duration;

/// Records the event of each workload's time limit, and of the `slack` for a slow cluster, once that
/// much of the run has passed. `sleep_until` waits for a time of the history.
pub async fn record_time_limits<F: Future<Output = ()>>(
    plan: &Plan,
    slack: Duration,
    history: &dyn HistorySink,
    sleep_until: impl Fn(SimTime) -> F,
) {
    let workloads = plan.planned_workloads().iter();
    let mut limits: Vec<_> = workloads.filter_map(|it| it.time_limit()).collect();
    limits.extend((!slack.is_zero()).then_some((slack, DEADLINE_SLACK)));
    limits.dyn_sort();
    for (limit, event) in limits {
        sleep_until(SimTime(0) + limit).await;
        history.write(EntryKind::Event { event, node: None });
    }
}

/// Returns whether `failed` is a write that moved to another node, and is still in the first half of
/// its `timeout`.
pub(crate) fn is_quick_error(
    history: &[Entry],
    failed: OpId,
    now: SimTime,
    timeout: Duration,
) -> bool {
    let mut recent = history
        .iter()
        .rev()
        .take_while(|entry| now.since(entry.t) < timeout / 2);
    let invocation = recent.clone().find_map(|entry| match &entry.what {
        EntryKind::Invoke { client, op, ask } if *op == failed && ask.is_plain_write() => {
            Some((entry.t, *client))
        }
        _ => None,
    });
    invocation.is_some_and(|(invoked, writer)| {
        recent.any(|entry| {
            entry.t > invoked
                && matches!(entry.what, EntryKind::Asks { client, .. } if client == writer)
        })
    })
}
