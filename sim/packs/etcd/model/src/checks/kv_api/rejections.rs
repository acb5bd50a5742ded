//! Checks that the server rejects only requests that it must reject, and for the right reason.
//!
//! A rejection reports no revision, so it is valid if it is right at any revision that the store
//! may have had between the request and the response.

use super::{
    Checked,
    context::{Call, Context},
    timeline::{State, Timeline},
    violation,
};
use crate::ops::kv::{KvRequest, REQUEST_BYTES_MAX, Rejection};

/// An upper bound for the part of a request's encoding that is not a value.
const ENCODING_BYTES_MAX: usize = 64 << 10;

pub(super) fn check(context: &Context<'_>, timeline: &Timeline) -> Checked {
    for call in &context.calls {
        let Some(status) = call.rejected_with else {
            continue;
        };
        let defects = call.request.defects();
        let reason = Rejection::from_status(status);
        let is_right = match reason {
            None => false,
            Some(Rejection::TooLarge) => {
                call.request.value_bytes() + call.request.operand_bytes() + ENCODING_BYTES_MAX
                    > REQUEST_BYTES_MAX
            }
            Some(reason) if !defects.is_empty() => defects.contains(&reason),
            Some(reason) => was_possible(context, timeline, call, reason),
        };
        if !is_right {
            let problem = match defects.first() {
                Some(defect) => format!(
                    "was rejected with `{status}`, expected `{}`",
                    defect.status()
                ),
                None => format!(
                    "was rejected with `{status}`, which was not true at any time while it ran"
                ),
            };
            return Err(violation("wrongly-rejected", call.op, &[], &problem));
        }
    }
    Ok(())
}

fn was_possible(
    context: &Context<'_>,
    timeline: &Timeline,
    call: &Call<'_>,
    reason: Rejection,
) -> bool {
    let Some(last) = context.revision_after(call.op) else {
        return true;
    };
    let floor = context
        .revision_before(call.op)
        .filter(|_| !call.request.is_serializable());
    let first = floor.map_or(1, |(revision, _)| revision);
    let attempt = Attempt {
        context,
        timeline,
        call,
        reason,
    };
    let mut revisions = std::iter::once(first).chain(timeline.changes_between(first, last));
    revisions.any(|revision| attempt.may_fail(call.request, revision))
}

/// A rejected request.
struct Attempt<'a> {
    context: &'a Context<'a>,
    timeline: &'a Timeline,
    call: &'a Call<'a>,
    reason: Rejection,
}

impl Attempt<'_> {
    /// Returns whether `step` can cause the rejection if the store is at revision `now`.
    fn may_fail(&self, step: &KvRequest, now: i64) -> bool {
        match (step, self.reason) {
            (KvRequest::Txn(txn), _) => {
                let holds = self.timeline.all_hold(&txn.compare, now);
                let branches = [true, false]
                    .into_iter()
                    .filter(|taken| holds != Some(!taken));
                branches
                    .flat_map(|taken| txn.branch(taken))
                    .any(|step| self.may_fail(step, now))
            }
            (KvRequest::Put(put), Rejection::KeyNotFound) => {
                (put.ignore_value || put.ignore_lease)
                    && !matches!(self.timeline.get(&put.key, now), State::Present(_))
            }
            (KvRequest::Put(put), Rejection::LeaseNotFound) => {
                self.context.lease_may_be_gone(put.lease, self.call.op)
            }
            (KvRequest::Range(range), Rejection::FutureRevision) => range.revision > now,
            (KvRequest::Compact { revision, .. }, Rejection::FutureRevision) => *revision > now,
            (KvRequest::Range(range), Rejection::Compacted) => {
                range.revision > 0 && self.may_be_compacted(range.revision)
            }
            (KvRequest::Compact { revision, .. }, Rejection::Compacted) => {
                self.may_be_compacted(revision - 1)
            }
            _ => false,
        }
    }

    /// Returns whether `revision` may have been compacted. A server can compact by itself, so this
    /// is known only if nodes report their compactions.
    fn may_be_compacted(&self, revision: i64) -> bool {
        let reported = self
            .context
            .reported_compactions
            .before(self.call.op.ended_at);
        reported.is_none_or(|(floor, ())| revision < floor)
    }
}
