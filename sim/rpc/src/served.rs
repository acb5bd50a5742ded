//! The server's end of an HTTP/2 connection.
//!
//! By h2, without hyper's server: that runs each call's task once more for every message that the call sends, and asks its clock twice
//! whenever the connection does anything.

use crate::{
    body::{Incoming, Outgoing},
    calls::Call,
    deadline,
    options::ServerOptions,
    parse_timeout,
    routes::Routes,
    silence::{Heard, Silence},
};
use bytes::Bytes;
use h2::{
    Reason, RecvStream,
    server::{self, SendResponse},
};
use http_body::Body as _;
use squall_env::{ByteStream, Env, Listed, LocalInstant, timeout};
use std::{
    future::{Future, poll_fn},
    pin::{Pin, pin},
    sync::atomic::Ordering,
    task::{Poll, ready},
    time::Duration,
};
use tonic::{Status, body::Body};

const STREAM_WINDOW: u32 = 1 << 20;
const CONNECTION_WINDOW: u32 = 4 << 20;
/// How long the headers of a request may be together.
const HEADERS_MAX: u32 = 16 << 10;
/// After a heal, a burst of cancelled calls arrives at once: h2's default of 20 would end the connection for it (ENHANCE_YOUR_CALM).
const CANCELLED_MAX: usize = 4096;

/// Answers the calls of one connection until it ends.
pub(crate) async fn connection<E: Env>(
    stream: impl ByteStream,
    routes: Routes,
    options: ServerOptions,
) {
    let listed = E::http2().map(|http2| http2.accepts(E::now()));
    let streams_max = listed
        .as_ref()
        .and_then(Listed::limit)
        .map_or(options.streams_max, |limit| limit.min(options.streams_max));
    let (stream, heard) = Heard::<E, _>::new(stream);
    let handshake = server::Builder::new()
        .initial_window_size(STREAM_WINDOW)
        .initial_connection_window_size(CONNECTION_WINDOW)
        .max_header_list_size(HEADERS_MAX)
        .max_concurrent_streams(streams_max)
        .max_pending_accept_reset_streams(CANCELLED_MAX)
        .max_local_error_reset_streams(Some(CANCELLED_MAX))
        .handshake(stream);
    // Whoever dials and says nothing is not waited for longer than for anybody else.
    let Ok(Ok(mut connection)) =
        timeout::<E, _>(options.ping_after + options.ping_timeout, handshake).await
    else {
        return;
    };
    let pings = connection.ping_pong().expect("nobody else has taken it");
    let mut silence = Silence::<E>::new(heard, pings, options.ping_after, options.ping_timeout);
    let mut is_to_end = pin!(is_to_end(&options, listed.as_ref()));
    let mut is_ending = false;
    // How it ends is its clients' business; the server goes on.
    poll_fn(|cx| {
        if silence.poll(cx).is_ready() {
            return Poll::Ready(());
        }
        if !is_ending && is_to_end.as_mut().poll(cx).is_ready() {
            is_ending = true;
            connection.graceful_shutdown();
        }
        while let Some(Ok((request, respond))) = ready!(connection.poll_accept(cx)) {
            let observed = options.calls.began(request.uri().path(), request.headers());
            drop(E::spawn(call::<E>(
                request,
                respond,
                routes.clone(),
                options.deadline_max,
                observed,
            )));
        }
        Poll::Ready(())
    })
    .await;
}

/// Ends when a connection is to take no new call: its server stops, or a fault drains it.
async fn is_to_end(options: &ServerOptions, listed: Option<&Listed>) {
    let Some(listed) = listed else {
        return options.stopping.requested().await;
    };
    let mut requested = pin!(options.stopping.requested());
    poll_fn(|cx| {
        if listed.poll_over(cx).is_ready() {
            Poll::Ready(())
        } else {
            requested.as_mut().poll(cx)
        }
    })
    .await;
}

