//! The requests of the KV service.

use super::is_default;
use serde::{Deserialize, Serialize};

/// A request to the KV service, or a step of a transaction.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum KvRequest {
    /// Reads keys.
    Range(RangeRequest),
    /// Writes a key.
    Put(PutRequest),
    /// Deletes keys.
    Delete(DeleteRequest),
    /// Atomically runs one of two lists of steps.
    Txn(TxnRequest),
    /// Discards the history before a revision. It is not valid as a step of a transaction.
    Compact {
        /// The oldest revision that remains readable.
        revision: i64,
        /// Whether the server responds only after it has removed the old versions.
        #[serde(default, skip_serializing_if = "is_default")]
        physical: bool,
    },
}

/// The keys that a request selects: etcd's `key` and `range_end`.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct KeyRange {
    /// The first key.
    pub key: String,
    /// The exclusive end. If it is empty, only `key` is selected. See also [`KeyRange::UNBOUNDED`].
    #[serde(default, skip_serializing_if = "is_default")]
    pub end: String,
}

impl KeyRange {
    /// The `end` that selects every key from `key` onwards.
    pub const UNBOUNDED: &str = "\0";

    /// Returns the range that selects only `key`.
    pub fn single(key: &str) -> KeyRange {
        KeyRange {
            key: key.to_string(),
            end: String::new(),
        }
    }

    /// Returns the range of all keys in the same directory as `key`, which is its prefix up to the
    /// last `/`.
    pub fn directory_of(key: &str) -> KeyRange {
        let name = key.rsplit_once('/').map_or(key, |(name, _)| name);
        KeyRange {
            key: format!("{name}/"),
            end: format!("{name}0"),
        }
    }

    /// Returns whether the range selects `key`.
    pub fn contains(&self, key: &str) -> bool {
        match self.end.as_str() {
            "" => key == self.key,
            KeyRange::UNBOUNDED => key >= self.key.as_str(),
            end => key >= self.key.as_str() && key < end,
        }
    }
}

/// A read of keys. A limit, revision or filter of 0 is not applied.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct RangeRequest {
    /// The keys to read.
    pub keys: KeyRange,
    /// The maximum number of keys to return.
    #[serde(default, skip_serializing_if = "is_default")]
    pub limit: i64,
    /// The revision to read.
    #[serde(default, skip_serializing_if = "is_default")]
    pub revision: i64,
    /// The direction in which to sort the keys.
    #[serde(default, skip_serializing_if = "is_default")]
    pub sort_order: SortOrder,
    /// The field by which to sort the keys.
    #[serde(default, skip_serializing_if = "is_default")]
    pub sort_target: SortTarget,
    /// Whether the node responds from its local state, which may be stale.
    #[serde(default, skip_serializing_if = "is_default")]
    pub serializable: bool,
    /// Whether to omit the values.
    #[serde(default, skip_serializing_if = "is_default")]
    pub keys_only: bool,
    /// Whether to return only the number of keys.
    #[serde(default, skip_serializing_if = "is_default")]
    pub count_only: bool,
    /// The lowest mod revision of a returned key.
    #[serde(default, skip_serializing_if = "is_default")]
    pub min_mod_revision: i64,
    /// The highest mod revision of a returned key.
    #[serde(default, skip_serializing_if = "is_default")]
    pub max_mod_revision: i64,
    /// The lowest create revision of a returned key.
    #[serde(default, skip_serializing_if = "is_default")]
    pub min_create_revision: i64,
    /// The highest create revision of a returned key.
    #[serde(default, skip_serializing_if = "is_default")]
    pub max_create_revision: i64,
}

impl RangeRequest {
    /// Returns a linearizable read of the current contents of `keys`.
    pub fn of(keys: KeyRange) -> RangeRequest {
        RangeRequest {
            keys,
            ..RangeRequest::default()
        }
    }

    /// Returns whether the request filters keys by their revisions.
    pub(crate) fn has_filters(&self) -> bool {
        [
            self.min_mod_revision,
            self.max_mod_revision,
            self.min_create_revision,
            self.max_create_revision,
        ] != [0; 4]
    }
}

/// The direction in which a read sorts its keys.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum SortOrder {
    /// No direction is given. The keys ascend.
    #[default]
    None,
    /// The lowest comes first.
    Ascend,
    /// The highest comes first.
    Descend,
}

/// The field by which a read sorts its keys.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum SortTarget {
    /// The key.
    #[default]
    Key,
    /// The version.
    Version,
    /// The create revision.
    Create,
    /// The mod revision.
    Mod,
    /// The value.
    Value,
}

/// A write of one key.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct PutRequest {
    /// The key.
    pub key: String,
    /// The value to write.
    #[serde(default, skip_serializing_if = "is_default")]
    pub value: String,
    /// The id of the lease to attach the key to, or 0 for none.
    #[serde(default, skip_serializing_if = "is_default")]
    pub lease: i64,
    /// Whether to return the key's previous state.
    #[serde(default, skip_serializing_if = "is_default")]
    pub prev_kv: bool,
    /// Whether the key keeps its value. The key must exist.
    #[serde(default, skip_serializing_if = "is_default")]
    pub ignore_value: bool,
    /// Whether the key keeps its lease. The key must exist.
    #[serde(default, skip_serializing_if = "is_default")]
    pub ignore_lease: bool,
}

