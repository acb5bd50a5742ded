//! Creates the machine for a plan, runs its setup phase and its scenario, and collects the result.

use crate::{
    branching::{
        branch::Branch,
        course::Course,
        link::{CloneLink, PauseAt},
        past::Past,
        ticks::{Link, tick},
        versions::Versions,
    },
    clients::command_clients::CommandClients,
    context::{CurrentPlan, RunContext, changes_members},
    deployment,
    faults::{
        freezer::perform_trial, inferred_leader::InferredLeader, message_faults::needs_messages,
    },
    finished::Run,
    hosting::Hosting,
    membership::{Membership, node_hosts},
    pack::Pack,
    phases::{
        attempts::{NewEvents, share_monitor},
        director::Director,
        setup::{set_up, takeover},
        warm_up::end_unused_clients,
    },
    record::{
        audit,
        call_survey::CallSurvey,
        delivery_tap::DeliveryTap,
        disk_survey::DiskSurvey,
        recorder::{Recorded, Recorder},
        tee::tee,
    },
    recovery::heal::with_background,
    requests::{CallTap, run_tests_until},
};
use squall_collections::Collect;
use squall_history::{EntryKind, ProbedState, SimTime, digest_of, stacks::DumpReason};
use squall_machine::{
    AbortKind, BusyWaits, DiskProfile, LinkProfile, Machine, MachineConfig, StackLog, Tap,
    cpu_clock, take_abort_if,
};
use squall_scenario::{Framing, Plan, faults::Family, yaml::suggest};
use std::{
    cmp::Ordering,
    collections::BTreeMap,
    sync::{Arc, Mutex, MutexGuard, OnceLock, PoisonError},
    time::Duration,
};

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

/// The way in which a template continues.
pub enum Continuation {
    /// This is a copy of the OS process, which runs the branch.
    Copy(Box<Branch>, Box<dyn CloneLink>),
    /// Its tests advance to the request at which this plan takes over from them.
    Advance(Box<Plan>),
    /// It ends.
    End,
}

/// Runs while a template is frozen. Its argument compares the progress of the template with the end of
/// a plan's setup phase.
pub type ServeFn = Box<dyn FnMut(&dyn Fn(&Plan) -> Ordering) -> Continuation + Send>;

/// Options for observing a run. They do not change it.
#[derive(Default)]
pub(crate) struct Observer {
    pub(crate) tap: Option<Arc<dyn Tap>>,
    pub(crate) disks: Option<Arc<DiskSurvey>>,
    pub(crate) stacks: Option<Arc<StackLog>>,
    pub(crate) fork: Option<ServeFn>,
    pub(crate) survey: Option<Arc<CallSurvey>>,
}

/// The result of [`simulate`].
pub(crate) struct Outcome {
    pub(crate) run: Run,
    /// The nodes' state, if the run was stopped at a given time.
    pub(crate) holdings: Option<ProbedState>,
    pub(crate) past: Past,
}

/// Returns the configuration of the simulated machine on which `plan` runs.
fn config(plan: &Plan, pack: &dyn Pack) -> Result<MachineConfig, RunError> {
    let known: Vec<&'static str> = pack.catalog().bugs.iter().map(|bug| bug.name).collect();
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
        nodes: node_hosts(plan),
        clients: plan.client_hosts(),
        link: LinkProfile {
            latency_min: network.latency.0.min,
            latency_max: network.latency.0.max,
            loss: network.loss,
            bandwidth: plan.bandwidth(),
        },
        disk: DiskProfile {
            sync_min: disk.sync.0.min,
            sync_max: disk.sync.0.max,
        },
        bugs: plan.bugs.iter().cloned().collect(),
        http2: plan
            .planned_faults()
            .iter()
            .any(|fault| fault.fault.info().family == Family::Http2),
        reseed: None,
    })
}

/// Returns the plan's numeric parameters, which a node reads with `Env::limit`.
fn limits(plan: &Plan) -> BTreeMap<String, usize> {
    let params = plan.params().iter();
    params
        .filter_map(|(name, value)| Some((name.clone(), value.parse().ok()?)))
        .collect_map()
}

