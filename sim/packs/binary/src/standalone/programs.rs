//! Describes the nodes and the commands of a system file, without placeholders.

use super::python::{literal, pattern};
use crate::{
    clients::protocol::nodes_variable,
    file::{
        Boot, Command, Document, NodeInfo, NodeKind, Restart, SystemFile, Topology, with_params,
    },
    nodes::{
        launch::Launch,
        programs::{
            Overrides, RolePrograms, client_command_program, client_program, node_programs,
        },
    },
    template::{Template, Values},
};
use serde_json::{Map, Value as Json, json};
use squall_history::NodeId;
use squall_input::secrets::is_dotenv;
use squall_scenario::{CommandSpec, Placement, Plan};
use squall_supervisor::{Program, host};
use std::{
    collections::{BTreeMap, BTreeSet},
    net::{IpAddr, Ipv4Addr},
    path::{Path, PathBuf},
};

/// The extensions of the files that are copied if a command line names them, and the largest size.
const SCRIPT_EXTENSIONS: [&str; 8] = ["cjs", "js", "lua", "mjs", "pl", "py", "rb", "sh"];
const SCRIPT_SIZE_MAX: u64 = 1 << 20;

/// The variable that lists the nodes for a client.
const NODES_VARIABLE: &str = "SQUALL_NODES";

pub(super) struct Programs<'a> {
    file: &'a SystemFile,
    pub(super) plan: &'a Plan,
    kinds: Vec<NodeKind>,
    found: Vec<RolePrograms>,
    dir: PathBuf,
    pub(super) topology: Topology,
}

/// Returns the feature that a script cannot provide, if the system needs one.
fn unsupported(document: &Document, kinds: &[NodeKind]) -> Option<&'static str> {
    let client_images = document.client.iter().map(|it| &it.image);
    let mut images = (kinds.iter().map(|it| &it.container.image))
        .chain(client_images)
        .chain(document.commands.0.iter().map(|it| &it.1.image));
    if images.any(Option::is_some) {
        Some("container images")
    } else if document.test.is_some() {
        Some("the thread schedule of a test program")
    } else if kinds.iter().any(|it| !it.container.volumes.0.is_empty()) {
        Some("`volumes`")
    } else {
        let mut roles = document.nodes.0.iter();
        roles
            .any(|it| !it.1.publish.0.is_empty())
            .then_some("`publish`")
    }
}

