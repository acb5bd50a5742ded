//! The reasons for which etcd rejects a KV request.

use super::{CompareTarget, KvRequest, TxnRequest};
use crate::ops::padding::wire_len;

/// The maximum number of comparisons, or of steps in a branch: etcd's default `--max-txn-ops`. The
/// steps of a transaction count against the limit of the transactions nested in it.
pub(crate) const TXN_STEPS_MAX: usize = 128;

/// The maximum size of a write: etcd's default `--max-request-bytes`.
pub(crate) const REQUEST_BYTES_MAX: usize = 3 << 19;

/// A reason to reject a request.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Rejection {
    EmptyKey,
    ValueProvided,
    LeaseProvided,
    DuplicateKey,
    TooManySteps,
    TooLarge,
    KeyNotFound,
    LeaseNotFound,
    Compacted,
    FutureRevision,
}

impl Rejection {
    /// Each reason with its gRPC code and message, as a history records them. They are part of
    /// etcd's API (`api/v3rpc/rpctypes`), and its clients match on both.
    const STATUSES: [(Rejection, &str); 10] = [
        (
            Rejection::EmptyKey,
            "InvalidArgument: etcdserver: key is not provided",
        ),
        (
            Rejection::ValueProvided,
            "InvalidArgument: etcdserver: value is provided",
        ),
        (
            Rejection::LeaseProvided,
            "InvalidArgument: etcdserver: lease is provided",
        ),
        (
            Rejection::DuplicateKey,
            "InvalidArgument: etcdserver: duplicate key given in txn request",
        ),
        (
            Rejection::TooManySteps,
            "InvalidArgument: etcdserver: too many operations in txn request",
        ),
        (
            Rejection::TooLarge,
            "InvalidArgument: etcdserver: request is too large",
        ),
        (
            Rejection::KeyNotFound,
            "InvalidArgument: etcdserver: key not found",
        ),
        (
            Rejection::LeaseNotFound,
            "NotFound: etcdserver: requested lease not found",
        ),
        (
            Rejection::Compacted,
            "OutOfRange: etcdserver: mvcc: required revision has been compacted",
        ),
        (
            Rejection::FutureRevision,
            "OutOfRange: etcdserver: mvcc: required revision is a future revision",
        ),
    ];

    /// Returns the reason that a status represents, if it is one of etcd's.
    pub(crate) fn from_status(status: &str) -> Option<Rejection> {
        let found = Rejection::STATUSES.iter().find(|(_, text)| *text == status);
        found.map(|(reason, _)| *reason)
    }

    /// Returns the gRPC code and the message.
    pub(crate) fn status(self) -> &'static str {
        let found = Rejection::STATUSES
            .iter()
            .find(|(reason, _)| *reason == self);
        found.expect("every rejection has a status").1
    }
}

impl KvRequest {
    /// Returns the reasons for which the request is invalid, whatever the store contains.
    pub(crate) fn defects(&self) -> Vec<Rejection> {
        let has_duplicates = |step: &KvRequest| matches!(step, KvRequest::Txn(txn) if writes_twice(&txn.success) || writes_twice(&txn.failure));
        let all = [
            (
                Rejection::EmptyKey,
                self.key_ranges().iter().any(|range| range.key.is_empty()),
            ),
            (
                Rejection::ValueProvided,
                self.puts()
                    .any(|put| put.ignore_value && !put.value.is_empty()),
            ),
            (
                Rejection::LeaseProvided,
                self.puts().any(|put| put.ignore_lease && put.lease != 0),
            ),
            (
                Rejection::DuplicateKey,
                self.flatten().into_iter().any(has_duplicates),
            ),
            (
                Rejection::TooManySteps,
                matches!(self, KvRequest::Txn(txn) if longest_path(txn) > TXN_STEPS_MAX),
            ),
            (Rejection::TooLarge, self.value_bytes() > REQUEST_BYTES_MAX),
        ];
        all.into_iter()
            .filter_map(|(reason, applies)| applies.then_some(reason))
            .collect()
    }

    /// Returns the total size of the values that the request's puts contain.
    pub(crate) fn value_bytes(&self) -> usize {
        self.puts().map(|put| wire_len(&put.value)).sum()
    }

    /// Returns the total size of the values that the request's comparisons contain.
    pub(crate) fn operand_bytes(&self) -> usize {
        let KvRequest::Txn(txn) = self else { return 0 };
        let own = txn
            .compare
            .iter()
            .map(|comparison| match &comparison.target {
                CompareTarget::Value(value) => wire_len(value),
                _ => 0,
            });
        own.chain(txn.steps().map(KvRequest::operand_bytes)).sum()
    }

    /// Returns whether this step and `other` cannot be in the same branch, because one puts a key
    /// that the other puts or deletes.
    pub(crate) fn conflicts_with(&self, other: &KvRequest) -> bool {
        let overwrites = |a: &KvRequest, b: &KvRequest| {
            a.puts().any(|put| {
                b.puts().any(|other| other.key == put.key)
                    || b.deletes().any(|delete| delete.keys.contains(&put.key))
            })
        };
        overwrites(self, other) || overwrites(other, self)
    }
}

fn writes_twice(branch: &[KvRequest]) -> bool {
    let writes: Vec<&KvRequest> = branch.iter().filter(|step| step.may_write()).collect();
    (0..writes.len()).any(|i| {
        writes[..i]
            .iter()
            .any(|earlier| earlier.conflicts_with(writes[i]))
    })
}

/// Returns the number of steps that count against [`TXN_STEPS_MAX`].
fn longest_path(txn: &TxnRequest) -> usize {
    let nested = txn.steps().map(|step| match step {
        KvRequest::Txn(inner) => longest_path(inner),
        _ => 0,
    });
    txn.compare
        .len()
        .max(txn.success.len())
        .max(txn.failure.len())
        + nested.max().unwrap_or(0)
}
