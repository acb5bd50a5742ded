//! Splits the history of a sharded cluster into one history per shard.
//!
//! Revisions are only ordered within a shard, and no operation may span shards. Keys are in the
//! same shard if they have the same leading `{tag}`, or the same prefix up to their first `/`.
//! Other keys may hash to that shard too.
//!
//! A shard's history contains the operations on its keys, all lease operations, and the node
//! observations that can affect it.

use super::kv::KeyRange;
use super::{
    Entry, EntryKind, LeaseOp, LeaseOutput, Observation, Op, OpId, Output, WaitQueueOp, call::Call,
    work_key,
};
use squall_collections::Collect;
use std::collections::{BTreeMap, BTreeSet};

/// The number of shards.
const SHARDS: u32 = 64;

/// Returns the part of `key` that determines its shard, and whether all keys that start with `key`
/// are in that same shard.
fn routing_prefix(key: &str) -> (&str, bool) {
    let end = if key.starts_with('{') {
        key.find('}')
    } else {
        key.find('/')
    };
    end.map_or((key, false), |last| (&key[..=last], true))
}

/// Returns the shard of a key. This must agree with the routing in `squall-cluster`.
pub fn shard_of(key: &str) -> u64 {
    (crc32c::crc32c(routing_prefix(key).0.as_bytes()) % SHARDS).into()
}

/// Returns the one of the groups 1 to `groups` that has a shard until it moves. This must agree with
/// `squall-cluster` too.
pub fn initial_group(shard: u64, groups: u64) -> u64 {
    1 + shard * groups / u64::from(SHARDS)
}

/// The set of shards that an operation accesses.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Scope {
    /// The operation accesses only this shard.
    Shard(u64),
    /// The operation applies to every shard, because leases are global.
    AllShards,
    /// The operation accesses keys of several shards, so the server must reject it.
    CrossShard,
    /// The operation accesses no shard. A membership request is an example.
    NoShard,
}

/// Returns the scope of an operation, given the shard of each key or prefix that it accesses. A
/// `None` item stands for a prefix that may span shards.
fn common_scope(shards: impl IntoIterator<Item = Option<u64>>) -> Scope {
    let mut all = shards.into_iter();
    match all.next() {
        Some(Some(shard)) if all.all(|other| other == Some(shard)) => Scope::Shard(shard),
        Some(_) => Scope::CrossShard,
        None => Scope::NoShard,
    }
}

fn shard_of_prefix(prefix: &str) -> Option<u64> {
    routing_prefix(prefix).1.then(|| shard_of(prefix))
}

fn scope_of(request: &Op) -> Scope {
    match request {
        Op::Get { key } | Op::Put { key, .. } | Op::Cas { key, .. } | Op::Delete { key } => {
            Scope::Shard(shard_of(key))
        }
        Op::Range { prefix, .. } => common_scope([shard_of_prefix(prefix)]),
        Op::DeleteRange { from, .. } => common_scope([shard_of_prefix(from)]),
        Op::Txn { .. } => common_scope(request.keys().into_iter().map(|key| Some(shard_of(key)))),
        Op::Reads { reads, put, .. } => common_scope(
            reads
                .iter()
                .map(|read| shard_of_prefix(&read.prefix))
                .chain(put.iter().map(|put| Some(shard_of(&put.key)))),
        ),
        // A range with an end is always within one directory.
        Op::Kv(request) => common_scope(
            request
                .key_ranges()
                .iter()
                .map(|range| (range.end != KeyRange::UNBOUNDED).then(|| shard_of(&range.key))),
        ),
        Op::Watch {
            prefix,
            single: true,
            ..
        } => Scope::Shard(shard_of(prefix)),
        Op::Watch { prefix, .. } => common_scope([shard_of_prefix(prefix)]),
        Op::Once { op, .. } => scope_of(op),
        Op::Lease(LeaseOp::Attach { key, .. }) => Scope::Shard(shard_of(key)),
        Op::Lease(_) => Scope::AllShards,
        Op::Line(request) => {
            let (queue, work) = (
                shard_of(&format!("{}/", request.name())),
                shard_of(&work_key(request.name())),
            );
            match request {
                WaitQueueOp::Work { fenced: true, .. } => common_scope([Some(queue), Some(work)]),
                // A write to another shard is not part of the wait queue's history.
                WaitQueueOp::Work { .. } if queue != work => Scope::NoShard,
                _ => Scope::Shard(queue),
            }
        }
        Op::Call(call) => match &**call {
            Call::Abandon { op, .. } => scope_of(op),
            // The server rejects single watches that span shards, but not their stream.
            Call::Watch(stream) => {
                shard_of_prefix(&stream.prefix).map_or(Scope::NoShard, Scope::Shard)
            }
            Call::Private(_) | Call::Admin { .. } => Scope::NoShard,
        },
        Op::Compact { .. } | Op::Member(_) | Op::Hello { .. } => Scope::NoShard,
    }
}

