//! The responses of the KV service.

use super::{KvRequest, is_default};
use serde::{Deserialize, Serialize};

/// The response to a [`KvRequest`].
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct KvResponse {
    /// The header. All of its fields are 0 if the server sent none.
    #[serde(default, skip_serializing_if = "is_default")]
    pub header: Header,
    /// The rest of the response.
    pub result: KvResult,
}

/// The header of a response.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct Header {
    /// The id of the cluster.
    #[serde(default, skip_serializing_if = "is_default")]
    pub cluster_id: u64,
    /// The id of the member that responded.
    #[serde(default, skip_serializing_if = "is_default")]
    pub member_id: u64,
    /// The store's revision after the request.
    #[serde(default, skip_serializing_if = "is_default")]
    pub revision: i64,
    /// The member's Raft term.
    #[serde(default, skip_serializing_if = "is_default")]
    pub raft_term: u64,
}

/// The part of a [`KvResponse`] that depends on the kind of request.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum KvResult {
    /// The result of a read.
    Range {
        /// The selected keys.
        #[serde(default, skip_serializing_if = "is_default")]
        kvs: Vec<StoredKey>,
        /// Whether the limit cut off further keys.
        #[serde(default, skip_serializing_if = "is_default")]
        more: bool,
        /// The number of keys in the range, regardless of the limit and the filters.
        count: i64,
    },
    /// The result of a put.
    Put {
        /// The key's previous state, if it was requested and the key existed.
        #[serde(default, skip_serializing_if = "is_default")]
        prev_kv: Option<StoredKey>,
    },
    /// The result of a deletion.
    Delete {
        /// The number of deleted keys.
        deleted: i64,
        /// The deleted keys, if they were requested.
        #[serde(default, skip_serializing_if = "is_default")]
        prev_kvs: Vec<StoredKey>,
    },
    /// The result of a transaction.
    Txn {
        /// Whether all comparisons held.
        succeeded: bool,
        /// The response to each step of the branch that ran.
        #[serde(default, skip_serializing_if = "is_default")]
        responses: Vec<KvResponse>,
    },
    /// The result of a compaction.
    Compact,
    /// A response to a transaction's step that has no content, which is never valid.
    Empty,
}

/// A key with its value and all of its metadata: etcd's `KeyValue`.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct StoredKey {
    /// The key.
    pub key: String,
    /// The value.
    #[serde(default, skip_serializing_if = "is_default")]
    pub value: String,
    /// The revision that created the key.
    pub create_revision: i64,
    /// The revision that last wrote the key.
    pub mod_revision: i64,
    /// The number of writes since the key was created, starting at 1.
    pub version: i64,
    /// The id of the key's lease, or 0 for none.
    #[serde(default, skip_serializing_if = "is_default")]
    pub lease: i64,
}

/// A read, put or deletion that the server executed, with its result.
pub(crate) type Step<'o> = (&'o KvRequest, &'o KvResult);

impl KvResponse {
    /// Returns the reads, puts and deletions that `request` executed according to this response, in
    /// order.
    pub(crate) fn steps<'o>(&'o self, request: &'o KvRequest) -> Vec<Step<'o>> {
        match (request, &self.result) {
            (
                KvRequest::Txn(txn),
                KvResult::Txn {
                    succeeded,
                    responses,
                },
            ) => {
                let pairs = txn.branch(*succeeded).iter().zip(responses);
                pairs
                    .flat_map(|(step, response)| response.steps(step))
                    .collect()
            }
            step => vec![step],
        }
    }

    /// Returns whether `request` changed a key, and so created a revision, according to this
    /// response.
    pub(crate) fn created_revision(&self, request: &KvRequest) -> bool {
        let changed = |(_, result): Step<'_>| {
            matches!(
                result,
                KvResult::Put { .. } | KvResult::Delete { deleted: 1.., .. }
            )
        };
        self.steps(request).into_iter().any(changed)
    }

    /// Returns the keys and new values that `request` wrote, as far as this response reveals them.
    /// A deleted key has no value.
    pub(crate) fn known_changes<'o>(
        &'o self,
        request: &'o KvRequest,
    ) -> Vec<(&'o str, Option<&'o str>)> {
        let mut changes = Vec::new();
        for step in self.steps(request) {
            match step {
                (KvRequest::Put(put), _) if !put.ignore_value => {
                    changes.push((put.key.as_str(), Some(put.value.as_str())))
                }
                (KvRequest::Delete(delete), KvResult::Delete { deleted: 1, .. })
                    if delete.keys.end.is_empty() =>
                {
                    changes.push((delete.keys.key.as_str(), None));
                }
                (_, KvResult::Delete { prev_kvs, .. }) => {
                    changes.extend(prev_kvs.iter().map(|kv| (kv.key.as_str(), None)))
                }
                _ => {}
            }
        }
        changes
    }
}
