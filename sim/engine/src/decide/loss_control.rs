//! Concludes the trials of an exam in which no write succeeded after the loss of some nodes.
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
use squall_history::{
    Entry, EntryKind, ExamPart, LongTrial, Loss, LossRun, LossStep, Notice, Omission,
};
use squall_run::Run;
use squall_scenario::Plan;
use std::time::Duration;

/// The duration of the load in a control run. It is the plan's own if that proves too short.
const CONTROL_LOAD: Duration = Duration::from_secs(1);

/// The multiple of its failover without faults that a cluster gets after them, at least.
const FAILOVER_FACTOR: u32 = 3;

/// A step that the trial of a loss has reached.
struct LossTrial {
    loss: Loss,
    step: LossStep,
}

/// A further run.
#[derive(Serialize, Deserialize)]
pub(crate) struct LossJob {
    run: LossRun,
    duration: Duration,
    change: Change,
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
        let plan = plan.for_loss_run(self.run.clone(), self.duration);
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

fn steps(history: &[Entry]) -> impl Iterator<Item = LossTrial> {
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
    let (mut notices, mut result) = (Vec::new(), Ok(()));
    let ends = steps(&run.history).filter(|trial| trial.step != LossStep::Began);
    for (number, LossTrial { loss, step }) in Vec::from_iter(ends.enumerate()) {
        if !matches!(step, LossStep::Stalled(_)) {
            continue;
        }
        let known = systems.memo().take_loss(&run.digest, &loss);
        let further = |kind: LossRun, duration| -> Result<Option<LossStep>, Error> {
            let is_control = kind.long_trial().is_none();
            let job = LossJob {
                run: kind,
                duration,
                change: if is_control {
                    Change::default()
                } else {
                    change.clone()
                },
            };
            let rerun = further_runs::launch(job, plan, systems)?;
            run.cpu += rerun.cpu;
            Ok(rerun.step)
        };
        let step = match known.map_or_else(|| conclude(&loss, number, plan.duration, further), Ok) {
            Ok(LossStep::NotTolerated) if is_promised(plan, &loss) => LossStep::Disproved,
            Ok(step) => step,
            Err(Error::Interrupted) => return Err(Error::Interrupted),
            Err(error) => {
                result = result.and(Err(error));
                LossStep::Undecided
            }
        };
        if step == LossStep::NotTolerated && loss.has_leader() {
            let reason = "no other node took over from a lost leader, even in a run without faults. If \
                          that is by design, state `exam` without `leaders`";
            notices.push(Notice::Unchecked(Omission::lasting(
                ExamPart::Leaders.claim(),
                reason,
            )));
        }
        notices.push(Notice::Loss { loss, step });
        if step.is_violation() {
            break;
        }
    }
    further_runs::append(run, notices);
    result
}

/// Returns whether the user has stated that writes survive `loss`. Commands cannot disprove that,
/// because they may know only the address of a lost node. An operator may have to replace a leader.
fn is_promised(plan: &Plan, loss: &Loss) -> bool {
    let binary = plan.profile().binary.as_ref();
    let has_only_commands = binary.is_some_and(|system| system.allows_no_workload);
    !has_only_commands && !loss.has_leader() && plan.states_tolerance_of(loss.lost[0], plan.nodes())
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

/// Concludes the stalled trial of `loss`, which follows this `number` of others in its run.
fn conclude(
    loss: &Loss,
    number: usize,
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
        number,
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
            assert_eq!(
                conclude(&loss, 0, CONTROL_LOAD, further).ok(),
                Some(expected)
            );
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
            assert_eq!(
                conclude(&loss, 0, CONTROL_LOAD, further).ok(),
                Some(expected)
            );
        }
    }
}
