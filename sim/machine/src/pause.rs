//! Pauses a simulation without changing it, so that its OS process can be copied in mid-run.
//!
//! Every poll of a task draws random numbers and advances the time, so a pause cannot have a timer of
//! its own. It takes place within a poll of the pump, which would happen anyway.

use crate::machine::Machine;
use squall_history::SimTime;
use std::{
    cell::RefCell,
    ops::Range,
    pin::pin,
    sync::atomic::Ordering::Relaxed,
    task::{Context, Waker},
};

/// Runs during a pause, and returns the period for the next one, if any.
type Hook = Box<dyn FnMut() -> Option<Range<SimTime>>>;

thread_local! {
    static PAUSE: RefCell<Option<(Range<SimTime>, Hook)>> = const { RefCell::new(None) };
}

/// The pauses of this thread's machine. Dropping it cancels them.
#[must_use = "the pauses are cancelled when this is dropped"]
pub struct Pauses(());

impl Drop for Pauses {
    fn drop(&mut self) {
        PAUSE.take();
    }
}

impl Machine {
    /// Calls `hook` after the last event that is known to be within `period`. If the pump does not
    /// run in that period, the call comes later. The watchdog lets the hook block.
    pub fn pause_in(&self, period: Range<SimTime>, hook: Hook) -> Pauses {
        PAUSE.set(Some((period, hook)));
        Pauses(())
    }

    /// Polls the machine's control function at time `at`, and not before.
    pub fn wake_body_at(&self, at: SimTime) {
        let waker = self.progress.body_waker().unwrap_or(Waker::noop().clone());
        // A madsim timer outlives its future.
        _ = pin!(self.sleep_until(at)).poll(&mut Context::from_waker(&waker));
    }

    /// Reseeds all random streams at the time `at`, as `MachineConfig::reseed` does.
    pub fn reseed_at(&self, at: SimTime, seed: u64) {
        let state = &mut self.lock().1;
        state.pending_reseed = Some((state.net.epoch + at.since(SimTime(0)), seed));
    }

    pub(crate) fn pause_if_due(&self) {
        let is_due = |(period, _): &mut (Range<SimTime>, Hook)| {
            let (now, mut state) = self.lock();
            let next = state.queue.next_time();
            state.net.since_epoch(now) >= period.start
                && next.is_none_or(|at| state.net.since_epoch(at) >= period.end)
        };
        while let Some((_, mut hook)) = PAUSE.with_borrow_mut(|it| it.take_if(is_due)) {
            self.progress.is_frozen.store(true, Relaxed);
            PAUSE.set(hook().map(|period| (period, hook)));
            self.progress.is_frozen.store(false, Relaxed);
        }
    }
}
