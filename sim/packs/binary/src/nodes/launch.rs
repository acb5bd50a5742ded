//! A program of a system file that has been located, on the host or in an image.

use crate::{
    file::{
        CpuModelName, Document, HostPath, NodeKind, SYSTEM_DIR, SystemFile, TestProgram, Topology,
        with_params,
    },
    nodes::{
        container::Surroundings,
        executable, interpreter,
        python_installation::{is_virtual, prefix_of},
        service_tools::ServiceTools,
    },
    suite::test_environment::TestEnvironment,
    template::{Template, Values},
};
use digest_io::IoWrapper;
use sha2::{Digest, Sha256};
use squall_history::{Dependency, DependencyKind};
use squall_machine::{DiskGuarantees, Process};
use squall_scenario::{Params, language::default_arguments};
use squall_supervisor::{CpuModel, DATA_DIR, Program, Project, add_secret_texts, host};
use std::{
    ffi::OsString,
    path::{Path, PathBuf},
    sync::Arc,
};

/// A program that has been found, without the system file's arguments and variables.
#[derive(Clone, Debug)]
pub(crate) struct Launch {
    pub(crate) program: Program,
    /// The script that the program runs, if the system file names one.
    script: Option<PathBuf>,
    /// The directory of the system file.
    pub(crate) dir: PathBuf,
    /// The system file, if it has roles or aliases that must resolve.
    with_roles: Option<Arc<Document>>,
    /// False for the program of a command, whose hash text reports do not show.
    pub(crate) is_under_test: bool,
    /// True if the first argument is the program, as in an image without an entry point.
    pub(crate) is_first_argument: bool,
    environment: Option<TestEnvironment>,
}

impl Launch {
    /// Finds `binary`, which is relative to `base`. An error describes the problem.
    pub(crate) fn new(file: &SystemFile, binary: &Path, base: &Path) -> Result<Launch, String> {
        // These servers ignore their own name, so runs must not depend on that of a link.
        let (test, resolves_link) = (
            file.document.test.as_ref(),
            file.document.protocol.is_native(),
        );
        Launch::find(file, test, (binary, base), resolves_link)
    }

    /// Finds the program of a command that starts in a private copy of the host's directory `workdir`.
    /// The copy is of the system file's whole directory, if that contains it.
    pub(crate) fn in_copy(
        file: &SystemFile,
        binary: &Path,
        workdir: &HostPath,
    ) -> Result<Launch, String> {
        let path = file.dir.join(&workdir.0).join(".");
        let real = host::canonicalize(&path)
            .map_err(|error| format!("it cannot start in {}: {error}", path.display()))?;
        let dir = host::canonicalize(&file.dir.join(".")).unwrap_or_default();
        let mut test: TestProgram = default_arguments();
        match real.strip_prefix(dir).ok().and_then(Path::to_str) {
            Some(below) => test.workdir = (!below.is_empty()).then(|| HostPath(below.into())),
            None => test.project = workdir.clone(),
        }
        let search_path = host::variable("PATH").unwrap_or_default();
        let found = executable::find(binary, &file.dir, &search_path)?;
        // Tests may start other programs of their virtual environment.
        let venv = prefix_of(&found.path).filter(|it| is_virtual(it));
        let python = venv.and_then(|it| host::canonicalize(it).ok());
        test.python = python.map(|it| HostPath(format!("{}/bin/python", it.display())));
        let mut launch = Launch::find(file, Some(&test), (binary, &file.dir), false)?;
        let (project, program) = (project(file, &test)?, &mut launch.program);
        // A script of the project loads its libraries from the directories around it.
        if let Ok(script) = found.real.strip_prefix(&project.root)
            && found.interpreter.is_some()
            && program.executable == found.path
        {
            program.executable = "/usr/bin/env".into();
            program.args = vec![format!("{DATA_DIR}/{}", script.display())];
        }
        program.project = Some(project);
        // The cache of a lazy import would count as a change by the request that causes it.
        program
            .env
            .push(("PYTHONDONTWRITEBYTECODE".into(), "1".into()));
        Ok(launch)
    }

