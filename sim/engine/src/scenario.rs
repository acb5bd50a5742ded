//! Finds and loads scenario files, and turns scenarios into plans.

mod files;
mod loaded;
mod reported_roles;

pub use crate::{input::is_system_file, search::probes};
pub use files::find_files;
pub(crate) use files::has_yaml_name;
pub use loaded::LoadedScenario;

use crate::{Error, Systems, input};
use squall_collections::DynSort;
use squall_report::SelectedScenario;
use squall_run::RunError;
use squall_scenario::{Plan, Scenario};
use std::path::Path;

impl LoadedScenario {
    /// Returns the plan for `seed`: the scenario with all of its random choices resolved.
    pub fn plan(&self, seed: u64) -> Plan {
        squall_scenario::plan(&self.scenario, seed)
    }

    /// Returns true if the file is already a plan, so that a seed changes nothing.
    pub fn is_plan(&self) -> bool {
        is_plan(&self.scenario)
    }

    /// Returns the plans of the probes that broke the service. Their `about` describes the failure.
    pub fn failed_probes(&self, systems: &Systems) -> Result<Vec<LoadedScenario>, Error> {
        let measurements = self.scenario.measurements().unwrap_or_default();
        let all = measurements.failed_probes();
        all.map(|failure| parse_unmeasured(&failure.seed, &failure.plan, systems))
            .collect()
    }

    pub(crate) fn measured(mut self, systems: &Systems) -> Result<LoadedScenario, Error> {
        probes::measure(&mut self, systems, crate::interrupt::flag_if_installed())?;
        Ok(self)
    }

    /// Enables a planted bug. Fails if the scenario's system has no bug with this name.
    pub fn enable_bug(&mut self, name: &str) -> Result<(), Error> {
        let known: Vec<&str> = self.scenario.service.bugs.iter().map(|b| b.name).collect();
        if !known.contains(&name) {
            let name = name.to_string();
            return Err(Error::Run(RunError::NoSuchBug { name, known }));
        }
        if !self.scenario.bugs.iter().any(|enabled| enabled == name) {
            self.scenario.bugs.push(name.to_string());
        }
        Ok(())
    }
}

/// Parses a scenario or plan from YAML text. `name` identifies the text in error messages.
/// If the scenario has `calibration: auto` or `crash_points`, this also runs their probes.
///
/// Fails with [`Error::WrongSystemFile`] if the text needs a system file that `systems` was not
/// built from, or if `systems` was built from a system file that the text cannot run on.
pub fn parse(name: &str, source: &str, systems: &Systems) -> Result<LoadedScenario, Error> {
    parse_unmeasured(name, source, systems)?.measured(systems)
}

/// Like [`parse`], but runs no probe. The plans of a scenario that needs probes differ without them.
pub fn parse_unmeasured(
    name: &str,
    source: &str,
    systems: &Systems,
) -> Result<LoadedScenario, Error> {
    let binary = systems.binary_system();
    let given = binary.as_ref().map(|binary| binary.name.as_str());
    let mismatch = |reason: String| {
        let name = name.to_string();
        Err(Error::WrongSystemFile { name, reason })
    };
    // This comes first, because a plan for another system may not even parse.
    if let Some(reason) = plan_mismatch(source, given) {
        return mismatch(reason);
    }
    // The roles and events that such a scenario names are unknown without its system file.
    if let Some(system) = without_nodes(source, systems).filter(|_| given.is_none()) {
        return mismatch(format!(
            "tests the system `{system}`, which has no nodes of its own: pass your service's \
             system file with `--system FILE`"
        ));
    }
    let LoadedScenario { scenario, source } = without_secrets(name, source, systems)?;
    if let Some(given) = given.filter(|_| scenario.system_file().is_none()) {
        return mismatch(format!(
            "tests the system `{}`, which the system file `{given}` does not replace: run it \
             without `--system`",
            scenario.system
        ));
    }
    if given.is_none() && scenario.upgrades() {
        return mismatch(
            "upgrades nodes to another binary: pass `--system FILE` with a system file that has \
             an `upgrade` section"
                .to_string(),
        );
    }
    Ok(LoadedScenario { scenario, source })
}

/// Parses `source`, and puts variables in place of its secrets before anything can store or print them.
fn without_secrets(name: &str, source: &str, systems: &Systems) -> Result<LoadedScenario, Error> {
    let mut all = systems.all().iter().map(|pack| pack.secrets());
    let secrets = all.find(|secrets| !secrets.is_empty()).unwrap_or_default();
    // The positions in errors must be those of the user's text.
    let scenario = systems.parse(name, source).map_err(|error| match error {
        Error::Scenario(diagnostics) => diagnostics.hiding(&secrets).into(),
        other => other,
    })?;
    Ok(
        match squall_scenario::secrets::concealed(source, &secrets) {
            Some(source) => LoadedScenario {
                scenario: systems.parse(name, &source)?,
                source,
            },
            None => LoadedScenario {
                scenario,
                source: source.to_string(),
            },
        },
    )
}

/// Reads a scenario or plan from a file, and enables the planted `bugs` in it.
///
/// The path `-` means standard input. Like [`parse`], this runs the scenario's probes.
pub fn load(path: &Path, bugs: &[String], systems: &Systems) -> Result<LoadedScenario, Error> {
    load_unmeasured(path, bugs, systems)?.measured(systems)
}

