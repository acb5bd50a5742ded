//! The crate's functions on platforms that cannot run programs.

use crate::program::{
    CpuModel, Exit, OutputStream, Program, Requirement, RunOptions, UnavailableCalls,
};
use squall_machine::Process;
use tokio::sync::mpsc::UnboundedReceiver;

const PROBLEM: &str = "unmodified binaries run only on Linux on x86-64: use such a computer, or \
                       a virtual machine";

/// Aborts the run as unsupported, because this platform cannot run programs.
pub async fn run(
    _program: Program,
    _on_output: impl FnMut(OutputStream, &str) + Send + 'static,
) -> Exit {
    Process::unsupported(PROBLEM);
    std::future::pending().await
}

/// Aborts the run as unsupported, because this platform cannot run programs.
pub async fn run_with_input(
    program: Program,
    _input: UnboundedReceiver<Vec<u8>>,
    on_output: impl FnMut(OutputStream, &str) + Send + 'static,
) -> Exit {
    run(program, on_output).await
}

/// Aborts the run as unsupported, because this platform cannot run programs.
pub async fn run_counting(
    program: Program,
    _unavailable: UnavailableCalls,
    on_output: impl FnMut(OutputStream, &str) + Send + 'static,
) -> Exit {
    run(program, on_output).await
}

/// Aborts the run as unsupported, because this platform cannot run programs.
pub async fn run_with(
    program: Program,
    _options: RunOptions,
    on_output: impl FnMut(OutputStream, &str) + Send + 'static,
) -> Exit {
    run(program, on_output).await
}

/// Reports that this platform cannot run programs.
pub fn check_requirements() -> Vec<Requirement> {
    vec![Requirement {
        name: "platform",
        is_essential: true,
        problem: Some(PROBLEM.to_string()),
    }]
}

/// Returns the name of this platform's architecture.
pub fn cpu_profile(_model: CpuModel) -> String {
    std::env::consts::ARCH.to_string()
}
