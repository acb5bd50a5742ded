//! Measures the level of errors without faults, for a run whose errors outlasted its recovery.

use crate::{Error, Systems, executor::Job};
use serde::{Deserialize, Serialize};
use squall_history::{
    Entry,
    internal::{ErrorLevel, Notice},
};
use squall_run::{Branch, Run};
use squall_scenario::Plan;
use std::time::Duration;

/// A rerun without faults that repeats the requests of this level. It returns its own level, unless
/// it did not get that far, and its CPU time.
#[derive(Serialize, Deserialize)]
pub(crate) struct ErrorControlJob(ErrorLevel);

impl Job for ErrorControlJob {
    const NAME: &'static str = "error-control";
    type Output = (Option<ErrorLevel>, Duration);

    fn execute(self, plan: &Plan, systems: &Systems) -> Result<Self::Output, Error> {
        let control = plan.clone().into_scenario().into_control(self.0);
        let plan = Plan::try_from(control).expect("a plan without its faults is a plan");
        let pack = systems.get(&plan.system)?;
        let run = match systems.clones().run(Branch::new(plan.clone()), &pack) {
            Some((run, _)) => run,
            None => squall_run::run(&plan, pack)?,
        };
        Ok((level_of(&run.history), run.cpu))
    }
}

fn level_of(history: &[Entry]) -> Option<ErrorLevel> {
    let mut notices = history.iter().filter_map(|entry| Notice::of(&entry.what));
    notices.find_map(|notice| match notice {
        Notice::Errors(level) => Some(level),
        _ => None,
    })
}

/// Returns the level without faults if `run` needs it, and the CPU time that the rerun took. If the
/// rerun cannot finish, the checker has only the start of `run` to compare with.
pub(crate) fn decide(
    plan: &Plan,
    run: &Run,
    systems: &Systems,
) -> Result<(Vec<Notice>, Duration), Error> {
    let Some(level) = level_of(&run.history) else {
        return Ok(Default::default());
    };
    let job = ErrorControlJob(level);
    let result = match systems.get(&plan.system)?.may_share_process() {
        true => job.execute(plan, systems),
        false => job.run(plan, systems),
    };
    match result {
        Ok((level, cpu)) => Ok((Vec::from_iter(level.map(Notice::Errors)), cpu)),
        Err(Error::Interrupted) => Err(Error::Interrupted),
        Err(_) => Ok(Default::default()),
    }
}
