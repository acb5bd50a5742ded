//! Runs a plan in a fresh process, so that statics and thread-locals of a service cannot carry over from one run to the next.
//!
//! A command may simulate once in its own process. Every further run is a [`Job`], which this program executes again as `worker NAME FILE`.
//! The file holds the request, and then the result. A pack that declares that its runs may share a process skips all this.

use crate::{
    Exit, Systems,
    failure::{Aborted, Failure},
};
use serde::{Deserialize, Serialize, de::DeserializeOwned};
use squall_run::RunError;
use squall_scenario::Plan;
use std::{
    fs,
    os::unix::process::CommandExt,
    path::Path,
    process::{Command, Stdio},
    sync::atomic::{AtomicBool, Ordering},
};

static IS_WORKER: AtomicBool = AtomicBool::new(false);

/// Work that simulates a plan once. The `worker` command must list it.
pub trait Job: Serialize + DeserializeOwned {
    const NAME: &'static str;
    type Output: Serialize + DeserializeOwned;

    /// Does the work in this process.
    fn execute(self, plan: &Plan, systems: &Systems) -> Result<Self::Output, Failure>;

    /// Does the work in a fresh process, if the plan's system needs one.
    fn run(self, plan: &Plan, systems: &Systems) -> Result<Self::Output, Failure> {
        if systems.get(&plan.system)?.may_share_process() {
            return self.execute(plan, systems);
        }
        let request = serde_json::to_vec(&(plan.to_yaml_text(), self)).map_err(worker_failed)?;
        match serde_json::from_slice(&call_worker(Self::NAME, &request)?).map_err(worker_failed)? {
            Reply::Done(output) => Ok(output),
            Reply::Aborted(aborted) => Err(Failure::Aborted(aborted)),
            Reply::Harness(why) => Err(Failure::Run(RunError::Harness(why))),
            Reply::Failed { exit, text } => Err(Failure::Forwarded { exit, text }),
        }
    }
}

#[derive(Serialize, Deserialize)]
enum Reply<T> {
    Done(T),
    Aborted(Aborted),
    Harness(String),
    Failed { exit: Exit, text: String },
}

fn worker_failed(why: impl std::fmt::Display) -> Failure {
    Failure::Run(RunError::Harness(format!(
        "a worker process gave no result: {why}"
    )))
}

/// Returns a command that starts this very program, even if its file has been replaced.
pub fn this_program() -> Command {
    let mut command = Command::new("/proc/self/exe");
    command.arg0(std::env::args_os().next().unwrap_or_default());
    command
}

fn call_worker(name: &str, request: &[u8]) -> Result<Vec<u8>, Failure> {
    let file = tempfile::NamedTempFile::new().map_err(Failure::io(&std::env::temp_dir()))?;
    fs::write(file.path(), request).map_err(Failure::io(file.path()))?;
    let mut worker = this_program();
    // The original arguments are for `ps`, and for the `run.json` of a saved run.
    worker
        .args(["worker", name])
        .arg(file.path())
        .arg("--")
        .args(std::env::args_os().skip(1));
    // Ctrl-C is for the command, which lets the current run finish.
    let status = worker
        .stdin(Stdio::null())
        .process_group(0)
        .status()
        .map_err(worker_failed)?;
    if !status.success() {
        return Err(worker_failed(status));
    }
    fs::read(file.path()).map_err(Failure::io(file.path()))
}

/// Executes the request in `file`, and replaces it with the result.
pub fn serve<J: Job>(file: &Path, systems: &Systems) -> Result<(), Failure> {
    IS_WORKER.store(true, Ordering::Relaxed);
    let (plan, job): (String, J) =
        serde_json::from_slice(&fs::read(file).map_err(Failure::io(file))?)
            .map_err(worker_failed)?;
    let execute = || {
        let scenario = squall_scenario::parse("plan", &plan, &systems.vocabulary())
            .map_err(|e| Failure::Scenario(Box::new(e)))?;
        job.execute(&Plan::try_from(scenario).map_err(worker_failed)?, systems)
    };
    let reply = match execute() {
        Ok(output) => Reply::Done(output),
        Err(Failure::Aborted(aborted)) => Reply::Aborted(aborted),
        Err(Failure::Run(RunError::Harness(why))) => Reply::Harness(why),
        Err(failure) => Reply::Failed {
            exit: failure.exit(),
            text: failure.to_string(),
        },
    };
    fs::write(file, serde_json::to_vec(&reply).map_err(worker_failed)?).map_err(Failure::io(file))
}

/// Returns what a job that has measured `cpu_s` CPU-seconds has cost, including the start of its process.
pub fn cost(cpu_s: f64) -> f64 {
    if IS_WORKER.load(Ordering::Relaxed) {
        cpu_time::ProcessTime::now().as_duration().as_secs_f64()
    } else {
        cpu_s
    }
}

/// Starts this program again without address space randomization, from which hashbrown and ahash take their seeds.
///
/// It returns if randomization is off already, or cannot be turned off, as under Docker's default seccomp profile.
pub fn restart_with_fixed_addresses() {
    // SAFETY: these calls read and set flags of this process, which take effect at the next `exec`.
    #[allow(unsafe_code, reason = "rustix has no `personality`")]
    let is_changed = unsafe {
        let flags = libc::personality(0xffff_ffff);
        // The kernel clears the flag for a privileged program, which would restart for ever.
        let can_change = flags >= 0
            && flags & libc::ADDR_NO_RANDOMIZE == 0
            && libc::getauxval(libc::AT_SECURE) == 0;
        can_change && libc::personality((flags | libc::ADDR_NO_RANDOMIZE) as libc::c_ulong) >= 0
    };
    if is_changed
        && let (Ok(program), Some(name)) = (std::env::current_exe(), std::env::args_os().next())
    {
        // If this fails, the program continues as it is.
        drop(
            Command::new(program)
                .arg0(name)
                .args(std::env::args_os().skip(1))
                .exec(),
        );
    }
}
