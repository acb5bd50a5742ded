//! One boot of a node: starts the program, follows its output and classifies its exit.

use crate::{
    events::{self, CACHE_EMPTIED, JOB_COMPLETED, NODE_EXITED},
    file::{
        Command, Document, NodeKind, Restart, StopSignal, Survey, invariants_of, shared_mounts,
    },
    nodes::{
        command::Invocation,
        crash::{Nature, is_bug},
        exit::{Circumstances, Conclusion, conclude},
        files,
        incidents::{Host, Monitor},
        invariants::InvariantReader,
        placeholders::Placeholders,
        printable,
        programs::{RolePrograms, Version},
        progress::{EARLY_EXIT, Progress, abort, describe, describe_unavailable},
        start_order::{await_dependencies, dependent_role},
        startup, status,
    },
    output::{
        generalize,
        log::OutputLog,
        now,
        summary::{Ending, ExitReason, OutputSummary},
    },
    suite::{
        test_program::{TestRun, with_output_variable},
        test_selection::{select, with_selection},
    },
    template::{Template, Values},
};
use squall_env::{Env, Net, timeout_at};
use squall_history::{ExitDetails, Identity, IncidentKind, NodeId, error_incident};
use squall_machine::Process;
use squall_run::{
    BoxFuture, CommandFailure, Lifecycle, NodeContext, SimEnv,
    protocol::{Member, Ports, Protocol, Readiness},
};
use squall_scenario::CommandSpec;
use squall_supervisor::{CommandRunner, Exit, Program, RunOptions, UnavailableCalls, secrets_of};
use std::{
    io,
    net::SocketAddr,
    sync::{Arc, Mutex, atomic::Ordering::Relaxed},
    time::Duration,
};
use tokio::sync::mpsc::unbounded_channel;

/// The time after which a running program counts as ready, if nothing else can show that it is.
const SETTLING_TIME: Duration = Duration::from_secs(1);

/// The time without faults for which a restart policy applies to a node that has never been ready.
const START_TIMEOUT: Duration = Duration::from_secs(5);

/// The interval between attempts to connect to a node that is starting.
const CONNECT_INTERVAL: Duration = Duration::from_millis(50);

/// The grace period of a container that specifies none.
const CONTAINER_GRACE: Duration = Duration::from_secs(10);

/// The longest wait for another node's disk to store what a job has written.
const JOB_SYNC_TIMEOUT: Duration = Duration::from_secs(10);

/// The advice for a role whose program exits with 0.
const JOB_ADVICE: &str = "If it is meant to finish, give the role `job: true`.";

/// Everything that is needed to boot the nodes of one system file.
pub(crate) struct Launcher {
    pub(crate) document: Document,
    pub(crate) kinds: Vec<NodeKind>,
    /// The API through which the nodes are administered, if they have one.
    pub(crate) protocol: Option<&'static dyn Protocol>,
    /// The programs of each of `kinds`, or else the reason why they cannot run.
    pub(crate) programs: Result<Vec<RolePrograms>, String>,
    /// The survey that examines each node that serves clients before it is ready.
    pub(crate) survey: Option<Survey>,
}

