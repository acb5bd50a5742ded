//! The nodes of a system file, apart from their clients.

pub(crate) mod accounts;
pub(crate) mod command;
pub(crate) mod container;
pub(crate) mod crash;
pub(crate) mod disruption;
pub(crate) mod executable;
pub(crate) mod exit;
mod files;
mod frozen;
pub(crate) mod health;
pub(crate) mod images;
pub(crate) mod incidents;
pub(crate) mod interpreter;
pub(crate) mod invariants;
pub(crate) mod launch;
pub(crate) mod node;
mod placeholders;
mod printable;
pub(crate) mod programs;
pub(crate) mod progress;
pub(crate) mod python_installation;
pub(crate) mod sdk;
pub(crate) mod service_tools;
mod start_order;
pub(crate) mod startup;
pub(crate) mod status;
pub(crate) mod stuck;

use crate::{
    clients::command_host::{self, CommandPrograms},
    error::Error,
    events,
    file::{Document, NodeKind, Restart, SystemFile, Topology, insert_waits},
    nodes::{
        node::Launcher,
        programs::{Overrides, RolePrograms, node_programs},
    },
    suite::test_selection::starts_early,
};
use squall_history::{Dependency, DependencyKind, Event, NodeId};
use squall_run::{
    BoxFuture, Capabilities, Cloning, CommandHost, CommandHostContext, NodeContext, Nodes, Profile,
    protocol::Protocol,
};
use squall_scenario::{
    BinarySystem, DeclaredInvariant, NODES_MAX, NodeRole,
    faults::{self, Family, Requirement},
};
use squall_supervisor::Snapshot;
use std::{collections::BTreeMap, net::SocketAddr, sync::Arc, time::Duration};

/// The time that the setup allows for a program to become ready, in addition to `failover`.
const START_TIME: Duration = Duration::from_secs(120);

/// The [`Nodes`] that run the binaries of a system file.
pub struct BinaryNodes {
    launcher: Arc<Launcher>,
    commands: Option<CommandPrograms>,
    pub(crate) limits: BinarySystem,
    /// The events that nodes report by name.
    events: Vec<Event>,
}

impl BinaryNodes {
    /// Looks for the binaries of `file`, which are to be the nodes of the pack called `service`.
    /// Call [`check_runnable`](Self::check_runnable) before booting one.
    ///
    /// This leaks the names of the file's events, because packs need them to be `'static`.
    pub fn new(file: SystemFile, overrides: &Overrides, service: &'static str) -> BinaryNodes {
        BinaryNodes::with_protocol(file, overrides, service, None)
    }

    pub(crate) fn with_protocol(
        file: SystemFile,
        overrides: &Overrides,
        service: &'static str,
        protocol: Option<&'static dyn Protocol>,
    ) -> BinaryNodes {
        let kinds = file.document.kinds();
        let (programs, commands) = match CommandPrograms::find(&file) {
            Ok(commands) => (node_programs(&file, &kinds, overrides), commands),
            Err(problem) => (Err(problem), None),
        };
        let mut events = vec![events::NODE_READY];
        if file.document.test.is_some() {
            events.extend([squall_run::TEST_PASSED, squall_run::TEST_EMPTY]);
        }
        if kinds.iter().any(|kind| kind.upgrade.is_some()) {
            events.push(events::NODE_UPGRADED);
        }
        if kinds.iter().any(|kind| kind.restart != Restart::Never) {
            events.push(events::NODE_EXITED);
        }
        if kinds.iter().any(|kind| kind.is_job) {
            events.push(events::JOB_COMPLETED);
        }
        if kinds.iter().any(|kind| kind.is_cache) {
            events.push(events::CACHE_EMPTIED);
        }
        for (name, _) in kinds.iter().flat_map(|kind| &kind.events) {
            if events.iter().all(|known| known.name() != name) {
                events.push(events::declare(name));
            }
        }
        let mut limits = limits(&file.document, &kinds, service, protocol.is_some());
        let found = programs.as_deref().unwrap_or_default();
        limits.setup_wait = file
            .document
            .setup
            .is_some()
            .then(|| setup_wait(&file.document, &kinds, found));
        limits.param_overrides = file.param_overrides;
        let builtin = events.iter().filter(|event| event.is_core());
        limits.reported_events = builtin.copied().collect();
        if events.contains(&events::NODE_EXITED) {
            limits.reported_events.push(Event::NodeRestarted);
        }
        if let Some(protocol) = protocol {
            let extensions = file.document.extensions.0.iter().map(|it| it.name());
            protocol.restrict(&Vec::from_iter(extensions), &mut limits);
        }
        command_host::declare(&file.document, &mut limits);
        BinaryNodes {
            commands,
            launcher: Arc::new(Launcher {
                survey: file.survey,
                document: file.document,
                kinds,
                protocol,
                programs,
            }),
            limits,
            events,
        }
    }

