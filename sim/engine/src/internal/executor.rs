//! The limits of runs.
