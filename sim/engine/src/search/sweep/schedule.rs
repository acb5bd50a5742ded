//! Lists the runs of a sweep and assigns them to shards.
//!
//! This needs only the manifest and no scenario files, so a merge can compute the same list.

use super::shard::Shard;
use serde::{Deserialize, Serialize};
use squall_report::SelectedScenario;
use squall_scenario::{
    CANDIDATES_PER_RUN,
    probe::{FailedProbe, Measurements},
};
use std::{collections::BTreeMap, ops::Range, path::PathBuf};

/// The default number of seeds for each scenario.
pub const DEFAULT_SEED_COUNT: u64 = 20;

/// The manifest's entry for one scenario or plan.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct ScenarioEntry {
    pub(crate) path: PathBuf,
    /// The seed from which the plan was generated, or `None` if the file is a scenario. A plan runs
    /// once, whereas a scenario runs once per seed.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) plan: Option<String>,
    /// The maximum number of seeds to run, if the scenario expects a violation. This limit is
    /// independent of the sweep's number of seeds.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) within_seeds: Option<u64>,
    /// The results and coverage that are expected of the scenario. The `seeds` field of this value
    /// is left at 0, because the number of runs depends on the shard.
    pub(crate) expected: SelectedScenario,
    /// The fault kinds that only the scenario's swarm injects, or `None` if it has no swarm.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) swarm: Option<Vec<String>>,
    /// True if the scenario's system allows several runs in one process; see
    /// [`squall_run::Pack::may_share_process`].
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(crate) may_share_process: bool,
    /// The name of the scenario's system. It is known only if the scenario's file has been loaded.
    #[serde(skip)]
    pub(crate) system: String,
    /// The results of the scenario's probes, from which workers plan.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) measurements: Option<Measurements>,
    /// The number of seeds to run, if it differs from the sweep's.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) seed_count: Option<u64>,
    /// If the scenario allows feedback, whether that chooses its seeds. The sweep's range then
    /// numbers its runs.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) feedback: Option<bool>,
    /// The seeds that the sweep has added, because an obligation was open.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(crate) extra_seeds: Vec<u64>,
}

impl ScenarioEntry {
    pub(crate) fn failed_probes(&self) -> impl Iterator<Item = &FailedProbe> {
        self.measurements
            .iter()
            .flat_map(|measured| measured.failed_probes())
    }
}

/// One run of a sweep. The struct is kept small because a sweep can have millions of runs.
#[derive(Clone, Copy, Debug)]
pub(crate) struct ScheduledRun<'a> {
    pub(crate) entry: &'a ScenarioEntry,
    /// The seed to run or, with feedback, the run's number. It is `None` for a plan or a probe.
    pub(super) seed: Option<u64>,
    /// The probe that this run repeats, in place of a seed.
    pub(super) probe: Option<&'a FailedProbe>,
    /// True if the seed is one of [`ScenarioEntry::extra_seeds`].
    pub(super) is_extra: bool,
    /// The number that assigns this run to a shard: the shard's zero-based index is this number
    /// modulo the shard count.
    shard_key: u64,
}

impl<'a> ScheduledRun<'a> {
    /// Returns the run of a seed that the sweep has added.
    pub(super) fn extra(entry: &'a ScenarioEntry, seed: u64) -> Self {
        ScheduledRun {
            entry,
            seed: Some(seed),
            probe: None,
            is_extra: true,
            shard_key: 0,
        }
    }

    /// Returns true if the run is a requested seed of a scenario that is expected to pass. Returns false if
    /// the file is a plan or expects a violation.
    pub(super) fn is_ordinary(&self) -> bool {
        self.seed.is_some() && self.entry.within_seeds.is_none() && !self.is_extra
    }

