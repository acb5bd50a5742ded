//! The `durable` checker: an acknowledged write is never lost.
//!
//! For each key, the final read must return a value that some write produced. No acknowledged write
//! of a different value may have started after the last write of the returned value ended. This
//! needs no search for an order, so it scales to any history.
//!
//! The checker examines only the last state of keys that have a successful final read. It skips
//! keys that belong to a lease or a wait queue.

use crate::checks::{
    Checker, Verdict, Witness, applies, check_each_shard, out_of_model::OutOfModel,
};
use crate::ops::{Changes as _, CompletedOp, EntryKind, OpEnd, Output, SimTime, View};
use squall_collections::{Collect, Lookup};
use std::collections::BTreeSet;

pub(crate) const CHECKER: Checker = Checker {
    name: "durable",
    client_side: true,
    prefix: true,
    about: "no acknowledged write is lost: the final read of the written key returns the written \
            value, or the value of a write that may have come later",
    applies: &|view| {
        applies(view, |view| {
            view.requests()
                .any(|op| op.may_write() && !op.keys().is_empty())
        })
    },
    check: &|view| check_each_shard(view, check),
};

/// A change that an operation made, or may have made, to one key.
struct Write<'o> {
    op: &'o CompletedOp,
    /// The value written, or `None` for a deletion.
    value: Option<&'o str>,
    acknowledged: bool,
}

fn check(view: &View<'_>) -> Verdict {
    let Some((finals_at, _)) = view
        .entries()
        .find(|(_, e)| e.what == EntryKind::FinalReads)
    else {
        return Verdict::Unknown("the history has no final reads".to_string());
    };
    let ops = view.ops();
    let mut writes: Lookup<&str, Vec<Write<'_>>> = Lookup::default();
    for op in ops {
        let acknowledged = matches!(op.end, OpEnd::Ok(..));
        for change in op.changes() {
            writes.entry(change.key).or_default().push(Write {
                op,
                value: change.value,
                acknowledged,
            });
        }
    }
    let mut unknown = None;
    let keys: BTreeSet<&str> = ops.iter().flat_map(|op| op.ask.keys()).collect_set();
    let out_of_model = OutOfModel::in_view(view);
    for key in keys
        .into_iter()
        .filter(|key| !out_of_model.contains_key(key))
    {
        let is_final = |op: &&CompletedOp| op.invoked_at > finals_at && op.ask.key() == Some(key);
        let last_read = ops
            .iter()
            .rev()
            .filter(is_final)
            .find(|op| matches!(op.end, OpEnd::Ok(_, Output::Got { .. })));
        let Some(OpEnd::Ok(at, Output::Got { value })) = last_read.map(|op| &op.end) else {
            unknown = Some(format!("no final read of {key} succeeded"));
            continue;
        };
        if let Some(witness) = check_key(
            key,
            writes.get(key).map_or(&[], Vec::as_slice),
            value.as_deref(),
            *at,
        ) {
            return Verdict::Invalid(Box::new(witness));
        }
    }
    unknown.map_or(Verdict::Valid, Verdict::Unknown)
}

