//! Limits the work that a run may do. Work is counted, so a replay ends at the same point.

mod livelock;
mod meter;

use crate::{
    context::RunContext,
    record::recorder::Recorder,
    thresholds::{BUSY_WAIT_AGAIN, BUSY_WAIT_MIN},
};
use livelock::Livelock;
use meter::{Meter, State};
use squall_history::{Entry, EntryKind, Event, EventKind, SimTime};
use squall_judge::internal::BUSY_WITHOUT_PROGRESS;
use squall_machine::{Machine, internal::Work};
use std::{
    sync::{Arc, Mutex, MutexGuard, OnceLock},
    time::Duration,
};
use tokio::sync::Notify;

/// The event with which a run reaches its limit.
pub(crate) const EXHAUSTED: Event = Event::custom(&EventKind {
    name: "work-limit-reached",
    subject: None,
    about: "the run reached its limit on work",
});

/// The reason for the verdict on such a run.
pub(crate) const WORK_LIMIT_REASON: &str = "the run reached its limit on work. \
    If the service really needs more, raise SQUALL_WATCHDOG (default: 5)";

static MUST_STOP: OnceLock<fn() -> bool> = OnceLock::new();

/// Makes the runs of this process stop once `must_stop` returns true. It is called inside the
/// simulation, and must not affect it.
pub fn stop_runs_when(must_stop: fn() -> bool) {
    _ = MUST_STOP.set(must_stop);
}

/// Returns whether the limit on work has ended this history.
pub fn has_reached_work_limit(history: &[Entry]) -> bool {
    // The summary of the assertions and the abort follow the event.
    let mut last = history.iter().rev().take(3);
    last.any(|it| matches!(it.what, EntryKind::Event { event, .. } if event == EXHAUSTED))
}

/// The limits of one run.
#[derive(Default)]
pub(crate) struct WorkLimit {
    meter: Mutex<Meter>,
    livelock: Mutex<Livelock>,
    busy: Notify,
    pub(crate) exhausted: Notify,
    pub(crate) stop_requested: Notify,
}

impl WorkLimit {
    pub(crate) fn start(
        self: &Arc<Self>,
        machine: &Machine,
        recorder: Arc<Recorder>,
        nodes: u32,
        duration: Duration,
    ) {
        *self.meter() = Meter::new(nodes, duration, machine.limit_factor());
        *self.livelock() = Livelock::new(nodes);
        let limit = self.clone();
        machine.observe_work(Box::new(move |work| limit.observe(work, &recorder)));
    }

    fn meter(&self) -> MutexGuard<'_, Meter> {
        self.meter.lock().expect("this mutex is never poisoned")
    }

    fn livelock(&self) -> MutexGuard<'_, Livelock> {
        self.livelock.lock().expect("this mutex is never poisoned")
    }

    fn observe(&self, work: Work, recorder: &Recorder) {
        let (has_served, is_calm) = (recorder.take_success(), !recorder.has_effect());
        self.livelock().advance(work, has_served, is_calm);
        if self.meter().advance(work, has_served) == State::Exhausted {
            self.exhausted.notify_one();
        } else if self.livelock().is_shown() {
            self.busy.notify_waiters();
        }
        if MUST_STOP.get().is_some_and(|it| it()) {
            self.stop_requested.notify_one();
        }
    }

    /// Returns whether the nodes have stayed busy ever since they ended an earlier wait.
    pub(crate) fn is_still_busy(&self) -> bool {
        self.livelock().was_shown()
    }

    /// Keeps the work so far from counting as a livelock, as when a node boots.
    pub(crate) fn forgive(&self) {
        self.livelock().forgive();
    }
}

/// Looks for a livelock while the run waits for its service. A run has at most one at a time.
pub(crate) struct BusyCheck(Arc<WorkLimit>);

impl BusyCheck {
    /// Starts a wait in which the clients may be at full speed until the time `due`. Only a plan with the
    /// default deadline and an overtime lets it end before that.
    pub(crate) fn start(context: &RunContext, due: SimTime) -> BusyCheck {
        let (plan, left) = (&context.plan, due.since(context.now()));
        let mut livelock = context.work.livelock();
        let least = match plan.overtime().is_zero() || !plan.has_default_deadline() {
            true => left,
            false if livelock.was_shown() => left.min(BUSY_WAIT_AGAIN),
            // The default of `within` is three failovers.
            false => left.min(BUSY_WAIT_MIN.max(plan.liveness.within / 3)),
        };
        let now = context.machine.elapsed();
        livelock.begin_wait(now + least, now + left);
        BusyCheck(context.work.clone())
    }

    /// Returns true once the nodes have stayed busy for too long.
    pub(crate) fn is_busy(&self) -> bool {
        self.0.livelock().is_shown()
    }

    /// Completes when that is next observed.
    pub(crate) async fn busy(&self) {
        self.0.busy.notified().await;
    }

    /// Sleeps until `end`, but wakes early and returns true if the nodes have stayed busy.
    pub(crate) async fn sleep_until(&self, context: &RunContext, end: SimTime) -> bool {
        tokio::select! {
            biased;
            () = context.machine.sleep_until(end) => false,
            () = self.busy() => true,
        }
    }
}

impl Drop for BusyCheck {
    fn drop(&mut self) {
        self.0.livelock().end_wait();
    }
}

/// Records that a wait has ended early.
pub(crate) fn note_busy(context: &RunContext) {
    let event = BUSY_WITHOUT_PROGRESS;
    context.record(EntryKind::Event { event, node: None });
}