/// Returns the shard that contains all of the request's keys, if there is exactly one.
pub fn only_shard(request: &Op) -> Option<u64> {
    if let Scope::Shard(shard) = scope_of(request) {
        Some(shard)
    } else {
        None
    }
}

/// Returns whether the request accesses keys of several shards, which the server must reject.
pub(crate) fn spans_shards(request: &Op) -> bool {
    scope_of(request) == Scope::CrossShard
}

/// Returns the node observation to put in per-shard histories, without its replica group wrapper.
/// Returns `None` for a group's observation that cannot affect a shard.
fn observation_for_shards(observation: &Observation) -> Option<Observation> {
    match observation {
        // A shard moves with its revision history and its compaction point, so the highest
        // compaction of any group is an upper bound for the shard's.
        Observation::Group {
            saw: observation, ..
        } => {
            let is_relevant = matches!(
                **observation,
                Observation::Forgot { .. }
                    | Observation::SnapshotInstalled { .. }
                    | Observation::Shard { .. }
            );
            is_relevant.then(|| (**observation).clone())
        }
        other => Some(other.clone()),
    }
}

/// Returns whether an observation concerns only the Raft log. Such observations make up most of a
/// history, and the key-value checkers do not need them.
pub(super) fn is_log_observation(observation: &Observation) -> bool {
    match observation {
        Observation::Append { .. }
        | Observation::Synced { .. }
        | Observation::Commit { .. }
        | Observation::Apply { .. }
        | Observation::Purge { .. }
        | Observation::Vote { .. } => true,
        Observation::Group {
            saw: observation, ..
        } => is_log_observation(observation),
        _ => false,
    }
}

/// Restricts a lease response to the keys of `shard`. The caller drops the response's revision,
/// because that revision counts changes to leases rather than to the shard.
fn lease_output_for_shard(output: &Output, shard: u64) -> Output {
    match output {
        Output::Lease(LeaseOutput::Left { ttl, keys }) => {
            let keys = keys
                .iter()
                .filter(|key| shard_of(key) == shard)
                .cloned()
                .collect();
            Output::Lease(LeaseOutput::Left { ttl: *ttl, keys })
        }
        other => other.clone(),
    }
}

/// Returns the history of each shard that an operation accessed, by shard number, or `None` if the
/// cluster is not sharded.
pub(super) fn split_by_shard(entries: &[Entry]) -> Option<BTreeMap<u64, Vec<Entry>>> {
    entries.iter().find(|entry| {
        matches!(
            &entry.what,
            EntryKind::Node {
                saw: Observation::Group { .. },
                ..
            }
        )
    })?;
    let mut scopes: BTreeMap<OpId, Scope> = BTreeMap::new();
    for entry in entries {
        if let EntryKind::Invoke {
            op, ask: request, ..
        } = &entry.what
        {
            scopes.insert(*op, scope_of(request));
        }
    }
    let used: BTreeSet<u64> = scopes
        .values()
        .filter_map(|scope| {
            if let Scope::Shard(shard) = scope {
                Some(*shard)
            } else {
                None
            }
        })
        .collect_set();
    let mut all: BTreeMap<u64, Vec<Entry>> = used
        .into_iter()
        .map(|shard| (shard, Vec::new()))
        .collect_map();
    for Entry { t, what } in entries {
        let op = match what {
            EntryKind::Invoke { op, .. }
            | EntryKind::Ok { op, .. }
            | EntryKind::Fail { op, .. }
            | EntryKind::Info { op, .. }
            | EntryKind::Heard { op, .. } => Some(op),
            _ => None,
        };
        let scope = op.map_or(Scope::AllShards, |op| {
            scopes.get(op).copied().unwrap_or(Scope::NoShard)
        });
        match scope {
            Scope::NoShard | Scope::CrossShard => {}
            Scope::Shard(shard) => all.entry(shard).or_default().push(Entry {
                t: *t,
                what: what.clone(),
            }),
            Scope::AllShards => {
                for (shard, part) in &mut all {
                    let what = match what {
                        EntryKind::Ok { op, output, .. } => EntryKind::Ok {
                            op: *op,
                            output: lease_output_for_shard(output, *shard),
                            position: None,
                        },
                        EntryKind::Node {
                            saw:
                                Observation::Group {
                                    saw: observation, ..
                                },
                            ..
                        } if matches!(**observation, Observation::Shard { shard: other, .. }
                            if other != *shard) =>
                        {
                            continue;
                        }
                        EntryKind::Node {
                            node,
                            saw: observation,
                        } => match observation_for_shards(observation) {
                            Some(observation) => EntryKind::Node {
                                node: *node,
                                saw: observation,
                            },
                            None => continue,
                        },
                        other => other.clone(),
                    };
                    part.push(Entry { t: *t, what });
                }
            }
        }
    }
    Some(all)
}

