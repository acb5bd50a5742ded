//! `Lock` and `Campaign` calls that stay open while their client sends other requests.

use super::{keys::read, rejection::rejection, reply};
use crate::client::{bytes, text, to_unsigned};
use squall_client::request_with_timeout;
use squall_cluster::pb::{
    etcdserverpb::ResponseHeader,
    v3electionpb::{CampaignRequest, election_client::ElectionClient},
    v3lockpb::{LockRequest, lock_client::LockClient},
};
use squall_env::{Env, timeout};
use squall_etcd_model::ops::{
    LeaseId, WaitQueueKind,
    call::{Body, LeaderKey, Reply, StoredKey, queue_key},
};
use squall_rpc::Channel;
use squall_run::BoxFuture;
use std::time::Duration;
use tonic::Status;

/// The deadline of a call. It ends the call on the server even if a cancellation is lost.
const CALL_TIMEOUT: Duration = Duration::from_secs(5);

/// The time for which to wait for the call before each read of its queue.
const POLL_INTERVAL: Duration = Duration::from_millis(25);

/// The maximum number of reads in one operation.
const MAX_READS: u32 = 6;

type KeysFuture = BoxFuture<'static, Result<(Option<ResponseHeader>, Vec<StoredKey>), Status>>;

/// An open call. Dropping it cancels the call.
pub(super) struct WaitingCall {
    response: BoxFuture<'static, Result<Reply, Status>>,
    /// Reads the round's keys from the node that serves the call, within the given time.
    read_keys: Box<dyn Fn(Duration) -> KeysFuture + Send>,
    /// The prefix of the keys in the queue.
    queue: String,
    /// The key of the call's entry.
    key: String,
    /// Whether an earlier operation has polled the call.
    was_polled: bool,
}

/// Prepares a call for the lock or election `name`. It is sent when it is first polled.
pub(super) fn start<E: Env>(
    node: Channel<E>,
    prefix: &str,
    kind: WaitQueueKind,
    (name, lease): (&str, LeaseId),
    value: &str,
) -> WaitingCall {
    let (reader, prefix) = (node.clone(), prefix.to_string());
    let read_keys = move |time_left| -> KeysFuture {
        let (node, prefix) = (reader.clone(), prefix.clone());
        Box::pin(async move { read(node, &prefix, time_left).await })
    };
    let (queue, key) = (format!("{name}/"), queue_key(name, lease));
    let (name, lease, value) = (bytes(name), lease.0, bytes(value));
    let response = async move {
        if kind == WaitQueueKind::Lock {
            let lock = request_with_timeout(CALL_TIMEOUT, LockRequest { name, lease });
            let response = LockClient::new(node).lock(lock).await?.into_inner();
            let key = text(&response.key);
            return Ok(reply(response.header, Body::Acquired { key, leader: None }));
        }
        let campaign = request_with_timeout(CALL_TIMEOUT, CampaignRequest { name, lease, value });
        let response = ElectionClient::new(node)
            .campaign(campaign)
            .await?
            .into_inner();
        let leader = response.leader.unwrap_or_default();
        let leader = LeaderKey {
            name: text(&leader.name),
            key: text(&leader.key),
            revision: to_unsigned(leader.rev),
            lease: LeaseId(leader.lease),
        };
        let (key, leader) = (leader.key.clone(), Some(leader));
        Ok(reply(response.header, Body::Acquired { key, leader }))
    };
    WaitingCall {
        response: Box::pin(response),
        read_keys: Box::new(read_keys),
        queue,
        key,
        was_polled: false,
    }
}

impl WaitingCall {
    /// Returns the call's response, or [`Body::Waiting`] once its entry is behind another one or
    /// after [`MAX_READS`] reads.
    pub(super) async fn poll<E: Env>(&mut self, time_left: Duration) -> Result<Reply, Status> {
        let deadline = E::now() + time_left;
        let is_first = !std::mem::replace(&mut self.was_polled, true);
        // The entry may exist, so an error must not look as if the call had no effect.
        let unknown = |status: Status| Status::unknown(status.message());
        let (mut reads, mut reads_at_head) = (0, 0);
        loop {
            match timeout::<E, _>(POLL_INTERVAL, &mut self.response).await {
                Ok(Err(status)) if !is_first && rejection(&status).is_none() => {
                    return Err(unknown(status));
                }
                Ok(result) => return result,
                Err(_) => {}
            }
            let read = (self.read_keys)(deadline.since(E::now()));
            let (header, keys) = read.await.map_err(unknown)?;
            let entries = || keys.iter().filter(|it| it.key.starts_with(&self.queue));
            let head = entries().min_by_key(|it| it.created);
            let is_head = head.is_some_and(|it| it.key == self.key);
            let is_behind = !is_head && entries().any(|it| it.key == self.key);
            reads += 1;
            reads_at_head += u32::from(is_head);
            if is_behind || reads == MAX_READS {
                let body = Body::Waiting {
                    keys,
                    reads_at_head,
                };
                return Ok(reply(header, body));
            }
        }
    }
}
