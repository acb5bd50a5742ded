//! Finds the sweeps to merge, and checks that they belong together.

use super::error::{MergeError, ShardDifference};
use crate::{
    Error,
    bundle::unzip,
    inputs::{Changes, InputLog, Record, Scope},
    search::sweep::{
        SweepEvent,
        event::OnEvent,
        manifest::{MANIFEST_FILE, Manifest, MergedShard},
        records::record_files,
        schedule::ScenarioEntry,
        stored,
    },
};
use std::{
    fs::{self, File},
    io::{BufRead, BufReader},
    path::{Path, PathBuf},
};
use tempfile::TempDir;
use walkdir::WalkDir;

/// The number of directory levels that are searched for sweeps.
const MAX_DEPTH: usize = 8;

/// A sweep directory to merge.
pub(super) struct InputSweep {
    pub(super) dir: PathBuf,
    pub(super) manifest: Manifest,
    pub(super) record_files: Vec<PathBuf>,
    /// The inputs that its runs observed on the host.
    observed: Record,
    /// The text of the sweep's first record. It breaks ties when the inputs are sorted, so that the
    /// merged result does not depend on the order of the arguments.
    first_record: String,
}

/// The sweeps to merge.
pub(super) struct Inputs {
    pub(super) sweeps: Vec<InputSweep>,
    /// The extracted archives, which hold some of the sweeps until they are dropped.
    pub(super) _archives: Vec<TempDir>,
}

/// Loads the sweeps in `paths`, sorted by shard. On success, the list has at least one sweep.
///
/// Also returns the temporary directories into which archives were extracted. The caller must keep
/// them until the merge ends.
pub(super) fn load_all(paths: &[PathBuf], trust_commit: bool) -> Result<Inputs, Error> {
    let mut dirs = Vec::new();
    let mut extracted = Vec::new();
    for path in paths {
        let found = if !path.is_dir() {
            let archive = unzip(path)?;
            let found = find_sweeps(archive.path())?;
            extracted.push(archive);
            found
        } else if path.ancestors().any(Path::is_symlink) {
            // `latest` is about to point to the directory that the merge creates.
            find_sweeps(&fs::canonicalize(path).map_err(Error::io(path))?)?
        } else {
            find_sweeps(path)?
        };
        if found.is_empty() {
            return Err(MergeError::NoSweepFound(path.clone()).into());
        }
        dirs.extend(found);
    }
    let inputs = dirs.into_iter().map(InputSweep::read);
    let mut inputs = inputs.collect::<Result<Vec<_>, _>>()?;
    if inputs.is_empty() {
        return Err(MergeError::NoInputs.into());
    }
    inputs.sort_by_cached_key(|input| (input.manifest.shard, input.first_record.clone()));
    complete_legacy_manifests(&mut inputs)?;
    let first = &inputs[0];
    for other in &inputs {
        if let Some(difference) = difference(&other.manifest, &first.manifest, trust_commit) {
            return Err(Error::Merge(MergeError::Mismatch {
                first: first.dir.clone(),
                second: other.dir.clone(),
                difference,
            }));
        }
        require_same_inputs(first, other, &records_of(&inputs))?;
    }
    Ok(Inputs {
        sweeps: inputs,
        _archives: extracted,
    })
}

/// Returns what the runs of all `sweeps` observed of the host. Fails if they disagree on a file,
/// and warns if they disagree on names that they only listed.
pub(super) fn observed_by_all(
    sweeps: &[InputSweep],
    on_event: OnEvent<'_>,
) -> Result<Record, Error> {
    let mut all = Record::default();
    let records = records_of(sweeps);
    for (index, sweep) in sweeps.iter().enumerate() {
        let mut unsettled = Changes::between(&sweep.observed, &sweep.observed, Scope::Checkout);
        unsettled.take_listings(&[&sweep.observed]);
        if !unsettled.is_empty() {
            let reason =
                format!("this sweep mixes several versions of files. Repeat it:{unsettled}");
            return Err(Error::invalid_file(&sweep.dir, reason));
        }
        let mut changes = Changes::between(&all, &sweep.observed, Scope::Checkout);
        let listings = changes.take_listings(&records);
        if !changes.is_empty() {
            let mut earlier = sweeps[..index].iter();
            earlier.try_for_each(|other| require_same_inputs(other, sweep, &records))?;
        }
        all.include(&sweep.observed);
        listings.add_versions_to(&mut all);
    }
    let listings = Changes::between(&all, &all, Scope::Checkout);
    if let Some(warning) = listings.uncertainty() {
        on_event(SweepEvent::InputUncertain(&warning));
    }
    if !listings.is_empty() {
        on_event(SweepEvent::ListingsChanged(&listings.to_string()));
    }
    Ok(all)
}

fn records_of(sweeps: &[InputSweep]) -> Vec<&Record> {
    sweeps.iter().map(|sweep| &sweep.observed).collect()
}