/// Like [`load`], but runs no probe. The plans of a scenario that needs probes differ without them.
pub fn load_unmeasured(
    path: &Path,
    bugs: &[String],
    systems: &Systems,
) -> Result<LoadedScenario, Error> {
    let name = path.display().to_string();
    let mut loaded = parse_unmeasured(&name, &input::read(path)?, systems)?;
    // The parser reports the differences.
    if let Some(source) = reported_roles::with_changed_roles(path, &loaded) {
        systems.parse(&name, &source)?;
    }
    bugs.iter().try_for_each(|bug| loaded.enable_bug(bug))?;
    Ok(loaded)
}

/// Reads the text of a file as [`load`] does, without parsing it.
pub fn read_source(path: &Path) -> Result<String, Error> {
    input::read(path)
}

/// Reads a plan from a file. Fails with [`Error::NotAPlan`] if the file is a scenario.
pub fn load_plan(path: &Path, systems: &Systems) -> Result<Plan, Error> {
    Plan::try_from(load_unmeasured(path, &[], systems)?.scenario).map_err(|reason| {
        Error::NotAPlan {
            path: path.to_path_buf(),
            reason: reason.to_string(),
        }
    })
}

/// Returns `plan` without its `regression` section, which would not apply to edited copies.
pub(crate) fn without_regression(plan: Plan) -> Plan {
    let mut scenario = plan.into_written();
    scenario.regression = None;
    Plan::try_from(scenario).expect("a plan does not need a `regression` section")
}

/// Returns the `name` of the system file that the plan in `source` records, or `None` if it records
/// none or is not valid YAML.
pub(crate) fn recorded_system_file(source: &str) -> Option<String> {
    // This substring check avoids parsing most files twice.
    let key = Some("system_file").filter(|key| source.contains(key))?;
    squall_scenario::top_level_text(source, key)
}

/// Returns the [`Error::WrongSystemFile`] with which loading the file at `path` fails, if it does.
pub(crate) fn system_mismatch(path: &Path, systems: &Systems) -> Option<Error> {
    let source = input::read(path).ok()?;
    // These substring checks avoid parsing most files twice.
    let may_differ = systems.binary_system().is_some()
        || ["system_file", "upgrade"]
            .iter()
            .any(|key| source.contains(key))
        || without_nodes(&source, systems).is_some();
    let error = may_differ
        .then(|| parse_unmeasured(&path.display().to_string(), &source, systems).err())??;
    matches!(error, Error::WrongSystemFile { .. }).then_some(error)
}

/// Returns the system that `source` names, if that system needs a system file.
pub(crate) fn without_nodes(source: &str, systems: &Systems) -> Option<&'static str> {
    let packs = systems
        .all()
        .iter()
        .filter(|pack| pack.catalog().needs_system_file);
    // The substring check avoids parsing most files twice.
    packs.map(|pack| pack.name()).find(|name| {
        source.contains(name)
            && squall_scenario::top_level_text(source, "system").as_deref() == Some(name)
    })
}

/// Returns the reason why `source` cannot run, if it is a plan that was not made for the system
/// file named `given`.
fn plan_mismatch(source: &str, given: Option<&str>) -> Option<String> {
    let needed = recorded_system_file(source);
    let shown = needed.as_deref().map(squall_input::excerpt);
    match (shown, given) {
        _ if needed.as_deref() == given => None,
        (Some(needed), None) => Some(format!(
            "was made for the binaries of the system file named `{needed}`: pass that file with \
             `--system FILE`"
        )),
        (Some(needed), Some(given)) => Some(format!(
            "was made for the system file named `{needed}`, but the file after `--system` is \
             named `{given}`: pass the right file, or change `system_file` in the plan"
        )),
        (None, given) => {
            squall_scenario::top_level_text(source, "world_seed")?;
            Some(format!(
                "is a plan for a built-in system: run it without `--system`, or add the line \
                 `system_file: {}` to it",
                given?
            ))
        }
    }
}

/// Returns true if no part of the scenario depends on a seed.
pub(crate) fn is_plan(scenario: &Scenario) -> bool {
    Plan::try_from(scenario.clone()).is_ok()
}

/// Returns the data that a report compares with the scenario's results: the expected violation, if
/// any, and the events, faults and checkers that the runs should exercise. `seeds` is the number of
/// runs planned for the scenario.
pub fn expectations(scenario: &Scenario, path: &Path, seeds: u64) -> SelectedScenario {
    let listed = scenario.faults.iter().map(|entry| {
        let kind = entry.fault.kind().to_string();
        // Runs report a fault under its planned id, without a trailing number.
        let id = match (&entry.id, entry.when) {
            (None, _) => return kind,
            (Some(id), squall_scenario::When::Every { .. }) => format!("{id}-1"),
            (Some(id), when) if when.is_step() && !is_plan(scenario) => format!("{id}-1"),
            (Some(id), _) => id.clone(),
        };
        squall_history::FaultRef { id, kind }.name().to_string()
    });
    let swarm = scenario.applicable_swarm_kinds();
    let mut faults: Vec<String> = listed
        .chain(swarm.into_iter().map(str::to_string))
        .collect();
    faults.dyn_sort();
    faults.dedup();
    let sometimes = scenario.sometimes.iter();
    SelectedScenario {
        scenario: scenario.name.clone(),
        file: (path.display().to_string(), is_plan(scenario)),
        canary: scenario.expect.checker().map(str::to_string),
        sometimes: sometimes.map(|event| event.name().to_string()).collect(),
        checkers: scenario.checkers.clone(),
        faults,
        seeds,
    }
}
