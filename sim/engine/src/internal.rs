//! Items for Squall's own crates. They are not part of the API, and may change in any release.

pub mod executor;
pub mod experiment;
pub mod further_runs;
pub mod project;

pub use crate::{diagnose::cause::assumption, inputs::key_problem, stamp::Stamp};
