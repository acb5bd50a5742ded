//! Distinguishes a runner that a test has started from one whose exit code a script has dropped.
//!
//! Both print a failure, then passing results, and exit with 0. The exit code covers that failure only
//! if the program itself is the runner that printed the last results, and was running at the failure.

use crate::output::test_results::Report;
use squall_history::{Incident, IncidentKind};
use squall_supervisor::ProcessEvent;
use std::collections::BTreeSet;

const DOUBT: &str = "a runner reported a failure, later results passed, and the program exited \
    with 0. If a script drops that runner's exit code, pass the code on, as `set -e` does. If a test \
    starts that runner on purpose, hide its output, or run the outer runner directly";

const UNFINISHED: &str = "a runner stopped in the middle of its tests, but the program exited with \
    0. Either a test ends its process, or a script drops the exit code: use `set -e` and `set -o pipefail`";

#[derive(Default)]
pub(crate) struct Nesting {
    /// The id of the program's first process, while that is the one that prints.
    printing_first: Option<u32>,
    /// The processes that have executed a program since a failure.
    replaced: BTreeSet<u32>,
    /// The last value of [`Report::passes`].
    passes: usize,
    /// True if the first process printed the last passing results, and has not been replaced.
    is_runner: bool,
    /// The last value of [`Report::ends_with_failed_totals`].
    is_failing: bool,
    /// True if the first process has printed a failure, as a script does that relays captured output.
    has_relayed: bool,
}

impl Nesting {
    pub(crate) fn observe(&mut self, pid: u32, event: ProcessEvent<'_>, report: &Report) {
        match event {
            ProcessEvent::Prints { is_first } => self.printing_first = is_first.then_some(pid),
            ProcessEvent::Executed { .. }
                if report.ends_with_failure() || report.has_superseded_failure() =>
            {
                self.replaced.insert(pid);
            }
            _ => {}
        }
    }

    /// Must be called after `report` has read a line.
    pub(crate) fn follow(&mut self, report: &Report) {
        let was_failing = std::mem::replace(&mut self.is_failing, report.ends_with_failed_totals());
        self.has_relayed |= self.is_failing && !was_failing && self.printing_first.is_some();
        if std::mem::replace(&mut self.passes, report.passes()) != report.passes() {
            self.is_runner = (self.printing_first).is_some_and(|it| !self.replaced.contains(&it));
        }
    }

    /// Returns an incident if an exit with 0 may hide the failure of a runner. `is_known_runner` is
    /// true if the system file states that the program is one.
    pub(crate) fn doubt(&self, report: &Report, is_known_runner: bool) -> Option<Incident> {
        let message = if self.is_runner && is_known_runner {
            return None;
        } else if report.has_superseded_failure() && (!self.is_runner || self.has_relayed) {
            DOUBT
        } else {
            report.has_unfinished_runner().then_some(UNFINISHED)?
        };
        Some(Incident::new(
            IncidentKind::Unfinished,
            message.to_string(),
            vec![],
        ))
    }
}
