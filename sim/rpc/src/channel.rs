//! A long-lived connection to one address, which reconnects with backoff after a failure.
//!
//! A request's `grpc-timeout` is the deadline of the whole call. The channel's default deadline
//! only limits the time until the response begins, because some responses are endless streams. The
//! default deadline is sent in a separate header, so that the server can enforce it without ending
//! a stream that has begun. HTTP/2 pings detect a dead peer.

use crate::{
    body::status_of,
    connection::RequestSender,
    deadline, format_timeout,
    options::{ChannelOptions, set_user_timeout},
    outcome::never_sent,
    pacer::{Pacer, Pacing},
    parse_timeout,
    reply::{Reply, dropped},
};
use http::uri::Authority;
use squall_env::{Env, Http2, Http2Registration, LocalInstant, Net, timeout_at};
use std::{
    future::{Future, poll_fn},
    net::SocketAddr,
    pin::Pin,
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering},
    },
    task::{Context, Poll},
};
use tokio::sync::Mutex;
use tonic::{Code, Status, body::Body};

struct Link {
    requests: Option<RequestSender>,
    /// The pacer of the current or last connection.
    pacer: Option<Arc<Pacer>>,
    failures: u32,
    not_before: LocalInstant,
}

/// The part of a channel that its clones share. Every call clones its channel.
struct Shared<E: Env> {
    net: E::Net,
    addr: SocketAddr,
    /// `addr` as the authority of a request URI.
    authority: Authority,
    options: Arc<ChannelOptions>,
    link: Mutex<Link>,
    /// The registry through which injected HTTP/2 faults reach this host's calls, or `None` if such
    /// faults are disabled.
    http2: Option<Arc<Http2>>,
}

/// A client's channel to one server. Clones share the connection.
pub struct Channel<E: Env> {
    shared: Arc<Shared<E>>,
    /// A header that this handle adds to every request, in addition to the one in the options.
    header: Option<(http::HeaderName, http::HeaderValue)>,
    /// A flag that is set when this handle, or a clone of it, passes a request to a connection.
    sent: Option<Arc<AtomicBool>>,
    /// The pacing of the requests that are sent through this handle, if any.
    pacing: Option<Pacing>,
}

impl<E: Env> Clone for Channel<E> {
    fn clone(&self) -> Self {
        Channel {
            shared: self.shared.clone(),
            header: self.header.clone(),
            sent: self.sent.clone(),
            pacing: self.pacing.clone(),
        }
    }
}

impl<E: Env> Channel<E> {
    /// Creates a channel to `addr`. It does not connect until the first call.
    pub fn new(net: E::Net, addr: SocketAddr, options: ChannelOptions) -> Self {
        let link = Link {
            requests: None,
            pacer: None,
            failures: 0,
            not_before: LocalInstant(0),
        };
        let authority = addr
            .to_string()
            .parse()
            .expect("a socket address is a valid URI authority");
        let shared = Shared {
            net,
            addr,
            authority,
            options: Arc::new(options),
            link: Mutex::new(link),
            http2: E::http2(),
        };
        Channel {
            shared: Arc::new(shared),
            header: None,
            sent: None,
            pacing: None,
        }
    }

    /// Returns a channel that shares this one's connection and adds the given header to every
    /// request.
    pub fn with_header(&self, name: http::HeaderName, value: http::HeaderValue) -> Self {
        Channel {
            header: Some((name, value)),
            ..self.clone()
        }
    }

    /// Returns a channel that shares this one's connection and sets `sent` to true whenever a
    /// request is passed to the connection.
    pub fn with_sent_flag(&self, sent: Arc<AtomicBool>) -> Self {
        Channel {
            sent: Some(sent),
            ..self.clone()
        }
    }

    /// Returns a channel that shares this one's connection and paces large requests.
    pub fn with_pacing(&self, pacing: Pacing) -> Self {
        Channel {
            pacing: Some(pacing),
            ..self.clone()
        }
    }

    /// Returns the time at which data last arrived from the server, or `None` if no connection is
    /// open.
    pub fn last_received(&self) -> Option<LocalInstant> {
        Some(self.shared.current_connection()?.last_received())
    }

    /// Returns the server's address.
    pub fn addr(&self) -> SocketAddr {
        self.shared.addr
    }
}

impl<E: Env> Shared<E> {
    /// Returns the open connection, or `None` if there is none or another call is connecting.
    fn current_connection(&self) -> Option<RequestSender> {
        let mut link = self.link.try_lock().ok()?;
        link.requests.take_if(|requests| requests.is_closed());
        link.requests.clone()
    }

