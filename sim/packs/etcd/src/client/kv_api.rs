//! Converts the requests of `requests: all` to protobuf messages, and the responses back.

use super::{bytes, kv::SendOptions, text, to_unsigned};
use squall_cluster::pb::{
    KeyValue,
    etcdserverpb::{
        self as pb,
        compare::{CompareResult, CompareTarget as PbTarget, TargetUnion},
        kv_client::KvClient,
        range_request,
        request_op::Request as OpRequest,
        response_op::Response as OpResponse,
    },
};
use squall_env::Env;
use squall_etcd_model::ops::{
    Answer, Output,
    kv::{
        CompareOperator, CompareTarget, Comparison, DeleteRequest, Header, KvRequest, KvResponse,
        KvResult, PutRequest, RangeRequest, SortOrder, SortTarget, StoredKey, TxnRequest,
    },
};
use squall_rpc::Channel;
use tonic::Status;

/// Sends a request to one node, once.
pub(super) async fn attempt<E: Env>(
    node: Channel<E>,
    request: &KvRequest,
    options: &SendOptions,
) -> Result<Answer, Status> {
    let mut kv = KvClient::new(node).max_decoding_message_size(usize::MAX);
    let response = match request {
        KvRequest::Range(request) => {
            from_range(&options.unwrap_response(kv.range(options.request(range(request))).await?))
        }
        KvRequest::Put(request) => {
            from_put(&options.unwrap_response(kv.put(options.request(put(request))).await?))
        }
        KvRequest::Delete(request) => from_delete(
            &options.unwrap_response(kv.delete_range(options.request(delete(request))).await?),
        ),
        KvRequest::Txn(request) => {
            from_txn(&options.unwrap_response(kv.txn(options.request(txn(request))).await?))
        }
        &KvRequest::Compact { revision, physical } => {
            let reply = kv
                .compact(options.request(pb::CompactionRequest { revision, physical }))
                .await?;
            with_header(reply.into_inner().header, KvResult::Compact)
        }
    };
    Ok(Answer {
        position: Some(to_unsigned(response.header.revision)),
        output: Output::Kv {
            response: Box::new(response),
        },
    })
}

fn range(request: &RangeRequest) -> pb::RangeRequest {
    let sort_order = match request.sort_order {
        SortOrder::None => range_request::SortOrder::None,
        SortOrder::Ascend => range_request::SortOrder::Ascend,
        SortOrder::Descend => range_request::SortOrder::Descend,
    };
    let sort_target = match request.sort_target {
        SortTarget::Key => range_request::SortTarget::Key,
        SortTarget::Version => range_request::SortTarget::Version,
        SortTarget::Create => range_request::SortTarget::Create,
        SortTarget::Mod => range_request::SortTarget::Mod,
        SortTarget::Value => range_request::SortTarget::Value,
    };
    pb::RangeRequest {
        key: bytes(&request.keys.key),
        range_end: bytes(&request.keys.end),
        limit: request.limit,
        revision: request.revision,
        sort_order: sort_order.into(),
        sort_target: sort_target.into(),
        serializable: request.serializable,
        keys_only: request.keys_only,
        count_only: request.count_only,
        min_mod_revision: request.min_mod_revision,
        max_mod_revision: request.max_mod_revision,
        min_create_revision: request.min_create_revision,
        max_create_revision: request.max_create_revision,
    }
}

fn put(request: &PutRequest) -> pb::PutRequest {
    pb::PutRequest {
        key: bytes(&request.key),
        value: bytes(&request.value),
        lease: request.lease,
        prev_kv: request.prev_kv,
        ignore_value: request.ignore_value,
        ignore_lease: request.ignore_lease,
    }
}

fn delete(request: &DeleteRequest) -> pb::DeleteRangeRequest {
    pb::DeleteRangeRequest {
        key: bytes(&request.keys.key),
        range_end: bytes(&request.keys.end),
        prev_kv: request.prev_kv,
    }
}

