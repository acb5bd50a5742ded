//! The `--system FILE` option, which replaces a built-in system by the binaries of a system file.
//!
//! Only this option, its default from the user's own `squall.toml`, `--run-programs` and the
//! arguments of `init` start a binary. No saved run, archive or environment variable does.

use squall_engine::{BisectService, Error, Systems, night::JobExtras};
use std::path::{Path, PathBuf};
#[cfg(feature = "binary")]
use {
    squall_binary::{
        BinaryPack, HostNeeds, Overrides, StaleProgram, SystemFile, image_problems,
        stale_copy_warning,
    },
    squall_engine::scenario,
    squall_run::Pack,
    std::{
        collections::BTreeMap,
        sync::{Arc, Mutex, Once},
    },
};

#[derive(clap::Args, Clone, Default)]
#[cfg_attr(feature = "binary", derive(serde::Serialize, serde::Deserialize))]
pub(crate) struct SystemOptions {
    /// Use the unmodified binaries that this system file describes as the nodes [default: the
    /// one in squall.toml]
    #[cfg_attr(not(feature = "binary"), arg(hide = true))]
    #[arg(long, value_name = "FILE", help_heading = "Binaries")]
    system: Option<PathBuf>,
    /// Run this executable instead of the system file's `binary`, or of one role's
    #[cfg_attr(not(feature = "binary"), arg(hide = true))]
    #[arg(long, value_name = "[ROLE=]PATH", help_heading = "Binaries")]
    node_binary: Vec<PathBuf>,
    /// Upgrade to this executable instead of the system file's `upgrade.binary`, or of one role's
    #[cfg(feature = "binary")]
    #[arg(long, value_name = "[ROLE=]PATH", help_heading = "Binaries")]
    upgrade_binary: Vec<PathBuf>,
    /// Choose the value of one of the system file's `params`, overriding the scenario or plan
    #[cfg(feature = "binary")]
    #[arg(long, value_name = "NAME=VALUE", help_heading = "Binaries")]
    set: Vec<String>,
}

impl SystemOptions {
    /// Selects the system file at `path`, unless these options have one.
    pub(crate) fn or_file(mut self, path: Option<PathBuf>) -> SystemOptions {
        self.system = self.system.or(path);
        self
    }
}

#[cfg(not(feature = "binary"))]
impl SystemOptions {
    /// Returns nothing to install, because this build cannot run binaries.
    pub(crate) fn job_extras(&self) -> Result<JobExtras, Error> {
        Ok(JobExtras::default())
    }

    /// Returns nothing, because this build has no such options.
    pub(crate) fn as_arguments(&self) -> Vec<(&'static str, PathBuf)> {
        Vec::new()
    }

    /// Returns `None`, because this build has no system files.
    pub(crate) fn service(&self) -> Result<Option<BisectService>, Error> {
        Ok(None)
    }

    /// Returns nothing, because this build has no system files.
    pub(crate) fn resolved_roles(&self) -> Result<Vec<(String, String)>, Error> {
        Ok(Vec::new())
    }

    /// Does nothing, because this build has no system files.
    pub(crate) fn warn_about_ports(&self) {}

    /// Does nothing, because this build has no paths in these options.
    pub(crate) fn change_paths(&mut self, _change: &dyn Fn(&Path) -> PathBuf) {}

    /// Does nothing, because this build cannot run binaries.
    pub(crate) fn warn_about_host(&self) {}

    /// Does nothing, because this build has no system files.
    pub(crate) fn check_default_system(&self, _: &[PathBuf], _: &Systems) -> Result<(), Error> {
        Ok(())
    }

    /// Does nothing, because this build cannot run binaries.
    pub(crate) fn warn_about_project(&self) {}

    /// Does nothing, because this build has no system files.
    pub(crate) fn check_project(&self) -> Result<(), Error> {
        Ok(())
    }

    /// Returns `None`, because this build cannot run binaries.
    pub(crate) fn stale_program(&self) -> Option<String> {
        None
    }

    /// Does nothing, because this build cannot run binaries.
    pub(crate) fn require_current_programs(&self) -> Result<(), Error> {
        Ok(())
    }

