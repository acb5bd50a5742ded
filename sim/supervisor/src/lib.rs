//! Runs an unmodified Linux x86-64 program as a process of Squall's simulated machine.

mod fingerprint;
mod program;
mod unavailable;

pub use fingerprint::fingerprint;
pub use program::{CpuModel, DATA_DIR, Exit, INSTALL_DIR, OutputStream, Program, Requirement};
pub use unavailable::{check_requirements, cpu_profile, run};
