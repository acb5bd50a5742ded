//! Checks whether this computer can supervise programs.

use super::{
    credentials::Credentials,
    end::End,
    sys::{faulting::can_intercept_cpuid, pages::PAGE},
    tracee::{Backing, Launch, host_limits},
};
use crate::program::Requirement;
use nix::{errno::Errno, sys::ptrace, unistd::Pid};
use std::fs::File;

const EMULATED: &str = "the `ptrace` system call is not implemented, so Squall is probably running \
    under an emulator such as QEMU or Rosetta, as in an amd64 container on Apple silicon. No \
    permission helps there: use a Linux x86-64 computer, or a virtual machine that emulates a \
    whole one";

/// Returns whether `ptrace` is missing. A kernel rejects this request with `ESRCH`, because a
/// process cannot trace itself, and a security policy with `EPERM`.
fn lacks_ptrace() -> bool {
    ptrace::getevent(Pid::this()) == Err(Errno::ENOSYS)
}

/// Starts this program as a traced child, maps a file in it and kills it. None of its code runs.
fn try_supervision() -> Result<(), End> {
    const NAME: &str = "/proc/self/exe";
    let failed = |error| End::Unsupported(format!("cannot start {NAME}: {error}"));
    let launch = Launch {
        name: NAME,
        executable: &File::open(NAME).map_err(failed)?,
        args: vec![c"squall".into()],
        ignored_signals: 0,
        env: Vec::new(),
        credentials: Credentials::default(),
        random: [0; 16],
        open_loader: &|name| File::open(name),
        will_run: false,
    };
    let (tracee, mut main) = launch.start()?;
    main.enter_vdso_call();
    let args = [
        0,
        PAGE,
        libc::PROT_READ as u64,
        libc::MAP_PRIVATE as u64,
        0,
        0,
    ];
    tracee
        .map_file(&mut main, tracee.pages.file(), Backing::Shared, false, args)
        .map(drop)
}

/// Checks everything that [`run`](crate::run) needs from this computer. No privileges are required.
pub fn check_requirements() -> Vec<Requirement> {
    let supervision = try_supervision().err().map(|end| match end {
        _ if lacks_ptrace() => EMULATED.to_string(),
        End::Unsupported(reason) | End::Stuck(reason) | End::Internal(reason) => reason,
        End::Exited(exit) => format!("a child process {exit}"),
    });
    // The supervisor places a program in memory as part of starting it.
    let addresses = supervision
        .is_some()
        .then(|| "Squall cannot choose a program's addresses until the above is fixed".to_string());
    let cpuid = (!can_intercept_cpuid()).then(|| {
        "this CPU, hypervisor or kernel cannot intercept `cpuid`, so programs see the real CPU. \
         Runs repeat only on the same CPU model, and not at all if generated code or a FIPS \
         module uses RDRAND. Use an Intel CPU, or a recent AMD CPU with Linux 6.17 or later"
            .to_string()
    });
    let requirement = |name, is_essential, problem| Requirement {
        name,
        is_essential,
        problem,
    };
    vec![
        requirement("ptrace and seccomp", true, supervision),
        requirement("fixed addresses", true, addresses),
        requirement("cpuid interception", false, cpuid),
        requirement("resource limits", false, host_limits::problem()),
    ]
}
