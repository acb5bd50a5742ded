//! Faults on the client or server side of HTTP/2 connections, such as a server that drains its
//! connections, or a client that cancels its calls or stops reading.
//!
//! A process's HTTP/2 implementation adds each connection and call to the [`Http2`] registry, and
//! polls the returned registration to learn of faults.

use crate::LocalInstant;
use std::{
    collections::BTreeMap,
    sync::{Arc, Mutex, MutexGuard},
    task::{Context, Poll, Waker},
    time::Duration,
};

/// The HTTP/2 connections and calls of one host, and the faults that apply to them.
#[derive(Debug, Default)]
pub struct Http2(Mutex<State>);

#[derive(Debug, Default)]
struct State {
    last_id: u64,
    /// The connections that the host has accepted.
    accepted: BTreeMap<u64, Entry>,
    /// The host's outgoing calls. A call stays registered until its response has been read.
    calls: BTreeMap<u64, Entry>,
    /// The maximum number of concurrent streams that each active stream-limit fault allows.
    limits: Vec<u32>,
    /// The number of faults that stop the host from reading responses.
    read_stops: u32,
}

#[derive(Debug)]
struct Entry {
    since: LocalInstant,
    /// The stream limit that was in force when this entry was registered.
    limit: Option<u32>,
    is_ended: bool,
    waker: Option<Waker>,
}

impl Entry {
    fn end(&mut self) -> Option<Waker> {
        self.is_ended = true;
        self.waker.take()
    }
}

/// The registration of an accepted connection or an outgoing call. Dropping it removes the entry.
#[derive(Debug)]
pub struct Http2Registration {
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

    /// Marks the connections that match `filter` as draining, so that they take no new calls.
    /// Returns how many were marked, and the wakers that the caller must wake.
    fn drain(&mut self, filter: impl Fn(&Entry) -> bool) -> (usize, Vec<Waker>) {
        let drained: Vec<_> = self
            .accepted
            .values_mut()
            .filter(|entry| !entry.is_ended && filter(entry))
            .map(Entry::end)
            .collect();
        (drained.len(), drained.into_iter().flatten().collect())
    }
}

fn wake(wakers: Vec<Waker>) {
    wakers.into_iter().for_each(Waker::wake);
}

impl Http2 {
    fn lock(&self) -> MutexGuard<'_, State> {
        self.0.lock().expect("this mutex is never poisoned")
    }

    fn register(self: &Arc<Self>, since: LocalInstant, is_call: bool) -> Http2Registration {
        let mut state = self.lock();
        state.last_id += 1;
        let (id, limit) = (state.last_id, state.limits.iter().min().copied());
        state.entries(is_call).insert(
            id,
            Entry {
                since,
                limit,
                is_ended: false,
                waker: None,
            },
        );
        Http2Registration {
            http2: self.clone(),
            id,
            is_call,
        }
    }

    /// Adds a connection that the host accepted at `now` to the registry.
    pub fn register_connection(self: &Arc<Self>, now: LocalInstant) -> Http2Registration {
        self.register(now, false)
    }

    /// Adds an outgoing call that the host started at `now` to the registry.
    pub fn register_call(self: &Arc<Self>, now: LocalInstant) -> Http2Registration {
        self.register(now, true)
    }

    /// Drains the connections that are at least `age` old, and returns how many were drained. A
    /// drained connection takes no new calls, and closes when its last call ends.
    pub fn drain(&self, now: LocalInstant, age: Duration) -> usize {
        let (count, wakers) = self.lock().drain(|entry| now.since(entry.since) >= age);
        wake(wakers);
        count
    }

    /// Cancels all of the host's outgoing calls, and returns how many were cancelled.
    pub fn cancel(&self) -> usize {
        let calls: Vec<_> = self
            .lock()
            .calls
            .values_mut()
            .filter(|call| !call.is_ended)
            .map(Entry::end)
            .collect();
        let count = calls.len();
        wake(calls.into_iter().flatten().collect());
        count
    }

    /// Limits new connections to `streams` concurrent streams. Existing connections are drained, so
    /// that clients reconnect.
    pub fn limit(&self, streams: u32) {
        let mut state = self.lock();
        state.limits.push(streams);
        let (_, wakers) = state.drain(|_| true);
        drop(state);
        wake(wakers);
    }

    /// Removes a limit of `streams` concurrent streams that [`Http2::limit`] set, and drains the
    /// connections that were accepted while any limit was in force.
    pub fn remove_limit(&self, streams: u32) {
        let mut state = self.lock();
        let Some(at) = state.limits.iter().position(|limit| *limit == streams) else {
            return;
        };
        state.limits.remove(at);
        let (_, wakers) = state.drain(|entry| entry.limit.is_some());
        drop(state);
        wake(wakers);
    }

    /// Stops the host from reading responses. Each call to this method must be reverted by its own
    /// [`Http2::resume_reading`].
    pub fn stop_reading(&self) {
        self.lock().read_stops += 1;
    }

    /// Cancels one earlier call to [`Http2::stop_reading`]. The host reads responses again once all
    /// such calls have been cancelled.
    pub fn resume_reading(&self) {
        let mut state = self.lock();
        state.read_stops = state.read_stops.saturating_sub(1);
        let wakers = state
            .calls
            .values_mut()
            .filter_map(|call| call.waker.take())
            .collect();
        drop(state);
        wake(wakers);
    }

    /// Removes all limits on concurrent streams, and lets the host read responses again.
    pub fn heal(&self) {
        let (limits, unread) = {
            let state = self.lock();
            (state.limits.clone(), state.read_stops)
        };
        limits
            .into_iter()
            .for_each(|limit| self.remove_limit(limit));
        (0..unread).for_each(|_| self.resume_reading());
    }
}

