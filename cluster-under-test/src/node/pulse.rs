//! The pulse of a node. openraft's clock ticks five times for each heartbeat, which costs more than all that an idle group has to say. So the
//! groups that the node leads beat at one moment, and a group that hears its leader needs no clock. A heartbeat says that there is a leader:
//! where entries have just said so, none is sent.

use super::check_quorum::CheckQuorum;
use crate::service::Replica;
use squall_env::Env;
use std::time::Duration;

/// Beats until Raft ends, for the groups that this node leads; lets the others look out for an election only while they hear nobody.
pub(super) async fn keep_beating<E: Env>(replicas: Vec<Replica<E>>, every: Duration) {
    let mut looks_out = vec![true; replicas.len()];
    let mut checks: Vec<Option<CheckQuorum<E>>> = replicas.iter().map(|_| None).collect();
    loop {
        E::sleep(every).await;
        for ((replica, looks_out), check) in replicas.iter().zip(&mut looks_out).zip(&mut checks) {
            let term = replica.leads();
            if check.as_ref().map(CheckQuorum::term) != term {
                *check = term.map(CheckQuorum::new);
            }
            let leads = term.is_some();
            let is_due = check.as_mut().is_some_and(|check| {
                !replica.is_heard_by_all(every / 2) && check.allows_heartbeats(replica)
            });
            if !replica.runs() || (is_due && replica.raft.trigger().heartbeat().await.is_err()) {
                return;
            }
            // The next heartbeat may be late, but not missing.
            let is_alone = !leads && !replica.heard.within::<E>(2 * every);
            if *looks_out != is_alone {
                *looks_out = is_alone;
                replica.raft.runtime_config().tick(is_alone);
            }
        }
    }
}
