//! The client's end of an HTTP/2 connection.
//!
//! This uses h2 directly. hyper's client sends a request's headers and body separately, which costs
//! two packets for a few bytes and two extra tasks per call.

use crate::{
    body::{Incoming, Outgoing},
    keepalive::{ActivityStream, Keepalive},
    options::ChannelOptions,
    pacer::{PacedBody, Pacer, Pacing},
};
use bytes::Bytes;
use h2::client::{self, SendRequest};
use http_body::{Body as _, Frame};
use squall_env::{ByteStream, Env, LocalInstant};
use std::{
    convert::Infallible,
    future::Future,
    pin::Pin,
    sync::{
        Arc,
        atomic::{AtomicU64, Ordering},
    },
    task::{Context, Poll, Waker, ready},
};
use tokio::sync::oneshot;
use tonic::{Status, body::Body};

/// The number of calls that may be open before the server's SETTINGS frame arrives.
const STREAMS_BEFORE_SETTINGS: usize = 100;
/// The maximum total size of a response's headers, in bytes.
const HEADERS_MAX: u32 = 16 << 10;
const CONNECTION_WINDOW: u32 = 4 << 20;

/// A handle that sends requests on one connection. The connection closes when all clones are
/// dropped and all calls have ended.
#[derive(Clone)]
pub(crate) struct RequestSender {
    requests: SendRequest<Bytes>,
    pacer: Arc<Pacer>,
    last_received: Arc<AtomicU64>,
}

impl RequestSender {
    /// Performs the HTTP/2 handshake on `stream`, and spawns the task that drives the connection.
    pub(crate) async fn handshake<E: Env>(
        stream: impl ByteStream,
        options: Arc<ChannelOptions>,
        pacer: Arc<Pacer>,
    ) -> Result<Self, h2::Error> {
        let (stream, last_received) = ActivityStream::<E, _>::new(stream);
        let handshake = client::Builder::new()
            .initial_max_send_streams(STREAMS_BEFORE_SETTINGS)
            .initial_window_size(options.window)
            .initial_connection_window_size(CONNECTION_WINDOW)
            .max_header_list_size(HEADERS_MAX)
            .enable_push(false)
            .handshake(stream);
        let (requests, mut connection) = handshake.await?;
        let pings = connection
            .ping_pong()
            .expect("the ping handle is taken only once");
        let keepalive = Keepalive::new(
            last_received.clone(),
            pings,
            options.ping_after,
            options.ping_timeout,
            pacer.clone(),
        );
        drop(E::spawn(Driver::<E, _> {
            connection,
            keepalive,
        }));
        Ok(RequestSender {
            requests,
            pacer,
            last_received,
        })
    }

    /// Returns the time at which the connection last received data.
    pub(crate) fn last_received(&self) -> LocalInstant {
        LocalInstant(self.last_received.load(Ordering::Relaxed))
    }

    /// Returns whether the connection accepts no more requests, because it failed or the server
    /// sent GOAWAY.
    pub(crate) fn is_closed(&mut self) -> bool {
        matches!(
            self.requests
                .poll_ready(&mut Context::from_waker(Waker::noop())),
            Poll::Ready(Err(_))
        )
    }

    /// Sends a request and waits for the response headers. Dropping this future or the response
    /// cancels the call.
    pub(crate) async fn send<E: Env>(
        mut self,
        request: http::Request<Body>,
        pacing: Option<Pacing>,
    ) -> Result<http::Response<ResponseBody>, h2::Error> {
        std::future::poll_fn(|cx| self.requests.poll_ready(cx)).await?;
        let (head, body) = request.into_parts();
        let (pending_response, stream) = self
            .requests
            .send_request(http::Request::from_parts(head, ()), false)?;
        let paced = pacing.map(|pacing| PacedBody::new(self.pacer, pacing));
        let mut upload = Outgoing::new(body, stream, paced);
        // Send any message that is already available with the headers. For most calls that is the
        // whole request.
        let is_uploaded = std::future::poll_fn(|cx| Poll::Ready(upload.poll(cx).is_ready())).await;
        let uploading = (!is_uploaded).then(|| {
            let (uploading, mut cancelled) = oneshot::channel::<Infallible>();
            drop(E::spawn(std::future::poll_fn(move |cx| {
                if upload.poll(cx).is_ready() {
                    return Poll::Ready(());
                }
                let _dropped = ready!(Pin::new(&mut cancelled).poll(cx));
                upload.cancel();
                Poll::Ready(())
            })));
            uploading
        });
        Ok(pending_response.await?.map(|stream| ResponseBody {
            body: Incoming::new(stream),
            _uploading: uploading,
        }))
    }
}

/// The body of a response.
pub(crate) struct ResponseBody {
    body: Incoming,
    /// A guard for the upload of the request body. Dropping it cancels the upload.
    _uploading: Option<oneshot::Sender<Infallible>>,
}

impl ResponseBody {
    pub(crate) fn poll_frame(
        &mut self,
        cx: &mut Context<'_>,
    ) -> Poll<Option<Result<Frame<Bytes>, Status>>> {
        Pin::new(&mut self.body).poll_frame(cx)
    }

    pub(crate) fn is_end_stream(&self) -> bool {
        self.body.is_end_stream()
    }
}

/// The task that does the I/O for all calls on a connection and detects a dead peer.
struct Driver<E: Env, S> {
    connection: client::Connection<ActivityStream<E, S>, Bytes>,
    keepalive: Keepalive<E>,
}

impl<E: Env, S: ByteStream> Future for Driver<E, S> {
    type Output = ();

    fn poll(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<()> {
        let Driver {
            connection,
            keepalive,
        } = &mut *self;
        // The calls on the connection see its error, so it can be ignored here.
        keepalive.drive(cx, |cx| Pin::new(connection).poll(cx).map(drop))
    }
}
