//! Concludes the trials in which no write succeeded after the loss of some nodes.
//!
//! A control run without faults measures how long the cluster needs to survive that loss. Unless it
//! misses its long deadline, the plan runs again with a long wait after the loss, and then with one
//! before it. Both allow for the measured failover, and distinguish a slow node from a stuck one.
//!
//! The control run keeps its own leader, and so may lose other nodes. A command may know only one
//! address, so with commands the control must also survive the loss of the same nodes. The wait
//! before the loss is for a node that needs a quorum to rejoin.

use crate::{
    Error, Systems,
    lab::{change::Change, executor::Job, further_runs, simulate},
};
use serde::{Deserialize, Serialize};
use squall_history::{Entry, EntryKind, LongTrial, Loss, LossRun, LossStep, Notice, SimTime};
use squall_run::Run;
use squall_scenario::Plan;
use std::time::Duration;

/// The duration of the load in a control run. It is the plan's own if that proves too short.
const CONTROL_LOAD: Duration = Duration::from_secs(1);

/// The multiple of its failover without faults that a cluster gets after them, at least.
const FAILOVER_FACTOR: u32 = 3;

/// A step that the trial of a loss has reached.
#[derive(Serialize, Deserialize)]
pub(super) struct LossTrial {
    pub(super) loss: Loss,
    pub(super) step: LossStep,
}

/// A further run.
#[derive(Serialize, Deserialize)]
pub(crate) struct LossJob {
    run: LossRun,
    duration: Duration,
    change: Change,
    /// The plan's [`Plan::cut_off`], which is not a part of its text.
    cut_off: Option<SimTime>,
}

#[derive(Serialize, Deserialize)]
pub(crate) struct LossResult {
    /// The last step of the run's trial, if that began.
    step: Option<LossStep>,
    cpu: Duration,
}

impl Job for LossJob {
    const NAME: &'static str = "loss";
    type Output = LossResult;

    fn execute(self, plan: &Plan, systems: &Systems) -> Result<Self::Output, Error> {
        let plan = (plan.cut_off_at(self.cut_off)).for_loss_run(self.run.clone(), self.duration);
        let run = simulate::unchecked(&plan, &self.change, systems)?;
        let wanted = self.run.long_trial();
        let is_wanted = |trial: &LossTrial| wanted.is_none_or(|long| long.loss == trial.loss);
        let last = steps(&run.history).last().filter(is_wanted);
        Ok(LossResult {
            step: last.map(|trial| trial.step),
            cpu: run.cpu,
        })
    }
}

pub(super) fn steps(history: &[Entry]) -> impl Iterator<Item = LossTrial> {
    history
        .iter()
        .filter_map(|entry| match entry.what.notice()?.clone() {
            Notice::Loss { loss, step } => Some(LossTrial { loss, step }),
            _ => None,
        })
}

/// Adds to `run` the conclusions of its stalled trials, and the CPU time that they took. A trial is
/// undecided if one of its further runs cannot finish.
pub(crate) fn decide(
    plan: &Plan,
    change: &Change,
    run: &mut Run,
    systems: &Systems,
) -> Result<(), Error> {
    if run
        .history
        .last()
        .is_none_or(|entry| entry.what != EntryKind::End)
    {
        return Ok(());
    }
    let known = |loss: &Loss| systems.memo().take_loss(&run.digest, loss);
    let own = steps(&run.history).collect();
    let concluded = conclude_all(plan, change, own, known, systems)?;
    let notice = |LossTrial { loss, step }| match step {
        LossStep::NotTolerated if is_promised(plan, &loss) => {
            let step = LossStep::Disproved;
            Notice::Loss { loss, step }
        }
        _ => Notice::Loss { loss, step },
    };
    further_runs::append(run, concluded.steps.into_iter().map(notice).collect());
    run.cpu += concluded.cpu;
    concluded.result
}

/// Returns whether the user has stated that writes survive `loss`. Commands cannot disprove that,
/// because they may know only the address of a lost node.
fn is_promised(plan: &Plan, loss: &Loss) -> bool {
    let binary = plan.profile().binary.as_ref();
    let has_only_commands = binary.is_some_and(|system| system.allows_no_workload);
    !has_only_commands && plan.states_tolerance_of(loss.lost[0], plan.nodes())
}

/// The conclusions about the stalled trials of one run, up to the first violation.
pub(super) struct Concluded {
    pub(super) steps: Vec<LossTrial>,
    pub(super) cpu: Duration,
    /// The first error of a further run.
    pub(super) result: Result<(), Error>,
}

/// Concludes the stalled trials among `steps`, unless they are `known`. Fails only if it is interrupted.
pub(super) fn conclude_all(
    plan: &Plan,
    change: &Change,
    steps: Vec<LossTrial>,
    known: impl Fn(&Loss) -> Option<LossStep>,
    systems: &Systems,
) -> Result<Concluded, Error> {
    let mut conclusions = Vec::new();
    let mut cpu = Duration::ZERO;
    let mut result = Ok(());
    for LossTrial { loss, step } in steps {
        if !matches!(step, LossStep::Stalled(_)) {
            continue;
        }
        let further = |run, duration| -> Result<Option<LossStep>, Error> {
            let change = match run {
                LossRun::Control(_) => Change::default(),
                LossRun::Extended(_) | LossRun::Postponed(_) => change.clone(),
            };
            let job = LossJob {
                run,
                duration,
                change,
                cut_off: plan.cut_off(),
            };
            let rerun = further_runs::launch(job, plan, systems)?;
            cpu += rerun.cpu;
            Ok(rerun.step)
        };
        match known(&loss).map_or_else(|| conclude(&loss, plan.duration, further), Ok) {
            Ok(step) => {
                conclusions.push(LossTrial { loss, step });
                if step.is_violation() {
                    break;
                }
            }
            Err(Error::Interrupted) => return Err(Error::Interrupted),
            Err(error) => {
                result = result.and(Err(error));
                conclusions.push(LossTrial {
                    loss,
                    step: LossStep::Undecided,
                });
            }
        }
    }
    Ok(Concluded {
        steps: conclusions,
        cpu,
        result,
    })
}

