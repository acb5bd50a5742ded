//! The worker's side of a sweep: runs one seed per request, and writes its record to standard
//! output.

use super::{
    fork_server::{self, CLONED},
    goals::note_goals,
};
use crate::{
    Error, Exit, Systems,
    artifacts::{run_dir, save_aborted, save_recorded_to},
    budget::{process_cpu_s, round_cpu_s},
    history,
    later::{self, add_later_violations},
    process::write_unlocked,
    regression::{attempt_plan, attempt_record, may_test_startup},
    run::{CheckedRun, Recording, run_in_clone},
    scenario,
};
use serde::{Deserialize, Serialize};
use squall_report::{CanaryResult, Record, RunStatus, TestResult};
use squall_scenario::{Plan, probe::Measurements};
use std::{
    ffi::OsString,
    io::{self, Write as _},
    path::{Path, PathBuf},
};

/// The command-line mode in which a worker process forks a child for each request on its standard
/// input.
pub(crate) const FORK_SERVER_MODE: &str = "fork-server";

/// The command-line mode in which a worker process executes a single request, given in its
/// arguments.
pub(crate) const SINGLE_RUN_MODE: &str = "single-run";

/// The start of a line that gives the reason why a worker cannot use clones.
pub(super) const CANNOT_CLONE: &str = "\u{1}cannot-clone ";

/// The values of a system file's parameter for one run.
#[derive(Clone, Serialize, Deserialize)]
pub(crate) struct ParamChoice {
    pub(crate) name: String,
    /// The value with which the plan is made.
    pub(crate) planned: String,
    /// The value with which that plan runs.
    pub(crate) actual: String,
}

/// A request for one run. It is sent as one line of JSON.
#[derive(Serialize, Deserialize)]
pub(super) struct RunRequest {
    pub(super) scenario: PathBuf,
    /// The seed to run, or `None` if the file is already a plan and needs no seed.
    pub(super) seed: Option<u64>,
    /// The number of the attempt to run, if the plan is a regression.
    pub(super) attempt: Option<u64>,
    pub(super) bugs: Vec<String>,
    pub(super) measurements: Option<Measurements>,
    pub(super) param: Option<ParamChoice>,
    /// The sweep's directory, in which the run is saved if it fails. With `None`, it is not saved.
    pub(super) report_dir: Option<OsString>,
    /// The file to write the history to, for comparison with a second run.
    pub(super) history: Option<OsString>,
    /// If true, a forked process may execute other runs before and after this one.
    pub(super) may_share_process: bool,
    /// If true, a failed run is searched thoroughly for violations behind known ones.
    #[serde(default)]
    pub(super) has_known_failures: bool,
    /// If false, the run starts from scratch.
    #[serde(default)]
    pub(super) may_clone: bool,
}

/// Returns the file to which the system calls of binaries are written, next to their history.
pub(super) fn calls_path(history: &Path) -> PathBuf {
    history.with_extension("calls.log.gz")
}

impl RunRequest {
    fn plan(&self, systems: &Systems) -> Result<(scenario::LoadedScenario, Plan), Error> {
        let mut loaded = scenario::load_unmeasured(&self.scenario, &self.bugs, systems)?;
        loaded.adopt(self.measurements.as_ref())?;
        if let Some(param) = &self.param {
            loaded
                .scenario
                .set_param(&param.name, &param.planned)
                .map_err(Error::Usage)?;
        }
        let mut plan = loaded.plan(self.seed.unwrap_or(0));
        if let Some(param) = &self.param {
            plan.set_param(&param.name, &param.actual)
                .map_err(Error::Usage)?;
        }
        Ok((loaded, plan))
    }

    fn parse(json: &str) -> Result<RunRequest, Error> {
        serde_json::from_str(json).map_err(|e| Error::Usage(format!("invalid run request: {e}")))
    }
}

/// Serves requests from standard input in forked processes.
pub(crate) fn serve_forked(systems: &Systems) -> Result<(), Error> {
    crate::process::die_with_parent();
    systems.all().iter().for_each(|pack| pack.prepare());
    let mut next = fork_server::serve();
    let mut charged_s = 0.0;
    while let Some(json) = next.map_err(Error::io(Path::new("standard input")))? {
        let request = RunRequest::parse(&json)?;
        // Each clone would have to copy the huge pages that it writes to.
        if request.may_share_process && !request.may_clone {
            fork_server::use_huge_pages();
        }
        if !execute(&request, &mut charged_s, systems)? || !request.may_share_process {
            break;
        }
        next = fork_server::wait_for_reuse();
    }
    Ok(())
}

