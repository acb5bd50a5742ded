//! Makes all further runs that the verdict on a run needs.

use super::{error_control, exam_events, failed_tests, loss_control, requests, slow_responses};
use crate::{
    Error, Systems,
    lab::{change::Change, executor::stop, further_runs::append},
};
use squall_history::{Incident, IncidentKind, NodeId, Notice, Party};
use squall_judge::{LOST_TOLERANCE, NOT_TOLERATED};
use squall_run::{Run, has_reached_work_limit};
use squall_scenario::Plan;

/// Adds the results of the further runs to the history of `run`, and their CPU time to its own. This
/// must precede every check of a run. If only one `kind` of violation matters, the runs that concern
/// only other kinds are left out. The error of a further run keeps `run` from being valid.
pub(crate) fn follow_up(
    plan: &Plan,
    change: &Change,
    kind: Option<&str>,
    run: &mut Run,
    systems: &Systems,
) -> Result<(), Error> {
    let matters = |name: &str| kind.is_none_or(|kind| kind == name);
    // A rerun that is cut short could lead to a wrong conclusion.
    stop::ignore_requests();
    if run.stopped || has_reached_work_limit(&run.history) {
        return Ok(());
    }
    let mut results = vec![(
        "the level of errors",
        error_control::decide(plan, run, systems),
    )];
    if matters(LOST_TOLERANCE) || matters(NOT_TOLERATED) {
        results.push((
            "the loss of a node",
            loss_control::decide(plan, change, run, systems),
        ));
    }
    results.push(("a forbidden event", exam_events::decide(plan, run, systems)));
    if matters(IncidentKind::FailedCommand.name()) {
        results.push((
            "a failed command",
            failed_tests::decide(plan, change, run, systems),
        ));
    }
    if kind.is_none() && change.is_empty() {
        let result = slow_responses::decide(plan, run, systems);
        results.push(("the clients' timeout", result));
    }
    results.push(("the requests", requests::decide(plan, change, run, systems)));
    let mut reasons = Vec::new();
    for (subject, result) in results {
        match result {
            Ok(()) => {}
            Err(Error::Interrupted) => return Err(Error::Interrupted),
            Err(error) => reasons.push(format!("the rerun that tests {subject} failed: {error}")),
        }
    }
    if !reasons.is_empty() {
        let incident = Incident::new(IncidentKind::Aborted, reasons.join("; "), vec![]);
        let host = Party::Node(NodeId(1));
        append(run, vec![Notice::Incident { host, incident }]);
    }
    Ok(())
}
