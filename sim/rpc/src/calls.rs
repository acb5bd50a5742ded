//! A hook that observes the calls that a server handles.

use bytes::Bytes;
use http::HeaderMap;
use http_body::{Frame, SizeHint};
use std::{
    fmt,
    pin::Pin,
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering},
    },
    task::{Context, Poll, ready},
};
use tonic::{Code, Status, body::Body};

/// An observer of the start and end of each call. Methods are named `package.Service/Method`.
pub trait CallObserver: Send + Sync + 'static {
    /// Reports that a call has arrived. Return true to have [`CallObserver::ended`] called for it.
    fn began(&self, method: &str, headers: &HeaderMap) -> bool;
    /// Reports that a call has ended. The code is `Cancelled` if the client went away first.
    fn ended(&self, method: &str, code: Code);
}

/// An optional [`CallObserver`].
#[derive(Clone, Default)]
pub struct Calls(pub Option<Arc<dyn CallObserver>>);

impl fmt::Debug for Calls {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(if self.0.is_some() {
            "Calls(Some(..))"
        } else {
            "Calls(None)"
        })
    }
}

/// A call whose end must be reported to the observer.
pub(crate) struct ObservedCall {
    observer: Arc<dyn CallObserver>,
    method: String,
    is_finished: bool,
    /// A flag that is set if the call's deadline expires while the response is being sent.
    pub(crate) expired: Arc<AtomicBool>,
}

impl Calls {
    pub(crate) fn began(&self, path: &str, headers: &HeaderMap) -> Option<ObservedCall> {
        let observer = self.0.as_ref()?;
        let method = path.strip_prefix('/').unwrap_or(path);
        observer.began(method, headers).then(|| ObservedCall {
            observer: observer.clone(),
            method: method.to_string(),
            is_finished: false,
            expired: Arc::default(),
        })
    }
}

impl ObservedCall {
    fn finish(&mut self, code: Code) {
        if !std::mem::replace(&mut self.is_finished, true) {
            self.observer.ended(&self.method, code);
        }
    }

    /// Reports the response's status if it is in the headers. Otherwise wraps the body, to report
    /// the status from the trailers.
    pub(crate) fn observe_response(
        mut self,
        response: http::Response<Body>,
    ) -> http::Response<Body> {
        if let Some(status) = Status::from_header_map(response.headers()) {
            self.finish(status.code());
            return response;
        }
        response.map(|body| Body::new(ObservedBody { body, call: self }))
    }
}

impl Drop for ObservedCall {
    fn drop(&mut self) {
        let expired = self.expired.load(Ordering::Relaxed);
        self.finish(if expired {
            Code::DeadlineExceeded
        } else {
            Code::Cancelled
        });
    }
}

/// A response body that reports the gRPC status from its trailers to the observer.
struct ObservedBody {
    body: Body,
    call: ObservedCall,
}

impl http_body::Body for ObservedBody {
    type Data = Bytes;
    type Error = Status;

    fn poll_frame(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
    ) -> Poll<Option<Result<Frame<Bytes>, Status>>> {
        let frame = ready!(Pin::new(&mut self.body).poll_frame(cx));
        match &frame {
            Some(Ok(frame)) => {
                if let Some(status) = frame.trailers_ref().and_then(Status::from_header_map) {
                    self.call.finish(status.code());
                }
            }
            Some(Err(status)) => self.call.finish(status.code()),
            None => self.call.finish(Code::Ok),
        }
        Poll::Ready(frame)
    }

    fn is_end_stream(&self) -> bool {
        self.body.is_end_stream()
    }

    fn size_hint(&self) -> SizeHint {
        self.body.size_hint()
    }
}
