//! Sends the requests of a client's private rounds.

use super::{
    keys::{read, to_stored_key},
    queue::{self, WaitingCall},
    reply,
};
use crate::client::{bytes, prefix_range, text};
use squall_client::request_with_timeout;
use squall_cluster::{
    pb::{
        KeyValue,
        etcdserverpb::{
            DeleteRangeRequest, LeaseGrantRequest, LeaseKeepAliveRequest, LeaseLeasesRequest,
            LeaseRevokeRequest, LeaseTimeToLiveRequest, PutRequest, kv_client::KvClient,
            lease_client::LeaseClient,
        },
        session::{OpenRequest, session_client::SessionClient},
        v3electionpb::{
            self, LeaderRequest, ProclaimRequest, ResignRequest, election_client::ElectionClient,
        },
        v3lockpb::{UnlockRequest, lock_client::LockClient},
    },
    session_header,
};
use squall_env::{Env, timeout};
use squall_etcd_model::ops::{
    LeaseId,
    call::{Body, LeaderKey, PrivateCall, PrivateRequest, Reply, queue_key},
};
use squall_rpc::Channel;
use std::{collections::BTreeMap, time::Duration};
use tonic::{Request, Status};

fn keys<'k>(kvs: impl IntoIterator<Item = &'k KeyValue>) -> Body {
    Body::Keys {
        keys: kvs.into_iter().map(to_stored_key).collect(),
    }
}

fn to_wire(leader: &LeaderKey) -> v3electionpb::LeaderKey {
    v3electionpb::LeaderKey {
        name: bytes(&leader.name),
        key: bytes(&leader.key),
        rev: leader.revision as i64,
        lease: leader.lease.0,
    }
}

/// Wraps `message` in a request with a timeout and the call's session metadata.
fn request<T>(call: &PrivateCall, time_left: Duration, message: T) -> Request<T> {
    let mut request = request_with_timeout(time_left, message);
    if let Some(mark) = call.session {
        let (name, value) = session_header(mark.session, mark.sequence, mark.acknowledged);
        request.metadata_mut().insert(name, value);
    }
    request
}

/// Sends all keep-alives on one stream before it reads their responses.
async fn keep_alive<E: Env>(node: Channel<E>, ids: &[LeaseId]) -> Result<Reply, Status> {
    let requests: Vec<_> = ids
        .iter()
        .map(|id| LeaseKeepAliveRequest { id: id.0 })
        .collect();
    let mut responses = LeaseClient::new(node)
        .lease_keep_alive(futures_util::stream::iter(requests))
        .await?
        .into_inner();
    let (mut header, mut leases) = (None, vec![]);
    // An error after a renewal must not look as if the request had no effect.
    let interrupted = |status: Status| Status::unknown(status.message());
    while leases.len() < ids.len() {
        let response = responses.message().await.map_err(interrupted)?;
        let response = response.ok_or_else(|| Status::unknown("the stream ended early"))?;
        header = response.header;
        leases.push((LeaseId(response.id), response.ttl));
    }
    Ok(reply(header, Body::Renewed { leases }))
}

/// Returns the first response of an election's `Observe` stream, and drops the stream.
async fn observe_once<E: Env>(node: Channel<E>, query: LeaderRequest) -> Result<Reply, Status> {
    let mut responses = ElectionClient::new(node).observe(query).await?.into_inner();
    let response = responses.message().await?;
    let response = response.ok_or_else(|| Status::unknown("the stream ended early"))?;
    Ok(reply(response.header, keys(&response.kv)))
}

