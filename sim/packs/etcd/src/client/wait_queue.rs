//! Sends lock and election operations.

use super::{EtcdClient, bytes, text, to_unsigned, with_revision};
use squall_client::request_with_timeout;
use squall_cluster::pb::{
    etcdserverpb::{
        Compare, PutRequest, RangeRequest, RequestOp, TxnRequest,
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
    Answer, LeaderInfo, Output, StreamEvent, Ticket, WaitQueueKind, WaitQueueOp, WaitQueueOutput,
    work_key,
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

impl EtcdClient {
    pub(super) async fn wait_queue<E: Env>(
        &mut self,
        node: Channel<E>,
        op: &WaitQueueOp,
        time_left: Duration,
    ) -> Result<Answer, Status> {
        let mut elections = ElectionClient::new(node.clone());
        let mut kv = KvClient::new(node.clone());
        match op {
            WaitQueueOp::Acquire {
                kind: WaitQueueKind::Lock,
                name,
                lease,
                ..
            } => {
                let req = LockRequest {
                    name: bytes(name),
                    lease: lease.0,
                };
                let reply = LockClient::new(node.clone())
                    .lock(request_with_timeout(time_left, req))
                    .await?
                    .into_inner();
                // The response has no fencing token, so read the lock's key at the response's
                // revision. The key must have existed then. If it did not, record token 0 for the
                // checker to report.
                let revision = reply.header.map_or(0, |h| h.revision);
                let read_token = RangeRequest {
                    key: reply.key.clone(),
                    revision,
                    ..Default::default()
                };
                let found = kv
                    .range(request_with_timeout(time_left, read_token))
                    .await
                    .map_err(token_read_failed)?
                    .into_inner();
                let token = found
                    .kvs
                    .first()
                    .map_or(0, |kv| to_unsigned(kv.create_revision));
                let place = Ticket {
                    key: text(&reply.key),
                    token,
                    lease: *lease,
                };
                Ok(with_revision(
                    Output::Line(WaitQueueOutput::Held { place }),
                    reply.header,
                ))
            }
            WaitQueueOp::Acquire {
                kind: WaitQueueKind::Election,
                name,
                lease,
                value,
                ..
            } => {
                let req = CampaignRequest {
                    name: bytes(name),
                    lease: lease.0,
                    value: bytes(value),
                };
                let reply = elections
                    .campaign(request_with_timeout(time_left, req))
                    .await?
                    .into_inner();
                let leader = reply
                    .leader
                    .ok_or_else(|| Status::unknown("a campaign's answer without a leader"))?;
                let place = Ticket {
                    key: text(&leader.key),
                    token: to_unsigned(leader.rev),
                    lease: *lease,
                };
                // Omit the revision: the header is from when the candidate joined the queue, not
                // from when it was elected.
                Ok(Answer::from(Output::Line(WaitQueueOutput::Held { place })))
            }
            WaitQueueOp::Work {
                name,
                place,
                value,
                fenced,
            } => {
                let put = PutRequest {
                    key: bytes(&work_key(name)),
                    value: bytes(value),
                    ..Default::default()
                };
                if !fenced {
                    let reply = kv
                        .put(request_with_timeout(time_left, put))
                        .await?
                        .into_inner();
                    return Ok(with_revision(
                        Output::Line(WaitQueueOutput::Worked { yes: true }),
                        reply.header,
                    ));
                }
                let still_held = Compare {
                    result: CompareResult::Equal.into(),
                    target: CompareTarget::Create.into(),
                    key: bytes(&place.key),
                    target_union: Some(TargetUnion::CreateRevision(place.token as i64)),
                    ..Default::default()
                };
                let success = vec![RequestOp {
                    request: Some(OpRequest::RequestPut(put)),
                }];
                let txn = TxnRequest {
                    compare: vec![still_held],
                    success,
                    failure: vec![],
                };
                let reply = kv
                    .txn(request_with_timeout(time_left, txn))
                    .await?
                    .into_inner();
                Ok(with_revision(
                    Output::Line(WaitQueueOutput::Worked {
                        yes: reply.succeeded,
                    }),
                    reply.header,
                ))
            }
            WaitQueueOp::Proclaim { name, place, value } => {
                let req = ProclaimRequest {
                    leader: leader_key(name, place),
                    value: bytes(value),
                };
                let reply = elections
                    .proclaim(request_with_timeout(time_left, req))
                    .await?
                    .into_inner();
                Ok(with_revision(
                    Output::Line(WaitQueueOutput::Proclaimed),
                    reply.header,
                ))
            }
            WaitQueueOp::Release {
                kind: WaitQueueKind::Lock,
                place,
                ..
            } => {
                let reply = LockClient::new(node.clone())
                    .unlock(request_with_timeout(
                        time_left,
                        UnlockRequest {
                            key: bytes(&place.key),
                        },
                    ))
                    .await?
                    .into_inner();
                Ok(with_revision(
                    Output::Line(WaitQueueOutput::Released),
                    reply.header,
                ))
            }
            WaitQueueOp::Release {
                kind: WaitQueueKind::Election,
                name,
                place,
            } => {
                let reply = elections
                    .resign(request_with_timeout(
                        time_left,
                        ResignRequest {
                            leader: leader_key(name, place),
                        },
                    ))
                    .await?
                    .into_inner();
                Ok(with_revision(
                    Output::Line(WaitQueueOutput::Released),
                    reply.header,
                ))
            }
            WaitQueueOp::Leader { name } => match elections
                .leader(request_with_timeout(
                    time_left,
                    LeaderRequest { name: bytes(name) },
                ))
                .await
            {
                Ok(reply) => {
                    let (header, leader) = (reply.get_ref().header, to_leader(reply.into_inner()));
                    Ok(with_revision(
                        Output::Line(WaitQueueOutput::Led { leader }),
                        header,
                    ))
                }
                Err(status) if status.message() == "election: no leader" => {
                    Ok(Answer::from(Output::Line(WaitQueueOutput::Led {
                        leader: None,
                    })))
                }
                Err(status) => Err(status),
            },
            WaitQueueOp::Observe { name, lasts_ms } => {
                let duration = Duration::from_millis(*lasts_ms).min(time_left);
                // On slow links, opening the stream can take longer than the observation lasts.
                let (until, open_by) = (
                    E::now() + duration,
                    E::now() + duration.max(time_left - duration),
                );
                let observing =
                    elections.observe(Request::new(LeaderRequest { name: bytes(name) }));
                let Ok(responses) = timeout_at::<E, _>(open_by, observing).await else {
                    return Err(Status::unavailable("nothing was observed"));
                };
                let mut responses = responses?.into_inner();
                self.sink.record_event(StreamEvent::Observing.into());
                while let Ok(reply) = timeout_at::<E, _>(until, responses.message()).await {
                    let Some(reply) = reply? else { break };
                    if let Some(leader) = to_leader(reply) {
                        self.sink
                            .record_event(StreamEvent::Leader { leader }.into());
                    }
                }
                Ok(Answer::from(Output::Line(WaitQueueOutput::Observed)))
            }
        }
    }
}

/// Converts an error from reading the fencing token into a status that marks the outcome as
/// unknown. The operation must not count as failed, because the lock has already been acquired.
fn token_read_failed(status: Status) -> Status {
    Status::unknown(format!(
        "the lock was held, and its token could not be read: {}",
        status.message()
    ))
}
