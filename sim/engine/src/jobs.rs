//! The list of the jobs that worker processes can execute.

use crate::{
    error_control::ErrorControlJob,
    executor::{Handler, handler},
    experiment::{DetectJob, FindFailureJob, ResultJob},
    explain::TraceResponseJob,
    replay::FilesJob,
    run::RerunJob,
    shrink::SaveTracedJob,
};

pub(crate) const JOBS: &[Handler] = &[
    handler::<DetectJob>(),
    handler::<ErrorControlJob>(),
    handler::<FilesJob>(),
    handler::<FindFailureJob>(),
    handler::<RerunJob>(),
    handler::<ResultJob>(),
    handler::<SaveTracedJob>(),
    handler::<TraceResponseJob>(),
];