impl Http2Registration {
    /// Returns the connection's limit on concurrent streams, if a fault has set one.
    pub fn limit(&self) -> Option<u32> {
        self.http2.lock().entries(self.is_call).get(&self.id)?.limit
    }

    /// Polls until a fault drains the connection or cancels the call.
    pub fn poll_ended(&self, cx: &mut Context<'_>) -> Poll<()> {
        let mut state = self.http2.lock();
        let Some(entry) = state.entries(self.is_call).get_mut(&self.id) else {
            return Poll::Pending;
        };
        if entry.is_ended {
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

    /// Returns whether a fault currently stops the host from reading responses. The waker passed to
    /// [`Http2Registration::poll_ended`] is also woken when reading resumes.
    pub fn is_reading_stopped(&self) -> bool {
        self.http2.lock().read_stops > 0
    }
}

impl Drop for Http2Registration {
    fn drop(&mut self) {
        self.http2.lock().entries(self.is_call).remove(&self.id);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn is_over(registration: &Http2Registration) -> bool {
        registration
            .poll_ended(&mut Context::from_waker(Waker::noop()))
            .is_ready()
    }

    #[test]
    fn drains_connections_by_age_and_cancels_calls() {
        let http2 = Arc::new(Http2::default());
        let (old, call) = (
            http2.register_connection(LocalInstant(0)),
            http2.register_call(LocalInstant(0)),
        );
        let young = http2.register_connection(LocalInstant(900));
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
            "a dropped connection must not be counted"
        );
    }

    #[test]
    fn stream_limits_apply_to_new_connections_until_healed() {
        let http2 = Arc::new(Http2::default());
        let before = http2.register_connection(LocalInstant(0));
        http2.limit(3);
        http2.limit(2);
        let under = http2.register_connection(LocalInstant(1));
        assert_eq!((before.limit(), under.limit()), (None, Some(2)));
        assert_eq!((is_over(&before), is_over(&under)), (true, false));
        http2.stop_reading();
        assert!(under.is_reading_stopped());
        http2.heal();
        let after = http2.register_connection(LocalInstant(2));
        assert_eq!(
            (
                after.limit(),
                is_over(&after),
                is_over(&under),
                under.is_reading_stopped()
            ),
            (None, false, true, false)
        );
    }
}
