//! Records the history of a run, and all else that is observed of it.

pub(crate) mod admin_outcomes;
pub(crate) mod assertions;
pub(crate) mod audit;
pub(crate) mod binary_recorder;
pub(crate) mod call_log;
pub(crate) mod call_survey;
pub(crate) mod capture;
pub(crate) mod delivery_tap;
pub(crate) mod disk_survey;
pub(crate) mod divergence;
pub(crate) mod error_lines;
pub(crate) mod events;
pub(crate) mod history_sink;
pub(crate) mod invariants;
pub(crate) mod io_tracker;
pub(crate) mod link_survey;
pub(crate) mod node_output;
pub(crate) mod output_survey;
pub(crate) mod recorder;
pub(crate) mod setup_recorder;
pub(crate) mod skipped_tests;
pub(crate) mod tee;
pub(crate) mod test_observations;
pub(crate) mod time_limits;
pub(crate) mod trace;
pub(crate) mod watched;
