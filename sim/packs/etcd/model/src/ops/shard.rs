//! A history of data that is spread over shards, one shard at a time: revisions are promised there, and nothing reaches over several.
//!
//! ```text
//!   a shard: every key with one {tag} in front, or with the same beginning up to its first /; and others that fall to it
//!   its history: what was asked of its keys, and of leases; what nodes did that any shard may show
//! ```

use super::{
    Entry, EntryKind, LeaseOp, LeaseOutput, LineOp, Observation, Op, OpId, Output, work_key,
};
use std::collections::{BTreeMap, BTreeSet};

/// How many there are.
const SHARDS: u32 = 64;

/// What decides of a key, and whether every key that begins so is in the same shard.
fn deciding(key: &str) -> (&str, bool) {
    let end = if key.starts_with('{') {
        key.find('}')
    } else {
        key.find('/')
    };
    end.map_or((key, false), |last| (&key[..=last], true))
}

/// The shard of a key: what `squall-cluster` says of it, too.
pub fn shard_of(key: &str) -> u64 {
    (crc32c::crc32c(deciding(key).0.as_bytes()) % SHARDS).into()
}

/// Where an operation belongs.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Place {
    /// To one shard.
    In(u64),
    /// To each: it is about leases.
    Everywhere,
    /// To several at once: it is to be refused.
    Several,
    /// To none: it is about something else.
    Nowhere,
}

/// Where these shards are, of which `None` is any number of them.
fn one(shards: impl IntoIterator<Item = Option<u64>>) -> Place {
    let mut all = shards.into_iter();
    match all.next() {
        Some(Some(shard)) if all.all(|other| other == Some(shard)) => Place::In(shard),
        Some(_) => Place::Several,
        None => Place::Nowhere,
    }
}

fn of_prefix(prefix: &str) -> Option<u64> {
    deciding(prefix).1.then(|| shard_of(prefix))
}

fn place(ask: &Op) -> Place {
    match ask {
        Op::Get { key } | Op::Put { key, .. } | Op::Cas { key, .. } | Op::Delete { key } => {
            Place::In(shard_of(key))
        }
        Op::Range { prefix, .. } => one([of_prefix(prefix)]),
        Op::DeleteRange { from, .. } => one([of_prefix(from)]),
        Op::Txn { .. } => one(ask.keys().into_iter().map(|key| Some(shard_of(key)))),
        Op::Reads { reads, put, .. } => one(reads
            .iter()
            .map(|read| of_prefix(&read.prefix))
            .chain(put.iter().map(|put| Some(shard_of(&put.key))))),
        Op::Watch {
            prefix,
            single: true,
            ..
        } => Place::In(shard_of(prefix)),
        Op::Watch { prefix, .. } => one([of_prefix(prefix)]),
        Op::Once { op, .. } => place(op),
        Op::Lease(LeaseOp::Attach { key, .. }) => Place::In(shard_of(key)),
        Op::Lease(_) => Place::Everywhere,
        Op::Line(ask) => {
            let (line, work) = (
                shard_of(&format!("{}/", ask.name())),
                shard_of(&work_key(ask.name())),
            );
            match ask {
                LineOp::Work { fenced: true, .. } => one([Some(line), Some(work)]),
                // Not a part of the line's history where it is written elsewhere.
                LineOp::Work { .. } if line != work => Place::Nowhere,
                _ => Place::In(line),
            }
        }
        Op::Compact { .. } | Op::Member(_) | Op::Hello { .. } => Place::Nowhere,
    }
}

/// The shard that has all keys that it asks for, if it is one.
pub fn only_shard(ask: &Op) -> Option<u64> {
    if let Place::In(shard) = place(ask) {
        Some(shard)
    } else {
        None
    }
}

/// Whether it asks for keys of several shards at once, which is to be refused.
pub(crate) fn over_several(ask: &Op) -> bool {
    place(ask) == Place::Several
}

/// What a node did, as any shard may show it; `None`: none does.
fn shown(saw: &Observation) -> Option<Observation> {
    match saw {
        // A shard takes its past along, and so what was forgotten of it: the most that any group forgot bounds that.
        Observation::Group { saw, .. } => {
            let is_shown = matches!(
                **saw,
                Observation::Forgot { .. }
                    | Observation::SnapshotInstalled { .. }
                    | Observation::Shard { .. }
            );
            is_shown.then(|| (**saw).clone())
        }
        other => Some(other.clone()),
    }
}

/// Whether it is told of a log and no key: most of a history is, and nobody's business who looks at keys.
pub(super) fn is_of_a_log(saw: &Observation) -> bool {
    match saw {
        Observation::Append { .. }
        | Observation::Synced { .. }
        | Observation::Commit { .. }
        | Observation::Apply { .. }
        | Observation::Purge { .. }
        | Observation::Vote { .. } => true,
        Observation::Group { saw, .. } => is_of_a_log(saw),
        _ => false,
    }
}

