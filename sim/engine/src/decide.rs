//! The reruns that set the verdict on a run.

pub(crate) mod error_control;
pub(crate) mod exam_events;
pub(crate) mod failed_tests;
mod fault_periods;
pub(crate) mod follow_up;
pub(crate) mod loss_control;
pub(crate) mod requests;
pub(crate) mod slow_responses;
pub(crate) mod undisturbed;
