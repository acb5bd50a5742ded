//! Runs a node's program as a test, and records its result.

use crate::{
    events,
    file::NodeKind,
    nodes::{
        command::Invocation,
        executable::is_go_test,
        incidents::Monitor,
        startup::{cpu_note, note_line, unavailable_note},
    },
    output::{
        assertion::failed_condition,
        generalize, observations,
        summary::CrashFunctions,
        test_output::{summarize, title},
        test_results::{Report, TestStatus},
    },
    suite::{test_leaks::LeakCheck, test_nesting::Nesting, test_threads::TestThreads},
};
use squall_env::{Env, timeout_at};
use squall_history::{Identity, Incident, IncidentKind, error_incident, stacks::DumpReason};
use squall_input::secrets::Secrets;
use squall_machine::{Process, StackLog, Volume};
use squall_run::{
    NodeContext, SimEnv, TEST_EMPTY, TEST_PASSED, missing_file, trap, unavailable_call,
    unchecked_leaks,
};
use squall_scenario::format_duration;
use squall_supervisor::{
    CommandRunner, Exit, OutputStream, ProcessEvent, Program, RunOptions, secrets_of,
};
use std::{
    collections::VecDeque,
    sync::{Arc, Mutex, MutexGuard},
    time::Duration,
};

/// The file in memory in which checks find the program's standard output, and its limit in bytes.
const OUTPUT_FILE: &str = "run/squall-output";
const OUTPUT_MAX: usize = 64 << 20;
/// The number of lines that are searched for the failure, and of those that a report shows.
const LINES_KEPT: usize = 5_000;
const LINES_SHOWN: usize = 40;
/// The most characters that a report shows of one line.
const LINE_MAX: usize = 400;
/// The number of the last missing files that a failure records.
const MISSING_MAX: usize = 16;
/// The number that a skip records. A runner may decide on it long before, while it collects tests.
const MISSING_AT_SKIP_MAX: usize = 256;
/// The exit code of pytest if it selects no test.
const PYTEST_EMPTY: i32 = 5;
/// The time after the exit within which a fault can still fire.
const LINGER: Duration = Duration::from_millis(1);

/// The further time that a program gets if its exit is delayed to examine it.
const EXAMINATION_MAX: Duration = Duration::from_secs(10);

const NO_OUTPUT: &str = "the check reads $SQUALL_OUTPUT, but the program printed nothing to \
    standard output. Print and flush a line after each commit";

pub(crate) fn with_output_variable(mut check: Invocation) -> Invocation {
    check
        .program
        .env
        .push(("SQUALL_OUTPUT".to_string(), format!("/{OUTPUT_FILE}")));
    check
}

/// The last lines that a test has printed, and the totals of its runner.
#[derive(Default)]
struct Transcript {
    lines: VecDeque<String>,
    report: Report,
    nesting: Nesting,
    threads: TestThreads,
    leak_check: LeakCheck,
    /// The paths outside the project that the test has not found, the latest first.
    missing: VecDeque<String>,
    secrets: Secrets,
    /// The processes that have called `exit`, and continue only to be examined.
    exited: Vec<u32>,
    /// The path of the first Go test binary that the program has started.
    go_test: Option<String>,
}

impl Transcript {
    fn push(&mut self, line: &str) {
        self.report.push(line, None);
        self.nesting.follow(&self.report);
        let line = self.secrets.hide(line);
        self.threads.push(&line);
        if !line.trim().is_empty() {
            self.lines.push_back(clip(&line));
        }
        if self.lines.len() > LINES_KEPT {
            self.lines.pop_front();
        }
    }

    /// Returns false for an event that a process would not have had if it had exited at once.
    fn observe(&mut self, pid: u32, event: ProcessEvent<'_>) -> bool {
        self.nesting.observe(pid, event, &self.report);
        self.leak_check.observe(event);
        match event {
            ProcessEvent::NotVisible(path) => {
                self.missing.retain(|earlier| earlier != path);
                self.missing.push_front(path.to_string());
                self.missing.truncate(MISSING_AT_SKIP_MAX);
            }
            ProcessEvent::Executed { path, file }
                if self.go_test.is_none() && is_go_test(path.as_ref(), file) =>
            {
                self.go_test = Some(path.to_string())
            }
            ProcessEvent::ExitDelayed => self.exited.push(pid),
            ProcessEvent::SdkMessage(_) => return !self.exited.contains(&pid),
            _ => self.threads.observe(pid, event),
        }
        true
    }