    /// Makes a Go test print the result of each test. A skipped one otherwise looks like a pass.
    pub(crate) fn report_each_test(&mut self) {
        let path = &self.program.executable;
        if !self.has_image()
            && host::open(path).is_ok_and(|file| executable::is_go_test(path, &file))
        {
            self.program.args.push("-test.v".to_string());
        }
    }

    /// Like [`Launch::new`], for a program that gets the environment of `test`.
    pub(crate) fn find(
        file: &SystemFile,
        test: Option<&TestProgram>,
        (binary, base): (&Path, &Path),
        resolves_link: bool,
    ) -> Result<Launch, String> {
        let search_path = host::variable("PATH").unwrap_or_default();
        Launch::find_in(file, test, (binary, base, search_path), resolves_link)
    }

    /// Finds the program of a command, which can also be, or run, one of the service's `tools`.
    pub(crate) fn with_tools(
        file: &SystemFile,
        binary: &Path,
        tools: &ServiceTools,
    ) -> Result<Launch, String> {
        let mut launch =
            Launch::find_in(file, None, (binary, &file.dir, tools.search_path()), false)?;
        tools.lend_to(&mut launch.program);
        Ok(launch)
    }

    /// Returns the programs in this one's directory, unless commands find them anyway.
    pub(crate) fn tools(&self) -> Option<ServiceTools> {
        ServiceTools::of(&self.program, self.script.as_deref())
    }

    fn find_in(
        file: &SystemFile,
        test: Option<&TestProgram>,
        (binary, base, mut search_path): (&Path, &Path, OsString),
        resolves_link: bool,
    ) -> Result<Launch, String> {
        let environment = test.map(|it| TestEnvironment::of(file, it)).transpose()?;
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
        Ok(Launch {
            environment,
            script: found.interpreter.map(|_| found.real),
            ..Launch::of(file, program)
        })
    }

    fn of(file: &SystemFile, mut program: Program) -> Launch {
        let document = &file.document;
        let has_names = !document.nodes.0.is_empty() || document.container.names().next().is_some();
        program.date = document.date.as_ref().map(|date| date.time);
        add_secret_texts(&mut program, file.secrets());
        Launch {
            program,
            environment: None,
            is_under_test: true,
            is_first_argument: false,
            script: None,
            dir: host::canonicalize(&file.dir.join(".")).unwrap_or_default(),
            with_roles: has_names.then(|| Arc::new(document.clone())),
        }
    }

    /// Describes the program `name` of an image. One below `{system_dir}` must exist on the host, but
    /// any other may appear only during the run.
    pub(crate) fn in_image(
        file: &SystemFile,
        node: &Surroundings,
        name: &str,
    ) -> Result<Launch, String> {
        let mut launch = Launch::of(file, Program::new(name));
        launch.program.container.clone_from(&node.container);
        launch.program.env.clone_from(&node.env);
        launch.program.executable = image_path(&launch.program, name);
        if let Some(path) = name.strip_prefix("{system_dir}/") {
            let found = executable::find(&Path::new(".").join(path), &file.dir, "".as_ref())?;
            let relative = found.real.strip_prefix(&launch.dir).map_err(|_| {
                format!(
                    "an image cannot see `{path}`, which is outside the system file's directory"
                )
            })?;
            launch.program.executable = Path::new(SYSTEM_DIR).join(relative);
            launch.script = Some(found.real);
            launch.mount_system_dir();
        }
        Ok(launch)
    }

    pub(crate) fn has_image(&self) -> bool {
        self.program.container.image.is_some()
    }

