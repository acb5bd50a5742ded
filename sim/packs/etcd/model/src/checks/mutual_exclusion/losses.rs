//! Detects lost writes under a lock, and entries that disappear from a lock's wait queue although
//! their client did not release them.

use super::queue::violation;
use crate::{
    checks::Witness,
    ops::{
        CompletedOp, EntryKind, LeaseId, LeaseOp, LeaseOutput, Op, OpEnd, Output, View,
        WaitQueueOp, WaitQueueOutput, work_key,
    },
};
use squall_collections::Lookup;

/// Finds a lost write to a key that a lock protects. A write is lost if the final read of the key
/// returns neither the last acknowledged value nor a value that may have been written after it.
pub(super) fn lost_work(view: &View<'_>, ops: &[CompletedOp]) -> Option<Witness> {
    let (finals_at, _) = view
        .entries()
        .find(|(_, e)| e.what == EntryKind::FinalReads)?;
    let mut works: Lookup<String, Vec<(&CompletedOp, &str)>> = Lookup::default();
    for op in ops {
        let Op::Line(WaitQueueOp::Work { name, value, .. }) = &op.ask else {
            continue;
        };
        if !matches!(
            op.end,
            OpEnd::Fail(_) | OpEnd::Ok(_, Output::Line(WaitQueueOutput::Worked { yes: false }))
        ) {
            works.entry(work_key(name)).or_default().push((op, value));
        }
    }
    for read in ops.iter().filter(|op| op.invoked_at > finals_at) {
        let (Op::Get { key }, OpEnd::Ok(at, Output::Got { value })) = (&read.ask, &read.end) else {
            continue;
        };
        let Some(works) = works.get(key) else {
            continue;
        };
        let Some((last, what)) = works
            .iter()
            .filter(|(op, _)| op.position.is_some())
            .max_by_key(|(op, _)| op.position)
        else {
            continue;
        };
        let may_be_later = |(op, written): &(&CompletedOp, &str)| {
            Some(*written) == value.as_deref()
                && op.position.is_none_or(|r| Some(r) >= last.position)
        };
        if !works.iter().any(may_be_later) {
            let found = value.as_deref().unwrap_or("(absent)");
            let revision = last.position.unwrap_or(0);
            let text = format!(
                "lost write: the final read of {key} returned {found}, but the last \
                 acknowledged write ({}) set it to {what} at revision {revision}",
                last.id
            );
            return violation("lost-holder-write", *at, &[last.id, read.id], text);
        }
    }
    None
}

/// Finds a fenced write (one that requires its client to still hold the lock) that was rejected
/// although the client's lease was alive and the client had not released the lock.
pub(super) fn lost_ticket(ops: &[CompletedOp]) -> Option<Witness> {
    let mut alive: Lookup<LeaseId, &CompletedOp> = Lookup::default();
    // Tickets that may legitimately be gone: those with a release request, and those with an
    // unsuccessful acquire, after which the server may remove the entry.
    let mut doubtful: Lookup<(&str, LeaseId), usize> = Lookup::default();
    for op in ops {
        match (&op.ask, op.output()) {
            (
                Op::Lease(LeaseOp::KeepAlive { lease }),
                Some(Output::Lease(LeaseOutput::Renewed { ttl })),
            ) if *ttl > 0 => _ = alive.insert(*lease, op),
            (
                Op::Lease(LeaseOp::TimeLeft { lease }),
                Some(Output::Lease(LeaseOutput::Left { ttl, .. })),
            ) if *ttl >= 0 => _ = alive.insert(*lease, op),
            (
                Op::Line(WaitQueueOp::Release {
                    name,
                    place: ticket,
                    ..
                }),
                _,
            ) => {
                _ = doubtful
                    .entry((name, ticket.lease))
                    .or_insert(op.invoked_at)
            }
            (Op::Line(WaitQueueOp::Acquire { name, lease, .. }), None) => {
                _ = doubtful.entry((name, *lease)).or_insert(op.invoked_at)
            }
            _ => {}
        }
    }
    ops.iter().find_map(|op| {
        let (
            Op::Line(WaitQueueOp::Work {
                name,
                place: ticket,
                fenced: true,
                ..
            }),
            OpEnd::Ok(at, Output::Line(WaitQueueOutput::Worked { yes: false })),
        ) = (&op.ask, &op.end)
        else {
            return None;
        };
        let later = alive
            .get(&ticket.lease)
            .filter(|later| later.invoked_at > op.ended_at)?;
        if ticket.token == 0
            || doubtful
                .get(&(name.as_str(), ticket.lease))
                .is_some_and(|since| *since < op.ended_at)
        {
            return None;
        }
        let text = format!(
            "{} was rejected because entry {} in the wait queue of {name} was gone. However, \
             the entry was never released, and {} later found the entry's lease alive",
            op.id, ticket.key, later.id
        );
        violation("lost-queue-entry", *at, &[op.id, later.id], text)
    })
}
