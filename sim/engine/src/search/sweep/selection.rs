//! Chooses and loads the scenarios of a sweep.

use super::{
    error::SweepError,
    event::{OnEvent, SweepEvent},
    owner::{Owner, Owners, tested_program},
    schedule::{DEFAULT_SEED_COUNT, ScenarioEntry},
    shard::Shard,
};
use crate::{
    Error, Systems,
    guard::known,
    input,
    inputs::{self, Environment},
    plural::plural,
    scenario::{self, find_files, is_plan},
};
use sha2::{Digest, Sha256};
use squall_input::atomic;
use squall_report::CommandLine;
use squall_scenario::{BinarySystem, Expect, Scenario, has_feedback};
use std::{
    collections::BTreeMap,
    fs,
    ops::Range,
    path::{Path, PathBuf},
    sync::Arc,
};

/// The maximum number of seeds in one sweep. The limit exists because the list of runs is held in
/// memory.
pub const MAX_SEEDS: u64 = 2_000_000;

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
    /// If true, the plans in `scenarios/regressions` run first. This is the default.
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
        let regressions = self.regressions && !self.sensitivity;
        let originals = files_to_run(&paths, regressions, systems, on_event)?;
        if !self.sensitivity {
            return Ok(originals);
        }
        let dir = reports.join("bites");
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
}

/// Returns the files that `systems` must run: the regressions if `with_regressions` is true, and then
/// the files in `paths`. Fails if a file that is left out belongs to no other system either.
pub(crate) fn files_to_run(
    paths: &[PathBuf],
    with_regressions: bool,
    systems: &Systems,
    on_event: OnEvent<'_>,
) -> Result<Vec<PathBuf>, Error> {
    let mut all = if with_regressions {
        regression_candidates(systems)?
    } else {
        Vec::new()
    };
    let selected = find_files(paths)?;
    all.extend_from_slice(&selected);
    let mut owners = Owners::new(systems);
    let mut files = Vec::new();
    let mut of_others: BTreeMap<Owner, Vec<PathBuf>> = BTreeMap::new();
    for file in all {
        // A file that was named explicitly stays, so that loading it reports any mismatch.
        if paths.contains(&file) {
            files.push(file);
        } else if !is_known_list(&file) {
            match owners.of(&file)? {
                Owner::Tested => files.push(file),
                Owner::BuiltIn | Owner::TestCommand if !selected.contains(&file) => {}
                other => of_others.entry(other).or_default().push(file),
            }
        }
    }
    for (owner, left_out) in &of_others {
        on_event(SweepEvent::Note(&describe_others(
            owner,
            &find_files(left_out)?,
        )));
    }
    find_files(&files)
}

/// Returns the note on `files`, which belong to another system than the one under test.
fn describe_others(owner: &Owner, files: &[PathBuf]) -> String {
    let system = match owner {
        Owner::SystemFiles(paths) => format!("`--system {}`", CommandLine::quote(&paths[0])),
        Owner::TestCommand => format!("`{}`", squall_report::command("test")),
        Owner::BuiltIn | Owner::Tested => "a built-in system".to_string(),
    };
    let first = CommandLine::quote(&files[0]);
    match files.len() - 1 {
        0 => format!("note: {first} belongs to {system}"),
        more => format!(
            "note: {first} and {} belong to {system}",
            plural(more, "other file")
        ),
    }
}

/// Returns true if the file is a list of known failures, and not a scenario that resembles one.
pub fn is_known_list(file: &Path) -> bool {
    known::is_list(file) && !input::read(file).is_ok_and(|source| input::is_scenario(&source))
}

/// Returns the directory in which `squall keep` saves regressions, if it exists. A broken link counts,
/// so that reading it is an error.
pub fn regressions_dir() -> Option<PathBuf> {
    let dir = crate::project::path("scenarios/regressions");
    (dir.is_dir() || dir.is_symlink()).then_some(dir)
}

/// Returns the files in the directory of regressions. For a command of `squall test`, which has no
/// scenarios of the user, it omits those that were not kept with that command.
fn regression_candidates(systems: &Systems) -> Result<Vec<PathBuf>, Error> {
    let mut files = find_files(&Vec::from_iter(regressions_dir()))?;
    let is_test = |binary: &Arc<BinarySystem>| {
        binary.test_stall.is_some() && tested_program(&binary.name).is_some()
    };
    if let Some(test) = systems.binary_system().filter(is_test) {
        let is_own =
            |source: String| scenario::recorded_system_file(&source).as_ref() == Some(&test.name);
        files.retain(|file| input::read(file).map_or(true, is_own));
    }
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
    /// The names of the scenarios that have a seed for each crash point, or each pair and cut.
    pub(crate) enumerated: Vec<String>,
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
    let enumerated = loaded
        .iter()
        .map(|(_, scenario)| scenario)
        .filter(|scenario| {
            scenario.expect == Expect::Valid && !scenario.has_random_seeds() && !is_plan(scenario)
        });
    Ok(Entries {
        scenarios: loaded.iter().map(entry).collect(),
        environment: inputs::environment(packs),
        enumerated: enumerated.map(|scenario| scenario.name.clone()).collect(),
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
