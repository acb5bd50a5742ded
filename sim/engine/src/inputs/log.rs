//! Stores the inputs of a directory of results, as `inputs.json`.
//!
//! An input is stored before the first result that depends on it. Further processes on the same
//! directory write `inputs-2.json` and so on.
//!
//! Contents decide whether a file has changed while runs were in progress. They are compared at the
//! end, and between runs, because an edit that is undone has still affected some. A file's first hash
//! is computed after the first run that read it. If it was written before that, the run may have read
//! other contents, so it counts as changed unless its hash was known from the start.

use super::{
    Changes, Environment, Host, Record, Scope, UNSETTLED,
    statuses::{Statuses, is_written_since},
};
use crate::{Error, Systems, clock, lab::executor::Executor};
use serde::{Deserialize, Serialize};
use squall_collections::DynSort;
use squall_input::atomic;
use std::{
    collections::BTreeSet,
    fs,
    path::{Path, PathBuf},
    sync::{Mutex, MutexGuard, PoisonError},
    time::SystemTime,
};

const FORMAT: u64 = 1;

#[derive(Serialize, Deserialize)]
struct Stored {
    format: u64,
    #[serde(flatten)]
    record: Record,
}

/// The inputs of the runs of one process.
pub(crate) struct InputLog {
    path: PathBuf,
    started: SystemTime,
    /// The hashes that were computed before the first run.
    known_states: BTreeSet<String>,
    state: Mutex<State>,
}

#[derive(Default)]
struct State {
    record: Record,
    /// The keys that the runs of this process have observed.
    observed: BTreeSet<String>,
    statuses: Statuses,
}

/// The inputs that changed while the runs were in progress.
#[derive(Default)]
pub(crate) struct ClosingChanges {
    pub(crate) inputs: Changes,
    /// The [listings](Changes::take_listings), which are not among `inputs`.
    pub(crate) listings: Changes,
}

impl InputLog {
    /// Creates the log of the process with this `number`, counted from 1. It continues `record`.
    pub(crate) fn new(dir: &Path, number: u32, record: Record) -> InputLog {
        InputLog {
            path: dir.join(match number {
                1 => "inputs.json".to_string(),
                n => format!("inputs-{n}.json"),
            }),
            started: clock::now(),
            known_states: BTreeSet::new(),
            state: Mutex::new(State {
                record,
                ..State::default()
            }),
        }
    }

    /// Adds the hashes of the programs and their libraries, as they were before the first run.
    pub(crate) fn knowing(mut self, environment: &Environment) -> InputLog {
        self.known_states.extend(environment.values().cloned());
        self
    }

    /// Reads the inputs of all processes in `dir`. Those on which they differ count as unsettled,
    /// apart from names that were only listed.
    pub(crate) fn read(dir: &Path) -> Result<Record, Error> {
        let is_log = |path: &PathBuf| {
            let name = path.file_name().unwrap_or_default().to_string_lossy();
            name.starts_with("inputs") && name.ends_with(".json") && path.is_file()
        };
        let entries = fs::read_dir(dir).map_err(Error::io(dir))?.flatten();
        let mut paths = Vec::from_iter(entries.map(|entry| entry.path()).filter(is_log));
        paths.dyn_sort();
        let mut all = Record::default();
        for path in paths {
            let text = fs::read_to_string(&path).map_err(Error::io(&path))?;
            let stored: Stored = serde_json::from_str(&text).map_err(|error| {
                Error::invalid_file(&path, squall_input::escape(&error.to_string()))
            })?;
            if stored.format > FORMAT {
                return Err(Error::NewerFormat { path });
            }
            let mut changes = Changes::between(&all, &stored.record, Scope::Checkout);
            all.include(&stored.record);
            changes.take_listings(&[&all]).add_versions_to(&mut all);
            unsettle(&mut all, &changes);
        }
        Ok(all)
    }

    /// Stores `record` as the inputs of all results in `dir`.
    pub(crate) fn write(dir: &Path, record: Record) -> Result<(), Error> {
        let log = InputLog::new(dir, 1, Record::default());
        if record.is_empty() && !log.path.exists() {
            Ok(())
        } else {
            log.save(&record)
        }
    }

    /// Stores the new inputs that the runs of `executor` have observed, and marks the files whose
    /// contents have changed.
    pub(crate) fn update(&self, executor: &Executor<'_>) -> Result<(), Error> {
        let State {
            record,
            observed,
            statuses,
        } = &mut *self.lock();
        let new = executor.observed(|key| !observed.contains(key));
        let touched = statuses.take_touched();
        if new.is_empty() && touched.is_empty() {
            return Ok(());
        }
        let host = Host::of_all(executor.systems().all());
        if !touched.is_empty() {
            let changes = Changes::between(record, &host.record(&touched), Scope::Contents);
            unsettle(record, &changes);
        }
        record.include(&host.record_with(&new, &mut |key, found| {
            let Some(file) = found.file.as_ref().filter(|_| Scope::Contents.has(key)) else {
                return false;
            };
            statuses.add(key, file);
            !self.known_states.contains(&found.state) && is_written_since(file, self.started)
        }));
        observed.extend(new);
        self.save(record)
    }

    /// Returns the inputs that have changed while the runs were in progress, and marks them.
    pub(crate) fn close(&self, systems: &Systems) -> Result<ClosingChanges, Error> {
        let record = &mut self.lock().record;
        if record.is_empty() {
            return Ok(Default::default());
        }
        let mut changes = Host::of_all(systems.all()).changes(record, Scope::Checkout);
        let listings = changes.take_listings(&[&*record]);
        if !changes.is_empty() || !listings.is_empty() {
            listings.add_versions_to(record);
            unsettle(record, &changes);
            self.save(record)?;
        }
        Ok(ClosingChanges {
            inputs: changes,
            listings,
        })
    }

    fn save(&self, record: &Record) -> Result<(), Error> {
        let format = FORMAT;
        let record = record.clone();
        let json = serde_json::to_string_pretty(&Stored { format, record });
        let json = json.expect("strings serialize to JSON") + "\n";
        atomic::write(&self.path, json).map_err(Error::io(&self.path))
    }

    fn lock(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

fn unsettle(record: &mut Record, changes: &Changes) {
    let keys = changes.observed_keys();
    (record.states).extend(keys.map(|key| (key.clone(), UNSETTLED.to_string())));
}
