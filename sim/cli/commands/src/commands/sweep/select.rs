//! What a sweep runs, in which order: regressions first, then seed by seed, every scenario.

use super::{item::Chosen, state::Asked};
use crate::{Systems, failure::Failure, session::load};
use sha2::{Digest, Sha256};
use squall_report::Selected;
use squall_scenario::{Expect, Plan, Scenario};
use std::{
    collections::BTreeSet,
    fs, io,
    path::{Path, PathBuf},
};

/// The scenarios of a sweep.
pub(super) struct Selection {
    scenarios: Vec<(PathBuf, Scenario)>,
}

/// Where `squall keep` puts what must not happen again, if it is there.
pub(super) fn regressions() -> Vec<PathBuf> {
    let dir = PathBuf::from("scenarios/regressions");
    if dir.is_dir() { vec![dir] } else { vec![] }
}

/// Returns the files that `paths` name, without duplicates. Directories are searched for scenario files.
pub(crate) fn files(paths: &[PathBuf]) -> Result<Vec<PathBuf>, Failure> {
    let mut files = Vec::new();
    for path in paths {
        if path.is_dir() {
            search(path, &mut BTreeSet::new(), &mut files)?
        } else {
            files.push(path.clone())
        }
    }
    let mut seen = BTreeSet::new();
    files.retain(|file| seen.insert(fs::canonicalize(file).unwrap_or_else(|_| file.clone())));
    Ok(files)
}

/// Returns whether a name ends in `.yaml` or `.yml`, in any letter case and optionally followed by `.gz`.
fn is_scenario_file(path: &Path) -> bool {
    let name = path
        .file_name()
        .unwrap_or_default()
        .to_string_lossy()
        .to_ascii_lowercase();
    let name = Path::new(name.strip_suffix(".gz").unwrap_or(&name));
    name.extension()
        .is_some_and(|extension| extension == "yaml" || extension == "yml")
}

/// Searches `dir` in sorted order. `visited` prevents a loop of symbolic links from being followed again.
fn search(
    dir: &Path,
    visited: &mut BTreeSet<PathBuf>,
    into: &mut Vec<PathBuf>,
) -> Result<(), Failure> {
    if !visited.insert(fs::canonicalize(dir).map_err(Failure::io(dir))?) {
        return Ok(());
    }
    let entries = fs::read_dir(dir).and_then(|entries| {
        entries
            .map(|entry| Ok(entry?.path()))
            .collect::<io::Result<Vec<_>>>()
    });
    let mut entries = entries.map_err(Failure::io(dir))?;
    entries.sort();
    for path in entries {
        if path.is_dir() {
            search(&path, visited, into)?;
        } else if is_scenario_file(&path) {
            into.push(path);
        }
    }
    Ok(())
}

/// The first seed of a text: the same text, the same seeds, wherever.
pub(super) fn first_seed(text: &str) -> u64 {
    let hash = Sha256::digest(text.as_bytes());
    // Room for a sweep behind it, and readable.
    u64::from_be_bytes(hash[..8].try_into().expect("eight bytes")) >> 24
}

/// Whether nothing of it is left to a seed.
fn is_plan(scenario: &Scenario) -> bool {
    Plan::try_from(scenario.clone()).is_ok()
}

impl Selection {
    pub(super) fn new(asked: &Asked, systems: &Systems) -> Result<Selection, Failure> {
        let mut scenarios: Vec<(PathBuf, Scenario)> = Vec::new();
        for (path, _) in &asked.files {
            let scenario = load(path, &asked.bugs, systems)?.scenario;
            // Several plans of one scenario may stand side by side, if the same is expected of them.
            let alike = |other: &Scenario| {
                is_plan(other)
                    && is_plan(&scenario)
                    && other.seed != scenario.seed
                    && other.expect == Expect::Valid
                    && scenario.expect == Expect::Valid
                    && other.sometimes == scenario.sometimes
            };
            let twin = scenarios
                .iter()
                .find(|(_, other)| other.name == scenario.name && !alike(other));
            if let Some((other, _)) = twin {
                let text = format!(
                    "{} and {} are both named `{}`: change the `name` of one, or sweep them separately",
                    other.display(),
                    path.display(),
                    scenario.name
                );
                return Err(Failure::Usage(text));
            }
            scenarios.push((path.clone(), scenario));
        }
        Ok(Selection { scenarios })
    }

    /// What is known of them without their texts.
    pub(super) fn chosen(&self, systems: &Systems) -> Vec<Chosen> {
        let chosen = |(path, s): &(PathBuf, Scenario)| Chosen {
            path: path.clone(),
            plan: is_plan(s).then(|| s.seed.clone().unwrap_or_default()),
            within_seeds: if let Expect::Violation { within_seeds, .. } = s.expect {
                Some(within_seeds)
            } else {
                None
            },
            expected: selected(s, path, 0),
            may_share_process: systems
                .get(&s.system)
                .is_ok_and(|pack| pack.may_share_process()),
        };
        self.scenarios.iter().map(chosen).collect()
    }
}

/// What is expected of a scenario that is given this many seeds.
pub(crate) fn selected(s: &Scenario, path: &Path, seeds: u64) -> Selected {
    let canary = s.expect.checker().map(str::to_string);
    let sometimes = s.sometimes.iter().map(|e| e.name().to_string()).collect();
    let named = s
        .faults
        .iter()
        .map(|f| f.id.clone().unwrap_or_else(|| f.fault.kind().to_string()));
    let drawn = s.applicable_swarm_kinds().into_iter().map(str::to_string);
    let mut faults: Vec<String> = named.chain(drawn).collect();
    faults.sort_unstable();
    faults.dedup();
    let file = (path.display().to_string(), is_plan(s));
    Selected {
        scenario: s.name.clone(),
        file,
        canary,
        sometimes,
        checkers: s.checkers.clone(),
        faults,
        seeds,
    }
}
