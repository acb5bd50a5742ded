//! Runs one command as an operation, and records the evidence about it.
//!
//! A failure that only experiments can decide is recorded as undecided.
//!
//! These failures need no experiment:
//!
//! * An execution that a fault has killed has an unknown outcome.
//! * Any other failure of a `strict` command is a violation, except for a timeout in the load.
//! * A failure is explained if a fault hit its host, if it exited with 75 during a fault or the
//!   recovery, or if it met or declared an outage and received no ordinary response. The last
//!   attempt of the recovery has no such excuse: it shows that the service does not serve.
//! * A failure without an outage is a violation in an initial command, in a final command of a
//!   durable service, and in the first execution of the load, alone and before any fault.

use super::{
    disturbance::Disturbances,
    traffic::{Errors, failed_tests, passed_across, periods},
};
use crate::{
    clients::{
        command_failure::CommandFailure,
        command_host::{
            CommandHost, CommandHostContext, Execution,
            evidence::{ExecutionEvidence, Request},
        },
        driver::Driver,
    },
    context::RunContext,
    pack::Pack,
    trial::Stop,
};
use squall_history::{
    ClientId, CommandExit, CommandOp, EntryKind, ErrorCount, Event, EventKind, ExecutionRecord,
    ExecutionStatus, Incident, IncidentKind, Notice, Op, OpId, Output, Party, Period, Schedule,
    SimTime, Subject, in_test, named_incident,
};
use squall_machine::{AbortKind, Process, SimEnv};
use std::{
    collections::BTreeMap,
    future::pending,
    sync::{Arc, Mutex, MutexGuard},
    time::Duration,
};
use tokio::sync::oneshot;

/// The event with which a command's request reaches the scheduler of faults. It is not recorded.
pub(crate) const STOP_FAULTS: Event = Event::custom(&EventKind {
    name: "stop-faults",
    subject: None,
    about: "a command requested a period without faults",
});

/// The number of one command's violations, and of its excused failures, that keep their output.
const INCIDENTS_MAX: u32 = 16;

/// The number of one command's undecided failures that keep their output.
const UNDECIDED_OUTPUTS_MAX: u32 = 64;

const NO_REQUESTS: &str = "never tried to reach the service";
const MAY_SKIP: &str =
    "Check that it does not skip its tests, call the application directly or start its own server";

/// The result of one execution.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Ending {
    Passed,
    /// It failed, and the service may still be unavailable.
    Unserved,
    /// It failed although it was served, but experiments may excuse that.
    Doubtful,
    Killed,
    Failed,
}

#[derive(Default)]
struct Results {
    /// The latest start of an execution that passed.
    passed: Option<SimTime>,
    last_error: Option<String>,
    /// The number of violations, and of excused failures.
    incidents: [u32; 2],
    undecided: u32,
    started: u32,
    /// The requests of the last execution.
    requests: Vec<Request>,
    /// The requests of the executions that passed before the first fault.
    at_start: Errors,
    /// The requests of the executions that failed in an outage although the recovery was overdue.
    late: Errors,
}

#[derive(Default)]
struct State {
    driver: Option<Driver<SimEnv>>,
    /// The number of operations that preceded the driver.
    early_ops: u64,
    disturbances: Disturbances,
    results: BTreeMap<String, Results>,
    /// The start of each execution that is running.
    running: BTreeMap<OpId, SimTime>,
    /// The start of each execution that has ended after time 0.
    ended: Vec<SimTime>,
}

pub(super) struct Executor {
    /// The host of all commands.
    pub(super) id: ClientId,
    context: Arc<RunContext>,
    pub(super) process: Arc<Process>,
    host: Box<dyn CommandHost>,
    quiet_until: Arc<Mutex<SimTime>>,
    state: Mutex<State>,
}

fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().expect("this mutex is never poisoned")
}

