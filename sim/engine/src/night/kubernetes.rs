//! Decides how the pods of a Kubernetes job receive the project's files.

use super::{
    error::NightError,
    options::{JobOptions, JobValue},
    setup::{Setup, warn_if_local},
    template::{Values, flag},
    warning::OnWarning,
};
use crate::{Error, input, scenario::find_files, sweep::selection::regressions_dir};
use squall_build::portable_url;
use squall_report::CommandLine;
use std::{
    path::{Component, Path, PathBuf},
    process::Command,
};

/// The maximum size of the scenarios in a ConfigMap, in bytes. `kubectl apply` stores the whole
/// object in an annotation, which is limited to 256 KiB.
const MAX_CONFIG_MAP_BYTES: usize = 200 << 10;

/// Returns the template values that give the pods the project's files: a repository to clone or, if
/// no clone is needed, a ConfigMap of the scenarios. All values are empty if the job's image
/// already contains the files.
pub(super) fn sources(
    options: &JobOptions,
    setup: &Setup,
    scenarios: &[PathBuf],
    on_warning: OnWarning<'_>,
) -> Result<Values, Error> {
    let (mut clone, mut data, mut items) = (String::new(), Vec::new(), Vec::new());
    if options.repository.is_some() || setup.needs_sources {
        let url = options
            .repository
            .clone()
            .map_or_else(default_repository, Ok)?;
        warn_if_local(&url, "--repository", on_warning);
        clone = CommandLine::quote(&*url);
    } else if options.image.is_none() {
        (data, items) = config_map(scenarios)?;
    }
    Ok(vec![
        ("COPY", flag(!clone.is_empty() || !data.is_empty())),
        ("CLONE", clone),
        ("FILES", data.join("\n")),
        ("ITEMS", items.join("\n")),
    ])
}

/// Returns the YAML lines of a ConfigMap's `data` and of its volume's `items`, for the scenarios
/// and regressions.
fn config_map(scenarios: &[PathBuf]) -> Result<(Vec<String>, Vec<String>), Error> {
    let mut paths = Vec::from_iter(regressions_dir());
    paths.extend_from_slice(scenarios);
    let quote = |text: &str| serde_json::Value::from(text).to_string();
    let (mut data, mut items) = (Vec::new(), Vec::new());
    for (i, file) in find_files(&paths)?.into_iter().enumerate() {
        let mut mounted = PathBuf::from("project");
        for component in file.components() {
            match component {
                Component::CurDir => {}
                Component::Normal(name) => mounted.push(name),
                _ => return Err(NightError::ScenarioOutsideProject(file).into()),
            }
        }
        data.push(format!("file-{i}: {}", quote(&input::read(&file)?)));
        let mounted = quote(&mounted.to_string_lossy());
        items.push(format!("- {{ key: file-{i}, path: {mounted} }}"));
    }
    if data.is_empty() {
        return Err(NightError::NoScenarios.into());
    }
    if data.iter().map(String::len).sum::<usize>() > MAX_CONFIG_MAP_BYTES {
        return Err(NightError::ConfigMapTooLarge.into());
    }
    Ok((data, items))
}

/// Returns the git remote `origin` of the current directory, or else the directory itself.
fn default_repository() -> Result<JobValue, Error> {
    let output = Command::new("git")
        .args(["config", "--get", "remote.origin.url"])
        .output()
        .ok()
        .filter(|output| output.status.success());
    let current_dir = std::env::current_dir().map_err(Error::io(Path::new(".")))?;
    output
        .and_then(|output| portable_url(String::from_utf8_lossy(&output.stdout).trim()))
        .or_else(|| portable_url(&current_dir.display().to_string()))
        .and_then(|url| url.parse().ok())
        .ok_or(NightError::UnknownRepository.into())
}