/// Serves one request in this process.
pub(crate) fn serve_single(json: &str, systems: &Systems) -> Result<(), Error> {
    // The sweep holds the other end of standard input, which closes if the sweep is killed.
    std::thread::spawn(|| {
        _ = io::copy(&mut io::stdin().lock(), &mut io::sink());
        std::process::exit(Exit::Interrupted as i32);
    });
    execute(&RunRequest::parse(json)?, &mut 0.0, systems).map(drop)
}

/// Runs the request and prints its record. A newline is printed first, because the service's own
/// output may end in the middle of a line.
///
/// `charged_s` is the CPU time of this process that earlier records include. This record gets the
/// rest, so that it covers startup, planning and saving.
///
/// Returns whether the process can be reused. A run that was not valid may have left state behind.
fn execute(request: &RunRequest, charged_s: &mut f64, systems: &Systems) -> Result<bool, Error> {
    let mut charge = || {
        let cpu_s = round_cpu_s(process_cpu_s() - *charged_s);
        *charged_s += cpu_s;
        cpu_s
    };
    let (loaded, plan) = request.plan(systems)?;
    let plan = attempt_plan(&plan, request.attempt.unwrap_or(0));
    let dir = request
        .report_dir
        .as_ref()
        .map(|dir| run_dir(Path::new(dir), &plan));
    let stdout_error = Error::io(Path::new("standard output"));
    let cloned = request
        .may_clone
        .then(|| try_clone(&plan, systems))
        .flatten();
    let (is_cloned, recording) = (cloned.is_some(), Recording::new(&plan, systems)?);
    let checked = match cloned.map_or_else(|| recording.run_until(&plan, None, systems), Ok) {
        Err(Error::Aborted(aborted)) => {
            let seed = plan.seed.as_deref().unwrap_or_default();
            let mut record = aborted.to_record(&plan.name, seed);
            record.canary = plan.expect.checker().map(|checker| CanaryResult {
                checker: checker.to_string(),
                caught: false,
            });
            let saved = dir.and_then(|dir| save_aborted(&plan, &recording, &dir).ok());
            record.kept = saved.map(|saved| saved.dir().display().to_string());
            record.cpu_s = charge();
            let line = format!("\n{}\n", record.to_line());
            write_unlocked(io::stdout(), &line).map_err(stdout_error)?;
            return Ok(false);
        }
        result => result?,
    };
    if let Some(path) = request.history.as_ref().filter(|_| !is_cloned) {
        history::write_file(&checked.run.history, Path::new(path))
            .map_err(Error::io(Path::new(path)))?;
        let calls = calls_path(Path::new(path));
        recording.write_calls(&calls).map_err(Error::io(&calls))?;
    }
    let mut record = match request.attempt {
        Some(_) => attempt_record(&checked.report),
        None => Record::of(&checked.report, plan.expect.checker()),
    };
    match request.attempt {
        Some(_) if may_test_startup(&plan) => record.allow_early_faults(),
        Some(_) => {}
        None => record.note_failing_writes(&checked.run.history),
    }
    if request.attempt.is_none() {
        record.note_assertions(&checked.run.history);
        note_goals(&mut record, &loaded.scenario, &plan, &checked.run.history);
    }
    if (dir.is_some() || request.has_known_failures) && record.test_result() == TestResult::Failed {
        let limit = if request.has_known_failures {
            later::THOROUGH
        } else {
            later::BRIEF
        };
        add_later_violations(&mut record, &checked, limit);
    }
    // This saves failures, and also the run that catches a canary.
    if let Some(dir) = dir.filter(|_| !is_cloned && record.test_result() != TestResult::Met) {
        // The verdict is reported even if the run cannot be saved.
        match save_recorded_to(&plan, Some(&loaded.source), &checked, &recording, &dir) {
            Ok(_) => record.kept = Some(dir.display().to_string()),
            Err(error) => {
                let reason = format!("not saved: {error}");
                record.reasons.insert("harness".to_string(), reason);
            }
        }
    }
    record.cpu_s = charge();
    writeln!(io::stdout(), "\n{}", record.to_line()).map_err(stdout_error)?;
    Ok(is_cloned || record.verdict == RunStatus::Valid)
}

/// Runs the plan in a clone if that is possible, and prints whether it was.
fn try_clone(plan: &Plan, systems: &Systems) -> Option<CheckedRun> {
    let checked = run_in_clone(plan, Default::default(), None, systems);
    let line = match &checked {
        Some(_) => CLONED.to_string(),
        None => format!("{CANNOT_CLONE}{}", systems.clones().why_disabled()?),
    };
    writeln!(io::stdout(), "\n{line}").ok().and(checked)
}