    fn ran_no_tests(&self) -> bool {
        let tests = self.report.results(&[], Some(Exit::Code(0)));
        let has_skipped_all =
            !tests.is_empty() && tests.iter().all(|it| it.status == TestStatus::Skipped);
        self.report.ran_no_tests() || (has_skipped_all && !self.report.ran_some_test())
    }

    fn title(&mut self, exit: Exit) -> Option<String> {
        let tests = self.report.results(&[], Some(exit));
        let failed = tests.iter().filter(|it| it.status == TestStatus::Failed);
        let failed = Vec::from_iter(failed.map(|it| self.secrets.hide(&it.id)));
        let failed = Vec::from_iter(failed.iter().map(|it| &**it));
        title(&failed, self.lines.make_contiguous()).map(|it| it.to_string())
    }

    /// Returns an incident if the program's exit code may stem from a Go test that skipped everything.
    fn hidden_skips(&self) -> Option<Incident> {
        let is_visible = self.report.ran_some_test() || self.report.ran_no_tests();
        let path = self.go_test.as_ref().filter(|_| !is_visible)?;
        let message = format!(
            "the program starts the Go test {path}, which may have skipped everything. Give that \
             test `-test.v`, and pass on its output unchanged"
        );
        Some(Incident::new(IncidentKind::Unfinished, message, vec![]))
    }

    /// Returns the lines from the first sign of a failure, and the last ones.
    fn excerpt(&self) -> Vec<String> {
        let signs = [
            "--- FAIL",
            "panic: ",
            "fatal error: ",
            " panicked at ",
            "= FAILURES =",
        ];
        let first = self
            .lines
            .iter()
            .position(|line| signs.iter().any(|it| line.contains(it)));
        let latest = self.lines.len().saturating_sub(LINES_SHOWN);
        let start = first.map_or(latest, |at| at.saturating_sub(3).min(latest));
        let mut lines = Vec::from_iter(self.lines.iter().skip(start).cloned());
        if lines.len() > LINES_SHOWN {
            lines.splice(
                LINES_SHOWN * 3 / 4..lines.len() - LINES_SHOWN / 4,
                ["[...]".to_string()],
            );
        }
        lines.splice(..0, (start > 0).then(|| "[...]".to_string()));
        lines
    }
}

fn clip(line: &str) -> String {
    line.replace('\t', "    ").chars().take(LINE_MAX).collect()
}

fn lock(transcript: &Mutex<Transcript>) -> MutexGuard<'_, Transcript> {
    transcript.lock().expect("this mutex is never poisoned")
}

/// One boot of a node whose program is a test.
pub(crate) struct TestRun<'n> {
    pub(crate) node: &'n NodeContext,
    pub(crate) kind: &'n NodeKind,
    pub(crate) monitor: &'n Arc<Monitor>,
    pub(crate) timeout: Duration,
    pub(crate) has_checks: bool,
    /// True if the system file names the framework that the program is.
    pub(crate) is_runner: bool,
}

