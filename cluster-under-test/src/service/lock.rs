//! etcd's Lock service. The client at the head of a wait queue holds the lock.

use super::{
    planted,
    replica::unexpected,
    wait_queue::{WaitQueues, as_unknown},
};
use crate::{
    bug::Bug,
    mvcc::AppliedResponse,
    pb::{
        etcdserverpb::DeleteRangeRequest,
        internal::command,
        v3lockpb::{LockRequest, LockResponse, UnlockRequest, UnlockResponse, lock_server},
    },
};
use squall_env::Env;
use tonic::{Request, Response, Status};

/// The Lock service of one node.
pub(crate) struct LockService<E: Env> {
    pub(crate) queues: WaitQueues<E>,
}

#[tonic::async_trait]
impl<E: Env> lock_server::Lock for LockService<E> {
    async fn lock(&self, request: Request<LockRequest>) -> Result<Response<LockResponse>, Status> {
        let LockRequest { mut name, lease } = request.into_inner();
        if E::bug(Bug::LockPerMember) {
            name = planted::per_member_name(&name, self.queues.lessor.replica.id);
        }
        let ticket = self.queues.acquire(name, lease, None).await?;
        Ok(Response::new(LockResponse {
            header: ticket.acquired,
            key: ticket.key,
        }))
    }

    async fn unlock(
        &self,
        request: Request<UnlockRequest>,
    ) -> Result<Response<UnlockResponse>, Status> {
        let delete = DeleteRangeRequest {
            key: request.into_inner().key,
            ..Default::default()
        };
        let shards = &self.queues.lessor.shards;
        let slot = shards.slot_of_range(&delete.key, &[])?;
        match shards
            .propose(slot, None, command::Request::DeleteRange(delete))
            .await
            .map_err(as_unknown)?
            .into_inner()
        {
            (AppliedResponse::DeleteRange(_), header) => {
                Ok(Response::new(UnlockResponse { header }))
            }
            (other, _) => unexpected(other),
        }
    }
}
