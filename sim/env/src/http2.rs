//! Faults at the ends of HTTP/2 connections: a server that sends its clients away, a client that drops its calls or reads nothing.
//!
//! Whoever speaks HTTP/2 for a process lists its connections and calls here, and is told what becomes of them.

use crate::LocalInstant;
use std::{
    collections::BTreeMap,
    sync::{Arc, Mutex, MutexGuard},
    task::{Context, Poll, Waker},
    time::Duration,
};

/// What goes wrong with the HTTP/2 connections of one host, at its own end.
#[derive(Debug, Default)]
pub struct Http2(Mutex<State>);

#[derive(Debug, Default)]
struct State {
    listed: u64,
    /// The connections that it accepted.
    accepted: BTreeMap<u64, Entry>,
    /// The calls that it made, until their answers are read.
    calls: BTreeMap<u64, Entry>,
    /// How many streams a connection may have, by each fault that says so.
    limits: Vec<u32>,
    /// How many faults keep it from reading answers.
    unread: u32,
}

#[derive(Debug)]
struct Entry {
    since: LocalInstant,
    /// How many streams it may have, where a fault says so.
    limit: Option<u32>,
    is_over: bool,
    waker: Option<Waker>,
}

impl Entry {
    fn ends(&mut self) -> Option<Waker> {
        self.is_over = true;
        self.waker.take()
    }
}

/// A connection that was accepted, or a call that was made, as long as it lasts.
#[derive(Debug)]
pub struct Listed {
    http2: Arc<Http2>,
    id: u64,
    is_call: bool,
}

impl State {
    fn entries(&mut self, is_call: bool) -> &mut BTreeMap<u64, Entry> {
        if is_call {
            &mut self.calls
        } else {
            &mut self.accepted
        }
    }

    /// Connections of this kind take no new call. Whom to wake.
    fn drain(&mut self, which: impl Fn(&Entry) -> bool) -> (usize, Vec<Waker>) {
        let drained: Vec<_> = self
            .accepted
            .values_mut()
            .filter(|one| !one.is_over && which(one))
            .map(Entry::ends)
            .collect();
        (drained.len(), drained.into_iter().flatten().collect())
    }
}

fn wake(wakers: Vec<Waker>) {
    wakers.into_iter().for_each(Waker::wake);
}

impl Http2 {
    fn lock(&self) -> MutexGuard<'_, State> {
        self.0.lock().expect("nothing panics under this lock")
    }

    fn list(self: &Arc<Self>, since: LocalInstant, is_call: bool) -> Listed {
        let mut state = self.lock();
        state.listed += 1;
        let (id, limit) = (state.listed, state.limits.iter().min().copied());
        state.entries(is_call).insert(
            id,
            Entry {
                since,
                limit,
                is_over: false,
                waker: None,
            },
        );
        Listed {
            http2: self.clone(),
            id,
            is_call,
        }
    }

    /// A connection is accepted now.
    pub fn accepts(self: &Arc<Self>, now: LocalInstant) -> Listed {
        self.list(now, false)
    }

    /// A call is made now.
    pub fn calls(self: &Arc<Self>, now: LocalInstant) -> Listed {
        self.list(now, true)
    }

    /// Connections that are this old take no new call, and end with the last that they are in. How many there are.
    pub fn drain(&self, now: LocalInstant, age: Duration) -> usize {
        let (count, wakers) = self.lock().drain(|one| now.since(one.since) >= age);
        wake(wakers);
        count
    }

    /// Every call is dropped. How many there are.
    pub fn cancel(&self) -> usize {
        let calls: Vec<_> = self
            .lock()
            .calls
            .values_mut()
            .filter(|call| !call.is_over)
            .map(Entry::ends)
            .collect();
        let count = calls.len();
        wake(calls.into_iter().flatten().collect());
        count
    }

    /// New connections may have so many streams at a time; those that stand are drained, so that there are new ones.
    pub fn limit(&self, streams: u32) {
        let mut state = self.lock();
        state.limits.push(streams);
        let (_, wakers) = state.drain(|_| true);
        drop(state);
        wake(wakers);
    }

    /// Takes that back; connections that were told of it are drained.
    pub fn unlimit(&self, streams: u32) {
        let mut state = self.lock();
        let Some(at) = state.limits.iter().position(|limit| *limit == streams) else {
            return;
        };
        state.limits.remove(at);
        let (_, wakers) = state.drain(|one| one.limit.is_some());
        drop(state);
        wake(wakers);
    }

    /// Answers are left unread, once more than before.
    pub fn stop_reading(&self) {
        self.lock().unread += 1;
    }

    /// Takes that back.
    pub fn read_on(&self) {
        let mut state = self.lock();
        state.unread = state.unread.saturating_sub(1);
        let wakers = state
            .calls
            .values_mut()
            .filter_map(|call| call.waker.take())
            .collect();
        drop(state);
        wake(wakers);
    }

    /// Takes everything back.
    pub fn heal(&self) {
        let (limits, unread) = {
            let state = self.lock();
            (state.limits.clone(), state.unread)
        };
        limits.into_iter().for_each(|limit| self.unlimit(limit));
        (0..unread).for_each(|_| self.read_on());
    }
}

