//! Turns the probes that break the service into plans, which commands run besides the seeds.

use super::observed::{LAG, LAST, Observed, Runner, SPINNING, Stop};
use crate::{Plan, Scenario, ScheduledFault, faults::build::whole_micros, model::FailedProbe};
use std::time::Duration;

/// The time without an acknowledged write after which a service may be stuck.
const STALL: Duration = Duration::from_secs(30);

/// The time for which the load of a failed probe continues after the failure.
const MARGIN: Duration = Duration::from_secs(1);

/// The kinds of fault that always lose unsynced data.
const POWER_LOSSES: [&str; 2] = ["disk-lose-unsynced", "disk-torn-write"];

impl FailedProbe {
    /// Describes the probe `name` of `tested`, in which `plan` had a violation of this `kind`. Returns
    /// `None` if `tested` is a canary for another checker, whose seeds would ignore the violation too.
    pub(super) fn new(
        tested: &Scenario,
        name: &str,
        plan: &Plan,
        kind: &str,
        about: String,
    ) -> Option<FailedProbe> {
        let mut scenario = plan.clone().into_written();
        let seed = format!("probe-{name}");
        // A probe has no planted bug, so it cannot catch a canary that enables one.
        if let Some(checker) = tested.expect.checker().filter(|_| tested.bugs.is_empty()) {
            if kind.split('/').next() != Some(checker) {
                return None;
            }
            scenario.expect = tested.expect.clone();
        }
        scenario.seed = Some(seed.clone());
        scenario.about = about.clone();
        let plan = Plan::try_from(scenario).expect("a plan needs no particular name");
        Some(FailedProbe {
            seed,
            kind: kind.to_string(),
            about,
            plan: plan.to_yaml_text(),
        })
    }
}

/// The result of a measurement, and the probes that broke the service during it.
pub(super) struct Collected<T> {
    pub(super) measured: T,
    pub(super) failed: Vec<FailedProbe>,
}

/// Runs `measure` with a runner that examines each probe that ends early. Returns its result, and
/// the first probe that shows each kind of violation. Probes that are checked in full are left to
/// `measure`. `purpose` is part of the names of the runs.
pub(super) fn collect<T>(
    scenario: &Scenario,
    purpose: &str,
    run: &mut Runner<'_>,
    measure: impl FnOnce(&mut Runner<'_>) -> T,
) -> Collected<T> {
    let mut failed = Vec::new();
    let mut kinds = Vec::new();
    let mut count = 0;
    let result = measure(&mut |plan, stop| {
        let observed = run(plan, stop)?;
        count += 1;
        if stop.is_checked {
            return Ok(observed);
        }
        let is_new = |run: &Observed| run.failure().is_none_or(|kind| !kinds.contains(&kind));
        if is_new(&observed)
            && let Some(short) = suspect_part(scenario, plan, stop, &observed)
            && let Some(whole) = if observed.is_spinning {
                Some(observed.clone())
            } else {
                check(&short, observed.violation.is_some(), run).filter(is_new)
            }
            && let Some(kind) = whole.failure()
        {
            let about = format!("a probe run breaks the service ({kind})");
            failed.extend(FailedProbe::new(
                scenario,
                &format!("{purpose}-{count}"),
                &short,
                &kind,
                about,
            ));
            kinds.push(kind);
        }
        if observed.is_spinning {
            Err(SPINNING.to_string())
        } else {
            Ok(observed)
        }
    });
    Collected {
        measured: result,
        failed,
    }
}

/// Runs `plan` to its end. A crash or wrong data needs no wait for a late recovery.
fn check(plan: &Plan, seems_unsafe: bool, run: &mut Runner<'_>) -> Option<Observed> {
    let is_brief = seems_unsafe && plan.command_host().is_none();
    let brief = is_brief.then(|| run(&plan.clone().without_overtime(), &Stop::checked()).ok());
    brief
        .flatten()
        .filter(|probe| probe.is_unsafe)
        .or_else(|| run(plan, &Stop::checked()).ok())
}

/// Returns the plan of a probe up to the time at which the service failed or stopped taking writes.
/// Returns `None` if it did neither, or if only a fault that the scenario does not test explains it.
fn suspect_part(scenario: &Scenario, plan: &Plan, stop: &Stop, run: &Observed) -> Option<Plan> {
    if run.is_spinning {
        // The run has no history, so its time of failure is unknown. It ends there by itself.
        return Some(plan.clone());
    }
    let fired = |fault: &ScheduledFault| run.effect_time(fault.id.as_ref()?);
    let at = match &run.violation {
        Some(violation) => violation.at,
        None => {
            let last = run.writes.last()?;
            let has_failures = run
                .failed_writes
                .last()
                .is_some_and(|time| *time >= last.start);
            if !has_failures || run.end < last.end + STALL {
                return None;
            }
            plan.faults
                .iter()
                .filter_map(fired)
                .fold(last.end, Duration::max)
        }
    };
    let has_fired = |fault: &ScheduledFault| fired(fault).is_some_and(|time| time <= at);
    let is_crash = run
        .violation
        .as_ref()
        .is_some_and(|violation| violation.is_crash);
    let is_fair = |fault: &ScheduledFault| {
        !matches!(fault.id.as_deref(), Some(LAST | LAG))
            || is_tested(scenario, fault)
            || (is_crash && !is_power_loss(fault))
    };
    let mut faults = plan.faults.iter().filter(|scheduled| has_fired(scheduled));
    if !faults.all(is_fair) {
        return None;
    }
    // Only the probes of `crash_points` have the scenario's own faults.
    if stop.silence.is_none() && scenario.needs_whole_run() {
        return Some(plan.clone());
    }
    let mut short = plan.clone().into_written();
    short.faults.retain(has_fired);
    let scripts = short
        .workloads
        .iter()
        .filter_map(|workload| workload.last_at());
    let end = whole_micros(scripts.fold(at, Duration::max) + MARGIN);
    short.duration = short.duration.min(end);
    Plan::try_from(short).ok()
}

fn is_power_loss(entry: &ScheduledFault) -> bool {
    POWER_LOSSES.contains(&entry.fault.kind()) || entry.fault.to_yaml()["power_loss"] == true
}

/// Returns whether the scenario requires the service to survive faults like this one of a probe.
fn is_tested(scenario: &Scenario, entry: &ScheduledFault) -> bool {
    let mut kinds = scenario.applicable_swarm_kinds();
    // Only chains and crash points are sure to hit all nodes at once.
    if scenario.cluster.smallest() == 1 {
        kinds.extend(
            scenario
                .faults
                .iter()
                .map(|scheduled| scheduled.fault.kind()),
        );
    } else if scenario.swarm_shape.chains.is_none() {
        kinds.clear();
    }
    if scenario.crash_points.is_some() {
        let crashes = scenario.crashes(scenario.named_crash_states());
        let states = scenario.empty_point_list().states as usize;
        kinds.extend(crashes.iter().take(states).map(|crash| crash.state.kind()));
    }
    match entry.fault.kind() {
        "kill" if is_power_loss(entry) => kinds.iter().any(|kind| POWER_LOSSES.contains(kind)),
        kind => kinds.contains(&kind),
    }
}
