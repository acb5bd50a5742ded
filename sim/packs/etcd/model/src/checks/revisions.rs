//! The `revisions` checker: the revisions and versions in responses follow etcd's rules.
//!
//! * No two writes report the same revision, and all changes of a write have the revision that it
//!   reports.
//! * A client's linearizable operations never report a lower revision than its earlier ones.
//! * A key's `mod_revision` is at most the revision at which it was read. Its `version` is 1
//!   exactly when `create_revision` equals `mod_revision`.
//! * All clients see the same value and metadata for the same key and `mod_revision`.
//! * While a key's `create_revision` stays the same, its version grows. The `create_revision`
//!   changes exactly when the key was deleted in between, which takes a revision of its own.
//! * A read fails as compacted only if some node has compacted beyond its revision. This is checked
//!   only if nodes report compactions.
//!
//! Each rule is one scan of the responses and watch events. The checker ignores keys that only gets
//! have read, since those return no metadata. It does not verify that a request without effect
//! consumes no revision: `linearizable` does.

use crate::checks::{Checker, Verdict, Witness, applies, check_each_shard, writes};
use crate::ops::{
    COMPACTED, CompletedOp, EntryKind, KeyVersion, LeaseOutput, Observation, Op, OpEnd, OpId,
    Output, SimTime, StreamEvent, View, WaitQueueOutput, abbreviate,
};
use squall_collections::Lookup;
use std::collections::{BTreeMap, BTreeSet};

pub(crate) const CHECKER: Checker = Checker {
    name: "revisions",
    client_side: true,
    prefix: true,
    about: "revisions, create revisions and versions follow etcd's rules, for every client and \
        every key",
    applies: &|view| {
        applies(view, |view| {
            view.ops().iter().any(|op| op.position.is_some())
        })
    },
    check: &|view| check_each_shard(view, check),
};

/// A key's value and metadata at one revision.
#[derive(Clone, Debug, PartialEq, Eq)]
struct KeyState {
    value: String,
    made: KeyVersion,
}

impl std::fmt::Display for KeyState {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "{} ({})", abbreviate(&self.value), self.made)
    }
}

fn invalid(kind: &'static str, at: SimTime, ops: Vec<OpId>, summary: String) -> Verdict {
    Witness::new(kind, at, ops, summary).into()
}

fn end_time(op: &CompletedOp) -> SimTime {
    if let OpEnd::Ok(at, _) | OpEnd::Fail(at) = op.end {
        at
    } else {
        op.invoked
    }
}

/// Returns whether the revision in the response to `op` must be up to date (linearizable). This is
/// true for key-value operations and for writes under a lease or a lock.
fn is_linearizable(op: &CompletedOp) -> bool {
    let writes = matches!(
        op.output(),
        Some(Output::Lease(LeaseOutput::Attached) | Output::Line(WaitQueueOutput::Worked { .. }))
    );
    op.ask.is_kv() || writes
}

fn check(view: &View<'_>) -> Verdict {
    let ops = view.ops();
    let found = check_unique_revisions(ops)
        .or_else(|| check_monotonic(ops))
        .or_else(|| check_key_metadata(view, ops))
        .or_else(|| check_compaction_errors(view));
    found.unwrap_or(Verdict::Valid)
}

/// Checks that reads fail as compacted only for revisions that some node has compacted.
fn check_compaction_errors(view: &View<'_>) -> Option<Verdict> {
    let mut requested: Lookup<OpId, u64> = Lookup::default();
    let mut compacted = None;
    for (_, entry) in view.entries() {
        match &entry.what {
            EntryKind::Invoke {
                op, ask: request, ..
            } => requested.extend(request.earliest_revision().map(|at| (*op, at))),
            EntryKind::Node {
                saw: Observation::Forgot { before: revision },
                ..
            } => compacted = compacted.max(Some(*revision)),
            EntryKind::Fail { op, code, why } if &**code == COMPACTED => {
                if let (Some(at), Some(compacted)) = (requested.get(op), compacted)
                    && *at >= compacted
                {
                    let text = format!(
                        "{op} read revision {at} and failed with `{why}`, but no node has \
                         compacted beyond revision {compacted}"
                    );
                    return Some(invalid("compacted-too-much", entry.t, vec![*op], text));
                }
            }
            _ => {}
        }
    }
    None
}

