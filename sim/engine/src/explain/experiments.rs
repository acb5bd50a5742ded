//! The experiments that `explain` runs to find the cause of a failure. Each experiment reruns the
//! failing plan with one kind of change.

use super::{
    faults::{FaultResult, rank},
    finding::{Finding, RERANDOMIZED_RUNS, Search, Threshold},
    runner::{Runner, Variant},
    tally::Tally,
};
use crate::violation::timing_seed;
use squall_history::{EffectChange, EffectResult, Entry, EntryKind, SimTime};
use squall_judge::all_checkers;
use squall_run::{Exemption, Overrides};
use squall_scenario::{
    Plan, PlannedStart, format_duration,
    shrink::{cut_off, with_faults},
};
use std::{collections::BTreeSet, time::Duration};

/// The maximum number of timing seeds with which each fault is tested.
const FAILING_SEEDS_MAX: usize = 8;

/// The maximum number of other timing seeds that are tried to find more failing runs of the plan.
const TRIED_SEEDS_MAX: u64 = 24;

/// The time for which a shortened plan keeps running after the violation, so that the violation is
/// still observed.
const OBSERVATION_MARGIN: Duration = Duration::from_millis(50);

/// The minimum duration of a shortened plan.
const MIN_DURATION: Duration = Duration::from_millis(1);

fn with_seeds(plan: &Plan, seeds: &[u64]) -> Vec<Variant> {
    let variant = |seed: &u64| (plan.with_world_seed(*seed), Overrides::default());
    seeds.iter().map(variant).collect()
}

/// Returns timing seeds (the seeds for latencies and scheduling) with which the unchanged plan
/// fails. The plan's own timing seed comes first.
pub(super) fn find_failing_seeds(runner: &mut Runner<'_>, plan: &Plan) -> Vec<u64> {
    let (mut failing, mut tally) = (vec![plan.world_seed()], Tally::default());
    let seeds: Vec<u64> = (1..=TRIED_SEEDS_MAX).map(timing_seed).collect();
    for batch in seeds.chunks(runner.jobs) {
        for (seed, fails) in batch.iter().zip(runner.run_batch(&with_seeds(plan, batch))) {
            tally.add(fails);
            failing.extend(fails.then_some(*seed));
        }
        if failing.len() >= FAILING_SEEDS_MAX {
            break;
        }
    }
    runner.report(Finding::Reproducibility(tally));
    failing.truncate(FAILING_SEEDS_MAX);
    failing
}

/// Runs the plan without each fault, and with each fault alone, using each of `failing_seeds`.
pub(super) fn test_faults(runner: &mut Runner<'_>, plan: &Plan, failing_seeds: &[u64]) {
    let faults = plan.planned_faults();
    let mut results = Vec::new();
    for (index, fault) in faults.iter().enumerate() {
        let mut tally_with = |keep: &dyn Fn(usize) -> bool| match with_faults(plan, keep) {
            Some(changed) => runner.tally(&with_seeds(&changed, failing_seeds)),
            // A fault that other faults refer to cannot be removed on its own.
            None => Tally::default(),
        };
        let without = tally_with(&|other| other != index);
        let alone = if faults.len() == 1 {
            let total = failing_seeds.len();
            Tally {
                failed: total,
                total,
            }
        } else {
            tally_with(&|other| other == index)
        };
        let name = match &fault.start {
            PlannedStart::At(at) => format!("{}, at {}", fault.id, format_duration(*at)),
            PlannedStart::On(wait) => format!("{}, on {}", fault.id, wait.event.name()),
        };
        results.push(FaultResult {
            name,
            without,
            alone,
        });
    }
    rank(&mut results);
    runner.report(Finding::Faults(results));
}

/// Runs the plan once for each host and link that a fault affected, with that host or link exempt
/// from all faults.
///
/// Only the plan's own timing seed is used, because a role such as `leader` may resolve to a
/// different host with a different seed.
pub(super) fn test_targets(runner: &mut Runner<'_>, plan: &Plan, history: &[Entry]) {
    let affected = affected_targets(history);
    if affected.is_empty() {
        return;
    }
    let mut needed = affected.clone();
    needed.retain(|target| {
        let overrides = Overrides {
            spared: Some(*target),
            ..Default::default()
        };
        runner.tally(&[(plan.clone(), overrides)]).none_failed()
    });
    let needed = (!runner.is_stopped()).then_some(needed);
    runner.report(Finding::Targets { affected, needed });
}

