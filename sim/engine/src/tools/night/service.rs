//! The steps with which a job installs the service of a system file, and checks that it can run.

use super::{
    error::NightError,
    options::{JobExtras, JobOptions, Scheduler},
    setup::{Host, find_on_path, prepend_to_path},
    template::{Values, flag},
    warning::{NightWarning, OnWarning},
};
use crate::search::sweep::launcher::without_leading_dash;
use squall_report::{CommandLine, system_options};
use std::{
    fs::File,
    io::Read as _,
    path::{Component, Path, PathBuf},
    process::Command,
};

/// The interpreters that GitHub's runners and the image `rust:1` have.
const PREINSTALLED: [&str; 4] = ["bash", "perl", "python3", "sh"];

/// Returns the path that was passed to `--system`.
pub(super) fn system_file() -> Option<&'static Path> {
    let option = system_options()
        .iter()
        .find(|(name, _)| *name == "--system");
    option.map(|(_, path)| path.as_path())
}

/// Returns the options that select the system file, quoted for a shell.
pub(super) fn system_arguments() -> Vec<String> {
    let quote = |(name, path): &(&str, PathBuf)| {
        format!("{name} {}", CommandLine::quote(without_leading_dash(path)))
    };
    system_options().iter().map(quote).collect()
}

/// Returns `path` without `.` and `..`, or `None` unless it is relative and stays below the current
/// directory.
pub(super) fn within_project(path: &Path) -> Option<PathBuf> {
    let mut plain = PathBuf::new();
    for component in path.components() {
        match component {
            Component::CurDir => {}
            Component::Normal(name) => plain.push(name),
            Component::ParentDir if plain.pop() => {}
            _ => return None,
        }
    }
    Some(plain)
}

/// Returns the template values of the steps that precede a sweep of a system file.
pub(super) fn steps(
    options: &JobOptions,
    extras: &JobExtras,
    host: Host,
    on_warning: OnWarning<'_>,
) -> Result<Values, NightError> {
    let mut packages = String::new();
    let mut search_path = String::new();
    let mut install = Vec::new();
    match host {
        Host::Local => search_path = local_path(extras, on_warning).join("\n"),
        Host::Remote => {
            let mut extras = extras.clone();
            // GitHub's runners have Docker. The user's own commands may already provide the images.
            if options.scheduler == Scheduler::Github
                && !extras.has_commands()
                && options.image.is_none()
            {
                for (image, command) in std::mem::take(&mut extras.image_commands) {
                    extras.images.retain(|other| *other != image);
                    install.push(command);
                }
            }
            check_provided(options, &extras, on_warning)?;
            packages = install_packages(&extras.packages, options.scheduler == Scheduler::Github);
        }
        Host::Image => {}
    }
    if host != Host::Image && !extras.system_commands.is_empty() {
        let dir = Path::new(".").join(system_file().and_then(Path::parent).unwrap_or("".as_ref()));
        install.push(format!("(\ncd {}", CommandLine::quote(dir)));
        install.extend(extras.system_commands.iter().cloned());
        install.push(")".to_string());
    }
    install.extend(extras.commands.iter().cloned());
    let install = install.join("\n");
    let is_unsafe = |c: char| (c.is_control() || c.is_whitespace()) && !" \n\t".contains(c);
    // GitHub and Kubernetes expand these before the shell sees the script.
    if install.contains("${{") || install.contains("$$") || install.contains(is_unsafe) {
        return Err(NightError::CommandNotEmbeddable);
    }
    Ok(vec![
        ("SYSTEM", system_arguments().join(" ")),
        (
            "RESUME_SYSTEM",
            system_arguments()
                .iter()
                .flat_map(|option| [" ", option])
                .collect(),
        ),
        (
            "PREPARE",
            flag(system_file().is_some() || !install.is_empty()),
        ),
        ("SERVICE_PATH", search_path),
        ("PACKAGES", packages),
        ("INSTALL", install.trim().to_string()),
    ])
}

fn install_packages(packages: &[String], needs_sudo: bool) -> String {
    if packages.is_empty() {
        return String::new();
    }
    let sudo = if needs_sudo { "sudo " } else { "" };
    let names: Vec<String> = packages.iter().map(CommandLine::quote).collect();
    format!(
        "{sudo}apt-get update\n\
         {sudo}env DEBIAN_FRONTEND=noninteractive apt-get install --yes --no-install-recommends -- {}",
        names.join(" ")
    )
}