/// Of an answer about a lease, what concerns this shard. Its revision is that of the leases.
fn of_lease(output: &Output, shard: u64) -> Output {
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

/// The history of each shard of which anything was asked, by its number. `None`: the data is in one place.
pub(super) fn shards(entries: &[Entry]) -> Option<BTreeMap<u64, Vec<Entry>>> {
    entries.iter().find(|entry| {
        matches!(
            &entry.what,
            EntryKind::Node {
                saw: Observation::Group { .. },
                ..
            }
        )
    })?;
    let mut places: BTreeMap<OpId, Place> = BTreeMap::new();
    for entry in entries {
        if let EntryKind::Invoke { op, ask, .. } = &entry.what {
            places.insert(*op, place(ask));
        }
    }
    let used: BTreeSet<u64> = places
        .values()
        .filter_map(|place| {
            if let Place::In(shard) = place {
                Some(*shard)
            } else {
                None
            }
        })
        .collect();
    let mut all: BTreeMap<u64, Vec<Entry>> =
        used.into_iter().map(|shard| (shard, Vec::new())).collect();
    for Entry { t, what } in entries {
        let op = match what {
            EntryKind::Invoke { op, .. }
            | EntryKind::Ok { op, .. }
            | EntryKind::Fail { op, .. }
            | EntryKind::Info { op, .. }
            | EntryKind::Heard { op, .. } => Some(op),
            _ => None,
        };
        let place = op.map_or(Place::Everywhere, |op| {
            places.get(op).copied().unwrap_or(Place::Nowhere)
        });
        match place {
            Place::Nowhere | Place::Several => {}
            Place::In(shard) => all.entry(shard).or_default().push(Entry {
                t: *t,
                what: what.clone(),
            }),
            Place::Everywhere => {
                for (shard, part) in &mut all {
                    let what = match what {
                        EntryKind::Ok { op, output, .. } => EntryKind::Ok {
                            op: *op,
                            output: of_lease(output, *shard),
                            position: None,
                        },
                        EntryKind::Node {
                            saw: Observation::Group { saw, .. },
                            ..
                        } if matches!(**saw, Observation::Shard { shard: other, .. } if other != *shard) =>
                        {
                            continue;
                        }
                        EntryKind::Node { node, saw } => match shown(saw) {
                            Some(saw) => EntryKind::Node { node: *node, saw },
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
    use super::super::{Act, ClientId, LeaseId, NodeId, SimTime};
    use super::*;

    #[test]
    fn each_operation_belongs_to_one_shard_or_to_none() {
        let get = |key: &str| Op::Get { key: key.into() };
        let txn = |keys: &[&str]| Op::Txn {
            compare: vec![],
            then: keys
                .iter()
                .map(|key| Act::Get {
                    key: key.to_string(),
                })
                .collect(),
            otherwise: vec![],
        };
        assert_eq!(place(&get("a/1")), place(&get("a/2")));
        assert_eq!(place(&txn(&["{t}x", "{t}y"])), Place::In(shard_of("{t}")));
        assert_eq!(place(&txn(&["a/1", "b/1"])), Place::Several);
        assert_eq!(place(&txn(&[])), Place::Nowhere);
        assert_eq!(
            place(&Op::Range {
                prefix: "a/".into(),
                at: None
            }),
            Place::In(shard_of("a/1"))
        );
        assert_eq!(
            place(&Op::Range {
                prefix: "a".into(),
                at: None
            }),
            Place::Several
        );
        assert_eq!(
            place(&Op::Lease(LeaseOp::Revoke { lease: LeaseId(1) })),
            Place::Everywhere
        );
    }

    #[test]
    fn a_shard_shows_its_own_keys_and_the_leases() {
        let ask = |op, ask| EntryKind::Invoke {
            client: ClientId(1),
            op: OpId(op),
            ask,
        };
        let left = LeaseOutput::Left {
            ttl: 1,
            keys: vec!["a/1".into(), "b/1".into()],
        };
        let group = Observation::Group {
            group: 1,
            saw: Box::new(Observation::Forgot { before: 7 }),
        };
        let whats = vec![
            ask(1, Op::Get { key: "a/1".into() }),
            EntryKind::Node {
                node: NodeId(1),
                saw: group,
            },
            ask(2, Op::Get { key: "b/1".into() }),
            ask(3, Op::Lease(LeaseOp::TimeLeft { lease: LeaseId(1) })),
            EntryKind::Ok {
                op: OpId(3),
                output: Output::Lease(left),
                position: Some(4),
            },
        ];
        let entries: Vec<Entry> = whats
            .into_iter()
            .map(|what| Entry {
                t: SimTime(1),
                what,
            })
            .collect();
        let all = shards(&entries).expect("there are groups");
        assert_eq!(
            all.keys().copied().collect::<BTreeSet<_>>(),
            [shard_of("a/"), shard_of("b/")].into()
        );
        let of_a = &all[&shard_of("a/")];
        let of_lease = Output::Lease(LeaseOutput::Left {
            ttl: 1,
            keys: vec!["a/1".into()],
        });
        assert_eq!(of_a.len(), 4);
        assert_eq!(
            of_a[1].what,
            EntryKind::Node {
                node: NodeId(1),
                saw: Observation::Forgot { before: 7 }
            }
        );
        assert_eq!(
            of_a[3].what,
            EntryKind::Ok {
                op: OpId(3),
                output: of_lease,
                position: None
            }
        );
        assert!(shards(&entries[2..]).is_none());
    }
}
