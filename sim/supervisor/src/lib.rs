//! Runs an unmodified Linux x86-64 program as a process of Squall's simulated machine.
//!
//! [`run`] starts the program under `ptrace` and a seccomp filter. One of its threads runs at a
//! time, chosen from a labelled random stream. Its clocks, randomness, ids, sockets and files are
//! simulated, so the machine's faults apply to it and the same seed gives the same run. The same
//! holds for every process that it starts.
//!
//! # Example
//!
//! A minute's sleep takes no real time:
//!
//! ```
//! # if cfg!(not(all(target_os = "linux", target_arch = "x86_64"))) { return; }
//! use squall_history::NodeId;
//! use squall_machine::{Machine, MachineConfig};
//! use squall_supervisor::{Exit, Program};
//!
//! let ended = Machine::run(MachineConfig::minimal(1), |machine| async move {
//!     let mut program = Program::new("/bin/sleep");
//!     program.args = vec!["60".to_string()];
//!     let (sender, exit) = tokio::sync::oneshot::channel();
//!     machine.boot(machine.node(NodeId(1)), |_| async move {
//!         _ = sender.send(squall_supervisor::run(program, |_, _| {}).await);
//!         Ok(())
//!     });
//!     (exit.await.unwrap(), machine.now().0 / 1_000_000_000)
//! });
//! assert_eq!(ended.unwrap(), (Exit::Code(0), 60));
//! ```
//!
//! **Architecture Invariant:** a program holds no real descriptor while it runs, and only system
//! calls that affect its own memory and threads reach the kernel. It therefore cannot send a real
//! packet or change a real file. Any call that is not simulated ends the run.
//!
//! # Design
//!
//! * **The supervisor chooses every address.** A process executes a stub, and the supervisor maps
//!   the executable, the dynamic loader and the stack. `PR_SET_MM_MAP`, which needs no capability,
//!   moves the heap. Each `mmap`, `mremap` and `shmat` gets the address that a recent Linux chooses
//!   without randomization, which sanitizers expect.
//! * **`fork` is a real `clone` with `CLONE_PARENT`.** Every process is a child of the supervisor,
//!   which reaps it. Parents, `wait` and `SIGCHLD` are simulated.
//! * **`execve` starts a fresh traced process**, which takes over the caller's virtual id,
//!   descriptors and signal state. No path of the host passes through the program, and a failure
//!   leaves the caller intact.
//! * **Under a container's seccomp filter, threads stop with `PTRACE_SYSEMU`**, before all filters.
//!   That filter would otherwise fail calls such as `clone3` without a trap, and change the run.
//! * **Handlers take typed parameters.** One adapter decodes the registers, and the call log
//!   derives from the same types. Structures come from `libc` and `linux-raw-sys`. They are written
//!   field by field into zeroed bytes, so their padding repeats too.
//! * **The vDSO is replaced, not patched.** The program gets a small library that reads virtual
//!   time from a shared page. Patching would depend on the layout of the kernel's vDSO.
//! * **The supervisor's thread makes `cpuid` and `rdtsc` fault too, and shares one core with its
//!   programs.** Otherwise the kernel reprograms the CPU at every context switch, which makes a run
//!   in a virtual machine three times slower.
//! * **The default CPU has no XSAVE, and so no AVX.** `xsave` cannot be intercepted, and saves the
//!   host's registers. The x86-64-v3 model therefore reports a fixed buffer size that is large
//!   enough for AVX-512 and AMX, and has no compacted format.

#![cfg_attr(
    not(all(target_os = "linux", target_arch = "x86_64")),
    allow(dead_code, reason = "only the `linux` module uses some shared items")
)]

mod blame;
mod command;
mod container;
mod fingerprint;
pub mod host;
mod layout;
#[cfg(all(target_os = "linux", target_arch = "x86_64"))]
mod linux;
#[cfg(all(target_os = "linux", target_arch = "x86_64"))]
mod names;
mod platform;
mod program;
mod script;
mod secrets;
mod terminal;
mod traffic;
#[cfg(not(all(target_os = "linux", target_arch = "x86_64")))]
mod unavailable;

pub use blame::blame_sender;
pub use command::CommandRunner;
pub use container::{Container, HostedVolume, User, VolumeKind, VolumeMount};
pub use fingerprint::{file_hashes, fingerprint, loaded_files};
pub use host::{
    containers::{describe_file, locate_image, open_image},
    withheld::{restored_secrets, set_restored_secrets, withheld_files, withhold},
};
pub use layout::{Installation, disk_dir};
#[cfg(all(target_os = "linux", target_arch = "x86_64"))]
pub use linux::debugger;
#[cfg(all(target_os = "linux", target_arch = "x86_64"))]
pub use linux::prepare_stalls;
#[cfg(all(target_os = "linux", target_arch = "x86_64"))]
pub use linux::{
    Forked, RunningClone, Snapshot, can_snapshot, check_requirements, cpu_profile, exit_clone,
    flush_mappings, has_leak_sanitizer, recorded_sources, run, run_counting, run_with,
};
pub use platform::check_platform;
pub use program::{
    COMMAND_DIR, CpuModel, DATA_DIR, Exit, ForwardedPort, INSTALL_DIR, OutputStream, ProcessEnd,
    ProcessEvent, ProcessObserver, Program, Project, Requirement, RunOptions, SDK_MESSAGE_MAX,
    SourceList, UnavailableCalls,
};
pub use secrets::{add_secret_texts, add_secret_variable, secrets_of};
pub use terminal::as_shown;
pub use traffic::{Exchange, Outage, Reply, Traffic};
#[cfg(not(all(target_os = "linux", target_arch = "x86_64")))]
pub use unavailable::prepare_stalls;
#[cfg(not(all(target_os = "linux", target_arch = "x86_64")))]
pub use unavailable::{
    Forked, RunningClone, Snapshot, can_snapshot, check_requirements, cpu_profile, exit_clone,
    flush_mappings, has_leak_sanitizer, recorded_sources, run, run_counting, run_with,
};
