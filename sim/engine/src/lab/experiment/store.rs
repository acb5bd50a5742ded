//! Stores the samples of a plan beside it, as `NAME.samples.json`, for the next command.
//!
//! A sample stands for new runs only if the plan's own timing has just been repeated, and that run
//! has the [identity](OwnRun::identity) under which the sample was stored, and none of the inputs of its
//! runs has changed. Any other sample only shows how often the plan failed earlier.

use super::{OwnRun, Sample, Timings};
use crate::{
    Error, Systems,
    artifacts::SavedRun,
    clock,
    inputs::{Host, Record, Scope},
    violation::Target,
};
use serde::{Deserialize, Serialize};
use sha2::{Digest, Sha256};
use squall_input::atomic;
use squall_judge::EARLY_FAULTS;
use squall_machine::inputs;
use squall_report::{RunResult, RunStatus};
use squall_scenario::{ATTEMPTS_MAX, Plan};
use std::{
    path::{Path, PathBuf},
    time::SystemTime,
};

const FORMAT: u64 = 1;

/// The samples of one plan file.
#[derive(Serialize, Deserialize)]
pub(crate) struct Store {
    format: u64,
    /// The hash of the plan file without its comments. Options such as `--set` do not change it.
    plan_sha256: String,
    /// The violation to which the plan was shrunk.
    pub(crate) violation: Option<Target>,
    /// At most one sample for each kind of [`Timings`].
    samples: Vec<Stored>,
    /// The file, unless none is to be written.
    #[serde(skip)]
    path: Option<PathBuf>,
    /// A time before the first run of the next sample.
    #[serde(skip, default = "clock::now")]
    opened: SystemTime,
}

#[derive(Serialize, Deserialize)]
struct Stored {
    identity: Option<String>,
    #[serde(default, skip_serializing_if = "Record::is_empty")]
    inputs: Record,
    sample: Sample,
}

fn path_for(plan: &Path) -> PathBuf {
    plan.with_extension("samples.json")
}

impl Store {
    /// Returns an empty store for the plan file `plan`, whose text is `source`. Saving it replaces
    /// any other.
    pub(crate) fn create(plan: &Path, source: &str) -> Store {
        let mut hasher = Sha256::new();
        for line in source.lines().skip_while(|line| line.starts_with('#')) {
            hasher.update(format!("{line}\n"));
        }
        // A plan may have been written to a device or a descriptor.
        let is_file = plan
            .symlink_metadata()
            .is_ok_and(|metadata| metadata.is_file());
        Store {
            format: FORMAT,
            plan_sha256: hex::encode(hasher.finalize()),
            violation: None,
            samples: Vec::new(),
            path: is_file.then(|| path_for(plan)),
            opened: clock::now(),
        }
    }

    /// Reads the store of the plan file `plan`, whose text is `source`. It is empty if the plan has
    /// been edited. Only a plan of a saved run gets a store that it did not have.
    pub(crate) fn open(plan: &Path, source: &str) -> Result<Store, Error> {
        let mut empty = Store::create(plan, source);
        let path = path_for(plan);
        if !path.is_file() {
            empty.path.take_if(|_| SavedRun::of_plan(plan).is_none());
            return Ok(empty);
        }
        let invalid = |error: serde_json::Error| {
            let reason = format!("{error}. Delete the file to measure the plan again");
            Error::invalid_file(&path, squall_input::escape(&reason))
        };
        // A store can be larger than a scenario.
        let text = squall_input::read_text(&path, squall_scenario::yaml::SOURCE_MAX as u64);
        let text = text.map_err(|error| Error::invalid_file(&path, error.with_position()))?;
        let json: serde_json::Value = serde_json::from_str(&text).map_err(invalid)?;
        if json["format"]
            .as_u64()
            .is_some_and(|format| format > FORMAT)
        {
            return Err(Error::NewerFormat { path });
        }
        let mut store: Store = serde_json::from_value(json).map_err(invalid)?;
        if store.plan_sha256 != empty.plan_sha256 {
            return Ok(empty);
        }
        for stored in &mut store.samples {
            stored.sample.results.truncate(ATTEMPTS_MAX as usize);
        }
        store.path = empty.path;
        Ok(store)
    }

