//! etcd's Maintenance service. It reports on the local node, whether or not that node leads.

use super::{
    Shards,
    cluster::Members,
    replica::{Replica, not_leader},
};
use crate::{
    backup::Backup,
    bug::Bug,
    mvcc::RequestError,
    pb::etcdserverpb::{
        AlarmRequest, AlarmResponse, DefragmentRequest, DefragmentResponse, HashKvRequest,
        HashKvResponse, HashRequest, HashResponse, MoveLeaderRequest, MoveLeaderResponse,
        SnapshotRequest, SnapshotResponse, StatusRequest, StatusResponse,
        alarm_request::AlarmAction, maintenance_server,
    },
};
use bytes::{Bytes, BytesMut};
use futures_util::{Stream, stream};
use openraft_rt::WatchReceiver as _;
use sha2::Digest as _;
use squall_env::{Env, timeout, timeout_at};
use std::{pin::Pin, time::Duration};
use tonic::{Request, Response, Status};

/// The version of etcd's API that this service implements.
const API_VERSION: &str = "3.5.0";

/// The size of the chunks in which a snapshot is streamed, as in etcd.
const CHUNK_BYTES: usize = 32 << 10;

/// The error for a snapshot of a sharded cluster. etcd's format needs one revision history for all
/// keys.
const NO_SNAPSHOT_OF_SHARDS: &str = "squall: cannot snapshot a sharded cluster: each shard has its own revisions, which etcd \
     cannot restore";

/// The Maintenance service of one node.
pub(crate) struct MaintenanceService<E: Env> {
    pub(crate) shards: Shards<E>,
    /// The timeout for a leadership transfer.
    pub(crate) transfer_timeout: Duration,
}

/// Transfers leadership to the voter `to`, and waits until it leads. Fails if this node is not the
/// leader.
pub(crate) async fn move_leader<E: Env>(
    replica: &Replica<E>,
    to: u64,
    time_limit: Duration,
) -> Result<(), Status> {
    if replica.leader() != Some(replica.id) {
        return Err(not_leader());
    }
    // Check both the applied membership and the latest logged one, which is already in effect.
    let applied = replica
        .machine
        .state()
        .membership
        .membership()
        .voter_ids()
        .any(|id| id == to);
    let effective = replica
        .raft
        .metrics()
        .borrow_watched()
        .membership_config
        .voter_ids()
        .any(|id| id == to);
    let checks_target = !E::bug(Bug::FollowTheHint);
    if checks_target && (!applied || !effective) {
        return Err(Status::failed_precondition(
            "etcdserver: bad leader transferee",
        ));
    }
    if to == replica.id {
        return Ok(());
    }
    let late =
        |_| Status::unavailable("etcdserver: request timed out, leader transfer took too long");
    let deadline = E::now() + time_limit;
    // Wait until the target responds, because a leader serves no requests during a transfer.
    let members = Members::of_group(replica.clone());
    let target_active = async {
        while checks_target && !members.is_active(to) {
            E::sleep(Duration::from_millis(10)).await;
        }
    };
    timeout_at::<E, _>(deadline, target_active)
        .await
        .map_err(late)?;
    if replica.leader() != Some(replica.id) {
        return Err(not_leader());
    }
    replica.votes.note_transfer::<E>();
    replica
        .raft
        .trigger()
        .transfer_leader(to)
        .await
        .map_err(|e| Status::unavailable(format!("etcdserver: {e}")))?;
    let handed_over = async {
        while replica.leader() != Some(to) {
            E::sleep(Duration::from_millis(10)).await;
        }
    };
    timeout_at::<E, _>(deadline, handed_over)
        .await
        .map_err(late)
}

/// Takes a snapshot of the applied state, which lets Raft purge the log entries that it covers.
pub(crate) async fn compact_log<E: Env>(replica: &Replica<E>) -> Result<(), Status> {
    let applied = replica.machine.state().last_applied;
    let failed = |e: &dyn std::fmt::Display| Status::unavailable(format!("etcdserver: {e}"));
    replica.machine.transfers().request_snapshot();
    replica
        .raft
        .trigger()
        .snapshot()
        .await
        .map_err(|e| failed(&e))?;
    let taken = async {
        while replica.raft.data_metrics().borrow_watched().snapshot < applied {
            E::sleep(Duration::from_millis(10)).await;
        }
    };
    timeout::<E, _>(replica.request_timeout, taken)
        .await
        .map_err(|_| super::replica::timed_out())
}

#[tonic::async_trait]
impl<E: Env> maintenance_server::Maintenance for MaintenanceService<E> {
    async fn alarm(
        &self,
        request: Request<AlarmRequest>,
    ) -> Result<Response<AlarmResponse>, Status> {
        match request.get_ref().action() {
            // No alarm is ever raised, so there is none to deactivate.
            AlarmAction::Get | AlarmAction::Deactivate => Ok(Response::new(AlarmResponse {
                header: self.shards.first().header_now(),
                alarms: vec![],
            })),
            AlarmAction::Activate => Err(Status::unimplemented(
                "squall: activating an alarm is not supported",
            )),
        }
    }

