//! Adapts a [`Harness`] to the [`Pack`] trait.

use crate::{
    client_task::{ClientConfig, ClientFactory, ClientHandle, RealClientHandle},
    final_ops::FinalOps,
    harness::{Harness, ServiceFn},
    leak::leak,
    node::Node,
    operation::{OpPayload, Operation, Response, ResponsePayload},
    workload::{self, GenerateFn},
};
use squall_env::Env;
use squall_history::{
    ClientId, Codec, EntryKind, Event, EventKind, EventSubject, NodeId, Observation, Untyped,
};
use squall_host::named::{CodeSite, CodeSiteKind, code_sites};
use squall_judge::Checker;
use squall_run::{
    BoxFuture, Capabilities, Client as RunClient, ClientContext, FinalReads, NodeContext, Pack,
    RealContext, Schema, ServiceEvents, SimEnv,
};
use squall_scenario::{EventInfo, Failpoint, NamedItem, workloads::WorkloadKind};
use std::{process::ExitCode, sync::Arc};

/// The [`Pack`] implementation through which the simulator runs a user's service, clients and
/// checkers.
pub(crate) struct CustomPack<O, A> {
    name: &'static str,
    about: &'static str,
    has_leaders: bool,
    uses_env: bool,
    boot: Box<ServiceFn>,
    clients: Arc<dyn ClientFactory<O, A>>,
    workloads: &'static [WorkloadKind],
    /// The functions that generate each workload's operations. They also supply the write that
    /// tests, at the end of a run, whether the service still accepts writes.
    generators: Vec<GenerateFn<O>>,
    checkers: &'static [Checker],
    bugs: Vec<NamedItem>,
    failpoints: &'static [Failpoint],
    events: &'static [EventInfo],
    schema: Option<Schema>,
}

impl<O: Operation, A: Response> CustomPack<O, A> {
    pub(crate) fn new(harness: Harness<O, A>) -> CustomPack<O, A> {
        let Harness {
            name,
            about,
            has_leaders,
            use_env: on_ports,
            boot,
            clients,
            workloads: loads,
            checkers,
            bugs,
            probe,
            schema,
            ..
        } = harness;
        let boot = boot.expect("a harness needs a service: `.service(|node| async move { .. })`");
        let clients = clients.expect("a harness needs a client: `.client(|addr| ..)`");
        let first = loads
            .first()
            .expect("a harness needs a workload: `.workload(\"mixed\", \"..\", |rng| ..)`");
        let probe = probe
            .or_else(|| loads.iter().find_map(workload::Generator::find_read))
            .unwrap_or_else(|| first.first_op());
        let generators = loads.iter().map(|load| load.generate.clone()).collect();
        let script = workload::script_workload(&probe);
        let workloads: Vec<WorkloadKind> = loads
            .into_iter()
            .map(|load| load.into_workload(&probe))
            .chain([script])
            .collect();
        let of = |kind| {
            code_sites()
                .into_iter()
                .filter(move |place: &CodeSite| place.kind == kind)
        };
        let failpoint = |place: CodeSite| Failpoint {
            name: place.name,
            about: description(place),
            can_fail: true,
            only_late: false,
            only_moves: false,
        };
        let event = |place: CodeSite| {
            let kind = EventKind {
                name: place.name,
                subject: Some(EventSubject::Node),
                about: description(place),
            };
            EventInfo {
                event: Event::custom(Box::leak(Box::new(kind))),
                never: |_| None,
            }
        };
        CustomPack {
            name: leak(&name),
            about: leak(&about),
            has_leaders,
            uses_env: on_ports,
            boot,
            clients,
            workloads: workloads.leak(),
            generators,
            checkers: checkers.leak(),
            bugs: of(CodeSiteKind::Bug)
                .map(|place| NamedItem {
                    name: place.name,
                    about: description(place),
                })
                .chain(bugs)
                .collect(),
            failpoints: of(CodeSiteKind::Failpoint)
                .map(failpoint)
                .collect::<Vec<_>>()
                .leak(),
            events: of(CodeSiteKind::Sometimes)
                .map(event)
                .collect::<Vec<_>>()
                .leak(),
            schema,
        }
    }
}

impl<O: Operation, A: Response> Harness<O, A> {
    /// Converts the harness to a [`Pack`], for use with `squall::main` or the engine. This lets one
    /// program test several systems. It should call
    /// [`hide_environment`](squall_host::hide_environment) first, as [`main`](Self::main) does.
    ///
    /// # Panics
    /// Panics if the harness has no service, client or workload, or if the description of its binary
    /// has errors.
    pub fn pack(self) -> Arc<dyn Pack> {
        self.try_pack().unwrap_or_else(|error| panic!("{error}"))
    }

