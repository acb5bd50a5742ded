//! Sends the heartbeats of all Raft groups on a node from a single timer.
//!
//! openraft's own timer ticks five times per heartbeat interval, and those ticks cost more than all
//! the messages of an idle group. So one task sends the heartbeats of every group that this node
//! leads. openraft's timer runs only in groups where the node has lost contact with the leader. A
//! heartbeat is skipped if all followers have just acknowledged entries.

use super::check_quorum::CheckQuorum;
use crate::service::Replica;
use squall_env::Env;
use std::time::Duration;

/// Sends heartbeats for the groups that this node leads, until Raft stops. In the other groups,
/// enables the election timer only while the node has not heard from a leader recently.
pub(super) async fn send_heartbeats<E: Env>(replicas: Vec<Replica<E>>, interval: Duration) {
    let mut ticking = vec![true; replicas.len()];
    let mut checks: Vec<Option<CheckQuorum<E>>> = replicas.iter().map(|_| None).collect();
    loop {
        E::sleep(interval).await;
        for ((replica, ticking), check) in replicas.iter().zip(&mut ticking).zip(&mut checks) {
            let term = replica.leader_term();
            if check.as_ref().map(CheckQuorum::term) != term {
                *check = term.map(CheckQuorum::new);
            }
            let is_leader = term.is_some();
            let is_due = check.as_mut().is_some_and(|check| {
                !replica.is_acked_by_all(interval / 2) && check.allows_heartbeats(replica)
            });
            if !replica.is_running()
                || (is_due && replica.raft.trigger().heartbeat().await.is_err())
            {
                return;
            }
            // Tolerate a late heartbeat, but not a missing one.
            let has_no_leader = !is_leader && !replica.leader_contact.within::<E>(2 * interval);
            if *ticking != has_no_leader {
                *ticking = has_no_leader;
                replica.raft.runtime_config().tick(has_no_leader);
            }
        }
    }
}
