//! Chooses the variables of the user's shell that a test gets, and those whose values may be stored.
//!
//! Every variable moves a program's stack, and so can change its runs. A test therefore gets only
//! those that its code names, and the settings of its runtime.

use super::{
    mentions,
    paths::{in_copy, is_in_project, project_root},
};
use crate::search::{
    sweep::seed_from_text,
    test_command::{options::TestCommand, toolchain::Program},
};
use squall_collections::Collect;
use squall_input::secrets::{find_in_text, find_in_variable, suggests_credential};
use std::{
    collections::{BTreeMap, BTreeSet},
    env,
    fs::File,
    io::Read,
    path::{Path, PathBuf},
};

/// The variables that describe a session, a computer or a CI job, which a simulation replaces.
const SESSION: &str = "_* *_CA_* *_PID *_PROXY *_SESSION* ACTIONS_* ANTITHESIS_* BASH* BUILD_ID \
    BUILD_NUMBER BUILD_URL BUILDKITE* CARGO* CI_* CIRCLE* *COLOR* COLUMNS CONDA_* DBUS_* *DISPLAY EDITOR \
    GITHUB_* GOMAXPROCS GPG_* HOME HOSTNAME INVOCATION_ID JOURNAL_STREAM LANG LANGUAGE LC_* LINES \
    LOGNAME MAKEFLAGS MAKELEVEL MFLAGS OLDPWD OUT_DIR PAGER PATH PS1 PWD PYENV_* PYTEST_CURRENT_TEST \
    PYTHONDONTWRITEBYTECODE PYTHONUNBUFFERED RUNNER_* RUST_BACKTRACE RUSTUP_* SHELL SHLVL SQUALL_* \
    SSH_* SSL_CERT_* STY TEMP TERM TERM_* TMP TMPDIR TMUX* TZ USER VIRTUAL_ENV* VSCODE_* WINDOWID XDG_*";

/// The settings of runtimes that hold no secrets.
const PLAIN_SETTINGS: &str = "*SAN_OPTIONS CLASSPATH DJANGO_SETTINGS_MODULE GODEBUG GOGC GORACE \
    GTEST_FILTER LD_LIBRARY_PATH NODE_ENV NODE_PATH PYTHONHASHSEED PYTHONPATH PYTHONWARNINGS RUST_MIN_STACK";

/// The other settings of runtimes and test runners.
const SETTINGS: &str =
    "GTEST_* HYPOTHESIS_* JAVA_TOOL_OPTIONS JDK_JAVA_OPTIONS PYTEST_* PYTHONDEVMODE PYTHONOPTIMIZE";

/// The further variables that `--env` can store.
const PLAIN: &str = "LANG LC_* PATH TZ";

const SWITCHES: [&str; 8] = ["false", "n", "no", "off", "on", "true", "y", "yes"];

/// The most digits of a number that is stored.
const DIGITS_MAX: usize = 3;

/// The directories of the host that every test can read.
const SYSTEM_DIRS: [&str; 5] = ["/bin", "/lib", "/lib64", "/sbin", "/usr"];

pub(super) fn is_system(path: &Path) -> bool {
    SYSTEM_DIRS.iter().any(|dir| path.starts_with(dir))
}

/// Returns whether `name` matches one of `patterns`, which may start or end with `*`.
fn is_among(name: &str, patterns: &str) -> bool {
    let name = name.to_ascii_uppercase();
    patterns.split(' ').any(|pattern| {
        let text = pattern.trim_matches('*');
        match (pattern.starts_with('*'), pattern.ends_with('*')) {
            (true, true) => name.contains(text),
            (true, false) => name.ends_with(text),
            (false, true) => name.starts_with(text),
            (false, false) => name == text,
        }
    })
}

/// Returns whether a value comes from the shell, and is not known to be harmless.
pub(super) fn may_be_secret(name: &str, value: &str) -> bool {
    let is_switch = SWITCHES
        .iter()
        .any(|switch| switch.eq_ignore_ascii_case(value))
        || (value.len() <= DIGITS_MAX && value.bytes().all(|byte| byte.is_ascii_digit()));
    let has_credential = !find_in_text(value).is_empty();
    let is_plain = (is_among(name, PLAIN_SETTINGS) && !has_credential)
        || is_among(name, PLAIN)
        || (is_switch && !suggests_credential(name));
    !is_plain && env::var(name).is_ok_and(|inherited| inherited == value)
}

