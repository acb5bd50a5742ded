//! Limits the work that a run may do. Work is counted, so a replay ends at the same point.

mod livelock;
mod meter;

use crate::record::recorder::Recorder;
use livelock::Livelock;
use meter::{Meter, State};
use squall_history::{Entry, EntryKind, Event, EventKind};
use squall_machine::{Machine, Work};
use squall_scenario::Plan;
use std::sync::{
    Arc, Mutex, MutexGuard, OnceLock,
    atomic::{AtomicBool, AtomicU64, Ordering::Relaxed},
};
use tokio::sync::Notify;

/// The event with which a run reaches its limit.
const EXHAUSTED: Event = Event::custom(&EventKind {
    name: "work-limit-reached",
    subject: None,
    about: "the run reached its limit on work",
});

/// The event with which a livelock has used its [share](set_livelock_share).
const SHARE_SPENT: Event = Event::custom(&EventKind {
    name: "livelock-share-spent",
    subject: None,
    about: "busy nodes used their run's share of a sweep's budget",
});

/// The reasons for the verdicts on such runs.
const WORK_LIMIT_REASON: &str = "the run reached its limit on work. \
    If the service has stopped making progress, state `liveness.within` to get a verdict sooner. If it \
    really needs more, raise SQUALL_WATCHDOG (default: 5)";
const SHARE_SPENT_REASON: &str = "the nodes stayed busy without recovering, until the run had \
    used its share of the sweep's budget. Replay it for a verdict";

/// The [`livelock_share`], or 0 if there is none.
static LIVELOCK_SHARE: AtomicU64 = AtomicU64::new(0);

/// Limits the work that each run of this process, and of its later clones, may do while it waits
/// for busy nodes. A run that exceeds it is unknown.
pub fn set_livelock_share(units: Option<u64>) {
    LIVELOCK_SHARE.store(units.unwrap_or(0), Relaxed);
}

/// Returns the limit that [`set_livelock_share`] has set.
pub fn livelock_share() -> Option<u64> {
    Some(LIVELOCK_SHARE.load(Relaxed)).filter(|it| *it > 0)
}

static MUST_STOP: OnceLock<fn() -> bool> = OnceLock::new();

/// Makes the runs of this process stop once `must_stop` returns true. It is called inside the
/// simulation, and must not affect it.
pub fn stop_runs_when(must_stop: fn() -> bool) {
    _ = MUST_STOP.set(must_stop);
}

/// Returns whether the limit on work has ended this history.
pub fn has_reached_work_limit(history: &[Entry]) -> bool {
    ends_with(history, EXHAUSTED) || has_spent_livelock_share(history)
}

/// Returns whether the [`livelock_share`] has ended this history. A replay has no such limit.
pub fn has_spent_livelock_share(history: &[Entry]) -> bool {
    ends_with(history, SHARE_SPENT)
}

fn ends_with(history: &[Entry], limit: Event) -> bool {
    // The summaries of the output and of the assertions, and the abort, follow the event.
    let mut last = history.iter().rev().take(4);
    last.any(|it| matches!(it.what, EntryKind::Event { event, .. } if event == limit))
}

/// The limits of one run.
#[derive(Default)]
pub(crate) struct WorkLimit {
    meter: Mutex<Meter>,
    livelock: Mutex<Livelock>,
    /// The work that the run may do in a livelock, if that is limited.
    share: OnceLock<u64>,
    pub(crate) exhausted: Notify,
    pub(crate) stop_requested: Notify,
    /// True once either has been notified.
    is_ending: AtomicBool,
}

impl WorkLimit {
    pub(crate) fn start(
        self: &Arc<Self>,
        machine: &Machine,
        recorder: Arc<Recorder>,
        nodes: u32,
        plan: &Plan,
    ) {
        *self.meter() = Meter::new(nodes, plan.duration, machine.limit_factor());
        // A stated deadline is for nodes that are busy by design.
        let is_stated = plan.overtime().is_zero() || !plan.has_default_deadline();
        let is_limited = plan.regression.is_none() && !is_stated;
        if let Some(units) = livelock_share().filter(|_| is_limited) {
            _ = self.share.set(units);
        }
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
        if self.meter().advance(work, has_served) == State::Exhausted || self.has_spent_share() {
            self.is_ending.store(true, Relaxed);
            self.exhausted.notify_one();
        }
        if MUST_STOP.get().is_some_and(|it| it()) {
            self.is_ending.store(true, Relaxed);
            self.stop_requested.notify_one();
        }
    }

    pub(crate) fn is_ending(&self) -> bool {
        self.is_ending.load(Relaxed)
    }

    /// Returns whether a run with a shorter duration could have reached its limit by now.
    pub(crate) fn depends_on_duration(&self) -> bool {
        self.meter().depends_on_duration
    }

    pub(crate) fn set_duration(&self, duration: std::time::Duration) {
        self.meter().set_duration(duration);
    }

    fn has_spent_share(&self) -> bool {
        let share = self.share.get();
        share.is_some_and(|it| self.livelock().overrun() > *it)
    }

    /// Returns the event with which the run is `exhausted`, and the reason for its verdict.
    pub(crate) fn ending(&self) -> (Event, &'static str) {
        if self.has_spent_share() {
            (SHARE_SPENT, SHARE_SPENT_REASON)
        } else {
            (EXHAUSTED, WORK_LIMIT_REASON)
        }
    }

    /// Starts a wait for the service to recover. Only such waits use the [`livelock_share`].
    pub(crate) fn begin_wait(&self) {
        self.livelock().begin_wait();
    }

    pub(crate) fn is_waiting(&self) -> bool {
        self.livelock().is_waiting
    }

    /// Ends that wait, because further faults follow.
    pub(crate) fn end_wait(&self) {
        self.livelock().end_wait();
    }

    /// Keeps the work so far from counting as a livelock, as when a node boots.
    pub(crate) fn forgive(&self) {
        self.livelock().forgive();
    }
}
