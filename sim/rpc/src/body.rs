//! The incoming and outgoing bodies of a call on its HTTP/2 stream.

use crate::pacer::{PacedBody, UNPACED_BYTES};
use bytes::Bytes;
use h2::{Reason, RecvStream, SendStream};
use http_body::{Body as _, Frame};
use std::{
    pin::Pin,
    task::{Context, Poll, Waker, ready},
};
use tonic::{Code, Status, body::Body};

/// The body that the peer sends.
pub(crate) struct Incoming {
    stream: RecvStream,
    /// True once all data has been read, so that only trailers can follow.
    is_data_read: bool,
    /// True once the trailers have been read. A later stream reset does not affect the call.
    is_complete: bool,
}

impl Incoming {
    pub(crate) fn new(stream: RecvStream) -> Incoming {
        Incoming {
            stream,
            is_data_read: false,
            is_complete: false,
        }
    }
}

impl http_body::Body for Incoming {
    type Data = Bytes;
    type Error = Status;

    fn poll_frame(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
    ) -> Poll<Option<Result<Frame<Bytes>, Status>>> {
        if !self.is_data_read {
            match ready!(self.stream.poll_data(cx)) {
                Some(Ok(data)) => {
                    // This fails only if the stream has ended, in which case no capacity is needed.
                    let _ = self.stream.flow_control().release_capacity(data.len());
                    return Poll::Ready(Some(Ok(Frame::data(data))));
                }
                Some(Err(error)) => return Poll::Ready(Some(Err(status_of(&error)))),
                None => self.is_data_read = true,
            }
        }
        if self.is_complete {
            return Poll::Ready(None);
        }
        let trailers = ready!(self.stream.poll_trailers(cx)).map_err(|error| status_of(&error))?;
        self.is_complete = true;
        Poll::Ready(trailers.map(|trailers| Ok(Frame::trailers(trailers))))
    }

    fn is_end_stream(&self) -> bool {
        self.stream.is_end_stream()
    }
}

/// Returns the status of a call whose stream was reset or whose connection failed, as in "gRPC over
/// HTTP2", section "Errors".
///
/// A reset before the end of the stream is an error whatever its code, including `NO_ERROR`. Any
/// failure of the whole connection, including GOAWAY, is `Unavailable`.
pub(crate) fn status_of(error: &h2::Error) -> Status {
    let code = match error.reason().filter(|_| !error.is_go_away()) {
        None => return Status::unavailable(error.to_string()),
        Some(Reason::REFUSED_STREAM) => Code::Unavailable,
        Some(Reason::CANCEL) => Code::Cancelled,
        Some(Reason::ENHANCE_YOUR_CALM) => Code::ResourceExhausted,
        Some(Reason::INADEQUATE_SECURITY) => Code::PermissionDenied,
        Some(_) => Code::Internal,
    };
    Status::new(code, format!("h2 protocol error: {error}"))
}

/// The request or response body that this side of the call sends.
pub(crate) struct Outgoing {
    body: Body,
    stream: SendStream<Bytes>,
    /// The next chunk of data. It is held back until we know whether it is the last chunk of the
    /// body.
    chunk: Option<Bytes>,
    /// True until the first chunk is sent. That chunk is sent without waiting for HTTP/2
    /// flow-control capacity, because h2 buffers it.
    is_first: bool,
    paced: Option<PacedBody>,
}

impl Outgoing {
    pub(crate) fn new(body: Body, stream: SendStream<Bytes>, paced: Option<PacedBody>) -> Outgoing {
        Outgoing {
            body,
            stream,
            chunk: None,
            is_first: true,
            paced,
        }
    }

    /// Sends the available frames. Returns `Ready` once the body is complete or the stream has been
    /// reset.
    pub(crate) fn poll(&mut self, cx: &mut Context<'_>) -> Poll<()> {
        loop {
            if !self.is_first && self.chunk.as_ref().is_some_and(|chunk| !chunk.is_empty()) {
                // Use a no-op waker. Otherwise, gaining capacity would needlessly wake this task,
                // which is already running.
                if self
                    .stream
                    .poll_reset(&mut Context::from_waker(Waker::noop()))
                    .is_ready()
                {
                    return Poll::Ready(());
                }
                self.stream.reserve_capacity(1);
                while self.stream.capacity() == 0 {
                    let Some(Ok(_)) = ready!(self.stream.poll_capacity(cx)) else {
                        return Poll::Ready(());
                    };
                }
            }
            if let (Some(paced), Some(chunk)) = (&mut self.paced, &mut self.chunk)
                && chunk.len() > UNPACED_BYTES
            {
                let stream = &mut self.stream;
                match paced.poll_send(cx, chunk.len(), |bytes| {
                    stream.send_data(chunk.split_to(bytes), false)
                }) {
                    Poll::Ready(Ok(())) => self.is_first = false,
                    Poll::Ready(Err(_)) => return Poll::Ready(()),
                    Poll::Pending => return self.stream.poll_reset(cx).map(drop),
                }
                self.chunk.take_if(|chunk| chunk.is_empty());
                continue;
            }
            let next = Pin::new(&mut self.body).poll_frame(cx);
            let is_last = matches!(next, Poll::Ready(None));
            if let Some(chunk) = self.chunk.take().or_else(|| is_last.then(Bytes::new)) {
                self.is_first = false;
                // The call sees this error too, so it need not be reported here.
                if self.stream.send_data(chunk, is_last).is_err() {
                    return Poll::Ready(());
                }
            }
            match next {
                Poll::Ready(Some(Ok(frame))) => match frame.into_data() {
                    Ok(chunk) => self.chunk = Some(chunk),
                    Err(frame) => {
                        let trailers = frame.into_trailers().unwrap_or_default();
                        let _ = self.stream.send_trailers(trailers);
                        return Poll::Ready(());
                    }
                },
                Poll::Ready(Some(Err(_))) => {
                    self.stream.send_reset(Reason::INTERNAL_ERROR);
                    return Poll::Ready(());
                }
                Poll::Ready(None) => return Poll::Ready(()),
                // Also wake up if the peer resets the stream.
                Poll::Pending => return self.stream.poll_reset(cx).map(drop),
            }
        }
    }

    /// Ends a response early, sending `status` in place of the rest of its body.
    pub(crate) fn fail(&mut self, status: &Status) {
        let mut trailers = http::HeaderMap::new();
        if status.add_header(&mut trailers).is_err() || self.stream.send_trailers(trailers).is_err()
        {
            self.cancel();
        }
    }

    /// Resets the stream without sending the rest of the body.
    pub(crate) fn cancel(&mut self) {
        self.stream.send_reset(Reason::CANCEL);
    }
}
