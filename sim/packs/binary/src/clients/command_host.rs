//! The client host that runs a system file's `commands` and `templates`.

use crate::{
    clients::{protocol::nodes_variable, transcript::Transcript},
    file::{ClientCommand, Document, NodeKind, Peers, SystemFile, Topology, with_params},
    nodes::{
        command::Invocation,
        incidents::{Host, Monitor},
        launch::Launch,
        programs::client_command_program,
    },
    template::Values,
};
use squall_collections::Collect;
use squall_env::Env;
use squall_history::{CommandOp, Dependency, NodeId, OpId};
use squall_machine::{AbortKind, Process, host_ipv6};
use squall_run::{
    BoxFuture, CommandFailure, CommandHost, CommandHostContext, Execution, ExecutionEvidence,
    SimEnv, SimNet,
};
use squall_scenario::{BinarySystem, FAULT_KINDS, Params, faults::Family};
use squall_supervisor::{CommandRunner, Program, RunOptions, Traffic};
use std::{
    collections::BTreeMap,
    net::IpAddr,
    sync::{Arc, Mutex, MutexGuard},
    time::Duration,
};

/// The script of the host's main program, and the path of the program that it installs.
const SCRIPT: &str = include_str!("command_host.sh");
const STOP_FAULTS: &str = "/run/squall-stop-faults";

/// The interval at which the first commands test whether the host is ready.
const READY_POLL: Duration = Duration::from_millis(5);

/// Adds the commands of `document`, their workload and the faults that they rule out to `limits`.
pub(crate) fn declare(document: &Document, limits: &mut BinarySystem) {
    let all = document.client_commands().into_iter();
    limits.client_commands = all
        .map(|(name, it)| CommandOp::new(name, it.phase))
        .collect();
    if limits
        .client_commands
        .iter()
        .any(|it| it.phase.is_load() || !document.has_protocol())
    {
        limits.all_workloads.push("commands: {}".to_string());
    }
    if document.templates.is_some() {
        let reason = "test templates do not expect kills, disk faults or clock faults; name it in \
                      `swarm.kinds` if these do";
        let harsh = FAULT_KINDS
            .iter()
            .filter(|it| it.may_kill() || matches!(it.family, Family::Disk | Family::Clock));
        limits
            .opt_in_faults
            .extend(harsh.map(|it| (it.name, reason)));
    }
}

/// The programs of the commands.
pub(crate) struct CommandPrograms {
    shell: Launch,
    all: Vec<(String, ClientCommand, Launch)>,
}

impl CommandPrograms {
    /// Returns `None` if the file has no commands. An error names a program that is missing.
    pub(crate) fn find(file: &SystemFile) -> Result<Option<CommandPrograms>, String> {
        let mut all = Vec::new();
        for (name, it) in file.document.client_commands() {
            let launch = client_command_program(
                file,
                &it.command.program(),
                it.command.args(),
                (&it.options.mounts.0, it.workdir.as_ref()),
            )?;
            all.push((name, it, launch));
        }
        if all.is_empty() {
            return Ok(None);
        }
        let mut shell = client_command_program(file, "/bin/sh", &[], (&[], None))?;
        if shell.has_image() {
            // The image's user may be unable to write to `/run`.
            shell.program.container.user.id = 0;
        }
        Ok(Some(CommandPrograms { shell, all }))
    }

    pub(crate) fn programs(&self) -> impl Iterator<Item = &Program> {
        self.all
            .iter()
            .map(|it| &it.2)
            .chain([&self.shell])
            .map(|it| &it.program)
    }

    pub(crate) fn dependencies(&self) -> impl Iterator<Item = Dependency> {
        self.all.iter().flat_map(|(name, it, launch)| {
            launch.dependencies(&format!("commands.{name} "), it.command.args())
        })
    }

