//! etcd's KV service.
//!
//! A write is checked, proposed, and answered once it is applied here. A linearizable read asks the
//! leader, which asks a quorum (read index), and waits until this node has applied that far.

use super::{
    epoch::About,
    replica::unexpected,
    session,
    shards::{Applied, Route, Shards},
};
use crate::Bug;
use crate::{
    mvcc::{AppliedResponse, RequestError, check_command, check_range, range},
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
use std::time::Duration;
use tonic::{Request, Response, Status};

/// The KV service of one node.
pub(crate) struct KvService<E: Env> {
    pub(crate) shards: Shards<E>,
}

fn read<E: Env>(route: &Route<E>, request: &RangeRequest) -> Result<RangeResponse, RequestError> {
    let applying = route.replica.machine.applying();
    route.check(&applying.store)?;
    if E::bug(Bug::FloorRefused)
        && request.revision > 1
        && request.revision == applying.store.compacted()
    {
        return Err(RequestError::Compacted);
    }
    let mut response = range(&applying.store, request)?;
    response.header = route
        .replica
        .header(applying.store.revision(), applying.term());
    Ok(response)
}

/// etcd: a transaction that reads only what may be stale asks nobody.
fn is_serializable(txn: &TxnRequest) -> bool {
    txn.success
        .iter()
        .chain(&txn.failure)
        .all(|op| matches!(&op.request, Some(OpRequest::RequestRange(range)) if range.serializable))
}

/// A transaction that cannot write needs no log entry.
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

/// The answer of its own kind, with its header.
fn answered<T>(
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
        let (about, request) = (About::of(&request, slot)?, &request.into_inner());
        let ask = |route: Route<E>| async move {
            if !request.serializable {
                route.replica.read_barrier().await?;
            }
            let mut response = read(&route, request)?;
            // A planted bug: what the header tells is looked up later.
            if E::bug(Bug::SerializableHeaderLate) && request.serializable {
                E::sleep(Duration::from_millis(2)).await;
                response.header = route.replica.header_now();
            }
            Ok(response)
        };
        self.shards.routed(about, ask).await
    }

    async fn put(&self, request: Request<PutRequest>) -> Result<Response<PutResponse>, Status> {
        let session = session::mark(request.metadata())?;
        let about = About::of(
            &request,
            self.shards.slot_of_range(&request.get_ref().key, &[])?,
        )?;
        let put = internal::command::Request::Put(request.into_inner());
        answered(
            self.shards.propose(about, session, put).await?,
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
        let session = session::mark(request.metadata())?;
        let about = About::of(
            &request,
            self.shards
                .slot_of_range(&request.get_ref().key, &request.get_ref().range_end)?,
        )?;
        let delete = internal::command::Request::DeleteRange(request.into_inner());
        answered(
            self.shards.propose(about, session, delete).await?,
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
        let asks_nobody = is_serializable(request.get_ref()) || E::bug(Bug::ReadTxnLocal);
        let session = session::mark(request.metadata())?;
        let about = About::of(&request, self.shards.slot_of_txn(request.get_ref())?)?;
        let command = internal::command::Request::Txn(request.into_inner());
        // Of a session, the first answer is to be given again: it must be in the log.
        if read_only && session.is_none() {
            check_command(&command)?;
            let command = &command;
            let ask = |route: Route<E>| async move {
                if !asks_nobody {
                    route.replica.read_barrier().await?;
                }
                let mut applying = route.replica.machine.applying();
                route.check(&applying.store)?;
                let term = applying.term();
                let header = route.replica.header(applying.store.revision(), term);
                // It cannot change anything: checked above.
                match crate::mvcc::apply::<E>(&mut applying.store, command, term).result? {
                    AppliedResponse::Txn(txn) => Ok(TxnResponse { header, ..txn }),
                    other => unexpected(other),
                }
            };
            return self.shards.routed(about, ask).await;
        }
        answered(
            self.shards.propose(about, session, command).await?,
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
        let session = session::mark(request.metadata())?;
        let route = Route {
            replica: self.shards.named(&request)?.clone(),
            mark: None,
        };
        match self
            .shards
            .propose_there(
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
