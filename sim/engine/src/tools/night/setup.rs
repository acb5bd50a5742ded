//! Decides whether a generated job builds the program, installs it, or uses a fixed path.

use super::{
    error::NightError,
    options::JobOptions,
    release::Release,
    warning::{NightWarning, OnWarning},
};
use crate::{
    Error,
    project::{Project, program_name},
    stamp::Stamp,
};
use squall_report::CommandLine;
use std::{
    env,
    path::{Path, PathBuf},
};

/// The directory into which a job installs Squall. Its name has no leading dot because GitHub's
/// artifacts omit hidden files.
pub(super) const INSTALL_ROOT: &str = "squall-install";

/// The environment in which a job runs.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Host {
    /// The job runs on this machine, or on one that shares its file system.
    Local,
    /// The job runs on a freshly provisioned machine.
    Remote,
    /// The job runs in a container image that already contains the program.
    Image,
}

/// The commands with which a job obtains and starts the program.
#[derive(Default)]
pub(super) struct Setup {
    /// The command that builds or installs the program. It is empty if the program already exists.
    pub(super) build: String,
    /// The file that `build` produces.
    pub(super) artifact: String,
    /// The command that puts `program` on `PATH`. It may be empty.
    pub(super) set_path: String,
    /// The program's name or path, quoted for a shell.
    pub(super) program: String,
    /// True if `build` needs the project's sources.
    pub(super) needs_sources: bool,
    needs_cargo: bool,
    /// True if `build` installs a fixed commit, so that its result can be reused.
    pub(super) is_pinned: bool,
    /// Cargo's output directory if `build` compiles the project, and otherwise empty.
    pub(super) release_dir: &'static str,
    /// True if the job runs the same program as the current process, so that the job's scenarios
    /// can be validated here.
    pub(super) is_this_program: bool,
}

/// Warns if `url` names a repository that only this machine can reach.
pub(super) fn warn_if_local(url: &str, flag: &'static str, on_warning: OnWarning<'_>) {
    if url.starts_with("file://") || url.starts_with('/') {
        let url = url.to_string();
        on_warning(NightWarning::LocalRepository { url, flag });
    }
}

impl Setup {
    /// Decides how a job for the project in the current directory obtains its program: by building
    /// it, installing it, or using an existing binary.
    pub(super) fn choose(
        options: &JobOptions,
        host: Host,
        on_warning: OnWarning<'_>,
    ) -> Result<Setup, Error> {
        let is_squall = squall_report::program() == "squall";
        let executable = env::current_exe().map_err(Error::io(Path::new(program_name())))?;
        if options.git.is_some() || options.rev.is_some() {
            if host == Host::Image
                || options
                    .binary
                    .as_deref()
                    .is_some_and(|binary| binary != "squall")
            {
                return Err(NightError::UnusedGitSource.into());
            }
            return Setup::installed(options, host, is_squall, on_warning);
        }
        if host == Host::Image {
            return Ok(Setup::existing(
                options.binary.as_deref().unwrap_or(program_name()),
                options.binary.is_none(),
            ));
        }
        let binary = match &options.binary {
            Some(binary) => binary.to_string(),
            None => {
                project_binary(&executable, is_squall).unwrap_or_else(|| program_name().to_string())
            }
        };
        let is_this_program = Path::new(&binary)
            .file_name()
            .is_some_and(|name| name == program_name());
        if let Some(project) = Project::building(&binary) {
            let artifact = binary.trim_start_matches("./").to_string();
            if CommandLine::quote(&artifact) != artifact {
                return Err(NightError::InvalidBinaryName(binary).into());
            }
            return Ok(Setup {
                build: project.build.to_string(),
                needs_sources: true,
                needs_cargo: true,
                release_dir: project.release_dir,
                artifact,
                ..Setup::existing(&binary, is_this_program)
            });
        }
        if binary.contains('/') {
            return Ok(Setup::existing(&binary, is_this_program));
        }
        if host == Host::Local {
            let file = if executable
                .file_name()
                .is_some_and(|name| name == binary.as_str())
            {
                Some(executable)
            } else {
                find_on_path(&binary)
            };
            let dir = file.as_deref().and_then(Path::parent);
            let dir = dir.ok_or_else(|| NightError::BinaryNotOnPath(binary.clone()))?;
            return Ok(Setup {
                set_path: prepend_to_path(dir),
                ..Setup::existing(&binary, is_this_program)
            });
        }
        if binary == "squall" {
            return Setup::installed(options, host, is_squall, on_warning);
        }
        if options.binary.is_none() {
            return Err(NightError::CannotBuild(binary).into());
        }
        on_warning(NightWarning::BinaryNotInstalled(binary.clone()));
        Ok(Setup::existing(&binary, is_this_program))
    }

    /// Returns a `Setup` that runs an existing binary, without building or installing anything.
    fn existing(binary: &str, is_this_program: bool) -> Setup {
        Setup {
            program: CommandLine::quote(binary),
            is_this_program,
            ..Setup::default()
        }
    }