    /// Returns `builtin`, or fails if the options name a program, which this build cannot run.
    pub(crate) fn apply(&self, builtin: &Systems, _will_run: bool) -> Result<Systems, Error> {
        match self.system.as_ref().or(self.node_binary.first()) {
            None => Ok(builtin.clone()),
            Some(path) => Err(Error::invalid_file(
                path,
                "this build cannot run programs: install Squall with its default features, or \
                 give a harness the feature `binary`",
            )),
        }
    }
}

#[cfg(feature = "binary")]
impl SystemOptions {
    pub(crate) fn of_file(path: PathBuf) -> SystemOptions {
        SystemOptions {
            system: Some(path),
            ..SystemOptions::default()
        }
    }

    /// Applies `change` to each path that is relative to the current directory.
    pub(crate) fn change_paths(&mut self, change: &dyn Fn(&Path) -> PathBuf) {
        self.system = self.system.as_deref().map(change);
        for value in self.node_binary.iter_mut().chain(&mut self.upgrade_binary) {
            let (role, path) = split_role(value);
            // A bare name is searched for in PATH.
            if path.as_os_str().as_encoded_bytes().contains(&b'/') {
                let role = role.map_or(String::new(), |role| format!("{role}="));
                let mut changed = std::ffi::OsString::from(role);
                changed.push(Path::new(".").join(change(path)));
                *value = changed.into();
            }
        }
    }

    pub(crate) fn overrides(&self) -> Result<Overrides, Error> {
        let mut overrides = Overrides::default();
        (overrides.binary, overrides.role_binaries) = by_role("--node-binary", &self.node_binary)?;
        (overrides.upgrade_binary, overrides.role_upgrade_binaries) =
            by_role("--upgrade-binary", &self.upgrade_binary)?;
        Ok(overrides)
    }

    /// Loads the system file, if one was given.
    pub(crate) fn file(&self) -> Result<Option<SystemFile>, Error> {
        let file = self.system.as_deref().map(SystemFile::load);
        file.transpose().map_err(convert)
    }

    pub(crate) fn is_given(&self) -> bool {
        self.system.is_some()
    }

    /// Returns the name and value of each option.
    pub(crate) fn as_arguments(&self) -> Vec<(&'static str, PathBuf)> {
        let options = [
            ("--system", self.system.as_slice()),
            ("--node-binary", &self.node_binary),
            ("--upgrade-binary", &self.upgrade_binary),
        ];
        let given = options
            .into_iter()
            .flat_map(|(name, paths)| paths.iter().map(move |path| (name, path.clone())));
        let settings = self.set.iter().map(|setting| ("--set", setting.into()));
        given.chain(settings).collect()
    }

    /// Returns these options with an alias in place of each secret value of a parameter of `file`.
    pub(crate) fn without_secrets(&self, file: &SystemFile) -> SystemOptions {
        let mut options = self.clone();
        for setting in &mut options.set {
            if let Some((name, value)) = setting.split_once('=') {
                *setting = format!("{name}={}", file.shown_param(name, value));
            }
        }
        options
    }

    /// Adds the `--set` options of `other`, which replace those for the same parameters.
    pub(crate) fn with_settings_of(mut self, other: &SystemOptions) -> SystemOptions {
        let differ = |a: &str, b: &str| a.split('=').next() != b.split('=').next();
        self.set
            .retain(|own| other.set.iter().all(|new| differ(own, new)));
        self.set.extend_from_slice(&other.set);
        self
    }

    /// Adds those of the `settings`, each `NAME=VALUE`, whose parameters these options do not set.
    pub(crate) fn or_settings(self, settings: Vec<String>) -> SystemOptions {
        let mut inherited = self.clone();
        inherited.set = settings;
        inherited.with_settings_of(&self)
    }

    /// Names the checks of `squall doctor` that fail, once, if a system file was given.
    pub(crate) fn warn_about_host(&self) {
        static ONCE: Once = Once::new();
        let warn = || {
            let requirements = squall_supervisor::check_requirements().into_iter();
            let failed = requirements.filter(|it| it.problem.is_some());
            let names = Vec::from_iter(failed.map(|it| it.name)).join(", ");
            if !names.is_empty() {
                let doctor = squall_report::command("doctor");
                eprintln!("warning: this computer limits the simulation ({names}): see `{doctor}`");
            }
        };
        if self.system.is_some() {
            ONCE.call_once(warn);
        }
    }

