//! The server's end of an HTTP/2 connection.
//!
//! This uses h2 directly. hyper's server polls each call's task an extra time for every message
//! that the call sends, and reads the clock twice for any activity on the connection.

use crate::{
    body::{Incoming, Outgoing},
    calls::ObservedCall,
    deadline,
    keepalive::{ActivityStream, Keepalive},
    options::ServerOptions,
    pacer::{PacedBody, Pacer, Pacing},
    parse_timeout,
    routes::Routes,
};
use bytes::Bytes;
use h2::{
    Reason, RecvStream,
    server::{self, SendResponse},
};
use http_body::Body as _;
use squall_env::{ByteStream, Env, Http2Registration, LocalInstant, timeout};
use std::{
    future::{Future, poll_fn},
    pin::{Pin, pin},
    sync::{Arc, atomic::Ordering},
    task::{Context, Poll, ready},
    time::Duration,
};
use tonic::{Status, body::Body};

const STREAM_WINDOW: u32 = 1 << 20;
const CONNECTION_WINDOW: u32 = 4 << 20;
/// The maximum total size of a request's headers, in bytes.
const HEADERS_MAX: u32 = 16 << 10;
/// The value of h2's two limits on reset streams per connection: streams that the client reset
/// before they were accepted, and streams that the server reset because of an error. When a
/// partition heals, many cancelled calls arrive at once, and h2's default of 20 for the first limit
/// would close the connection with ENHANCE_YOUR_CALM.
const CANCELLED_MAX: usize = 4096;

/// Serves the calls of one connection until it closes.
pub(crate) async fn connection<E: Env>(
    stream: impl ByteStream,
    routes: Routes,
    options: ServerOptions,
) {
    let registration = E::http2().map(|http2| http2.register_connection(E::now()));
    let streams_max = registration
        .as_ref()
        .and_then(Http2Registration::limit)
        .map_or(options.streams_max, |limit| limit.min(options.streams_max));
    let (stream, last_received) = ActivityStream::<E, _>::new(stream);
    let handshake = server::Builder::new()
        .initial_window_size(STREAM_WINDOW)
        .initial_connection_window_size(CONNECTION_WINDOW)
        .max_header_list_size(HEADERS_MAX)
        .max_concurrent_streams(streams_max)
        .max_pending_accept_reset_streams(CANCELLED_MAX)
        .max_local_error_reset_streams(Some(CANCELLED_MAX))
        .handshake(stream);
    // A client that connects and sends nothing gets the same time as any other silent peer.
    let Ok(Ok(mut connection)) =
        timeout::<E, _>(options.ping_after + options.ping_timeout, handshake).await
    else {
        return;
    };
    let pings = connection
        .ping_pong()
        .expect("the ping handle is taken only once");
    let pacer = Pacer::new(E::now, None);
    let mut keepalive = Keepalive::<E>::new(
        last_received,
        pings,
        options.ping_after,
        options.ping_timeout,
        pacer.clone(),
    );
    let mut shutdown = pin!(shutdown_requested(&options, registration.as_ref()));
    let mut is_ending = false;
    // Connection errors are ignored. They affect only this client, and the server continues.
    let mut accept_calls = |cx: &mut Context<'_>| {
        if !is_ending && shutdown.as_mut().poll(cx).is_ready() {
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
                pacer.clone(),
            )));
        }
        Poll::Ready(())
    };
    poll_fn(|cx| keepalive.drive(cx, &mut accept_calls)).await;
}

/// Completes when the connection must stop accepting calls, because the server is shutting down or
/// an injected fault closes the connection gracefully.
async fn shutdown_requested(options: &ServerOptions, registration: Option<&Http2Registration>) {
    let Some(registration) = registration else {
        return options.stopping.requested().await;
    };
    tokio::select! {
        biased;
        () = poll_fn(|cx| registration.poll_ended(cx)) => {}
        () = options.stopping.requested() => {}
    }
}

/// Serves one call until the response is complete or the client cancels it.
async fn call<E: Env>(
    request: http::Request<RecvStream>,
    mut respond: SendResponse<Bytes>,
    routes: Routes,
    deadline_max: Option<Duration>,
    observed: Option<ObservedCall>,
    pacer: Arc<Pacer>,
) {
    // `handle_request` rejects a malformed header.
    let requested = timeout_in(request.headers(), &deadline::HEADER)
        .ok()
        .flatten();
    let deadline = requested
        .map(|requested| E::now() + deadline_max.map_or(requested, |max| requested.min(max)));
    let expired = observed.as_ref().map(|call| call.expired.clone());
    let request = request.map(Incoming::new);
    let response = tokio::select! {
        biased;
        response = handle_request::<E>(routes, request, deadline_max) => response,
        _ = poll_fn(|cx| respond.poll_reset(cx)) => return,
    };
    let paced = response
        .extensions()
        .get::<Pacing>()
        .map(|pacing| PacedBody::new(pacer, pacing.clone()));
    let (head, body) = match observed {
        Some(call) => call.observe_response(response),
        None => response,
    }
    .into_parts();
    let is_complete = body.is_end_stream();
    match respond.send_response(http::Response::from_parts(head, ()), is_complete) {
        Ok(stream) if !is_complete => {
            let mut sending = Outgoing::new(body, stream, paced);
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
    Status::deadline_exceeded("deadline exceeded on the server")
}

/// Parses the timeout in the header `name`, if the request has one.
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

/// Returns the response to a request, or `DeadlineExceeded` if it does not begin in time.
async fn handle_request<E: Env>(
    routes: Routes,
    request: http::Request<Incoming>,
    deadline_max: Option<Duration>,
) -> http::Response<Body> {
    // gRPC errors use HTTP status 200, which a non-gRPC health check would mistake for success.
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