    /// Returns the setup that installs Squall from git, pinned to a commit.
    fn installed(
        options: &JobOptions,
        host: Host,
        is_squall: bool,
        on_warning: OnWarning<'_>,
    ) -> Result<Setup, Error> {
        let stamp = Stamp::current();
        let url = options
            .git
            .as_deref()
            .or(stamp.known_url())
            .ok_or(NightError::UnknownOrigin)?;
        let commit = options
            .rev
            .as_deref()
            .or(stamp.known_commit())
            .ok_or(NightError::UnknownCommit)?;
        let remote = Path::new(url)
            .canonicalize()
            .map_or(url.to_string(), |dir| dir.display().to_string());
        // This also removes credentials, which do not belong in a committed file.
        let url = squall_build::portable_url(&remote)
            .ok_or_else(|| NightError::InvalidGitUrl(url.to_string()))?;
        // Git abbreviates a hash to at least 7 digits by default.
        let is_pinned = commit.len() >= 7 && commit.bytes().all(|b| b.is_ascii_hexdigit());
        if host == Host::Remote {
            warn_if_local(&url, "--git", on_warning);
            if !is_pinned {
                on_warning(NightWarning::CommitNotPinned(commit.to_string()));
            }
        }
        let url = CommandLine::quote(url);
        let commit = CommandLine::quote(commit);
        Ok(Setup {
            build: format!(
                "RUSTFLAGS=\"--cfg madsim\" cargo install --locked --root {INSTALL_ROOT} \
                 --git {url} --rev {commit} squall"
            ),
            needs_cargo: true,
            is_pinned,
            ..Setup::in_install_root(is_squall)
        })
    }

    /// Returns the setup that takes Squall from a wheel or a tarball.
    pub(super) fn unpacked(
        release: &str,
        options: &JobOptions,
        host: Host,
    ) -> Result<Setup, NightError> {
        let others = [&options.git, &options.rev, &options.binary];
        if host == Host::Image || others.iter().any(|option| option.is_some()) {
            return Err(NightError::UnusableRelease(
                "--git, --rev, --squall and a Kubernetes --image also provide the program. Pass only one",
            ));
        }
        if squall_report::program() != "squall" {
            return Err(NightError::UnusableRelease(
                "a release does not contain this harness. Remove the option",
            ));
        }
        let release =
            Release::parse(release, host == Host::Local).map_err(NightError::UnusableRelease)?;
        Ok(Setup {
            build: release.install_commands(INSTALL_ROOT),
            needs_sources: !release.is_url,
            ..Setup::in_install_root(true)
        })
    }

    fn in_install_root(is_squall: bool) -> Setup {
        Setup {
            artifact: format!("{INSTALL_ROOT}/bin/squall"),
            set_path: format!("export PATH=\"$PWD/{INSTALL_ROOT}/bin:$PATH\""),
            ..Setup::existing("squall", is_squall)
        }
    }

    /// Returns shell commands that set up the environment so that the build command finds this
    /// machine's Rust toolchain, even in a minimal environment such as cron's.
    pub(super) fn local_toolchain(&self) -> String {
        if !self.needs_cargo {
            return String::new();
        }
        let default = "export PATH=\"${CARGO_HOME:-$HOME/.cargo}/bin:$PATH\"".to_string();
        let path = find_on_path("cargo")
            .and_then(|cargo| Some(prepend_to_path(cargo.parent()?)))
            .unwrap_or(default);
        ["CARGO_HOME", "RUSTUP_HOME"]
            .into_iter()
            .filter_map(export_command)
            .chain([path])
            .collect::<Vec<_>>()
            .join("\n")
    }
}

/// Returns the path at which the project in the current directory builds the program under test in
/// release mode, or `None` if this project does not build that program.
fn project_binary(executable: &Path, is_squall: bool) -> Option<String> {
    let is_built_here = env::current_dir().is_ok_and(|current_dir| {
        ["target", "harness/target"]
            .iter()
            .any(|dir| executable.starts_with(current_dir.join(dir)))
    });
    let name = if Path::new(squall_init::HARNESS_CONFIG).exists() {
        if is_built_here && !is_squall {
            program_name()
        } else {
            "harness"
        }
    } else if is_squall {
        Path::new("sim/cli/Cargo.toml")
            .exists()
            .then_some("squall")?
    } else {
        (Path::new("Cargo.toml").exists()
            && executable
                .components()
                .any(|part| part.as_os_str() == "target"))
        .then(program_name)?
    };
    Some(format!("{}/{name}", Project::current().release_dir))
}

/// Returns shell commands that set up the environment so that a script finds this machine's Slurm
/// installation, even in a minimal environment such as cron's.
pub(super) fn local_slurm() -> String {
    let path = find_on_path("sbatch").and_then(|sbatch| {
        Some(format!(
            "export PATH=\"$PATH\":{}",
            CommandLine::quote(sbatch.parent()?)
        ))
    });
    path.into_iter()
        .chain(export_command("SLURM_CONF"))
        .collect::<Vec<_>>()
        .join("\n")
}

pub(super) fn prepend_to_path(dir: &Path) -> String {
    format!("export PATH={}:\"$PATH\"", CommandLine::quote(dir))
}

/// Returns a shell command that exports the environment variable `name` with the value that it has
/// in this process, or `None` if it is not set.
fn export_command(name: &str) -> Option<String> {
    Some(format!(
        "export {name}={}",
        CommandLine::quote(env::var_os(name)?)
    ))
}

pub(super) fn find_on_path(name: &str) -> Option<PathBuf> {
    which::which_all_global(name)
        .ok()?
        .find(|file| file.is_absolute())
}
