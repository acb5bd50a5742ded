//! Lets tasks wait until a node's program is ready.

use std::sync::{
    Arc,
    atomic::{AtomicBool, Ordering},
};
use tokio::sync::Notify;

/// The readiness of one process.
///
/// This does not use `tokio::sync::watch`. That wakes its waiters in a random order, which it seeds
/// from a process-wide counter, so a run would depend on the earlier runs in its process.
#[derive(Clone, Default)]
pub struct Readiness(Arc<(AtomicBool, Notify)>);

impl Readiness {
    /// Returns whether the process is ready.
    pub fn is_set(&self) -> bool {
        self.0.0.load(Ordering::Relaxed)
    }

    /// Marks the process as ready.
    pub fn set(&self) {
        self.0.0.store(true, Ordering::Relaxed);
        self.0.1.notify_waiters();
    }

    /// Waits until the flag is set. Waiters are woken in the order in which they began to wait.
    pub async fn wait(&self) {
        let notified = self.0.1.notified();
        if !self.is_set() {
            notified.await;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::Readiness;
    use std::{
        sync::{Arc, Mutex},
        task::{Context, Wake, Waker},
    };

    struct Waiter(usize, Arc<Mutex<Vec<usize>>>);

    impl Wake for Waiter {
        fn wake(self: Arc<Self>) {
            self.1.lock().unwrap().push(self.0);
        }
    }

    #[test]
    fn wakes_waiters_in_order() {
        let (ready, woken) = (Readiness::default(), Arc::new(Mutex::new(Vec::new())));
        let mut waits: Vec<_> = (0..12).map(|_| Box::pin(ready.wait())).collect();
        for (index, wait) in waits.iter_mut().enumerate() {
            let waker = Waker::from(Arc::new(Waiter(index, woken.clone())));
            let polled = wait.as_mut().poll(&mut Context::from_waker(&waker));
            assert!(polled.is_pending());
        }
        ready.set();
        assert_eq!(*woken.lock().unwrap(), Vec::from_iter(0..12));
    }
}
