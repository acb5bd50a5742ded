//! Sends lease operations. A lease granted with `keep` is renewed by a background task, as in
//! etcd's client library.

use super::{EtcdClient, bytes, text, to_unsigned, with_revision};
use squall_client::{Nodes, request_with_timeout};
use squall_cluster::pb::etcdserverpb::{
    LeaseGrantRequest, LeaseKeepAliveRequest, LeaseRevokeRequest, LeaseTimeToLiveRequest,
    PutRequest, kv_client::KvClient, lease_client::LeaseClient,
};
use squall_env::{Env, timeout};
use squall_etcd_model::ops::{Answer, LeaseId, LeaseOp, LeaseOutput, Output};
use squall_rpc::Channel;
use std::{
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering},
    },
    time::Duration,
};
use tonic::Status;

impl EtcdClient {
    pub(super) async fn lease<E: Env>(
        &mut self,
        nodes: &Nodes<E>,
        op: &LeaseOp,
        time_left: Duration,
    ) -> Result<Answer, Status> {
        let mut leases = LeaseClient::new(nodes.current());
        match op {
            LeaseOp::Grant { ttl, keep } => {
                let grant = LeaseGrantRequest {
                    ttl: *ttl as i64,
                    id: 0,
                };
                let reply = leases
                    .lease_grant(request_with_timeout(time_left, grant))
                    .await?
                    .into_inner();
                let (lease, ttl) = (LeaseId(reply.id), to_unsigned(reply.ttl));
                if *keep {
                    self.spawn_keep_alive(nodes.clone(), lease, ttl);
                }
                Ok(with_revision(
                    Output::Lease(LeaseOutput::Granted { lease, ttl }),
                    reply.header,
                ))
            }
            LeaseOp::KeepAlive { lease } => {
                let ttl = renew(nodes.current(), *lease, time_left).await?;
                Ok(Answer::from(Output::Lease(LeaseOutput::Renewed { ttl })))
            }
            LeaseOp::Revoke { lease } => {
                if let Some(stop) = self.keep_alives.remove(lease) {
                    stop.store(true, Ordering::Relaxed);
                }
                let reply = leases
                    .lease_revoke(request_with_timeout(
                        time_left,
                        LeaseRevokeRequest { id: lease.0 },
                    ))
                    .await?
                    .into_inner();
                Ok(with_revision(
                    Output::Lease(LeaseOutput::Revoked),
                    reply.header,
                ))
            }
            LeaseOp::TimeLeft { lease } => {
                let query = LeaseTimeToLiveRequest {
                    id: lease.0,
                    keys: true,
                };
                let reply = leases
                    .lease_time_to_live(request_with_timeout(time_left, query))
                    .await?
                    .into_inner();
                let keys = reply.keys.iter().map(|key| text(key)).collect();
                Ok(with_revision(
                    Output::Lease(LeaseOutput::Left {
                        ttl: seconds_left(reply.ttl, reply.granted_ttl),
                        keys,
                    }),
                    reply.header,
                ))
            }
            LeaseOp::Attach { lease, key, value } => {
                let put = PutRequest {
                    key: bytes(key),
                    value: bytes(value),
                    lease: lease.0,
                    ..Default::default()
                };
                let reply = KvClient::new(nodes.current())
                    .put(request_with_timeout(time_left, put))
                    .await?
                    .into_inner();
                Ok(with_revision(
                    Output::Lease(LeaseOutput::Attached),
                    reply.header,
                ))
            }
        }
    }

    /// Spawns a task that renews `lease` every third of its `ttl` (in seconds), until the lease
    /// ends or the task is stopped. After a failed renewal, the task tries the next node.
    fn spawn_keep_alive<E: Env>(&mut self, mut nodes: Nodes<E>, lease: LeaseId, ttl: u64) {
        let stop = Arc::new(AtomicBool::new(false));
        self.keep_alives.insert(lease, stop.clone());
        let op_timeout = self.op_timeout;
        drop(E::spawn(async move {
            let interval = Duration::from_secs(ttl) / 3;
            loop {
                E::sleep(interval).await;
                for _ in 0..nodes.count() {
                    if stop.load(Ordering::Relaxed) {
                        return;
                    }
                    match timeout::<E, _>(op_timeout, renew(nodes.current(), lease, op_timeout))
                        .await
                    {
                        Ok(Ok(0)) => return,
                        Ok(Ok(_)) => break,
                        Ok(Err(_)) | Err(_) => nodes.rotate(),
                    }
                }
            }
        }));
    }
}

/// Sends a single keep-alive to one node. Returns the new TTL in seconds, or 0 if the lease has
/// ended.
async fn renew<E: Env>(
    node: Channel<E>,
    lease: LeaseId,
    time_left: Duration,
) -> Result<u64, Status> {
    let request = futures_util::stream::iter([LeaseKeepAliveRequest { id: lease.0 }]);
    let mut responses = LeaseClient::new(node)
        .lease_keep_alive(request_with_timeout(time_left, request))
        .await?
        .into_inner();
    let reply = responses
        .message()
        .await?
        .ok_or_else(|| Status::unknown("the stream ended without a response"))?;
    Ok(to_unsigned(reply.ttl))
}

/// Returns the remaining seconds to record for a time-to-live response, where -1 means that the
/// lease does not exist.
///
/// etcd also responds with -1 for a lease that is one to two seconds overdue but not revoked yet.
/// Only such a response has a granted TTL.
fn seconds_left(ttl: i64, granted_ttl: i64) -> i64 {
    if ttl == -1 && granted_ttl > 0 { 0 } else { ttl }
}

#[cfg(test)]
mod tests {
    use super::seconds_left;

    #[test]
    fn an_overdue_lease_is_not_recorded_as_missing() {
        assert_eq!(seconds_left(-1, 0), -1);
        assert_eq!(seconds_left(-1, 5), 0);
        assert_eq!([seconds_left(-4, 5), seconds_left(3, 5)], [-4, 3]);
    }
}