/// Removes the variables of a makefile or of Cargo that look like credentials, so that no report
/// stores them.
pub(super) fn withhold_credentials(program: &mut Program, command: &TestCommand) {
    let is_secret = |name: &String, value: &mut String| {
        !is_among(name, "CARGO_*_NAME CARGO_PKG_* *_BIN_EXE_*")
            && (suggests_credential(name) || !find_in_variable(name, value).is_empty())
    };
    for (name, _) in program.env.extract_if(.., is_secret) {
        let note =
            format!("the build's {name} may be a secret. If a test needs it, pass `--env {name}`");
        program
            .notes
            .extend((!command.env.contains_key(&name)).then_some(note));
    }
    if let Some(race) = &mut program.race {
        withhold_credentials(race, command);
    }
}

/// The variables that one program gets from `--env` and from the shell.
#[derive(Clone, Debug, Default)]
pub(super) struct Variables {
    pub(super) stored: BTreeMap<String, String>,
    /// The names of those that each run takes from its own environment.
    pub(super) inherited: Vec<String>,
    /// The end of the directory's name, so that runs from another shell keep their system file.
    pub(super) suffix: String,
}

/// The variables of the user's shell that the programs of a command may get without `--env`.
pub(super) struct Shell {
    candidates: BTreeMap<String, String>,
    /// The names that all of them get.
    used: BTreeSet<String>,
}

impl Shell {
    /// Reads the variables for `command`, which runs in `dir`.
    pub(super) fn read(command: &TestCommand, dir: &Path) -> Shell {
        let root = project_root(dir);
        let is_hidden = |path: &Path| {
            path.is_absolute()
                && path.exists()
                && !is_in_project(path, root)
                && !is_system(path)
                && !command
                    .mounts
                    .iter()
                    .flat_map(|mount| mount.canonicalize())
                    .any(|mount| path.starts_with(mount))
        };
        let all = env::vars_os()
            .filter_map(|(name, value)| name.into_string().ok().zip(value.into_string().ok()));
        let candidates = all
            .filter(|(name, value)| {
                !is_among(name, SESSION)
                    && !command.env.contains_key(name)
                    && (value.is_empty()
                        || !value
                            .split_terminator(':')
                            .all(|part| is_hidden(part.as_ref())))
            })
            .collect_map();
        let names = Vec::from_iter(candidates.keys());
        let is_used = |name: &&String| {
            let mut words = command
                .words
                .iter()
                .chain(&command.check)
                .chain(&command.prepare);
            is_among(name, PLAIN_SETTINGS)
                || is_among(name, SETTINGS)
                || words.any(|word| mentions::is_in_code(name, word.as_bytes()))
        };
        let mut used = candidates.keys().filter(is_used).cloned().collect_set();
        // The search of a large project may not reach the current directory.
        for dir in BTreeSet::from([root, dir]) {
            used.extend(mentions::in_sources(&names, dir));
        }
        Shell { candidates, used }
    }

    pub(super) fn variables_of(&self, command: &TestCommand, program: &Program) -> Variables {
        let path = program
            .copy
            .clone()
            .unwrap_or_else(|| program.dir.join(&program.binary));
        let own = mentions::in_program(&Vec::from_iter(self.candidates.keys()), &path);
        let mut all = self.candidates.clone();
        all.retain(|name, _| self.used.contains(name) || own.contains(name));
        all.retain(|name, _| !program.env.contains_key(name));
        let has_implicit = !all.is_empty();
        all.extend(command.env.clone());
        let mut variables = Variables::default();
        for (name, value) in all {
            if may_be_secret(&name, &value) {
                variables.inherited.push(name)
            } else {
                _ = variables
                    .stored
                    .insert(name, in_copy(&value, project_root(&program.dir)))
            }
        }
        if has_implicit {
            let key = serde_json::json!([variables.stored, variables.inherited]);
            variables.suffix = format!(".{:06x}", seed_from_text(&key.to_string()) >> 16);
        }
        variables
    }
}

/// Returns the Python interpreter that `program` would find in `PATH`, unless that is the system's or
/// the program is compiled. The result is a bare name if pyenv has to select the version.
pub(super) fn python_of(program: &Program) -> Option<PathBuf> {
    const NAME: &str = "python3";
    let found = which::which(NAME).ok()?;
    let own = program.dir.join(&program.binary);
    let prefix = found.parent()?.parent()?;
    let is_script = || {
        let mut start = [0; 2];
        File::open(&own)
            .and_then(|mut file| file.read_exact(&mut start))
            .is_ok()
            && start == *b"#!"
    };
    if program.binary.contains('/') && !is_system(&own) && !own.starts_with(prefix) && !is_script()
    {
        None
    } else if found.parent()?.ends_with("shims") {
        (prefix.ends_with(".pyenv") || prefix.ends_with("pyenv")).then(|| NAME.into())
    } else {
        (!is_system(&found) || prefix.join("pyvenv.cfg").exists()).then_some(found)
    }
}
