//! Finds a stuck node that a later fault has cured, so that the checks after the heal missed it.
//!
//! A rerun omits the faults from some moment on, and ends with the usual checks. It is made where a
//! fault meets a node that is [in doubt](NODE_IN_DOUBT), or ends a pause that was long enough for any
//! recovery. In a sample of the runs of binaries, it is also made before one restart.

use super::{
    fault_periods::{pauses, service_faults},
    loss_control::{self, LossTrial},
};
use crate::{
    Error, Systems,
    lab::{change::Change, executor::Job, further_runs, simulate},
};
use serde::{Deserialize, Serialize};
use squall_history::{
    Entry, EntryKind, LossStep, NodeId, Notice, Observation, Party, SimTime, stream,
};
use squall_judge::{
    CURABLE, LOST_TOLERANCE, OVERTIME_ENDED, Verdict, check_history, describe_lost_tolerance,
};
use squall_run::{NODE_IN_DOUBT, Run, Trial, awaited_steps};
use squall_scenario::Plan;
use std::{ops::Range, time::Duration};

const CHECKER: &str = "liveness";

/// The most moments that get a rerun. The latest ones are chosen, and those of doubts first.
const MOMENTS_MAX: usize = 3;

/// One in this many runs without such a moment is part of the sample.
const SAMPLE: u64 = 8;

/// The time by which the faults of a rerun end before the one that may cure a node.
const LEAD: Duration = Duration::from_millis(1);

/// A rerun whose faults end at this time.
#[derive(Serialize, Deserialize)]
pub(crate) struct CutOffJob {
    at: SimTime,
    change: Change,
}

/// A violation that a later fault could cure.
#[derive(Serialize, Deserialize)]
struct Curable {
    kind: String,
    summary: String,
}

#[derive(Serialize, Deserialize)]
pub(crate) struct CutOffResult {
    /// A violation that needs no further run.
    violation: Option<Curable>,
    trials: Vec<LossTrial>,
    cpu: Duration,
}

impl Job for CutOffJob {
    const NAME: &'static str = "cut-off";
    type Output = CutOffResult;

    fn execute(self, plan: &Plan, systems: &Systems) -> Result<CutOffResult, Error> {
        let run = simulate::unchecked(&plan.cut_off_at(Some(self.at)), &self.change, systems)?;
        Ok(CutOffResult {
            violation: stuck_node(&run.history),
            trials: loss_control::steps(&run.history).collect(),
            cpu: run.cpu,
        })
    }
}

fn stuck_node(history: &[Entry]) -> Option<Curable> {
    let results = check_history(history, &[CHECKER.to_string()], &[]);
    results
        .verdicts
        .into_iter()
        .find_map(|verdict| match verdict {
            (CHECKER, Verdict::Invalid(witness)) if CURABLE.contains(&witness.kind) => {
                Some(Curable {
                    kind: witness.kind.to_string(),
                    summary: witness.summary,
                })
            }
            _ => None,
        })
}

/// Returns the times of the faults before which the nodes are checked, in the order of the reruns.
fn moments(plan: &Plan, history: &[Entry], is_sampled: bool) -> Vec<SimTime> {
    let faults = service_faults(history);
    let steps = awaited_steps(plan);
    let effects = history.iter().filter_map(|entry| match &entry.what {
        EntryKind::Effect(effect) if steps.contains(&effect.fault.id) => Some((entry.t, effect)),
        _ => None,
    });
    let effects = Vec::from_iter(effects);
    // A node may wait for an operator. The many actions that a swarm draws for other nodes, or for much
    // later, are no reason.
    let is_on_its_own = |at: SimTime, node: Option<NodeId>| {
        let node = node.filter(|_| plan.repeats_early_faults());
        let mut later = effects.iter().filter(|(time, _)| *time >= at);
        !later.any(|(time, effect)| {
            node.is_none_or(|node| {
                effect.concerns(Party::Node(node)) && time.since(at) < plan.liveness.within
            })
        })
    };
    let doubts = history.iter().rev().filter_map(|entry| match entry.what {
        EntryKind::Event { event, node } if event == NODE_IN_DOUBT => {
            is_on_its_own(entry.t, node).then_some(entry.t)
        }
        _ => None,
    });
    let pauses = pauses(faults.clone(), plan.liveness.within)
        .into_iter()
        .rev();
    let mut all = Vec::new();
    for moment in doubts.chain(pauses.map(|pause| pause.end)) {
        if all.len() < MOMENTS_MAX && !all.contains(&moment) {
            all.push(moment);
        }
    }
    let mut rng = stream(plan.world_seed(), "restart to check before");
    if all.is_empty() && is_sampled && rng.ratio(1, SAMPLE) {
        let mut restarts = later_stops(history, &faults);
        restarts.retain(|at| is_on_its_own(*at, None));
        all.extend((!restarts.is_empty()).then(|| *rng.pick(&restarts)));
    }
    all
}

