//! The supervisor for Linux on x86-64. Each module uses only those listed before it.
//!
//! | Module | Responsibility |
//! | --- | --- |
//! | `sys` | All `unsafe` code |
//! | `abi` | The types of the arguments of system calls |
//! | `credentials` | Users, groups and capabilities |
//! | `tracee` | The real process: start, traps, memory and death |
//! | `objects` | Descriptors, sockets, pipes and `epoll` |
//! | `fs` | Paths, read-only files, locks and mappings |
//! | `kernel` | Processes, threads, clocks, signals and the rest of a program's state |
//! | `calls` | The table of system calls, and one module per family |
//! | `debugger` | The server for gdb |
//! | `scheduler` | The choice of the thread to run |
//! | `programs` | The list of a simulation's programs |
//! | `inspect` | The stacks of all threads, and what they wait for |
//! | `endless` | The report of a thread that computes without end |
//! | `snapshot` | Clones of a simulation |

mod abi;
mod calls;
mod credentials;
pub mod debugger;
mod end;
mod endless;
mod fs;
mod inspect;
mod kernel;
mod objects;
mod programs;
mod requirements;
mod scheduler;
mod snapshot;
mod sys;
mod tracee;

pub use programs::{flush_mappings, prepare_stalls};
pub use requirements::check_requirements;
pub use snapshot::{Forked, RunningClone, Snapshot, can_snapshot};
pub use sys::fork::exit_clone;
pub use tracee::{cpu_profile, has_leak_sanitizer, recorded_sources};

use crate::program::{Exit, OutputFn, OutputStream, Program, RunOptions, UnavailableCalls};
use crate::secrets::{hide_from, secrets_of};
use end::End;
use kernel::Kernel;
use scheduler::Scheduler;
use squall_machine::{Process, StackLog};
use std::{future::poll_fn, sync::Arc, task::Poll};
use sys::fork::{ROLE, Role};

/// Runs `program` as the current simulated process, and returns how it ended.
///
/// `on_output` receives each line that the program prints. When a fault ends the process, the
/// future is dropped and all real processes of the program are killed with SIGKILL.
///
/// The program ends with its last process, or when a *main* process fails. At first, that is the
/// process that was started. If a main process exits with code 0, as when it starts a daemon, the
/// orphans become main processes. A fault's SIGTERM or SIGINT goes to every process, after which
/// the program ends only with the last one.
///
/// If the program cannot be started, makes an unsupported system call or spins, the whole run is
/// aborted (see [`take_abort`](squall_machine::take_abort)) and the future never completes.
///
/// # Panics
/// If called outside a simulated process.
pub async fn run(
    program: Program,
    on_output: impl FnMut(OutputStream, &str) + Send + 'static,
) -> Exit {
    run_counting(program, UnavailableCalls::default(), on_output).await
}

/// Like [`run`], but counts in `unavailable` the calls that fail because Squall lacks them.
pub async fn run_counting(
    program: Program,
    unavailable: UnavailableCalls,
    on_output: impl FnMut(OutputStream, &str) + Send + 'static,
) -> Exit {
    let options = RunOptions {
        unavailable,
        ..RunOptions::default()
    };
    run_with(program, options, on_output).await
}

/// Like [`run`], with `options`.
///
/// # Panics
/// If called outside a simulated process.
pub async fn run_with(
    program: Program,
    options: RunOptions,
    on_output: impl FnMut(OutputStream, &str) + Send + 'static,
) -> Exit {
    let process = Process::running().expect("a program must run inside a simulated process");
    let end = supervise(&program, process.clone(), options, Box::new(on_output)).await;
    let end = tracee::host_limits::check_file_size().err().unwrap_or(end);
    match end.exit_or_abort(&process) {
        Some(exit) => exit,
        None => std::future::pending().await,
    }
}

async fn supervise(
    program: &Program,
    process: Arc<Process>,
    options: RunOptions,
    on_output: OutputFn,
) -> End {
    let started = tracee::prepare_thread()
        .and_then(|()| Kernel::start(program, process, options.input, on_output, options.is_test));
    let mut scheduler = match started {
        Ok(kernel) => Scheduler::new(kernel, options.unavailable),
        Err(end) => return end,
    };
    scheduler.stop_signal = program.container.stop_signal;
    scheduler.kernel.commands.test_selection = options.test_selection;
    scheduler.kernel.commands.requests = options.commands;
    scheduler.kernel.commands.is_program_a_command = options.is_command;
    scheduler.kernel.commands.is_program_a_test = options.is_test;
    scheduler.kernel.commands.follows_main_traffic = program.container.follows_main_traffic;
    scheduler.kernel.timing.is_punctual = options.is_test;
    scheduler.kernel.net.forward_ports(&program.forwarded_ports);
    let secrets = secrets_of(program);
    scheduler.kernel.output.secrets = secrets.clone();
    scheduler.kernel.output.observer = options.observer.map(|it| hide_from(secrets, it));
    scheduler.kernel.commands.finds_deadlocks = options.finds_deadlocks;
    StackLog::set_inspector(inspect::log_programs);
    let listed = programs::Listed::new(scheduler);
    if options.is_fault_target {
        listed.expose_to_faults();
    }
    let end = poll_fn(|cx| match ROLE.get() {
        Role::Ordinary | Role::Clone => listed.lock().poll(cx),
        Role::Template => Poll::Pending,
    });
    let end = end.await;
    let mut scheduler = listed.lock();
    if let End::Internal(_) = end {
        return end;
    }
    if let End::Stuck(_) = end {
        let evidence = scheduler.watchdog.evidence;
        endless::examine(&mut scheduler.kernel, evidence);
    }
    scheduler.kernel.preemption.report_profile();
    scheduler.kernel.output.flush();
    let written = scheduler.kernel.mappings().write_back_all();
    written.map_or_else(End::of_mapping, |()| end)
}
