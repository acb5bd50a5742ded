//! Combines the shards of a sweep into the result that one machine would have produced.
//!
//! ```no_run
//! use squall_engine::{Error, Exit, merge};
//!
//! fn merge_downloads() -> Result<Exit, Error> {
//!     let inputs = ["shard-1.zip".into(), "shard-2.zip".into()];
//!     let outcome = merge::merge(&inputs, &merge::MergeOptions::default(), &|_| {})?;
//!     outcome.write_html()?;
//!     outcome.into_result()
//! }
//! ```

pub(crate) mod completeness;
mod copy;
mod error;
mod input;

pub use error::{MergeError, ShardDifference};

use crate::{
    Error,
    artifacts::create_report_dir,
    guard::known::KnownSources,
    inputs::{Changes, InputLog, Scope},
    search::sweep::{
        SweepEvent, SweepOutcome,
        lines::merge_lines,
        outcome::{load_shrunk_plans, load_summaries},
        schedule::expectations,
    },
};
use squall_report::Sweep;
use std::{
    collections::BTreeSet,
    fs::File,
    io::{BufWriter, Write},
    path::PathBuf,
};

/// Options for [`merge`].
#[derive(Clone, Debug)]
pub struct MergeOptions {
    /// The directory below which the merged report directory is created.
    pub reports: PathBuf,
    /// If true, shards from different builds are accepted if they ran at the same commit.
    pub trust_commit: bool,
    /// If true, what only the runs discover, such as assertions and crash points, must be tested too.
    pub strict: bool,
}

impl Default for MergeOptions {
    fn default() -> MergeOptions {
        MergeOptions {
            reports: PathBuf::from("reports"),
            trust_commit: false,
            strict: false,
        }
    }
}

/// Merges the sweeps in `paths` into a new report directory, with their records and saved runs.
///
/// Each path is a sweep's directory, or a directory or zip archive that contains sweep directories.
/// Missing runs do not cause an error. Instead, the returned outcome lists them and is not a pass.
pub fn merge(
    paths: &[PathBuf],
    options: &MergeOptions,
    on_event: &(dyn Fn(SweepEvent<'_>) + Sync),
) -> Result<SweepOutcome, Error> {
    merge_with_known_failures(paths, options, &KnownSources::default(), on_event)
}

/// Like [`merge`], with these lists of known failures. The default `sources` select the lists
/// that the shards were given, as they are now.
pub fn merge_with_known_failures(
    paths: &[PathBuf],
    options: &MergeOptions,
    sources: &KnownSources,
    on_event: &(dyn Fn(SweepEvent<'_>) + Sync),
) -> Result<SweepOutcome, Error> {
    let input::Inputs {
        sweeps: inputs,
        _archives,
    } = input::load_all(paths, options.trust_commit)?;
    let observed = input::observed_by_all(&inputs, on_event)?;
    let mut sources = sources.or_recorded(&inputs[0].manifest.known_failures);
    let known = sources.load(vec![])?;
    let dir = create_report_dir(&options.reports)?;
    let path = dir.join("records.jsonl");
    let mut records = BufWriter::new(File::create_new(&path).map_err(Error::io(&path))?);
    let mut sweep = Sweep::with_known_failures(known);
    let mut shards = BTreeSet::new();
    let any_sharded = inputs.iter().any(|input| input.manifest.shard.is_some());
    let listings_differ = !Changes::between(&observed, &observed, Scope::Checkout).is_empty();
    for input in &inputs {
        let record_count =
            copy::copy_sweep(input, listings_differ, &dir, &mut sweep, &mut records)?;
        shards.extend(input.shards(record_count, any_sharded));
    }
    records.flush().map_err(Error::io(&path))?;

    // Early stops are stored per shard. If this result is merged again, they excuse the missing
    // runs of those shards only.
    let mut manifest = inputs[0].manifest.clone();
    manifest.shard = None;
    manifest.set_strict(options.strict);
    manifest.ended = None;
    manifest.budget_spent = false;
    manifest.reports = Default::default();
    manifest.ended_after = Some(sweep.runs());
    // JSON cannot hold other paths.
    sources.files.retain(|path| path.to_str().is_some());
    manifest.known_failures = sources;
    manifest.merged = shards.into_iter().collect();
    for input in &inputs {
        manifest.retain_common_environment(&input.manifest.environment);
    }
    manifest.untested = inputs
        .iter()
        .find_map(|input| input.manifest.untested.clone());
    manifest.hidden = inputs
        .iter()
        .find_map(|input| input.manifest.hidden.clone());
    manifest.save(&dir)?;
    InputLog::write(&dir, observed)?;

    sweep.selected = expectations(manifest.runs(None));
    sweep.context = manifest.context();
    sweep.context.strict = options.strict;
    sweep.context.incomplete = completeness::describe_missing(&manifest, &sweep);
    let mut reasons = Vec::from_iter(sweep.context.incomplete.clone());
    reasons.extend(completeness::describe_early_stops(&manifest));
    sweep.cut_short = (!reasons.is_empty()).then(|| reasons.join("; "));
    let dirs = Vec::from_iter(inputs.iter().map(|input| input.dir.as_path()));
    merge_lines(&dirs, &mut sweep, &dir)?;
    load_shrunk_plans(&mut sweep);
    load_summaries(&mut sweep, on_event);
    Ok(SweepOutcome::new(sweep, dir))
}