impl Launcher {
    /// Runs the node's program until it exits. An error is a fatal exit.
    pub(crate) async fn boot(self: Arc<Self>, node: NodeContext) -> Result<(), String> {
        let mut placeholders = Placeholders::new(&self.document, &node);
        let topology = placeholders.topology(&self.kinds);
        let own = topology.node(node.id).clone();
        let (kind, ports, lifecycle) = (
            &self.kinds[own.kind],
            own.ports.of_protocol(),
            &node.lifecycle,
        );
        let programs = match &self.programs {
            Ok(programs) => &programs[own.kind],
            Err(reason) => return abort(reason).await,
        };
        let upgrade = programs
            .upgrade
            .as_ref()
            .filter(|_| lifecycle.is_upgraded());
        let version = upgrade.unwrap_or(&programs.first);
        let launch = version.main.with_cpus(node.cpus());
        let grace = kind.container.stop.as_ref().and_then(|it| it.grace);
        lifecycle.set_stop(
            launch
                .program
                .container
                .stop_signal
                .map(|it| StopSignal(it).to_string()),
            grace.or(launch.has_image().then_some(CONTAINER_GRACE)),
        );
        let host = Host::Node(lifecycle.clone(), kind.restart);
        let shared = shared_mounts(&self.kinds, kind);
        let homes = Vec::from_iter(
            shared
                .iter()
                .filter(|it| !it.is_own)
                .filter_map(|it| Some(it.home?.node)),
        );
        let prepared = shared.iter().filter(|it| it.prepares_home);
        let prepared_homes = Vec::from_iter(prepared.filter_map(|it| Some(it.home?.node)));
        if shared.iter().any(|it| it.lacks_faults) {
            lifecycle.note_volume_without_faults();
        }
        let monitor = Monitor::of_node(host, &self.document, homes.clone());
        let log = OutputLog::sharing(node.reporter.healthy_lines());
        let progress = Progress {
            secrets: Arc::new(secrets_of(&launch.program)),
            lifecycle: lifecycle.clone(),
            reporter: node.reporter.clone(),
            is_upgraded: upgrade.is_some(),
            ready: monitor.ready.clone(),
            has_matched: version.health.as_ref().map(|_| Readiness::default()),
            monitor,
            output: Arc::new(Mutex::new(OutputSummary::with_log(log))),
            unavailable: UnavailableCalls::default(),
        };
        progress.set_starting(kind);
        progress.share_errors();
        match self.protocol.filter(|_| !kind.is_job) {
            Some(protocol) => protocol.attach(&node, ports, progress.ready.clone()),
            // There is no state to compare, so the run need not wait for the nodes to converge.
            None => node.on_probe(Vec::new),
        }

        if lifecycle.has_completed() {
            return stay_completed(lifecycle).await;
        }
        if !node.joins && lifecycle.is_first_boot() {
            lifecycle.set_starting(|| {
                "the run ended before `stagger` let this node start. Lower `stagger` in the system \
                 file, or raise the scenario's `duration`"
                    .to_string()
            });
            SimEnv::sleep(self.document.stagger.saturating_mul(node.id.0 - 1)).await;
        }
        await_dependencies(kind, &topology, lifecycle).await;
        progress.set_starting(kind);
        let Some(members) = self.join(&node, ports).await else {
            return Ok(());
        };
        placeholders.reported = members;
        let values = placeholders.values(&self.kinds, None);
        if kind.is_cache && lifecycle.discard_suspect_data() {
            node.reporter
                .report(events::observation(CACHE_EMPTIED.name()));
        }
        let preparation = kind
            .prepare
            .as_ref()
            .filter(|_| lifecycle.begin_preparing());
        if !launch.has_image()
            && let Err(error) = self.write_files(kind, &values, &node)
        {
            return abort(&format!("cannot write the system file's `files`: {error}")).await;
        }
        let (args, env) = kind.command(progress.is_upgraded);
        let mut program = launch.with(args, env, &values);
        let is_restarted = matches!(kind.restart, Restart::Always | Restart::OnFailure);
        program.container.follows_main_traffic = is_restarted;
        if launch.has_image() {
            let files = kind
                .files
                .iter()
                .map(|(path, it)| (path.clone(), it.expand(&values)));
            program.container.files = files.collect();
        }
        let invoke = |label: String, command: &Command| {
            invocation(label, command, (version, node.cpus()), env, &values)
        };
        if let Some(command) = preparation {
            let mut command = invoke("`prepare`".to_string(), command);
            if let Ok(command) = &mut command {
                command
                    .program
                    .container
                    .files
                    .clone_from(&program.container.files);
            }
            let prepared = prepare(command, &node, progress.monitor.clone()).await;
            if prepared.is_err() || lifecycle.was_signalled() {
                return abandon_boot(prepared, lifecycle).await;
            }
            progress.set_starting(kind);
        }
        if let Some(test) = &self.document.test {
            let has_checks = !self.document.checks.0.is_empty();
            if let Some(name) = node.selected_test()
                && let Err(reason) =
                    select(&mut program, (test, args), name, &node.disk, has_checks)
            {
                return abort(&reason).await;
            }
            let checks = self.document.commands().map(|(spec, it)| {
                let check = invoke(spec.to_string(), it);
                (spec, check.map(with_output_variable))
            });
            let run = TestRun {
                node: &node,
                kind,
                monitor: &progress.monitor,
                timeout: test.timeout,
                is_runner: test.runner.is_some(),
                has_checks,
            };
            progress.set_ready();
            let mut options = with_selection(progress.options(), &node);
            printable::search(&mut options, &program, (kind, &values), &node.reporter);
            let needs_checks = run.run(program, options).await;
            if node.selected_test().is_some() {
                for call in progress.unavailable.names() {
                    node.reporter.report(squall_run::unavailable_call(&call));
                }
            }
            accept_commands(&node, checks.collect(), run.check_runner());
            lifecycle.end_test(needs_checks);
            return std::future::pending().await;
        }
        let mut options = progress.service_options(kind);
        printable::search(&mut options, &program, (kind, &values), &node.reporter);
        if self.document.setup.is_some() || self.document.commands().next().is_some() {
            let runner = CommandRunner::beside(&mut options);
            if let Some((check, launch)) = &version.health {
                let (label, launch) = (
                    "the health check".to_string(),
                    launch.with_cpus(node.cpus()),
                );
                let command = Invocation::new(label, &check.command, &launch, env, &values);
                let command =
                    command.expect("placeholders are checked when the system file is parsed");
                let (again, beside) = (command.clone(), runner.clone());
                lifecycle.set_health_check(Arc::new(move || {
                    let (command, runner) = (again.clone(), beside.clone());
                    Box::pin(async move { command.run(&runner).await })
                }));
                let (health, dependent) =
                    ((check.clone(), command), dependent_role(&self.kinds, kind));
                drop(SimEnv::spawn(progress.clone().await_health(
                    health,
                    runner.clone(),
                    kind.clone(),
                    dependent,
                )));
            }
            if !kind.is_job {
                let source = (own.kind, progress.is_upgraded);
                self.clone()
                    .serve_commands(&node, source, placeholders, runner);
            }
        }
        if lifecycle.note_launch() > 0 && kind.is_cache && lifecycle.has_had_faults() {
            progress.begin_loading_cache();
        }
        if kind.ready.is_none() && version.health.is_none() && !kind.is_job {
            let (serving, progress) = (self.until_serving(kind, &node, ports), progress.clone());
            // Without a protocol, a node need not listen. One that does may still be about to.
            let (monitor, may_not_listen) =
                (progress.monitor.clone(), !self.document.has_protocol());
            let declared = async move {
                monitor.setup_complete.notified().await;
                SimEnv::sleep(SETTLING_TIME).await;
            };
            drop(SimEnv::spawn(async move {
                tokio::select! {
                    biased;
                    () = serving => {}
                    () = declared, if may_not_listen => {}
                }
                progress.set_ready();
            }));
        }
        let (launcher, follower, index) = (self.clone(), progress.clone(), own.kind);
        let invariants = InvariantReader::new(invariants_of(&self.document, kind), &progress);
        status::start_polling(&invariants, &node, &progress.ready);
        let on_output = move |_, line: &str| {
            invariants.on_line(line);
            follower.on_line(&launcher.kinds[index], line);
        };
        let started = SimEnv::now();
        // Contacts are recorded from the first request for them on.
        let retrying = Process::running()
            .filter(|_| !lifecycle.has_joined() && !lifecycle.is_first_boot())
            .inspect(|process| _ = process.take_contacts());
        let (_input, receiver) = unbounded_channel();
        options.input = kind
            .service
            .iter()
            .any(|it| it.has_open_input)
            .then_some(receiver);
        let process = Process::running().expect("a node runs in a simulated process");
        let exit = tokio::select! {
            biased;
            () = process.evicted(), if !homes.is_empty() => {
                process.log("squall", "restarts, because the disk of one of its open files has lost power or its journal");
                lifecycle.restart_soon();
                return Ok(());
            }
            exit = squall_supervisor::run_with(program.clone(), options, on_output) => exit,
        };
        if !lifecycle.was_signalled() {
            // After a fault, the program may instead have given up, and would then stay down.
            let may_finish =
                kind.may_finish(version.health.is_some()) && !lifecycle.has_had_faults();
            if (kind.is_job || may_finish) && matches!(exit, Exit::Code(0)) {
                return complete(&progress, kind, &prepared_homes).await;
            }
            let rejects_data = progress.monitor.is_loading_cache.load(Relaxed)
                || (kind.is_cache && lifecycle.is_disk_damaged());
            if rejects_data {
                lifecycle.distrust_data();
            }
            // Like a setup step, a job is repeated if a fault may explain its failure.
            if rejects_data
                || (kind.is_job && !self.is_calm(lifecycle) && !progress.output().is_crash(exit))
            {
                lifecycle.restart_soon();
                return Ok(());
            }
        }
        // Without the guarantee, even a successful exit may cut a response short.
        let graceful = self.document.guarantees.to_guarantees().graceful_restarts;
        if matches!(exit, Exit::Code(0))
            && lifecycle.was_signalled()
            && graceful.covers(kind.role.as_deref())
        {
            node.net.set_drained();
        }
        let is_early = SimEnv::now().since(started) < EARLY_EXIT && self.is_calm(lifecycle);
        if !lifecycle.has_joined() && !lifecycle.was_signalled() {
            let is_isolated = retrying.is_some_and(|process| process.take_contacts().is_empty());
            lifecycle.note_failed_start(is_early && is_isolated);
        }
        // Containers commonly exit until their dependencies are up. The setup has its own limits.
        let may_wait = launch.has_image() || kind.is_job || !kind.depends_on.is_empty();
        let is_early = is_early && !(may_wait && lifecycle.is_setting_up());
        let hint = || {
            startup::hidden_path(&program, &launch.dir, &node.disk).filter(|_| !launch.has_image())
        };
        let timing = Timing {
            is_early,
            is_calm: self.is_calm(lifecycle),
        };
        finish(&progress, kind, &program, node.joins, exit, timing, hint).await
    }

