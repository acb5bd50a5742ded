//! Graceful shutdown of a server. Each connection stops taking calls, and closes when its last call
//! ends.

use squall_env::{Env, timeout};
use std::{
    future::poll_fn,
    pin::pin,
    sync::{
        Arc,
        atomic::{AtomicBool, AtomicUsize, Ordering},
    },
    task::{Poll, Waker},
    time::Duration,
};
use tokio::sync::Notify;

/// A handle for shutting a server down. Put one clone in the server's options, and call
/// [`Shutdown::stop`] on another.
#[derive(Clone, Debug, Default)]
pub struct Shutdown {
    inner: Arc<Inner>,
}

#[derive(Debug, Default)]
struct Inner {
    is_requested: AtomicBool,
    notify: Notify,
    /// The number of open connections.
    connections: AtomicUsize,
}

/// A permit for one open connection.
pub(crate) struct ConnectionPermit(Arc<Inner>);

impl Drop for ConnectionPermit {
    fn drop(&mut self) {
        self.0.connections.fetch_sub(1, Ordering::Relaxed);
    }
}

impl Shutdown {
    /// Returns a permit for a new connection, or `None` if `connections_max` are already open.
    pub(crate) fn try_acquire(&self, connections_max: usize) -> Option<ConnectionPermit> {
        let permit = ConnectionPermit(self.inner.clone());
        let before = self.inner.connections.fetch_add(1, Ordering::Relaxed);
        (before < connections_max).then_some(permit)
    }

    /// Completes once shutdown is requested. A connection polls this for every message, so repeated
    /// polls avoid taking a lock.
    pub(crate) async fn requested(&self) {
        let mut notified = pin!(self.inner.notify.notified());
        let mut registered = Waker::noop().clone();
        poll_fn(|cx| {
            if self.inner.is_requested.load(Ordering::Relaxed) {
                return Poll::Ready(());
            }
            if registered.will_wake(cx.waker()) {
                return Poll::Pending;
            }
            registered.clone_from(cx.waker());
            notified.as_mut().poll(cx)
        })
        .await;
    }

    /// Requests shutdown, and waits at most `grace` for the connections to close. The limit is
    /// needed because some streams never end.
    pub async fn stop<E: Env>(&self, grace: Duration) {
        self.inner.is_requested.store(true, Ordering::Relaxed);
        self.inner.notify.notify_waiters();
        let ended = async {
            while self.inner.connections.load(Ordering::Relaxed) > 0 {
                E::sleep(Duration::from_millis(10)).await;
            }
        };
        let _ = timeout::<E, _>(grace, ended).await;
    }
}