impl Executor {
    /// Boots the host of the commands, if the plan has one.
    pub(super) fn boot(context: &Arc<RunContext>, pack: &dyn Pack) -> Option<Executor> {
        let (machine, plan) = (&context.machine, &context.plan);
        let Some(id) = plan.command_host() else {
            if !plan.command_clients().is_empty() {
                let reason =
                    "the `commands` workload needs a system file with `commands` or `templates`";
                machine.abort_run(AbortKind::Client, reason.to_string());
            }
            return None;
        };
        let quiet_until = Arc::new(Mutex::new(SimTime(0)));
        let (shared, run) = (quiet_until.clone(), context.clone());
        let stop_faults = Box::new(move |time: Duration| {
            let mut until = lock(&shared);
            *until = (run.now() + time.min(run.plan.duration)).max(*until);
            run.recorder
                .announce(run.now(), STOP_FAULTS, Party::Client(id));
        });
        let (params, mut booted) = (plan.params().clone(), None);
        machine.boot(machine.client_host(id.0), |process| {
            booted = Some(process).zip(pack.programs().command_host(CommandHostContext {
                params,
                stop_faults,
            }));
            pending()
        });
        let (process, host) = booted.expect("a pack that has commands can run them");
        Some(Executor {
            id,
            context: context.clone(),
            process,
            host,
            quiet_until,
            state: Mutex::default(),
        })
    }

    pub(super) fn quiet_until(&self) -> SimTime {
        *lock(&self.quiet_until)
    }

    pub(super) fn join(&self, driver: Driver<SimEnv>) {
        let mut state = lock(&self.state);
        driver.reserve_ops(state.early_ops);
        state.driver = Some(driver);
    }

    fn next_op(&self) -> OpId {
        let mut state = lock(&self.state);
        if let Some(driver) = &state.driver {
            return driver.reserve_ops(1);
        }
        state.early_ops += 1;
        OpId(state.early_ops)
    }

    fn results<T>(&self, command: &CommandOp, access: impl FnOnce(&mut Results) -> T) -> T {
        access(
            lock(&self.state)
                .results
                .entry(command.name.clone())
                .or_default(),
        )
    }

    /// Runs `command` until it ends or `kill` completes. If `is_last`, the time for outages is over.
    pub(super) async fn run(
        &self,
        client: ClientId,
        command: &CommandOp,
        is_last: bool,
        kill: impl Future<Output = ()>,
    ) -> Ending {
        let (context, op, start) = (&self.context, self.next_op(), self.context.now());
        let passed = self.results(command, |it| {
            it.started += 1;
            it.passed
        });
        let may_be_late = !command.phase.is_initial() && self.is_in_overtime();
        let mut attempt = Attempt {
            client,
            op,
            command,
            start,
            // In a dry run, the service may still be starting.
            starts_disturbed: !command.phase.is_initial()
                && (context.trial().is_dry_run || self.may_be_unavailable(passed)),
            is_last,
        };
        lock(&self.state).running.insert(op, start);
        context.record(EntryKind::Invoke {
            client,
            op,
            ask: Op::new(command.clone()),
        });
        let result = tokio::select! {
            biased;
            result = self.execute(Execution { command: command.name.clone(), client, op }) => Some(result),
            () = kill => None,
        };
        let evidence = match &result {
            Some(Err(failure)) if !self.host.collects_evidence() => {
                let is_usual = |line: &str| self.host.is_usual_output(&command.name, line);
                ExecutionEvidence::stated(failure, is_usual, start, context.now())
            }
            _ => self.host.take_evidence(op),
        };
        self.results(command, |it| it.requests.clone_from(&evidence.requests));
        for test in evidence.tests.iter().filter(|test| !test.has_failed) {
            context.recorder.note_passed_test(&command.name, &test.name);
        }
        // A slow recovery may still cause errors, but it explains nothing else.
        if may_be_late
            && !attempt.starts_disturbed
            && evidence.requests.iter().any(|it| it.reply.is_outage())
        {
            attempt.starts_disturbed = true;
            if let Some(Err(_)) = result {
                let nodes = context.plan.nodes();
                self.results(command, |it| it.late.add(&evidence.requests, nodes, true));
            }
        }
        let mut record = self.describe(&attempt, &evidence, matches!(result, Some(Ok(()))));
        let ending = match result {
            None => {
                let why = "the command was killed".to_string();
                context.record(EntryKind::Info { op, why });
                record.status = ExecutionStatus::Killed;
                Ending::Killed
            }
            Some(Err(failure)) => self.conclude(&attempt, failure, &evidence, &mut record),
            Some(Ok(())) => {
                (context.recorder).note_skipped_tests(&command.name, &evidence.skipped);
                self.results(command, |it| it.passed = it.passed.max(Some(start)));
                if !self.has_seen_fault() {
                    let (requests, nodes) = (&evidence.requests, context.plan.nodes());
                    self.results(command, |it| it.at_start.add_once_served(requests, nodes));
                }
                context.record(EntryKind::Ok {
                    op,
                    output: Output::new(CommandExit::default()),
                    position: None,
                });
                Ending::Passed
            }
        };
        context.record(Notice::Execution(Box::new(record)).into());
        if self.ends_trial(&attempt) {
            context.stop_run();
        }
        ending
    }

