//! Executes one run of a test in a fresh process.
//!
//! A test binary has no `main` that could serve worker requests. The worker is therefore the test
//! binary itself, started with a filter for the current test. It runs the test function until it
//! reaches the same call of [`Harness::test`](crate::Harness::test), executes the request and exits.

use serde::{Deserialize, Serialize};
use squall_engine::{Error, Systems, artifacts, process, run, scenario};
use squall_report::{Record, TestResult};
use squall_scenario::Plan;
use std::{
    cell::Cell,
    ffi::OsString,
    fs, io,
    path::{Path, PathBuf},
    process::{ExitStatus, Stdio},
};

/// The variable that makes a process a worker. It names the directory of the two files below.
const WORKER_VARIABLE: &str = "SQUALL_TEST_WORKER";
/// The file with the index of the call and its [`Request`].
const REQUEST_FILE: &str = "request.json";
/// The file with the [`RunResult`], or an error message.
const RESULT_FILE: &str = "result.json";

/// A request to run one plan.
#[derive(Serialize, Deserialize)]
pub(super) struct Request {
    /// The plan in YAML.
    pub(super) plan: String,
    /// The text of the scenario.
    pub(super) source: String,
    /// The directory in which to save the run if it fails.
    pub(super) save_in: Option<OsString>,
    /// The command that repeats the run, for its reports.
    pub(super) repeat: String,
}

/// The result of a completed run.
#[derive(Serialize, Deserialize)]
pub(super) struct RunResult {
    pub(super) record: Record,
    pub(super) digest: String,
    /// The verdicts and witnesses.
    pub(super) text: String,
    /// For a failing run, the path of its HTML report or the reason why saving failed.
    pub(super) report: String,
}

/// The reason why a worker returned no [`RunResult`].
#[derive(Debug, thiserror::Error)]
pub(super) enum WorkerError {
    #[error("cannot start a process for the run: {0}")]
    Io(#[from] io::Error),
    #[error("cannot exchange data with the process of the run: {0}")]
    Json(#[from] serde_json::Error),
    #[error("{0}")]
    Run(String),
    #[error(
        "the process of the run gave no result ({0}). It executes the test function again, and \
         must reach the same call of `Harness::test` on the test's own thread"
    )]
    NoResult(ExitStatus),
    #[error("the process of the run was terminated ({0})")]
    Killed(ExitStatus),
}

/// Identifies one call of [`Harness::test`](crate::Harness::test) across processes.
pub(super) struct TestCall {
    /// The name of the current thread, which the test runner sets to the name of the test.
    thread: Option<String>,
    /// The number of earlier calls on this thread.
    index: u32,
    /// The value of [`WORKER_VARIABLE`].
    worker_dir: Option<PathBuf>,
}

impl TestCall {
    /// Returns the identity of the call that is starting on this thread.
    pub(super) fn next() -> TestCall {
        thread_local!(static CALLS: Cell<u32> = const { Cell::new(0) });
        TestCall {
            thread: std::thread::current().name().map(str::to_string),
            index: CALLS.replace(CALLS.get() + 1),
            worker_dir: std::env::var_os(WORKER_VARIABLE).map(PathBuf::from),
        }
    }

    /// Returns the test's name, or `None` in a program without a test runner, such as a doctest.
    pub(super) fn name(&self) -> Option<&str> {
        match self.thread.as_deref() {
            Some("main") => None,
            // No test has this name, so the worker runs nothing and the call fails.
            None => Some("<unnamed thread>"),
            name => name,
        }
    }

    pub(super) fn is_in_worker(&self) -> bool {
        self.worker_dir.is_some()
    }

    /// Executes `request` in a worker. Its output becomes part of the test's captured output.
    pub(super) fn run(&self, request: &Request) -> Result<RunResult, WorkerError> {
        let dir = tempfile::tempdir()?;
        fs::write(
            dir.path().join(REQUEST_FILE),
            serde_json::to_vec(&(self.index, request))?,
        )?;
        let mut worker = process::this_program();
        match self.name() {
            Some(test) => worker.args([
                test,
                "--exact",
                "--include-ignored",
                "--nocapture",
                "--quiet",
            ]),
            None => worker.args(std::env::args_os().skip(1)),
        };
        worker.env(WORKER_VARIABLE, dir.path()).stdin(Stdio::null());
        let output = process::with_fixed_addresses(&mut worker).output()?;
        let result = fs::read(dir.path().join(RESULT_FILE));
        // A successful rerun would only repeat the output of the first run.
        if request.save_in.is_some() || result.is_err() {
            let stdout = String::from_utf8_lossy(&output.stdout);
            print!(
                "{}",
                stdout.strip_prefix("\nrunning 1 test\n").unwrap_or(&stdout)
            );
            eprint!("{}", String::from_utf8_lossy(&output.stderr));
        }
        let result = result.map_err(|_| match output.status.code() {
            Some(_) => WorkerError::NoResult(output.status),
            None => WorkerError::Killed(output.status),
        })?;
        serde_json::from_slice::<Result<RunResult, String>>(&result)?.map_err(WorkerError::Run)
    }

    /// If this process is the worker for this call, executes the request and exits.
    pub(super) fn serve_if_requested(&self, systems: &Systems) {
        let Some(dir) = &self.worker_dir else { return };
        let request = fs::read(dir.join(REQUEST_FILE)).expect("the test wrote a request");
        let (index, request): (u32, Request) =
            serde_json::from_slice(&request).expect("the request is valid");
        if index != self.index {
            return;
        }
        process::die_with_parent();
        squall_host::hide_environment();
        let result = execute(&request, systems).map_err(|error| error.to_string());
        let result = serde_json::to_vec(&result).expect("the result can be serialized");
        fs::write(dir.join(RESULT_FILE), result).expect("the test's directory is writable");
        std::process::exit(0);
    }
}

fn execute(request: &Request, systems: &Systems) -> Result<RunResult, Error> {
    let plan = Plan::try_from(scenario::parse("plan", &request.plan, systems)?.scenario)
        .map_err(|reason| Error::harness(reason.to_string()))?;
    let mut checked = run::run_once(&plan, systems)?;
    let record = Record::of(&checked.report, plan.expect.checker());
    let text = checked.to_text();
    let mut report = String::new();
    if let Some(dir) = request
        .save_in
        .as_ref()
        .filter(|_| record.test_result() == TestResult::Failed)
    {
        checked.report.replay = Some(request.repeat.clone());
        report = match artifacts::save_to(&plan, Some(&request.source), &checked, Path::new(dir)) {
            Ok(saved) => saved.report_path().display().to_string(),
            Err(error) => format!("not saved: {error}"),
        };
    }
    Ok(RunResult {
        record,
        digest: checked.run.digest,
        text,
        report,
    })
}