    pub(crate) fn scenario(&self) -> &'a str {
        &self.entry.expected.scenario
    }

    /// Returns the seeds among which feedback chooses this run, if it does.
    pub(crate) fn candidates(&self) -> Option<Range<u64>> {
        let number = self
            .seed
            .filter(|_| self.entry.feedback == Some(true) && !self.is_extra)?;
        Some(number * CANDIDATES_PER_RUN..(number + 1) * CANDIDATES_PER_RUN)
    }

    /// Returns the seed as it appears in the run's record, or the range of its candidates.
    pub(crate) fn seed_text(&self) -> String {
        if let Some(seeds) = self.candidates() {
            return format!("{seeds:?}");
        }
        match (self.seed, self.probe) {
            (Some(seed), _) => seed.to_string(),
            (None, Some(probe)) => probe.seed.clone(),
            (None, None) => self.entry.plan.clone().unwrap_or_default(),
        }
    }

    /// Returns true if the run belongs to `shard`. `None` means the whole sweep.
    pub(crate) fn is_in(&self, shard: Option<Shard>) -> bool {
        shard.is_none_or(|shard| self.shard_key % shard.count() == shard.index() - 1)
    }
}

/// Returns the runs of a shard, or of the whole sweep, in order: the probes that broke a service,
/// plans, then canaries (scenarios that are expected to fail), then pairs and cuts of requests, then
/// all other scenarios seed by seed, and then the added seeds.
///
/// Canaries come early so that they have a result even if the sweep runs out of time. Pairs and cuts
/// are cheap and finite, so they do not wait for the seeds of a swarm. Crash points are finite too, so
/// other scenarios get only their default number of seeds until those are covered.
pub(super) fn schedule(
    entries: &[ScenarioEntry],
    seeds: Range<u64>,
    shard: Option<Shard>,
) -> impl Iterator<Item = ScheduledRun<'_>> {
    let (plans, scenarios): (Vec<_>, Vec<_>) = entries.iter().partition(|e| e.plan.is_some());
    let (canaries, ordinary): (Vec<_>, Vec<_>) = scenarios
        .into_iter()
        .partition(|entry| entry.within_seeds.is_some());
    let cases_of = |entry: &ScenarioEntry| entry.measurements.as_ref()?.request_cases();
    let (listed, ordinary): (Vec<_>, Vec<_>) = ordinary
        .into_iter()
        .partition(|entry| cases_of(entry).is_some());
    let first_seed = seeds.start;
    let plan_count = plans.len() as u64;
    let plan_runs = plans.into_iter().zip(0..).map(|(entry, i)| ScheduledRun {
        entry,
        seed: None,
        probe: None,
        is_extra: false,
        shard_key: i,
    });
    // All seeds of a canary belong to one shard, because the first violation makes the rest
    // unnecessary.
    let rounds = canaries.iter().filter_map(|entry| entry.within_seeds).max();
    let canary_keys = Vec::from_iter(canaries.iter().map(|entry| &entry.expected.scenario));
    let canary_runs = (0..rounds.unwrap_or(0)).flat_map(move |round| {
        let numbered = canaries.iter().copied().zip(0..);
        numbered
            .filter(|(entry, _)| entry.within_seeds > Some(round))
            .map(|(entry, i)| ScheduledRun {
                entry,
                seed: Some(first_seed.saturating_add(round)),
                probe: None,
                is_extra: false,
                shard_key: i,
            })
            .collect::<Vec<_>>()
    });
    let runs_per_seed = ordinary.len() as u64;
    let seed_count = seeds.end.saturating_sub(first_seed);
    let count_of = move |entry: &ScenarioEntry| entry.seed_count.unwrap_or(seed_count);
    let first_rounds = seed_count.min(DEFAULT_SEED_COUNT);
    let own_counts = ordinary.iter().filter_map(|entry| entry.seed_count);
    let finite_rounds = own_counts.fold(first_rounds, u64::max);
    let has_open_ended = ordinary.iter().any(|entry| entry.seed_count.is_none());
    let last_round = if has_open_ended { seed_count } else { 0 };
    let in_rounds = move |rounds: Range<u64>| {
        let ordinary = ordinary.clone();
        let numbers =
            rounds.start.saturating_mul(runs_per_seed)..rounds.end.saturating_mul(runs_per_seed);
        numbers.map(move |n| ScheduledRun {
            entry: ordinary[(n % runs_per_seed) as usize],
            seed: Some(first_seed + n / runs_per_seed),
            probe: None,
            is_extra: false,
            shard_key: plan_count + n,
        })
    };
    let early_runs = in_rounds(0..finite_rounds).filter(move |run| {
        let count = run.entry.seed_count.unwrap_or(first_rounds);
        run.seed.is_some_and(|seed| seed - first_seed < count)
    });
    let late_runs =
        in_rounds(first_rounds..last_round).filter(|run| run.entry.seed_count.is_none());
    let case_runs = listed.into_iter().flat_map(move |entry| {
        let count = cases_of(entry).unwrap_or(0).min(count_of(entry));
        (0..count).map(move |n| ScheduledRun {
            entry,
            seed: Some(first_seed.saturating_add(n)),
            probe: None,
            is_extra: false,
            shard_key: n,
        })
    });
    let probes = entries
        .iter()
        .flat_map(|entry| entry.failed_probes().map(move |probe| (entry, probe)));
    let probe_runs = probes.zip(0..).map(move |((entry, probe), i)| {
        // A probe can catch a canary, and so shares the shard of its seeds.
        let canary = canary_keys
            .iter()
            .position(|name| **name == entry.expected.scenario);
        ScheduledRun {
            entry,
            seed: None,
            probe: Some(probe),
            is_extra: false,
            shard_key: canary.map_or(i, |key| key as u64),
        }
    });
    let extra_runs = entries.iter().flat_map(|entry| {
        let seeds = entry.extra_seeds.iter();
        seeds.map(move |seed| ScheduledRun::extra(entry, *seed))
    });
    probe_runs
        .chain(plan_runs)
        .chain(canary_runs)
        .chain(case_runs)
        .chain(early_runs)
        .chain(late_runs)
        .chain(extra_runs)
        .filter(move |run| run.is_in(shard))
}

