//! The roles in `nodes`, and their combination with the top-level keys of a system file.

use super::template::Template;
use super::{
    commands::Command,
    compose::{ComposeService, PublishedPort, ServiceTraits},
    container::ContainerKeys,
    files::{DataFile, DataPath},
    lifecycle::Awaited,
    ports::Ports,
    sections::{CpuModelName, Disk, Peers, Restart, Roles, Upgrade},
    values::{
        EventName, HostPath, KeyRule, List, Map, NodeMountPoint, Pattern, SERVICE_NAME_HELP,
        VariableName, is_service_name,
    },
};
use squall_scenario::{NODES_MAX, Number, Tolerance, language::arguments};

/// The keys of `nodes`.
#[derive(Clone, Debug, PartialEq)]
pub struct RoleName;

impl KeyRule for RoleName {
    const WHAT: &str = "`nodes`";

    fn violation(key: &str) -> Option<String> {
        if key == "first" {
            return Some("`first` is reserved for the first node: choose another name".to_string());
        }
        (!is_service_name(key))
            .then(|| format!("this is not a valid name for a role: {SERVICE_NAME_HELP}"))
    }
}

/// The keys of `depends_on`, which are checked once all roles are known.
#[derive(Clone, Debug, PartialEq)]
pub struct AwaitedRole;

impl KeyRule for AwaitedRole {
    const WHAT: &str = "`depends_on`";

    fn violation(key: &str) -> Option<String> {
        RoleName::violation(key)
    }
}

arguments! {
    /// One kind of node. Its keys replace the top-level ones, except that mappings of names add to
    /// them.
    pub struct Role, "a role" {
        /// the number of nodes. One role may omit it, and gets the rest of `cluster.nodes`
        count: Option<Number<1, { NODES_MAX as u64 }>>,
        /// whether clients send their requests to these nodes
        clients: bool = true,
        /// the number of these nodes that may fail permanently
        tolerates: Option<Tolerance>,
        /// the program. A role that has its own does not inherit `upgrade`
        binary: Option<HostPath>,
        /// the program's arguments
        args: Option<List<Template>>,
        /// further environment variables
        env: Map<VariableName, Template>,
        /// further files in `/data`
        files: Map<DataPath, DataFile>,
        /// the command that these nodes run before they start with a new or wiped disk
        prepare: Option<Command>,
        /// the program that these nodes run after an upgrade
        upgrade: Option<Upgrade>,
        /// further ports, or other numbers for the top-level ones
        ports: Ports,
        /// the form of the lists of nodes that this role's program receives
        peers: Option<Peers>,
        /// the output line that shows that a node is ready
        ready: Option<Pattern>,
        /// the output lines that show whether a node is the leader
        leadership formerly "roles": Option<Roles>,
        /// the output lines that explain a fatal exit
        fatal: Option<List<Pattern>>,
        /// the exits after which the program is started again
        restart: Option<Restart>,
        /// further events
        events: Map<EventName, Pattern>,
        /// further paths that the program can read
        mounts: Map<NodeMountPoint, HostPath>,
        /// the number of CPUs that the program sees
        cpus: Option<Number<1, 64>>,
        /// the CPU that the program sees
        cpu_model: Option<CpuModelName>,
        /// the guarantees of a node's disk beyond those of POSIX
        disk: Option<Disk>,
        /// the image, user, names and volumes
        @flat container: ContainerKeys,
        /// the roles for which these nodes wait before their first start
        depends_on: Map<AwaitedRole, Awaited>,
        /// whether the program runs once, and must exit with 0
        job: bool = false,
        /// whether these nodes may lose their data, which they do at every power loss
        cache: bool = false,
        /// the service in `compose` that supplies the variables and the commands. With this key,
        /// only the listed roles run, and they must repeat the rest of their services
        service: Option<ComposeService>,
        /// the ports of localhost on clients' hosts that lead to this role, each with the role's port
        publish: Map<PublishedPort, Number<1, 65_535>>,
    }
    check |role, check| {
        for (key, is_set) in [
            ("clients", role.clients && check.is_given("clients")),
            ("ready", role.ready.is_some()),
            ("health", role.container.health.iter().any(|it| it.0.is_some())),
            ("upgrade", role.upgrade.is_some()),
            ("cache", role.cache),
        ] {
            if role.job && is_set {
                let message = format!("`{key}` has no effect on a job");
                check.error(key, message).help = Some("remove it".to_string());
            }
        }
    }
}

