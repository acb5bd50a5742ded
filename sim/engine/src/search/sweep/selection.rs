//! Chooses and loads the scenarios of a sweep.

use super::{
    error::SweepError,
    event::{OnEvent, SweepEvent},
    schedule::ScenarioEntry,
    shard::Shard,
};
use crate::{
    Error, Systems,
    guard::{known, regression},
    input,
    inputs::{self, Environment},
    project,
    scenario::{self, find_files, is_plan},
};
use sha2::{Digest, Sha256};
use squall_init::PROJECT_FILE;
use squall_input::atomic;
use squall_scenario::{Expect, Scenario, has_feedback};
use std::{
    fs,
    ops::Range,
    path::{Path, PathBuf},
};

/// The maximum number of seeds in one sweep. The limit exists because the list of runs is held in
/// memory.
pub const MAX_SEEDS: u64 = 2_000_000;

/// The default number of seeds for each scenario.
pub const DEFAULT_SEED_COUNT: u64 = 20;

/// The most runs that the regressions may add to a quick sweep.
const QUICK_REGRESSION_RUNS: u64 = 40;

/// The scenarios and seeds of a new sweep.
#[derive(Clone, Debug)]
pub struct Selection {
    /// The scenario files, plan files and directories to sweep.
    pub paths: Vec<PathBuf>,
    /// The seeds for each scenario.
    pub seeds: Range<u64>,
    /// The shard to run, or `None` for the whole sweep.
    pub shard: Option<Shard>,
    /// The planted bugs to enable.
    pub bugs: Vec<String>,
    /// If true, the plans in `scenarios/regressions` run first. This is the default. A quick
    /// sweep, which has fewer than 20 seeds or at most 20 of named files, omits them if they take more
    /// than 40 runs and more than its own.
    pub regressions: bool,
    /// If true, the sweep checks that each scenario can detect a failure: it applies the change in
    /// the scenario's `sensitivity` section, such as a planted bug, and requires a violation.
    /// Regression plans and scenarios without that section are skipped.
    pub sensitivity: bool,
}

impl Default for Selection {
    fn default() -> Selection {
        Selection {
            paths: Vec::new(),
            seeds: 0..DEFAULT_SEED_COUNT,
            shard: None,
            bugs: Vec::new(),
            regressions: true,
            sensitivity: false,
        }
    }
}

impl Selection {
    /// Returns the files to sweep. Two kinds of input are first written to files below `reports`:
    /// streams such as standard input, and scenarios modified by their `sensitivity` section.
    pub(super) fn files(
        &self,
        reports: &Path,
        systems: &Systems,
        on_event: OnEvent<'_>,
    ) -> Result<Vec<PathBuf>, Error> {
        let paths = input::persist_streams(&self.paths, reports)?;
        if !self.sensitivity {
            let regressions = if self.regressions {
                regression_files(systems)?
            } else {
                vec![]
            };
            let mut selected = find_files(&paths)?;
            selected.retain(|file| paths.contains(file) || !known::is_list(file));
            // Skip mismatches found in directories. A file that was named explicitly is kept, so
            // that loading it reports the error.
            selected.retain(|file| {
                let mismatch =
                    scenario::system_mismatch(file, systems).filter(|_| !paths.contains(file));
                mismatch
                    .inspect(|error| on_event(SweepEvent::OtherSystemSkipped(error)))
                    .is_none()
            });
            let mut files = find_files(&[regressions, selected].concat())?;
            if self.is_quick(reports) {
                self.omit_costly_regressions(&mut files, systems, on_event);
            }
            return Ok(files);
        }
        let mut originals = find_files(&paths)?;
        let dir = reports.join("bites");
        originals.retain(|file| !known::is_list(file));
        let mut changed = Vec::new();
        for file in &originals {
            changed.extend(write_with_sensitivity(file, &dir, systems)?);
        }
        if changed.len() < originals.len() {
            on_event(SweepEvent::ScenariosSkipped {
                skipped: originals.len() - changed.len(),
                total: originals.len(),
            });
        }
        find_files(&changed)
    }