    /// Starts the host's main program in the current simulated process.
    pub(crate) fn start(
        &self,
        document: &Document,
        context: CommandHostContext,
    ) -> Box<dyn CommandHost> {
        let source = CommandSource {
            all: self.all.clone(),
            kinds: document.kinds(),
            peers: document.peers.clone(),
            params: document.revealed(&context.params),
            net: SimNet::current(),
        };
        let (monitor, mut options) = (
            Monitor::new(Host::Client, &document.expected_failures.0),
            RunOptions::default(),
        );
        options.observer = Some(monitor.observer());
        let runner = CommandRunner::beside(&mut options);
        let mut shell = self
            .shell
            .with(&[], &[], &source.values(&source.topology()));
        document.publish_to(&mut shell);
        drop(SimEnv::spawn(serve(
            shell,
            options,
            monitor.clone(),
            context,
        )));
        Box::new(Running {
            prepared: Mutex::new(source.prepare(BTreeMap::new())),
            source,
            runner,
            seen: Arc::default(),
            transcripts: Mutex::default(),
            process: Process::running().expect("a command runs in a simulated process"),
            monitor,
        })
    }
}

/// The commands, and all that their placeholders depend on.
struct CommandSource {
    all: Vec<(String, ClientCommand, Launch)>,
    kinds: Vec<NodeKind>,
    peers: Peers,
    params: Params,
    net: SimNet,
}

/// The commands for one state of the nodes' addresses and of the membership.
struct Prepared {
    /// The version of the machine's directory in that state.
    version: u32,
    commands: BTreeMap<String, (ClientCommand, Result<Invocation, CommandFailure>)>,
    /// The value of `SQUALL_NODES`.
    nodes: String,
    /// The node that has each address, or that had it last.
    addresses: BTreeMap<IpAddr, NodeId>,
}

impl CommandSource {
    fn topology(&self) -> Topology {
        Topology::of_network(&self.kinds, &self.net)
    }

    fn values(&self, topology: &Topology) -> Values {
        with_params(topology.client_values(&self.peers), &self.params)
    }

    /// Replaces the placeholders with their current values. `known` has the earlier addresses.
    fn prepare(&self, mut known: BTreeMap<IpAddr, NodeId>) -> Prepared {
        let topology = self.topology();
        let values = self.values(&topology);
        let commands = self.all.iter().map(|(name, it, launch)| {
            let (label, env) = (format!("command `{name}`"), &it.options.env.0);
            let invocation = Invocation::new(label, &it.command, launch, env, &values);
            (name.clone(), (it.clone(), invocation))
        });
        known.extend(addresses(&topology));
        Prepared {
            version: self.net.directory_version(),
            commands: commands.collect(),
            nodes: nodes_variable(&topology),
            addresses: known,
        }
    }
}

/// Returns the node at each IPv4 and IPv6 address.
fn addresses(topology: &Topology) -> BTreeMap<IpAddr, NodeId> {
    let all = topology.nodes.iter().flat_map(|node| {
        let other = match node.ip {
            IpAddr::V4(ip) => host_ipv6(ip).into(),
            ip => ip,
        };
        [(node.ip, node.id), (other, node.id)]
    });
    all.collect_map()
}

/// Runs the host's main program, which must outlive all commands.
async fn serve(
    mut shell: Program,
    options: RunOptions,
    monitor: Arc<Monitor>,
    context: CommandHostContext,
) {
    shell.args = vec!["-c".to_string(), SCRIPT.to_string()];
    let on_line = move |_, line: &str| {
        if line == "ready" {
            monitor.ready.set();
        } else if let Some(Ok(seconds)) = line
            .strip_prefix("faults stop for seconds: ")
            .map(str::parse)
        {
            (context.stop_faults)(Duration::try_from_secs_f64(seconds).unwrap_or(Duration::MAX));
        }
    };
    let exit = squall_supervisor::run_with(shell, options, on_line).await;
    let process = Process::running().expect("a command runs in a simulated process");
    let reason = format!(
        "the shell on the commands' host {exit}. It needs `chmod` and `mkfifo`, and no command may kill it"
    );
    process.abort_run(AbortKind::Client, &reason);
}