/// Answers one call, until it is answered or its client wants no answer any more.
async fn call<E: Env>(
    request: http::Request<RecvStream>,
    mut respond: SendResponse<Bytes>,
    routes: Routes,
    deadline_max: Option<Duration>,
    observed: Option<Call>,
) {
    // A malformed header is rejected by `answer`.
    let requested = timeout_in(request.headers(), &deadline::HEADER)
        .ok()
        .flatten();
    let deadline = requested
        .map(|requested| E::now() + deadline_max.map_or(requested, |max| requested.min(max)));
    let expired = observed.as_ref().map(|call| call.expired.clone());
    let answered = {
        let mut answer = pin!(answer::<E>(
            routes,
            request.map(Incoming::new),
            deadline_max
        ));
        poll_fn(|cx| match answer.as_mut().poll(cx) {
            Poll::Ready(answer) => Poll::Ready(Some(answer)),
            Poll::Pending => respond.poll_reset(cx).map(|_| None),
        })
        .await
    };
    let Some(answer) = answered else { return };
    let (head, body) = match observed {
        Some(call) => call.answered(answer),
        None => answer,
    }
    .into_parts();
    let is_all = body.is_end_stream();
    match respond.send_response(http::Response::from_parts(head, ()), is_all) {
        Ok(stream) if !is_all => {
            let mut sending = Outgoing::new(body, stream);
            if !send_until::<E>(&mut sending, deadline).await {
                expired.inspect(|expired| expired.store(true, Ordering::Relaxed));
                sending.fail(&deadline_exceeded());
            }
        }
        Ok(_) => {}
        Err(_) => respond.send_reset(Reason::INTERNAL_ERROR),
    }
}

/// Sends a response body. Returns false if the deadline expires first.
async fn send_until<E: Env>(sending: &mut Outgoing, deadline: Option<LocalInstant>) -> bool {
    // Most responses are sent in one poll and need no timer.
    let mut timer: Option<E::Sleep> = None;
    poll_fn(|cx| {
        if timer
            .as_mut()
            .is_some_and(|timer| Pin::new(timer).poll(cx).is_ready())
        {
            return Poll::Ready(false);
        }
        if sending.poll(cx).is_ready() {
            return Poll::Ready(true);
        }
        match (deadline, &timer) {
            (Some(deadline), None) => Pin::new(timer.insert(E::sleep_until(deadline)))
                .poll(cx)
                .map(|()| false),
            _ => Poll::Pending,
        }
    })
    .await
}

fn deadline_exceeded() -> Status {
    Status::deadline_exceeded("the server's deadline passed")
}

/// The timeout in the header `name`, if the request has one.
fn timeout_in(
    headers: &http::HeaderMap,
    name: &http::HeaderName,
) -> Result<Option<Duration>, Status> {
    let Some(value) = headers.get(name) else {
        return Ok(None);
    };
    value
        .to_str()
        .ok()
        .and_then(parse_timeout)
        .map(Some)
        .ok_or_else(|| Status::internal(format!("malformed {name} header")))
}

/// The response to a request, or `DeadlineExceeded` if it does not begin in time.
async fn answer<E: Env>(
    routes: Routes,
    request: http::Request<Incoming>,
    deadline_max: Option<Duration>,
) -> http::Response<Body> {
    // A probe that asks for something else must not take an answer for a good one.
    if !request
        .headers()
        .get(http::header::CONTENT_TYPE)
        .is_some_and(|kind| kind.as_bytes().starts_with(b"application/grpc"))
    {
        let mut refused = http::Response::new(Body::empty());
        *refused.status_mut() = http::StatusCode::UNSUPPORTED_MEDIA_TYPE;
        return refused;
    }
    if request.method() != http::Method::POST {
        let mut rejected = Status::internal(format!(
            "a gRPC request must use the method POST, found {}",
            request.method()
        ))
        .into_http();
        *rejected.status_mut() = http::StatusCode::METHOD_NOT_ALLOWED;
        rejected
            .headers_mut()
            .insert(http::header::ALLOW, http::HeaderValue::from_static("POST"));
        return rejected;
    }
    let limit = match [&deadline::HEADER, &deadline::RESPONSE_HEADER]
        .map(|name| timeout_in(request.headers(), name))
    {
        [Ok(whole), Ok(opening)] => [whole, opening, deadline_max].into_iter().flatten().min(),
        [Err(malformed), _] | [_, Err(malformed)] => return malformed.into_http(),
    };
    let Some(limit) = limit else {
        return routes.call(request).await;
    };
    timeout::<E, _>(limit, routes.call(request))
        .await
        .unwrap_or_else(|_| deadline_exceeded().into_http())
}
