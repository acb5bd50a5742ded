//! The factor by which faults scale the clients' request rate.

use squall_history::SimTime;
use std::{
    sync::{Arc, Mutex, MutexGuard},
    time::Duration,
};
use tokio::sync::Notify;

/// The factor of a burst, which also shortens the pauses that are in progress.
pub(crate) const BURST: u32 = 100;

/// A multiplier for the request rate of all workloads. The default is 1, and the factors of
/// overlapping faults are multiplied.
#[derive(Default)]
pub struct LoadFactor {
    times: Mutex<Vec<u32>>,
    changes: Arc<Notify>,
    bursts: Notify,
    /// The timeouts that spikes have set, each with the time at which it ends.
    timeouts: Mutex<Vec<(Duration, SimTime)>>,
    /// The spikes that clients leave: the number of failed writes, the factor and the end of each.
    leavable: Mutex<Vec<(u32, u32, SimTime)>>,
}

impl LoadFactor {
    fn lock(&self) -> MutexGuard<'_, Vec<u32>> {
        self.times.lock().expect("this mutex is never poisoned")
    }

    /// Multiplies the rate by `times`. A factor of 0 stops the load.
    pub(crate) fn push(&self, times: u32) {
        self.lock().push(times);
        self.changes.notify_waiters();
        if times == BURST {
            self.bursts.notify_waiters();
        }
    }

    fn timeouts(&self) -> MutexGuard<'_, Vec<(Duration, SimTime)>> {
        self.timeouts.lock().expect("this mutex is never poisoned")
    }

    /// Gives this timeout to the operations that start before `end`.
    pub(crate) fn limit_timeout(&self, timeout: Duration, end: SimTime) {
        self.timeouts().push((timeout, end));
    }

    /// Returns the shortest timeout that applies at `now`.
    pub(crate) fn timeout(&self, now: SimTime) -> Option<Duration> {
        let mut all = self.timeouts();
        all.retain(|(_, end)| now < *end);
        all.iter().map(|(timeout, _)| *timeout).min()
    }

    fn leavable(&self) -> MutexGuard<'_, Vec<(u32, u32, SimTime)>> {
        self.leavable.lock().expect("this mutex is never poisoned")
    }

    /// Exempts a client from the spike `times`, which lasts until `end`, after `failed_writes` in a row.
    pub(crate) fn allow_leaving(&self, failed_writes: u32, times: u32, end: SimTime) {
        self.leavable().push((failed_writes, times, end));
    }

    /// Returns the factor `times` without the spikes that a client with these failed writes has left.
    pub(crate) fn after_failures(&self, times: u32, failed_writes: u32, now: SimTime) -> u32 {
        let mut all = self.leavable();
        all.retain(|(.., end)| now < *end);
        let left = all.iter().filter(|it| failed_writes >= it.0);
        left.fold(times, |times, it| times.div_ceil(it.1))
    }

    /// Lifts the timeout and the exemptions of the spike that was to last until `end`.
    pub(crate) fn end_early(&self, end: SimTime) {
        self.timeouts().retain(|it| it.1 != end);
        self.leavable().retain(|it| it.2 != end);
    }

    /// Waits for the start of the next burst.
    pub(crate) async fn next_burst(&self) {
        self.bursts.notified().await;
    }

    /// Reverts one earlier [`push`](Self::push) of the same `times`.
    pub(crate) fn remove(&self, times: u32) {
        let mut all = self.lock();
        if let Some(at) = all.iter().position(|other| *other == times) {
            all.remove(at);
        }
        drop(all);
        self.changes.notify_waiters();
    }

    /// Restores the normal rate.
    pub(crate) fn reset(&self) {
        self.lock().clear();
        self.timeouts().clear();
        self.leavable().clear();
        self.changes.notify_waiters();
    }

    /// Returns the current factor, and a `Notify` that fires when it changes.
    pub(crate) fn current(&self) -> (u32, Arc<Notify>) {
        let times = self
            .lock()
            .iter()
            .fold(1u32, |all, times| all.saturating_mul(*times));
        (times, self.changes.clone())
    }
}
