//! Follows one process of a node until it is ready, and explains why it is not.

use crate::{
    events::{self, NODE_READY, NODE_UPGRADED},
    file::{NodeKind, Pattern},
    nodes::{command::Invocation, crash::is_bug, health::HealthCheck, incidents::Monitor},
    output::{
        generalize, now, observations, shorten,
        stored::FormerReading,
        summary::{Ending, ExitReason, OutputSummary},
    },
};
use squall_env::Env;
use squall_history::{Identity, Observation, Role, is_lead};
use squall_input::secrets::Secrets;
use squall_machine::{AbortKind, Process};
use squall_run::{Lifecycle, Reporter, SimEnv, protocol::Readiness};
use squall_supervisor::{CommandRunner, ProcessEvent, RunOptions, UnavailableCalls, as_shown};
use std::{
    sync::{Arc, Mutex, MutexGuard, atomic::Ordering::Relaxed},
    time::Duration,
};

/// The time after its start within which a program's exit may be part of a restart loop.
pub(crate) const EARLY_EXIT: Duration = Duration::from_secs(2);

/// The readiness and the output summary of one process, updated for each line that it prints.
#[derive(Clone)]
pub(crate) struct Progress {
    pub(crate) unavailable: UnavailableCalls,
    pub(crate) lifecycle: Lifecycle,
    pub(crate) reporter: Reporter,
    pub(crate) is_upgraded: bool,
    pub(crate) ready: Readiness,
    /// For a node with a health check, set once a line has matched `ready`.
    pub(crate) has_matched: Option<Readiness>,
    pub(crate) monitor: Arc<Monitor>,
    pub(crate) output: Arc<Mutex<OutputSummary>>,
    pub(crate) secrets: Arc<Secrets>,
}

