//! Lets the thread that waits for a run observe the run's clock, in order to show progress.

use squall_history::SimTime;
use std::cell::Cell;

type Callback = Box<dyn FnMut(SimTime)>;

thread_local! {
    static CALLBACK: Cell<Option<Callback>> = const { Cell::new(None) };
}

/// Reports the progress of the runs that the current thread starts, until it is dropped.
#[must_use = "the reports stop when this is dropped"]
pub struct Heartbeat {
    previous: Option<Callback>,
}

impl Heartbeat {
    /// Calls `callback` with a recent simulated time about ten times per real second during a run.
    ///
    /// It executes outside of the simulation, so it may read clocks. It must not lock standard
    /// output or standard error, because a stuck node may hold those locks.
    pub fn start(callback: impl FnMut(SimTime) + 'static) -> Heartbeat {
        Heartbeat {
            previous: CALLBACK.replace(Some(Box::new(callback))),
        }
    }
}

impl Drop for Heartbeat {
    fn drop(&mut self) {
        CALLBACK.set(self.previous.take());
    }
}

/// Calls the current thread's callback, if it has one.
pub(crate) fn report(now: SimTime) {
    if let Some(mut callback) = CALLBACK.take() {
        callback(now);
        CALLBACK.set(Some(callback));
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{progress::Progress, watchdog::supervise};
    use std::sync::mpsc;

    #[test]
    fn the_waiting_thread_reports_the_clock_until_the_heartbeat_is_dropped() {
        let progress = Progress::new(1, None);
        (0..100).for_each(|_| progress.enter(0, || SimTime(7_000_000)));
        let ((running, finished), (sender, times)) = (mpsc::channel(), mpsc::channel());
        let heartbeat = Heartbeat::start(move |now| {
            sender.send(now).unwrap();
            running.send(()).unwrap();
        });
        assert_eq!(supervise(&progress, &finished, None), Ok(()));
        drop(heartbeat);
        report(SimTime(0));
        assert_eq!(times.iter().collect::<Vec<_>>(), [SimTime(7_000_000)]);
    }
}