/// Returns the times at which a node stopped after one of the `faults` was over, and before the heal.
fn later_stops(history: &[Entry], faults: &[Range<SimTime>]) -> Vec<SimTime> {
    let first_end = faults
        .iter()
        .map(|fault| fault.end)
        .min()
        .unwrap_or(SimTime::MAX);
    let before_heal = history
        .iter()
        .take_while(|entry| !matches!(entry.what, EntryKind::Healed { .. }));
    let is_stop = |entry: &&Entry| {
        matches!(
            entry.what,
            EntryKind::Node {
                saw: Observation::Stopped,
                ..
            }
        )
    };
    let stops = before_heal.filter(is_stop).map(|entry| entry.t);
    stops.filter(|at| at.since(first_end) > LEAD).collect()
}

/// Adds to `run` the first violation that such a rerun has, and the CPU time of all of them.
pub(crate) fn decide(
    plan: &Plan,
    change: &Change,
    run: &mut Run,
    systems: &Systems,
) -> Result<(), Error> {
    let is_checked =
        plan.checkers.is_empty() || plan.checkers.iter().any(|checker| checker == CHECKER);
    let has_ended = (run.history.last()).is_some_and(|entry| entry.what == EntryKind::End);
    if !(is_checked && has_ended) || plan.nodes() == 1 || change.trial != Trial::default() {
        return Ok(());
    }
    let is_sampled = systems.get(&plan.system)?.runs_binaries();
    let all = moments(plan, &run.history, is_sampled);
    // After a crash that has ended the overtime, a missed deadline is already the verdict of liveness.
    let is_decided = |entry: &Entry| matches!(entry.what, EntryKind::Event { event, .. } if event == OVERTIME_ENDED);
    if all.is_empty() || run.history.iter().any(is_decided) || stuck_node(&run.history).is_some() {
        return Ok(());
    }
    for moment in all {
        let at = SimTime(moment.0.saturating_sub(LEAD.as_nanos() as u64));
        let job = CutOffJob {
            at,
            change: change.clone(),
        };
        let rerun = further_runs::launch(job, plan, systems)?;
        let plan = plan.cut_off_at(Some(at));
        let trials = loss_control::conclude_all(&plan, change, rerun.trials, |_| None, systems)?;
        run.cpu += rerun.cpu + trials.cpu;
        let lost = trials.steps.last().and_then(|trial| {
            Some(Curable {
                kind: LOST_TOLERANCE.to_string(),
                summary: describe_lost_tolerance(&trial.loss, trial.step)?,
            })
        });
        if let Some(Curable { kind, summary }) = rerun.violation.or(lost) {
            further_runs::append(run, vec![Notice::Cured { at, kind, summary }]);
            break;
        }
        trials.result?;
        let mut steps = trials.steps.into_iter();
        if let Some(LossTrial { loss, step }) =
            steps.find(|trial| trial.step == LossStep::Undecided)
        {
            further_runs::append(run, vec![Notice::Loss { loss, step }]);
        }
    }
    Ok(())
}