/// Runs `branch` on a new machine.
///
/// The run starts again whenever a program gets stuck in a busy wait that can be avoided.
pub(crate) fn simulate(
    mut branch: Branch,
    pack: Arc<dyn Pack>,
    observer: Observer,
) -> Result<Outcome, RunError> {
    let waits = Arc::new(BusyWaits::default());
    if !Hosting::of(&*pack).may_busy_wait {
        return attempt(waits, branch, pack, observer);
    }
    let monitor = branch
        .should_continue
        .take()
        .map(|it| share_monitor(it, waits.clone()));
    let tap = observer
        .tap
        .map(|tap| NewEvents::before(tap, waits.clone()));
    let fork = observer.fork.map(|fork| Arc::new(Mutex::new(fork)));
    loop {
        let branch = Branch {
            plan: branch.plan.clone(),
            trial: branch.trial.clone(),
            should_continue: monitor.as_ref().map(|copy| copy()),
            ..branch
        };
        let observer = Observer {
            stacks: observer.stacks.clone(),
            tap: tap.clone(),
            disks: observer.disks.clone(),
            survey: observer.survey.clone().inspect(|it| it.clear()),
            fork: fork.clone().map(|it| -> ServeFn {
                Box::new(move |progress| {
                    it.lock().unwrap_or_else(PoisonError::into_inner)(progress)
                })
            }),
        };
        let result = attempt(waits.clone(), branch, pack.clone(), observer);
        if !waits.is_abandoned() {
            return result;
        }
    }
}

fn attempt(
    waits: Arc<BusyWaits>,
    branch: Branch,
    pack: Arc<dyn Pack>,
    Observer {
        stacks,
        tap,
        disks,
        fork,
        survey,
    }: Observer,
) -> Result<Outcome, RunError> {
    let setup = branch.plan.setup_plan();
    let whole = branch_config(&branch, &*pack)?;
    let first = match &setup {
        Some(setup) => MachineConfig {
            nodes: whole.nodes,
            clients: 0,
            ..config(setup, &*pack)?
        },
        None => whole,
    };
    let recorder = Arc::new_cyclic(|recorder| {
        // Even if this plan does not need the leader, a clone's plan may.
        let tap = if branch.plan.can_infer_leader() {
            Some(tee(
                Arc::new(DeliveryTap::new(first.nodes, recorder.clone())),
                tap,
            ))
        } else {
            tap
        };
        Recorder::new(
            first.nodes,
            pack.service_events(),
            tap,
            pack.catalog().tracks_io,
        )
    });
    let own_recorder = fork.is_none().then(|| recorder.clone());
    let ran = Machine::run_watched(first, recorder.clone(), move |machine| async move {
        waits.begin_attempt();
        if let Some(stacks) = stacks {
            stacks.begin();
        }
        configure_streams(&machine, branch.plan.profile().framing, &*pack);
        machine.set_limits(limits(&branch.plan));
        deployment::configure(&machine, &branch.plan);
        if needs_messages(&branch.plan) {
            machine.relay_messages();
        }
        let tap = |_| Arc::new(CallTap::new(node_hosts(&branch.plan), pack.secrets()));
        let call_tap = branch.plan.resend().map(tap);
        if let Some(tap) = &call_tap {
            machine.intercept_messages(tap.clone());
        }
        let whole = Versions::default();
        if setup.is_none() {
            whole.set(branch.plan.clone());
        }
        let context = Arc::new(RunContext {
            machine,
            recorder,
            plan: CurrentPlan { setup, whole },
            spared: OnceLock::new(),
            trial: Versions::default(),
            trial_steps: Arc::default(),
            is_command_clock_behind: Default::default(),
            suspended: Default::default(),
            extended_end: Default::default(),
            may_change_members: changes_members(&branch.plan),
            call_tap,
            replica_states: Default::default(),
            standby: Arc::default(),
            work: Arc::default(),
            next_tick: SimTime::MAX.0.into(),
            past: Mutex::default(),
            review: Mutex::default(),
        });
        let membership = Arc::new(Membership::new(context.clone(), pack.clone()));
        let mut commands = None;
        if context.plan.setup.is_some() {
            commands = set_up(&context, &membership, &pack).await;
        }
        let simulation = Simulation {
            context,
            membership,
            pack,
            disks,
            survey,
            commands: Mutex::new(commands),
        };
        let is_template = fork.is_some();
        match simulation.end_setup(fork).await {
            Some((branch, link)) => simulation.play_in_clone(branch, link).await,
            None if is_template => simulation.end(None),
            None => simulation.play(branch, &Link::default()).await,
        }
    });
    let ran = ran.or_else(|error| {
        let ending = own_recorder.and_then(|it| Ending::after_abort(&it));
        ending.map(|it| (it, Duration::ZERO)).ok_or(error)
    });
    let (ending, cpu) = ran.map_err(|panic| {
        let text = panic
            .downcast_ref::<String>()
            .cloned()
            .or_else(|| panic.downcast_ref::<&str>().map(|s| s.to_string()));
        RunError::Harness(text.unwrap_or_else(|| "a panic without a message".to_string()))
    })?;
    let digesting = cpu_clock();
    let mut outcome = ending.into_outcome(cpu)?;
    outcome.run.cpu += digesting.elapsed();
    Ok(outcome)
}

