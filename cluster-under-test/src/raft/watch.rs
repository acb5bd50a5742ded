//! A watch channel that wakes its receivers in subscription order.
//!
//! tokio's watch channel wakes them in an order drawn from a thread-local generator, so runs of the
//! same seed would differ.

use openraft_rt::{OptionalSend, OptionalSync, watch};
use smallvec::SmallVec;
use std::{
    future::{Future, poll_fn},
    sync::{
        Arc, Mutex, MutexGuard, OnceLock, RwLock, RwLockReadGuard,
        atomic::{AtomicU64, Ordering},
    },
    task::{Context, Poll, Waker},
};

/// The channel type to plug into openraft's runtime.
pub struct OrderedWatch;

struct State {
    version: u64,
    subscriptions: u64,
    receivers: usize,
    senders: usize,
    /// The wakers, sorted by subscription id. An entry remains after a wake-up, because its
    /// receiver usually waits again.
    wakers: Vec<(u64, Option<Waker>)>,
}

/// The wakers to wake for one notification. There are usually only a few.
type Woken = SmallVec<Waker, 4>;

impl State {
    fn register(&mut self, id: u64, waker: &Waker) {
        match self.wakers.binary_search_by_key(&id, |(id, _)| *id) {
            Ok(at) => match &mut self.wakers[at].1 {
                Some(stored) => stored.clone_from(waker),
                none => *none = Some(waker.clone()),
            },
            Err(at) => self.wakers.insert(at, (id, Some(waker.clone()))),
        }
    }
}

struct Shared<T> {
    value: RwLock<T>,
    state: Mutex<State>,
    /// The number of times that the channel has woken its receivers. Each wake-up unregisters their
    /// wakers. The count is written only while `state` is locked.
    wake_count: AtomicU64,
    filter: OnceLock<Filter<T>>,
}

/// A function that decides whether receivers are notified of a new value.
type Filter<T> = Box<dyn Fn(&T) -> bool + Send + Sync>;

impl<T> Shared<T> {
    fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().expect("mutex poisoned")
    }

    fn value(&self) -> RwLockReadGuard<'_, T> {
        self.value.read().expect("lock poisoned")
    }

    fn wake_all(&self, mut state: MutexGuard<'_, State>) {
        if state.wakers.is_empty() {
            return;
        }
        self.wake_count.fetch_add(1, Ordering::Release);
        if let [(_, only)] = &mut state.wakers[..] {
            let waker = only.take();
            drop(state);
            return waker.into_iter().for_each(Waker::wake);
        }
        let wakers: Woken = state
            .wakers
            .iter_mut()
            .filter_map(|(_, waker)| waker.take())
            .collect();
        drop(state);
        wakers.into_iter().for_each(Waker::wake);
    }

    fn changed(&self) {
        if self
            .filter
            .get()
            .is_some_and(|notifies| !notifies(&self.value()))
        {
            return;
        }
        let mut state = self.state();
        state.version += 1;
        self.wake_all(state);
    }

    fn subscribe(self: &Arc<Self>, seen: Option<u64>) -> OrderedReceiver<T> {
        let mut state = self.state();
        state.subscriptions += 1;
        state.receivers += 1;
        OrderedReceiver {
            shared: self.clone(),
            id: state.subscriptions,
            seen: seen.unwrap_or(state.version),
            registered_at: None,
            waker: Waker::noop().clone(),
        }
    }
}

/// The sending half of the watch channel. The channel closes when the last sender is dropped.
pub struct OrderedSender<T>(Arc<Shared<T>>);

impl<T> Clone for OrderedSender<T> {
    fn clone(&self) -> Self {
        self.0.state().senders += 1;
        OrderedSender(self.0.clone())
    }
}

impl<T> Drop for OrderedSender<T> {
    fn drop(&mut self) {
        let mut state = self.0.state();
        state.senders -= 1;
        if state.senders == 0 {
            self.0.wake_all(state);
        }
    }
}

/// The receiving half.
pub struct OrderedReceiver<T> {
    shared: Arc<Shared<T>>,
    id: u64,
    seen: u64,
    /// The value of `wake_count` when `waker` was last registered.
    registered_at: Option<u64>,
    waker: Waker,
}

impl<T> OrderedReceiver<T> {
    /// Makes the channel notify its receivers only when the `key` of its value changes.
    pub(crate) fn notify_only_of<K: PartialEq + Send + 'static>(
        &self,
        key: impl Fn(&T) -> K + Send + Sync + 'static,
    ) {
        let last = Mutex::new(None);
        _ = self.shared.filter.set(Box::new(move |value| {
            let mut last = last.lock().expect("mutex poisoned");
            last.replace(key(value)) != *last
        }));
    }

    /// Returns whether this task's waker is still registered, which implies that the channel has
    /// not changed. This is the common case, because a task that waits for several futures is often
    /// woken by a different one.
    fn is_registered(&self, cx: &Context<'_>) -> bool {
        self.registered_at == Some(self.shared.wake_count.load(Ordering::Acquire))
            && self.waker.will_wake(cx.waker())
    }

    fn poll_locked(&mut self, cx: &Context<'_>) -> Poll<Result<(), watch::RecvError>> {
        let mut state = self.shared.state();
        if state.version != self.seen {
            self.seen = state.version;
            return Poll::Ready(Ok(()));
        }
        if state.senders == 0 {
            return Poll::Ready(Err(watch::RecvError(())));
        }
        state.register(self.id, cx.waker());
        self.waker.clone_from(cx.waker());
        self.registered_at = Some(self.shared.wake_count.load(Ordering::Relaxed));
        Poll::Pending
    }
}

