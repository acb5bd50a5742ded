//! The user's project: how it rebuilds the running program, and paths within it.

pub(crate) mod latest_failure;
pub(crate) mod search;
pub(crate) mod subject;

use crate::Error;
use std::{
    path::{Component, Path, PathBuf},
    sync::Mutex,
};

pub use latest_failure::{LatestFailure, latest_failure};
pub use search::{IgnoredFile, UserProject, read as read_project_file};
pub use subject::Subject;

/// The path from the current directory to the directory of `squall.toml`.
static ROOT: Mutex<Option<PathBuf>> = Mutex::new(None);

/// Makes `root` the project's top directory, which is otherwise the current one.
pub fn set_root(root: &Path) {
    *ROOT.lock().expect("this mutex is never poisoned") = Some(root.to_path_buf());
}

/// Makes the top directory the current one.
pub fn enter_root() -> Result<(), Error> {
    let top = path(".");
    std::env::set_current_dir(&top).map_err(Error::io(&top))?;
    set_root(Path::new(""));
    Ok(())
}

/// Returns the top directory, if there is a `squall.toml`.
pub(crate) fn root() -> Option<PathBuf> {
    ROOT.lock().expect("this mutex is never poisoned").clone()
}

/// Returns the path from the current directory to `name` in the project's top directory.
pub fn path(name: impl AsRef<Path>) -> PathBuf {
    root().unwrap_or_default().join(name)
}

/// Returns the present path of a file whose path was stored by a command in any directory of the
/// project. That is `stored` itself, unless the file exists only below the top directory.
pub(crate) fn relocate(stored: &Path) -> PathBuf {
    let parts = stored.components();
    let moved = path(PathBuf::from_iter(
        parts.skip_while(|part| *part == Component::ParentDir),
    ));
    if root().is_some() && !stored.exists() && moved.exists() {
        moved
    } else {
        stored.to_path_buf()
    }
}

/// The build command and output directory of a Cargo project.
pub struct Project {
    /// The shell command that makes a release build.
    pub build: &'static str,
    /// The directory in which that command leaves binaries.
    pub release_dir: &'static str,
}

/// A workspace whose `.cargo/config.toml` has the simulator's flags, such as a checkout of Squall.
const WORKSPACE: Project = Project {
    build: "cargo build --release --locked",
    release_dir: "target/release",
};

/// A project written by `squall init`, in which the harness is a separate workspace.
const HARNESS: Project = Project {
    build: squall_init::BUILD_COMMAND,
    release_dir: "harness/target/release",
};

impl Project {
    /// Returns the layout of the project.
    pub fn current() -> Project {
        if path(squall_init::HARNESS_CONFIG).exists() {
            HARNESS
        } else {
            WORKSPACE
        }
    }

    /// Returns the project layout whose release directory contains the binary at `path`, or `None`
    /// if `path` is not in a release directory.
    pub fn building(path: &str) -> Option<Project> {
        [WORKSPACE, HARNESS].into_iter().find(|project| {
            Path::new(path.trim_start_matches("./")).starts_with(project.release_dir)
        })
    }

    /// Returns the path of the running program's release build.
    pub fn binary(&self) -> PathBuf {
        Path::new(self.release_dir).join(program_name())
    }
}

/// Returns the file name of the running program.
pub fn program_name() -> &'static str {
    squall_report::program()
        .rsplit('/')
        .next()
        .unwrap_or("squall")
}

/// Fails unless the current directory is inside the source tree of the running program. `command`
/// is the subcommand that needs to rebuild the program, for the error message.
pub fn require_sources(command: &str) -> Result<(), Error> {
    let name = program_name();
    let manifest = if name == "squall" {
        "sim/cli/Cargo.toml"
    } else {
        "Cargo.toml"
    };
    let dir = std::env::current_dir().map_err(Error::io(Path::new(".")))?;
    if dir.ancestors().any(|parent| parent.join(manifest).exists()) {
        return Ok(());
    }
    let expected_in = if name == "squall" {
        "a checkout of Squall"
    } else {
        "the project that contains the harness"
    };
    Err(Error::SourcesNotFound {
        program: name,
        command: command.to_string(),
        dir,
        manifest,
        expected_in,
    })
}

/// Returns `path` relative to the current directory if it is below that, and otherwise unchanged.
/// A stored path then stays valid when the project moves.
pub(crate) fn from_current_dir(path: &Path) -> &Path {
    let current = std::env::current_dir().ok();
    let current = current.filter(|dir| dir.parent().is_some());
    match current.and_then(|dir| path.strip_prefix(dir).ok()) {
        Some(rest) if rest.as_os_str().is_empty() => Path::new("."),
        rest => rest.unwrap_or(path),
    }
}
