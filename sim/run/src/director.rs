//! Runs a plan from boot to end.
//!
//! ```text
//! faults and load │ heal │ recovery │ final reads │ leaders settle │ replicas converge │ end
//! ```

use crate::{
    audit,
    binary_recorder::{BinaryRecorder, BinaryTap},
    capture::Capture,
    clients::Clients,
    commands,
    context::RunContext,
    damage::Damage,
    driver::Driver,
    faults::Faults,
    heal::{Healer, with_background},
    interpreter::Interpreter,
    leadership::await_stable_leaders,
    load_factor::LoadFactor,
    membership::{Membership, reserve_nodes},
    overrides::Overrides,
    pack::{ClientContext, Connect, NewClient, Pack, StreamSink},
    probe::probe_nodes,
    quorum::QuorumMonitor,
    recorder::{ContinueFn, MonitorSchedule, Recorder},
    service_events::FinalReadPlan,
    settle::{note_unnoticed_faults, settle},
    time_limits::record_time_limits,
    timeouts,
    trace::Trace,
};
use squall_effect::Party;
use squall_history::{ClientId, EntryKind, History, NodeId, ProbedState, SimTime, digest_of};
use squall_machine::{
    DiskProfile, LinkProfile, Machine, MachineConfig, SimEnv, SimNet, Tap, cpu_clock,
};
use squall_scenario::{
    ClientOptions, Framing, Number, Plan, Sticky, faults::Family, yaml::suggest,
};
use squall_wire::{PacketCapture, TraceEvent};
use std::{sync::Arc, time::Duration};
use tokio::sync::Notify;

/// The result of running a plan.
#[derive(Debug)]
pub struct Run {
    /// The history that was recorded during the run.
    pub history: History,
    /// The history's digest, which identifies the run.
    pub digest: String,
    /// The simulated duration of the run.
    pub sim: Duration,
    /// The CPU time that the run's thread used, plus the time to compute the digest.
    pub cpu: Duration,
    /// True if the history was truncated at [`HISTORY_MAX`](crate::HISTORY_MAX) entries.
    pub overflowed: bool,
    /// True if the caller stopped the run early. The history then has no `End` entry.
    pub stopped: bool,
}

/// An error that prevents a plan from running to its end.
#[derive(Debug, PartialEq, Eq)]
pub enum RunError {
    /// The plan enables a planted bug that the system under test does not define.
    NoSuchBug {
        /// The unknown bug name that the plan uses.
        name: String,
        /// The names of the planted bugs that the system under test defines.
        known: Vec<&'static str>,
    },
    /// The simulator or a client panicked, or the run was aborted. This is not a verdict on the
    /// system under test.
    Harness(String),
}

impl std::fmt::Display for RunError {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match self {
            RunError::NoSuchBug { name, known } if known.is_empty() => {
                write!(f, "there is no planted bug `{name}`: this system has none")
            }
            RunError::NoSuchBug { name, known } => write!(
                f,
                "there is no planted bug `{name}`: {}",
                suggest(name, known)
            ),
            RunError::Harness(reason) => write!(f, "the harness itself failed: {reason}"),
        }
    }
}

impl std::error::Error for RunError {}

/// Runs a plan on a new simulated machine. The same plan and pack always produce the same history.
///
/// This only records the history. It does not run the checkers. See the [crate
/// documentation](crate) for a complete example.
///
/// # Errors
/// If the plan enables an unknown planted bug, or the harness itself fails.
pub fn run(plan: &Plan, pack: Arc<dyn Pack>) -> Result<Run, RunError> {
    run_while(plan, pack, None)
}