impl<'a> Programs<'a> {
    pub(super) fn find(
        file: &'a SystemFile,
        overrides: &Overrides,
        plan: &'a Plan,
    ) -> Result<Programs<'a>, String> {
        let kinds = file.document.kinds();
        if let Some(feature) = unsupported(&file.document, &kinds) {
            return Err(format!("a script cannot provide {feature}"));
        }
        let addresses =
            (1..=plan.nodes()).map(|it| IpAddr::from(Ipv4Addr::new(10, 0, 0, it as u8)));
        Ok(Programs {
            found: node_programs(file, &kinds, overrides)?,
            topology: Topology::new(&kinds, addresses),
            dir: host::canonicalize(&file.dir.join(".")).unwrap_or_default(),
            kinds,
            file,
            plan,
        })
    }

    pub(super) fn document(&self) -> &'a Document {
        &self.file.document
    }

    pub(super) fn kind(&self, node: NodeId) -> &NodeKind {
        &self.kinds[self.topology.node(node).kind]
    }

    pub(super) fn system_dir(&self) -> String {
        self.dir.display().to_string()
    }

    /// Returns the nodes on which a command runs. Any of them may lead.
    pub(super) fn nodes_of(&self, command: &CommandSpec) -> Vec<NodeId> {
        let running = self
            .topology
            .nodes
            .iter()
            .filter(|it| !self.kind(it.id).is_job);
        let chosen = running.filter(|it| match command.on {
            Placement::Node(node) => it.id == node,
            Placement::Role(role) => it.kind == role,
            _ => true,
        });
        let count = if command.on == Placement::One {
            1
        } else {
            usize::MAX
        };
        chosen.map(|it| it.id).take(count).collect()
    }

    /// Returns `path` as an absolute one, or else relative to the system file.
    fn path(&self, path: &Path) -> String {
        let parent = path
            .parent()
            .and_then(|it| host::canonicalize(&it.join(".")).ok());
        let absolute = parent
            .zip(path.file_name())
            .map(|(dir, name)| dir.join(name));
        let absolute = absolute.unwrap_or_else(|| path.into());
        let relative = absolute
            .strip_prefix(&self.dir)
            .map(|it| Path::new(".").join(it));
        relative.unwrap_or(absolute.clone()).display().to_string()
    }

    fn to_json(&self, program: Program) -> Json {
        let mounts = program
            .mounts
            .iter()
            .map(|(at, path)| (at, self.path(path)));
        json!({
            "executable": self.path(&program.executable),
            "args": program.args,
            "env": BTreeMap::from_iter(program.env.clone()),
            "mounts": BTreeMap::from_iter(mounts),
        })
    }

    fn command(
        &self,
        (command, launch): (&Command, &Launch),
        env: &[(String, Template)],
        values: &Values,
    ) -> Result<Json, String> {
        if let Some(name) = command
            .args()
            .iter()
            .find_map(|it| it.try_expand(values).err())
        {
            return Err(format!("a command has no value for `{{{name}}}`"));
        }
        let mut all = self.to_json(launch.with(command.args(), env, values));
        all["repeats"] = json!(command.until.is_some().then_some(true));
        all["timeout"] = command.timeout.as_secs_f64().max(1.0).into();
        Ok(all)
    }

    fn node_command(&self, node: &NodeInfo, command: &Command) -> Result<Json, String> {
        let launch = &self.found[node.kind].first.commands[&command.program()];
        self.command(
            (command, launch),
            &self.kind(node.id).env,
            &self.values(node),
        )
    }

    fn values(&self, node: &NodeInfo) -> Values {
        // The built-in cluster allows fewer heartbeats in an election timeout than its program does.
        let (mut cluster, least) = (
            self.plan.cluster.clone(),
            self.document().min_election_heartbeats,
        );
        cluster.heartbeat = cluster
            .heartbeat
            .min(cluster.election_timeouts().min / least.to_u32());
        let boot = Boot {
            cluster: &cluster,
            joins: false,
            members: &[],
        };
        let values = (self.topology).node_values(node, &self.kind(node.id).peers, &boot);
        with_params(values, &self.document().revealed(self.plan.params()))
    }

    /// Returns the arguments of each `Node`, with those of its events that the steps need.
    pub(super) fn nodes(&self, events: &BTreeSet<String>) -> Result<Json, String> {
        let aliases = self.topology.aliases();
        let nodes = self.topology.nodes.iter().map(|node| {
            let (kind, values) = (self.kind(node.id), self.values(node));
            let (args, env) = kind.command(false);
            let as_text = |bytes: Vec<u8>| String::from_iter(bytes.into_iter().map(char::from));
            let files = kind.files.iter().map(|(name, it)| (name, as_text(it.expand(&values))));
            let needed = kind.events.iter().filter(|it| events.contains(&it.0));
            let roles = kind.leadership.as_ref();
            let not_leader = roles.iter().flat_map(|it| it.candidate.iter().chain(&it.follower));
            let has_port = self.document().has_protocol() || kind.ports.gives("client");
            Ok(json!({
                "name": node.id.to_string(),
                "program": self.to_json(self.found[node.kind].first.main.with(args, env, &values)),
                "role": node.role,
                "port": (kind.listens && has_port).then(|| node.ports.client()),
                "serves": (!node.serves_clients).then_some(false),
                "is_job": kind.is_job.then_some(true),
                "restarts": (kind.restart != Restart::Never).then_some(true),
                "ready": kind.ready.as_ref().map(|it| pattern(it.0.as_str())),
                "leader": roles.map(|it| pattern(it.leader.as_str())),
                "not_leader": Vec::from_iter(not_leader.map(|it| pattern(it.as_str()))),
                "events": BTreeMap::from_iter(needed.map(|(name, it)| (name, pattern(it.0.as_str())))),
                "files": BTreeMap::from_iter(files),
                "prepare": kind.prepare.as_ref().map(|it| self.node_command(node, it)).transpose()?,
                "aliases": Vec::from_iter(aliases.iter().filter(|it| it.1 == node.ip).map(|it| &it.0)),
            }))
        });
        nodes.collect()
    }

    /// Returns the other programs, by the names with which the steps and the operations refer to them.
    pub(super) fn commands(&self) -> Result<Json, String> {
        let (document, mut all) = (self.document(), Map::new());
        let values = self.topology.client_values(&document.peers);
        let values = with_params(values, &document.revealed(self.plan.params()));
        if let Some(client) = &document.client {
            let launch = client_program(self.file, &client.binary, &client.mounts)?;
            let program = launch.with(&client.args.0, &client.env.0, &values);
            all.insert("client".into(), self.to_json(program));
        }
        for (name, it) in document.client_commands() {
            if it.workdir.is_some() {
                return Err(format!(
                    "the command `{name}` has a `workdir`, which a script cannot copy"
                ));
            }
            let (command, options) = (&it.command, &it.options);
            let (program, mounts) = (command.program(), &options.mounts.0);
            let launch =
                client_command_program(self.file, &program, command.args(), (mounts, None))?;
            let command = self.command((command, &launch), &options.env.0, &values)?;
            all.insert(format!("command {name}"), command);
        }
        for program in all.values_mut() {
            program["env"][NODES_VARIABLE] = nodes_variable(&self.topology).into();
        }
        for (spec, command) in document
            .commands()
            .filter(|it| !it.0.phase.changes_members())
        {
            for node in self.nodes_of(&spec) {
                let program = self.node_command(self.topology.node(node), command)?;
                all.insert(format!("{spec} on {node}"), program);
            }
        }
        Ok(all.into())
    }

    /// Returns the scripts in the system file's directory that the command lines in `programs` name.
    pub(super) fn scripts(&self, programs: &Json) -> BTreeMap<String, String> {
        let mut names = Vec::new();
        super::python::visit(programs, &mut |_, value| {
            let prefixes = ["./", "/opt/system/", "/opt/script/"].iter();
            names.extend(prefixes.filter_map(|it| value.as_str()?.strip_prefix(it)));
        });
        let script = |name: &str| {
            let path = self.dir.join(name);
            let is_small = host::metadata(&path).ok()?.size <= SCRIPT_SIZE_MAX;
            (is_small && !is_dotenv(&path) && !name.starts_with('/') && !name.contains(".."))
                .then_some(())?;
            let text = host::read_to_string(&path).ok()?;
            let extension = path.extension().unwrap_or_default();
            let is_script = SCRIPT_EXTENSIONS.iter().any(|it| extension == *it);
            (is_script || text.starts_with("#!")).then(|| (format!("system/{name}"), text))
        };
        names.into_iter().filter_map(script).collect()
    }
}

