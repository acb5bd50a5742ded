//! Somebody may be told of the calls that a server answers.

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

/// Is told of each call when it comes, and how it ended. A method is `package.Service/Method`.
pub trait CallObserver: Send + Sync + 'static {
    /// A call has come, with these headers. Whether its end is to be told, too.
    fn began(&self, method: &str, headers: &HeaderMap) -> bool;
    /// It has ended. A client that went away first has cancelled it.
    fn ended(&self, method: &str, code: Code);
}

/// Who is told, if anybody.
#[derive(Clone, Default)]
pub struct Calls(pub Option<Arc<dyn CallObserver>>);

impl fmt::Debug for Calls {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(if self.0.is_some() {
            "Calls(told)"
        } else {
            "Calls(not told)"
        })
    }
}

/// A call that somebody is told the end of.
pub(crate) struct Call {
    observer: Arc<dyn CallObserver>,
    method: String,
    over: bool,
    /// Set when the deadline expires while the response is being sent.
    pub(crate) expired: Arc<AtomicBool>,
}

impl Calls {
    pub(crate) fn began(&self, path: &str, headers: &HeaderMap) -> Option<Call> {
        let observer = self.0.as_ref()?;
        let method = path.strip_prefix('/').unwrap_or(path);
        observer.began(method, headers).then(|| Call {
            observer: observer.clone(),
            method: method.to_string(),
            over: false,
            expired: Arc::default(),
        })
    }
}

impl Call {
    fn ends(&mut self, code: Code) {
        if !std::mem::replace(&mut self.over, true) {
            self.observer.ended(&self.method, code);
        }
    }

    /// The answer, which tells how it ends: in its head, or behind its body.
    pub(crate) fn answered(mut self, answer: http::Response<Body>) -> http::Response<Body> {
        if let Some(status) = Status::from_header_map(answer.headers()) {
            self.ends(status.code());
            return answer;
        }
        answer.map(|body| Body::new(Counted { body, call: self }))
    }
}

impl Drop for Call {
    fn drop(&mut self) {
        let expired = self.expired.load(Ordering::Relaxed);
        self.ends(if expired {
            Code::DeadlineExceeded
        } else {
            Code::Cancelled
        });
    }
}

/// A body whose trailers are read on their way.
struct Counted {
    body: Body,
    call: Call,
}

impl http_body::Body for Counted {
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
                    self.call.ends(status.code());
                }
            }
            Some(Err(status)) => self.call.ends(status.code()),
            None => self.call.ends(Code::Ok),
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
