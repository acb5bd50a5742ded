//! The client of etcd's gRPC services, for both the built-in cluster and a real etcd.

mod call;
mod kv;
mod kv_api;
mod lease;
mod member;
mod session;
mod wait_queue;
mod watch;

use crate::failure::failure;
use bytes::Bytes;
use squall_client::{Nodes, Stub, request_with_timeout};
use squall_cluster::{
    REFUSALS, epoch_of,
    pb::{
        etcdserverpb::{RangeRequest, ResponseHeader, kv_client::KvClient},
        myservice,
    },
};
use squall_env::Env;
use squall_etcd_model::ops::{Answer, Failure, LeaseId, Op, Output, only_shard, padding};
use squall_rpc::{Channel, ChannelOptions, RejectionRules};
use squall_run::StreamSink;
use std::{
    collections::BTreeMap,
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering},
    },
    time::Duration,
};
use tonic::{
    Status,
    codegen::http::{HeaderName, HeaderValue},
};

/// A [`Stub`] that sends operations to etcd's gRPC services.
///
/// It renews the client's leases, holds its session, and tracks each shard's epoch (a number that
/// increases when the shard moves). [`Retrying`](squall_client::Retrying) owns the connections and
/// chooses the node.
pub struct EtcdClient {
    op_timeout: Duration,
    sink: StreamSink,
    /// The leases that background tasks are renewing, each with the flag that stops its task.
    keep_alives: BTreeMap<LeaseId, Arc<AtomicBool>>,
    /// The current session, if one is open.
    session: Option<session::OpenSession>,
    /// The last known epoch of each shard. An epoch increases each time the shard moves.
    epochs: BTreeMap<u64, u64>,
    open_calls: call::OpenCalls,
    /// The peer URLs of the members to leave out of member lists.
    pub(crate) hidden_peers: Vec<String>,
    /// A counter of KV requests, if some of them get a short deadline.
    pub(crate) short_deadlines: Option<u32>,
}

/// The number of KV requests for each one with a short deadline.
const SHORT_DEADLINE_EVERY: u32 = 8;

/// The short deadlines, as `grpc-timeout` values. They expire at different steps of a request.
const SHORT_DEADLINES: [&str; 5] = ["8m", "1n", "20m", "2000u", "50m"];

/// Returns the channel options for a client whose operations time out after `op_timeout`.
///
/// Connecting may take half of that time, clamped to between 0.5 s and 2 s. A silent connection is
/// pinged after `ping_after`.
pub(crate) fn channel_options(op_timeout: Duration, ping_after: Duration) -> ChannelOptions {
    let dial_timeout = (op_timeout / 2).clamp(Duration::from_millis(500), Duration::from_secs(2));
    ChannelOptions {
        dial_timeout,
        default_deadline: None,
        ping_after,
        ..Default::default()
    }
}

/// Returns the store's current revision. An empty store is at revision 1.
pub(crate) async fn revision<E: Env>(node: Channel<E>, time_left: Duration) -> Result<i64, Status> {
    let request = RangeRequest {
        key: Bytes::from_static(b"\0"),
        ..Default::default()
    };
    let reply = KvClient::new(node)
        .range(request_with_timeout(time_left, request))
        .await?
        .into_inner();
    Ok(reply.header.map_or(0, |h| h.revision))
}

impl EtcdClient {
    /// Creates a client whose operations time out after `op_timeout`. It records the events of
    /// watches and election observers in `sink`.
    pub fn new(op_timeout: Duration, sink: StreamSink) -> EtcdClient {
        EtcdClient {
            op_timeout,
            sink,
            keep_alives: BTreeMap::new(),
            session: None,
            epochs: BTreeMap::new(),
            open_calls: call::OpenCalls::default(),
            hidden_peers: Vec::new(),
            short_deadlines: None,
        }
    }

    /// Returns the channel for the next KV request. Only the server enforces a short deadline, so
    /// the client receives its reaction instead of cancelling the call.
    fn kv_channel<E: Env>(&mut self, nodes: &Nodes<E>) -> Channel<E> {
        self.short_deadlines = self.short_deadlines.map(|count| count + 1);
        let Some(count) = self
            .short_deadlines
            .filter(|count| count.is_multiple_of(SHORT_DEADLINE_EVERY))
        else {
            return nodes.current();
        };
        let timeout = SHORT_DEADLINES[count as usize % SHORT_DEADLINES.len()];
        let name = HeaderName::from_static("grpc-timeout");
        nodes
            .current()
            .with_header(name, HeaderValue::from_static(timeout))
    }

