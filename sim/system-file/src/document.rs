//! The keys of a system file.

use super::template::Template;
use super::{
    client::{ClientProgram, check_sections},
    client_commands::{ClientCommand, TemplateOptions},
    commands::{Command, CommandName, PlacedCommand},
    compose::ComposeFiles,
    container::ContainerKeys,
    container_checks::check_containers,
    expected::ExpectedFailure,
    files::{DataFile, DataPath},
    guarantees::{GuaranteesSection, Outline, check_guarantees},
    http::{Http, params_in},
    invariants::{Invariant, InvariantName},
    membership::Membership,
    nodes::{NodeKind, Role, RoleName},
    params::{Choices, ParamName},
    ports::Ports,
    protocols::{ClientProtocol, Extension, ProtocolName},
    sections::{CpuModelName, Disk, FaultName, Peers, Restart, Roles, Upgrade},
    setup::SetupItem,
    stored::with_original_keys,
    stores::Store,
    test_program::{TestProgram, reject_server_keys},
    test_templates::Templates,
    values::{
        Date, EventName, HostPath, List, Map, Name, NodeMountPoint, Pattern, Text, VariableName,
    },
    workloads::WorkloadOptions,
};
use sha2::{Digest, Sha256};
use squall_collections::DynSort;
use squall_generic::WorkloadSpec;
use squall_scenario::{
    AllowedParams, CommandPhase, CommandSpec, Framing, NODES_MAX, Number, Params, Placement,
    Profile, Tolerance,
    language::{Check, Value, arguments, canonical, default_arguments},
    yaml::Diagnostic,
};
use std::{iter::repeat_n, time::Duration};