    /// Fails if one of `inputs` would run on the built-in system only because no system was named,
    /// although it is beside a system file.
    pub(crate) fn check_default_system(
        &self,
        inputs: &[PathBuf],
        builtin: &Systems,
    ) -> Result<(), Error> {
        if self.is_given()
            || !builtin
                .all()
                .iter()
                .any(|pack| pack.catalog().needs_system_file)
        {
            return Ok(());
        }
        let default_of = |path: &PathBuf| {
            let loaded = scenario::load_unmeasured(path, &[], builtin).ok()?;
            let is_default = loaded.scenario.uses_default_system();
            (is_default && !loaded.is_plan()).then_some(loaded.scenario.system.clone())
        };
        let found = inputs
            .iter()
            .filter(|it| it.is_file() || it.is_dir())
            .find_map(|input| {
                let file = system_file_beside(input)?;
                let scenarios = scenario::find_files(std::slice::from_ref(input)).ok()?;
                Some((file, scenarios.iter().find_map(default_of)?))
            });
        let Some((path, system)) = found else {
            return Ok(());
        };
        let file = squall_report::CommandLine::quote(&path);
        Err(Error::Usage(format!(
            "this would test the built-in {system}, not {file}: pass `--system {file}`, or run the \
             command in a project whose squall.toml names that file. To test the built-in system, \
             add `system: {system}` to the scenario"
        )))
    }

    /// Warns if the system file relies on default ports that are meant for another protocol.
    pub(crate) fn warn_about_ports(&self) {
        let file = self
            .system
            .as_ref()
            .and_then(|it| SystemFile::load(it).ok());
        file.iter().for_each(warn_about_ports);
    }

    /// Returns the name of each role, with the keys that it gets from Compose files.
    pub(crate) fn resolved_roles(&self) -> Result<Vec<(String, String)>, Error> {
        Ok(self
            .file()?
            .iter()
            .flat_map(squall_binary::resolved_roles)
            .collect())
    }

    /// Returns the service whose commits `bisect` searches, if a system file was given.
    pub(crate) fn service(&self) -> Result<Option<BisectService>, Error> {
        let Some(path) = &self.system else {
            return Ok(None);
        };
        let file = SystemFile::load(path).map_err(convert)?;
        Ok(Some(BisectService {
            system_file: path.clone(),
            test_files: squall_binary::test_files(&file),
        }))
    }

    fn find_stale(&self) -> Option<StaleProgram> {
        let file = SystemFile::load(self.system.as_ref()?).ok()?;
        squall_binary::stale_program(&file, &self.overrides().ok()?)
    }

    /// Describes a program whose sources have changed since it was built, if there is one. If that is only
    /// possible, it prints a warning instead.
    pub(crate) fn stale_program(&self) -> Option<String> {
        let stale = self.find_stale()?;
        if stale.is_certain {
            return Some(stale.to_string());
        }
        warn_once(Some(stale.to_string()));
        None
    }

    /// Fails if the sources of one of the system's programs have changed since it was built.
    pub(crate) fn require_current_programs(&self) -> Result<(), Error> {
        self.stale_program()
            .map_or(Ok(()), |problem| Err(Error::StaleProgram(problem)))
    }

    /// Warns if the system file is stale.
    pub(crate) fn warn_about_project(&self) {
        let file = self
            .system
            .as_ref()
            .and_then(|it| SystemFile::load(it).ok());
        warn_once(file.as_ref().and_then(stale_copy_warning));
    }

    /// Fails if the tested project has no connection to the system file or the current directory. That
    /// happens in a copy of a project whose system file has not moved with it.
    pub(crate) fn check_project(&self) -> Result<(), Error> {
        let other_project = || {
            let path = self.system.as_ref()?.canonicalize().ok()?;
            let project = self.file().ok()??.test_project()?.canonicalize().ok()?;
            let current = std::env::current_dir().ok()?;
            let is_near = path.starts_with(&project)
                || current.starts_with(&project)
                || project.starts_with(&current);
            (!is_near).then_some(project)
        };
        let Some(project) = other_project() else {
            return Ok(());
        };
        Err(Error::Usage(format!(
            "the system file tests the project in {}, not the current directory: run the command \
             there. To test this one, change `test.project`, or repeat `squall test` here",
            squall_report::CommandLine::quote(project)
        )))
    }

