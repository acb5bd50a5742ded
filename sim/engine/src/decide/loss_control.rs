//! Concludes the trials in which no write succeeded after the loss of some nodes.
//!
//! A short control run without faults shows whether the cluster ever survives that loss. Only if it
//! does, the plan runs again with a long wait after the loss, and then with one before it. Those
//! distinguish a slow node from a stuck one.
//!
//! The control run keeps its own leader, and so may lose other nodes. A command may know only one
//! address, so with commands the control must also survive the loss of the same nodes. The wait
//! before the loss is for a node that needs a quorum to rejoin. If busy nodes have ended the first
//! wait, they would end a longer one at the same point, so that rerun is left out. So is the other, if
//! they have stayed busy since a wait before the loss.
//!
//! A later fault, such as a restart, can cure a stuck node before the trials. So if the service has
//! had its whole time for recovery between two faults, a rerun ends there, and has trials of its own.

use super::fault_periods::{pauses, service_faults};
use crate::{
    Error, Systems,
    lab::{change::Change, executor::Job, further_runs, simulate},
};
use serde::{Deserialize, Serialize};
use squall_history::{
    Entry, EntryKind, SimTime,
    internal::{Loss, LossRun, LossStep, Notice},
};
use squall_run::Run;
use squall_scenario::{Plan, PlannedStart};
use std::time::Duration;

/// The duration of the load in a control run. It is the plan's own if that proves too short.
const CONTROL_LOAD: Duration = Duration::from_secs(1);

/// The time by which the faults of a rerun end before the one that may cure a node.
const LEAD: Duration = Duration::from_millis(1);

/// The most pauses between faults after which the loss is tried. The latest ones are chosen.
const PAUSES_MAX: usize = 3;

/// A further run, whose faults end after `duration`. It returns the steps of its trials and its CPU time.
#[derive(Serialize, Deserialize)]
pub(crate) struct LossJob {
    /// Without this, the run has the usual trials.
    run: Option<LossRun>,
    duration: Duration,
    change: Change,
}

impl Job for LossJob {
    const NAME: &'static str = "loss";
    type Output = (Vec<(Loss, LossStep)>, Duration);

    fn execute(self, plan: &Plan, systems: &Systems) -> Result<Self::Output, Error> {
        let plan = plan.for_loss_run(self.run, self.duration);
        let run = simulate::unchecked(&plan, &self.change, systems)?;
        Ok((steps(&run.history).collect(), run.cpu))
    }
}

fn steps(history: &[Entry]) -> impl Iterator<Item = (Loss, LossStep)> {
    history
        .iter()
        .filter_map(|entry| match Notice::of(&entry.what)? {
            Notice::Loss { loss, step } => Some((loss, step)),
            _ => None,
        })
}

fn has_stalled((_, step): &(Loss, LossStep)) -> bool {
    matches!(
        step,
        LossStep::Stalled(_) | LossStep::Busy(_) | LossStep::StillBusy(_)
    )
}

/// Adds to `run` the conclusions of its stalled trials, and the CPU time that they took. A trial is
/// undecided if one of its further runs cannot finish.
pub(crate) fn decide(
    plan: &Plan,
    change: &Change,
    run: &mut Run,
    systems: &Systems,
) -> Result<(), Error> {
    let has_ended = (run.history.last()).is_some_and(|it| it.what == EntryKind::End);
    let own = Vec::from_iter(steps(&run.history).filter(|_| has_ended));
    if own.is_empty() {
        return Ok(());
    }
    let mut decider = Decider {
        plan,
        change,
        systems,
        conclusions: Vec::new(),
        cpu: Duration::ZERO,
        error: None,
    };
    let known = |loss: &Loss| systems.memo().take_loss(&run.digest, loss);
    if !decider.conclude_all(own, plan.duration, known)? {
        decider.try_before_cures(&run.history)?;
    }
    let notices = decider.conclusions.into_iter();
    let notices = notices.map(|(loss, step)| Notice::Loss { loss, step });
    further_runs::append(run, notices.collect());
    run.cpu += decider.cpu;
    decider.error.map_or(Ok(()), Err)
}

struct Decider<'d> {
    plan: &'d Plan,
    change: &'d Change,
    systems: &'d Systems,
    conclusions: Vec<(Loss, LossStep)>,
    cpu: Duration,
    /// The first error of a further run.
    error: Option<Error>,
}

