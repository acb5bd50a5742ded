//! Chooses the runs that look for bugs.

pub(crate) mod feedback;
pub mod merge;
pub(crate) mod probe_cache;
pub mod probes;
pub mod sweep;
pub mod test_command;
