//! The experiments that `explain` runs to find the cause of a failure. Each experiment reruns the
//! failing plan with one kind of change.

use super::{
    faults::{FaultResult, rank},
    finding::{Finding, RERANDOMIZED_RUNS, Search, Threshold},
    runner::{OWN_TIMING, Runner, Steps},
};
use crate::{
    Error,
    lab::{
        change::Change,
        experiment::{Experiment, Sample, Store, Tally, Timings},
    },
    violation::{Failure, GuiltyStep},
};
use squall_history::{EffectChange, EffectResult, Entry, EntryKind, SimTime};
use squall_judge::all_checkers;
use squall_report::{Cause, RunStatus};
use squall_run::Exemption;
use squall_scenario::{Plan, PlannedFault, PlannedStart, format_duration, shrink::cut_off};
use std::{collections::BTreeSet, time::Duration};

/// The number of failures that completes the measurement of the rate.
const FAILING_SEEDS_MAX: usize = 8;

/// The maximum number of other timing seeds that are tried to find more failing runs of the plan.
const TRIED_SEEDS_MAX: u64 = 24;

/// The time for which a shortened plan keeps running after the violation, so that the violation is
/// still observed.
const OBSERVATION_MARGIN: Duration = Duration::from_millis(50);

/// The minimum duration of a shortened plan.
const MIN_DURATION: Duration = Duration::from_millis(1);

/// Reports `cause`, and the role of each fault that it implies. `original` is the plan that was reduced.
/// The `guilty` step has its own finding.
pub(super) fn report_cause(
    runner: &mut Runner<'_>,
    original: &Plan,
    cause: Option<&Cause>,
    guilty: Option<&GuiltyStep>,
) {
    if let Some(mut cause) = cause.cloned() {
        if guilty.is_some() {
            cause.code.retain(|place| !place.is_blame);
        }
        runner.report(Finding::Cause(cause.brief_text().trim_end().to_string()));
    }
    let result = |fault: &PlannedFault| {
        let needed =
            cause.and_then(|cause| cause.faults.iter().find(|needed| needed.id == fault.id));
        // Runs that may have passed by chance support no role.
        let is_doubtful = needed.is_some_and(|needed| !needed.is_certain);
        let needed = needed.filter(|_| !is_doubtful);
        let is_alone = needed.is_some()
            && cause.is_some_and(|cause| cause.faults.len() + cause.untested.len() == 1);
        let is_untested =
            is_doubtful || cause.is_none_or(|cause| cause.untested.contains(&fault.id));
        FaultResult {
            name: match &fault.start {
                PlannedStart::At(at) => format!("{}, at {}", fault.id, format_duration(*at)),
                PlannedStart::On(wait) => format!("{}, on {}", fault.id, wait.event.name()),
            },
            // The reduced plan is one failing run without every other fault.
            without: match needed {
                Some(needed) => Tally {
                    failed: needed.without.failed as usize,
                    total: needed.without.runs as usize,
                },
                None => Tally::of((!is_untested).then_some(true)),
            },
            alone: Tally::of(is_alone.then_some(true)),
        }
    };
    let mut results = Vec::from_iter(original.planned_faults().iter().map(result));
    rank(&mut results);
    runner.report(Finding::Faults(results));
}

/// Reports how often the unchanged plan fails under other timings. Returns the number of results that
/// came from `store`.
pub(super) fn measure_rate(
    runner: &mut Runner<'_>,
    plan: &Plan,
    store: Store,
) -> Result<usize, Error> {
    let target = runner.target;
    let mut reused = 0;
    let mut sample = Sample::new(plan, Timings::AfterSetup, !target.is_plain());
    if !runner.is_stopped() {
        // Without this run, the stored results are merely not reused.
        let own = runner.lab.run_own(plan, false).ok();
        let systems = runner.lab.executor.systems();
        reused = own
            .as_ref()
            .map_or(0, |own| store.resume(plan, own, &mut sample, systems));
        let is_enough = |tally: Tally| tally.failed >= FAILING_SEEDS_MAX;

        runner.lab.measure(
            target,
            plan,
            &mut sample,
            TRIED_SEEDS_MAX,
            runner.budget,
            is_enough,
        )?;
        store.save(plan, own.as_ref(), &sample, systems);
    }
    let (finished, unfinished): (Vec<_>, Vec<_>) = sample
        .results
        .iter()
        .partition(|run| run.verdict <= RunStatus::Invalid);
    runner.lab.uncounted += unfinished.len();
    let tally = Tally::of(finished.iter().map(|run| target.is_in(run)));
    runner.report(Finding::Reproducibility(tally));
    Ok(reused)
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
    let mut is_complete = true;
    needed.retain(|target| {
        let mut experiment = Experiment::from(plan.clone());
        experiment.change.spared = Some(*target);
        let tally = runner.tally(Some(experiment), Timings::Whole, OWN_TIMING, |_| false);
        is_complete &= tally.total > 0;
        tally.none_failed()
    });
    let needed = is_complete.then_some(needed);
    runner.report(Finding::Targets { affected, needed });
}

