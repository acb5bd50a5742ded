//! Checks the stored histories of earlier releases, which ended a wait early if the nodes stayed busy.

use crate::Verdict;
use squall_history::{EntryKind, Event, EventKind, LossStep, Notice, SimTime, View};

/// The event with which a service lost the rest of its time to recover.
pub(crate) const BUSY_WITHOUT_PROGRESS: Event = Event::custom(&EventKind {
    name: "busy-without-progress",
    subject: None,
    about: "the nodes stayed far busier than when they served their clients, but did not recover",
});

/// The event with which busy nodes ended the wait for a stable leader.
const LEADERSHIP_UNDECIDED: Event = Event::custom(&EventKind {
    name: "leadership-undecided",
    subject: None,
    about: "the nodes stayed busy, so the run did not wait for leadership to settle",
});

/// Returns the time at which busy nodes first ended a wait.
fn first_early_end(view: &View<'_>) -> Option<SimTime> {
    let is_early_end = |what: &EntryKind| match what {
        EntryKind::Event { event, .. } => {
            [BUSY_WITHOUT_PROGRESS, LEADERSHIP_UNDECIDED].contains(event)
        }
        EntryKind::Notice(_) => matches!(
            what.notice(),
            Some(Notice::Loss {
                step: LossStep::Livelocked(_),
                ..
            })
        ),
        _ => false,
    };
    view.entries()
        .find_map(|(_, entry)| is_early_end(&entry.what).then_some(entry.t))
}

/// Replaces `verdict` with `unknown` if a wait ended early, unless a violation precedes that.
pub(crate) fn doubt_early_end(view: &View<'_>, verdict: Verdict) -> Verdict {
    match (first_early_end(view), &verdict) {
        (None, _) => verdict,
        (Some(end), Verdict::Invalid(witness)) if witness.at < end => verdict,
        (Some(end), _) => Verdict::Unknown(format!(
            "the run stopped waiting for busy nodes at {end}, before its deadline. Run its plan again"
        )),
    }
}
