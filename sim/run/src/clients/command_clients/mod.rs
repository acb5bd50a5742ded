//! Decides when the `commands` of a system file run.
//!
//! ```text
//! before, first │ time 0 │ load │ heal │ each repeated command passes │ after, then the last one
//! ```

mod disturbance;
mod error_level;
mod executor;
mod traffic;

use crate::{
    clients::{driver::Driver, due_time::faster},
    context::RunContext,
    faults::load_factor::LoadFactor,
    pack::Pack,
    thresholds::{RECOVERY_ATTEMPTS_MIN, RECOVERY_PASSES, RECOVERY_REQUESTS_MIN},
    trial::frozen_periods,
};
use executor::{Ending, Executor};
use futures_util::{StreamExt, stream::FuturesUnordered};
use squall_collections::DynSort;
use squall_history::{
    ClientId, CommandOp, Entry, EntryKind, Event, EventKind, Schedule, SimTime, executions, stream,
};
use squall_machine::{Process, SimEnv};
use squall_scenario::workloads::{COMMANDS, OpSource, OpTiming};
use std::{
    collections::{BTreeMap, BTreeSet},
    future::pending,
    sync::{Arc, Mutex, MutexGuard},
    time::Duration,
};
use tokio::sync::{Notify, RwLock, oneshot};
use traffic::Errors;

pub(crate) use executor::STOP_FAULTS;

/// The first pause before a command that met an outage is repeated. It doubles six times.
const RETRY_PAUSE: Duration = Duration::from_millis(250);

/// The event recorded if a run's unseen restarts have shown nothing about durability.
const UNSEEN_UNTESTED: Event = Event::custom(&EventKind {
    name: squall_history::claims::UNSEEN_RESTARTS_UNTESTED,
    subject: None,
    about: "no test passed across an unseen restart",
});

/// Returns the time by which the service must have recovered.
type Deadline<'d> = &'d (dyn Fn() -> SimTime + Sync);

#[derive(Default)]
struct State {
    /// True while the clients must not start commands.
    is_stopped: bool,
    /// True if the load has ended permanently.
    has_left: bool,
    /// True if a command failed before time 0, so that the results of others would mean nothing.
    is_unprepared: bool,
    was_any_killed: bool,
    /// True if the last execution of the load did not pass.
    is_failing: bool,
    /// The commands that met more errors after the faults than before the first fault.
    suspects: BTreeSet<String>,
    down: BTreeSet<ClientId>,
    /// The clients that are running a command, each with the signal that kills it.
    running: BTreeMap<ClientId, Arc<Notify>>,
    /// The guard of the commands that [`CommandClients::start_each`] runs.
    started: Option<oneshot::Receiver<()>>,
}

/// The clients that run commands.
pub(crate) struct CommandClients {
    context: Arc<RunContext>,
    executor: Executor,
    chosen: Vec<CommandOp>,
    /// A serial driver holds this exclusively, and parallel drivers share it.
    drivers: RwLock<()>,
    state: Mutex<State>,
    changed: Notify,
}

fn is_repeated(phase: Schedule) -> bool {
    phase.is_load() && phase != Schedule::Singleton
}

fn are_unseen_restarts_untested(history: &[Entry]) -> bool {
    let frozen = frozen_periods(history);
    !frozen.is_empty()
        && !executions(history).any(|it| {
            let is_within = |at: SimTime| it.start < at && at < it.end;
            it.passed_across_fault > 0 && frozen.iter().any(|period| is_within(period.start))
        })
}

impl CommandClients {
    /// Boots the commands' host, and runs those that precede time 0. Returns `None` if the system
    /// has no commands.
    pub(crate) async fn start(
        context: &Arc<RunContext>,
        pack: &dyn Pack,
    ) -> Option<CommandClients> {
        let clients = CommandClients::boot(context, pack)?;
        context.machine.extend_setup(clients.prepare()).await;
        Some(clients)
    }