/// Sends a request to one node, once. `waiting` holds the client's open lock and campaign calls.
pub(super) async fn send<E: Env>(
    node: Channel<E>,
    waiting: &mut BTreeMap<String, WaitingCall>,
    call: &PrivateCall,
    time_left: Duration,
) -> Result<Reply, Status> {
    use PrivateRequest as R;
    let timed_out = |_| Status::deadline_exceeded("timed out waiting for a response on the stream");
    Ok(match &call.request {
        R::Grant { lease, ttl } => {
            let grant = LeaseGrantRequest {
                id: lease.0,
                ttl: *ttl,
            };
            let response = LeaseClient::new(node)
                .lease_grant(request(call, time_left, grant))
                .await?
                .into_inner();
            let body = Body::Granted {
                lease: LeaseId(response.id),
                ttl: response.ttl,
                error: response.error,
            };
            reply(response.header, body)
        }
        R::Revoke { lease } => {
            let revoke = request(call, time_left, LeaseRevokeRequest { id: lease.0 });
            let response = LeaseClient::new(node).lease_revoke(revoke).await?;
            reply(response.into_inner().header, Body::Done)
        }
        R::KeepAlive { leases } => timeout::<E, _>(time_left, keep_alive(node, leases))
            .await
            .map_err(timed_out)??,
        R::TimeToLive { lease, keys } => {
            let query = LeaseTimeToLiveRequest {
                id: lease.0,
                keys: *keys,
            };
            let response = LeaseClient::new(node)
                .lease_time_to_live(request(call, time_left, query))
                .await?
                .into_inner();
            let body = Body::TimeToLive {
                lease: LeaseId(response.id),
                ttl: response.ttl,
                granted_ttl: response.granted_ttl,
                keys: response.keys.iter().map(|key| text(key)).collect(),
            };
            reply(response.header, body)
        }
        R::Leases => {
            let response = LeaseClient::new(node)
                .lease_leases(request(call, time_left, LeaseLeasesRequest {}))
                .await?
                .into_inner();
            let leases = response.leases.iter().map(|it| LeaseId(it.id)).collect();
            reply(response.header, Body::Leases { leases })
        }
        R::Put { key, value, lease } => {
            let put = PutRequest {
                key: bytes(key),
                value: bytes(value.as_deref().unwrap_or_default()),
                lease: lease.map_or(0, |lease| lease.0),
                prev_kv: true,
                ignore_value: value.is_none(),
                ignore_lease: lease.is_none(),
            };
            let put = request(call, time_left, put);
            let response = KvClient::new(node).put(put).await?.into_inner();
            reply(response.header, keys(&response.prev_kv))
        }
        R::Delete { key } => {
            let (key, range_end) = match key {
                Some(key) => (bytes(key), Default::default()),
                None => prefix_range(&call.prefix),
            };
            let delete = DeleteRangeRequest {
                key,
                range_end,
                prev_kv: true,
            };
            let delete = request(call, time_left, delete);
            let response = KvClient::new(node).delete_range(delete).await?.into_inner();
            reply(response.header, keys(&response.prev_kvs))
        }
        R::Read => {
            let (header, keys) = read(node, &call.prefix, time_left).await?;
            reply(header, Body::Keys { keys })
        }
        R::Acquire {
            kind,
            name,
            lease,
            value,
        } => {
            // The calls of earlier rounds will not be awaited again.
            waiting.retain(|key, _| key.starts_with(&call.prefix));
            let mut open = queue::start(node, &call.prefix, *kind, (name, *lease), value);
            let reply = open.poll::<E>(time_left).await?;
            if matches!(reply.body, Body::Waiting { .. }) {
                waiting.insert(queue_key(name, *lease), open);
            }
            reply
        }
        R::Await {
            name,
            lease,
            cancel,
        } => {
            let key = queue_key(name, *lease);
            let mut open = waiting
                .remove(&key)
                .ok_or_else(|| Status::not_found("the call ended when its client restarted"))?;
            let reply = open.poll::<E>(time_left).await?;
            if matches!(reply.body, Body::Waiting { .. }) && !cancel {
                waiting.insert(key, open);
            }
            reply
        }
        R::Unlock { key } => {
            let unlock = request(call, time_left, UnlockRequest { key: bytes(key) });
            let response = LockClient::new(node).unlock(unlock).await?;
            reply(response.into_inner().header, Body::Done)
        }
        R::Proclaim { leader, value } => {
            let proclaim = ProclaimRequest {
                leader: leader.as_ref().map(to_wire),
                value: bytes(value),
            };
            let proclaim = request(call, time_left, proclaim);
            let response = ElectionClient::new(node).proclaim(proclaim).await?;
            reply(response.into_inner().header, Body::Done)
        }
        R::Resign { leader } => {
            let leader = leader.as_ref().map(to_wire);
            let resign = request(call, time_left, ResignRequest { leader });
            let response = ElectionClient::new(node).resign(resign).await?;
            reply(response.into_inner().header, Body::Done)
        }
        R::Leader { name, observe } => {
            let query = LeaderRequest { name: bytes(name) };
            if *observe {
                let first = timeout::<E, _>(time_left, observe_once(node, query)).await;
                return first.map_err(timed_out)?;
            }
            let query = request(call, time_left, query);
            let response = ElectionClient::new(node).leader(query).await?.into_inner();
            reply(response.header, keys(&response.kv))
        }
        R::OpenSession => {
            let open = request(call, time_left, OpenRequest {});
            let session = SessionClient::new(node).open(open).await?.get_ref().session;
            reply(None, Body::Session { session })
        }
    })
}
