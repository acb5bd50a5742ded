//! Multiplexes requests over one long-lived gRPC stream, and matches responses to them by number.
//!
//! A separate gRPC call for each request (headers, routing, a task) costs several times as much.
//!
//! ```text
//!   call ──┐                                            ┌── handler
//!   call ──┼── request 7, request 8, ... ─────────────→ ┤
//!   call ──┘ ←────────── response 8, response 7, ... ── └── handler
//! ```
//!
//! A proxy can lose one stream of a live connection. So a stream that falls silent is replaced. It
//! may only be slow, and therefore still gets time to respond to the requests that it has.

use crate::bug::Bug;
use futures_util::Stream;
use squall_env::{Env, LocalInstant};
use squall_rpc::outcome::never_sent;
use std::{
    collections::BTreeMap,
    pin::Pin,
    sync::{Arc, Mutex, MutexGuard},
    task::{Context, Poll, ready},
    time::Duration,
};
use tokio::sync::{mpsc, oneshot};
use tonic::{Code, Status};

/// The outstanding requests to one peer. Clones share the same state.
pub(crate) struct Multiplexer<Q, A>(Arc<Mutex<State<Q, A>>>);

struct State<Q, A> {
    /// The stream for new requests, or `None` while none is open.
    current: Option<OpenStream<Q>>,
    last_stream: u64,
    /// The callers that are waiting for a response, by request number.
    waiters: BTreeMap<u64, Waiter<A>>,
    last_number: u64,
}

struct OpenStream<Q> {
    requests: mpsc::UnboundedSender<(u64, Q)>,
    /// The time of the latest request.
    last_request: LocalInstant,
    /// The time of a request that is still unanswered, and after which no response has arrived.
    silent_since: Option<LocalInstant>,
    /// Dropping this notifies the stream's task that the stream was replaced.
    _replaced: oneshot::Sender<()>,
}

/// The time of a request, and the silence after which it does not use the current stream.
#[derive(Clone, Copy)]
pub(crate) struct Silence {
    now: LocalInstant,
    limit: Duration,
}

impl Silence {
    pub(crate) fn limit<E: Env>(limit: Duration) -> Silence {
        Silence {
            now: E::now(),
            limit: if E::bug(Bug::LostMessageStalls) {
                Duration::MAX
            } else {
                limit
            },
        }
    }
}

/// The handle with which a stream's task fails the requests that the stream leaves unanswered.
pub(crate) struct StreamEnd<Q, A> {
    multiplexer: Multiplexer<Q, A>,
    stream: u64,
    replaced: oneshot::Receiver<()>,
}

impl<Q, A> StreamEnd<Q, A> {
    /// Runs `stream`, which returns the reason for its end. Once it has been replaced, it may continue
    /// for the time `linger`.
    pub(crate) async fn run<E: Env>(self, stream: impl Future<Output = Status>, linger: Duration) {
        let expired = async {
            _ = self.replaced.await;
            E::sleep(linger).await;
        };
        let reason = tokio::select! {
            biased;
            reason = stream => reason,
            () = expired => Status::unavailable("the stream fell silent"),
        };
        self.multiplexer.fail_all(self.stream, &reason);
    }
}

struct Waiter<A> {
    /// The number of the stream that carries the request.
    stream: u64,
    response: oneshot::Sender<Result<A, Status>>,
    /// True once the request has been handed to the gRPC stream. From then on, the peer may have
    /// received the request.
    sent: bool,
}

/// The outgoing half of a gRPC stream. It yields each request together with the number that
/// identifies the request.
pub(crate) struct RequestStream<Q, A> {
    requests: mpsc::UnboundedReceiver<(u64, Q)>,
    multiplexer: Multiplexer<Q, A>,
}

impl<Q, A> Stream for RequestStream<Q, A> {
    type Item = (u64, Q);

