//! The rest of a call once its answer has begun: the body, under the call's deadline.

use crate::connection::Answer;
use bytes::Bytes;
use http_body::{Body, Frame};
use squall_env::{Env, Listed, LocalInstant};
use std::{
    future::Future,
    pin::Pin,
    task::{Context, Poll},
};
use tonic::Status;

/// A part of an answer, or why there are no more.
type Part = Result<Frame<Bytes>, Status>;

/// The body of an answer. It ends with the deadline that its call was given, and with the call if a fault drops that.
pub struct Reply<E: Env> {
    /// `None` once it was given up: the stream is reset then.
    body: Option<Answer>,
    deadline: Option<LocalInstant>,
    /// Set when the body is waited for.
    timer: Option<E::Sleep>,
    call: Option<Listed>,
}

/// What a client says that drops a call.
pub(crate) fn dropped() -> Status {
    Status::cancelled("the client dropped the call")
}

impl<E: Env> Reply<E> {
    pub(crate) fn new(body: Answer, deadline: Option<LocalInstant>, call: Option<Listed>) -> Self {
        Reply {
            body: Some(body),
            deadline,
            timer: None,
            call,
        }
    }

    fn gives_up(&mut self, why: Status) -> Poll<Option<Part>> {
        self.body = None;
        Poll::Ready(Some(Err(why)))
    }
}

impl<E: Env> Body for Reply<E> {
    type Data = Bytes;
    type Error = Status;

    fn poll_frame(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<Option<Part>> {
        let mut is_read = true;
        if let Some(call) = &self.call {
            if self.body.is_some() && call.poll_over(cx).is_ready() {
                return self.gives_up(dropped());
            }
            is_read = !call.is_left_unread();
        }
        let Some(body) = &mut self.body else {
            return Poll::Ready(None);
        };
        if is_read && let Poll::Ready(part) = body.poll_frame(cx) {
            return Poll::Ready(part);
        }
        let Some(deadline) = self.deadline else {
            return Poll::Pending;
        };
        let timer = self.timer.get_or_insert_with(|| E::sleep_until(deadline));
        match Pin::new(timer).poll(cx) {
            Poll::Ready(()) => self.gives_up(Status::deadline_exceeded(
                "the answer began, and did not end in time",
            )),
            Poll::Pending => Poll::Pending,
        }
    }

    fn is_end_stream(&self) -> bool {
        self.body.as_ref().is_none_or(Answer::is_end_stream)
    }
}