/// Returns the configuration of the simulated machine on which `plan` runs.
fn config(plan: &Plan, pack: &dyn Pack) -> Result<MachineConfig, RunError> {
    let known: Vec<&'static str> = pack.bugs().iter().map(|bug| bug.name).collect();
    if let Some(name) = plan
        .bugs
        .iter()
        .find(|name| !known.contains(&name.as_str()))
    {
        return Err(RunError::NoSuchBug {
            name: name.clone(),
            known,
        });
    }
    let binary = pack.binary_system();
    let can_upgrade = binary.as_ref().is_some_and(|binary| binary.can_upgrade);
    if plan.system_file() != binary.as_ref().map(|binary| &*binary.name)
        || (plan.upgrades() && !can_upgrade)
    {
        let reason = "the plan and the pack are not for the same system file";
        return Err(RunError::Harness(reason.to_string()));
    }
    let (network, disk) = (&plan.cluster.network, &plan.cluster.disk);
    Ok(MachineConfig {
        world_seed: plan.world_seed(),
        nodes: plan.nodes() + reserve_nodes(plan),
        clients: plan.clients(),
        link: LinkProfile {
            latency_min: network.latency.0.min,
            latency_max: network.latency.0.max,
            loss: network.loss,
            bandwidth: None,
        },
        disk: DiskProfile {
            sync_min: disk.sync.0.min,
            sync_max: disk.sync.0.max,
        },
        bugs: plan.bugs.iter().cloned().collect(),
        http2: plan
            .planned_faults()
            .iter()
            .any(|fault| fault.fault.family() == Family::Http2),
        drawn_anew: None,
    })
}

/// Runs a plan, periodically passing new history entries to `should_continue`, and stops early if
/// that function returns false. Up to that point, the history is the same as with [`run`].
///
/// # Errors
/// Fails in the same cases as [`run`].
pub fn run_while(
    plan: &Plan,
    pack: Arc<dyn Pack>,
    should_continue: Option<ContinueFn>,
) -> Result<Run, RunError> {
    run_with_overrides(plan, pack, Overrides::default(), should_continue)
}

/// Runs a plan with the changes in `overrides`, such as exempting a host from faults. As in
/// [`run_while`], `should_continue` can stop the run early.
///
/// # Errors
/// Fails in the same cases as [`run`].
pub fn run_with_overrides(
    plan: &Plan,
    pack: Arc<dyn Pack>,
    overrides: Overrides,
    should_continue: Option<ContinueFn>,
) -> Result<Run, RunError> {
    let options = RunOptions {
        overrides,
        should_continue,
        ..Default::default()
    };
    run_with(plan, pack, options).map(|(run, _)| run)
}

/// Options for [`run_with`]. The default is an ordinary run.
#[derive(Default)]
#[non_exhaustive]
pub struct RunOptions {
    /// Changes to the run, such as exempting a host from faults.
    pub overrides: Overrides,
    /// A function that can stop the run early, as in [`run_while`].
    pub should_continue: Option<ContinueFn>,
    /// The time at which to stop the run.
    pub until: Option<SimTime>,
    /// The times between which to trace, as in [`run_traced`].
    pub trace: Option<(SimTime, SimTime)>,
    /// The recorder of the nodes' output and system calls. It can be read even after an abort.
    pub binaries: Option<Arc<BinaryRecorder>>,
}

/// Runs a plan with any combination of options. Returns the run and its trace, which is empty
/// unless one was requested.
///
/// # Errors
/// Fails in the same cases as [`run`].
pub fn run_with(
    plan: &Plan,
    pack: Arc<dyn Pack>,
    options: RunOptions,
) -> Result<(Run, Vec<TraceEvent>), RunError> {
    let config = MachineConfig {
        drawn_anew: options.overrides.drawn_anew,
        ..config(plan, &*pack)?
    };
    let nodes = config.nodes;
    let trace = options
        .trace
        .map(|(from, to)| (Arc::new(Trace::new(from, to, nodes)), pack.schema()));
    let mut tap = trace
        .as_ref()
        .map(|(trace, _)| trace.clone() as Arc<dyn Tap>);
    if let Some(recorder) = options.binaries {
        let next = tap;
        tap = Some(Arc::new(BinaryTap {
            recorder,
            nodes,
            next,
        }));
    }
    let observer = RunObserver {
        should_continue: options.should_continue,
        until: options.until,
        tap,
        ..Default::default()
    };
    let (run, _) = run_observed(config, plan, pack, options.overrides, observer)?;
    let events = trace.map(|(trace, schema)| trace.take(schema.as_ref()));
    Ok((run, events.unwrap_or_default()))
}

/// Runs a plan, and stops early if `should_continue` returns false. Unlike [`run_while`], this
/// calls the function only between phases: when all faults end, and before the final reads.
///
/// # Errors
/// Fails in the same cases as [`run`].
pub fn run_by_phases(
    plan: &Plan,
    pack: Arc<dyn Pack>,
    should_continue: ContinueFn,
) -> Result<Run, RunError> {
    let observer = RunObserver {
        should_continue: Some(should_continue),
        schedule: MonitorSchedule::BetweenPhases,
        ..Default::default()
    };
    run_observed(
        config(plan, &*pack)?,
        plan,
        pack,
        Overrides::default(),
        observer,
    )
    .map(|(run, _)| run)
}

