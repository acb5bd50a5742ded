//! Sends lock and election operations.

use super::{EtcdClient, bytes, text, to_unsigned, with_revision};
use squall_client::request_with_timeout;
use squall_cluster::pb::{
    etcdserverpb::{
        Compare, PutRequest, RangeRequest, RequestOp, ResponseHeader, TxnRequest,
        compare::{CompareResult, CompareTarget, TargetUnion},
        kv_client::KvClient,
        request_op::Request as OpRequest,
    },
    v3electionpb::{
        CampaignRequest, LeaderKey, LeaderRequest, LeaderResponse, ProclaimRequest, ResignRequest,
        election_client::ElectionClient,
    },
    v3lockpb::{LockRequest, UnlockRequest, lock_client::LockClient},
};
use squall_env::{Env, timeout_at};
use squall_etcd_model::ops::{
    Answer, LeaderInfo, LeaseId, Output, StreamEvent, Ticket, WaitQueueKind, WaitQueueOp,
    WaitQueueOutput, work_key,
};
use squall_rpc::Channel;
use std::time::Duration;
use tonic::{Request, Status};

fn leader_key(name: &str, place: &Ticket) -> Option<LeaderKey> {
    Some(LeaderKey {
        name: bytes(name),
        key: bytes(&place.key),
        rev: place.token as i64,
        lease: place.lease.0,
    })
}

fn to_leader(reply: LeaderResponse) -> Option<LeaderInfo> {
    let kv = reply.kv?;
    Some(LeaderInfo {
        key: text(&kv.key),
        token: to_unsigned(kv.create_revision),
        value: text(&kv.value),
        revision: to_unsigned(kv.mod_revision),
    })
}

/// The output of an operation, and the header that has its revision.
type Outcome = Result<(WaitQueueOutput, Option<ResponseHeader>), Status>;

/// Sends the requests of one operation to a node.
struct Sender<E: Env> {
    node: Channel<E>,
    time_left: Duration,
}

impl<E: Env> Sender<E> {
    fn request<T>(&self, message: T) -> Request<T> {
        request_with_timeout(self.time_left, message)
    }

    async fn lock(self, name: &str, lease: LeaseId) -> Outcome {
        let request = self.request(LockRequest {
            name: bytes(name),
            lease: lease.0,
        });
        let mut locks = LockClient::new(self.node.clone());
        let reply = locks.lock(request).await?.into_inner();
        // The response has no fencing token, so read the lock's key at the response's revision. The
        // key must have existed then. If it did not, record token 0 for the checker to report.
        let read = self.request(RangeRequest {
            key: reply.key.clone(),
            revision: reply.header.map_or(0, |header| header.revision),
            ..Default::default()
        });
        let found = KvClient::new(self.node).range(read).await;
        let kvs = found.map_err(token_read_failed)?.into_inner().kvs;
        let place = Ticket {
            key: text(&reply.key),
            token: kvs.first().map_or(0, |kv| to_unsigned(kv.create_revision)),
            lease,
        };
        Ok((WaitQueueOutput::Held { place }, reply.header))
    }

    async fn campaign(self, name: &str, lease: LeaseId, value: &str) -> Outcome {
        let request = self.request(CampaignRequest {
            name: bytes(name),
            lease: lease.0,
            value: bytes(value),
        });
        let reply = ElectionClient::new(self.node).campaign(request).await?;
        let Some(leader) = reply.into_inner().leader else {
            return Err(Status::unknown("the campaign response has no leader"));
        };
        let place = Ticket {
            key: text(&leader.key),
            token: to_unsigned(leader.rev),
            lease,
        };
        // The header is from when the candidate joined the queue, not from when it was elected.
        Ok((WaitQueueOutput::Held { place }, None))
    }

    /// Writes to the key that the lock protects. With a `fence`, that entry must still exist.
    async fn write(self, name: &str, value: &str, fence: Option<&Ticket>) -> Outcome {
        let mut kv = KvClient::new(self.node.clone());
        let put = PutRequest {
            key: bytes(&work_key(name)),
            value: bytes(value),
            ..Default::default()
        };
        let Some(fence) = fence else {
            let reply = kv.put(self.request(put)).await?.into_inner();
            return Ok((WaitQueueOutput::Worked { yes: true }, reply.header));
        };
        let still_held = Compare {
            result: CompareResult::Equal.into(),
            target: CompareTarget::Create.into(),
            key: bytes(&fence.key),
            target_union: Some(TargetUnion::CreateRevision(fence.token as i64)),
            ..Default::default()
        };
        let request = Some(OpRequest::RequestPut(put));
        let txn = TxnRequest {
            compare: vec![still_held],
            success: vec![RequestOp { request }],
            failure: vec![],
        };
        let reply = kv.txn(self.request(txn)).await?.into_inner();
        let yes = reply.succeeded;
        Ok((WaitQueueOutput::Worked { yes }, reply.header))
    }

