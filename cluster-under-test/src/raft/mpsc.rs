//! A bounded channel for openraft that is cheap to poll when empty.
//!
//! openraft's core polls its three channels about nine times for each message. Here an empty poll
//! is one atomic load, and a message is moved only twice. Blocked senders are not served in order.

use openraft_rt::{
    Mpsc, MpscReceiver, MpscSender, MpscWeakSender, OptionalSend, SendError, TryRecvError,
};
use std::{
    collections::VecDeque,
    future::{Future, poll_fn},
    mem::take,
    sync::{
        Arc, Mutex, MutexGuard,
        atomic::{AtomicBool, Ordering},
    },
    task::{Context, Poll, Waker, ready},
};
use tokio::task::coop;

/// The channel type to plug into openraft's runtime.
pub struct LockedMpsc;

struct State<T> {
    messages: VecDeque<T>,
    senders: usize,
    /// True once the receiver is dropped.
    is_closed: bool,
    receiver: Option<Waker>,
    /// The senders that are waiting for capacity.
    blocked: Vec<Waker>,
}

struct Shared<T> {
    capacity: usize,
    /// True while the receiver's waker is registered, which implies an open, empty channel. Written
    /// only under the lock.
    is_awaited: AtomicBool,
    state: Mutex<State<T>>,
}

impl<T> Shared<T> {
    fn lock(&self) -> MutexGuard<'_, State<T>> {
        self.state.lock().expect("mutex poisoned")
    }

    fn wake_receiver(&self, mut state: MutexGuard<'_, State<T>>) {
        let Some(receiver) = state.receiver.take() else {
            return;
        };
        self.is_awaited.store(false, Ordering::Release);
        drop(state);
        receiver.wake();
    }
}

impl<T> State<T> {
    fn pop(&mut self) -> Option<T> {
        // Wake all senders, because the first may have been cancelled. Waking only schedules a
        // task, so it is safe under the lock.
        if !self.blocked.is_empty() {
            self.blocked.drain(..).for_each(Waker::wake);
        }
        self.messages.pop_front()
    }
}

/// The sending half. The channel closes when the last one is dropped.
pub struct Sender<T>(Arc<Shared<T>>);

/// A sender that does not keep the channel open.
pub struct WeakSender<T>(Arc<Shared<T>>);

/// The receiving half. Dropping it drops the remaining messages.
pub struct Receiver<T> {
    shared: Arc<Shared<T>>,
    /// The waker that was registered last.
    waker: Waker,
}

impl Mpsc for LockedMpsc {
    type Sender<T: OptionalSend> = Sender<T>;
    type Receiver<T: OptionalSend> = Receiver<T>;
    type WeakSender<T: OptionalSend> = WeakSender<T>;

    fn channel<T: OptionalSend>(capacity: usize) -> (Sender<T>, Receiver<T>) {
        assert!(capacity > 0, "capacity must be greater than 0");
        let state = State {
            messages: VecDeque::new(),
            senders: 1,
            is_closed: false,
            receiver: None,
            blocked: Vec::new(),
        };
        let shared = Arc::new(Shared {
            capacity,
            is_awaited: AtomicBool::new(false),
            state: Mutex::new(state),
        });
        (
            Sender(shared.clone()),
            Receiver {
                shared,
                waker: Waker::noop().clone(),
            },
        )
    }
}

impl<T: OptionalSend> MpscSender<LockedMpsc, T> for Sender<T> {
    fn send(&self, message: T) -> impl Future<Output = Result<(), SendError<T>>> + OptionalSend {
        let mut message = Some(message);
        poll_fn(move |cx| {
            let mut state = self.0.lock();
            if state.messages.len() >= self.0.capacity {
                if !state
                    .blocked
                    .last()
                    .is_some_and(|last| last.will_wake(cx.waker()))
                {
                    state.blocked.push(cx.waker().clone());
                }
                return Poll::Pending;
            }
            let message = message.take().expect("future polled after completion");
            if state.is_closed {
                return Poll::Ready(Err(SendError(message)));
            }
            state.messages.push_back(message);
            self.0.wake_receiver(state);
            Poll::Ready(Ok(()))
        })
    }

    fn downgrade(&self) -> WeakSender<T> {
        WeakSender(self.0.clone())
    }
}

impl<T> Clone for Sender<T> {
    fn clone(&self) -> Self {
        self.0.lock().senders += 1;
        Sender(self.0.clone())
    }
}

impl<T> Drop for Sender<T> {
    fn drop(&mut self) {
        let mut state = self.0.lock();
        state.senders -= 1;
        if state.senders == 0 {
            self.0.wake_receiver(state);
        }
    }
}

impl<T> Clone for WeakSender<T> {
    fn clone(&self) -> Self {
        WeakSender(self.0.clone())
    }
}

impl<T: OptionalSend> MpscWeakSender<LockedMpsc, T> for WeakSender<T> {
    fn upgrade(&self) -> Option<Sender<T>> {
        let mut state = self.0.lock();
        (state.senders > 0).then(|| {
            state.senders += 1;
            Sender(self.0.clone())
        })
    }
}

