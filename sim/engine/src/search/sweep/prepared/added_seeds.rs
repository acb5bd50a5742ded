//! Runs rounds of further seeds after a sweep's schedule, while obligations are open.

use crate::{
    Error, Systems, scenario,
    search::sweep::{
        extra_seeds::ExtraSeeds,
        manifest::Manifest,
        passed::Passed,
        runner::{Execution, Runner, StopReason},
        schedule::{ScenarioEntry, ScheduledRun, expectations},
    },
};
use squall_report::Sweep;
use squall_scenario::{CANDIDATES_PER_RUN, Scenario};
use std::collections::{BTreeMap, btree_map::Entry};

/// A scenario that has had an open obligation.
struct Candidate {
    scenario: Scenario,
    seeds: ExtraSeeds,
}

/// Continues `execution`, which `first` has made, and adds the further seeds to `manifest`.
pub(super) fn execute(
    first: &Runner<'_>,
    manifest: &mut Manifest,
    mut execution: Execution,
) -> Execution {
    let mut candidates = BTreeMap::new();
    loop {
        let may_continue = matches!(execution.stop, None | Some(StopReason::Quiet))
            && execution.hidden_scenario.is_none();
        let sweep = &mut execution.log.sweep;
        if !may_continue || !sweep.failures().is_empty() {
            return execution;
        }
        let earlier_runs = sweep.seeds_run();
        let round = match next_round(first, manifest, sweep, &mut candidates) {
            Ok(round) if round.is_empty() => return execution,
            Ok(round) => round,
            Err(error) => {
                execution.fail(error);
                return execution;
            }
        };
        let runs = round.iter().flat_map(|(index, seeds)| {
            let entry = &manifest.scenarios[*index];
            seeds.iter().map(|seed| ScheduledRun::extra(entry, *seed))
        });
        let runner = Runner {
            runs: &Vec::from_iter(runs),
            earlier_runs,
            passed: Passed::default(),
            ..*first
        };
        let earlier_stop = execution.stop;
        execution = runner.execute(execution.log);
        execution.stop = execution.stop.or(earlier_stop);
    }
}

/// Chooses the next seeds of each scenario, by its index in `manifest`, and stores them there.
fn next_round(
    runner: &Runner<'_>,
    manifest: &mut Manifest,
    sweep: &mut Sweep,
    candidates: &mut BTreeMap<usize, Candidate>,
) -> Result<BTreeMap<usize, Vec<u64>>, Error> {
    sweep.selected = expectations(manifest.runs(None));
    sweep.context = manifest.context();
    sweep.context.strict = runner.settings.strict;
    let mut round = BTreeMap::new();
    let end = manifest.seeds.end;
    for (index, entry) in manifest.scenarios.iter_mut().enumerate() {
        let mut all = sweep.selected.iter();
        let selected = all.find(|selected| selected.scenario == entry.expected.scenario);
        let is_open = |selected: &_| entry.plan.is_none() && ExtraSeeds::may_help(sweep, selected);
        let Some(selected) = selected.filter(|selected| is_open(selected)) else {
            continue;
        };
        let Candidate { scenario, seeds } = match candidates.entry(index) {
            Entry::Occupied(known) => known.into_mut(),
            Entry::Vacant(place) => {
                let systems = runner.launcher.executor.systems();
                place.insert(load(systems, runner.bugs, entry, end)?)
            }
        };
        let seeds = seeds.next_round(sweep, selected, scenario);
        if !seeds.is_empty() {
            entry.extra_seeds.extend(&seeds);
            round.insert(index, seeds);
        }
    }
    if !round.is_empty() {
        manifest.save(runner.dir)?;
    }
    Ok(round)
}

/// Adds seeds that draw each varied value. Planning alone finds them, so all shards add the same.
pub(super) fn draw_values(manifest: &mut Manifest, systems: &Systems) -> Result<(), Error> {
    let all = manifest.scenarios.iter_mut();
    for entry in all.filter(|entry| entry.plan.is_none()) {
        let candidate = load(systems, &manifest.bugs, entry, manifest.seeds.end)?;
        entry.extra_seeds = candidate.seeds.of_values(&candidate.scenario);
    }
    Ok(())
}

/// Loads the scenario of `entry`, whose requested runs have numbers below `end`.
fn load(
    systems: &Systems,
    bugs: &[String],
    entry: &ScenarioEntry,
    end: u64,
) -> Result<Candidate, Error> {
    let mut loaded = scenario::load_unmeasured(&entry.path, bugs, systems)?;
    loaded.adopt(entry.measurements.as_ref())?;
    let first = match entry.feedback {
        Some(true) => end * CANDIDATES_PER_RUN,
        Some(false) | None => end,
    };
    Ok(Candidate {
        scenario: loaded.scenario,
        seeds: ExtraSeeds::new(first, &entry.extra_seeds),
    })
}