    async fn proclaim(self, leader: Option<LeaderKey>, value: &str) -> Outcome {
        let value = bytes(value);
        let request = self.request(ProclaimRequest { leader, value });
        let reply = ElectionClient::new(self.node).proclaim(request).await?;
        Ok((WaitQueueOutput::Proclaimed, reply.into_inner().header))
    }

    async fn unlock(self, key: &str) -> Outcome {
        let request = self.request(UnlockRequest { key: bytes(key) });
        let reply = LockClient::new(self.node).unlock(request).await?;
        Ok((WaitQueueOutput::Released, reply.into_inner().header))
    }

    async fn resign(self, leader: Option<LeaderKey>) -> Outcome {
        let request = self.request(ResignRequest { leader });
        let reply = ElectionClient::new(self.node).resign(request).await?;
        Ok((WaitQueueOutput::Released, reply.into_inner().header))
    }

    async fn leader(self, name: &str) -> Outcome {
        let request = self.request(LeaderRequest { name: bytes(name) });
        let (header, leader) = match ElectionClient::new(self.node).leader(request).await {
            Ok(reply) => (reply.get_ref().header, to_leader(reply.into_inner())),
            Err(status) if status.message() == "election: no leader" => (None, None),
            Err(status) => return Err(status),
        };
        Ok((WaitQueueOutput::Led { leader }, header))
    }

    /// Records the leaders of an election for `duration_ms`, as events of `client`.
    async fn observe(self, name: &str, duration_ms: u64, client: &mut EtcdClient) -> Outcome {
        let duration = Duration::from_millis(duration_ms).min(self.time_left);
        let until = E::now() + duration;
        // On slow links, opening the stream can take longer than the observation lasts.
        let open_by = E::now() + duration.max(self.time_left - duration);
        let mut elections = ElectionClient::new(self.node);
        let observing = elections.observe(Request::new(LeaderRequest { name: bytes(name) }));
        let Ok(responses) = timeout_at::<E, _>(open_by, observing).await else {
            return Err(Status::unavailable("timed out opening the observe stream"));
        };
        let mut responses = responses?.into_inner();
        client.sink.record_event(StreamEvent::Observing.into());
        while let Ok(reply) = timeout_at::<E, _>(until, responses.message()).await {
            let Some(reply) = reply? else { break };
            if let Some(leader) = to_leader(reply) {
                client
                    .sink
                    .record_event(StreamEvent::Leader { leader }.into());
            }
        }
        Ok((WaitQueueOutput::Observed, None))
    }
}

impl EtcdClient {
    pub(super) async fn wait_queue<E: Env>(
        &mut self,
        node: Channel<E>,
        op: &WaitQueueOp,
        time_left: Duration,
    ) -> Result<Answer, Status> {
        let sender = Sender { node, time_left };
        let (output, header) = match op {
            WaitQueueOp::Acquire {
                kind,
                name,
                lease,
                value,
                ..
            } => match kind {
                WaitQueueKind::Lock => sender.lock(name, *lease).await,
                WaitQueueKind::Election => sender.campaign(name, *lease, value).await,
            },
            WaitQueueOp::Work {
                name,
                place,
                value,
                fenced,
            } => sender.write(name, value, fenced.then_some(place)).await,
            WaitQueueOp::Proclaim { name, place, value } => {
                sender.proclaim(leader_key(name, place), value).await
            }
            WaitQueueOp::Release { kind, name, place } => match kind {
                WaitQueueKind::Lock => sender.unlock(&place.key).await,
                WaitQueueKind::Election => sender.resign(leader_key(name, place)).await,
            },
            WaitQueueOp::Leader { name } => sender.leader(name).await,
            WaitQueueOp::Observe { name, duration_ms } => {
                sender.observe(name, *duration_ms, self).await
            }
        }?;
        Ok(with_revision(Output::Line(output), header))
    }
}

/// Converts an error from reading the fencing token into a status that marks the outcome as
/// unknown. The operation must not count as failed, because the lock has already been acquired.
fn token_read_failed(status: Status) -> Status {
    Status::unknown(format!(
        "the lock was acquired, but its token could not be read: {}",
        status.message()
    ))
}