/// Returns the commands that let a job with a minimal `PATH` find the programs where they are now.
fn local_path(extras: &JobExtras, on_warning: OnWarning<'_>) -> Vec<String> {
    let mut found = Vec::new();
    for program in &extras.programs {
        match find_on_path(program) {
            Some(file) => found.extend(file.parent().map(Path::to_path_buf)),
            None if extras.has_commands() => {}
            None => on_warning(NightWarning::ServiceNotInstalled(program.clone())),
        }
    }
    let engines = ["docker", "podman"]
        .into_iter()
        .filter(|_| !extras.images.is_empty());
    found.extend(engines.filter_map(|name| Some(find_on_path(name)?.parent()?.to_path_buf())));
    // The directories keep their order, because several may have a program of the same name.
    let search_path: Vec<PathBuf> =
        std::env::split_paths(&std::env::var_os("PATH").unwrap_or_default()).collect();
    found.sort_by_key(|dir| search_path.iter().position(|other| other == dir));
    found.dedup();
    let commands = found.iter().rev().map(|dir| prepend_to_path(dir));
    commands.chain(local_images(extras)).collect()
}

/// Returns the command that lets a job find the archives of images where they are now.
fn local_images(extras: &JobExtras) -> Option<String> {
    let list = std::env::var_os("SQUALL_IMAGES").filter(|_| !extras.images.is_empty())?;
    Some(format!("export SQUALL_IMAGES={}", CommandLine::quote(list)))
}

/// Reports the programs and files that a new machine would lack.
fn check_provided(
    options: &JobOptions,
    extras: &JobExtras,
    on_warning: OnWarning<'_>,
) -> Result<(), NightError> {
    if extras.has_commands() || options.image.is_some() {
        return Ok(());
    }
    let has_packages = !extras.packages.is_empty();
    let is_missing = |path: &&PathBuf| match within_project(path) {
        Some(path) => !path.exists() || is_left_out_of_git(&path),
        None => !(has_packages && path.starts_with("/usr")),
    };
    let files = extras
        .files
        .iter()
        .chain(&extras.known_failures)
        .filter(is_missing);
    let programs = extras.programs.iter();
    let programs = programs.filter(|name| !has_packages && !PREINSTALLED.contains(&name.as_str()));
    for name in programs
        .chain(&extras.images)
        .cloned()
        .chain(files.map(|path| path.display().to_string()))
    {
        // Other schedulers may run the job on machines that have been prepared for it.
        if options.scheduler == Scheduler::Kubernetes {
            return Err(NightError::ServiceNotInstalled(name));
        }
        on_warning(NightWarning::ServiceNotInstalled(name));
    }
    Ok(())
}

/// Returns whether a clone would lack `path` even after the user commits the sources: git ignores
/// it, or it is a compiled program or an image that git does not track.
fn is_left_out_of_git(path: &Path) -> bool {
    let git_succeeds = |args: &[&str]| {
        let output = Command::new("git").args(args).arg(path).output();
        output.is_ok_and(|output| output.status.success())
    };
    git_succeeds(&["check-ignore", "--"])
        || ((is_compiled(path) || is_image(path))
            && !git_succeeds(&["ls-files", "--error-unmatch", "--"]))
}

fn is_image(path: &Path) -> bool {
    let name = path.to_string_lossy();
    let extensions = [".tar", ".tar.gz", ".tar.zst", ".tgz"];
    extensions.iter().any(|extension| name.ends_with(extension)) || path.join("oci-layout").exists()
}

/// Returns whether `path` is an executable or a library, a Java class or archive, or a .NET
/// assembly.
fn is_compiled(path: &Path) -> bool {
    let mut magic = [0; 4];
    let is_read = File::open(path).is_ok_and(|mut file| file.read_exact(&mut magic).is_ok());
    let kinds = [b"\x7fELF", b"\xca\xfe\xba\xbe", b"PK\x03\x04", b"MZ\x90\0"];
    is_read && kinds.contains(&&magic)
}
