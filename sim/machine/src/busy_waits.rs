//! The busy waits at which earlier attempts at a run got stuck.
//!
//! A loop that changes its state cannot be suspended at a repeatable point. The *turn* in which it
//! began, from a thread's system call or other trap onwards, is repeatable. The next attempt is
//! identical up to that turn, and then lets the other threads run first.

use std::{
    cell::RefCell,
    sync::{Arc, Mutex, MutexGuard},
    time::Duration,
};

/// The delay before a busy wait, and the further one if that was too short.
const DELAYS: [Duration; 2] = [Duration::from_millis(50), Duration::from_secs(1)];

/// The most times that a run is repeated.
const REPEATS_MAX: usize = 6;

thread_local! {
    static CURRENT: RefCell<Arc<BusyWaits>> = RefCell::default();
}

/// The circumstances in which a thread is about to run.
#[derive(Clone, Copy, Debug, Default)]
#[non_exhaustive]
pub struct Turn {
    /// Values that identify the place from which the thread continues.
    pub place: [u64; 3],
    /// The delay that the thread has just waited for.
    pub delayed: Duration,
    /// True if a fault has stalled another thread of the program.
    pub has_stall: bool,
}

impl Turn {
    /// Returns the wait that is still to be tried if this turn never ends.
    pub fn next_precaution(&self) -> Option<Precaution> {
        let longer = DELAYS.into_iter().find(|delay| *delay > self.delayed);
        self.has_stall
            .then_some(Precaution::AwaitStalls)
            .or(longer.map(Precaution::Delay))
    }
}

/// The wait that a thread needs before its turn.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Precaution {
    /// Wait for this long.
    Delay(Duration),
    /// Wait until the stalled threads have continued.
    AwaitStalls,
}

/// The knowledge that the attempts at one run share.
#[derive(Default)]
pub struct BusyWaits(Mutex<State>);

#[derive(Default)]
struct State {
    /// The number of turns in this attempt, on all hosts.
    turns: u64,
    /// The turns that never ended, each with its number.
    known: Vec<(u64, Turn, Precaution)>,
    is_abandoned: bool,
    /// The place of the latest turn.
    place: [u64; 3],
}

impl BusyWaits {
    /// Returns the busy waits of the run on this thread.
    pub fn current() -> Arc<BusyWaits> {
        CURRENT.with_borrow(Arc::clone)
    }

    /// Begins an attempt. Call this on the run's thread, before any program starts.
    pub fn begin_attempt(self: Arc<Self>) {
        let mut state = self.lock();
        (state.turns, state.is_abandoned) = (0, false);
        CURRENT.set(self.clone());
    }

    fn lock(&self) -> MutexGuard<'_, State> {
        self.0.lock().expect("this mutex is never poisoned")
    }

    /// Counts a turn. One that only resembles a busy wait is delayed by at most `allowance`.
    pub fn begin_turn(&self, turn: Turn, allowance: Duration) -> Option<Precaution> {
        let mut state = self.lock();
        (state.turns, state.place) = (state.turns + 1, turn.place);
        let mut reached = state.known.iter().rev().filter(|it| it.0 <= state.turns);
        let found = reached.find(|(number, stuck, precaution)| match *precaution {
            _ if *number == state.turns => true,
            Precaution::Delay(delay) => {
                stuck.place == turn.place && turn.delayed.is_zero() && delay <= allowance
            }
            Precaution::AwaitStalls => turn.has_stall,
        });
        found.map(|it| it.2)
    }

    /// Returns whether the latest turn began at the place of a busy wait that this attempt has reached.
    pub fn is_at_known_place(&self) -> bool {
        let state = self.lock();
        let mut reached = state.known.iter().filter(|it| it.0 <= state.turns);
        reached.any(|it| it.1.place == state.place)
    }

    /// Notes that the latest turn never ended, if another attempt could get past it.
    pub fn note_endless(&self, turn: Turn) {
        let state = &mut *self.lock();
        if let Some(precaution) = turn.next_precaution()
            && state.known.len() < REPEATS_MAX
        {
            state.known.push((state.turns, turn, precaution));
            state.is_abandoned = true;
        }
    }

    /// Returns whether this attempt got stuck, and another should follow.
    pub fn is_abandoned(&self) -> bool {
        self.lock().is_abandoned
    }

    /// Returns false while this attempt repeats an earlier one, and once it is abandoned.
    pub fn is_advancing(&self) -> bool {
        let state = self.lock();
        !state.is_abandoned && state.known.last().is_none_or(|it| it.0 <= state.turns)
    }
}
