//! The Admin service, which exposes a node's Raft state and manages shards.

use super::{Shards, replica::Replica};
use crate::{
    pb::{
        admin::{
            DescribeRaftRequest, DescribeRaftResponse, MoveShardRequest, MoveShardResponse,
            ShardsRequest, ShardsResponse, admin_server,
            describe_raft_response::{Entry, State},
        },
        internal::{self, command::Request as Command},
    },
    raft::LogReader,
};
use openraft::{EntryPayload, ServerState};
use openraft_rt::WatchReceiver as _;
use prost::Message as _;
use squall_env::Env;
use tonic::{Request, Response, Status};

/// The maximum number of log entries in a response.
const ENTRIES_MAX: usize = 1000;

/// The Admin service of one node.
pub(crate) struct AdminService<E: Env> {
    /// The replica and the log of each Raft group.
    pub(crate) groups: Vec<(Replica<E>, LogReader<E>)>,
    pub(crate) shards: Shards<E>,
}

fn kind(command: &internal::Command) -> &'static str {
    match &command.request {
        Some(Command::Put(_)) => "put",
        Some(Command::DeleteRange(_)) => "delete",
        Some(Command::Txn(_)) => "txn",
        Some(Command::Compact(_)) => "compact",
        Some(Command::LeaseGrant(_)) => "lease-grant",
        Some(Command::LeaseRevoke(_)) => "lease-revoke",
        Some(Command::LeaseExpiry(_)) => "lease-expiry",
        Some(Command::Member(_)) => "member",
        Some(Command::SessionOpen(_)) => "session-open",
        Some(Command::SessionJoin(_)) => "session-join",
        Some(Command::SlotStep(_)) => "slot-step",
        Some(Command::LeaseStep(_)) => "lease-step",
        None => "unknown",
    }
}

#[tonic::async_trait]
impl<E: Env> admin_server::Admin for AdminService<E> {
    async fn move_shard(
        &self,
        request: Request<MoveShardRequest>,
    ) -> Result<Response<MoveShardResponse>, Status> {
        let MoveShardRequest { slot, group } = request.into_inner();
        Ok(Response::new(MoveShardResponse {
            epoch: self.shards.begin_move(slot, group).await?,
        }))
    }

    async fn shards(&self, _: Request<ShardsRequest>) -> Result<Response<ShardsResponse>, Status> {
        Ok(Response::new(ShardsResponse {
            shards: self.shards.list().await?,
        }))
    }

    async fn describe_raft(
        &self,
        request: Request<DescribeRaftRequest>,
    ) -> Result<Response<DescribeRaftResponse>, Status> {
        let DescribeRaftRequest { group, first, last } = request.into_inner();
        let Some((replica, log)) = usize::try_from(group)
            .ok()
            .and_then(|group| self.groups.get(group))
        else {
            let last = self.groups.len() - 1;
            let available = if last == 0 {
                "group 0".to_string()
            } else {
                format!("groups 0 to {last}")
            };
            return Err(Status::not_found(format!(
                "there is no Raft group {group}: this member has {available}"
            )));
        };
        let entries = if last < first || last == 0 {
            vec![]
        } else {
            log.entries(first..=last, ENTRIES_MAX)
        };
        let entries = entries.iter().map(|entry| {
            let (kind, bytes) = match &entry.payload {
                EntryPayload::Blank => ("blank", 0),
                EntryPayload::Membership(_) => ("membership", 0),
                EntryPayload::Normal(command) => {
                    let decoded = internal::Command::decode(command.0.clone());
                    (
                        decoded.as_ref().map_or("unknown", kind),
                        command.0.len() as u64,
                    )
                }
            };
            Entry {
                index: entry.log_id.index,
                term: entry.log_id.leader_id.term,
                kind: kind.to_string(),
                bytes,
            }
        });
        let entries = entries.collect();
        let last_log = log.last();
        let metrics = replica.raft.metrics();
        let metrics = metrics.borrow_watched();
        let state = match metrics.state {
            ServerState::Learner => State::Learner,
            ServerState::Follower => State::Follower,
            ServerState::Candidate => State::Candidate,
            ServerState::Leader => State::Leader,
            ServerState::Shutdown => State::Shutdown,
        };
        Ok(Response::new(DescribeRaftResponse {
            id: replica.id,
            current_term: metrics.current_term,
            voted_for: metrics.vote.leader_id.voted_for,
            commit_index: metrics.cluster_committed.as_ref().map(|id| id.index),
            last_log_index: last_log.as_ref().map(|id| id.index),
            last_log_term: last_log.as_ref().map(|id| id.leader_id.term),
            state: state.into(),
            leader: metrics.current_leader.unwrap_or(0),
            applied_index: metrics.last_applied.as_ref().map(|id| id.index),
            snapshot_index: metrics.snapshot.as_ref().map(|id| id.index),
            entries,
        }))
    }
}
