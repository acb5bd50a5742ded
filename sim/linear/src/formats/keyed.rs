//! Recognizes histories that cover several keys by writing each value as a plain `[key value]`
//! pair, as Maelstrom and `jepsen.independent` do.

use super::{
    event::{is_transaction, pair},
    notes,
};
use crate::raw::{RawCall, Remark, Value};

/// The strength of the evidence that a history's values are `[key value]` pairs.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Evidence {
    None,
    /// Every argument is a pair, but the pairs could be ordinary values instead of `[key value]`.
    Weak,
    /// Every argument is a pair, even for an operation such as `read` that takes no argument.
    Strong,
}

pub(super) fn evidence(calls: &[RawCall]) -> Evidence {
    let mut evidence = Evidence::None;
    for call in calls.iter().filter(|call| call.input != Value::Nil) {
        let Some((Value::Int(_) | Value::Text(_), value)) =
            pair(&call.input).filter(|_| call.key.is_none())
        else {
            return Evidence::None;
        };
        match &*call.kind {
            "cas" if pair(value).is_none() => return Evidence::None,
            "read" | "get" | "dequeue" | "drain" | "pop" | "poll" if *value == Value::Nil => {
                evidence = Evidence::Strong
            }
            "acquire" | "release" if *value == Value::Nil => evidence = Evidence::Strong,
            "txn" if is_transaction(value) => evidence = Evidence::Strong,
            _ if evidence == Evidence::None => evidence = Evidence::Weak,
            _ => {}
        }
    }
    evidence
}

/// Returns a remark if the values look like `[key value]` pairs that were not split.
pub(super) fn remark(calls: &[RawCall], evidence: Evidence) -> Option<Remark> {
    if evidence == Evidence::None {
        return None;
    }
    let pairs = calls.iter().filter(|call| call.input != Value::Nil);
    let what = "<call has|calls have> a pair as the value; if such pairs mean `[key value]`, pass \
                --independent";
    Some(notes::remark(pairs.count() as u64, what, None))
}

/// Returns whether any call has a key.
pub(super) fn has_keys(calls: &[RawCall]) -> bool {
    calls.iter().any(|call| call.key.is_some())
}
