//! The entry point of worker processes.

use super::{
    serve::{Handler, serve},
    spawn::{self, FORKING_MODE, FRESH_MODE, WORKER_FLAG},
};
use crate::{
    Error, Systems,
    bundle::scratch::{self, SCRATCH_MODE},
    lab::jobs,
    process::write_unlocked,
    search::{dry_run::DryRunTask, probes::ProbeTask, sweep::seed::SeedTask},
};
use std::{ffi::OsString, process::ExitCode};

/// If the engine started this process as a worker, executes the requested runs and returns the exit
/// code. Otherwise, returns `None`.
///
/// Call this function at the top of `main`, and exit with the code if there is one. Until it has
/// been called, operations that need a worker fail with [`Error::WorkersNotEnabled`]. The function
/// also records the program's name for the replay commands in reports.
///
/// Workers for a custom service start without address space randomization. If the program also runs
/// such a service in its own process, call
/// [`restart_with_fixed_addresses`](crate::process::restart_with_fixed_addresses) after this
/// function.
///
/// ```no_run
/// use squall_engine::Systems;
/// use std::process::ExitCode;
///
/// fn main_with(systems: Systems) -> ExitCode {
///     if let Some(code) = squall_engine::serve_if_worker(&systems) {
///         return code;
///     }
///     // Parse arguments and call the engine here.
///     ExitCode::SUCCESS
/// }
/// ```
#[must_use = "a worker process must exit with this code"]
pub fn serve_if_worker(systems: &Systems) -> Option<ExitCode> {
    spawn::enable_workers(systems);
    let arguments: Vec<OsString> = std::env::args_os().collect();
    let (program, arguments) = arguments.split_first()?;
    squall_report::set_program_path(&program.to_string_lossy());
    let (flag, arguments) = arguments.split_first()?;
    if flag != WORKER_FLAG {
        return None;
    }
    let result = match &arguments[leading_options(arguments).len()..] {
        [mode, ..] if mode == FORKING_MODE || mode == FRESH_MODE => {
            let tasks = [
                Handler::of::<SeedTask>(),
                Handler::of::<ProbeTask>(),
                Handler::of::<DryRunTask>(),
            ];
            let handlers = Vec::from_iter(tasks.into_iter().chain(jobs::handlers()));
            serve(mode == FORKING_MODE, &handlers, systems)
        }
        [mode] if mode == SCRATCH_MODE => scratch::serve(std::io::stdin(), std::io::stdout())
            .map_err(Error::io(&std::env::temp_dir())),
        _ => Err(Error::Usage(format!("{WORKER_FLAG} is for internal use"))),
    };
    Some(match result {
        Ok(()) => ExitCode::SUCCESS,
        Err(error) => {
            // The parent reads this. In a sweep it is part of the crash's fingerprint.
            let text = match &error {
                Error::Scenario(diagnostics) => diagnostics.to_string(),
                other => format!("error: {other}\n"),
            };
            _ = write_unlocked(std::io::stderr(), &text);
            error.code().into()
        }
    })
}

/// If this process is a worker, returns the options that select its system file, such as
/// `--system=FILE`. Otherwise, returns `None`.
///
/// The engine passes [`squall_report::system_options`] to every worker. A program that sets them
/// must apply them to the systems that it passes to [`serve_if_worker`].
pub fn worker_options() -> Option<Vec<OsString>> {
    let arguments: Vec<OsString> = std::env::args_os().skip(1).collect();
    let (flag, arguments) = arguments.split_first()?;
    (flag == WORKER_FLAG).then(|| leading_options(arguments).to_vec())
}

fn leading_options(arguments: &[OsString]) -> &[OsString] {
    let is_option = |argument: &&OsString| argument.as_encoded_bytes().starts_with(b"--");
    &arguments[..arguments.iter().take_while(is_option).count()]
}