/// Runs a plan, and returns the run with a trace of the network messages, disk syncs, timers and
/// log lines between the times `from` and `to`.
///
/// # Errors
/// Fails in the same cases as [`run`].
pub fn run_traced(
    plan: &Plan,
    pack: Arc<dyn Pack>,
    from: SimTime,
    to: SimTime,
) -> Result<(Run, Vec<TraceEvent>), RunError> {
    traced(plan, pack, (from, to), None)
}

/// Runs a plan until the time `to`, and returns the run with a trace of the events from the time
/// `from` onwards. Fails in the same cases as [`run_traced`].
pub fn run_traced_until(
    plan: &Plan,
    pack: Arc<dyn Pack>,
    from: SimTime,
    to: SimTime,
) -> Result<(Run, Vec<TraceEvent>), RunError> {
    traced(plan, pack, (from, to), Some(to))
}

fn traced(
    plan: &Plan,
    pack: Arc<dyn Pack>,
    window: (SimTime, SimTime),
    until: Option<SimTime>,
) -> Result<(Run, Vec<TraceEvent>), RunError> {
    let options = RunOptions {
        trace: Some(window),
        until,
        ..Default::default()
    };
    run_with(plan, pack, options)
}

/// Runs a plan, and returns the run with a packet capture of all network traffic.
///
/// # Errors
/// Fails in the same cases as [`run`].
pub fn run_captured(plan: &Plan, pack: Arc<dyn Pack>) -> Result<(Run, PacketCapture), RunError> {
    let config = config(plan, &*pack)?;
    let capture = Arc::new(Capture::new(config.nodes));
    let (run, _) = run_observed(
        config,
        plan,
        pack,
        Overrides::default(),
        RunObserver {
            tap: Some(capture.clone()),
            ..Default::default()
        },
    )?;
    Ok((run, capture.take()))
}

/// The state of the nodes at one point in a run, and the messages in flight at that point.
pub type RunSnapshot = (ProbedState, Vec<TraceEvent>);

/// Runs a plan until the time `at`, and returns the run with a snapshot of the cluster at that
/// time. The snapshot is `None` if the run ended earlier.
///
/// # Errors
/// Fails in the same cases as [`run`].
pub fn run_to(
    plan: &Plan,
    pack: Arc<dyn Pack>,
    at: SimTime,
) -> Result<(Run, Option<RunSnapshot>), RunError> {
    let config = config(plan, &*pack)?;
    let trace = Arc::new(Trace::new(SimTime(0), at, config.nodes));
    let schema = pack.schema();
    let observer = RunObserver {
        tap: Some(trace.clone()),
        until: Some(at),
        ..Default::default()
    };
    let (run, holdings) = run_observed(config, plan, pack, Overrides::default(), observer)?;
    Ok((
        run,
        holdings.map(|holdings| (holdings, trace.on_the_wire(schema.as_ref()))),
    ))
}

/// Options for observing a run. They may stop it early, but do not otherwise change it.
#[derive(Default)]
struct RunObserver {
    should_continue: Option<ContinueFn>,
    schedule: MonitorSchedule,
    tap: Option<Arc<dyn Tap>>,
    /// The time at which to stop the run and collect the nodes' state.
    until: Option<SimTime>,
}