    /// Boots the commands' host. Returns `None` if the system has no commands.
    pub(crate) fn boot(context: &Arc<RunContext>, pack: &dyn Pack) -> Option<CommandClients> {
        Some(CommandClients {
            executor: Executor::boot(context, pack)?,
            context: context.clone(),
            chosen: context
                .plan
                .chosen_commands()
                .into_iter()
                .cloned()
                .collect(),
            drivers: RwLock::default(),
            state: Mutex::default(),
            changed: Notify::new(),
        })
    }

    /// Runs the commands that precede the load.
    pub(crate) async fn prepare(&self) {
        for command in self.commands(Schedule::is_initial) {
            if self
                .executor
                .run(self.executor.id, command, false, pending())
                .await
                != Ending::Passed
            {
                return self.update(|it| (it.is_unprepared, it.has_left) = (true, true));
            }
        }
    }

    /// Numbers further operations together with those of `driver`.
    pub(crate) fn join(&self, driver: Driver<SimEnv>) {
        self.executor.join(driver);
    }

    /// Returns the time until which a command has stopped all faults.
    pub(crate) fn quiet_until(&self) -> SimTime {
        self.executor.quiet_until()
    }

    fn commands(&self, selects: fn(Schedule) -> bool) -> Vec<&CommandOp> {
        self.chosen.iter().filter(|it| selects(it.phase)).collect()
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().expect("this mutex is never poisoned")
    }

    fn update<T>(&self, change: impl FnOnce(&mut State) -> T) -> T {
        let result = change(&mut self.state());
        self.changed.notify_waiters();
        result
    }

    async fn wait(&self, is_done: impl Fn(&State) -> bool) {
        while !is_done(&self.state()) {
            self.changed.notified().await;
        }
    }

    /// Kills a client with its command, or restarts it. Returns whether that changed anything.
    pub(crate) fn set_down(&self, client: ClientId, is_down: bool) -> bool {
        self.update(|state| {
            if is_down {
                state
                    .running
                    .get(&client)
                    .into_iter()
                    .for_each(|it| it.notify_one());
                state.down.insert(client)
            } else {
                state.down.remove(&client)
            }
        })
    }

    /// Kills the running commands, and ends the load permanently.
    pub(crate) fn leave(&self) {
        self.update(|state| {
            state.has_left = true;
            state.running.values().for_each(|it| it.notify_one());
        });
    }

    /// Ends the load at the heal.
    pub(crate) fn stop(&self) {
        self.update(|it| it.is_stopped = true);
        if !self.commands(|it| it == Schedule::Eventually).is_empty() {
            self.leave();
        }
    }

    /// Runs the load for some more time after the recovery.
    pub(crate) async fn resume_for(&self, time: Duration) {
        self.update(|it| it.is_stopped = false);
        self.context.sleep(time).await;
        self.stop();
        self.wait(|it| it.running.is_empty()).await;
    }

    /// Runs the clients of the `commands` workload. The future may never complete.
    pub(crate) async fn run_load(&self, load: &LoadFactor) {
        let plan = &self.context.plan;
        let mut workloads = plan.planned_workloads().iter();
        if let Some(workload) = workloads.find(|it| it.written().kind() == COMMANDS.name) {
            let clients = (1..).zip(plan.command_clients().map(ClientId));
            let all = clients.map(|(n, id)| self.run_client(id, n, workload.source(n, ""), load));
            FuturesUnordered::from_iter(all).collect().await
        }
    }

    /// Runs the workload's client with this `number`. `source` determines its pauses.
    async fn run_client(
        &self,
        id: ClientId,
        number: u32,
        mut source: Box<dyn OpSource>,
        load: &LoadFactor,
    ) {
        if let (1, [singleton]) = (number, &self.commands(|it| it == Schedule::Singleton)[..]) {
            self.take_turn(id, singleton).await;
        }
        let repeated = self.commands(is_repeated);
        let mut rng = stream(
            self.context.plan.command_seed(),
            &format!("commands {number}"),
        );
        let (mut started, mut outage_start) = (self.context.now(), None);
        while let Some((pace, _)) = source.next().filter(|_| !repeated.is_empty()) {
            self.pause(pace, started, load).await;
            started = self.context.now();
            let command = *rng.pick(&repeated);
            if self.take_turn(id, command).await == Some(Ending::Passed) {
                outage_start = None;
            } else {
                // Starts are expensive, so they become rarer during a long outage.
                let since = *outage_start.get_or_insert(started);
                self.context.sleep(started.since(since) / 2).await;
            }
        }
    }