    /// Returns true if the sweep has few seeds, or the default number of some files that the user
    /// named. A shard and the sweep of `squall test`, whose files are in `reports`, are never quick.
    fn is_quick(&self, reports: &Path) -> bool {
        let is_whole_project = || {
            let file = project::search::read(&project::path(PROJECT_FILE));
            file.is_ok_and(|settings| {
                Vec::from_iter(settings.scenarios.iter().map(project::path)) == self.paths
            })
        };
        let count = self.seeds.end.saturating_sub(self.seeds.start);
        let are_named = || !self.paths.iter().any(|path| path.is_dir()) && !is_whole_project();
        self.shard.is_none()
            && !self
                .paths
                .iter()
                .any(|path| path.starts_with(reports.join("tests")))
            && (count < DEFAULT_SEED_COUNT || (count == DEFAULT_SEED_COUNT && are_named()))
    }

    /// Removes the regressions that no path names from `files`, if they would dominate the sweep.
    fn omit_costly_regressions(
        &self,
        files: &mut Vec<PathBuf>,
        systems: &Systems,
        on_event: OnEvent<'_>,
    ) {
        let Some(dir) = regressions_dir() else {
            return;
        };
        let real = |path: &PathBuf| fs::canonicalize(path).unwrap_or_else(|_| path.clone());
        let top = real(&dir);
        let named = Vec::from_iter(
            self.paths
                .iter()
                .map(real)
                .filter(|path| path.starts_with(&top)),
        );
        let mut others = Vec::new();
        let mut runs = 0;
        for file in files.iter() {
            let path = real(file);
            let is_implied =
                path.starts_with(&top) && !named.iter().any(|given| path.starts_with(given));
            // A file with an error stays, so that the sweep reports it.
            let loaded = is_implied.then(|| scenario::load_unmeasured(file, &[], systems).ok());
            match loaded
                .flatten()
                .and_then(|scenario| regression::runs(&scenario, file))
            {
                Some(count) => runs += count,
                None => others.push(file.clone()),
            }
        }
        let own = (self.seeds.end.saturating_sub(self.seeds.start)) * others.len() as u64;
        if !others.is_empty() && runs > own.max(QUICK_REGRESSION_RUNS) {
            let count = files.len() - others.len();
            let dir = &dir;
            on_event(SweepEvent::RegressionsSkipped { count, runs, dir });
            *files = others;
        }
    }
}

/// Returns the directory in which `squall keep` saves regressions, if it exists.
pub(crate) fn regressions_dir() -> Option<PathBuf> {
    Some(crate::project::path("scenarios/regressions")).filter(|dir| dir.is_dir())
}

/// Returns the regressions that were saved with the system file of `systems`, or with none if there
/// is none.
pub(crate) fn regression_files(systems: &Systems) -> Result<Vec<PathBuf>, Error> {
    let mut files = find_files(&Vec::from_iter(regressions_dir()))?;
    let given = systems.binary_system().map(|binary| binary.name.clone());
    files.retain(|file| {
        input::read(file).map_or(true, |text| scenario::recorded_system_file(&text) == given)
    });
    Ok(files)
}

/// Derives a seed from text, such as a date or a commit hash. The same text gives the same seed on
/// every machine.
pub fn seed_from_text(text: &str) -> u64 {
    let hash = Sha256::digest(text.as_bytes());
    // 40 bits keep the seed readable, and a range that starts at it cannot overflow.
    u64::from_be_bytes(hash[..8].try_into().expect("expected an 8-byte slice")) >> 24
}