fn run_observed(
    config: MachineConfig,
    plan: &Plan,
    pack: Arc<dyn Pack>,
    overrides: Overrides,
    RunObserver {
        should_continue,
        schedule,
        tap,
        until,
    }: RunObserver,
) -> Result<(Run, Option<ProbedState>), RunError> {
    let recorder = Arc::new(Recorder::new(
        config.nodes,
        pack.service_events(),
        tap,
        pack.tracks_io(),
    ));
    let (plan, run_recorder) = (plan.clone(), recorder.clone());
    let ran = Machine::run_watched(config, recorder.clone(), move |machine| async move {
        configure_streams(&machine, plan.profile().framing, &*pack);
        let context = RunContext {
            machine: machine.clone(),
            recorder: run_recorder.clone(),
            plan,
            spared: overrides.spared,
        };
        let director = Director::new(Arc::new(context), pack);
        should_continue
            .into_iter()
            .for_each(|should_continue| run_recorder.monitor(should_continue, schedule));
        let mut whole =
            std::pin::pin!(run_recorder.unless_stopped(director.direct(overrides.clients_leave)));
        let is_cut = tokio::select! {
            biased;
            () = &mut whole => false,
            () = machine.sleep_until(until.unwrap_or(SimTime::MAX)), if until.is_some() => true,
        };
        let holdings = is_cut.then(|| director.interpreter.membership.holdings());
        let recorded = run_recorder.take();
        audit::assert_well_formed(&recorded.history);
        (recorded, holdings, machine.now())
    });
    let ((recorded, holdings, sim), cpu) = ran.map_err(|panic| {
        let text = panic
            .downcast_ref::<String>()
            .cloned()
            .or_else(|| panic.downcast_ref::<&str>().map(|s| s.to_string()));
        RunError::Harness(text.unwrap_or_else(|| "a panic without a message".to_string()))
    })?;
    if let Some(reason) = recorded.harness_failure {
        return Err(RunError::Harness(reason));
    }
    let digesting = cpu_clock();
    let run = Run {
        digest: digest_of(&recorded.history),
        history: recorded.history,
        sim: Duration::from_nanos(sim.0),
        cpu: cpu + digesting.elapsed(),
        overflowed: recorded.overflowed,
        stopped: recorded.stopped || holdings.is_some(),
    };
    Ok((run, holdings))
}

/// Chooses how the network treats the bytes of the system's connections.
fn configure_streams(machine: &Machine, framing: Framing, pack: &dyn Pack) {
    // A protocol may rely on TCP's checksum, which turns a corrupted segment into a lost one.
    if framing == Framing::Opaque {
        machine.verify_checksums();
    }
    // In process, a library reassembles HTTP/2 frames, so the service would never observe pieces.
    if framing == Framing::Opaque || pack.runs_binaries() {
        machine.split_streams();
    }
}

struct Director {
    context: Arc<RunContext>,
    pack: Arc<dyn Pack>,
    interpreter: Interpreter,
}

impl Director {
    fn new(context: Arc<RunContext>, pack: Arc<dyn Pack>) -> Director {
        let membership = Arc::new(Membership::new(context.clone(), pack.clone()));
        let damage = Arc::new(Damage::new(context.clone(), membership.clone()));
        let clients = Clients::new(context.clone());
        let interpreter = Interpreter {
            context: context.clone(),
            membership,
            damage,
            clients,
            load_factor: Arc::new(LoadFactor::default()),
            quorum: QuorumMonitor::default(),
        };
        Director {
            context,
            pack,
            interpreter,
        }
    }

    async fn direct(&self, clients_leave: Option<SimTime>) {
        if let Some(available) = &self.context.plan.available {
            self.context.record(EntryKind::Available {
                max_gap: available.max_gap.as_nanos() as u64,
                until: available.until,
            });
        }
        for never in &self.context.plan.never {
            self.context.record(EntryKind::Never(never.limit()));
        }
        if self.context.plan.allow_early_faults {
            let event = squall_judge::EARLY_FAULTS_ALLOWED;
            self.context.record(EntryKind::Event { event, node: None });
        }
        self.apply_zones();
        let membership = &self.interpreter.membership;
        membership
            .founders()
            .into_iter()
            .for_each(|id| membership.boot(id));
        if self.context.plan.has_setup_phase() {
            commands::run_setup(&self.context, membership).await;
        }
        let driver = self.start_clients();
        let healer = Healer::new(&self.interpreter);
        let play = async {
            let Interpreter {
                context,
                damage,
                quorum,
                ..
            } = &self.interpreter;
            with_background(
                Faults::new(&self.interpreter).run(),
                quorum.record_periods(context, membership, damage),
            )
            .await;
            let healed = healer.heal().await;
            healer
                .with_restarts(self.after_the_heal(&healer, driver, healed))
                .await;
        };
        let play = with_background(play, membership.restart_on_request());
        let setup = commands::run_setup_during_faults(&self.context, membership);
        let play = with_background(play, setup);
        let context = &*self.context;
        let limits = record_time_limits(
            &context.plan,
            timeouts::slack(&context.plan),
            context,
            |at| context.machine.sleep_until(at),
        );
        let play = with_background(play, limits);
        match clients_leave {
            None => play.await,
            Some(at) => with_background(play, self.clients_leave(at)).await,
        }
        // The findings are about shared memory, which separate processes do not have.
        let tracker = self.context.recorder.io.iter();
        tracker
            .filter(|_| !self.pack.runs_binaries())
            .flat_map(|io| io.findings())
            .for_each(|event| self.context.record(event));
        self.context.record(EntryKind::End);
    }