impl<T> Clone for OrderedReceiver<T> {
    fn clone(&self) -> Self {
        self.shared.subscribe(Some(self.seen))
    }
}

impl<T> Drop for OrderedReceiver<T> {
    fn drop(&mut self) {
        let mut state = self.shared.state();
        state.receivers -= 1;
        let id = self.id;
        if let Ok(at) = state.wakers.binary_search_by_key(&id, |(id, _)| *id) {
            state.wakers.remove(at);
        }
    }
}

impl watch::Watch for OrderedWatch {
    type Sender<T: OptionalSend + OptionalSync> = OrderedSender<T>;
    type Receiver<T: OptionalSend + OptionalSync> = OrderedReceiver<T>;
    type Ref<'a, T: OptionalSend + 'a> = RwLockReadGuard<'a, T>;

    fn channel<T: OptionalSend + OptionalSync>(init: T) -> (OrderedSender<T>, OrderedReceiver<T>) {
        let state = State {
            version: 0,
            subscriptions: 0,
            receivers: 0,
            senders: 1,
            wakers: Vec::new(),
        };
        let shared = Arc::new(Shared {
            value: RwLock::new(init),
            state: Mutex::new(state),
            wake_count: AtomicU64::new(0),
            filter: OnceLock::new(),
        });
        let receiver = shared.subscribe(Some(0));
        (OrderedSender(shared), receiver)
    }
}

impl<T: OptionalSend + OptionalSync> watch::WatchSender<OrderedWatch, T> for OrderedSender<T> {
    fn send(&self, value: T) -> Result<(), watch::SendError<T>> {
        if self.0.state().receivers == 0 {
            return Err(watch::SendError(value));
        }
        *self.0.value.write().expect("lock poisoned") = value;
        self.0.changed();
        Ok(())
    }

    fn send_if_modified<F>(&self, modify: F) -> bool
    where
        F: FnOnce(&mut T) -> bool,
    {
        let modified = modify(&mut self.0.value.write().expect("lock poisoned"));
        if modified {
            self.0.changed();
        }
        modified
    }

    fn borrow_watched(&self) -> RwLockReadGuard<'_, T> {
        self.0.value()
    }

    fn subscribe(&self) -> OrderedReceiver<T> {
        self.0.subscribe(None)
    }
}

impl<T: OptionalSend + OptionalSync> watch::WatchReceiver<OrderedWatch, T> for OrderedReceiver<T> {
    fn changed(&mut self) -> impl Future<Output = Result<(), watch::RecvError>> + Send {
        poll_fn(|cx| {
            if self.is_registered(cx) {
                Poll::Pending
            } else {
                self.poll_locked(cx)
            }
        })
    }

    fn borrow_watched(&self) -> RwLockReadGuard<'_, T> {
        self.shared.value()
    }

    fn borrow_and_update(&mut self) -> RwLockReadGuard<'_, T> {
        self.seen = self.shared.state().version;
        self.shared.value()
    }
}

#[cfg(test)]
mod tests {
    use super::super::runtime::RaftRuntime;
    use openraft_rt::testing::Suite;
    use squall_env::real::TokioEnv;

    type Tested = Suite<RaftRuntime<TokioEnv>>;

    #[tokio::test]
    async fn passes_openraft_watch_and_runtime_suites() {
        Tested::test_spawn_join_handle().await;
        Tested::test_sleep().await;
        Tested::test_sleep_until().await;
        Tested::test_timeout().await;
        Tested::test_timeout_at().await;
        Tested::test_watch_init_value().await;
        Tested::test_watch_overwrite_init_value().await;
        Tested::test_watch_send_error_no_receiver().await;
        Tested::test_watch_send_if_modified().await;
        Tested::test_watch_wait_until_ge().await;
        Tested::test_watch_wait_until().await;
        Tested::test_watch_changed_marks_as_seen().await;
        Tested::test_watch_borrow_and_update_marks_seen().await;
        Tested::test_watch_changed_returns_immediately_when_unseen().await;
        Tested::test_watch_multiple_borrow_then_changed().await;
        Tested::test_watch_wait_loop_pattern().await;
        Tested::test_watch_multiple_receivers().await;
        Tested::test_watch_subscribe().await;
        Tested::test_watch_send_if_different().await;
        Tested::test_watch_send_if_greater().await;
    }
}