    /// Returns the results of the code that last had the bug, whatever has changed since.
    pub(crate) fn earlier_results(&self) -> &[RunResult] {
        let samples = self.samples.iter().map(|stored| &stored.sample);
        let best = samples.max_by_key(|sample| sample.timings == Timings::Whole);
        best.map_or(&[], |sample| &sample.results)
    }

    /// Fills the empty `sample` with the stored results, if `own`, a new run of `plan`, proves that
    /// they would be the same now. Returns their number.
    pub(crate) fn resume(
        &self,
        plan: &Plan,
        own: &OwnRun,
        sample: &mut Sample,
        systems: &Systems,
    ) -> usize {
        let found = self.samples.iter().find(|stored| {
            stored.sample.timings == sample.timings
                && stored.sample.has_later_violations >= sample.has_later_violations
                && stored.identity.is_some()
                && stored.identity == own.identity(plan)
                && Host::of_all(systems.all()).matches(&stored.inputs)
        });
        if let Some(stored) = found {
            sample.clone_from(&stored.sample);
        }
        sample.results.len()
    }

    /// Adds `sample`, and writes the file. Without `own`, the run of `plan` that preceded the sample,
    /// it will never be resumed. A store that cannot be written only costs the next command time.
    pub(crate) fn save(
        mut self,
        plan: &Plan,
        own: Option<&OwnRun>,
        sample: &Sample,
        systems: &Systems,
    ) {
        let Some(path) = self.path.take() else {
            return;
        };
        // A run without a verdict may depend on limits, and on the computer's load.
        let has_verdict = |run: &&RunResult| run.verdict <= RunStatus::Invalid;
        let results = sample.results.iter().take_while(has_verdict);
        let sample = Sample {
            results: results.map(without_statistics).collect(),
            ..*sample
        };
        if !sample.results.is_empty() {
            let identity = own.and_then(|own| own.identity(plan));
            // The runs of a resumed sample have not been repeated in this process.
            let mut keys = inputs::all();
            for old in self
                .samples
                .extract_if(.., |stored| stored.sample.timings == sample.timings)
            {
                keys.extend(old.inputs.keys().cloned());
            }
            let host = Host::of_all(systems.all()).since(self.opened, Scope::Contents);
            let inputs = own.map(|_| host.record(&keys)).unwrap_or_default();
            self.samples.push(Stored {
                identity,
                inputs,
                sample,
            });
        }
        let json = serde_json::to_string(&self).expect("results serialize to JSON");
        _ = atomic::write(&path, json + "\n");
    }
}

/// Returns `result` without the parts that only the reports of sweeps use.
fn without_statistics(result: &RunResult) -> RunResult {
    let mut result = result.clone();
    result.events.retain(|name, _| name == EARLY_FAULTS);
    result.examined.forget_passes();
    (result.kinds, result.answered_by, result.recovery) = Default::default();
    result
}

/// Stores results in the format of a sweep's records, which every later release can read.
pub(super) mod records {
    use serde::{
        Deserialize, Deserializer, Serialize, Serializer, de::Error as _, ser::Error as _,
    };
    use serde_json::Value;
    use squall_report::RunResult;

    pub(crate) fn serialize<S: Serializer>(all: &[RunResult], to: S) -> Result<S::Ok, S::Error> {
        let records = all
            .iter()
            .map(|result| serde_json::from_str(&result.to_line()));
        let records: Vec<Value> = Result::from_iter(records).map_err(S::Error::custom)?;
        records.serialize(to)
    }

    pub(crate) fn deserialize<'de, D: Deserializer<'de>>(
        from: D,
    ) -> Result<Vec<RunResult>, D::Error> {
        let records = Vec::<Value>::deserialize(from)?.into_iter();
        let results = records.map(|record| RunResult::from_line(record.to_string().as_bytes()));
        Result::from_iter(results).map_err(D::Error::custom)
    }
}
