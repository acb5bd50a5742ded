//! Reads the keys of a client's private round.

use crate::client::{prefix_range, text, to_unsigned};
use squall_client::request_with_timeout;
use squall_cluster::pb::{
    KeyValue,
    etcdserverpb::{RangeRequest, ResponseHeader, kv_client::KvClient},
};
use squall_env::Env;
use squall_etcd_model::ops::{LeaseId, call::StoredKey};
use squall_rpc::Channel;
use std::time::Duration;
use tonic::Status;

pub(super) fn to_stored_key(kv: &KeyValue) -> StoredKey {
    StoredKey {
        key: text(&kv.key),
        value: text(&kv.value),
        lease: LeaseId(kv.lease),
        created: to_unsigned(kv.create_revision),
        modified: to_unsigned(kv.mod_revision),
        version: to_unsigned(kv.version),
    }
}

/// Reads all keys that start with `prefix`.
pub(super) async fn read<E: Env>(
    node: Channel<E>,
    prefix: &str,
    time_left: Duration,
) -> Result<(Option<ResponseHeader>, Vec<StoredKey>), Status> {
    let (key, range_end) = prefix_range(prefix);
    let range = RangeRequest {
        key,
        range_end,
        ..Default::default()
    };
    let response = KvClient::new(node)
        .range(request_with_timeout(time_left, range))
        .await?
        .into_inner();
    let keys = response.kvs.iter().map(to_stored_key).collect();
    Ok((response.header, keys))
}
