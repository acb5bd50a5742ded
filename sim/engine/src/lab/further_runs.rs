//! Starts the further runs that the verdict on a run needs, and adds their results to its history.

use crate::{
    Error, Systems,
    lab::{executor::Job, work},
};
use squall_history::{Entry, EntryKind, Notice, assertion_summary};
use squall_run::Run;
use squall_scenario::Plan;
use std::sync::OnceLock;

/// A function that has a new process serve a request, and returns the response.
pub type Launcher = Box<dyn Fn(String) -> Result<String, String> + Send + Sync>;

static LAUNCHER: OnceLock<Launcher> = OnceLock::new();

/// Sets the way to start further runs in a program that cannot act as a worker, such as a test.
pub fn launch_with(launcher: Launcher) {
    _ = LAUNCHER.set(launcher);
}

pub(crate) fn malformed(error: serde_json::Error) -> Error {
    Error::harness(error.to_string())
}

/// Executes `job` in this process if the system allows that, and otherwise in a new one. The request
/// of a [`Launcher`] is a JSON array of the job's name, the job in JSON and the plan in YAML.
/// The response is one of the output and the work.
pub(crate) fn launch<J: Job>(job: J, plan: &Plan, systems: &Systems) -> Result<J::Output, Error> {
    if systems.get(&plan.system)?.may_share_process() {
        return job.execute(plan, systems);
    }
    let Some(launcher) = LAUNCHER.get() else {
        return job.run(plan, systems);
    };
    let job = serde_json::to_string(&job).map_err(malformed)?;
    let request = serde_json::to_string(&(J::NAME, job, plan.to_yaml_text())).map_err(malformed)?;
    let response = launcher(request).map_err(Error::harness)?;
    let (output, spent) = serde_json::from_str(&response).map_err(malformed)?;
    work::charge(spent);
    Ok(output)
}

/// Adds `notices` to the history of a finished run. The summary of the assertions and the end of the
/// run remain its last entries.
pub(crate) fn append(run: &mut Run, notices: Vec<Notice>) {
    let tail = 1 + usize::from(assertion_summary(&run.history).is_some());
    let index = run.history.len().saturating_sub(tail);
    if let Some(t) = run.history.get(index).map(|entry| entry.t) {
        let entries = notices.into_iter().map(EntryKind::from);
        run.history
            .splice(index..index, entries.map(|what| Entry { t, what }));
    }
}
