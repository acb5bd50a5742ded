//! How a member learns that the cluster has removed it.

use crate::{
    Bug,
    member::request,
    pb::peer::{MembersRequest, peer_client::PeerClient},
    service::{Members, Replica, move_leader},
};
use futures_util::future::join_all;
use squall_env::Env;
use std::{net::SocketAddr, time::Duration};

/// As etcd: a member that was removed goes on for so long, and answers what it was asked: its own removal, for one.
const GOES_ON: Duration = Duration::from_secs(1);

/// Ends once every Raft group has removed this node, of which it was a member. They follow the first one, by the word of whoever leads them:
/// until that was somebody else, it serves them.
pub(super) async fn removed_from_all<E: Env>(replicas: Vec<Replica<E>>, handover: Duration) -> u64 {
    if E::bug(Bug::RemovedCampaigns) {
        std::future::pending::<()>().await;
    }
    let id = removed(replicas[0].clone()).await;
    join_all(replicas[1..].iter().map(async |replica| {
        let hands_over = async {
            loop {
                if let Some(other) = Members::alone(replica.clone()).successor() {
                    // Refused, or too late: it is tried again.
                    let _ = move_leader(replica, other, handover).await;
                }
                E::sleep(GOES_ON).await;
            }
        };
        tokio::select! {
            biased;
            _ = removed(replica.clone()) => {}
            () = hands_over => {}
        }
    }))
    .await;
    id
}

/// Ends a little after one of them has.
async fn removed<E: Env>(replica: Replica<E>) -> u64 {
    tokio::select! {
        biased;
        () = has_applied_it(&replica) => {}
        () = is_told_by_others(&replica) => {}
    }
    E::sleep(GOES_ON).await;
    replica.id
}

/// The leader saw its own removal through, and some followers hear of theirs.
async fn has_applied_it<E: Env>(replica: &Replica<E>) {
    let mut progress = replica.machine.changes_of_members();
    let mut was_member = false;
    loop {
        let is_member = replica
            .machine
            .applying()
            .membership
            .membership()
            .get_node(&replica.id)
            .is_some();
        if was_member && !is_member {
            return;
        }
        was_member |= is_member;
        if progress.changed().await.is_err() {
            return std::future::pending().await;
        }
    }
}

/// A leader stops talking to whom it removes, so most do not hear of it; nor does who was down. A member without a leader asks the others
/// for the members. They confirm them with their leader, after this one was a member: where it is not among them, it was removed.
async fn is_told_by_others<E: Env>(replica: &Replica<E>) {
    loop {
        E::sleep(replica.leaderless).await;
        if replica.served_leader().is_some() {
            continue;
        }
        for addr in others(replica) {
            let asked = request(MembersRequest { confirmed: true }, 2 * replica.leaderless);
            if let Ok(reply) = PeerClient::new(replica.channel(addr)).members(asked).await {
                if reply
                    .get_ref()
                    .members
                    .iter()
                    .all(|known| known.id != replica.id)
                {
                    return;
                }
                break;
            }
        }
    }
}

/// Where the other members are dialled. None, while this one is no member yet.
fn others<E: Env>(replica: &Replica<E>) -> Vec<SocketAddr> {
    let applying = replica.machine.applying();
    let membership = applying.membership.membership();
    let others = membership
        .nodes()
        .filter(|(id, _)| **id != replica.id && membership.get_node(&replica.id).is_some());
    others.filter_map(|(_, node)| node.addr()).collect()
}