/// Compares two sweeps. A name counts if a run of any of the `records` has used it.
fn require_same_inputs(
    first: &InputSweep,
    second: &InputSweep,
    records: &[&Record],
) -> Result<(), Error> {
    let mut changes = Changes::between(&first.observed, &second.observed, Scope::Checkout)
        .with_environments(&first.manifest.environment, &second.manifest.environment)
        .of_software();
    changes.take_listings(records);
    if changes.is_empty() || std::ptr::eq(first, second) {
        Ok(())
    } else {
        Err(Error::Merge(MergeError::DifferentEnvironment {
            first: first.dir.clone(),
            second: second.dir.clone(),
            differences: changes.to_string(),
        }))
    }
}

/// Returns the sweep directories at or below `root`. Symbolic links are not followed, because
/// `latest` points to a directory that is found anyway.
fn find_sweeps(root: &Path) -> Result<Vec<PathBuf>, Error> {
    let mut found = Vec::new();
    let mut walk = WalkDir::new(root).max_depth(MAX_DEPTH).into_iter();
    while let Some(entry) = walk.next() {
        let entry = entry.map_err(|error| Error::io(root)(error.into()))?;
        if entry.file_type().is_dir() && entry.path().join(MANIFEST_FILE).is_file() {
            found.push(entry.into_path());
            walk.skip_current_dir();
        }
    }
    Ok(found)
}

/// Fills in the list of scenarios for sweeps written by release 1657bdb, whose manifests lack it.
/// The list is taken from an already merged sweep among the inputs, or else inferred from the
/// records.
fn complete_legacy_manifests(inputs: &mut [InputSweep]) -> Result<(), Error> {
    let is_legacy = |input: &InputSweep| input.manifest.scenarios.is_empty();
    let scenarios = match inputs.iter().find(|input| !is_legacy(input)) {
        Some(input) => input.manifest.scenarios.clone(),
        None => {
            let files: Vec<_> = inputs.iter().flat_map(|i| i.record_files.clone()).collect();
            let manifest = &inputs[0].manifest;
            stored::infer_scenarios(&manifest.files, manifest.seeds, &files)?
        }
    };
    for input in inputs.iter_mut().filter(|input| is_legacy(input)) {
        input.manifest.scenarios.clone_from(&scenarios);
    }
    Ok(())
}

/// Returns the difference that prevents merging two sweeps, if there is one.
fn difference(a: &Manifest, b: &Manifest, trust_commit: bool) -> Option<ShardDifference> {
    // Machines may have the same scenario at different paths.
    let contents = |manifest: &Manifest| -> (Vec<String>, Vec<ScenarioEntry>) {
        let without_path = |mut entry: ScenarioEntry| {
            (entry.path, entry.expected.file.0) = Default::default();
            entry.extra_seeds.clear();
            entry
        };
        let hashes = manifest.files.iter().map(|(_, hash)| hash.clone());
        let entries = manifest.scenarios.iter().cloned().map(without_path);
        (hashes.collect(), entries.collect())
    };
    let same_build = a.source_sha256 == b.source_sha256;
    let same_commit = a.commit.is_some() && a.commit == b.commit;
    if !same_build && !same_commit {
        Some(ShardDifference::Code)
    } else if !same_build && !trust_commit {
        Some(ShardDifference::Build)
    } else if contents(a) != contents(b) {
        Some(ShardDifference::Scenarios)
    } else if a.bugs != b.bugs {
        Some(ShardDifference::Bugs)
    } else {
        (a.seeds != b.seeds).then_some(ShardDifference::Seeds)
    }
}

impl InputSweep {
    fn read(dir: PathBuf) -> Result<InputSweep, Error> {
        let manifest = Manifest::read(&dir)?;
        let record_files = record_files(&dir)?;
        let mut first_record = String::new();
        if let Some(path) = record_files.first() {
            let file = File::open(path).map_err(Error::io(path))?;
            _ = BufReader::new(file).read_line(&mut first_record);
        }
        Ok(InputSweep {
            observed: InputLog::read(&dir)?,
            dir,
            manifest,
            record_files,
            first_record,
        })
    }

    /// Returns the shards that this sweep directory contains. `record_count` is the number of
    /// records found in the directory, and `any_sharded` is true if any input of the merge is a
    /// single shard.
    pub(super) fn shards(&self, record_count: usize, any_sharded: bool) -> Vec<MergedShard> {
        let manifest = &self.manifest;
        let mut shards = manifest.merged.clone();
        if shards.is_empty() {
            // Release 6ceb66f copied one shard's `ended` to the merged result, where it would
            // excuse the missing runs of all shards.
            let is_old_merge =
                any_sharded && manifest.shard.is_none() && manifest.ended_after.is_none();
            shards.push(MergedShard {
                shard: manifest.shard,
                ended: manifest.ended.clone().filter(|_| !is_old_merge),
            });
        }
        // Stopping early does not excuse records that were lost afterwards.
        if manifest.ended_after.is_some_and(|runs| record_count < runs) {
            shards.iter_mut().for_each(|shard| shard.ended = None);
        }
        shards
    }
}