/// The complete description of the nodes of one role, or of all nodes if there are no roles.
#[derive(Clone, Debug)]
pub struct NodeKind {
    /// The role's key in `nodes`, if the system file has roles.
    pub role: Option<String>,
    /// The number of nodes, or `None` for the rest of the cluster.
    pub count: Option<u32>,
    /// True if clients may send requests to the nodes.
    pub serves_clients: bool,
    /// False if the nodes are not expected to listen on their client port.
    pub listens: bool,
    /// The program, unless it is that of the image.
    pub binary: Option<HostPath>,
    /// True if the image, or else `binary`, is the top-level one.
    pub inherits_binary: bool,
    /// The program's arguments, if the system file states them.
    pub args: Option<Vec<Template>>,
    /// The environment variables, by name.
    pub env: Vec<(String, Template)>,
    /// The files that a node gets on its disk, by path.
    pub files: Vec<(String, DataFile)>,
    /// The command that prepares an empty disk.
    pub prepare: Option<Command>,
    /// The second program, to which a rolling upgrade changes.
    pub upgrade: Option<Upgrade>,
    /// True if `upgrade` is the top-level one.
    pub inherits_upgrade: bool,
    /// The ports for clients and for peers.
    pub ports: Ports,
    /// The way in which `{peers}` lists the members.
    pub peers: Peers,
    /// The line of output with which a node becomes ready.
    pub ready: Option<Pattern>,
    /// The lines of output that report a change of leadership.
    pub leadership: Option<Roles>,
    /// The lines of output that are a violation.
    pub fatal: Vec<Pattern>,
    /// What follows if the program exits by itself.
    pub restart: Restart,
    /// The lines of output that report events, by the event's name.
    pub events: Vec<(String, Pattern)>,
    /// The host's paths that the nodes see, by mount point.
    pub mounts: Vec<(String, HostPath)>,
    /// The number of processors that the program sees.
    pub cpus: u32,
    /// The processor that the program sees.
    pub cpu_model: CpuModelName,
    /// The settings of the nodes' disks.
    pub disk: Disk,
    /// The image, the user and the volumes.
    pub container: ContainerKeys,
    /// The roles that the nodes wait for, each with the state that it must reach.
    pub depends_on: Vec<(String, Awaited)>,
    /// True if the program is expected to exit with 0.
    pub is_job: bool,
    /// True if the nodes may lose their data.
    pub is_cache: bool,
    /// True if the `membership` commands add and remove such nodes.
    pub has_changing_members: bool,
    /// Set if the role is a Compose service, which may supply the commands.
    pub service: Option<ServiceTraits>,
}

/// Adds `entries` to `map`, in place of those with the same key.
fn merged<V: Clone>(mut map: Vec<(String, V)>, entries: &[(String, V)]) -> Vec<(String, V)> {
    map.retain(|(key, _)| entries.iter().all(|(other, _)| other != key));
    map.extend_from_slice(entries);
    map
}