    /// Sends a KV request with the last known epoch of its shard, and remembers the epoch that the
    /// response reports. An epoch increases each time the shard moves.
    ///
    /// If the epoch sent is out of date, the node rejects the request and the caller must retry.
    async fn send_kv<E: Env>(
        &mut self,
        nodes: &Nodes<E>,
        op: &Op,
        options: kv::SendOptions,
    ) -> Result<Answer, Status> {
        let shard = only_shard(op);
        let known = shard.and_then(|shard| self.epochs.get(&shard));
        options
            .epoch
            .store(known.copied().unwrap_or(0), Ordering::Relaxed);
        let node = self.kv_channel(nodes);
        let result = match op {
            Op::Kv(request) => kv_api::attempt(node, request, &options).await,
            _ => kv::attempt(node, op, &options).await,
        };
        let result = result.map_err(kv::reject_if_oversized);
        let current_epoch = match &result {
            Ok(_) => Some(options.epoch.load(Ordering::Relaxed)).filter(|epoch| *epoch != 0),
            Err(status) => epoch_of(status.metadata()),
        };
        if let (Some(shard), Some(current_epoch)) = (shard, current_epoch) {
            self.epochs.insert(shard, current_epoch);
        }
        result
    }
}

impl<E: Env> Stub<E> for EtcdClient {
    type Ask = Op;
    type Answer = Output;

    fn refusals(&self) -> &RejectionRules {
        &REFUSALS
    }

    async fn attempt(
        &mut self,
        nodes: &Nodes<E>,
        op: &Op,
        time_left: Duration,
    ) -> Result<Answer, Status> {
        match op {
            Op::Get { .. }
            | Op::Put { .. }
            | Op::Cas { .. }
            | Op::Delete { .. }
            | Op::Range { .. }
            | Op::Txn { .. } => {
                self.send_kv(nodes, op, kv::SendOptions::with_timeout(time_left))
                    .await
            }
            Op::DeleteRange { .. } | Op::Reads { .. } | Op::Kv(_) => {
                self.send_kv(nodes, op, kv::SendOptions::with_timeout(time_left))
                    .await
            }
            Op::Compact { .. } => {
                kv::attempt(
                    nodes.current(),
                    op,
                    &kv::SendOptions::with_timeout(time_left),
                )
                .await
            }
            Op::Once {
                op,
                responses,
                new_session,
            } => {
                self.send_in_session(nodes, op, (*responses, *new_session), time_left)
                    .await
            }
            Op::Watch {
                prefix,
                from,
                progress,
                single,
                without,
                ..
            } => {
                let (from, single, without) = (*from, *single, *without);
                let wish = watch::WatchOptions {
                    prefix,
                    single,
                    without,
                    from,
                    progress: *progress,
                    duration: op.max_duration(),
                };
                watch::watch(nodes.current(), &self.sink, wish, time_left).await
            }
            Op::Lease(request) => self.lease(nodes, request, time_left).await,
            Op::Line(request) => self.wait_queue(nodes.current(), request, time_left).await,
            Op::Member(request) => {
                member::attempt(nodes.current(), request, &self.hidden_peers, time_left).await
            }
            Op::Call(call) => self.send_call(nodes, call, time_left).await,
            Op::Hello { name } => {
                let mut greeter =
                    myservice::my_service_client::MyServiceClient::new(nodes.current());
                let reply = greeter
                    .my_method(request_with_timeout(
                        time_left,
                        myservice::Request { name: name.clone() },
                    ))
                    .await?
                    .into_inner();
                Ok(Answer::from(Output::Greeted {
                    message: reply.message,
                }))
            }
        }
    }

    fn failure(&self, status: &Status) -> Failure {
        failure(status)
    }

    /// Stops renewing all leases, and cancels the open calls.
    fn close(&mut self) {
        self.open_calls = call::OpenCalls::default();
        std::mem::take(&mut self.keep_alives)
            .values()
            .for_each(|stop| stop.store(true, Ordering::Relaxed));
    }
}

/// Returns the bytes to send for a key or value of a history.
fn bytes(text: &str) -> Bytes {
    padding::expand(text).into_owned().into()
}

/// Returns the text that a history records for a received key or value.
fn text(bytes: &[u8]) -> String {
    padding::collapse(bytes)
}

/// Converts a revision or count to the unsigned type that histories use. A negative value becomes
/// 0, which the checkers will report.
fn to_unsigned(revision: i64) -> u64 {
    u64::try_from(revision).unwrap_or(0)
}

/// Combines an output with the revision in the response header.
fn with_revision(output: Output, header: Option<ResponseHeader>) -> Answer {
    Answer {
        output,
        position: header.map(|h| to_unsigned(h.revision)),
    }
}

/// Returns the exclusive end of the range of keys that start with `prefix`, or `None` if the range
/// is unbounded.
fn prefix_end(prefix: &str) -> Option<Bytes> {
    let mut end = prefix.as_bytes().to_vec();
    while end.last() == Some(&0xff) {
        end.pop();
    }
    *end.last_mut()? += 1;
    Some(end.into())
}

/// Returns the `key` and `range_end` that select all keys that start with `prefix`.
fn prefix_range(prefix: &str) -> (Bytes, Bytes) {
    prefix_end(prefix).map_or(
        (Bytes::from_static(b"\0"), Bytes::from_static(b"\0")),
        |end| (bytes(prefix), end),
    )
}