    /// Checks that the binaries and mounted paths exist, and that this computer can supervise
    /// programs.
    ///
    /// # Errors
    /// Names the first thing that is missing, and the fix.
    pub fn check_runnable(&self) -> Result<(), Error> {
        // On another platform, installing a missing program would not help.
        squall_supervisor::check_platform().map_err(|why| Error::Unavailable(why.to_string()))?;
        if let Err(reason) = &self.launcher.programs {
            return Err(Error::Missing(reason.clone()));
        }
        let requirements = squall_supervisor::check_requirements().into_iter();
        let mut essential = requirements.filter(|requirement| requirement.is_essential);
        match essential.find_map(|requirement| requirement.problem) {
            Some(problem) => Err(Error::Unavailable(problem)),
            None => Ok(()),
        }
    }
}

impl Nodes for BinaryNodes {
    fn boot(&self, node: NodeContext) -> BoxFuture<'static, Result<(), String>> {
        Box::pin(self.launcher.clone().boot(node))
    }

    fn profile(&self) -> Profile {
        // A swarm varies these settings together.
        let varied = ["heartbeat", "election_timeout", "snapshot_every"];
        let capabilities = Capabilities {
            leaders: self
                .launcher
                .kinds
                .iter()
                .any(|kind| kind.leadership.is_some()),
            tuning: varied.iter().all(|it| self.limits.settings.contains(it)),
            admin: self.launcher.protocol.is_some(),
            durable: true,
            retries: true,
            ..Capabilities::NOTHING
        };
        let mut profile = Profile::new(capabilities, Some(Arc::new(self.limits.clone())));
        let document = &self.launcher.document;
        (profile.failover, profile.framing) = (document.failover, document.framing);
        profile.tolerance = document.tolerates.unwrap_or(profile.tolerance);
        profile.states_tolerance = document.tolerates.is_some();
        for (name, role) in &document.nodes.0 {
            let own = role.tolerates.map(|it| (name.clone(), it));
            profile.role_tolerance.extend(own);
        }
        profile
    }

    fn reported_events(&self) -> Vec<Event> {
        self.events.clone()
    }

    fn dependencies(&self) -> Vec<Dependency> {
        let (document, kinds) = (&self.launcher.document, &self.launcher.kinds);
        let name = "system file".to_string();
        let mut all = vec![Dependency::new(DependencyKind::File, name, document.hash())];
        all.extend(document.resolved_roles().map(|(name, keys)| {
            Dependency::new(
                DependencyKind::File,
                format!("role {name}"),
                keys.to_string(),
            )
        }));
        all.extend(document.secret_checksums());
        all.extend(command_dependencies(&self.launcher));
        all.extend(self.commands.iter().flat_map(CommandPrograms::dependencies));
        for (kind, programs) in kinds.iter().zip(self.launcher.programs.iter().flatten()) {
            let role = match kind.role.as_deref() {
                // The client program's entries have the prefix `client`.
                Some("client") if document.client.is_some() => "role client ".to_string(),
                Some(role) => format!("{role} "),
                None => String::new(),
            };
            if let Some(upgrade) = &programs.upgrade {
                all.extend(
                    upgrade
                        .main
                        .dependencies(&format!("{role}upgrade "), kind.command(true).0),
                );
            }
            if let Some((check, launch)) = &programs.first.health {
                all.extend(launch.dependencies(&format!("{role}health "), check.command.args()));
            }
            all.extend(
                programs
                    .first
                    .main
                    .dependencies(&role, kind.command(false).0),
            );
        }
        all
    }

    fn file_hashes(&self, path: &str) -> Vec<String> {
        let roles = self.launcher.programs.iter().flatten();
        let all = roles.flat_map(RolePrograms::launches);
        let commands = self.commands.iter().flat_map(CommandPrograms::programs);
        squall_supervisor::file_hashes(all.map(|it| &it.program).chain(commands), path)
    }

    fn command_host(&self, context: CommandHostContext) -> Option<Box<dyn CommandHost>> {
        Some(
            self.commands
                .as_ref()?
                .start(&self.launcher.document, context),
        )
    }

    fn use_client_ports(&self, members: &mut BTreeMap<NodeId, SocketAddr>) {
        let topology = Topology::current(&self.launcher.document);
        for (id, address) in members {
            address.set_port(topology.node(*id).ports.client());
        }
    }

    fn cloning(&self) -> &dyn Cloning {
        self
    }

    fn may_share_process(&self) -> bool {
        true
    }
}