    /// Waits until the command that follows one that `started` is due.
    async fn pause(&self, pace: OpTiming, started: SimTime, load: &LoadFactor) {
        let ended = self.context.now();
        loop {
            let (times, load_changed) = load.current();
            let due = match faster(pace, times) {
                OpTiming::AfterLast(pause) => ended + pause,
                OpTiming::AfterStart(interval) => started + interval,
                OpTiming::At(time) => SimTime(0) + time,
            };
            tokio::select! {
                biased;
                () = load_changed.notified() => {}
                () = self.context.machine.sleep_until(due.max(self.context.now())), if times > 0 => return,
            }
        }
    }

    /// Runs a command of the load as soon as its schedule allows.
    async fn take_turn(&self, id: ClientId, command: &CommandOp) -> Option<Ending> {
        let may_start = |it: &State| !it.is_stopped && !it.has_left && !it.down.contains(&id);
        self.wait(may_start).await;
        let _permit = match command.phase {
            _ if self.context.trial().is_serial => (Some(self.drivers.write().await), None),
            Schedule::Serial => (Some(self.drivers.write().await), None),
            Schedule::During => (None, Some(self.drivers.read().await)),
            _ => (None, None),
        };
        if !may_start(&self.state()) {
            return None;
        }
        let kill = Arc::new(Notify::new());
        self.state().running.insert(id, kill.clone());
        let ending = self.executor.run(id, command, false, kill.notified()).await;
        self.update(|state| {
            state.running.remove(&id);
            state.was_any_killed |= ending == Ending::Killed;
            state.is_failing = ending != Ending::Passed;
        });
        Some(ending)
    }

    /// Waits for the running commands. Each repeated command must then pass again.
    pub(crate) async fn recover(&self, deadline: Deadline<'_>) {
        self.wait(|it| it.running.is_empty()).await;
        let client = ClientId(self.context.plan.command_clients().start);
        for command in self.commands(is_repeated) {
            if !self.state().has_left {
                self.run_until_served(client, command, deadline).await;
                self.note_errors(command, self.executor.late_errors(command));
            }
        }
    }

    async fn run_until_served(
        &self,
        client: ClientId,
        command: &CommandOp,
        deadline: Deadline<'_>,
    ) {
        let must_repeat = is_repeated(command.phase) && self.executor.has_seen_fault();
        let (mut failures, mut doubts) = (0, 0);
        let (mut passes, mut errors, mut has_relapsed) = (0, Errors::default(), false);
        loop {
            let is_last = failures + 1 >= RECOVERY_ATTEMPTS_MIN && self.context.now() >= deadline();
            match self.executor.run(client, command, is_last, pending()).await {
                Ending::Passed => {
                    let sent = self.executor.take_requests(command);
                    errors.add_once_served(&sent, self.context.plan.nodes());
                    passes += 1;
                    let is_enough = passes >= RECOVERY_PASSES[usize::from(has_relapsed)]
                        || (!has_relapsed
                            && (sent.is_empty() || errors.count.requests >= RECOVERY_REQUESTS_MIN));
                    if must_repeat && is_enough {
                        self.note_errors(command, errors.count);
                    }
                    if !must_repeat || is_enough {
                        return;
                    }
                    continue;
                }
                Ending::Unserved => has_relapsed |= passes > 0,
                Ending::Doubtful
                    if doubts + 1 < RECOVERY_ATTEMPTS_MIN && self.executor.has_seen_fault() =>
                {
                    doubts += 1;
                }
                Ending::Killed => return self.update(|it| it.was_any_killed = true),
                Ending::Doubtful if must_repeat => {
                    let sent = self.executor.take_requests(command);
                    errors.add(&sent, self.context.plan.nodes(), true);
                    return self.note_errors(command, errors.count);
                }
                Ending::Doubtful | Ending::Failed => return,
            }
            let pause = RETRY_PAUSE * (1 << failures.min(6));
            (failures, passes, errors) = (failures + 1, 0, Errors::default());
            self.context.sleep(pause).await;
        }
    }

