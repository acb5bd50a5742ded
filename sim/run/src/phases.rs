//! The phases of a run, from its setup to its end.

pub(crate) mod attempts;
pub(crate) mod commands;
pub(crate) mod director;
mod failing_requests;
pub(crate) mod forbidden_events;
pub(crate) mod no_workload;
pub(crate) mod setup;
pub(crate) mod simulation;
pub(crate) mod test_program;
pub(crate) mod warm_up;
pub(crate) mod work_limit;
