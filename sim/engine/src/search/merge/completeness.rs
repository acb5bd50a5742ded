//! Describes the runs that a sweep lacks.

use crate::search::sweep::{Shard, manifest::Manifest, records::is_done};
use squall_collections::Collect;
use squall_report::Sweep;
use std::collections::{BTreeMap, BTreeSet};

/// The maximum number of missing seeds that are listed for each scenario.
const MAX_LISTED_SEEDS: usize = 5;

/// The runs of one scenario that no shard recorded.
#[derive(Default)]
struct MissingRuns {
    count: usize,
    listed_seeds: Vec<String>,
}

/// Describes what keeps a sweep from passing even without a failure, if anything does.
pub(crate) fn describe_missing(manifest: &Manifest, sweep: &Sweep) -> Option<String> {
    let reason = manifest.untested.as_ref().or(manifest.hidden.as_ref());
    let untested = || Some(squall_input::escape(reason?).to_string());
    describe_missing_runs(manifest, sweep).or_else(untested)
}

/// Describes the missing runs and shards, if there are any. Runs that a shard skipped because it
/// reached a limit, such as its time budget, do not count as missing.
fn describe_missing_runs(manifest: &Manifest, sweep: &Sweep) -> Option<String> {
    let has_all_records = manifest.ended_after.is_none_or(|runs| sweep.runs() >= runs);
    if manifest.ended.is_some() && has_all_records {
        return None;
    }
    let mut missing: BTreeMap<&str, MissingRuns> = BTreeMap::new();
    for run in manifest.runs(manifest.shard) {
        let mut stopped = manifest.merged.iter().filter(|m| m.ended.is_some());
        let is_skipped = has_all_records && stopped.any(|merged| run.is_in(merged.shard));
        if is_skipped || is_done(sweep, &run) {
            continue;
        }
        let runs = missing.entry(run.scenario()).or_default();
        runs.count += 1;
        if runs.count <= MAX_LISTED_SEEDS {
            runs.listed_seeds.push(run.seed_text());
        }
    }
    let mut text = match missing.values().map(|runs| runs.count).sum() {
        0usize => return None,
        1 => "1 run is missing: ".to_string(),
        count => format!("{count} runs are missing: "),
    };
    let describe = |(scenario, runs): (&&str, &MissingRuns)| {
        let seeds = runs.listed_seeds.join(", ");
        match runs.count - runs.listed_seeds.len() {
            0 => format!("{scenario} {seeds}"),
            more => format!("{scenario} {seeds} and {more} more"),
        }
    };
    text += &missing.iter().map(describe).collect::<Vec<_>>().join("; ");
    let absent = absent_shards(manifest);
    if !absent.is_empty() {
        text += &format!("; no results from shard {}", absent.join(", "));
    }
    Some(text)
}

/// Returns the names of the shards that were not among the inputs.
fn absent_shards(manifest: &Manifest) -> Vec<String> {
    let present: BTreeSet<Shard> = manifest.merged.iter().filter_map(|m| m.shard).collect_set();
    let count = present.iter().map(|shard| shard.count()).max().unwrap_or(1);
    (1..=count)
        .filter_map(|index| Shard::new(index, count))
        .filter(|shard| count > 1 && !present.contains(shard))
        .map(|shard| shard.to_string())
        .collect()
}

/// Describes each limit that stopped shards early, and names those shards.
pub(super) fn describe_early_stops(manifest: &Manifest) -> Vec<String> {
    let mut by_reason: BTreeMap<&str, Vec<String>> = BTreeMap::new();
    for merged in &manifest.merged {
        if let Some(reason) = &merged.ended {
            let name = merged.shard.map(|shard| shard.to_string());
            by_reason.entry(reason).or_default().extend(name);
        }
    }
    let describe = |(reason, shards): (&str, Vec<String>)| {
        if shards.is_empty() {
            reason.to_string()
        } else {
            format!("{reason} (shard {})", shards.join(", "))
        }
    };
    by_reason.into_iter().map(describe).collect()
}
