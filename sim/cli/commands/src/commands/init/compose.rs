//! `squall init --compose`: writes a project for the services of Compose files.

use super::Args;
use std::path::{Path, PathBuf};

const HEADING: &str = "Compose files (also with --test, --client and --port)";

#[derive(clap::Args)]
#[group(conflicts_with_all = ["binary", "nodes", "args", "git", "rev", "path"])]
#[cfg_attr(
    not(feature = "binary"),
    allow(dead_code, reason = "this build only rejects them")
)]
pub(super) struct ComposeArgs {
    /// Write a system file and scenarios for this Compose file or directory. Repeat it to merge files
    #[arg(long, value_name = "FILE", help_heading = HEADING)]
    pub(super) compose: Vec<PathBuf>,
    /// Do not add compose.override.yaml to a single Compose file
    #[arg(long, help_heading = HEADING, requires = "compose")]
    no_override: bool,
    /// Read variables from this file instead of .env; can be repeated
    #[arg(long, value_name = "FILE", help_heading = HEADING, requires = "compose")]
    env_file: Vec<PathBuf>,
    /// Enable these profiles
    #[arg(long, value_name = "NAMES", value_delimiter = ',', help_heading = HEADING, requires = "compose")]
    profile: Vec<String>,
    /// Allow these services to lose their data
    #[arg(long, value_name = "SERVICES", value_delimiter = ',', help_heading = HEADING, requires = "compose")]
    cache: Vec<String>,
    /// Expect these services to run once and exit
    #[arg(long, value_name = "SERVICES", value_delimiter = ',', help_heading = HEADING, requires = "compose")]
    job: Vec<String>,
    /// Leave out these services
    #[arg(long, value_name = "SERVICES", value_delimiter = ',', help_heading = HEADING, requires = "compose")]
    skip: Vec<String>,
}

#[cfg(not(feature = "binary"))]
pub(super) fn create(_dir: &Path, _args: &Args) -> Result<String, String> {
    Err("this build cannot run images: use the `squall` program for --compose".to_string())
}

/// Writes the project into `dir`, and returns a summary.
#[cfg(feature = "binary")]
pub(super) fn create(dir: &Path, args: &Args) -> Result<String, String> {
    use squall_compose::{Choices, Files, Project, Sources, find_files, role_name, translate};
    use squall_init::{ComposeDraft, ComposeSystem, path_from};

    let (stack, reader) = (&args.stack, Files::direct());
    let given = find_files(&stack.compose)?;
    let added = reader.override_of(&given).filter(|_| !stack.no_override);
    let sources = Sources {
        files: given.iter().cloned().chain(added).collect(),
        env_files: stack.env_file.clone(),
        default_name: None,
    };
    let choices = Choices {
        profiles: stack.profile.clone(),
        caches: stack.cache.clone(),
        jobs: stack.job.clone(),
        skipped: stack.skip.clone(),
        port: args.port,
        test: args.test.clone(),
        is_stored: false,
    };
    let project = Project::load(&sources, reader)?;
    let translation = translate(&project, &choices, &|path| path_from(dir, path))?;
    let built = Vec::from_iter(translation.builds.iter().map(|it| it.0.as_str()));
    let runs = |role: &String| translation.roles.iter().any(|it| it.0 == *role);
    let roles = |services: &[String]| {
        Vec::from_iter(
            services
                .iter()
                .map(|it| role_name(it).to_string())
                .filter(runs),
        )
    };
    let mut system = ComposeSystem {
        build_command: project.build_command(&built),
        built_images: translation.builds.iter().map(|it| it.1.clone()).collect(),
        name: project.name,
        files: given,
        read_files: sources.files,
        env_files: sources.env_files,
        has_override_file: !stack.no_override,
        caches: roles(&choices.caches),
        jobs: roles(&choices.jobs),
        profiles: choices.profiles,
        skipped: choices.skipped,
        port: choices.port,
        nodes: translation.nodes,
        front: translation.front,
        address: translation.address,
        notes: translation.notes,
        date: super::start_date(),
        test: choices.test,
        has_python_client: args.client == Some(super::Client::Python),
        protocol: args.client.and_then(super::Client::protocol),
    };
    let draft =
        |system: &ComposeSystem| ComposeDraft::new(dir, system).map_err(|error| error.to_string());
    let first = draft(&system)?;
    let (path, text) = first.system_file();
    let file = squall_binary::SystemFile::parse(path, text).map_err(|error| {
        format!("nothing was written, because the system file for these services would be invalid:\n{error}")
    })?;
    system.notes.extend(squall_binary::volume_notes(&file));
    if args.client.is_none() && args.test.is_none() {
        let found = super::survey::protocol_of(path, text, (None, false));
        system.protocol = found.map(|it| it.0);
    }
    draft(&system)?.write().map_err(|error| error.to_string())
}
