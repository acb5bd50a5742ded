//! Turns the binaries that a system file names into programs for the supervisor.

use crate::{
    executable,
    file::{
        CpuModelName, Document, HostPath, Map, MountPoint, NodeKind, SYSTEM_DIR, SystemFile,
        TestProgram, Topology, with_params,
    },
    interpreter,
    template::{Template, Values},
    test_environment::TestEnvironment,
};
use sha2::{Digest, Sha256};
use squall_history::{Dependency, DependencyKind};
use squall_machine::{DiskGuarantees, Process};
use squall_scenario::{Params, yaml::suggest};
use squall_supervisor::{CpuModel, Program, Project, host};
use std::{
    collections::BTreeMap,
    path::{Path, PathBuf},
    sync::Arc,
};

/// Executables to run instead of those that a system file names. Each is a name to search for in
/// `PATH`, or a path with a `/`, relative to the current directory.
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

/// A program that has been found on the host, without the system file's arguments and variables.
#[derive(Clone, Debug)]
pub(crate) struct Launch {
    pub(crate) program: Program,
    /// The script that the program runs, if the system file names one.
    script: Option<PathBuf>,
    /// The directory of the system file.
    pub(crate) dir: PathBuf,
    /// The system file, if it has roles whose names must resolve.
    with_roles: Option<Arc<Document>>,
    /// False for the program of a command, whose hash text reports do not show.
    is_under_test: bool,
    environment: Option<TestEnvironment>,
}

impl Launch {
    /// Finds `binary`, which is relative to `base`. An error describes the problem.
    fn new(file: &SystemFile, binary: &Path, base: &Path) -> Result<Launch, String> {
        // These servers ignore their own name, so runs must not depend on that of a link.
        Launch::find(file, binary, base, file.document.protocol.is_native())
    }

    /// Makes a Go test print the result of each test. A skipped one otherwise looks like a pass.
    fn report_each_test(&mut self) {
        let path = &self.program.executable;
        if host::open(path).is_ok_and(|file| executable::is_go_test(path, &file)) {
            self.program.args.push("-test.v".to_string());
        }
    }

    fn find(
        file: &SystemFile,
        binary: &Path,
        base: &Path,
        resolves_link: bool,
    ) -> Result<Launch, String> {
        let environment = test_environment(file)?;
        let mut search_path = host::variable("PATH").unwrap_or_default();
        if let Some(environment) = &environment {
            search_path = environment.activate(search_path);
        }
        let found = executable::find(binary, base, &search_path)?;
        let mut program = interpreter::program(&found, base, &search_path, environment.is_some())?;
        if let Some(environment) = &environment {
            environment.mount_python(&mut program, &found);
        }
        if resolves_link && found.interpreter.is_none() {
            program.executable.clone_from(&found.real);
        }
        program.date = file.document.date.as_ref().map(|date| date.time);
        Ok(Launch {
            program,
            environment,
            is_under_test: true,
            script: found.interpreter.map(|_| found.real),
            dir: host::canonicalize(&file.dir.join(".")).unwrap_or_default(),
            with_roles: (!file.document.nodes.0.is_empty())
                .then(|| Arc::new(file.document.clone())),
        })
    }

    fn mount(&mut self, file: &SystemFile, mounts: &[(String, HostPath)]) -> Result<(), String> {
        for (mount_point, source) in mounts {
            let (name, path) = (&file.document.name.0, file.dir.join(&source.0));
            let absolute = host::canonicalize(&path).map_err(|error| {
                format!(
                    "the system file `{name}` cannot mount {}: {error}",
                    path.display()
                )
            })?;
            self.program.mounts.push((mount_point.clone(), absolute));
        }
        Ok(())
    }

    /// Gives the program the mounts, CPUs and disk of the nodes of `kind`.
    fn place_on(&mut self, file: &SystemFile, kind: &NodeKind) -> Result<(), String> {
        self.mount(file, &kind.mounts)?;
        self.use_cpu(kind.cpu_model);
        let program = &mut self.program;
        program.project = file
            .document
            .test
            .as_ref()
            .map(|test| project(file, test))
            .transpose()?;
        program.cpus = kind.cpus;
        program.disk = DiskGuarantees {
            atomic_sectors: kind.disk.atomic_sectors,
            journaled_names: kind.disk.journaled_names,
        };
        Ok(())
    }