/// Returns an entry for each scenario that appears in `runs`. The entry holds the scenario's
/// expected results and its number of runs.
pub(crate) fn expectations<'a>(
    runs: impl Iterator<Item = ScheduledRun<'a>>,
) -> Vec<SelectedScenario> {
    let mut all: Vec<SelectedScenario> = Vec::new();
    let mut counts: BTreeMap<&str, u64> = BTreeMap::new();
    for run in runs {
        let count = counts.entry(run.scenario()).or_default();
        *count += 1;
        if *count == 1 {
            all.push(run.entry.expected.clone());
        }
    }
    for selected in &mut all {
        selected.seeds = counts[selected.scenario.as_str()];
    }
    all
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    fn entry(name: &str, seed_count: Option<u64>) -> ScenarioEntry {
        let expected = json!({ "scenario": name, "sometimes": [], "faults": [], "seeds": 0 });
        let entry = json!({ "path": name, "expected": expected, "seed_count": seed_count });
        serde_json::from_value(entry).unwrap()
    }

    #[test]
    fn a_long_sweep_starts_with_the_runs_of_the_default_one() {
        let entries = [entry("swarm", None), entry("points", Some(30))];
        let list = |count: u64| {
            let runs = schedule(&entries, 5..5 + count, None);
            Vec::from_iter(runs.map(|run| (run.scenario(), run.seed.unwrap(), run.shard_key)))
        };
        let (usual, long) = (list(DEFAULT_SEED_COUNT), list(100));
        assert_eq!((list(3).len(), usual.len(), long.len()), (33, 50, 130));
        assert_eq!(long[..50], usual);
        let rest = (20..100).map(|round| ("swarm", 5 + round, 2 * round));
        assert_eq!(long[50..], Vec::from_iter(rest));
    }
}
