//! Adapts tokio's mutex for openraft. It needs no runtime, and grants the lock in FIFO order.

use openraft_rt::OptionalSend;
use tokio::sync::{Mutex, MutexGuard};

/// A lock that may be held across an `await`.
pub struct TokioMutex<T>(Mutex<T>);

impl<T: OptionalSend + 'static> openraft_rt::Mutex<T> for TokioMutex<T> {
    type Guard<'a> = MutexGuard<'a, T>;

    fn new(value: T) -> Self {
        TokioMutex(Mutex::new(value))
    }

    async fn lock(&self) -> MutexGuard<'_, T> {
        self.0.lock().await
    }
}