    /// Returns what a job needs in order to run the system file, if one was given.
    pub(crate) fn job_extras(&self) -> Result<JobExtras, Error> {
        let mut extras = JobExtras::default();
        let Some(path) = &self.system else {
            return Ok(extras);
        };
        let file = SystemFile::load(path).map_err(convert)?;
        let needs = HostNeeds::of(&file, &self.overrides()?);
        extras.secrets = file.secrets().clone();
        extras.programs.extend(needs.programs);
        extras.images.extend(needs.images);
        extras.image_commands.extend(needs.image_commands);
        extras.files.push(path.clone());
        extras.files.extend(needs.files);
        extras.secret_files = squall_supervisor::withheld_files();
        (extras.packages, extras.system_commands) = (needs.packages, needs.commands);
        let list = path.with_extension(squall_engine::known::DEFAULT_FILE);
        extras.known_failures.extend(list.exists().then_some(list));
        Ok(extras)
    }

    /// Returns `builtin`, with the system file's pack as the default system if one was given. If
    /// `will_run` is true, fails unless its binaries can run here.
    pub(crate) fn apply(&self, builtin: &Systems, will_run: bool) -> Result<Systems, Error> {
        let Some(path) = &self.system else {
            return match self.as_arguments().first() {
                None => Ok(builtin.clone()),
                Some((name, _)) => Err(Error::Usage(format!(
                    "`{name}` needs a system file: pass `--system FILE`, or name one in squall.toml"
                ))),
            };
        };
        // Worker processes read the file again, and reports print its path.
        if squall_supervisor::host::metadata(path).is_ok_and(|meta| !meta.is_file()) {
            let path = path.display();
            return Err(Error::Usage(format!(
                "the system file {path} must be a regular file"
            )));
        }
        let overrides = self.overrides()?;
        let mut file = SystemFile::load(path).map_err(convert)?;
        for setting in &self.set {
            let usage =
                |problem| Error::Usage(format!("`--set {}`: {problem}", setting.escape_debug()));
            let parts = setting.split_once('=');
            let (name, value) = parts.ok_or_else(|| usage("write `NAME=VALUE`".to_string()))?;
            file.set_param(name, value).map_err(usage)?;
        }
        file.check_has_clients().map_err(convert)?;
        let shown = self.without_secrets(&file);
        let pack = BinaryPack::new(file, &overrides);
        if will_run {
            pack.check_runnable().map_err(convert)?;
        }
        squall_report::set_system_options(shown.as_arguments());
        let mut packs = builtin.all().to_vec();
        packs.retain(|other| other.name() != pack.name());
        packs.insert(0, Arc::new(pack));
        Ok(Systems::new(packs))
    }
}

/// Resolves an argument that is a system's name or else a system file. Returns the system's name,
/// and the systems to look it up in.
pub(crate) fn name_or_file<'a>(
    given: Option<&'a str>,
    builtin: &Systems,
) -> Result<(Option<&'a str>, Systems), Error> {
    #[cfg(feature = "binary")]
    if let Some(path) = given.filter(|name| builtin.get(name).is_err())
        && (path.contains(['/', '.']) || PathBuf::from(path).is_file())
    {
        let options = SystemOptions::of_file(path.into());
        let systems = options.apply(builtin, false)?;
        return Ok((Some(systems.all()[0].name()), systems));
    }
    Ok((given, builtin.clone()))
}

/// Prints the warning about the ports of `file`, if there is one.
#[cfg(feature = "binary")]
fn warn_about_ports(file: &SystemFile) {
    warn_once(squall_binary::default_port_warning(file));
}

/// Prints a warning, unless it has been printed.
#[cfg(feature = "binary")]
fn warn_once(warning: Option<String>) {
    static PRINTED: Mutex<Vec<String>> = Mutex::new(Vec::new());
    let mut printed = PRINTED.lock().expect("this mutex is never poisoned");
    if let Some(warning) = warning.filter(|it| !printed.contains(it)) {
        eprintln!("warning: {warning}");
        printed.push(warning);
    }
}

