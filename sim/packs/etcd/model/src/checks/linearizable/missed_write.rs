//! Adds to the witness of a stale read the write that the read missed.
//!
//! The revisions of two reads are enough to prove that one of them is stale. The witness may
//! therefore lack a write to the key that was read.

use crate::checks::Witness;
use crate::ops::{Changes as _, CompletedOp, Op, OpEnd, Output};

/// Returns whether the result of `read` depends on `key`.
fn covers(read: &Op, key: &str) -> bool {
    if let Op::Range { prefix, at } = read {
        at.is_none() && key.starts_with(prefix.as_str())
    } else if let Op::Reads { reads, .. } = read {
        reads
            .iter()
            .any(|read| read.at.is_none() && key.starts_with(read.prefix.as_str()))
    } else {
        read.keys().contains(&key)
    }
}

/// Returns whether `read` returned a value that `write` wrote.
fn has_observed(read: &CompletedOp, write: &CompletedOp) -> bool {
    let has = |key: &str, value: &str| {
        if let Some(Output::Ranged { kvs }) = read.output() {
            kvs.iter().any(|kv| kv.key == key && kv.value == value)
        } else {
            covers(&read.ask, key)
                && matches!(read.output(), Some(Output::Got { value: Some(got) }) if got == value)
        }
    };
    write
        .changes()
        .iter()
        .any(|change| change.value.is_some_and(|value| has(change.key, value)))
}

/// If `witness` reports a stale read, adds to it the write that the read missed. `culprit` is the
/// index of that read in `ops`.
pub(super) fn add(witness: &mut Witness, ops: &[CompletedOp], culprit: usize) {
    let read = &ops[culprit];
    let Some(served_at) = read.position.filter(|_| witness.kind == "stale-read") else {
        return;
    };
    let earlier = ops.iter().filter(|op| op.ended_at < read.invoked_at);
    let Some(newest) = earlier.max_by_key(|op| op.position) else {
        return;
    };
    let is_missed = |op: &&CompletedOp| {
        op.position.is_some_and(|at| at > served_at)
            && op.position <= newest.position
            && !op.changes().is_empty()
    };
    // A write that some read observed at `served_at` or earlier was not missed.
    let is_old = |write: &CompletedOp| {
        ops.iter()
            .any(|op| op.position.is_some_and(|at| at <= served_at) && has_observed(op, write))
    };
    // Prefer a write that would have changed the result, and then one that the witness already
    // shows.
    let rank = |op: &&CompletedOp| {
        (
            op.changes()
                .iter()
                .any(|change| covers(&read.ask, change.key)),
            witness.ops.contains(&op.id),
            op.position,
        )
    };
    let unacknowledged = || {
        ops.iter()
            .rfind(|op| op.end == OpEnd::Open && has_observed(newest, op) && !is_old(op))
    };
    let Some(write) = ops
        .iter()
        .filter(is_missed)
        .max_by_key(rank)
        .or_else(unacknowledged)
    else {
        witness.details.push(format!(
            "{} missed a write of unknown outcome that happened after revision {served_at}",
            read.id
        ));
        return;
    };
    let outcome = write
        .position
        .map_or("outcome unknown".to_string(), |revision| {
            format!("revision {revision}")
        });
    witness.details.push(format!(
        "{} missed {}: `{}` by {} ({outcome})",
        read.id, write.id, write.ask, write.client
    ));
    if !witness.ops.contains(&write.id) {
        witness
            .ops
            .insert(witness.ops.partition_point(|id| *id < write.id), write.id);
    }
}

#[cfg(test)]
mod tests {
    use super::super::check;
    use crate::checks::Verdict;
    use crate::ops::{ClientId, Entry, EntryKind, Op, OpId, Output, SimTime, View};

    #[test]
    fn the_witness_of_a_stale_read_has_the_write_to_its_key() {
        let put = |key: &str| {
            (
                Op::Put {
                    key: key.into(),
                    value: "v".into(),
                },
                Output::Done,
            )
        };
        let get = |key: &str, value: Option<&str>| {
            (
                Op::Get { key: key.into() },
                Output::Got {
                    value: value.map(str::to_string),
                },
            )
        };
        let delete = (
            Op::Delete { key: "none".into() },
            Output::Deleted { count: 0 },
        );
        let steps = [
            (delete, 1),
            (put("a"), 2),
            (put("b"), 3),
            (get("b", Some("v")), 3),
            (get("a", None), 1),
        ];
        let mut history = Vec::new();
        for (id, ((request, output), revision)) in (1..).zip(steps) {
            history.push(Entry {
                t: SimTime(2 * id),
                what: EntryKind::Invoke {
                    client: ClientId(1),
                    op: OpId(id),
                    ask: request,
                },
            });
            history.push(Entry {
                t: SimTime(2 * id + 1),
                what: EntryKind::Ok {
                    op: OpId(id),
                    output,
                    position: Some(revision),
                },
            });
        }
        let Verdict::Invalid(witness) = check(&View::new(&history)) else {
            panic!("the last read is stale")
        };
        assert!(
            witness.kind == "stale-read"
                && witness.ops.contains(&OpId(2))
                && witness.ops.contains(&OpId(5)),
            "{witness:#?}"
        );
    }
}