arguments! {
    /// The top-level mapping of a system file.
    pub struct Document, "a system file" {
        /// the version of the system file format
        format: Number<1, 1>,
        /// the system's name, which plans record as `system_file`
        name: Name,
        /// a one-sentence description
        about: Option<Text>,
        /// the program: a name to search for in `PATH`, or a path with a `/`, relative to this file.
        /// With `image`, it is in the image, and replaces its entry point and command
        binary: Option<HostPath>,
        /// the program's arguments, which replace an image's command
        args: Option<List<Template>>,
        /// the image, user, names and volumes
        @flat container: ContainerKeys,
        /// the program's environment variables. None are inherited
        env: Map<VariableName, Template>,
        /// the files that a node finds in `/data` at its first boot, by path. A path that ends
        /// with `/` is an empty directory. With `image`, paths are absolute
        files: Map<DataPath, DataFile>,
        /// makes the program a test, which runs once on one node and must exit with 0
        test: Option<TestProgram>,
        /// the allowed values of each `{param.NAME}`, with the default first. A search draws
        /// those that are written as `{ vary: LIST }`
        params: Map<ParamName, Choices>,
        /// the command that each node runs before it starts with a new or wiped disk
        prepare: Option<Command>,
        /// the steps that form the cluster. With this key, even if it is empty, a scenario starts
        /// once the steps are done and all nodes are ready
        setup: Option<List<SetupItem>>,
        /// the commands that the `action` fault can run, by name
        actions: Map<CommandName, PlacedCommand>,
        /// the commands with which `grow`, `shrink` and `replace` add and remove nodes
        membership: Option<Membership>,
        /// the final checks that need a node's files or processes, by name. Any other final check is
        /// one of the `commands`, with `phase: after`
        checks: Map<CommandName, PlacedCommand>,
        /// the Compose files, whose services become roles
        compose: Option<ComposeFiles>,
        /// the roles, in the order of their nodes. The top-level keys are their defaults. With
        /// `compose`, the changes to its roles, and further ones
        nodes: Map<RoleName, Role>,
        /// the program that nodes run after a `rolling-restart` with `upgrade: true`
        upgrade: Option<Upgrade>,
        /// the commands that test the service from a client's host, by name
        commands: Map<CommandName, ClientCommand>,
        /// a directory of test templates, or one template, relative to this file
        templates: Option<Templates>,
        /// the settings of the templates' commands
        template_options: TemplateOptions = default_arguments(),
        /// the protocol that clients speak, which also selects the workloads and checkers
        protocol: ClientProtocol = ClientProtocol::NONE,
        /// with `protocol: json-lines`, the program that performs each client's operations
        client: Option<ClientProgram>,
        /// with `protocol: http`, the request for each operation
        http: Option<Http>,
        /// the options, such as a weaker guarantee, with which `workloads: all` runs each workload
        workload_options: WorkloadOptions,
        /// the workloads that the program serves although they are not part of the protocol
        extensions: List<Extension>,
        /// the ports on which nodes listen, by name. By default, `client` is the usual port
        /// of the `protocol` or else 2379, and `peer` is 2380
        ports: Ports,
        /// the form of the `{peers}` placeholder
        peers: Peers = default_arguments(),
        /// the longest time that the service normally needs to resume after losing a node. Random
        /// outages and default deadlines scale with it
        failover: Option<Duration>,
        /// the number of nodes, of each role if there are roles, that may fail permanently. If
        /// omitted, a minority is assumed
        tolerates: Option<Tolerance>,
        /// the open obligations that every scenario of this system accepts, such as a refused call
        /// or a skipped test, by the names that a report gives
        allow_untested: List<Text>,
        /// the only parts of the exam that the service is meant to pass. If omitted, all that its other
        /// keys allow
        exam: Option<List<squall_history::ExamPart>>,
        /// the format of the bytes on all connections, which determines what `corrupt` does
        framing: Framing = Framing::Opaque,
        /// the kinds of fault that the service is not meant to survive
        unsupported_faults: List<FaultName>,
        /// the service's guarantees across restarts and disk errors
        guarantees: GuaranteesSection = default_arguments(),
        /// the shortest election timeout that the program accepts, in heartbeat intervals
        min_election_heartbeats: Number<1, 1_000> = Number(1),
        /// the time between the first start of one initial node and that of the next
        stagger: Duration = Duration::ZERO,
        /// the output line that shows that a node is ready. If omitted, a node is ready once it
        /// responds to a status request
        ready: Option<Pattern>,
        /// the output lines that show whether a node is the leader
        leadership formerly "roles": Option<Roles>,
        /// the output lines that explain a fatal exit. If a pattern has groups, the message
        /// consists of those that matched
        fatal: List<Pattern>,
        /// the exits after which a node's program is started again
        restart: Restart = Restart::Never,
        /// the crashes, restart loops and sanitizer reports that are not violations
        expected_failures: List<ExpectedFailure>,
        /// events for `when` and `sometimes`, each with the output line that reports it
        events: Map<EventName, Pattern>,
        /// the rules for values that nodes print, or return to a status request, by name
        invariants: Map<InvariantName, Invariant>,
        /// further paths that the program can read, each with its path on the host, relative to
        /// this file
        mounts: Map<NodeMountPoint, HostPath>,
        /// the number of CPUs that the program sees
        cpus: Number<1, 64> = Number(1),
        /// the CPU that the program sees
        cpu_model: CpuModelName = CpuModelName::Portable,
        /// the guarantees of a node's disk beyond those of POSIX
        disk: Disk = default_arguments(),
        /// the wall time at the start of a run. If omitted, 2026-01-01
        date: Option<Date>,
        /// how a job from `night init` installs the service. No other command uses it
        install: Option<Install>,
    }
    check check
}

arguments! {
    /// The steps that install a service.
    pub struct Install, "`install`" {
        /// the Debian or Ubuntu packages that a new machine needs
        packages: List<Text>,
        /// the shell commands that build or install the rest, from this file's directory
        run: List<Text>,
    }
}

fn check_accepted_gaps(document: &Document, check: &mut Check<'_>) {
    let mut names = document.allow_untested.0.iter().map(|name| &name.0);
    if let Some(name) = names.find(|name| !squall_history::claims::is_of_system(name)) {
        let name = squall_input::excerpt(name);
        let message = format!("a system file cannot accept the gap `{name}`");
        let help = "use the name that the report gives, or accept it in the scenario";
        check.error("allow_untested", message).help = Some(help.to_string());
    }
}