    pub(crate) fn mount(
        &mut self,
        file: &SystemFile,
        mounts: &[(String, HostPath)],
    ) -> Result<(), String> {
        for (mount_point, source) in mounts {
            let (name, path) = (&file.document.name.0, file.dir.join(&source.0));
            let absolute = host::canonicalize(&path).map_err(|error| {
                format!(
                    "the system file `{name}` cannot mount {}: {error}",
                    path.display()
                )
            })?;
            // A mount replaces a volume that the image declares.
            self.program
                .container
                .volumes
                .retain(|it| it.at != *mount_point);
            self.program.mounts.push((mount_point.clone(), absolute));
        }
        Ok(())
    }

    /// Gives the program the user, mounts, CPUs and disk of the nodes of `kind`.
    pub(crate) fn place_on(
        &mut self,
        file: &SystemFile,
        kind: &NodeKind,
        node: &Surroundings,
    ) -> Result<(), String> {
        self.program.container.clone_from(&node.container);
        self.mount(file, &kind.mounts)?;
        self.use_cpu(kind.cpu_model);
        let program = &mut self.program;
        program.project = file
            .document
            .test
            .as_ref()
            .map(|test| project(file, test))
            .transpose()?;
        program.host_aliases.extend(
            kind.service
                .iter()
                .flat_map(|it| it.names.extra_hosts.clone()),
        );
        program.cpus = kind.cpus;
        program.disk = DiskGuarantees {
            atomic_sectors: kind.disk.atomic_sectors,
            journaled_names: kind.disk.journaled_names,
        };
        Ok(())
    }

    pub(crate) fn use_cpu(&mut self, model: CpuModelName) {
        (self.program.cpu, self.program.cpu_level) = match model {
            CpuModelName::Portable => (CpuModel::Portable, 2),
            CpuModelName::Level3 => (CpuModel::Portable, 3),
            CpuModelName::Host => (CpuModel::Host, 2),
        };
    }

    pub(crate) fn mount_system_dir(&mut self) {
        let mount = (SYSTEM_DIR.to_string(), self.dir.clone());
        if !self.program.mounts.contains(&mount) {
            self.program.mounts.insert(0, mount);
        }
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
            // The service's own entries take precedence.
            let mut aliases = Topology::current(document).node_aliases();
            aliases.retain(|it| program.host_aliases.iter().all(|own| own.0 != it.0));
            program.node_aliases = aliases;
        }
        program
            .args
            .extend(args.iter().map(|arg| arg.expand(values)));
        if self.is_first_argument {
            program.executable = image_path(&program, &program.args[0]);
            program.args.remove(0);
        }
        if self.has_image() && program.env.iter().all(|it| it.0 != "HOSTNAME") {
            let name = program.container.host_name.clone();
            let name = name.or_else(|| values.get("name")?.clone().ok());
            program
                .env
                .extend(name.map(|it| ("HOSTNAME".to_string(), it)));
        }
        for (name, value) in env {
            let value = value.expand(values);
            match program.env.iter_mut().find(|(known, _)| known == name) {
                Some((_, list)) if name.ends_with("PATH") && !self.has_image() => {
                    *list = format!("{value}:{list}")
                }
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
        let mut program = self.with(args, env, &with_params(values, params));
        document.publish_to(&mut program);
        program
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
            let mut hasher = IoWrapper(Sha256::new());
            let file = host::open(&path);
            if file
                .and_then(|mut file| std::io::copy(&mut file, &mut hasher))
                .is_ok()
            {
                all.insert(key, format!("sha256:{}", hex::encode(hasher.0.finalize())));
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

/// Returns the executable that `name` means in the image of `program`.
fn image_path(program: &Program, name: &str) -> PathBuf {
    let workdir = program.container.workdir.as_deref().unwrap_or("/");
    if name.contains('/') {
        Path::new(workdir).join(name).components().collect()
    } else {
        name.into()
    }
}

pub(crate) fn test_environment(file: &SystemFile) -> Result<Option<TestEnvironment>, String> {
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