/// Returns the losses that a cluster must survive without faults if `loss` is to count.
///
/// The loss of half of the nodes or more counts only if it does not matter which they are. Otherwise
/// one of them is special, and the faults may have given its part to another.
fn controls(loss: &Loss) -> Vec<Loss> {
    let mut all = [&loss.lost[..], &loss.needed[..]].concat();
    if loss.leader.is_some() || loss.lost.len() < loss.needed.len() {
        return vec![loss.clone()];
    }
    let rotated = |_| {
        let (lost, needed) = all.split_at(loss.lost.len());
        let control = Loss {
            lost: lost.to_vec(),
            needed: needed.to_vec(),
            leader: None,
        };
        all.rotate_left(1);
        control
    };
    Vec::from_iter((0..loss.lost.len() + loss.needed.len()).map(rotated))
}

fn conclude(
    loss: &Loss,
    duration: Duration,
    mut further: impl FnMut(LossRun, Duration) -> Result<Option<LossStep>, Error>,
) -> Result<LossStep, Error> {
    let (mut failover, mut is_measured) = (Duration::ZERO, true);
    for loss in controls(loss) {
        let mut control = further(LossRun::Control(loss.clone()), duration.min(CONTROL_LOAD))?;
        if control.is_none() && duration > CONTROL_LOAD {
            control = further(LossRun::Control(loss), duration)?;
        }
        match control {
            Some(LossStep::Survived(after)) => failover = failover.max(Duration::from_nanos(after)),
            Some(LossStep::Stalled(_)) => return Ok(LossStep::NotTolerated),
            _ => is_measured = false,
        }
    }
    let failover_limit = failover * FAILOVER_FACTOR;
    let trial = LongTrial {
        loss: loss.clone(),
        failover_limit,
    };
    let wait = match further(LossRun::Extended(trial.clone()), duration)? {
        Some(LossStep::Survived(after)) if Duration::from_nanos(after) <= failover_limit => {
            return Ok(LossStep::Failover(after));
        }
        Some(LossStep::Survived(after)) => return Ok(LossStep::Late(after)),
        Some(LossStep::Stalled(wait)) => wait,
        _ => return Ok(LossStep::NotCaused),
    };
    Ok(match further(LossRun::Postponed(trial), duration)? {
        Some(LossStep::Survived(after)) => LossStep::Late(after),
        _ if is_measured => LossStep::Stuck(wait),
        _ => LossStep::Undecided,
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use squall_history::NodeId;

    #[test]
    fn the_loss_of_most_nodes_counts_only_if_none_is_special() {
        let loss = Loss {
            lost: vec![NodeId(2), NodeId(3)],
            needed: vec![NodeId(1)],
            leader: None,
        };
        for (primary, expected) in [
            (None, LossStep::Stuck(1)),
            (Some(NodeId(1)), LossStep::NotTolerated),
        ] {
            let further = |run: LossRun, _: Duration| {
                Ok(Some(match run {
                    LossRun::Control(control)
                        if primary.is_none_or(|id| control.needed.contains(&id)) =>
                    {
                        LossStep::Survived(1)
                    }
                    _ => LossStep::Stalled(1),
                }))
            };
            assert_eq!(conclude(&loss, CONTROL_LOAD, further).ok(), Some(expected));
        }
    }

    #[test]
    fn the_deadline_follows_the_failover_without_faults() {
        use LossStep::*;
        const SECOND: u64 = 1_000_000_000;
        let loss = Loss {
            lost: vec![NodeId(2)],
            needed: vec![NodeId(1), NodeId(3)],
            leader: Some(NodeId(1)),
        };
        let healthy = Some(Survived(15 * SECOND));
        // The rerun waits for 20 s or its limit, and writes resume after `resumes` seconds.
        for (control, resumes, expected) in [
            (healthy, 15, Failover(15 * SECOND)),
            (healthy, 40, Failover(40 * SECOND)),
            (healthy, 50, Stuck(45 * SECOND)),
            (Some(Survived(SECOND)), 15, Late(15 * SECOND)),
            (Some(Stalled(190 * SECOND)), 500, NotTolerated),
            (None, 15, Late(15 * SECOND)),
            (None, 500, Undecided),
        ] {
            let further = |run: LossRun, _: Duration| {
                let Some(trial) = run.long_trial() else {
                    return Ok(control);
                };
                let wait = trial.failover_limit.as_secs().max(20);
                Ok(Some(if resumes <= wait {
                    Survived(resumes * SECOND)
                } else {
                    Stalled(wait * SECOND)
                }))
            };
            assert_eq!(conclude(&loss, CONTROL_LOAD, further).ok(), Some(expected));
        }
    }
}