/// A deletion of keys.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct DeleteRequest {
    /// The keys to delete.
    pub keys: KeyRange,
    /// Whether to return the deleted keys.
    #[serde(default, skip_serializing_if = "is_default")]
    pub prev_kv: bool,
}

/// A transaction. All comparisons, including nested ones, see the state before the transaction.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct TxnRequest {
    /// The conditions that select the branch.
    #[serde(default, skip_serializing_if = "is_default")]
    pub compare: Vec<Comparison>,
    /// The steps to run if all conditions hold.
    #[serde(default, skip_serializing_if = "is_default")]
    pub success: Vec<KvRequest>,
    /// The steps to run if a condition does not hold.
    #[serde(default, skip_serializing_if = "is_default")]
    pub failure: Vec<KvRequest>,
}

impl TxnRequest {
    /// Returns the steps that run if the comparisons have this result.
    pub fn branch(&self, succeeded: bool) -> &[KvRequest] {
        if succeeded {
            &self.success
        } else {
            &self.failure
        }
    }

    /// Returns the steps of both branches.
    pub fn steps(&self) -> impl Iterator<Item = &KvRequest> {
        self.success.iter().chain(&self.failure)
    }
}

/// A condition that must hold for every key in a range. An empty range counts as one absent key.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct Comparison {
    /// The keys to compare.
    pub keys: KeyRange,
    /// The required relation of the key's field to the operand.
    pub operator: CompareOperator,
    /// The field to compare, with the operand.
    pub target: CompareTarget,
}

/// The relation that a [`Comparison`] requires.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum CompareOperator {
    /// The field equals the operand.
    #[default]
    Equal,
    /// The field is greater than the operand.
    Greater,
    /// The field is less than the operand.
    Less,
    /// The field differs from the operand.
    NotEqual,
}

/// The field that a [`Comparison`] examines, with the operand. The numbers of an absent key are 0.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum CompareTarget {
    /// The version.
    Version(i64),
    /// The create revision.
    Create(i64),
    /// The mod revision.
    Mod(i64),
    /// The value. No comparison of an absent key's value holds.
    Value(String),
    /// The id of the lease.
    Lease(i64),
}

impl KvRequest {
    /// Returns this request and all steps that it contains, in both branches and at any depth.
    pub fn flatten(&self) -> Vec<&KvRequest> {
        let mut all = vec![self];
        if let KvRequest::Txn(txn) = self {
            all.extend(txn.steps().flat_map(KvRequest::flatten));
        }
        all
    }

    /// Returns every put that the request may execute.
    pub fn puts(&self) -> impl Iterator<Item = &PutRequest> {
        self.flatten().into_iter().filter_map(|step| match step {
            KvRequest::Put(put) => Some(put),
            _ => None,
        })
    }

    /// Returns every deletion that the request may execute.
    pub fn deletes(&self) -> impl Iterator<Item = &DeleteRequest> {
        self.flatten().into_iter().filter_map(|step| match step {
            KvRequest::Delete(delete) => Some(delete),
            _ => None,
        })
    }

    /// Returns the ids of the leases that the request may attach keys to.
    pub fn leases(&self) -> impl Iterator<Item = i64> {
        self.puts().map(|put| put.lease).filter(|lease| *lease != 0)
    }

    /// Returns every key range that the request reads, writes or compares.
    pub fn key_ranges(&self) -> Vec<KeyRange> {
        let ranges = |step: &KvRequest| match step {
            KvRequest::Range(RangeRequest { keys, .. })
            | KvRequest::Delete(DeleteRequest { keys, .. }) => vec![keys.clone()],
            KvRequest::Put(put) => vec![KeyRange::single(&put.key)],
            KvRequest::Txn(txn) => txn.compare.iter().map(|c| c.keys.clone()).collect(),
            KvRequest::Compact { .. } => vec![],
        };
        self.flatten().into_iter().flat_map(ranges).collect()
    }

    /// Returns whether the request can change the store.
    pub fn may_write(&self) -> bool {
        match self {
            KvRequest::Range(_) => false,
            KvRequest::Put(_) | KvRequest::Delete(_) | KvRequest::Compact { .. } => true,
            KvRequest::Txn(txn) => txn.steps().any(KvRequest::may_write),
        }
    }

    /// Returns whether a node may respond from its local state. This is true of a transaction whose
    /// steps are all serializable reads, including one without steps.
    pub fn is_serializable(&self) -> bool {
        let is_local =
            |step: &KvRequest| matches!(step, KvRequest::Range(range) if range.serializable);
        match self {
            KvRequest::Txn(txn) => txn.steps().all(is_local),
            other => is_local(other),
        }
    }

    /// Returns the request's kind as one word.
    pub fn verb(&self) -> &'static str {
        match self {
            KvRequest::Range(_) => "range",
            KvRequest::Put(_) => "put",
            KvRequest::Delete(_) => "delete-range",
            KvRequest::Txn(_) => "txn",
            KvRequest::Compact { .. } => "compact",
        }
    }
}