    /// Notes the end of an execution, and returns whether the run's trial has seen enough.
    fn ends_trial(&self, attempt: &Attempt<'_>) -> bool {
        let mut state = lock(&self.state);
        state.running.remove(&attempt.op);
        if attempt.command.phase.is_initial() {
            return false;
        }
        state.ended.push(attempt.start);
        let end = (attempt.op, self.context.now());
        self.context.past().executions.push(end);
        match self.context.trial().stop {
            None => false,
            Some(Stop::After(op)) => op == attempt.op,
            Some(Stop::AfterExecutions { from, count }) => {
                self.context.now() >= from
                    && state.ended.iter().filter(|start| **start >= from).count() >= count as usize
                    && state.running.values().all(|start| *start >= from)
            }
        }
    }

    /// Returns whether any fault has started.
    pub(super) fn has_seen_fault(&self) -> bool {
        self.disturbances(|it| it.last().is_some())
    }

    /// Returns the requests of the last execution of `command`.
    pub(super) fn take_requests(&self, command: &CommandOp) -> Vec<Request> {
        self.results(command, |it| std::mem::take(&mut it.requests))
    }

    /// Returns the level of errors in the executions that passed before the first fault.
    pub(super) fn errors_at_start(&self, command: &CommandOp) -> ErrorCount {
        self.results(command, |it| it.at_start.count)
    }

    /// Returns the level of errors in the executions that failed although a recovery was overdue.
    pub(super) fn late_errors(&self, command: &CommandOp) -> ErrorCount {
        self.results(command, |it| it.late.count)
    }

    /// Returns the number of recorded executions.
    pub(super) fn executions(&self) -> u32 {
        lock(&self.state)
            .results
            .values()
            .map(|it| it.started)
            .sum()
    }

    /// Runs `command` without recording it, and returns whether it passed, and its requests.
    pub(super) async fn run_unrecorded(&self, command: &CommandOp) -> (bool, Vec<Request>) {
        let client = ClientId(self.context.plan.command_clients().start);
        let (command, op) = (command.name.clone(), self.next_op());
        let result = self
            .execute(Execution {
                command,
                client,
                op,
            })
            .await;
        (result.is_ok(), self.host.take_evidence(op).requests)
    }

    /// Runs `commands` in turn without recording them, and then calls `on_end`. Dropping the result
    /// kills them instead.
    pub(super) fn start_unrecorded(
        &self,
        commands: &[&CommandOp],
        on_end: impl FnOnce(bool) + Send + 'static,
    ) -> oneshot::Receiver<()> {
        let client = ClientId(self.context.plan.command_clients().start);
        let all = Vec::from_iter(commands.iter().map(|it| {
            let (command, op) = (it.name.clone(), self.next_op());
            self.host.run(Execution {
                command,
                client,
                op,
            })
        }));
        let (mut sender, guard) = oneshot::channel();
        let each = async move {
            let mut has_failed = false;
            for running in all {
                has_failed |= running.await.is_err();
            }
            has_failed
        };
        drop(self.process.spawn(async move {
            tokio::select! {
                biased;
                () = sender.closed() => {}
                has_failed = each => on_end(has_failed),
            }
        }));
        guard
    }