impl NodeKind {
    /// Applies the keys of a role to the top-level description.
    pub(super) fn with_role(self, name: &str, role: &Role) -> NodeKind {
        let role = role.clone();
        let inherits_image = role.container.image.is_none();
        let inherits_binary =
            inherits_image && (role.binary.is_none() || self.container.image.is_some());
        // A role with its own program in the common image follows an upgrade of only that image.
        let fits = |it: &Upgrade| inherits_binary && (role.binary.is_none() || it.binary.is_none());
        let upgrade = self.upgrade.filter(fits);
        NodeKind {
            role: Some(name.to_string()),
            count: role.count.map(Number::to_u32),
            serves_clients: role.clients && !role.job,
            listens: role.clients || role.ports.gives("client"),
            binary: role.binary.or(self.binary.filter(|_| inherits_image)),
            inherits_binary,
            args: role.args.map(|args| args.0).or(self.args),
            env: merged(self.env, &role.env.0),
            files: merged(self.files, &role.files.0),
            prepare: role.prepare.or(self.prepare),
            inherits_upgrade: role.upgrade.is_none(),
            upgrade: role.upgrade.or(upgrade),
            ports: self.ports.merged(&role.ports),
            peers: role.peers.unwrap_or(self.peers),
            ready: role.ready.or(self.ready).filter(|_| !role.job),
            leadership: role.leadership.or(self.leadership),
            fatal: role.fatal.map_or(self.fatal, |fatal| fatal.0),
            restart: role.restart.unwrap_or(if role.job {
                Restart::Never
            } else {
                self.restart
            }),
            events: merged(self.events, &role.events.0),
            mounts: merged(self.mounts, &role.mounts.0),
            cpus: role.cpus.map_or(self.cpus, Number::to_u32),
            cpu_model: role.cpu_model.unwrap_or(self.cpu_model),
            disk: role.disk.unwrap_or(self.disk),
            container: role.container.or(self.container),
            depends_on: role.depends_on.0,
            is_job: role.job,
            is_cache: role.cache,
            has_changing_members: false,
            service: role.service.map(|it| it.traits),
        }
    }

    /// Returns whether `command` is one of `membership` that runs only on the nodes of another role.
    pub(super) fn is_spared_by(&self, command: &squall_scenario::CommandSpec) -> bool {
        use squall_scenario::Placement::{Member, One};
        command.phase.changes_members()
            && matches!(command.on, One | Member)
            && !self.has_changing_members
    }

    /// Returns whether one of the `files` has a placeholder that expands to a node's address.
    pub fn has_address_in_files(&self) -> bool {
        let is_address = |name: &str| match name.rsplit('.').next() {
            _ if name.starts_with("param.") => false,
            Some("peers" | "other_peers") => self.peers.each.uses("ip"),
            last => last == Some("ip"),
        };
        let files = self.files.iter().filter_map(|(_, file)| file.template());
        files.flat_map(Template::placeholders).any(is_address)
    }

    /// Returns the image and the binary that the nodes run at first, or after an upgrade.
    pub fn source(&self, upgraded: bool) -> (Option<&HostPath>, Option<&HostPath>) {
        let upgrade = self.upgrade.as_ref().filter(|_| upgraded);
        (
            upgrade
                .and_then(|it| it.image.as_ref())
                .or(self.container.image.as_ref()),
            upgrade
                .and_then(|it| it.binary.as_ref())
                .or(self.binary.as_ref()),
        )
    }

    /// Returns the arguments and the environment of the first binary, or of the one to upgrade to.
    pub fn command(&self, upgraded: bool) -> (&[Template], &[(String, Template)]) {
        let upgrade = self.upgrade.as_ref().filter(|_| upgraded);
        let args = upgrade.and_then(|upgrade| upgrade.args.as_ref());
        let env = upgrade.and_then(|upgrade| upgrade.env.as_ref());
        (
            args.map_or(self.args.as_deref().unwrap_or_default(), |args| &args.0),
            env.map_or(&self.env, |env| &env.0),
        )
    }

    /// Returns the arguments and the values of variables of [`command`](Self::command), and the words
    /// of the health check.
    pub fn command_templates(&self, upgraded: bool) -> impl Iterator<Item = &Template> {
        let (args, env) = self.command(upgraded);
        let health = self.container.health.iter().flat_map(|it| it.words());
        args.iter()
            .chain(env.iter().map(|(_, value)| value))
            .chain(health)
    }

    /// Returns whether the first binary, or the one to upgrade to, receives a placeholder's value.
    pub fn uses(&self, placeholder: &str, upgraded: bool) -> bool {
        let files = self.files.iter().filter_map(|(_, file)| file.template());
        let mut templates = self.command_templates(upgraded).chain(files);
        templates.any(|template| template.uses(placeholder))
    }
}
