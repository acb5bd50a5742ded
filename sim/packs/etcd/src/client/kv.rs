//! Sends operations to the KV service.

use super::{bytes, prefix_range, text, to_unsigned, with_revision};
use bytes::Bytes;
use squall_client::request_with_timeout;
use squall_cluster::{
    epoch_header, epoch_of,
    pb::{
        KeyValue as PbKeyValue,
        etcdserverpb::{
            CompactionRequest, Compare, DeleteRangeRequest, DeleteRangeResponse, PutRequest,
            RangeRequest, RangeResponse, RequestOp, ResponseOp, TxnRequest, TxnResponse,
            compare::{CompareResult, CompareTarget, TargetUnion},
            kv_client::KvClient,
            request_op::Request as OpRequest,
            response_op::Response as OpResponse,
        },
    },
};
use squall_env::Env;
use squall_etcd_model::ops::{Answer, KeyValue, KeyVersion, Op, Output, Read, TxnStep};
use squall_rpc::Channel;
use std::{
    sync::atomic::{AtomicU64, Ordering},
    time::Duration,
};
use tonic::{
    Code, Request, Response, Status,
    metadata::{Ascii, MetadataValue},
};

/// The timeout and metadata of one KV request.
pub(super) struct SendOptions {
    /// The time within which the response must arrive.
    pub(super) timeout: Duration,
    /// The header that identifies the request within its session, if it belongs to one.
    pub(super) session: Option<(&'static str, MetadataValue<Ascii>)>,
    /// The shard's epoch (a number that increases when the shard moves) to send with the request,
    /// or 0 to send none. When a response arrives, this field is set to the epoch that it reports.
    pub(super) epoch: AtomicU64,
}

impl SendOptions {
    /// Returns options with the given timeout, no session and no epoch.
    pub(super) fn with_timeout(time_left: Duration) -> SendOptions {
        SendOptions {
            timeout: time_left,
            session: None,
            epoch: AtomicU64::new(0),
        }
    }

    /// Wraps `message` in a request with the timeout and headers.
    pub(super) fn request<T>(&self, message: T) -> Request<T> {
        let mut request = request_with_timeout(self.timeout, message);
        if let Some((name, value)) = &self.session {
            request.metadata_mut().insert(*name, value.clone());
        }
        let known = self.epoch.load(Ordering::Relaxed);
        if known != 0 {
            let (name, value) = epoch_header(known);
            request.metadata_mut().insert(name, value);
        }
        request
    }

