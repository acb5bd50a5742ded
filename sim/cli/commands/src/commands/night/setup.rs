//! Decides how a generated job obtains the program: by building it, by installing it, or from a fixed path.

use squall_engine::{
    Error,
    project::{Project, program_name},
};
use squall_report::CommandLine;
use std::{
    env,
    path::{Path, PathBuf},
};

/// The directory into which a job installs Squall. Its name has no dot because GitHub's artifacts omit hidden files.
const INSTALL_ROOT: &str = "squall-install";

/// The options that choose the program.
#[derive(clap::Args)]
pub(super) struct Args {
    /// The program that the job runs [default: this project's release build, or else an installed squall]
    #[arg(long, value_name = "PATH", value_parser = embeddable)]
    binary: Option<String>,
    /// Install Squall from this git repository [default: the one this program was built from]
    #[arg(long, value_name = "URL", value_parser = embeddable)]
    git: Option<String>,
    /// Install this commit of Squall [default: the one this program was built from]
    #[arg(long, value_name = "COMMIT", value_parser = embeddable)]
    rev: Option<String>,
}

/// Where a job runs.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Host {
    /// On this machine, or on one that shares its files.
    Local,
    /// On a fresh machine.
    Remote,
    /// In an image that already contains the program.
    Image,
}

/// How a job obtains and starts the program.
#[derive(Default)]
pub(super) struct Setup {
    /// The command that builds or installs it. Empty if it already exists.
    pub(super) build: String,
    /// The file that `build` produces.
    pub(super) artifact: String,
    /// A command that makes `program` resolvable. It may be empty.
    pub(super) path: String,
    /// The quoted word that starts it.
    pub(super) program: String,
    /// Whether `build` needs the project's sources.
    pub(super) needs_sources: bool,
    /// Whether it accepts the same scenarios as the running program.
    pub(super) is_this_program: bool,
}

/// Accepts text that can be embedded, after shell quoting, in every kind of job file.
pub(super) fn embeddable(text: &str) -> Result<String, String> {
    // GitHub and Kubernetes expand `$` before the shell sees the script.
    match text.is_empty() || text.contains('$') || CommandLine::quote(text).contains('$') {
        true => Err(
            "job files cannot hold an empty value, `$`, control characters or repeated spaces"
                .to_string(),
        ),
        false => Ok(text.to_string()),
    }
}

/// Warns if `url` names a repository that only this machine can reach.
pub(super) fn warn_if_local(url: &str, option: &str) {
    if url.starts_with("file://") || url.starts_with('/') {
        eprintln!(
            "warning: the job fetches {url}, which exists only on this machine. Pass {option} URL with a repository that it can reach"
        );
    }
}

impl Setup {
    /// Chooses the setup for a job that is generated in the current directory.
    pub(super) fn choose(args: &Args, host: Host) -> Result<Setup, Error> {
        let is_squall = squall_report::program() == "squall";
        let own = env::current_exe().map_err(Error::io(Path::new(program_name())))?;
        if args.git.is_some() || args.rev.is_some() {
            if host == Host::Image
                || args
                    .binary
                    .as_ref()
                    .is_some_and(|binary| binary != "squall")
            {
                return Err(Error::Usage(
                    "--git and --rev install Squall, but this job uses a program that --binary or --image provides".into(),
                ));
            }
            return Setup::installed(args, host, is_squall);
        }
        if host == Host::Image {
            return Ok(Setup::existing(
                args.binary.as_deref().unwrap_or(program_name()),
                args.binary.is_none(),
            ));
        }
        let binary = match &args.binary {
            Some(binary) => binary.clone(),
            None => project_binary(&own, is_squall).unwrap_or_else(|| program_name().to_string()),
        };
        let is_this_program = Path::new(&binary)
            .file_name()
            .is_some_and(|name| name == program_name());
        if let Some(project) = Project::building(&binary) {
            let artifact = binary.trim_start_matches("./").to_string();
            if CommandLine::quote(&artifact) != artifact {
                return Err(Error::Usage(format!(
                    "--binary {binary}: Cargo does not build a program with such a name"
                )));
            }
            return Ok(Setup {
                build: project.build.to_string(),
                needs_sources: true,
                artifact,
                ..Setup::existing(&binary, is_this_program)
            });
        }
        if binary.contains('/') {
            return Ok(Setup::existing(&binary, is_this_program));
        }
        if host == Host::Local {
            let file = if own.file_name().is_some_and(|name| name == binary.as_str()) {
                Some(own)
            } else {
                find_on_path(&binary)
            };
            let dir = file.as_deref().and_then(Path::parent);
            let dir = dir.ok_or_else(|| {
                Error::Usage(format!(
                    "`{binary}` is not on PATH: pass its path with --binary"
                ))
            })?;
            return Ok(Setup {
                path: prepend_to_path(dir),
                ..Setup::existing(&binary, is_this_program)
            });
        }
        if binary == "squall" {
            return Setup::installed(args, host, is_squall);
        }
        if args.binary.is_none() {
            return Err(Error::Usage(format!(
                "the job cannot build `{binary}`: run this in its project, or pass --binary with its path"
            )));
        }
        eprintln!(
            "warning: the job does not install `{binary}`, so it must be on the runner's PATH"
        );
        Ok(Setup::existing(&binary, is_this_program))
    }

