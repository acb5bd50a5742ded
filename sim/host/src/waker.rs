//! Wakes a simulated process whenever a simulated socket, disk or timer wakes a task of that
//! process's tokio runtime.

use crate::context::ContextGuard;
use std::{
    cell::{Cell, RefCell},
    future::{Future, poll_fn},
    pin::pin,
    sync::{Arc, Mutex, PoisonError},
    task::{Context, Poll, Wake, Waker},
};

/// The waker of the simulated process that hosts a runtime. It fires when a socket, disk or timer
/// of the machine wakes one of the runtime's tasks.
#[derive(Default)]
pub(crate) struct ProcessWaker(Mutex<Option<Waker>>);

thread_local! {
    static CURRENT: RefCell<Option<Arc<ProcessWaker>>> = const { RefCell::new(None) };
    /// The `TaskAndProcessWaker` from the most recent poll, kept for reuse. One poll of a task
    /// often polls several simulated resources, so reusing the waker saves allocations.
    static CACHED_WAKER: Cell<Option<(Arc<TaskAndProcessWaker>, Waker)>> =
        const { Cell::new(None) };
}

impl ProcessWaker {
    pub(crate) fn register(&self, waker: &Waker) {
        *self.0.lock().unwrap_or_else(PoisonError::into_inner) = Some(waker.clone());
    }

    /// Returns whether the registered waker has fired.
    pub(crate) fn was_woken(&self) -> bool {
        self.0
            .lock()
            .unwrap_or_else(PoisonError::into_inner)
            .is_none()
    }

    fn wake(&self) {
        let waker = self.0.lock().unwrap_or_else(PoisonError::into_inner).take();
        waker.into_iter().for_each(Waker::wake);
    }
}

/// A guard that sets this thread's current [`ProcessWaker`], and restores the previous one when
/// dropped.
pub(crate) struct WakerScope(Option<Arc<ProcessWaker>>);

impl WakerScope {
    pub(crate) fn enter(process_waker: &Arc<ProcessWaker>) -> WakerScope {
        WakerScope(CURRENT.replace(Some(process_waker.clone())))
    }
}

impl Drop for WakerScope {
    fn drop(&mut self) {
        drop(CACHED_WAKER.take());
        CURRENT.set(self.0.take());
    }
}

/// A waker that wakes both a task and the simulated process that must run for the task to be
/// polled.
struct TaskAndProcessWaker(Waker, Arc<ProcessWaker>);

impl Wake for TaskAndProcessWaker {
    fn wake(self: Arc<Self>) {
        self.0.wake_by_ref();
        self.1.wake();
    }
}

/// Calls `poll` as simulator code instead of node code. The waker passed to `poll` wakes both the
/// calling task and the simulated process that runs the task.
pub(crate) fn poll_on_machine<T>(
    cx: &mut Context<'_>,
    poll: impl FnOnce(&mut Context<'_>) -> Poll<T>,
) -> Poll<T> {
    let _as_machine = ContextGuard::machine();
    let last = CACHED_WAKER
        .take()
        .filter(|(combined, _)| combined.0.will_wake(cx.waker()));
    let new = || {
        let combined = Arc::new(TaskAndProcessWaker(
            cx.waker().clone(),
            CURRENT.with_borrow(Clone::clone)?,
        ));
        Some((combined.clone(), Waker::from(combined)))
    };
    let Some((combined, waker)) = last.or_else(new) else {
        return poll(cx);
    };
    let polled = poll(&mut Context::from_waker(&waker));
    CACHED_WAKER.set(Some((combined, waker)));
    polled
}

/// Awaits a future of the simulated machine, such as `SimEnv::sleep`, from a task inside
/// [`run`](crate::run).
///
/// Awaiting such a future directly would wake the task, but not the process that hosts its runtime.
pub async fn await_on_machine<F: Future>(future: F) -> F::Output {
    let mut future = pin!(future);
    poll_fn(|cx| poll_on_machine(cx, |cx| future.as_mut().poll(cx))).await
}