/// Splits `[ROLE=]PATH`.
#[cfg(feature = "binary")]
fn split_role(value: &Path) -> (Option<&str>, &Path) {
    let parts = value.to_str().and_then(|text| text.split_once('='));
    match parts.filter(|(role, _)| !role.contains('/')) {
        Some((role, path)) => (Some(role), path.as_ref()),
        None => (None, value),
    }
}

/// Returns a system file in the directory of `input`, above a directory of scenarios, or else in
/// the current directory.
#[cfg(feature = "binary")]
fn system_file_beside(input: &Path) -> Option<PathBuf> {
    let dir = Some(input).filter(|it| it.is_dir()).or(input.parent())?;
    let above = dir.parent().filter(|_| dir.ends_with("scenarios"));
    let is_system_file = |path: &PathBuf| {
        path.extension()
            .is_some_and(|it| it == "yaml" || it == "yml")
            && path.is_file()
            && scenario::read_source(path).is_ok_and(|source| {
                (source.contains("binary") || source.contains("compose"))
                    && scenario::is_system_file(&source)
            })
    };
    let mut dirs = [Some(dir), above, Some(Path::new(""))]
        .into_iter()
        .flatten();
    dirs.find_map(|dir| {
        let entries = std::fs::read_dir(dir.join(".")).ok()?.flatten();
        let paths = entries.map(|entry| dir.join(entry.file_name()));
        let files = paths.filter(is_system_file);
        files.min_by_key(|path| (!path.ends_with("system.yaml"), path.clone()))
    })
}

/// Separates the values of `flag` into the one without a role and those of the form `ROLE=PATH`.
#[cfg(feature = "binary")]
fn by_role(
    flag: &str,
    values: &[PathBuf],
) -> Result<(Option<PathBuf>, BTreeMap<String, PathBuf>), Error> {
    let (mut default, mut of_roles) = (None, BTreeMap::new());
    for value in values {
        let earlier = match split_role(value) {
            (Some(role), path) => of_roles.insert(role.to_string(), path.to_path_buf()),
            (None, path) => default.replace(path.to_path_buf()),
        };
        if earlier.is_some() {
            return Err(Error::Usage(format!(
                "`{flag}` is given twice for the same nodes"
            )));
        }
    }
    Ok((default, of_roles))
}

/// Prints the fault kinds that the scenario's swarm selects but its system file cannot apply.
pub(crate) fn note_omitted_faults(scenario: &squall_scenario::Scenario) {
    if scenario.system_file().is_some() {
        for group in scenario
            .omitted_swarm_kinds()
            .chunk_by(|a, b| a.reason == b.reason)
        {
            let kinds: Vec<String> = group
                .iter()
                .map(|kind| format!("`{}`", kind.name))
                .collect();
            let name = &scenario.name;
            let kinds = kinds.join(", ");
            let reason = group[0].reason;
            eprintln!("note: the swarm of {name} leaves out {kinds}: {reason}");
        }
    }
}

/// Checks the file at `path` if it is a system file. Returns `None` if it is not.
#[cfg(feature = "binary")]
pub(crate) fn lint(path: &Path) -> Option<Result<(), Error>> {
    let source = scenario::read_source(path).ok()?;
    let parse = || {
        let file = SystemFile::parse(path, &source).map_err(convert);
        file.map(|file| {
            warn_about_ports(&file);
            warn_once(stale_copy_warning(&file));
            image_problems(&file)
                .into_iter()
                .for_each(|it| warn_once(Some(it)));
        })
    };
    scenario::is_system_file(&source).then(parse)
}

/// Returns `None`, because this build has no system files.
#[cfg(not(feature = "binary"))]
pub(crate) fn lint(_path: &Path) -> Option<Result<(), Error>> {
    None
}

#[cfg(feature = "binary")]
fn convert(error: squall_binary::Error) -> Error {
    match error {
        squall_binary::Error::Invalid(diagnostics) => Error::Scenario(diagnostics),
        other => Error::Usage(other.to_string()),
    }
}