    /// Runs a command on its host. Dropping the future kills it.
    async fn execute(&self, execution: Execution) -> Result<(), CommandFailure> {
        let (running, (mut sender, result)) = (self.host.run(execution), oneshot::channel());
        drop(self.process.spawn(async move {
            tokio::select! {
                biased;
                () = sender.closed() => {}
                result = running => drop(sender.send(result)),
            }
        }));
        result
            .await
            .unwrap_or_else(|_| Err(CommandFailure::new("lost its host")))
    }

    fn disturbances<T>(&self, read: impl FnOnce(&Disturbances) -> T) -> T {
        let (plan, disturbances) = (&self.context.plan, &mut lock(&self.state).disturbances);
        self.context
            .recorder
            .inspect(|history| disturbances.follow(history, &plan.command_clients()));
        read(disturbances)
    }

    /// Returns whether a fault is active, or the service may still be recovering. `passed` is the
    /// start of the command's last execution that passed.
    fn may_be_unavailable(&self, passed: Option<SimTime>) -> bool {
        let (now, within) = (self.context.now(), self.context.plan.liveness.within);
        self.disturbances(Disturbances::last).is_some_and(|end| {
            now <= end || now.since(end) <= within || passed.is_none_or(|start| start <= end)
        })
    }

    /// Returns whether there has been a fault, and the overtime of its recovery has not ended.
    fn is_in_overtime(&self) -> bool {
        let (now, plan) = (self.context.now(), &self.context.plan);
        let limit = plan.liveness.within + plan.overtime();
        self.disturbances(Disturbances::last)
            .is_some_and(|end| now <= end || now.since(end) <= limit)
    }

    /// Returns the record of an execution that has ended, as if it had passed.
    fn describe(
        &self,
        attempt: &Attempt<'_>,
        evidence: &ExecutionEvidence,
        has_passed: bool,
    ) -> ExecutionRecord {
        let faults = if attempt.command.phase.is_initial() {
            Vec::new()
        } else {
            self.disturbances(|it| it.starts_since(attempt.start))
        };
        let active = self.disturbances(|it| it.periods_since(attempt.start));
        let trial = self.context.trial();
        let disturbed = (attempt
            .starts_disturbed
            .then_some(attempt.start)
            .into_iter())
        .chain(faults.first().copied())
        .chain(trial.cuts.iter().map(|it| it.from))
        .chain(trial.freeze.map(|it| it.at))
        .filter(|at| *at <= self.context.now());
        ExecutionRecord {
            op: attempt.op,
            client: attempt.client,
            command: attempt.command.clone(),
            start: attempt.start,
            end: self.context.now(),
            status: ExecutionStatus::Passed,
            starts_disturbed: attempt.starts_disturbed,
            periods: periods(&evidence.requests, disturbed.min()),
            declares_outage: false,
            has_hung: false,
            failed: Vec::new(),
            passed: Vec::new(),
            has_hit_limit: evidence.has_hit_limit,
            passed_across_fault: passed_across(evidence, &faults, &active, has_passed),
            faults,
            message: String::new(),
            output: Vec::new(),
        }
    }

