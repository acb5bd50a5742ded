//! Sends the heartbeats of all Raft groups on a node from a single timer.
//!
//! The heartbeats of all groups then share one message to each peer. A heartbeat is skipped if all
//! followers have just acknowledged entries.

use super::check_quorum::CheckQuorum;
use crate::{
    bug::Bug,
    raft::stored_by_majority,
    service::{Handovers, Replica},
};
use squall_env::Env;
use std::time::Duration;

/// Sends heartbeats for the groups that this node leads, until Raft stops. In the other groups,
/// suspends elections while votes are pending. Also starts the hand-overs that the groups need.
pub(super) async fn send_heartbeats<E: Env>(replicas: Vec<Replica<E>>, interval: Duration) {
    let mut checks: Vec<Option<CheckQuorum<E>>> = replicas.iter().map(|_| None).collect();
    let mut handovers: Vec<Handovers<E>> = replicas.iter().map(|_| Handovers::new()).collect();
    loop {
        E::sleep(interval).await;
        for ((replica, check), handovers) in replicas.iter().zip(&mut checks).zip(&mut handovers) {
            let term = replica.leader_term();
            handovers.check(replica, term.is_some(), &replicas[0]);
            if check.as_ref().map(CheckQuorum::term) != term {
                *check = term.map(CheckQuorum::new);
            }
            if E::bug(Bug::CommitOldTerm) {
                replica
                    .announced_commit
                    .announce_prematurely(stored_by_majority(&replica.raft));
            }
            let is_due = check.as_mut().is_some_and(|check| {
                !replica.is_acked_by_all(interval / 2) && check.allows_heartbeats(replica)
            });
            if !replica.is_running()
                || (is_due && replica.raft.trigger().heartbeat().await.is_err())
            {
                return;
            }
            // A leader campaigns only to end a leadership transfer that has failed.
            let is_stuck = term.is_some() && E::bug(Bug::FollowTheHint);
            let may_elect =
                !is_stuck && !replica.votes.delay_election::<E>(replica.election_timeout);
            let switches = replica.raft.runtime_config();
            if switches.is_elect_enabled() != may_elect {
                switches.elect(may_elect);
            }
        }
    }
}
