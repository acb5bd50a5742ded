//! The rule of `liveness` for a final read that never succeeds.

use super::{FINAL_READ_FAILED, REJECTIONS};
use crate::{Verdict, Witness, stored::hosts_in};
use squall_history::{Access, CompletedOp, EntryKind, Event, EventKind, View};

/// The event recorded after a failed final read if nothing has disturbed the service or its network.
pub const FAULT_FREE: Event = Event::custom(&EventKind {
    name: "fault-free",
    subject: None,
    about: "no fault preceded the final read that failed",
});

/// Returns a violation if data is unreadable without any fault, and `unknown` for another failed read.
pub(crate) fn check_final_reads(view: &View<'_>) -> Verdict {
    let (mut last, mut verdict) = (None, Verdict::Valid);
    // Once a read has used up the time, each further one gets a single attempt until one succeeds.
    let (mut is_retried, mut suspects) = (true, Vec::new());
    for (_, entry) in view.entries() {
        match &entry.what {
            EntryKind::Ok { .. } => is_retried = true,
            EntryKind::Fail { op, code, why } => last = Some((*op, why, &**code)),
            EntryKind::Info { op, why } => last = Some((*op, why, "")),
            EntryKind::Event { event, .. } if *event == FINAL_READ_FAILED => {
                if verdict == Verdict::Valid {
                    let attempt =
                        last.map_or(String::new(), |(op, why, _)| format!(" ({op}: {why})"));
                    verdict = Verdict::Unknown(format!("a final read never succeeded{attempt}"));
                }
                suspects.extend(last.filter(|it| is_retried && !REJECTIONS.contains(&it.2)));
                is_retried = false;
            }
            EntryKind::Event { event, .. } if *event == FAULT_FREE => {
                for (id, why, _) in suspects.drain(..) {
                    let read = view.ops().iter().find(|op| op.id == id);
                    if let Some(read) = read.filter(|it| should_succeed(it, view.ops())) {
                        let text = format!(
                            "the final `{}` never succeeded, although the run had no fault ({id}: {why})",
                            read.ask
                        );
                        let witness = Witness::new("unreadable", entry.t, vec![id], text);
                        return witness.with_hosts(hosts_in(why)).into();
                    }
                }
            }
            _ => {}
        }
    }
    verdict
}

fn accesses(op: &CompletedOp) -> impl Iterator<Item = Access<&str>> {
    let keys = op.ask.named_keys().into_iter();
    keys.flat_map(|key| op.ask.accesses_to(key, op.output()))
}

/// Returns whether `ops` show that the service has the keys of `read`, and that the client understands
/// such a response.
fn should_succeed(read: &CompletedOp, ops: &[CompletedOp]) -> bool {
    let served = || ops.iter().filter(|op| op.output().is_some());
    let similar = || served().filter(|op| op.ask.verb() == read.ask.verb());
    let is_data = |it: Access<&str>| match it {
        Access::Members(all) => !all.is_empty(),
        other => matches!(other, Access::Read(Some(_)) | Access::Count(1..)),
    };
    let is_known = |key: &&str| served().any(|op| op.ask.named_keys().contains(key));
    let keys = read.ask.named_keys();
    // A dequeue may block by design once its queue is empty.
    if read.ask.may_write() {
        false
    } else if keys.is_empty() || similar().flat_map(accesses).next().is_none() {
        served().any(|op| op.ask == read.ask)
    } else {
        // Any key may be absent: deleted, evicted, or named only by a rejected write.
        let has_read = |data| similar().flat_map(accesses).any(|it| is_data(it) == data);
        has_read(true) && has_read(false) && keys.iter().all(is_known)
    }
}
