//! The list of the jobs that worker processes can execute.

use crate::{
    executor::{Handler, handler},
    explain::TraceResponseJob,
    regression::AttemptJob,
    replay::FilesJob,
    run::RerunJob,
    shrink::SaveTracedJob,
    violation::{CandidateJob, FindFailureJob, VariantJob},
};

pub(crate) const JOBS: &[Handler] = &[
    handler::<AttemptJob>(),
    handler::<CandidateJob>(),
    handler::<FilesJob>(),
    handler::<FindFailureJob>(),
    handler::<RerunJob>(),
    handler::<SaveTracedJob>(),
    handler::<TraceResponseJob>(),
    handler::<VariantJob>(),
];
