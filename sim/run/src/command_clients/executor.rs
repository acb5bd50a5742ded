//! Runs one command as an operation, and decides whether its failure is a violation.

use super::disturbance::Disturbances;
use crate::{
    command_failure::CommandFailure,
    command_host::{CommandHost, CommandHostContext, Execution},
    context::RunContext,
    driver::Driver,
    pack::Pack,
};
use squall_history::{
    ClientId, CommandExit, CommandOp, EntryKind, Event, EventKind, Incident, IncidentKind, Op,
    OpId, Output, Party, Schedule, SimTime,
    internal::{Notice, Subject, named_incident},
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

const AMBIGUOUS: &str = "That may be a bug. If it only reports the outage, add a pattern to the \
    command's `outages`, or handle outages in the command and set `strict`";

const NO_REQUESTS: &str = "never tried to reach the service";
const MAY_SKIP: &str = "Check that it does not skip its tests";

/// The result of one execution.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Ending {
    Passed,
    /// A fault explains the failure.
    Excused,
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
    /// The lines of excused failures that may report wrong data.
    unexplained: Vec<(OpId, String)>,
}

#[derive(Default)]
struct State {
    driver: Option<Driver<SimEnv>>,
    /// The number of operations that preceded the driver.
    early_ops: u64,
    disturbances: Disturbances,
    results: BTreeMap<String, Results>,
}

