//! Requires the runs of a regression to test the invariant that found its bug. Otherwise a reworded
//! log line would pass for a fix.

use squall_history::{Event, claims::INVARIANT};
use squall_report::RunResult;
use squall_scenario::Regression;

/// Returns the reason why `runs` prove nothing, if an invariant found the bug and none has tested it.
pub(super) fn why_untested(regression: &Regression, runs: &[RunResult]) -> Option<String> {
    if regression.violation.as_deref() != Some("no-panic/invariant") || runs.is_empty() {
        return None;
    }
    let name = regression.cause.as_deref().unwrap_or("?");
    let claim = format!("{INVARIANT}{name}");
    // A run in which no node restarted cannot make up for those that compared nothing across a restart.
    let has_restart = |run: &RunResult| run.events.contains_key(Event::NodeRestarted.name());
    let needs_restart = runs.iter().any(has_restart);
    let is_test = |run: &RunResult| run.has_tested(&claim) && has_restart(run) == needs_restart;
    (!runs.iter().any(is_test)).then(|| {
        format!(
            "the invariant `{name}` that found this bug was not tested. Check that its pattern still \
             matches, or put its new name in `regression.cause`"
        )
    })
}