/// The findings from all executions of one command.
#[derive(Default)]
struct Seen {
    /// Whether it has ever reached a service, if it has tried to.
    has_connected: Option<bool>,
    traffic: Traffic,
}

struct Running {
    source: CommandSource,
    prepared: Mutex<Prepared>,
    runner: CommandRunner,
    seen: Arc<Mutex<BTreeMap<String, Seen>>>,
    /// The executions whose evidence has not been taken.
    transcripts: Mutex<BTreeMap<OpId, Transcript>>,
    process: Arc<Process>,
    monitor: Arc<Monitor>,
}

impl Running {
    /// Returns the commands for the current addresses and members.
    fn prepared(&self) -> MutexGuard<'_, Prepared> {
        let mut prepared = self.prepared.lock().expect("this mutex is never poisoned");
        if prepared.version != self.source.net.directory_version() {
            *prepared = self.source.prepare(std::mem::take(&mut prepared.addresses));
        }
        prepared
    }

    fn transcripts(&self) -> MutexGuard<'_, BTreeMap<OpId, Transcript>> {
        self.transcripts
            .lock()
            .expect("this mutex is never poisoned")
    }

    fn seen<T>(&self, command: &str, read: impl FnOnce(&Seen) -> T) -> T {
        let mut all = self.seen.lock().expect("this mutex is never poisoned");
        read(all.entry(command.to_string()).or_default())
    }
}

impl CommandHost for Running {
    fn run(&self, execution: Execution) -> BoxFuture<'static, Result<(), CommandFailure>> {
        let (command, invocation) = self.prepared().commands[&execution.command].clone();
        let env = [
            ("SQUALL_EXECUTION", execution.op.0.to_string()),
            ("SQUALL_CLIENT", execution.client.to_string()),
            ("SQUALL_NODES", self.prepared().nodes.clone()),
            ("ANTITHESIS_STOP_FAULTS", STOP_FAULTS.to_string()),
        ];
        let env = env.map(|(name, value)| (name.to_string(), value)).into();
        let (runner, monitor) = (self.runner.clone(), self.monitor.clone());
        let seen = self.seen.clone();
        let traffic = self.seen(&execution.command, |it| it.traffic.clone());
        let transcript = Transcript::new(command.options.outages.0, monitor.observer(), traffic);
        self.transcripts().insert(execution.op, transcript.clone());
        Box::pin(async move {
            while !monitor.ready.is_set() {
                SimEnv::sleep(READY_POLL).await;
            }
            let invocation = invocation?.for_execution(execution.op, env, transcript.clone());
            let result = invocation.run(&runner).await;
            let mut all = seen.lock().expect("this mutex is never poisoned");
            let seen = all.entry(execution.command).or_default();
            seen.has_connected = seen.has_connected.max(transcript.has_connected());
            result
                .and_then(|()| transcript.require_tests(command.strict))
                .map_err(|failure| transcript.explain(failure))
        })
    }

    fn has_met_only_outages(&self, command: &str) -> bool {
        self.seen(command, |it| it.has_connected == Some(false))
    }

    fn has_tested(&self, command: &str) -> bool {
        self.seen(command, |it| {
            it.traffic.has_requests() || it.traffic.has_assertions()
        })
    }

    fn has_used_files(&self, command: &str) -> bool {
        self.seen(command, |it| it.traffic.has_used_files())
    }

    fn is_usual_output(&self, _command: &str, _line: &str) -> bool {
        false
    }

    fn collects_evidence(&self) -> bool {
        true
    }

    fn take_evidence(&self, op: OpId) -> ExecutionEvidence {
        let transcript = self.transcripts().remove(&op);
        let evidence =
            transcript.map(|it| it.evidence(self.process.run_time(), &self.prepared().addresses));
        evidence.unwrap_or_default()
    }

    fn is_strict(&self, command: &str) -> bool {
        self.prepared().commands[command].0.strict
    }
}