impl TestRun<'_> {
    /// Runs the program, unless a crash has already ended it. Returns whether the checks should follow.
    pub(crate) async fn run(&self, program: Program, options: RunOptions) -> bool {
        if self.node.lifecycle.is_first_boot() && !self.run_program(program, options).await {
            return false;
        }
        SimEnv::sleep(LINGER).await;
        let published = self.publish_output();
        if let Err(reason) = &published {
            let message = format!("the checks cannot get the program's output: {reason}");
            self.monitor
                .record(Incident::new(IncidentKind::Unfinished, message, vec![]));
        }
        published.is_ok()
    }

    pub(crate) fn check_runner(&self) -> CommandRunner {
        let (monitor, lifecycle) = (self.monitor.clone(), &self.node.lifecycle);
        let is_silent = lifecycle.is_first_boot()
            && !self.was_disturbed()
            && lifecycle.with_test_output(|it| it.is_empty());
        CommandRunner::alone_with(move || {
            let (monitor, mut observer) = (monitor.clone(), monitor.observer());
            let mut options = RunOptions::default();
            options.observer = Some(Box::new(move |pid, event| match event {
                ProcessEvent::LookedUp(path) if is_silent && path.ends_with(OUTPUT_FILE) => {
                    monitor.record(Incident::new(
                        IncidentKind::Unfinished,
                        NO_OUTPUT.to_string(),
                        vec![],
                    ));
                }
                _ => observer(pid, event),
            }));
            options
        })
    }

    fn publish_output(&self) -> Result<(), String> {
        let output = self.node.lifecycle.with_test_output(|it| it.clone());
        if output.len() > OUTPUT_MAX {
            return Err("it is longer than 64 MiB".to_string());
        }
        let memory = self.node.disk.volume(Volume::Memory);
        match memory.status(OUTPUT_FILE) {
            Ok(_) => Ok(()),
            Err(_) => memory
                .install_file(OUTPUT_FILE, output.as_bytes())
                .map_err(|it| it.to_string()),
        }
    }

    fn follower(
        &self,
        transcript: Arc<Mutex<Transcript>>,
    ) -> impl FnMut(OutputStream, &str) + use<> {
        let (reporter, kind) = (self.node.reporter.clone(), self.kind.clone());
        move |_, line| {
            lock(&transcript).push(line);
            observations(&kind, line)
                .into_iter()
                .for_each(|it| reporter.report(it));
        }
    }

    /// Returns false if the test has failed.
    async fn run_program(&self, program: Program, mut options: RunOptions) -> bool {
        options.is_test = true;
        // The checks must find the files as the program left them.
        if !self.has_checks {
            options.finds_deadlocks = true;
        }
        let (transcript, unavailable) = (
            Arc::new(Mutex::new(Transcript {
                secrets: secrets_of(&program),
                leak_check: LeakCheck::of(&program),
                ..Transcript::default()
            })),
            options.unavailable.clone(),
        );
        let (shared, mut observer) = (transcript.clone(), options.observer.take());
        let (lifecycle, has_checks) = (self.node.lifecycle.clone(), self.has_checks);
        options.observer = Some(Box::new(move |pid, event| {
            // The checks get the output as data, with any control characters.
            if let (ProcessEvent::Printed(OutputStream::Stdout, line), true) = (event, has_checks) {
                lifecycle.with_test_output(|output| {
                    if output.len() <= OUTPUT_MAX {
                        output.extend([line, "\n"]);
                    }
                });
            }
            if lock(&shared).observe(pid, event) {
                observer.iter_mut().for_each(|it| it(pid, event));
            }
        }));
        let mut running = Box::pin(squall_supervisor::run_with(
            program.clone(),
            options,
            self.follower(transcript.clone()),
        ));
        let mut exit = timeout_at::<SimEnv, _>(SimEnv::now() + self.timeout, &mut running)
            .await
            .ok();
        if exit.is_none() && !lock(&transcript).exited.is_empty() {
            let deadline = SimEnv::now() + EXAMINATION_MAX;
            exit = timeout_at::<SimEnv, _>(deadline, &mut running).await.ok();
        }
        if exit.is_none() {
            StackLog::capture(DumpReason::Stuck, &|_| true);
        }
        drop(running);
        for place in &self.monitor.traps().places {
            self.node.reporter.report(trap(place));
        }
        let mut transcript = lock(&transcript);
        let selected = self.node.selected_test();
        let is_empty = transcript.ran_no_tests()
            || selected.is_some_and(|it| transcript.report.has_ctest_skipped(it));
        let mut incident = match exit {
            // A script may have dropped the exit code of a failed runner.
            Some(Exit::Code(code))
                if !transcript.report.ends_with_failure()
                    && (code == 0 || (code == PYTEST_EMPTY && is_empty)) =>
            {
                let has_runner = transcript.report.ran_some_test();
                let death = transcript.threads.take_failure(has_runner);
                let failure = death.filter(|_| !self.was_disturbed());
                let doubt = || transcript.nesting.doubt(&transcript.report, self.is_runner);
                if let Some(incident) = failure.or_else(doubt).or_else(|| transcript.hidden_skips())
                {
                    self.monitor.record(incident);
                }
                for panic in transcript.threads.panics() {
                    self.node.reporter.report(panic);
                }
                if is_empty {
                    self.report_missing(&transcript, MISSING_AT_SKIP_MAX);
                } else if transcript.leak_check.is_lost {
                    self.node.reporter.report(unchecked_leaks());
                }
                let event = if is_empty { TEST_EMPTY } else { TEST_PASSED };
                self.node.reporter.report(events::observation(event.name()));
                return true;
            }
            Some(_) if self.was_disturbed() => return true,
            Some(exit) => self.failure(exit, &mut transcript),
            None => {
                let message = format!(
                    "it was still running after {} of simulated time",
                    format_duration(self.timeout)
                );
                let identity = Identity::error(message, None, None);
                error_incident(IncidentKind::HungTest, identity, transcript.excerpt())
            }
        };
        self.report_missing(&transcript, MISSING_MAX);
        // The node records the calls of a selected test, even if it passes.
        if selected.is_none() && unavailable_note(&unavailable).is_some() {
            for call in unavailable.names() {
                self.node.reporter.report(unavailable_call(&call));
            }
        }
        // A test that reports a failure only under faults has coped with the same calls before.
        let is_relevant =
            matches!(exit, Some(Exit::Signal(_))) || !self.node.lifecycle.has_had_faults();
        let notes = [
            unavailable_note(&unavailable).filter(|_| is_relevant),
            cpu_note(&program, &incident.output),
        ];
        incident
            .output
            .extend(notes.into_iter().flatten().map(note_line));
        self.monitor.record(incident);
        false
    }

    /// Records the last `count` paths that the test has not found.
    fn report_missing(&self, transcript: &Transcript, count: usize) {
        for path in transcript.missing.iter().take(count) {
            let shown = transcript.secrets.hide(path);
            self.node.reporter.report(missing_file(&shown));
        }
    }

    /// Returns whether a signal or a disk error from a fault explains an exit.
    fn was_disturbed(&self) -> bool {
        let lifecycle = &self.node.lifecycle;
        lifecycle.was_signalled()
            || lifecycle.is_disk_damaged()
            || (lifecycle.has_disk_failed()
                && !self.monitor.traps().have_caused_exit(false)
                && Process::running().is_some_and(|it| it.saw_disk_error()))
    }

    fn failure(&self, exit: Exit, transcript: &mut Transcript) -> Incident {
        let describe = |line: Option<String>| match (line, exit) {
            (Some(line), Exit::Code(_)) => generalize(&line),
            (Some(line), Exit::Signal(_)) => {
                format!("it {exit} after printing: {}", generalize(&line))
            }
            (None, _) => format!("it {exit}"),
        };
        let functions = match (self.monitor.take_failing_functions(true), exit) {
            (functions, Exit::Signal(_)) => functions,
            (_, Exit::Code(_)) => CrashFunctions::default(),
        };
        let mut output = transcript.excerpt();
        output.push(match exit {
            Exit::Code(0) => format!("[{exit}, but {}]", transcript.report.describe_failure()),
            _ => format!("[{exit}]"),
        });
        // Stored fingerprints have the summary, even where the runner's result gives a better title.
        let summary = summarize(transcript.lines.make_contiguous()).map(|it| it.to_string());
        let [identity, title] = [summary, transcript.title(exit)]
            .map(|it| Identity::error(describe(it), None, functions.origin.clone()));
        let readings = self
            .monitor
            .former_log()
            .readings(&transcript.secrets, exit);
        let mut identity = identity.formerly(readings.iter().map(|lines| {
            let lines = Vec::from_iter(lines.iter().map(|line| clip(line)));
            let summary = summarize(&lines).map(|it| it.to_string());
            Identity::error(describe(summary), None, functions.innermost.clone())
        }));
        identity.condition = failed_condition(transcript.lines.make_contiguous());
        let mut incident = error_incident(IncidentKind::FailedTest, identity, output);
        incident.message = title.to_string();
        incident
    }
}
