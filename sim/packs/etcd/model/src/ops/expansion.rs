//! Rewrites compound operations as the simpler operations that checkers understand.
//!
//! | operation | rewritten as |
//! | --- | --- |
//! | range delete | a transaction that gets and deletes each key in the range |
//! | atomic reads | a range read, and historical reads for the other ranges |
//! | atomic reads and a put, at revision 9 | the put, and historical reads of revision 8 |
//! | serializable reads, at revision 9 | historical reads of revision 9 |
//!
//! A range expands to the keys that the history names, since no other key can exist.

use super::{CompletedOp, KeyValue, Op, OpEnd, Output, Put, Read, TxnStep};
use squall_collections::Collect;
use std::collections::BTreeSet;

/// Returns every key that a key-value operation in `ops` names.
pub(crate) fn keys_of(ops: &[CompletedOp]) -> BTreeSet<String> {
    let keys: BTreeSet<&str> = ops.iter().flat_map(|op| op.ask.keys()).collect_set();
    keys.into_iter().map(str::to_string).collect_set()
}

/// Replaces a session request and its response with the plain operation and response that they
/// wrap. Checkers then require that the operation took effect exactly once, like any other.
pub(crate) fn unwrap_session(op: &mut CompletedOp) {
    while let Op::Once { op: inner, .. } = &mut op.ask {
        op.ask = std::mem::replace(inner, Op::Compact { revision: 0 });
    }
    if let OpEnd::Ok(_, response) = &mut op.end {
        while let Output::Once { output, .. } = response {
            *response = std::mem::replace(output, Output::Done);
        }
    }
}

/// Rewrites a range delete or a multi-range read ([`Op::Reads`]) in place as a simpler operation.
/// `keys` must contain every key that the history names.
pub(crate) fn expand_ranges(op: &mut CompletedOp, keys: &BTreeSet<String>) {
    let response = if let OpEnd::Ok(_, output) = &op.end {
        Some(output)
    } else {
        None
    };
    let (then, results) = match (&op.ask, response) {
        (Op::DeleteRange { from, to }, response) => {
            let shown = match response {
                Some(Output::Removed { kvs, .. }) => &kvs[..],
                _ => &[],
            };
            let named = keys
                .iter()
                .map(String::as_str)
                .filter(|key| (from.as_str()..to.as_str()).contains(key));
            let all: BTreeSet<&str> = named
                .chain(shown.iter().map(|kv| kv.key.as_str()))
                .collect_set();
            let mut results = Vec::new();
            for key in &all {
                let previous = value_of(shown, key);
                results.extend([
                    Output::Got {
                        value: previous.clone(),
                    },
                    Output::Deleted {
                        count: u64::from(previous.is_some()),
                    },
                ]);
            }
            // A wrong count or a key outside the range makes the response invalid. Empty results
            // make the checker reject it.
            if let Some(Output::Removed { kvs, count }) = response
                && (kvs.len() as u64 != *count
                    || kvs.iter().any(|kv| !(from..to).contains(&&kv.key)))
            {
                results.clear();
            }
            let both = |key: &&str| {
                [
                    TxnStep::Get {
                        key: key.to_string(),
                    },
                    TxnStep::Delete {
                        key: key.to_string(),
                    },
                ]
            };
            (all.iter().flat_map(both).collect::<Vec<_>>(), results)
        }
        (
            Op::Reads {
                reads,
                put,
                serializable: false,
            },
            response,
        ) if op.position.is_none() && response.is_some() => {
            reads_as_gets(reads, put.as_ref(), response, keys)
        }
        (
            Op::Reads {
                reads,
                put,
                serializable: false,
            },
            response,
        ) => {
            let is_well_formed = response.is_none_or(|response| matches_reads(reads, response));
            let first = reads.iter().position(|read| read.at.is_none());
            let (request, simplified) = match (put, first) {
                (Some(put), _) => (
                    Op::Put {
                        key: put.key.clone(),
                        value: put.value.clone(),
                    },
                    Output::Done,
                ),
                (None, Some(first)) => {
                    let kvs = if let Some(Output::ReadAll { ranges }) = response {
                        ranges.get(first).cloned()
                    } else {
                        None
                    };
                    (
                        Op::Range {
                            prefix: reads[first].prefix.clone(),
                            at: None,
                        },
                        Output::Ranged {
                            kvs: kvs.unwrap_or_default(),
                        },
                    )
                }
                (None, None) => (
                    Op::Txn {
                        compare: vec![],
                        then: vec![],
                        otherwise: vec![],
                    },
                    Output::Txn {
                        succeeded: true,
                        results: vec![],
                    },
                ),
            };
            op.ask = request;
            // A malformed response is left unchanged, so that the checker rejects it.
            if let OpEnd::Ok(_, output) = &mut op.end
                && is_well_formed
            {
                *output = simplified;
            }
            return;
        }
        _ => return,
    };
    op.ask = Op::Txn {
        compare: vec![],
        then,
        otherwise: vec![],
    };
    if let OpEnd::Ok(_, output) = &mut op.end {
        *output = Output::Txn {
            succeeded: true,
            results,
        };
    }
}