fn branch_config(branch: &Branch, pack: &dyn Pack) -> Result<MachineConfig, RunError> {
    Ok(MachineConfig {
        reseed: branch.overrides.reseed,
        ..config(&branch.plan, pack)?
    })
}

/// Chooses how the network treats the bytes of the system's connections.
fn configure_streams(machine: &Machine, framing: Framing, pack: &dyn Pack) {
    // A protocol may rely on TCP's checksum, which turns a corrupted segment into a lost one.
    if framing == Framing::Opaque {
        machine.verify_checksums();
    }
    // In process, a library reassembles HTTP/2 frames, so the service would never observe pieces.
    if framing == Framing::Opaque || Hosting::of(pack).reads_sockets {
        machine.split_streams();
    }
}

/// A run whose nodes are set up.
struct Simulation {
    context: Arc<RunContext>,
    membership: Arc<Membership>,
    pack: Arc<dyn Pack>,
    disks: Option<Arc<DiskSurvey>>,
    survey: Option<Arc<CallSurvey>>,
    /// The commands, if they have started in the setup phase.
    commands: Mutex<Option<CommandClients>>,
}

impl Simulation {
    fn commands(&self) -> MutexGuard<'_, Option<CommandClients>> {
        self.commands.lock().expect("this mutex is never poisoned")
    }

    /// Runs the tests as far as the setup phase needs, and then lets `serve` copy the OS process.
    /// Returns the run of a copy.
    async fn end_setup(&self, mut serve: Option<ServeFn>) -> Option<(Branch, Box<dyn CloneLink>)> {
        let (context, commands) = (&*self.context, self.commands().take());
        let (mut awaited, mut copy) = (takeover(&context.plan).cloned(), None);
        let progress = |plan: &Plan| {
            let progress = plan.resend().and_then(|it| context.tap().progress(it));
            progress.unwrap_or(Ordering::Equal)
        };
        let phase = async {
            loop {
                if let Some((commands, awaited)) = commands.as_ref().zip(awaited.as_ref()) {
                    run_tests_until(context, commands, awaited).await;
                }
                if context.plan.setup.is_some() {
                    context.machine.end_work_of_setup();
                }
                let Some(serve) = &mut serve else { return };
                context.machine.freeze();
                match serve(&progress) {
                    Continuation::Copy(branch, end) => return copy = Some((*branch, end)),
                    Continuation::Advance(plan) => awaited = takeover(&plan).cloned(),
                    Continuation::End => return,
                }
                context.machine.unfreeze();
            }
        };
        with_background(phase, self.membership.restart_on_request()).await;
        *self.commands() = commands;
        copy
    }

    /// Runs the scenario to its end, or to the time at which the branch stops.
    async fn play(&self, branch: Branch, link: &Link) -> Ending {
        let until = branch.until;
        let RunContext {
            machine,
            recorder,
            plan,
            spared,
            ..
        } = &*self.context;
        let config = branch_config(&branch, &*self.pack).expect("the plan must fit the pack");
        let has_ticks = branch.plan.has_ticks();
        let will_pause = (link.borrow().iter()).any(|link| link.pause_at() != PauseAt::default());
        let course = will_pause.then(|| Course::of(&branch));
        plan.whole.set(branch.plan);
        if plan.setup.is_some() {
            machine.end_setup(&config);
            end_unused_clients(&self.context);
            configure_streams(machine, plan.profile().framing, &*self.pack);
        } else {
            machine.set_reseed(config.reseed);
        }
        let what_if = plan.what_if();
        machine.make_disks_safer(&what_if.contents, &what_if.names, what_if.ext4);
        if plan.infers_leader() {
            recorder.infer_leader(InferredLeader::new(plan));
        }
        if let Some(exemption) = branch.overrides.spared {
            _ = spared.set(exemption);
        }
        self.context.trial.set(branch.trial);
        let mut commands = self.commands().take();
        if commands.is_none() {
            commands = CommandClients::start(&self.context, &*self.pack).await;
        }
        let director = Director::new(
            self.context.clone(),
            self.membership.clone(),
            self.pack.clone(),
            self.survey.clone(),
            commands,
        );
        director.apply_zones(&config.link);
        if branch.should_continue.is_some() || course.is_some() {
            recorder.start_monitor(plan.command_host().is_some(), plan.system_file().is_some());
            recorder.set_monitor(branch.should_continue, branch.by_phases);
        }
        let work = &self.context.work;
        work.start(machine, recorder.clone(), config.nodes, plan);
        let mut whole = std::pin::pin!(recorder.unless_stopped(with_background(
            director.direct(branch.overrides.clients_leave),
            perform_trial(&self.context, &self.membership),
        )));
        let is_cut = tokio::select! {
            biased;
            () = tick(&self.context, &director.calls, course, link), if has_ticks => {
                unreachable!("ticks never end")
            }
            () = &mut whole => false,
            () = machine.sleep_until(until.unwrap_or(SimTime::MAX)), if until.is_some() => true,
            () = work.exhausted.notified() => return self.end_exhausted(),
            () = work.stop_requested.notified() => return self.end_on_request(),
        };
        if is_cut {
            StackLog::capture(DumpReason::Requested, &|_| true);
        }
        self.end(is_cut.then(|| self.membership.holdings()))
    }

    /// Ends the run at its limit on work. Unless its history has a violation, its verdict is unknown.
    fn end_exhausted(&self) -> Ending {
        StackLog::capture(DumpReason::Aborted, &|_| true);
        // An exam may be in progress.
        self.context.recorder.set_muted(false);
        let (event, reason) = self.context.work.ending();
        self.context.record(EntryKind::Event { event, node: None });
        self.context.recorder.finish_aborted(reason.to_string());
        self.end(None)
    }

    /// Stops the run without another entry, so that its history is the start of a replay's.
    fn end_on_request(&self) -> Ending {
        StackLog::capture(DumpReason::Aborted, &|_| true);
        self.context.recorder.drop_monitor();
        self.context.stop_run();
        self.end(None)
    }

    /// Runs the scenario in a copy of the OS process, and ends that.
    async fn play_in_clone(&self, branch: Branch, link: Box<dyn CloneLink>) -> Ending {
        let link = Link::new(Some(link));
        let ending = self.play(branch, &link).await;
        if let Some((cpu, memory)) = self.context.machine.shut_down().await
            && let Ok(Outcome { run, past, .. }) = ending.into_outcome(cpu)
            && let Some(link) = link.borrow_mut().as_mut()
        {
            link.end(run, past, memory);
        }
        drop(link);
        unreachable!("a clone ends with its link")
    }

    fn end(&self, holdings: Option<ProbedState>) -> Ending {
        if let Some(survey) = &self.survey {
            survey.advance(self.context.now(), 0);
        }
        let recorded = self.context.recorder.take();
        audit::assert_well_formed(&recorded.history);
        if let Some(disks) = &self.disks {
            disks.collect(&self.context.machine, &self.membership.started());
        }
        Ending {
            recorded,
            holdings,
            past: self.context.past_so_far(),
            at: self.context.now(),
        }
    }
}

