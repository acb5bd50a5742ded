//! Requests to the KV service with all of their fields, and the complete responses.
//!
//! The types mirror the messages of etcd's `rpc.proto`. Workloads with `requests: all` generate
//! them, and the `kv-api` checker verifies them.

mod display;
mod request;
mod response;
mod validation;

pub use request::{
    CompareOperator, CompareTarget, Comparison, DeleteRequest, KeyRange, KvRequest, PutRequest,
    RangeRequest, SortOrder, SortTarget, TxnRequest,
};
pub use response::{Header, KvResponse, KvResult, StoredKey};
pub(crate) use validation::{REQUEST_BYTES_MAX, Rejection, TXN_STEPS_MAX};

/// Returns whether a field has its default value, which histories omit.
fn is_default<T: Default + PartialEq>(value: &T) -> bool {
    *value == T::default()
}