    /// Like [`pack`](Self::pack), but returns the errors in the description of a binary.
    fn try_pack(self) -> Result<Arc<dyn Pack>, String> {
        #[cfg(feature = "binary")]
        if let Some(service) = self.binary.clone() {
            assert!(
                self.boot.is_none() && self.bugs.is_empty() && !self.has_leaders,
                "a harness with a `binary` cannot have a `service`, a `bug` or `has_leaders`"
            );
            let unused = |_| std::future::pending::<Result<(), String>>();
            let clients = Arc::new(CustomPack::new(self.service(unused)));
            let pack = crate::binary::BinaryServicePack::new(service, clients);
            return Ok(Arc::new(pack.map_err(|error| error.to_string())?));
        }
        Ok(Arc::new(CustomPack::new(self)))
    }

    /// Runs Squall's command line for this service, and returns the exit code.
    ///
    /// See [`Harness`] for an example.
    ///
    /// # Panics
    /// Panics if the harness has no service, client or workload.
    pub fn main(self) -> ExitCode {
        // Lets `harness ... | head` exit quietly when the pipe closes.
        sigpipe::reset();
        squall_host::hide_environment();
        match self.try_pack() {
            Ok(pack) => squall_commands::main(vec![pack]),
            Err(error) => {
                eprintln!("{error}");
                squall_commands::Exit::Usage.into()
            }
        }
    }
}

/// Returns the description that was given for the source location `place`, or `file:line` if none
/// was given.
fn description(place: CodeSite) -> &'static str {
    if place.about.is_empty() {
        leak(&format!("{}:{}", place.file, place.line))
    } else {
        place.about
    }
}

impl<O: Operation, A: Response> Pack for CustomPack<O, A> {
    fn name(&self) -> &'static str {
        self.name
    }

    fn about(&self) -> &'static str {
        self.about
    }

    fn gives(&self) -> Capabilities {
        Capabilities {
            leaders: self.has_leaders,
            durable: true,
            ..Capabilities::NOTHING
        }
    }

    fn workloads(&self) -> &'static [WorkloadKind] {
        self.workloads
    }

    fn checkers(&self) -> &'static [Checker] {
        self.checkers
    }

    fn dialect(&self) -> Codec {
        Codec::of::<OpPayload<O>, ResponsePayload<A>, Untyped>(&[])
    }

    fn schema(&self) -> Option<Schema> {
        self.schema.clone()
    }

    fn events(&self) -> &'static [EventInfo] {
        self.events
    }

    fn service_events(&self) -> Box<dyn ServiceEvents> {
        Box::new(PlaceEvents(self.events))
    }

    fn bugs(&self) -> Vec<NamedItem> {
        self.bugs.clone()
    }

    fn failpoints(&self) -> &'static [Failpoint] {
        self.failpoints
    }

    fn leftovers(&self) -> Box<dyn FinalReads> {
        Box::new(FinalOps::new(self.generators.clone()))
    }

    fn tracks_io(&self) -> bool {
        true
    }

    fn boot(&self, node: NodeContext) -> BoxFuture<'static, Result<(), String>> {
        let task = (self.boot)(Node::new(node));
        if self.uses_env {
            task
        } else {
            Box::pin(async move { squall_host::run(task).await? })
        }
    }

    fn client(&self, client: ClientContext) -> Box<dyn RunClient> {
        let config = ClientConfig {
            uses_env: self.uses_env,
            nodes: client.members,
            sink: client.sink,
            ordinal: client.ordinal,
            timeout: client.op_timeout,
        };
        let (handle, task) = ClientHandle::new(self.clients.clone(), config);
        if self.uses_env {
            drop(SimEnv::spawn(task))
        } else {
            squall_host::spawn(task)
        }
        Box::new(handle)
    }

    fn connect(&self, client: RealContext) -> Option<Box<dyn RunClient>> {
        if self.uses_env {
            return None;
        }
        let nodes = (1..).map(NodeId).zip(client.endpoints).collect();
        let config = ClientConfig {
            uses_env: false,
            nodes,
            sink: client.sink,
            ordinal: client.ordinal,
            timeout: client.op_timeout,
        };
        let (handle, task) = ClientHandle::new(self.clients.clone(), config);
        #[allow(clippy::disallowed_methods, reason = "this client runs in real time")]
        drop(tokio::spawn(task));
        Some(Box::new(RealClientHandle(handle)))
    }
}

/// Emits the event called `NAME` when a node reaches a `sometimes!` call with the name `NAME`.
struct PlaceEvents(&'static [EventInfo]);

impl ServiceEvents for PlaceEvents {
    fn of(&mut self, what: &EntryKind, _client: Option<ClientId>) -> Option<Event> {
        let EntryKind::Node {
            saw: Observation::Reached { place },
            ..
        } = what
        else {
            return None;
        };
        self.0
            .iter()
            .map(|info| info.event)
            .find(|event| event.name() == place)
    }
}