/// Returns the hosts and links to which an effect was applied, sorted and without duplicates.
fn affected_targets(history: &[Entry]) -> Vec<Exemption> {
    use EffectResult::{NoTarget, Refused, Stopped};
    let mut targets = BTreeSet::new();
    for entry in history {
        let EntryKind::Effect(effect) = &entry.what else {
            continue;
        };
        if let Stopped | NoTarget | Refused | EffectResult::Spared = effect.result {
            continue;
        }
        if let EffectChange::Cut { links }
        | EffectChange::Shape { links, .. }
        | EffectChange::ResetConnections { links, .. } = &effect.change
        {
            let links = links.iter();
            targets.extend(links.map(|(a, b)| Exemption::Link(*a.min(b), *a.max(b))));
        }
        targets.extend(effect.on.iter().map(|host| Exemption::Party(*host)));
    }
    targets.into_iter().collect()
}

/// Searches for the time at which the failure becomes unavoidable, and for the time after which the
/// failure no longer depends on timing. Returns the interval in which the failure becomes
/// unavoidable, if it was found.
///
/// Only the plan's own timing seed is used, because other seeds fail at other times.
pub(super) fn test_timing(
    runner: &mut Runner<'_>,
    plan: &Plan,
    violated_at: SimTime,
) -> Option<(SimTime, SimTime)> {
    let end = (violated_at + OBSERVATION_MARGIN).min(SimTime(0) + plan.duration);
    runner.report(Finding::Search(Search::EndEarly));
    let ending_early = |at| ending_at(plan, at, Overrides::default());
    let inevitable = match runner.verify_and_search((SimTime(0), end), &ending_early) {
        // A threshold this close to 0 cannot be distinguished from the start of the run.
        Threshold::Between(SimTime(0), _) => Threshold::Always,
        other => other,
    };
    runner.report(Finding::Inevitable(inevitable));
    let damage = match inevitable {
        Threshold::Always => find_damage(runner, plan, (SimTime(0), SimTime(0)), violated_at),
        Threshold::Between(from, to) => find_damage(runner, plan, (from, to), violated_at),
        Threshold::Never | Threshold::Unfinished(..) => None,
    };

    // Later faults could cause a second violation of the same kind, so they are removed if the
    // failure is visible without them.
    let shortened = cut_off(plan, end.since(SimTime(0))).filter(|_| inevitable != Threshold::Never);
    let plan = shortened.as_ref().unwrap_or(plan);
    let rerandomized = |at: SimTime| {
        let overrides = (1..=RERANDOMIZED_RUNS).map(|index| Overrides {
            drawn_anew: Some((at, timing_seed(index))),
            ..Default::default()
        });
        overrides.map(|each| (plan.clone(), each)).collect()
    };
    if !runner.is_stopped() {
        runner.report(Finding::Search(Search::Rerandomize));
        let threshold = runner.search((SimTime(0), violated_at), &rerandomized);
        runner.report(Finding::TimingMatters(threshold));
    }
    damage
}

/// Returns a list whose only element is `plan`, shortened to end at `at`, paired with `overrides`.
/// The list is empty if the shortened plan is not valid.
fn ending_at(plan: &Plan, at: SimTime, overrides: Overrides) -> Vec<Variant> {
    let duration = at.since(SimTime(0)).min(plan.duration).max(MIN_DURATION);
    Vec::from_iter(cut_off(plan, duration).map(|plan| (plan, overrides)))
}

/// Returns the interval in which the system does the damage that causes the violation.
///
/// After the interval `inevitable`, ending the plan early no longer prevents the failure. The
/// reason may merely be that a client is already waiting for a response, and the damage occurs
/// later, when that response is produced. This function detects that case by also stopping the
/// clients.
fn find_damage(
    runner: &mut Runner<'_>,
    plan: &Plan,
    inevitable: (SimTime, SimTime),
    violated_at: SimTime,
) -> Option<(SimTime, SimTime)> {
    let without_clients = |at: SimTime| {
        let overrides = Overrides {
            clients_leave: Some(at),
            ..Default::default()
        };
        ending_at(plan, at, overrides)
    };
    // A checker that also observes nodes could mistake stopped clients for unserved ones.
    let mut checkers = all_checkers(runner.systems.get(&plan.system).ok()?.checkers());
    let threshold = if checkers.any(|c| c.name == runner.target.violation.checker && c.client_side)
    {
        runner.report(Finding::Search(Search::StopClients));
        let range = (inevitable.1, violated_at + OBSERVATION_MARGIN);
        runner.verify_and_search(range, &without_clients)
    } else {
        Threshold::Always
    };
    let ((from, to), is_narrow) = match threshold {
        Threshold::Never => return None,
        // The run fails from its start, so there is no interval to show.
        Threshold::Always if inevitable.1 == SimTime(0) => return None,
        Threshold::Always => (inevitable, true),
        Threshold::Between(from, to) => ((from, to), true),
        Threshold::Unfinished(from, to) => ((from, to), false),
    };
    runner.report(Finding::Damage {
        from,
        to,
        is_narrow,
    });
    is_narrow.then_some((from, to))
}