    fn write_files(&self, kind: &NodeKind, values: &Values, node: &NodeContext) -> io::Result<()> {
        files::install(kind, values, node)?;
        // A protocol lists the members only at the boot with which a node joins.
        if node.net.resolves_by_dns() && self.protocol.is_none() {
            files::refresh(kind, values, node)?;
        }
        Ok(())
    }

    /// Lets the run start the system file's commands on a node of the kind at this position. Each
    /// execution gets the addresses and the members of its own time.
    fn serve_commands(
        self: Arc<Self>,
        node: &NodeContext,
        (kind, is_upgraded): (usize, bool),
        placeholders: Placeholders,
        runner: CommandRunner,
    ) {
        let cpus = node.cpus();
        let invoke = Arc::new(move |wanted: &CommandSpec| {
            let mut all = self.document.commands();
            let found =
                all.find(|(spec, _)| (spec.phase, &spec.name) == (wanted.phase, &wanted.name));
            let (_, command) = found.expect("a plan has the commands of its system file");
            let programs = &self.programs.as_ref().expect("the node has started")[kind];
            let upgrade = programs.upgrade.as_ref().filter(|_| is_upgraded);
            let version = upgrade.unwrap_or(&programs.first);
            let (_, env) = self.kinds[kind].command(is_upgraded);
            let values = placeholders.values(&self.kinds, wanted.member);
            invocation(wanted.to_string(), command, (version, cpus), env, &values)
        });
        node.on_command(move |wanted| {
            let (invoke, wanted, runner) = (invoke.clone(), wanted.clone(), runner.clone());
            // The program's names are known only inside the node's process.
            Box::pin(async move { invoke(&wanted)?.run(&runner).await })
        });
    }