    fn poll_next(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<Option<(u64, Q)>> {
        while let Some((number, request)) = ready!(self.requests.poll_recv(cx)) {
            // Skip requests that were cancelled, or already failed as never sent.
            if let Some(waiter) = self.multiplexer.state().waiters.get_mut(&number) {
                waiter.sent = true;
                return Poll::Ready(Some((number, request)));
            }
        }
        Poll::Ready(None)
    }
}

impl<Q, A> Clone for Multiplexer<Q, A> {
    fn clone(&self) -> Self {
        Multiplexer(self.0.clone())
    }
}

impl<Q, A> Default for Multiplexer<Q, A> {
    fn default() -> Self {
        Multiplexer(Arc::new(Mutex::new(State {
            current: None,
            last_stream: 0,
            waiters: BTreeMap::new(),
            last_number: 0,
        })))
    }
}

impl<Q, A> Multiplexer<Q, A> {
    fn state(&self) -> MutexGuard<'_, State<Q, A>> {
        self.0.lock().expect("mutex poisoned")
    }

    /// Sends a request and waits for its response. The caller must apply a deadline.
    ///
    /// If no gRPC stream is open, or the current one has been silent for too long, calls `open`. That
    /// must open one, and send the given requests over it.
    pub(crate) async fn call(
        &self,
        request: Q,
        silence: Silence,
        open: impl FnOnce(RequestStream<Q, A>, StreamEnd<Q, A>),
    ) -> Result<A, Status> {
        let (response, response_rx) = oneshot::channel();
        let (_guard, new_stream) = {
            let mut state = self.state();
            state.last_number += 1;
            let number = state.last_number;
            let Silence { now, limit } = silence;
            state
                .current
                .take_if(|it| it.silent_since.is_some_and(|at| now.since(at) >= limit));
            let new_stream = state.current.is_none().then(|| self.open(&mut state, now));
            let waiter = Waiter {
                stream: state.last_stream,
                response,
                sent: false,
            };
            state.waiters.insert(number, waiter);
            let stream = state.current.as_mut().expect("a stream is open");
            stream.last_request = now;
            stream.silent_since.get_or_insert(now);
            // If the stream has just ended, its task fails this waiter through `fail_all`.
            let _ = stream.requests.send((number, request));
            (
                WaiterGuard {
                    multiplexer: self,
                    number,
                },
                new_stream,
            )
        };
        if let Some((requests, end)) = new_stream {
            open(requests, end);
        }
        response_rx
            .await
            .unwrap_or_else(|_| Err(Status::unavailable("the response stream is closed")))
    }

    /// Makes a new stream the current one, and returns its parts for the task that drives it.
    fn open(
        &self,
        state: &mut State<Q, A>,
        now: LocalInstant,
    ) -> (RequestStream<Q, A>, StreamEnd<Q, A>) {
        let (sender, requests) = mpsc::unbounded_channel();
        let (_replaced, replaced) = oneshot::channel();
        state.last_stream += 1;
        state.current = Some(OpenStream {
            requests: sender,
            last_request: now,
            silent_since: None,
            _replaced,
        });
        let requests = RequestStream {
            requests,
            multiplexer: self.clone(),
        };
        let end = StreamEnd {
            multiplexer: self.clone(),
            stream: state.last_stream,
            replaced,
        };
        (requests, end)
    }

    /// Implements the planted bug `forward-number-reused`: numbers the next request after the last
    /// one whose caller still waits, although the peer may yet respond to later ones.
    pub(crate) fn reuse_numbers(&self) {
        let mut state = self.state();
        state.last_number = state.waiters.last_key_value().map_or(0, |(last, _)| *last);
    }

    /// Delivers the response to the request with this number.
    pub(crate) fn complete(&self, number: u64, response: Result<A, Status>) {
        let state = &mut *self.state();
        // The caller may have stopped waiting.
        let waiter = state.waiters.remove(&number);
        if let Some(stream) = &mut state.current
            && waiter
                .as_ref()
                .is_none_or(|it| it.stream == state.last_stream)
        {
            stream.silent_since = (!state.waiters.is_empty()).then_some(stream.last_request);
        }
        let _ = waiter.map(|waiter| waiter.response.send(response));
    }

    /// Fails the outstanding requests of a stream that has ended. If it was the current one, the next
    /// request opens a new stream.
    fn fail_all(&self, stream: u64, status: &Status) {
        let mut state = self.state();
        if stream == state.last_stream {
            state.current = None;
        }
        for (_, waiter) in state.waiters.extract_if(.., |_, it| it.stream == stream) {
            let status = if waiter.sent {
                status.clone()
            } else {
                never_sent(Code::Unavailable, status.message().to_string())
            };
            let _ = waiter.response.send(Err(status));
        }
    }
}

