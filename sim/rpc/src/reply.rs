//! The response body that a channel returns, which enforces the call's deadline.

use crate::connection::ResponseBody;
use bytes::Bytes;
use http_body::{Body, Frame};
use squall_env::{Env, Http2Registration, LocalInstant};
use std::{
    future::Future,
    pin::Pin,
    task::{Context, Poll},
};
use tonic::Status;

/// A frame of a response body, or the error that ended the body.
type FrameResult = Result<Frame<Bytes>, Status>;

/// The body of a response. It fails if the call's deadline passes or a fault cancels the call.
pub struct Reply<E: Env> {
    /// The underlying body, or `None` once the call has been aborted. Dropping the body resets the
    /// stream.
    body: Option<ResponseBody>,
    deadline: Option<LocalInstant>,
    /// The timer for the call's deadline. It is created the first time that the body has to wait
    /// for data.
    timer: Option<E::Sleep>,
    call: Option<Http2Registration>,
}

/// Returns the error status for a call that an injected fault cancelled on the client side.
pub(crate) fn dropped() -> Status {
    Status::cancelled("the client dropped the call")
}

impl<E: Env> Reply<E> {
    pub(crate) fn new(
        body: ResponseBody,
        deadline: Option<LocalInstant>,
        call: Option<Http2Registration>,
    ) -> Self {
        Reply {
            body: Some(body),
            deadline,
            timer: None,
            call,
        }
    }

    fn abort(&mut self, reason: Status) -> Poll<Option<FrameResult>> {
        self.body = None;
        Poll::Ready(Some(Err(reason)))
    }
}

impl<E: Env> Body for Reply<E> {
    type Data = Bytes;
    type Error = Status;

    fn poll_frame(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<Option<FrameResult>> {
        let mut is_read = true;
        if let Some(call) = &self.call {
            if self.body.is_some() && call.poll_ended(cx).is_ready() {
                return self.abort(dropped());
            }
            is_read = !call.is_reading_stopped();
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
            Poll::Ready(()) => {
                self.abort(Status::deadline_exceeded("timed out reading the response"))
            }
            Poll::Pending => Poll::Pending,
        }
    }

    fn is_end_stream(&self) -> bool {
        self.body.as_ref().is_none_or(ResponseBody::is_end_stream)
    }
}