    /// Returns the message in `reply`, and stores the shard epoch from its metadata in
    /// `self.epoch`.
    pub(super) fn unwrap_response<T>(&self, reply: Response<T>) -> T {
        self.epoch
            .store(epoch_of(reply.metadata()).unwrap_or(0), Ordering::Relaxed);
        reply.into_inner()
    }
}

/// Converts the status with which a server's gRPC layer rejects an oversized request to the one that
/// etcd uses for a smaller excess. Neither has any effect. The client accepts responses of any size,
/// so the status cannot be its own.
pub(super) fn reject_if_oversized(status: Status) -> Status {
    let prefix = match status.code() {
        Code::ResourceExhausted => "grpc: received message larger than max",
        Code::OutOfRange => "Error, decoded message length too large",
        _ => return status,
    };
    if status.message().starts_with(prefix) {
        Status::invalid_argument("etcdserver: request is too large")
    } else {
        status
    }
}

fn put(key: &str, value: &str) -> PutRequest {
    PutRequest {
        key: bytes(key),
        value: bytes(value),
        ..Default::default()
    }
}

fn delete(key: &str) -> DeleteRangeRequest {
    DeleteRangeRequest {
        key: bytes(key),
        ..Default::default()
    }
}

fn get(key: &str) -> RangeRequest {
    RangeRequest {
        key: bytes(key),
        ..Default::default()
    }
}

fn range(prefix: &str, at: Option<u64>) -> RangeRequest {
    let (key, range_end) = prefix_range(prefix);
    RangeRequest {
        key,
        range_end,
        revision: at.map_or(0, |at| at as i64),
        ..Default::default()
    }
}

fn key_values(kvs: &[PbKeyValue]) -> Vec<KeyValue> {
    let convert = |kv: &PbKeyValue| KeyValue {
        key: text(&kv.key),
        value: text(&kv.value),
        revision: Some(to_unsigned(kv.mod_revision)),
        made: Some(KeyVersion {
            created: to_unsigned(kv.create_revision),
            version: to_unsigned(kv.version),
        }),
    };
    kvs.iter().map(convert).collect()
}

fn step_request(step: &TxnStep) -> OpRequest {
    match step {
        TxnStep::Get { key } => OpRequest::RequestRange(get(key)),
        TxnStep::Put { key, value } => OpRequest::RequestPut(put(key, value)),
        TxnStep::Delete { key } => OpRequest::RequestDeleteRange(delete(key)),
    }
}

fn get_output(kvs: &[PbKeyValue]) -> Output {
    Output::Got {
        value: kvs.first().map(|kv| text(&kv.value)),
    }
}

/// Converts the response to one operation of a transaction. Returns `None` if the response is
/// missing or of a different kind than the request.
fn txn_op_output(act: &TxnStep, response: &ResponseOp) -> Option<Output> {
    match (act, response.response.as_ref()?) {
        (TxnStep::Get { .. }, OpResponse::ResponseRange(range)) => Some(get_output(&range.kvs)),
        (TxnStep::Put { .. }, OpResponse::ResponsePut(_)) => Some(Output::Done),
        (TxnStep::Delete { .. }, OpResponse::ResponseDeleteRange(delete)) => {
            Some(Output::Deleted {
                count: delete.deleted as u64,
            })
        }
        _ => None,
    }
}

/// Returns a comparison that is true if `key` has the value `expect`, or is absent if `expect` is
/// `None`.
fn compare_value(key: &str, expect: Option<&str>) -> Compare {
    let (target, union) = match expect {
        Some(value) => (CompareTarget::Value, TargetUnion::Value(bytes(value))),
        None => (CompareTarget::Create, TargetUnion::CreateRevision(0)),
    };
    Compare {
        result: CompareResult::Equal.into(),
        target: target.into(),
        key: bytes(key),
        range_end: Bytes::new(),
        target_union: Some(union),
    }
}

/// Returns the result of each step of the branch that a transaction took. If the responses do not
/// match the steps, there are no results, so that the checkers see the mismatch.
fn txn_output(reply: &TxnResponse, then: &[TxnStep], otherwise: &[TxnStep]) -> Output {
    let steps = if reply.succeeded { then } else { otherwise };
    let result = |(i, step): (usize, _)| txn_op_output(step, reply.responses.get(i)?);
    let results: Option<Vec<Output>> = steps.iter().enumerate().map(result).collect();
    Output::Txn {
        succeeded: reply.succeeded,
        results: results.unwrap_or_default(),
    }
}

/// A KV client that applies [`SendOptions`] to its requests.
struct Sender<'o, E: Env> {
    kv: KvClient<Channel<E>>,
    options: &'o SendOptions,
}