impl Decider<'_> {
    fn launch(
        &mut self,
        run: Option<LossRun>,
        duration: Duration,
    ) -> Result<Vec<(Loss, LossStep)>, Error> {
        let change = match run {
            Some(LossRun::Control(_)) => Change::default(),
            Some(LossRun::Extended(_) | LossRun::Postponed(_)) | None => self.change.clone(),
        };
        let job = LossJob {
            run,
            duration,
            change,
        };
        let (steps, cpu) = further_runs::launch(job, self.plan, self.systems)?;
        self.cpu += cpu;
        Ok(steps)
    }

    /// Returns the last step of the trial that `run` is about, if that began.
    fn last_step(&mut self, run: LossRun, duration: Duration) -> Result<Option<LossStep>, Error> {
        let last = self.launch(Some(run.clone()), duration)?.pop();
        let last = last.filter(|(loss, _)| match &run {
            LossRun::Control(_) => true,
            LossRun::Extended(stalled) | LossRun::Postponed(stalled) => loss == stalled,
        });
        Ok(last.map(|(_, step)| step))
    }

    /// Concludes the stalled trials of a run whose faults lasted `duration`, up to the first
    /// violation. Returns whether there is one.
    fn conclude_all(
        &mut self,
        steps: Vec<(Loss, LossStep)>,
        duration: Duration,
        known: impl Fn(&Loss) -> Option<LossStep>,
    ) -> Result<bool, Error> {
        for (loss, first) in steps.into_iter().filter(has_stalled) {
            let further = |run, duration| self.last_step(run, duration);
            let step = match known(&loss)
                .map_or_else(|| conclude((&loss, first), duration, further), Ok)
            {
                Ok(step) => step,
                Err(Error::Interrupted) => return Err(Error::Interrupted),
                Err(error) => {
                    self.error.get_or_insert(error);
                    LossStep::Undecided
                }
            };
            self.conclusions.push((loss, step));
            if step.is_violation() {
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// Repeats the trials in reruns that end with a long pause between two faults.
    fn try_before_cures(&mut self, history: &[Entry]) -> Result<(), Error> {
        let all = pauses(service_faults(history), self.plan.liveness.within);
        for pause in all.into_iter().rev().take(PAUSES_MAX) {
            let duration = planned_time(self.plan, history, pause.end).saturating_sub(LEAD);
            let steps = match self.launch(None, duration) {
                Err(Error::Interrupted) => return Err(Error::Interrupted),
                Err(error) => {
                    self.error.get_or_insert(error);
                    continue;
                }
                Ok(steps) => steps,
            };
            let before = self.conclusions.len();
            self.conclude_all(steps, duration, |_| None)?;
            // The error of an undecided trial is reported, and other conclusions are only notes.
            let last = self.conclusions.split_off(before).pop();
            if let Some((loss, step)) = last.filter(|it| it.1.is_violation()) {
                let earlier = (loss.clone(), LossStep::Earlier((pause.end - LEAD).0));
                self.conclusions.extend([earlier, (loss, step)]);
                break;
            }
        }
        Ok(())
    }
}

/// Returns the time in the plan of the fault that started at `time`. The run may have postponed it.
fn planned_time(plan: &Plan, history: &[Entry], time: SimTime) -> Duration {
    let entries = history.iter().filter(|it| it.t == time);
    let starts = entries.filter_map(|entry| {
        let EntryKind::Effect(effect) = &entry.what else {
            return None;
        };
        let mut faults = plan.planned_faults().iter();
        match faults.find(|it| it.id == effect.fault.id)?.start {
            PlannedStart::At(at) => Some(at),
            PlannedStart::On(_) => None,
        }
    });
    starts.fold(time.since(SimTime(0)), Duration::min)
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
    (loss, first): (&Loss, LossStep),
    duration: Duration,
    mut further: impl FnMut(LossRun, Duration) -> Result<Option<LossStep>, Error>,
) -> Result<LossStep, Error> {
    for loss in controls(loss) {
        let mut control = further(LossRun::Control(loss.clone()), duration.min(CONTROL_LOAD))?;
        if control.is_none() && duration > CONTROL_LOAD {
            control = further(LossRun::Control(loss), duration)?;
        }
        if !matches!(control, Some(LossStep::Survived(_))) {
            return Ok(LossStep::NotTolerated);
        }
    }
    let extended = match first {
        LossStep::StillBusy(wait) => return Ok(LossStep::Livelocked(wait)),
        LossStep::Busy(_) => Some(first),
        _ => further(LossRun::Extended(loss.clone()), duration)?,
    };
    let stuck = match extended {
        Some(LossStep::Survived(after)) => return Ok(LossStep::Late(after)),
        Some(LossStep::Stalled(wait)) => LossStep::Stuck(wait),
        Some(LossStep::Busy(wait) | LossStep::StillBusy(wait)) => LossStep::Livelocked(wait),
        _ => return Ok(LossStep::NotCaused),
    };
    Ok(match further(LossRun::Postponed(loss.clone()), duration)? {
        Some(LossStep::Survived(after)) => LossStep::Late(after),
        // Only a rerun makes sure that writes succeed just before the loss.
        None if matches!(first, LossStep::Busy(_)) => LossStep::NotCaused,
        _ => stuck,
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
                    LossRun::Control(it) if primary.is_none_or(|id| it.needed.contains(&id)) => {
                        LossStep::Survived(1)
                    }
                    _ => LossStep::Stalled(1),
                }))
            };
            assert_eq!(
                conclude((&loss, LossStep::Stalled(1)), CONTROL_LOAD, further).ok(),
                Some(expected)
            );
        }
    }

    #[test]
    fn a_livelock_is_not_waited_for_twice() {
        use LossStep::*;
        let loss = Loss {
            lost: vec![NodeId(2)],
            needed: vec![NodeId(1), NodeId(3)],
            leader: Some(NodeId(1)),
        };
        for (first, extended, postponed, expected) in [
            (Busy(1), None, Some(Busy(3)), Livelocked(1)),
            (Busy(1), None, Some(Survived(3)), Late(3)),
            (Busy(1), None, None, NotCaused),
            (StillBusy(1), None, Some(Survived(3)), Livelocked(1)),
            (Stalled(1), Some(Busy(2)), Some(Busy(3)), Livelocked(2)),
            (Stalled(1), Some(Stalled(2)), Some(Stalled(3)), Stuck(2)),
        ] {
            let further = |run: LossRun, _: Duration| {
                Ok(match run {
                    LossRun::Control(_) => Some(Survived(1)),
                    LossRun::Extended(_) => Some(extended.expect("this rerun is not needed")),
                    LossRun::Postponed(_) => postponed,
                })
            };
            assert_eq!(
                conclude((&loss, first), CONTROL_LOAD, further).ok(),
                Some(expected)
            );
        }
    }
}
