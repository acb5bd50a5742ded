//! The list of the jobs that worker processes can execute.

use crate::{
    decide::{error_control::ErrorControlJob, loss_control::LossJob},
    diagnose::{
        cause::{ObserveJob, OutputJob, SaveCauseJob},
        explain::TraceResponseJob,
        shrink::{CandidateJob, SaveTracedJob},
    },
    guard::regression::survey::SurveyJob,
    lab::{
        executor::{Handler, handler},
        experiment::{DetectJob, FindFailureJob, ResultJob},
    },
    replay::FilesJob,
    run::{RerunJob, TrialJob},
};

pub(crate) const JOBS: &[Handler] = &[
    handler::<CandidateJob>(),
    handler::<DetectJob>(),
    handler::<ErrorControlJob>(),
    handler::<FilesJob>(),
    handler::<FindFailureJob>(),
    handler::<LossJob>(),
    handler::<ObserveJob>(),
    handler::<OutputJob>(),
    handler::<RerunJob>(),
    handler::<ResultJob>(),
    handler::<SaveCauseJob>(),
    handler::<SaveTracedJob>(),
    handler::<SurveyJob>(),
    handler::<TraceResponseJob>(),
    handler::<TrialJob>(),
];
