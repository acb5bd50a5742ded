//! The list of the jobs that other processes can execute.

use crate::{
    Error, Systems,
    decide::{
        error_control::ErrorControlJob, exam_events::ExamControlJob, loss_control::LossJob,
        requests::ResendJob, slow_responses::PatientJob,
    },
    diagnose::{
        cause::{ObserveJob, OutputJob, SaveCauseJob},
        explain::{TraceResponseJob, TraceWindowJob},
        shrink::{CandidateJob, SaveTracedJob},
    },
    guard::regression::survey::SurveyJob,
    lab::{
        executor::{Handler, Job, handler},
        experiment::{DetectJob, FindFailureJob, ResultJob},
        further_runs::malformed,
        work,
    },
    replay::FilesJob,
    run::{RerunJob, TrialJob},
};
use squall_scenario::Plan;

/// One kind of job, in the forms for both kinds of process.
struct Entry {
    name: &'static str,
    /// The form for a worker.
    handler: Handler,
    /// The form for the process of a launcher. It takes and returns JSON.
    execute: fn(&str, &Plan, &Systems) -> Result<String, Error>,
}

const JOBS: &[Entry] = &[
    entry::<CandidateJob>(),
    entry::<DetectJob>(),
    entry::<ErrorControlJob>(),
    entry::<ExamControlJob>(),
    entry::<FilesJob>(),
    entry::<FindFailureJob>(),
    entry::<LossJob>(),
    entry::<ObserveJob>(),
    entry::<OutputJob>(),
    entry::<PatientJob>(),
    entry::<RerunJob>(),
    entry::<ResendJob>(),
    entry::<ResultJob>(),
    entry::<SaveCauseJob>(),
    entry::<SaveTracedJob>(),
    entry::<SurveyJob>(),
    entry::<TraceResponseJob>(),
    entry::<TraceWindowJob>(),
    entry::<TrialJob>(),
];

const fn entry<J: Job>() -> Entry {
    Entry {
        name: J::NAME,
        handler: handler::<J>(),
        execute: |job, plan, systems| {
            let job: J = serde_json::from_str(job).map_err(malformed)?;
            let (output, spent) = work::metered(|| job.execute(plan, systems));
            serde_json::to_string(&(output?, spent)).map_err(malformed)
        },
    }
}

pub(crate) fn handlers() -> impl Iterator<Item = Handler> {
    JOBS.iter().map(|job| job.handler)
}

/// Executes the request of a [`Launcher`](crate::lab::further_runs::Launcher), and returns the response.
pub fn serve(request: &str, systems: &Systems) -> Result<String, Error> {
    let (name, job, plan): (String, String, String) =
        serde_json::from_str(request).map_err(malformed)?;
    let entry = JOBS.iter().find(|job| job.name == name);
    let entry = entry.ok_or_else(|| Error::harness(format!("unknown job `{name}`")))?;
    (entry.execute)(&job, &systems.parse_plan(&plan)?, systems)
}