    fn use_cpu(&mut self, model: CpuModelName) {
        (self.program.cpu, self.program.cpu_level) = match model {
            CpuModelName::Portable => (CpuModel::Portable, 2),
            CpuModelName::Level3 => (CpuModel::Portable, 3),
            CpuModelName::Host => (CpuModel::Host, 2),
        };
    }

    fn mount_system_dir(&mut self) {
        let mount = (SYSTEM_DIR.to_string(), self.dir.clone());
        self.program.mounts.insert(0, mount);
    }

    /// Returns a copy whose program sees this number of CPUs, if one is given.
    pub(crate) fn with_cpus(&self, cpus: Option<u32>) -> Launch {
        let mut launch = self.clone();
        launch.program.cpus = cpus.unwrap_or(self.program.cpus);
        launch
    }

    /// Returns the program with these arguments and variables.
    pub(crate) fn with(
        &self,
        args: &[Template],
        env: &[(String, Template)],
        values: &Values,
    ) -> Program {
        let mut program = self.program.clone();
        if let (Some(document), Some(_)) = (&self.with_roles, Process::running()) {
            program.host_aliases = Topology::current(document).role_addresses();
        }
        program
            .args
            .extend(args.iter().map(|arg| arg.expand(values)));
        for (name, value) in env {
            let value = value.expand(values);
            match program.env.iter_mut().find(|(known, _)| known == name) {
                Some((_, list)) if name.ends_with("PATH") => *list = format!("{value}:{list}"),
                Some((_, default)) => *default = value,
                None => program.env.push((name.clone(), value)),
            }
        }
        if let Some(environment) = &self.environment {
            environment.add_variables(&mut program);
        }
        program
    }

    /// Returns a client's program with these arguments and variables.
    ///
    /// # Panics
    /// If called outside a simulated process.
    pub(crate) fn for_client(
        &self,
        document: &Document,
        args: &[Template],
        env: &[(String, Template)],
        params: &Params,
    ) -> Program {
        let values = Topology::current(document).client_values(&document.peers);
        self.with(args, env, &with_params(values, params))
    }

    /// Returns the hashes of what the program's behavior depends on: its executable, its libraries,
    /// its script, and the files that `args` names below `{system_dir}`. Their names start with
    /// `prefix`, except for those of the computer, which all programs share.
    pub(crate) fn dependencies(&self, prefix: &str, args: &[Template]) -> Vec<Dependency> {
        let named = args.iter().filter_map(|arg| {
            let (_, path) = arg.source().rsplit_once("{system_dir}/")?;
            Some((format!("file {path}"), self.dir.join(path)))
        });
        let script = self
            .script
            .iter()
            .map(|path| ("script".to_string(), path.clone()));
        let mut all = squall_supervisor::fingerprint(&self.program);
        all.extend(self.environment.iter().flat_map(TestEnvironment::checksums));
        for (key, path) in script.chain(named).filter(|(_, path)| host::is_file(path)) {
            let mut hasher = Sha256::new();
            let file = host::open(&path);
            if file
                .and_then(|mut file| std::io::copy(&mut file, &mut hasher))
                .is_ok()
            {
                all.insert(key, format!("sha256:{}", hex::encode(hasher.finalize())));
            }
        }
        let typed = |(part, value): (String, String)| {
            let (kind, prefix) = match part.as_str() {
                "cpu" | "kernel" => (DependencyKind::Computer, ""),
                "executable" if self.is_under_test => (DependencyKind::Executable, prefix),
                _ => (DependencyKind::File, prefix),
            };
            Dependency::new(kind, format!("{prefix}{part}"), value)
        };
        all.into_iter().map(typed).collect()
    }
}

fn test_environment(file: &SystemFile) -> Result<Option<TestEnvironment>, String> {
    file.document
        .test
        .as_ref()
        .map(|it| TestEnvironment::of(file, it))
        .transpose()
}

/// Finds the directory of a test program. An error names the problem.
fn project(file: &SystemFile, test: &TestProgram) -> Result<Project, String> {
    let (mut project, root) = (Project::default(), file.dir.join(&test.project.0));
    project
        .workdir
        .extend(test.workdir.iter().map(|it| it.0.as_str()));
    project
        .excluded
        .extend(test.exclude.0.iter().map(|it| it.0.clone()));
    let workdir = root.join(&project.workdir).join(".");
    project.root = host::canonicalize(&workdir)
        .and_then(|_| host::canonicalize(&root))
        .map_err(|error| {
            let (name, path) = (&file.document.name.0, workdir.display());
            format!("the test of the system file `{name}` cannot run in {path}: {error}")
        })?;
    Ok(project)
}