impl<T> Receiver<T> {
    fn is_waiting(&self) -> bool {
        self.shared.is_awaited.load(Ordering::Acquire)
    }

    fn poll_locked(&mut self, cx: &mut Context<'_>) -> Poll<Option<T>> {
        let mut state = self.shared.lock();
        if state.messages.is_empty() && state.senders > 0 {
            self.waker.clone_from(cx.waker());
            state.receiver = Some(cx.waker().clone());
            self.shared.is_awaited.store(true, Ordering::Release);
            return Poll::Pending;
        }
        // Use tokio's cooperative budget, so that a busy receiver still yields to other tasks.
        ready!(coop::poll_proceed(cx)).made_progress();
        Poll::Ready(state.pop())
    }
}

impl<T: OptionalSend> MpscReceiver<T> for Receiver<T> {
    fn recv(&mut self) -> impl Future<Output = Option<T>> + OptionalSend {
        poll_fn(|cx| {
            if self.is_waiting() && self.waker.will_wake(cx.waker()) {
                Poll::Pending
            } else {
                self.poll_locked(cx)
            }
        })
    }

    fn try_recv(&mut self) -> Result<T, TryRecvError> {
        if self.is_waiting() {
            return Err(TryRecvError::Empty);
        }
        let mut state = self.shared.lock();
        state.pop().ok_or(if state.senders == 0 {
            TryRecvError::Disconnected
        } else {
            TryRecvError::Empty
        })
    }
}

impl<T> Drop for Receiver<T> {
    fn drop(&mut self) {
        let mut state = self.shared.lock();
        state.is_closed = true;
        let (blocked, messages) = (take(&mut state.blocked), take(&mut state.messages));
        // Unlock first, because a message may own a sender of this channel.
        drop(state);
        blocked.into_iter().for_each(Waker::wake);
        drop(messages);
    }
}

#[cfg(test)]
mod tests {
    use super::{super::runtime::RaftRuntime, *};
    use futures_util::FutureExt as _;
    use openraft_rt::testing::Suite;
    use squall_env::{Env, real::TokioEnv};
    use std::task::Wake;

    #[derive(Default)]
    struct Task(AtomicBool);

    impl Wake for Task {
        fn wake(self: Arc<Self>) {
            self.0.store(true, Ordering::Relaxed);
        }
    }

    /// Asserts that a future is pending, and returns a function that reports whether it was woken.
    fn waits<F: Future>(future: F) -> impl Fn() -> bool + use<F> {
        let task = Arc::new(Task::default());
        assert!(
            std::pin::pin!(future)
                .poll(&mut Context::from_waker(&task.clone().into()))
                .is_pending()
        );
        move || task.0.load(Ordering::Relaxed)
    }

    #[tokio::test]
    async fn passes_openraft_mpsc_suite() {
        type Tested = Suite<RaftRuntime<TokioEnv>>;
        Tested::test_mpsc_recv_empty().await;
        Tested::test_mpsc_recv_channel_closed().await;
        Tested::test_mpsc_weak_sender_wont_prevent_channel_close().await;
        Tested::test_mpsc_weak_sender_upgrade().await;
        Tested::test_mpsc_send().await;
        Tested::test_mpsc_send_to_closed_channel().await;
        Tested::test_mpsc_backpressure().await;
    }

    #[test]
    fn wakes_the_task_that_polled_last() {
        let (sender, mut receiver) = LockedMpsc::channel::<u8>(1);
        drop(waits(receiver.recv()));
        let woken = waits(receiver.recv());
        drop(sender);
        assert!(woken());
    }

    #[test]
    fn wakes_a_blocked_sender_on_capacity_and_on_close() {
        let (sender, mut receiver) = LockedMpsc::channel(1);
        assert!(matches!(sender.send(1).now_or_never(), Some(Ok(()))));
        let (_gave_up, woken) = (waits(sender.send(2)), waits(sender.send(3)));
        assert_eq!(
            (woken(), receiver.try_recv().ok(), woken()),
            (false, Some(1), true)
        );
        assert!(matches!(sender.send(3).now_or_never(), Some(Ok(()))));
        let woken = waits(sender.send(4));
        drop(receiver);
        assert!(woken() && matches!(sender.send(4).now_or_never(), Some(Err(SendError(4)))));
    }

    #[tokio::test(flavor = "multi_thread", worker_threads = 4)]
    async fn delivers_once_and_in_order_across_threads() {
        let (sender, mut receiver) = LockedMpsc::channel(2);
        for (from, sender) in std::iter::repeat_n(sender, 4).enumerate() {
            drop(TokioEnv::spawn(async move {
                for number in 0..10_000 {
                    assert!(sender.send((from, number)).await.is_ok());
                }
            }));
        }
        let mut next = [0; 4];
        while let Some((from, number)) = receiver.recv().await {
            assert_eq!(number, next[from]);
            next[from] += 1;
        }
        assert_eq!(next, [10_000; 4]);
    }
}