    /// Returns whether no fault has fired yet, or the service has had time to recover from all.
    fn is_calm(&self, lifecycle: &Lifecycle) -> bool {
        let failover = self.document.failover.max(lifecycle.failover());
        lifecycle.time_without_faults() > failover.unwrap_or_default()
            || !lifecycle.has_had_faults()
    }

    /// Returns the members that the node must be started with, which are the initial nodes if the
    /// list is empty. Returns `None` if the node must not start.
    fn join(&self, node: &NodeContext, ports: Ports) -> BoxFuture<'static, Option<Vec<Member>>> {
        match self.protocol {
            Some(protocol) if node.joins && !node.lifecycle.has_joined() => {
                protocol.join(node, ports)
            }
            _ => Box::pin(async { Some(Vec::new()) }),
        }
    }

    /// Returns a future that completes when a node without a `ready` pattern is ready.
    fn until_serving(
        &self,
        kind: &NodeKind,
        node: &NodeContext,
        ports: Ports,
    ) -> BoxFuture<'static, ()> {
        let has_port = self.document.has_protocol()
            || kind.ports.gives("client")
            || self.document.passes("client_port");
        match self.protocol {
            _ if !kind.listens || !has_port => Box::pin(SimEnv::sleep(SETTLING_TIME)),
            Some(protocol) => protocol.until_serving(node, ports),
            None if let Some(survey) = self.survey.clone().filter(|_| kind.serves_clients) => {
                survey.examine(node, ports.client)
            }
            None => until_listening(node, ports.client),
        }
    }
}

