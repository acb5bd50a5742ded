//! Composes a [`Pack`] from nodes, a suite and a transport.

mod parts;

pub use parts::{Nodes, Suite, Transport};

use crate::{
    catalog::Catalog,
    clients::command_host::{CommandHost, CommandHostContext},
    host_inputs::HostInputs,
    pack::{BoxFuture, Client, ClientContext, NodeContext, Pack, RealContext},
    pack_stages::{Cloning, Programs},
    service_events::{FinalReads, ServiceEvents, with_reported_events},
};
use squall_history::{Codec, Dependency, View};
use squall_judge::Checker;
use squall_linear::RawHistory;
use squall_scenario::{Capabilities, EventInfo, Profile, workloads::WorkloadKind};
use std::{
    collections::BTreeMap,
    net::SocketAddr,
    sync::{Arc, OnceLock},
};

/// A [`Pack`] that consists of [`Nodes`], a [`Suite`] and a [`Transport`].
pub struct System {
    name: &'static str,
    about: &'static str,
    nodes: Arc<dyn Nodes>,
    suite: Arc<dyn Suite>,
    transport: Arc<dyn Transport>,
    profile: Profile,
    catalog: Catalog,
    checkers: &'static [Checker],
    events: &'static [EventInfo],
    /// Hashing programs is slow, so this is computed on first use.
    environment: OnceLock<BTreeMap<String, String>>,
    host_inputs: Option<Box<dyn HostInputs>>,
}

impl System {
    /// Creates the system that scenarios select as `name`. Its description and its lists of events
    /// and checkers are leaked, because [`Pack`] needs them to be `'static`.
    pub fn new(
        name: &'static str,
        about: &str,
        nodes: Arc<dyn Nodes>,
        suite: Arc<dyn Suite>,
        transport: Arc<dyn Transport>,
    ) -> System {
        let mut events = suite.events().to_vec();
        for event in nodes.reported_events() {
            if !event.is_core() {
                let never = |_: &_| None;
                events.push(EventInfo { event, never });
            }
        }
        let profile = nodes.profile();
        let checkers = suite.checkers().iter().map(|it| Checker { ..*it });
        let checkers = checkers.filter(|checker| profile.binary.is_none() || checker.client_side);
        let schema_source = transport.clone();
        let catalog = Catalog {
            needs_system_file: nodes.needs_system_file(),
            holder: suite.holder(),
            bugs: nodes.bugs(),
            bug_settings: nodes.bug_settings(),
            failpoints: nodes.failpoints(),
            tracks_io: transport.runs_user_code(),
            model: suite.model(),
            owners: suite.owners(),
            schema: Box::new(move || schema_source.schema()),
        };
        System {
            catalog,
            name,
            about: about.to_string().leak(),
            checkers: Vec::from_iter(checkers).leak(),
            events: events.leak(),
            profile,
            nodes,
            suite,
            transport,
            environment: OnceLock::new(),
            host_inputs: None,
        }
    }

    /// Returns the profile, to override what the nodes state.
    pub fn profile_mut(&mut self) -> &mut Profile {
        &mut self.profile
    }

    /// Sets the result of [`Programs::host_inputs`].
    #[must_use]
    pub fn with_host_inputs(mut self, inputs: impl HostInputs + 'static) -> System {
        self.host_inputs = Some(Box::new(inputs));
        self
    }

    /// Replaces the suite's checkers.
    #[must_use]
    pub fn with_checkers(mut self, checkers: Vec<Checker>) -> System {
        self.checkers = checkers.leak();
        self
    }
}

impl Programs for System {
    fn file_hashes(&self, path: &str) -> Vec<String> {
        [
            self.nodes.file_hashes(path),
            self.transport.file_hashes(path),
        ]
        .concat()
    }

    fn host_inputs(&self) -> Option<&dyn HostInputs> {
        self.host_inputs.as_deref()
    }

    fn command_host(&self, context: CommandHostContext) -> Option<Box<dyn CommandHost>> {
        self.nodes.command_host(context)
    }
}

/// A type that represents a [`System`], and is therefore a [`Pack`].
pub trait AsSystem: Send + Sync {
    /// Returns the system.
    fn as_system(&self) -> &System;
}

impl AsSystem for System {
    fn as_system(&self) -> &System {
        self
    }
}

/// Implements each method as a call to a method of one part of the system.
macro_rules! delegate {
    ($(fn $name:ident($($arg:ident: $type:ty),*) $(-> $out:ty)? = $part:ident.$method:ident;)*) => {
        $(fn $name(&self, $($arg: $type),*) $(-> $out)? {
            self.as_system().$part.$method($($arg),*)
        })*
    };
}

#[diagnostic::do_not_recommend]
impl<T: AsSystem> Pack for T {
    delegate! {
        fn prepare() = nodes.prepare;
        fn boot(node: NodeContext) -> BoxFuture<'static, Result<(), String>> = nodes.boot;
        fn workloads() -> &'static [WorkloadKind] = suite.workloads;
        fn dialect() -> Codec = suite.codec;
        fn leftovers() -> Box<dyn FinalReads> = suite.final_reads;
        fn calls() -> fn(&View<'_>) -> Option<RawHistory> = suite.calls;
        fn rule(checker: &str, kind: &str) -> Option<&'static str> = suite.rule;
        fn connect(client: RealContext) -> Option<Box<dyn Client>> = transport.connect;
    }

    fn name(&self) -> &'static str {
        self.as_system().name
    }

    fn about(&self) -> &'static str {
        self.as_system().about
    }

    fn gives(&self) -> Capabilities {
        self.as_system().profile.capabilities
    }

    fn profile(&self) -> Profile {
        self.as_system().profile.clone()
    }

    fn catalog(&self) -> &Catalog {
        &self.as_system().catalog
    }

    fn programs(&self) -> &dyn Programs {
        self.as_system()
    }

    fn cloning(&self) -> &dyn Cloning {
        self.as_system().nodes.cloning()
    }

    fn checkers(&self) -> &'static [Checker] {
        self.as_system().checkers
    }

    fn events(&self) -> &'static [EventInfo] {
        self.as_system().events
    }

    fn service_events(&self) -> Box<dyn ServiceEvents> {
        let System { nodes, suite, .. } = self.as_system();
        with_reported_events(nodes.reported_events(), suite.service_events())
    }

    fn may_share_process(&self) -> bool {
        self.as_system().nodes.may_share_process() && !self.as_system().transport.runs_user_code()
    }

    fn runs_binaries(&self) -> bool {
        self.as_system().profile.binary.is_some()
    }

    fn environment(&self) -> BTreeMap<String, String> {
        let system = self.as_system();
        let compute = || {
            // If both describe the computer, the nodes' entries are kept.
            let all = [system.transport.dependencies(), system.nodes.dependencies()].concat();
            all.into_iter().map(Dependency::into_stored).collect()
        };
        system.environment.get_or_init(compute).clone()
    }

    fn client(&self, mut client: ClientContext) -> Box<dyn Client> {
        self.as_system().nodes.use_client_ports(&mut client.members);
        self.as_system().transport.client(client)
    }

    fn is_new<'a>(&'a self, endpoints: &'a [SocketAddr]) -> BoxFuture<'a, Result<(), String>> {
        self.as_system().transport.is_new(endpoints)
    }
}