impl Cloning for BinaryNodes {
    fn flush_setup(&self) -> bool {
        squall_supervisor::flush_mappings();
        squall_supervisor::can_snapshot()
    }

    fn snapshot(&self) -> std::io::Result<Box<dyn squall_run::Frozen>> {
        Snapshot::take().map(frozen::of)
    }

    fn checkpoint(&self) -> std::io::Result<Box<dyn squall_run::Frozen>> {
        Snapshot::take_temporarily().map(frozen::of)
    }

    fn prepare_stalls(&self) {
        squall_supervisor::prepare_stalls();
    }
}

/// Returns the hashes of the commands' programs, and of the files that their arguments name.
fn command_dependencies(launcher: &Launcher) -> Vec<Dependency> {
    let mut distinct = BTreeMap::new();
    for (kind, programs) in launcher
        .kinds
        .iter()
        .zip(launcher.programs.iter().flatten())
    {
        for command in launcher.document.commands_of(kind) {
            let launch = &programs.first.commands[&command.program()];
            let (_, args) = distinct
                .entry(command.program())
                .or_insert((launch, Vec::new()));
            args.extend_from_slice(command.args());
        }
    }
    let all = distinct.into_iter();
    all.flat_map(|(name, (launch, args))| launch.dependencies(&format!("command {name} "), &args))
        .collect()
}

/// Returns the longest time that a node may need to become ready for the first time.
fn setup_wait(document: &Document, kinds: &[NodeKind], programs: &[RolePrograms]) -> Duration {
    let prepare = kinds
        .iter()
        .flat_map(|kind| &kind.prepare)
        .map(|it| it.timeout);
    let own =
        START_TIME + prepare.max().unwrap_or_default() + document.failover.unwrap_or_default();
    let of_role = |index: usize| {
        let health = programs.get(index).and_then(|it| it.first.health.as_ref());
        own + health.map_or(Duration::ZERO, |(check, _)| check.allowance())
    };
    let total = start_order::total_time(kinds, &Vec::from_iter((0..kinds.len()).map(of_role)));
    total.saturating_add(document.stagger.saturating_mul(NODES_MAX - 1))
}

