//! The last phase of a run, in which replicas converge and report their final state.

use crate::{context::RunContext, membership::Membership, unready::unready_nodes};
use squall_history::{EntryKind, SimTime};
use squall_judge::FINAL_STATE_MISSING;
use std::time::Duration;

/// The interval at which the replicas' states are compared.
const POLL_INTERVAL: Duration = Duration::from_millis(50);

/// Waits until all running replicas are ready and have the same state, or the deadline passes. Then
/// records the state of each.
pub(crate) async fn settle(context: &RunContext, membership: &Membership, deadline: SimTime) {
    loop {
        membership.query_final_states(deadline).await;
        let finals = membership.final_states();
        let settled = finals
            .iter()
            .all(|(_, saw)| saw.is_some() && *saw == finals[0].1);
        let reporting = finals.iter().filter(|(_, saw)| saw.is_some());
        let reporting = Vec::from_iter(reporting.map(|(node, _)| *node));
        let unready = unready_nodes(context, membership, &reporting);
        if (settled && unready.is_empty()) || context.now() >= deadline {
            unready.into_iter().for_each(|event| context.record(event));
            if membership.has_queries() && finals.iter().all(|(_, saw)| saw.is_none()) {
                context.record(EntryKind::Event {
                    event: FINAL_STATE_MISSING,
                    node: None,
                });
            }
            for (node, saw) in finals {
                for saw in saw.into_iter().flatten() {
                    context.record(EntryKind::Node { node, saw });
                }
            }
            return;
        }
        context.sleep(POLL_INTERVAL).await;
    }
}
