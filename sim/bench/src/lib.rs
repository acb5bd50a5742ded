//! The measurements behind `squall bench`. All times are CPU time, not wall-clock time.
//!
//! * [`simulator::measure`] times whole simulated runs.
//! * [`instructions::compare`] counts their instructions with valgrind.
//!
//! `cargo bench -p squall-bench --bench checker` measures the linearizability checker.

pub mod instructions;
pub mod simulator;
mod statistics;

pub use statistics::Spread;
