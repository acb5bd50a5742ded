//! Measures the level of errors without faults, for a run whose errors outlasted its recovery.

use crate::{
    Error, Systems,
    lab::{change::Change, executor::Job, further_runs, simulate},
};
use serde::{Deserialize, Serialize};
use squall_history::{Entry, ErrorLevel, Notice};
use squall_judge::error_level;
use squall_run::Run;
use squall_scenario::Plan;
use std::time::Duration;

/// A rerun without faults that repeats the requests of this level.
#[derive(Serialize, Deserialize)]
pub(crate) struct ErrorControlJob(ErrorLevel);

#[derive(Serialize, Deserialize)]
pub(crate) struct ErrorControlResult {
    /// The rerun's own level, unless it did not get that far.
    level: Option<ErrorLevel>,
    cpu: Duration,
}

impl Job for ErrorControlJob {
    const NAME: &'static str = "error-control";
    type Output = ErrorControlResult;

    fn execute(self, plan: &Plan, systems: &Systems) -> Result<Self::Output, Error> {
        let plan = plan.for_error_control(self.0);
        let run = simulate::unchecked(&plan, &Change::default(), systems)?;
        Ok(ErrorControlResult {
            level: error_level(&run.history).map(|(_, level)| level),
            cpu: run.cpu,
        })
    }
}

/// Adds the level without faults to the history of `run`, if it needs one. If the rerun cannot finish,
/// the checker has only the start of `run` to compare with.
pub(crate) fn decide(plan: &Plan, run: &mut Run, systems: &Systems) -> Result<(), Error> {
    let Some((index, level)) = error_level(&run.history) else {
        return Ok(());
    };
    let rerun = further_runs::launch(ErrorControlJob(level), plan, systems)?;
    run.cpu += rerun.cpu;
    if let Some(control) = rerun.level {
        let t = run.history[index].t;
        let what = Notice::Errors(control).into();
        run.history.insert(index + 1, Entry { t, what });
    }
    Ok(())
}
