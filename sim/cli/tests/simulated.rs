//! Whole runs, inside of the test.
//! One program: each further one would be linked with all of Squall again.

mod backoff;
mod determinism;
mod fail_fast;
mod faults;
mod harness_honesty;
mod reference;
mod support;
