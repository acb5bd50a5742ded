//! Which service answers a request.

use crate::body::Incoming;
use std::{convert::Infallible, future::poll_fn, pin::Pin, sync::Arc};
use tonic::{Code, Status, body::Body, server::NamedService};
use tower::Service;

/// An answer that has not begun yet.
pub(crate) type Answering = Pin<Box<dyn Future<Output = http::Response<Body>> + Send>>;

type Route = Arc<dyn Fn(http::Request<Incoming>) -> Answering + Send + Sync>;

/// The services of a server. Used as tonic's `Routes`, which brings a web framework with it.
#[derive(Clone, Default)]
pub struct Routes(Arc<Vec<(&'static str, Route)>>);

/// A server as tonic generates it, with interceptors or without.
pub trait TonicService<B>:
    Service<http::Request<Body>, Response = http::Response<B>, Error = Infallible, Future: Send>
    + NamedService
    + Clone
    + Send
    + Sync
    + 'static
{
}

impl<S, B> TonicService<B> for S
where
    S: Service<http::Request<Body>, Response = http::Response<B>, Error = Infallible, Future: Send>,
    S: NamedService + Clone + Send + Sync + 'static,
{
}

impl Routes {
    /// With one service.
    pub fn new<B>(service: impl TonicService<B>) -> Routes
    where
        B: http_body::Body<Data = bytes::Bytes, Error = Status> + Send + 'static,
    {
        Routes::default().add_service(service)
    }

    /// With one more.
    ///
    /// # Panics
    /// If it has one of that name.
    pub fn add_service<S: TonicService<B>, B>(self, service: S) -> Routes
    where
        B: http_body::Body<Data = bytes::Bytes, Error = Status> + Send + 'static,
    {
        let route = move |request: http::Request<Incoming>| -> Answering {
            let mut service = service.clone();
            Box::pin(async move {
                let uri = request.uri().clone();
                let Ok(()) = poll_fn(|cx| service.poll_ready(cx)).await;
                let Ok(answer) = service.call(request.map(Body::new)).await;
                // tonic refuses a method that it has not without a word.
                let is_unknown = Status::from_header_map(answer.headers())
                    .is_some_and(|s| s.code() == Code::Unimplemented && s.message().is_empty());
                if is_unknown {
                    unknown_method(uri.path()).into_http()
                } else {
                    answer.map(Body::new)
                }
            })
        };
        self.add_route(S::NAME, Arc::new(route))
    }

    pub(crate) fn add_route(mut self, service: &'static str, route: Route) -> Routes {
        assert!(
            self.0.iter().all(|(name, _)| *name != service),
            "{service} is served twice"
        );
        Arc::make_mut(&mut self.0).push((service, route));
        self
    }

    /// What nobody serves is refused in the words of a Go server.
    pub(crate) fn call(&self, request: http::Request<Incoming>) -> Answering {
        let path = request.uri().path();
        let Some((service, _)) = service_and_method(path) else {
            // As newer ones of Go's libraries; older ones say ResourceExhausted.
            return refused(Status::unimplemented(format!(
                "malformed method name: \"{path}\""
            )));
        };
        match self.0.iter().find(|(name, _)| *name == service) {
            Some((_, route)) => route(request),
            None => refused(Status::unimplemented(format!("unknown service {service}"))),
        }
    }
}

fn service_and_method(path: &str) -> Option<(&str, &str)> {
    path.strip_prefix('/').unwrap_or(path).rsplit_once('/')
}

pub(crate) fn unknown_method(path: &str) -> Status {
    let (service, method) = service_and_method(path).unwrap_or_default();
    Status::unimplemented(format!("unknown method {method} for service {service}"))
}

pub(crate) fn refused(why: Status) -> Answering {
    Box::pin(std::future::ready(why.into_http()))
}