/// Returns a future that completes once the node accepts a connection to `port` from its own host.
fn until_listening(node: &NodeContext, port: u16) -> BoxFuture<'static, ()> {
    let (net, ip) = (node.net.clone(), node.hosts[&node.id].ip());
    Box::pin(async move {
        while Net::connect(&net, SocketAddr::new(ip, port)).await.is_err() {
            SimEnv::sleep(CONNECT_INTERVAL).await;
        }
    })
}

/// Ends a job. It never runs again, so what it has written to the disks of `homes` must last.
/// Those nodes must not have started, or this would hide the syncs that they omit.
async fn complete(progress: &Progress, kind: &NodeKind, homes: &[NodeId]) -> Result<(), String> {
    let process = Process::running().expect("a node runs in a simulated process");
    for home in homes {
        let disk = process.disk_of(*home);
        _ = timeout_at::<SimEnv, _>(SimEnv::now() + JOB_SYNC_TIMEOUT, disk.sync_all()).await;
    }
    if kind.is_job {
        progress
            .reporter
            .report(events::observation(JOB_COMPLETED.name()));
    } else {
        let message = "the program finished with code 0, and `on-failure` does not restart it";
        let mut exit = error_incident(
            IncidentKind::Exit,
            Identity::error(message.into(), None, None),
            vec![],
        );
        exit.is_expected = true;
        progress.monitor.record(exit);
    }
    stay_completed(&progress.lifecycle).await
}

/// Leaves the host of a finished job idle.
async fn stay_completed(lifecycle: &Lifecycle) -> Result<(), String> {
    lifecycle.set_completed();
    std::future::pending().await
}

/// Runs the node's `prepare` command, and syncs its files.
async fn prepare(
    command: Result<Invocation, CommandFailure>,
    node: &NodeContext,
    monitor: Arc<Monitor>,
) -> Result<(), CommandFailure> {
    node.lifecycle
        .set_starting(|| "`prepare` did not finish".to_string());
    let runner = CommandRunner::alone_with(move || {
        let mut options = RunOptions::default();
        options.observer = Some(monitor.message_observer());
        options
    });
    command?.run(&runner).await?;
    let synced = node.disk.sync_all().await;
    synced.map_err(|error| {
        CommandFailure::new(format!("wrote files that cannot be synced: {error}"))
    })?;
    node.lifecycle.set_prepared();
    Ok(())
}

