//! One boot of a node: starts the program, follows its output and classifies its exit.

use crate::{
    events::{self, NODE_READY, NODE_UPGRADED},
    exit::{Circumstances, Conclusion, conclude},
    file::Document,
    output::{Cause, OutputSummary, observations},
    protocol::{Ports, Protocol},
    readiness::Readiness,
    template::{Member, Values},
};
use squall_env::Env;
use squall_history::NodeId;
use squall_machine::{AbortKind, Process};
use squall_run::{Lifecycle, NodeContext, Reporter, SimEnv};
use squall_supervisor::{Exit, Program};
use std::{
    net::SocketAddr,
    sync::{Arc, Mutex, MutexGuard},
};

/// Everything that is needed to boot the nodes of one system file.
pub(crate) struct Launcher {
    pub(crate) document: Document,
    pub(crate) protocol: &'static dyn Protocol,
    /// The initial program, followed by the one to upgrade to if there is one, or else the reason
    /// why they cannot run. Their arguments and environment are filled in at each boot.
    pub(crate) programs: Result<Vec<Program>, String>,
}

/// The readiness and the output summary of one process, updated for each line that it prints.
#[derive(Clone)]
struct Progress {
    lifecycle: Lifecycle,
    reporter: Reporter,
    is_upgraded: bool,
    ready: Readiness,
    output: Arc<Mutex<OutputSummary>>,
}

impl Progress {
    fn output(&self) -> MutexGuard<'_, OutputSummary> {
        self.output.lock().expect("this mutex is never poisoned")
    }

    fn is_ready(&self) -> bool {
        self.ready.is_set()
    }

    fn set_ready(&self) {
        self.ready.set();
        self.lifecycle.set_ready();
        self.reporter.report(events::observation(NODE_READY.name()));
        if self.is_upgraded {
            self.reporter
                .report(events::observation(NODE_UPGRADED.name()));
        }
    }

    fn on_line(&self, document: &Document, line: &str) {
        self.output().push(document, line);
        for observation in observations(document, line) {
            self.reporter.report(observation);
        }
        if !self.is_ready()
            && document
                .ready
                .as_ref()
                .is_some_and(|ready| ready.0.is_match(line))
        {
            self.set_ready();
        }
    }
}

impl Launcher {
    pub(crate) fn ports(&self) -> Ports {
        let ports = &self.document.ports;
        let port = |number: u64| u16::try_from(number).expect("ports are checked when parsed");
        Ports {
            client: port(ports.client.0),
            peer: port(ports.peer.0),
        }
    }

    /// Runs the node's program until it exits. An error is a fatal exit.
    pub(crate) async fn boot(self: Arc<Self>, node: NodeContext) -> Result<(), String> {
        let (ports, lifecycle) = (self.ports(), node.lifecycle.clone());
        let progress = Progress {
            lifecycle: lifecycle.clone(),
            reporter: node.reporter.clone(),
            is_upgraded: lifecycle.is_upgraded(),
            ready: Readiness::default(),
            output: Arc::default(),
        };
        let mut program = match &self.programs {
            Ok(programs) => programs[usize::from(progress.is_upgraded)].clone(),
            Err(reason) => return abort(reason).await,
        };
        let symptom = match self.document.ready {
            Some(_) => "no line of its output matched `ready`",
            None => "it never responded on `ports.client`",
        };
        let output = progress.output.clone();
        lifecycle.set_starting(move || {
            let excerpt = output
                .lock()
                .expect("this mutex is never poisoned")
                .excerpt();
            format!("the program never became ready: {symptom}. Check the system file. {excerpt}")
        });
        self.protocol.attach(&node, ports, progress.ready.clone());

        if !node.joins && lifecycle.is_first_boot() {
            SimEnv::sleep(self.document.stagger.saturating_mul(node.id.0 - 1)).await;
        }
        let members = if node.joins && !lifecycle.has_joined() {
            match self.protocol.join(&node, ports).await {
                Some(members) => members,
                None => return Ok(()),
            }
        } else {
            let hosts = node.hosts.iter();
            let known = hosts.filter(|(id, _)| node.members.contains_key(id) || **id == node.id);
            known.map(|(id, host)| self.member(*id, *host)).collect()
        };
        self.fill_in(&mut program, &node, &members, progress.is_upgraded);
        if self.document.ready.is_none() {
            let (serving, progress) = (self.protocol.until_serving(&node, ports), progress.clone());
            drop(SimEnv::spawn(async move {
                serving.await;
                progress.set_ready();
            }));
        }
        let (launcher, follower) = (self.clone(), progress.clone());
        let on_output = move |_, line: &str| follower.on_line(&launcher.document, line);
        let exit = squall_supervisor::run(program, on_output).await;
        finish(&progress, node.joins, exit).await
    }

