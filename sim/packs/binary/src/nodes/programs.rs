//! Turns the binaries that a system file names into programs for the supervisor.

use crate::{
    file::{ContainerKeys, CpuModelName, HostPath, Map, MountPoint, NodeKind, SystemFile},
    nodes::{
        container::{Surroundings, entry_point},
        health::HealthCheck,
        images,
        launch::{Launch, test_environment},
        service_tools::ServiceTools,
    },
    template::Template,
};
use squall_scenario::{language::default_arguments, yaml::suggest};
use squall_supervisor::host;
use std::{
    collections::BTreeMap,
    path::{Path, PathBuf},
};

/// Executables to run instead of those that a system file names. Each is a name to search for in
/// `PATH`, or a path with a `/`, relative to the current directory. For a role with an image, it is
/// another image.
#[derive(Clone, Debug, Default)]
#[non_exhaustive]
pub struct Overrides {
    /// The replacement for the top-level `binary`.
    pub binary: Option<PathBuf>,
    /// The replacement for the top-level `upgrade.binary`.
    pub upgrade_binary: Option<PathBuf>,
    /// The replacements for the `binary` of single roles, by the role's name.
    pub role_binaries: BTreeMap<String, PathBuf>,
    /// The replacements for the `upgrade.binary` of single roles, by the role's name.
    pub role_upgrade_binaries: BTreeMap<String, PathBuf>,
}

/// Loads the image, if any, whose reference is relative to `base`, and applies `keys` to it.
fn surroundings(
    file: &SystemFile,
    image: Option<&str>,
    base: &Path,
    keys: &ContainerKeys,
) -> Result<Surroundings, String> {
    let load = |it| images::load(it, if images::is_path(it) { base } else { &file.dir });
    Surroundings::new(image.map(load).transpose()?, keys, &file.dir)
}

fn client_surroundings(
    file: &SystemFile,
    image: Option<&HostPath>,
) -> Result<Surroundings, String> {
    surroundings(
        file,
        image.map(|it| &*it.0),
        &file.dir,
        &default_arguments(),
    )
}

/// Finds the program of a command or a client in an image. A relative path is beside the system file.
fn tool_in_image(file: &SystemFile, node: &Surroundings, name: &str) -> Result<Launch, String> {
    if name.contains('/') && !name.starts_with(['/', '{']) {
        Launch::in_image(file, node, &format!("{{system_dir}}/{name}"))
    } else {
        Launch::in_image(file, node, name)
    }
}

/// Finds a client program. An error names the problem.
pub(crate) fn client_program(
    file: &SystemFile,
    binary: &HostPath,
    mounts: &Map<MountPoint, HostPath>,
) -> Result<Launch, String> {
    let launch = match file
        .document
        .client
        .as_ref()
        .and_then(|it| it.image.as_ref())
    {
        None => Launch::new(file, binary.0.as_ref(), &file.dir),
        image => tool_in_image(file, &client_surroundings(file, image)?, &binary.0),
    };
    let mut launch = launch.map_err(|problem| {
        let name = &file.document.name.0;
        format!("the system file `{name}` needs a client program, but {problem}")
    })?;
    launch.mount_system_dir();
    launch.mount(file, &mounts.0)?;
    // The host's C library may need this level. Under `host`, the client keeps the portable CPU.
    if file.document.cpu_model == CpuModelName::Level3 {
        launch.use_cpu(CpuModelName::Level3);
    }
    Ok(launch)
}

/// The programs of one role.
pub(crate) struct RolePrograms {
    pub(crate) first: Version,
    pub(crate) upgrade: Option<Version>,
}

impl RolePrograms {
    pub(crate) fn launches(&self) -> impl Iterator<Item = &Launch> {
        self.upgrade.iter().chain([&self.first]).flat_map(|it| {
            let health = it.health.iter().map(|(_, launch)| launch);
            it.commands.values().chain(health).chain([&it.main])
        })
    }
}

/// The programs that a node runs before an upgrade, or after it.
pub(crate) struct Version {
    pub(crate) main: Launch,
    pub(crate) health: Option<(HealthCheck, Launch)>,
    /// The programs of commands, by the name with which the system file refers to them.
    pub(crate) commands: BTreeMap<String, Launch>,
}

