//! Notices a violation while the run is in progress, after which no wait can change its verdict.

use crate::{context::RunContext, record::review::Failure};
use squall_history::{Entry, EntryKind, Notice, Observation, Party};
use squall_judge::{NEVER, NO_PANIC, broken_expectations, program_findings};
use std::time::Duration;

/// The interval at which a wait looks for a violation.
pub(crate) const REVIEW: Duration = Duration::from_millis(100);

fn is_sign(entry: &Entry) -> bool {
    match &entry.what {
        EntryKind::Node { saw, .. } => matches!(
            saw,
            Observation::Panicked { .. } | Observation::Refused { .. }
        ),
        what => matches!(
            what.notice(),
            Some(Notice::Incident { .. } | Notice::Step(_))
        ),
    }
}

/// Returns the violation that the run has so far. A plan that expects one counts only that.
pub(crate) fn failure(context: &RunContext) -> Option<Failure> {
    let plan = &context.plan;
    let counts = |checker: &str| {
        plan.expect
            .checker()
            .is_none_or(|expected| expected == checker)
            && (plan.checkers.is_empty() || plan.checkers.iter().any(|name| name == checker))
    };
    let mut review = context.review.lock().expect("this mutex is never poisoned");
    context.recorder.inspect(|history| {
        let read = std::mem::replace(&mut review.read, history.len());
        if review.found.is_some() || !history[read..].iter().any(is_sign) {
            return;
        }
        // Further runs may excuse the failure of a command.
        let is_of_node =
            |finding: squall_judge::Finding| matches!(finding.host, Some(Party::Node(_)));
        if counts(NEVER) && !broken_expectations(history).is_empty() {
            review.found = Some(Failure::OfScenario);
        } else if counts(NO_PANIC) && program_findings(history).into_iter().any(is_of_node) {
            review.found = Some(Failure::OfNode);
        }
    });
    review.found
}

/// Waits until the run has a [`failure`].
pub(crate) async fn until_failed(context: &RunContext) {
    loop {
        context.sleep(REVIEW).await;
        if failure(context).is_some() {
            return;
        }
    }
}

/// Returns whether a [`failure`] may end the waits for the service. A command would take that for a
/// failure of its own, and a regression or a rerun may be waiting for the outage that follows.
pub(crate) fn may_give_up(context: &RunContext) -> bool {
    let plan = &context.plan;
    let is_rerun = plan.loss_run().is_some() || plan.errors_to_measure().is_some();
    !is_rerun && plan.regression.is_none() && plan.command_host().is_none()
}