fn check_unique_revisions(ops: &[CompletedOp]) -> Option<Verdict> {
    let mut writers: Lookup<u64, OpId> = Lookup::default();
    for op in ops {
        let Some(revision) = op.position.filter(|_| !writes::acknowledged(op).is_empty()) else {
            continue;
        };
        if let Some(other) = writers.insert(revision, op.id) {
            let text = format!(
                "{other} and {} {} were both acknowledged as the write of revision {revision}",
                op.id, op.ask
            );
            return Some(invalid(
                "duplicate-revision",
                end_time(op),
                vec![other, op.id],
                text,
            ));
        }
    }
    None
}

fn check_monotonic(ops: &[CompletedOp]) -> Option<Verdict> {
    let mut latest = Lookup::default();
    for op in ops.iter().filter(|op| is_linearizable(op)) {
        let Some(revision) = op.position else {
            continue;
        };
        let (before, by) = *latest.get(&op.client).unwrap_or(&(0, op.id));
        if revision < before {
            let text = format!(
                "{} {} returned revision {revision} to {}, after {by} had returned revision \
                 {before}",
                op.id, op.ask, op.client
            );
            return Some(invalid("monotonic", end_time(op), vec![by, op.id], text));
        }
        latest.insert(op.client, (revision, op.id));
    }
    None
}

