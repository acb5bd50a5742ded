//! Sends membership and maintenance requests.

use super::reply;
use sha2::{Digest as _, Sha256};
use squall_client::request_with_timeout as within;
use squall_cluster::pb::etcdserverpb::{
    self as pb, alarm_request::AlarmAction, cluster_client::ClusterClient,
    maintenance_client::MaintenanceClient,
};
use squall_env::{Env, timeout};
use squall_etcd_model::ops::{
    MemberId,
    call::{AdminRequest, Body, Member, NodeStatus, Reply},
};
use squall_rpc::Channel;
use std::time::Duration;
use tonic::Status;

/// Sends a request to one node, once. `node_urls` are the peer URLs of the run's nodes, if known.
pub(super) async fn send<E: Env>(
    node: Channel<E>,
    request: &AdminRequest,
    node_urls: &[String],
    left: Duration,
) -> Result<Reply, Status> {
    use AdminRequest as R;
    let to_member = |member: pb::Member| Member {
        id: MemberId(member.id),
        is_node: member.peer_ur_ls.iter().any(|url| node_urls.contains(url)),
        name: member.name,
        peer_urls: member.peer_ur_ls,
        client_urls: member.client_ur_ls,
        learner: member.is_learner,
    };
    let members = |added: Option<pb::Member>, members: Vec<pb::Member>| Body::Members {
        added: added.map(to_member),
        members: members.into_iter().map(to_member).collect(),
    };
    let mut cluster = ClusterClient::new(node.clone());
    let mut maintenance = MaintenanceClient::new(node.clone());
    Ok(match request.clone() {
        R::List { linearizable } => {
            let list = within(left, pb::MemberListRequest { linearizable });
            let response = cluster.member_list(list).await?.into_inner();
            reply(response.header, members(None, response.members))
        }
        R::Add { urls, learner } => {
            let add = pb::MemberAddRequest {
                peer_ur_ls: urls,
                is_learner: learner,
            };
            let response = cluster.member_add(within(left, add)).await?.into_inner();
            reply(response.header, members(response.member, response.members))
        }
        R::Update { member, urls } => {
            let update = pb::MemberUpdateRequest {
                id: member.0,
                peer_ur_ls: urls,
            };
            let response = cluster
                .member_update(within(left, update))
                .await?
                .into_inner();
            reply(response.header, members(None, response.members))
        }
        R::Promote { member } => {
            let promote = within(left, pb::MemberPromoteRequest { id: member.0 });
            let response = cluster.member_promote(promote).await?.into_inner();
            reply(response.header, members(None, response.members))
        }
        R::Remove { member } => {
            let remove = within(left, pb::MemberRemoveRequest { id: member.0 });
            let response = cluster.member_remove(remove).await?.into_inner();
            reply(response.header, members(None, response.members))
        }
        R::Status => {
            let status = within(left, pb::StatusRequest {});
            let response = maintenance.status(status).await?.into_inner();
            let status = NodeStatus {
                version: response.version,
                db_size: response.db_size,
                db_size_in_use: response.db_size_in_use,
                leader: response.leader,
                term: response.raft_term,
                index: response.raft_index,
                applied: response.raft_applied_index,
                errors: response.errors,
                learner: response.is_learner,
            };
            reply(response.header, Body::Status(status))
        }
        R::Hash => {
            let response = maintenance.hash(within(left, pb::HashRequest {})).await?;
            let pb::HashResponse { header, hash } = response.into_inner();
            reply(header, Body::Hash { hash, compacted: 0 })
        }
        R::HashKv { revision } => {
            let revision = revision as i64;
            let hash = within(left, pb::HashKvRequest { revision });
            let response = maintenance.hash_kv(hash).await?.into_inner();
            let (hash, compacted) = (response.hash, response.compact_revision);
            reply(response.header, Body::Hash { hash, compacted })
        }
        R::Alarm { clear } => {
            let alarm = clear.map_or_else(pb::AlarmRequest::default, |member| pb::AlarmRequest {
                action: AlarmAction::Deactivate.into(),
                member_id: member.0,
                alarm: pb::AlarmType::Nospace.into(),
            });
            let response = maintenance.alarm(within(left, alarm)).await?.into_inner();
            let alarms = response.alarms.iter();
            let alarms = alarms
                .map(|it| (MemberId(it.member_id), it.alarm))
                .collect();
            reply(response.header, Body::Alarms { alarms })
        }
        R::Defragment => {
            let defragment = within(left, pb::DefragmentRequest {});
            let response = maintenance.defragment(defragment).await?.into_inner();
            reply(response.header, Body::Done)
        }
        R::Snapshot => timeout::<E, _>(left, download_snapshot(node))
            .await
            .map_err(|_| Status::deadline_exceeded("the snapshot did not arrive in time"))??,
        R::MoveLeader { target } => {
            let target_id = target.0;
            let transfer = within(left, pb::MoveLeaderRequest { target_id });
            let response = maintenance.move_leader(transfer).await?.into_inner();
            reply(response.header, Body::Done)
        }
    })
}

async fn download_snapshot<E: Env>(node: Channel<E>) -> Result<Reply, Status> {
    let mut responses = MaintenanceClient::new(node)
        .snapshot(pb::SnapshotRequest {})
        .await?
        .into_inner();
    let (mut checksum, mut chunks) = (Sha256::new(), vec![]);
    let mut last = pb::SnapshotResponse::default();
    while let Some(response) = responses.message().await? {
        checksum.update(&last.blob);
        chunks.push((response.blob.len() as u64, response.remaining_bytes));
        last = response;
    }
    let body = Body::Snapshot {
        chunks,
        checksum_matches: checksum.finalize()[..] == last.blob[..],
    };
    Ok(reply(last.header, body))
}
