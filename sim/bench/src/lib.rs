//! The measurements behind `squall bench`. All times are CPU time, not wall-clock time.
//!
//! * [`simulator::measure`] times whole simulated runs.
//! * [`instructions::compare`] counts their instructions with valgrind.
//! * [`checker::measure_all`] times the linearizability checker.
//! * [`differential::run`] tests that its algorithms agree.

pub mod checker;
pub mod differential;
pub mod instructions;
pub mod simulator;
mod statistics;

pub use statistics::Spread;