    async fn clients_leave(&self, at: SimTime) {
        self.context.machine.sleep_until(at).await;
        self.interpreter.clients.kill_all();
    }

    /// Adds the latency between zones to every link that crosses them.
    fn apply_zones(&self) {
        let Some(zones) = &self.context.plan.cluster.network.zones else {
            return;
        };
        let machine = &self.context.machine;
        let zone = |party: &Party| zones.groups.iter().position(|group| group.contains(party));
        let nodes = self
            .interpreter
            .membership
            .hosts()
            .keys()
            .map(|id| Party::Node(*id));
        let all: Vec<Party> = nodes
            .chain((1..=self.context.plan.clients()).map(|id| Party::Client(ClientId(id))))
            .collect();
        let near = machine.config().link.clone();
        let latency_min = near.latency_min + zones.between.0.min;
        let far = LinkProfile {
            latency_min,
            latency_max: near.latency_max + zones.between.0.max,
            ..near
        };
        for (from, to) in all
            .iter()
            .flat_map(|from| all.iter().map(move |to| (from, to)))
        {
            if zone(from) != zone(to) {
                machine.set_link(
                    self.context.host(*from),
                    self.context.host(*to),
                    far.clone(),
                );
            }
        }
    }

    /// Returns two sets of client options. The first applies while faults are being injected, and
    /// the second after all faults have ended.
    fn client_options(&self) -> [ClientOptions; 2] {
        let plan = &self.context.plan;
        [plan.client_options.clone(), timeouts::healed_clients(plan)]
    }

    /// Returns the initial nodes that clients may contact.
    fn initial_contacts(&self) -> Vec<NodeId> {
        let membership = &self.interpreter.membership;
        let (mut nodes, contacts) = (membership.founders(), membership.contacts());
        nodes.retain(|id| contacts.contains_key(id));
        nodes
    }

    /// Returns a function that creates a client. The returned function must be called on that
    /// client's host.
    fn connect(&self) -> Connect {
        let (pack, hosts) = (self.pack.clone(), self.interpreter.membership.contacts());
        let [options, healed] = self.client_options();
        let initial = self.initial_contacts();
        let params = self.context.plan.params().clone();
        Arc::new(
            move |NewClient {
                      ordinal,
                      sink,
                      is_healed,
                  }| {
                let options = if is_healed { &healed } else { &options };
                let mut members = hosts.clone();
                if let Some(sticky) = options.sticky {
                    let node = match sticky {
                        Sticky::To(node) => node,
                        Sticky::Each => initial[(ordinal as usize - 1) % initial.len()],
                    };
                    members.retain(|id, _| *id == node);
                }
                let retries = options.retries.map(Number::to_u32);
                let client = ClientContext {
                    members,
                    net: SimNet::current(),
                    op_timeout: options.timeout,
                    retries,
                    ordinal,
                    sink,
                };
                pack.client_with_params(client, &params)
            },
        )
    }

    /// Starts every client on its own host.
    fn start_clients(&self) -> Driver<SimEnv> {
        let options = self.client_options();
        let mut final_reads = self.pack.leftovers();
        final_reads.set_nodes(&self.initial_contacts());
        let driver = Driver::new(
            self.context.clone(),
            self.interpreter.load_factor.clone(),
            self.connect(),
            options,
            final_reads,
        );
        if self.context.plan.available.is_some() {
            driver.probe_after_waits();
        }
        self.interpreter.clients.begin(driver.clone());
        driver
    }

