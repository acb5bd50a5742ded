//! Runs a test program as a node.

pub(crate) mod test_environment;
pub(crate) mod test_nesting;
pub(crate) mod test_program;
pub(crate) mod test_selection;
pub(crate) mod test_threads;