    fn existing(binary: &str, is_this_program: bool) -> Setup {
        Setup {
            program: CommandLine::quote(binary),
            is_this_program,
            ..Setup::default()
        }
    }

    /// Installs Squall from git, pinned to a commit.
    fn installed(args: &Args, host: Host, is_squall: bool) -> Result<Setup, Error> {
        let known = |value: &'static str| {
            Some(value).filter(|value| !value.is_empty() && *value != "unknown")
        };
        let missing = |what: &str| {
            Error::Usage(format!(
                "the job must install Squall, but this build does not know its origin: pass {what}"
            ))
        };
        let url = args
            .git
            .as_deref()
            .or(known(squall_engine::build_info::ORIGIN_URL))
            .ok_or_else(|| missing("--git URL, or --binary PATH"))?;
        let commit = args
            .rev
            .as_deref()
            .or(known(squall_engine::build_info::COMMIT))
            .ok_or_else(|| missing("--rev COMMIT"))?;
        let remote = Path::new(url)
            .canonicalize()
            .map_or(url.to_string(), |dir| dir.display().to_string());
        // This also removes credentials, which do not belong in a committed file.
        let url = squall_build::portable_url(&remote)
            .ok_or_else(|| Error::Usage(format!("--git: `{url}` is not a git URL")))?;
        if host == Host::Remote {
            warn_if_local(&url, "--git");
        }
        let (url, commit) = (CommandLine::quote(url), CommandLine::quote(commit));
        Ok(Setup {
            build: format!(
                "RUSTFLAGS=\"--cfg madsim\" cargo install --locked --root {INSTALL_ROOT} --git {url} --rev {commit} squall"
            ),
            artifact: format!("{INSTALL_ROOT}/bin/squall"),
            path: format!("export PATH=\"$PWD/{INSTALL_ROOT}/bin:$PATH\""),
            ..Setup::existing("squall", is_squall)
        })
    }

    /// Returns commands that let `build` find this machine's Rust toolchain from a minimal environment such as cron's.
    pub(super) fn local_toolchain(&self) -> String {
        if self.build.is_empty() {
            return String::new();
        }
        let default = "export PATH=\"${CARGO_HOME:-$HOME/.cargo}/bin:$PATH\"".to_string();
        let path = find_on_path("cargo")
            .and_then(|cargo| Some(prepend_to_path(cargo.parent()?)))
            .unwrap_or(default);
        ["CARGO_HOME", "RUSTUP_HOME"]
            .into_iter()
            .filter_map(exported)
            .chain([path])
            .collect::<Vec<_>>()
            .join("\n")
    }
}

/// Returns the release build of the project in the current directory, if that project provides the program to test.
fn project_binary(own: &Path, is_squall: bool) -> Option<String> {
    let is_built_here = env::current_dir().is_ok_and(|here| {
        ["target", "harness/target"]
            .iter()
            .any(|dir| own.starts_with(here.join(dir)))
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
            && own.components().any(|part| part.as_os_str() == "target"))
        .then(program_name)?
    };
    Some(format!("{}/{name}", Project::current().release_dir))
}

/// Returns commands that let a script find this machine's Slurm from a minimal environment such as cron's.
pub(super) fn local_slurm() -> String {
    let path = find_on_path("sbatch").and_then(|sbatch| {
        Some(format!(
            "export PATH=\"$PATH\":{}",
            CommandLine::quote(sbatch.parent()?)
        ))
    });
    path.into_iter()
        .chain(exported("SLURM_CONF"))
        .collect::<Vec<_>>()
        .join("\n")
}

fn prepend_to_path(dir: &Path) -> String {
    format!("export PATH={}:\"$PATH\"", CommandLine::quote(dir))
}

/// Returns a command that gives an environment variable its current value, if it is set.
fn exported(name: &str) -> Option<String> {
    Some(format!(
        "export {name}={}",
        CommandLine::quote(env::var_os(name)?)
    ))
}

fn find_on_path(name: &str) -> Option<PathBuf> {
    env::split_paths(&env::var_os("PATH")?)
        .map(|dir| dir.join(name))
        .find(|file| file.is_absolute() && file.is_file())
}