fn check_key_metadata(view: &View<'_>, ops: &[CompletedOp]) -> Option<Verdict> {
    // A value with a single writer must appear at the revision that this writer's response
    // reported.
    let mut writers: Lookup<(String, String), Vec<&CompletedOp>> = Lookup::default();
    // `ignore_value` writes a value again without naming it, so this does not hold for `Op::Kv`.
    for op in ops.iter().filter(|op| !matches!(op.ask, Op::Kv(_))) {
        for write in writes::possible(op) {
            writers.entry(write).or_default().push(op);
        }
    }
    let conflicting_write = |key: &str, value: &str, revision: u64| {
        let [one] = writers.get(&(key.to_string(), value.to_string()))?[..] else {
            return None;
        };
        let reported = one
            .position
            .filter(|reported| *reported != revision && !writes::acknowledged(one).is_empty());
        reported.map(|reported| (one.id, reported))
    };
    let mut states: BTreeMap<(String, u64), (KeyState, OpId, SimTime)> = BTreeMap::new();
    let ranged = ops.iter().filter_map(|op| match (&op.ask, op.output()) {
        (Op::Range { at, .. }, Some(Output::Ranged { kvs })) => {
            Some((op.id, end_time(op), at.or(op.position), kvs))
        }
        _ => None,
    });
    let shown = view
        .returned_keys()
        .iter()
        .map(|shown| (shown.op, shown.at, shown.seen_at, &shown.kvs));
    for (op, returned, seen_at, kvs) in ranged.chain(shown) {
        for kv in kvs {
            let (Some(revision), Some(made)) = (kv.revision, kv.made) else {
                continue;
            };
            let description = format_args!(
                "{op} returned {} with mod revision {revision}, {made}",
                kv.key
            );
            if let Some(seen_at) = seen_at.filter(|at| revision > *at) {
                return Some(invalid(
                    "from-the-future",
                    returned,
                    vec![op],
                    format!("{description}, but the read was served at revision {seen_at}"),
                ));
            }
            if made.version == 0
                || made.created > revision
                || (made.version == 1) != (made.created == revision)
            {
                let text = format!("{description}, which are inconsistent");
                return Some(invalid("version", returned, vec![op], text));
            }
            if let Some((writer, reported)) = conflicting_write(&kv.key, &kv.value, revision) {
                let text = format!(
                    "{description}, but {writer}, which wrote that value, returned revision \
                     {reported}"
                );
                return Some(invalid(
                    "revision-mismatch",
                    returned,
                    vec![writer, op],
                    text,
                ));
            }
            let state = KeyState {
                value: kv.value.clone(),
                made,
            };
            let (known, by, _) =
                states
                    .entry((kv.key.clone(), revision))
                    .or_insert((state.clone(), op, returned));
            if *known != state {
                return Some(invalid(
                    "disagreement",
                    returned,
                    vec![*by, op],
                    format!("{description}, but {by} observed {known}"),
                ));
            }
        }
    }
    for (_, at, op, response) in view.stream_events() {
        let StreamEvent::Events { events, .. } = response else {
            continue;
        };
        for event in events {
            let Some(value) = &event.value else { continue };
            if let Some((writer, revision)) = conflicting_write(&event.key, value, event.revision) {
                let text = format!(
                    "{op} received {} at revision {}, but {writer}, which made that change, \
                     returned revision {revision}",
                    event.key, event.revision
                );
                return Some(invalid("revision-mismatch", at, vec![writer, op], text));
            }
            let state = KeyState {
                value: value.clone(),
                made: KeyVersion {
                    created: event.created,
                    version: event.version,
                },
            };
            let (known, by, _) = states
                .entry((event.key.clone(), event.revision))
                .or_insert((state.clone(), op, at));
            if *known != state {
                let text = format!(
                    "{op} received {} at revision {} as {state}, but {by} observed {known}",
                    event.key, event.revision
                );
                return Some(invalid("disagreement", at, vec![*by, op], text));
            }
        }
    }
    // The keys and revisions of all known deletions.
    let mut gone: BTreeSet<(String, u64)> = BTreeSet::new();
    for op in ops {
        let Some(revision) = op.position else {
            continue;
        };
        let deleted = writes::acknowledged(op)
            .into_iter()
            .filter(|(_, value)| value.is_none());
        gone.extend(deleted.map(|(key, _)| (key, revision)));
    }
    for (_, _, _, response) in view.stream_events() {
        if let StreamEvent::Events { events, .. } = response {
            gone.extend(
                events
                    .iter()
                    .filter(|event| event.value.is_none())
                    .map(|event| (event.key.clone(), event.revision)),
            );
        }
    }
    let mut before: Option<(&String, u64, &KeyState, OpId)> = None;
    for ((key, revision), (state, by, at)) in &states {
        let deleted = gone
            .range((key.clone(), 0)..(key.clone(), *revision))
            .next_back();
        if let Some((_, gone)) = deleted.filter(|(_, gone)| state.made.created < *gone) {
            let text = format!(
                "{key} was deleted at revision {gone}, but at revision {revision} it has {}",
                state.made
            );
            return Some(invalid("version", *at, vec![*by], text));
        }
        if let Some((_, earlier, previous, by_before)) = before.filter(|(k, ..)| *k == key) {
            let fits = if state.made.created == previous.made.created {
                state.made.version > previous.made.version
                    && state.made.version - previous.made.version <= revision - earlier
            } else {
                // The key was recreated, so there must be a revision in between for its deletion.
                state.made.created > earlier + 1
            };
            if !fits {
                let text = format!(
                    "{key} had ({}) at revision {earlier} and ({}) at revision {revision}, but \
                     no sequence of writes in between can produce that change",
                    previous.made, state.made
                );
                return Some(invalid("version", *at, vec![by_before, *by], text));
            }
        }
        before = Some((key, *revision, state, *by));
    }
    None
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::ops::{ClientId, Entry, KeyValue, NodeId};

    /// Runs the checker on a scripted history. In the step `c1 put 3`, client 1 does a put whose
    /// response has revision 3. `c1 see 5 a@3,2,2` reads `a` at revision 5, with mod revision 3,
    /// create revision 2 and version 2.
    fn verdict(script: &str) -> &'static str {
        let mut history = Vec::new();
        for (i, line) in (1..).zip(script.split("; ")) {
            let words: Vec<&str> = line.split(' ').collect();
            if let ["compact", revision] = words[..] {
                let observation = Observation::Forgot {
                    before: revision.parse().unwrap(),
                };
                history.push(Entry {
                    t: SimTime(i),
                    what: EntryKind::Node {
                        node: NodeId(1),
                        saw: observation,
                    },
                });
                continue;
            }
            let (request, output) = match words[1..] {
                ["write", _, value] => (
                    Op::Put {
                        key: "a".into(),
                        value: value.into(),
                    },
                    Output::Done,
                ),
                ["put", _] => (
                    Op::Put {
                        key: "k".into(),
                        value: format!("v{i}"),
                    },
                    Output::Done,
                ),
                ["del", _] => (Op::Delete { key: "a".into() }, Output::Deleted { count: 1 }),
                ["get", _] => (Op::Get { key: "k".into() }, Output::Got { value: None }),
                ["see", _, kv] => {
                    let (key, rest) = kv.split_once('@').unwrap();
                    let numbers: Vec<u64> = rest.split(',').map(|n| n.parse().unwrap()).collect();
                    let made = Some(KeyVersion {
                        created: numbers[1],
                        version: numbers[2],
                    });
                    let value = format!("w{}", numbers.get(3).unwrap_or(&numbers[0]));
                    let kvs = vec![KeyValue {
                        key: key.into(),
                        value,
                        revision: Some(numbers[0]),
                        made,
                    }];
                    (
                        Op::Range {
                            prefix: String::new(),
                            at: None,
                        },
                        Output::Ranged { kvs },
                    )
                }
                ["past", at] => {
                    let request = Op::Range {
                        prefix: String::new(),
                        at: at.parse().ok(),
                    };
                    let why = "etcdserver: mvcc: required revision has been compacted".to_string();
                    history.push(Entry {
                        t: SimTime(i),
                        what: EntryKind::Invoke {
                            client: ClientId(1),
                            op: OpId(i),
                            ask: request,
                        },
                    });
                    history.push(Entry {
                        t: SimTime(i),
                        what: EntryKind::Fail {
                            op: OpId(i),
                            code: COMPACTED.into(),
                            why,
                        },
                    });
                    continue;
                }
                _ => panic!("{line}"),
            };
            let client = ClientId(words[0][1..].parse().unwrap());
            history.push(Entry {
                t: SimTime(i),
                what: EntryKind::Invoke {
                    client,
                    op: OpId(i),
                    ask: request,
                },
            });
            history.push(Entry {
                t: SimTime(i),
                what: EntryKind::Ok {
                    op: OpId(i),
                    output,
                    position: words[2].parse().ok(),
                },
            });
        }
        match check(&View::new(&history)) {
            Verdict::Invalid(witness) => witness.kind,
            other => other.as_str(),
        }
    }

    #[test]
    fn classifies_revisions_and_versions() {
        for (script, expect) in [
            ("c1 put 2; c2 put 3; c1 get 3", "valid"),
            ("c1 put 2; c2 put 2", "duplicate-revision"),
            ("c1 put 3; c1 get 2", "monotonic"),
            ("c1 write 3 w3; c1 see 5 a@3,2,2", "valid"),
            ("c1 write 4 w3; c1 see 5 a@3,2,2", "revision-mismatch"),
            ("c1 write 4 w3; c1 write 5 w3; c1 see 5 a@3,2,2", "valid"),
            ("c1 put 3; c2 get 2", "valid"),
            (
                "c1 see 5 a@3,2,2; c2 see 6 a@3,2,2; c2 see 6 a@4,2,3",
                "valid",
            ),
            ("c1 see 2 a@3,2,2", "from-the-future"),
            ("c1 see 5 a@3,2,1", "version"),
            ("c1 see 5 a@3,3,2", "version"),
            ("c1 see 5 a@3,4,2", "version"),
            ("c1 see 5 a@3,2,2; c2 see 6 a@3,2,3", "disagreement"),
            ("c1 see 5 a@3,2,2; c2 see 6 a@3,2,2,9", "disagreement"),
            ("c1 see 5 a@3,2,2; c2 see 6 a@4,2,2", "version"),
            ("c1 see 5 a@3,2,2; c2 see 6 a@4,2,4", "version"),
            ("c1 see 5 a@3,2,2; c2 see 6 a@5,5,1", "valid"),
            ("c1 see 5 a@3,2,2; c2 see 6 a@5,3,2", "version"),
            ("c1 see 5 a@3,2,2; c2 see 6 a@4,4,1", "version"),
            ("c1 see 3 a@3,2,2; c1 del 4; c2 see 6 a@5,5,1", "valid"),
            ("c1 see 3 a@3,2,2; c1 del 4; c2 see 6 a@5,2,3", "version"),
            ("c1 del 4; c2 see 6 a@5,3,2", "version"),
            ("c1 del 4; c2 see 6 a@3,2,2", "valid"),
            ("c1 put 4; compact 4; c1 past 3", "valid"),
            ("c1 put 4; compact 4; c1 past 4", "compacted-too-much"),
            ("c1 put 4; c1 past 4", "valid"),
            ("c1 put 4; compact 2; compact 4; c1 past 3", "valid"),
        ] {
            assert_eq!(verdict(script), expect, "{script}");
        }
    }
}
