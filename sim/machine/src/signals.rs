//! The signals that one process was sent, and those that it listens for.

use std::{
    collections::BTreeMap,
    sync::{Mutex, MutexGuard},
    task::{Context, Poll, Waker},
};

/// What a process was sent, and what it listens for, by the number of the signal.
#[derive(Default)]
pub(crate) struct Signals(Mutex<BTreeMap<i32, Line>>);

#[derive(Default)]
struct Line {
    is_heard: bool,
    sent: u64,
    waiting: Vec<Waker>,
}

impl Signals {
    fn lines(&self) -> MutexGuard<'_, BTreeMap<i32, Line>> {
        self.0.lock().expect("nothing panics under this lock")
    }

    /// Whether any was sent.
    pub(crate) fn were_sent(&self) -> bool {
        self.lines().values().any(|line| line.sent > 0)
    }

    /// Whether one was sent that the process does not listen for.
    pub(crate) fn end_it(&self) -> bool {
        self.lines()
            .values()
            .any(|line| line.sent > 0 && !line.is_heard)
    }

    pub(crate) fn send(&self, number: i32) {
        let waiting = {
            let mut lines = self.lines();
            let line = lines.entry(number).or_default();
            line.sent += 1;
            std::mem::take(&mut line.waiting)
        };
        waiting.into_iter().for_each(Waker::wake);
    }

    /// From now on this one does not end the process. How often it came so far.
    pub(crate) fn listen(&self, number: i32) -> u64 {
        let mut lines = self.lines();
        let line = lines.entry(number).or_default();
        line.is_heard = true;
        line.sent
    }

    /// How often it came, once that is more often than `seen`.
    pub(crate) fn poll_sent(&self, number: i32, seen: u64, cx: &mut Context<'_>) -> Poll<u64> {
        let mut lines = self.lines();
        let line = lines.entry(number).or_default();
        if line.sent > seen {
            return Poll::Ready(line.sent);
        }
        if !line.waiting.iter().any(|waker| waker.will_wake(cx.waker())) {
            line.waiting.push(cx.waker().clone());
        }
        Poll::Pending
    }
}