/// Returns the hosts and links to which an effect was applied, sorted and without duplicates.
fn affected_targets(history: &[Entry]) -> Vec<Exemption> {
    use EffectResult::{NoTarget, Refused, Stopped, TimedOut};
    let mut targets = BTreeSet::new();
    for entry in history {
        let EntryKind::Effect(effect) = &entry.what else {
            continue;
        };
        if let Stopped
        | NoTarget
        | Refused
        | TimedOut
        | EffectResult::Spared
        | EffectResult::Abandoned = effect.result
        {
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
    failure: &Failure,
) -> Option<(SimTime, SimTime)> {
    let violated_at = failure.at;
    let end = (violated_at + OBSERVATION_MARGIN).min(SimTime(0) + plan.duration);
    runner.report(Finding::Search(Search::EndEarly));
    let ending_early = |at| ending_at(plan, at, Change::default());
    let steps = Steps {
        experiment_at: &ending_early,
        numbers: OWN_TIMING,
    };
    let inevitable = match runner.verify_and_search(SimTime(0), end, steps) {
        // A threshold this close to 0 cannot be distinguished from the start of the run.
        Threshold::Between(SimTime(0), _) => Threshold::Always,
        other => other,
    };
    runner.report(Finding::Inevitable(inevitable));
    let damage = match inevitable {
        // The checker knows the moment exactly.
        _ if failure.guilty.is_some() => None,
        Threshold::Always => find_damage(runner, plan, (SimTime(0), SimTime(0)), violated_at),
        Threshold::Between(from, to) => find_damage(runner, plan, (from, to), violated_at),
        Threshold::Never | Threshold::Unfinished(..) => None,
    };

    // Later faults could cause a second violation of the same kind, so they are removed if the
    // failure is visible without them.
    let shortened = cut_off(plan, end.since(SimTime(0))).filter(|_| inevitable != Threshold::Never);
    let plan = shortened.as_ref().unwrap_or(plan);
    let unchanged = |_| Some(Experiment::from(plan.clone()));
    let numbers = Vec::from_iter(1..=RERANDOMIZED_RUNS);
    if !runner.is_stopped() {
        runner.report(Finding::Search(Search::Rerandomize));
        let steps = Steps {
            experiment_at: &unchanged,
            numbers: &numbers,
        };
        let threshold = runner.search(SimTime(0), violated_at, steps);
        runner.report(Finding::TimingMatters(threshold));
    }
    damage
}

/// Returns `plan`, shortened to end at `at`, with `change`. Returns `None` if the shortened plan
/// is not valid.
fn ending_at(plan: &Plan, at: SimTime, change: Change) -> Option<Experiment> {
    let duration = at.since(SimTime(0)).min(plan.duration).max(MIN_DURATION);
    cut_off(plan, duration).map(|plan| Experiment { plan, change })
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
    let (_, inevitable_at) = inevitable;
    let without_clients = |at: SimTime| {
        let change = Change {
            clients_leave: Some(at),
            ..Default::default()
        };
        ending_at(plan, at, change)
    };
    // A checker that also observes nodes could mistake stopped clients for unserved ones.
    let pack = runner.lab.executor.systems().get(&plan.system).ok()?;
    let mut checkers = all_checkers(pack.checkers());
    let threshold = if checkers.any(|c| c.name == runner.target.violation.checker && c.client_side)
    {
        runner.report(Finding::Search(Search::StopClients));
        let steps = Steps {
            experiment_at: &without_clients,
            numbers: OWN_TIMING,
        };
        runner.verify_and_search(inevitable_at, violated_at + OBSERVATION_MARGIN, steps)
    } else {
        Threshold::Always
    };
    let ((from, to), is_narrow) = match threshold {
        Threshold::Never => return None,
        // The run fails from its start, so there is no interval to show.
        Threshold::Always if inevitable_at == SimTime(0) => return None,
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
