//! The list of the jobs that worker processes can execute.

use crate::{
    cause::{ObserveJob, OutputJob, SaveCauseJob},
    error_control::ErrorControlJob,
    executor::{Handler, handler},
    experiment::{DetectJob, FindFailureJob, ResultJob},
    explain::TraceResponseJob,
    loss_control::LossJob,
    regression::survey::SurveyJob,
    replay::FilesJob,
    run::{RerunJob, TrialJob},
    shrink::{CandidateJob, SaveTracedJob},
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
