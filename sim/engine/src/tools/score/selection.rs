//! Chooses the scenarios and the bugs to score.

use super::{OnEvent, ScoreError, ScoreEvent, ScoreOptions, bug_param::BugParam};
use crate::{
    Error, Systems, input,
    inputs::Environment,
    scenario::{self, LoadedScenario, find_files},
    search::sweep::{schedule::ScenarioEntry, selection::load_entries},
};
use squall_report::CommandLine;
use squall_run::{Pack, RunError};
use squall_scenario::Expect;
use std::path::{Path, PathBuf};

/// The scenarios that a trial runs in turn. There is at least one, and all test the same system.
pub(super) struct ScenarioSet {
    pub(super) system: String,
    pub(super) entries: Vec<ScenarioEntry>,
    /// The text of each scenario, in the order of `entries`.
    pub(super) sources: Vec<String>,
    pub(super) environment: Environment,
    /// The parameter that selects bugs, if the nodes are binaries.
    pub(super) param: Option<BugParam>,
}

impl ScenarioSet {
    /// Loads the scenarios in `paths`, or the general scenarios if `paths` is empty.
    pub(super) fn load(
        paths: &[PathBuf],
        options: &ScoreOptions,
        systems: &Systems,
        on_event: OnEvent<'_>,
    ) -> Result<ScenarioSet, Error> {
        let param = BugParam::find(options.bug_param.as_deref(), systems)?;
        let (searched, scenarios) = if paths.is_empty() {
            let nightly =
                Some(crate::project::path("scenarios/nightly")).filter(|dir| dir.is_dir());
            let dir = nightly.unwrap_or_else(|| crate::project::path("scenarios"));
            (
                dir.display().to_string(),
                general(&dir, param.as_ref(), systems)?,
            )
        } else {
            let quoted: Vec<_> = paths.iter().map(CommandLine::quote).collect();
            let paths = input::persist_streams(paths, &options.reports)?;
            let files = find_files(&paths)?;
            (
                quoted.join(", "),
                suitable(files, &paths, param.as_ref(), systems, on_event)?,
            )
        };
        let Some(first) = scenarios.first() else {
            return Err(ScoreError::NoScenarios { searched }.into());
        };
        let system = first.loaded.scenario.system.clone();
        for other in &scenarios {
            require_same_system(&system, &other.loaded.scenario.system)?;
        }
        let files = scenarios.iter().map(|file| file.path.as_path());
        let loaded = load_entries(files, &[], systems)?;
        Ok(ScenarioSet {
            system,
            entries: loaded.scenarios,
            sources: scenarios
                .into_iter()
                .map(|file| file.loaded.source)
                .collect(),
            environment: loaded.environment,
            param,
        })
    }
}

struct ScenarioFile {
    path: PathBuf,
    loaded: LoadedScenario,
}

/// Returns the suitable scenarios directly in `dir`. If any has a swarm, returns only those.
fn general(
    dir: &Path,
    param: Option<&BugParam>,
    systems: &Systems,
) -> Result<Vec<ScenarioFile>, Error> {
    if !dir.is_dir() {
        return Ok(Vec::new());
    }
    let mut files = find_files(&[dir.to_path_buf()])?;
    files.retain(|file| file.parent() == Some(dir));
    let mut scenarios = suitable(files, &[], param, systems, &|_| {})?;
    if scenarios
        .iter()
        .any(|file| file.loaded.scenario.swarm.is_some())
    {
        scenarios.retain(|file| file.loaded.scenario.swarm.is_some());
    }
    Ok(scenarios)
}

/// Loads the files that can be scored. Any other file is an error if it is in `named`, and is
/// skipped otherwise.
fn suitable(
    files: Vec<PathBuf>,
    named: &[PathBuf],
    param: Option<&BugParam>,
    systems: &Systems,
    on_event: OnEvent<'_>,
) -> Result<Vec<ScenarioFile>, Error> {
    let mut scenarios = Vec::new();
    for path in files {
        let reason = match scenario::load_unmeasured(&path, &[], systems) {
            Err(Error::WrongSystemFile { .. }) if param.is_some() => "tests another system",
            Err(Error::WrongSystemFile { .. }) => "needs a system file",
            Err(error) => return Err(error),
            Ok(loaded) if loaded.is_plan() => "is a plan",
            Ok(loaded) if loaded.scenario.expect != Expect::Valid => "expects a violation",
            Ok(loaded)
                if param.is_none()
                    && planted_bugs(&*systems.get(&loaded.scenario.system)?).is_empty() =>
            {
                "tests a system without planted bugs"
            }
            Ok(loaded)
                if param.is_some_and(|param| param.is_set_in(&loaded.scenario))
                    || enables_bug(&loaded, systems)? =>
            {
                "already enables a planted bug"
            }
            Ok(loaded) => {
                scenarios.push(ScenarioFile { path, loaded });
                continue;
            }
        };
        if named.contains(&path) {
            let reason = reason.to_string();
            return Err(ScoreError::Unsuitable { path, reason }.into());
        }
        on_event(ScoreEvent::Skipped {
            path: &path,
            reason,
        });
    }
    Ok(scenarios)
}

fn enables_bug(loaded: &LoadedScenario, systems: &Systems) -> Result<bool, Error> {
    let planted = planted_bugs(&*systems.get(&loaded.scenario.system)?);
    Ok(loaded.scenario.bugs.iter().any(|bug| planted.contains(bug)))
}

/// Returns the names of the system's bugs, without those that only select a setting.
fn planted_bugs(pack: &dyn Pack) -> Vec<String> {
    let settings = &pack.catalog().bug_settings;
    let names = pack.catalog().bugs.iter().map(|bug| bug.name);
    names
        .filter(|name| !settings.contains(name))
        .map(str::to_string)
        .collect()
}

fn require_same_system(first: &str, second: &str) -> Result<(), ScoreError> {
    if first == second {
        return Ok(());
    }
    Err(ScoreError::SeveralSystems {
        first: first.to_string(),
        second: second.to_string(),
    })
}

/// Returns the `requested` bugs without duplicates, or all planted bugs if none is requested.
pub(super) fn bugs(
    sets: &[ScenarioSet],
    requested: &[String],
    systems: &Systems,
) -> Result<Vec<String>, Error> {
    for set in sets {
        require_same_system(&sets[0].system, &set.system)?;
    }
    if let Some(param) = &sets[0].param {
        return param.select(requested);
    }
    let pack = systems.get(&sets[0].system)?;
    if requested.is_empty() {
        return Ok(planted_bugs(&*pack));
    }
    let known: Vec<&str> = pack.catalog().bugs.iter().map(|bug| bug.name).collect();
    let mut bugs = Vec::new();
    for name in requested {
        if !known.contains(&name.as_str()) {
            let name = name.clone();
            return Err(Error::Run(RunError::NoSuchBug { name, known }));
        }
        if !bugs.contains(name) {
            bugs.push(name.clone());
        }
    }
    Ok(bugs)
}