/// Finds a client program. An error names the problem.
pub(crate) fn client_program(
    file: &SystemFile,
    binary: &HostPath,
    mounts: &Map<MountPoint, HostPath>,
) -> Result<Launch, String> {
    let mut launch = Launch::new(file, binary.0.as_ref(), &file.dir).map_err(|problem| {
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
    pub(crate) first: Launch,
    pub(crate) upgrade: Option<Launch>,
    /// The programs of commands, by the name with which the system file refers to them.
    pub(crate) commands: BTreeMap<String, Launch>,
}

/// Finds the program of a command with these arguments. An error names the problem.
fn command_program(file: &SystemFile, program: &str, args: &[Template]) -> Result<Launch, String> {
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
    let mut launch = Launch::find(file, program.as_ref(), &file.dir, false).map_err(|problem| {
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
    mounts: &[(String, HostPath)],
) -> Result<Launch, String> {
    let mut launch = command_program(file, program, args)?;
    launch.mount(file, mounts)?;
    launch.report_each_test();
    launch.use_cpu(file.document.cpu_model);
    Ok(launch)
}

fn command_programs(
    file: &SystemFile,
    kind: &NodeKind,
) -> Result<BTreeMap<String, Launch>, String> {
    let programs = file.document.commands_of(kind).map(|command| {
        let mut launch = command_program(file, &command.program(), command.args())?;
        launch.place_on(file, kind)?;
        Ok((command.program(), launch))
    });
    programs.collect()
}

/// The replacements that one command-line option gives.
struct Replacements<'a> {
    flag: &'static str,
    /// The key that the option replaces.
    key: &'static str,
    default: Option<&'a PathBuf>,
    of_roles: &'a BTreeMap<String, PathBuf>,
    /// Returns a role's value of the key, and whether that is the top-level one.
    written: fn(&NodeKind) -> Option<(&HostPath, bool)>,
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
            match kind.map(self.written) {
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
        let inherited: Vec<bool> = kinds
            .iter()
            .filter_map(self.written)
            .map(|it| it.1)
            .collect();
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

    /// Finds the program of `kind`, if it has one under this option's key.
    fn launch(&self, file: &SystemFile, kind: &NodeKind) -> Result<Option<Launch>, String> {
        let Some((written, is_inherited)) = (self.written)(kind) else {
            return Ok(None);
        };
        let (flag, name) = (self.flag, &file.document.name.0);
        let of_role = kind.role.as_ref().and_then(|role| self.of_roles.get(role));
        let mut launch = match of_role.or(self.default.filter(|_| is_inherited)) {
            Some(path) => Launch::new(file, path, Path::new(""))
                .map_err(|problem| format!("`{flag}`: {problem}")),
            None => Launch::new(file, written.0.as_ref(), &file.dir).map_err(|problem| {
                let role = kind.role.iter().filter(|_| !is_inherited);
                let role: String = role.map(|role| format!("{role}=")).collect();
                format!(
                    "the system file `{name}` needs a binary, but {problem}: install it, or pass \
                     its path with `{flag} {role}PATH`"
                )
            }),
        }?;
        if kind.uses("system_dir", false) || kind.uses("system_dir", true) {
            launch.mount_system_dir();
        }
        launch.place_on(file, kind)?;
        if file.document.test.is_some() {
            launch.report_each_test();
        }
        Ok(Some(launch))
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
        written: |kind| Some((kind.binary.as_ref()?, kind.inherits_binary)),
    };
    let upgrade = Replacements {
        flag: "--upgrade-binary",
        key: "`upgrade` section",
        default: overrides.upgrade_binary.as_ref(),
        of_roles: &overrides.role_upgrade_binaries,
        written: |kind| Some((&kind.upgrade.as_ref()?.binary, kind.inherits_upgrade)),
    };
    // Its error would otherwise appear as that of a missing binary.
    test_environment(file)?;
    first.check(&file.document.name.0, kinds)?;
    upgrade.check(&file.document.name.0, kinds)?;
    let programs = kinds.iter().map(|kind| {
        Ok(RolePrograms {
            first: first.launch(file, kind)?.expect("every role has a binary"),
            upgrade: upgrade.launch(file, kind)?,
            commands: command_programs(file, kind)?,
        })
    });
    programs.collect()
}
