//! Reads sweep directories in the old format of release 1657bdb.
//!
//! In that format, `sweep.json` lists files but not scenarios, and records do not say whether their
//! scenario is a canary (one that is expected to fail). The missing information is inferred from
//! the records, because the scenario files may no longer exist.

use super::{manifest::SeedRange, schedule::ScenarioEntry};
use crate::Error;
use serde::Deserialize;
use squall_collections::DynSort;
use squall_report::{CanaryResult, GoalKind, RunResult, RunStatus, SelectedScenario};
use std::{
    collections::{BTreeMap, BTreeSet},
    fs,
    path::{Path, PathBuf},
};

/// The last version of the record format that has no `canary` field.
const OLD_FORMAT: u32 = 1;

/// The text shown in place of a checker's name when a scenario was expected to fail but never did.
/// Old records name the expected checker only if the run failed.
const UNKNOWN_CHECKER: &str = "its checker";

/// Returns the key `met` of a record. In format 1, it means "caught" for a canary, and "valid" for any
/// other scenario.
fn is_met(line: &[u8]) -> bool {
    #[derive(Deserialize)]
    struct Met {
        met: bool,
    }
    serde_json::from_slice::<Met>(line).is_ok_and(|stored| stored.met)
}

/// The seeds and expectations of one scenario, as inferred from its records.
#[derive(Default)]
struct Observed {
    seeds: BTreeSet<String>,
    canary: Option<String>,
    sometimes: BTreeSet<String>,
}

impl Observed {
    fn add(&mut self, record: RunResult, is_met: bool) {
        match (record.verdict, is_met) {
            (RunStatus::Invalid, true) => {
                let checker = record
                    .fingerprint
                    .as_deref()
                    .and_then(|fingerprint| fingerprint.split('/').next());
                self.canary = Some(checker.unwrap_or(UNKNOWN_CHECKER).to_string());
            }
            (RunStatus::Valid, false) => {
                _ = self
                    .canary
                    .get_or_insert_with(|| UNKNOWN_CHECKER.to_string())
            }
            _ => {}
        }
        self.seeds.insert(record.seed);
        let goals = record.coverage.into_iter();
        let events = goals.filter(|goal| goal.goal == GoalKind::Event);
        self.sometimes.extend(events.map(|event| event.name));
    }
}

/// Infers the scenarios of an old sweep from its file names, its range of seeds and the record
/// files of all its shards.
pub(crate) fn infer_scenarios(
    files: &[(PathBuf, String)],
    seeds: SeedRange,
    record_files: &[PathBuf],
) -> Result<Vec<ScenarioEntry>, Error> {
    let mut observed: BTreeMap<String, Observed> = BTreeMap::new();
    for path in record_files {
        let text = fs::read(path).map_err(Error::io(path))?;
        for line in text.split(|byte| *byte == b'\n') {
            if let Ok(record) = RunResult::from_line(line) {
                let seen = observed.entry(record.scenario.clone()).or_default();
                seen.add(record, is_met(line));
            }
        }
    }
    Ok(match_files(
        files.iter().map(|(path, _)| path.as_path()).collect(),
        seeds,
        observed,
    ))
}

/// Pairs scenarios with files: by name if a file is named after its scenario, otherwise in order.
fn match_files(
    files: Vec<&Path>,
    SeedRange { first, end }: SeedRange,
    observed: BTreeMap<String, Observed>,
) -> Vec<ScenarioEntry> {
    let stem = |path: &Path| {
        path.file_stem()
            .unwrap_or_default()
            .to_string_lossy()
            .into_owned()
    };
    let is_regression = |path: &Path| {
        path.parent()
            .is_some_and(|dir| dir.ends_with("regressions"))
    };
    let new_entry =
        |path: &Path, scenario: &str, seen: &Observed, plan: Option<String>| ScenarioEntry {
            measurements: None,
            seed_count: None,
            extra_seeds: vec![],
            feedback: None,
            path: path.to_path_buf(),
            within_seeds: seen.canary.as_ref().map(|_| seen.seeds.len() as u64),
            expected: SelectedScenario {
                scenario: scenario.to_string(),
                file: (path.display().to_string(), plan.is_some()),
                canary: seen.canary.clone(),
                sometimes: seen.sometimes.iter().cloned().collect(),
                checkers: vec![],
                faults: vec![],
                seeds: 0,
            },
            plan,
            swarm: None,
            may_share_process: false,
            system: String::new(),
        };
    let mut unmatched_files = files
        .iter()
        .copied()
        .filter(|path| !observed.contains_key(&stem(path)));
    let mut entries = vec![];
    for (name, seen) in &observed {
        let path = files
            .iter()
            .copied()
            .find(|path| stem(path) == *name)
            .or_else(|| unmatched_files.next())
            .unwrap_or(Path::new(""));
        // A canary runs its own number of seeds, counted from the sweep's first one.
        let end = if seen.canary.is_some() {
            first.saturating_add(seen.seeds.len() as u64)
        } else {
            end
        };
        let is_out_of_range =
            |seed: &String| !seed.parse().is_ok_and(|seed| (first..end).contains(&seed));
        if is_regression(path) || seen.seeds.iter().all(is_out_of_range) {
            // Several plans may share a name; each has its own file.
            for (i, seed) in seen.seeds.iter().enumerate() {
                let path = if i == 0 {
                    path
                } else {
                    unmatched_files.next().unwrap_or(path)
                };
                entries.push(new_entry(path, name, seen, Some(seed.clone())));
            }
        } else {
            entries.push(new_entry(path, name, seen, None));
        }
    }
    // A file without any record still counts, so that `merge` reports its runs as missing.
    entries.extend(unmatched_files.map(|path| {
        new_entry(
            path,
            &stem(path),
            &Observed::default(),
            is_regression(path).then(String::new),
        )
    }));
    entries.dyn_sort_by_key(|entry| files.iter().position(|path| *path == entry.path));
    entries
}

/// Converts an old record to the current format if its scenario is a canary (one that is expected
/// to fail). `line` is its stored form. Returns true if the record changed.
pub(crate) fn upgrade(record: &mut RunResult, line: &[u8], scenarios: &[ScenarioEntry]) -> bool {
    if record.format > OLD_FORMAT || record.canary.is_some() {
        return false;
    }
    let scenario = scenarios
        .iter()
        .find(|entry| entry.expected.scenario == record.scenario);
    let Some(checker) = scenario.and_then(|entry| entry.expected.canary.clone()) else {
        return false;
    };
    record.canary = Some(CanaryResult {
        checker,
        caught: is_met(line),
    });
    record.format = squall_report::RECORD_FORMAT;
    true
}
