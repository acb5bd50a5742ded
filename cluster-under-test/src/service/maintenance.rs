//! etcd's Maintenance service. What a node says of itself, it says whoever leads.

use super::{
    Shards,
    cluster::Members,
    replica::{Replica, not_leader},
};
use crate::raft::Types;
use crate::{
    Bug,
    backup::Backup,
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
use openraft::{raft::VoteRequest, type_config::alias::VoteOf};
use openraft_rt::WatchReceiver as _;
use sha2::Digest as _;
use squall_env::{Env, timeout, timeout_at};
use std::{pin::Pin, time::Duration};
use tonic::{Request, Response, Status};

/// Which of etcd's APIs this is.
const API_VERSION: &str = "3.5.0";

/// A snapshot is streamed in pieces of this size (as etcd).
const PIECE: usize = 32 << 10;

/// etcd's file has one history of all keys.
const NO_SNAPSHOT_OF_SHARDS: &str = "squall: there is no snapshot of data in shards: each has revisions of its own, which an etcd could not go on with";

/// The Maintenance service of one node.
pub(crate) struct MaintenanceService<E: Env> {
    pub(crate) shards: Shards<E>,
    /// How long a leader is given to hand over.
    pub(crate) handover: Duration,
}

/// Asks the leader, if this is it, to hand over to another voter, and waits until it did.
pub(crate) async fn move_leader<E: Env>(
    replica: &Replica<E>,
    to: u64,
    patience: Duration,
) -> Result<(), Status> {
    if replica.leader() != Some(replica.id) {
        return Err(not_leader());
    }
    // By what is applied, and by what is in the log already: it counts from there on.
    let applied = replica
        .machine
        .applying()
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
    let looks = !E::bug(Bug::FollowTheHint);
    if looks && (!applied || !effective) {
        return Err(Status::failed_precondition(
            "etcdserver: bad leader transferee",
        ));
    }
    if to == replica.id {
        return Ok(());
    }
    let late =
        |_| Status::unavailable("etcdserver: request timed out, leader transfer took too long");
    let deadline = E::now() + patience;
    // Whoever is not there cannot take over, and a leader that hands over serves nobody meanwhile.
    let members = Members::alone(replica.clone());
    let there = async {
        while looks && !members.is_active(to) {
            E::sleep(Duration::from_millis(10)).await;
        }
    };
    timeout_at::<E, _>(deadline, there).await.map_err(late)?;
    if replica.leader() != Some(replica.id) {
        return Err(not_leader());
    }
    let term = replica.leads();
    replica
        .raft
        .trigger()
        .transfer_leader(to)
        .await
        .map_err(|e| Status::unavailable(format!("etcdserver: {e}")))?;
    if let Some(term) = term.filter(|_| looks) {
        drop(E::spawn(step_down_if_stuck(
            replica.clone(),
            term,
            to,
            patience,
        )));
    }
    let handed_over = async {
        while replica.leader() != Some(to) {
            E::sleep(Duration::from_millis(10)).await;
        }
    };
    timeout_at::<E, _>(deadline, handed_over)
        .await
        .map_err(late)
}

/// Whoever was asked to hand over serves nobody any more, and sends no heartbeats; openraft takes that back with the next term only. Where
/// nobody is left to stand for election, since whoever was to take over is no voter any more and this is the only one, that never
/// comes: the leader begins it itself, as if that one had asked it for its vote.
async fn step_down_if_stuck<E: Env>(replica: Replica<E>, term: u64, to: u64, patience: Duration) {
    E::sleep(2 * patience).await;
    if replica.leads() == Some(term) {
        let last_log_id = replica.raft.data_metrics().borrow_watched().last_log;
        // Not for itself: openraft would take it for a leader whose election is under way, for ever. It follows nobody then, and stands
        // for election when its time is up.
        let vote = VoteOf::<Types<E>>::new(term + 1, to);
        let request = VoteRequest {
            vote,
            last_log_id,
            leadership_transfer: true,
        };
        _ = replica.raft.vote(request).await;
    }
}

/// Takes a snapshot of everything that is applied, and forgets the log behind it.
pub(crate) async fn compact_log<E: Env>(replica: &Replica<E>) -> Result<(), Status> {
    let applied = replica.machine.applying().last_applied;
    let failed = |e: &dyn std::fmt::Display| Status::unavailable(format!("etcdserver: {e}"));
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
    timeout::<E, _>(replica.patience, taken)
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
            // None is ever raised, so there is none to disarm.
            AlarmAction::Get | AlarmAction::Deactivate => Ok(Response::new(AlarmResponse {
                header: self.shards.first().header_now(),
                alarms: vec![],
            })),
            AlarmAction::Activate => Err(Status::unimplemented(
                "squall: this server raises no alarms, and lets none be raised",
            )),
        }
    }

    async fn status(
        &self,
        request: Request<StatusRequest>,
    ) -> Result<Response<StatusResponse>, Status> {
        let replica = self.shards.named_or_first(&request)?;
        let (header, size, applied, is_learner) = {
            let applying = replica.machine.applying();
            let header = replica.header(applying.store.revision(), applying.term());
            let is_learner = applying
                .membership
                .membership()
                .learner_ids()
                .any(|id| id == replica.id);
            (
                header,
                Backup::length_about(&applying.store) as i64,
                applying.last_applied.as_ref().map_or(0, |id| id.index),
                is_learner,
            )
        };
        let leader = replica.served_leader().unwrap_or(0);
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
        let hash = replica.machine.applying().store.full_hash();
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
        let applying = replica.machine.applying();
        let store = &applying.store;
        let revision = match request.into_inner().revision {
            asked if asked > store.revision() => return Err(RequestError::FutureRevision.into()),
            // etcd: not at the floor itself, unlike a read.
            asked if asked > 0 && asked <= store.compacted() => {
                return Err(RequestError::Compacted.into());
            }
            asked if asked > 0 => asked,
            _ => store.revision(),
        };
        let header = replica.header(store.revision(), applying.term());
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
            let applying = replica.machine.applying();
            (
                replica.header(applying.store.revision(), applying.term()),
                Backup::of(&applying.store),
            )
        };
        let mut pages = backup.into_file();
        let mut left = pages.length();
        let mut ready = BytesMut::new();
        let mut sum = Some(sha2::Sha256::new());
        // Made as the client takes them. The hash of all comes last: `etcdctl` and whoever restores it look at it.
        let pieces = std::iter::from_fn(move || {
            while ready.len() < PIECE
                && let Some(page) = pages.next()
            {
                ready.extend_from_slice(&page);
            }
            let blob = if ready.is_empty() {
                Bytes::copy_from_slice(&sum.take()?.finalize())
            } else {
                let piece = ready.split_to(ready.len().min(PIECE)).freeze();
                sum.as_mut()?.update(&piece);
                left -= piece.len() as u64;
                piece
            };
            Some(Ok(SnapshotResponse {
                header,
                remaining_bytes: left,
                blob,
            }))
        });
        Ok(Response::new(Box::pin(stream::iter(pieces))))
    }

    async fn move_leader(
        &self,
        request: Request<MoveLeaderRequest>,
    ) -> Result<Response<MoveLeaderResponse>, Status> {
        let replica = self.shards.named_or_first(&request)?;
        let to = request.get_ref().target_id;
        move_leader(replica, to, self.handover).await?;
        // As etcd: where nothing had to be done, there is nothing in the answer.
        let header = if to == replica.id {
            None
        } else {
            replica.header_now()
        };
        Ok(Response::new(MoveLeaderResponse { header }))
    }
}