/// Returns the roles, and the faults and settings that scenarios can use with the system file.
fn limits(
    document: &Document,
    kinds: &[NodeKind],
    service: &'static str,
    has_admin: bool,
) -> BinarySystem {
    let mut limits = BinarySystem::new(&document.name.0, service);
    let roles = kinds.iter().filter_map(|kind| {
        let role = NodeRole::new(kind.role.as_ref()?, kind.count, kind.serves_clients);
        let (image, binary) = kind.source(false);
        let program = Vec::from_iter(image.into_iter().chain(binary).map(|it| &*it.0)).join(" ");
        Some(
            role.with_program(&program)
                .with_purpose(kind.is_job, kind.is_cache),
        )
    });
    limits.roles = roles.collect();
    limits.allows_no_workload = !document.has_protocol();
    limits.test_stall = document.test.as_ref().map(|test| test.max_stall);
    limits.starts_test_early = starts_early(document);
    limits.guarantees = document.guarantees.to_guarantees();
    let accepted = document.allow_untested.0.iter();
    limits.allow_untested = accepted.map(|name| name.0.clone()).collect();
    limits.exam = document.exam.as_ref().map(|parts| parts.0.clone());
    let invariants = document.invariants.0.iter();
    limits.invariants = Vec::from_iter(invariants.map(|(name, invariant)| DeclaredInvariant {
        name: name.clone(),
        is_required: invariant.required,
    }));
    limits.params = document.allowed_params();
    limits.commands = document.commands().map(|(spec, _)| spec).collect();
    if let Some(items) = &document.setup {
        insert_waits(&items.0, &mut limits.commands);
    }
    limits.expects_setup_message = document.templates.is_some();
    limits.is_match = |pattern, text| match regex_lite::Regex::new(pattern) {
        Ok(regex) => Ok(regex.is_match(text)),
        Err(error) => Err(error.to_string()),
    };
    restrict_faults(document, has_admin, &mut limits);
    for (setting, placeholder) in [
        ("heartbeat", "heartbeat_ms"),
        ("election_timeout", "election_timeout_ms"),
        ("snapshot_every", "snapshot_every"),
        ("pre_vote", "pre_vote"),
    ] {
        limits
            .settings
            .extend(document.passes(placeholder).then_some(setting));
    }
    limits.has_election_range = document.passes("election_timeout_max_ms");
    limits.lists_peers = ["peers", "other_peers"]
        .iter()
        .any(|it| document.passes(it));
    limits.min_election_heartbeats = document.min_election_heartbeats.to_u32();
    limits.member_role = kinds
        .iter()
        .position(|kind| kind.has_changing_members && kind.role.is_some());
    let is_stale = |kind: &NodeKind| kind.container.image.is_some() && kind.has_address_in_files();
    limits.fixed_addresses = if has_admin {
        Some("the members of this protocol record each other's addresses")
    } else {
        let reason = "the `files` of an image are written once, but have a node's address. Use a \
                      name there, or pass the address in `args` or `env`";
        kinds.iter().any(is_stale).then_some(reason)
    };
    limits.can_upgrade = kinds.iter().any(|kind| kind.upgrade.is_some());
    limits
}

/// Adds the faults that cannot apply to `limits`. `has_admin` is true if a protocol administers the
/// nodes.
fn restrict_faults(document: &Document, has_admin: bool, limits: &mut BinarySystem) {
    use Requirement::*;
    let unsupported = &mut limits.unsupported_faults;
    unsupported.extend(Failpoints.faults("an unmodified binary has no failpoints"));
    let reason = "Squall cannot reach into the HTTP/2 library of a binary";
    unsupported.extend(Http2Hooks.faults(reason));
    for fault in &document.unsupported_faults.0 {
        unsupported.push((fault.0, "the system file lists it in `unsupported_faults`"));
    }
    if let Some(membership) = &document.membership {
        let mut lack = |need: Requirement, reason| {
            let changes = need.faults(reason).filter(|(name, _)| {
                faults::find(name).is_some_and(|kind| kind.family == Family::Membership)
            });
            unsupported.extend(changes);
        };
        lack(
            Learners,
            "the commands in `membership` add only full members",
        );
        if membership.add.is_none() {
            lack(Joining, "the system file has no `membership.add`");
        }
        if membership.remove.is_none() {
            lack(Leaving, "the system file has no `membership.remove`");
        }
        if membership.removes_itself() {
            unsupported.push((
                "replace",
                "`membership.remove` runs on the node that it powers off",
            ));
        }
    }
    if !has_admin {
        let reason = "few services allow a node to return with an empty disk; name it in \
                      `swarm.kinds` if this one does";
        return limits.opt_in_faults.extend(EmptyRestart.faults(reason));
    }
    if !limits.roles.is_empty() {
        let reason = "the members of a cluster with roles cannot change";
        unsupported.extend(MemberChanges.faults(reason));
    }
    if !(document.passes("peers") && document.passes("cluster_state")) {
        let reason = "a node can join a running cluster only if the system file uses `{peers}` \
                      and `{cluster_state}`";
        unsupported.extend(Joining.faults(reason));
    }
    if document
        .kinds()
        .iter()
        .all(|kind| kind.leadership.is_none())
    {
        let reason = "the system file has no `leadership`, so the leader is unknown";
        unsupported.extend(KnownLeader.faults(reason));
    }
}
