//! Multiplexes requests over one long-lived gRPC stream, and matches responses to them by number.
//!
//! A separate gRPC call for each request (headers, routing, a task) costs several times as much.
//!
//! ```text
//!   call ──┐                                            ┌── handler
//!   call ──┼── request 7, request 8, ... ─────────────→ ┤
//!   call ──┘ ←────────── response 8, response 7, ... ── └── handler
//! ```

use futures_util::Stream;
use squall_rpc::outcome::never_sent;
use std::{
    collections::BTreeMap,
    pin::Pin,
    sync::{Arc, Mutex, MutexGuard},
    task::{Context, Poll, ready},
};
use tokio::sync::{mpsc, oneshot};
use tonic::{Code, Status};

/// The outstanding requests to one peer. Clones share the same state.
pub(crate) struct Multiplexer<Q, A>(Arc<Mutex<State<Q, A>>>);

struct State<Q, A> {
    /// The sender that feeds the stream, or `None` while no stream is open.
    requests: Option<mpsc::UnboundedSender<(u64, Q)>>,
    /// The callers that are waiting for a response, by request number.
    waiters: BTreeMap<u64, Waiter<A>>,
    last_number: u64,
}

struct Waiter<A> {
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
            requests: None,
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
    /// If no gRPC stream is open, calls `open`, which must open one and send the given requests
    /// over it.
    pub(crate) async fn call(
        &self,
        request: Q,
        open: impl FnOnce(RequestStream<Q, A>),
    ) -> Result<A, Status> {
        let (response, response_rx) = oneshot::channel();
        let (_guard, new_stream) = {
            let mut state = self.state();
            state.last_number += 1;
            let number = state.last_number;
            state.waiters.insert(
                number,
                Waiter {
                    response,
                    sent: false,
                },
            );
            let mut new_stream = None;
            if state.requests.is_none() {
                let (requests, receiver) = mpsc::unbounded_channel();
                state.requests = Some(requests);
                new_stream = Some(RequestStream {
                    requests: receiver,
                    multiplexer: self.clone(),
                });
            }
            // If the stream has just ended, its task fails this waiter through `fail_all`.
            let _ = state
                .requests
                .as_ref()
                .map(|requests| requests.send((number, request)));
            (
                WaiterGuard {
                    multiplexer: self,
                    number,
                },
                new_stream,
            )
        };
        if let Some(requests) = new_stream {
            open(requests);
        }
        response_rx
            .await
            .unwrap_or_else(|_| Err(Status::unavailable("the response stream is closed")))
    }

    /// Implements the planted bug `forward-number-reused`: numbers the next request after the last
    /// one whose caller still waits, although the peer may yet respond to later ones.
    pub(crate) fn reuse_numbers(&self) {
        let mut state = self.state();
        state.last_number = state.waiters.last_key_value().map_or(0, |(last, _)| *last);
    }

    /// Delivers the response to the request with this number.
    pub(crate) fn complete(&self, number: u64, response: Result<A, Status>) {
        // The caller may have stopped waiting.
        let _ = self
            .state()
            .waiters
            .remove(&number)
            .map(|waiter| waiter.response.send(response));
    }

    /// Fails all outstanding requests because the stream has ended. The next request opens a new
    /// stream.
    pub(crate) fn fail_all(&self, status: &Status) {
        let mut state = self.state();
        state.requests = None;
        for waiter in std::mem::take(&mut state.waiters).into_values() {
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

    #[test]
    fn routes_responses_and_fails_unsent_requests_definitely() {
        let multiplexer = Multiplexer::<&str, &str>::default();
        let opened = RefCell::new(vec![]);
        let open = |requests: RequestStream<_, _>| opened.borrow_mut().push(requests);
        let next = || {
            opened
                .borrow_mut()
                .last_mut()
                .and_then(|requests| requests.next().now_or_never())
                .flatten()
        };
        let (mut a, mut b, mut c) = (
            pin!(multiplexer.call("a", open)),
            pin!(multiplexer.call("b", open)),
            pin!(multiplexer.call("c", open)),
        );
        assert!(a.as_mut().now_or_never().is_none() && b.as_mut().now_or_never().is_none());
        assert_eq!(
            (next(), next(), opened.borrow().len()),
            (Some((1, "a")), Some((2, "b")), 1)
        );
        multiplexer.complete(2, Ok("to b"));
        assert_eq!(b.now_or_never().and_then(Result::ok), Some("to b"));

        assert!(c.as_mut().now_or_never().is_none());
        multiplexer.fail_all(&Status::unavailable("gone"));
        let certainty = |response: Option<Result<_, Status>>| {
            response
                .and_then(Result::err)
                .map(|status| classify(&status, &RejectionRules::NONE))
        };
        assert_eq!(certainty(a.now_or_never()), Some(Certainty::Unknown));
        assert_eq!(certainty(c.now_or_never()), Some(Certainty::Definite));

        // Neither a request that failed as never sent nor a cancelled one is sent later.
        assert!(next().is_none());
        assert!(multiplexer.call("d", open).now_or_never().is_none());
        let mut e = pin!(multiplexer.call("e", open));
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
