//! Chooses the scenarios that a job sweeps.

use super::{
    error::NightError,
    options::{JobOptions, JobValue},
    service::{system_file, within_project},
    warning::{NightWarning, OnWarning},
};
use crate::{
    Error, Systems,
    guard::known,
    scenario::{find_files, load_unmeasured},
    search::sweep::{launcher::without_leading_dash, selection::regressions_dir},
};
use std::path::{Path, PathBuf};

/// Returns the paths to pass to `sweep`. With a system file, a directory that has scenarios which
/// the system cannot run is replaced by its other files.
pub(super) fn choose(
    options: &JobOptions,
    systems: &Systems,
    on_warning: OnWarning<'_>,
) -> Result<Vec<PathBuf>, Error> {
    let named = options.scenarios.iter().map(|path| Path::new(&**path));
    let mut paths: Vec<PathBuf> = named.map(without_leading_dash).collect();
    if paths.is_empty() {
        paths.push(default_dir(systems));
    }
    if system_file().is_none() {
        return Ok(paths);
    }
    let mut chosen = Vec::new();
    for path in paths {
        let fit = Fit::of(&path, systems)?;
        if fit.rejected.is_empty() {
            chosen.push(path);
            continue;
        }
        fit.rejected.into_iter().for_each(on_warning);
        if fit.runnable.is_empty() {
            return Err(NightError::NoScenarioFits(path).into());
        }
        on_warning(NightWarning::ScenariosListed(path));
        for file in fit.runnable {
            file.to_string_lossy().parse::<JobValue>()?;
            chosen.push(file);
        }
    }
    Ok(chosen)
}

fn default_dir(systems: &Systems) -> PathBuf {
    let nightly = Some("scenarios/nightly").filter(|dir| Path::new(dir).is_dir());
    let general = PathBuf::from(nightly.unwrap_or("scenarios"));
    let Some(file) = system_file() else {
        return general;
    };
    let fit = |dir: &Path| Fit::of(dir, systems).unwrap_or_default();
    let beside = Some(file.with_file_name("scenarios"));
    let candidates = [
        beside.filter(|dir| within_project(dir) != Some("scenarios".into())),
        Some(general.clone()).filter(|dir| fit(dir).rejected.is_empty()),
        Some("scenarios/binaries".into()),
        Some(general),
    ];
    let mut candidates = candidates.into_iter().flatten();
    let found = candidates.find(|dir| !fit(dir).runnable.is_empty());
    found.unwrap_or_else(|| "scenarios".into())
}

/// The scenarios of a directory, divided by whether a system can run them.
#[derive(Default)]
struct Fit {
    runnable: Vec<PathBuf>,
    rejected: Vec<NightWarning>,
}

impl Fit {
    /// Loads the files below `dir`, except those that a sweep adds or skips by itself.
    fn of(dir: &Path, systems: &Systems) -> Result<Fit, Error> {
        let mut fit = Fit::default();
        let dirs = Vec::from_iter(dir.is_dir().then(|| dir.to_path_buf()));
        for path in find_files(&dirs)? {
            let relative = within_project(&path).unwrap_or_default();
            if known::is_list(&path)
                || regressions_dir().is_some_and(|dir| relative.starts_with(dir))
            {
                continue;
            }
            match load_unmeasured(&path, &[], systems) {
                Ok(_) => fit.runnable.push(path),
                Err(Error::WrongSystemFile { .. }) => {}
                Err(Error::Scenario(errors)) => {
                    let first = &errors.all[0];
                    let line = first.position().0;
                    let reason = first.message.clone();
                    fit.rejected
                        .push(NightWarning::ScenarioLeftOut { path, line, reason });
                }
                Err(error) => return Err(error),
            }
        }
        Ok(fit)
    }
}