    async fn status(
        &self,
        request: Request<StatusRequest>,
    ) -> Result<Response<StatusResponse>, Status> {
        let replica = self.shards.named_or_first(&request)?;
        let (header, size, applied, is_learner) = {
            let state = replica.machine.state();
            let header = replica.header(state.store.revision(), state.term());
            let is_learner = state
                .membership
                .membership()
                .non_write_voter_ids()
                .any(|id| id == replica.id);
            (
                header,
                Backup::estimated_length(&state.store) as i64,
                state.last_applied.as_ref().map_or(0, |id| id.index),
                is_learner,
            )
        };
        let leader = replica.reported_leader().unwrap_or(0);
        let metrics = replica.raft.metrics();
        let metrics = metrics.borrow_watched();
        Ok(Response::new(StatusResponse {
            header,
            version: API_VERSION.to_string(),
            db_size: size,
            leader,
            raft_index: metrics.last_log_index.unwrap_or(0),
            raft_term: metrics.current_term,
            raft_applied_index: applied,
            errors: if leader == 0 {
                vec!["etcdserver: no leader".to_string()]
            } else {
                vec![]
            },
            db_size_in_use: size,
            is_learner,
        }))
    }

    async fn defragment(
        &self,
        request: Request<DefragmentRequest>,
    ) -> Result<Response<DefragmentResponse>, Status> {
        compact_log(self.shards.named_or_first(&request)?).await?;
        Ok(Response::new(DefragmentResponse { header: None }))
    }

    async fn hash(&self, request: Request<HashRequest>) -> Result<Response<HashResponse>, Status> {
        let replica = self.shards.named(&request)?;
        let header = replica.header_now();
        let hash = replica.machine.state().store.full_hash();
        Ok(Response::new(HashResponse {
            header,
            hash: (hash ^ (hash >> 32)) as u32,
        }))
    }

    async fn hash_kv(
        &self,
        request: Request<HashKvRequest>,
    ) -> Result<Response<HashKvResponse>, Status> {
        let replica = self.shards.named(&request)?;
        let state = replica.machine.state();
        let store = &state.store;
        let revision = match request.into_inner().revision {
            requested if requested > store.revision() => {
                return Err(RequestError::FutureRevision.into());
            }
            // Unlike a read, etcd rejects this at the compaction revision itself.
            requested if requested > 0 && requested <= store.compacted() => {
                return Err(RequestError::Compacted.into());
            }
            requested if requested > 0 => requested,
            _ => store.revision(),
        };
        let header = replica.header(store.revision(), state.term());
        Ok(Response::new(HashKvResponse {
            header,
            hash: store.hash_kv(revision),
            compact_revision: store.compacted(),
        }))
    }

    type SnapshotStream = Pin<Box<dyn Stream<Item = Result<SnapshotResponse, Status>> + Send>>;

    async fn snapshot(
        &self,
        request: Request<SnapshotRequest>,
    ) -> Result<Response<Self::SnapshotStream>, Status> {
        if self.shards.only().is_none() {
            return Err(Status::unimplemented(NO_SNAPSHOT_OF_SHARDS));
        }
        let replica = self.shards.named(&request)?;
        let (header, backup) = {
            let state = replica.machine.state();
            (
                replica.header(state.store.revision(), state.term()),
                Backup::of(&state.store),
            )
        };
        let mut pages = backup.into_file();
        let mut remaining = pages.length();
        let mut ready = BytesMut::new();
        let mut sum = Some(sha2::Sha256::new());
        // Generate chunks on demand. The last one is the file's SHA-256, which `etcdctl` and a
        // restore verify.
        let pieces = std::iter::from_fn(move || {
            while ready.len() < CHUNK_BYTES
                && let Some(page) = pages.next()
            {
                ready.extend_from_slice(&page);
            }
            let blob = if ready.is_empty() {
                Bytes::copy_from_slice(&sum.take()?.finalize())
            } else {
                let piece = ready.split_to(ready.len().min(CHUNK_BYTES)).freeze();
                sum.as_mut()?.update(&piece);
                remaining -= piece.len() as u64;
                piece
            };
            Some(Ok(SnapshotResponse {
                header,
                remaining_bytes: remaining,
                blob,
            }))
        });
        let mut response = Response::<Self::SnapshotStream>::new(Box::pin(stream::iter(pieces)));
        response.extensions_mut().insert(replica.pacing());
        Ok(response)
    }

    async fn move_leader(
        &self,
        request: Request<MoveLeaderRequest>,
    ) -> Result<Response<MoveLeaderResponse>, Status> {
        let replica = self.shards.named_or_first(&request)?;
        let to = request.get_ref().target_id;
        move_leader(replica, to, self.transfer_timeout).await?;
        // As in etcd, a transfer to the current leader returns no header.
        let header = if to == replica.id {
            None
        } else {
            replica.header_now()
        };
        Ok(Response::new(MoveLeaderResponse { header }))
    }
}
