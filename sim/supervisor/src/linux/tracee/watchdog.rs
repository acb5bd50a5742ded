//! Ends a run whose program computes for so long that virtual time barely advances.

use crate::linux::end::End;
use nix::unistd::Pid;
use squall_machine::{BusyWaits, Turn};
use std::{sync::Arc, time::Duration};

/// The factor by which the limit is higher for a program that still makes system calls.
const BUSY_FACTOR: u32 = 4;

/// The factor by which a delay must shorten a turn that reached the limit in an earlier attempt.
/// It exceeds the variation in the speed of one computation.
const SHORTENING: u32 = 4;

const ADVICE: &str = "Make the loop sleep or yield; if the computation really takes this long, \
                      raise SQUALL_WATCHDOG (seconds)";

/// The evidence behind an [`End::Stuck`].
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum LoopEvidence {
    /// The thread repeats a loop that changes nothing.
    Spinning,
    /// One turn, whose start is repeatable, has reached the limit.
    EndlessTurn,
    /// A limit that does not depend on the speed of this computer has been reached.
    Counted,
    /// The moment is not repeatable, or the loop may be a correct busy wait.
    Inconclusive,
}

pub(crate) struct Watchdog {
    pub(crate) evidence: LoopEvidence,
    /// The CPU time that a thread may use between two system calls.
    limit: Option<Duration>,
    /// The CPU time of the long computations since all threads last waited.
    busy: Duration,
    /// True if a thread has reached `limit`.
    pub(crate) found_endless_turn: bool,
    busy_waits: Arc<BusyWaits>,
    /// The threads that a breakpoint has stopped while they repeated such a turn.
    repeating: Vec<Pid>,
}

impl Watchdog {
    pub(crate) fn new(limit: Option<Duration>) -> Watchdog {
        Watchdog {
            evidence: LoopEvidence::Counted,
            limit,
            busy: Duration::ZERO,
            found_endless_turn: false,
            busy_waits: BusyWaits::current(),
            repeating: Vec::new(),
        }
    }

    /// Notes that all threads wait.
    pub(crate) fn note_idle(&mut self) {
        self.busy = Duration::ZERO;
    }

    pub(crate) fn note_endless_spin(&mut self) {
        self.evidence = LoopEvidence::Spinning;
    }

    /// Notes that an endless `turn` may only have waited for another thread.
    pub(crate) fn note_possible_busy_wait(&mut self, turn: Turn) {
        self.busy_waits.note_endless(turn);
        if turn.next_precaution().is_some() {
            self.evidence = LoopEvidence::Inconclusive;
        }
    }

    fn expire(&mut self, evidence: LoopEvidence, reason: String) -> End {
        self.evidence = evidence;
        End::Stuck(reason)
    }

    pub(super) fn is_endless(&self, since_call: Duration) -> bool {
        self.limit.is_some_and(|limit| since_call >= limit)
    }

    /// Checks a turn that has ended after `used` of CPU time, at a place for stalls if `is_at_site`.
    ///
    /// A finite computation can reach the limit in one attempt, and just miss it in the next. That
    /// attempt must not count, because a faster computer would have run the plan without the delay.
    pub(super) fn end_turn(
        &mut self,
        tid: Pid,
        used: Duration,
        is_at_site: bool,
    ) -> Result<(), End> {
        let is_repeat = self.repeating.contains(&tid) || self.busy_waits.is_at_known_place();
        self.repeating.retain(|it| *it != tid);
        self.repeating
            .extend((is_repeat && is_at_site).then_some(tid));
        match self.limit {
            Some(limit) if is_repeat && used >= limit / SHORTENING => Err(self.expire(LoopEvidence::Inconclusive, format!(
                "ran for {limit:?} of CPU time without a system call, and still for {used:?} after \
                 the other threads had run first. {ADVICE}"
            ))),
            _ => Ok(()),
        }
    }

    /// Checks a thread that has used `since_call` of CPU time since its last system call, and
    /// `since_check` of it since the last check.
    pub(super) fn check(&mut self, since_call: Duration, since_check: Duration) -> Result<(), End> {
        self.busy += since_check;
        self.found_endless_turn = self.is_endless(since_call);
        match self.limit {
            Some(limit) if self.found_endless_turn => Err(self.expire(LoopEvidence::EndlessTurn, format!(
                "ran for {limit:?} of CPU time without a system call. This is usually an endless \
                 loop, or a busy wait that no other thread ends within a second. {ADVICE}"
            ))),
            Some(limit) if self.busy / BUSY_FACTOR >= limit => Err(self.expire(LoopEvidence::Inconclusive, format!(
                "and the node's other threads ran for {:?} of CPU time without ever all waiting. \
                 Computing takes almost no virtual time, so a busy loop keeps timers from expiring. \
                 {ADVICE}",
                limit * BUSY_FACTOR
            ))),
            _ => Ok(()),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_delayed_turn_counts_only_if_it_has_become_short() {
        let (waits, tid, second) = (
            BusyWaits::current(),
            Pid::from_raw(1),
            Duration::from_secs(1),
        );
        let (mut stuck, mut other) = (Turn::default(), Turn::default());
        (stuck.place, other.place) = ([1; 3], [2; 3]);
        let mut watchdog = Watchdog::new(Some(5 * second));
        let mut ends = |turn, seconds, is_at_site| {
            assert_eq!(waits.begin_turn(turn, Duration::ZERO), None);
            watchdog.end_turn(tid, seconds * second, is_at_site).is_ok()
        };
        assert!(ends(stuck, 4, false));
        waits.begin_turn(stuck, Duration::ZERO);
        waits.note_endless(stuck);

        waits.clone().begin_attempt();
        assert!(ends(stuck, 4, false), "an earlier turn");
        assert!(waits.begin_turn(stuck, Duration::ZERO).is_some());
        assert!(ends(other, 4, false), "another place");
        assert!(
            ends(stuck, 1, false),
            "a busy wait that the delay has ended"
        );
        assert!(!ends(stuck, 4, false), "a computation");
        assert!(ends(stuck, 0, true));
        assert!(!ends(other, 4, false), "its rest after a breakpoint");
    }

    #[test]
    fn short_computations_add_up_until_the_program_waits() {
        let mut watchdog = Watchdog::new(Some(Duration::from_secs(2)));
        let second = Duration::from_secs(1);
        for _ in 0..2 {
            watchdog.note_idle();
            assert!((0..7).all(|_| watchdog.check(second, second).is_ok()));
        }
        let expired = watchdog.check(second, second);
        assert!(matches!(expired, Err(End::Stuck(why)) if why.contains("8s of CPU time")));
    }
}
