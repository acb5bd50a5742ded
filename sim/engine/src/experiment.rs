//! Runs a plan, changed in one way, under many timings.