/// Applies a scenario's `sensitivity` section, and writes the result to a file below `dir`.
/// Returns that file, or `None` if the scenario has no such section.
fn write_with_sensitivity(
    file: &Path,
    dir: &Path,
    systems: &Systems,
) -> Result<Option<PathBuf>, Error> {
    let loaded = scenario::load_unmeasured(file, &[], systems)?;
    let Some(changed) = &loaded.scenario.sensitivity_canary else {
        return Ok(None);
    };
    let text = changed.to_yaml_text();
    // Naming the directory after the contents separates files of the same name, and keeps the
    // commands in earlier reports valid.
    let dir = dir.join(format!("{:010x}", seed_from_text(&text)));
    let mut path = dir.join(file.file_name().unwrap_or_default());
    if squall_input::is_gzip(&path) {
        path.set_extension("");
    }
    fs::create_dir_all(&dir)
        .and_then(|()| atomic::write(&path, &text))
        .map_err(Error::io(&path))?;
    Ok(Some(path))
}

/// The manifest entries of some files, and the environment of their systems.
pub(crate) struct Entries {
    pub(crate) scenarios: Vec<ScenarioEntry>,
    pub(crate) environment: Environment,
}

/// Loads each file, and returns the manifest entries and the environment of their systems. Fails if
/// two scenarios have the same name.
pub(crate) fn load_entries<'a>(
    files: impl Iterator<Item = &'a Path>,
    bugs: &[String],
    systems: &Systems,
) -> Result<Entries, Error> {
    let mut loaded: Vec<(&Path, Scenario)> = Vec::new();
    for path in files {
        let scenario = scenario::load_unmeasured(path, bugs, systems)?.scenario;
        if let Some((first, _)) = loaded
            .iter()
            .find(|(_, other)| other.name == scenario.name && !may_share_name(other, &scenario))
        {
            return Err(Error::Sweep(SweepError::DuplicateName {
                name: scenario.name.clone(),
                first: first.to_path_buf(),
                second: path.to_path_buf(),
            }));
        }
        loaded.push((path, scenario));
    }
    let entry = |(path, scenario): &(&Path, Scenario)| entry_of(path, scenario, systems);
    let is_used = |name: &str| loaded.iter().any(|(_, scenario)| scenario.system == name);
    let packs = systems.all().iter().filter(|pack| is_used(pack.name()));
    Ok(Entries {
        scenarios: loaded.iter().map(entry).collect(),
        environment: inputs::environment(packs),
    })
}

/// Returns the manifest's entry for the scenario at `path`, without measurements.
pub(crate) fn entry_of(path: &Path, scenario: &Scenario, systems: &Systems) -> ScenarioEntry {
    ScenarioEntry {
        measurements: None,
        seed_count: None,
        extra_seeds: vec![],
        feedback: (has_feedback(scenario) && scenario.expect == Expect::Valid).then_some(false),
        path: path.to_path_buf(),
        plan: is_plan(scenario).then(|| scenario.seed.clone().unwrap_or_default()),
        within_seeds: match scenario.expect {
            Expect::Violation { within_seeds, .. } => Some(within_seeds),
            Expect::Valid => None,
        },
        expected: scenario::expectations(scenario, path, 0),
        swarm: scenario.swarm.as_ref().map(|_| swarm_only_kinds(scenario)),
        system: scenario.system.clone(),
        may_share_process: systems
            .get(&scenario.system)
            .is_ok_and(|pack| pack.may_share_process()),
    }
}

/// Returns the fault kinds that the scenario's swarm may draw, and that it does not also list.
fn swarm_only_kinds(scenario: &Scenario) -> Vec<String> {
    let is_listed = |kind: &str| {
        scenario
            .faults
            .iter()
            .any(|entry| entry.fault.kind() == kind)
    };
    let kinds = scenario.applicable_swarm_kinds().into_iter();
    kinds
        .filter(|kind| !is_listed(kind))
        .map(str::to_string)
        .collect()
}

/// Returns true if `a` and `b` are allowed to have the same scenario name, in which case they are
/// reported as runs of one scenario. Both must be plans that expect a valid run, with different
/// seeds and the same `sometimes` events.
fn may_share_name(a: &Scenario, b: &Scenario) -> bool {
    [a, b]
        .iter()
        .all(|s| is_plan(s) && s.expect == Expect::Valid)
        && a.seed != b.seed
        && a.sometimes == b.sometimes
}