/// A guard that removes a call from the table of pending calls when the call completes or is
/// cancelled.
struct WaiterGuard<'e, Q, A> {
    multiplexer: &'e Multiplexer<Q, A>,
    number: u64,
}

impl<Q, A> Drop for WaiterGuard<'_, Q, A> {
    fn drop(&mut self) {
        self.multiplexer.state().waiters.remove(&self.number);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use futures_util::{FutureExt, StreamExt};
    use squall_rpc::{RejectionRules, outcome::Certainty, outcome::classify};
    use std::{cell::RefCell, pin::pin};

    /// Returns the time of a request, with a limit of one second.
    fn at(millis: u64) -> Silence {
        Silence {
            now: LocalInstant(0) + Duration::from_millis(millis),
            limit: Duration::from_secs(1),
        }
    }

    #[test]
    fn replaces_a_silent_stream_and_still_accepts_its_responses() {
        let multiplexer = Multiplexer::<&str, &str>::default();
        let streams = RefCell::new(0);
        let call = |millis| {
            let open = |_, _| *streams.borrow_mut() += 1;
            let mut call = Box::pin(multiplexer.call("", at(millis), open));
            assert!(call.as_mut().now_or_never().is_none());
            (call, *streams.borrow())
        };
        let answered = call(0);
        multiplexer.complete(1, Ok(""));
        let (late, lost, new) = (call(5000), call(5999), call(6000));
        assert_eq!([answered.1, late.1, lost.1, new.1], [1, 1, 1, 2]);

        multiplexer.complete(2, Ok("late"));
        multiplexer.fail_all(1, &Status::unavailable("gone"));
        assert_eq!(call(6500).1, 2);
        multiplexer.complete(4, Ok("new"));
        let results = [late, lost, new].map(|it| it.0.now_or_never().map(Result::ok));
        assert_eq!(results, [Some(Some("late")), Some(None), Some(Some("new"))]);
    }

    #[test]
    fn routes_responses_and_fails_unsent_requests_definitely() {
        let multiplexer = Multiplexer::<&str, &str>::default();
        let opened = RefCell::new(vec![]);
        let open = |requests: RequestStream<_, _>, _| opened.borrow_mut().push(requests);
        let next = || {
            opened
                .borrow_mut()
                .last_mut()
                .and_then(|requests| requests.next().now_or_never())
                .flatten()
        };
        let (mut a, mut b, mut c) = (
            pin!(multiplexer.call("a", at(0), open)),
            pin!(multiplexer.call("b", at(0), open)),
            pin!(multiplexer.call("c", at(0), open)),
        );
        assert!(a.as_mut().now_or_never().is_none() && b.as_mut().now_or_never().is_none());
        assert_eq!(
            (next(), next(), opened.borrow().len()),
            (Some((1, "a")), Some((2, "b")), 1)
        );
        multiplexer.complete(2, Ok("to b"));
        assert_eq!(b.now_or_never().and_then(Result::ok), Some("to b"));

        assert!(c.as_mut().now_or_never().is_none());
        multiplexer.fail_all(1, &Status::unavailable("gone"));
        let certainty = |response: Option<Result<_, Status>>| {
            response
                .and_then(Result::err)
                .map(|status| classify(&status, &RejectionRules::NONE))
        };
        assert_eq!(certainty(a.now_or_never()), Some(Certainty::Unknown));
        assert_eq!(certainty(c.now_or_never()), Some(Certainty::Definite));

        // Neither a request that failed as never sent nor a cancelled one is sent later.
        assert!(next().is_none());
        assert!(multiplexer.call("d", at(0), open).now_or_never().is_none());
        let mut e = pin!(multiplexer.call("e", at(0), open));
        assert!(e.as_mut().now_or_never().is_none());
        assert_eq!(
            (
                next(),
                opened.borrow().len(),
                multiplexer.state().waiters.len()
            ),
            (Some((5, "e")), 2, 1)
        );
    }
}
