//! Questions over a stream that stands, and who waits for which answer. A call of its own for each (headers, routing, a task) costs several times
//! as much.
//!
//! ```text
//!   ask ──┐                                           ┌── answered
//!   ask ──┼── question 7, question 8, ... ──────────→ ┤
//!   ask ──┘ ←──────────── answer 8, answer 7, ... ─── └── answered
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

/// What is asked of one peer. Clones share it.
pub(crate) struct Exchange<Q, A>(Arc<Mutex<Standing<Q, A>>>);

struct Standing<Q, A> {
    /// Where questions go; `None` while no stream stands.
    questions: Option<mpsc::UnboundedSender<(u64, Q)>>,
    /// Who waits for which answer.
    waiting: BTreeMap<u64, Waits<A>>,
    last: u64,
}

struct Waits<A> {
    answer: oneshot::Sender<Result<A, Status>>,
    /// Whether the question may have left.
    sent: bool,
}

/// The questions of one stream, with their numbers.
pub(crate) struct Questions<Q, A> {
    asked: mpsc::UnboundedReceiver<(u64, Q)>,
    of: Exchange<Q, A>,
}

impl<Q, A> Stream for Questions<Q, A> {
    type Item = (u64, Q);

    fn poll_next(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<Option<(u64, Q)>> {
        while let Some((number, question)) = ready!(self.asked.poll_recv(cx)) {
            // Whoever has given up, or was told that it never left, asks nothing any more.
            if let Some(waits) = self.of.standing().waiting.get_mut(&number) {
                waits.sent = true;
                return Poll::Ready(Some((number, question)));
            }
        }
        Poll::Ready(None)
    }
}

impl<Q, A> Clone for Exchange<Q, A> {
    fn clone(&self) -> Self {
        Exchange(self.0.clone())
    }
}

impl<Q, A> Default for Exchange<Q, A> {
    fn default() -> Self {
        Exchange(Arc::new(Mutex::new(Standing {
            questions: None,
            waiting: BTreeMap::new(),
            last: 0,
        })))
    }
}

impl<Q, A> Exchange<Q, A> {
    fn standing(&self) -> MutexGuard<'_, Standing<Q, A>> {
        self.0.lock().expect("no panic under this lock")
    }

    /// Asks, and waits for the answer. Where no stream stands, `open` gets the questions for a new one. Whoever asks has a deadline.
    pub(crate) async fn ask(
        &self,
        question: Q,
        open: impl FnOnce(Questions<Q, A>),
    ) -> Result<A, Status> {
        let (answer, answered) = oneshot::channel();
        let (_asker, for_a_new_one) = {
            let mut standing = self.standing();
            standing.last += 1;
            let number = standing.last;
            standing.waiting.insert(
                number,
                Waits {
                    answer,
                    sent: false,
                },
            );
            let mut for_a_new_one = None;
            if standing.questions.is_none() {
                let (questions, asked) = mpsc::unbounded_channel();
                standing.questions = Some(questions);
                for_a_new_one = Some(Questions {
                    asked,
                    of: self.clone(),
                });
            }
            // Where the stream has just ended, whoever reads it lets go of those that wait.
            let _ = standing
                .questions
                .as_ref()
                .map(|questions| questions.send((number, question)));
            (Asker { of: self, number }, for_a_new_one)
        };
        if let Some(questions) = for_a_new_one {
            open(questions);
        }
        answered
            .await
            .unwrap_or_else(|_| Err(Status::unavailable("nobody reads the answers any more")))
    }

    /// The answer to the question of this number has come.
    pub(crate) fn answered(&self, number: u64, answer: Result<A, Status>) {
        // Nobody may wait for it any more.
        let _ = self
            .standing()
            .waiting
            .remove(&number)
            .map(|waits| waits.answer.send(answer));
    }

    /// The stream has ended, and why. The next question opens another one.
    pub(crate) fn ended(&self, why: &Status) {
        let mut standing = self.standing();
        standing.questions = None;
        for waits in std::mem::take(&mut standing.waiting).into_values() {
            let why = if waits.sent {
                why.clone()
            } else {
                never_sent(Code::Unavailable, why.message().to_string())
            };
            let _ = waits.answer.send(Err(why));
        }
    }
}

/// Somebody who asked. Once he is gone, answered or not, nobody waits for him.
struct Asker<'e, Q, A> {
    of: &'e Exchange<Q, A>,
    number: u64,
}

impl<Q, A> Drop for Asker<'_, Q, A> {
    fn drop(&mut self) {
        self.of.standing().waiting.remove(&self.number);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use futures_util::{FutureExt, StreamExt};
    use squall_rpc::{Refusals, outcome::Certainty, outcome::classify};
    use std::{cell::RefCell, pin::pin};

    #[test]
    fn answers_find_who_asked_and_an_end_says_what_was_never_sent() {
        let exchange = Exchange::<&str, &str>::default();
        let opened = RefCell::new(vec![]);
        let open = |questions: Questions<_, _>| opened.borrow_mut().push(questions);
        let next = || {
            opened
                .borrow_mut()
                .last_mut()
                .and_then(|questions| questions.next().now_or_never())
                .flatten()
        };
        let (mut a, mut b, mut c) = (
            pin!(exchange.ask("a", open)),
            pin!(exchange.ask("b", open)),
            pin!(exchange.ask("c", open)),
        );
        assert!(a.as_mut().now_or_never().is_none() && b.as_mut().now_or_never().is_none());
        assert_eq!(
            (next(), next(), opened.borrow().len()),
            (Some((1, "a")), Some((2, "b")), 1)
        );
        exchange.answered(2, Ok("to b"));
        assert_eq!(b.now_or_never().and_then(Result::ok), Some("to b"));

        assert!(c.as_mut().now_or_never().is_none());
        exchange.ended(&Status::unavailable("gone"));
        let certainty = |answer: Option<Result<_, Status>>| {
            answer
                .and_then(Result::err)
                .map(|status| classify(&status, &Refusals::NONE))
        };
        assert_eq!(certainty(a.now_or_never()), Some(Certainty::Unknown));
        assert_eq!(certainty(c.now_or_never()), Some(Certainty::Definite));

        // What was told to have never left does not leave later. Whoever gives up before the question has left asks nothing.
        assert!(next().is_none());
        assert!(exchange.ask("d", open).now_or_never().is_none());
        let mut e = pin!(exchange.ask("e", open));
        assert!(e.as_mut().now_or_never().is_none());
        assert_eq!(
            (
                next(),
                opened.borrow().len(),
                exchange.standing().waiting.len()
            ),
            (Some((5, "e")), 2, 1)
        );
    }
}
