//! The timer table. Each timer has a deadline on its host's clock and an entry in the event queue.

use super::Clock;
use crate::{
    ids::TimerId,
    queue::{Key, Queue, TimerEvent},
};
use squall_env::LocalInstant;
use squall_history::SimTime;
use std::task::Waker;

struct Timer {
    host: usize,
    started_at: SimTime,
    deadline: LocalInstant,
    key: Key,
    waker: Waker,
}

/// The timers of all simulated hosts.
#[derive(Default)]
pub(crate) struct Timers {
    slots: Vec<Option<Timer>>,
    free: Vec<usize>,
}

impl Timers {
    /// Starts a timer on the clock of a host.
    pub(super) fn start(
        &mut self,
        queue: &mut Queue,
        clock: &Clock,
        (host, set): (usize, SimTime),
        deadline: LocalInstant,
        waker: Waker,
    ) -> TimerId {
        let slot = self.free.pop().unwrap_or_else(|| {
            self.slots.push(None);
            self.slots.len() - 1
        });
        let key = queue.push(
            clock.sim_time_of(deadline),
            TimerEvent::Timer(TimerId(slot)),
        );
        self.slots[slot] = Some(Timer {
            host,
            started_at: set,
            deadline,
            key,
            waker,
        });
        TimerId(slot)
    }

    /// Replaces the waker of a timer.
    pub(super) fn set_waker(&mut self, id: TimerId, waker: &Waker) {
        if let Some(timer) = &mut self.slots[id.0]
            && !timer.waker.will_wake(waker)
        {
            timer.waker = waker.clone();
        }
    }

    /// Wakes the task of a timer that is due. Returns the timer's host, the time at which it was
    /// started, and its deadline.
    pub(crate) fn fire(&self, id: TimerId) -> (usize, SimTime, LocalInstant) {
        let Some(timer) = &self.slots[id.0] else {
            panic!("{id:?} fired after it was cancelled");
        };
        timer.waker.wake_by_ref();
        (timer.host, timer.started_at, timer.deadline)
    }

    /// Cancels a timer and frees its slot.
    pub(super) fn stop(&mut self, queue: &mut Queue, id: TimerId) {
        if let Some(timer) = self.slots[id.0].take() {
            queue.cancel(timer.key);
            self.free.push(id.0);
        }
    }

    /// Reschedules the pending timers of `host` after its clock has changed.
    pub(crate) fn rearm(&mut self, queue: &mut Queue, clock: &Clock, now: SimTime, host: usize) {
        for (slot, timer) in self.slots.iter_mut().enumerate() {
            let Some(timer) = timer else { continue };
            if timer.host == host && queue.cancel(timer.key) {
                timer.key = queue.push(
                    clock.sim_time_of(timer.deadline).max(now),
                    TimerEvent::Timer(TimerId(slot)),
                );
            }
        }
    }
}
