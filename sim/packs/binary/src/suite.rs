//! Runs a test program as a node.

pub(crate) mod test_environment;
mod test_leaks;
pub(crate) mod test_nesting;
pub(crate) mod test_program;
pub(crate) mod test_selection;
pub(crate) mod test_threads;