    /// Returns the open connection, connecting first if necessary.
    async fn ready(&self) -> Result<RequestSender, String> {
        let mut link = self.link.lock().await;
        link.requests.take_if(|requests| requests.is_closed());
        if let Some(requests) = &link.requests {
            return Ok(requests.clone());
        }
        if E::now() < link.not_before {
            return Err(format!(
                "backing off after a failed connection to {}",
                self.authority
            ));
        }
        let limit = E::now() + self.options.dial_timeout;
        let pacer = Pacer::new(E::now, link.pacer.as_deref());
        let dialled = match timeout_at::<E, _>(limit, self.dial(pacer.clone())).await {
            Ok(dialled) => dialled,
            Err(_) => Err("timed out".to_string()),
        };
        match dialled {
            Ok(requests) => {
                link.failures = 0;
                link.pacer = Some(pacer);
                link.requests = Some(requests.clone());
                Ok(requests)
            }
            Err(reason) => {
                let wait = self.options.backoff_min * 2u32.saturating_pow(link.failures.min(10));
                link.failures += 1;
                link.not_before = E::now() + wait.min(self.options.backoff_max);
                Err(format!("cannot connect to {}: {reason}", self.addr))
            }
        }
    }

    async fn dial(&self, pacer: Arc<Pacer>) -> Result<RequestSender, String> {
        let stream = self
            .net
            .connect(self.addr)
            .await
            .map_err(|e| e.kind().to_string())?;
        set_user_timeout::<E::Net>(&stream, self.options.ping_timeout)
            .map_err(|e| e.to_string())?;
        RequestSender::handshake::<E>(stream, self.options.clone(), pacer)
            .await
            .map_err(|e| e.to_string())
    }
}

impl<E: Env> tower::Service<http::Request<Body>> for Channel<E> {
    type Response = http::Response<Reply<E>>;
    type Error = Status;
    type Future = Pin<Box<dyn Future<Output = Result<Self::Response, Status>> + Send>>;

    fn poll_ready(&mut self, _cx: &mut Context<'_>) -> Poll<Result<(), Status>> {
        Poll::Ready(Ok(()))
    }

    fn call(&mut self, mut request: http::Request<Body>) -> Self::Future {
        let Channel {
            shared,
            header,
            sent,
            pacing,
        } = self.clone();
        let requested = request
            .headers()
            .get(&deadline::HEADER)
            .and_then(|v| v.to_str().ok())
            .and_then(parse_timeout);
        let limit = requested.or(shared.options.default_deadline);
        if let (None, Some(limit)) = (requested, limit) {
            let value = format_timeout(limit)
                .parse()
                .expect("a formatted timeout is a valid header value");
            request
                .headers_mut()
                .insert(&deadline::RESPONSE_HEADER, value);
        } else if !shared.options.whole_answers
            && let Some(value) = request.headers_mut().remove(&deadline::HEADER)
        {
            request
                .headers_mut()
                .insert(&deadline::RESPONSE_HEADER, value);
        }
        for (name, value) in shared.options.header.iter().chain(&header) {
            request.headers_mut().insert(name, value.clone());
        }
        let deadline = limit.map(|limit| E::now() + limit);
        let whole = requested
            .and(deadline)
            .filter(|_| shared.options.whole_answers);
        Box::pin(async move {
            let path = request.uri().path_and_query().cloned();
            let mut uri = http::uri::Parts::default();
            uri.scheme = Some(http::uri::Scheme::HTTP);
            uri.authority = Some(shared.authority.clone());
            uri.path_and_query = path;
            *request.uri_mut() =
                http::Uri::from_parts(uri).map_err(|e| Status::internal(e.to_string()))?;
            *request.version_mut() = http::Version::HTTP_2;

            let ready = match shared.current_connection() {
                Some(requests) => Some(Ok(requests)),
                // Connecting is rare, so its future is boxed to keep the future of every call
                // small.
                None => Box::pin(within::<E, _>(deadline, shared.ready())).await,
            };
            let requests = match ready {
                Some(Ok(requests)) => requests,
                Some(Err(reason)) => return Err(never_sent(Code::Unavailable, reason)),
                None => {
                    return Err(never_sent(
                        Code::DeadlineExceeded,
                        format!("timed out connecting to {}", shared.addr),
                    ));
                }
            };
            if let Some(sent) = &sent {
                sent.store(true, Ordering::Relaxed);
            }
            let call = shared
                .http2
                .as_ref()
                .map(|http2| http2.register_call(E::now()));
            let response = match &call {
                None => within::<E, _>(deadline, requests.send::<E>(request, pacing)).await,
                Some(call) => Box::pin(within::<E, _>(
                    deadline,
                    unless_dropped(call, requests.send::<E>(request, pacing)),
                ))
                .await
                .transpose()?,
            };
            match response {
                Some(Ok(response)) => Ok(response.map(|body| Reply::new(body, whole, call))),
                Some(Err(e)) => Err(status_of(&e)),
                None => Err(Status::deadline_exceeded(format!(
                    "the request to {} timed out",
                    shared.addr
                ))),
            }
        })
    }
}

/// Runs `future`, or returns `None` if the deadline passes first.
async fn within<E: Env, F: Future>(deadline: Option<LocalInstant>, future: F) -> Option<F::Output> {
    match deadline {
        Some(deadline) => timeout_at::<E, _>(deadline, future).await.ok(),
        None => Some(future.await),
    }
}

/// Runs `future`, or returns an error if a fault cancels the call first.
async fn unless_dropped<F: Future>(
    call: &Http2Registration,
    future: F,
) -> Result<F::Output, Status> {
    tokio::select! {
        biased;
        () = poll_fn(|cx| call.poll_ended(cx)) => Err(dropped()),
        output = future => Ok(output),
    }
}
