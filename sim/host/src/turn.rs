//! A node's turn: the time between two waits of its runtime, and the clock that the node sees meanwhile.
//!
//! The machine's clock stands still during a turn. The node's clock runs ahead of it when the node blocks or spins, and the node then sits
//! out the difference.

use crate::inside::{As, end_turn, on_machine};
use squall_env::{Env, LocalInstant};
use squall_machine::SimEnv;
use std::{cell::Cell, time::Duration};

/// After this many clock reads in one turn the node is spinning. Ordinary turns stay far below it, and take no simulated time.
const SPIN_READS: u32 = 20_000;
/// What each further read takes.
const READ_COST: Duration = Duration::from_nanos(100);
/// The scheduler's clock reads in each turn of a node that is known to yield in a loop.
const BUSY_READS: u32 = 16;

/// What the runtime's driver is doing.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Driver {
    /// Tasks run.
    Running,
    /// It is about to wait.
    Parking,
    /// It waits until the deadline, or until it is woken.
    Parked(Option<LocalInstant>),
    /// It always has a task to run, so it will not wait.
    Busy,
}

thread_local! {
    pub(crate) static DRIVER: Cell<Driver> = const { Cell::new(Driver::Running) };
    /// The node's clock at the start of the turn.
    static BEGAN: Cell<Option<LocalInstant>> = const { Cell::new(None) };
    /// The node's clock, if it has run ahead.
    static AHEAD: Cell<Option<LocalInstant>> = const { Cell::new(None) };
    static TASK_READS: Cell<u32> = const { Cell::new(0) };
    static SCHEDULER_READS: Cell<u32> = const { Cell::new(0) };
    /// The result of the next clock read only.
    static NEXT_READ: Cell<Option<LocalInstant>> = const { Cell::new(None) };
}

/// Starts a turn. `was_busy`: the last one ended as [`Driver::Busy`].
pub(crate) fn begin(now: LocalInstant, was_busy: bool) {
    DRIVER.set(Driver::Running);
    BEGAN.set(Some(now));
    AHEAD.set(None);
    TASK_READS.set(0);
    SCHEDULER_READS.set(if was_busy { SPIN_READS - BUSY_READS } else { 0 });
}

/// Ends the turn. Returns the driver's state, and the node's clock if it has run ahead.
pub(crate) fn end() -> (Driver, Option<LocalInstant>) {
    BEGAN.set(None);
    NEXT_READ.set(None);
    TASK_READS.set(0);
    SCHEDULER_READS.set(0);
    (DRIVER.replace(Driver::Running), AHEAD.take())
}

/// Returns the node's monotonic clock.
pub(crate) fn now() -> LocalInstant {
    let now = BEGAN.get().unwrap_or_else(|| on_machine(SimEnv::now));
    AHEAD.get().map_or(now, |ahead| now.max(ahead))
}

/// Returns how far the node's clock has advanced in this turn.
pub(crate) fn elapsed() -> Duration {
    BEGAN
        .get()
        .map_or(Duration::ZERO, |began| now().since(began))
}

/// Advances the node's clock to `at`, unless it is later already.
pub(crate) fn advance_to(at: LocalInstant) {
    AHEAD.set(AHEAD.get().max(Some(at)));
}

/// Like [`now`], for a read by the node's own code. Time passes for code that keeps reading the clock.
pub(crate) fn read_clock() -> LocalInstant {
    if let Some(at) = NEXT_READ.take() {
        return at;
    }
    TASK_READS.set(TASK_READS.get().saturating_add(1));
    if TASK_READS.get() > SPIN_READS {
        advance_to(now() + READ_COST);
    }
    // tokio's scheduler looks at its timers whenever tasks yield, so its reads count the rounds of a loop that never waits.
    if tokio::task::try_id().is_none() {
        SCHEDULER_READS.set(SCHEDULER_READS.get().saturating_add(1));
        if SCHEDULER_READS.get() > SPIN_READS && DRIVER.get() == Driver::Running {
            DRIVER.set(Driver::Busy);
            on_machine(end_turn);
        }
    }
    now()
}

/// Returns whether the driver, and not a task, is running.
pub(crate) fn is_parking() -> bool {
    matches!(DRIVER.get(), Driver::Parking | Driver::Parked(_))
}

/// Ends the turn, because the driver waits until `deadline`.
pub(crate) fn park(deadline: Option<LocalInstant>) {
    let _as_machine = As::machine();
    if let Driver::Parked(_) = DRIVER.replace(Driver::Parked(deadline)) {
        // Unlike std, parking_lot waits again until the clock confirms the timeout. tokio's timers read it later, and see the real value.
        NEXT_READ.set(deadline);
    }
    end_turn();
}
