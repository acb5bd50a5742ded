//! Tracks a node's current *turn* and the node's clock during that turn. A turn lasts from when the
//! node's runtime starts running until it next waits.
//!
//! The simulated machine's clock does not advance during a turn. The node's clock runs ahead of the
//! machine's when the node blocks or busy-waits. After the turn, the node sleeps until the
//! machine's clock has caught up.

use crate::context::{ContextGuard, end_turn, on_machine};
use squall_env::{Env, LocalInstant};
use squall_machine::SimEnv;
use std::{cell::Cell, time::Duration};

/// The number of times that a node may read the clock without yielding before it is considered to
/// be busy-waiting. Ordinary code reads the clock far less often, and takes no simulated time.
const SPIN_READS: u32 = 20_000;
/// The simulated time that each clock read takes once the node is considered to be busy-waiting.
const READ_COST: Duration = Duration::from_nanos(100);
/// The number of times that tokio's scheduler may read the clock before a busy node must yield to
/// the simulator again. A node is busy if it last had to yield while tasks were still ready.
const BUSY_READS: u32 = 16;

/// The state of the tokio runtime's driver, which waits for timers when no task is ready.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Driver {
    /// Tasks are running.
    Running,
    /// The driver is about to wait.
    Parking,
    /// The driver is waiting until the deadline, if any, or until it is woken.
    Parked(Option<LocalInstant>),
    /// Tasks have kept running without a pause, so the node must yield to the simulator although
    /// the driver is not waiting.
    Busy,
}

thread_local! {
    pub(crate) static DRIVER: Cell<Driver> = const { Cell::new(Driver::Running) };
    /// The node's clock reading when the simulator last gave it control.
    static STARTED_AT: Cell<Option<LocalInstant>> = const { Cell::new(None) };
    /// The time to which the node's clock has advanced by blocking or busy-waiting, if it is ahead
    /// of the machine's clock.
    static AHEAD: Cell<Option<LocalInstant>> = const { Cell::new(None) };
    static TASK_READS: Cell<u32> = const { Cell::new(0) };
    static SCHEDULER_READS: Cell<u32> = const { Cell::new(0) };
    /// The time that the next clock read returns instead of the node's actual time, if set.
    static NEXT_READ: Cell<Option<LocalInstant>> = const { Cell::new(None) };
}

/// Resets the driver's state, the node's clock and the counts of clock reads when the simulator
/// gives control to the node. `was_busy` is true if the node last had to yield while tasks were
/// still ready ([`Driver::Busy`]).
pub(crate) fn begin(now: LocalInstant, was_busy: bool) {
    DRIVER.set(Driver::Running);
    STARTED_AT.set(Some(now));
    AHEAD.set(None);
    TASK_READS.set(0);
    SCHEDULER_READS.set(if was_busy { SPIN_READS - BUSY_READS } else { 0 });
}

/// Clears this module's thread-local state when the node yields to the simulator. Returns the state
/// of tokio's driver, and the node's time if it is ahead of the simulated machine's clock.
pub(crate) fn end() -> (Driver, Option<LocalInstant>) {
    STARTED_AT.set(None);
    NEXT_READ.set(None);
    TASK_READS.set(0);
    SCHEDULER_READS.set(0);
    (DRIVER.replace(Driver::Running), AHEAD.take())
}

/// Returns the node's monotonic clock.
pub(crate) fn now() -> LocalInstant {
    let now = STARTED_AT.get().unwrap_or_else(|| on_machine(SimEnv::now));
    AHEAD.get().map_or(now, |ahead| now.max(ahead))
}

/// Returns how far the node's clock has advanced since the simulator last gave the node control.
pub(crate) fn elapsed() -> Duration {
    STARTED_AT
        .get()
        .map_or(Duration::ZERO, |began| now().since(began))
}

/// Advances the node's clock to `at`, unless it is later already.
pub(crate) fn advance_to(at: LocalInstant) {
    AHEAD.set(AHEAD.get().max(Some(at)));
}

/// Returns the node's monotonic time when the node's own code reads the clock. After many reads
/// without yielding, each read advances the clock, so that busy-wait loops end.
pub(crate) fn read_clock() -> LocalInstant {
    if let Some(at) = NEXT_READ.take() {
        return at;
    }
    TASK_READS.set(TASK_READS.get().saturating_add(1));
    if TASK_READS.get() > SPIN_READS {
        advance_to(now() + READ_COST);
    }
    // tokio's scheduler reads the clock to check its timers whenever tasks yield, so its reads
    // count the iterations of a loop that never waits.
    if tokio::task::try_id().is_none() {
        SCHEDULER_READS.set(SCHEDULER_READS.get().saturating_add(1));
        if SCHEDULER_READS.get() > SPIN_READS && DRIVER.get() == Driver::Running {
            DRIVER.set(Driver::Busy);
            on_machine(end_turn);
        }
    }
    now()
}

/// Returns whether tokio's driver is waiting or about to wait, which means that no task is running.
pub(crate) fn is_parking() -> bool {
    matches!(DRIVER.get(), Driver::Parking | Driver::Parked(_))
}

/// Records that the runtime's driver is waiting until `deadline`, and makes the node yield to the
/// simulator.
pub(crate) fn park(deadline: Option<LocalInstant>) {
    let _as_machine = ContextGuard::machine();
    if let Driver::Parked(_) = DRIVER.replace(Driver::Parked(deadline)) {
        // Unlike std, parking_lot retries the wait until the clock confirms the timeout, so the
        // next read returns the deadline. tokio's timers read the clock later, and see the true
        // value.
        NEXT_READ.set(deadline);
    }
    end_turn();
}
