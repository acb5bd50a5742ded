//! A leader whose disk is full transfers leadership to a member that has space.

use crate::{
    bug::Bug,
    service::{Members, Replica, move_leader},
};
use futures_util::future::join_all;
use squall_env::Env;
use std::time::Duration;

/// The interval at which a leader with a full disk looks for a successor.
const RETRY_INTERVAL: Duration = Duration::from_millis(250);

/// Transfers leadership to another member whenever this node leads and its disk is full. Runs until
/// Raft stops. `timeout` is the time limit for each transfer.
pub(super) async fn transfer_when_full<E: Env>(replica: Replica<E>, timeout: Duration) {
    while replica.is_running() && !E::bug(Bug::FullLeaderStays) {
        replica.space.until_full().await;
        // The entries that filled this disk may still be on their way to the followers. A successor
        // that they fill too could commit nothing, and so would not even serve reads.
        E::sleep(RETRY_INTERVAL).await;
        if replica.space.is_full()
            && replica.leader_term().is_some()
            && let Some(successor) = successor(&replica).await
        {
            // A transfer that fails is retried.
            _ = move_leader(&replica, successor, timeout).await;
        }
    }
}

/// Returns an up-to-date voter with free disk space, to take over leadership. Returns `None` unless
/// a majority of voters has free space, because otherwise no leader could commit anything.
async fn successor<E: Env>(replica: &Replica<E>) -> Option<u64> {
    let voters: Vec<u64> = replica
        .machine
        .state()
        .membership
        .membership()
        .voter_ids()
        .collect();
    let members = Members::of_group(replica.clone());
    let candidates: Vec<u64> = voters
        .iter()
        .copied()
        .filter(|id| *id != replica.id && members.is_active(*id))
        .collect();
    let responses = join_all(candidates.iter().map(|id| replica.has_space(*id))).await;
    let with_space: Vec<u64> = candidates
        .into_iter()
        .zip(responses)
        .filter_map(|(id, has_space)| has_space.then_some(id))
        .collect();
    if 2 * with_space.len() <= voters.len() {
        return None;
    }
    with_space.into_iter().find(|id| members.in_sync(*id))
}