/// Lists the command line, the variables and the files of each of `nodes`, and then the command line
/// of each of the other `programs`, for the report.
pub(super) fn describe(nodes: &Json, programs: &Json) -> String {
    let (mut lines, text) = (Vec::new(), |it: &Json| {
        it.as_str().unwrap_or_default().to_string()
    });
    let word = |it: &Json| match text(it) {
        plain if !plain.is_empty() && !plain.contains(char::is_whitespace) => plain,
        _ => literal(it),
    };
    let command_line = |program: &Json| {
        let env = program["env"].as_object().into_iter().flatten();
        let executable = text(&program["executable"]);
        let words = (env
            .filter(|it| it.0 != NODES_VARIABLE)
            .map(|(name, it)| format!("{name}={}", word(it))))
        .chain(executable.rsplit('/').next().map(str::to_string))
        .chain(program["args"].as_array().into_iter().flatten().map(word));
        Vec::from_iter(words).join(" ")
    };
    for node in nodes.as_array().into_iter().flatten() {
        lines.push(format!(
            "{}: {}",
            text(&node["name"]),
            command_line(&node["program"])
        ));
        if !node["prepare"].is_null() {
            lines.push(format!("  prepare: {}", command_line(&node["prepare"])));
        }
        for (name, contents) in node["files"].as_object().into_iter().flatten() {
            lines.push(format!("  {name}:"));
            lines.extend(
                text(contents)
                    .lines()
                    .take(50)
                    .map(|it| format!("    {it}")),
            );
        }
    }
    for (name, program) in programs.as_object().into_iter().flatten() {
        lines.push(format!("{name}: {}", command_line(program)));
    }
    lines.join("\n")
}