impl Listed {
    /// How many streams it may have at a time, where a fault says so.
    pub fn limit(&self) -> Option<u32> {
        self.http2.lock().entries(self.is_call).get(&self.id)?.limit
    }

    /// Ends once a fault drains the connection, or drops the call.
    pub fn poll_over(&self, cx: &mut Context<'_>) -> Poll<()> {
        let mut state = self.http2.lock();
        let Some(entry) = state.entries(self.is_call).get_mut(&self.id) else {
            return Poll::Pending;
        };
        if entry.is_over {
            return Poll::Ready(());
        }
        if !entry
            .waker
            .as_ref()
            .is_some_and(|waker| waker.will_wake(cx.waker()))
        {
            entry.waker = Some(cx.waker().clone());
        }
        Poll::Pending
    }

    /// Whether the answer is to be left unread for now. [`Listed::poll_over`] wakes when that changes, too.
    pub fn is_left_unread(&self) -> bool {
        self.http2.lock().unread > 0
    }
}

impl Drop for Listed {
    fn drop(&mut self) {
        self.http2.lock().entries(self.is_call).remove(&self.id);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn is_over(listed: &Listed) -> bool {
        listed
            .poll_over(&mut Context::from_waker(Waker::noop()))
            .is_ready()
    }

    #[test]
    fn connections_are_drained_by_age_and_calls_dropped() {
        let http2 = Arc::new(Http2::default());
        let (old, call) = (http2.accepts(LocalInstant(0)), http2.calls(LocalInstant(0)));
        let young = http2.accepts(LocalInstant(900));
        assert_eq!(
            http2.drain(LocalInstant(1_000), Duration::from_nanos(500)),
            1
        );
        assert_eq!(
            (is_over(&old), is_over(&young), is_over(&call)),
            (true, false, false)
        );
        assert_eq!((http2.cancel(), http2.cancel()), (1, 0));
        assert_eq!((is_over(&young), is_over(&call)), (false, true));
        drop(young);
        assert_eq!(
            http2.drain(LocalInstant(9_000), Duration::ZERO),
            0,
            "who is gone is not counted"
        );
    }

    #[test]
    fn limits_hold_for_new_connections_and_end_with_them() {
        let http2 = Arc::new(Http2::default());
        let before = http2.accepts(LocalInstant(0));
        http2.limit(3);
        http2.limit(2);
        let under = http2.accepts(LocalInstant(1));
        assert_eq!((before.limit(), under.limit()), (None, Some(2)));
        assert_eq!((is_over(&before), is_over(&under)), (true, false));
        http2.stop_reading();
        assert!(under.is_left_unread());
        http2.heal();
        let after = http2.accepts(LocalInstant(2));
        assert_eq!(
            (
                after.limit(),
                is_over(&after),
                is_over(&under),
                under.is_left_unread()
            ),
            (None, false, true, false)
        );
    }
}
