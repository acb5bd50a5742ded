//! Holds threads, and decides when they continue. Times are in nanoseconds.
//!
//! A hold ends when no other thread can run. A test has deadlines, so its holds also take only a
//! small share of a thread's time, and of any other thread's sleep or timeout. Only a hold
//! with `late` can outlast those.

use super::{
    clock::Deadline,
    sampling::SiteId,
    sites::ALIVE,
    state::Kernel,
    thread::{Held, OnSignal, Thread, Wait},
    timing::MOMENT,
};
use crate::linux::tracee::{Location, Use};
use squall_history::{EXIT_PLACE, Hold, Stall, TIMER_PLACE, USUAL_STALL_MAX};

/// The time that a held thread gets to release a spin lock before its waiters try again.
const HEAD_START: u64 = 20_000;

/// The time that makes up for a hold, as a multiple of its length.
const REPAYMENT: u64 = 4;

/// The shortest wait that counts as a deadline, and not as polling.
pub(super) const DEADLINE_MIN: u64 = 500_000;

/// Holds take at most one such part of a wait, or more if `stall` exceeds [`USUAL_STALL`].
const PARTS_OF_WAIT: u64 = 8;
const USUAL_STALL: u64 = USUAL_STALL_MAX.as_nanos() as u64;

/// The number of yields in a row from which a thread is probably waiting for a held one.
const YIELDS_MAX: u32 = 3;

pub(super) struct Request {
    pub(super) site: SiteId,
    /// The longest time of the hold.
    pub(super) nanos: u64,
    /// The time for which it continues even if no other thread can run.
    pub(super) wait: u64,
    pub(super) access: Option<(u64, Use)>,
    pub(super) listed: Option<Hold>,
}

/// Returns whether the `wait` of this hold ignores the deadlines of the test.
pub(super) fn is_late(listed: Option<&Hold>) -> bool {
    listed.is_some_and(|it| it.is_late)
}

impl Thread {
    fn active_hold(&self) -> Option<&Held> {
        self.hold.as_ref().filter(|_| self.wait.is_some())
    }
}

impl Kernel {
    fn longest_stall(&self) -> u64 {
        let fault = self.preemption.fault.as_ref();
        fault.map_or(0, |it| it.policy.stall.max.as_nanos().min(1 << 50) as u64)
    }

    /// Returns whether a thread can run, or will after a delay that does not depend on another thread.
    pub(super) fn is_active(&self, thread: &Thread) -> bool {
        let is_brief = |wait: Wait| match (wait.on_signal, wait.deadline) {
            _ if thread.hold.is_some() => false,
            (OnSignal::Defer, deadline) => deadline.is_some() || wait.for_io,
            (_, deadline) => deadline.is_some_and(|it| self.clock.until(it) < MOMENT),
        };
        !thread.is_stopped
            && thread.yields < YIELDS_MAX
            && !thread.work.is_spinning()
            && thread.wait.is_none_or(is_brief)
    }

    /// Returns the part of a sleep or a timeout that holds may take.
    pub(super) fn share_of(&self, length: u64) -> u64 {
        let scale = u128::from(self.longest_stall().max(USUAL_STALL));
        let share = u128::from(length / PARTS_OF_WAIT) * scale / u128::from(USUAL_STALL);
        u64::try_from(share).unwrap_or(u64::MAX)
    }

    /// Returns the time for which holds may still overtake the sleeps and timeouts of a test.
    pub(super) fn tolerance(&self) -> u64 {
        let left = |thread: &Thread| {
            let (wait, call) = (thread.wait?, thread.call.as_ref()?);
            let length = self
                .clock
                .monotonic(wait.deadline?)
                .saturating_sub(call.waits_since?);
            (wait.on_signal != OnSignal::Defer && length >= DEADLINE_MIN)
                .then(|| self.share_of(length).saturating_sub(call.overtaken))
        };
        let all = self
            .threads
            .iter()
            .filter(|_| self.commands.is_program_a_test);
        all.filter_map(left).min().unwrap_or(u64::MAX)
    }