/// Finds the program of a command with these arguments. An error names the problem.
fn command_program(
    file: &SystemFile,
    (node, tools): (&Surroundings, Option<&ServiceTools>),
    (program, args): (&str, &[Template]),
    workdir: Option<&HostPath>,
) -> Result<Launch, String> {
    let name = &file.document.name.0;
    // An interpreter's failure to open its script would look like a failed check.
    let mut paths = args
        .iter()
        .filter_map(|arg| arg.source().strip_prefix("{system_dir}/"));
    let is_literal = |path: &str| !path.contains(['{', ' ', ':', '*', ';', '\n']);
    if let Some(path) = paths.find(|path| is_literal(path) && !host::exists(&file.dir.join(path))) {
        return Err(format!(
            "a command of the system file `{name}` needs {}, which does not exist",
            file.dir.join(path).display()
        ));
    }
    let test = file.document.test.as_ref();
    let launch = match (node.image(), workdir) {
        (Some(_), _) => tool_in_image(file, node, program),
        (None, Some(workdir)) => Launch::in_copy(file, program.as_ref(), workdir),
        (None, None) if let (Some(tools), None) = (tools, test) => {
            Launch::with_tools(file, program.as_ref(), tools)
        }
        (None, None) => Launch::find(file, test, (program.as_ref(), &file.dir), false),
    };
    let mut launch = launch.map_err(|problem| {
        format!("the system file `{name}` needs a program for a command, but {problem}")
    })?;
    launch.mount_system_dir();
    launch.is_under_test = false;
    Ok(launch)
}

/// Like [`command_program`], for a command on a client's host.
pub(crate) fn client_command_program(
    file: &SystemFile,
    program: &str,
    args: &[Template],
    (mounts, workdir): (&[(String, HostPath)], Option<&HostPath>),
) -> Result<Launch, String> {
    let image = file
        .document
        .commands
        .0
        .first()
        .and_then(|it| it.1.image.as_ref());
    let host = client_surroundings(file, image)?;
    let mut kinds = file.document.kinds().into_iter();
    let service = kinds.find(|it| it.serves_clients && it.container.image.is_none());
    let service = service.and_then(|it| Launch::new(file, it.binary?.0.as_ref(), &file.dir).ok());
    let tools = service.and_then(|it| it.tools());
    let mut launch = command_program(file, (&host, tools.as_ref()), (program, args), workdir)?;
    launch.mount(file, mounts)?;
    launch.report_each_test();
    launch.use_cpu(file.document.cpu_model);
    Ok(launch)
}

fn command_programs(
    file: &SystemFile,
    kind: &NodeKind,
    (node, tools): (&Surroundings, Option<&ServiceTools>),
) -> Result<BTreeMap<String, Launch>, String> {
    let programs = file.document.commands_of(kind).map(|command| {
        let mut launch = command_program(
            file,
            (node, tools),
            (&command.program(), command.args()),
            None,
        )?;
        launch.place_on(file, kind, node)?;
        Ok((command.program(), launch))
    });
    programs.collect()
}

fn health_program(
    file: &SystemFile,
    kind: &NodeKind,
    (node, tools): (&Surroundings, Option<&ServiceTools>),
) -> Result<Option<(HealthCheck, Launch)>, String> {
    if kind.is_job {
        return Ok(None);
    }
    let Some(check) = HealthCheck::of(kind.container.health.as_ref(), node.image())? else {
        return Ok(None);
    };
    let command = &check.command;
    let mut launch = match node.image() {
        Some(_) => Launch::in_image(file, node, command.words()[0].source())?,
        None => command_program(
            file,
            (node, tools),
            (&command.program(), command.args()),
            None,
        )?,
    };
    launch.is_under_test = false;
    launch.mount_system_dir();
    launch.place_on(file, kind, node)?;
    Ok(Some((check, launch)))
}

/// Returns the first program of a node that has an image, and otherwise `None`.
fn image_program(
    file: &SystemFile,
    kind: &NodeKind,
    node: &Surroundings,
    upgraded: bool,
) -> Result<Option<Launch>, String> {
    let Some(image) = node.image() else {
        return Ok(None);
    };
    let has_args =
        kind.args.is_some() || kind.upgrade.iter().any(|it| upgraded && it.args.is_some());
    let words = entry_point(image, kind.source(upgraded).1.map(|it| &*it.0), has_args);
    let first_argument = kind.command(upgraded).0.first().map(Template::source);
    let name = words.first().map(String::as_str).or(first_argument);
    let name = name.ok_or("the image names no program: add `binary` or `args`")?;
    let mut launch = Launch::in_image(file, node, name)?;
    launch.is_first_argument = words.is_empty();
    launch.program.args.extend(words.into_iter().skip(1));
    Ok(Some(launch))
}

/// The replacements that one command-line option gives.
struct Replacements<'a> {
    flag: &'static str,
    /// The key that the option replaces.
    key: &'static str,
    default: Option<&'a PathBuf>,
    of_roles: &'a BTreeMap<String, PathBuf>,
    /// Returns whether a role's value of the key is the top-level one, if it has a value.
    inherits: fn(&NodeKind) -> Option<bool>,
    is_upgrade: bool,
}

