//! Tracks whether the running code belongs to a node or to the simulator.

use squall_machine::Process;
use std::{
    cell::{Cell, RefCell},
    task::Waker,
};

thread_local! {
    // This has no destructor, because libc functions may read it at any time. The kernel reads it
    // too: see `selector`.
    static INSIDE: Cell<bool> = const { Cell::new(false) };
    /// The waker that [`end_turn`] fires to make the node's runtime check whether to return control
    /// to the simulator.
    static TURN_WAKER: RefCell<Option<Waker>> = const { RefCell::new(None) };
}

/// Returns whether the calling code belongs to a node: a task of its runtime, or one of its
/// blocking jobs.
pub fn is_inside_node() -> bool {
    INSIDE.try_with(Cell::get).unwrap_or(false)
}

/// Runs `act` as simulator code instead of node code, so the node's interception of clock reads and
/// system calls does not apply to `act`.
pub fn on_machine<T>(act: impl FnOnce() -> T) -> T {
    let _as_machine = ContextGuard::machine();
    act()
}

/// Returns the address of a byte that is 1 while this thread runs a node's code, and 0 otherwise.
/// The address is valid until the thread exits.
pub(crate) fn selector() -> *mut bool {
    INSIDE.with(Cell::as_ptr)
}

/// A guard that sets whether this thread counts as running node code or simulator code. Dropping
/// the guard restores the previous setting.
pub(crate) struct ContextGuard(bool);

impl ContextGuard {
    pub(crate) fn node() -> ContextGuard {
        ContextGuard(INSIDE.replace(true))
    }

    pub(crate) fn machine() -> ContextGuard {
        ContextGuard(INSIDE.replace(false))
    }
}

impl Drop for ContextGuard {
    fn drop(&mut self) {
        INSIDE.set(self.0);
    }
}

/// Reports that the node did something that cannot be simulated. The run is aborted as soon as the
/// node yields.
pub(crate) fn unsupported(why: &str) {
    let _as_machine = ContextGuard::machine();
    // A panic is the more important finding, and its hook or destructors may touch anything.
    if !std::thread::panicking() {
        Process::unsupported(why);
        end_turn();
    }
}

/// Wakes the node's runtime so that it checks whether to return control to the simulator.
pub(crate) fn end_turn() {
    TURN_WAKER.with_borrow(|waker| waker.iter().for_each(Waker::wake_by_ref));
}

pub(crate) fn set_turn_waker(waker: &Waker) {
    TURN_WAKER.set(Some(waker.clone()));
}