impl Progress {
    pub(crate) fn output(&self) -> MutexGuard<'_, OutputSummary> {
        self.output.lock().expect("this mutex is never poisoned")
    }

    pub(crate) fn options(&self) -> RunOptions {
        let mut options = RunOptions::default();
        options.unavailable = self.unavailable.clone();
        options.is_fault_target = true;
        options.observer = Some(self.monitor.observer());
        options
    }

    /// Like [`Progress::options`], and also finds forbidden events in lines that never get a newline.
    pub(crate) fn service_options(&self, kind: &NodeKind) -> RunOptions {
        let mut options = self.options();
        let mut forbidden = kind.events.clone();
        forbidden.retain(|(name, _)| self.reporter.forbids(name));
        if forbidden.is_empty() {
            return options;
        }
        let reporter = self.reporter.clone();
        let mut observer = self.monitor.observer();
        options.observer = Some(Box::new(move |pid, event| {
            let ProcessEvent::UnfinishedLines(lines) = event else {
                return observer(pid, event);
            };
            let mut found = Vec::new();
            for line in lines.iter().filter(|line| !line.is_empty()) {
                let line = String::from_utf8_lossy(line);
                let shown = as_shown(&line);
                let is_shown = |pattern: &Pattern| shown.lines().any(|it| pattern.0.is_match(it));
                let matching = forbidden.iter().filter(|(_, pattern)| is_shown(pattern));
                found.extend(matching.map(|(name, _)| events::observation(name)));
            }
            reporter.report_unfinished(found);
        }));
        options
    }

    fn is_ready(&self) -> bool {
        self.ready.is_set()
    }

    pub(crate) fn set_ready(&self) {
        self.ready.set();
        self.output().log.set_ready();
        self.lifecycle.set_ready();
        self.reporter.report(events::observation(NODE_READY.name()));
        if self.is_upgraded {
            self.reporter
                .report(events::observation(NODE_UPGRADED.name()));
        }
    }

    /// Lets the run quote the program's first relevant error.
    pub(crate) fn share_errors(&self) {
        let output = self.output.clone();
        self.lifecycle.set_error_source(move || {
            let output = output.lock().expect("this mutex is never poisoned");
            output.log.error_so_far().map(|error| generalize(&error))
        });
    }

    pub(crate) fn on_line(&self, kind: &NodeKind, line: &str) {
        let shown = self.secrets.hide(line);
        self.output().push(&kind.fatal, now(), &shown);
        self.reporter.report_line(&shown);
        if is_lead(&shown) {
            self.reporter
                .report_error_line(generalize(&shorten(&shown)));
        }
        for observation in observations(kind, line) {
            // Without terms, a line that the leader repeats would count as a change of leader.
            let has_no_term = matches!(
                observation,
                Observation::Role {
                    term: 0,
                    role: Role::Leader,
                    ..
                }
            );
            if !(has_no_term && self.lifecycle.is_leader()) {
                self.reporter.report(observation);
            }
        }
        let is_match = |ready: &Pattern| ready.0.is_match(line);
        if !self.is_ready() && kind.ready.as_ref().is_some_and(is_match) {
            self.lifecycle.set_recovered();
            match &self.has_matched {
                Some(flag) => flag.set(),
                None => self.set_ready(),
            }
        }
    }

    /// Returns the identity of the program's end.
    pub(crate) fn identify(&self, kind: &NodeKind, cause: &ExitReason, end: &Ending) -> Identity {
        let describe = |cause: &ExitReason| match self.monitor.bind_failure() {
            Some(reason) => format!("{} ({reason})", cause.message()),
            None => cause.message().to_string(),
        };
        let output = self.output();
        let mut identity = output.identity(describe(cause), end);
        // An error of the language has the same message in many places.
        if matches!(cause, ExitReason::Exception(message) if is_bug(message)) {
            identity.function = output.raising_function();
        }
        let readings = self.monitor.former_log().readings(&self.secrets, end.exit);
        identity.formerly(readings.iter().map(|lines| {
            let former = FormerReading::of(lines, &kind.fatal, &output);
            former.identity(describe(&former.cause(end)), end)
        }))
    }

    /// Declares that the node is starting, with the message for a node that never gets further.
    pub(crate) fn set_starting(&self, kind: &NodeKind) {
        let symptom = match kind.ready {
            Some(_) => "no line of its output matched `ready`".to_string(),
            None if kind.is_job => "it is a job, and has not exited with 0".to_string(),
            None => format!(
                "it never responded on port {} (`ports.client`) of `{{ip}}`",
                kind.ports.client()
            ),
        };
        self.set_symptom(kind, symptom);
    }

    /// Runs the health check until it passes. `dependent` is a role that waits for that.
    pub(crate) async fn await_health(
        self,
        (check, command): (HealthCheck, Invocation),
        runner: CommandRunner,
        kind: NodeKind,
        dependent: Option<String>,
    ) {
        let (started, is_first) = (SimEnv::now(), !self.lifecycle.was_ever_ready());
        if let (Some(_), Some(flag)) = (&kind.ready, &self.has_matched) {
            flag.wait().await;
        }
        self.set_symptom(&kind, "its first health check has not ended".to_string());
        let mut failures = 0;
        loop {
            SimEnv::sleep(check.pause(SimEnv::now().since(started), is_first)).await;
            failures += u32::from(SimEnv::now().since(started) >= check.start_period);
            let Err(failure) = command.clone().run(&runner).await else {
                return self.set_ready();
            };
            let symptom = format!("its health check {}", failure.summary());
            if let Some(role) = &dependent
                && is_first
                && failures >= check.retries
                && !self.lifecycle.has_had_faults()
            {
                let (program, excerpt) = (describe(&kind), self.output().log.excerpt_so_far());
                let reason = format!(
                    "`{role}` cannot start, because {program} is unhealthy (`retries` is \
                     {failures}): {symptom}. {excerpt}"
                );
                _ = abort(&reason).await;
            }
            self.set_symptom(&kind, symptom);
        }
    }

    /// Treats every exit as a rejection of the cache's data, until the node has been ready for a while.
    pub(crate) fn begin_loading_cache(&self) {
        let monitor = self.monitor.clone();
        monitor.is_loading_cache.store(true, Relaxed);
        drop(SimEnv::spawn(async move {
            monitor.ready.wait().await;
            // A server may listen before it reads its files.
            SimEnv::sleep(EARLY_EXIT).await;
            monitor.is_loading_cache.store(false, Relaxed);
        }));
    }

    fn set_symptom(&self, kind: &NodeKind, symptom: String) {
        let (program, output) = (describe(kind), self.output.clone());
        let unavailable = self.unavailable.clone();
        // The monitor refers to the node's state, which holds the function below.
        let (monitor, port) = (Arc::downgrade(&self.monitor), kind.ports.client());
        let has_exited = !self.lifecycle.is_first_boot() && !self.lifecycle.has_had_faults();
        let symptom = if has_exited && kind.ready.is_none() && !kind.is_job {
            "it exited and was restarted".to_string()
        } else {
            symptom
        };
        self.lifecycle.set_starting(move || {
            let output = output.lock().expect("this mutex is never poisoned");
            let advice = monitor
                .upgrade()
                .and_then(|it| it.local_ports().missing_service(port));
            let advice = advice.as_deref().unwrap_or("Check the system file.");
            let excerpt = output.log.excerpt_so_far() + &describe_unavailable(&unavailable);
            format!("{program} never became ready: {symptom}. {advice} {excerpt}")
        });
    }
}

/// Returns the subject of a message about the program of `kind`.
pub(crate) fn describe(kind: &NodeKind) -> String {
    match &kind.role {
        Some(role) if kind.is_job => format!("the job `{role}`"),
        Some(role) => format!("the program of the role `{role}`"),
        None => "the program".to_string(),
    }
}

/// Returns text that lists the unavailable calls, or nothing if there were none.
pub(crate) fn describe_unavailable(calls: &UnavailableCalls) -> String {
    let describe = |list| format!(". It tried system calls that Squall does not provide: {list}");
    calls.summary().map(describe).unwrap_or_default()
}

/// Ends the run without a verdict, because the node cannot start.
pub(crate) async fn abort(reason: &str) -> Result<(), String> {
    let process = Process::running().expect("a node runs in a simulated process");
    process.abort_run(AbortKind::Startup, reason);
    std::future::pending().await
}
