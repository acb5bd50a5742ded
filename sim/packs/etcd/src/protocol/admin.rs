//! Performs admin faults, and reads a node's final state.

use super::{
    api::Api,
    members::{MemberMonitor, RETRY_INTERVAL},
};
use squall_client::describe_status;
use squall_env::{Env, timeout};
use squall_history::{NodeId, Observation};
use squall_run::{Admin, AdminError, SimEnv, protocol::Readiness};
use std::time::Duration;
use tonic::{Code, Status};

/// The time for which a request waits for its node to be ready, and for which a membership change
/// is retried. etcd rejects such changes until its members have been connected for 5 s.
const TIMEOUT: Duration = Duration::from_secs(10);

/// Performs `request` on this host's node, once that is ready.
pub(super) async fn perform(
    api: &Api,
    monitor: Option<&MemberMonitor>,
    ready: Readiness,
    request: Admin,
) -> Result<(), AdminError> {
    until_ready(ready).await?;
    let result = match request {
        Admin::TransferLeader { to } => match api.member(to).await {
            Ok(Some(member)) => match api.move_leader(member.id).await {
                Err(status) if status.code() == Code::DeadlineExceeded => {
                    return Err(AdminError::TimedOut);
                }
                result => result,
            },
            Ok(None) => return Err(format!("{to} is not a member").into()),
            Err(status) => Err(status),
        },
        Admin::Compact { keep } => match api.status(api.node).await {
            Ok(status) => {
                let current = status.header.map_or(0, |header| header.revision);
                match current.saturating_sub_unsigned(keep) {
                    ..=0 => return Err(format!("the store has only {current} revisions").into()),
                    revision => api.compact(revision).await,
                }
            }
            Err(status) => Err(status),
        },
        Admin::Defragment => api.defragment().await,
        Admin::AddMember { node } | Admin::AddLearner { node } => {
            change_members(api, monitor, node, Wanted::Member).await
        }
        Admin::Promote { node } => change_members(api, monitor, node, Wanted::Voter).await,
        Admin::RemoveMember { node } => change_members(api, monitor, node, Wanted::Absent).await,
        Admin::Snapshot | Admin::MoveShard { .. } => {
            return Err("etcd's API has no such request".to_string().into());
        }
    };
    result.map_err(|status| describe_status(&status).into())
}

async fn until_ready(ready: Readiness) -> Result<(), String> {
    let result = timeout::<SimEnv, _>(TIMEOUT, ready.wait()).await;
    result.map_err(|_| "the node is not ready".to_string())
}

/// The result of a membership change for one node.
#[derive(Clone, Copy)]
enum Wanted {
    Member,
    Voter,
    Absent,
}

/// Removes or promotes `node`, or waits until it is a member: a new node sends the request to add it
/// itself, because its program must not start before that succeeds.
async fn change_members(
    api: &Api,
    monitor: Option<&MemberMonitor>,
    node: NodeId,
    wanted: Wanted,
) -> Result<(), Status> {
    let deadline = SimEnv::now() + TIMEOUT;
    loop {
        let result = match (api.member(node).await, wanted) {
            (Ok(Some(member)), Wanted::Voter) if member.is_learner => {
                api.promote(api.node, member.id).await
            }
            (Ok(Some(member)), Wanted::Absent) => api.remove(api.node, member.id).await,
            (Ok(Some(_)), _) | (Ok(None), Wanted::Absent) => Ok(()),
            (Ok(None), _) => Err(Status::deadline_exceeded(format!(
                "{node} has not joined yet"
            ))),
            (Err(status), _) => Err(status),
        };
        if result.is_ok() || SimEnv::now() >= deadline {
            if let Some(monitor) = monitor {
                monitor.refresh().await;
            }
            return result;
        }
        SimEnv::sleep(RETRY_INTERVAL).await;
    }
}

/// Returns the applied index of this host's node, with the hash of its store at that index. Returns
/// `None` if a request fails, or the node applies an entry in between.
pub(super) async fn final_state(api: &Api) -> Option<Observation> {
    let applied = api.applied(api.node).await.ok()?;
    let response = api.hash_kv().await.ok()?;
    let revision = response.header?.revision.unsigned_abs();
    let hash = revision << 32 | u64::from(response.hash);
    let is_unchanged = api.applied(api.node).await.ok()? == applied;
    is_unchanged.then_some(Observation::Final { applied, hash })
}