    /// Records the outcome of an execution that did not pass, and completes its record.
    fn conclude(
        &self,
        attempt: &Attempt<'_>,
        mut failure: CommandFailure,
        evidence: &ExecutionEvidence,
        record: &mut ExecutionRecord,
    ) -> Ending {
        let Attempt { op, command, .. } = *attempt;
        let is_strict = self.host.is_strict(&command.name);
        let is_disturbed = record.starts_disturbed || !record.faults.is_empty();
        let was_hit = self.disturbances(|it| it.host_hit >= Some(attempt.start));
        record.declares_outage =
            is_disturbed && (evidence.is_temporary || evidence.matches_outages);
        record.has_hung = failure.has_hung;
        record.failed = failed_tests(evidence, failure.has_hung);
        let passed = evidence.tests.iter().filter(|it| !it.has_failed);
        record.passed = passed.map(|it| it.name.clone()).collect();
        record.message = format!("{} {}", command.name, failure.reason);
        record.status = ExecutionStatus::Failed;
        self.results(command, |it| it.last_error = Some(failure.reason.clone()));

        let has_met_outage = record.periods.iter().any(Period::is_outage);
        let may_be_outage = has_met_outage
            || record.declares_outage
            || was_hit
            || (failure.has_hung && is_disturbed);
        let note = match was_hit {
            _ if is_strict || !may_be_outage => "",
            true => " (after a fault on its host)",
            false => record.outage_note(),
        };
        let why = format!("{}{note}", record.message);
        let fail = |code: &str| {
            let (code, why) = (code.into(), why.clone());
            self.context.record(EntryKind::Fail { op, code, why });
        };
        let unknown = || {
            let why = why.clone();
            self.context.record(EntryKind::Info { op, why });
        };
        if failure.has_hung && is_strict && command.phase.is_load() {
            unknown();
            record.status = ExecutionStatus::Killed;
            return Ending::Killed;
        } else if !failure.has_hung && !failure.is_conclusive {
            fail("cannot-run");
            self.note_unfinished(command, &failure.reason);
            return Ending::Failed;
        }
        failure.output.append(&mut failure.notes);
        if is_strict || !(may_be_outage || self.needs_experiments(command)) {
            fail("command-failed");
            let has_sign = evidence.requests.iter().any(|it| it.reply.is_outage());
            let hint = hint(failure.has_hung, has_sign, is_disturbed, is_strict);
            failure.output.extend(hint.map(String::from));
            self.note_failure(record, why, failure.output, false);
            return Ending::Failed;
        }
        // Errors followed by ordinary responses may be those that the tests provoke.
        let is_unserved = may_be_outage
            && (!has_met_outage
                || record.declares_outage
                || record.periods.last().is_some_and(Period::is_outage)
                || record.periods.iter().any(Period::is_cut_off));
        if is_unserved && attempt.is_last {
            fail(CommandOp::NOT_SERVED);
            self.context.note_stuck();
            self.note_unfinished(command, "was not served after the faults");
            return Ending::Failed;
        }
        if may_be_outage {
            unknown()
        } else {
            fail("command-failed")
        }
        // Without any response, both runs of a pair would be the same.
        let is_explained = was_hit
            || (is_disturbed && evidence.is_temporary)
            || ((has_met_outage || record.declares_outage)
                && record.periods.iter().all(Period::is_outage));
        if is_explained {
            record.status = ExecutionStatus::Explained;
            self.note_failure(record, why, failure.output, true);
        } else {
            record.status = ExecutionStatus::Undecided;
            let count = self.results(command, |it| {
                it.undecided += 1;
                it.undecided
            });
            if count <= UNDECIDED_OUTPUTS_MAX {
                record.output = failure.output;
            }
        }
        if is_unserved {
            Ending::Unserved
        } else if may_be_outage || command.phase.is_load() {
            Ending::Doubtful
        } else {
            Ending::Failed
        }
    }

    /// Returns whether a failure that met no outage may still have a harmless cause.
    fn needs_experiments(&self, command: &CommandOp) -> bool {
        let follows_fault = self.has_seen_fault();
        match command.phase {
            phase if phase.is_initial() => false,
            phase if phase.is_final() => {
                follows_fault && !self.context.plan.profile().guarantees.durable
            }
            _ => {
                let started = self.results(command, |it| it.started);
                follows_fault || started > 1 || lock(&self.state).running.len() > 1
            }
        }
    }

