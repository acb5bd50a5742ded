//! Gives the programs of a test the user's variables and Python environment.

use crate::{
    file::{SystemFile, TestProgram},
    nodes::{
        executable::{self, Executable},
        interpreter::is_system_path,
        python_installation::{directories, is_virtual, prefix_of, user_base},
    },
};
use sha2::{Digest, Sha256};
use squall_collections::Collect;
use squall_supervisor::{DATA_DIR, Program, add_secret_variable, host};
use std::{env, ffi::OsString, path::PathBuf};

/// The usual names of a project's virtual environment, which a script may use without activating it.
const VENV_NAMES: [&str; 3] = [".venv", "env", "venv"];

/// The directories that a mount must not cover.
const OWN_DIRS: [&str; 4] = ["/etc", "/opt", "/tmp", "/var/tmp"];

#[derive(Clone, Debug)]
pub(crate) struct TestEnvironment {
    /// The names of the inherited variables. Their values bypass [`host`], whose observations are stored.
    inherited: Vec<String>,
    /// The interpreter that `test.python` names, unless it is the system's.
    python: Option<PathBuf>,
    root: PathBuf,
    workdir: PathBuf,
}

impl TestEnvironment {
    /// An error names the variable or the interpreter that is missing.
    pub(crate) fn of(file: &SystemFile, test: &TestProgram) -> Result<TestEnvironment, String> {
        let name = &file.document.name.0;
        let inherited = Vec::from_iter(
            test.inherit
                .iter()
                .flat_map(|it| &it.0)
                .map(|it| it.0.clone()),
        );
        let missing = Vec::from_iter(
            inherited
                .iter()
                .filter(|it| env::var(it).is_err())
                .map(|it| format!("${it}")),
        );
        if !missing.is_empty() {
            return Err(format!(
                "the test of the system file `{name}` needs {}, which this shell lacks. Squall does \
                 not store values that may be secret: export the same ones again",
                missing.join(" and ")
            ));
        }
        let search_path = host::variable("PATH").unwrap_or_default();
        let python = test
            .python
            .as_ref()
            .map(|it| executable::find(it.0.as_ref(), &file.dir, &search_path));
        let python = python.transpose().map_err(|problem| {
            format!(
                "the system file `{name}` needs the interpreter in `test.python`, but {problem}"
            )
        })?;
        let python = python.and_then(|it| {
            [it.path, it.real]
                .into_iter()
                .find(|it| prefix_of(it).is_some())
        });
        let root = host::canonicalize(&file.dir.join(&test.project.0)).unwrap_or_default();
        Ok(TestEnvironment {
            inherited,
            python: python
                .filter(|it| !is_system_path(it) || prefix_of(it).is_some_and(is_virtual)),
            workdir: root.join(test.workdir.as_ref().map_or("", |it| &it.0)),
            root,
        })
    }

    /// Returns the host's search path with the directory of `test.python` first.
    pub(crate) fn activate(&self, search_path: OsString) -> OsString {
        let prefix = self.python.as_deref().and_then(prefix_of);
        let dirs = prefix
            .map(|it| it.join("bin"))
            .into_iter()
            .chain(env::split_paths(&search_path));
        env::join_paths(dirs).unwrap_or(search_path)
    }

    /// Makes the Python environments visible that `program`, which runs `found`, may use.
    pub(crate) fn mount_python(&self, program: &mut Program, found: &Executable) {
        let programs = [&found.path, &found.real, &program.executable]
            .into_iter()
            .chain(&self.python);
        let mut prefixes = programs
            .filter_map(|it| Some(prefix_of(it)?.to_path_buf()))
            .collect_set();
        if !prefixes.is_empty()
            && let Some(base) = user_base()
        {
            program
                .env
                .push(("PYTHONUSERBASE".into(), base.display().to_string()));
            prefixes.insert(base.join("lib"));
            prefixes.extend(directories(&base).into_iter().filter(|it| *it != base));
        }
        let local = [&self.root, &self.workdir]
            .into_iter()
            .flat_map(|dir| VENV_NAMES.map(|it| dir.join(it)));
        prefixes.extend(local.filter(|it| is_virtual(it)));
        for dir in prefixes.iter().flat_map(|it| directories(it)).collect_set() {
            let is_visible = is_system_path(&dir) || dir.starts_with(&self.root);
            let covers = |it: &&str| PathBuf::from(it).starts_with(&dir);
            if !is_visible && !OWN_DIRS.iter().any(covers) {
                program.mounts.push((dir.display().to_string(), dir));
            }
        }
    }

    /// Adds the variables to a program that already has those of the system file.
    pub(crate) fn add_variables(&self, program: &mut Program) {
        if let Some(prefix) = self.python.as_deref().and_then(prefix_of) {
            let seen = match prefix.strip_prefix(&self.root) {
                Ok(rest) => format!("{DATA_DIR}/{}", rest.display()),
                Err(_) => prefix.display().to_string(),
            };
            let given = program.env.iter().rfind(|it| it.0 == "PATH");
            let path = format!("{seen}/bin:{}", given.map_or("/usr/bin:/bin", |it| &it.1));
            program.env.push(("PATH".into(), path));
            program
                .env
                .extend(is_virtual(prefix).then(|| ("VIRTUAL_ENV".into(), seen)));
        }
        for name in &self.inherited {
            add_secret_variable(program, name, env::var(name).unwrap_or_default());
        }
    }

    /// Returns a checksum of each inherited value. One byte reveals most changes, but not the value.
    pub(crate) fn checksums(&self) -> impl Iterator<Item = (String, String)> {
        self.inherited.iter().map(|name| {
            let hash = Sha256::digest(env::var(name).unwrap_or_default());
            (
                format!("variable {name}"),
                format!("checksum {:02x}", hash[0]),
            )
        })
    }
}