fn compare(comparison: &Comparison) -> pb::Compare {
    let result = match comparison.operator {
        CompareOperator::Equal => CompareResult::Equal,
        CompareOperator::Greater => CompareResult::Greater,
        CompareOperator::Less => CompareResult::Less,
        CompareOperator::NotEqual => CompareResult::NotEqual,
    };
    let (target, operand) = match &comparison.target {
        CompareTarget::Version(n) => (PbTarget::Version, TargetUnion::Version(*n)),
        CompareTarget::Create(n) => (PbTarget::Create, TargetUnion::CreateRevision(*n)),
        CompareTarget::Mod(n) => (PbTarget::Mod, TargetUnion::ModRevision(*n)),
        CompareTarget::Value(value) => (PbTarget::Value, TargetUnion::Value(bytes(value))),
        CompareTarget::Lease(id) => (PbTarget::Lease, TargetUnion::Lease(*id)),
    };
    pb::Compare {
        result: result.into(),
        target: target.into(),
        key: bytes(&comparison.keys.key),
        range_end: bytes(&comparison.keys.end),
        target_union: Some(operand),
    }
}

fn txn(request: &TxnRequest) -> pb::TxnRequest {
    let step = |step: &KvRequest| pb::RequestOp {
        request: match step {
            KvRequest::Range(request) => Some(OpRequest::RequestRange(range(request))),
            KvRequest::Put(request) => Some(OpRequest::RequestPut(put(request))),
            KvRequest::Delete(request) => Some(OpRequest::RequestDeleteRange(delete(request))),
            KvRequest::Txn(request) => Some(OpRequest::RequestTxn(txn(request))),
            KvRequest::Compact { .. } => None,
        },
    };
    pb::TxnRequest {
        compare: request.compare.iter().map(compare).collect(),
        success: request.success.iter().map(step).collect(),
        failure: request.failure.iter().map(step).collect(),
    }
}

fn with_header(header: Option<pb::ResponseHeader>, result: KvResult) -> KvResponse {
    let pb::ResponseHeader {
        cluster_id,
        member_id,
        revision,
        raft_term,
    } = header.unwrap_or_default();
    KvResponse {
        header: Header {
            cluster_id,
            member_id,
            revision,
            raft_term,
        },
        result,
    }
}

fn stored_key(kv: &KeyValue) -> StoredKey {
    StoredKey {
        key: text(&kv.key),
        value: text(&kv.value),
        create_revision: kv.create_revision,
        mod_revision: kv.mod_revision,
        version: kv.version,
        lease: kv.lease,
    }
}

fn from_range(reply: &pb::RangeResponse) -> KvResponse {
    let kvs = reply.kvs.iter().map(stored_key).collect();
    with_header(
        reply.header,
        KvResult::Range {
            kvs,
            more: reply.more,
            count: reply.count,
        },
    )
}

fn from_put(reply: &pb::PutResponse) -> KvResponse {
    with_header(
        reply.header,
        KvResult::Put {
            prev_kv: reply.prev_kv.as_ref().map(stored_key),
        },
    )
}

fn from_delete(reply: &pb::DeleteRangeResponse) -> KvResponse {
    let prev_kvs = reply.prev_kvs.iter().map(stored_key).collect();
    with_header(
        reply.header,
        KvResult::Delete {
            deleted: reply.deleted,
            prev_kvs,
        },
    )
}

fn from_txn(reply: &pb::TxnResponse) -> KvResponse {
    let step = |step: &pb::ResponseOp| match &step.response {
        Some(OpResponse::ResponseRange(reply)) => from_range(reply),
        Some(OpResponse::ResponsePut(reply)) => from_put(reply),
        Some(OpResponse::ResponseDeleteRange(reply)) => from_delete(reply),
        Some(OpResponse::ResponseTxn(reply)) => from_txn(reply),
        None => with_header(None, KvResult::Empty),
    };
    let responses = reply.responses.iter().map(step).collect();
    with_header(
        reply.header,
        KvResult::Txn {
            succeeded: reply.succeeded,
            responses,
        },
    )
}
