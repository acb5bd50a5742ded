//! Deterministic chaos testing for distributed systems.

pub use squall_commands::{Exit, main};