/// Ends a boot after `prepare`. If a fault may explain its failure, the node tries again.
async fn abandon_boot(
    prepared: Result<(), CommandFailure>,
    lifecycle: &Lifecycle,
) -> Result<(), String> {
    if let (Err(failure), false) = (prepared, lifecycle.was_signalled()) {
        let message = format!("`prepare` {failure}");
        if !lifecycle.has_had_faults() {
            return abort(&message).await;
        }
        lifecycle.set_starting(move || message.clone());
        lifecycle.restart_soon();
    }
    Ok(())
}

/// Prepares `command` for a node that runs `version`, with the plan's number of CPUs if it has one.
fn invocation(
    label: String,
    command: &Command,
    (version, cpus): (&Version, Option<u32>),
    env: &[(String, Template)],
    values: &Values,
) -> Result<Invocation, CommandFailure> {
    let launch = version.commands.get(&command.program());
    let launch =
        launch.ok_or_else(|| CommandFailure::new("needs the image of another role".to_string()))?;
    Invocation::new(label, command, &launch.with_cpus(cpus), env, values)
}

/// Lets the run start these commands on the node.
fn accept_commands(
    node: &NodeContext,
    all: Vec<(CommandSpec, Result<Invocation, CommandFailure>)>,
    runner: CommandRunner,
) {
    node.on_command(move |wanted| {
        let found = all.iter().find(|(spec, _)| spec == wanted);
        let (_, command) = found
            .expect("a plan has the commands of its system file")
            .clone();
        let runner = runner.clone();
        Box::pin(async move { command?.run(&runner).await })
    });
}

/// The time at which a program has exited.
#[derive(Clone, Copy)]
struct Timing {
    /// True if it ran only briefly, although there were no faults.
    is_early: bool,
    /// The result of [`Launcher::is_calm`].
    is_calm: bool,
}

