//! Decides how the pods of a Kubernetes job receive the project's files.

use super::{
    setup::{Setup, embeddable, warn_if_local},
    template::Values,
};
use squall_engine::{Error, scenario::find_files};
use squall_report::CommandLine;
use std::{
    path::{Component, Path, PathBuf},
    process::Command,
};

/// `kubectl apply` stores the whole object in an annotation, which is limited to 256 KiB.
const CONFIG_MAP_MAX: usize = 200 << 10;

/// Returns the template values that describe a repository to clone, or else the scenarios for a ConfigMap.
///
/// All are empty if `in_image` is true.
pub(super) fn sources(
    setup: &Setup,
    repository: Option<&str>,
    in_image: bool,
    scenarios: &[PathBuf],
) -> Result<Values, Error> {
    let (mut clone, mut data, mut items) = (String::new(), Vec::new(), Vec::new());
    if repository.is_some() || setup.needs_sources {
        let url = repository.map_or_else(default_repository, |url| Ok(url.to_string()))?;
        warn_if_local(&url, "--repository");
        clone = CommandLine::quote(url);
    } else if !in_image {
        let regressions = Some(PathBuf::from("scenarios/regressions")).filter(|dir| dir.is_dir());
        let paths: Vec<PathBuf> = regressions
            .into_iter()
            .chain(scenarios.iter().cloned())
            .collect();
        let json = |text: &str| serde_json::Value::from(text).to_string();
        for (i, file) in find_files(&paths)?.iter().enumerate() {
            let path: PathBuf = file
                .components()
                .filter(|part| *part != Component::CurDir)
                .collect();
            if !path
                .components()
                .all(|part| matches!(part, Component::Normal(_)))
            {
                return Err(Error::Usage(format!(
                    "{}: a ConfigMap needs a path below this directory; copy the file here",
                    file.display()
                )));
            }
            data.push(format!(
                "file-{i}: {}",
                json(&squall_engine::input::read(file)?)
            ));
            items.push(format!(
                "- {{ key: file-{i}, path: {} }}",
                json(&format!("project/{}", path.display()))
            ));
        }
        if data.is_empty() {
            return Err(Error::Usage(
                "there are no scenarios to copy into the job".into(),
            ));
        }
        if data.iter().map(String::len).sum::<usize>() > CONFIG_MAP_MAX {
            return Err(Error::Usage("the scenarios exceed the 200 KiB of a ConfigMap: pass --repository URL or --image NAME".into()));
        }
    }
    let copy = if clone.is_empty() && data.is_empty() {
        ""
    } else {
        "yes"
    };
    Ok(vec![
        ("COPY", copy.to_string()),
        ("CLONE", clone),
        ("FILES", data.join("\n")),
        ("ITEMS", items.join("\n")),
    ])
}

/// Returns the remote `origin` of the current directory, or else the directory itself.
fn default_repository() -> Result<String, Error> {
    let output = Command::new("git")
        .args(["config", "--get", "remote.origin.url"])
        .output()
        .ok()
        .filter(|output| output.status.success());
    let here = std::env::current_dir().map_err(Error::io(Path::new(".")))?;
    let remote = output.and_then(|output| {
        squall_build::portable_url(String::from_utf8_lossy(&output.stdout).trim())
    });
    let url = remote
        .or_else(|| squall_build::portable_url(&here.display().to_string()))
        .and_then(|url| embeddable(&url).ok());
    url.ok_or_else(|| {
        Error::Usage("cannot find this project's repository: pass --repository URL".into())
    })
}
