//! The crate's functions on platforms that cannot run programs.

use crate::{
    platform::PROBLEM,
    program::{
        CpuModel, Exit, OutputStream, Program, Requirement, RunOptions, SourceList,
        UnavailableCalls,
    },
};
use squall_machine::{Process, inputs::HostView};
use std::{convert::Infallible, io, process::ExitStatus};

impl Program {
    /// Returns `None`, because no program observes the host on this platform.
    pub fn host_view(&self) -> Option<Box<dyn HostView>> {
        None
    }
}

/// Returns false, because no program runs on this platform.
pub fn has_leak_sanitizer(_executable: &std::fs::File) -> bool {
    false
}

/// Returns no sources, because no program runs on this platform.
pub fn recorded_sources(_path: &std::path::Path) -> SourceList {
    SourceList::new()
}

/// Aborts the run as unsupported, because this platform cannot run programs.
pub async fn run(
    _program: Program,
    _on_output: impl FnMut(OutputStream, &str) + Send + 'static,
) -> Exit {
    Process::unsupported(PROBLEM);
    std::future::pending().await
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

/// Does nothing, because this platform has no programs.
pub fn flush_mappings() {}

/// Does nothing, since no program can run.
pub fn prepare_stalls() {}

/// Returns true, because this platform has no programs to wait for.
pub fn can_snapshot() -> bool {
    true
}

/// A frozen simulation, which this platform cannot create.
pub struct Snapshot(Infallible);

impl Snapshot {
    /// Fails, because this platform cannot clone a simulation.
    pub fn take() -> io::Result<Snapshot> {
        Err(io::Error::new(io::ErrorKind::Unsupported, PROBLEM))
    }

    /// Fails likewise.
    pub fn take_temporarily() -> io::Result<Snapshot> {
        Snapshot::take()
    }

    /// Forks this process and all programs.
    pub fn fork(&mut self) -> io::Result<Forked> {
        match self.0 {}
    }

    /// Reaps what has exited.
    pub fn reap(&self, _clones: &mut [RunningClone]) {
        match self.0 {}
    }
}

/// The side of a [`Snapshot::fork`] on which the caller continues.
pub enum Forked {
    /// The original process.
    Template(RunningClone),
    /// The new process.
    Clone,
}

/// The handle to a clone, which this platform cannot create.
pub struct RunningClone(Infallible);

impl RunningClone {
    /// Returns the clone's process id.
    pub fn id(&self) -> u32 {
        match self.0 {}
    }

    /// Waits for the clone to exit.
    pub fn wait(self) -> io::Result<ExitStatus> {
        match self.0 {}
    }
}

/// Ends this process.
pub fn exit_clone(status: i32) -> ! {
    std::process::exit(status)
}
