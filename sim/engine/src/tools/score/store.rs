//! Stores the trials of one set of scenarios, one JSON line each.
//!
//! A trial can have several lines, if it was continued or repeated. The last one counts.

use super::{OnEvent, ScoreEvent, ScoreOptions, Trial, selection::ScenarioSet};
use crate::{
    Error, Systems, build_info,
    inputs::{Host, InputLog, Record, Scope},
    process,
    search::sweep::schedule::ScenarioEntry,
};
use sha2::{Digest, Sha256};
use squall_input::atomic;
use std::{
    collections::BTreeMap,
    fs::{self, File},
    io::{Read, Write},
    path::{Path, PathBuf},
    sync::{Mutex, MutexGuard, PoisonError},
};

/// The version of the stored lines. It is part of the directory's name, so a program never reads
/// another version.
const FORMAT: u32 = 2;

/// The latest state of each trial, by bug and first seed.
type Trials = BTreeMap<(String, u64), Trial>;

/// The stored results of one set of scenarios.
pub(super) struct Store {
    path: PathBuf,
    file: File,
    scenarios: Vec<ScenarioEntry>,
    trials: Mutex<Trials>,
    /// The first seed of the first base, if each bug has its own seeds.
    rates_from: Option<u64>,
    pub(super) inputs: InputLog,
}

impl Store {
    /// Opens or creates the directory for `set`, and reads its results unless `options.fresh` is
    /// set. It discards them if a file that their runs read has changed.
    pub(super) fn open(
        set: &ScenarioSet,
        options: &ScoreOptions,
        systems: &Systems,
        on_event: OnEvent<'_>,
    ) -> Result<Store, Error> {
        let dir = options
            .reports
            .join("score")
            .join(directory_name(set, options));
        fs::create_dir_all(&dir).map_err(Error::io(&dir))?;
        let mut scenarios = set.entries.clone();
        for (entry, source) in scenarios.iter_mut().zip(&set.sources) {
            entry.path = dir.join(format!("{}.yaml", entry.expected.scenario));
            if entry.path.to_str().is_none() {
                return Err(crate::search::sweep::SweepError::NonUtf8Path(dir).into());
            }
            atomic::write(&entry.path, source).map_err(Error::io(&entry.path))?;
        }

        let path = dir.join("trials.jsonl");
        let mut bytes = Vec::new();
        let opened = File::options()
            .create(true)
            .read(true)
            .append(true)
            .open(&path);
        let mut file = opened.map_err(Error::io(&path))?;
        let mut inputs = InputLog::read(&dir)?;
        if !(Host::of_all(systems.all()).changes(&inputs, Scope::Checkout)).is_certainly_empty() {
            file.set_len(0).map_err(Error::io(&path))?;
            inputs = Record::default();
            InputLog::write(&dir, Record::default())?;
        }
        file.read_to_end(&mut bytes).map_err(Error::io(&path))?;
        if bytes.last().is_some_and(|last| *last != b'\n') {
            file.write_all(b"\n").map_err(Error::io(&path))?;
        }
        let mut trials = Trials::new();
        let lines = bytes.split(|byte| *byte == b'\n');
        for line in lines.filter(|line| !line.is_empty() && !options.fresh) {
            match serde_json::from_slice::<Trial>(line) {
                Ok(trial) => _ = trials.insert((trial.bug.clone(), trial.first_seed), trial),
                Err(_) => on_event(ScoreEvent::DamagedResult(&path)),
            }
        }
        Ok(Store {
            path,
            file,
            scenarios,
            trials: Mutex::new(trials),
            rates_from: options.rates.map(|_| options.first_seed),
            inputs: InputLog::new(&dir, 1, inputs),
        })
    }

    /// Returns the path of the results file.
    pub(super) fn path(&self) -> &Path {
        &self.path
    }

    /// Returns the stored copies of the scenarios. Runs read these, so that editing an original
    /// cannot mix the results of two versions.
    pub(super) fn scenarios(&self) -> &[ScenarioEntry] {
        &self.scenarios
    }

    /// Returns the latest state of a trial, which has no runs if none is stored.
    pub(super) fn trial(&self, bug: &str, first_seed: u64) -> Trial {
        let stored = self.lock().get(&(bug.to_string(), first_seed)).cloned();
        let trial = stored.unwrap_or_else(|| Trial::new(bug, first_seed));
        match self.rates_from {
            Some(first) => trial.with_own_seeds(first == first_seed),
            None => trial,
        }
    }

    /// Appends the state of a trial to the file.
    pub(super) fn save(&self, trial: &Trial) -> Result<(), Error> {
        let line = serde_json::to_string(trial).expect("trials serialize to JSON") + "\n";
        let mut trials = self.lock();
        (&self.file)
            .write_all(line.as_bytes())
            .map_err(Error::io(&self.path))?;
        trials.insert((trial.bug.clone(), trial.first_seed), trial.clone());
        Ok(())
    }

    fn lock(&self) -> MutexGuard<'_, Trials> {
        self.trials.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// Returns a hash of everything besides the bug and the seeds that a trial's result depends on.
fn directory_name(set: &ScenarioSet, options: &ScoreOptions) -> String {
    // The fingerprint of `squall` covers only its sources. The size tells a debug build from a
    // release build, whose CPU times are not comparable.
    let size = fs::metadata(process::executable()).map_or(0, |metadata| metadata.len());
    let inputs = (
        FORMAT,
        (&build_info::current().fingerprint, size),
        (process::hostname(), &set.environment),
        (
            options.timeout,
            options.memory_limit,
            options.rates.is_some(),
        ),
        (&set.sources, set.param.as_ref().map(|param| &param.name)),
    );
    let json = serde_json::to_vec(&inputs).expect("strings and numbers serialize to JSON");
    hex::encode(&Sha256::digest(json)[..8])
}
