//! Makes all further runs that the verdict on a run needs.

use super::pairs::{self, TrialJob};
use crate::{
    Error, Systems,
    decide::{
        error_control::{self, ErrorControlJob},
        loss_control::{self, LossJob},
    },
    lab::{executor::Job, further_runs::malformed},
};
use squall_history::IncidentKind;
use squall_judge::internal::LOST_TOLERANCE;
use squall_run::{Overrides, Run};
use squall_scenario::Plan;

/// Adds the results of the further runs to the history of `run`, and their CPU time to its own. This
/// must precede every check of a run. If only one `kind` of violation matters, the runs that concern
/// only other kinds are left out.
pub(crate) fn follow_up(
    plan: &Plan,
    overrides: Overrides,
    kind: Option<&str>,
    run: &mut Run,
    systems: &Systems,
) -> Result<(), Error> {
    let matters = |name: &str| kind.is_none_or(|kind| kind == name);
    error_control::decide(plan, run, systems)?;
    if matters(LOST_TOLERANCE) {
        loss_control::decide(plan, overrides, run, systems)?;
    }
    if matters(IncidentKind::FailedCommand.name()) {
        pairs::decide(plan, overrides, run, systems)?;
    }
    Ok(())
}

/// Executes the request of a [`Launcher`](crate::lab::further_runs::Launcher), and returns the response.
pub fn serve(request: &str, systems: &Systems) -> Result<String, Error> {
    fn execute<J: Job>(job: &str, plan: &Plan, systems: &Systems) -> Result<String, Error> {
        let job: J = serde_json::from_str(job).map_err(malformed)?;
        serde_json::to_string(&job.execute(plan, systems)?).map_err(malformed)
    }
    let (name, job, plan): (String, String, String) =
        serde_json::from_str(request).map_err(malformed)?;
    let plan = systems.parse_plan(&plan)?;
    match name.as_str() {
        ErrorControlJob::NAME => execute::<ErrorControlJob>(&job, &plan, systems),
        LossJob::NAME => execute::<LossJob>(&job, &plan, systems),
        TrialJob::NAME => execute::<TrialJob>(&job, &plan, systems),
        _ => Err(Error::harness(format!("unknown job `{name}`"))),
    }
}
