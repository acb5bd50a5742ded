//! Executes one run of a test in a fresh process, called a worker.
//!
//! A test binary has no `main` of its own that could act as a worker. The parent process therefore
//! starts the test binary again, with a filter that selects the current test. The worker runs the
//! test function up to the call of [`Harness::test`](crate::Harness::test) that the parent is in.
//! There it executes the requested run and exits.

use serde::{Deserialize, Serialize, de::DeserializeOwned};
use squall_engine::{Error, Systems, artifacts, process, run, scenario, sweep::FaultOutcomes};
use squall_report::{Format, RunResult, TestResult};
use squall_scenario::Plan;
use std::{
    cell::Cell,
    ffi::OsString,
    fs, io,
    path::{Path, PathBuf},
    process::{ExitStatus, Stdio},
};

/// The environment variable that tells a process to act as a worker. Its value is the directory
/// that contains [`REQUEST_FILE`] and [`RESULT_FILE`].
const WORKER_VARIABLE: &str = "SQUALL_TEST_WORKER";
/// The file that gives a worker its [`Request`], and says which of the test's `Harness::test` calls
/// made the request.
const REQUEST_FILE: &str = "request.json";
/// The file to which a worker writes its [`FinishedRun`] or an error message.
const RESULT_FILE: &str = "result.json";

/// The work of one worker.
#[derive(Serialize, Deserialize)]
enum Task {
    Run(Request),
    Probe(String),
    /// A further run that a worker needs for its verdict.
    FurtherRun(String),
}

/// A request to run one plan.
#[derive(Serialize, Deserialize)]
pub(super) struct Request {
    /// The plan in YAML.
    pub(super) plan: String,
    /// The text of the scenario.
    pub(super) source: String,
    /// The directory in which to save the run if it fails.
    pub(super) save_in: Option<OsString>,
    /// The command that reproduces the run. It is shown in the run's reports.
    pub(super) repeat: String,
}

/// The result of a completed run.
#[derive(Serialize, Deserialize)]
pub(super) struct FinishedRun {
    pub(super) record: RunResult,
    pub(super) outcomes: FaultOutcomes,
    pub(super) digest: String,
    /// The checkers' verdicts and the evidence for any violations, formatted for display.
    pub(super) text: String,
    /// For a failing run, the path of its HTML report or the reason why saving failed.
    pub(super) report: String,
}

/// The reason why a worker returned no [`FinishedRun`].
#[derive(Debug, thiserror::Error)]
pub(super) enum WorkerError {
    #[error("cannot start a process for the run: {0}")]
    Io(#[from] io::Error),
    #[error("cannot exchange data with the run's child process: {0}")]
    Json(#[from] serde_json::Error),
    #[error("{0}")]
    Run(String),
    #[error(
        "the run's child process exited without a result ({0}). The child runs the test function \
         again. The test function must therefore reach the same `Harness::test` call every time, \
         on the test's own thread"
    )]
    NoResult(ExitStatus),
    #[error("the run's child process was terminated ({0})")]
    Killed(ExitStatus),
}

/// Identifies one call of [`Harness::test`](crate::Harness::test) across processes.
#[derive(Clone)]
pub(super) struct TestCall {
    /// The name of the current thread, which the test runner sets to the name of the test.
    thread: Option<String>,
    /// The number of earlier `Harness::test` calls on this thread.
    index: u32,
    /// The directory for the request and result files if this process is a worker, or else `None`.
    worker_dir: Option<PathBuf>,
}

impl TestCall {
    /// Counts a new `Harness::test` call on this thread, and returns its identity.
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

    /// Executes `request` in a worker process. The worker's output becomes part of the test's
    /// captured output.
    pub(super) fn run(&self, request: Request) -> Result<FinishedRun, WorkerError> {
        self.perform(&Task::Run(request))
    }

    /// Runs one of the scenario's probes in a worker process.
    pub(super) fn probe(&self, request: &str) -> Result<String, WorkerError> {
        self.perform(&Task::Probe(request.to_string()))
    }

    fn perform<T: DeserializeOwned>(&self, task: &Task) -> Result<T, WorkerError> {
        let dir = tempfile::tempdir()?;
        fs::write(
            dir.path().join(REQUEST_FILE),
            serde_json::to_vec(&(self.index, task))?,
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
        if matches!(task, Task::Run(request) if request.save_in.is_some()) || result.is_err() {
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
        serde_json::from_slice::<Result<T, String>>(&result)?.map_err(WorkerError::Run)
    }

    /// Executes the parent's request and exits, if this process is a worker that was started for
    /// this `Harness::test` call. Otherwise does nothing.
    pub(super) fn serve_if_requested(&self, systems: &Systems) {
        let Some(dir) = &self.worker_dir else { return };
        let request = fs::read(dir.join(REQUEST_FILE))
            .expect("the parent process must have written a request file");
        let (index, task): (u32, Task) = serde_json::from_slice(&request)
            .expect("expected a valid request from the parent process");
        if index != self.index {
            return;
        }
        process::die_with_parent();
        squall_host::hide_environment();
        let call = self.clone();
        squall_engine::launch_with(Box::new(move |request| {
            call.perform(&Task::FurtherRun(request))
                .map_err(|error| error.to_string())
        }));
        let result = match task {
            Task::FurtherRun(request) => serde_json::to_vec(
                &squall_engine::serve(&request, systems).map_err(|it| it.to_string()),
            ),
            Task::Run(request) => {
                serde_json::to_vec(&execute(&request, systems).map_err(|error| error.to_string()))
            }
            Task::Probe(request) => serde_json::to_vec(&Ok::<_, String>(
                scenario::probes::serve_probe(&request, systems),
            )),
        };
        let result = result.expect("the run's result must be serializable as JSON");
        fs::write(dir.join(RESULT_FILE), result).expect("the test's directory must be writable");
        std::process::exit(0);
    }
}

fn execute(request: &Request, systems: &Systems) -> Result<FinishedRun, Error> {
    let plan = Plan::try_from(scenario::parse("plan", &request.plan, systems)?.scenario)
        .map_err(|reason| Error::harness(reason.to_string()))?;
    // Only a run that may be saved needs the output of its binaries.
    let recording = match request.save_in {
        Some(_) => run::Recording::new(&plan, systems)?,
        None => run::Recording::default(),
    };
    let mut checked = recording.run_until(&plan, None, systems)?;
    let record = squall_engine::regression::attempt_record(&checked.report, &checked.run.history);
    let text = artifacts::render_recorded(Format::TEXT, &plan, &checked, &recording)?;
    let mut report = String::new();
    if let Some(dir) = request
        .save_in
        .as_ref()
        .filter(|_| record.test_result() == TestResult::Failed)
    {
        checked.report.replay = Some(request.repeat.clone());
        report = match artifacts::save_recorded_to(
            &plan,
            Some(&request.source),
            &checked,
            &recording,
            Path::new(dir),
        ) {
            Ok(saved) => saved.report_path().display().to_string(),
            Err(error) => format!("not saved: {error}"),
        };
    }
    Ok(FinishedRun {
        record,
        outcomes: FaultOutcomes::of(&checked.run.history, &checked.report.facts),
        digest: checked.run.digest,
        text,
        report,
    })
}
