//! The client's end of an HTTP/2 connection.
//!
//! By h2, without hyper's client, which sends a request's head first, and its body once that is gone: two packets for a few bytes, and two
//! tasks more for each call.

use crate::{
    body::{Incoming, Outgoing},
    options::ChannelOptions,
    silence::{Heard, Silence},
};
use bytes::Bytes;
use h2::client::{self, SendRequest};
use http_body::{Body as _, Frame};
use squall_env::{ByteStream, Env};
use std::{
    convert::Infallible,
    future::Future,
    pin::Pin,
    sync::Arc,
    task::{Context, Poll, Waker, ready},
};
use tokio::sync::oneshot;
use tonic::{Status, body::Body};

/// So many calls may be open before the server has said how many it takes.
const STREAMS_BEFORE_SETTINGS: usize = 100;
/// How long the headers of an answer may be together.
const HEADERS_MAX: u32 = 16 << 10;
const CONNECTION_WINDOW: u32 = 4 << 20;

/// Takes requests for one connection, which ends with the last clone and the last call.
#[derive(Clone)]
pub(crate) struct Requests(SendRequest<Bytes>);

impl Requests {
    /// Speaks HTTP/2 over this stream.
    pub(crate) async fn over<E: Env>(
        stream: impl ByteStream,
        options: Arc<ChannelOptions>,
    ) -> Result<Self, h2::Error> {
        let (stream, heard) = Heard::<E, _>::new(stream);
        let handshake = client::Builder::new()
            .initial_max_send_streams(STREAMS_BEFORE_SETTINGS)
            .initial_window_size(options.window)
            .initial_connection_window_size(CONNECTION_WINDOW)
            .max_header_list_size(HEADERS_MAX)
            .enable_push(false)
            .handshake(stream);
        let (requests, mut connection) = handshake.await?;
        let pings = connection.ping_pong().expect("nobody else has taken it");
        let silence = Silence::new(heard, pings, options.ping_after, options.ping_timeout);
        drop(E::spawn(Driver::<E, _> {
            connection,
            silence,
        }));
        Ok(Requests(requests))
    }

    /// Whether it takes no more of them: the connection is gone, or the server sent its clients away.
    pub(crate) fn is_closed(&mut self) -> bool {
        matches!(
            self.0.poll_ready(&mut Context::from_waker(Waker::noop())),
            Poll::Ready(Err(_))
        )
    }

    /// Sends a request, and waits until its answer begins. Whoever drops this, or the answer, cancels the call.
    pub(crate) async fn send<E: Env>(
        mut self,
        request: http::Request<Body>,
    ) -> Result<http::Response<Answer>, h2::Error> {
        std::future::poll_fn(|cx| self.0.poll_ready(cx)).await?;
        let (head, body) = request.into_parts();
        let (answered, stream) = self
            .0
            .send_request(http::Request::from_parts(head, ()), false)?;
        let mut upload = Outgoing::new(body, stream);
        // A message that is there already goes with the head, and is all there is to most calls.
        let over = std::future::poll_fn(|cx| Poll::Ready(upload.poll(cx).is_ready())).await;
        let uploading = (!over).then(|| {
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
        Ok(answered.await?.map(|stream| Answer {
            body: Incoming::new(stream),
            _uploading: uploading,
        }))
    }
}

/// The body of an answer.
pub(crate) struct Answer {
    body: Incoming,
    /// The request's upload ends with this.
    _uploading: Option<oneshot::Sender<Infallible>>,
}

impl Answer {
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

/// Reads and writes for all calls of a connection, and finds out a dead peer.
struct Driver<E: Env, S> {
    connection: client::Connection<Heard<E, S>, Bytes>,
    silence: Silence<E>,
}

impl<E: Env, S: ByteStream> Future for Driver<E, S> {
    type Output = ();

    fn poll(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<()> {
        if self.silence.poll(cx).is_ready() {
            return Poll::Ready(());
        }
        // How it ended is seen by the calls that were on it.
        Pin::new(&mut self.connection).poll(cx).map(drop)
    }
}
