//! etcd's KV service.
//!
//! A write is validated and proposed, and returns once it is applied on this node. A linearizable
//! read gets a read index from the leader, and waits until this node has applied that index.

use super::{
    epoch::ShardTarget,
    planted,
    replica::unexpected,
    session,
    shards::{Applied, Route, Shards},
};
use crate::bug::Bug;
use crate::{
    mvcc::{AppliedResponse, RangeBugs, RequestError, check_command, check_range, range_with_bugs},
    pb::{
        etcdserverpb::{
            CompactionRequest, CompactionResponse, DeleteRangeRequest, DeleteRangeResponse,
            PutRequest, PutResponse, RangeRequest, RangeResponse, TxnRequest, TxnResponse,
            kv_server, request_op::Request as OpRequest,
        },
        internal,
    },
};
use squall_env::Env;
use tonic::{Request, Response, Status};

/// The KV service of one node.
pub(crate) struct KvService<E: Env> {
    pub(crate) shards: Shards<E>,
}

fn read<E: Env>(route: &Route<E>, request: &RangeRequest) -> Result<RangeResponse, RequestError> {
    let state = route.replica.machine.state();
    route.check(&state.store)?;
    if E::bug(Bug::FloorRefused)
        && request.revision > 1
        && request.revision == state.store.compacted()
    {
        return Err(RequestError::Compacted);
    }
    let mut response = range_with_bugs(&state.store, request, RangeBugs::enabled::<E>())?;
    response.header = route.replica.header(state.store.revision(), state.term());
    Ok(response)
}

/// Returns whether a transaction has only serializable reads. As in etcd, it then needs no read
/// index.
fn is_serializable(txn: &TxnRequest) -> bool {
    txn.success
        .iter()
        .chain(&txn.failure)
        .all(|op| matches!(&op.request, Some(OpRequest::RequestRange(range)) if range.serializable))
}

/// Returns whether a transaction cannot write, and so needs no log entry.
fn is_read_only(txn: &TxnRequest) -> bool {
    txn.success
        .iter()
        .chain(&txn.failure)
        .all(|op| match &op.request {
            Some(OpRequest::RequestRange(_)) => true,
            Some(OpRequest::RequestTxn(inner)) => is_read_only(inner),
            Some(OpRequest::RequestPut(_) | OpRequest::RequestDeleteRange(_)) | None => false,
        })
}

/// Converts an applied result to the RPC's response type, and keeps the metadata.
fn map_response<T>(
    applied: Response<Applied>,
    own: impl FnOnce(Applied) -> Result<T, Status>,
) -> Result<Response<T>, Status> {
    let (metadata, applied, extensions) = applied.into_parts();
    Ok(Response::from_parts(metadata, own(applied)?, extensions))
}

#[tonic::async_trait]
impl<E: Env> kv_server::Kv for KvService<E> {
    async fn range(
        &self,
        request: Request<RangeRequest>,
    ) -> Result<Response<RangeResponse>, Status> {
        check_range(request.get_ref())?;
        let slot = self
            .shards
            .slot_of_range(&request.get_ref().key, &request.get_ref().range_end)?;
        let (target, request) = (
            ShardTarget::from_request(&request, slot)?,
            &request.into_inner(),
        );
        let run = |route: Route<E>| async move {
            if !request.serializable {
                route.replica.read_barrier().await?;
            }
            let mut response = read(&route, request)?;
            if E::bug(Bug::SerializableHeaderLate) && request.serializable {
                response.header = planted::late_header(&route.replica).await;
            }
            Ok(response)
        };
        self.shards.routed(target, run).await
    }

    async fn put(&self, request: Request<PutRequest>) -> Result<Response<PutResponse>, Status> {
        let session = session::session_mark(request.metadata())?;
        let target = ShardTarget::from_request(
            &request,
            self.shards.slot_of_range(&request.get_ref().key, &[])?,
        )?;
        let put = internal::command::Request::Put(request.into_inner());
        map_response(
            self.shards.propose(target, session, put).await?,
            |applied| match applied {
                (AppliedResponse::Put(put), header) => Ok(PutResponse { header, ..put }),
                (other, _) => unexpected(other),
            },
        )
    }

    async fn delete_range(
        &self,
        request: Request<DeleteRangeRequest>,
    ) -> Result<Response<DeleteRangeResponse>, Status> {
        let session = session::session_mark(request.metadata())?;
        let target = ShardTarget::from_request(
            &request,
            self.shards
                .slot_of_range(&request.get_ref().key, &request.get_ref().range_end)?,
        )?;
        let delete = internal::command::Request::DeleteRange(request.into_inner());
        map_response(
            self.shards.propose(target, session, delete).await?,
            |applied| match applied {
                (AppliedResponse::DeleteRange(delete), header) => {
                    Ok(DeleteRangeResponse { header, ..delete })
                }
                (other, _) => unexpected(other),
            },
        )
    }

    async fn txn(&self, request: Request<TxnRequest>) -> Result<Response<TxnResponse>, Status> {
        let read_only = is_read_only(request.get_ref());
        let is_local = is_serializable(request.get_ref()) || E::bug(Bug::ReadTxnLocal);
        let session = session::session_mark(request.metadata())?;
        let target =
            ShardTarget::from_request(&request, self.shards.slot_of_txn(request.get_ref())?)?;
        let command = internal::command::Request::Txn(request.into_inner());
        // A session must cache the response for retries, so its transactions go through the log.
        if read_only && session.is_none() {
            check_command(&command)?;
            let command = &command;
            let run = |route: Route<E>| async move {
                if !is_local {
                    route.replica.read_barrier().await?;
                }
                let mut state = route.replica.machine.state();
                route.check(&state.store)?;
                let term = state.term();
                let header = route.replica.header(state.store.revision(), term);
                // The transaction is read-only, so applying it outside the log is safe.
                match crate::mvcc::apply::<E>(&mut state.store, command, term).result? {
                    AppliedResponse::Txn(txn) => Ok(TxnResponse { header, ..txn }),
                    other => unexpected(other),
                }
            };
            return self.shards.routed(target, run).await;
        }
        map_response(
            self.shards.propose(target, session, command).await?,
            |applied| match applied {
                (AppliedResponse::Txn(txn), header) => Ok(TxnResponse { header, ..txn }),
                (other, _) => unexpected(other),
            },
        )
    }

    async fn compact(
        &self,
        request: Request<CompactionRequest>,
    ) -> Result<Response<CompactionResponse>, Status> {
        let session = session::session_mark(request.metadata())?;
        let route = Route {
            replica: self.shards.named(&request)?.clone(),
            mark: None,
        };
        match self
            .shards
            .propose_on_route(
                route,
                session,
                internal::command::Request::Compact(request.into_inner()),
            )
            .await?
        {
            (AppliedResponse::Compact(_), header) => {
                Ok(Response::new(CompactionResponse { header }))
            }
            (other, _) => unexpected(other),
        }
    }
}
