//! The only code that starts or clones a run.

pub(crate) mod budget;
pub(crate) mod executor;
pub(crate) mod experiment;
pub(crate) mod further_runs;
pub(crate) mod jobs;
pub(crate) mod overrides_def;
