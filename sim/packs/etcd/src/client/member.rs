//! Sends membership operations.

use super::with_revision;
use squall_client::request_with_timeout;
use squall_cluster::pb::etcdserverpb::{
    MemberAddRequest, MemberListRequest, MemberPromoteRequest, MemberRemoveRequest,
    cluster_client::ClusterClient,
};
use squall_env::Env;
use squall_etcd_model::ops::{Answer, MemberId, MemberInfo, MemberOp, MemberOutput, Output};
use squall_rpc::Channel;
use std::time::Duration;
use tonic::Status;

/// Sends a membership operation to one node, once. A list omits the members that have one of
/// `hidden_peers` as a peer URL.
pub(super) async fn attempt<E: Env>(
    node: Channel<E>,
    op: &MemberOp,
    hidden_peers: &[String],
    time_left: Duration,
) -> Result<Answer, Status> {
    let mut cluster = ClusterClient::new(node);
    match op {
        MemberOp::List => {
            let reply = cluster
                .member_list(request_with_timeout(
                    time_left,
                    MemberListRequest { linearizable: true },
                ))
                .await?
                .into_inner();
            let members = reply
                .members
                .iter()
                .filter(|m| !m.peer_ur_ls.iter().any(|url| hidden_peers.contains(url)))
                .map(|m| MemberInfo {
                    member: MemberId(m.id),
                    learner: m.is_learner,
                })
                .collect();
            Ok(with_revision(
                Output::Member(MemberOutput::Members { members }),
                reply.header,
            ))
        }
        MemberOp::AddLearner { url } => {
            let add = MemberAddRequest {
                peer_ur_ls: vec![url.clone()],
                is_learner: true,
            };
            let reply = cluster
                .member_add(request_with_timeout(time_left, add))
                .await?
                .into_inner();
            let member = reply
                .member
                .map(|m| MemberId(m.id))
                .ok_or_else(|| Status::unknown("the response does not include the member"))?;
            Ok(with_revision(
                Output::Member(MemberOutput::Added { member }),
                reply.header,
            ))
        }
        MemberOp::Promote { member } => {
            let reply = cluster
                .member_promote(request_with_timeout(
                    time_left,
                    MemberPromoteRequest { id: member.0 },
                ))
                .await?
                .into_inner();
            Ok(with_revision(
                Output::Member(MemberOutput::Promoted),
                reply.header,
            ))
        }
        MemberOp::Remove { member } => {
            let reply = cluster
                .member_remove(request_with_timeout(
                    time_left,
                    MemberRemoveRequest { id: member.0 },
                ))
                .await?
                .into_inner();
            Ok(with_revision(
                Output::Member(MemberOutput::Removed),
                reply.header,
            ))
        }
    }
}