/// The output of a finished simulation.
struct Ending {
    recorded: Recorded,
    holdings: Option<ProbedState>,
    past: Past,
    at: SimTime,
}

impl Ending {
    /// Returns the history so far if a program has aborted the run with an endless loop, or after an
    /// assertion or an invariant had failed.
    fn after_abort(recorder: &Recorder) -> Option<Ending> {
        let abort = take_abort_if(|kind| {
            !matches!(kind, AbortKind::Internal | AbortKind::MissingFile)
                && (recorder.with_assertions(|it| it.has_failure())
                    || recorder.with_invariants(|it| it.has_violation())
                    || recorder.has_endless_loop())
        })?;
        let at = recorder.finish_aborted(match abort.kind {
            // The watchdog's own message depends on the speed of this computer.
            AbortKind::NoProgress => "no progress: simulated time stopped advancing".to_string(),
            _ => abort.to_string(),
        });
        Some(Ending {
            recorded: recorder.take(),
            holdings: None,
            past: Past::default(),
            at,
        })
    }

    fn into_outcome(self, cpu: Duration) -> Result<Outcome, RunError> {
        let Ending {
            recorded,
            holdings,
            past,
            at,
        } = self;
        if let Some(reason) = recorded.harness_failure {
            return Err(RunError::Harness(reason));
        }
        let run = Run {
            digest: digest_of(&recorded.history),
            history: recorded.history,
            sim: Duration::from_nanos(at.0),
            cpu,
            overflowed: recorded.overflowed,
            stopped: recorded.stopped || holdings.is_some(),
        };
        Ok(Outcome {
            run,
            holdings,
            past,
        })
    }
}