pub(super) struct Executor {
    /// The host of all commands.
    pub(super) id: ClientId,
    context: Arc<RunContext>,
    process: Arc<Process>,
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
            booted = Some(process).zip(pack.command_host(CommandHostContext {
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
        let passed = self.results(command, |it| it.passed);
        context.record(EntryKind::Invoke {
            client,
            op,
            ask: Op::new(command.clone()),
        });
        let result = tokio::select! {
            biased;
            result = self.execute(Execution { command: command.name.clone(), client, op }) => result,
            () = kill => {
                context.record(EntryKind::Info { op, why: "the command was killed".to_string() });
                return Ending::Killed;
            }
        };
        if let Err(failure) = result {
            return self.conclude(
                &Attempt {
                    client,
                    op,
                    command,
                    start,
                    passed,
                    is_last,
                },
                failure,
            );
        }
        self.results(command, |it| it.passed = it.passed.max(Some(start)));
        context.record(EntryKind::Ok {
            op,
            output: Output::new(CommandExit::default()),
            position: None,
        });
        Ending::Passed
    }

    /// Runs `command` without recording it, and returns whether it passed.
    pub(super) async fn passes(&self, command: &CommandOp) -> bool {
        let client = ClientId(self.context.plan.command_clients().start);
        let (command, op) = (command.name.clone(), self.next_op());
        self.execute(Execution {
            command,
            client,
            op,
        })
        .await
        .is_ok()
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

    /// Returns whether the service may have been unavailable during the attempt, and whether a fault
    /// paused the command or changed its clock.
    fn circumstances(&self, attempt: &Attempt<'_>) -> (bool, bool) {
        let (plan, disturbances) = (&self.context.plan, &mut lock(&self.state).disturbances);
        self.context
            .recorder
            .inspect(|history| disturbances.follow(history, &plan.command_clients()));
        let is_disturbed = disturbances.last().is_some_and(|end| {
            attempt.start <= end
                || attempt.start.since(end) <= plan.liveness.within
                || attempt.passed.is_none_or(|start| start <= end)
        });
        (
            is_disturbed && !attempt.command.phase.is_initial(),
            disturbances.host_hit >= Some(attempt.start),
        )
    }

    /// Records the outcome of an execution that did not pass.
    fn conclude(&self, attempt: &Attempt<'_>, mut failure: CommandFailure) -> Ending {
        let Attempt { op, command, .. } = *attempt;
        let ((is_disturbed, was_hit), is_strict) = (
            self.circumstances(attempt),
            self.host.is_strict(&command.name),
        );
        let excuse = failure
            .outage
            .filter(|_| is_disturbed)
            .or(was_hit.then_some("a fault on its host"));
        let excuse = excuse.filter(|_| !is_strict);
        let note = excuse.map_or(String::new(), |it| format!(" (after {it})"));
        let why = format!("{} {}{note}", command.name, failure.reason);
        self.results(command, |it| it.last_error = Some(failure.reason.clone()));
        let fail = |code: &str| {
            self.context.record(EntryKind::Fail {
                op,
                code: code.into(),
                why: why.clone(),
            })
        };
        let unknown = || {
            self.context.record(EntryKind::Info {
                op,
                why: why.clone(),
            })
        };
        if failure.has_hung && is_strict && command.phase.is_load() {
            unknown();
            return Ending::Killed;
        } else if !failure.has_hung && !failure.is_conclusive {
            fail("cannot-run");
            self.note_unfinished(command, &failure.reason);
        } else if excuse.is_none() {
            fail("command-failed");
            failure.output.append(&mut failure.notes);
            failure.output.extend(
                hint(&failure, is_disturbed && command.phase.is_load(), is_strict)
                    .map(String::from),
            );
            self.note_failure(attempt, why, failure.output, false);
        } else if attempt.is_last {
            fail(CommandOp::NOT_SERVED);
            self.context.note_stuck();
            self.note_unfinished(command, "was not served after the faults");
        } else {
            unknown();
            if failure.may_be_wrong_data {
                self.note_unclear(&format!("{op}: {why}"));
            } else {
                let lines = failure.unexplained.into_iter().map(|line| (op, line));
                self.results(command, |it| it.unexplained.extend(lines));
                self.note_failure(attempt, why, failure.output, true);
            }
            return Ending::Excused;
        }
        Ending::Failed
    }

    fn note_failure(
        &self,
        attempt: &Attempt<'_>,
        message: String,
        mut output: Vec<String>,
        is_excused: bool,
    ) {
        let count = self.results(attempt.command, |results| {
            let count = &mut results.incidents[usize::from(is_excused)];
            *count += 1;
            *count
        });
        if count <= INCIDENTS_MAX {
            output.push(format!(
                "This was {}. Its whole output is in the log of {}.",
                attempt.op, self.id
            ));
            let subject = Subject::Command(attempt.command.name.to_string());
            let mut incident =
                named_incident(IncidentKind::FailedCommand, subject, message, output);
            incident.is_expected = is_excused;
            self.record(attempt.client, incident);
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

    /// Keeps the run from being valid if an excused failure of `command` may have reported wrong data.
    pub(super) fn require_usual_output(&self, command: &CommandOp) {
        let mut lines = self
            .results(command, |it| std::mem::take(&mut it.unexplained))
            .into_iter();
        if let Some((op, line)) = lines.find(|it| !self.host.is_usual_output(&command.name, &it.1))
        {
            self.note_unclear(&format!(
                "{} failed during a fault ({op}), with a line that it never prints when it passes: {line}", command.name
            ));
        }
    }

    fn note_unclear(&self, failure: &str) {
        let message = format!("{failure}. {AMBIGUOUS}");
        self.record(
            self.id,
            Incident::new(IncidentKind::UnclearFailure, message, vec![]),
        );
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
            .record(Notice::Incident { host, incident }.into_entry());
    }
}

/// An execution that has failed.
struct Attempt<'c> {
    client: ClientId,
    op: OpId,
    command: &'c CommandOp,
    start: SimTime,
    /// The start of the last execution of the command that had passed by then.
    passed: Option<SimTime>,
    is_last: bool,
}

/// Returns advice for a violation that may stem from the system file.
fn hint(failure: &CommandFailure, is_disturbed: bool, is_strict: bool) -> Option<&'static str> {
    Some(match (failure.outage.is_some(), is_disturbed, is_strict) {
        _ if failure.has_hung => "If the command needs more time, raise its `timeout`.",
        (true, true, true) => {
            "The command also met an outage, but its exit counts because it is `strict`."
        }
        (true, false, false) => {
            "No fault explains this outage. Check that the command uses a node's address and port, not localhost."
        }
        (false, true, false) => {
            "If this output only reports an outage, add a pattern to the command's `outages`, or exit with 75."
        }
        _ => return None,
    })
}