impl Replacements<'_> {
    /// Fails if a replacement would have no effect.
    fn check(&self, name: &str, kinds: &[NodeKind]) -> Result<(), String> {
        let Replacements { flag, key, .. } = self;
        let no_effect = |reason| Err(format!("`{flag}` has no effect, because {reason}"));
        let roles: Vec<&str> = kinds
            .iter()
            .filter_map(|kind| kind.role.as_deref())
            .collect();
        for role in self.of_roles.keys() {
            let kind = kinds.iter().find(|kind| kind.role.as_ref() == Some(role));
            match kind.map(self.inherits) {
                Some(Some(_)) => {}
                Some(None) => return no_effect(format!("the role `{role}` has no {key}")),
                None if roles.is_empty() => {
                    return no_effect(format!("the system file `{name}` has no roles"));
                }
                None => {
                    let help = suggest(role, &roles);
                    return no_effect(format!("there is no role `{role}`: {help}"));
                }
            }
        }
        let inherited: Vec<bool> = kinds.iter().filter_map(self.inherits).collect();
        match self.default {
            Some(_) if inherited.is_empty() => {
                no_effect(format!("the system file `{name}` has no {key}"))
            }
            Some(_) if !inherited.contains(&true) => no_effect(format!(
                "each role has its own {key}: write `{flag} ROLE=PATH`"
            )),
            _ => Ok(()),
        }
    }

    /// Finds the programs of `kind`, if it has any under this option's key.
    fn version(&self, file: &SystemFile, kind: &NodeKind) -> Result<Option<Version>, String> {
        let Some(is_inherited) = (self.inherits)(kind) else {
            return Ok(None);
        };
        let (flag, name) = (self.flag, &file.document.name.0);
        let of_role = kind.role.as_ref().and_then(|role| self.of_roles.get(role));
        let replacement = of_role.or(self.default.filter(|_| is_inherited));
        let in_flag = |problem: String| format!("`{flag}`: {problem}");
        let in_file = |problem: String| match &kind.role {
            Some(role) => format!("the role `{role}` of the system file `{name}`: {problem}"),
            None => format!("the system file `{name}`: {problem}"),
        };
        let ((image, binary), keys) = (kind.source(self.is_upgrade), &kind.container);
        let node = match image.and(replacement) {
            Some(other) => surroundings(file, Some(&other.to_string_lossy()), Path::new(""), keys)
                .map_err(in_flag),
            None => image
                .map(|it| images::load_for(kind, &it.0, &file.dir))
                .transpose()
                .and_then(|image| Surroundings::new(image, keys, &file.dir))
                .map_err(in_file),
        }?
        .with_homes(&file.document.kinds(), kind);
        let in_image = image_program(file, kind, &node, self.is_upgrade).map_err(in_file)?;
        let mut main = match (in_image, replacement) {
            (Some(launch), _) => launch,
            (None, Some(path)) => Launch::new(file, path, Path::new("")).map_err(in_flag)?,
            (None, None) => {
                let binary = binary.expect("a role without an image has a binary");
                Launch::new(file, binary.0.as_ref(), &file.dir).map_err(|problem| {
                    let role = kind.role.iter().filter(|_| !is_inherited);
                    let role: String = role.map(|role| format!("{role}=")).collect();
                    format!(
                        "the system file `{name}` needs a binary, but {problem}: install it, or \
                         pass its path with `{flag} {role}PATH`"
                    )
                })?
            }
        };
        if kind.uses("system_dir", false) || kind.uses("system_dir", true) {
            main.mount_system_dir();
        }
        main.place_on(file, kind, &node)?;
        if file.document.test.is_some() {
            main.report_each_test();
        }
        let tools = main.tools();
        Ok(Some(Version {
            main,
            health: health_program(file, kind, (&node, tools.as_ref())).map_err(in_file)?,
            commands: command_programs(file, kind, (&node, tools.as_ref()))?,
        }))
    }
}

/// Finds the programs of each of `kinds`. An error names the first problem and its fix.
pub(crate) fn node_programs(
    file: &SystemFile,
    kinds: &[NodeKind],
    overrides: &Overrides,
) -> Result<Vec<RolePrograms>, String> {
    let first = Replacements {
        flag: "--node-binary",
        key: "`binary`",
        default: overrides.binary.as_ref(),
        of_roles: &overrides.role_binaries,
        inherits: |kind| Some(kind.inherits_binary),
        is_upgrade: false,
    };
    let upgrade = Replacements {
        flag: "--upgrade-binary",
        key: "`upgrade` section",
        default: overrides.upgrade_binary.as_ref(),
        of_roles: &overrides.role_upgrade_binaries,
        inherits: |kind| kind.upgrade.as_ref().map(|_| kind.inherits_upgrade),
        is_upgrade: true,
    };
    // Its error would otherwise appear as that of a missing binary.
    test_environment(file)?;
    first.check(&file.document.name.0, kinds)?;
    upgrade.check(&file.document.name.0, kinds)?;
    let programs = kinds.iter().map(|kind| {
        Ok(RolePrograms {
            first: first.version(file, kind)?.expect("every role has a binary"),
            upgrade: upgrade.version(file, kind)?,
        })
    });
    programs.collect()
}