fn check_workload_options(document: &Document, check: &mut Check<'_>) {
    for workload in WorkloadSpec::all() {
        if document.workload_options.of(workload).is_some()
            && document.operations(workload).is_none()
        {
            let message = format!("the client does not implement `{}`", workload.name);
            check.error("workload_options", message).help = Some("remove its options".to_string());
        }
    }
}

fn check(document: &Document, check: &mut Check<'_>) {
    check_sections(&document.protocol, check);
    check_event_names(document, check);
    check_containers(&document.kinds(), check);
    check_command_images(document, check);
    check_published_ports(document, check);
    check_workload_options(document, check);
    check_accepted_gaps(document, check);
    if let Some(membership) = &document.membership {
        membership.check_roles(&document.kinds(), document.protocol.is_native(), check);
    }
    let outline = Outline {
        has_protocol: document.has_protocol(),
        has_tests: !document.commands.0.is_empty() || document.templates.is_some(),
        roles: Vec::from_iter(document.nodes.0.iter().map(|(name, _)| name.as_str())),
    };
    check_guarantees(&document.guarantees, outline, check);
    if document.test.is_some() {
        reject_server_keys(check);
    }
    if document.templates.is_none() && check.is_given("template_options") {
        let message = "`template_options` has no effect without `templates`";
        check.error("template_options", message).help = Some("remove it".to_string());
    }
    let mut error = |key, message: String, help: &str| {
        check.error(key, message).help = Some(help.to_string());
    };
    let kinds = document.kinds();
    for name in params_in(&document.http.write()) {
        if document.params.0.iter().all(|it| it.0 != name) {
            let message = format!("there is no placeholder `{{param.{name}}}`");
            error("http", message, "declare the parameter under `params`");
        }
    }
    if let Some(time) = document.failover
        && !Profile::FAILOVER_RANGE.contains(&time)
    {
        let (min, max) = Profile::FAILOVER_RANGE.into_inner();
        let message = format!("`failover` must be from {min:?} to {max:?}, found {time:?}");
        error("failover", message, "write a time such as `20s`");
    }
    if document.min_election_heartbeats.0 > 1 && !document.may_pass("election_timeout_ms") {
        let key = "min_election_heartbeats";
        let help = "remove it, or use `{election_timeout_ms}` in `args`, `env` or `files`";
        error(key, format!("`{key}` has no effect here"), help);
    }
    if let Some(kind) = kinds.iter().find(|kind| kind.source(false) == (None, None)) {
        let (message, help) = match &kind.role {
            Some(role) => (
                format!("the role `{role}` needs the key `binary` or `image`"),
                "give it in the role, or at the top level for all roles",
            ),
            None => (
                "a system file needs the key `binary` or `image`".to_string(),
                "name the program that the nodes run",
            ),
        };
        error("nodes", message, help);
    }
    let open = kinds.iter().filter(|kind| kind.count.is_none());
    if let [first, second, ..] = open.flat_map(|kind| &kind.role).collect::<Vec<_>>()[..] {
        let message = format!("only one role can omit `count`, but `{first}` and `{second}` do");
        error("nodes", message, "add `count` to one of them");
    }
    let size: u32 = kinds.iter().map(|kind| kind.count.unwrap_or(1)).sum();
    if size > NODES_MAX {
        let message = format!("a cluster can have at most {NODES_MAX} nodes, found {size}");
        error("nodes", message, "lower the `count` of a role");
    }
    if !kinds.iter().any(|kind| kind.serves_clients) {
        let message = "every role has `clients: false`, or is a job".to_string();
        error("nodes", message, "let clients contact at least one role");
    }
    let ports = |kind: &NodeKind| (kind.ports.client(), kind.ports.peer());
    if document.protocol.is_native() && kinds.iter().any(|kind| ports(kind) != ports(&kinds[0])) {
        let protocol = document.protocol.name();
        let message = format!("with `protocol: {protocol}`, all roles must have the same ports");
        error("nodes", message, "give `ports` only at the top level");
    }
}

fn check_published_ports(document: &Document, check: &mut Check<'_>) {
    let roles = || document.nodes.0.iter().map(|it| &it.1);
    let mut ports = Vec::from_iter(roles().flat_map(|it| &it.publish.0).map(|it| &it.0));
    ports.dyn_sort();
    if let Some(pair) = ports.windows(2).find(|it| it[0] == it[1]) {
        let message = format!("the port {} is published twice", pair[0]);
        check.error("nodes", message).help = Some("change it in one role".into());
    }
}