/// Expands a multi-range read ([`Op::Reads`]) to one get per key in its ranges, and returns the
/// transaction steps and their results. Used when the response reports no revision.
fn reads_as_gets(
    reads: &[Read],
    put: Option<&Put>,
    response: Option<&Output>,
    keys: &BTreeSet<String>,
) -> (Vec<TxnStep>, Vec<Output>) {
    let (mut then, mut results) = (vec![], vec![]);
    for (i, read) in reads
        .iter()
        .enumerate()
        .filter(|(_, read)| read.at.is_none())
    {
        let shown = match response {
            Some(Output::ReadAll { ranges }) => ranges.get(i).map_or(&[][..], Vec::as_slice),
            _ => &[],
        };
        let named = keys
            .iter()
            .map(String::as_str)
            .filter(|key| key.starts_with(read.prefix.as_str()));
        let all: BTreeSet<&str> = named
            .chain(shown.iter().map(|kv| kv.key.as_str()))
            .collect_set();
        results.extend(all.iter().map(|key| Output::Got {
            value: value_of(shown, key),
        }));
        then.extend(all.iter().map(|key| TxnStep::Get {
            key: key.to_string(),
        }));
    }
    then.extend(put.iter().map(|put| TxnStep::Put {
        key: put.key.clone(),
        value: put.value.clone(),
    }));
    results.extend(put.iter().map(|_| Output::Done));
    if response.is_some_and(|response| !matches_reads(reads, response)) {
        results.clear();
    }
    (then, results)
}

/// Returns whether `response` has one result per read, and each result contains only keys with that
/// read's prefix.
fn matches_reads(reads: &[Read], response: &Output) -> bool {
    let is_in_range = |(read, kvs): (&Read, &Vec<KeyValue>)| {
        kvs.iter()
            .all(|kv| kv.key.starts_with(read.prefix.as_str()))
    };
    matches!(response, Output::ReadAll { ranges }
        if ranges.len() == reads.len() && reads.iter().zip(ranges).all(is_in_range))
}

fn value_of(shown: &[KeyValue], key: &str) -> Option<String> {
    shown
        .iter()
        .find(|kv| kv.key == key)
        .map(|kv| kv.value.clone())
}

/// Returns the parts of a transaction of reads that can be checked against a fixed revision, each
/// as a historical range read. These are:
///
/// * reads of an explicit revision;
/// * serializable reads, at the revision that the response reports. They may be stale, so they
///   count as invoked at the start of the history;
/// * reads that precede a put, at the revision before the put;
/// * all other reads except the first, which [`expand_ranges`] turns into a range read.
pub(crate) fn historical_reads(op: &CompletedOp) -> Vec<CompletedOp> {
    let (
        Op::Reads {
            reads,
            put,
            serializable,
        },
        Some(Output::ReadAll { ranges }),
        Some(revision),
    ) = (&op.ask, op.output(), op.position)
    else {
        return vec![];
    };
    let OpEnd::Ok(returned, _) = op.end else {
        return vec![];
    };
    let first = reads
        .iter()
        .position(|read| read.at.is_none())
        .filter(|_| !serializable && put.is_none());
    let now = revision - u64::from(put.is_some() && revision > 1);
    let one = |(_, (Read { prefix, at }, kvs)): (usize, (&Read, &Vec<KeyValue>))| CompletedOp {
        ask: Op::Range {
            prefix: prefix.clone(),
            at: Some(at.unwrap_or(now)),
        },
        invoked_at: if *serializable { 0 } else { op.invoked_at },
        end: OpEnd::Ok(returned, Output::Ranged { kvs: kvs.clone() }),
        ..op.clone()
    };
    reads
        .iter()
        .zip(ranges)
        .enumerate()
        .filter(|(i, _)| Some(*i) != first)
        .map(one)
        .collect()
}

#[cfg(test)]
mod tests {
    use super::super::{
        ClientId, Entry, EntryKind, KeyValue, Op, OpId, Output, Put, Read, SimTime, View,
    };

    fn kv(key: &str, value: &str) -> KeyValue {
        KeyValue {
            key: key.into(),
            value: value.into(),
            revision: None,
            made: None,
        }
    }

    /// Returns a history with puts of `k2` and `k5`, and then `request`, which returns `output` at
    /// revision 7.
    fn history(request: Op, output: Option<Output>) -> Vec<Entry> {
        let put = |key: &str| Op::Put {
            key: key.into(),
            value: "v".into(),
        };
        let invoke = |op, request| EntryKind::Invoke {
            client: ClientId(1),
            op: OpId(op),
            ask: request,
        };
        let mut kinds = vec![
            invoke(1, put("k2")),
            invoke(2, put("k5")),
            invoke(3, request),
        ];
        kinds.extend(output.map(|output| EntryKind::Ok {
            op: OpId(3),
            output,
            position: Some(7),
        }));
        kinds
            .into_iter()
            .enumerate()
            .map(|(t, what)| Entry {
                t: SimTime(t as u64),
                what,
            })
            .collect()
    }

