//! Regressions and known failures.

pub mod keep;
pub mod known;
pub mod regression;
pub mod verify;