    fn note_failure(
        &self,
        record: &ExecutionRecord,
        message: String,
        mut output: Vec<String>,
        is_excused: bool,
    ) {
        let count = self.results(&record.command, |results| {
            let count = &mut results.incidents[usize::from(is_excused)];
            *count += 1;
            *count
        });
        if count <= INCIDENTS_MAX {
            output.push(format!(
                "This was {}. Its whole output is in the log of {}.",
                record.op, self.id
            ));
            let subject = Subject::Command(record.command.name.to_string());
            let mut incident =
                named_incident(IncidentKind::FailedCommand, subject, message, output);
            incident.is_expected = is_excused;
            let test = record.failed.first().and_then(|it| it.name.clone());
            self.record(record.client, in_test(incident, test));
        }
    }

    /// Keeps the run from being valid. `reason` follows the command's name.
    pub(super) fn note_unfinished(&self, command: &CommandOp, reason: &str) {
        let message = format!("the command `{}` {reason}", command.name);
        self.record(
            self.id,
            Incident::new(IncidentKind::Unfinished, message, vec![]),
        );
    }

    /// Keeps the run from being valid if `command` has never passed.
    pub(super) fn require_success(&self, command: &CommandOp) {
        if let (None, error) = self.results(command, |it| (it.passed, it.last_error.clone())) {
            let last = error.map_or(String::new(), |it| format!(". It last {it}"));
            self.note_unfinished(command, &format!("never exited with 0{last}"));
        }
    }

    /// Keeps the run from being valid if `command` has passed only by tolerating outages.
    pub(super) fn require_contact(&self, command: &CommandOp) {
        if self.results(command, |it| it.passed.is_some())
            && self.host.has_met_only_outages(&command.name)
        {
            let reason = "never reached the service. Check that it uses a node's address and port";
            self.note_unfinished(command, reason);
        }
    }

    /// Keeps the run from being valid if none of `commands` has even tried to reach the service.
    pub(super) fn require_requests(&self, commands: &[&CommandOp]) {
        if let Some(first) = commands.first()
            && !commands.iter().any(|it| self.host.has_tested(&it.name))
        {
            self.note_unfinished(first, &format!("{NO_REQUESTS}. {MAY_SKIP}"));
        }
    }

    /// Keeps the run from being valid if `command` has passed without a sign of any work.
    pub(super) fn require_work(&self, command: &CommandOp) {
        let name = &command.name;
        if self.results(command, |it| it.passed.is_none()) || self.host.has_tested(name) {
            return;
        }
        if matches!(command.phase, Schedule::During | Schedule::Singleton) {
            let reason = format!(
                "{NO_REQUESTS}. {MAY_SKIP}. If it only checks files, make it an `anytime` command"
            );
            self.note_unfinished(command, &reason);
        } else if !self.host.has_used_files(name) {
            let reason = format!("{NO_REQUESTS}, and named no file in /data or /tmp. {MAY_SKIP}");
            self.note_unfinished(command, &reason);
        }
    }

    fn record(&self, client: ClientId, incident: Incident) {
        let host = Party::Client(client);
        self.context
            .record(Notice::Incident { host, incident }.into());
    }
}

/// An execution that has started.
struct Attempt<'c> {
    client: ClientId,
    op: OpId,
    command: &'c CommandOp,
    start: SimTime,
    starts_disturbed: bool,
    is_last: bool,
}

/// Returns advice for a violation that may stem from the system file.
fn hint(
    has_hung: bool,
    has_sign: bool,
    is_disturbed: bool,
    is_strict: bool,
) -> Option<&'static str> {
    Some(match (has_sign, is_disturbed, is_strict) {
        _ if has_hung => "If the command needs more time, raise its `timeout`.",
        (true, true, true) => {
            "The command also met an outage, but its exit counts because it is `strict`."
        }
        (true, false, false) => {
            "No fault explains this outage. Check that the command uses a node's address or a published port, and that the service is not declared ready too early."
        }
        (false, true, false) => "The command met no outage, so it needs no experiment.",
        _ => return None,
    })
}
