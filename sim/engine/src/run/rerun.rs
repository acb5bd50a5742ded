//! Runs a plan again, using a worker process if the system under test cannot run repeatedly in one
//! process.

use super::{
    monitor::StopAt,
    single::{CheckedRun, run_until},
};
use crate::{Error, Systems, history, isolate::Job};
use serde::{Deserialize, Serialize};
use squall_history::History;
use squall_scenario::Plan;

/// A job that runs a plan again and returns the run's digest and encoded history.
#[derive(Serialize, Deserialize)]
pub(crate) struct RerunJob {
    fail_fast: bool,
    /// The digest that the run is expected to have. If it matches, the job returns `None` instead
    /// of the history.
    expected_digest: Option<String>,
}

impl Job for RerunJob {
    const NAME: &'static str = "rerun";
    type Output = Option<(String, String)>;

    fn execute(self, plan: &Plan, systems: &Systems) -> Result<Self::Output, Error> {
        let stop_at = self.fail_fast.then(|| StopAt::first_violation(plan));
        let run = run_until(plan, stop_at, systems)?.run;
        let differs = self.expected_digest.as_ref() != Some(&run.digest);
        Ok(differs.then(|| (run.digest, history::encode(&run.history))))
    }
}

/// Runs a plan and returns its history. Uses a worker process if the system under test cannot run
/// repeatedly in one process.
pub fn isolated_history(plan: &Plan, systems: &Systems) -> Result<History, Error> {
    let job = RerunJob {
        fail_fast: false,
        expected_digest: None,
    };
    let (_, lines) = job.run(plan, systems)?.unwrap_or_default();
    history::decode(&lines, &*systems.get(&plan.system)?)
}

/// Runs the plan again, and fails with [`Error::NonDeterminism`] if the history differs from that
/// of `first`. Set `fail_fast` if `first` was run with [`StopAt::first_violation`].
pub fn recheck(
    plan: &Plan,
    first: &CheckedRun,
    fail_fast: bool,
    systems: &Systems,
) -> Result<(), Error> {
    let job = RerunJob {
        fail_fast,
        expected_digest: Some(first.run.digest.clone()),
    };
    let Some((digest, lines)) = job.run(plan, systems)? else {
        return Ok(());
    };
    let difference = history::decode(&lines, &*first.pack)
        .ok()
        .and_then(|second| history::first_difference(&first.run.history, &second))
        .unwrap_or_default();
    let seed = plan.seed.as_deref().unwrap_or_default();
    Err(Error::NonDeterminism(format!(
        "seed {seed}: the same plan gave two runs that differ (digests {} and {digest}); \
         {difference}",
        first.run.digest
    )))
}
