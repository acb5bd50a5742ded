//! Sends operations to the KV service.

use super::{bytes, prefix_range, text, to_unsigned, with_revision};
use bytes::Bytes;
use squall_client::request_with_timeout;
use squall_cluster::{
    epoch_header, epoch_of,
    pb::{
        KeyValue as PbKeyValue,
        etcdserverpb::{
            CompactionRequest, Compare, DeleteRangeRequest, PutRequest, RangeRequest, RequestOp,
            ResponseOp, TxnRequest,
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

fn to_key_value(kv: &PbKeyValue) -> KeyValue {
    KeyValue {
        key: text(&kv.key),
        value: text(&kv.value),
        revision: Some(to_unsigned(kv.mod_revision)),
        made: Some(KeyVersion {
            created: to_unsigned(kv.create_revision),
            version: to_unsigned(kv.version),
        }),
    }
}

fn txn_request_op(act: &TxnStep) -> RequestOp {
    let request = match act {
        TxnStep::Get { key } => OpRequest::RequestRange(get(key)),
        TxnStep::Put { key, value } => OpRequest::RequestPut(put(key, value)),
        TxnStep::Delete { key } => OpRequest::RequestDeleteRange(delete(key)),
    };
    RequestOp {
        request: Some(request),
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

/// Sends a KV operation to one node, once.
pub(super) async fn attempt<E: Env>(
    node: Channel<E>,
    op: &Op,
    options: &SendOptions,
) -> Result<Answer, Status> {
    let mut kv = KvClient::new(node).max_decoding_message_size(usize::MAX);
    match op {
        Op::Get { key } => {
            let reply = options.unwrap_response(kv.range(options.request(get(key))).await?);
            Ok(with_revision(get_output(&reply.kvs), reply.header))
        }
        Op::Put { key, value } => {
            let reply = options.unwrap_response(kv.put(options.request(put(key, value))).await?);
            Ok(with_revision(Output::Done, reply.header))
        }
        Op::Cas { key, expect, value } => {
            let success = vec![RequestOp {
                request: Some(OpRequest::RequestPut(put(key, value))),
            }];
            let txn = TxnRequest {
                compare: vec![compare_value(key, expect.as_deref())],
                success,
                failure: vec![],
            };
            let reply = options.unwrap_response(kv.txn(options.request(txn)).await?);
            Ok(with_revision(
                Output::Swapped {
                    yes: reply.succeeded,
                },
                reply.header,
            ))
        }
        Op::Delete { key } => {
            let reply =
                options.unwrap_response(kv.delete_range(options.request(delete(key))).await?);
            Ok(with_revision(
                Output::Deleted {
                    count: reply.deleted as u64,
                },
                reply.header,
            ))
        }
        Op::Range { prefix, at } => {
            let reply =
                options.unwrap_response(kv.range(options.request(range(prefix, *at))).await?);
            Ok(with_revision(
                Output::Ranged {
                    kvs: reply.kvs.iter().map(to_key_value).collect(),
                },
                reply.header,
            ))
        }
        Op::Txn {
            compare,
            then,
            otherwise,
        } => {
            let compare = compare
                .iter()
                .map(|c| compare_value(&c.key, c.holds.as_deref()))
                .collect();
            let branch = |acts: &[TxnStep]| acts.iter().map(txn_request_op).collect();
            let txn = TxnRequest {
                compare,
                success: branch(then),
                failure: branch(otherwise),
            };
            let reply = options.unwrap_response(kv.txn(options.request(txn)).await?);
            let acts = if reply.succeeded { then } else { otherwise };
            let results: Option<Vec<Output>> = acts
                .iter()
                .zip(&reply.responses)
                .map(|(act, r)| txn_op_output(act, r))
                .collect();
            match results {
                Some(results) if results.len() == acts.len() => Ok(with_revision(
                    Output::Txn {
                        succeeded: reply.succeeded,
                        results,
                    },
                    reply.header,
                )),
                // The transaction ran, but its responses do not match its requests. Record it
                // without results, so that the checkers see the mismatch.
                _ => Ok(with_revision(
                    Output::Txn {
                        succeeded: reply.succeeded,
                        results: vec![],
                    },
                    reply.header,
                )),
            }
        }
        Op::DeleteRange { from, to } => {
            let req = DeleteRangeRequest {
                key: bytes(from),
                range_end: bytes(to),
                prev_kv: true,
            };
            let reply = options.unwrap_response(kv.delete_range(options.request(req)).await?);
            let kvs = reply.prev_kvs.iter().map(to_key_value).collect();
            Ok(with_revision(
                Output::Removed {
                    kvs,
                    count: to_unsigned(reply.deleted),
                },
                reply.header,
            ))
        }
        // A single range without a write needs no transaction.
        Op::Reads {
            reads,
            put: None,
            serializable,
        } if reads.len() == 1 => {
            let req = RangeRequest {
                serializable: *serializable,
                ..range(&reads[0].prefix, reads[0].at)
            };
            let reply = options.unwrap_response(kv.range(options.request(req)).await?);
            Ok(with_revision(
                Output::ReadAll {
                    ranges: vec![reply.kvs.iter().map(to_key_value).collect()],
                },
                reply.header,
            ))
        }
        Op::Reads {
            reads,
            put: write,
            serializable,
        } => {
            let to_request = |Read { prefix, at }: &Read| {
                OpRequest::RequestRange(RangeRequest {
                    serializable: *serializable,
                    ..range(prefix, *at)
                })
            };
            let puts = write
                .iter()
                .map(|write| OpRequest::RequestPut(put(&write.key, &write.value)));
            let success = reads
                .iter()
                .map(to_request)
                .chain(puts)
                .map(|step| RequestOp {
                    request: Some(step),
                })
                .collect();
            let reply = options.unwrap_response(
                kv.txn(options.request(TxnRequest {
                    compare: vec![],
                    success,
                    failure: vec![],
                }))
                .await?,
            );
            let ranges =
                reply
                    .responses
                    .iter()
                    .take(reads.len())
                    .map_while(|r| match &r.response {
                        Some(OpResponse::ResponseRange(range)) => {
                            Some(range.kvs.iter().map(to_key_value).collect())
                        }
                        _ => None,
                    });
            Ok(with_revision(
                Output::ReadAll {
                    ranges: ranges.collect(),
                },
                reply.header,
            ))
        }
        Op::Compact { revision } => {
            let reply = options.unwrap_response(
                kv.compact(options.request(CompactionRequest {
                    revision: *revision as i64,
                    physical: false,
                }))
                .await?,
            );
            Ok(with_revision(Output::Compacted, reply.header))
        }
        Op::Kv(_)
        | Op::Once { .. }
        | Op::Watch { .. }
        | Op::Lease(_)
        | Op::Line(_)
        | Op::Member(_)
        | Op::Call(_)
        | Op::Hello { .. } => {
            unreachable!("{op} is not a KV operation")
        }
    }
}
