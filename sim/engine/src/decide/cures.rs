//! Finds a stuck node that a later fault has cured, so that the checks after the heal missed it.
//!
//! If the service has had its whole time for recovery between two faults, a rerun omits the later
//! faults, and ends with the usual checks. Shorter pauses get none, because a rerun costs as much as
//! another seed.

use super::{
    fault_periods::{pauses, service_faults},
    loss_control::{self, LossTrial},
};
use crate::{
    Error, Systems,
    lab::{change::Change, executor::Job, further_runs, simulate},
};
use serde::{Deserialize, Serialize};
use squall_history::{Entry, EntryKind, LossStep, Notice, SimTime};
use squall_judge::{CURABLE, LOST_TOLERANCE, Verdict, check_history, describe_lost_tolerance};
use squall_run::{Run, Trial};
use squall_scenario::Plan;
use std::time::Duration;

const CHECKER: &str = "liveness";

/// The most pauses that get a rerun. The latest ones are chosen.
const PAUSES_MAX: usize = 3;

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
    let all = pauses(service_faults(&run.history), plan.liveness.within);
    if all.is_empty() || stuck_node(&run.history).is_some() {
        return Ok(());
    }
    for pause in all.into_iter().rev().take(PAUSES_MAX) {
        let at = pause.end - LEAD;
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