/// Records the program's exit. An error is a fatal exit, which the `no-panic` checker accepts only
/// after a disk fault. `hint` may explain why the program could not start.
async fn finish(
    progress: &Progress,
    kind: &NodeKind,
    program: &Program,
    joins: bool,
    exit: Exit,
    Timing { is_early, is_calm }: Timing,
    hint: impl FnOnce() -> Option<String>,
) -> Result<(), String> {
    let lifecycle = &progress.lifecycle;
    let is_crash = progress.output().is_crash(exit);
    let end = Ending {
        exit,
        at: now(),
        functions: progress.monitor.take_failing_functions(is_crash),
    };
    let cause = progress.output().cause(&end);
    let never_started = !joins && !lifecycle.has_joined();
    let has_timed_out = never_started
        && kind.restart != Restart::Never
        && lifecycle.time_without_faults() >= START_TIMEOUT;
    let is_trap = progress.monitor.traps().have_caused_exit(is_crash);
    let nature = match &cause {
        _ if is_trap => Nature::Bug,
        ExitReason::Error(_) => Nature::ErrorExit,
        ExitReason::Panic(_) if !progress.output().has_panicked() => Nature::Bug,
        ExitReason::Panic(message) | ExitReason::Exception(message) if is_bug(message) => {
            Nature::Bug
        }
        ExitReason::Panic(_) | ExitReason::Exception(_) => Nature::Unhandled,
    };
    let last_words = cause.message();
    let identity = progress.identify(kind, &cause, &end);
    let excerpt = progress.output().excerpt(end.at);
    let incident = |kind| {
        let output = vec![generalize(&excerpt)];
        error_incident(kind, identity.clone(), output)
    };
    // A program may give up on purpose during any fault. The rule for restart loops covers early exits.
    let may_give_up =
        nature == Nature::ErrorExit && (!is_calm || is_early || lifecycle.is_setting_up());
    let is_success = matches!(exit, Exit::Code(0));
    let is_explained = may_give_up
        || progress
            .monitor
            .explains_exit(&incident(IncidentKind::Exit), nature);
    let circumstances = Circumstances {
        disk_may_fail: lifecycle.has_disk_failed(),
        saw_disk_error: Process::running().is_some_and(|process| process.saw_disk_error()),
        is_trap,
        is_disk_damaged: lifecycle.is_disk_damaged(),
        was_asked_to_stop: lifecycle.was_signalled() || lifecycle.is_leaving(),
        lost_process: progress.monitor.disruption().has_occurred,
        is_joining: joins && !lifecycle.has_joined(),
        is_first_start: (never_started && lifecycle.is_first_boot()) || has_timed_out,
        is_success,
        is_explained,
        has_failed_volume: progress.monitor.has_failed_volume(nature),
        restart: (!has_timed_out).then_some(kind.restart),
    };
    let conclusion = conclude(&cause, circumstances);
    let missing_call = startup::fatal_call(progress.unavailable.names(), last_words);
    let is_violation = matches!(conclusion, Conclusion::Fatal | Conclusion::Panic);
    if let Some(call) = missing_call.filter(|_| is_violation && nature != Nature::Bug) {
        let program = describe(kind);
        return abort(&format!(
            "{program} needs a call that Squall does not provide: {call}. Configure it to work \
             without that call. It ended with: {last_words}"
        ))
        .await;
    }
    let is_restarted =
        kind.restart == Restart::Always || (kind.restart == Restart::OnFailure && !is_success);
    if is_restarted
        && !circumstances.was_asked_to_stop
        && matches!(
            conclusion,
            Conclusion::Fatal | Conclusion::Panic | Conclusion::DiskFailure { restart: true }
        )
    {
        lifecycle.restart_soon();
    }
    let printed = [excerpt.clone()];
    let notes = || startup::notes(program, &progress.unavailable, &printed);
    // Records the parts of the exit, if it has any besides the message that this returns.
    let announce = |notes: Vec<String>| {
        let parts = [&identity.cause, &identity.function, &identity.first_error];
        let has_parts = parts.iter().any(|it| it.is_some()) || !identity.former.is_empty();
        if has_parts || !notes.is_empty() {
            let details = ExitDetails::new(identity.clone(), notes);
            progress.reporter.report_exit(details);
        }
        identity.to_string()
    };
    match conclusion {
        Conclusion::Expected => Ok(()),
        Conclusion::DiskFailure { restart } => {
            if restart {
                lifecycle.restart_after_exit();
            }
            Err(announce(vec![]))
        }
        Conclusion::Restart => {
            if is_restarted || circumstances.has_failed_volume {
                let mut accepted = incident(IncidentKind::Exit);
                accepted.is_expected = true;
                progress.monitor.record(accepted);
            }
            if is_early {
                progress.monitor.record(incident(IncidentKind::RestartLoop));
            }
            progress
                .reporter
                .report(events::observation(NODE_EXITED.name()));
            lifecycle.restart_soon();
            Ok(())
        }
        Conclusion::LostProcess => {
            lifecycle.restart_soon();
            Ok(())
        }
        Conclusion::JoinFailure if lifecycle.restart_after_exit() => Ok(()),
        Conclusion::Fatal if is_success && kind.role.is_some() && !kind.listens => {
            Err(announce([notes(), vec![JOB_ADVICE.to_string()]].concat()))
        }
        Conclusion::JoinFailure | Conclusion::Fatal => Err(announce(notes())),
        Conclusion::StartFailure if progress.monitor.has_failed() => Err(announce(vec![])),
        Conclusion::StartFailure => {
            let excerpt = printed[0].clone() + &describe_unavailable(&progress.unavailable);
            let check = match (exit, &kind.role) {
                (Exit::Code(0), Some(_)) => JOB_ADVICE,
                _ => "Check `args` and `env` in the system file.",
            };
            let hint = startup::cpu_note(program, &printed)
                .map(|note| format!("Note that {note}."))
                .or_else(hint)
                .or_else(|| {
                    progress
                        .monitor
                        .local_ports()
                        .missing_service(kind.ports.client())
                })
                .unwrap_or_else(|| check.to_string());
            let program = describe(kind);
            let problem = if kind.is_job {
                "instead of succeeding"
            } else {
                "before it was ready"
            };
            abort(&format!("{program} {exit} {problem}. {hint} {excerpt}")).await
        }
        Conclusion::Panic => {
            Process::crash(announce(notes()));
            std::future::pending().await
        }
    }
}
