//! Word to the connections of a server that it stops: each takes no new call, and ends with the last that it
//! is in.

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

/// Shared by a server and whoever stops it.
#[derive(Clone, Debug, Default)]
pub struct Shutdown {
    inner: Arc<Inner>,
}

#[derive(Debug, Default)]
struct Inner {
    is_requested: AtomicBool,
    notify: Notify,
    /// How many connections there are.
    connections: AtomicUsize,
}

/// Stands for one connection.
pub(crate) struct ConnectionPermit(Arc<Inner>);

impl Drop for ConnectionPermit {
    fn drop(&mut self) {
        self.0.connections.fetch_sub(1, Ordering::Relaxed);
    }
}

impl Shutdown {
    /// One connection more, if there are not as many as that already.
    pub(crate) fn place(&self, connections_max: usize) -> Option<ConnectionPermit> {
        let place = ConnectionPermit(self.inner.clone());
        let before = self.inner.connections.fetch_add(1, Ordering::Relaxed);
        (before < connections_max).then_some(place)
    }

    /// Ends once the server is to stop. A connection polls this at each message, so a poll without news takes no lock.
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

    /// Requests the stop, and waits for the connections to end, but no longer than this: streams that never end are cut.
    pub async fn stop<E: Env>(&self, patience: Duration) {
        self.inner.is_requested.store(true, Ordering::Relaxed);
        self.inner.notify.notify_waiters();
        let ended = async {
            while self.inner.connections.load(Ordering::Relaxed) > 0 {
                E::sleep(Duration::from_millis(10)).await;
            }
        };
        let _ = timeout::<E, _>(patience, ended).await;
    }
}