    /// Holds the current thread, unless that would have no effect or would take too long.
    pub(super) fn hold(&mut self, request: Request, locate: impl FnOnce(&Kernel) -> Location) {
        let (now, own) = (self.clock.now(), &self.threads[self.current]);
        let lateness = if is_late(request.listed.as_ref()) {
            request.wait
        } else {
            0
        };
        let mut nanos = request
            .nanos
            .min(self.preemption.end.saturating_sub(now))
            .min(self.tolerance().max(lateness));
        if self.commands.is_program_a_test {
            let debt = own.repaid_at.saturating_sub(now) / REPAYMENT;
            nanos = nanos.min(self.longest_stall().saturating_sub(debt));
        }
        let mut others = self.threads.iter().filter(|it| it.id != own.id);
        let has_effect = request.wait > 0
            || others.any(|it| {
                it.hold.is_some() || it.yields > 0 || it.work.is_spinning() || self.is_active(it)
            });
        let Some(fault) = self
            .preemption
            .fault
            .clone()
            .filter(|_| nanos > 0 && has_effect && own.hold.is_none())
        else {
            return;
        };
        let (end, fault_end) = (now + nanos, self.preemption.end);
        assert!(
            end <= fault_end,
            "the hold of thread {} would last until {end}, but its fault ends at {fault_end}",
            own.id
        );
        // `has_held_thread` relies on this.
        assert!(
            self.preemption.number > 0,
            "thread {} is held before the first fault",
            own.id
        );
        let loaded = match request.access {
            Some((address, Use::Update(len))) if self.cpus > 1 => self
                .memory()
                .read(address, len.into())
                .ok()
                .map(|it| (address, it)),
            _ => None,
        };
        let location = locate(self);
        let mut stall = Stall::new(own.id, nanos, location.function, location.position);
        stall.place = request.listed.as_ref().map(|it| it.at.clone());
        let state = match stall.place.as_deref() {
            _ if loaded.is_some() => "waited between its load and its store",
            Some(EXIT_PLACE) => "waited to exit",
            Some(TIMER_PLACE) => "woke late",
            _ => "waited",
        };
        self.note_hold(&stall, state);
        (fault.on_stall)(stall);
        self.preemption.reviewed_at.get_or_insert(now);
        // The threads that poll get a look at the state in which this one stops.
        for other in self
            .threads
            .iter_mut()
            .filter(|it| request.listed.is_some() && it.hold.is_none())
        {
            if other.work.stop_spinning() || other.yields > 0 {
                other.wait.take_if(|it| {
                    it.on_signal == OnSignal::Defer && !it.for_io && it.deadline.is_some()
                });
                other.yields = other.yields.min(1);
            }
        }
        let thread = self.thread();
        thread.wait = Some(Wait::delay(Deadline::Monotonic(end)));
        thread.hold = Some(Held {
            site: request.site,
            listed: request.listed,
            start: now,
            patient_until: now.saturating_add(request.wait),
            end,
            loaded,
        });
    }

    /// Ends the holds that are over before their limit. Returns the time of the next review.
    pub(crate) fn review_holds(&mut self) -> Option<u64> {
        let now = self.clock.now();
        let elapsed = now - self.preemption.reviewed_at.take()?;
        for call in self.threads.iter_mut().filter_map(|it| it.call.as_mut()) {
            call.overtaken += call.waits_since.map_or(0, |since| elapsed.min(now - since));
        }
        let is_over = self.tolerance() == 0;
        let is_due =
            |it: &Held| it.patient_until <= now || (is_over && !is_late(it.listed.as_ref()));
        let mut due = Vec::from_iter(
            (0..self.threads.len())
                .filter(|it| self.threads[*it].active_hold().is_some_and(is_due)),
        );
        if !is_over && !due.is_empty() {
            let is_idle = !self.threads.iter().any(|it| self.is_active(it));
            due = Vec::from_iter(is_idle.then(|| *self.preemption.sampler.rng.pick(&due)));
        }
        for index in due {
            (self.threads[index].wait, self.threads[index].yields) = (None, 0);
        }
        let holds = self.threads.iter().filter_map(Thread::active_hold);
        let next = holds
            .map(|it| {
                if it.patient_until > now {
                    it.patient_until
                } else {
                    it.end
                }
            })
            .min()?;
        self.preemption.reviewed_at = Some(now);
        let tolerance = self.tolerance();
        if tolerance > 0 {
            return Some(next.min(now.saturating_add(tolerance)));
        }
        // Only late threads are still held.
        for held in self.threads.iter().filter_map(Thread::active_hold) {
            assert!(
                is_late(held.listed.as_ref()),
                "the hold from {} to {} is not late, but overtakes a deadline of the test at {now}",
                held.start,
                held.end
            );
        }
        Some(next)
    }

    /// Completes any hold of the current thread, which must be runnable.
    pub(crate) fn end_hold(&mut self) {
        let (now, thread) = (self.clock.now(), self.thread());
        if let Some(held) = thread.hold.take() {
            assert!(
                thread.wait.is_none() && held.start <= now,
                "thread {}, held since {}, continues at {now} with the wait {:?}",
                thread.id,
                held.start,
                thread.wait
            );
            thread.repaid_at = thread.repaid_at.max(held.start) + REPAYMENT * (now - held.start);
            // The instruction computes with the value that it loaded before the hold.
            if let Some((address, value)) = held.loaded {
                _ = self.memory().write(address, &value);
            }
            self.note_release();
        }
        self.preemption.stacks.last_thread = self.thread().id;
    }

    /// Makes the current thread, which was found spinning, wait for all held ones. Finding it
    /// is expensive, so their sites get no further holds.
    pub(crate) fn wait_out_holds(&mut self) {
        let (now, mut names) = (self.clock.now(), Vec::new());
        let mut last = now;
        for thread in &mut self.threads {
            let Some(held) = &thread.hold else {
                continue;
            };
            last = last.max(held.end.min(held.patient_until));
            thread.wait.take_if(|_| held.patient_until <= now);
            names.extend(held.listed.as_ref().map(|it| it.at.clone()));
            self.processes
                .get_mut(&thread.pid)
                .expect(ALIVE)
                .sites
                .rota
                .retire(held.site);
        }
        names.iter().for_each(|it| self.retire_place(it));
        self.thread().wait = Some(Wait::delay(Deadline::Monotonic(last + HEAD_START)));
    }

    /// Returns whether the fault keeps a thread other than the current one from running.
    pub(crate) fn has_held_thread(&self) -> bool {
        self.preemption.number > 0
            && self
                .threads
                .iter()
                .any(|it| !it.is_stopped && it.hold.is_some())
    }
}