#[cfg(test)]
mod tests {
    use super::super::{ClientId, LeaseId, NodeId, SimTime, TxnStep};
    use super::*;

    #[test]
    fn classifies_operations_by_shard() {
        let get = |key: &str| Op::Get { key: key.into() };
        let txn = |keys: &[&str]| Op::Txn {
            compare: vec![],
            then: keys
                .iter()
                .map(|key| TxnStep::Get {
                    key: key.to_string(),
                })
                .collect(),
            otherwise: vec![],
        };
        assert_eq!(scope_of(&get("a/1")), scope_of(&get("a/2")));
        assert_eq!(
            scope_of(&txn(&["{t}x", "{t}y"])),
            Scope::Shard(shard_of("{t}"))
        );
        assert_eq!(scope_of(&txn(&["a/1", "b/1"])), Scope::CrossShard);
        assert_eq!(scope_of(&txn(&[])), Scope::NoShard);
        assert_eq!(
            scope_of(&Op::Range {
                prefix: "a/".into(),
                at: None
            }),
            Scope::Shard(shard_of("a/1"))
        );
        assert_eq!(
            scope_of(&Op::Range {
                prefix: "a".into(),
                at: None
            }),
            Scope::CrossShard
        );
        assert_eq!(
            scope_of(&Op::Lease(LeaseOp::Revoke { lease: LeaseId(1) })),
            Scope::AllShards
        );
    }

    #[test]
    fn shard_history_has_its_keys_and_all_leases() {
        let request = |op, request| EntryKind::Invoke {
            client: ClientId(1),
            op: OpId(op),
            ask: request,
        };
        let left = LeaseOutput::Left {
            ttl: 1,
            keys: vec!["a/1".into(), "b/1".into()],
        };
        let group = Observation::Group {
            group: 1,
            saw: Box::new(Observation::Forgot { before: 7 }),
        };
        let kinds = vec![
            request(1, Op::Get { key: "a/1".into() }),
            EntryKind::Node {
                node: NodeId(1),
                saw: group,
            },
            request(2, Op::Get { key: "b/1".into() }),
            request(3, Op::Lease(LeaseOp::TimeLeft { lease: LeaseId(1) })),
            EntryKind::Ok {
                op: OpId(3),
                output: Output::Lease(left),
                position: Some(4),
            },
        ];
        let entries: Vec<Entry> = kinds
            .into_iter()
            .map(|what| Entry {
                t: SimTime(1),
                what,
            })
            .collect();
        let all = split_by_shard(&entries).expect("the history has a group observation");
        assert_eq!(
            all.keys().copied().collect::<BTreeSet<_>>(),
            [shard_of("a/"), shard_of("b/")].into()
        );
        let shard_a = &all[&shard_of("a/")];
        let of_lease = Output::Lease(LeaseOutput::Left {
            ttl: 1,
            keys: vec!["a/1".into()],
        });
        assert_eq!(shard_a.len(), 4);
        assert_eq!(
            shard_a[1].what,
            EntryKind::Node {
                node: NodeId(1),
                saw: Observation::Forgot { before: 7 }
            }
        );
        assert_eq!(
            shard_a[3].what,
            EntryKind::Ok {
                op: OpId(3),
                output: of_lease,
                position: None
            }
        );
        assert!(split_by_shard(&entries[2..]).is_none());
    }
}
