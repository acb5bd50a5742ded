//! Pauses a run, so that copies of its OS process can continue with experiments.

use crate::{context::RunContext, finished::BranchEnd, phases::branch::Branch, trial::Trial};
use squall_history::SimTime;
use squall_machine::Pauses;
use std::{
    cell::Cell,
    ops::Range,
    rc::Rc,
    sync::{Arc, Mutex, PoisonError},
};

/// The way in which a run continues after a pause.
pub enum Resumption {
    /// It pauses again as late as possible within this period, and later if it has no event then.
    Pause(Range<SimTime>),
    /// This is a copy of the OS process. It adopts the trial, the reseed and the monitor of the branch,
    /// whose run must have been the same so far.
    Branch(Box<Branch>, BranchEnd),
    /// It ends.
    Stop,
}

/// Runs during each pause, and receives its time.
pub type PauseFn = Box<dyn FnMut(SimTime) -> Resumption + Send>;

/// The pauses of a run. They continue if the run starts again because of a busy wait.
pub(crate) struct PauseSchedule {
    next: Range<SimTime>,
    on_pause: PauseFn,
}

impl PauseSchedule {
    pub(crate) fn new(next: Range<SimTime>, on_pause: PauseFn) -> Arc<Mutex<PauseSchedule>> {
        Arc::new(Mutex::new(PauseSchedule { next, on_pause }))
    }

    /// Starts the pauses. In a copy, the cell receives the function to call at the end of the run.
    pub(crate) fn start(
        schedule: Arc<Mutex<PauseSchedule>>,
        context: &Arc<RunContext>,
    ) -> (Pauses, Rc<Cell<Option<BranchEnd>>>) {
        let first = (schedule.lock().unwrap_or_else(PoisonError::into_inner).next).clone();
        let (run, end) = (context.clone(), Rc::<Cell<_>>::default());
        let own_end = end.clone();
        let hook = move || {
            let mut schedule = schedule.lock().unwrap_or_else(PoisonError::into_inner);
            match (schedule.on_pause)(run.now()) {
                Resumption::Pause(period) => {
                    schedule.next = period.clone();
                    return Some(period);
                }
                Resumption::Branch(branch, end) => {
                    adopt(&run, *branch);
                    own_end.set(Some(end));
                }
                Resumption::Stop => run.stop_run(),
            }
            None
        };
        (context.machine.pause_in(first, Box::new(hook)), end)
    }
}

fn adopt(run: &RunContext, branch: Branch) {
    run.machine.freeze();
    if let Some((at, seed)) = branch.overrides.reseed {
        run.machine.reseed_at(at, seed);
    }
    if let Some(should_continue) = branch.should_continue {
        run.recorder.replace_monitor(should_continue);
    }
    if branch.trial != Trial::default() {
        branch
            .trial
            .times()
            .for_each(|at| run.machine.wake_body_at(at));
        _ = run.trial.set(branch.trial);
    }
}