fn check_command_images(document: &Document, check: &mut Check<'_>) {
    let mut images = Vec::from_iter(document.commands.0.iter().map(|it| it.1.image.as_ref()));
    images.extend(document.templates.as_ref().map(|_| None));
    if images.iter().any(|it| *it != images[0]) {
        let message = "all commands and templates share a host, so their `image` must be the same";
        check.error("commands", message).help = Some("give it in all of them, or in none".into());
    }
}

/// Reports each event that has the name of one that the protocol's operations cause.
fn check_event_names(document: &Document, check: &mut Check<'_>) {
    let reserved = document.protocol.suite().events();
    let roles = document.nodes.0.iter().map(|it| ("nodes", &it.1.events));
    for (key, events) in roles.chain([("events", &document.events)]) {
        for (name, _) in &events.0 {
            if reserved.iter().any(|info| info.event.name() == name) {
                let message = format!("Squall detects `{name}` itself: choose another name");
                check.error(key, message);
            }
        }
    }
}

impl Document {
    /// Returns whether the file names a `protocol` for the built-in workloads.
    pub fn has_protocol(&self) -> bool {
        *self.protocol != ProtocolName::None
    }

    /// Returns the operations of `workload` that the file names, which may be none, or `None` if the
    /// client does not implement it.
    pub fn operations(&self, workload: &WorkloadSpec) -> Option<Vec<&'static str>> {
        if let Some(http) = &self.http {
            return http.operations(workload);
        }
        if let Some(store) = &self.protocol.store {
            return store.operations(workload);
        }
        let mut listed = self.client.as_ref()?.workloads.0.iter();
        Some(
            listed
                .find(|it| it.workload == workload)?
                .operations
                .clone(),
        )
    }

    /// Returns the description of each role, or one for all nodes if there are no roles.
    pub fn kinds(&self) -> Vec<NodeKind> {
        let default = NodeKind {
            role: None,
            count: None,
            serves_clients: true,
            listens: true,
            binary: self.binary.clone(),
            inherits_binary: true,
            args: self.args.clone().map(|args| args.0),
            env: self.env.0.clone(),
            files: self.files.0.clone(),
            prepare: self.prepare.clone(),
            upgrade: self.upgrade.clone(),
            inherits_upgrade: true,
            ports: match self.protocol.store.as_ref().and_then(Store::default_port) {
                Some(port) if !self.ports.gives("client") => self.ports.with_client(port),
                _ => self.ports.clone(),
            },
            peers: self.peers.clone(),
            ready: self.ready.clone(),
            leadership: self.leadership.clone(),
            fatal: self.fatal.0.clone(),
            restart: self.restart,
            events: self.events.0.clone(),
            mounts: self.mounts.0.clone(),
            cpus: self.cpus.to_u32(),
            cpu_model: self.cpu_model,
            disk: self.disk.clone(),
            container: self.container.clone(),
            depends_on: Vec::new(),
            is_job: false,
            is_cache: false,
            has_changing_members: false,
            service: None,
        };
        let roles = self.nodes.0.iter();
        let mut kinds = Vec::from_iter(roles.map(|(name, it)| default.clone().with_role(name, it)));
        if kinds.is_empty() {
            kinds.push(default);
        }
        for kind in &mut kinds {
            let mut section = self.membership.iter();
            kind.has_changing_members = section.any(|it| it.changes(kind.role.as_deref()));
        }
        kinds
    }

    /// Returns the `commands` and those of the templates, with their names.
    pub fn client_commands(&self) -> Vec<(String, ClientCommand)> {
        let templates = self
            .templates
            .iter()
            .flat_map(|it| it.commands(&self.template_options));
        self.commands.0.iter().cloned().chain(templates).collect()
    }

    /// Returns the parameters that scenarios and `--set` may change.
    pub fn allowed_params(&self) -> AllowedParams {
        let all = self.params.0.iter();
        let varied = all.clone().filter(|(_, it)| it.is_varied);
        let is_secret = |name: &str, value: &str| {
            let mut all = self.params.0.iter();
            all.any(|(own, it)| own == name && it.secret.iter().any(|it| it == value))
        };
        AllowedParams::from_iter(all.map(|(name, it)| (name.clone(), it.values.clone())))
            .varying(varied.map(|(name, _)| name.clone()))
            .hiding(&is_secret)
    }

    /// Returns the parameters of a plan as programs get them, with the secret values for their aliases.
    pub fn revealed(&self, params: &Params) -> Params {
        self.allowed_params().revealed(params)
    }

    /// Returns each setup step, action, check and `membership` command, or the error in its `on`.
    pub(super) fn try_commands(
        &self,
    ) -> impl Iterator<Item = Result<(CommandSpec, &Command), Diagnostic>> {
        let steps = self.setup.iter().flat_map(|steps| &steps.0).zip(1u32..);
        let steps = steps.filter_map(|(item, number)| Some((item.step()?, number)));
        let steps = steps.map(|(it, number)| {
            (
                CommandPhase::Setup(it.after),
                number.to_string(),
                &it.placed,
            )
        });
        let named = [
            (CommandPhase::Action, &self.actions),
            (CommandPhase::Check, &self.checks),
        ];
        let named = named.into_iter().flat_map(|(phase, all)| {
            all.0
                .iter()
                .map(move |(name, it)| (phase, name.clone(), it))
        });
        let roles = Vec::from_iter(self.nodes.0.iter().map(|(name, _)| name.as_str()));
        let changes = self.membership.iter().flat_map(Membership::commands);
        steps
            .chain(named)
            .chain(changes)
            .map(move |(phase, name, placed)| {
                if phase.changes_members() && placed.is_on_member() {
                    return Ok((
                        CommandSpec::new(phase, name, Placement::Member),
                        &placed.command,
                    ));
                }
                // An inferred leader may be wrong, which only a fault can afford.
                let has_leader = self.reports_leader() || phase == CommandPhase::Action;
                let on = placed.placement(&roles, has_leader)?;
                if self.role_at(on).is_some_and(|it| it.1.job)
                    && let Some(error) = placed.job_error()
                {
                    return Err(error);
                }
                Ok((CommandSpec::new(phase, name, on), &placed.command))
            })
    }

    /// Returns the role that `on` selects in a cluster of any size, if there is one.
    fn role_at(&self, on: Placement) -> Option<&(String, Role)> {
        let counted = self.nodes.0.iter();
        let counted = counted.map_while(|it| Some(repeat_n(it, it.1.count?.0 as usize)));
        match on {
            Placement::Role(index) => self.nodes.0.get(index),
            Placement::Node(node) => counted.flatten().nth(node.0 as usize - 1),
            _ => None,
        }
    }

    /// Returns whether the nodes have a start-up for which a scenario must wait.
    pub(super) fn implies_setup(&self) -> bool {
        let needs_it = |kind: &NodeKind| {
            let has_check = kind.container.health.iter().any(|it| it.0.is_some());
            has_check
                || kind.container.image.is_some()
                || kind.is_job
                || !kind.depends_on.is_empty()
        };
        // Commands expect a service that is ready.
        !self.client_commands().is_empty() || self.kinds().iter().any(needs_it)
    }

    /// Returns whether the system file says how to recognise a leader.
    pub fn reports_leader(&self) -> bool {
        self.leadership.is_some() || self.nodes.0.iter().any(|it| it.1.leadership.is_some())
    }

    /// Returns the setup steps, actions, checks and `membership` commands of a valid document.
    pub fn commands(&self) -> impl Iterator<Item = (CommandSpec, &Command)> {
        self.try_commands().flatten()
    }

    /// Returns every command that may run on the nodes of `kind`.
    pub fn commands_of<'d>(&'d self, kind: &'d NodeKind) -> impl Iterator<Item = &'d Command> {
        // The host need not have the programs of another role's image.
        let is_foreign = |(name, role): &(String, Role)| {
            role.container.image.is_some() && kind.role.as_ref() != Some(name)
        };
        let own = self.commands().filter(move |(spec, _)| {
            !self.role_at(spec.on).is_some_and(is_foreign) && !kind.is_spared_by(spec)
        });
        own.map(|it| it.1).chain(&kind.prepare)
    }

    /// Returns a SHA-256 hash of the values that affect a run. Comments, `about`, `install` and
    /// paths on the host are left out.
    pub fn hash(&self) -> String {
        let mut document = self.clone();
        (document.about, document.install, document.compose) = (None, None, None);
        document.allow_untested.0.clear();
        // A plan states its own.
        document.exam = None;
        // The default gives the same runs, whether it is stated or not.
        document.tolerates.take_if(|it| *it == Tolerance::Minority);
        document.ports.remove_defaults();
        if let Some(test) = &mut document.test {
            test.project.0.clear();
            test.python = None;
            // `squall test` excludes its own output, which each shard can put in another directory.
            let outputs = ["runs", "tests", "latest"];
            let is_output =
                |(path, name): (&HostPath, &str)| std::path::Path::new(&path.0).ends_with(name);
            if test.exclude.0.len() == outputs.len()
                && test.exclude.0.iter().zip(outputs).all(is_output)
            {
                test.exclude.0 = outputs
                    .map(|name| HostPath(format!("reports/{name}")))
                    .into();
            }
        }
        let has_common_image = self.container.image.is_some();
        if self.kinds().iter().all(|it| it.container.image.is_none()) {
            document.args.take_if(|args| args.0.is_empty());
        }
        let roles = document.nodes.0.iter_mut();
        let roles = roles.map(|(_, role)| {
            (
                &mut role.binary,
                &mut role.upgrade,
                &mut role.mounts,
                &mut role.container,
            )
        });
        let top = (
            &mut document.binary,
            &mut document.upgrade,
            &mut document.mounts,
            &mut document.container,
        );
        for (binary, upgrade, mounts, container) in roles.chain([top]) {
            let is_on_host = !has_common_image && container.image.is_none();
            let mounts = mounts.0.iter_mut().map(|(_, source)| source);
            let upgrade = upgrade.iter_mut().flat_map(|upgrade| {
                if is_on_host {
                    &mut upgrade.binary
                } else {
                    &mut upgrade.image
                }
            });
            mounts
                .chain(upgrade)
                .chain(binary.as_mut().filter(|_| is_on_host))
                .chain(container.host_paths())
                .for_each(|path| path.0.clear());
        }
        if let Some(client) = &mut document.client {
            let mounts = client.mounts.0.iter_mut().map(|(_, source)| source);
            let paths = mounts.chain([client.image.as_mut().unwrap_or(&mut client.binary)]);
            paths.for_each(|path| path.0.clear());
        }
        let images = document
            .commands
            .0
            .iter_mut()
            .flat_map(|it| &mut it.1.image);
        images.for_each(|path| path.0.clear());
        let options = document.commands.0.iter_mut().map(|it| &mut it.1.options);
        let mounts = options
            .chain([&mut document.template_options.options])
            .flat_map(|it| &mut it.mounts.0);
        let templates = document.templates.iter_mut().map(|it| &mut it.0);
        mounts
            .map(|it| &mut it.1)
            .chain(templates)
            .for_each(|path| path.0.clear());
        hex::encode(Sha256::digest(canonical(&with_original_keys(
            document.write(),
        ))))
    }

    /// Like [`passes`](Self::passes), but also true if a file has yet to be read from the host.
    fn may_pass(&self, placeholder: &str) -> bool {
        let is_unread = |kind: &NodeKind| kind.files.iter().any(|(_, file)| file.is_unread());
        self.passes(placeholder) || self.kinds().iter().any(is_unread)
    }

    /// Returns whether some role receives the placeholder's value, both before and after an upgrade.
    pub fn passes(&self, placeholder: &str) -> bool {
        let passes =
            |kind: &NodeKind| kind.uses(placeholder, false) && kind.uses(placeholder, true);
        self.kinds().iter().any(passes) || self.has_command_with(placeholder)
    }

    pub(super) fn has_command_with(&self, placeholder: &str) -> bool {
        let kinds = self.kinds();
        let commands = kinds.iter().flat_map(|kind| self.commands_of(kind));
        commands
            .flat_map(Command::args)
            .any(|it| it.uses(placeholder))
    }
}
