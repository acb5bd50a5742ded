//! Detects that the cluster has removed this member.

use crate::{
    bug::Bug,
    member::with_deadline,
    pb::peer::{MembersRequest, peer_client::PeerClient},
    service::{Members, Replica, move_leader},
};
use futures_util::future::join_all;
use squall_env::Env;
use std::{net::SocketAddr, time::Duration};

/// The time for which a removed member keeps running, as in etcd. This lets it complete pending
/// requests, including its own removal.
const GRACE_PERIOD: Duration = Duration::from_secs(1);

/// The number of election timeouts after startup in which a founder without a membership assumes
/// that the first election is still in progress.
const BOOTSTRAP_ELECTIONS: u32 = 10;

/// Waits until every Raft group has removed this node, and returns the node's id.
///
/// Group 0 removes the node first, and the leaders of the other groups then do the same. Meanwhile
/// the node keeps serving those groups, and tries to transfer leadership of any that it leads.
/// If the node is one of the cluster's initial members, `founders` has the addresses of the others.
pub(super) async fn wait_for_removal<E: Env>(
    replicas: Vec<Replica<E>>,
    founders: Option<Vec<SocketAddr>>,
    transfer_timeout: Duration,
) -> u64 {
    if E::bug(Bug::RemovedCampaigns) {
        std::future::pending::<()>().await;
    }
    let founders = founders.as_deref();
    let id = wait_for_group_removal(replicas[0].clone(), founders).await;
    join_all(replicas[1..].iter().map(async |replica| {
        let transfer = async {
            loop {
                if let Some(other) = Members::of_group(replica.clone()).next_in_rotation() {
                    // On failure, the next round tries again.
                    let _ = move_leader(replica, other, transfer_timeout).await;
                }
                E::sleep(GRACE_PERIOD).await;
            }
        };
        tokio::select! {
            biased;
            _ = wait_for_group_removal(replica.clone(), founders) => {}
            () = transfer => {}
        }
    }))
    .await;
    id
}

/// Waits until one group has removed this node, and then for the grace period.
async fn wait_for_group_removal<E: Env>(
    replica: Replica<E>,
    founders: Option<&[SocketAddr]>,
) -> u64 {
    tokio::select! {
        biased;
        () = removal_applied(&replica, founders.is_some()) => {}
        () = removal_reported_by_peers(&replica, founders.unwrap_or_default()) => {}
    }
    E::sleep(GRACE_PERIOD).await;
    replica.id
}

/// Waits until this node applies the log entry that removes it. A removed leader applies that
/// entry, but a removed follower may never do so.
///
/// A founder is in the first membership, so it also recognizes a removal that it applied before a
/// restart. Any other node cannot tell that from a log that has not reached its addition yet.
async fn removal_applied<E: Env>(replica: &Replica<E>, is_founder: bool) {
    let mut progress = replica.machine.membership_changes();
    let (mut was_member, mut last_size) = (false, 0);
    loop {
        let (is_member, size) = {
            let applied = &replica.machine.state().membership;
            was_member |= is_founder && applied.log_id().is_some();
            let members = applied.membership();
            (
                members.get_node(&replica.id).is_some(),
                members.nodes().count(),
            )
        };
        let has_shrunk = size < std::mem::replace(&mut last_size, size);
        if has_shrunk && E::bug(Bug::WrongMemberLeaves) && replica.leader_term().is_some() {
            return;
        }
        if was_member && !is_member {
            return;
        }
        was_member |= is_member;
        if progress.changed().await.is_err() {
            return std::future::pending().await;
        }
    }
}

/// Waits until a peer reports a membership without this node.
///
/// A leader stops replicating to a member that it removes, so that member often never receives the
/// removal entry, especially if it was down. A member without a leader therefore polls its peers.
/// The peers confirm the membership with a quorum, so a reported membership without this node
/// proves that it was removed.
///
/// A founder may be removed before it has applied any membership. It then polls `founders`.
async fn removal_reported_by_peers<E: Env>(replica: &Replica<E>, founders: &[SocketAddr]) {
    let bootstrap_end = E::now() + BOOTSTRAP_ELECTIONS * replica.election_timeout;
    loop {
        E::sleep(replica.election_timeout).await;
        if replica.reported_leader().is_some() {
            continue;
        }
        let mut peers = peer_addrs(replica);
        if peers.is_empty() && E::now() >= bootstrap_end {
            peers = founders.to_vec();
        }
        for addr in peers {
            let members_request = with_deadline(
                MembersRequest { confirmed: true },
                2 * replica.election_timeout,
            );
            if let Ok(reply) = PeerClient::new(replica.channel(addr))
                .members(members_request)
                .await
            {
                if reply
                    .get_ref()
                    .members
                    .iter()
                    .all(|member| member.id != replica.id)
                {
                    return;
                }
                break;
            }
        }
    }
}

/// Returns the addresses of the other members, or nothing if this node is not a member yet.
fn peer_addrs<E: Env>(replica: &Replica<E>) -> Vec<SocketAddr> {
    let state = replica.machine.state();
    let membership = state.membership.membership();
    let others = membership
        .nodes()
        .filter(|(id, _)| **id != replica.id && membership.get_node(&replica.id).is_some());
    others.filter_map(|(_, node)| node.addr()).collect()
}
