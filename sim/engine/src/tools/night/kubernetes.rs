//! Decides how the pods of a Kubernetes job receive the project's files.

use super::{
    error::NightError,
    options::{JobExtras, JobOptions, JobValue},
    service::{system_file, within_project},
    setup::{Setup, warn_if_local},
    template::{Values, flag},
    warning::{NightWarning, OnWarning},
};
use crate::{
    Error, Systems, guard::known::DEFAULT_FILE, input, search::sweep::selection::files_to_run,
};
use squall_build::portable_url;
use squall_report::CommandLine;
use std::{
    collections::BTreeMap,
    fs,
    os::unix::fs::MetadataExt as _,
    path::{Path, PathBuf},
    process::Command,
};
use walkdir::WalkDir;

/// The maximum size of the scenarios in a ConfigMap, in bytes. `kubectl apply` stores the whole
/// object in an annotation, which is limited to 256 KiB.
const MAX_CONFIG_MAP_BYTES: usize = 200 << 10;

/// Returns the template values that give the pods the project's files: a repository to clone or, if
/// no clone is needed, a ConfigMap with copies. All values are empty if the job's image
/// already contains the files.
pub(super) fn sources(
    options: &JobOptions,
    extras: &JobExtras,
    setup: &Setup,
    scenarios: &[PathBuf],
    systems: &Systems,
    on_warning: OnWarning<'_>,
) -> Result<Values, Error> {
    let mut clone = String::new();
    let mut data = Vec::new();
    let mut items = Vec::new();
    if options.repository.is_some() || setup.needs_sources {
        let url = options
            .repository
            .clone()
            .map_or_else(default_repository, Ok)?;
        warn_if_local(&url, "--repository", on_warning);
        clone = CommandLine::quote(&*url);
    } else if options.image.is_none() {
        let mut files = sweep_files(scenarios, extras, systems)?;
        add_service_files(&mut files, extras, on_warning)?;
        reject_secrets(&files, extras)?;
        ConfigMap { data, items } = config_map(&files)?;
    }
    Ok(vec![
        ("COPY", flag(!clone.is_empty() || !data.is_empty())),
        ("CLONE", clone),
        ("FILES", data.join("\n")),
        ("ITEMS", items.join("\n")),
    ])
}

/// The contents of the files in a ConfigMap, by their paths in the project.
type Files = BTreeMap<PathBuf, String>;

/// Reads the scenarios and regressions of the system, and the lists of known failures.
fn sweep_files(
    scenarios: &[PathBuf],
    extras: &JobExtras,
    systems: &Systems,
) -> Result<Files, Error> {
    let mut paths = files_to_run(scenarios, true, systems, &|_| {})?;
    if paths.is_empty() {
        return Err(NightError::NoScenarios.into());
    }
    paths.extend(Some(PathBuf::from(DEFAULT_FILE)).filter(|path| path.exists()));
    paths.extend_from_slice(&extras.known_failures);
    paths.extend(system_file().map(Path::to_path_buf));
    let read = |path: PathBuf| match within_project(&path) {
        Some(_) if squall_input::is_gzip(&path) => Err(Error::invalid_file(
            &path,
            "the job's ConfigMap holds only text. Decompress the file with `gunzip`, or pass \
             --repository URL or --image NAME",
        )),
        Some(name) => Ok((name, input::read(&path)?)),
        None => Err(NightError::ScenarioOutsideProject(path).into()),
    };
    paths.into_iter().map(read).collect()
}

/// Adds the files that the system file or an install command refers to.
fn add_service_files(
    files: &mut Files,
    extras: &JobExtras,
    on_warning: OnWarning<'_>,
) -> Result<(), NightError> {
    for path in extras.files.iter().filter(|path| path.is_relative()) {
        if within_project(path).is_some_and(|name| files.contains_key(&name)) {
            continue;
        }
        match read_text_below(path) {
            Some(found) => files.extend(found),
            None if extras.has_commands() => on_warning(NightWarning::FileNotCarried(path.clone())),
            None => return Err(NightError::FileNotCarried(path.clone())),
        }
    }
    let project = Path::new("");
    let system_dir = system_file().and_then(Path::parent).unwrap_or(project);
    for (dir, commands) in [
        (system_dir, &extras.system_commands),
        (project, &extras.commands),
    ] {
        let words = commands.iter().flat_map(|line| line.split_whitespace());
        let named = words
            .map(|word| dir.join(word))
            .filter(|path| path.is_file());
        files.extend(named.filter_map(|path| read_text_below(&path)).flatten());
    }
    Ok(())
}

fn reject_secrets(files: &Files, extras: &JobExtras) -> Result<(), Error> {
    let is_secret = |(path, text): &(&PathBuf, &String)| {
        squall_input::secrets::is_dotenv(path)
            || extras.secrets.are_in(text.as_bytes())
            || (path.canonicalize()).is_ok_and(|real| extras.secret_files.contains(&real))
    };
    match files.iter().find(is_secret).map(|it| it.0) {
        Some(path) => Err(Error::Usage(format!(
            "the job's ConfigMap must not hold {}, which may have secrets. Pass --repository URL \
             or --image NAME",
            path.display()
        ))),
        None => Ok(()),
    }
}

/// Reads the files at or below `path`. Returns `None` if a ConfigMap cannot hold them.
fn read_text_below(path: &Path) -> Option<Files> {
    let mut files = Files::new();
    let mut space = MAX_CONFIG_MAP_BYTES as u64;
    let walk = WalkDir::new(path).follow_links(true).into_iter();
    for entry in walk.filter_entry(|entry| entry.file_name() != "__pycache__") {
        let entry = entry.ok()?;
        if entry.file_type().is_file() {
            space = space.checked_sub(entry.metadata().ok()?.len())?;
            files.insert(
                within_project(entry.path())?,
                fs::read_to_string(entry.path()).ok()?,
            );
        }
    }
    (!files.is_empty()).then_some(files)
}

/// The YAML lines of a ConfigMap's `data` and of its volume's `items`.
struct ConfigMap {
    data: Vec<String>,
    items: Vec<String>,
}

/// Returns the ConfigMap that holds `files`.
fn config_map(files: &Files) -> Result<ConfigMap, Error> {
    let quote = |text: &str| serde_json::Value::from(text).to_string();
    let mut data = Vec::new();
    let mut items = Vec::new();
    for (i, (path, text)) in files.iter().enumerate() {
        data.push(format!("file-{i}: {}", quote(text)));
        let mounted = quote(&Path::new("project").join(path).to_string_lossy());
        let is_executable = path.metadata().is_ok_and(|meta| meta.mode() & 0o100 != 0);
        let mode = if is_executable { 0o755 } else { 0o644 };
        items.push(format!(
            "- {{ key: file-{i}, path: {mounted}, mode: {mode} }}"
        ));
    }
    if data.iter().map(String::len).sum::<usize>() > MAX_CONFIG_MAP_BYTES {
        return Err(NightError::ConfigMapTooLarge.into());
    }
    Ok(ConfigMap { data, items })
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
