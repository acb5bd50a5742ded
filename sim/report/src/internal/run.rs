//! The description of one run.