/// Checks that `read`, the final value of `key`, can be the result of the key's last write. Returns
/// a witness if it cannot.
fn check_key(key: &str, writes: &[Write<'_>], read: Option<&str>, at: SimTime) -> Option<Witness> {
    // No acknowledged write may start after every write of the final value has ended.
    let latest_end = writes
        .iter()
        .filter(|w| w.value == read)
        .map(|w| w.op.ended_at)
        .max();
    let result = read.map_or(format!("the final read found {key} absent"), |value| {
        format!("the final read of {key} returned {value}")
    });
    if read.is_some() && latest_end.is_none() {
        let summary = format!("{result}, but no operation wrote that value");
        return Some(Witness::new("invented-value", at, vec![], summary));
    }
    let after = |w: &&Write<'_>| {
        w.acknowledged && w.value != read && latest_end.is_none_or(|end| w.op.invoked_at > end)
    };
    let lost = writes.iter().rev().find(after)?.op;
    let details = vec![format!(
        "{} {} was acknowledged to {}",
        lost.id, lost.ask, lost.client
    )];
    Some(Witness {
        kind: "lost-write",
        summary: format!(
            "lost write: {result}, although a later write ({}) was acknowledged",
            lost.id
        ),
        details,
        at,
        ops: vec![lost.id],
        hosts: Default::default(),
        surviving: vec![],
        blame: None,
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::ops::{ClientId, Entry, Op, OpId};

    /// Runs the checker on a scripted history and returns the verdict. The steps are `put 1 a` (an
    /// invocation), `ok 1`, `info 1` and `fail 1` (its outcomes), and `final a` (a final read,
    /// where `-` means absent).
    fn verdict(script: &str) -> &'static str {
        let mut history = Vec::new();
        let put = |op: u64, value: &str| EntryKind::Invoke {
            client: ClientId(1),
            op: OpId(op),
            ask: Op::Put {
                key: "k".into(),
                value: value.into(),
            },
        };
        for (t, line) in script.split("; ").enumerate() {
            let words: Vec<&str> = line.split(' ').collect();
            let kinds = match words[..] {
                ["put", op, value] => vec![put(op.parse().unwrap(), value)],
                ["delete", op] => {
                    vec![EntryKind::Invoke {
                        client: ClientId(1),
                        op: OpId(op.parse().unwrap()),
                        ask: Op::Delete { key: "k".into() },
                    }]
                }
                ["deleted", op, count] => {
                    let output = Output::Deleted {
                        count: count.parse().unwrap(),
                    };
                    vec![EntryKind::Ok {
                        op: OpId(op.parse().unwrap()),
                        output,
                        position: None,
                    }]
                }
                ["ok", op] => vec![EntryKind::Ok {
                    op: OpId(op.parse().unwrap()),
                    output: Output::Done,
                    position: None,
                }],
                ["info", op] => vec![EntryKind::Info {
                    op: OpId(op.parse().unwrap()),
                    why: String::new(),
                }],
                ["fail", op] => vec![EntryKind::Fail {
                    op: OpId(op.parse().unwrap()),
                    code: "".into(),
                    why: String::new(),
                }],
                ["final", value] => {
                    let read = EntryKind::Invoke {
                        client: ClientId(1),
                        op: OpId(99),
                        ask: Op::Get { key: "k".into() },
                    };
                    let value = (value != "-").then(|| value.to_string());
                    vec![
                        EntryKind::FinalReads,
                        read,
                        EntryKind::Ok {
                            op: OpId(99),
                            output: Output::Got { value },
                            position: None,
                        },
                    ]
                }
                _ => panic!("{line}"),
            };
            history.extend(kinds.into_iter().map(|what| Entry {
                t: SimTime(t as u64),
                what,
            }));
        }
        check(&View::new(&history)).as_str()
    }

    #[test]
    fn classifies_final_reads() {
        for (script, expect) in [
            ("put 1 a; ok 1; final a", "valid"),
            ("put 1 a; ok 1; final -", "invalid"),
            ("put 1 a; ok 1; put 2 b; ok 2; final a", "invalid"),
            ("put 1 a; put 2 b; ok 2; ok 1; final b", "valid"),
            ("put 1 a; put 2 b; ok 2; ok 1; final a", "valid"),
            ("put 1 a; info 1; put 2 b; ok 2; final a", "valid"),
            ("put 1 a; fail 1; put 2 b; ok 2; final a", "invalid"),
            ("put 1 a; info 1; final -", "valid"),
            ("put 1 a; ok 1; final z", "invalid"),
            ("put 1 a; ok 1; delete 2; deleted 2 1; final -", "valid"),
            ("put 1 a; ok 1; delete 2; deleted 2 1; final a", "invalid"),
            ("put 1 a; ok 1; delete 2; info 2; final a", "valid"),
            ("put 1 a; ok 1; delete 2; info 2; final -", "valid"),
            ("delete 1; deleted 1 0; put 2 a; ok 2; final -", "invalid"),
            ("put 1 a; delete 2; ok 1; deleted 2 0; final a", "valid"),
            (
                "put 1 a; ok 1; delete 2; deleted 2 1; put 3 b; ok 3; final -",
                "invalid",
            ),
            ("put 1 a; ok 1", "unknown"),
        ] {
            assert_eq!(verdict(script), expect, "{script}");
        }
    }
}