    fn member(&self, id: NodeId, host: SocketAddr) -> Member {
        Member {
            name: id.to_string(),
            id: id.0.into(),
            ip: host.ip().to_string(),
            peer_port: self.ports().peer,
        }
    }

    /// Sets the program's arguments and environment for this boot of `node`.
    fn fill_in(
        &self,
        program: &mut Program,
        node: &NodeContext,
        members: &[Member],
        upgraded: bool,
    ) {
        let own = Values {
            member: &self.member(node.id, node.hosts[&node.id]),
            client_port: self.ports().client,
            peers: "",
            joins: node.joins,
            cluster: &node.cluster,
        };
        let form = &self.document.peers;
        let peers = members
            .iter()
            .map(|member| form.each.0.expand(&Values { member, ..own }));
        let peers = &peers.collect::<Vec<_>>().join(&form.separator.0);
        let values = Values { peers, ..own };
        let (args, env) = self.document.command(upgraded);
        program.args = args.iter().map(|arg| arg.expand(&values)).collect();
        let env = env
            .iter()
            .map(|(name, value)| (name.clone(), value.expand(&values)));
        program.env = env.collect();
    }
}

/// Records the program's exit. An error is a fatal exit, which the `no-panic` checker accepts only
/// after a disk fault.
async fn finish(progress: &Progress, joins: bool, exit: Exit) -> Result<(), String> {
    let lifecycle = &progress.lifecycle;
    let cause = progress.output().cause(exit);
    let circumstances = Circumstances {
        disk_may_fail: lifecycle.has_disk_failed(),
        saw_disk_error: Process::running().is_some_and(|process| process.saw_disk_error()),
        is_disk_damaged: lifecycle.is_disk_damaged(),
        was_asked_to_stop: lifecycle.was_signalled() || lifecycle.is_leaving(),
        is_joining: joins && !lifecycle.has_joined(),
        is_first_start: !joins && lifecycle.is_first_boot() && !progress.is_ready(),
    };
    let conclusion = conclude(&cause, circumstances);
    let (Cause::Panic(message) | Cause::Error(message)) = cause;
    match conclusion {
        Conclusion::Expected => Ok(()),
        Conclusion::DiskFailure { restart } => {
            if restart {
                lifecycle.restart_after_exit();
            }
            Err(message)
        }
        Conclusion::JoinFailure if lifecycle.restart_after_exit() => Ok(()),
        Conclusion::JoinFailure | Conclusion::Fatal => Err(message),
        Conclusion::StartFailure => {
            let excerpt = progress.output().excerpt();
            abort(&format!(
                "the program {exit} before it was ready. Check `args` and `env` in the system \
                 file. {excerpt}"
            ))
            .await
        }
        Conclusion::Panic => {
            Process::crash(message);
            std::future::pending().await
        }
    }
}

/// Ends the run without a verdict, because the node cannot start.
async fn abort(reason: &str) -> Result<(), String> {
    let process = Process::running().expect("a node runs in a simulated process");
    process.abort_run(AbortKind::Startup, reason);
    std::future::pending().await
}