    async fn after_the_heal(&self, healer: &Healer<'_>, driver: Driver<SimEnv>, healed: SimTime) {
        let context = &self.context;
        let mut deadline = healed + context.plan.liveness.within;
        driver.begin_recovery(healed);
        loop {
            self.wait(&driver, deadline, || driver.has_recovered())
                .await;
            // A node that had to be restarted after the heal gets the full recovery time again.
            let later = healer.recovery_deadline(healed);
            if driver.has_recovered() || later <= deadline {
                break;
            }
            deadline = later;
        }
        commands::await_commands(context, &self.interpreter.membership).await;
        if !driver.has_recovered() {
            self.interpreter.membership.require_readiness().await;
        }
        if let Some(prompt) = context
            .plan
            .prompt
            .as_ref()
            .filter(|_| driver.has_recovered())
        {
            context.record(EntryKind::Calm {
                within: prompt.within.as_nanos() as u64,
            });
            context.sleep(prompt.lasts).await;
        }
        driver.stop();
        self.wait(
            &driver,
            context.now() + Duration::from_secs(60).max(driver.abandon_timeout() * 2),
            || driver.has_ended(),
        )
        .await;
        context.record(EntryKind::FinalReads);
        // Even after a late recovery, the client needs time to find the remaining nodes.
        let until = deadline.max(context.now() + driver.read_grace());
        self.final_reads(
            &driver,
            driver.final_read_plan(timeouts::slack(&context.plan)),
            until,
        )
        .await;
        await_stable_leaders(context, healer.recovery_deadline(healed)).await;
        // Waiting for data to expire may have outlasted the recovery deadline.
        settle(
            context,
            &self.interpreter.membership,
            healer
                .recovery_deadline(healed)
                .max(context.now() + timeouts::settling(&context.plan)),
        )
        .await;
        self.interpreter.membership.require_readiness().await;
        note_unnoticed_faults(context, &self.interpreter.membership);
        if self.pack.runs_binaries() && driver.has_recovered() {
            self.probe(&driver, healer.recovery_deadline(healed)).await;
        }
        let membership = &self.interpreter.membership;
        commands::run_checks(context, membership, driver.has_recovered()).await;
    }

    /// Tests the ready nodes that report no final state, since an open port proves little.
    async fn probe(&self, driver: &Driver<SimEnv>, deadline: SimTime) {
        let (context, membership) = (&self.context, &self.interpreter.membership);
        let mut nodes = self.initial_contacts();
        nodes.retain(|&id| {
            !membership.has_queries()
                && context.machine.is_running(context.machine.node(id))
                && !membership.is_starting(id)
                && !context.recorder.is_damaged(id)
                && !membership.state(id).is_leaving
        });
        let mut reads = driver.final_read_plan(Duration::ZERO).reads;
        reads.retain(|read| !read.may_write());
        let (pack, hosts) = (self.pack.clone(), membership.contacts());
        let op_timeout = timeouts::healed_clients(&context.plan).timeout;
        let params = context.plan.params().clone();
        let connect = move |node| {
            let client = ClientContext {
                members: [(node, hosts[&node])].into(),
                net: SimNet::current(),
                op_timeout,
                retries: Some(0),
                ordinal: 1,
                sink: StreamSink::new(drop),
            };
            pack.client_with_params(client, &params)
        };
        probe_nodes(context, nodes, reads, connect, deadline).await;
    }

    /// Waits until `done` returns true or the deadline passes. `done` is re-evaluated whenever the
    /// clients make progress.
    async fn wait(
        &self,
        driver: &Driver<SimEnv>,
        deadline: SimTime,
        mut done: impl FnMut() -> bool,
    ) {
        let mut late = std::pin::pin!(self.context.machine.sleep_until(deadline));
        while !done() {
            tokio::select! {
                biased;
                () = driver.changed() => {}
                () = &mut late => return,
            }
        }
    }

    /// Performs the reads that verify the data at the end of the run, as the first client (c1).
    async fn final_reads(
        &self,
        driver: &Driver<SimEnv>,
        reads_plan: FinalReadPlan,
        deadline: SimTime,
    ) {
        let machine = &self.context.machine;
        let host = machine.client_host(1);
        machine.end_process(host, false);
        let nodes_total = self.interpreter.membership.hosts().len() as u32;
        let (poll_timeout, count) = (reads_plan.poll_timeout, reads_plan.count());
        let finished = Arc::new(Notify::new());
        let (reads, notify) = (
            driver.final_reads(reads_plan, deadline, nodes_total),
            finished.clone(),
        );
        machine.boot(host, |_| async move {
            reads.await;
            notify.notify_one();
            Ok(())
        });
        // The timeout covers a client that panics. The panic is returned as a harness error.
        let late = machine.sleep_until(
            deadline.max(machine.now())
                + poll_timeout
                + (driver.abandon_timeout() + driver.read_grace()) * (count + nodes_total + 1),
        );
        tokio::select! {
            biased;
            () = finished.notified() => {}
            () = late => {}
        }
    }
}