    /// Runs each command of the load once, unless their preparation has failed. Returns the names of
    /// those that have not passed.
    pub(crate) async fn run_each_once(&self) -> Vec<String> {
        let mut failed = Vec::new();
        let client = ClientId(self.context.plan.command_clients().start);
        for command in self.commands(Schedule::is_load) {
            if self.take_turn(client, command).await != Some(Ending::Passed) {
                failed.push(command.name.clone());
            }
        }
        failed
    }

    /// Like [`CommandClients::run_each_once`], but in the background and without a record. `on_end`
    /// receives whether any command has failed.
    pub(crate) fn start_each(&self, on_end: impl FnOnce(bool) + Send + 'static) {
        let mut all = self.commands(Schedule::is_load);
        all.retain(|_| !self.state().is_unprepared);
        let guard = self.executor.start_unrecorded(&all, on_end);
        self.state().started = Some(guard);
    }

    /// Kills the commands of [`CommandClients::start_each`].
    pub(crate) fn kill_started(&self) {
        self.state().started = None;
    }

    /// Runs each command of the load until it is served. The pauses add up to the time for a recovery.
    pub(crate) async fn try_each(&self) {
        let client = ClientId(self.context.plan.command_clients().start);
        let mut unserved = self.commands(Schedule::is_load);
        unserved.retain(|_| !self.state().is_unprepared);
        let patience = self.context.plan.liveness.within;
        for pause in [Duration::ZERO, patience / 8, patience] {
            if unserved.is_empty() {
                break;
            }
            self.context.sleep(pause).await;
            for command in std::mem::take(&mut unserved) {
                let ending = self.executor.run(client, command, false, pending()).await;
                unserved.extend((ending == Ending::Unserved).then_some(command));
            }
        }
    }

    /// Returns the process on the commands' host.
    pub(crate) fn process(&self) -> Arc<Process> {
        self.executor.process.clone()
    }

    /// Returns whether the load has commands that can run again.
    pub(crate) fn has_repeated(&self) -> bool {
        !self.state().is_unprepared && !self.commands(is_repeated).is_empty()
    }

    /// Returns whether the load can still send requests.
    pub(crate) fn may_send(&self) -> bool {
        let (has_repeated, state) = (self.has_repeated(), self.state());
        !state.has_left && (has_repeated || !state.running.is_empty())
    }

    /// Returns whether the last execution of the load did not pass.
    pub(crate) fn is_failing(&self) -> bool {
        self.state().is_failing
    }

    /// Runs each repeated command once more without recording it, and returns whether all passed.
    pub(crate) async fn repeated_pass(&self) -> bool {
        for command in self.commands(is_repeated) {
            if !self.executor.run_unrecorded(command).await.0 {
                return false;
            }
        }
        self.has_repeated()
    }

    /// Runs the final commands, and records what keeps the run from being valid.
    pub(crate) async fn finish(&self, deadline: Deadline<'_>) {
        if self.state().is_unprepared {
            return;
        }
        let mut last = self.commands(Schedule::is_final);
        last.dyn_sort_by_key(|it| it.phase != Schedule::After);
        for command in last {
            if command.phase == Schedule::Finally && self.state().was_any_killed {
                self.executor
                    .note_unfinished(command, "did not run, because a command was killed");
            } else {
                self.run_until_served(self.executor.id, command, deadline)
                    .await;
            }
        }
        for command in self.commands(Schedule::is_load) {
            if !self.state().has_left {
                self.executor.require_success(command);
            }
            self.executor.require_contact(command);
        }
        let is_durable = self.context.plan.profile().guarantees.durable;
        if is_durable && self.context.recorder.inspect(are_unseen_restarts_untested) {
            let event = UNSEEN_UNTESTED;
            self.context.record(EntryKind::Event { event, node: None });
        }
        let load = self.commands(Schedule::is_load);
        self.executor.require_requests(&if load.is_empty() {
            self.commands(Schedule::is_final)
        } else {
            load
        });
        for command in self.commands(|it| !it.is_initial()) {
            self.executor.require_work(command);
        }
    }
}
