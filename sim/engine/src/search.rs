//! Chooses the runs that look for bugs.

pub(crate) mod cache;
pub(crate) mod dry_run;
pub(crate) mod feedback;
pub mod merge;
pub mod probes;
pub mod sweep;
pub mod test_command;
