//! The places of a test that need no second thread: a timer that wakes it, and a reply that its poll
//! finds. They suit any event loop, since they only involve system calls. Times are in nanoseconds.

use super::{
    clock::Deadline,
    holds::{DEADLINE_MIN, Request, is_late},
    preemption::{LateReply, Policy},
    sampling::{Interest, SiteId},
    state::Kernel,
    thread::Call,
};
use crate::linux::{objects::Address, tracee::Location};
use squall_history::{REPLY_PLACE, Stall, TIMER_PLACE};

impl Kernel {
    fn follows_event(&self, name: &str) -> bool {
        let has_places = matches!(
            self.preemption.policy,
            Policy::Profiled(_) | Policy::Listed(_)
        );
        has_places
            && self.commands.is_program_a_test
            && !self.preemption.dropped_events.contains(&name)
            && self.processes[&self.pid].command.is_none()
            && !self.is_runner(self.threads[self.current].id)
    }

    /// Counts an arrival at the place `name`, and returns the hold that applies to it.
    fn count_event(&mut self, name: &'static str) -> Option<Request> {
        let thread = &self.threads[self.current];
        let site = SiteId::Instruction(thread.traced.instruction_pointer());
        let (interest, listed) = match &mut self.preemption.policy {
            Policy::Profiled(profiler) => (profiler.count_event(name), None),
            Policy::Listed(schedule) => {
                let (interest, listed, _) = schedule.count(name, thread.id.into());
                (interest, listed)
            }
            Policy::None | Policy::Sampled(_) => return None,
        };
        if interest == Interest::Drop {
            self.preemption.dropped_events.push(name);
        }
        Some(self.request_for(site, listed?))
    }

    /// Lets the fault make the current thread late, if a timer has ended its `call`. A thread that
    /// can race has better places.
    pub(crate) fn pass_timer(&mut self, call: &Call) {
        let Some((since, deadline)) = call.waits_since.zip(call.deadline) else {
            return;
        };
        let length = self.clock.monotonic(deadline).saturating_sub(since);
        if length < DEADLINE_MIN
            || !self.has_passed(Some(deadline))
            || !self.follows_event(TIMER_PLACE)
        {
            return;
        }
        let runs_script = self.test_interpreter().is_some()
            && !self.own_sites().has_named_places
            && self.threads[self.current].id == self.pid;
        if (runs_script || !self.can_race())
            && let Some(mut request) = self.count_event(TIMER_PLACE)
        {
            if !is_late(request.listed.as_ref()) {
                request.nanos = request.nanos.min(self.share_of(length));
            }
            self.hold(request, |_| Location {
                function: TIMER_PLACE.to_string(),
                position: "after a sleep or a timeout".to_string(),
                ..Location::unknown()
            });
        }
    }

    /// Lets the fault hide the replies that have arrived, before the current thread polls.
    pub(crate) fn pass_replies(&mut self) {
        if !self.follows_event(REPLY_PLACE) {
            return;
        }
        for (socket, peer) in self.files.take_replied() {
            let Some(request) = self.count_event(REPLY_PLACE) else {
                continue;
            };
            let (start, position) = (self.clock.now(), "on a TCP connection".to_string());
            let mut stall = Stall::new(
                self.thread().id,
                request.nanos,
                REPLY_PLACE.into(),
                position,
            );
            stall.place = Some(REPLY_PLACE.to_string());
            let state = match peer {
                Some(Address::Ip(peer)) => format!("got the reply from port {} late", peer.port()),
                _ => "got a reply late".to_string(),
            };
            self.note_hold(&stall, &state);
            (self.preemption.fault.iter()).for_each(|it| (it.on_stall)(stall.clone()));
            self.files.hidden.insert(socket);
            self.preemption.late_replies.push(LateReply {
                socket,
                start,
                patient_until: start.saturating_add(request.wait),
                end: start.saturating_add(request.nanos).min(self.preemption.end),
                ignores_deadlines: is_late(request.listed.as_ref()),
            });
        }
    }

    /// Returns whether a poll without events must wait, or at least look again. A program may expect a
    /// reply at once, so a hold that respects deadlines only changes the order of events.
    pub(crate) fn keeps_polling(&mut self, deadline: Option<Deadline>) -> bool {
        if !self.has_passed(deadline) {
            return true;
        }
        let replies = &mut self.preemption.late_replies;
        let index = replies.iter().position(|it| !it.ignores_deadlines);
        index
            .inspect(|it| _ = self.files.hidden.remove(&replies.remove(*it).socket))
            .is_some()
    }

    /// Reveals the replies whose holds are over. Like a thread's, such a hold ends once the program
    /// has nothing else to do. Returns the time of the next review.
    pub(crate) fn review_replies(&mut self) -> Option<u64> {
        self.preemption.late_replies.first()?;
        let (now, tolerance) = (self.clock.now(), self.tolerance());
        let is_idle = !self.threads.iter().any(|it| self.is_active(it));
        let due = |it: &LateReply| {
            let end = if is_idle {
                it.end.min(it.patient_until)
            } else {
                it.end
            };
            if it.ignores_deadlines {
                end
            } else {
                end.min(it.start.saturating_add(tolerance))
            }
        };
        let replies = &mut self.preemption.late_replies;
        // The program handles each reply before the next one is revealed.
        if let Some(index) = replies.iter().position(|it| due(it) <= now) {
            self.files.hidden.remove(&replies.remove(index).socket);
            for thread in &mut self.threads {
                thread.wait.take_if(|it| it.for_io);
            }
        }
        replies.iter().map(due).min()
    }
}