    fn describe(view: &View<'_>) -> String {
        let op = &view.ops()[2];
        let as_of = view.historical_reads().iter().map(|op| {
            format!(
                "; {}: {} (from {})",
                op.ask,
                op.output().unwrap(),
                op.invoked_at
            )
        });
        format!(
            "{}: {}{}",
            op.ask,
            op.output().map_or("?".to_string(), Output::to_string),
            as_of.collect::<String>()
        )
    }

    #[test]
    fn reads_without_revision_expand_to_gets() {
        let reads = vec![Read {
            prefix: "k".into(),
            at: None,
        }];
        let request = Op::Reads {
            reads,
            put: Some(Put {
                key: "k2".into(),
                value: "w".into(),
            }),
            serializable: false,
        };
        for (kvs, expect) in [
            (
                vec![kv("k2", "v")],
                "txn if  then [get k2, get k5, put k2 = w] else []: then [v, (absent), ok]",
            ),
            // A key outside the requested range.
            (
                vec![kv("x", "v")],
                "txn if  then [get k2, get k5, get x, put k2 = w] else []: then []",
            ),
        ] {
            let mut history = history(request.clone(), Some(Output::ReadAll { ranges: vec![kvs] }));
            if let Some(Entry {
                what: EntryKind::Ok {
                    position: revision, ..
                },
                ..
            }) = history.last_mut()
            {
                *revision = None;
            }
            assert_eq!(describe(&View::new(&history)), expect);
        }
    }

    #[test]
    fn range_operations_expand_key_by_key() {
        let range = || Op::DeleteRange {
            from: "k1".into(),
            to: "k5".into(),
        };
        let read = |prefix: &str, at| Read {
            prefix: prefix.into(),
            at,
        };
        let reads = |serializable| Op::Reads {
            reads: vec![read("k", None), read("k2", Some(4))],
            put: None,
            serializable,
        };
        let both = || Output::ReadAll {
            ranges: vec![vec![kv("k2", "a")], vec![]],
        };
        for (request, output, expect) in [
            (range(), None, "txn if  then [get k2, delete k2] else []: ?"),
            (
                range(),
                Some(Output::Removed {
                    kvs: vec![kv("k3", "x")],
                    count: 1,
                }),
                "txn if  then [get k2, delete k2, get k3, delete k3] else []: then [(absent), 0 \
                 deleted, x, 1 deleted]",
            ),
            // An impossible response: `k5` is outside the range.
            (
                range(),
                Some(Output::Removed {
                    kvs: vec![kv("k5", "x")],
                    count: 1,
                }),
                "txn if  then [get k2, delete k2, get k5, delete k5] else []: then []",
            ),
            (
                range(),
                Some(Output::Removed {
                    kvs: vec![],
                    count: 1,
                }),
                "txn if  then [get k2, delete k2] else []: then []",
            ),
            (
                reads(false),
                Some(both()),
                "range k*: {k2 = a}; range k2* at revision 4: {} (from 2)",
            ),
            (
                reads(true),
                Some(both()),
                "read serializably k* and k2* at revision 4: {k2 = a} and {}; \
                 range k* at revision 7: {k2 = a} (from 0); \
                 range k2* at revision 4: {} (from 0)",
            ),
            (
                Op::Reads {
                    reads: vec![read("k2", None)],
                    put: Some(Put {
                        key: "k9".into(),
                        value: "w".into(),
                    }),
                    serializable: false,
                },
                Some(Output::ReadAll {
                    ranges: vec![vec![]],
                }),
                "put k9 = w: ok; range k2* at revision 6: {} (from 2)",
            ),
            // A key outside the requested range.
            (
                Op::Reads {
                    reads: vec![read("k2", None), read("k", None)],
                    put: None,
                    serializable: false,
                },
                Some(Output::ReadAll {
                    ranges: vec![vec![kv("k5", "a")], vec![]],
                }),
                "range k2*: {k5 = a} and {}; range k* at revision 7: {} (from 2)",
            ),
        ] {
            let is_removal = matches!(output, Some(Output::Removed { .. }));
            let history = history(request, output);
            let view = View::new(&history);
            assert_eq!(describe(&view), expect);
            // The keys that a range delete returns are from the revision before the delete.
            let seen: Vec<_> = view
                .returned_keys()
                .iter()
                .map(|shown| shown.seen_at)
                .collect();
            assert!(!is_removal || seen == [Some(6)], "{seen:?}");
        }
    }
}
