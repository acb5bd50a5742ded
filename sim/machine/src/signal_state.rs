//! The signals that one process was sent, and those that it listens for.

use std::{
    collections::BTreeMap,
    sync::{Mutex, MutexGuard},
    task::{Context, Poll, Waker},
};

/// The state of each signal in one process, by signal number.
#[derive(Default)]
pub(crate) struct Signals(Mutex<BTreeMap<i32, SignalState>>);

#[derive(Default)]
struct SignalState {
    has_listener: bool,
    sent: u64,
    waiting: Vec<Waker>,
}

impl Signals {
    fn lock(&self) -> MutexGuard<'_, BTreeMap<i32, SignalState>> {
        self.0.lock().expect("this mutex is never poisoned")
    }

    /// Returns whether any signal was sent.
    pub(crate) fn were_sent(&self) -> bool {
        self.lock().values().any(|signal| signal.sent > 0)
    }

    /// Returns whether a signal was sent that the process does not listen for.
    pub(crate) fn has_unhandled(&self) -> bool {
        self.lock()
            .values()
            .any(|signal| signal.sent > 0 && !signal.has_listener)
    }

    pub(crate) fn send(&self, number: i32) {
        let waiting = {
            let mut signals = self.lock();
            let signal = signals.entry(number).or_default();
            signal.sent += 1;
            std::mem::take(&mut signal.waiting)
        };
        waiting.into_iter().for_each(Waker::wake);
    }

    /// Records that the process listens for the signal `number`, and returns how many times that
    /// signal has been sent so far.
    pub(crate) fn listen(&self, number: i32) -> u64 {
        let mut signals = self.lock();
        let signal = signals.entry(number).or_default();
        signal.has_listener = true;
        signal.sent
    }

    /// Polls until the signal has been sent more than `seen` times, and returns the new count.
    pub(crate) fn poll_sent(&self, number: i32, seen: u64, cx: &mut Context<'_>) -> Poll<u64> {
        let mut signals = self.lock();
        let signal = signals.entry(number).or_default();
        if signal.sent > seen {
            return Poll::Ready(signal.sent);
        }
        if !signal
            .waiting
            .iter()
            .any(|waker| waker.will_wake(cx.waker()))
        {
            signal.waiting.push(cx.waker().clone());
        }
        Poll::Pending
    }
}