impl<E: Env> Sender<'_, E> {
    async fn range(&mut self, request: RangeRequest) -> Result<RangeResponse, Status> {
        let reply = self.kv.range(self.options.request(request)).await?;
        Ok(self.options.unwrap_response(reply))
    }

    async fn delete(&mut self, request: DeleteRangeRequest) -> Result<DeleteRangeResponse, Status> {
        let reply = self.kv.delete_range(self.options.request(request)).await?;
        Ok(self.options.unwrap_response(reply))
    }

    async fn txn(
        &mut self,
        compare: Vec<Compare>,
        branches: [Vec<OpRequest>; 2],
    ) -> Result<TxnResponse, Status> {
        let to_op = |step| RequestOp {
            request: Some(step),
        };
        let [success, failure] = branches.map(|steps| steps.into_iter().map(to_op).collect());
        let request = TxnRequest {
            compare,
            success,
            failure,
        };
        let reply = self.kv.txn(self.options.request(request)).await?;
        Ok(self.options.unwrap_response(reply))
    }

    /// Reads several ranges and then applies `write`, all in one request.
    async fn read_all(
        &mut self,
        reads: &[Read],
        write: Option<PutRequest>,
        serializable: bool,
    ) -> Result<Answer, Status> {
        let to_request = |read: &Read| RangeRequest {
            serializable,
            ..range(&read.prefix, read.at)
        };
        // A single range without a write needs no transaction.
        if let ([read], None) = (reads, &write) {
            let reply = self.range(to_request(read)).await?;
            let ranges = vec![key_values(&reply.kvs)];
            return Ok(with_revision(Output::ReadAll { ranges }, reply.header));
        }
        let steps = reads.iter().map(to_request).map(OpRequest::RequestRange);
        let steps = steps.chain(write.map(OpRequest::RequestPut)).collect();
        let reply = self.txn(vec![], [steps, vec![]]).await?;
        let to_range = |step: &ResponseOp| match &step.response {
            Some(OpResponse::ResponseRange(range)) => Some(key_values(&range.kvs)),
            _ => None,
        };
        let responses = reply.responses.iter().take(reads.len());
        let ranges = responses.map_while(to_range).collect();
        Ok(with_revision(Output::ReadAll { ranges }, reply.header))
    }
}

/// Sends a KV operation to one node, once.
pub(super) async fn attempt<E: Env>(
    node: Channel<E>,
    op: &Op,
    options: &SendOptions,
) -> Result<Answer, Status> {
    let kv = KvClient::new(node).max_decoding_message_size(usize::MAX);
    let mut sender = Sender { kv, options };
    let (output, header) = match op {
        Op::Get { key } => {
            let reply = sender.range(get(key)).await?;
            (get_output(&reply.kvs), reply.header)
        }
        Op::Put { key, value } => {
            let reply = sender.kv.put(options.request(put(key, value))).await?;
            (Output::Done, options.unwrap_response(reply).header)
        }
        Op::Cas { key, expect, value } => {
            let compare = vec![compare_value(key, expect.as_deref())];
            let then = vec![OpRequest::RequestPut(put(key, value))];
            let reply = sender.txn(compare, [then, vec![]]).await?;
            let yes = reply.succeeded;
            (Output::Swapped { yes }, reply.header)
        }
        Op::Delete { key } => {
            let reply = sender.delete(delete(key)).await?;
            let count = reply.deleted as u64;
            (Output::Deleted { count }, reply.header)
        }
        Op::Range { prefix, at } => {
            let reply = sender.range(range(prefix, *at)).await?;
            let kvs = key_values(&reply.kvs);
            (Output::Ranged { kvs }, reply.header)
        }
        Op::Txn {
            compare,
            then,
            otherwise,
        } => {
            let compare = compare
                .iter()
                .map(|c| compare_value(&c.key, c.equals.as_deref()))
                .collect();
            let branches = [then, otherwise].map(|steps| steps.iter().map(step_request).collect());
            let reply = sender.txn(compare, branches).await?;
            (txn_output(&reply, then, otherwise), reply.header)
        }
        Op::DeleteRange { from, to } => {
            let request = DeleteRangeRequest {
                key: bytes(from),
                range_end: bytes(to),
                prev_kv: true,
            };
            let reply = sender.delete(request).await?;
            let (kvs, count) = (key_values(&reply.prev_kvs), to_unsigned(reply.deleted));
            (Output::Removed { kvs, count }, reply.header)
        }
        Op::Reads {
            reads,
            put: write,
            serializable,
        } => {
            let write = write.as_ref().map(|write| put(&write.key, &write.value));
            return sender.read_all(reads, write, *serializable).await;
        }
        Op::Compact { revision } => {
            let request = CompactionRequest {
                revision: *revision as i64,
                physical: false,
            };
            let reply = sender.kv.compact(options.request(request)).await?;
            (Output::Compacted, options.unwrap_response(reply).header)
        }
        Op::Kv(_)
        | Op::Once { .. }
        | Op::Watch { .. }
        | Op::Lease(_)
        | Op::Line(_)
        | Op::Member(_)
        | Op::Call(_)
        | Op::Hello { .. } => unreachable!("{op} is not a KV operation"),
    };
    Ok(with_revision(output, header))
}
